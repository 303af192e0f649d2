/* pleiad-witnessd as a process, with logs whose keys this test has: two histories of each. */
#include "../registry/wire.h"
#include "../unit/grown_tree.h"

#include "ledger/witness.h"
#include "platform/platform.h"

#include <ftw.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { SIZE = 4000, ROUNDS = 6, ASKERS = 3 };

static struct pl_crypto *c;
static char dir[64];
static struct process witness;
static const char *port;
static struct pl_note_key witness_key;
static char witness_text[200];
static struct grown_tree history[2];

/* A log: its name, its key, and what the witness should know of it. */
struct a_log {
    const char *name;
    uint8_t seed[32];
    struct pl_note_key key;
    uint64_t size;
};
static struct a_log one = {.name = "log.example/one", .seed = {1}},
                    two = {.name = "log.example/two", .seed = {2}};

static const char *in_dir(const char *name)
{
    static char ring[8][200];
    static unsigned at;
    char *p = ring[at++ % 8];
    snprintf(p, 200, "%s/%s", dir, name);
    return p;
}

/* ---- the witness ----------------------------------------------------------------------------- */

static const char *program = "PLEIAD_WITNESSD"; /* the variable that names it */

static void argv_of(const char *name, const char **argv)
{
    const char *const all[] = {getenv(program),
                               "--dir",
                               in_dir("state"),
                               "--logs",
                               in_dir("logs"),
                               "--listen",
                               "127.0.0.1:0",
                               "--rate",
                               "100000",
                               name ? "--name" : NULL,
                               name,
                               NULL};
    memcpy(argv, all, sizeof(all));
}

static bool start(const char *name)
{
    const char *argv[12];
    argv_of(name, argv);
    bool ok = CHECK(process_start(&witness, in_dir("log"), argv));
    port = process_value(&witness, "port");
    snprintf(witness_text, sizeof(witness_text), "%s", process_value(&witness, "key"));
    return ok && CHECK_OK(pl_note_key_read(c, &witness_key, pl_span_str(witness_text)));
}

/* A start that must fail: its log says why. */
static bool refuses(const char *name, const char *why)
{
    const char *argv[12];
    struct process p;
    int status = 0;
    argv_of(name, argv);
    bool started = process_start(&p, in_dir("refused"), argv), said = process_said(&p, why);
    if (started)
        process_stop(&p);
    else
        CHECK(waitpid(p.pid, &status, 0) == p.pid && WIFEXITED(status) && WEXITSTATUS(status) == 1);
    return !started && said;
}

static void kill_now(void)
{
    int status;
    CHECK(kill(witness.pid, SIGKILL) == 0 && waitpid(witness.pid, &status, 0) == witness.pid);
    witness.pid = -1;
}

/* ---- logs ------------------------------------------------------------------------------------ */

static bool log_key(struct a_log *l)
{
    uint8_t pub[32];
    return CHECK_OK(pl_ed25519_public(pub, l->seed)) &&
           CHECK_OK(pl_note_key(c, &l->key, PL_NOTE_SIGN, pl_span_str(l->name), pub));
}

static bool write_logs(const char *before, const struct a_log *a, const struct a_log *b)
{
    char text[1024];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text));
    pl_wr_str(&w, before);
    if (a)
        pl_note_key_write(&w, &a->key);
    pl_wr_u8(&w, '\n');
    if (b)
        pl_note_key_write(&w, &b->key);
    return CHECK_OK(pl_file_write(in_dir("logs"), pl_wr_span(&w), 0600, PL_FILE_REPLACE));
}

static bool ready(void)
{
    static bool made, tried;
    if (tried)
        return CHECK(made);
    tried = true;
    snprintf(dir, sizeof(dir), "/tmp/pl-witnessd-XXXXXX");
    made = CHECK(mkdtemp(dir) != NULL) && CHECK_OK(pl_crypto_new(&c)) && log_key(&one) &&
           log_key(&two) && CHECK(grown_tree(&history[0], c, "first", SIZE)) &&
           CHECK(grown_tree(&history[1], c, "second", SIZE)) &&
           write_logs("# whose heads count\n\n", &one, NULL) && start("witness.example/w1");
    return made;
}

