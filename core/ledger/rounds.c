#include "ledger/rounds.h"
#include "ledger/internal.h"

#include <string.h>

/* ---- questions ------------------------------------------------------------------------------ */

/* Returns NULL if the growth from that size has to be proved from the tiles. */
static const struct pl_frontier *find_frontier(const struct pl_rounds *r, uint64_t size)
{
    if (!r->spares_tiles || size == 0 || size >= r->head.size)
        return NULL;
    for (const struct pl_frontier *f = r->frontier; f < r->frontier + PL_ROUND_FRONTIERS; f++)
        if (f->size == size)
            return f;
    return NULL;
}

/* The growth from that size, once for all who ask in a round. A proof that the host's files spoil
 * never leaves. */
static pl_err prove(struct pl_rounds *r, uint64_t size)
{
    struct pl_head old = {.size = size};
    if (r->proved && r->proved_from == size)
        return PL_OK;
    r->proved = false;
    const struct pl_frontier *known = find_frontier(r, size);
    if (known) {
        PL_TRY(pl_prove_growth_from(r->c, &r->proof, &r->tiles, known, r->head.size));
        PL_TRY(pl_frontier_root(r->c, &old.root, known));
    } else {
        PL_TRY(pl_prove_growth(r->c, &r->proof, &r->tiles, size, r->head.size));
        if (size)
            PL_TRY(pl_tree_root(r->c, &old.root, &r->tiles, size));
    }
    PL_REQUIRE(pl_check_growth(r->c, &r->proof, &old, &r->head) == PL_OK, STORE_TREE);
    r->proved_from = size;
    r->proved = true;
    return PL_OK;
}

static pl_err ask_page(const struct pl_rounds *r, char out_path[static PL_WITNESS_PATH + 1])
{
    uint8_t id[PL_SHA256_BYTES];
    PL_TRY(pl_sha256_one(r->c, id, r->log->name));
    pl_witness_path(out_path, id);
    return PL_OK;
}

/* The checkpoint at the size that the witness is thought to have, as growth from that same size. */
static pl_err write_probe(struct pl_rounds *r, const struct pl_seat *s, struct pl_wr *body)
{
    static const struct pl_proof none;
    uint8_t text[3 * PL_NOTE_LINE_MAX];
    struct pl_wr note = pl_wr_fixed(text, sizeof(text));
    struct pl_head head = {.size = s->size};
    PL_TRY(prove(r, s->size)); /* the tiles must lead to the present checkpoint */
    PL_TRY(pl_tree_root(r->c, &head.root, &r->tiles, head.size));
    PL_TRY(r->sign(r->arg, &note, &head));
    pl_witness_write(body, s->size, &none, pl_wr_span(&note));
    return pl_wr_end(body);
}

pl_err pl_rounds_ask(struct pl_rounds *r, unsigned i, char out_path[static PL_WITNESS_PATH + 1],
                     struct pl_wr *body)
{
    static const char cosign[] = "/add-checkpoint";
    struct pl_seat *s = &r->seat[i];
    s->asks = s->err == PL_OK ? s->asks : 0;
    s->err = PL_OK;
    PL_REQUIRE(s->asks++ < PL_ROUND_ASKS, WITNESS_SIZE);
    s->asked = r->head.size;
    s->page |= s->external ? !s->read && !s->page_tried : !s->read || s->size > r->head.size;
    s->page_tried |= s->page;
    if (s->page)
        return ask_page(r, out_path);
    memcpy(out_path, cosign, sizeof(cosign));
    s->probing = !s->read;
    if (s->probing)
        return write_probe(r, s, body);
    PL_TRY(prove(r, s->size));
    pl_witness_write(body, s->size, &r->proof, r->note);
    return pl_wr_end(body);
}

/* ---- answers -------------------------------------------------------------------------------- */

/* The round's head, with what it answered as its lines. */
static pl_err read_lines(const struct pl_rounds *r, struct pl_note *out, struct pl_span lines)
{
    PL_TRY(pl_note_read(out, r->note));
    out->lines = lines;
    return PL_OK;
}

/* One for an earlier round says where it stands. */
static pl_err take_cosignature(struct pl_rounds *r, unsigned i, struct pl_span lines)
{
    struct pl_seat *s = &r->seat[i];
    struct pl_note note;
    s->size = s->asked;
    if (s->asked != r->head.size)
        return PL_OK;
    PL_TRY(read_lines(r, &note, lines));
    PL_TRY(pl_note_verify(&r->by[i], &note, s->key, 1));
    PL_REQUIRE(r->by[i].valid, NOTE_SIGNATURE);
    s->knows_no_more = true;
    return PL_OK;
}

