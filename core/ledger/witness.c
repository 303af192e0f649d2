#include "ledger/witness.h"
#include "ledger/internal.h"

/* ---- the witness ---------------------------------------------------------------------------- */

pl_err pl_witness_read(struct pl_witness_request *out, struct pl_span body)
{
    struct pl_span old;
    *out = (struct pl_witness_request){.old = 0};
    PL_REQUIRE(pl_skip_word(&body, "old ") && pl_until(&body, &old, '\n'), WITNESS_FORM);
    PL_REQUIRE(pl_undecimal(&out->old, old) == PL_OK, WITNESS_FORM);
    PL_REQUIRE(pl_proof_lines(&body, &out->proof), WITNESS_FORM);
    PL_TRY(pl_note_read(&out->note, body));
    return pl_checkpoint_read(&out->checkpoint, out->note.text);
}

void pl_witness_write(struct pl_wr *w, uint64_t old, const struct pl_proof *proof,
                      struct pl_span note)
{
    pl_wr_str(w, "old ");
    pl_wr_decimal(w, old);
    pl_wr_u8(w, '\n');
    pl_proof_write(w, proof);
    pl_wr_bytes(w, note);
}

static pl_err signed_by_log(const struct pl_witnessed *log, const struct pl_note *note)
{
    struct pl_signed by[PL_LOG_KEYS_MAX];
    PL_ASSERT(log->keys_n <= PL_LOG_KEYS_MAX);
    PL_TRY(pl_note_verify(by, note, log->keys, log->keys_n));
    for (size_t i = 0; i < log->keys_n; i++)
        if (by[i].valid)
            return PL_OK;
    return log->verified_line.n ? PL_OK : PL_FAIL(NOTE_SIGNATURE);
}

uint64_t pl_witness_stamp(uint64_t now_s, uint64_t last_s)
{
    return last_s > now_s && last_s - now_s <= PL_WITNESS_SKEW_S ? last_s : now_s;
}

pl_err pl_witness_judge(struct pl_crypto *c, struct pl_witnessed *next,
                        const struct pl_witnessed *log, const struct pl_witness_request *r,
                        uint64_t now_s)
{
    const struct pl_head *head = &r->checkpoint.head;
    *next = log ? *log : (struct pl_witnessed){.keys = NULL};
    PL_REQUIRE(log && pl_span_eq(log->origin, r->checkpoint.origin), WITNESS_ORIGIN);
    PL_TRY(signed_by_log(log, &r->note));
    PL_REQUIRE(r->old <= head->size, WITNESS_FORM);
    PL_REQUIRE(r->old == log->head.size, WITNESS_SIZE);
    PL_TRY(pl_check_growth(c, &r->proof, &log->head, head));
    PL_REQUIRE(now_s > 0 && now_s <= INT64_MAX, CLOCK);
    next->head = *head;
    next->time_s = pl_witness_stamp(now_s, log->time_s);
    return PL_OK;
}

pl_err pl_witness_sign(struct pl_signed *out, const struct pl_witnessed *kept,
                       const struct pl_note_key *key,
                       const uint8_t seed[static PL_ED25519_SEED_BYTES],
                       const struct pl_witness_request *r)
{
    const struct pl_checkpoint *k = &r->checkpoint;
    PL_ASSERT(key->kind == PL_NOTE_COSIGN);
    *out = (struct pl_signed){.valid = false};
    PL_REQUIRE(pl_span_eq(kept->origin, k->origin) && kept->time_s > 0 &&
                   kept->head.size == k->head.size && pl_hash_eq(&kept->head.root, &k->head.root),
               WITNESS_SIZE);
    return pl_note_sign(out, key, seed, r->note.text, kept->time_s);
}

void pl_witness_size_write(struct pl_wr *w, uint64_t size)
{
    pl_wr_decimal(w, size);
    pl_wr_u8(w, '\n');
}

pl_err pl_witness_size_read(uint64_t *out, struct pl_span body)
{
    struct pl_span line;
    *out = 0;
    PL_REQUIRE(pl_until(&body, &line, '\n') && body.n == 0, WITNESS_FORM);
    PL_REQUIRE(pl_undecimal(out, line) == PL_OK, WITNESS_FORM);
    return PL_OK;
}