/* The request for this log's head of `size` leaves, from `old`. Each thread has a context. */
static bool request(struct pl_crypto *mine, struct pl_wr *w, const struct a_log *l, unsigned which,
                    uint64_t old, uint64_t size)
{
    uint8_t text[1024];
    struct pl_wr head = pl_wr_fixed(text, sizeof(text));
    struct pl_proof p;
    struct pl_signed s;
    const struct pl_tiles *t = &history[which].tiles;
    struct pl_checkpoint k = {pl_span_str(l->name), {.size = size}};
    if (pl_tree_root(mine, &k.head.root, t, size) != PL_OK ||
        pl_prove_growth(mine, &p, t, old, size) != PL_OK)
        return false;
    pl_checkpoint_write(&head, &k);
    if (pl_note_sign(&s, &l->key, l->seed, pl_wr_span(&head), 0) != PL_OK)
        return false;
    pl_wr_u8(&head, '\n');
    pl_note_put(&head, &l->key, &s);
    w->n = 0;
    pl_witness_write(w, old, &p, pl_wr_span(&head));
    return pl_wr_end(w) == PL_OK;
}

struct asked {
    int status;
    uint64_t size;   /* 409 */
    uint64_t time_s; /* 200: the cosignature verifies */
};

static bool cosigned(struct pl_span body, struct pl_span answer, struct asked *out)
{
    struct pl_witness_request r;
    struct pl_signed s;
    if (pl_witness_read(&r, body) != PL_OK)
        return false;
    const struct pl_note note = {r.note.text, answer};
    if (pl_note_verify(&s, &note, &witness_key, 1) != PL_OK || !s.valid)
        return false;
    out->time_s = s.time_s;
    return true;
}

static struct asked post(struct pl_crypto *mine, const struct a_log *l, unsigned which,
                         uint64_t old, uint64_t size)
{
    struct asked out = {0};
    struct answer a = {0};
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(16384);
    if (!request(mine, &body, l, which, old, size))
        return out;
    const struct question q = {
        .port = port, .method = "POST", .path = "/add-checkpoint", .body = pl_wr_span(&body)};
    if (ask(&a, &q))
        out.status = a.status;
    if (out.status == 409 && pl_witness_size_read(&out.size, pl_wr_span(&a.body)) != PL_OK)
        out.status = -1;
    if (out.status == 200 && !cosigned(pl_wr_span(&body), pl_wr_span(&a.body), &out))
        out.status = -2;
    pl_wr_free(&a.body);
    return out;
}

static int status_of(struct a_log *l, unsigned which, uint64_t old, uint64_t size)
{
    struct asked a = post(c, l, which, old, size);
    if (a.status == 200)
        l->size = size;
    return a.status;
}

/* ---- tests ----------------------------------------------------------------------------------- */

TEST(it_cosigns_what_grew)
{
    NEED(ready());
    CHECK(status_of(&two, 0, 0, 5) == 404);
    CHECK(status_of(&one, 0, 0, 100) == 200);
    CHECK(status_of(&one, 0, 100, 300) == 200);
    CHECK(status_of(&one, 0, 300, 300) == 200);
    CHECK(post(c, &one, 0, 100, 300).size == 300);
    CHECK(status_of(&one, 1, 300, 301) == 422); /* the other history */
    CHECK(status_of(&one, 1, 300, 300) == 422);
    struct a_log forged = one;
    forged.seed[5] = 1;
    CHECK(status_of(&forged, 0, 300, 400) == 403);
    CHECK(ask_status(port, "POST", "/add-checkpoint", PL_LIT("old 0\n\nno head")) == 400);
    CHECK(ask_status(port, "GET", "/add-checkpoint", (struct pl_span){0}) == 405);
    CHECK(ask_status(port, "GET", "/v1/keys", (struct pl_span){0}) == 404);
}

/* Of the head that it cosigned last. */
static const char *page_path(const struct a_log *l)
{
    static char path[100];
    char id[65];
    uint8_t hash[32];
    CHECK_OK(pl_sha256_one(c, hash, pl_span_str(l->name)));
    pl_hex(id, PL_ARR(hash));
    snprintf(path, sizeof(path), "/%s/checkpoint", id);
    return path;
}

