/* The checkpoints from which the survivors of a lost quorum go on (vault/team/survivor.h). */
#include "client/hsm/round.h"
#include "client/team/team.h"
#include "client/text.h"
#include "ledger/note.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LIST_BYTES = 32 * 1024, START_TRIES = 20, START_PAUSE_MS = 100 };

struct survivor {
    char origin[PL_ORIGIN_LEN + 1], path[48];
    struct pl_note_key log;
    struct pl_head cosigned; /* the largest that another survivor has; size 0: none */
    size_t witness;          /* that survivor */
    struct pl_parsed memory;
    struct pl_api_survivor_status status;
};

struct survey {
    struct pl_app *app;
    size_t n;
    struct pl_replica vault[PL_VAULTS_MAX];
    struct pl_claims claims[PL_VAULTS_MAX];
    struct pl_vault_self self[PL_VAULTS_MAX];
    struct survivor of[PL_VAULTS_MAX];
    struct pl_round round; /* the statuses borrow its answers */
};

static void survey_free(struct survey **s)
{
    for (size_t i = 0; *s && i < (*s)->n; i++)
        pl_parsed_free(&(*s)->of[i].memory);
    if (*s)
        pl_round_free(&(*s)->round);
    free(*s);
}

static pl_err take_status(struct survey *s, size_t i)
{
    const struct pl_hsm_result *answer = s->round.answer[i];
    const uint8_t *id = s->vault[i].place.vault_id;
    struct survivor *one = &s->of[i];
    PL_TRY(answer->error);
    PL_REQUIRE(memcmp(s->claims[i].pleiad.vault_id, id, PL_ID_BYTES) == 0, VAULT_OTHER);
    pl_parsed_free(&one->memory);
    PL_TRY(pl_parse(&one->memory, PL_API_survivor_status, &one->status, pl_result_span(answer)));
    pl_vault_origin(one->origin, id);
    return pl_note_key(s->app->crypto, &one->log, PL_NOTE_SIGN, pl_span_str(one->origin),
                       s->self[i].use[PL_USE_LOG].raw);
}

/* Asks each survivor for its status, with its root at the size that the others have cosigned. */
static pl_err ask_once(struct survey *s)
{
    struct pl_round_request each[PL_VAULTS_MAX];
    for (size_t i = 0; i < s->n; i++) {
        snprintf(s->of[i].path, sizeof(s->of[i].path), "/v1/team/survivor/%llu",
                 (unsigned long long)s->of[i].cosigned.size);
        each[i] = (struct pl_round_request){.path = s->of[i].path};
    }
    pl_round_free(&s->round);
    s->round = (struct pl_round){.replica = s->vault,
                                 .vaults = pl_first_vaults(s->n),
                                 .method = "GET",
                                 .each = each,
                                 .deadline_ms = PL_RECOVER_MS,
                                 .as = PL_AS_INSPECTOR,
                                 .need = s->n,
                                 .claims = s->claims,
                                 .self = s->self};
    const pl_err e = pl_round_run_as(&s->round, s->app, NULL);
    s->round.each = NULL;
    PL_TRY(e);
    for (size_t i = 0; i < s->n; i++)
        PL_TRY(pl_hsm_explain(take_status(s, i), "%s", s->vault[i].place.endpoint));
    return PL_OK;
}

/* A vault that has only just started has no checkpoint yet. */
static pl_err ask(struct survey *s)
{
    pl_err e = ask_once(s);
    for (unsigned i = 0; i < START_TRIES && pl_err_code(e) == PL_E_LOG_HEAD; i++) {
        (void)poll(NULL, 0, START_PAUSE_MS);
        pl_hsm_enter();
        e = ask_once(s);
    }
    return e;
}

/* Only the log's own signature counts, so a faulty witness cannot accuse another survivor. */
static void take_page(struct survey *s, size_t witness, struct pl_span page)
{
    struct pl_checkpoint checkpoint;
    struct pl_signed signature;
    struct pl_note note;
    if (pl_note_read(&note, page) != PL_OK || pl_checkpoint_read(&checkpoint, note.text) != PL_OK)
        return;
    for (struct survivor *one = s->of; one < s->of + s->n; one++)
        if (pl_span_eq(checkpoint.origin, one->log.name) &&
            checkpoint.head.size > one->cosigned.size &&
            pl_note_verify(&signature, &note, &one->log, 1) == PL_OK && signature.valid) {
            one->cosigned = checkpoint.head;
            one->witness = witness;
        }
}

static pl_err check_current(const struct survey *s, size_t i)
{
    const struct survivor *one = &s->of[i];
    if (one->cosigned.size == 0 ||
        (one->status.has_earlier_root &&
         memcmp(one->status.earlier_root, one->cosigned.root.v, PL_SHA256_BYTES) == 0))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CONFIG_SURVIVOR), "%s lacks entries that %s has cosigned",
                          s->vault[i].place.endpoint, s->vault[one->witness].place.endpoint);
}

static void put_survivor(struct pl_jw *j, const struct survivor *one)
{
    char key[PL_ORIGIN_LEN + 64];
    struct pl_wr w = pl_wr_fixed(key, sizeof(key) - 1);
    pl_note_key_write(&w, &one->log);
    pl_jw_open(j, '{');
    pl_jw_put_str(j, "log", pl_wr_span(&w));
    pl_jw_put_hex(j, "root", PL_ARR(one->status.root));
    pl_jw_put_u64(j, "size", one->status.size);
    pl_jw_close(j, '}');
}

static pl_err survey(struct survey *s)
{
    PL_TRY(ask(s));
    for (size_t i = 0; i < s->n; i++)
        for (size_t k = 0; k < s->of[i].status.cosigned.n; k++)
            take_page(s, i, s->of[i].status.cosigned.v[k]);
    PL_TRY(ask(s));
    for (size_t i = 0; i < s->n; i++)
        PL_TRY(check_current(s, i));
    return PL_OK;
}

pl_err pl_team_survivors(struct pl_app *app, const struct pl_place *vault, size_t n,
                         char **out_json)
{
    struct survey *s PL_CLEANUP(survey_free) = calloc(1, sizeof(*s));
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(LIST_BYTES);
    struct pl_jw j = pl_jw(&text);
    *out_json = NULL;
    pl_hsm_enter();
    PL_REQUIRE(s, NO_MEMORY);
    PL_REQUIRE(n <= PL_VAULTS_MAX, CALL_ARGUMENT);
    s->app = app;
    for (; s->n < n; s->n++)
        s->vault[s->n].place = vault[s->n];
    PL_TRY(n ? survey(s) : PL_OK);
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < n; i++)
        put_survivor(&j, &s->of[i]);
    pl_jw_close(&j, ']');
    PL_TRY(pl_wr_end(&text));
    *out_json = pl_text_copy(pl_wr_span(&text));
    PL_REQUIRE(*out_json, NO_MEMORY);
    return PL_OK;
}
