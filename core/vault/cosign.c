#include "vault/cosign.h"

pl_err pl_cosign_read(struct pl_cosign *x, struct pl_crypto *c, const struct pl_config *config,
                      const struct pl_note_key *self, struct pl_span body)
{
    x->log = (struct pl_witnessed){.keys = NULL};
    x->before = pl_wr_fixed(x->mem[0], sizeof(x->mem[0]));
    x->after = pl_wr_fixed(x->mem[1], sizeof(x->mem[1]));
    PL_TRY(pl_witness_read(&x->r, body));
    const struct pl_span origin = x->r.checkpoint.origin;
    const struct pl_note_key *log = config ? pl_config_log(config, origin) : NULL;
    PL_REQUIRE(log && !pl_span_eq(origin, self->name), WITNESS_ORIGIN);
    x->log = (struct pl_witnessed){.origin = log->name, .keys = log, .keys_n = 1};
    return pl_sha256_one(c, x->id, origin);
}

static pl_err answer(struct pl_wr *out, const struct pl_wr *page)
{
    pl_wr_bytes(out, pl_witness_answer(pl_wr_span(page)));
    return pl_wr_end(out);
}

/* Verifies the log's signature once, for both the judgement and the page. */
static pl_err verify_log(struct pl_cosign *x)
{
    struct pl_wr line = pl_wr_fixed(x->line, sizeof(x->line));
    struct pl_signed by;
    if (x->log.verified_line.n)
        return PL_OK;
    PL_TRY(pl_note_verify(&by, &x->r.note, x->log.keys, 1));
    PL_REQUIRE(by.valid, NOTE_SIGNATURE);
    pl_note_put(&line, x->log.keys, &by);
    x->log.keys_n = 0;
    x->log.verified_line = pl_wr_span(&line);
    return pl_wr_end(&line);
}

/* Takes the request's only signature line for the log's, without verifying it. */
static pl_err trust_log(struct pl_cosign *x)
{
    const struct pl_span lines = x->r.note.lines;
    PL_REQUIRE(lines.n <= PL_NOTE_LINE_MAX && pl_witness_answer(lines).n == lines.n, NOTE_FORM);
    x->log.keys_n = 0;
    x->log.verified_line = lines;
    return PL_OK;
}

static void put_deferred_line(struct pl_wr *w, const struct pl_note_key *self, uint64_t time_s)
{
    pl_note_put(w, self, &(struct pl_signed){.valid = true, .time_s = time_s});
}

static pl_err write_deferred_page(struct pl_cosign *x, const struct pl_cosigner *by,
                                  uint64_t time_s)
{
    pl_wr_bytes(&x->after, x->r.note.text);
    pl_wr_u8(&x->after, '\n');
    pl_wr_bytes(&x->after, x->log.verified_line);
    put_deferred_line(&x->after, by->key, time_s);
    return pl_wr_end(&x->after);
}

bool pl_cosign_is_deferred(struct pl_span page, const struct pl_note_key *self)
{
    uint8_t bytes[PL_NOTE_LINE_MAX];
    struct pl_wr deferred = pl_wr_fixed(bytes, sizeof(bytes));
    const struct pl_span own = pl_witness_answer(page);
    put_deferred_line(&deferred, self, pl_cosignature_time(own));
    return pl_span_eq(own, pl_wr_span(&deferred));
}

/* Replaces the last line of a deferred page by the cosignature, which has the same length. */
static pl_err sign_page(struct pl_wr *page, const struct pl_note_key *log,
                        const struct pl_cosigner *by)
{
    const struct pl_span own = pl_witness_answer(pl_wr_span(page));
    struct pl_signed signature;
    struct pl_note note;
    PL_TRY(pl_note_read(&note, pl_wr_span(page)));
    PL_TRY(pl_note_verify(&signature, &note, log, 1));
    PL_REQUIRE(signature.valid, NOTE_SIGNATURE);
    PL_TRY(pl_note_sign(&signature, by->key, by->seed, note.text, pl_cosignature_time(own)));
    page->n -= own.n;
    pl_note_put(page, by->key, &signature);
    return pl_wr_end(page);
}

pl_err pl_cosign_complete(struct pl_wr *page, const struct pl_config *config,
                          const struct pl_cosigner *by)
{
    struct pl_checkpoint checkpoint;
    struct pl_note note;
    if (!pl_cosign_is_deferred(pl_wr_span(page), by->key))
        return PL_OK;
    PL_TRY(pl_note_read(&note, pl_wr_span(page)));
    PL_TRY(pl_checkpoint_read(&checkpoint, note.text));
    const struct pl_note_key *log = config ? pl_config_log(config, checkpoint.origin) : NULL;
    const pl_err e = log ? sign_page(page, log, by) : PL_FAIL(NOTE_SIGNATURE);
    if (pl_err_code(e) != PL_E_NOTE_SIGNATURE)
        return e;
    page->n -= pl_witness_answer(pl_wr_span(page)).n;
    return PL_OK;
}

pl_err pl_cosign_judge(struct pl_cosign *x, struct pl_crypto *c, const struct pl_cosigner *by,
                       struct pl_wr *out)
{
    const struct pl_head *kept = &x->log.head, *head = &x->r.checkpoint.head;
    const bool defers = by->defers && by->knows; /* a confirmation is signed at once */
    struct pl_witnessed next;
    if (x->before.n)
        PL_TRY(pl_witness_recall_sealed(&x->log, pl_wr_span(&x->before)));
    PL_TRY(defers ? trust_log(x) : verify_log(x));
    PL_TRY(pl_witness_judge(c, &next, &x->log, &x->r, (uint64_t)by->now_s));
    if (x->before.n && kept->size == head->size) {
        if (!defers && pl_cosign_is_deferred(pl_wr_span(&x->before), by->key))
            PL_TRY(sign_page(&x->before, x->log.keys, by));
        return answer(out, &x->before);
    }
    if (!by->knows) {
        PL_TRY(pl_witness_confirm(c, out, by->key, by->seed, x->r.note.text));
        return PL_FAIL(WITNESS_STARTS);
    }
    PL_TRY(defers ? write_deferred_page(x, by, next.time_s)
                  : pl_witness_page(&x->after, &next, by->key, by->seed, &x->r));
    return answer(out, &x->after);
}
