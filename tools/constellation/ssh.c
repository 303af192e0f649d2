#include "tools/constellation/ssh.h"
#include "attest/entry.h"
#include "base/message.h"
#include "platform/input/input.h"
#include "tools/constellation/ssh_reply.h"
#include "tools/constellation/tpms.h"
#include "tools/proc.h"
#include "tools/tee/tpm_ca.h"

#include <netdb.h>
#include <string.h>

/* The commands that run on a host. Only a certificate, an operator's digest and a port are ever
 * added to them. The account's shell may be fish or csh, so each is passed to sh in single quotes,
 * and has no such quote, exclamation mark or line break. */
#define CERTIFICATE      "/etc/pleiad/tpm.pem"
#define SETTINGS         "/etc/pleiad/vaultd.conf"
#define STATE            "/var/lib/pleiad-vaultd"
#define READ_KEY         "pleiad tpm key"
#define READ_CERTIFICATE "if test -e " CERTIFICATE "; then cat " CERTIFICATE "; fi"
/* After `printf`. A link fails if the certificate exists, and never shows half a file. */
#define INSTALL_CERTIFICATE                                                                        \
    " > " CERTIFICATE ".new && sync " CERTIFICATE ".new && ln " CERTIFICATE ".new " CERTIFICATE    \
    " && rm " CERTIFICATE ".new"
/* The value of a setting, without quotes, blanks or a comment. */
#define SETTING(name)                                                                              \
    "$(sed -n \"s/#.*//; s/^[[:blank:]]*" name "[[:blank:]]*=//p\" " SETTINGS " 2> /dev/null | "   \
    "tr -d \"\\042\\047[:space:]\")"
#define HAS_VAULT                                                                                  \
    "dir=" SETTING("dir") "; test -e \"${dir:-${STATE_DIRECTORY:-" STATE "}}/root.sealed\""
#define START   "pleiad-service enable vault >&2"
#define MEASURE "pleiad tee show --tee tpm --json"
#define REQUIRE_HOST                                                                               \
    "test \"$(id -u)\" = 0 || exit 77; command -v pleiad-vaultd > /dev/null || exit 127; "
/* Runs its argument as root if sudo allows that without a password. */
#define AS_ROOT                                                                                    \
    "sh -c 'test \"$(id -u)\" = 0 || { sudo -n true 2> /dev/null && exec sudo -n sh -c \"$1\"; };" \
    " exec sh -c \"$1\"' sh "

/* Exit statuses of those commands, and of ssh itself. */
enum { NOT_ROOT = 77, NOT_INSTALLED = 127, SSH_FAILED = 255 };
enum { TEXT_BYTES = 64 * 1024, HOST_SIZE = 128, NAME_SIZE = 65, SHOWN_BYTES = 200 };

struct login {
    const struct tool *t;
    char host[HOST_SIZE]; /* as ssh takes it */
    const char *port;     /* the vault's, in decimal */
    bool has_ipv6;        /* whether clients may come over IPv6 */
};

bool ssh_is_wanted(const struct tool *t) { return tool_nth_if_taken(t, "ssh", 0) != NULL; }

/* A valid endpoint has only letters, digits, dots, hyphens and colons, apart from its brackets. */
bool ssh_takes(const char *endpoint)
{
    return strlen(endpoint) < HOST_SIZE && pl_endpoint_ok(pl_span_str(endpoint)) &&
           *endpoint != '-';
}

static int login_for(struct login *out, const struct tool *t, const char *endpoint)
{
    *out = (struct login){.t = t, .port = ""};
    if (!ssh_takes(endpoint))
        return tool_fail_with(t, endpoint, PL_FAIL(CONSTELLATION_MEMBER),
                              "this is not a host name that ssh can take; use a DNS name or an IP "
                              "address");
    const char *colon = strrchr(endpoint, ':');
    const int bracket = *endpoint == '[';
    snprintf(out->host, sizeof(out->host), "%.*s", (int)(colon - endpoint) - 2 * bracket,
             endpoint + bracket);
    out->port = colon + 1;
    return -1;
}

