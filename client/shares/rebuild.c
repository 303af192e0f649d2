#include "client/shares/rebuild.h"
#include "client/shares/exposure.h"
#include "client/hsm/round.h"
#include "client/split.h"
#include "client/store/kv_names.h"
#include "client/vault_list/team.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TERMS_BYTES = 1024 };

/* ---- Requests -------------------------------------------------------------------------------- */

void pl_share_relay_free(struct pl_share_relay *r)
{
    for (size_t i = 0; i < PL_CARDS_MAX; i++) {
        pl_wr_free(&r->evidence[i]);
        pl_wr_free(&r->offer[i]);
    }
    pl_wr_free(&r->descriptor);
    pl_wipe(&r->terms, sizeof(r->terms));
}

pl_err pl_share_relay_keep(struct pl_wr *slot, struct pl_span answer)
{
    pl_wr_free(slot);
    *slot = pl_wr_heap(PL_NET_REQUEST_MAX);
    return pl_jcs(slot, answer);
}

pl_err pl_share_relay_request(struct pl_wr *out, const struct pl_share_relay *r,
                              struct pl_api_rebuild m)
{
    struct pl_wr terms PL_CLEANUP(pl_wr_free) = pl_wr_heap(TERMS_BYTES);
    struct pl_span evidence[PL_CARDS_MAX], offer[PL_CARDS_MAX];
    const bool opens = m.step == PL_API_STEP_OPEN;
    for (size_t i = 0; i < r->terms.n; i++) {
        const bool shown = r->evidence[i].n && (!m.has_lost || opens || r->of_customer ||
                                                (m.step == PL_API_STEP_DEAL && i == m.lost));
        evidence[i] = shown ? pl_wr_span(&r->evidence[i]) : PL_LIT("{}");
        offer[i] = r->offer[i].n ? pl_wr_span(&r->offer[i]) : PL_LIT("{}");
    }
    pl_split_terms_write(&terms, &r->terms);
    PL_TRY(pl_wr_end(&terms));
    m.split = pl_wr_span(&terms);
    m.has_descriptor = r->descriptor.n > 0;
    m.descriptor = pl_wr_span(&r->descriptor);
    m.evidence = (struct pl_spans){evidence, opens && !m.has_lost ? 0 : r->terms.n};
    m.offers = (struct pl_spans){offer, opens ? 0 : r->terms.n};
    return pl_api_write_rebuild(out, &m);
}

pl_err pl_share_offer_check(struct pl_span answer, unsigned position, uint8_t x)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_contribution m;
    PL_TRY(pl_parse(&memory, PL_API_contribution, &m, answer));
    struct pl_rd in = pl_rd(m.data);
    PL_REQUIRE(pl_span_is(pl_rd_bytes(&in, strlen(PL_SHARE_OFFER)), PL_SHARE_OFFER) &&
                   pl_rd_u8(&in) == position && pl_rd_u8(&in) == x,
               SHARE_POINT);
    return PL_OK;
}

bool pl_cards_are_possible(const struct pl_anchor *a, size_t n)
{
    return n <= PL_CARDS_MAX && pl_roster_has_annex(pl_anchor_hosts(a));
}

bool pl_descriptor_takes_cards(const struct pl_anchor *a, const struct pl_descriptor *d)
{
    const struct pl_roster *roster = pl_anchor_hosts(a);
    bool takes = d->type == PL_KEY_RAW_SHARE && !pl_descriptor_is_unlinkable(d) &&
                 pl_cards_are_possible(a, d->m.vaults.n);
    for (size_t i = 0; takes && i < d->m.vaults.n; i++) {
        const uint8_t *origin = d->origin[i].vault_id;
        struct pl_place now;
        (void)pl_anchor_locate(&now, a, d, i);
        takes =
            memcmp(now.vault_id, origin, PL_ID_BYTES) == 0 ||
            (!pl_roster_vault(roster, origin) && pl_roster_succeeds(roster, origin, now.vault_id));
    }
    return takes;
}

/* ---- Rounds ---------------------------------------------------------------------------------- */

