/* The first step of a ceremony: everything about the terms that one vault can check. */
#include "crypto/verified.h"
#include "policy/transfer.h"
#include "policy/backup/unlock.h"
#include "threshold/dkg.h"
#include "vault/member/ceremony.h"

#include <string.h>

enum { DATE_SKEW_S = 3600 };

/* ---- The participants ------------------------------------------------------------------------ */

static pl_err check_attestation_key(const struct pl_api_participant *p, const struct pl_env *env,
                                    struct pl_span evidence)
{
    struct pl_api_in in = {.body = evidence, .scratch = env->secrets};
    struct pl_api_import_offer offer;
    struct pl_vault_self other;
    struct pl_crypto *c;
    uint8_t spki[PL_SPKI_MAX];
    PL_TRY(pl_api_read_import_offer(&offer, &in));
    PL_TRY(pl_crypto_remembering(env->crypto, &c));
    PL_TRY(pl_key_list_read(c, &other, p->vault_id, offer.key_list));
    const size_t n = pl_pub_to_spki(spki, &other.use[PL_USE_ATTESTATION]);
    PL_REQUIRE(pl_span_eq(p->key, pl_span(spki, n)), TRANSFER_TARGET);
    return PL_OK;
}

static pl_err check_build(const struct pl_turn *t, const struct pl_env *env,
                          const struct pl_api_participant *p, const struct pl_claims *claims)
{
    const bool rotates = t->ceremony->terms.m.kind == PL_API_CEREMONY_ROTATE;
    uint8_t machine[32];
    if (rotates && pl_roster_accepts_vault(t->roster, claims, env->now) == PL_OK)
        return PL_OK;
    PL_TRY(pl_policy_accepts_vault(t->policy->policy, t->roster, claims, env->now));
    PL_TRY(pl_policy_check_unlock(env->crypto, t->policy->policy, claims));
    PL_TRY(
        pl_sha256_one(env->crypto, machine, pl_span(claims->platform_id, claims->platform_id_n)));
    PL_REQUIRE(rotates || memcmp(machine, p->machine, sizeof(machine)) == 0, TRANSFER_TARGET);
    return PL_OK;
}

static pl_err own_vendor(const char **out, const struct pl_env *env, struct pl_span evidence)
{
    struct pl_api_in in = {.body = evidence, .scratch = env->secrets};
    struct pl_api_import_offer offer;
    struct pl_claims claims;
    PL_TRY(pl_api_read_import_offer(&offer, &in));
    PL_TRY(pl_offer_claims(&claims, env, env->self->vault_id, &offer));
    *out = pl_claims_vendor(&claims);
    return PL_OK;
}

/* Sets out_key if participant i has a generation. A rotation stays with the vaults that have the
 * key, so without generations it needs only their identities. */
static pl_err check_participant(uint8_t out_key[static PL_P256_PUB_BYTES], const char **out_vendor,
                                const struct pl_turn *t, const struct pl_env *env, size_t i)
{
    const struct ceremony *c = t->ceremony;
    const struct pl_api_participant *p = &c->terms.m.participants.v[i];
    const struct pl_own_generation *own = pl_generation_newest(env->keys);
    struct pl_api_import_key key;
    struct pl_claims claims;
    PL_TRY(check_attestation_key(p, env, c->m.evidence.v[i]));
    if (p == c->self && own)
        memcpy(out_key, own->claim.key, PL_P256_PUB_BYTES);
    if (p == c->self && p->member && c->terms.m.has_vendors)
        return own_vendor(out_vendor, env, c->m.evidence.v[i]);
    if (p == c->self || (c->terms.m.kind == PL_API_CEREMONY_ROTATE && !own))
        return PL_OK;
    PL_TRY(pl_import_offer_read(&key, &claims, env, p->vault_id, c->m.evidence.v[i]));
    *out_vendor = p->member ? pl_claims_vendor(&claims) : NULL;
    PL_TRY(check_build(t, env, p, &claims));
    memcpy(out_key, claims.pleiad.generation.key, PL_P256_PUB_BYTES);
    return pl_generation_check_target(env, t->roster, &claims, &key);
}

