/* Logins documents in a roster's annex or its supplement: changing them, and opening one. */
#include "client/holds/holds.h"
#include "client/identity/signing_key.h"
#include "client/logins/logins.h"
#include "client/team/documents.h"
#include "platform/marks.h"
#include "private/upgrade.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SUSPENDED_BYTES = PL_ROSTER_BYTES + PL_ROSTER_MEMBERS * PL_HOLD_TEXT_SIZE };

struct pl_bytes pl_team_logins(const struct pl_team *team, const char *name)
{
    const struct pl_span all = pl_roster_logins(pl_anchor_roster(team->anchor));
    return pl_bytes_of(name ? pl_json_member_wide(all, name) : all);
}

pl_err pl_team_require_logins(const struct pl_team *team) { return pl_team_require_annex(team); }

/* ---- Changing -------------------------------------------------------------------------------- */

static pl_err check_size(size_t n)
{
    return pl_hsm_explain(n > PL_LIMIT_LOGINS_BYTES ? PL_FAIL(TEAM_CHANGE) : PL_OK,
                          "a team's logins may have 500 KiB in all, and these would have %zu KiB; "
                          "remove unused roles, or use patterns and jwks_url",
                          (n + 1023) / 1024);
}

static pl_err read_document(struct pl_wr *out, const struct pl_team *team, struct pl_span given)
{
    char group[LOGIN_TEXT_SIZE];
    PL_TRY(pl_jcs_wide(out, pl_without_bom(given)));
    PL_TRY(check_size(out->n));
    struct pl_wr meant PL_CLEANUP(pl_wr_free) = pl_wr_heap(out->n);
    pl_input_marks_unescape(&meant, pl_wr_span(out));
    PL_TRY(pl_wr_end(&meant));
    PL_TRY(pl_logins_validate(team->app->crypto, pl_wr_span(&meant)));
    pl_login_text(group, pl_json_member_wide(pl_wr_span(out), "agents"));
    if (pl_roster_is_built_in(pl_span_str(group)))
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
    const size_t room = 4 * (document.n + PL_SUPPLEMENT_BYTES);
    struct pl_wr one PL_CLEANUP(pl_wr_free) = pl_wr_heap(room);
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(room);
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(room);
    pl_hsm_enter();
    PL_TRY(pl_team_require_protected(team));
    const struct pl_span old = pl_team_draft_logins(team);
    if (!pl_is_policy_name(pl_span_str(name)))
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE), "a name has 1 to 31 of a-z A-Z 0-9 - _ .");
    if (!document.n && !pl_json_member_wide(old, name).n)
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE), "the team has approved no logins %s", name);
    PL_TRY(document.n ? read_document(&one, team, pl_span_of(document)) : PL_OK);
    PL_TRY(pl_login_with_member(&all, old, name, pl_wr_span(&one)));
    PL_TRY(check_size(all.n));
    PL_TRY(all.n ? pl_jcs_wide(&canonical, pl_wr_span(&all)) : PL_OK);
    return pl_team_draft_set_logins(team, pl_wr_span(&canonical));
}

/* ---- Opening --------------------------------------------------------------------------------- */

/* No administrator is one, since they could then give themselves any role without the quorum. */
static bool is_agent(const struct pl_logins *l, const struct pl_roster *r,
                     const struct pl_roster_member *who)
{
    char group[LOGIN_TEXT_SIZE];
    pl_login_text(group, pl_json_member_wide(pl_wr_span(&l->document), "agents"));
    return who && !who->admin_bit && pl_roster_in_group(r, who, pl_span_str(group));
}

/* Without the vaults, it goes by the suspensions that the folder has seen. */
static pl_err list_agents(struct pl_wr *out, struct pl_wr *out_suspended, const struct pl_logins *l,
                          const struct pl_team *team)
{
    const struct pl_roster *r = pl_anchor_roster(team->anchor);
    const pl_err e = pl_team_read_holds(team);
    char text[PL_HOLD_TEXT_SIZE];
    PL_TRY(pl_err_code(e) == PL_E_ROSTER_UNCONFIRMED ? PL_OK : e);
    for (size_t i = 0; i < r->m.members.n; i++) {
        if (!r->m.members.v[i].has_key || !is_agent(l, r, &r->member[i]))
            continue;
        const struct pl_hold *hold = pl_hold_set_suspension(team->holds, r->member[i].name);
        pl_wr_vec(hold ? out_suspended : out, r->m.members.v[i].key);
        if (hold)
            pl_wr_vec(out_suspended,
                      pl_span_str(pl_hold_describe(text, hold, team->holds->roster)));
    }
    PL_TRY(pl_wr_end(out_suspended));
    return pl_wr_end(out);
}

