/* Witnesses, quorums, time, receipts: the rules, and those who would have them bent. */
#include "test.h"
#include "grown_tree.h"
#include "ledger/receipt.h"
#include "ledger/rounds.h"
#include "vault/cosign.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SIZE = 300 };
#define ORIGIN "example.com/log"

static struct pl_crypto *c;
static struct grown_tree g, other; /* another history of the same log */
static const uint8_t log_seed[32] = {1}, seed[32] = {2};
static struct pl_note_key log_key, witness_key;

static struct pl_note_key key_of(enum pl_note_kind kind, const char *name, const uint8_t *from)
{
    uint8_t pub[32];
    struct pl_note_key key;
    if (pl_ed25519_public(pub, from) != PL_OK ||
        pl_note_key(c, &key, kind, pl_span_str(name), pub) != PL_OK)
        abort();
    return key;
}

static bool begin(void)
{
    if (c)
        return true;
    if (!CHECK_OK(pl_crypto_new(&c)))
        return false;
    log_key = key_of(PL_NOTE_SIGN, ORIGIN, log_seed);
    witness_key = key_of(PL_NOTE_COSIGN, "w.example/1", seed);
    return CHECK(grown_tree(&g, c, "", SIZE) && grown_tree(&other, c, "other", SIZE));
}

/* The signed head of a tree of so many leaves. */
static void put_head(struct pl_wr *w, const struct grown_tree *t, uint64_t size)
{
    struct pl_checkpoint k = {PL_LIT(ORIGIN), grown_tree_head(t, size)};
    struct pl_signed s;
    size_t from = w->n;
    pl_checkpoint_write(w, &k);
    struct pl_span text = pl_span_sub(pl_wr_span(w), from, w->n - from);
    if (pl_note_sign(&s, &log_key, log_seed, text, 0) != PL_OK)
        abort();
    pl_wr_u8(w, '\n');
    pl_note_put(w, &log_key, &s);
}

/* A request to cosign t at `size`, with the proof that it grew from `old` leaves of its own. */
static struct pl_span ask(struct pl_wr *w, const struct grown_tree *t, uint64_t old, uint64_t size)
{
    struct pl_proof p = {.n = 0};
    uint8_t mem[1024];
    struct pl_wr note = pl_wr_fixed(mem, sizeof(mem));
    if (old <= size && pl_prove_growth(c, &p, &t->tiles, old, size) != PL_OK)
        abort();
    put_head(&note, t, size);
    w->n = 0;
    pl_witness_write(w, old, &p, pl_wr_span(&note));
    return pl_wr_span(w);
}

/* ---- the witness ---- */

struct world {
    struct pl_witnessed log;
    uint8_t mem[8192];
    struct pl_wr w;
};

static void know(struct world *w)
{
    w->log = (struct pl_witnessed){.origin = PL_LIT(ORIGIN), .keys = &log_key, .keys_n = 1};
    w->w = pl_wr_fixed(w->mem, sizeof(w->mem));
}

/* All that a witness does with a request, in the order in which it must. */
static pl_err serve(struct world *w, struct pl_signed *out, struct pl_span body, uint64_t now_s)
{
    struct pl_witness_request r;
    struct pl_witnessed next;
    *out = (struct pl_signed){.valid = false};
    PL_TRY(pl_witness_read(&r, body));
    PL_TRY(pl_witness_judge(c, &next, &w->log, &r, now_s));
    w->log = next; /* durable, before the answer */
    return pl_witness_sign(out, &w->log, &witness_key, seed, &r);
}

TEST(a_log_grows_under_its_witness)
{
    struct world w;
    struct pl_signed s;
    NEED(begin());
    know(&w);
    static const uint64_t sizes[] = {0, 0, 1, 5, 5, 256, 300};
    uint64_t old = 0;
    for (size_t i = 0; i < sizeof(sizes) / sizeof(*sizes); i++) {
        NEED(CHECK_OK(serve(&w, &s, ask(&w.w, &g, old, sizes[i]), 1000 + i)));
        CHECK(s.valid && s.time_s == 1000 + i && w.log.head.size == sizes[i]);
        old = sizes[i];
    }
}

/* It may be an older copy, which forgot what it cosigned. */
TEST(a_vault_that_knows_too_little_gives_no_cosignature)
{
    struct world w;
    struct pl_cosign x = {.after = pl_wr_fixed(x.mem[1], sizeof(x.mem[1]))};
    struct pl_cosigner by = {.key = &witness_key, .seed = seed, .now_s = 1000};
    struct pl_wr answer = pl_wr_heap(1024);
    NEED(begin());
    know(&w);
    x.log = w.log;
    NEED(CHECK_OK(pl_witness_read(&x.r, ask(&w.w, &g, 0, 5))));
    CHECK_ERR(pl_cosign_judge(&x, c, &by, &answer), WITNESS_STARTS);
    CHECK(x.after.n == 0);
    by.knows = true;
    CHECK_OK(pl_cosign_judge(&x, c, &by, &answer));
    CHECK(x.after.n > 0);
    pl_wr_free(&answer);
}

