/* Rehearsing a backup: each page goes from the disk to the vault that made it. */
#include "client/hsm/round.h"
#include "client/backup/backup.h"

#include <stdlib.h>
#include <string.h>

enum { STARTS = 3 };

struct sender {
    struct pl_backup_reader file;
    struct pl_wr request;
    uint8_t contents[PL_SHA256_BYTES];
    unsigned starts;
};

struct rehearsing {
    const struct pl_backup_set *set;
    struct pl_index *index; /* NULL: the backup has none */
    struct pl_replica *vault;
    const struct pl_backup_order *order;
    struct sender sender[PL_VAULTS_MAX];
    struct pl_round_request each[PL_VAULTS_MAX];
    struct pl_rehearsed outcome;
};

static void rehearsing_free(struct rehearsing **rehearsing)
{
    struct rehearsing *r = *rehearsing;
    if (!r)
        return;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        pl_backup_reader_close(&r->sender[i].file);
        pl_wr_free(&r->sender[i].request);
    }
    pl_index_free(&r->index);
    free(r->vault);
    free(r);
}

static pl_err next_page(struct rehearsing *r, size_t i)
{
    struct sender *s = &r->sender[i];
    struct pl_api_backup_rehearsal m = {.continued = s->file.page.m.continues};
    PL_TRY(pl_backup_reader_next(&s->file));
    m.page = s->file.line;
    s->request.n = 0;
    PL_TRY(pl_api_write_backup_rehearsal(&s->request, &m));
    r->each[i].body = pl_wr_span(&s->request);
    return PL_OK;
}

static pl_err start(struct rehearsing *r, size_t i)
{
    struct sender *s = &r->sender[i];
    pl_backup_reader_close(&s->file);
    pl_wr_free(&s->request);
    *s = (struct sender){.request = pl_wr_heap(PL_LIMIT_BODY_BYTES), .starts = s->starts + 1};
    PL_TRY(pl_backup_reader_open(&s->file, r->set, r->vault[i].place.vault_id));
    return next_page(r, i);
}

/* A vault that is away has not read its file, whose damage this computer may find by itself. */
static pl_err prefer_damage(const struct rehearsing *r, size_t i, pl_err e)
{
    struct pl_backup_event local;
    struct pl_failure failure;
    if (!pl_err_may_pass(e))
        return e;
    pl_failure_keep(&failure, e);
    pl_hsm_enter();
    PL_TRY(pl_backup_check(&local, r->set, r->vault[i].place.vault_id));
    return pl_failure_restore(&failure);
}

static void conclude(struct rehearsing *r, size_t i, pl_err e)
{
    struct pl_backup_event event = {
        .path = r->set->path, .vault_id = r->vault[i].place.vault_id, .team = r->set->m.team};
    pl_backup_fail(&event, e == PL_OK ? pl_backup_reader_end(&event, &r->sender[i].file)
                                      : prefer_damage(r, i, e));
    r->outcome.passed |= (uint64_t)!event.error << i;
    r->outcome.away |= (uint64_t)(event.error && pl_err_may_pass(event.error)) << i;
    pl_backup_report(r->order, &event);
}

static pl_err explain_refusal(const struct sender *s, const struct pl_hsm_result *a)
{
    if (pl_err_class(a->error) == PL_C_CORRUPT)
        return pl_hsm_explain(a->error, "%s, line %zu: the vault cannot open it", s->file.path,
                              s->file.lines);
    return pl_result_check(a);
}

static pl_err take_answer(bool *out_more, struct rehearsing *r, size_t i,
                          const struct pl_hsm_result *a)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_backup_opened m;
    struct sender *s = &r->sender[i];
    *out_more = true;
    /* The vault forgets the start of a batch if a request is repeated, or if many are open. */
    if (pl_err_code(a->error) == PL_E_BACKUP_PARTIAL)
        return s->starts < STARTS ? start(r, i) : PL_FAIL(PEER_BUDGET);
    PL_TRY(explain_refusal(s, a));
    PL_REQUIRE(pl_parse(&memory, PL_API_backup_opened, &m, pl_result_span(a)) == PL_OK &&
                   m.has_contents != s->file.page.m.continues,
               VAULT_ANSWER);
    if (m.has_contents)
        PL_TRY(pl_backup_chain_contents(s->contents, r->set->crypto, m.contents));
    if (!s->file.chain.complete)
        return next_page(r, i);
    *out_more = false;
    if (r->index && memcmp(s->contents, r->index->contents[i], sizeof(s->contents)) != 0)
        return pl_hsm_explain(PL_FAIL(BACKUP_DAMAGED), "%s does not restore what the index lists",
                              s->file.path);
    return PL_OK;
}

