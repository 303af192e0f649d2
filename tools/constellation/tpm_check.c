#include "tools/constellation/tpm_check.h"
#include "attest/tpm/personal.h"
#include "platform/input/input.h"
#include "tools/constellation/ssh.h"
#include "tools/constellation/tpms.h"
#include "tools/seats.h"

#include <string.h>
#include <strings.h>

enum { NEW_MAX = PROFILES_MAX * PL_PROFILE_PLATFORMS_MAX, TYPED_BYTES = 256 };

struct check {
    const struct tool *t;
    struct pl_span present, next; /* the rosters */
    char open[NEW_MAX][HEX_SIZE]; /* the new TPMs that nothing has confirmed yet */
    size_t n, seen;               /* their number, and that of those which hosts have shown */
};

/* False if the digest is not among the open ones. */
static bool confirm(struct check *ck, const char *digest)
{
    for (size_t i = 0; i < ck->n; i++)
        if (strcasecmp(ck->open[i], digest) == 0) {
            memmove(ck->open[i], ck->open[--ck->n], HEX_SIZE);
            return true;
        }
    return false;
}

/* A platform id of another length is no TPM's, and is cut so that nothing confirms it. */
static void add_new(struct check *ck, struct pl_span profile)
{
    char digest[HEX_SIZE];
    struct pl_span value;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(profile, "platforms"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_plain(&j, &value);) {
        snprintf(digest, sizeof(digest), "%.*s", value.n == HEX_SIZE - 1 ? (int)value.n : 1,
                 (const char *)value.p);
        (void)confirm(ck, digest); /* several profiles list it */
        if (ck->n < NEW_MAX && !tpms_has(ck->present, digest))
            memcpy(ck->open[ck->n++], digest, HEX_SIZE);
    }
}

static void find_new(struct check *ck)
{
    struct pl_span profile;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(ck->next, "vault_profiles"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &profile);)
        if (pl_profile_may_be_enrolled(profile))
            add_new(ck, profile);
}

/* Leaves `out` empty without a terminal or a digest. */
static void ask_operator(char out[static HEX_SIZE], const char *endpoint)
{
    struct pl_wr hex PL_CLEANUP(pl_wr_free) = pl_wr_heap(TYPED_BYTES);
    char question[256];
    uint8_t typed[TYPED_BYTES];
    size_t n = 0;
    *out = '\0';
    snprintf(question, sizeof(question),
             "Type what `pleiad tpm key --digest` prints for the operator of %s", endpoint);
    if (tool_prompt(typed, sizeof(typed), &n, question, false) == PL_OK &&
        !pl_input_digest(&hex, pl_span(typed, n)) && hex.n == HEX_SIZE - 1)
        snprintf(out, HEX_SIZE, "%.*s", (int)hex.n, (const char *)hex.p);
}

static void check_host(struct check *ck, const char *endpoint)
{
    char digest[HEX_SIZE] = "";
    const int code = ssh_read_tpm(digest, ck->t, endpoint);
    if (code >= 0 && ssh_takes(endpoint) && !tool_nth_if_taken(ck->t, "yes", 0))
        ask_operator(digest, endpoint);
    if (*digest && confirm(ck, digest))
        ck->seen++;
    else if (*digest && !tpms_has(ck->present, digest))
        tool_note(ck->t, "%s: its host has the TPM %s, which the request does NOT list", endpoint,
                  digest);
}

static bool has_vault(struct pl_span roster, struct pl_span vault)
{
    char id[HEX_SIZE];
    tool_json_text(id, sizeof(id), vault, "vault_id");
    return pl_span_contains(pl_json_member(roster, "vaults"), id);
}

/* Asks the hosts of the roster's vaults that `other` has too, or else of those that it lacks. */
static void check_hosts(struct check *ck, struct pl_span roster, struct pl_span other, bool in_both)
{
    char endpoint[128];
    struct pl_span vault;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(roster, "vaults"));
    for (pl_json_array(&j); ck->n && pl_json_item(&j) && pl_json_raw(&j, &vault);) {
        tool_json_text(endpoint, sizeof(endpoint), vault, "endpoint");
        if (has_vault(other, vault) == in_both)
            check_host(ck, endpoint);
    }
}

static size_t count_joining(const struct check *ck)
{
    struct pl_span vault;
    struct pl_json j;
    size_t n = 0;
    pl_json_init(&j, pl_json_member(ck->next, "vaults"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &vault);)
        n += !has_vault(ck->present, vault);
    return n;
}

int tool_check_new_tpms(const struct tool *t, const struct pl_approval *request)
{
    const struct pl_approval_info *info = pl_approval_about(request);
    const char *given;
    if (strcmp(info->op, "roster") != 0 || !pl_team_missing(request, NULL))
        return -1;
    const struct pl_span current = pl_json_member(tool_span(pl_approval_bytes(request)), "current");
    struct check ck = {
        .t = t, .present = pl_json_member(current, "roster"), .next = tool_span(info->statement)};
    find_new(&ck);
    const bool concerns_present_hosts = ck.n > count_joining(&ck);
    for (unsigned i = 0; (given = tool_nth_if_taken(t, "tpm", i)); i++)
        if (!confirm(&ck, given) && !tpms_has(ck.next, given))
            return tool_fail_with(t, given, PL_FAIL(TPM_KEY),
                                  "the request does not list this TPM, so nothing was signed; "
                                  "compare the digest with the requester's host");
    check_hosts(&ck, ck.next, ck.present, false);
    if (concerns_present_hosts) {
        check_hosts(&ck, ck.next, ck.present, true);
        check_hosts(&ck, ck.present, ck.next, false);
    }
    if (ck.seen)
        tool_note(t, "the vaults' hosts have confirmed %zu new TPM%s", ck.seen,
                  ck.seen == 1 ? "" : "s");
    if (ck.n == 0)
        return -1;
    tool_fail_as(
        t, "roster", PL_FAIL(TPM_KEY),
        "%zu of its new TPMs %s not confirmed by a vault's host, so nothing was signed; if "
        "you have no ssh there, give --tpm with what `pleiad tpm key --digest` prints for "
        "each host's operator",
        ck.n, ck.n == 1 ? "is" : "are");
    return TOOL_REFUSED;
}