/* C2SP tlog-witness: also for the head that it has. */
TEST(a_vault_answers_the_same_head_again_only_to_who_asks_rightly)
{
    struct world w;
    struct pl_cosign x = {.after = pl_wr_fixed(x.mem[1], sizeof(x.mem[1]))};
    const struct pl_cosigner by = {.key = &witness_key, .seed = seed, .knows = true, .now_s = 1000};
    struct pl_wr answer = pl_wr_heap(1024), again = pl_wr_heap(1024);
    NEED(begin());
    know(&w);
    x.log = w.log;
    NEED(CHECK_OK(pl_witness_read(&x.r, ask(&w.w, &g, 0, 5))));
    CHECK_OK(pl_cosign_judge(&x, c, &by, &answer));
    x.before = x.after;
    memcpy(x.mem[0], x.mem[1], sizeof(x.mem[0]));
    x.before.p = x.mem[0];
    x.after.n = 0;
    static const uint64_t old[] = {0, 5};
    for (unsigned i = 0; i < 2; i++) {
        x.log = w.log;
        w.w.n = 0;
        NEED(CHECK_OK(pl_witness_read(&x.r, ask(&w.w, &g, old[i], 5))));
        pl_err e = pl_cosign_judge(&x, c, &by, &again);
        CHECK(pl_err_code(e) == (i ? PL_E_OK : PL_E_WITNESS_SIZE) && x.after.n == 0);
    }
    CHECK_BYTES(pl_wr_span(&answer), pl_wr_span(&again));
    pl_wr_free(&answer), pl_wr_free(&again);
}

/* One request to a vault that keeps the page `before`. The answer replaces the contents of `out`. */
static pl_err judge(struct pl_cosign *x, const struct pl_cosigner *by, struct pl_span before,
                    struct pl_span request, struct pl_wr *out)
{
    x->log = (struct pl_witnessed){.origin = PL_LIT(ORIGIN), .keys = &log_key, .keys_n = 1};
    x->before = pl_wr_fixed(x->mem[0], sizeof(x->mem[0]));
    x->after = pl_wr_fixed(x->mem[1], sizeof(x->mem[1]));
    pl_wr_bytes(&x->before, before);
    out->n = 0;
    PL_TRY(pl_witness_read(&x->r, request));
    return pl_cosign_judge(x, c, by, out);
}

TEST(a_deferred_page_becomes_the_page_that_a_signed_request_gets)
{
    static struct pl_config config = {.gone = 1};
    struct pl_cosigner by = {.key = &witness_key, .seed = seed, .knows = true, .now_s = 1000};
    struct pl_wr answer PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
    struct pl_cosign eager, deferred, x;
    struct world w;
    NEED(begin());
    know(&w);
    config.retired[0] = log_key;
    NEED(CHECK_OK(judge(&eager, &by, PL_LIT(""), ask(&w.w, &g, 0, 5), &answer)));
    by.defers = true;
    NEED(CHECK_OK(judge(&deferred, &by, PL_LIT(""), ask(&w.w, &g, 0, 5), &answer)));
    const struct pl_span page = pl_wr_span(&deferred.after), wanted = pl_wr_span(&eager.after);
    CHECK(pl_cosign_is_deferred(page, &witness_key) && !pl_cosign_is_deferred(wanted, &witness_key));
    CHECK_ERR(judge(&x, &by, page, ask(&w.w, &other, 5, 9), &answer), TREE_PROOF);
    CHECK_ERR(judge(&x, &by, page, ask(&w.w, &g, 0, 3), &answer), WITNESS_SIZE);
    by.defers = false;
    by.now_s = 2000;
    CHECK_OK(judge(&x, &by, page, ask(&w.w, &g, 5, 5), &answer));
    CHECK_BYTES(pl_wr_span(&answer), pl_witness_answer(wanted));
    CHECK_OK(pl_cosign_complete(&deferred.after, &config, &by));
    CHECK_BYTES(pl_wr_span(&deferred.after), wanted);
}

TEST(a_deferred_page_is_not_cosigned_without_a_valid_signature_of_a_listed_log)
{
    static struct pl_config config = {.gone = 1};
    struct pl_cosigner by = {.key = &witness_key, .seed = seed, .now_s = 1000, .defers = true};
    struct pl_wr answer PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
    struct pl_witnessed kept;
    struct pl_cosign x;
    struct world w;
    NEED(begin());
    know(&w);
    config.retired[0] = log_key;
    for (unsigned forged = 0; forged < 2; forged++) {
        const struct pl_span request = ask(&w.w, &g, 0, 5);
        uint8_t *digit = w.mem + request.n - 20;
        if (forged)
            *digit = *digit == 'A' ? 'B' : 'A';
        by.knows = false;
        CHECK(pl_err_code(judge(&x, &by, PL_LIT(""), request, &answer)) ==
              (forged ? PL_E_NOTE_SIGNATURE : PL_E_WITNESS_STARTS));
        by.knows = true;
        NEED(CHECK_OK(judge(&x, &by, PL_LIT(""), request, &answer)));
        CHECK_OK(pl_cosign_complete(&x.after, forged ? &config : NULL, &by));
        CHECK_ERR(pl_witness_page_read(&kept, &witness_key, pl_wr_span(&x.after)), WITNESS_STATE);
        CHECK_BYTES(pl_witness_answer(pl_wr_span(&x.after)), pl_witness_answer(request));
    }
    put_head(&answer, &g, 5);
    pl_wr_bytes(&w.w, pl_witness_answer(pl_wr_span(&answer)));
    CHECK_ERR(judge(&x, &by, PL_LIT(""), pl_wr_span(&w.w), &answer), NOTE_FORM); /* two lines */
}

