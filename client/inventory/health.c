#include "client/inventory/health.h"

#include <limits.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { JSON_BYTES = 1 << 20 };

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

const char *pl_health_text(struct pl_health *h, const char *format, ...)
{
    char text[PL_DETAIL_SIZE];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    char *copy = pl_health_alloc(h, strlen(text) + 1);
    return copy ? memcpy(copy, text, strlen(text) + 1) : "";
}

pl_err pl_health_new(struct pl_health **out, struct pl_hsm *hsm, size_t keys, unsigned deadline_ms)
{
    struct pl_health *h = *out = calloc(1, sizeof(*h));
    PL_REQUIRE(h, NO_MEMORY);
    h->entry = pl_health_alloc(h, keys * sizeof(*h->entry));
    PL_REQUIRE(h->entry, NO_MEMORY);
    h->entries = keys;
    h->hsm = hsm;
    h->deadline_ms = deadline_ms;
    h->witness_margin = INT_MAX;
    for (size_t i = 0; i < keys; i++)
        h->entry[i].key = (struct pl_key_health){
            .name = "", .type = "", .custody = "", .operation = "", .warning = "", .needed = 1};
    return PL_OK;
}

void pl_health_free(struct pl_health *h)
{
    while (h && h->blocks) {
        struct pl_health_block *b = h->blocks;
        h->blocks = b->next;
        free(b);
    }
    if (h)
        pl_crypto_free(h->crypto);
    free(h);
}

void pl_health_cleanup(struct pl_health **h) { pl_health_free(*h); }

pl_err pl_health_begin(struct pl_health *h, struct pl_health_entry *e,
                       const struct pl_descriptor *d)
{
    const size_t n = d->m.vaults.n;
    e->copy = pl_health_alloc(h, n * sizeof(*e->copy));
    PL_REQUIRE(e->copy, NO_MEMORY);
    for (size_t i = 0; i < n; i++) {
        struct pl_copy_health *c = &e->copy[i];
        struct pl_replica at = {0};
        c->at_successor = pl_hsm_locate(&at, h->hsm, d, i);
        PL_TRY(pl_health_vault(&c->vault, h, &at.place));
        c->holder = (struct pl_holder_health){
            .place = &c->vault->place, .ready = true, .detail = "", .state = "", .frozen_by = ""};
        memcpy(c->holder.handle, d->m.vaults.v[i].handle, sizeof(c->holder.handle));
    }
    e->key.name = pl_health_text(h, "%s", d->m.name);
    e->key.type = pl_key_type_word(d->type);
    e->key.custody = pl_api_custody_word(d->type == PL_KEY_RAW_SHARE ? PL_API_CUSTODY_SPLIT
                                         : d->m.k > 1                ? PL_API_CUSTODY_THRESHOLD
                                         : n > 1                     ? PL_API_CUSTODY_REPLICATED
                                                                     : PL_API_CUSTODY_IN_VAULT);
    e->key.holders = (unsigned)n;
    e->key.threshold = pl_descriptor_is_joint(d) ? (unsigned)d->m.k : 0;
    e->key.needed = (unsigned)d->m.k + (e->key.threshold && d->type != PL_KEY_ED25519);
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

void pl_health_warn(struct pl_health *h, struct pl_health_entry *e, const char *text)
{
    const char *all = e->key.warning;
    if (!strstr(all, text))
        e->key.warning = pl_health_text(h, "%s%s%s", all, *all ? "; " : "", text);
}

/* ---- Reading a report ------------------------------------------------------------------------ */

size_t pl_health_keys(const struct pl_health *h) { return h->entries; }

const struct pl_key_health *pl_health_key(const struct pl_health *h, size_t i)
{
    return i < h->entries ? &h->entry[i].key : NULL;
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

static void put_text(struct pl_jw *j, const char *name, const char *value)
{
    pl_jw_key(j, name);
    pl_jw_text(j, value);
}

static void put_number(struct pl_jw *j, const char *name, int64_t value)
{
    pl_jw_key(j, name);
    pl_jw_i64(j, value);
}

static void put_flag(struct pl_jw *j, const char *name, bool value)
{
    pl_jw_key(j, name);
    pl_jw_bool(j, value);
}

static void put_holder(struct pl_jw *j, const struct pl_holder_health *v)
{
    pl_jw_open(j, '{');
    put_text(j, "detail", v->detail);
    put_text(j, "endpoint", v->place->endpoint);
    put_text(j, "error", v->error ? pl_error_name(v->error) : "");
    put_flag(j, "exercised", v->exercised);
    put_text(j, "frozen_by", v->frozen_by);
    put_flag(j, "permitted", v->permitted);
    put_number(j, "policy_version", (int64_t)v->policy_version);
    put_flag(j, "ready", v->ready);
    put_text(j, "state", v->state);
    pl_jw_key(j, "vault_id");
    pl_jw_hex(j, PL_ARR(v->place->vault_id));
    put_number(j, "version", v->version);
    pl_jw_close(j, '}');
}

pl_err pl_health_json(struct pl_hsm_result **out, const struct pl_key_health *key)
{
    static const char *const status[] = {[PL_HEALTH_UNAVAILABLE] = "unavailable",
                                         [PL_HEALTH_DEGRADED] = "degraded",
                                         [PL_HEALTH_OK] = "ok"};
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_BYTES);
    struct pl_jw j = pl_jw(&w);
    *out = NULL;
    pl_jw_open(&j, '{');
    put_flag(&j, "at_risk", key->at_risk);
    put_text(&j, "custody", key->custody);
    put_number(&j, "margin", key->margin);
    put_text(&j, "name", key->name);
    put_number(&j, "needed", key->needed);
    put_text(&j, "operation", key->operation);
    put_number(&j, "ready", key->ready);
    put_flag(&j, "repairable", key->repairable);
    put_text(&j, "status", status[key->status]);
    put_number(&j, "threshold", key->threshold);
    put_text(&j, "type", key->type);
    pl_jw_key(&j, "vaults");
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < key->holders; i++)
        put_holder(&j, pl_health_holder(key, i));
    pl_jw_close(&j, ']');
    put_text(&j, "warning", key->warning);
    pl_jw_close(&j, '}');
    return pl_result_of(out, &w, 0);
}