static int refuse(const struct login *at, const char *why)
{
    tool_fail_as(at->t, at->host, PL_FAIL(CONSTELLATION_MEMBER), "%s", why);
    return TOOL_REFUSED;
}

/* ssh may know a name that only its own configuration defines, but no client of the vault does. */
static int resolve(struct login *at)
{
    struct addrinfo *found = NULL;
    /* Without hints, glibc leaves out the families in which this computer has no address. */
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    const int error = getaddrinfo(at->host, NULL, &hints, &found);
    if (error) {
        tool_fail_as(
            at->t, at->host, PL_FAIL(NET_ADDRESS),
            "this computer cannot resolve the name (%s); give a DNS name or an IP address, "
            "since the vault's clients do not read ssh's configuration",
            gai_strerror(error));
        return tool_exit_of(PL_E_NET_ADDRESS);
    }
    for (const struct addrinfo *a = found; a; a = a->ai_next)
        at->has_ipv6 |= a->ai_family == AF_INET6;
    freeaddrinfo(found);
    return -1;
}

/* An account that may not log in usually says so on its standard output. */
static int explain_status(const struct login *at, int status, struct pl_span said,
                          const char *doing)
{
    if (status == SSH_FAILED) {
        tool_fail_as(at->t, at->host, PL_FAIL(NET_CONNECT),
                     "ssh could not log in, or lost its connection; make `ssh %s` work, and repeat "
                     "this command",
                     at->host);
        return TOOL_UNREACHABLE;
    }
    if (status == NOT_ROOT)
        return refuse(at, "the account there is not root, and cannot use sudo without a password; "
                          "set another User for this host in ~/.ssh/config");
    if (status == NOT_INSTALLED)
        return refuse(at,
                      "a program is missing there; install the packages pleiad and pleiad-vault");
    while (said.n && (said.p[said.n - 1] == '\n' || said.p[said.n - 1] == '\r'))
        said.n--;
    const uint8_t *line = said.n ? memrchr(said.p, '\n', said.n) : NULL;
    if (line)
        said = pl_span(line + 1, said.n - (size_t)(line + 1 - said.p));
    if (status < 0)
        tool_fail_as(at->t, at->host, PL_FAIL(CONSTELLATION_MEMBER),
                     "ssh is not installed, was killed, or printed too much while %s", doing);
    else
        tool_fail_as(at->t, at->host, PL_FAIL(CONSTELLATION_MEMBER),
                     "the host failed with status %d while %s; correct what it has reported%s%.*s",
                     status, doing, said.n ? ", which ends with: " : " above",
                     (int)(said.n < SHOWN_BYTES ? said.n : SHOWN_BYTES),
                     said.n ? (const char *)said.p : "");
    return TOOL_REFUSED;
}

/* The host gets neither the user's agent nor any other forwarding, since a request may name it. */
static int run(struct pl_wr *out, const struct login *at, struct pl_span script, const char *doing)
{
    struct pl_wr command PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    pl_wr_str(&command, AS_ROOT "'PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin; ");
    pl_wr_bytes(&command, script);
    pl_wr_bytes(&command, PL_LIT("'\0"));
    if (pl_wr_end(&command) != PL_OK)
        return tool_fail(at->t, at->host, pl_wr_end(&command));
    const char *const argv[] = {
        "ssh", "-axT",   "-oClearAllForwardings=yes", "-oRemoteCommand=none",
        "--",  at->host, (const char *)command.p,     NULL};
    const int status = tool_proc_capture(out, argv);
    return status == 0 ? -1 : explain_status(at, status, pl_wr_span(out), doing);
}

