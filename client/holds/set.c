/* The holds that a folder and a team's vaults have. */
#include "client/holds/holds.h"
#include "client/hsm/attempts.h"
#include "client/vault_list/roster_round.h"
#include "client/vault_list/team.h"
#include "platform/input/input.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    SET_MAX = PL_MANIFEST_IDS + PL_ROSTER_ADMINS * (PL_HOLDS_FLOOD + 1),
    FILE_BYTES = 128 << 20,
    GIVEN_MAX = 64,
    GIVEN_BYTES = 96 * 1024,
    EXCHANGE_MS = 20000, /* after which no further pass begins */
};

void pl_hold_set_free(struct pl_hold_set *set)
{
    for (size_t i = 0; i < set->n; i++)
        pl_hold_free(set->at[i]);
    for (size_t i = 0; i < set->lapses; i++)
        pl_hold_free(set->lapsed[i]);
    free(set->lapsed);
    free(set->at);
    pl_roster_put(set->roster);
    *set = (struct pl_hold_set){0};
}

const struct pl_hold *pl_hold_set_find(const struct pl_hold_set *set,
                                       const uint8_t id[static PL_HOLD_ID])
{
    for (size_t i = 0; i < set->n; i++)
        if (memcmp(set->at[i]->id, id, PL_HOLD_ID) == 0)
            return set->at[i];
    return NULL;
}

uint32_t pl_hold_set_flooding(const struct pl_hold_set *set)
{
    unsigned unkept[PL_ROSTER_ADMINS] = {0};
    uint32_t flooding = 0;
    for (size_t i = 0; i < set->n; i++) {
        if (pl_hold_is_kept(set->at[i], set->roster))
            continue;
        const uint32_t bit = pl_hold_signer(set->at[i], set->roster)->admin_bit;
        flooding |= ++unkept[__builtin_ctz(bit)] > PL_HOLDS_FLOOD ? bit : 0;
    }
    return flooding;
}

enum taken { INVALID, ENDED, KNOWN, ADDED };

/* Moves the hold to the end of a list. */
static pl_err append(struct pl_hold ***list, size_t *n, struct pl_hold **hold)
{
    struct pl_hold **more = pl_array_grow(*list, *n, sizeof(struct pl_hold *));
    PL_REQUIRE(more, NO_MEMORY);
    *list = more;
    more[(*n)++] = *hold;
    *hold = NULL;
    return PL_OK;
}

static pl_err take(enum taken *out, struct pl_hold_set *set, struct pl_crypto *c,
                   struct pl_span text)
{
    struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
    const pl_err e = pl_hold_load(&hold, c, text);
    *out = INVALID;
    if (e != PL_OK)
        return pl_err_code(e) == PL_E_NO_MEMORY ? e : PL_OK;
    /* Another command may have brought a later roster into this folder meanwhile. */
    *out = hold->m.serial > set->roster->m.serial ? KNOWN : ENDED;
    if (pl_hold_check(hold, set->roster) != PL_OK)
        return PL_OK;
    *out = KNOWN;
    const struct pl_api_hold_exchange own = {
        .flooded = set->n > PL_HOLDS_FLOOD ? pl_hold_set_flooding(set) : 0};
    if (pl_hold_set_find(set, hold->id) || !pl_hold_is_wanted(hold, set->roster, &own))
        return PL_OK;
    PL_TRY(append(&set->at, &set->n, &hold));
    *out = ADDED;
    return PL_OK;
}

/* ---- The folder ------------------------------------------------------------------------------ */

void pl_hold_keep(const char *folder, const struct pl_hold *hold)
{
    char name[PL_DOCUMENT_NAME_SIZE], path[PL_HSM_PATH_SIZE], id[2 * PL_HOLD_ID + 1];
    pl_hex(id, PL_ARR(hold->id));
    snprintf(name, sizeof(name), PL_HOLDS_DIRECTORY "/%s.jsonl", id);
    if (!folder || pl_hsm_join(path, folder, PL_HOLDS_DIRECTORY) != PL_OK)
        return;
    (void)mkdir(path, 0700);
    if (pl_hsm_join(path, folder, name) == PL_OK && !pl_file_there(path))
        (void)!pl_file_write(path, hold->text, 0644, PL_FILE_REPLACE);
}

void pl_hold_set_keep(const struct pl_hold_set *set, const char *folder)
{
    for (size_t i = 0; i < set->n; i++)
        pl_hold_keep(folder, set->at[i]);
    for (size_t i = 0; i < set->lapses; i++)
        pl_hold_keep(folder, set->lapsed[i]);
}

