/* What a vault tells witnesses and clients about its holds. */
#include "vault/internal.h"

#include <stdlib.h>
#include <string.h>

enum { OFFERED_MAX = 64, SCAN_STEP = 256, SORT_STEPS = 2 };

/* Whether it is one of the holds of these administrators that the roster has not kept. */
static bool is_unkept_of(const struct pl_hold *hold, const struct pl_roster *roster,
                         uint32_t admins)
{
    return admins && !pl_hold_is_kept(hold, roster) &&
           (pl_hold_signer(hold, roster)->admin_bit & admins);
}

/* Appends the ids, except those that is_unkept_of() selects. */
static pl_err put_ids(struct pl_wr *out, const struct pl_vault *v, uint32_t except)
{
    for (size_t i = 0; i < v->holds.n; i++)
        if (!is_unkept_of(v->holds.at[i]->hold, pl_chain_head(&v->rosters), except))
            pl_wr_bytes(out, PL_ARR(v->holds.at[i]->hold->id));
    return pl_wr_end(out);
}

/* Vaults that one administrator has flooded may have different holds of theirs, and still agree. */
pl_err pl_vault_claimed(uint8_t out[static 32], struct pl_vault *v, struct pl_crypto *c)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    struct holds *h = &v->holds;
    if (roster->manifest.exists && !h->digested) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(128 + h->n * PL_HOLD_ID);
        pl_wr_bytes(&text, PL_LIT("pleiad holds 1\0"));
        pl_wr_bytes(&text, PL_ARR(roster->sha256));
        pl_wr_be32(&text, h->flooded);
        PL_TRY(put_ids(&text, v, h->flooded));
        PL_TRY(pl_sha256_one(c, h->sha256, pl_wr_span(&text)));
        h->digested = true;
    }
    memcpy(out, roster->manifest.exists ? h->sha256 : roster->sha256, sizeof(h->sha256));
    return PL_OK;
}

/* ---- How many vaults are enough -------------------------------------------------------------- */

static bool is_listed_vault(const struct pl_config *config, const struct pl_config_witness *w,
                            const struct pl_roster *roster)
{
    char origin[PL_ORIGIN_LEN + 1];
    for (size_t i = 0; i < roster->m.vaults.n; i++) {
        pl_vault_origin(origin, roster->m.vaults.v[i].vault_id);
        if (pl_config_vault(config, pl_span_str(origin)) == w)
            return true;
    }
    return false;
}

/* Although one vault lies, every quorum of witnesses must include an honest vault that has
 * acknowledged the hold, and so must every set of lists. Other witnesses compare no holds. */
unsigned pl_vault_holds_enough(const struct pl_vault *v)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    const unsigned n = (unsigned)roster->m.vaults.n, overlapping = (n + 3) / 2;
    unsigned comparing = v->config ? v->config->quorum.w : 0;
    for (unsigned i = 0; comparing && i < v->config->witnesses; i++)
        comparing -= !is_listed_vault(v->config, &v->config->witness[i], roster);
    const unsigned meeting = comparing < n ? n - comparing + 1 : 1;
    const unsigned enough = meeting > overlapping ? meeting : overlapping;
    return enough <= n ? enough : n + (n == 0);
}

/* ---- The list -------------------------------------------------------------------------------- */

static int by_handle(const void *a, const void *b)
{
    return memcmp((*(const struct record *const *)a)->handle,
                  (*(const struct record *const *)b)->handle, PL_HOLD_TAG);
}

/* The copies that holds may concern, in the order of their handles. */
struct suspects {
    const struct record **at;
    size_t n;
};

static void suspects_free(struct suspects *s) { free(s->at); }

/* A prepared member can still be activated, so it needs its hold too. */
static bool may_be_named(const struct pl_vault *v, const struct record *r)
{
    return pl_holds_may_name(&v->holds, r) &&
           (pl_record_is_live(r) || r->state == PL_STATE_PREPARED);
}

static pl_err find_suspects(struct suspects *out, const struct pl_vault *v,
                            bool (*is_suspect)(const struct pl_vault *, const struct record *))
{
    struct record *step[SCAN_STEP];
    out->at = malloc((v->records.n + 1) * sizeof(const struct record *));
    PL_REQUIRE(out->at, NO_MEMORY);
    for (size_t n = pl_order_from(&v->order, step, SCAN_STEP, 0); n;
         n = pl_order_from(&v->order, step, SCAN_STEP, step[n - 1]->born + 1))
        for (size_t k = 0; k < n; k++)
            if (is_suspect(v, step[k]))
                out->at[out->n++] = step[k];
    qsort(out->at, out->n, sizeof(const struct record *), by_handle);
    return PL_OK;
}

