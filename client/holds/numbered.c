#include "client/holds/numbered.h"
#include "client/hsm/round.h"
#include "client/vault_list/roster_round.h"
#include "client/vault_list/team.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define FILE_HEAD "pleiad numbered holds 1\n"

enum {
    FILE_BYTES = PL_CHAIN_BYTES, /* a backup with a larger file counts as damaged */
    SET_MAX = FILE_BYTES / PL_NUMBERED_BYTES - 1,
    VAULT_BYTES = PL_LIMIT_NUMBERED_HOLDS * PL_NUMBERED_BYTES,
};

static pl_err read_switch(bool *out, struct pl_hsm *hsm)
{
    struct pl_wr annex PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_annex_await(&annex, &(struct pl_annex_search){.hsm = hsm}));
    *out = pl_span_is(pl_json_member(pl_wr_span(&annex), PL_ANNEX_NUMBERED), "true");
    return PL_OK;
}

bool pl_hsm_numbers_holds(struct pl_hsm *hsm)
{
    bool is_on = false;
    const struct pl_failure before = *pl_failure_last();
    const pl_err e = read_switch(&is_on, hsm);
    (void)pl_failure_restore(&before);
    return e == PL_OK && is_on;
}

/* ---- Sets ------------------------------------------------------------------------------------ */

void pl_numbered_set_free(struct pl_numbered_set *set)
{
    free(set->at);
    *set = (struct pl_numbered_set){0};
}

static int by_subject(const void *left, const void *right)
{
    const struct pl_numbered *a = left, *b = right;
    const int order = memcmp(a->tag, b->tag, sizeof(a->tag));
    return order ? order : a->subject - b->subject;
}

/* Among equal numbers, the higher level comes first, which is the restriction. */
static int highest_first(const void *left, const void *right)
{
    const struct pl_numbered *a = left, *b = right;
    const int order = by_subject(a, b);
    if (order)
        return order;
    if (a->number != b->number)
        return a->number > b->number ? -1 : 1;
    return memcmp(b->result, a->result, sizeof(a->result));
}

const struct pl_numbered *pl_numbered_set_find(const struct pl_numbered_set *set,
                                               const uint8_t tag[static PL_HANDLE_BYTES],
                                               enum pl_numbered_subject subject)
{
    struct pl_numbered key = {.subject = (uint8_t)subject};
    memcpy(key.tag, tag, sizeof(key.tag));
    return set->n ? bsearch(&key, set->at, set->n, sizeof(key), by_subject) : NULL;
}

/* An expired hold is left out, because the hold that has ended it may have been forgotten. A link
 * between shares never becomes false. */
static bool counts(const struct pl_numbered *h, int64_t now_s)
{
    return h->subject == PL_NUMBERED_HEIR ||
           (h->subject != PL_NUMBERED_NEWEST && !pl_numbered_has_expired(h, now_s));
}

static int newest_first(const void *left, const void *right)
{
    const struct pl_numbered *a = left, *b = right;
    return (a->number < b->number) - (a->number > b->number);
}

static void drop_oldest(struct pl_numbered_set *set)
{
    if (set->n <= SET_MAX)
        return;
    qsort(set->at, set->n, sizeof(*set->at), newest_first);
    set->n = SET_MAX;
    qsort(set->at, set->n, sizeof(*set->at), by_subject);
}

/* Adds nothing unless all of `holds` is valid. */
static pl_err add_all(struct pl_numbered_set *set, struct pl_span holds)
{
    size_t n = set->n;
    int64_t now_s;
    PL_TRY(pl_clock_wall(&now_s));
    struct pl_numbered *at =
        reallocarray(set->at, n + holds.n / PL_NUMBERED_BYTES + 1, sizeof(*at));
    PL_REQUIRE(at, NO_MEMORY);
    set->at = at;
    for (struct pl_rd in = pl_rd(holds); pl_rd_left(&in); n += counts(&at[n], now_s))
        PL_REQUIRE(pl_numbered_read(&at[n], &in), HOLD_FORM);
    qsort(at, n, sizeof(*at), highest_first);
    set->n = 0;
    for (size_t i = 0; i < n; i++)
        if (!set->n || by_subject(&at[set->n - 1], &at[i]) != 0)
            at[set->n++] = at[i];
    drop_oldest(set);
    return PL_OK;
}

