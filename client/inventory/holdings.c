/* What the vaults hold: their holdings or lists, page by page, as one sorted table for each vault.
 */
#include "vault/team/holdings.h"
#include "threshold/terms.h"
#include "client/inventory/owners.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TABLE_BYTES = 1 << 30 };

static int by_digest(const void *a, const void *b) { return memcmp(a, b, PL_SHA256_BYTES); }

struct pl_held *pl_held_by_digest(const struct pl_health_vault *v, const uint8_t digest[static 32])
{
    const size_t n = v->held.n / sizeof(struct pl_held);
    return n ? bsearch(digest, v->held.p, n, sizeof(struct pl_held), by_digest) : NULL;
}

pl_err pl_held_find(struct pl_held **out, const struct pl_health *h,
                    const struct pl_health_vault *v, const uint8_t handle[static 16])
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_holding_digest(h->crypto, digest, v->place.vault_id, handle));
    *out = pl_held_by_digest(v, digest);
    return PL_OK;
}

/* ---- One page -------------------------------------------------------------------------------- */

static const char *keep_word(struct pl_health *h, bool present, const char *word)
{
    if (!present)
        return NULL;
    return strcmp(word, "active") == 0 ? "active" : pl_health_text(h, "%s", word);
}

/* Anybody's policy can let a customer list a key, even one with the handle of its lost share. */
static bool is_anothers(const struct pl_anchor *a, const struct pl_api_key_item *item)
{
    return a->customer && !(item && item->has_customer &&
                            memcmp(item->customer, a->owner_sha256, sizeof(item->customer)) == 0);
}

static pl_err add(struct pl_health *h, struct pl_health_vault *v, struct pl_held held,
                  const struct pl_api_key_item *item)
{
    pl_steps_count(&h->steps, "reading the vaults' copies");
    held.item = item;
    if (item && item->data_owner.n) /* only an inventory has members, and groups these */
        return h->summary.members ? pl_owners_add(h, v, &held, !v->shown.listed) : PL_OK;
    if (v->shown.listed || is_anothers(h->hsm->anchor, item))
        return PL_OK;
    if (item) {
        struct pl_api_key_item *kept = pl_health_alloc(h, sizeof(*kept));
        PL_REQUIRE(kept, NO_MEMORY);
        *kept = *item;
        kept->type = pl_key_type_word(pl_key_type_of(pl_span_str(item->type)));
        kept->state = keep_word(h, true, item->state);
        kept->frozen_by = keep_word(h, item->has_frozen_by, item->frozen_by);
        kept->kek_state = keep_word(h, item->has_kek_state, item->kek_state);
        held.item = kept;
        held.frozen_by = held.frozen_by ? held.frozen_by : kept->frozen_by;
        PL_TRY(pl_holding_digest(h->crypto, held.digest, v->place.vault_id, item->handle));
    }
    pl_wr_bytes(&v->held, pl_span(&held, sizeof(held)));
    return pl_wr_end(&v->held);
}

static void ask_page(struct pl_health_vault *v)
{
    (void)snprintf(v->path, sizeof(v->path), "/v1/%s?%spage=%" PRIu64,
                   v->source < PL_FROM_LIST ? "holdings" : "keys",
                   v->source == PL_FROM_DIGESTS ? "" : "details=2&", v->page);
}

static pl_err turn_page(struct pl_health_vault *v, bool has_next, uint64_t next)
{
    PL_REQUIRE(!has_next || next > v->page, VAULT_ANSWER);
    v->page = has_next ? next : v->page;
    v->shown.listed |= !has_next;
    if (has_next)
        ask_page(v);
    return PL_OK;
}

static pl_err take_list(struct pl_health *h, struct pl_health_vault *v, struct pl_span body)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_page m;
    PL_TRY(pl_parse(&parsed, PL_API_key_page, &m, body));
    for (size_t i = 0; i < m.keys.n; i++) {
        const struct pl_api_key_item *item = &m.keys.v[i];
        const enum pl_copy_state state =
            pl_copy_state_of(item->state, item->has_frozen_by ? item->frozen_by : NULL);
        PL_TRY(add(h, v, (struct pl_held){.live = pl_state_is_kept(state)}, item));
    }
    v->shown.complete = false;
    return turn_page(v, m.has_next, m.next);
}

