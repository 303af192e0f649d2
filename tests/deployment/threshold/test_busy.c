/* Calls on a busy 2-of-4 key ask fewer members, and share requests. busy.py starts the vaults. */
#include "fixture/pause.h"
#include "platform/net/net.h"
#include "private/logins.h"
#include "private/threshold.h"
#include "test.h"

#include <poll.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* On a slow machine a call may rightly ask all members, so a saving gets several tries. */
enum { MEMBERS = 4, CALLS = 8, TRIES = 500, IDLE_TRIES = 20, IDLE_MS = 1100 };

static struct pl_hsm *hsm;
static struct pl_hsm_key *key;
static atomic_uint requests, requests_for_ben;
static struct call {
    struct pl_hsm_call call;
    const char *client;
    struct pl_hsm_result *result;
} calls[CALLS];
static sem_t finished;
static const char text[CALLS + 1] = "abcdefgh";

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
typeof(pl_link_request) __real_pl_link_request, __wrap_pl_link_request;

pl_err __wrap_pl_link_request(struct pl_link *l, uint32_t *id, const struct pl_request *r,
                              unsigned timeout_ms)
{
    requests += r->body.n && memmem(r->body.p, r->body.n, "\"operation\"", strlen("\"operation\""));
    requests_for_ben += pl_span_is(r->on_behalf_of, "ben");
    return __real_pl_link_request(l, id, r, timeout_ms);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static struct pl_bytes bytes_of(const struct pl_hsm_result *r)
{
    struct pl_bytes b;
    b.p = pl_hsm_result_bytes(r, &b.n);
    return b;
}

static void on_result(void *call, struct pl_hsm_result *r)
{
    ((struct call *)call)->result = r;
    sem_post(&finished);
}

/* Calls that start in a callback reach the I/O thread together. */
static void start_all(void *arg, struct pl_hsm_result *r)
{
    (void)arg;
    CHECK_OK(pl_hsm_result_error(r));
    pl_hsm_result_free(r);
    requests = requests_for_ben = 0;
    for (struct call *c = calls; c < calls + CALLS; c++) {
        pl_hsm_result_free(c->result);
        pl_hsm_on_behalf_of(c->client);
        PL_ASSERT(pl_hsm_start(key, &c->call, on_result, c) == PL_OK);
    }
    pl_hsm_on_behalf_of(NULL);
}

/* Makes the first call alone and then all together. Returns how many of those succeed. */
static unsigned run_together(void)
{
    unsigned good = 0;
    PL_ASSERT(pl_hsm_start(key, &calls->call, start_all, NULL) == PL_OK);
    for (size_t i = 0; i < CALLS; i++)
        PL_ASSERT(sem_wait(&finished) == 0);
    for (size_t i = 0; i < CALLS; i++)
        good += pl_hsm_result_error(calls[i].result) == PL_OK;
    return good;
}

static bool settles_at(unsigned expected_requests)
{
    for (unsigned i = 0; i < TRIES && CHECK(run_together() == CALLS); i++)
        if (requests == expected_requests)
            return true;
    return false;
}

static bool begin(const char *name, enum pl_hsm_op op)
{
    for (size_t i = 0; i < CALLS; i++)
        calls[i] = (struct call){.call = {.op = op, .data = {&text[i], 1}}};
    return CHECK(sem_init(&finished, 0, 0) == 0) &&
           CHECK_OK(pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = getenv("FOLDER"), .as_owner = true,
                                                     .deadline_ms = 60000))) &&
           CHECK_OK(pl_hsm_key_open(&key, hsm, name));
}

static void end(void)
{
    for (size_t i = 0; i < CALLS; i++)
        pl_hsm_result_free(calls[i].result);
    pl_hsm_key_close(key);
    pl_hsm_close(hsm);
    sem_destroy(&finished);
}

TEST(four_signatures_share_two_rounds_with_two_members)
{
    NEED(begin("release", PL_HSM_SIGN));
    CHECK(settles_at(CALLS / 4 * 2 * 2));
    for (size_t i = 0; i < CALLS; i++)
        CHECK_OK(pl_hsm_run(key,
                            &(struct pl_hsm_call){.op = PL_HSM_VERIFY,
                                                  .data = calls[i].call.data,
                                                  .proof = bytes_of(calls[i].result)},
                            NULL));
    end();
}