static bool answered(struct pl_round *round, size_t i)
{
    bool more;
    pl_hsm_enter();
    const pl_err e = take_answer(&more, round->user, i, round->answer[i]);
    if (e != PL_OK || !more)
        conclude(round->user, i, e);
    return e == PL_OK && more;
}

pl_err pl_backup_rehearse_set(struct pl_rehearsed *out, uint64_t vaults, struct pl_hsm *hsm,
                              const struct pl_backup_set *set, const struct pl_backup_order *order)
{
    struct rehearsing *r PL_CLEANUP(rehearsing_free) = calloc(1, sizeof(*r));
    PL_REQUIRE(r, NO_MEMORY);
    r->set = set;
    r->order = order;
    r->vault = pl_backup_vaults(hsm, set->roster);
    PL_REQUIRE(r->vault, NO_MEMORY);
    PL_TRY(pl_hsm_has_file(set->path, PL_INDEX_FILE) ? pl_index_open(&r->index, set, hsm) : PL_OK);
    struct pl_round round PL_CLEANUP(pl_round_free) = {.replica = r->vault,
                                                       .method = "POST",
                                                       .path = "/v1/backup/rehearse",
                                                       .each = r->each,
                                                       .deadline_ms = PL_BACKUP_REQUEST_MS,
                                                       .as = PL_AS_OWNER,
                                                       .repeatable = true,
                                                       .answered = answered,
                                                       .user = r};
    for (size_t i = 0; i < set->roster->m.vaults.n; i++) {
        if (!(vaults >> i & 1))
            continue;
        const pl_err e = pl_roster_vault(pl_anchor_roster(hsm->anchor), r->vault[i].place.vault_id)
                             ? start(r, i)
                             : pl_hsm_explain(PL_FAIL(BACKUP_EXPIRED), "it has left the roster");
        if (e == PL_OK)
            round.vaults |= UINT64_C(1) << i;
        else
            conclude(r, i, e);
    }
    PL_TRY(round.vaults ? pl_round_run(&round, hsm) : PL_OK);
    *out = r->outcome;
    pl_hsm_enter();
    return PL_OK;
}

/* A vault that is away says nothing about its file. */
static pl_err require_all(struct pl_rehearsed outcome, size_t vaults, const char *path)
{
    const pl_err e = PL_FAIL(BACKUP_REHEARSAL);
    if (outcome.passed == pl_first_vaults(vaults))
        return PL_OK;
    const bool may_pass = (outcome.passed | outcome.away) == pl_first_vaults(vaults);
    return pl_hsm_explain(may_pass ? pl_for_now(e) : e, "%d of the %zu files of %s have opened%s",
                          __builtin_popcountll(outcome.passed), vaults, path,
                          may_pass ? "; rehearse it again when every vault serves" : "");
}

pl_err pl_backup_rehearse(struct pl_hsm *hsm, const struct pl_backup_order *given)
{
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_backup_order order;
    struct pl_index_head head;
    char path[PL_HSM_PATH_SIZE];
    struct pl_rehearsed outcome;
    PL_TRY(pl_backup_order_read(&order, given));
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    PL_TRY(pl_backup_list(&list, order.folder));
    PL_TRY(pl_backup_list_path(path, &list, 0));
    PL_TRY(pl_backup_open(&set, path));
    PL_TRY(pl_backup_require_team(&set, hsm));
    PL_TRY(pl_backup_rehearse_set(&outcome, UINT64_MAX, hsm, &set, &order));
    PL_TRY(require_all(outcome, set.roster->m.vaults.n, path));
    PL_TRY(pl_index_peek(&head, &set));
    return head.incomplete ? pl_hsm_explain(PL_FAIL(BACKUP_INCOMPLETE), "%s", path) : PL_OK;
}