static size_t count_vendors(const char *const vendor[static PL_PARTICIPANTS_MAX])
{
    size_t count = 0;
    for (size_t i = 0; i < PL_PARTICIPANTS_MAX; i++) {
        bool is_new = vendor[i] != NULL;
        for (size_t other = 0; is_new && other < i; other++)
            is_new = !vendor[other] || strcmp(vendor[i], vendor[other]) != 0;
        count += is_new;
    }
    return count;
}

static pl_err check_participants(struct pl_turn *t, const struct pl_env *env)
{
    struct ceremony *c = t->ceremony;
    const size_t n = c->terms.m.participants.n * PL_P256_PUB_BYTES;
    const char *vendor[PL_PARTICIPANTS_MAX] = {0};
    uint8_t *keys = pl_arena_take(env->secrets, n);
    PL_REQUIRE(keys, NO_MEMORY);
    for (size_t i = 0; i < c->terms.m.participants.n; i++) {
        const size_t mark = pl_arena_mark(env->secrets);
        const pl_err e = check_participant(keys + i * PL_P256_PUB_BYTES, &vendor[i], t, env, i);
        pl_arena_release(env->secrets, mark);
        PL_TRY(pl_ceremony_blame(t, i, e));
    }
    PL_REQUIRE(count_vendors(vendor) >= c->terms.m.vendors, CEREMONY_TERMS);
    c->member.signers[SIGNERS_OPENED] = pl_span(keys, pl_span_zero(pl_span(keys, n)) ? 0 : n);
    return pl_signers_choose(t, env);
}

/* ---- The policy ------------------------------------------------------------------------------ */

/* An owner has another key at each vault. Only that owner can name those of the new members. */
static pl_err check_owner(const struct pl_turn *t)
{
    const struct ceremony *c = t->ceremony;
    const struct pl_policy *p = t->policy->policy;
    const uint64_t owners = pl_policy_group(p, PL_GROUP_OWNER);
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        if (!(owners >> i & 1) || strcmp(who->name, c->terms.m.owner_name) != 0)
            continue;
        PL_REQUIRE(!c->self->member || memcmp(who->spki_sha256, c->self->owner, 32) == 0,
                   CEREMONY_POLICY);
        PL_REQUIRE(pl_terms_are_new(&c->terms) || !c->self->dealer || (t->facts.is >> i & 1),
                   TRANSFER_OWNER);
    }
    return PL_OK;
}

pl_err pl_ceremony_check_policy(const struct pl_turn *t, const struct pl_env *env)
{
    const struct pl_api_terms *m = &t->ceremony->terms.m;
    const struct pl_api_participant *self = t->ceremony->self;
    uint8_t digest[32];
    if (!m->has_policy)
        return PL_OK;
    PL_TRY(pl_policy_shared_sha256(env->crypto, digest, t->policy->policy,
                                   m->has_owner_name ? m->owner_name : NULL));
    PL_REQUIRE(memcmp(digest, self->has_policy ? self->policy : m->policy, sizeof(digest)) == 0,
               CEREMONY_POLICY);
    return PL_OK;
}

/* ---- The membership that is replaced --------------------------------------------------------- */

static pl_err check_absent(const struct pl_terms *terms, const struct pl_membership *old)
{
    size_t n = 0;
    for (unsigned i = 1; i <= old->n; i++) {
        if (terms->dealers & pl_member(i))
            continue;
        PL_REQUIRE(n < terms->m.absent.n &&
                       pl_span_eq(terms->m.absent.v[n++], pl_span(pl_membership_id(old, i), 32)),
                   CEREMONY_TERMS);
    }
    PL_REQUIRE(n == terms->m.absent.n, CEREMONY_TERMS);
    return PL_OK;
}

