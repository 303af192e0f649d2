/* The field `data_owner`, and what it requires of the rest of a policy. */
#include "policy/internal.h"

#include <string.h>

enum { TEMPLATE_MEMBERS = 2, GRANT_MEMBERS = 10 };

static void load_key_name(struct load *l, struct pl_json *j)
{
    char *name = l->data_owner.name;
    pl_json_str(j, name, sizeof(l->data_owner.name), 1, NULL);
    for (; pl_load_ok(j) && *name; name++)
        if (!pl_is_policy_name(pl_span(name, 1)))
            pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                           "a key's name has only the characters a-z A-Z 0-9 - _ .");
}

enum pl_state pl_data_owner_state(struct pl_span word)
{
    for (enum pl_state s = PL_STATE_ACTIVE; s <= PL_STATE_DELETED; s++)
        if (pl_span_is(word, pl_state_word(s)))
            return s;
    return PL_STATE_NONE;
}

static void load_state(struct load *l, struct pl_json *j)
{
    struct pl_span word;
    pl_json_plain(j, &word);
    l->data_owner.state = pl_data_owner_state(word);
    if (!l->data_owner.state)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE), "write active, frozen or deleted");
}

static void load_type(struct load *l, struct pl_json *j)
{
    struct pl_span word;
    pl_json_plain(j, &word);
    l->data_owner.type = pl_key_type_of(word);
    if (!pl_op_fits(PL_OP_REPLICATE, l->data_owner.type))
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_VALUE),
                       "a data owner's key cannot have the type `%s`: use one that vaults "
                       "generate, such as aes256_gcm",
                       pl_shown(word).text);
}

static void load_member(struct load *l, struct pl_json *j, struct pl_span key)
{
    struct pl_data_owner *terms = &l->data_owner;
    struct pl_span word;
    if (pl_span_is(key, "accepted"))
        pl_json_time(j, &terms->accepted_s);
    else if (pl_span_is(key, "app") && pl_json_plain(j, &word))
        pl_load_name(l->why, j, word, terms->app);
    else if (pl_span_is(key, "create_until"))
        pl_json_time(j, &terms->create_until_s);
    else if (pl_span_is(key, "name"))
        load_key_name(l, j);
    else if (pl_span_is(key, "nonce"))
        pl_json_b64u_exact(j, terms->nonce, sizeof(terms->nonce));
    else if (pl_span_is(key, "proof"))
        pl_json_skip(j);
    else if (pl_span_is(key, "serial"))
        pl_json_u53(j, UINT32_MAX, &terms->serial);
    else if (pl_span_is(key, "state"))
        load_state(l, j);
    else if (pl_span_is(key, "team"))
        pl_json_hex_exact(j, terms->team, sizeof(terms->team));
    else if (pl_span_is(key, "type"))
        load_type(l, j);
    else
        pl_load_unknown(l->why, j, key, "the data_owner of a template takes app and team");
}

void pl_load_data_owner(struct load *l, struct pl_json *j)
{
    const struct pl_data_owner *terms = &l->data_owner;
    struct pl_span key;
    unsigned n = 0;
    l->p.has_data_owner = true;
    for (pl_json_object(j); pl_json_key(j, &key); n++)
        load_member(l, j, key);
    if (n != (terms->serial ? GRANT_MEMBERS : TEMPLATE_MEMBERS) || !*terms->app ||
        pl_span_zero(PL_ARR(terms->team)))
        pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING),
                       "data_owner is incomplete: write a template with `pleiad policy new "
                       "--data-owner`, and a grant with `pleiad grant issue`");
}

/* ---- The whole ------------------------------------------------------------------------------- */

static pl_err refuse(struct load *l, const char *pointer, const char *text)
{
    return pl_load_refuse_at(l->why, PL_FAIL(POLICY_WEAK), pointer, "in a data owner's policy, %s",
                             text);
}