static int read_tpm(struct ssh_tpm *out, char out_digest[static HEX_SIZE], const struct login *at,
                    const char *command)
{
    struct pl_wr reply PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    const int code = run(&reply, at, pl_span_str(command), "reading its TPM's key");
    if (code >= 0)
        return code;
    if (ssh_reply_tpm(out, pl_wr_span(&reply)) != PL_OK)
        return refuse(at, "`" READ_KEY "` printed no public key there; check what it prints");
    const pl_err e = tool_tpm_digest(out_digest, pl_span(out->spki, out->spki_n));
    return e == PL_OK ? -1 : tool_fail(at->t, at->host, e);
}

int ssh_read_tpm(char out[static HEX_SIZE], const struct tool *t, const char *endpoint)
{
    struct ssh_tpm tpm;
    struct login at;
    const int code = login_for(&at, t, endpoint);
    return code < 0 ? read_tpm(&tpm, out, &at, READ_KEY) : code;
}

/* ---- The authority --------------------------------------------------------------------------- */

int ssh_prepare(struct tool *t, const struct tool_home *h)
{
    char path[PATH_MAX];
    bool created;
    const bool of_team = pl_team_is_folder(h->dir);
    const pl_err e = of_team ? tool_tpm_personal_open(h) : tool_tpm_ca_open(h, &created);
    tool_path(path, h, "%s", of_team ? TOOL_TPM_PERSONAL_KEY : TOOL_TPM_CA_KEY);
    return e == PL_OK ? -1 : tool_fail(t, path, e);
}

/* The first configuration gets the applications' authority too, since adding it later would freeze
 * keys. It does not matter here if another folder has its key. */
static int add_applications_authority(const struct constellation *c)
{
    bool created;
    const pl_err e = c->r.config.n ? PL_OK : tool_tpm_ca_open(&c->h, &created);
    return e == PL_OK || pl_err_code(e) == PL_E_FILE_MISSING ? -1
                                                             : tool_fail(c->t, TOOL_TPM_CA_KEY, e);
}

/* Without lists of TPMs, only the authority that the vaults already accept may certify a host. */
static int check_shared_authority(const struct constellation *c)
{
    struct pl_authorities listed = {0};
    uint8_t own[PL_SHA256_BYTES];
    pl_authorities_of_roster(&listed, tool_roster(&c->team));
    const pl_err e = tool_tpm_ca_identify(own, &c->h);
    if (e == PL_OK && (listed.n == 0 || pl_authorities_find(&listed, own)))
        return -1;
    if (e != PL_OK && pl_err_code(e) != PL_E_FILE_MISSING)
        return tool_fail(c->t, TOOL_TPM_CA_KEY, e);
    tool_fail_as(c->t, c->h.dir, PL_FAIL(CONSTELLATION_MEMBER),
                 "the roster lists no TPMs, and this folder lacks the key of its enrolment "
                 "authority; run this where that " TOOL_TPM_CA_KEY " is%s",
                 tpms_can_be_listed(&c->r) ? ", or add --list-tpms" : "");
    return TOOL_REFUSED;
}

static int put_enrolment(struct pl_wr *command, const struct constellation *c,
                         const struct login *at, const struct ssh_tpm *tpm)
{
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    char name[NAME_SIZE];
    const struct pl_span spki = pl_span(tpm->spki, tpm->spki_n);
    const bool personal = tpms_are_listed(c);
    const int code = personal || !c->team.team ? -1 : check_shared_authority(c);
    if (code >= 0)
        return code;
    snprintf(name, sizeof(name), "%.*s", NAME_SIZE - 1, at->host);
    const pl_err e =
        personal ? tool_tpm_personal_certify(&c->h, &pem, spki, name, TOOL_TPM_DAYS)
                 : tool_tpm_ca_certify(&c->h, &pem, spki, name, PL_PROVIDER_NONE, TOOL_TPM_DAYS);
    pl_wr_str(command, "umask 022 && mkdir -p /etc/pleiad && printf -- \"");
    for (size_t i = 0; i < pem.n; i++)
        pl_wr_bytes(command, pem.p[i] == '\n' ? PL_LIT("\\n") : pl_span(pem.p + i, 1));
    pl_wr_str(command, "\"" INSTALL_CERTIFICATE " && ");
    return e == PL_OK ? -1 : tool_fail(c->t, personal ? TOOL_TPM_PERSONAL_KEY : TOOL_TPM_CA_KEY, e);
}