static int page_status(const struct a_log *l)
{
    return ask_status(port, "GET", page_path(l), (struct pl_span){0});
}

/* What tlog-witness calls the monitoring prefix. */
TEST(the_cosigned_head_is_for_everybody)
{
    char path[100];
    struct answer a = {0};
    struct pl_note note;
    struct pl_checkpoint k;
    struct pl_signed s[2];
    NEED(ready());
    snprintf(path, sizeof(path), "%s", page_path(&one));
    const struct question q = {.port = port, .method = "GET", .path = path};
    const struct pl_note_key keys[] = {one.key, witness_key};
    CHECK(ask(&a, &q) && a.status == 200);
    CHECK_OK(pl_note_read(&note, pl_wr_span(&a.body)));
    CHECK_OK(pl_checkpoint_read(&k, note.text));
    CHECK(k.head.size == one.size);
    CHECK_OK(pl_note_verify(s, &note, keys, 2));
    CHECK(s[0].valid && s[1].valid);
    path[1] = path[1] == '0' ? '1' : '0';
    CHECK(ask_status(port, "GET", path, (struct pl_span){0}) == 404);
    pl_wr_free(&a.body);
}

TEST(killed_after_an_answer_it_knows_what_it_answered)
{
    NEED(ready());
    CHECK(status_of(&one, 0, one.size, 500) == 200);
    kill_now();
    NEED(start(NULL));
    CHECK(post(c, &one, 1, 300, 500).size == 500); /* where it stood before that answer */
    CHECK(status_of(&one, 1, 500, 501) == 422);
    CHECK(status_of(&one, 0, 500, 501) == 200);
}

/* Each asks for the next head until nobody answers; `answered` is the largest that was cosigned. */
static atomic_uint_fast64_t answered, count;

static void *keep_asking(void *arg)
{
    struct pl_crypto *mine = NULL;
    uint64_t size = atomic_load(&answered);
    (void)arg;
    if (pl_crypto_new(&mine) != PL_OK)
        return NULL;
    for (struct asked a = {.status = 409}; a.status == 200 || a.status == 409;) {
        a = post(mine, &one, 0, size, size + 1);
        size = a.status == 409 ? a.size : size + 1;
        if (a.status != 200)
            continue;
        atomic_fetch_add(&count, 1);
        for (uint64_t seen = answered; seen < size;)
            if (atomic_compare_exchange_weak(&answered, &seen, size))
                break;
    }
    pl_crypto_free(mine);
    return NULL;
}

static void one_round(unsigned until)
{
    pthread_t t[ASKERS];
    atomic_store(&count, 0);
    for (int i = 0; i < ASKERS; i++)
        NEED(CHECK(pthread_create(&t[i], NULL, keep_asking, NULL) == 0));
    int64_t end = pl_clock_mono_ms() + 20000;
    while (atomic_load(&count) < until && pl_clock_mono_ms() < end)
        usleep(500);
    kill_now();
    for (int i = 0; i < ASKERS; i++)
        pthread_join(t[i], NULL);
    CHECK(atomic_load(&count) >= until);
}

TEST(killed_under_load_it_never_cosigns_another_history)
{
    uint8_t chance[ROUNDS];
    NEED(ready());
    test_fill(chance, sizeof(chance), 7);
    atomic_store(&answered, one.size);
    for (int i = 0; i < ROUNDS; i++) {
        one_round(5 + chance[i] % 32);
        NEED(start(NULL));
        struct asked a = post(c, &one, 1, 0, 1);
        CHECK(a.status == 409 && a.size >= atomic_load(&answered));
        CHECK(status_of(&one, 1, a.size, a.size + 10) == 422);
        CHECK(status_of(&one, 0, a.size, a.size) == 200);
    }
}

TEST(a_second_copy_does_not_start)
{
    NEED(ready());
    CHECK(refuses(NULL, "STORE_BUSY"));
    CHECK(status_of(&one, 0, one.size, one.size + 1) == 200);
}