static pl_err take_holdings(struct pl_health *h, struct pl_health_vault *v, struct pl_span body)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_holdings_page m;
    PL_TRY(pl_parse(&parsed, PL_API_holdings_page, &m, body));
    for (size_t i = 0; i < m.copies.n; i++) {
        const struct pl_api_holding *c = &m.copies.v[i];
        struct pl_held held = {.live = true,
                               .stale = c->team && c->vault_left,
                               .recoverable = c->recoverable,
                               .backed_up = c->backed_up,
                               .held = c->held,
                               .cards = {.state = c->cards, .rebuildable = c->rebuildable},
                               .epoch = (uint16_t)c->epoch,
                               .epochs = (uint16_t)c->epochs,
                               .droppable_s = c->has_retired ? c->retired + PL_EPOCH_AGED_S : 0,
                               .frozen_by = keep_word(h, c->has_frozen_by, c->frozen_by)};
        if (c->machines.n)
            held.cards.machines = pl_health_keep(h, c->machines);
        memcpy(held.digest, c->digest, sizeof(held.digest));
        PL_TRY(add(h, v, held, c->key.n ? c->key.v : NULL));
    }
    for (size_t i = 0; i < m.ended.n; i++)
        PL_TRY(add(h, v, (struct pl_held){0}, &m.ended.v[i]));
    v->backup_s = m.has_backup ? m.backup : 0;
    v->replaced = m.replaced;
    v->shown.complete = m.all && (v->shown.complete || v->page == 0);
    return turn_page(v, m.has_next, m.next);
}

/* Returns the source to try after a refusal, or `source` if there is no other. Only members and
 * operators get holdings, and details need witnesses. */
static enum pl_source next_source(enum pl_source source, pl_err e)
{
    const enum pl_code why = pl_err_code(e);
    if (source == PL_FROM_LIST || why == PL_E_DENIED)
        return PL_FROM_LIST;
    const bool unwitnessed =
        why == PL_E_WITNESSES_AWAY || why == PL_E_TIME_UNKNOWN || why == PL_E_OUTCOME_UNKNOWN;
    return unwitnessed ? PL_FROM_DIGESTS : source;
}

static pl_err take_page(void *arg, struct pl_health_vault *v, const struct pl_hsm_result *r)
{
    const enum pl_source next = next_source(v->source, r->error);
    if (next != v->source) {
        v->source = next;
        v->unwitnessed |= next == PL_FROM_DIGESTS;
        ask_page(v);
        return PL_OK;
    }
    PL_TRY(r->error);
    return (v->source < PL_FROM_LIST ? take_holdings : take_list)(arg, v, pl_result_span(r));
}

/* ---- All pages ------------------------------------------------------------------------------- */

void pl_holdings_sort(struct pl_health_vault *v)
{
    if (v->held.n)
        qsort(v->held.p, v->held.n / sizeof(struct pl_held), sizeof(struct pl_held), by_digest);
}

pl_err pl_holdings_read(struct pl_health *h, size_t vaults, enum pl_source source)
{
    for (size_t i = 0; i < vaults; i++) {
        h->vault[i]->held = pl_wr_heap(TABLE_BYTES);
        h->vault[i]->source = source;
        ask_page(h->vault[i]);
    }
    PL_TRY(pl_health_ask(h, take_page, h));
    for (size_t i = 0; i < vaults; i++) {
        struct pl_health_vault *v = h->vault[i];
        v->shown.complete &= v->shown.listed;
        v->held.n = v->shown.listed ? v->held.n : 0;
        if (v->unwitnessed && v->error == PL_OK)
            v->error = PL_FAIL(WITNESSES_AWAY);
        pl_holdings_sort(v);
    }
    PL_REQUIRE(!h->no_memory, NO_MEMORY);
    return PL_OK;
}

static pl_err take_newest(void *h, struct pl_health_vault *v, const struct pl_hsm_result *r)
{
    PL_TRY(r->error);
    return take_holdings(h, v, pl_result_span(r));
}

pl_err pl_holdings_read_newest(struct pl_health *h)
{
    for (size_t i = 0; i < h->vaults; i++)
        if (h->vault[i]->shown.listed && h->vault[i]->source == PL_FROM_HOLDINGS)
            ask_page(h->vault[i]);
    return pl_health_ask(h, take_newest, h);
}

pl_err pl_holdings_again(struct pl_health **out, const struct pl_health *h, struct pl_hsm *hsm)
{
    PL_TRY(pl_health_new(out, hsm, h->deadline_ms));
    for (size_t i = 0; i < h->vaults; i++) {
        struct pl_health_vault *v;
        PL_TRY(pl_health_vault(&v, *out, &h->vault[i]->place));
        v->leaving = h->vault[i]->leaving;
        v->error = h->vault[i]->shown.listed ? PL_OK : PL_FAIL(NET_DEADLINE);
    }
    return pl_holdings_read(*out, h->vaults, PL_FROM_DIGESTS);
}

