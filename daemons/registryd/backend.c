/* Dispatches to a store's back end, and writes pages for both. */
#include "backend.h"

bool page_fits(const struct page *p, size_t entries, size_t bytes)
{
    size_t total = p->entries + entries;
    return total == 1 ||
           (total <= REGISTRY_PAGE && p->json.w->n + entries + bytes <= REGISTRY_PAGE_BYTES + 1);
}

bool page_is_entry(struct pl_span id, struct pl_span carrier)
{
    struct pl_json j;
    pl_json_init(&j, carrier);
    return id.n == PL_SHA256_BYTES && carrier.n <= PL_VAULT_ENTRY_MAX &&
           pl_json_peek(&j) == PL_JSON_OBJECT && pl_json_skip(&j) && pl_json_end(&j) == PL_OK;
}

void page_add(struct page *p, struct pl_span id, struct pl_span carrier)
{
    pl_jw_raw(&p->json, carrier);
    pl_hex(p->last, id);
    p->entries++;
}

/* The page is written here and not from a struct, which would copy and parse each entry twice. */
pl_err store_page(struct store *st, const struct store_query *q, int64_t now_s, struct pl_wr *body)
{
    struct page p = {.json = pl_jw(body)};
    pl_jw_open(&p.json, '{');
    pl_jw_put_open(&p.json, "entries", '[');
    PL_TRY(st->ops->page(st, q, now_s, &p));
    pl_jw_close(&p.json, ']');
    if (p.more)
        pl_jw_put_text(&p.json, "next", p.last);
    pl_jw_close(&p.json, '}');
    return pl_wr_end(body);
}

void store_close(struct store *st)
{
    if (st)
        st->ops->close(st);
}

pl_err store_put(struct store *st, const struct listing *l, int64_t now_s, bool *out_new)
{
    *out_new = false;
    return st->ops->put(st, l, now_s, out_new);
}

pl_err store_get(struct store *st, const uint8_t vault_id[static PL_SHA256_BYTES], int64_t now_s,
                 struct pl_wr *carrier)
{
    return st->ops->get(st, vault_id, now_s, carrier);
}

pl_err store_key(struct store *st, const uint8_t vault_id[static PL_SHA256_BYTES], int64_t now_s,
                 struct pl_pub *out)
{
    return st->ops->key(st, vault_id, now_s, out);
}

pl_err store_leave(struct store *st, const uint8_t vault_id[static PL_SHA256_BYTES],
                   uint64_t serial, int64_t now_s)
{
    return st->ops->leave(st, vault_id, serial, now_s);
}

pl_err store_sweep(struct store *st, int64_t now_s, uint64_t *out_listed)
{
    *out_listed = 0;
    return st->ops->sweep(st, now_s, out_listed);
}