bool pl_logins_current(const struct pl_logins *l, const struct pl_team *team)
{
    struct pl_wr agents PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    struct pl_wr suspended PL_CLEANUP(pl_wr_free) = pl_wr_heap(SUSPENDED_BYTES);
    return memcmp(l->team, team->info.id, sizeof(l->team)) == 0 &&
           pl_span_eq(pl_wr_span(&l->approved), pl_span_of(pl_team_logins(team, l->name))) &&
           list_agents(&agents, &suspended, l, team) == PL_OK &&
           pl_span_eq(pl_wr_span(&agents), pl_wr_span(&l->agents));
}

static pl_err load_mount(struct login_mount *m, const struct pl_logins *l, struct pl_span text)
{
    const struct pl_span roles = pl_json_member_wide(text, "roles");
    m->settings = pl_wr_heap(2 * text.n);
    PL_TRY(pl_login_with_member(&m->settings, text, "roles", (struct pl_span){0}));
    m->text = pl_wr_span(&m->settings);
    PL_TRY(pl_login_index(&m->roles, roles, NULL));
    PL_TRY(pl_login_index(&m->by_login, roles, "role_id"));
    const struct pl_span keys = pl_json_member(m->text, "keys");
    return keys.n ? pl_login_keys_read(&m->keys, l->crypto, m, keys, l->listener) : PL_OK;
}

pl_err pl_logins_load(struct pl_logins *l, struct pl_span document)
{
    struct pl_span key, mount;
    struct pl_json j;
    pl_wr_bytes(&l->approved, document);
    pl_input_marks_unescape(&l->document, document);
    PL_TRY(pl_wr_end(&l->approved));
    PL_TRY(pl_wr_end(&l->document));
    PL_TRY(pl_logins_validate(l->crypto, pl_wr_span(&l->document)));
    l->version = pl_login_version(pl_wr_span(&l->document));
    pl_json_init_wide(&j, pl_json_member_wide(pl_wr_span(&l->document), "mounts"));
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        struct login_mount *m = &l->mount[l->mounts++];
        m->fetching = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
        snprintf(m->name, sizeof(m->name), "%.*s", (int)key.n, (const char *)key.p);
        PL_TRY(pl_json_raw(&j, &mount) ? load_mount(m, l, mount) : PL_OK);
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
    PL_REQUIRE(!pl_annex_lacks(r, PL_PART_ANNEX) && !pl_annex_lacks(r, PL_PART_LOGINS),
               ROSTER_ANNEX);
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
    return list_agents(&l->agents, &l->suspended, l, team);
}

pl_err pl_logins_open(struct pl_logins **out, const struct pl_team *team, const char *name,
                      const struct pl_signing_key *key)
{
    struct pl_logins *l = calloc(1, sizeof(*l));
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(l, NO_MEMORY);
    l->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    l->approved = pl_wr_heap(PL_SUPPLEMENT_BYTES);
    l->document = pl_wr_heap(PL_SUPPLEMENT_BYTES);
    l->agents = pl_wr_heap(PL_ROSTER_BYTES);
    l->suspended = pl_wr_heap(SUSPENDED_BYTES);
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
    for (struct login_mount *m = l->mount; m < l->mount + l->mounts; m++) {
        pl_login_keys_free(&m->keys);
        pl_login_index_free(&m->roles);
        pl_login_index_free(&m->by_login);
        pl_wr_free(&m->settings);
    }
    pl_locked_unmap(&l->random_key);
    pl_wr_free(&l->agents);
    pl_wr_free(&l->suspended);
    pl_wr_free(&l->approved);
    pl_wr_free(&l->document);
    pl_crypto_free(l->crypto);
    free(l);
}