TEST(a_checkpoint_without_a_line_of_its_log_is_not_cosigned)
{
    static struct pl_config config = {.gone = 1};
    struct pl_cosigner by = {.key = &witness_key, .seed = seed, .knows = true, .now_s = 1000};
    struct pl_wr answer PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
    struct pl_cosign x;
    struct world w;
    NEED(begin());
    know(&w);
    config.retired[0] = log_key;
    const struct pl_span request = ask(&w.w, &g, 0, 5), line = pl_witness_answer(request);
    w.mem[request.n - line.n + strlen("\u2014 ")] = 'X'; /* the signer's name */
    CHECK_ERR(judge(&x, &by, PL_LIT(""), request, &answer), NOTE_SIGNATURE);
    by.defers = true;
    NEED(CHECK_OK(judge(&x, &by, PL_LIT(""), request, &answer)));
    CHECK_OK(pl_cosign_complete(&x.after, &config, &by));
    CHECK_BYTES(pl_witness_answer(pl_wr_span(&x.after)), line);
}

TEST(a_page_is_what_was_answered)
{
    struct world w;
    struct pl_witness_request r;
    struct pl_witnessed next, kept;
    uint8_t mem[2048], id[32], again[32];
    char path[PL_WITNESS_PATH + 1];
    struct pl_wr page = pl_wr_fixed(mem, sizeof(mem));
    struct pl_note note;
    struct pl_signed s;
    NEED(begin());
    know(&w);
    NEED(CHECK_OK(pl_witness_read(&r, ask(&w.w, &g, 0, 200))));
    NEED(CHECK_OK(pl_witness_judge(c, &next, &w.log, &r, 1000)));
    CHECK_ERR(pl_witness_page(&page, &w.log, &witness_key, seed, &r), WITNESS_SIZE); /* not kept */
    page.n = 0;
    NEED(CHECK_OK(pl_witness_page(&page, &next, &witness_key, seed, &r)));
    CHECK_OK(pl_note_read(&note, pl_wr_span(&page)));
    note.lines = pl_witness_answer(pl_wr_span(&page));
    CHECK_OK(pl_note_verify(&s, &note, &witness_key, 1));
    CHECK(s.valid && s.time_s == 1000);
    CHECK_OK(pl_witness_recall(&w.log, &witness_key, pl_wr_span(&page)));
    CHECK(w.log.head.size == 200 && w.log.time_s == 1000);
    const struct pl_note_key stranger = key_of(PL_NOTE_COSIGN, "w.example/1", log_seed);
    CHECK_ERR(pl_witness_page_read(&kept, &stranger, pl_wr_span(&page)), WITNESS_STATE);
    w.log.origin = PL_LIT("example.com/other");
    CHECK_ERR(pl_witness_recall(&w.log, &witness_key, pl_wr_span(&page)), WITNESS_STATE);
    CHECK_ERR(pl_witness_recall(&w.log, &witness_key, pl_span(NULL, 0)), WITNESS_STATE);
    CHECK(pl_witness_answer(pl_span(NULL, 0)).n == 0);
    CHECK_OK(pl_sha256_one(c, id, PL_LIT(ORIGIN)));
    pl_witness_path(path, id);
    CHECK_OK(pl_witness_path_read(again, pl_span_str(path)));
    CHECK_BYTES(PL_ARR(again), PL_ARR(id));
    path[1] = 'G';
    CHECK_ERR(pl_witness_path_read(again, pl_span_str(path)), NO_ROUTE);
}

TEST(a_confirmation_is_no_cosignature)
{
    uint8_t mem[1024], out[1024];
    struct pl_wr head = pl_wr_fixed(mem, sizeof(mem)), lines = pl_wr_fixed(out, sizeof(out));
    struct pl_note note;
    struct pl_signed s;
    NEED(begin());
    put_head(&head, &g, 200);
    NEED(CHECK_OK(pl_note_read(&note, pl_wr_span(&head))));
    CHECK_ERR(pl_witness_confirmed(c, &witness_key, &note), NOTE_SIGNATURE);
    NEED(CHECK_OK(pl_witness_confirm(c, &lines, &witness_key, seed, note.text)));
    note.lines = pl_wr_span(&lines);
    CHECK_OK(pl_witness_confirmed(c, &witness_key, &note));
    CHECK(pl_note_verify(&s, &note, &witness_key, 1) == PL_OK && !s.valid);
    struct pl_wr other_head = pl_wr_fixed(mem, sizeof(mem));
    put_head(&other_head, &other, 200);
    struct pl_note forked;
    NEED(CHECK_OK(pl_note_read(&forked, pl_wr_span(&other_head))));
    forked.lines = note.lines;
    CHECK_ERR(pl_witness_confirmed(c, &witness_key, &forked), NOTE_SIGNATURE);
}