const char *pl_witness_refuse(struct pl_wr *body, pl_err why, uint64_t size)
{
    const enum pl_code code = pl_err_code(why);
    if (code == PL_E_WITNESS_SIZE) {
        pl_witness_size_write(body, size);
        return "text/x.tlog.size";
    }
    pl_wr_str(body, pl_code_text(code)); /* clients read the status; this is for who looks */
    pl_wr_str(body, " [");
    pl_wr_str(body, pl_code_name(code));
    pl_wr_str(body, "]\n");
    return "text/plain; charset=utf-8";
}

/* ---- pages ---------------------------------------------------------------------------------- */

pl_err pl_witness_page(struct pl_wr *out, const struct pl_witnessed *kept,
                       const struct pl_note_key *key,
                       const uint8_t seed[static PL_ED25519_SEED_BYTES],
                       const struct pl_witness_request *r)
{
    struct pl_signed by[PL_LOG_KEYS_MAX], own;
    PL_TRY(pl_witness_sign(&own, kept, key, seed, r));
    PL_TRY(pl_note_verify(by, &r->note, kept->keys, kept->keys_n));
    pl_wr_bytes(out, r->note.text);
    pl_wr_u8(out, '\n');
    for (size_t i = 0; i < kept->keys_n; i++)
        if (by[i].valid)
            pl_note_put(out, &kept->keys[i], &by[i]);
    pl_wr_bytes(out, kept->verified_line);
    pl_note_put(out, key, &own);
    return pl_wr_end(out);
}

pl_err pl_witness_page_read(struct pl_witnessed *out, const struct pl_note_key *self,
                            struct pl_span page)
{
    struct pl_note note;
    struct pl_checkpoint k;
    struct pl_signed own;
    PL_REQUIRE(pl_note_read(&note, page) == PL_OK && pl_checkpoint_read(&k, note.text) == PL_OK &&
                   pl_note_verify(&own, &note, self, 1) == PL_OK && own.valid,
               WITNESS_STATE);
    *out = (struct pl_witnessed){.origin = k.origin, .head = k.head, .time_s = own.time_s};
    return PL_OK;
}

pl_err pl_witness_recall(struct pl_witnessed *log, const struct pl_note_key *self,
                         struct pl_span page)
{
    struct pl_witnessed kept;
    PL_TRY(pl_witness_page_read(&kept, self, page));
    PL_REQUIRE(pl_span_eq(kept.origin, log->origin), WITNESS_STATE);
    log->head = kept.head;
    log->time_s = kept.time_s;
    return PL_OK;
}

pl_err pl_witness_recall_sealed(struct pl_witnessed *log, struct pl_span page)
{
    struct pl_note note;
    struct pl_checkpoint k;
    const uint64_t time_s = pl_cosignature_time(pl_witness_answer(page));
    PL_REQUIRE(pl_note_read(&note, page) == PL_OK && pl_checkpoint_read(&k, note.text) == PL_OK &&
                   pl_span_eq(k.origin, log->origin) && time_s > 0,
               WITNESS_STATE);
    log->head = k.head;
    log->time_s = time_s;
    return PL_OK;
}

struct pl_span pl_witness_answer(struct pl_span page)
{
    size_t at = page.n ? page.n - 1 : 0;
    while (at > 0 && page.p[at - 1] != '\n')
        at--;
    return pl_span_sub(page, at, page.n - at);
}

void pl_witness_path(char out[static PL_WITNESS_PATH + 1], const uint8_t id[static 32])
{
    static const char page[] = "/checkpoint";
    out[0] = '/';
    pl_hex(out + 1, pl_span(id, PL_SHA256_BYTES));
    memcpy(out + 1 + 2 * PL_SHA256_BYTES, page, sizeof(page));
}

pl_err pl_witness_path_read(uint8_t out_id[static 32], struct pl_span path)
{
    char again[PL_WITNESS_PATH + 1];
    PL_REQUIRE(path.n == PL_WITNESS_PATH &&
                   pl_unhex(out_id, 32, pl_span_sub(path, 1, 2 * PL_SHA256_BYTES)) == PL_OK,
               NO_ROUTE);
    pl_witness_path(again, out_id);
    PL_REQUIRE(pl_span_is(path, again), NO_ROUTE);
    return PL_OK;
}

