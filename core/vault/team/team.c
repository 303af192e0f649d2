/* A team's vault: the roster in its state, and the team's consent to a new key. It
 * accepts a parcel on one member's word only with a voucher from a listed vault. */
#include "vault/team/team.h"
#include "base/enc.h"
#include "policy/team/agents.h"
#include "policy/team/annex.h"
#include "policy/team/closing.h"
#include "policy/backup/unlock.h"
#include "vault/customer.h"
#include "vault/team/application.h"
#include "vault/data_owner.h"
#include "vault/records/kv_key.h"
#include "vault/team/lines.h"
#include "vault/member/member.h"

#include <string.h>

struct pl_roster *pl_vault_roster(struct pl_vault *v)
{
    struct pl_roster *r = pl_chain_head(&v->rosters);
    if (r)
        r->refs++;
    return r;
}

const struct pl_chain *pl_vault_rosters(const struct pl_vault *v) { return &v->rosters; }

uint64_t pl_vault_roster_wait(const struct pl_vault *v) { return v->roster_wait; }

/* An uninitialised vault knows its team only by the operator that is sealed with its keys. */
static pl_err check_team(const struct pl_vault *v, struct pl_crypto *c, const struct pl_roster *r)
{
    const struct pl_config *last = v->next ? v->next : v->config;
    const uint8_t *own = last ? last->operator_id : v->self.operator_id;
    uint8_t sealed[32];
    PL_TRY(pl_team_operator(c, sealed, r->team));
    PL_REQUIRE(memcmp(own, sealed, 32) == 0 || pl_team_unlocks(c, r->team, own), ROSTER_TEAM);
    return PL_OK;
}

/* The supplements come first, so that a log which ends among these entries has the old roster. */
static pl_err write_roster(struct pl_vault *v, const struct pl_log *log, const struct pl_roster *r,
                           struct pl_interval now)
{
    for (enum pl_annex_part part = PL_PART_POLICIES; part < PL_ANNEX_PARTS; part++) {
        struct change ch = {
            .kind = PL_ENTRY_SUPPLEMENT, .now = now, .config = pl_annex_part_text(r, part)};
        if (pl_annex_part_is_new(r, part, pl_chain_head(&v->rosters)))
            PL_TRY(pl_vault_write(v, log, &ch));
    }
    return pl_vault_write(
        v, log, &(struct change){.kind = PL_ENTRY_ROSTER, .now = now, .config = r->whole});
}

pl_err pl_vault_adopt_roster(struct pl_vault *v, struct pl_crypto *c, const struct pl_log *log,
                             struct pl_roster *r, struct pl_interval now)
{
    bool is_new;
    PL_TRY(check_team(v, c, r));
    PL_TRY(pl_chain_check(&is_new, &v->rosters, r));
    if (!is_new)
        return PL_OK;
    for (size_t i = v->rosters.n; i-- > 0;) /* a released client sends no annex */
        PL_TRY(pl_annex_inherit(r, c, v->rosters.roster[i], PL_PART_LOGINS));
    PL_TRY(pl_annex_follows(pl_chain_head(&v->rosters), r, NULL));
    if (v->rosters.n && !pl_roster_is_quorum(r, pl_roster_signers(r, r)))
        PL_TRY(pl_closing_check(pl_chain_head(&v->rosters), r));
    PL_TRY(pl_chain_reserve(&v->rosters));
    PL_TRY(write_roster(v, log, r, now));
    pl_milestones_follow(&v->milestones, pl_chain_head(&v->rosters), r, v->applied - 1);
    pl_chain_append(&v->rosters, r);
    pl_holds_follow(v, now.earliest_s);
    v->roster_wait = v->applied;
    return PL_OK;
}

/* A roster has two at most. Any before those are left from an adoption that was cut short. */
pl_err pl_vault_load_supplement(struct pl_vault *v, struct pl_span text)
{
    pl_wr_free(&v->supplement[0]);
    v->supplement[0] = v->supplement[1];
    v->supplement[1] = pl_wr_heap(PL_SUPPLEMENT_BYTES);
    pl_wr_bytes(&v->supplement[1], text);
    return pl_wr_end(&v->supplement[1]);
}

