/* The vaults, and not the descriptor, say who a threshold key's members are. A descriptor follows
 * them, since a command may have been interrupted after they changed. */
#include "client/custody/threshold.h"
#include "threshold/dkg.h"

#include <stdlib.h>
#include <string.h>

static const struct pl_api_key *key_of(const struct pl_custody *c, const struct pl_copy *copy)
{
    const struct pl_observed *seen = &pl_location_of(c, copy)->seen;
    return seen->error == PL_OK && pl_copy_exists(copy) && seen->key.has_membership ? &seen->key
                                                                                    : NULL;
}

/* A member of the newest sharing that k vaults know; NULL if there is none. */
static const struct pl_copy *confirmed_member(const struct pl_plan *p)
{
    const struct pl_sharing_found found = pl_plan_sharing(p);
    return found.confirmed ? found.member : NULL;
}

/* A freeze or deletion must reach the members that an outdated descriptor does not name. */
static void note_members(struct pl_custody *c, const struct pl_api_key *key)
{
    PL_EACH_COPY(copy, &c->plan)
        for (size_t i = 0;
             copy->role == PL_ROLE_UNRECORDED && !copy->successor && i < key->members.n; i++)
            if (pl_span_eq(key->members.v[i], PL_ARR(copy->vault_id)))
                copy->role = PL_ROLE_FORMER;
}

void pl_members_observe(struct pl_custody *c)
{
    struct pl_plan *p = &c->plan;
    const struct pl_api_descriptor *d = &c->stored.d.m;
    const struct pl_copy *member = confirmed_member(p);
    p->resharing = p->unsettled = false;
    PL_EACH_COPY(copy, p) {
        const struct pl_api_key *key = &pl_location_of(c, copy)->seen.key;
        copy->differs = false; /* the membership says whose material counts */
        if (!pl_copy_is_live(copy) || !copy->share.member || !pl_copy_knows_sharing(copy, member))
            continue;
        note_members(c, key);
        p->unsettled |= key->threshold != d->k || !pl_descriptor_lists(d, key->members);
        p->resharing |= key->member > d->vaults.n || memcmp(d->vaults.v[key->member - 1].vault_id,
                                                            copy->vault_id, PL_ID_BYTES) != 0;
    }
    pl_plan_observe_members(p, member);
}

pl_err pl_members_survey(struct pl_custody *c)
{
    PL_TRY(pl_custody_load(c));
    return pl_custody_survey(c);
}

/* ---- What the vaults have stored ------------------------------------------------------------- */

struct states {
    struct pl_replica replica[PL_VAULTS_MAX];
    struct pl_copy *copy[PL_VAULTS_MAX];
    struct pl_api_ceremony_state m[PL_VAULTS_MAX]; /* zero where it could not be read */
    struct pl_parsed parsed[PL_VAULTS_MAX];
    struct pl_round round;
    size_t n;
};

static void states_free(struct states **s)
{
    for (size_t i = 0; *s && i < (*s)->n; i++)
        pl_parsed_free(&(*s)->parsed[i]);
    if (*s)
        pl_round_free(&(*s)->round);
    free(*s);
}

static pl_err ask_states(struct states **out, const struct pl_custody *c)
{
    struct states *s = *out = calloc(1, sizeof(*s));
    PL_REQUIRE(s, NO_MEMORY);
    PL_EACH_COPY(copy, &c->plan)
        if (key_of(c, copy) && s->n < PL_VAULTS_MAX) {
            s->replica[s->n] = pl_location_of(c, copy)->replica;
            s->copy[s->n++] = copy;
        }
    s->round = (struct pl_round){.replica = s->replica,
                                 .vaults = pl_first_vaults(s->n),
                                 .method = "GET",
                                 .path = "/ceremony?epochs",
                                 .deadline_ms = pl_round_ms(c->run->hsm, c->order.deadline_ms),
                                 .as = PL_AS_OWNER};
    PL_TRY(pl_round_run(&s->round, c->run->hsm));
    for (size_t i = 0; i < s->n; i++) {
        const struct pl_hsm_result *r = s->round.answer[i];
        if (r->error == PL_OK)
            (void)!pl_parse(&s->parsed[i], PL_API_ceremony_state, &s->m[i], pl_result_span(r));
    }
    return PL_OK;
}

