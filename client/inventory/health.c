#include "client/inventory/owners.h"
#include "client/inventory/policies.h"
#include "client/shares/rebuild.h"
#include "client/records/sync/sync.h"
#include "client/split.h"
#include "client/vault_list/list.h"
#include "client/vault_list/team.h"
#include "private/expiry.h"
#include "policy/backup/backup.h"
#include "private/team.h"
#include "threshold/terms.h"
#include "vault/map.h"

#include <limits.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { UNCHANGED_BYTES = 1 << 30 };

struct pl_health_block {
    struct pl_health_block *next;
    max_align_t bytes[];
};

void *pl_health_alloc(struct pl_health *h, size_t bytes)
{
    struct pl_health_block *b = calloc(1, sizeof(*b) + bytes);
    h->no_memory |= !b;
    if (!b)
        return NULL;
    b->next = h->blocks;
    h->blocks = b;
    return b->bytes;
}

void *pl_health_copy(struct pl_health *h, const void *from, size_t bytes)
{
    void *copy = pl_health_alloc(h, bytes);
    return copy && bytes ? memcpy(copy, from, bytes) : copy;
}

struct pl_span pl_health_keep(struct pl_health *h, struct pl_span bytes)
{
    const void *copy = pl_health_copy(h, bytes.p, bytes.n);
    return pl_span(copy, copy ? bytes.n : 0);
}

char *pl_health_make_text(char *bytes)
{
    const uint8_t *end = (const uint8_t *)bytes + strlen(bytes);
    for (uint8_t *p = (uint8_t *)bytes; p < end;) {
        const size_t n = *p < 0x80 ? 1 : pl_utf8_one(p, end);
        if (!n)
            *p = '?';
        p += n;
    }
    return bytes;
}

const char *pl_health_text(struct pl_health *h, const char *format, ...)
{
    char text[PL_DETAIL_SIZE];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    const char *copy =
        *text ? pl_health_copy(h, pl_health_make_text(text), strlen(text) + 1) : NULL;
    return copy ? copy : "";
}

struct pl_collateral_dates pl_hsm_collateral_dates(struct pl_hsm *hsm)
{
    struct pl_app *app = pl_hsm_lock(hsm);
    pl_app_renew(app);
    const struct pl_collateral_dates dates = pl_trust_dates(&app->trust, app->collateral);
    pl_hsm_unlock(hsm, PL_OK);
    return dates;
}

static void read_expiries(struct pl_health *h)
{
    const struct pl_vault_list *list = h->hsm->anchor->list;
    const struct pl_collateral_dates collateral = pl_hsm_collateral_dates(h->hsm);
    h->expiries.collateral_s = collateral.expiry_s;
    h->expiries.collateral_warning_s = collateral.warning_s;
    h->expiries.collateral_renewed_s = collateral.renewed_s;
    h->expiries.vault_list_s = list && list->m.has_not_after ? list->m.not_after : 0;
}

pl_err pl_health_new(struct pl_health **out, struct pl_hsm *hsm, unsigned deadline_ms)
{
    struct pl_health *h = *out = calloc(1, sizeof(*h));
    PL_REQUIRE(h, NO_MEMORY);
    h->hsm = hsm;
    h->deadline_ms = deadline_ms;
    h->witness_margin = h->records.margin = INT_MAX;
    read_expiries(h);
    return pl_crypto_new(&h->crypto);
}

pl_err pl_health_new_of_folder(struct pl_health **out, struct pl_hsm *hsm,
                               const struct pl_inventory_order *order)
{
    if (!hsm->folder)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "an inventory needs a folder");
    struct pl_steps steps = {.progress = order->progress, .arg = order->arg};
    struct pl_wr unchanged PL_CLEANUP(pl_wr_free) = pl_wr_heap(UNCHANGED_BYTES);
    /* Without this, the folder's descriptors may be outdated. */
    (void)!pl_sync_folder(hsm, &steps, &unchanged);
    PL_TRY(pl_health_new(out, hsm, order->deadline_ms ? order->deadline_ms : pl_round_ms(hsm, 0)));
    (*out)->steps = steps;
    (*out)->unchanged = unchanged;
    unchanged = (struct pl_wr){0};
    return PL_OK;
}