/* Sets of shares have one bit for each position. */
struct run {
    struct pl_hsm *hsm;
    struct pl_share_relay relay;
    struct pl_replica share[PL_CARDS_MAX];
    struct pl_replica vault[PL_CARDS_MAX]; /* without the key's prefix */
    uint64_t listed, holders;
    struct pl_claims *claims;
    struct pl_round round; /* the last one */
};

static void run_free(struct run *r)
{
    pl_share_relay_free(&r->relay);
    free(r->claims);
    pl_round_free(&r->round);
}

static uint64_t bit(size_t position) { return UINT64_C(1) << position; }
static size_t first_of(uint64_t set) { return (size_t)__builtin_ctzll(set); }

static struct pl_span answer_of(const struct run *r, size_t i)
{
    return pl_span(r->round.answer[i]->bytes, r->round.answer[i]->n);
}

/* A POST if there is a body, and otherwise a GET. */
static pl_err ask(struct run *r, const struct pl_replica *replica, uint64_t set, const char *path,
                  struct pl_span body)
{
    pl_round_free(&r->round);
    r->round = (struct pl_round){.replica = replica,
                                 .vaults = set,
                                 .method = body.n ? "POST" : "GET",
                                 .path = path,
                                 .body = body,
                                 .as = PL_AS_OWNER,
                                 .claims = r->claims,
                                 .repeatable = true};
    return pl_round_run(&r->round, r->hsm);
}

/* Fails unless all of the set have answered. Keeps their answers if `slot` is not NULL. */
static pl_err collect(struct pl_wr *slot, const struct run *r, uint64_t set)
{
    for (; set; set &= set - 1) {
        const size_t i = first_of(set);
        const struct pl_hsm_result *answer = r->round.answer[i];
        PL_TRY(pl_result_check(answer));
        PL_TRY(slot ? pl_share_relay_keep(&slot[i], answer_of(r, i)) : PL_OK);
    }
    return PL_OK;
}

static pl_err send_step(struct run *r, uint64_t set, struct pl_api_rebuild m)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    PL_TRY(pl_share_relay_request(&body, &r->relay, m));
    return ask(r, r->share, set, "/rebuild", pl_wr_span(&body));
}

static pl_err step(struct run *r, uint64_t set, struct pl_api_rebuild m)
{
    PL_TRY(send_step(r, set, m));
    return collect(m.step == PL_API_STEP_OPEN ? r->relay.offer : NULL, r, set);
}

/* Asks for cards, which also shows the successors that have no share yet. */
static pl_err find_holders(struct run *r, uint64_t listed)
{
    PL_TRY(send_step(r, listed, (struct pl_api_rebuild){.step = PL_API_STEP_OPEN}));
    r->holders = listed;
    for (size_t i = 0; i < PL_CARDS_MAX; i++)
        pl_wr_free(&r->relay.offer[i]);
    for (; listed; listed &= listed - 1) {
        const size_t i = first_of(listed);
        if (r->share[i].successor && pl_err_code(r->round.answer[i]->error) == PL_E_DENIED)
            r->holders &= ~bit(i);
    }
    PL_TRY(collect(r->relay.offer, r, r->holders));
    PL_REQUIRE(pl_count_bits(r->holders) >= r->relay.terms.k, RECOVER_FEW);
    return PL_OK;
}

static pl_err begin(struct run *r, const struct pl_descriptor *d)
{
    struct pl_split_terms *terms = &r->relay.terms;
    pl_hsm_enter();
    PL_REQUIRE(pl_descriptor_takes_cards(r->hsm->anchor, d), SHARE_CARDS);
    r->claims = calloc(PL_CARDS_MAX, sizeof(*r->claims));
    PL_REQUIRE(r->claims, NO_MEMORY);
    *terms = (struct pl_split_terms){
        .generation = d->m.generation, .k = (uint8_t)d->m.k, .n = (uint8_t)d->m.n};
    r->relay.of_customer = d->of_customer;
    memcpy(terms->link_secret, d->m.link_secret, sizeof(terms->link_secret));
    memcpy(terms->key_id, d->m.key_id, sizeof(terms->key_id));
    memcpy(terms->split_id, d->m.split_id, sizeof(terms->split_id));
    memcpy(terms->bound, d->m.bound, sizeof(terms->bound));
    for (size_t i = 0; i < terms->n; i++) {
        memcpy(terms->origin[i], d->origin[i].vault_id, PL_ID_BYTES);
        (void)pl_hsm_locate(&r->share[i], r->hsm, d, i);
        r->vault[i].place = r->share[i].place;
        if (pl_roster_vault(pl_anchor_hosts(r->hsm->anchor), r->vault[i].place.vault_id))
            r->listed |= bit(i);
    }
    PL_TRY(ask(r, r->vault, r->listed, PL_EVIDENCE_PATH, (struct pl_span){0}));
    PL_TRY(collect(r->relay.evidence, r, r->listed));
    return find_holders(r, r->listed);
}