void pl_members_view_free(struct pl_members_view *v) { pl_wr_free(&v->text); }

/* A restored vault has the share of the member that it succeeds. */
static void find_copies(struct pl_members_view *v, const struct pl_custody *c)
{
    const struct pl_roster *roster = pl_anchor_roster(c->run->anchor);
    PL_EACH_COPY(copy, &c->plan) {
        const struct pl_api_key *key = key_of(c, copy);
        if (!key || memcmp(key->membership, v->digest, sizeof(v->digest)) != 0 ||
            !key->has_member || key->member > v->m.n)
            continue;
        const uint8_t *id = pl_membership_id(&v->m, (unsigned)key->member);
        if (pl_roster_succeeds(roster, id, copy->vault_id) ||
            (memcmp(id, copy->vault_id, PL_ID_BYTES) == 0 && !v->copy[key->member - 1]))
            v->copy[key->member - 1] = copy;
    }
}

static pl_err explain_disagreement(struct pl_custody *c)
{
    PL_EACH_COPY(copy, &c->plan) {
        const struct pl_observed *seen = &pl_location_of(c, copy)->seen;
        if (copy->role == PL_ROLE_HOLDER && seen->error != PL_OK)
            return pl_hsm_explain(seen->error, "%s", seen->detail);
    }
    return pl_hsm_explain(PL_FAIL(THRESHOLD_FEW), "fewer than %u members agree on the key's state",
                          c->plan.needed);
}

pl_err pl_members_read(struct pl_members_view *out, struct pl_custody *c)
{
    struct states *s PL_CLEANUP(states_free) = NULL;
    const struct pl_copy *newest = confirmed_member(&c->plan);
    pl_members_view_free(out);
    *out = (struct pl_members_view){.text = pl_wr_heap(UINT16_MAX)};
    if (!newest)
        return explain_disagreement(c);
    PL_TRY(ask_states(&s, c));
    for (size_t i = 0; i < s->n; i++) {
        PL_TRY(pl_sha256_one(c->crypto, out->digest, s->m[i].membership));
        if (memcmp(out->digest, newest->share.membership, sizeof(out->digest)) != 0)
            continue;
        pl_wr_bytes(&out->text, s->m[i].membership);
        PL_TRY(pl_wr_end(&out->text));
        PL_TRY(pl_membership_read(&out->m, pl_wr_span(&out->text)));
        PL_REQUIRE(out->m.body.n > 0, VAULT_ANSWER);
        find_copies(out, c);
        return PL_OK;
    }
    return explain_disagreement(c);
}

/* ---- Finishing ------------------------------------------------------------------------------- */

static bool is_unfinished(const struct pl_custody *c, bool voted_only)
{
    PL_EACH_COPY(copy, &c->plan) {
        const struct pl_api_key *key = key_of(c, copy);
        const bool waits = copy->role == PL_ROLE_HOLDER || copy->empty;
        if (pl_copy_is_live(copy) &&
            ((key && key->voted) || (!voted_only && waits && copy->unusable)))
            return true;
    }
    return false;
}

static pl_err send_proofs(struct pl_custody *c, bool votes)
{
    struct states *s PL_CLEANUP(states_free) = NULL;
    struct pl_place *live PL_CLEANUP(pl_heap_cleanup) = calloc(c->capacity, sizeof(*live));
    struct pl_span proof[PL_VAULTS_MAX] = {{0}};
    struct pl_finishing f = {.hsm = c->run->hsm,
                             .crypto = c->crypto,
                             .as = c->order.as,
                             .deadline_ms = c->order.deadline_ms,
                             .handle = c->plan.copy->handle,
                             .live = live};
    PL_REQUIRE(live, NO_MEMORY);
    PL_TRY(ask_states(&s, c));
    PL_EACH_COPY(copy, &c->plan)
        if (pl_copy_is_live(copy))
            live[f.lives++] = pl_location_of(c, copy)->replica.place;
    for (size_t i = 0; i < s->n; i++)
        if (key_of(c, s->copy[i])->voted == votes)
            proof[i] = s->m[i].proof;
    pl_ceremony_finish(&f, (struct pl_spans){proof, s->n});
    return pl_members_survey(c);
}

