/* What a recovery makes of shares as they come in: client/recover.c itself, without vaults. */
#include "client/hsm/pool.h"
#include "client/recover.c"
#include "client/inventory/vendors.h"
#include "client/split.h"
#include "tests/test.h"

#include <signal.h>
#include <sys/resource.h>

enum { K = 9, N = 16, LIARS = N - K, SECRET = 32, Y_MAX = 128 };

static struct pl_app *app;
static struct recover *r;
static struct pl_split split;
static uint8_t secret[SECRET], y[N * Y_MAX];

static void open_work(void)
{
    const struct pl_app_config cfg = {.no_tee = true};
    NEED(CHECK_OK(pl_app_open(&app, &cfg)));
    NEED(CHECK_OK(new_recover(&r, app)));
    NEED(CHECK_OK(pl_fan_open(&r->w.fan, app, NULL, N)));
    for (size_t i = 0; i < N; i++) {
        struct pl_place place = {.endpoint = "nowhere:1"};
        place.vault_id[0] = (uint8_t)i;
        pl_fan_place(&r->w.fan, i, &place);
        r->w.fan.vc[i].session.leaf.tee = PL_TEE_SGX; /* as if its evidence had been judged */
    }
    r->need = r->key.d.m.k = K;
    r->key.d.m.n = N;
    r->key.d.text = PL_LIT("{}");
    r->linger_ms = 10000;
    r->w.fan.deadline_ms = pl_now_ms() + 20000;
}

static void make_shares(void)
{
    static uint8_t random[PL_MAC_KEY_BYTES + N * Y_MAX], seed[N * PL_X_SEED_BYTES], mem[32768];
    struct pl_arena a = pl_arena(mem, sizeof(mem));
    split = (struct pl_split){.k = K, .n = N};
    test_fill(secret, sizeof(secret), 1);
    test_fill(random, sizeof(random), 2);
    test_fill(seed, sizeof(seed), 3);
    NEED(CHECK_OK(pl_split_random_x(&split, PL_ARR(seed))));
    NEED(CHECK(pl_packed_bytes(SECRET) <= Y_MAX));
    size_t need = pl_split_random_bytes(&split, SECRET);
    NEED(CHECK_OK(
        pl_share_split(app->crypto, y, &split, PL_ARR(secret), pl_span(random, need), &a)));
    NEED(CHECK_OK(pl_descriptor_mac(app->crypto, r->key.d.mac, pl_span(random, PL_MAC_KEY_BYTES),
                                    r->key.d.text)));
}

/* One more vault answered. Who lies knows the descriptor, so that its tag is right. */
static void arrives(unsigned i, bool lies)
{
    size_t n = pl_packed_bytes(SECRET);
    NEED(CHECK_OK(pl_locked_map(&r->y[r->shares], n)));
    memcpy(r->y[r->shares].base, y + i * n, n);
    ((uint8_t *)r->y[r->shares].base)[i] ^= lies;
    r->share[r->shares] = (struct pl_share){split.x[i], pl_span(r->y[r->shares].base, n)};
    r->from[r->shares++] = (unsigned char)i;
    try_combine(r);
}

/* Where so many lie that the search for those who do not ends without an answer. */
TEST(what_was_recovered_is_not_lost_to_a_later_lie)
{
    struct pl_secret got;
    open_work();
    make_shares();
    for (unsigned i = 0; i < N - 1; i++)
        arrives(i, i < LIARS - 1);
    NEED(CHECK(r->verdict == PL_OK && r->secret.n == SECRET && r->lingers));
    arrives(N - 1, true);
    CHECK(r->tried == N);
    pl_work_result(&r->w, r->verdict);
    CHECK_OK(pl_recover_finish(&r->w, &got, NULL));
    CHECK_BYTES(pl_span(got.p, got.n), PL_ARR(secret));
    pl_secret_free(&got);
    pl_app_close(app);
}

