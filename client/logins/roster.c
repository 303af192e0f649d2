/* Logins documents in a roster's annex: changing them, and opening one. */
#include "client/identity/signing_key.h"
#include "client/logins/logins.h"
#include "client/team/documents.h"
#include "platform/marks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct pl_bytes pl_team_logins(const struct pl_team *team, const char *name)
{
    const struct pl_span all = pl_json_member(pl_anchor_roster(team->anchor)->annex, "logins");
    const struct pl_span text = name ? pl_json_member(all, name) : all;
    return (struct pl_bytes){text.p, text.n};
}

/* ---- Changing -------------------------------------------------------------------------------- */

/* Writes the object with this member, or without it if the value is empty. An object without
 * members is written as nothing. */
static pl_err with_member(struct pl_wr *out, struct pl_span object, const char *name,
                          struct pl_span value)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(out->max);
    char other[PL_JSON_KEY_BYTES + 1];
    struct pl_jw w = pl_jw(&text);
    struct pl_span key, kept;
    struct pl_json j;
    pl_jw_open(&w, '{');
    pl_json_init(&j, object.n ? object : PL_LIT("{}"));
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        snprintf(other, sizeof(other), "%.*s", (int)key.n, (const char *)key.p);
        if (!pl_json_raw(&j, &kept) || strcmp(other, name) == 0)
            continue;
        pl_jw_put_raw(&w, other, kept);
    }
    if (value.n)
        pl_jw_put_raw(&w, name, value);
    pl_jw_close(&w, '}');
    PL_TRY(pl_json_end(&j));
    PL_TRY(pl_wr_end(&text));
    return text.n > 2 ? pl_jcs(out, pl_wr_span(&text)) : PL_OK;
}

static pl_err check_size(size_t n)
{
    return pl_hsm_explain(n > PL_LIMIT_LOGINS_BYTES ? PL_FAIL(TEAM_CHANGE) : PL_OK,
                          "a team's logins may have 48 KiB in all; use patterns and jwks_url");
}

static pl_err read_document(struct pl_wr *out, const struct pl_team *team, struct pl_span given)
{
    char group[LOGIN_TEXT_SIZE];
    PL_TRY(pl_jcs(out, pl_without_bom(given)));
    PL_TRY(check_size(out->n));
    struct pl_wr meant PL_CLEANUP(pl_wr_free) = pl_wr_heap(out->n);
    pl_input_marks_unescape(&meant, pl_wr_span(out));
    PL_TRY(pl_wr_end(&meant));
    PL_TRY(pl_logins_validate(team->app->crypto, pl_wr_span(&meant)));
    pl_login_text(group, pl_json_member(pl_wr_span(out), "agents"));
    if (strcmp(group, PL_GROUP_ADMINS) == 0 || strcmp(group, PL_GROUP_CREATORS) == 0)
        return pl_hsm_explain(PL_FAIL(JSON_VALUE),
                              "at /agents: each administrator alone could issue tokens; name a "
                              "group that has only agents");
    if (!pl_roster_has_group(pl_anchor_roster(team->anchor), pl_span_str(group)))
        return pl_hsm_explain(PL_FAIL(JSON_VALUE), "at /agents: the team has no such group; "
                                                   "`pleiad team add --group` makes one");
    return PL_OK;
}

pl_err pl_team_set_logins(struct pl_team *team, const char *name, struct pl_bytes document)
{
    const size_t room = 4 * (document.n + PL_ANNEX_BYTES);
    struct pl_wr one PL_CLEANUP(pl_wr_free) = pl_wr_heap(room);
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(room);
    struct pl_wr next PL_CLEANUP(pl_wr_free) = pl_wr_heap(room);
    pl_hsm_enter();
    PL_TRY(pl_team_require_annex(team));
    const struct pl_span annex = pl_team_draft_annex(team), old = pl_json_member(annex, "logins");
    if (!annex.n)
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                              "logins need the roster's annex; first run `pleiad team upgrade`");
    if (!pl_is_policy_name(pl_span_str(name)))
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE), "a name has 1 to 31 of a-z A-Z 0-9 - _ .");
    if (!document.n && !pl_json_member(old, name).n)
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE), "the team has approved no logins %s", name);
    PL_TRY(document.n ? read_document(&one, team, pl_span_of(document)) : PL_OK);
    PL_TRY(with_member(&all, old, name, pl_wr_span(&one)));
    PL_TRY(check_size(all.n));
    PL_TRY(with_member(&next, annex, "logins", pl_wr_span(&all)));
    return pl_team_draft_set_annex(team, pl_wr_span(&next));
}

/* ---- Opening --------------------------------------------------------------------------------- */

/* No administrator is one, since they could then give themselves any role without the quorum. */
static bool is_agent(const struct pl_logins *l, const struct pl_roster *r,
                     const struct pl_roster_member *who)
{
    char group[LOGIN_TEXT_SIZE];
    pl_login_text(group, pl_json_member(pl_wr_span(&l->document), "agents"));
    return who && !who->admin_bit && pl_roster_in_group(r, who, pl_span_str(group));
}