pl_err pl_vault_load_roster(struct pl_vault *v, struct pl_crypto *c, struct pl_span text,
                            uint64_t index)
{
    struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) = NULL;
    PL_TRY(pl_roster_load(&r, c, text, NULL));
    for (size_t i = 0; i < sizeof(v->supplement) / sizeof(*v->supplement); i++) {
        PL_TRY(pl_annex_offer(r, c, pl_wr_span(&v->supplement[i])));
        pl_wr_free(&v->supplement[i]);
    }
    PL_TRY(pl_annex_inherit(r, c, pl_chain_head(&v->rosters), PL_PART_LOGINS));
    PL_REQUIRE(!pl_annex_has_supplements(r) || pl_annex_is_complete(r), ROSTER_ANNEX);
    if (index)
        pl_milestones_follow(&v->milestones, pl_chain_head(&v->rosters), r, index);
    PL_TRY(pl_chain_extend(&v->rosters, r));
    pl_holds_follow(v, INT64_MIN);
    return PL_OK;
}

/* ---- Claims between witnesses ---------------------------------------------------------------- */

enum { CLAIM_TEXT_BYTES = 128 };

static struct pl_span claim_text(uint8_t out[static CLAIM_TEXT_BYTES], const uint8_t *roster_sha256,
                                 const struct pl_head *head)
{
    struct pl_wr w = pl_wr_fixed(out, CLAIM_TEXT_BYTES);
    pl_wr_bytes(&w, PL_LIT("pleiad roster claim 1\0"));
    pl_wr_bytes(&w, pl_span(roster_sha256, 32));
    pl_wr_be64(&w, head->size);
    pl_wr_bytes(&w, pl_span(&head->root, sizeof(head->root)));
    return pl_wr_span(&w);
}

pl_err pl_roster_claim_sign(struct pl_crypto *c, uint8_t out[static PL_ROSTER_CLAIM_BYTES],
                            const struct pl_priv *key, const uint8_t roster_sha256[static 32],
                            const struct pl_head *head)
{
    uint8_t text[CLAIM_TEXT_BYTES];
    return pl_priv_sign(c, out, key, claim_text(text, roster_sha256, head));
}

bool pl_roster_claim_holds(struct pl_crypto *c, const uint8_t claim[static PL_ROSTER_CLAIM_BYTES],
                           const struct pl_pub *key, const uint8_t roster_sha256[static 32],
                           const struct pl_head *head)
{
    uint8_t text[CLAIM_TEXT_BYTES];
    return pl_pub_verify(c, key, claim_text(text, roster_sha256, head), claim) == PL_OK;
}

/* ---- Vouchers -------------------------------------------------------------------------------- */

static const char voucher_label[] = "pleiad parcel voucher 1"; /* signed with its NUL */
enum { VOUCHED_BYTES = sizeof(voucher_label) + 32 };

/* A data owner's key must not pass from one configuration of sealed vaults to another. */
static pl_err vouched_text(uint8_t out[static VOUCHED_BYTES], const struct pl_turn *t,
                           struct pl_crypto *c, struct pl_span parcel,
                           const struct pl_api_voucher *m)
{
    const struct pl_data_owner *grant =
        t->received ? pl_policy_data_owner(t->policy->policy) : pl_record_grant(t->record);
    const struct pl_span parts[] = {parcel, m->has_provenance ? PL_ARR(m->provenance) : PL_LIT(""),
                                    grant && grant->sealed ? PL_ARR(t->config->root) : PL_LIT("")};
    memcpy(out, voucher_label, sizeof(voucher_label));
    return pl_sha256(c, out + sizeof(voucher_label), parts, 3);
}

/* NULL: vouchers are signed by attestation keys, since the vaults do not follow each other's lines.
 */
static const struct pl_own_generation *vouching(const struct pl_turn *t, const struct pl_env *env)
{
    return t->config->vaults > 0 ? pl_generation_newest(env->keys) : NULL;
}

/* The number is not signed. It only tells the caller whether a new voucher or waiting would help.
 */
static pl_err check_generation(const struct pl_api_voucher *voucher, uint64_t verified)
{
    struct pl_json j;
    uint64_t number;
    pl_json_init(&j, pl_json_member(voucher->key_list, "generation"));
    if (!pl_json_u53(&j, PL_U53_MAX, &number))
        return PL_OK;
    PL_REQUIRE(number >= verified, GENERATION_STALE);
    PL_REQUIRE(number == verified, GENERATION_AWAITED);
    return PL_OK;
}