void pl_health_free(struct pl_health *h)
{
    if (!h)
        return;
    for (size_t i = 0; i < h->vaults; i++)
        pl_wr_free(&h->vault[i]->held);
    pl_wr_free(&h->unchanged);
    if (h->owned.table)
        pl_map_free(h->owned.table);
    pl_hold_set_free(&h->holds);
    pl_known_policies_free(h->policies);
    while (h->blocks) {
        struct pl_health_block *b = h->blocks;
        h->blocks = b->next;
        free(b);
    }
    pl_crypto_free(h->crypto);
    free((void *)h->entry);
    free(h);
}

/* ---- Entries --------------------------------------------------------------------------------- */

pl_err pl_entry_new(struct pl_health_entry **out, struct pl_health *h, const char *name)
{
    char shown[PL_HSM_NAME_MAX + 1];
    name = pl_team_key_name(shown, name);
    *out = pl_health_alloc(h, sizeof(**out));
    PL_REQUIRE(*out, NO_MEMORY);
    (*out)->key = (struct pl_key_health){.name = pl_health_text(h, "%s", name),
                                         .type = "",
                                         .custody = "",
                                         .operation = "",
                                         .warning = "",
                                         .vendors = "",
                                         .prefers_threshold = pl_hsm_prefers_threshold(h->hsm)};
    pl_entry_set_kind(*out, PL_KIND_REPLICAS, 1, 1);
    return PL_OK;
}

void pl_entry_set_kind(struct pl_health_entry *e, enum pl_custody_kind kind, unsigned k, unsigned n)
{
    e->kind = e->plan.kind = kind;
    e->plan.needed = k;
    e->total = n;
    e->need = pl_kind_row(kind)->need(k, n);
    e->key.needed = e->need.to_use;
    e->key.threshold = pl_kind_is_restored(kind, PL_BY_CEREMONY) ? k : 0;
}

pl_err pl_entry_reserve(struct pl_health *h, struct pl_health_entry *e, size_t holders)
{
    e->copy = pl_health_alloc(h, holders * sizeof(*e->copy));
    e->plan.copy = pl_health_alloc(h, holders * sizeof(*e->plan.copy));
    PL_REQUIRE(e->copy && e->plan.copy, NO_MEMORY);
    return PL_OK;
}

struct pl_copy_health *pl_entry_add_copy(struct pl_health_entry *e, struct pl_health_vault *v)
{
    struct pl_copy_health *c = &e->copy[e->key.holders++];
    c->vault = v;
    c->is = &e->plan.copy[e->plan.n++];
    c->is->role = PL_ROLE_HOLDER;
    c->holder = (struct pl_holder_health){
        .place = &v->place, .ready = true, .detail = "", .state = "", .frozen_by = ""};
    return c;
}

void pl_holder_set_state(struct pl_copy_health *c, const char *state, const char *frozen_by)
{
    c->holder.state = state;
    c->holder.frozen_by = frozen_by ? frozen_by : "";
    c->is->state = pl_copy_state_of(state, frozen_by);
    c->is->frozen_by = pl_freeze_cause_of(frozen_by);
}

