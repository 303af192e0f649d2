/* Rehearsing one of the vault's own backups: see backup.h. */
#include "vault/backup/internal.h"
#include "vault/team/generation.h"

#include <stdlib.h>
#include <string.h>

void pl_open_batches_free(struct pl_open_batches *all)
{
    for (size_t i = 0; i < PL_OPEN_BATCHES; i++)
        pl_wr_free(&all->at[i].plain);
}

pl_err pl_rehearsal_prepare(struct pl_rehearsal *call)
{
    const struct pl_env *env = call->env;
    PL_REQUIRE(call->peer->has_key, DENIED);
    return pl_page_header_read(&call->page, env->crypto, env->self,
                               pl_json_member(call->m->page, "header"));
}

pl_err pl_rehearsal_begin(struct pl_rehearsal *call, const struct pl_vault *v,
                          struct pl_open_batches *all)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    const struct pl_own_generation *g = pl_generation_newest(call->env->keys);
    PL_REQUIRE(pl_roster_by_key(roster, call->peer->spki_sha256), DENIED);
    PL_REQUIRE(!pl_peer_is_suspended(v, call->peer), SUSPENDED);
    memcpy(call->team, roster->team, sizeof(call->team));
    call->log_secret = g ? g->secret : call->log_secret;
    call->state.batch = pl_wr_heap(BATCH_BYTES);
    if (!call->m->continued)
        return PL_OK;
    for (struct pl_open_batch *b = all->at; b < all->at + PL_OPEN_BATCHES; b++)
        if (b->plain.n && memcmp(b->page, call->page.m.previous, sizeof(b->page)) == 0) {
            call->state.batch = b->plain;
            *b = (struct pl_open_batch){0};
            return PL_OK;
        }
    return PL_FAIL(BACKUP_PARTIAL);
}

static pl_err open_items(uint8_t out_sha256[static 32], struct pl_rehearsal *call)
{
    struct contents *c PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*c));
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(CONTENTS_BYTES);
    struct pl_restoring *r = &call->state;
    PL_REQUIRE(c, NO_MEMORY);
    while (pl_rd_left(&r->unread)) {
        PL_TRY(pl_restore_prepare(r, call->env));
        const struct record *key = r->item->fresh;
        if (r->item->kind == ITEM_DELETED_KEY)
            continue;
        PL_TRY(
            key ? pl_contents_add_key(c, call->env, call->team, key, key->birth.awaits_confirmation)
                : pl_contents_add_cell(c, &r->item->cell));
    }
    PL_TRY(pl_contents_write(&text, c));
    return pl_sha256_one(call->env->crypto, out_sha256, pl_wr_span(&text));
}

/* Sets up the state that a successor would have just before this page. */
static pl_err open_page(struct pl_api_backup_opened *out, struct pl_rehearsal *call)
{
    const struct pl_env *env = call->env;
    const struct pl_api_backup_header *h = &call->page.m;
    struct pl_restoring *r = &call->state;
    r->secrets = (void *)pl_arena_take(env->secrets, sizeof(*r->secrets));
    PL_REQUIRE(r->secrets, NO_MEMORY);
    PL_TRY(pl_backup_key(r->secrets->key, env->crypto, call->log_secret, h));
    r->opened = true;
    r->parts.self = *env->self;
    memcpy(r->parts.sha256, h->parts, sizeof(h->parts));
    r->chain.pages = h->number - 1;
    memcpy(r->chain.sha256, h->previous, sizeof(h->previous));
    const pl_err e = pl_restore_page(&out->has_contents, r, env, call->m->page);
    /* If even the empty first page is as it was signed and does not open, the key is another. */
    PL_REQUIRE(pl_err_code(e) != PL_E_BACKUP_DAMAGED || !r->page.data.n || h->number > 1,
               BACKUP_EXPIRED);
    PL_TRY(e);
    return out->has_contents ? open_items(out->contents, call) : PL_OK;
}

pl_err pl_rehearsal_run(struct pl_rehearsal *call, struct pl_wr *out)
{
    struct pl_api_backup_opened m = {0};
    const size_t mark = pl_arena_mark(call->env->secrets);
    const pl_err e = open_page(&m, call);
    pl_arena_release(call->env->secrets, mark);
    PL_TRY(e);
    call->continues = !m.has_contents;
    return pl_api_write_backup_opened(out, &m);
}

void pl_rehearsal_end(struct pl_rehearsal *call, struct pl_open_batches *all)
{
    if (call->continues) {
        for (size_t i = 0; i < PL_OPEN_BATCHES && all->at[all->next % PL_OPEN_BATCHES].plain.n; i++)
            all->next++;
        struct pl_open_batch *b = &all->at[all->next++ % PL_OPEN_BATCHES];
        pl_wr_free(&b->plain);
        b->plain = call->state.batch;
        call->state.batch = (struct pl_wr){0};
        memcpy(b->page, call->page.sha256, sizeof(b->page));
    }
    pl_restoring_free(&call->state);
}