pl_err pl_rounds_take_authentic(struct pl_rounds *r, unsigned i, struct pl_span line)
{
    struct pl_seat *s = &r->seat[i];
    const uint64_t time_s = pl_cosignature_time(line);
    PL_REQUIRE(time_s > 0 && time_s <= INT64_MAX, NOTE_FORM);
    s->size = s->asked;
    if (s->asked != r->head.size)
        return PL_OK;
    r->by[i] = (struct pl_signed){.valid = true, .time_s = time_s};
    s->knows_no_more = true;
    return PL_OK;
}

/* A vault that has just started says at least this much. It will cosign when it has heard the same
 * from others. */
static pl_err take_confirmation(struct pl_rounds *r, struct pl_seat *s, struct pl_span lines)
{
    struct pl_note note;
    PL_TRY(read_lines(r, &note, lines));
    s->knows_no_more |=
        s->asked == r->head.size && pl_witness_confirmed(r->c, s->key, &note) == PL_OK;
    return PL_FAIL(WITNESS_STARTS);
}

/* The head that it keeps: does this log have it? Only what the log signed counts, and only files
 * that lead to the present head: damaged ones are no other history. */
static pl_err take_page(struct pl_rounds *r, struct pl_seat *s, struct pl_span page)
{
    struct pl_checkpoint k;
    struct pl_note note;
    struct pl_signed own;
    PL_TRY(pl_note_read(&note, page));
    PL_TRY(pl_checkpoint_read(&k, note.text));
    PL_TRY(pl_note_verify(&own, &note, r->log, 1));
    PL_REQUIRE(own.valid && pl_span_eq(k.origin, r->log->name), NOTE_SIGNATURE);
    if (k.head.size <= r->head.size)
        PL_TRY(prove(r, k.head.size));
    pl_err e = pl_log_holds(r->c, &r->tiles, r->head.size, &k.head);
    if (pl_err_code(e) == PL_E_LOG_ROLLED_BACK || pl_err_code(e) == PL_E_LOG_FORKED) {
        s->conflict = true;
        r->conflict = e;
        r->seen = k.head.size;
    }
    PL_TRY(e);
    s->size = k.head.size;
    s->read = true;
    return PL_OK;
}

/* The page of an external witness is optional: any answer but a checkpoint means it has none. */
static pl_err take_optional_page(struct pl_rounds *r, struct pl_seat *s, int status,
                                 struct pl_span body)
{
    struct pl_note note;
    if (status == 200 && pl_note_read(&note, body) == PL_OK)
        PL_TRY(take_page(r, s, body));
    PL_REQUIRE(!s->disputes, WITNESS_DISPUTE);
    return PL_OK;
}

/* Its page is requested next, since that may hold signed evidence. */
static pl_err dispute(struct pl_rounds *r, struct pl_seat *s, uint64_t size)
{
    s->disputes = s->page = true;
    if (!r->seen) {
        r->conflict = size > r->head.size ? PL_FAIL(LOG_ROLLED_BACK) : PL_FAIL(LOG_FORKED);
        r->seen = size;
    }
    return PL_OK;
}

/* 409. An empty body, or the size that was sent, means another root at that size. */
static pl_err take_size(struct pl_rounds *r, struct pl_seat *s, struct pl_span body)
{
    uint64_t size = s->size;
    if (body.n)
        PL_TRY(pl_witness_size_read(&size, body));
    if (size == s->size || size > r->head.size)
        return dispute(r, s, size);
    s->size = size;
    return PL_OK;
}

static pl_err take_external(struct pl_rounds *r, unsigned i, int status, struct pl_span body)
{
    struct pl_seat *s = &r->seat[i];
    const bool page = s->page;
    s->page = false;
    if (page)
        return take_optional_page(r, s, status, body);
    s->disputes = false;
    switch (status) {
    case 200:
        if (!s->probing)
            return take_cosignature(r, i, body);
        s->read = true;
        s->asks = 0;
        return PL_OK;
    case 409:
        return take_size(r, s, body);
    case 422:
        return dispute(r, s, s->size);
    case 403:
        return PL_FAIL(WITNESS_FORBIDDEN);
    case 404:
        return PL_FAIL(WITNESS_ORIGIN);
    case 429:
    case 503:
        return PL_FAIL(WITNESS_BUSY);
    default:
        return PL_FAIL(WITNESS_ANSWER);
    }
}

static pl_err page_failure(int status)
{
    PL_REQUIRE(status != 409, WITNESS_SIZE);
    return status == 503 || status == 429 ? PL_FAIL(WITNESS_BUSY) : PL_FAIL(WITNESS_ANSWER);
}

