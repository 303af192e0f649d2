#include "client/vault_list/ask.h"
#include "client/hsm/older.h"
#include "client/hsm/round.h"

#include <stdlib.h>
#include <string.h>

struct pl_broadcast *pl_broadcast_new(void) { return calloc(1, sizeof(struct pl_broadcast)); }

void pl_broadcast_free(struct pl_broadcast **b)
{
    if (*b)
        pl_vault_list_free(&(*b)->newer);
    free(*b);
}

static pl_err take_list(struct pl_broadcast *b, struct pl_span body)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    PL_TRY(pl_anchor_read_list(&list, b->app->crypto, b->owner, body));
    const struct pl_roster *head = pl_chain_head(&list->chain);
    if (head && b->shunned && memcmp(head->sha256, b->shunned, sizeof(head->sha256)) == 0)
        return PL_OK;
    if (list->m.serial <= b->serial) {
        b->same += head && memmem(body.p, body.n, head->statement.p, head->statement.n);
        return PL_OK;
    }
    pl_vault_list_free(&b->newer);
    b->serial = list->m.serial;
    b->newer = list;
    list = NULL;
    return PL_OK;
}

static bool answered(struct pl_round *r, size_t i)
{
    struct pl_broadcast *b = r->user;
    const struct pl_hsm_result *answer = r->answer[i];
    const enum pl_code code = pl_err_code(answer->error);
    if (b->answer && answer->error == PL_OK)
        pl_wr_bytes(b->answer, pl_span(answer->bytes, answer->n));
    if (b->owner && answer->error == PL_OK)
        pl_round_reject(r, i, take_list(b, pl_span(answer->bytes, answer->n)));
    /* A vault that has no list, or whose build stores none, knows no newer one. */
    if (b->owner && !b->owner->team &&
        (code == PL_E_VAULT_LIST_NONE || pl_older_lacks(answer->error, PL_NEW_ROUTE)))
        pl_round_accept(r, i);
    r->stop = b->newer || (b->enough && pl_answered(&b->report) >= b->enough);
    return false;
}

pl_err pl_broadcast_run(struct pl_broadcast *b, struct pl_app *app)
{
    const enum pl_connect_as unanchored = b->inspects ? PL_AS_INSPECTOR : PL_AS_OBSERVER;
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = b->vault,
                                                   .vaults = pl_first_vaults(b->places),
                                                   .method = b->method,
                                                   .path = b->path,
                                                   .body = b->body,
                                                   .deadline_ms = b->deadline_ms ? b->deadline_ms
                                                                                 : PL_RECOVER_MS,
                                                   .as = b->anchor ? PL_AS_CALLER : unanchored,
                                                   .repeatable = true,
                                                   .need = !b->redial  ? 0
                                                           : b->enough ? b->enough
                                                                       : 1,
                                                   .answered = answered,
                                                   .user = b,
                                                   .report = &b->report};
    PL_REQUIRE(b->places > 0, DESCRIPTOR_FORM);
    b->app = app;
    for (size_t i = 0; i < b->places; i++)
        b->vault[i].place = b->place[i];
    return pl_round_run_as(&r, app, b->anchor);
}