/* Subkeys belong to a number, so the dealers that stay keep theirs. */
static pl_err check_numbers(const struct pl_terms *terms, const struct pl_membership *old)
{
    PL_REQUIRE(terms->k == old->k && terms->n == old->n, SUBKEY_RESHARE);
    for (size_t i = 0; i < terms->m.participants.n; i++) {
        const struct pl_api_participant *p = &terms->m.participants.v[i];
        PL_REQUIRE(!p->dealer || !p->member || p->dealer == p->member, CEREMONY_TERMS);
    }
    return PL_OK;
}

/* The version below which the epochs have no room after this ceremony; 0 if all have. */
static uint32_t oldest_with_room(const struct pl_terms *terms, const struct pl_membership *old)
{
    return pl_threshold_oldest_with_room(old, terms->k, terms->n,
                                         terms->m.kind == PL_API_CEREMONY_ROTATE);
}

pl_err pl_ceremony_refuse_early_drop(struct pl_turn *t)
{
    const bool rotates = t->ceremony->terms.m.kind == PL_API_CEREMONY_ROTATE;
    return pl_member_refuse_at(
        t, PL_FAIL(THRESHOLD_VERSIONS), "the key is full, and must drop the versions below ",
        (uint32_t)t->ceremony->terms.m.oldest,
        rotates ? "; wait until they have been retired for seven days, or have the quorum approve "
                  "`pleiad key rotate --fresh --out FILE`"
                : "; wait until they have been retired for seven days");
}

pl_err pl_ceremony_check_room(struct pl_turn *t, struct pl_interval now)
{
    struct ceremony *c = t->ceremony;
    const uint32_t oldest = oldest_with_room(&c->terms, &c->member.of);
    PL_REQUIRE(oldest != UINT32_MAX, THRESHOLD_VERSIONS);
    if (oldest > t->record->birth.typed.min_version)
        return pl_member_refuse_at(t, PL_FAIL(THRESHOLD_VERSIONS),
                                   "the key is full; retire its oldest versions with `pleiad key "
                                   "rotate --min-version ",
                                   oldest, "`, and then wait seven days or ask the quorum");
    c->drops_early = c->terms.m.has_oldest && oldest > pl_member_aged(&c->member, now);
    if (c->drops_early && c->terms.m.kind != PL_API_CEREMONY_ROTATE)
        return pl_ceremony_refuse_early_drop(t);
    return PL_OK;
}

static pl_err check_epochs(const struct pl_terms *terms, const struct pl_membership *old)
{
    const bool rotates = terms->m.kind == PL_API_CEREMONY_ROTATE;
    const uint32_t latest = pl_terms_latest(terms, old);
    const struct pl_version_range newest = pl_membership_range(old, old->epochs);
    const uint32_t oldest = oldest_with_room(terms, old);
    PL_REQUIRE(pl_terms_format(terms) > 1 || old->format == 1, CEREMONY_TERMS);
    PL_REQUIRE(latest >= newest.last && latest >= terms->m.min_version, CEREMONY_TERMS);
    PL_REQUIRE(latest == newest.first || pl_membership_derives(old, old->epochs), CEREMONY_TERMS);
    PL_REQUIRE(!oldest || terms->m.has_oldest, THRESHOLD_VERSIONS);
    PL_REQUIRE(terms->m.oldest == oldest, CEREMONY_TERMS);
    PL_REQUIRE(terms->m.min_version >= (oldest ? oldest : pl_membership_oldest(old)),
               CEREMONY_TERMS);
    PL_REQUIRE((rotates ? pl_terms_next(terms, old) : latest) <= PL_LIMIT_THRESHOLD_VERSIONS,
               THRESHOLD_VERSIONS);
    return PL_OK;
}

pl_err pl_ceremony_check_latest(const struct pl_turn *t)
{
    const struct ceremony *c = t->ceremony;
    const uint32_t latest = pl_terms_latest(&c->terms, &c->member.of);
    const uint32_t own = t->record->birth.typed.versions;
    PL_REQUIRE(own == latest || (own > latest && c->terms.m.has_absent && c->terms.m.has_latest),
               CEREMONY_STATE);
    return PL_OK;
}

