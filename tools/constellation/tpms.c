#include "tools/constellation/tpms.h"
#include "attest/tpm/personal.h"

#include <string.h>

enum { LIST_BYTES = 2 * MEMBERS_MAX * (HEX_SIZE + 2) + 2 };

static bool is_requested(const struct constellation *c)
{
    return tool_nth_if_taken(c->t, "list-tpms", 0) != NULL;
}

static enum pl_tpm_rule present_rule(const struct constellation *c)
{
    return pl_tpm_rule_of_roster(tool_roster(&c->team));
}

bool tpms_can_be_listed(const struct record *r)
{
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        if (!m->leaves && member_is_sealed(m))
            return false;
    return true;
}

bool tpms_are_listed(const struct constellation *c)
{
    if (!c->team.team)
        return false;
    const enum pl_tpm_rule rule = present_rule(c);
    return rule == PL_TPMS_LISTED ||
           ((rule == PL_TPMS_NONE || is_requested(c)) && tpms_can_be_listed(&c->r));
}

bool tpms_has(struct pl_span statement, const char *digest)
{
    char quoted[HEX_SIZE + 3];
    snprintf(quoted, sizeof(quoted), "\"%s\"", digest);
    struct pl_span profile;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(statement, "vault_profiles"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &profile);)
        if (pl_profile_may_be_enrolled(profile) &&
            pl_span_contains(pl_json_member(profile, "platforms"), quoted))
            return true;
    return false;
}

/* False if the member is not on an enrolled TPM. */
static bool tpm_of(char out[static HEX_SIZE], const struct member *m)
{
    uint8_t authority[PL_SHA256_BYTES];
    tool_json_text(out, HEX_SIZE, pl_span_str(m->evidence), "platform");
    return member_authority(authority, m);
}

static bool is_unlisted(const struct constellation *c, const struct member *m)
{
    char tpm[HEX_SIZE];
    return tpm_of(tpm, m) && present_rule(c) == PL_TPMS_LISTED &&
           !tpms_has(tool_roster(&c->team), tpm);
}

static bool has_enrolled_member(const struct record *r)
{
    char tpm[HEX_SIZE];
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        if (!m->leaves && tpm_of(tpm, m))
            return true;
    return false;
}

/* The list is drafted from evidence, which must not bring in a TPM unasked. */
int tpms_plan(struct constellation *c)
{
    if (!c->team.team)
        return -1;
    if (is_requested(c) && !has_enrolled_member(&c->r))
        return tool_usage(c->t, "--list-tpms needs vaults on enrolled TPMs");
    if (is_requested(c) && !tpms_are_listed(c))
        return tool_fail_with(c->t, c->r.name, PL_FAIL(CONSTELLATION_MEMBER),
                              "the team has sealed vaults, whose data owners would then refuse "
                              "every replacement; leave out --list-tpms");
    c->new_tpms = is_requested(c) && present_rule(c) != PL_TPMS_LISTED;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        if (m->leaves || !is_unlisted(c, m))
            continue;
        if (!m->is_named)
            return tool_fail_with(c->t, m->endpoint, PL_FAIL(CONSTELLATION_MEMBER),
                                  "it runs on a TPM that the roster does not list; replace this "
                                  "vault, or if its TPM has a new key, name it in `pleiad "
                                  "constellation add`");
        c->new_tpms = true;
    }
    return -1;
}

static bool put_list(struct pl_wr *out, const struct constellation *c)
{
    struct pl_jw j = pl_jw(out);
    char tpm[HEX_SIZE];
    pl_jw_open(&j, '[');
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        if (m->unseen && !m->leaves)
            return false;
        const bool is_needed = !m->leaves || (m->retires && !is_unlisted(c, m));
        if (is_needed && tpm_of(tpm, m) && !pl_span_contains(pl_wr_span(out), tpm))
            pl_jw_text(&j, tpm);
    }
    pl_jw_close(&j, ']');
    return true;
}

pl_err tpms_put(struct profiles *profiles, const struct constellation *c)
{
    struct pl_wr list PL_CLEANUP(pl_wr_free) = pl_wr_heap(LIST_BYTES);
    if (!tpms_are_listed(c) || !put_list(&list, c))
        return PL_OK;
    PL_TRY(pl_wr_end(&list));
    for (size_t i = 0; i < profiles->n; i++) {
        const struct pl_span text = pl_span_str(profiles->text[i]);
        const struct pl_span old = pl_json_member(text, "platforms");
        if (!pl_profile_is_enrolled(text) || !old.n)
            continue;
        struct pl_wr next = pl_wr_heap(text.n + LIST_BYTES);
        put_replaced(&next, text, old, pl_wr_span(&list));
        pl_wr_u8(&next, 0);
        pl_wr_free(&profiles->memory[i]);
        profiles->memory[i] = next;
        PL_TRY(pl_wr_end(&next));
        profiles->text[i] = (const char *)next.p;
    }
    return PL_OK;
}