/* ---- Files ----------------------------------------------------------------------------------- */

pl_err pl_numbered_set_read(struct pl_numbered_set *set, const char *folder)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    const struct pl_span head = PL_LIT(FILE_HEAD);
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, folder, PL_NUMBERED_FILE));
    if (access(path, F_OK) != 0) /* `folder` may be any entry of a folder of backups */
        return PL_OK;
    PL_TRY(pl_hsm_explain(pl_file_read(&text, path, FILE_BYTES), "%s", path));
    struct pl_rd in = pl_rd(pl_wr_span(&text));
    const bool has_head = pl_span_eq(pl_rd_bytes(&in, head.n), head);
    const pl_err e =
        has_head ? add_all(set, pl_rd_bytes(&in, pl_rd_left(&in))) : PL_FAIL(HOLD_FORM);
    if (pl_err_code(e) != PL_E_HOLD_FORM)
        return e;
    return pl_hsm_explain(
        PL_FAIL(BACKUP_DAMAGED),
        "%s, which may know of later restrictions, is unreadable; replace it with "
        "a good copy, or move it away to do without it",
        path);
}

pl_err pl_numbered_set_write(struct pl_wr *out, const struct pl_numbered_set *set)
{
    *out = pl_wr_heap(FILE_BYTES);
    pl_wr_str(out, FILE_HEAD);
    for (size_t i = 0; i < set->n; i++)
        pl_numbered_write(out, &set->at[i]);
    return pl_wr_end(out);
}

pl_err pl_numbered_set_keep(const struct pl_numbered_set *set, const char *folder)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    if (!set->n)
        return PL_OK;
    PL_TRY(pl_numbered_set_write(&text, set));
    PL_TRY(pl_hsm_join(path, folder, PL_HOLDS_DIRECTORY));
    (void)mkdir(path, 0700);
    PL_TRY(pl_hsm_join(path, folder, PL_NUMBERED_FILE));
    return pl_hsm_explain(pl_file_write(path, pl_wr_span(&text), 0600, PL_FILE_REPLACE), "%s",
                          path);
}

/* ---- Vaults ---------------------------------------------------------------------------------- */

struct fetch {
    struct pl_roster_round *r;
    struct pl_round_request each[PL_VAULTS_MAX];
    struct side {
        struct pl_wr holds;
        uint8_t query[48];
        uint64_t from, starts;
        bool is_complete;
    } side[PL_VAULTS_MAX];
};

static void fetch_free(struct fetch **f)
{
    for (size_t i = 0; *f && i < PL_VAULTS_MAX; i++)
        pl_wr_free(&(*f)->side[i].holds);
    if (*f)
        pl_roster_round_free(&(*f)->r);
    free(*f);
}

static bool ask_from(struct fetch *f, size_t i, uint64_t from)
{
    struct pl_wr query = pl_wr_fixed(f->side[i].query, sizeof(f->side[i].query));
    const pl_err e = pl_api_write_numbered_query(&query, &(struct pl_api_numbered_query){from});
    f->side[i].from = from;
    f->each[i].body = pl_wr_span(&query);
    return e == PL_OK;
}

/* Returns whether the vault has a further page. A start changes the order of its holds, so the
 * reading then begins again; the limit of `holds` ends that. */