/* New members get the terms' policy. That allows nothing new if k dealers have it, since those can
 * already use the key under it. A restriction that has missed at most one member so stays in force.
 * The dealers that lag keep their own policy, so k must not fall to their number. */
static pl_err check_policy_prevails(const struct pl_terms *terms, const struct pl_membership *old)
{
    unsigned same = 0, lagging = 0;
    for (size_t i = 0; i < terms->m.participants.n; i++) {
        same += terms->m.participants.v[i].dealer && !terms->m.participants.v[i].has_policy;
        lagging += terms->m.participants.v[i].has_policy;
    }
    PL_REQUIRE(same >= old->k && (!lagging || terms->k >= old->k), CEREMONY_POLICY);
    return PL_OK;
}

pl_err pl_ceremony_fits(const struct pl_terms *terms, const struct pl_membership *old)
{
    const struct pl_threshold_key sizes = {.k = old->k, .n = old->n};
    const bool rotates = terms->m.kind == PL_API_CEREMONY_ROTATE;
    PL_REQUIRE(old->type == terms->type, CEREMONY_TERMS);
    PL_REQUIRE(!(terms->dealers & ~pl_members_all(pl_membership_present(old))), CEREMONY_TERMS);
    PL_REQUIRE(rotates || terms->m.has_vendors || !old->vendors, CEREMONY_TERMS);
    PL_REQUIRE(terms->m.votes == (terms->m.has_absent ? old->k : pl_reshare_quorum(&sizes)),
               RESHARE_QUORUM);
    PL_TRY(check_policy_prevails(terms, old));
    PL_TRY(terms->m.has_absent ? check_absent(terms, old) : PL_OK);
    PL_TRY(old->encrypts || rotates ? check_numbers(terms, old) : PL_OK);
    return check_epochs(terms, old);
}

pl_err pl_ceremony_may_deal(const struct ceremony *c)
{
    PL_REQUIRE(c->member.number, NOT_A_MEMBER);
    PL_REQUIRE(c->member.number == c->self->dealer &&
                   memcmp(c->member.digest, c->terms.m.previous, sizeof(c->member.digest)) == 0,
               CEREMONY_STATE);
    PL_REQUIRE(!c->member.voted || c->terms.m.has_absent, RESHARE_UNFINISHED);
    return PL_OK;
}

/* A vault that was restored from a backup is the successor of the member whose share it has. */
static bool stands_for(const struct pl_turn *t, const struct pl_api_participant *p, unsigned number)
{
    const uint8_t *id = pl_membership_id(&t->ceremony->member.of, number);
    return memcmp(id, p->vault_id, HOLDER_BYTES) == 0 ||
           pl_roster_succeeds(t->roster, id, p->vault_id);
}

static bool is_new_member(const struct pl_terms *terms, const uint8_t *vault_id)
{
    for (unsigned i = 1; i <= terms->n; i++)
        if (memcmp(pl_terms_member(terms, i)->vault_id, vault_id, HOLDER_BYTES) == 0)
            return true;
    return false;
}

/* A team's quorum gives a vault up by taking it off the roster. A successor that was restored from
 * its backup has its share, and so must get a new one. */