TEST(it_cosigns_no_smaller_and_no_other_head)
{
    struct world w;
    struct pl_signed s;
    NEED(begin());
    know(&w);
    NEED(CHECK_OK(serve(&w, &s, ask(&w.w, &g, 0, 200), 1000)));
    const struct pl_witnessed kept = w.log;
    CHECK_ERR(serve(&w, &s, ask(&w.w, &g, 0, 100), 1001), WITNESS_SIZE); /* rolled back */
    CHECK(!s.valid);
    CHECK_ERR(serve(&w, &s, ask(&w.w, &g, 0, 300), 1001),
              WITNESS_SIZE); /* as if it had forgotten */
    CHECK_ERR(serve(&w, &s, ask(&w.w, &g, 200, 100), 1001), WITNESS_FORM);
    CHECK_ERR(serve(&w, &s, ask(&w.w, &other, 200, 200), 1001), TREE_PROOF); /* forked */
    CHECK_ERR(serve(&w, &s, ask(&w.w, &other, 200, 300), 1001), TREE_PROOF);
    CHECK(!s.valid && memcmp(&kept, &w.log, sizeof(kept)) == 0);
    CHECK_OK(serve(&w, &s, ask(&w.w, &g, 200, 300), 1001));
}

TEST(statuses_are_those_of_the_specification)
{
    CHECK(pl_code_http(PL_E_WITNESS_FORM) == 400 && pl_code_http(PL_E_NOTE_FORM) == 400);
    CHECK(pl_code_http(PL_E_NOTE_SIGNATURE) == 403 && pl_code_http(PL_E_WITNESS_ORIGIN) == 404);
    CHECK(pl_code_http(PL_E_WITNESS_SIZE) == 409 && pl_code_http(PL_E_TREE_PROOF) == 422);
}

/* It stores what it judged before it signs; what it has not stored it cannot sign. */
TEST(it_signs_only_what_it_keeps)
{
    struct world w;
    struct pl_signed s;
    struct pl_witness_request r;
    struct pl_witnessed next;
    NEED(begin());
    know(&w);
    NEED(CHECK_OK(pl_witness_read(&r, ask(&w.w, &g, 0, 5))));
    CHECK_OK(pl_witness_judge(c, &next, &w.log, &r, 1000));
    CHECK_ERR(pl_witness_sign(&s, &w.log, &witness_key, seed, &r), WITNESS_SIZE);
    CHECK(!s.valid);
    next.head.size = 6; /* another request came between */
    CHECK_ERR(pl_witness_sign(&s, &next, &witness_key, seed, &r), WITNESS_SIZE);
    next.head.size = 5;
    next.head.root.v[0] ^= 1;
    CHECK_ERR(pl_witness_sign(&s, &next, &witness_key, seed, &r), WITNESS_SIZE);
    next.head.root.v[0] ^= 1;
    CHECK_OK(pl_witness_sign(&s, &next, &witness_key, seed, &r));
}

TEST(who_may_ask)
{
    struct world w;
    struct pl_signed s;
    struct pl_witness_request r;
    struct pl_witnessed next;
    NEED(begin());
    know(&w);
    struct pl_span body = ask(&w.w, &g, 0, 5);
    NEED(CHECK_OK(pl_witness_read(&r, body)));
    CHECK_ERR(pl_witness_judge(c, &next, NULL, &r, 1000), WITNESS_ORIGIN);
    w.log.origin = PL_LIT("example.com/other");
    CHECK_ERR(serve(&w, &s, body, 1000), WITNESS_ORIGIN);
    w.log.origin = PL_LIT(ORIGIN);
    struct pl_note_key stranger = key_of(PL_NOTE_SIGN, ORIGIN, seed);
    w.log.keys = &stranger;
    CHECK_ERR(serve(&w, &s, body, 1000), NOTE_SIGNATURE);
    w.log.keys = &log_key;
    w.w.p[w.w.n - 5] ^= 1; /* in the signature */
    pl_err e = serve(&w, &s, body, 1000);
    CHECK(pl_err_code(e) == PL_E_NOTE_SIGNATURE || pl_err_code(e) == PL_E_NOTE_FORM);
    CHECK(w.log.time_s == 0);
}

TEST(its_time_goes_back_only_where_it_was_wrong)
{
    struct world w;
    struct pl_signed s;
    NEED(begin());
    know(&w);
    CHECK_ERR(serve(&w, &s, ask(&w.w, &g, 0, 5), 0), CLOCK);
    CHECK_OK(serve(&w, &s, ask(&w.w, &g, 0, 5), 2000));
    CHECK_OK(serve(&w, &s, ask(&w.w, &g, 5, 6), 2000 - PL_WITNESS_SKEW_S));
    CHECK(s.time_s == 2000);
    CHECK_OK(serve(&w, &s, ask(&w.w, &g, 6, 7), 1000));
    CHECK(s.time_s == 1000);
}

