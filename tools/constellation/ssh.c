#include "tools/constellation/ssh.h"
#include "attest/entry.h"
#include "base/message.h"
#include "tools/constellation/ssh_reply.h"
#include "tools/constellation/tpms.h"
#include "tools/proc.h"
#include "tools/tee/tpm_ca.h"

#include <string.h>

/* The commands that run on a host. Only a certificate, an operator's digest and a port are ever
 * added to them. */
#define CERTIFICATE      "/etc/pleiad/tpm.pem"
#define STATE            "/var/lib/pleiad-vaultd"
#define READ_KEY         "pleiad tpm key"
#define READ_CERTIFICATE "if test -e " CERTIFICATE "; then cat " CERTIFICATE "; fi"
/* After `printf`. A link fails if the certificate exists, and never shows half a file. */
#define INSTALL_CERTIFICATE                                                                        \
    " > " CERTIFICATE ".new && sync " CERTIFICATE ".new && ln " CERTIFICATE ".new " CERTIFICATE    \
    " && rm " CERTIFICATE ".new"
#define HAS_VAULT "test -e \"${STATE_DIRECTORY:-" STATE "}/root.sealed\""
#define START     "pleiad-service enable vault >&2"
#define MEASURE   "pleiad tee show --tee tpm --json"

enum { TEXT_BYTES = 64 * 1024, HOST_SIZE = 128, NAME_SIZE = 65, SSH_FAILED = 255 };

struct login {
    const struct tool *t;
    char host[HOST_SIZE]; /* as ssh takes it */
    const char *port;     /* the vault's, in decimal */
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

/* The host gets neither the user's agent nor any other forwarding, since a request may name it. */
static int run(struct pl_wr *out, const struct login *at, const char *command, const char *doing)
{
    const char *const argv[] = {"ssh", "-a",     "-x",    "-T", "-o", "ClearAllForwardings=yes",
                                "--",  at->host, command, NULL};
    const int status = tool_proc_capture(out, argv);
    if (status == 0)
        return -1;
    if (status == SSH_FAILED) {
        tool_fail_as(at->t, at->host, PL_FAIL(NET_CONNECT),
                     "ssh could not log in, or lost its connection; make `ssh %s` log in as root, "
                     "and repeat this command",
                     at->host);
        return TOOL_UNREACHABLE;
    }
    tool_fail_as(at->t, at->host, PL_FAIL(CONSTELLATION_MEMBER),
                 status < 0 ? "ssh is not installed, was killed, or printed too much while %s"
                            : "the host failed while %s; you must be root there, and it needs a "
                              "TPM and the packages pleiad and pleiad-vault",
                 doing);
    return TOOL_REFUSED;
}

static int refuse(const struct login *at, const char *why)
{
    tool_fail_as(at->t, at->host, PL_FAIL(CONSTELLATION_MEMBER), "%s", why);
    return TOOL_REFUSED;
}

static int read_tpm(struct ssh_tpm *out, char out_digest[static HEX_SIZE], const struct login *at,
                    const char *command)
{
    struct pl_wr reply PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_BYTES);
    const int code = run(&reply, at, command, "reading its TPM's key");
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
    char name[NAME_SIZE];
    const struct pl_span spki = pl_span(tpm->spki, tpm->spki_n);
    const bool personal = tpms_are_listed(c);
    const int code = personal || !c->team.team ? -1 : check_shared_authority(c);
    if (code >= 0)
        return code;
    snprintf(name, sizeof(name), "%.*s", NAME_SIZE - 1, at->host);
    pl_wr_str(command, "umask 022 && mkdir -p /etc/pleiad && printf %s '");
    const pl_err e =
        personal ? tool_tpm_personal_certify(&c->h, command, spki, name, TOOL_TPM_DAYS)
                 : tool_tpm_ca_certify(&c->h, command, spki, name, PL_PROVIDER_NONE, TOOL_TPM_DAYS);
    pl_wr_str(command, "'" INSTALL_CERTIFICATE " && ");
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

/* A vault that exists is started with the settings that it has. */
static int put_start(struct pl_wr *command, const struct constellation *c, const struct login *at)
{
    char operator_id[HEX_SIZE], failed[PATH_MAX] = "";
    pl_err e = tool_operator(operator_id, &c->h, NULL, failed);
    if (e == PL_OK && !starts_sealed(c))
        e = tool_operator_unlockable(operator_id);
    if (e != PL_OK)
        return tool_fail(c->t, failed, e);
    pl_wr_str(command, "if " HAS_VAULT "; then " START "; else " START " --tee tpm --operator ");
    pl_wr_str(command, operator_id);
    if (strcmp(at->port, "8443") != 0) {
        pl_wr_str(command, " --listen 0.0.0.0:");
        pl_wr_str(command, at->port);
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
    int code = read_tpm(&tpm, out->tpm, at, READ_KEY " && " READ_CERTIFICATE);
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
    pl_wr_u8(&command, 0);
    if (code < 0 && pl_wr_end(&command) != PL_OK)
        code = tool_fail(c->t, at->host, pl_wr_end(&command));
    if (code < 0)
        code = run(&reply, at, (const char *)command.p,
                   starts ? "starting its vault" : "measuring itself");
    if (code >= 0)
        return code;
    if (ssh_reply_measurement(out->measurement, pl_wr_span(&reply)) != PL_OK)
        return refuse(at, "`" MEASURE "` printed no pcr_digest there; check what it prints");
    return check_authority(at, probe(&scratch, c, out->endpoint));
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
            return tool_usage(c->t, "%s is not an address; give HOST or HOST:PORT", address[i]);
        const int code = login_for(&at[i], c->t, out->host[i].endpoint);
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