static pl_err store_cards(struct run *r)
{
    return step(r, r->holders, (struct pl_api_rebuild){.step = PL_API_STEP_CERTIFY});
}

pl_err pl_shares_exchange_cards(struct pl_hsm *hsm, const struct pl_descriptor *d)
{
    struct run r PL_CLEANUP(run_free) = {.hsm = hsm};
    PL_TRY(begin(&r, d));
    return store_cards(&r);
}

/* ---- Rebuilding ------------------------------------------------------------------------------ */

/* A dealing is a vec with the helper's note, followed by its masked term. */
static pl_err add_dealing(struct pl_wr *sum, struct pl_wr *notes, struct pl_span answer)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_contribution m;
    PL_REQUIRE(pl_parse(&memory, PL_API_contribution, &m, answer) == PL_OK, SHARE_TAG);
    struct pl_rd in = pl_rd(m.data);
    pl_wr_vec(notes, pl_rd_vec(&in, m.data.n));
    const struct pl_span term = pl_rd_bytes(&in, pl_rd_left(&in));
    PL_REQUIRE(!in.bad && term.n && (!sum->n || sum->n == term.n), SHARE_TAG);
    for (size_t i = 0; i < sum->n; i++)
        sum->p[i] ^= term.p[i];
    if (!sum->n)
        pl_wr_bytes(sum, term);
    PL_TRY(pl_wr_end(notes));
    return pl_wr_end(sum);
}

/* The offers go beside the parcel, where the helper that sealed it cannot change or omit them. */
static pl_err deliver(struct run *r, struct pl_api_rebuild terms, struct pl_span answer)
{
    struct pl_wr offers PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_transferred sent;
    PL_REQUIRE(pl_parse(&memory, PL_API_transferred, &sent, answer) == PL_OK, PARCEL);
    terms.step = PL_API_STEP_CERTIFY;
    PL_TRY(pl_share_relay_request(&offers, &r->relay, terms));
    const struct pl_api_create m = {.has_ceremony = true,
                                    .ceremony = pl_wr_span(&offers),
                                    .has_parcel = true,
                                    .parcel = sent.parcel,
                                    .policy = sent.policy,
                                    .has_source = r->relay.of_customer,
                                    .source =
                                        pl_wr_span(&r->relay.evidence[first_of(terms.helpers)]),
                                    .type = sent.type,
                                    .has_voucher = sent.has_voucher,
                                    .voucher = sent.voucher};
    PL_TRY(pl_api_write_create(&body, &m));
    PL_TRY(ask(r, r->vault, bit(terms.lost), "/v1/keys", pl_wr_span(&body)));
    return collect(NULL, r, bit(terms.lost));
}

static pl_err rebuild_with(struct run *r, size_t lost, uint64_t helpers)
{
    struct pl_wr sum PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    struct pl_wr notes PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    const struct pl_api_rebuild terms = {
        .has_helpers = true, .helpers = helpers, .has_lost = true, .lost = lost};
    struct pl_api_rebuild m = terms;
    const size_t sealer = first_of(helpers);
    m.step = PL_API_STEP_OPEN;
    PL_TRY(step(r, r->listed & ~bit(lost), m));
    m.step = PL_API_STEP_DEAL;
    PL_TRY(step(r, helpers & ~bit(sealer), m));
    for (uint64_t set = helpers & ~bit(sealer); set; set &= set - 1)
        PL_TRY(add_dealing(&sum, &notes, answer_of(r, first_of(set))));
    m.has_sum = m.has_notes = true;
    m.sum = pl_wr_span(&sum);
    m.notes = pl_wr_span(&notes);
    PL_TRY(step(r, bit(sealer), m));
    return deliver(r, terms, answer_of(r, sealer));
}