TEST(requests_that_are_none)
{
    static const char *const bad[] = {"",           "old",       "old \n\n",
                                      "old 01\n\n", "old 1\n",   "old 1\nAAAA\n\n",
                                      "old 1 \n\n", "new 1\n\n", "old 1\n\r\n"};
    struct pl_witness_request r;
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 16);
    uint8_t mem[1024];
    struct pl_wr note = pl_wr_fixed(mem, sizeof(mem));
    struct pl_proof p = {.n = PL_PROOF_MAX};
    uint64_t size;
    NEED(begin());
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        CHECK_ERR(pl_witness_read(&r, pl_span_str(bad[i])), WITNESS_FORM);
    put_head(&note, &g, 5);
    pl_witness_write(&w, 7, &p, pl_wr_span(&note));
    CHECK_OK(pl_witness_read(&r, pl_wr_span(&w)));
    CHECK(r.old == 7 && r.proof.n == 63 && r.checkpoint.head.size == 5);
    struct pl_wr more PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 16); /* 64 hashes */
    pl_wr_bytes(&more, pl_span(w.p, 6 + 45));
    pl_wr_bytes(&more, pl_span(w.p + 6, w.n - 6));
    CHECK_ERR(pl_witness_read(&r, pl_wr_span(&more)), WITNESS_FORM);
    w.n = 0;
    pl_witness_size_write(&w, 812);
    CHECK_BYTES(pl_wr_span(&w), PL_LIT("812\n"));
    CHECK_OK(pl_witness_size_read(&size, pl_wr_span(&w)));
    CHECK(size == 812);
    CHECK_ERR(pl_witness_size_read(&size, PL_LIT("812")), WITNESS_FORM);
    CHECK_ERR(pl_witness_size_read(&size, PL_LIT("812\n\n")), WITNESS_FORM);
}

/* An answer counts by the key of whoever was asked; what else stands in it counts for nobody. */
TEST(what_a_witness_answers)
{
    struct world w;
    struct pl_signed s, got;
    struct pl_witness_request r;
    uint8_t mem[2048];
    NEED(begin());
    const struct pl_note_key second = key_of(PL_NOTE_COSIGN, "w.example/2", log_seed);
    know(&w);
    struct pl_span body = ask(&w.w, &g, 0, 5);
    NEED(CHECK_OK(serve(&w, &s, body, 1000)) && CHECK_OK(pl_witness_read(&r, body)));
    struct pl_wr answer = pl_wr_fixed(mem, sizeof(mem));
    pl_note_put(&answer, &witness_key, &s);
    pl_note_put(&answer, &second, &s); /* in another's name */
    const struct pl_note note = {r.note.text, pl_wr_span(&answer)};
    CHECK_OK(pl_note_verify(&got, &note, &witness_key, 1));
    CHECK(got.valid && got.time_s == 1000);
    CHECK_ERR(pl_note_verify(&got, &note, &second, 1), NOTE_SIGNATURE);
    pl_wr_str(&answer, "rubbish\n");
    const struct pl_note bad = {r.note.text, pl_wr_span(&answer)};
    CHECK_ERR(pl_note_verify(&got, &bad, &witness_key, 1), NOTE_FORM);
    CHECK(!got.valid);
}

TEST(a_log_learns_what_became_of_it)
{
    NEED(begin());
    struct pl_head seen = grown_tree_head(&g, 200), forked = grown_tree_head(&other, 200);
    CHECK_OK(pl_log_holds(c, &g.tiles, SIZE, &seen));
    CHECK_OK(pl_log_holds(c, &g.tiles, 200, &seen));
    CHECK_ERR(pl_log_holds(c, &g.tiles, 199, &seen), LOG_ROLLED_BACK);
    CHECK_ERR(pl_log_holds(c, &g.tiles, SIZE, &forked), LOG_FORKED);
}

/* ---- how many ---- */

/* The fewest honest witnesses that two sets of w can have in common, for each way in which f of n
 * may lie: they stand in both sets before any honest one does. */
static bool always_an_honest_one_in_common(unsigned n, unsigned f, unsigned w)
{
    for (unsigned a = 0; a < 1u << n; a++)
        for (unsigned b = 0; b < 1u << n; b++)
            if (__builtin_popcount(a) == (int)w && __builtin_popcount(b) == (int)w &&
                __builtin_popcount(a & b) <= (int)f)
                return false;
    return true;
}

TEST(two_quorums_share_an_honest_witness)
{
    for (unsigned n = 1; n <= 6; n++)
        for (unsigned f = 0; f <= n; f++)
            for (unsigned w = 0; w <= n + 1; w++) {
                const struct pl_quorum q = {n, f, w};
                bool good = w <= n && w > 2 * f && always_an_honest_one_in_common(n, f, w);
                NEED(CHECK((pl_quorum_check(&q) == PL_OK) == good));
            }
    const struct pl_quorum usual = {4, 1, 3}, three = {3, 1, 2}, none = {0, 0, 0},
                           many = {33, 0, 33};
    CHECK_OK(pl_quorum_check(&usual));
    CHECK_ERR(pl_quorum_check(&three), QUORUM);
    CHECK_ERR(pl_quorum_check(&none), QUORUM);
    CHECK_ERR(pl_quorum_check(&many), QUORUM);
    uint8_t mem[100];
    struct pl_wr w = pl_wr_fixed(mem, sizeof(mem));
    pl_quorum_say(&w, &usual);
    CHECK_BYTES(pl_wr_span(&w), PL_LIT("4 witnesses, 3 must cosign, 1 may lie, 1 may be down"));
}