static pl_err list_agents(struct pl_wr *out, const struct pl_logins *l, const struct pl_roster *r)
{
    for (size_t i = 0; i < r->m.members.n; i++)
        if (r->m.members.v[i].has_key && is_agent(l, r, &r->member[i]))
            pl_wr_vec(out, r->m.members.v[i].key);
    return pl_wr_end(out);
}

bool pl_logins_current(const struct pl_logins *l, const struct pl_team *team)
{
    struct pl_wr agents PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    return memcmp(l->team, team->info.id, sizeof(l->team)) == 0 &&
           pl_span_eq(pl_wr_span(&l->approved), pl_span_of(pl_team_logins(team, l->name))) &&
           list_agents(&agents, l, pl_anchor_roster(team->anchor)) == PL_OK &&
           pl_span_eq(pl_wr_span(&agents), pl_wr_span(&l->agents));
}

pl_err pl_logins_load(struct pl_logins *l, struct pl_span document)
{
    struct pl_span key;
    struct pl_json j;
    pl_wr_bytes(&l->approved, document);
    pl_input_marks_unescape(&l->document, document);
    PL_TRY(pl_wr_end(&l->approved));
    PL_TRY(pl_wr_end(&l->document));
    PL_TRY(pl_logins_validate(l->crypto, pl_wr_span(&l->document)));
    l->version = pl_login_version(pl_wr_span(&l->document));
    pl_json_init(&j, pl_json_member(pl_wr_span(&l->document), "mounts"));
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        struct login_mount *m = &l->mount[l->mounts++];
        m->fetching = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
        snprintf(m->name, sizeof(m->name), "%.*s", (int)key.n, (const char *)key.p);
        pl_json_raw(&j, &m->text);
        const struct pl_span keys = pl_json_member(m->text, "keys");
        PL_TRY(keys.n ? pl_login_keys_read(&m->keys, l->crypto, m, keys, l->listener) : PL_OK);
    }
    return pl_json_end(&j);
}

static pl_err open_alone(struct pl_logins *l)
{
    uint8_t spki[PL_SPKI_MAX];
    PL_TRY(pl_locked_map(&l->random_key, sizeof(struct pl_priv)));
    struct pl_priv *key = (void *)l->random_key.base;
    key->type = PL_PUB_ED25519;
    l->key = key;
    PL_TRY(pl_entropy(key->raw, PL_ED25519_SEED_BYTES));
    PL_TRY(pl_priv_public(l->crypto, &l->pub, key));
    pl_wr_vec(&l->agents, pl_span(spki, pl_pub_to_spki(spki, &l->pub)));
    return pl_wr_end(&l->agents);
}

static pl_err open_approved(struct pl_logins *l, const struct pl_team *team, const char *name,
                            const struct pl_signing_key *key)
{
    const struct pl_roster *r = pl_anchor_roster(team->anchor);
    const struct pl_span document = pl_span_of(pl_team_logins(team, name));
    PL_REQUIRE(name && key, CALL_ARGUMENT);
    PL_REQUIRE(r->annex.n || !pl_roster_has_annex(r), ROSTER_ANNEX);
    if (!document.n)
        return pl_hsm_explain(
            PL_FAIL(NAME_UNKNOWN),
            "the team has approved no logins %.64s; run `pleiad team add --logins FILE NAME`",
            name);
    PL_TRY(pl_logins_load(l, document));
    const struct pl_roster_member *self = pl_roster_by_key(r, key->sha256);
    if (self && self->admin_bit)
        return LOGIN_REFUSED("an administrator is not among the agents of the logins %s; give the "
                             "agent a member of its own with `pleiad team agents`",
                             name);
    if (!is_agent(l, r, self))
        return LOGIN_REFUSED("this member is not among the agents of the logins %s; add it to "
                             "their group with `pleiad team add --group`",
                             name);
    memcpy(l->team, r->team, sizeof(l->team));
    snprintf(l->name, sizeof(l->name), "%s", name);
    l->key = pl_signing_priv(key);
    PL_TRY(pl_any_public(l->crypto, &l->pub, l->key));
    return list_agents(&l->agents, l, r);
}

pl_err pl_logins_open(struct pl_logins **out, const struct pl_team *team, const char *name,
                      const struct pl_signing_key *key)
{
    struct pl_logins *l = calloc(1, sizeof(*l));
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(l, NO_MEMORY);
    l->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    l->approved = pl_wr_heap(PL_ANNEX_BYTES);
    l->document = pl_wr_heap(PL_ANNEX_BYTES);
    l->agents = pl_wr_heap(PL_ROSTER_BYTES);
    pl_err e = pl_crypto_new(&l->crypto);
    if (e == PL_OK)
        e = team ? open_approved(l, team, name, key) : open_alone(l);
    if (e == PL_OK)
        *out = l;
    else
        pl_logins_close(l);
    return e;
}

void pl_logins_close(struct pl_logins *l)
{
    if (!l)
        return;
    for (size_t i = 0; i < l->mounts; i++)
        pl_login_keys_free(&l->mount[i].keys);
    pl_locked_unmap(&l->random_key);
    pl_wr_free(&l->agents);
    pl_wr_free(&l->approved);
    pl_wr_free(&l->document);
    pl_crypto_free(l->crypto);
    free(l);
}
