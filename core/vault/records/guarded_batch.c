#include "vault/records/guarded_batch.h"

#include <stdlib.h>
#include <string.h>

/* For the arrays of a record_batch, and the room that the reader needs to decode one list. */
enum { SPARE_SCRATCH = PL_LIMIT_BODY_BYTES };

void pl_record_batch_free(struct pl_record_batch *b)
{
    pl_wr_free(&b->pages);
    pl_wr_free(&b->promised);
}

static pl_err take_answer(struct pl_record_batch *b)
{
    const struct pl_api_record_page *page = &b->answer->m;
    const size_t before = b->pages.n;
    if (b->call->op == PL_REGISTER_PREPARE && page->granted)
        PL_TRY(pl_promise_list_add(&b->promised, b->crypto, &b->call->m, page));
    PL_TRY(pl_api_write_record_page(&b->pages, page));
    b->page_bytes[b->n++] = b->pages.n - before;
    if (b->wait < b->answer->wait)
        b->wait = b->answer->wait;
    return PL_OK;
}

static pl_err perform_one(struct pl_record_batch *b, struct pl_span text, struct pl_arena *scratch)
{
    struct pl_register_call *call = b->call;
    const struct pl_api_record_request *m = &call->m;
    PL_TRY(pl_api_read_record_request(&call->m,
                                      &(struct pl_api_in){.body = text, .scratch = scratch}));
    PL_REQUIRE(m->has_id && !m->has_policy && !m->has_promises &&
                   m->has_copies == (call->op == PL_REGISTER_PREPARE),
               RECORD_FORM);
    call->rights = (struct pl_guarded_rights){0};
    b->answer->values = (struct pl_wr){0};
    pl_err e = b->perform(b->arg);
    if (e == PL_OK)
        e = take_answer(b);
    pl_wr_free(&b->answer->values);
    return e;
}

static pl_err perform_all(struct pl_record_batch *b, struct pl_span body, struct pl_arena *scratch)
{
    struct pl_api_record_batch m;
    const bool accepts = b->call->op == PL_REGISTER_ACCEPT;
    PL_TRY(pl_api_read_record_batch(&m, &(struct pl_api_in){.body = body, .scratch = scratch}));
    PL_REQUIRE(m.requests.n > 0 && m.has_promises == accepts, RECORD_FORM);
    b->lists = (struct pl_promise_lists){.list = m.promises.v, .n = m.promises.n};
    b->call->promise_lists = accepts ? &b->lists : NULL;
    const size_t mark = pl_arena_mark(scratch);
    for (size_t i = 0; i < m.requests.n; i++) {
        PL_TRY(perform_one(b, m.requests.v[i], scratch));
        pl_arena_release(scratch, mark);
    }
    return PL_OK;
}

pl_err pl_record_batch_perform(struct pl_record_batch *b, struct pl_span body)
{
    const size_t size = body.n + SPARE_SCRATCH + pl_api_scratch(PL_API_record_request);
    void *memory = malloc(size);
    PL_REQUIRE(memory, NO_MEMORY);
    struct pl_arena scratch = pl_arena(memory, size);
    b->pages = pl_wr_heap(PL_LIMIT_RESPONSE_BYTES);
    b->promised = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    const pl_err e = perform_all(b, body, &scratch);
    free(memory);
    return e;
}

pl_err pl_record_batch_answer(struct pl_wr *out, const struct pl_record_batch *b,
                              const struct pl_promise_signer *signer)
{
    struct pl_span page[PL_RECORD_BATCH];
    struct pl_api_record_promises promises = {.list = pl_wr_span(&b->promised)};
    struct pl_api_record_pages m = {.pages = {page, b->n}};
    struct pl_rd r = pl_rd(pl_wr_span(&b->pages));
    for (size_t i = 0; i < b->n; i++)
        page[i] = pl_rd_bytes(&r, b->page_bytes[i]);
    if (b->call->op == PL_REGISTER_PREPARE) {
        promises.has_key_list = signer->key_list.n > 0;
        promises.key_list = signer->key_list;
        memcpy(promises.vault_id, signer->vault_id, sizeof(promises.vault_id));
        PL_TRY(pl_promise_list_sign(&promises, b->crypto, signer->key));
        m.has_promises = true;
        m.promises.v = &promises;
        m.promises.n = 1;
    }
    return pl_api_write_record_pages(out, &m);
}