pl_err pl_holdings_merge(struct pl_health *h, struct pl_health_vault *v,
                         const struct pl_health_vault *complete)
{
    struct pl_wr hidden PL_CLEANUP(pl_wr_free) = pl_wr_heap(TABLE_BYTES);
    PL_EACH_HELD(c, complete) {
        struct pl_held held = *c;
        held.item = NULL;
        held.frozen_by = keep_word(h, c->frozen_by != NULL, c->frozen_by);
        if (!pl_held_by_digest(v, c->digest))
            pl_wr_bytes(&hidden, pl_span(&held, sizeof(held)));
    }
    PL_TRY(pl_wr_end(&hidden));
    pl_wr_bytes(&v->held, pl_wr_span(&hidden));
    PL_TRY(pl_wr_end(&v->held));
    pl_holdings_sort(v);
    v->shown.complete = true;
    v->source = PL_FROM_DIGESTS;
    return PL_OK;
}

/* ---- Matching -------------------------------------------------------------------------------- */

static const char *state_word(const struct pl_held *held)
{
    if (held->item)
        return held->item->state;
    return held->frozen_by ? "frozen" : "active";
}

void pl_held_describe(struct pl_copy *out, const struct pl_held *held)
{
    const struct pl_api_key_item *item = held->item;
    out->state = pl_copy_state_of(state_word(held), held->frozen_by);
    out->held = held->held;
    out->epoch = held->epoch;
    if (!item)
        return;
    out->version = (uint32_t)item->version;
    out->min_version = (uint32_t)item->min_version;
    out->share = (struct pl_copy_share){.described = item->has_version,
                                        .voted = item->voted,
                                        .has_membership = item->member != 0,
                                        .member = (uint8_t)item->member,
                                        .generation = item->generation};
    memcpy(out->share.membership, item->membership, sizeof(item->membership));
    memcpy(out->policy, item->policy_common, sizeof(out->policy));
}

static void take_held(struct pl_health_entry *e, struct pl_copy_health *c, struct pl_held *held)
{
    held->explained = held->is_holder = true;
    pl_held_describe(c->is, held);
    pl_holder_set_state(c, state_word(held), held->frozen_by);
    c->recoverable = held->recoverable;
    c->backed_up = held->backed_up;
    c->cards = held->cards;
    c->epochs = held->epochs;
    c->droppable_s = held->droppable_s;
    if (held->item) {
        c->holder.policy_version = held->item->policy_version;
        c->expires_s = held->item->expires;
        c->kek_state = held->item->kek_state;
    }
    e->hidden |= !held->item;
    c->undescribed = !held->item && e->key.threshold;
    if (c->undescribed && c->vault->error == PL_OK)
        pl_holder_fail(&c->holder, PL_FAIL(DENIED),
                       "the vault does not describe it to this caller");
}

/* A copy that a successor has not received may still be in the vault that is leaving. Once
 * the successor has a tracked secret's share, no record mentions the one that is left there. */
static pl_err find_at_leavers(const struct pl_health *h, const struct pl_health_entry *e,
                              struct pl_copy_health *c)
{
    for (size_t i = 0; c->is->successor && i < h->vaults; i++) {
        struct pl_held *before = NULL, *after = NULL;
        if (!h->vault[i]->leaving)
            continue;
        PL_TRY(pl_held_find(&before, h, h->vault[i], c->holder.handle));
        PL_TRY(pl_held_find(&after, h, c->vault, c->holder.handle));
        if (before && before->live && !after) {
            c->vault = h->vault[i];
            c->holder.place = &c->vault->place;
            c->is->successor = false;
        } else if (before && after && after->live && e->key.outside && e->kind == PL_KIND_SPLIT) {
            before->explained = true;
        }
    }
    return PL_OK;
}

pl_err pl_holdings_match(struct pl_health *h, struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e)
        PL_TRY(find_at_leavers(h, e, c));
    PL_EACH_HOLDER(c, e) {
        struct pl_held *held = NULL;
        PL_TRY(pl_held_find(&held, h, c->vault, c->holder.handle));
        if (held)
            take_held(e, c, held);
        else if (e->fresh && !c->is->successor && c->vault->shown.listed)
            pl_holder_set_state(c, "active", NULL);
        else if (c->vault->error == PL_OK)
            pl_holder_fail(&c->holder, PL_FAIL(DENIED),
                           pl_vault_hides_nothing(c->vault)
                               ? "the vault has no live copy of it"
                               : "the vault does not list it to this caller");
    }
    return PL_OK;
}