static unsigned count_lagging(const struct obeyed *o, const struct suspects *s)
{
    const struct pl_span tags = o->hold->m.keys;
    unsigned lagging = 0;
    for (size_t at = 0, low = 0; at < tags.n; at += PL_HOLD_TAG) {
        for (size_t high = s->n; low < high;) {
            const size_t middle = low + (high - low) / 2;
            if (memcmp(s->at[middle]->handle, tags.p + at, PL_HOLD_TAG) < 0)
                low = middle + 1;
            else
                high = middle;
        }
        for (; low < s->n && memcmp(s->at[low]->handle, tags.p + at, PL_HOLD_TAG) == 0; low++)
            lagging += pl_obeyed_applies(o, s->at[low]);
    }
    return lagging;
}

/* The team's copies with a literal profile. A deleted one counts, since it can be restored. */
static bool has_literal_profile(const struct pl_vault *v, const struct record *r)
{
    const struct pl_policy *p = r->policy->policy;
    bool has = false;
    (void)v;
    for (size_t i = 0; i < pl_policy_profiles(p); i++)
        has |= !pl_profile_is_reference(p, i);
    return has && pl_copy_can_be_held(r);
}

static unsigned count_literal(const struct pl_build_id *build, const struct suspects *s)
{
    unsigned copies = 0;
    for (size_t i = 0; i < s->n; i++)
        copies +=
            pl_policy_has_literal(s->at[i]->policy->policy, build, pl_copy_born_under(s->at[i]));
    return copies;
}

/* The flooding administrators, and then those with the most holds until the rest fits. */
static uint32_t choose_omitted(const struct holds *h)
{
    for (uint32_t omitted = h->flooded;;) {
        size_t listed = h->n;
        unsigned most = PL_ROSTER_ADMINS;
        for (unsigned i = 0; i < PL_ROSTER_ADMINS; i++)
            if (omitted >> i & 1)
                listed -= h->unkept[i];
            else if (most == PL_ROSTER_ADMINS || h->unkept[i] > h->unkept[most])
                most = i;
        if (listed <= PL_HOLD_ITEMS || most == PL_ROSTER_ADMINS)
            return omitted;
        omitted |= UINT32_C(1) << most;
    }
}

pl_err pl_vault_list_holds(struct pl_api_hold_list *out, struct pl_wr *items, size_t *out_steps,
                           const struct pl_vault *v)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    const struct holds *h = &v->holds;
    const uint32_t omitted = choose_omitted(h);
    struct suspects suspects PL_CLEANUP(suspects_free) = {0};
    struct suspects literal PL_CLEANUP(suspects_free) = {0};
    const bool scans = !pl_span_zero(PL_ARR(h->filter));
    PL_TRY(scans ? find_suspects(&suspects, v, may_be_named) : PL_OK);
    PL_TRY(h->retired ? find_suspects(&literal, v, has_literal_profile) : PL_OK);
    *out_steps = (scans ? v->records.n : 0) + (h->retired ? v->records.n : 0) +
                 SORT_STEPS * (suspects.n + literal.n);
    for (size_t i = 0; i < h->n; i++) {
        const struct pl_hold *hold = h->at[i]->hold;
        if (is_unkept_of(hold, roster, omitted))
            continue;
        struct pl_build_id build;
        const bool retires = pl_hold_retires(&build, hold);
        pl_hold_item_write(items, hold, roster,
                           retires ? count_literal(&build, &literal)
                                   : count_lagging(h->at[i], &suspects));
        *out_steps += 1 + (retires ? literal.n : pl_hold_keys(hold));
    }
    *out = (struct pl_api_hold_list){
        .enough = pl_vault_holds_enough(v), .holds = pl_wr_span(items), .omitted = omitted};
    memcpy(out->roster, roster->sha256, sizeof(out->roster));
    memcpy(out->vault_id, v->self.vault_id, sizeof(out->vault_id));
    return pl_wr_end(items);
}

/* ---- Exchanges ------------------------------------------------------------------------------- */

pl_err pl_vault_offer_holds(struct pl_wr *out, size_t *out_offered, const struct pl_vault *v,
                            const struct pl_api_hold_exchange *other, size_t bytes,
                            const uint8_t *sha256)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    const struct holds *h = &v->holds;
    struct pl_wr have PL_CLEANUP(pl_wr_free) = pl_wr_heap((h->n + 1) * PL_HOLD_ID);
    struct pl_span text[OFFERED_MAX];
    size_t n = 0, used = 0;
    *out_offered = 0;
    PL_REQUIRE(pl_roster_takes_holds(roster), ROSTER_ANNEX);
    PL_TRY(put_ids(&have, v, 0));
    for (size_t i = 0; other && i < h->n && n < OFFERED_MAX && used < bytes; i++)
        if (pl_hold_is_wanted(h->at[i]->hold, roster, other)) {
            text[n++] = h->at[i]->hold->text;
            used += h->at[i]->hold->text.n;
        }
    struct pl_api_hold_exchange m = {.flooded = h->flooded,
                                     .have = pl_wr_span(&have),
                                     .holds = {text, n},
                                     .has_sha256 = sha256 != NULL};
    if (sha256)
        memcpy(m.sha256, sha256, sizeof(m.sha256));
    *out_offered = n;
    return pl_api_write_hold_exchange(out, &m);
}