static pl_err voucher_key(struct pl_pub *out, const struct pl_turn *t, const struct pl_env *env,
                          const struct pl_api_voucher *voucher, const struct pl_claims *evidence)
{
    struct pl_vault_self source;
    struct pl_vault_line line;
    if (!vouching(t, env)) {
        PL_REQUIRE(pl_key_list_read(env->crypto, &source, voucher->vault_id, voucher->key_list) ==
                       PL_OK,
                   PARCEL);
        *out = source.use[PL_USE_ATTESTATION];
        return PL_OK;
    }
    out->type = PL_PUB_P256;
    if (t->rebuild && memcmp(voucher->vault_id, env->self->vault_id, HOLDER_BYTES) == 0) {
        memcpy(out->raw, vouching(t, env)->claim.key, sizeof(out->raw));
        return PL_OK;
    }
    if (evidence) {
        memcpy(out->raw, evidence->pleiad.generation.key, sizeof(out->raw));
        return PL_OK;
    }
    env->vault_line(env->vault_claims_arg, &line, voucher->vault_id);
    PL_REQUIRE(line.verified, GENERATION_AWAITED);
    memcpy(out->raw, line.key, sizeof(out->raw));
    return check_generation(voucher, line.number);
}

pl_err pl_voucher_write(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env,
                        struct pl_span parcel)
{
    struct pl_wr key_list PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KEY_LIST_BYTES);
    const struct record *r = t->record;
    uint8_t text[VOUCHED_BYTES];
    if (!t->roster ||
        (r && !pl_record_grant(r) && !pl_policy_customer(r->policy->policy) &&
         !(r->birth.consents & pl_policy_team_owner(r->policy->policy, t->roster->team))))
        return PL_OK;
    const struct pl_own_generation *g = vouching(t, env); /* which no key list has */
    if (g) {
        pl_wr_str(&key_list, "{\"generation\":");
        pl_wr_decimal(&key_list, g->claim.number);
        pl_wr_u8(&key_list, '}');
    }
    PL_TRY(g ? pl_wr_end(&key_list)
             : pl_key_list_make(env->crypto, &key_list, env->self, &env->keys->identity));
    struct pl_api_voucher m = {.key_list = pl_wr_span(&key_list)};
    memcpy(m.vault_id, env->self->vault_id, sizeof(m.vault_id));
    m.has_provenance = r && t->ceremony && r->birth.provenance.by;
    if (m.has_provenance)
        memcpy(m.provenance, &r->birth.provenance, sizeof(m.provenance));
    PL_TRY(vouched_text(text, t, env->crypto, parcel, &m));
    PL_TRY(pl_priv_sign(env->crypto, m.signature, g ? &g->key : &env->keys->use[PL_USE_ATTESTATION],
                        PL_ARR(text)));
    return pl_api_write_voucher(out, &m);
}

pl_err pl_voucher_verify(const struct pl_turn *t, const struct pl_env *env,
                         const struct pl_api_voucher *voucher, struct pl_span text,
                         const struct pl_claims *evidence)
{
    struct pl_pub key;
    uint8_t vouched[VOUCHED_BYTES];
    PL_TRY(voucher_key(&key, t, env, voucher, evidence));
    PL_TRY(vouched_text(vouched, t, env->crypto, text, voucher));
    PL_REQUIRE(pl_pub_verify(env->crypto, &key, PL_ARR(vouched), voucher->signature) == PL_OK,
               PARCEL);
    return PL_OK;
}

/* A removed vault gets no further restrictions, so its copies count only while its removal is under
 * way. Vaults that do not witness each other have no such period. */
static bool may_vouch(const struct pl_turn *t, const struct pl_env *env, const uint8_t *vault_id)
{
    if (pl_roster_vault(t->roster, vault_id))
        return true;
    return pl_roster_succeeds(t->roster, vault_id, env->self->vault_id) &&
           (!vouching(t, env) || pl_roster_accepts_former_config(t->roster));
}

static pl_err check_voucher(struct pl_turn *t, const struct pl_env *env,
                            const struct pl_api_create *m)
{
    struct pl_api_in in = {.body = m->voucher, .scratch = env->secrets};
    struct pl_api_voucher voucher;
    PL_REQUIRE(m->has_voucher, PARCEL);
    PL_TRY(pl_api_read_voucher(&voucher, &in));
    pl_arrival_vouched(t, voucher.vault_id);
    PL_REQUIRE(may_vouch(t, env, voucher.vault_id), PARCEL);
    if (!voucher.has_provenance)
        memset(voucher.provenance, 0, sizeof(voucher.provenance));
    PL_TRY(
        pl_voucher_verify(t, env, &voucher, t->ceremony ? pl_ceremony_terms(t) : m->parcel, NULL));
    if (t->ceremony)
        memcpy(&t->change.birth.provenance, voucher.provenance, sizeof(voucher.provenance));
    return PL_OK;
}