static pl_err take_line(enum taken *out, struct pl_hold_set *set, struct pl_crypto *c,
                        struct pl_span line)
{
    struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
    PL_TRY(take(out, set, c, line));
    PL_TRY(*out == ENDED ? pl_hold_load(&hold, c, line) : PL_OK);
    if (!hold || !pl_retirement_has_lapsed(hold, set->roster))
        return PL_OK;
    *out = KNOWN;
    for (size_t i = 0; i < set->lapses; i++)
        if (memcmp(set->lapsed[i]->id, hold->id, PL_HOLD_ID) == 0)
            return PL_OK;
    return append(&set->lapsed, &set->lapses, &hold);
}

/* *out_ended: the file has nothing but holds that a roster has ended. */
static pl_err read_file(bool *out_ended, struct pl_hold_set *set, struct pl_crypto *c,
                        const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    *out_ended = pl_file_read(&text, path, FILE_BYTES) == PL_OK && text.n > 0;
    for (struct pl_span rest = pl_without_bom(pl_wr_span(&text)); rest.n;) {
        const uint8_t *end = memchr(rest.p, '\n', rest.n);
        const size_t n = end ? (size_t)(end - rest.p) + 1 : rest.n;
        const struct pl_span line = pl_trimmed(pl_span(rest.p, n));
        enum taken taken = ENDED;
        PL_TRY(line.n ? take_line(&taken, set, c, line) : PL_OK);
        *out_ended &= taken == ENDED;
        rest = pl_span_sub(rest, n, rest.n - n);
    }
    return PL_OK;
}

static pl_err read_folder(struct pl_hold_set *set, struct pl_crypto *c, const char *folder,
                          bool prunes)
{
    char directory[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    if (!set->roster || !folder)
        return PL_OK;
    PL_TRY(pl_hsm_join(directory, folder, PL_HOLDS_DIRECTORY "/"));
    DIR *d PL_CLEANUP(pl_dir_cleanup) = opendir(directory);
    for (const struct dirent *file; d && (file = readdir(d));) {
        const char *suffix = strrchr(file->d_name, '.');
        bool ended;
        if (!suffix || strcmp(suffix, ".jsonl") != 0)
            continue;
        PL_TRY(pl_hsm_join(path, directory, file->d_name));
        PL_TRY(read_file(&ended, set, c, path));
        if (ended && prunes)
            (void)unlink(path);
    }
    return PL_OK;
}

pl_err pl_hold_set_read(struct pl_hold_set *set, struct pl_crypto *c, const char *folder)
{
    return read_folder(set, c, folder, false);
}

static pl_err obtain_annex(struct pl_wr *out, struct pl_document_sources from,
                           const struct pl_roster *of)
{
    pl_wr_free(out);
    return pl_roster_has_annex(of) ? pl_annex_obtain(out, from, of) : PL_OK;
}

/* Other threads may be using the caller's roster, so the annex goes into a copy. */
static pl_err open_with(struct pl_hold_set *out, struct pl_document_sources from,
                        const struct pl_roster *of, struct pl_span annex)
{
    struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) = NULL;
    if (!pl_json_member(annex, "holds").n)
        return PL_OK;
    PL_TRY(pl_roster_load(&r, from.app->crypto, of->text, NULL));
    PL_TRY(pl_annex_offer(r, from.app->crypto, annex));
    PL_TRY(pl_annex_inherit(r, from.app->crypto, of, PL_PART_POLICIES));
    PL_REQUIRE(pl_roster_takes_holds(r), ROSTER_ANNEX);
    out->roster = r;
    r = NULL;
    return read_folder(out, from.app->crypto, from.folder, true);
}

pl_err pl_hold_set_open(struct pl_hold_set *out, struct pl_document_sources from,
                        const struct pl_roster *of)
{
    struct pl_wr annex PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(obtain_annex(&annex, from, of));
    return open_with(out, from, of, pl_wr_span(&annex));
}

/* ---- The vaults ------------------------------------------------------------------------------ */

struct exchange {
    struct pl_hold_set *set;
    struct pl_document_sources from;
    struct pl_roster_round *r;
    struct pl_round_request each[PL_VAULTS_MAX];
    struct side {
        struct pl_parsed parsed;
        struct pl_api_hold_exchange m; /* its last answer; only `have` and `flooded` stay valid */
        struct pl_wr body;
        pl_err error; /* of its last answer */
        bool answered, progresses;
    } side[PL_VAULTS_MAX];
};