pl_err pl_entry_of(struct pl_health_entry **out, struct pl_health *h, const struct pl_descriptor *d)
{
    const size_t n = d->m.vaults.n;
    PL_TRY(pl_entry_new(out, h, d->m.name));
    struct pl_health_entry *e = *out;
    e->key.whole = pl_kind_of(d->type, d->m.k) == PL_KIND_REPLICAS;
    PL_TRY(pl_entry_reserve(h, e, n));
    for (size_t i = 0; i < n; i++) {
        struct pl_health_vault *vault;
        struct pl_replica at = {0};
        const bool at_successor = pl_hsm_locate(&at, h->hsm, d, i);
        PL_TRY(pl_health_vault(&vault, h, &at.place));
        struct pl_copy_health *c = pl_entry_add_copy(e, vault);
        c->is->successor = at_successor;
        if (at_successor)
            c->got_key_s = pl_creation_of(&d->m.vaults.v[i]).earliest_s;
        c->at_restored = pl_roster_may_have_restored(pl_anchor_roster(h->hsm->anchor),
                                                     at.place.vault_id, at_successor);
        memcpy(c->is->vault_id, d->m.vaults.v[i].vault_id, PL_ID_BYTES);
        memcpy(c->is->handle, d->m.vaults.v[i].handle, sizeof(c->is->handle));
        memcpy(c->holder.handle, d->m.vaults.v[i].handle, sizeof(c->holder.handle));
    }
    pl_entry_set_kind(e, pl_kind_of(d->type, d->m.k), (unsigned)d->m.k, (unsigned)n + d->vacancies);
    e->plan.copies = (unsigned)n;
    e->plan.has_subkeys = !pl_type_has_shares(d->type);
    e->plan.vacancies = e->key.vacancies = d->vacancies;
    e->plan.doubts_record =
        pl_roster_has_group(pl_anchor_roster(h->hsm->anchor), PL_LIT(PL_GROUP_MAINTAINERS));
    e->key.type = pl_key_type_word(d->type);
    e->key.custody =
        pl_api_custody_word(n > 1 ? pl_kind_row(e->kind)->custody : PL_API_CUSTODY_IN_VAULT);
    if (d->type == PL_KEY_RAW_SHARE)
        e->key.item_class = pl_span_zero(PL_ARR(d->m.bound)) ? PL_ITEM_SECRET : PL_ITEM_DISK;
    else if (n)
        e->created_s = pl_creation_of(d->m.vaults.v).likely_s;
    memcpy(e->history.origin, d->m.origin, sizeof(d->m.origin));
    e->has_recovery_copy = d->m.has_recovery;
    e->takes_cards = pl_descriptor_takes_cards(h->hsm->anchor, d);
    e->unlinkable = pl_descriptor_is_unlinkable(d);
    e->lineage = pl_descent_of(d);
    return PL_OK;
}

pl_err pl_health_add(struct pl_health *h, struct pl_health_entry *e)
{
    PL_REQUIRE(!h->no_memory, NO_MEMORY);
    void *more = pl_array_grow((void *)h->entry, h->entries, sizeof(struct pl_health_entry *));
    PL_REQUIRE(more, NO_MEMORY);
    h->entry = (struct pl_health_entry **)more;
    h->entry[h->entries++] = e;
    return PL_OK;
}

void pl_holder_fail(struct pl_holder_health *holder, pl_err why, const char *detail)
{
    if (!holder->ready || why == PL_OK)
        return;
    holder->ready = false;
    holder->error = why;
    holder->detail = detail;
}

void pl_health_warn(struct pl_health *h, struct pl_health_entry *e, const char *format, ...)
{
    const char *all = e->key.warning;
    char text[PL_DETAIL_SIZE];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (!strstr(all, text))
        e->key.warning = pl_health_text(h, "%s%s%s", all, *all ? "; " : "", text);
}

/* ---- Reading a report ------------------------------------------------------------------------ */

size_t pl_health_keys(const struct pl_health *h) { return h->entries; }

const struct pl_key_health *pl_health_key(const struct pl_health *h, size_t i)
{
    return i < h->entries ? &h->entry[i]->key : NULL;
}

const struct pl_holder_health *pl_health_holder(const struct pl_key_health *key, size_t i)
{
    const struct pl_health_entry *e = (const void *)key;
    return i < key->holders ? &e->copy[i].holder : NULL;
}

const struct pl_health_expiries *pl_health_expiries(const struct pl_health *h)
{
    return &h->expiries;
}