static unsigned count_usable(const struct pl_custody *c)
{
    unsigned n = 0;
    PL_EACH_COPY(copy, &c->plan)
        n += pl_copy_is_live(copy) && !copy->unusable;
    return n;
}

bool pl_members_are_settled(const struct pl_custody *c)
{
    return !c->plan.resharing && !is_unfinished(c, true);
}

pl_err pl_members_finish(bool *out_resumed, struct pl_custody *c)
{
    const unsigned usable = count_usable(c);
    const bool voted = is_unfinished(c, true);
    if (pl_members_are_settled(c))
        return PL_OK;
    if (is_unfinished(c, false))
        PL_TRY(send_proofs(c, false));
    if (is_unfinished(c, true))
        PL_TRY(send_proofs(c, true));
    *out_resumed |= count_usable(c) > usable || (voted && !is_unfinished(c, true));
    return PL_OK;
}

/* ---- The descriptor -------------------------------------------------------------------------- */

/* Those that leave are recorded as former copies before the descriptor drops them. */
static pl_err rewrite(struct pl_custody *c, const struct pl_members_view *v)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_entries e PL_CLEANUP(pl_entries_free) = {0};
    struct pl_descriptor next = c->stored.d;
    next.m.k = v->m.k;
    for (size_t i = 0; i < v->m.n; i++)
        PL_TRY(pl_transfer_entry(&e.vault[i], &e.memory[i], c, v->copy[i]));
    PL_TRY(pl_descriptor_write(&text, &next, e.vault, v->m.n));
    PL_TRY(pl_custody_verify(c, pl_wr_span(&text)));
    PL_EACH_COPY(copy, &c->plan) {
        bool stays = false;
        for (size_t i = 0; i < v->m.n; i++)
            stays |= v->copy[i] == copy;
        copy->leaving = false;
        if (copy->role == PL_ROLE_HOLDER && !stays)
            copy->role = PL_ROLE_FORMER;
        /* It is frozen because a dealer has missed the unfreeze, which is then due here too. */
        copy->state_due |= stays && copy->role != PL_ROLE_HOLDER && copy->state == PL_COPY_FROZEN &&
                           c->plan.state == PL_HSM_UNFREEZE;
    }
    PL_TRY(pl_custody_record(c));
    return pl_custody_replace(c, pl_wr_span(&text));
}

pl_err pl_members_adopt(bool *out_changed, struct pl_custody *c, const struct pl_members_view *v)
{
    const struct pl_api_descriptor *d = &c->stored.d.m;
    bool same = d->k == v->m.k && d->vaults.n == pl_membership_present(&v->m),
         complete = !v->m.vacancies;
    for (unsigned i = 0; i < pl_membership_present(&v->m); i++) {
        const uint8_t *id = pl_membership_id(&v->m, i + 1);
        same = same && memcmp(d->vaults.v[i].vault_id, id, PL_ID_BYTES) == 0;
        complete &= v->copy[i] && memcmp(v->copy[i]->vault_id, id, PL_ID_BYTES) == 0;
    }
    if ((same && c->stored.d.vacancies == v->m.vacancies) || !complete)
        return PL_OK;
    PL_TRY(rewrite(c, v));
    *out_changed = true;
    return pl_members_survey(c);
}

/* ---- What a reshare and a rotation share ----------------------------------------------------- */

uint32_t pl_members_latest_at(const struct pl_custody *c, const struct pl_copy *copy)
{
    return copy ? pl_observed_version(&pl_location_of(c, copy)->seen) : 0;
}