static void exchange_free(struct exchange **x)
{
    for (size_t i = 0; *x && i < PL_VAULTS_MAX; i++) {
        pl_parsed_free(&(*x)->side[i].parsed);
        pl_wr_free(&(*x)->side[i].body);
    }
    if (*x)
        pl_roster_round_free(&(*x)->r);
    free(*x);
}

/* Writes the next request to a vault. *out_due: there is a reason to send it. */
static pl_err prepare(bool *out_due, struct side *s, const struct pl_hold_set *set,
                      struct pl_span have)
{
    struct pl_span given[GIVEN_MAX];
    size_t n = 0, bytes = 0;
    bool lacks = false;
    for (size_t i = 0; s->answered && i < set->n && n < GIVEN_MAX && bytes < GIVEN_BYTES; i++)
        if (pl_hold_is_wanted(set->at[i], set->roster, &s->m)) {
            given[n++] = set->at[i]->text;
            bytes += set->at[i]->text.n;
        }
    for (size_t at = 0; s->answered && at < s->m.have.n; at += PL_HOLD_ID)
        lacks |= !pl_ids_have(have, s->m.have.p + at);
    *out_due = !s->answered || (s->progresses && (n || lacks));
    pl_wr_free(&s->body);
    s->body = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    return pl_api_write_hold_exchange(
        &s->body, &(struct pl_api_hold_exchange){
                      .flooded = pl_hold_set_flooding(set), .have = have, .holds = {given, n}});
}

static size_t count_common(struct pl_span ids, struct pl_span others)
{
    size_t n = 0;
    for (size_t at = 0; at < ids.n; at += PL_HOLD_ID)
        n += pl_ids_have(others, ids.p + at);
    return n;
}

static pl_err read_answer(struct side *s, const struct pl_hsm_result *answer)
{
    PL_TRY(answer->error);
    PL_TRY(pl_parse(&s->parsed, PL_API_hold_exchange, &s->m, pl_result_span(answer)));
    PL_REQUIRE(pl_is_ascending(s->m.have, PL_HOLD_ID), HOLD_FORM);
    return PL_OK;
}

/* A vault is asked again only if it has taken a hold of ours, or the pass has brought a valid one.
 * Ids that it merely claims to have count for nothing. */
static pl_err take_answer(struct exchange *x, struct side *s, const struct pl_hsm_result *answer,
                          struct pl_span had)
{
    const bool is_first = !s->answered;
    const size_t before = count_common(had, s->m.have);
    pl_parsed_free(&s->parsed);
    s->answered = true;
    s->error = read_answer(s, answer);
    if (s->error != PL_OK) {
        s->m = (struct pl_api_hold_exchange){0};
        s->progresses = false;
        return PL_OK;
    }
    s->progresses = is_first || count_common(had, s->m.have) > before;
    for (size_t i = 0; i < s->m.holds.n; i++) {
        enum taken taken;
        PL_TRY(take(&taken, x->set, x->from.app->crypto, s->m.holds.v[i]));
        if (taken == ADDED)
            pl_hold_keep(x->from.folder, x->set->at[x->set->n - 1]);
    }
    s->progresses |= s->m.holds.n && x->set->n * PL_HOLD_ID > had.n;
    return PL_OK;
}

static pl_err run_pass(bool *out_asked, struct exchange *x)
{
    struct pl_wr have PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)SET_MAX * PL_HOLD_ID);
    struct pl_round *round = &x->r->round;
    const size_t vaults = x->from.vaults->vaults.n;
    for (size_t i = 0; i < x->set->n; i++)
        pl_wr_bytes(&have, PL_ARR(x->set->at[i]->id));
    pl_ascending_make(&have, PL_HOLD_ID);
    PL_TRY(pl_wr_end(&have));
    round->vaults = 0;
    for (size_t i = 0; i < vaults; i++) {
        bool due;
        PL_TRY(prepare(&due, &x->side[i], x->set, pl_wr_span(&have)));
        x->each[i].body = pl_wr_span(&x->side[i].body);
        round->vaults |= (uint64_t)due << i;
    }
    *out_asked = round->vaults != 0;
    PL_TRY(pl_roster_round_run(x->r, x->from));
    for (size_t i = 0; i < vaults; i++)
        if (round->vaults >> i & 1)
            PL_TRY(take_answer(x, &x->side[i], round->answer[i], pl_wr_span(&have)));
    return PL_OK;
}

