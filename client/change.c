#include "api/api.h"
#include "client/change.h"
#include "client/owner_grant.h"
#include "client/vault_list/team.h"
#include "platform/input/input.h"
#include "policy/change.h"
#include "policy/staged.h"

#include <stdio.h>
#include <stdio.h>
#include <string.h>

/* ---- update_policy ---- */

pl_err pl_change_update(struct pl_wr *out, const char *owner, struct pl_span policy)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    PL_TRY(pl_jcs(&text, policy)); /* without the white space around and in it */
    const struct pl_api_policy_update m = {.owner = owner, .policy = pl_wr_span(&text)};
    return pl_api_write_policy_update(out, &m);
}

pl_err pl_json_replace(struct pl_wr *out, struct pl_span object, const char *name,
                       struct pl_span value)
{
    struct pl_jw copy = pl_jw(out);
    struct pl_json j;
    struct pl_span key, kept;
    char text[PL_JSON_KEY_BYTES + 1];
    pl_json_init_wide(&j, object.n ? object : PL_LIT("{}"));
    pl_jw_open(&copy, '{');
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        (void)snprintf(text, sizeof(text), "%.*s", (int)key.n, (const char *)key.p);
        if (!pl_json_raw(&j, &kept) || strcmp(text, name) == 0)
            continue;
        pl_jw_key(&copy, text);
        pl_jw_raw(&copy, kept);
    }
    PL_TRY(pl_json_end(&j));
    if (value.n) {
        pl_jw_key(&copy, name);
        pl_jw_raw(&copy, value);
    }
    pl_jw_close(&copy, '}');
    return pl_wr_end(out);
}

pl_err pl_json_with(struct pl_wr *out, struct pl_span object, const char *name,
                    struct pl_span value)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    PL_TRY(pl_json_replace(&w, object, name, value));
    return pl_jcs(out, pl_wr_span(&w));
}

const char *pl_owner_name(const struct pl_policy *p, const uint8_t key_sha256[static 32])
{
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        if (who->group == PL_GROUP_OWNER && who->kind == PL_KIND_KEY &&
            memcmp(who->spki_sha256, key_sha256, 32) == 0)
            return who->name;
    }
    return NULL;
}

bool pl_same_co_owners(const struct pl_policy *a, const struct pl_policy *b, const char *name)
{
    for (size_t i = 0; i < pl_policy_principals(a); i++) {
        const struct pl_principal *who = pl_policy_principal(a, i);
        if (who->group != PL_GROUP_OWNER || who->kind != PL_KIND_KEY || !strcmp(who->name, name))
            continue;
        const char *there = pl_owner_name(b, who->spki_sha256);
        if (!there || strcmp(there, who->name) != 0)
            return false;
    }
    return true;
}

/* The salt of a policy, and the key of its owner of this name. */
static pl_err own_part(const struct pl_policy *p, const char *name,
                       uint8_t salt[static PL_SALT_BYTES], const uint8_t **owner)
{
    struct pl_json j;
    struct pl_span key;
    *owner = NULL;
    pl_json_init(&j, pl_policy_text(p));
    for (pl_json_object(&j); pl_json_key(&j, &key);)
        if (!pl_span_is(key, "salt"))
            pl_json_skip(&j);
        else
            pl_json_b64u_exact(&j, salt, PL_SALT_BYTES);
    PL_TRY(pl_json_end(&j));
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        if (who->group == PL_GROUP_OWNER && who->kind == PL_KIND_KEY && !strcmp(who->name, name))
            *owner = who->spki_sha256;
    }
    return PL_OK;
}

static const uint8_t *owning_team(const struct pl_policy *p)
{
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        if (who->group == PL_GROUP_OWNER && who->kind == PL_KIND_TEAM)
            return who->spki_sha256;
    }
    return NULL;
}

/* A team is the same owner at every vault, also when it takes a sole owner's place. */
static pl_err localise(struct pl_wr *out, const struct pl_api_policy_update *m,
                       const struct pl_policy *was)
{
    struct pl_wr filled PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    const struct pl_span owners = pl_json_member(pl_json_member(m->policy, "principals"), "owner");
    const uint8_t *team = owning_team(was), *owner;
    uint8_t salt[PL_SALT_BYTES];
    PL_TRY(own_part(was, m->owner, salt, &owner));
    if (team && !owner) {
        PL_TRY(pl_team_fill(&filled, m->policy, team));
        return pl_grant_policy(out, pl_wr_span(&filled), NULL, salt, team);
    }
    PL_REQUIRE(owner, POLICY_NAME);
    const bool adopted = !pl_json_member(pl_json_member(owners, m->owner), "spki_sha256").n &&
                         pl_text_from(owners, "\"kind\":\"team\"").n;
    return pl_grant_policy(out, m->policy, adopted ? NULL : m->owner, salt, owner);
}

