/* The agent's handle on the constellation. A pl_hsm follows the vault list by itself, but keeps its
 * anchor, roots and credentials, so a thread replaces it: on request, when no vault answered, and
 * every hour. Calls in flight finish on the old handle, and it stays in use if a new one cannot be
 * opened. The same thread has the agent follow a restore, and polls the feed of changes. */
#include "daemons/agent/keys/keys.h"
#include "platform/memory_limit.h"
#include "private/access.h"
#include "private/aftermath.h"
#include "private/agent_policies.h"
#include "private/pinned.h"
#include "private/records.h"
#include "private/restore.h"
#include "private/team.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>

enum {
    RELOAD_MS = 3600000,
    FOLLOW_MS = 5000,
    RETRY_MS = 30000,
    POLL_MS = 2000,
    GRANT_MAX = 1 << 20
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* orders get against a replacement */
static struct agent_session *_Atomic current;
static pthread_t reloader;
static sem_t wake;
static _Atomic bool running, quiet, reload_wanted, poll_wanted;
static _Atomic int64_t retry_after_ms;

struct agent_session *agent_session_get(void)
{
    pthread_mutex_lock(&lock);
    struct agent_session *session = current;
    session->references++;
    pthread_mutex_unlock(&lock);
    return session;
}

void agent_session_put(struct agent_session **session)
{
    if (*session && --(*session)->references == 0) {
        pl_kv_close((*session)->kv);
        pl_hsm_close((*session)->hsm);
        for (size_t i = 0; i < (*session)->furthers; i++)
            pl_hsm_close((*session)->further[i]);
        pl_record_feed_free((*session)->feed);
        pl_wr_free(&(*session)->grant);
        agent_policies_free(&(*session)->fetched);
        free(*session);
    }
    *session = NULL;
}

bool agent_session_is_current(const struct agent_session *session) { return session == current; }

struct pl_hsm *agent_hsm_for(const struct agent_session *session, const char *name)
{
    const size_t i = agent_hash(pl_span_str(name)) % (session->furthers + 1);
    return i ? session->further[i - 1] : session->hsm;
}

static void replace(struct agent_session *session)
{
    pthread_mutex_lock(&lock);
    struct agent_session *old = current;
    current = session;
    pthread_mutex_unlock(&lock);
    agent_keys_forget(session == NULL);
    agent_session_put(&old);
}

/* A reload must not turn an attested agent, or a measured anchor, into anything less. */
static pl_err open_hsm(struct pl_hsm **out, struct pl_hsm_config config,
                       const struct agent_session *before)
{
    struct pl_app_config app = *config.app;
    if (before) {
        app.must_attest |= pl_hsm_attested(before->hsm);
        config.measured_anchor |= pl_hsm_anchor_measured(before->hsm);
    }
    config.app = &app;
    PL_TRY(agent_sdk(pl_hsm_open(out, &config)));
    pl_hsm_wait_for_restore(*out);
    pl_hsm_on_faulty(*out, agent_faulty_count, NULL);
    pl_hsm_on_suspected(*out, agent_suspects_count, NULL);
    pl_hsm_watch_vaults(*out);
    return PL_OK;
}

/* One for every two cores. Each locks memory, and a reload needs that twice. */
static size_t engines_wanted(void)
{
    enum { LOCKABLE_BYTES_EACH = 4 << 20 };
    return pl_threads_fitting(2, LOCKABLE_BYTES_EACH);
}

/* The agent serves with fewer if it must. */
static void open_further(struct agent_session *session, struct pl_hsm_config config)
{
    const size_t wanted = engines_wanted();
    config.parallel_values = 0;
    for (size_t i = 1; i < wanted && i < AGENT_ENGINES_MAX; i++, session->furthers++) {
        const pl_err e = open_hsm(&session->further[session->furthers], config, session);
        if (e != PL_OK) {
            pl_event_error("fewer-threads", agent_detail(), e);
            return;
        }
    }
}

static pl_err read_grant(struct pl_wr *out, const char *path)
{
    PL_TRY(agent_explain(pl_input_read_document(out, path, GRANT_MAX), "%s", path));
    return out->n ? PL_OK : agent_explain(PL_FAIL(TRUNCATED), "%s: the file is empty", path);
}

/* A grant that cannot be read again does not hold up the rest of a reload. */
static pl_err read_new_key(struct agent_session *session, const struct agent_config *config)
{
    const struct agent_session *before = current;
    session->new_key = config->new_key;
    if (!config->grant_file)
        return PL_OK;
    pl_err e = read_grant(&session->grant, config->grant_file);
    if (e != PL_OK && before) {
        pl_event_error("grant-kept", agent_detail(), e);
        pl_wr_free(&session->grant);
        session->grant = pl_wr_heap(GRANT_MAX);
        pl_wr_bytes(&session->grant, pl_wr_span(&before->grant));
        e = pl_wr_end(&session->grant);
    }
    session->new_key.grant = agent_bytes(pl_wr_span(&session->grant));
    return e;
}

static struct pl_bytes policy_of(const struct pl_hsm_result *fetched, struct pl_bytes given)
{
    if (fetched)
        given.p = pl_hsm_result_bytes(fetched, &given.n);
    return given;
}

/* An agent that starts after its removal is known by what only a member could serve. */
static bool needs_membership(const struct agent_session *session, const struct agent_config *config)
{
    if ((current && current->needs_membership) || pl_hsm_check_member(session->hsm) == PL_OK)
        return true;
    return !config->hsm.anchor && pl_team_is_folder(config->hsm.folder) &&
           !pl_hsm_attested(session->hsm) && (session->kv || session->new_key.policy.n);
}

static pl_err open_session(const struct agent_config *config)
{
    struct agent_session *session PL_CLEANUP(agent_session_put) = calloc(1, sizeof(*session));
    PL_REQUIRE(session, NO_MEMORY);
    session->references = 1;
    session->feed = pl_record_feed_new();
    PL_REQUIRE(session->feed, NO_MEMORY);
    PL_TRY(read_new_key(session, config));
    PL_TRY(open_hsm(&session->hsm, config->hsm, current)); /* only this thread replaces that */
    open_further(session, config->hsm);
    PL_TRY(agent_policies_fetch(&session->fetched, session->hsm, config));
    session->new_key.policy = policy_of(session->fetched.transit, config->new_key.policy);
    const struct pl_kv_config kv = {.policy = policy_of(session->fetched.kv, config->kv_policy)};
    if (config->hsm.parallel_values)
        PL_TRY(agent_sdk(pl_kv_open(&session->kv, session->hsm, &kv)));
    if (config->hsm.anchor && !config->hsm.as_owner && !pl_hsm_anchor_measured(session->hsm))
        pl_event(PL_LOG_WARN, "anchor", "path", config->hsm.anchor, "text",
                 "it is not measured input of this process, and is trusted as a file", NULL);
    /* A running agent outlasts the replacement of its policy, but then serves no new key. */
    if (!current && pl_hsm_policy_is_unapproved(session->hsm, config->new_key.policy))
        return agent_explain(PL_FAIL(TEAM_CONSENT),
                             "the team has not approved the --policy; have the quorum approve it "
                             "with `pleiad team add --policy`");
    session->needs_membership = needs_membership(session, config);
    replace(session);
    session = NULL;
    return PL_OK;
}

static void rest_until(int64_t until_ms)
{
    const int64_t left_ms = until_ms - pl_clock_mono_ms();
    struct timespec until = {0};
    if (left_ms <= 0)
        return;
    (void)clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += (left_ms + 999) / 1000;
    (void)sem_clockwait(&wake, CLOCK_MONOTONIC, &until);
}

static void await_reload(void)
{
    const int64_t due_ms = pl_clock_mono_ms() + RELOAD_MS;
    int64_t follow_ms = pl_clock_mono_ms() + FOLLOW_MS;
    uint64_t followed = 0;
    bool has_failed = false;
    while (running && pl_clock_mono_ms() < due_ms && !atomic_exchange(&reload_wanted, false)) {
        if (atomic_exchange(&poll_wanted, false))
            pl_record_feed_poll(current->feed, current->hsm);
        if (pl_clock_mono_ms() >= follow_ms) {
            const pl_err e = agent_sdk(pl_hsm_follow_restore(current->hsm, &followed));
            if (e != PL_OK && !has_failed)
                pl_event_error("restore-not-followed", agent_detail(), e);
            has_failed = e != PL_OK;
            follow_ms = pl_clock_mono_ms() + (has_failed ? RETRY_MS : FOLLOW_MS);
        }
        rest_until(follow_ms);
    }
}

static void *reload(void *arg)
{
    const struct agent *agent = arg;
    for (;;) {
        await_reload();
        if (!running)
            return NULL;
        const pl_err e = open_session(agent->config);
        const bool announce = !atomic_exchange(&quiet, false);
        if (e != PL_OK)
            pl_event_error("reload-failed", agent_detail(), e);
        else if (announce)
            pl_event(PL_LOG_INFO, "reloaded", NULL);
    }
}

pl_err agent_session_start(struct agent *agent)
{
    PL_TRY(open_session(agent->config));
    if (!pl_hsm_begin_pinning(current->hsm))
        pl_event(PL_LOG_WARN, "versions-unpinned", "text",
                 "the folder is from an earlier release and read-only, so a rotation changes what "
                 "PKCS#11 labels and SSH keys mean; start the agent once with a writable folder",
                 NULL);
    sem_init(&wake, 0, 0);
    running = true;
    if (pthread_create(&reloader, NULL, reload, agent) != 0)
        running = false;
    PL_REQUIRE(running, DAEMON_START);
    return PL_OK;
}

void agent_session_reload(bool quietly)
{
    quiet = quietly;
    reload_wanted = true;
    sem_post(&wake);
}

/* A poll costs as much as one check, so an agent with a single busy key or rare uses makes none. */
void agent_session_note_check(void)
{
    static _Atomic int64_t noted_ms, polled_ms;
    const int64_t now_ms = pl_clock_mono_ms();
    const bool is_frequent = now_ms < atomic_exchange(&noted_ms, now_ms) + POLL_MS;
    int64_t last_ms = polled_ms;
    if (!is_frequent || now_ms < last_ms + POLL_MS ||
        !atomic_compare_exchange_strong(&polled_ms, &last_ms, now_ms))
        return;
    poll_wanted = true;
    sem_post(&wake);
}

void agent_session_note(pl_err e)
{
    if (agent_status(e) != PL_AGENT_UNAVAILABLE && pl_err_code(e) != PL_E_STATE)
        return;
    const int64_t now_ms = pl_clock_mono_ms();
    int64_t after_ms = retry_after_ms;
    if (now_ms >= after_ms &&
        atomic_compare_exchange_strong(&retry_after_ms, &after_ms, now_ms + RETRY_MS))
        agent_session_reload(false);
}

void agent_session_stop(void)
{
    if (running) {
        running = false;
        sem_post(&wake);
        pthread_join(reloader, NULL);
    }
    replace(NULL);
}