static bool absent_are_given_up(const struct pl_turn *t)
{
    const struct pl_terms *terms = &t->ceremony->terms;
    const struct pl_roster *r = t->roster;
    const struct pl_policy *p = t->policy->policy;
    bool given_up = r && pl_policy_team_owner(p, r->team) == pl_policy_group(p, PL_GROUP_OWNER) &&
                    !t->ceremony->member.voted;
    /* While the usual quorum can deal, it must also vote. */
    const struct pl_threshold_key sizes = {.k = t->ceremony->member.of.k,
                                           .n = t->ceremony->member.of.n};
    given_up &= pl_members_count(terms->dealers) < pl_reshare_quorum(&sizes);
    /* Vacancies are listed last, and have no share to give up. */
    const size_t holders = terms->m.absent.n - t->ceremony->member.of.vacancies;
    for (size_t i = 0; given_up && i < holders; i++) {
        const uint8_t *id = terms->m.absent.v[i].p;
        given_up = !pl_roster_vault(r, id);
        for (size_t v = 0; v < r->m.vaults.n; v++)
            given_up &= !pl_roster_succeeds(r, id, r->m.vaults.v[v].vault_id) ||
                        is_new_member(terms, r->m.vaults.v[v].vault_id);
    }
    return given_up;
}

/* One administrator may refresh a team's key, and give a member's place to its successor. A signing
 * key's member that has left the roster may be replaced by any vault. */
static bool is_beyond_one_member(const struct pl_turn *t)
{
    const struct pl_terms *terms = &t->ceremony->terms;
    const struct pl_membership *old = &t->ceremony->member.of;
    bool beyond = t->ceremony->forced || terms->k != old->k || terms->n != old->n ||
                  terms->m.vendors < old->vendors || pl_team_limits_creator(t, t->record->created);
    for (unsigned i = 1; !beyond && i <= old->n; i++)
        beyond = !stands_for(t, pl_terms_member(terms, i), i) &&
                 (old->encrypts || pl_roster_vault(t->roster, pl_membership_id(old, i)));
    return beyond;
}

/* Whether the reshare gives no member a share that it lacks, as far as this member can tell. A
 * dealer sees that all members deal. One that does not deal knows that it could. */
static bool only_refreshes(const struct pl_turn *t)
{
    const struct ceremony *c = t->ceremony;
    const struct member *own = &c->member;
    if (!own->number || own->voted || c->terms.n != own->of.n ||
        memcmp(own->digest, c->terms.m.previous, sizeof(own->digest)) != 0)
        return false;
    bool same = own->of.vacancies == 0;
    for (unsigned i = 1; i <= c->terms.n; i++)
        same &= memcmp(pl_terms_member(&c->terms, i)->vault_id, pl_membership_id(&own->of, i),
                       HOLDER_BYTES) == 0;
    if (c->self->dealer)
        return same && c->terms.dealers == pl_members_all(own->of.n);
    return same && t->record->birth.typed.versions == pl_terms_latest(&c->terms, &own->of);
}

static pl_err check_date(struct pl_turn *t, int64_t date_s, struct pl_interval now)
{
    if (date_s - DATE_SKEW_S <= now.latest_s && date_s + DATE_SKEW_S >= now.earliest_s)
        return PL_OK;
    t->cause = PL_API_CAUSE_CLOCK;
    return pl_turn_refuse(t, PL_FAIL(CEREMONY_TERMS),
                          "their date is far from the vault's clock; correct that clock or the "
                          "caller's");
}

void pl_line_of(uint8_t out[static PL_LINE_BYTES], const struct pl_api_participant *member)
{
    out[0] = (uint8_t)member->member;
    memcpy(out + 1, member->machine, PL_LINE_BYTES - 1);
}

/* Dealing gives subkeys away whether or not the ceremony is committed. A dealer deals only to a
 * machine that a quorum has recorded first, so that every later quorum knows of it. */
static pl_err promise_lines(struct pl_turn *t, const struct pl_env *env)
{
    struct ceremony *c = t->ceremony;
    const size_t room = (size_t)PL_PROMISED_LINES_MAX * PL_LINE_BYTES;
    uint8_t *p = pl_arena_take(env->secrets, room), line[PL_LINE_BYTES];
    PL_REQUIRE(p, NO_MEMORY);
    struct pl_wr promised = pl_wr_fixed(p, room);
    pl_wr_bytes(&promised, c->member.promised);
    for (unsigned i = 1; i <= c->terms.n; i++) {
        const struct pl_api_participant *member = pl_terms_member(&c->terms, i);
        pl_line_of(line, member);
        const bool crosses =
            pl_lines_cross(c->member.of.lines, line) || pl_lines_cross(c->member.promised, line);
        if (crosses && !member->dealer)
            return pl_ceremony_blame(t, c->terms.member_at[i - 1], PL_FAIL(SUBKEY_MACHINE));
        if (!pl_lines_have(c->member.of.lines, line))
            pl_lines_add(&promised, line);
    }
    PL_REQUIRE(!promised.bad, SUBKEY_HISTORY);
    c->member.promised = pl_wr_span(&promised);
    return PL_OK;
}