TEST(logs_are_read_again_while_it_runs)
{
    NEED(ready() && write_logs("no key at all\n", NULL, &two));
    CHECK(kill(witness.pid, SIGHUP) == 0);
    CHECK(process_said(&witness, "logs, line 1"));
    CHECK(status_of(&one, 0, one.size, one.size + 1) == 200); /* the old list goes on */
    NEED(write_logs("", &one, &two));
    CHECK(kill(witness.pid, SIGHUP) == 0);
    CHECK(process_said(&witness, "logs-renewed"));
    CHECK(status_of(&two, 1, 0, 7) == 200); /* logs have nothing to do with each other */
    CHECK(status_of(&one, 0, one.size, one.size + 1) == 200);
}

/* ---- its folder ------------------------------------------------------------------------------ */

static const char *head_file(const struct a_log *l)
{
    char name[100] = "state/";
    uint8_t hash[32];
    CHECK_OK(pl_sha256_one(c, hash, pl_span_str(l->name)));
    pl_hex(name + 6, PL_ARR(hash));
    snprintf(name + 70, 20, ".checkpoint");
    return in_dir(name);
}

static bool read_all(struct pl_wr *w, const char *path)
{
    *w = pl_wr_heap(1 << 16);
    return CHECK_OK(pl_file_read(w, path, 1 << 16));
}

TEST(no_first_start_over_what_is_there)
{
    struct pl_wr key PL_CLEANUP(pl_wr_free) = {0}, head PL_CLEANUP(pl_wr_free) = {0};
    struct stat st;
    char key_path[200], head_path[200], moved[200];
    NEED(ready());
    CHECK(process_stop(&witness) == 0);
    snprintf(key_path, sizeof(key_path), "%s", in_dir("state/witness.key"));
    snprintf(head_path, sizeof(head_path), "%s", head_file(&one));
    snprintf(moved, sizeof(moved), "%s", in_dir("moved"));
    CHECK(stat(key_path, &st) == 0 && (st.st_mode & 0777) == 0600);
    CHECK(refuses("witness.example/w2", "\"WITNESS_KEY\""));
    NEED(read_all(&key, key_path) && read_all(&head, head_path));
    NEED(CHECK(rename(key_path, moved) == 0));
    CHECK(refuses("witness.example/w1", "WITNESS_KEY_MISSING"));
    CHECK(stat(key_path, &st) != 0);
    NEED(CHECK(rename(moved, key_path) == 0));
    head.p[30] ^= 1;
    CHECK_OK(pl_file_write(head_path, pl_wr_span(&head), 0600, PL_FILE_REPLACE));
    CHECK(refuses(NULL, "WITNESS_STATE"));
    head.p[30] ^= 1;
    CHECK_OK(pl_file_write(head_path, pl_wr_span(&head), 0600, PL_FILE_REPLACE));
    NEED(start("witness.example/w1"));
    CHECK(status_of(&one, 0, one.size, one.size + 1) == 200);
}

/* Its own head, cosigned an hour from now: the file is all that it remembers the time by. */
static bool stamp_later(uint64_t later_s)
{
    struct pl_wr key PL_CLEANUP(pl_wr_free) = {0}, head PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr fresh PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 16);
    struct pl_note note;
    struct pl_signed s;
    uint8_t data[33];
    size_t n;
    if (!read_all(&key, in_dir("state/witness.key")) || !read_all(&head, head_file(&two)))
        return false;
    const uint8_t *at = memrchr(key.p, '+', key.n - 10); /* base64 has that sign too */
    while (at && key.p + key.n - at < 46)
        at = memrchr(key.p, '+', (size_t)(at - key.p));
    if (!CHECK(at) || !CHECK_OK(pl_unb64(data, 33, &n, pl_span(at + 1, 44))) ||
        !CHECK_OK(pl_note_read(&note, pl_wr_span(&head))) ||
        !CHECK_OK(pl_note_sign(&s, &witness_key, data + 1, note.text, later_s)))
        return false;
    pl_wr_bytes(&fresh, note.text);
    pl_wr_u8(&fresh, '\n');
    pl_note_put(&fresh, &witness_key, &s);
    return CHECK_OK(pl_file_write(head_file(&two), pl_wr_span(&fresh), 0600, PL_FILE_REPLACE));
}