/* ---- rounds: all else of them in tests/sim/fleet.h ---- */

TEST(one_witness_with_another_history_stops_no_log)
{
    const struct pl_quorum q = {4, 1, 3};
    struct pl_rounds r = {.quorum = &q};
    r.seat[2].conflict = true;
    CHECK(!pl_rounds_lost(&r));
    r.seat[0].conflict = true;
    CHECK(pl_rounds_lost(&r));
}

TEST(no_witness_is_shown_a_head_before_a_quorum_was_read)
{
    const struct pl_quorum q = {4, 1, 3};
    struct pl_rounds r = {.quorum = &q};
    r.seat[0].read = r.seat[1].read = true;
    CHECK(!pl_rounds_open(&r, 0) && pl_rounds_open(&r, 2));
    r.seat[2].read = true;
    CHECK(pl_rounds_open(&r, 0) && pl_rounds_open(&r, 3));
}

/* A host may keep what they answered the first time, and hand it over a week later. */
TEST(a_head_that_is_shown_again_is_as_old_as_it_was)
{
    const struct pl_quorum q = {4, 1, 3};
    struct pl_rounds r = {.quorum = &q};
    pl_rounds_begin(&r, &(struct pl_head){.size = 10}, r.note, r.tiles, 1000);
    pl_rounds_begin(&r, &(struct pl_head){.size = 10}, r.note, r.tiles, 600000);
    CHECK(r.shown_ms == 1000);
    pl_rounds_begin(&r, &(struct pl_head){.size = 11}, r.note, r.tiles, 700000);
    CHECK(r.shown_ms == 700000);
}

static pl_err read_damaged(void *ctx, struct pl_hash *out, size_t n, unsigned level, uint64_t first)
{
    PL_TRY(g.tiles.read(g.tiles.ctx, out, n, level, first));
    out->v[0] ^= (first << level * PL_TILE_HEIGHT) < *(const uint64_t *)ctx;
    return PL_OK;
}

TEST(only_a_round_that_spares_the_tiles_overlooks_damage_to_the_older_ones)
{
    static const struct {
        bool spares_tiles;
        uint64_t witnessed, damaged_below;
        enum pl_code code;
    } rows[] = {{true, 270, 270, PL_E_OK},
                {false, 270, 270, PL_E_STORE_TREE},
                {true, 270, 280, PL_E_STORE_TREE},
                {true, 269, 269, PL_E_STORE_TREE}};
    const struct pl_quorum q = {3, 0, 2};
    NEED(begin());
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct pl_rounds r = {.c = c, .quorum = &q, .seat = {{.read = true}}};
        struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROUND_QUESTION_MAX);
        uint64_t damaged_below = rows[i].damaged_below;
        char path[PL_WITNESS_PATH + 1];
        r.seat[0].size = rows[i].witnessed;
        for (uint64_t size = 270; size <= 280; size += 10) {
            const struct pl_head head = grown_tree_head(&g, size);
            struct pl_frontier f;
            NEED(CHECK_OK(pl_tree_frontier(c, &f, &g.tiles, size)));
            pl_rounds_begin(&r, &head, PL_LIT(""), (struct pl_tiles){read_damaged, &damaged_below},
                            1000);
            pl_rounds_remember(&r, &f, rows[i].spares_tiles);
        }
        CHECK(pl_err_code(pl_rounds_ask(&r, 0, path, &body)) == rows[i].code);
    }
}

TEST(a_size_that_nobody_signed_takes_no_witness_away)
{
    const struct pl_quorum q = {4, 1, 3};
    struct pl_rounds r = {.quorum = &q, .head.size = 10};
    CHECK_OK(pl_rounds_take(&r, 0, 409, PL_LIT("1000000\n")));
    r.seat[0].page = true; /* as pl_rounds_ask does for one who knows more */
    CHECK_OK(pl_rounds_take(&r, 0, 404, PL_LIT("")));
    CHECK(!r.seat[0].page && r.seat[0].size <= r.head.size);
}

/* ---- time ---- */

static void stamps(struct pl_signed by[static 4], const uint64_t t[static 4])
{
    for (unsigned i = 0; i < 4; i++)
        by[i] = (struct pl_signed){.valid = t[i] > 0, .time_s = t[i]};
}

TEST(time_from_cosignatures)
{
    const struct pl_quorum q = {4, 1, 3};
    const int64_t skew = PL_WITNESS_SKEW_S;
    struct pl_signed early[4], late[4], few[4];
    stamps(early, (const uint64_t[]){1000, 5, 1002, 0});
    stamps(late, (const uint64_t[]){9000, 1010, 1012, 1011});
    stamps(few, (const uint64_t[]){0, 1010, 0, 1011});
    const struct pl_round before = {.size = 700, .by = early}, after = {.size = 701, .by = late};
    const struct pl_round part = {.size = 701, .by = few};
    struct pl_interval t = pl_round_time(&q, &before, &after, 700);
    CHECK(t.earliest_s == 1000 - skew && t.latest_s == 1012 + skew);
    /* a head that does not hold the entry says nothing about how late it may be */
    t = pl_round_time(&q, &before, &before, 700);
    CHECK(t.earliest_s == 1000 - skew && t.latest_s == INT64_MAX);
    t = pl_round_time(&q, &before, &after, 701);
    CHECK(t.latest_s == INT64_MAX);
    t = pl_round_time(&q, &part, &part, 700);
    CHECK(t.earliest_s == INT64_MIN && t.latest_s == INT64_MAX);
    t = pl_round_time(&q, NULL, NULL, 700);
    CHECK(t.earliest_s == INT64_MIN && t.latest_s == INT64_MAX);
}