static pl_err check_as_dealer(struct pl_turn *t, struct pl_interval now)
{
    struct ceremony *c = t->ceremony;
    const struct typed *typed = &t->record->birth.typed;
    PL_TRY(pl_ceremony_may_deal(c));
    PL_TRY(pl_ceremony_check_latest(t));
    PL_TRY(pl_ceremony_check_room(t, now));
    PL_TRY(pl_ceremony_fits(&c->terms, &c->member.of));
    /* Only the owners take a member back to an earlier version. */
    const bool goes_back = typed->versions > pl_terms_latest(&c->terms, &c->member.of);
    PL_REQUIRE(goes_back || c->terms.m.min_version == typed->min_version, CEREMONY_STATE);
    for (unsigned i = 1; i <= c->member.of.n; i++)
        if (c->terms.dealers & pl_member(i))
            PL_REQUIRE(stands_for(t, pl_terms_dealer(&c->terms, i), i), CEREMONY_TERMS);
    c->forced = c->terms.m.has_absent && (goes_back || !absent_are_given_up(t));
    t->facts.beyond_transfer = t->asked == PL_OP_HAND_OVER &&
                               pl_policy_names_team(t->policy->policy) && is_beyond_one_member(t);
    return PL_OK;
}

/* The offer is written after the commit, which frees the record that c->member borrows. */
static pl_err copy_promised(struct ceremony *c, const struct pl_env *env)
{
    const size_t n = c->member.promised.n;
    uint8_t *copy = pl_arena_take(env->secrets, n + 1);
    PL_REQUIRE(copy, NO_MEMORY);
    struct pl_wr w = pl_wr_fixed(copy, n);
    pl_wr_bytes(&w, c->member.promised);
    c->member.promised = pl_wr_span(&w);
    return PL_OK;
}

pl_err pl_ceremony_open(struct pl_turn *t, const struct pl_env *env)
{
    struct ceremony *c = t->ceremony;
    const struct pl_api_terms *m = &c->terms.m;
    const bool deals_old = c->self->dealer && !pl_terms_are_new(&c->terms);
    const struct member before = c->member;
    t->facts.restores = t->asked == PL_OP_HAND_OVER && !only_refreshes(t);
    PL_TRY(check_date(t, m->date, env->now));
    PL_TRY(deals_old ? check_as_dealer(t, env->now) : PL_OK);
    PL_TRY(pl_ceremony_check_policy(t, env));
    PL_TRY(m->has_policy && m->has_owner_name ? check_owner(t) : PL_OK);
    PL_TRY(check_participants(t, env));
    if (deals_old && c->member.of.encrypts && m->kind == PL_API_CEREMONY_RESHARE)
        PL_TRY(promise_lines(t, env));
    if (t->call.op != PL_OP_CREATE && (c->member.promised.n != before.promised.n ||
                                       !pl_span_eq(c->signers, before.signers[SIGNERS_OPENED])))
        PL_TRY(pl_member_rewrite(t, env, &c->member, true));
    PL_TRY(copy_promised(c, env));
    c->round = (struct round){.ends_s = pl_ends_after(env->now, PL_LIMIT_CEREMONY_S)};
    memcpy(c->round.binding, c->terms.sha256, sizeof(c->round.binding));
    return pl_random_secret(c->round.random, sizeof(c->round.random), env, "ceremony");
}
