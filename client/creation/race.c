/* Two desks have created one name at once: whether the loser can take the winner's key. */
#include "client/creation/create.h"
#include "client/records/sync/internal.h"
#include "client/vault_list/team.h"
#include "policy/change.h"

#include <stdio.h>
#include <string.h>

static pl_err differs(const char *how)
{
    return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "another client has created it, %s", how);
}

static pl_err ask(struct pl_hsm_result **out, struct pl_hsm_key *key, const char *path,
                  struct pl_span body)
{
    struct pl_exchange x = {.replica = key->replica,
                            .replicas = key->replicas,
                            .method = body.n ? "POST" : "GET",
                            .path = path,
                            .body = body,
                            .repeatable = true};
    return pl_hsm_exchange(key->hsm, &x, out);
}

/* The first entry is that of the vault that made the key, until the key is moved. */
static bool was_generated(const struct pl_hsm_key *key, struct pl_crypto *c)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_statement m;
    return pl_descriptor_read(&d, NULL, pl_wr_span(&key->descriptor)) == PL_OK &&
           pl_key_statement_read(&m, &memory, NULL, c, d.m.vaults.v->statement) == PL_OK &&
           m.origin == PL_API_ORIGIN_GENERATED;
}

static const char *maker_of(const struct pl_sync *r)
{
    const struct pl_roster *roster = pl_anchor_roster(r->reg.anchor);
    struct pl_register_caller by;
    for (size_t i = 0; i < roster->m.members.n; i++)
        if (pl_register_caller(&by, r->reg.crypto, roster, &roster->member[i]) == PL_OK &&
            memcmp(by.maker, r->cell.value.maker, sizeof(by.maker)) == 0)
            return roster->member[i].name;
    return NULL;
}

/* Replaces a member's name where it is a whole string, or what follows a principal's group. */
static pl_err rename_member(struct pl_wr *out, struct pl_span policy, const char *from,
                            const char *to)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    const size_t n = strlen(from);
    for (size_t i = 0; i < policy.n; i++) {
        pl_wr_u8(&text, policy.p[i]);
        if ((policy.p[i] == '"' || policy.p[i] == '/') && policy.n - i > n + 1 &&
            memcmp(policy.p + i + 1, from, n) == 0 && policy.p[i + 1 + n] == '"') {
            pl_wr_str(&text, to);
            i += n;
        }
    }
    PL_TRY(pl_wr_end(&text));
    return pl_jcs(out, pl_wr_span(&text));
}

static bool same_policy(struct pl_crypto *c, struct pl_span a, struct pl_span b)
{
    uint8_t x[32], y[32];
    return pl_policy_common(c, x, a) == PL_OK && pl_policy_common(c, y, b) == PL_OK &&
           memcmp(x, y, sizeof(x)) == 0;
}

static pl_err check_policy(struct pl_hsm_key *key, const struct pl_sync *r,
                           const struct pl_hsm_key_spec *spec)
{
    struct pl_placement own PL_CLEANUP(pl_placement_free) = {0};
    struct pl_hsm_result *answer PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_wr renamed PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    const struct pl_roster_member *me = pl_anchor_member(r->reg.anchor, key->hsm->app);
    const char *maker = maker_of(r);
    struct pl_api_policy m;
    const pl_err e = ask(&answer, key, "/policy", (struct pl_span){0});
    PL_TRY(pl_err_code(e) == PL_E_DENIED ? differs("and you may not read its policy") : e);
    PL_TRY(pl_parse(&memory, PL_API_policy, &m, pl_span(answer->bytes, answer->n)));
    PL_TRY(pl_hsm_place(&own, key->hsm, spec, &key->replica->place));
    if (same_policy(r->reg.crypto, m.policy, pl_wr_span(&own.policy)) ||
        (me && maker && rename_member(&renamed, m.policy, maker, me->name) == PL_OK &&
         same_policy(r->reg.crypto, pl_wr_span(&renamed), pl_wr_span(&own.policy))))
        return PL_OK;
    return differs("with another policy");
}

static bool may_use(struct pl_hsm_key *key, enum pl_op op)
{
    struct pl_hsm_result *answer PL_CLEANUP(pl_result_cleanup) = NULL;
    char body[64];
    snprintf(body, sizeof(body), "{\"op\":\"%s\"}", pl_op_row(op)->word);
    return pl_op_is_use(op) && pl_op_fits(op, key->type) &&
           ask(&answer, key, "/policy/explain", pl_span_str(body)) == PL_OK &&
           pl_span_is(pl_json_member(pl_span(answer->bytes, answer->n), "code"), "\"ok\"");
}

static bool is_usable(struct pl_hsm_key *key)
{
    for (unsigned op = 1; op < PL_OP_COUNT; op++)
        if (may_use(key, (enum pl_op)op))
            return true;
    return false;
}

/* Its uses may need approvals, so the vaults are asked only if the record gives a reason. */
static pl_err check_applications_key(struct pl_hsm_key *key, const struct pl_sync *r)
{
    const struct pl_span state = pl_sync_wanted_state(r);
    if (!state.n || pl_span_is(state, "\"unfreeze\"") || is_usable(key))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(NAME_TAKEN),
                          "the team has frozen or deleted the key of this name");
}

static pl_err check_members_key(struct pl_hsm_key *key, const struct pl_sync *r,
                                const struct pl_hsm_key_spec *spec)
{
    if (key->threshold != spec->threshold ||
        (!key->threshold && key->fault_check != spec->fault_check))
        return differs("with another type or other flags");
    PL_TRY(was_generated(key, r->reg.crypto) ? PL_OK : differs("from existing material"));
    PL_TRY(check_policy(key, r, spec));
    return is_usable(key) ? PL_OK : differs("and you may not use it");
}

/* The pull has confirmed that an application's key is its own. The team may have changed that key's
 * policy and vaults long before another machine starts. */
pl_err pl_hsm_open_rival(struct pl_hsm_key **out, const struct pl_sync *r,
                         const struct pl_hsm_key_spec *spec)
{
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    const pl_err e = pl_hsm_key_open(&key, r->hsm, r->reg.as ? spec->descriptor : spec->name);
    PL_TRY(pl_err_code(e) == PL_E_DESCRIPTOR_KIND ? differs("as a split secret") : e);
    if (key->type != pl_key_type_of(pl_span_str(spec->type)) || key->exportable != spec->exportable)
        return differs("with another type or other flags");
    PL_TRY(r->reg.as ? check_applications_key(key, r) : check_members_key(key, r, spec));
    pl_hsm_enter();
    *out = key;
    key = NULL;
    return PL_OK;
}