static void note_delivery(struct pl_hold_set *set, const struct side *s,
                          const uint8_t vault_id[static PL_ID_BYTES])
{
    const struct pl_api_team_vault *vault = pl_roster_vault(set->roster, vault_id);
    pl_err why = NULL;
    for (size_t i = 0; !why && i < set->n; i++)
        if (pl_hold_is_wanted(set->at[i], set->roster, &s->m))
            why = s->answered && s->error != PL_OK ? s->error : PL_FAIL(HOLD_FEW);
    if (vault)
        set->undelivered[vault - set->roster->m.vaults.v] = why;
}

pl_err pl_hold_set_exchange(struct pl_hold_set *set, struct pl_document_sources from)
{
    if (!set->roster)
        return PL_OK;
    struct exchange *x PL_CLEANUP(exchange_free) = calloc(1, sizeof(*x));
    bool asked = true;
    PL_REQUIRE(x, NO_MEMORY);
    x->set = set;
    x->from = from;
    PL_TRY(pl_roster_round_new(&x->r, from, PL_HOLDS_ROUTE "/exchange"));
    x->r->round.method = "POST";
    x->r->round.each = x->each;
    for (const int64_t end_ms = pl_clock_mono_ms() + EXCHANGE_MS;
         asked && pl_clock_mono_ms() < end_ms;)
        PL_TRY(run_pass(&asked, x));
    set->answered = 0;
    for (size_t i = 0; i < from.vaults->vaults.n; i++) {
        note_delivery(set, &x->side[i], from.vaults->vaults.v[i].vault_id);
        set->answered += x->side[i].answered && x->side[i].error == PL_OK;
    }
    return PL_OK;
}

pl_err pl_hold_set_is_delivered(const struct pl_hold_set *set,
                                const uint8_t vault_id[static PL_ID_BYTES])
{
    const struct pl_api_team_vault *vault = set->n ? pl_roster_vault(set->roster, vault_id) : NULL;
    const pl_err why = vault ? set->undelivered[vault - set->roster->m.vaults.v] : NULL;
    if (!why)
        return PL_OK;
    return pl_hsm_explain(why, "the vault at %s has not confirmed the team's restrictions",
                          vault->endpoint);
}

/* ---- Through a pl_hsm ------------------------------------------------------------------------ */

struct pl_document_sources pl_hsm_sources(struct pl_hsm *hsm)
{
    const struct pl_anchor *anchor = hsm->anchor;
    const struct pl_roster *roster = pl_anchor_roster(anchor);
    return (struct pl_document_sources){.app = hsm->app,
                                        .folder = hsm->folder ? hsm->folder : hsm->app->list_folder,
                                        .vaults = roster ? &roster->m : NULL,
                                        .anchor = anchor,
                                        .deadline_ms = pl_round_ms(hsm, 0)};
}

static pl_err search_once(struct pl_wr *out, struct pl_annex_search *s, unsigned deadline_ms)
{
    pl_hsm_lock(s->hsm);
    s->from = pl_hsm_sources(s->hsm);
    s->from.deadline_ms = deadline_ms ? deadline_ms : s->from.deadline_ms;
    return pl_hsm_unlock(s->hsm, obtain_annex(out, s->from, pl_anchor_roster(s->from.anchor)));
}

pl_err pl_annex_await(struct pl_wr *out, struct pl_annex_search *s)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    const unsigned deadline_ms = s->from.deadline_ms;
    pl_err e;
    pl_attempts_begin(&attempts, deadline_ms);
    attempts.never_waits = s->never_waits;
    do
        e = search_once(out, s, deadline_ms);
    while (pl_try_again(&attempts, s->hsm, &e));
    return e;
}

pl_err pl_hsm_holds_within(struct pl_hold_set *out, struct pl_hsm *hsm, unsigned deadline_ms,
                           bool waits)
{
    struct pl_wr annex PL_CLEANUP(pl_wr_free) = {0};
    struct pl_annex_search s = {.hsm = hsm, .from.deadline_ms = deadline_ms, .never_waits = !waits};
    pl_hold_set_free(out);
    PL_TRY(pl_annex_await(&annex, &s));
    pl_hsm_lock(hsm);
    const pl_err e = open_with(out, s.from, pl_anchor_roster(s.from.anchor), pl_wr_span(&annex));
    return pl_hsm_unlock(hsm, e == PL_OK ? pl_hold_set_exchange(out, s.from) : e);
}

pl_err pl_hsm_holds(struct pl_hold_set *out, struct pl_hsm *hsm)
{
    return pl_hsm_holds_within(out, hsm, 0, true);
}

pl_err pl_hsm_spread_holds(struct pl_hsm *hsm)
{
    struct pl_hold_set set PL_CLEANUP(pl_hold_set_free) = {0};
    return pl_hsm_holds(&set, hsm);
}
