/* The requests that exist only for a team's repairs. A maintainer's rights are in
 * policy/team/team.c and pl_facts_exceed_role(). */
#include "attest/carrier.h"
#include "policy/team/annex.h"
#include "vault/member/member.h"
#include "vault/team/superseded.h"
#include "vault/team/team.h"

#include <string.h>

pl_err pl_vault_changes(struct pl_api_changes *out, const struct pl_vault *v,
                        const struct pl_peer *peer)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    PL_REQUIRE(peer->has_key && pl_roster_by_key(roster, peer->spki_sha256), DENIED);
    *out = (struct pl_api_changes){.changed = v->milestones.changed,
                                   .keys_changed = v->milestones.keys_changed,
                                   .material = v->milestones.material,
                                   .starts = v->boots};
    return PL_OK;
}

static bool is_maintainer(const struct pl_vault *v, const uint8_t key[static 32])
{
    const struct pl_roster_member *who = pl_roster_by_key(pl_chain_head(&v->rosters), key);
    return who && pl_member_maintains(who);
}

/* A backup that a person takes into another folder must not hide the fault of the maintainer's. */
void pl_vault_note_replaced(struct pl_vault *v, const uint8_t caller[static 32],
                            enum pl_api_replaced_fault fault)
{
    struct milestones *m = &v->milestones;
    if (m->replaced && is_maintainer(v, m->replaced_by) && !is_maintainer(v, caller))
        return;
    m->replaced = fault;
    memcpy(m->replaced_by, caller, sizeof(m->replaced_by));
}

static pl_err read_shown(struct pl_api_key_statement *out, const struct pl_turn *t,
                         const struct pl_env *env)
{
    struct pl_api_in in = {.scratch = env->secrets};
    struct pl_vault_self other;
    struct pl_pub signer;
    uint8_t used[PL_SPKI_MAX], expected[PL_SPKI_MAX];
    PL_TRY(pl_signed_read(env->crypto, &in.body, &signer, "pleiad-key-1", t->shown));
    PL_TRY(pl_api_read_key_statement(out, &in));
    PL_REQUIRE(pl_roster_vault(t->roster, out->vault_id), ROTATE_VERSION);
    PL_TRY(pl_key_list_read(env->crypto, &other, out->vault_id, t->shown_by));
    const struct pl_pub *own = &other.use[PL_USE_ATTESTATION];
    PL_REQUIRE(pl_span_eq(pl_span(used, pl_pub_to_spki(used, &signer)),
                          pl_span(expected, pl_pub_to_spki(expected, own))),
               ROTATE_VERSION);
    return PL_OK;
}

/* The caller must have no influence on the new version. A member with another membership may have
 * that number from a fresh epoch. A replica's statement does not say whether a version is fresh, so
 * wherever it can be, the version has to come in a parcel. */
pl_err pl_check_shown_version(struct pl_turn *t, const struct pl_env *env)
{
    const struct typed *typed = &t->record->birth.typed;
    struct pl_api_key_statement shown;
    struct member own;
    if (!t->shown.n)
        return PL_OK;
    PL_TRY(read_shown(&shown, t, env));
    PL_REQUIRE(t->next_version && !t->has_seed && shown.version >= t->next_version &&
                   memcmp(shown.handle, t->record->handle, sizeof(shown.handle)) == 0,
               ROTATE_VERSION);
    if (typed->threshold) {
        PL_TRY(pl_member_read(&own, t->record));
        PL_REQUIRE(memcmp(own.digest, shown.membership, sizeof(own.digest)) == 0, ROTATE_VERSION);
    } else {
        PL_REQUIRE(typed->replicated && (t->fresh.parcel.n || !pl_roster_is_upgraded(t->roster)),
                   ROTATE_VERSION);
    }
    t->facts.restores = true;
    return PL_OK;
}

/* Both times are lower bounds, since a vault with witnessed time has no upper one. */
static bool is_recent(int64_t stated_s, int64_t now_s)
{
    enum { RECENT_S = 900 }; /* the two vaults' clocks may differ */
    return stated_s > 0 && now_s > 0 && stated_s - now_s <= RECENT_S &&
           now_s - stated_s <= RECENT_S;
}

/* A challenge is a time and the start of its MAC, so the vault stores nothing for it. */
pl_err pl_challenge_make(uint8_t out[static PL_CHALLENGE_BYTES], const struct pl_env *env,
                         const struct record *r, int64_t at_s)
{
    uint8_t mac[32];
    struct pl_wr w = pl_wr_fixed(out, PL_CHALLENGE_BYTES);
    const struct pl_span key = pl_generation_secret(env->keys, pl_generation_newest(env->keys));
    pl_wr_be64(&w, (uint64_t)at_s);
    const uint64_t version = r->version;
    const struct pl_span parts[] = {PL_LIT("pleiad challenge 1"), pl_wr_span(&w), PL_ARR(r->handle),
                                    pl_span(&version, sizeof(version))};
    PL_TRY(pl_hmac(env->crypto, mac, key, parts, 4));
    pl_wr_bytes(&w, pl_span(mac, PL_CHALLENGE_BYTES - w.n));
    return PL_OK;
}

static bool is_own_challenge(const uint8_t challenge[static PL_CHALLENGE_BYTES],
                             const struct pl_env *env, const struct record *r)
{
    uint8_t expected[PL_CHALLENGE_BYTES];
    struct pl_rd in = pl_rd(pl_span(challenge, PL_CHALLENGE_BYTES));
    const int64_t at_s = (int64_t)pl_rd_be64(&in);
    return is_recent(at_s, env->now.earliest_s) &&
           pl_challenge_make(expected, env, r, at_s) == PL_OK &&
           pl_ct_eq(expected, challenge, sizeof(expected));
}

/* A date that one fast clock has put into the future would become recent later. So the statement
 * must be recent both by its vault's clock and by this vault's challenge. */
bool pl_is_shown_frozen(const struct pl_turn *t, const struct pl_env *env,
                        const uint8_t vault_id[static HOLDER_BYTES])
{
    struct pl_api_key_statement shown;
    return t->shown.n && read_shown(&shown, t, env) == PL_OK && shown.has_frozen_at &&
           is_recent(shown.frozen_at, env->now.earliest_s) && shown.has_challenge &&
           is_own_challenge(shown.challenge, env, t->record) &&
           memcmp(shown.vault_id, vault_id, HOLDER_BYTES) == 0 &&
           memcmp(shown.handle, t->record->handle, sizeof(shown.handle)) == 0;
}

/* Only the copy that this one has become can vouch for it, so a hand-over never leaves fewer
 * copies. The challenge shows that it was active after the hand-over. Each copy's policy has its
 * own hash, so those are not compared. */
void pl_check_shown_active(struct pl_turn *t, const struct pl_env *env)
{
    const struct record *r = t->record;
    struct pl_api_key_statement shown;
    if (t->asked != PL_OP_DELETE || !t->shown.n || read_shown(&shown, t, env) != PL_OK)
        return;
    t->facts.restores =
        shown.active && shown.has_challenge && is_own_challenge(shown.challenge, env, r) &&
        memcmp(shown.predecessor, env->self->vault_id, sizeof(shown.predecessor)) == 0 &&
        shown.predecessor_index == r->born &&
        memcmp(shown.handle, r->handle, sizeof(shown.handle)) == 0 &&
        memcmp(shown.commitment, r->birth.commitment, sizeof(shown.commitment)) == 0 &&
        shown.version >= r->birth.typed.versions;
}