/* The k holders from this position on, in a circle. Some start leaves out any one faulty holder. */
static uint64_t helpers_from(const struct run *r, size_t start)
{
    uint64_t helpers = 0;
    for (size_t i = start; pl_count_bits(helpers) < r->relay.terms.k; i++)
        helpers |= r->holders & bit(i % PL_CARDS_MAX);
    return helpers;
}

static void name_helpers(struct pl_wr *text, const struct run *r, uint64_t helpers)
{
    pl_wr_str(text,
              text->n ? ", and with " : "a contribution was wrong or unconfirmed with the vaults ");
    for (; helpers; helpers &= helpers - 1) {
        pl_wr_str(text, pl_short_id(&r->vault[first_of(helpers)].place).text);
        pl_wr_str(text, pl_count_bits(helpers) > 1 ? "+" : "");
    }
}

static bool blames_helpers(pl_err e)
{
    return pl_err_code(e) == PL_E_SHARE_TAG || pl_err_code(e) == PL_E_PARCEL;
}

static pl_err try_helpers(struct pl_wr *failed, struct run *r, size_t lost)
{
    pl_err e = PL_FAIL(SHARE_TAG);
    for (uint64_t starts = r->holders; starts && blames_helpers(e); starts &= starts - 1) {
        const uint64_t helpers = helpers_from(r, first_of(starts));
        e = rebuild_with(r, lost, helpers);
        if (blames_helpers(e))
            name_helpers(failed, r, helpers);
    }
    return e;
}

/* A KV value is exempt, since no command could accept the exposure by resharing it. */
static pl_err check_provider(const struct run *r, const struct pl_descriptor *d, size_t lost)
{
    const char *target = pl_claims_vendor(&r->claims[lost]);
    struct pl_exposure x;
    if (r->holders & bit(lost) || !pl_is_provider(target) ||
        pl_kv_name_kind(pl_span_str(d->m.name)) != PL_KV_OTHER)
        return PL_OK;
    PL_TRY(pl_exposure_read(&x, r->hsm, d));
    for (uint64_t set = r->holders; set; set &= set - 1)
        pl_exposure_add(&x, first_of(set), pl_claims_vendor(&r->claims[first_of(set)]));
    if (!pl_exposure_grows(&x, lost, target))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(SHARE_CARDS), "that share would let %s read the secret", target);
}

pl_err pl_share_rebuild(struct pl_warning *out, struct pl_hsm *hsm, const struct pl_descriptor *d,
                        const uint8_t handle[static 16])
{
    struct run r PL_CLEANUP(run_free) = {.hsm = hsm};
    char suspects[PL_DETAIL_SIZE] = "";
    struct pl_wr failed = pl_wr_fixed(suspects, sizeof(suspects) - 1);
    size_t lost = 0;
    *out = (struct pl_warning){0};
    while (lost < d->m.vaults.n && memcmp(d->m.vaults.v[lost].handle, handle, 16) != 0)
        lost++;
    PL_REQUIRE(lost < d->m.vaults.n, CALL_ARGUMENT);
    PL_TRY(begin(&r, d));
    PL_TRY(check_provider(&r, d, lost));
    struct pl_failure f = {.error = r.holders & bit(lost) ? PL_OK : try_helpers(&failed, &r, lost)};
    (void)snprintf(f.detail, sizeof(f.detail), "%s",
                   blames_helpers(f.error) ? suspects : pl_hsm_detail());
    /* The target's offer decides, since a concurrent repair may have been first. */
    if (find_holders(&r, r.holders | bit(lost)) != PL_OK || !(r.holders & bit(lost)))
        return pl_hsm_explain(f.error == PL_OK ? PL_FAIL(VAULT_ANSWER) : f.error, "%s", f.detail);
    pl_warning_add(out, PL_CAVEAT_NONE, "%s", suspects);
    return store_cards(&r);
}