/* The disk takes a part of a line; then it has room again. */
TEST(no_line_of_a_journal_follows_a_part_of_one)
{
    struct pl_journal j = {.fd = -1}, read;
    struct pl_place place = {.endpoint = "vault.example:7050"};
    struct rlimit all, part = {.rlim_cur = 200, .rlim_max = RLIM_INFINITY};
    char path[64];
    snprintf(path, sizeof(path), "/tmp/pl-journal-%d", (int)getpid());
    NEED(CHECK_OK(pl_journal_make(&j, path)) && CHECK(getrlimit(RLIMIT_FSIZE, &all) == 0));
    signal(SIGXFSZ, SIG_IGN);
    part.rlim_max = all.rlim_max;
    CHECK_OK(pl_journal_target(&j, &place));
    CHECK(setrlimit(RLIMIT_FSIZE, &part) == 0);
    place.vault_id[0] = 1;
    CHECK(pl_journal_target(&j, &place) != PL_OK);
    CHECK(setrlimit(RLIMIT_FSIZE, &all) == 0);
    place.vault_id[0] = 2;
    CHECK_OK(pl_journal_target(&j, &place));
    pl_journal_close(&j);
    CHECK_OK(pl_journal_read(&read, path));
    CHECK(read.n == 2 && read.vault[1].place.vault_id[0] == 2);
    pl_journal_close(&read);
    unlink(path);
}

/* The waits end in an hour here, so that the result does not depend on the machine's speed. */
TEST(spare_vaults_wait_only_while_enough_others_are_ahead)
{
    struct pl_vc vc[3] = {0};
    const int64_t later_ms = pl_now_ms() + 3600000;
    struct pl_fan f = {.vc = vc,
                       .n = 3,
                       .need = 2,
                       .defers_spares = true,
                       .start_ms = later_ms,
                       .spare_quotes_ms = later_ms};
    for (size_t i = 0; i < 3; i++)
        vc[i] = (struct pl_vc){.fan = &f, .state = i == 0 ? PL_VC_BINDING : PL_VC_CONNECTING};
    CHECK(!pl_spare_handshakes_wait(&f) && pl_spare_next_ms(&f) == INT64_MAX);
    vc[1].state = PL_VC_BIND;
    CHECK(pl_spare_handshakes_wait(&f) && !pl_spare_quote_waits(&vc[1]));
    vc[0].state = vc[1].state = PL_VC_ASKED;
    vc[2].state = PL_VC_BIND;
    CHECK(!pl_spare_handshakes_wait(&f) && pl_spare_quote_waits(&vc[2]));
    CHECK(pl_spare_next_ms(&f) == later_ms);

    f.need = 3; /* a share was wrong */
    CHECK(!pl_spare_quote_waits(&vc[2]));
    f.need = 2;
    vc[1].state = PL_VC_FAILED;
    CHECK(!pl_spare_quote_waits(&vc[2]));
    f.deadline_ms = pl_now_ms(); /* no time is left for waiting */
    pl_spare_quote_made(&vc[2], pl_now_ms());
    vc[1].state = PL_VC_ASKED;
    CHECK(!pl_spare_quote_waits(&vc[2]));
}

/* As after an error between two vaults of a call. */
TEST(a_vault_that_got_no_place_is_not_kept)
{
    struct pl_vc unplaced = {};
    pl_pool_put(&unplaced);
    CHECK(!unplaced.link);
}

TEST(hosts_with_a_tpm_are_not_called_a_vendor)
{
    const char *tpm = pl_tee_vendor(PL_TEE_TPM);
    const struct pl_vendors v = {.threshold = 2, .member = {tpm, "amd", tpm, tpm}, .members = 4};
    char text[PL_VENDORS_TEXT_SIZE];
    pl_vendors_describe(text, &v);
    CHECK(strcmp(text, "amd has 1 member, hosts with a TPM have 3; whoever controls 2 of the hosts "
                       "with a TPM can use this key") == 0);
}

TEST_MAIN()