/* ---- Creation -------------------------------------------------------------------------------- */

static const struct pl_roster_member *caller_of(const struct pl_turn *t)
{
    return t->peer.has_key ? pl_roster_by_key(t->roster, t->peer.spki_sha256) : NULL;
}

bool pl_team_manages(const struct pl_turn *t)
{
    const struct pl_roster_member *member = caller_of(t);
    return pl_member_creates(member) || pl_member_maintains(member);
}

/* A creator who could move an older key would keep a parcel, and so outlast a freeze or deletion.
 */
bool pl_team_limits_creator(const struct pl_turn *t, struct pl_interval created)
{
    const struct pl_roster_member *member = caller_of(t);
    return pl_member_creates(member) && !member->admin_bit &&
           (t->asked == PL_OP_HAND_OVER ||
            t->change.now.earliest_s > pl_ends_after(created, PL_PREPARED_S));
}

bool pl_team_could_create(const struct pl_turn *t)
{
    const struct pl_roster_member *member = caller_of(t);
    const size_t annexes = pl_roster_has_annex(t->roster);
    return pl_team_manages(t) ||
           (t->roster && t->roster->approved.n > annexes && (member || t->peer.claims));
}

/* Whether the caller lets agents other than itself use the new key. */
static bool may_be_planted(const struct pl_turn *t)
{
    return pl_roster_is_upgraded(t->roster) &&
           pl_policy_reaches_agents(t->policy->policy, t->roster, caller_of(t));
}

/* A parcel brings the key's provenance, and so does the voucher of a ceremony. The quorum needs no
 * voucher, but its consent to a new member does not say that it accepts the key. */
static void note_provenance(struct pl_turn *t, const struct pl_env *env,
                            const struct pl_api_create *m, bool by_quorum, const char *approved)
{
    struct provenance *p = &t->change.birth.provenance;
    const bool unvouched =
        t->received && t->ceremony && by_quorum && check_voucher(t, env, m) != PL_OK;
    if (!pl_roster_has_annex(t->roster))
        return;
    if (!t->received && by_quorum)
        p->by = BY_QUORUM;
    else if (!t->received || unvouched)
        p->by = !approved && may_be_planted(t) ? BY_UNAPPROVED : BY_MEMBER;
    if (approved)
        memcpy(p->policy, approved, strlen(approved));
}

/* Anybody can seal a parcel with a handle and material of their choice, so only a vault of the team
 * can say that one holds the team's key. */
static pl_err may_create_alone(bool *out, struct pl_turn *t, const struct pl_env *env,
                               const struct pl_api_create *m)
{
    if (!t->received) {
        *out = pl_team_manages(t) && pl_policy_is_teams_alone(t->policy->policy, t->roster->team);
        return PL_OK;
    }
    *out = pl_team_manages(t) || pl_application_replicates(t, env->crypto);
    if (!*out)
        return PL_OK;
    PL_REQUIRE(!pl_team_limits_creator(t, t->change.created), TEAM_ROLE);
    return check_voucher(t, env, m);
}

pl_err pl_team_consent(struct pl_turn *t, const struct pl_env *env, const struct pl_api_create *m)
{
    const struct pl_policy *p = t->policy->policy;
    const uint64_t owner = t->roster ? pl_policy_team_owner(p, t->roster->team) : 0;
    bool consents = (t->facts.is & owner) != 0;
    if (!owner)
        return m->kv ? PL_FAIL(TEAM_CONSENT) : PL_OK;
    if (!consents)
        PL_TRY(may_create_alone(&consents, t, env, m));
    const char *approved = NULL, *cause = NULL;
    uint8_t digest[PL_SHA256_BYTES];
    if (!t->received)
        PL_TRY(pl_application_of_new_key(&approved, &cause, digest, t, env, m));
    consents |= approved != NULL;
    if (approved)
        pl_application_note_build(t);
    note_provenance(t, env, m, (t->facts.is & owner) != 0, approved);
    t->facts.consent |= consents ? owner : 0;
    t->team_consents = consents;
    /* The configuration may let another owner create a key that names the team too. */
    if (!consents && owner == pl_policy_group(p, PL_GROUP_OWNER))
        return pl_turn_refuse(t, PL_FAIL(TEAM_CONSENT), cause ? cause : "");
    return m->kv ? pl_kv_key_mark(t, approved ? digest : NULL) : PL_OK;
}