TEST(calls_for_different_clients_share_no_request)
{
    NEED(begin("orders", PL_HSM_WRAP));
    for (size_t i = 0; i < CALLS; i++)
        calls[i].client = i % 2 ? "ben" : "ann";
    CHECK(settles_at(2 * 3) && requests_for_ben == 3);
    end();
}

TEST(a_call_that_spoils_the_whole_request_fails_alone)
{
    NEED(begin("orders", PL_HSM_WRAP));
    CHECK(settles_at(3));
    calls[3].call.options = &PL_HSM_OPTIONS(.version = 1);
    CHECK(run_together() == CALLS - 1);
    CHECK_ERR(pl_hsm_result_error(calls[3].result), USE_MEMBER);
    end();
}

TEST(each_unwrap_gets_its_own_plaintext_or_error)
{
    struct pl_hsm_result *blob[CALLS];
    NEED(begin("orders", PL_HSM_WRAP));
    CHECK(settles_at(3));
    for (size_t i = 0; i < CALLS; i++) {
        blob[i] = calls[i].result;
        calls[i] = (struct call){.call = {.op = PL_HSM_UNWRAP, .data = bytes_of(blob[i])}};
    }
    CHECK(settles_at(2));
    calls[2].call.options = &PL_HSM_OPTIONS(.context = {"other", 5});
    calls[5].call.data.n = 20;
    CHECK(run_together() == CALLS - 2);
    CHECK_ERR(pl_hsm_result_error(calls[2].result), BLOB_CONTEXT);
    CHECK_ERR(pl_hsm_result_error(calls[5].result), BLOB_FORMAT);
    for (size_t i = 0; i < CALLS; i++) {
        const struct pl_bytes got = bytes_of(calls[i].result);
        CHECK_BYTES(pl_span(got.p, got.n), pl_span(&text[i], i != 2 && i != 5));
        pl_hsm_result_free(blob[i]);
    }
    end();
}

static unsigned requests_for_one_wrap(struct pl_hsm_key *with)
{
    struct pl_hsm_result *blob = NULL;
    CHECK(run_together() == CALLS);
    requests = 0;
    CHECK_OK(pl_hsm_wrap(with, text, 1, NULL, &blob));
    pl_hsm_result_free(blob);
    return requests;
}

TEST(an_idle_key_asks_the_vaults_that_are_fastest_for_a_busy_one)
{
    struct pl_hsm_key *idle = NULL, *counted = NULL;
    unsigned asked = MEMBERS;
    NEED(begin("orders", PL_HSM_WRAP) && CHECK_OK(pl_hsm_key_open(&idle, hsm, "invoices")) &&
         CHECK_OK(pl_hsm_key_open(&counted, hsm, "counted")));
    CHECK(settles_at(3));
    CHECK(requests_for_one_wrap(idle) == MEMBERS); /* nothing is known of its quotas yet */
    for (unsigned i = 0; i < IDLE_TRIES && asked != 3; i++) {
        poll(NULL, 0, IDLE_MS);
        asked = requests_for_one_wrap(idle);
    }
    CHECK(asked == 3);
    CHECK(requests_for_one_wrap(counted) == MEMBERS && requests_for_one_wrap(counted) == MEMBERS);
    pl_hsm_key_close(counted);
    pl_hsm_key_close(idle);
    end();
}

TEST(every_member_gets_each_counted_use)
{
    NEED(begin("counted", PL_HSM_WRAP));
    CHECK(settles_at(CALLS * MEMBERS));
    end();
}

/* Three of the four are chosen, so nearly every turn stops one of those. */
TEST(the_others_stand_in_for_a_silent_member)
{
    char *pids = getenv("VAULT_PIDS");
    for (size_t m = 0; m < MEMBERS; m++) {
        const pid_t pid = pids ? (pid_t)strtol(pids, &pids, 10) : 0;
        NEED(CHECK(pid > 1) && begin("orders", PL_HSM_WRAP));
        CHECK(settles_at(3) && pause_process(pid));
        CHECK(run_together() == CALLS);
        kill(pid, SIGCONT);
        end();
    }
}

TEST_MAIN()