TEST(a_clock_that_was_ahead_is_not_believed_for_ever)
{
    int64_t now_s;
    NEED(ready() && CHECK_OK(pl_clock_wall(&now_s)));
    const uint64_t later_s = (uint64_t)now_s + 3600;
    CHECK(process_stop(&witness) == 0);
    NEED(stamp_later(later_s));
    NEED(start(NULL));
    CHECK(process_said(&witness, "clock-behind"));
    /* An unchanged head would get its last cosignature, which may be of an earlier second. */
    CHECK(status_of(&one, 0, one.size, one.size + 1) == 200);
    const uint64_t said_s = post(c, &one, 0, one.size, one.size).time_s;
    CHECK(said_s >= (uint64_t)now_s && said_s < later_s);
    CHECK(post(c, &one, 0, one.size, one.size).time_s == said_s); /* costs it nothing */
}

/* ---- its disk -------------------------------------------------------------------------------- */

static void disk(const char *how)
{
    CHECK_OK(pl_file_write(in_dir("disk"), pl_span_str(how), 0600, PL_FILE_REPLACE));
}

static bool start_with_disk(void)
{
    CHECK(process_stop(&witness) == 0);
    program = "PLEIAD_WITNESSD_DISK";
    disk("well");
    CHECK(setenv("PL_DISK", in_dir("disk"), 1) == 0);
    return start(NULL);
}

TEST(nobody_is_answered_with_a_head_that_power_could_take)
{
    NEED(ready() && start_with_disk());
    disk("forgets");
    CHECK(status_of(&one, 0, one.size, one.size + 1) == 500);
    CHECK(status_of(&one, 0, one.size + 1, one.size + 1) != 200); /* its file says so already */
    CHECK(page_status(&one) == 503);
    disk("well");
    CHECK(status_of(&one, 0, one.size + 1, one.size + 1) == 200);
}

static void *another(void *arg)
{
    struct pl_crypto *mine;
    int *status = arg;
    if (CHECK_OK(pl_crypto_new(&mine))) {
        *status = post(mine, &one, 0, one.size, one.size + 2).status;
        pl_crypto_free(mine);
    }
    return NULL;
}

/* Its file has the new head; whether it keeps that name is not known yet. */
TEST(a_head_that_is_being_written_is_shown_to_nobody)
{
    struct pl_wr before PL_CLEANUP(pl_wr_free) = {0};
    pthread_t thread;
    int status = 0;
    bool written = false;
    NEED(ready() && read_all(&before, head_file(&one)));
    disk("holds");
    NEED(CHECK(pthread_create(&thread, NULL, another, &status) == 0));
    for (const int64_t end = pl_clock_mono_ms() + 20000; !written && pl_clock_mono_ms() < end;) {
        struct pl_wr now PL_CLEANUP(pl_wr_free) = {0};
        written =
            read_all(&now, head_file(&one)) && !pl_span_eq(pl_wr_span(&now), pl_wr_span(&before));
    }
    CHECK(written && page_status(&one) == 429);
    disk("well");
    pthread_join(thread, NULL);
    CHECK(status == 200 && page_status(&one) == 200);
    one.size += 2;
}

/* Else a log that asks for much, or names itself often, would have all threads wait for its disk.
 */
TEST(who_asks_while_a_head_is_written_does_not_wait_for_it)
{
    bool told = false;
    NEED(ready());
    disk("slow");
    for (unsigned i = 0; i < 50 && !told; i++) {
        pthread_t thread;
        int theirs = 0;
        NEED(CHECK(pthread_create(&thread, NULL, another, &theirs) == 0));
        const int ours = post(c, &one, 0, one.size, one.size + 1).status;
        pthread_join(thread, NULL);
        one.size += ours == 200 ? 1 : theirs == 200 ? 2 : 0;
        told = ours == 429 || theirs == 429;
        CHECK((ours == 200) != (theirs == 200));
    }
    CHECK(told);
}

/* ---- the end --------------------------------------------------------------------------------- */

static int remove_it(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st, (void)type, (void)at;
    return remove(path);
}

TEST(it_ends_when_told)
{
    NEED(ready());
    CHECK(process_stop(&witness) == 0);
    CHECK(nftw(dir, remove_it, 16, FTW_DEPTH | FTW_PHYS) == 0);
    grown_tree_free(&history[0]);
    grown_tree_free(&history[1]);
    pl_crypto_free(c);
}

TEST_MAIN()