/* ---- The vault ------------------------------------------------------------------------------- */

/* A new vault is sealed only if all the present ones are. */
static bool starts_sealed(const struct constellation *c)
{
    size_t seen = 0, sealed = 0;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        seen += !m->unseen;
        sealed += member_is_sealed(m);
    }
    return !c->team.team || (seen && sealed == seen);
}

/* A vault that exists is started with the settings that it has. So is a new one on the default
 * port, if the host's settings name an address. */
static int put_start(struct pl_wr *command, const struct constellation *c, const struct login *at)
{
    char operator_id[HEX_SIZE], failed[PATH_MAX] = "";
    pl_err e = tool_operator(operator_id, &c->h, NULL, failed);
    if (e == PL_OK && !starts_sealed(c))
        e = tool_operator_unlockable(operator_id);
    if (e != PL_OK)
        return tool_fail(c->t, failed, e);
    pl_wr_str(command, "if listen=" SETTING("listen") "; " HAS_VAULT "; then " START "; else " START
                                                      " --tee tpm --operator ");
    pl_wr_str(command, operator_id);
    const bool is_default = strcmp(at->port, "8443") == 0;
    if (!is_default || at->has_ipv6) {
        pl_wr_str(command, is_default ? " --listen \"${listen:-" : " --listen \"");
        pl_wr_str(command, at->has_ipv6 ? "[::]:" : "0.0.0.0:");
        pl_wr_str(command, at->port);
        pl_wr_str(command, is_default ? "}\"" : "\"");
    }
    pl_wr_str(command, "; fi && ");
    return -1;
}

/* Waits for no vault to start. `scratch` gets the evidence. */
static pl_err probe(struct member *scratch, const struct constellation *c, const char *endpoint)
{
    snprintf(scratch->endpoint, sizeof(scratch->endpoint), "%s", endpoint);
    pl_app_redial(c->app, false);
    const pl_err e = member_inspect(scratch, c->app, true);
    pl_app_redial(c->app, !c->order.unattended);
    return e;
}

/* The host has started its vault, so either the vault listens elsewhere or a firewall is between.
 */
static int explain_silence(const struct login *at, const char *endpoint, pl_err e)
{
    struct pl_wr reply PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    const int code = run(&reply, at, PL_LIT("printf \"listen = %s\" \"" SETTING("listen") "\""),
                         "reading its settings");
    if (code >= 0)
        return code;
    struct pl_span set = pl_text_from(pl_wr_span(&reply), "listen = ");
    if (set.n <= strlen("listen = ") || set.n > SHOWN_BYTES)
        set = PL_LIT("the default, listen = 0.0.0.0:8443");
    tool_fail_as(
        at->t, at->host, e,
        "its vault is running, but does not answer at %s. " SETTINGS " there has %.*s. "
        "Correct that, or open port %s in the firewalls on the way, and repeat this command",
        endpoint, (int)set.n, (const char *)set.p, at->port);
    return TOOL_UNREACHABLE;
}

static int check_authority(const struct login *at, pl_err answer)
{
    if (pl_err_code(answer) != PL_E_UNTRUSTED_ROOT)
        return -1;
    return refuse(at, "its TPM has a certificate from an authority that this folder does not know, "
                      "and --ssh replaces none. If a colleague began to enrol it, let them repeat "
                      "their command. If nothing uses that certificate, remove " CERTIFICATE
                      " there, stop its vault, and repeat this command");
}