/* ---- a witness that starts ------------------------------------------------------------------ */

pl_err pl_witness_confirm(struct pl_crypto *c, struct pl_wr *out, const struct pl_note_key *key,
                          const uint8_t seed[static PL_ED25519_SEED_BYTES], struct pl_span text)
{
    struct pl_note_key plain;
    struct pl_signed s;
    PL_TRY(pl_note_key(c, &plain, PL_NOTE_SIGN, key->name, key->pub));
    PL_TRY(pl_note_sign(&s, &plain, seed, text, 0));
    pl_note_put(out, &plain, &s);
    return pl_wr_end(out);
}

pl_err pl_witness_confirmed(struct pl_crypto *c, const struct pl_note_key *key,
                            const struct pl_note *note)
{
    struct pl_note_key plain;
    struct pl_signed s;
    PL_TRY(pl_note_key(c, &plain, PL_NOTE_SIGN, key->name, key->pub));
    PL_TRY(pl_note_verify(&s, note, &plain, 1));
    PL_REQUIRE(s.valid, NOTE_SIGNATURE);
    return PL_OK;
}

/* ---- the log -------------------------------------------------------------------------------- */

pl_err pl_log_holds(struct pl_crypto *c, const struct pl_tiles *t, uint64_t size,
                    const struct pl_head *seen)
{
    struct pl_hash root;
    PL_REQUIRE(seen->size <= size, LOG_ROLLED_BACK);
    PL_TRY(pl_tree_root(c, &root, t, seen->size));
    PL_REQUIRE(pl_hash_eq(&root, &seen->root), LOG_FORKED);
    return PL_OK;
}

/* ---- how many ------------------------------------------------------------------------------- */

pl_err pl_quorum_check(const struct pl_quorum *q)
{
    PL_REQUIRE(q->n <= PL_WITNESSES_MAX && q->f <= q->n && q->w <= q->n, QUORUM);
    PL_REQUIRE(2 * q->w > q->n + q->f && q->w >= 2 * q->f + 1, QUORUM);
    return PL_OK;
}

void pl_quorum_say(struct pl_wr *w, const struct pl_quorum *q)
{
    pl_wr_decimal(w, q->n);
    pl_wr_str(w, " witnesses, ");
    pl_wr_decimal(w, q->w);
    pl_wr_str(w, " must cosign, ");
    pl_wr_decimal(w, q->f);
    pl_wr_str(w, " may lie, ");
    pl_wr_decimal(w, q->n - q->w);
    pl_wr_str(w, " may be down");
}

/* ---- what time it is ------------------------------------------------------------------------ */

bool pl_round_complete(const struct pl_quorum *q, const struct pl_round *r)
{
    unsigned have = 0;
    for (unsigned i = 0; i < q->n; i++)
        have += r->by[i].valid;
    return have >= q->w;
}

/* The stamp that has `skip` others before it, from the earliest or from the latest on. */
static int64_t stamp(const struct pl_quorum *q, const struct pl_round *r, unsigned skip,
                     bool latest)
{
    for (unsigned i = 0; i < q->n; i++) {
        unsigned before = 0, same = 0;
        uint64_t t = r->by[i].time_s;
        for (unsigned k = 0; k < q->n; k++) {
            uint64_t u = r->by[k].time_s;
            before += r->by[k].valid && (latest ? u > t : u < t);
            same += r->by[k].valid && u == t;
        }
        if (r->by[i].valid && before <= skip && skip < before + same)
            return (int64_t)t;
    }
    return 0;
}

struct pl_interval pl_round_time(const struct pl_quorum *q, const struct pl_round *before,
                                 const struct pl_round *after, uint64_t arrival)
{
    struct pl_interval t = PL_TIME_UNKNOWN;
    PL_ASSERT(pl_quorum_check(q) == PL_OK);
    if (before && pl_round_complete(q, before))
        t.earliest_s = stamp(q, before, q->f, false) - PL_WITNESS_SKEW_S;
    if (after && after->size > arrival && pl_round_complete(q, after))
        t.latest_s = stamp(q, after, q->f, true);
    if (t.latest_s < INT64_MAX - PL_WITNESS_SKEW_S)
        t.latest_s += PL_WITNESS_SKEW_S;
    return t;
}