static bool have_same_terms(const struct pl_custody *c, const struct pl_copy *a,
                            const struct pl_copy *b)
{
    return a && b && pl_members_latest_at(c, a) == pl_members_latest_at(c, b) &&
           pl_plan_can_reshare(&c->plan, a) && pl_plan_can_reshare(&c->plan, b) &&
           memcmp(a->policy, b->policy, sizeof(a->policy)) == 0 &&
           pl_location_of(c, a)->seen.key.min_version == pl_location_of(c, b)->seen.key.min_version;
}

const struct pl_copy *pl_members_first(const struct pl_custody *c, const struct pl_members_view *v)
{
    const struct pl_copy *best = NULL;
    unsigned most = 0;
    for (unsigned i = 0; i < v->m.n; i++) {
        unsigned same = 0;
        for (unsigned other = 0; other < v->m.n; other++)
            same += have_same_terms(c, v->copy[i], v->copy[other]);
        /* New members must not get a policy that is being replaced, however many still have it. */
        same += same && !v->copy[i]->policy_due ? PL_MEMBERS_MAX : 0;
        /* Of two groups of the same size, the one that has not missed a rotation counts. */
        const bool newer = same && same == most &&
                           pl_members_latest_at(c, v->copy[i]) > pl_members_latest_at(c, best);
        best = same > most || newer ? v->copy[i] : best;
        most = same > most ? same : most;
    }
    return best;
}

pl_err pl_members_begin(struct pl_ceremony *out, const struct pl_custody *c,
                        const struct pl_members_view *v, enum pl_api_ceremony_kind kind)
{
    const struct pl_copy *first = pl_members_first(c, v);
    pl_ceremony_free(out);
    if (!first)
        return pl_hsm_explain(PL_FAIL(STATE),
                              "the key is frozen or deleted; unfreeze or restore it");
    *out = (struct pl_ceremony){
        .hsm = c->run->hsm,
        .crypto = c->crypto,
        .m = {.has_handle = true,
              .kind = kind,
              .min_version = pl_location_of(c, first)->seen.key.min_version,
              .has_previous = true,
              .threshold = v->m.k,
              .type = pl_key_type_word(c->stored.d.type),
              .votes = pl_reshare_quorum(&(struct pl_threshold_key){.k = v->m.k, .n = v->m.n})},
        .membership = pl_wr_span(&v->text),
        .approved = {.approval = c->order.approval,
                     .approvals = c->order.approvals,
                     .deadline_ms = c->order.deadline_ms},
        .as = c->order.as};
    out->m.latest = pl_members_latest_at(c, first);
    out->m.has_latest = v->m.format > 1 || out->m.latest != v->m.epochs;
    memcpy(out->m.handle, first->handle, sizeof(first->handle));
    memcpy(out->m.previous, v->digest, sizeof(v->digest));
    return pl_name_commitment(c->crypto, out->m.commitment, c->stored.d.m.key_id);
}

pl_err pl_members_make_room(struct pl_ceremony *ceremony, const struct pl_members_view *v)
{
    struct pl_api_terms *m = &ceremony->m;
    const bool rotates = m->kind == PL_API_CEREMONY_ROTATE;
    unsigned n = 0;
    bool keeps_a_dealer = false;
    for (const struct pl_party *p = ceremony->party; p < ceremony->party + ceremony->parties; p++) {
        n += p->member != 0;
        keeps_a_dealer |= p->dealer && p->member;
    }
    const uint32_t oldest =
        pl_threshold_oldest_with_room(&v->m, (unsigned)m->threshold, n, rotates);
    PL_REQUIRE(oldest != UINT32_MAX, THRESHOLD_VERSIONS);
    if (oldest && !keeps_a_dealer)
        return pl_hsm_explain(PL_FAIL(THRESHOLD_VERSIONS),
                              "the key must drop old versions, which needs a member that stays; "
                              "reshare in two steps, and keep one member in the first");
    m->oldest = oldest;
    m->has_oldest = oldest != 0;
    m->has_latest |= m->has_oldest;
    return PL_OK;
}