/* Whatever f of them say, the true time of arrival is in the interval. The others stamp at any time
 * that their round allows: before the arrival for the first, after it for the second. */
TEST(liars_do_not_move_the_time)
{
    const struct pl_quorum q = {4, 1, 3};
    static const uint64_t lies[] = {1, 99990, 100000, 100010, INT64_MAX};
    const int64_t arrival_s = 100000, skew = PL_WITNESS_SKEW_S;
    for (unsigned liar = 0; liar < 4; liar++)
        for (unsigned down = 0; down < 5; down++)
            for (size_t lie = 0; lie < 25; lie++) {
                struct pl_signed a[4], b[4];
                uint64_t past[4] = {90000, 95000, 100000, 99999};
                uint64_t next[4] = {100000, 100001, 107200, 100002};
                past[liar] = lies[lie / 5];
                next[liar] = lies[lie % 5];
                if (down < 4)
                    past[down] = next[down] = 0;
                stamps(a, past);
                stamps(b, next);
                const struct pl_round before = {.size = 10, .by = a}, after = {.size = 11, .by = b};
                struct pl_interval t = pl_round_time(&q, &before, &after, 10);
                NEED(CHECK(t.earliest_s <= arrival_s && t.earliest_s >= 90000 - skew));
                NEED(CHECK(t.latest_s >= arrival_s && t.latest_s <= 107200 + skew));
            }
}

/* ---- receipts ---- */

static uint8_t policy_mem[4096];

/* A policy with these lines; %L is the log's key, %1 to %4 those of witnesses. */
static pl_err trust_of(struct pl_log_trust *out, const char *text)
{
    struct pl_wr w = pl_wr_fixed(policy_mem, sizeof(policy_mem));
    for (; *text; text++) {
        if (*text != '%') {
            pl_wr_u8(&w, (uint8_t)*text);
            continue;
        }
        const uint8_t from[32] = {(uint8_t) * ++text};
        struct pl_note_key key = *text == 'L' ? log_key : key_of(PL_NOTE_COSIGN, "w", from);
        pl_note_key_write(&w, &key);
    }
    return pl_trust_read(c, out, pl_wr_span(&w));
}

/* The head of 200 leaves, cosigned by these witnesses. */
static pl_err believe(const struct pl_log_trust *t, const char *who, const struct pl_hash *leaf)
{
    struct pl_proof p;
    struct pl_receipt r;
    struct pl_signed s;
    uint8_t mem[4096];
    struct pl_note head;
    struct pl_wr note = pl_wr_fixed(mem, sizeof(mem));
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 14);
    put_head(&note, &g, 200);
    PL_TRY(pl_note_read(&head, pl_wr_span(&note)));
    for (; *who; who++) {
        const uint8_t from[32] = {(uint8_t)*who};
        struct pl_note_key key = key_of(PL_NOTE_COSIGN, "w", from);
        PL_TRY(pl_note_sign(&s, &key, from, head.text, 5));
        pl_note_put(&note, &key, &s);
    }
    PL_TRY(pl_prove_leaf(c, &p, &g.tiles, 77, 200));
    pl_receipt_write(&w, 77, &p, pl_wr_span(&note));
    PL_TRY(pl_receipt_read(&r, pl_wr_span(&w)));
    return pl_receipt_check(c, &r, t, leaf);
}

TEST(a_receipt)
{
    struct pl_log_trust t;
    NEED(begin());
    const struct pl_hash *leaf = &g.level[0][77];
    NEED(CHECK_OK(trust_of(&t,
                           "log %L https://log.example\nwitness a %1\nwitness b %2\nwitness c %3\n"
                           "group all-of-them 2 a b c\nquorum all-of-them\n")));
    CHECK_OK(believe(&t, "12", leaf));
    CHECK_OK(believe(&t, "324", leaf));
    CHECK_ERR(believe(&t, "1", leaf), TRUST_QUORUM);
    CHECK_ERR(believe(&t, "11", leaf), TRUST_QUORUM); /* twice the same */
    CHECK_ERR(believe(&t, "14", leaf), TRUST_QUORUM); /* a stranger */
    CHECK_ERR(believe(&t, "12", leaf + 1), TREE_PROOF);
    NEED(CHECK_OK(trust_of(&t, "witness a %1\nquorum a\n"))); /* no log */
    CHECK_ERR(believe(&t, "1", leaf), NOTE_SIGNATURE);
    NEED(CHECK_OK(trust_of(&t, "# none\n\n \tquorum\tnone \nlog %L\n")));
    CHECK_OK(believe(&t, "", leaf));
}

