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

pl_err pl_cosign_judge(struct pl_cosign *x, struct pl_crypto *c, const struct pl_cosigner *by,
                       struct pl_wr *out)
{
    const struct pl_head *kept = &x->log.head, *head = &x->r.checkpoint.head;
    struct pl_witnessed next;
    if (x->before.n)
        PL_TRY(pl_witness_recall_sealed(&x->log, pl_wr_span(&x->before)));
    PL_TRY(verify_log(x));
    PL_TRY(pl_witness_judge(c, &next, &x->log, &x->r, (uint64_t)by->now_s));
    if (x->before.n && kept->size == head->size)
        return answer(out, &x->before);
    if (!by->knows) {
        PL_TRY(pl_witness_confirm(c, out, by->key, by->seed, x->r.note.text));
        return PL_FAIL(WITNESS_STARTS);
    }
    PL_TRY(pl_witness_page(&x->after, &next, by->key, by->seed, &x->r));
    return answer(out, &x->after);
}