static pl_err next_update(struct pl_policy **out, struct pl_crypto *c, struct pl_params *params,
                          struct pl_span document, const struct pl_policy *was,
                          struct pl_refusal *why)
{
    _Alignas(max_align_t) uint8_t mem[1024];
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_arena scratch = pl_arena(mem, sizeof(mem));
    struct pl_api_in in = {.body = document, .scratch = &scratch};
    struct pl_api_policy_update m;
    PL_TRY(pl_api_read_policy_update(&m, &in));
    const pl_err e = localise(&text, &m, was);
    if (why && pl_err_code(e) == PL_E_POLICY_NAME) {
        snprintf(why->pointer, sizeof(why->pointer), "/principals/owner");
        snprintf(why->text, sizeof(why->text),
                 "the present and the new policy must both call your key `%s`; use the same name "
                 "in both, and give it with --owner if it is another",
                 m.owner);
    }
    PL_TRY(e);
    PL_TRY(pl_policy_load(out, c, pl_wr_span(&text), why));
    memcpy(params->policy_sha256, pl_policy_sha256(*out), 32);
    return pl_policy_common(c, params->document_sha256, pl_policy_text(*out));
}

/* ---- promote, revoke: the staged document ---- */

static pl_err name_staged(struct pl_crypto *c, struct pl_params *params, struct pl_span document)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * PL_STAGED_BYTES);
    PL_TRY(pl_jcs_check(&text, document));
    return pl_sha256_one(c, params->document_sha256, document);
}

static pl_err next_promoted(struct pl_policy **out, struct pl_crypto *c, struct pl_params *params,
                            struct pl_span document, const struct pl_policy *was,
                            struct pl_refusal *why)
{
    PL_TRY(name_staged(c, params, document));
    pl_err e = pl_policy_promote(out, c, was, document, why);
    return pl_err_code(e) == PL_E_POLICY_SAME ? pl_policy_load(out, c, pl_policy_text(was), why)
                                              : e;
}

/* It changes what waits, and no policy. */
static pl_err next_revoked(struct pl_policy **out, struct pl_crypto *c, struct pl_params *params,
                           struct pl_span document, const struct pl_policy *was,
                           struct pl_refusal *why)
{
    (void)out, (void)was, (void)why;
    return name_staged(c, params, document);
}

/* ---- retire: {"profile":NAME} ---- */

static pl_err next_retired(struct pl_policy **out, struct pl_crypto *c, struct pl_params *params,
                           struct pl_span document, const struct pl_policy *was,
                           struct pl_refusal *why)
{
    _Alignas(max_align_t) uint8_t mem[256];
    struct pl_arena scratch = pl_arena(mem, sizeof(mem));
    struct pl_api_in in = {.body = document, .scratch = &scratch};
    struct pl_api_retire m;
    PL_TRY(pl_api_read_retire(&m, &in));
    PL_TRY(pl_sha256_one(c, params->document_sha256, pl_span_str(m.profile)));
    return pl_policy_has_profile(was, m.profile) ? pl_policy_retire(out, c, was, m.profile, why)
                                                 : pl_policy_load(out, c, pl_policy_text(was), why);
}

/* ---- the table ---- */

typedef pl_err next_fn(struct pl_policy **out, struct pl_crypto *c, struct pl_params *params,
                       struct pl_span document, const struct pl_policy *was,
                       struct pl_refusal *why);

static next_fn *const next_of[PL_OP_COUNT] = {
    [PL_OP_UPDATE_POLICY] = next_update,
    [PL_OP_PROMOTE] = next_promoted,
    [PL_OP_RETIRE] = next_retired,
    [PL_OP_REVOKE] = next_revoked,
};

bool pl_change_has_document(enum pl_op op) { return next_of[op] != NULL; }

pl_err pl_change_next(struct pl_policy **out, struct pl_crypto *c, struct pl_act *act,
                      struct pl_span document, const struct pl_policy *was, struct pl_refusal *why)
{
    *out = NULL;
    PL_REQUIRE(next_of[act->op], APPROVAL_OP);
    pl_err e = next_of[act->op](out, c, &act->params, document, was, why);
    struct pl_refusal ignored;
    /* Retiring a profile may make a key unusable: that is how an owner locks out a bad build. */
    if (e == PL_OK && (act->op == PL_OP_UPDATE_POLICY || act->op == PL_OP_PROMOTE))
        e = pl_policy_check_new(*out, was, UINT64_MAX, why ? why : &ignored);
    if (e != PL_OK) {
        pl_policy_free(*out);
        *out = NULL;
    }
    return e;
}