static int enrol_one(struct ssh_host *out, const struct constellation *c, const struct login *at)
{
    struct pl_wr command PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct pl_wr reply PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    struct member scratch = {0};
    struct ssh_tpm tpm;
    int code = read_tpm(&tpm, out->tpm, at, REQUIRE_HOST READ_KEY " && " READ_CERTIFICATE);
    if (code >= 0)
        return code;
    if (tpm.certificate == SSH_CERTIFICATE_OTHER)
        return refuse(at, CERTIFICATE " is not for this host's TPM, and --ssh replaces nothing. If "
                                      "the vault on that disk is lost for good, move that file "
                                      "and " STATE " aside, and repeat this command");
    const bool starts = pl_code_is_silence(pl_err_code(probe(&scratch, c, out->endpoint)));
    if (starts && tpm.certificate == SSH_CERTIFICATE_NONE)
        code = put_enrolment(&command, c, at, &tpm);
    if (starts && code < 0)
        code = put_start(&command, c, at);
    pl_wr_str(&command, MEASURE);
    if (code < 0 && pl_wr_end(&command) != PL_OK)
        code = tool_fail(c->t, at->host, pl_wr_end(&command));
    if (code < 0)
        code = run(&reply, at, pl_wr_span(&command),
                   starts ? "starting its vault" : "measuring itself");
    if (code >= 0)
        return code;
    if (ssh_reply_measurement(out->measurement, pl_wr_span(&reply)) != PL_OK)
        return refuse(at, "`" MEASURE "` printed no pcr_digest there; check what it prints");
    pl_err e = probe(&scratch, c, out->endpoint);
    if (pl_code_is_silence(pl_err_code(e)))
        e = member_inspect(&scratch, c->app, true); /* it may be restarting for a configuration */
    return pl_code_is_silence(pl_err_code(e)) ? explain_silence(at, out->endpoint, e)
                                              : check_authority(at, e);
}

int ssh_enrol(struct ssh_hosts *out, const struct constellation *c, const char *const *address,
              size_t n)
{
    struct login at[MEMBERS_MAX];
    if (n > MEMBERS_MAX)
        return tool_usage(c->t, "a constellation has at most %d vaults", (int)MEMBERS_MAX);
    out->n = n;
    for (size_t i = 0; i < n; i++) { /* No host is touched unless all addresses are valid. */
        if (!endpoint_of(out->host[i].endpoint, address[i]))
            return tool_usage(c->t,
                              "%s is not an address; give HOST or HOST:PORT, and set the account "
                              "as User in ~/.ssh/config",
                              address[i]);
        int code = login_for(&at[i], c->t, out->host[i].endpoint);
        if (code < 0)
            code = resolve(&at[i]);
        if (code >= 0)
            return code;
    }
    int code = add_applications_authority(c);
    for (size_t i = 0; code < 0 && i < n; i++)
        code = enrol_one(&out->host[i], c, &at[i]);
    return code;
}

static int compare(const struct constellation *c, const struct member *m, const char *fact,
                   const char *reported, const char *called)
{
    char shown[2 * HEX_SIZE];
    tool_json_text(shown, sizeof(shown), pl_span_str(m->evidence), fact);
    if (strcmp(shown, reported) == 0)
        return -1;
    tool_fail_as(c->t, m->endpoint, PL_FAIL(CONSTELLATION_MEMBER),
                 "the vault at this address shows the %s %s, but the host that ssh reaches reports "
                 "%s; check that the name leads to one machine, both for ssh and for the vault",
                 called, shown, reported);
    return TOOL_REFUSED;
}

int ssh_confirm(const struct constellation *c, const struct ssh_hosts *hosts,
                const struct member *m)
{
    for (const struct ssh_host *host = hosts->host; host < hosts->host + hosts->n; host++) {
        if (strcmp(host->endpoint, m->endpoint) != 0)
            continue;
        const int code = compare(c, m, "platform", host->tpm, "TPM");
        return code < 0 ? compare(c, m, "pcr_digest", host->measurement, "measurement") : code;
    }
    return tool_fail(c->t, m->endpoint, PL_FAIL(BUG));
}