static bool take_page(struct pl_round *r, size_t i)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_numbered_page m;
    struct fetch *f = r->user;
    struct side *s = &f->side[i];
    if (r->answer[i]->error != PL_OK ||
        pl_parse(&parsed, PL_API_numbered_page, &m, pl_result_span(r->answer[i])) != PL_OK ||
        m.holds.n % PL_NUMBERED_BYTES)
        return false;
    const bool has_restarted = s->from && m.starts != s->starts;
    s->starts = m.starts;
    pl_wr_bytes(&s->holds, m.holds);
    s->is_complete = !s->holds.bad && !has_restarted && !m.has_next;
    if (s->holds.bad || !m.holds.n)
        return false;
    if (has_restarted)
        return ask_from(f, i, 0);
    return m.has_next && m.next > s->from && ask_from(f, i, m.next);
}

static pl_err fetch_pages(struct fetch *f, struct pl_document_sources from)
{
    PL_TRY(pl_roster_round_new(&f->r, from, PL_HOLDS_ROUTE "/numbered"));
    for (size_t i = 0; i < from.vaults->vaults.n; i++) {
        f->side[i].holds = pl_wr_heap((size_t)2 * VAULT_BYTES);
        PL_REQUIRE(ask_from(f, i, 0), BUG);
    }
    struct pl_round *round = &f->r->round;
    round->method = "POST";
    round->repeatable = round->idempotent = true;
    round->each = f->each;
    round->answered = take_page;
    round->user = f;
    return pl_roster_round_run(f->r, from);
}

pl_err pl_numbered_set_fetch(struct pl_numbered_set *set, struct pl_wr *out_unread,
                             struct pl_hsm *hsm)
{
    bool is_on = false;
    PL_TRY(read_switch(&is_on, hsm));
    if (!is_on)
        return PL_OK;
    struct fetch *f PL_CLEANUP(fetch_free) = calloc(1, sizeof(*f));
    PL_REQUIRE(f, NO_MEMORY);
    pl_hsm_lock(hsm);
    const struct pl_document_sources from = pl_hsm_sources(hsm);
    const size_t vaults = from.vaults->vaults.n;
    PL_TRY(pl_hsm_unlock(hsm, fetch_pages(f, from)));
    for (size_t i = 0; i < vaults; i++) {
        const struct pl_wr *holds = &f->side[i].holds;
        const pl_err e = holds->n ? add_all(set, pl_span(holds->p, holds->n)) : PL_OK;
        if (pl_err_code(e) != PL_E_HOLD_FORM)
            PL_TRY(e);
        if (out_unread && (e != PL_OK || !f->side[i].is_complete))
            pl_wr_bytes(out_unread, PL_ARR(f->r->vault[i].place.vault_id));
    }
    return PL_OK;
}

pl_err pl_review_freeze(struct pl_hsm *hsm, const struct pl_replica *copy,
                        const struct pl_api_operation *freeze)
{
    uint8_t text[192];
    struct pl_wr body = pl_wr_fixed(text, sizeof(text));
    struct pl_api_operation m = freeze ? *freeze : (struct pl_api_operation){0};
    m.has_statements = true;
    PL_TRY(pl_api_write_operation(&body, &m));
    struct pl_round round PL_CLEANUP(pl_round_free) = {.replica = copy,
                                                       .vaults = 1,
                                                       .method = "POST",
                                                       .path = "/freeze",
                                                       .body = pl_wr_span(&body),
                                                       .as = PL_AS_OWNER,
                                                       .repeatable = true};
    PL_TRY(pl_round_run(&round, hsm));
    const struct pl_hsm_result *a = round.answer[0];
    PL_TRY(pl_hsm_explain(a->error, "it must stay frozen, and vault %s refuses that",
                          pl_short_id(&copy->place).text));
    PL_REQUIRE(pl_span_is(pl_json_member(pl_result_span(a), "pending"), "false"), WITNESSES_AWAY);
    return PL_OK;
}

void pl_review_keep_failure(struct pl_failure *kept, pl_err e)
{
    if (e != PL_OK && (kept->error == PL_OK || pl_err_may_pass(e)))
        pl_failure_keep(kept, e);
    pl_failure_clear();
}