/* The example of tlog-policy: two of the X, and one of the Y. */
TEST(groups_of_groups)
{
    struct pl_log_trust t;
    NEED(begin());
    const struct pl_hash *leaf = &g.level[0][77];
    NEED(CHECK_OK(trust_of(&t, "log %L\n\nwitness X1 %1\nwitness X2 %2\nwitness X3 %3\n"
                               "group X-witnesses 2 X1 X2 X3\n\nwitness Y1 %4\nwitness Y2 %5\n"
                               "group Y-witnesses any Y1 Y2\n\ngroup X-and-Y all X-witnesses "
                               "Y-witnesses\nquorum X-and-Y\n")));
    CHECK_OK(believe(&t, "125", leaf));
    CHECK_ERR(believe(&t, "123", leaf), TRUST_QUORUM);
    CHECK_ERR(believe(&t, "145", leaf), TRUST_QUORUM);
}

TEST(policies_that_are_none)
{
    static const char *const bad[] = {
        "",
        "quorum none",
        "quorum\n",
        "quorum a\n",
        "quorum none\nquorum none\n",
        "quorum none x\n",
        "quorum none\nwitness a %1\nwitness b %1\n", /* one key, two witnesses */
        "quorum none\nlog %L\nlog %L\n",
        "quorum none\nwitness a %1\nwitness a %2\n",
        "quorum none\nwitness none %1\n",
        "quorum none\nwitness a %L\n", /* that is no key for cosignatures */
        "quorum none\nwitness a %1 url more\n",
        "quorum none\nwitness a\n",
        "quorum none\nlog\n",
        "quorum none\nwitness a %1\ngroup g 0 a\n",
        "quorum none\nwitness a %1\ngroup g 2 a\n",
        "quorum none\nwitness a %1\ngroup g 01 a\n",
        "quorum none\nwitness a %1\ngroup g all\n",
        "quorum none\nwitness a %1\ngroup g any a a\n",
        "quorum none\nwitness a %1\ngroup g any a\ngroup h any a\n", /* counted twice */
        "quorum none\ngroup g any g\n",
        "quorum none\ngroup g any none\n",
        "quorum none\nwitnesses a %1\n",
        "quorum none\r\n",
        "quorum none\n# \x7f\n",
    };
    struct pl_log_trust t;
    NEED(begin());
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++) {
        if (!CHECK_ERR(trust_of(&t, bad[i]), TRUST_FORM))
            printf("# policy %zu\n", i);
        CHECK(t.logs == 0 && t.witnesses == 0);
    }
}

/* As many of each as there may be, and one more. */
TEST(limits_of_a_policy)
{
    struct pl_log_trust t;
    NEED(begin());
    for (unsigned more = 0; more < 3; more++) {
        struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 16);
        for (unsigned i = 0; i < PL_TRUST_MAX + (more == 1); i++) {
            const uint8_t from[32] = {(uint8_t)i, 1};
            struct pl_note_key key = key_of(PL_NOTE_COSIGN, "w", from);
            const char name[] = {'w', (char)('0' + i), ' ', 0};
            pl_wr_str(&w, "witness ");
            pl_wr_str(&w, name);
            pl_note_key_write(&w, &key);
            pl_wr_u8(&w, '\n');
        }
        for (unsigned i = 0; i < PL_TRUST_MAX + (more == 2); i++) {
            const char line[] = {'g',
                                 (char)('0' + i),
                                 ' ',
                                 'a',
                                 'n',
                                 'y',
                                 ' ',
                                 i ? 'g' : 'w',
                                 (char)('0' + (i ? i - 1 : 0)),
                                 '\n',
                                 0};
            pl_wr_str(&w, "group ");
            pl_wr_str(&w, line);
        }
        pl_wr_str(&w, "quorum none\n");
        pl_err e = pl_trust_read(c, &t, pl_wr_span(&w));
        CHECK(pl_err_code(e) == (more ? PL_E_TRUST_FORM : PL_E_OK));
    }
}

TEST(receipts_that_are_none)
{
    struct pl_receipt r;
    static const char *const bad[] = {"",
                                      "c2sp.org/tlog-proof@v2\nindex 0\n\n",
                                      "c2sp.org/tlog-proof@v1\nindex 00\n\n",
                                      "c2sp.org/tlog-proof@v1\nextra\nindex 0\n\n",
                                      "c2sp.org/tlog-proof@v1\nextra ===\nindex 0\n\n",
                                      "c2sp.org/tlog-proof@v1\n\n",
                                      "c2sp.org/tlog-proof@v1\nindex 0\nAAAA\n\n"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(*bad); i++)
        CHECK_ERR(pl_receipt_read(&r, pl_span_str(bad[i])), RECEIPT_FORM);
    CHECK_OK(pl_receipt_read(&r, PL_LIT("c2sp.org/tlog-proof@v1\nextra YWI=\nindex 73894\n\nx\n\n"
                                        "\xe2\x80\x94 x AAAAAAE=\n")));
    CHECK(r.index == 73894 && pl_span_is(r.extra, "YWI=") && pl_span_is(r.note.text, "x\n"));
}

TEST_MAIN()