pl_err pl_rounds_take(struct pl_rounds *r, unsigned i, int status, struct pl_span body)
{
    struct pl_seat *s = &r->seat[i];
    if (s->external)
        return take_external(r, i, status, body);
    const bool page = s->page;
    s->page = status == 422 && !page;
    if (page && (status == 404 || status == 405)) {     /* it keeps none, or tells nobody */
        s->size = s->size > r->head.size ? 0 : s->size; /* nobody signed that it knows more */
        s->read = true;
        return PL_OK;
    }
    if (status == 200)
        return page ? take_page(r, s, body) : take_cosignature(r, i, body);
    if (page)
        return page_failure(status);
    if (status == 409)
        return pl_witness_size_read(&s->size, body);
    if (status == 503 || status == 429)
        return take_confirmation(r, s, body);
    PL_REQUIRE(status != 404, WITNESS_ORIGIN);
    PL_REQUIRE(status == 422, WITNESS_ANSWER);
    return PL_OK;
}

void pl_rounds_give_up(struct pl_rounds *r, unsigned i, pl_err why)
{
    r->seat[i].err = why;
    r->seat[i].page &= !r->seat[i].external; /* a GET that fails must not block the POST */
}

/* An older copy has to find out before it shows anybody a head. Else it could win some witnesses
 * while the newest copy has the others, and neither would ever have a quorum. */
bool pl_rounds_open(const struct pl_rounds *r, unsigned i)
{
    unsigned read = 0;
    for (unsigned k = 0; k < r->quorum->n; k++)
        read += r->seat[k].read;
    return !r->seat[i].conflict && !r->by[i].valid && (!r->seat[i].read || read >= r->quorum->w);
}

/* ---- rounds --------------------------------------------------------------------------------- */

bool pl_rounds_due(const struct pl_rounds *r, int64_t now_ms)
{
    return !r->under_way || now_ms >= r->began_ms + PL_ROUND_MS;
}

void pl_rounds_begin(struct pl_rounds *r, const struct pl_head *head, struct pl_span note,
                     struct pl_tiles tiles, int64_t now_ms)
{
    r->shown_ms = head->size == r->head.size ? r->shown_ms : now_ms;
    r->head = *head;
    r->note = note;
    r->tiles = tiles;
    r->began_ms = now_ms;
    r->since_ms = r->under_way ? r->since_ms : now_ms;
    r->under_way = true;
    r->proved = r->spares_tiles = false;
    r->lines = 0;
    memset(r->by, 0, sizeof(r->by));
    for (unsigned i = 0; i < r->quorum->n; i++) {
        r->seat[i].asks = 0;
        r->seat[i].err = PL_OK;
        r->seat[i].conflict = false;
    }
}

void pl_rounds_remember(struct pl_rounds *r, const struct pl_frontier *f, bool spares_tiles)
{
    PL_ASSERT(f->size == r->head.size);
    r->frontier[r->remembered++ % PL_ROUND_FRONTIERS] = *f;
    r->spares_tiles = spares_tiles;
}

/* A floor that was proved stays one. The end is that of the newest round: a witness whose clock was
 * ahead once would else keep everybody out for ever. */
static void learn_time(struct pl_rounds *r, struct pl_interval t)
{
    r->time.earliest_s = t.earliest_s > r->time.earliest_s ? t.earliest_s : r->time.earliest_s;
    r->time.latest_s = t.latest_s > r->time.earliest_s ? t.latest_s : r->time.earliest_s;
}

bool pl_rounds_settle(struct pl_rounds *r)
{
    const struct pl_round of = {r->head.size, r->by};
    unsigned lines = 0, know = 0;
    for (unsigned i = 0; i < r->quorum->n; i++) {
        lines += r->by[i].valid;
        know += r->seat[i].knows_no_more;
    }
    r->know |= know >= r->quorum->w;
    if (lines == r->lines || !pl_round_complete(r->quorum, &of))
        return false;
    r->lines = lines;
    if (r->under_way) {
        learn_time(r, pl_round_time(r->quorum, &of, &of, 0));
        r->cosigned = r->head.size;
    }
    r->under_way = false;
    return true;
}

bool pl_rounds_lost(const struct pl_rounds *r)
{
    unsigned proved = 0;
    for (unsigned i = 0; i < r->quorum->n; i++)
        proved += r->seat[i].conflict;
    return proved > r->quorum->n - r->quorum->w;
}

bool pl_rounds_disputed(const struct pl_rounds *r)
{
    unsigned claimed = 0;
    for (unsigned i = 0; i < r->quorum->n; i++)
        claimed += r->seat[i].conflict || r->seat[i].disputes;
    return !r->cosigned && !pl_rounds_lost(r) && claimed > r->quorum->n - r->quorum->w &&
           claimed > r->quorum->f;
}

bool pl_rounds_spoiled(const struct pl_rounds *r)
{
    unsigned n = 0;
    for (unsigned i = 0; i < r->quorum->n; i++)
        n += pl_err_code(r->seat[i].err) == PL_E_STORE_TREE;
    return n > r->quorum->n - r->quorum->w;
}

bool pl_rounds_late(const struct pl_rounds *r, int64_t now_ms, int64_t most_ms)
{
    return r->under_way && now_ms > r->since_ms + most_ms;
}