static pl_err check_owner(struct load *l, const struct pl_principal *owner)
{
    const bool blank = pl_span_zero(PL_ARR(owner->spki_sha256));
    if (__builtin_popcountll(l->p.group[PL_GROUP_OWNER]) != 1 ||
        (owner->kind != PL_KIND_KEY && owner->kind != PL_KIND_PASSKEY) || owner->strict_counter)
        return refuse(l, "/principals/owner",
                      "the owner is one key, or one passkey without strict_counter");
    if (blank != (l->data_owner.serial == 0))
        return refuse(l, "/principals/owner",
                      "the owner's key is all zeros in the template, and only there");
    return PL_OK;
}

static pl_err check_changes(struct load *l)
{
    for (unsigned g = 1; g < PL_GUARD_COUNT; g++)
        if (l->p.guard[g].as && g != PL_GUARD_TRANSFER)
            return refuse(l, "/mutability",
                          "only the owner changes anything: list nothing but `transfer`");
    if (l->present[FIELD_STAGING])
        return refuse(l, "/staging", "a new template proposes builds: leave staging out");
    if (l->p.life.sealed || l->p.life.release.by)
        return refuse(l, "/lifecycle",
                      "the owner decides on each build: remove sealed and automatic promotion");
    return PL_OK;
}

static pl_err check_users(struct load *l)
{
    uint64_t users = l->p.group[PL_GROUP_OWNER], uses = 0;
    for (unsigned i = 0; i < l->p.principals; i++)
        users |= (uint64_t)(l->principal[i].kind == PL_KIND_TEE) << i;
    for (enum pl_op op = PL_OP_NONE + 1; op < PL_OP_COUNT; op++)
        uses |= pl_op_is_use(op) ? PL_OP_BIT(op) : 0;
    for (const struct rule *r = l->rule; r < l->rule + l->p.rules; r++)
        if (!r->deny && (r->ops & uses) && (r->to & ~users))
            return refuse(l, "/operations", "only the owner and attested builds may use the key");
    return PL_OK;
}

static pl_err check_vaults(struct load *l)
{
    const struct pl_lifecycle *life = &l->p.life;
    bool trusts_team = life->recoverable;
    for (unsigned i = 0; i < l->p.vault_profiles; i++)
        trusts_team |= l->vault_profile[i].of_team;
    if (!l->p.vault_profiles)
        return refuse(l, "", "vault_profiles must say which vaults may hold the key");
    if (life->has_unlock ? memcmp(life->unlock, l->data_owner.team, 32) != 0 : trusts_team)
        return refuse(l, "/lifecycle",
                      "backups, unlocking and a roster's builds each let the team read the key: "
                      "remove them all, or name the team of data_owner in `unlock`");
    return PL_OK;
}

static struct pl_span with_nul(const char *text) { return pl_span(text, strlen(text) + 1); }

pl_err pl_check_data_owner(struct load *l)
{
    struct pl_data_owner *terms = &l->data_owner;
    const struct pl_principal *owner = &l->principal[__builtin_ctzll(l->p.group[PL_GROUP_OWNER])];
    terms->sealed = l->p.has_data_owner && !l->p.life.has_unlock;
    if (l->same_config && !terms->sealed)
        return pl_load_refuse_at(l->why, PL_FAIL(POLICY_VALUE), "/vault_profiles",
                                 "only a data owner's key in sealed vaults takes \"config_root\": "
                                 "\"same\"; list the accepted configuration roots");
    if (!l->p.has_data_owner)
        return PL_OK;
    PL_TRY(check_owner(l, owner));
    PL_TRY(check_changes(l));
    PL_TRY(check_users(l));
    PL_TRY(check_vaults(l));
    /* Material that the team could have read must never pass for that of sealed vaults. */
    const struct pl_span parts[] = {
        with_nul("pleiad data owner's key 1"),
        with_nul(terms->sealed ? "sealed" : "unlockable"),
        PL_ARR(owner->spki_sha256),
        PL_ARR(terms->team),
        PL_ARR(terms->nonce),
        with_nul(terms->app),
        with_nul(terms->name),
        with_nul(pl_key_type_word(terms->type)),
    };
    return terms->serial ? pl_sha256(l->c, terms->key_id, parts, sizeof(parts) / sizeof(*parts))
                         : PL_OK;
}
