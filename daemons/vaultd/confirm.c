/* The network side of vault/confirm.h. As a target, the vault has a thread that keeps a connection
 * to each source, because a repair sends thousands of parcels. As a source, it serves one route. */
#include "routes.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

enum {
    SOURCES_MAX = PL_WITNESSES_MAX,
    QUESTIONS_MAX = 1024, /* that wait or are on their way */
    CONNECT_MS = 2000,
    QUESTION_MS = ANSWER_MS + 500,
};

struct source {
    struct confirmer *owner;
    char address[sizeof(((struct pl_confirm_question *)NULL)->address)];
    struct pl_link *link; /* NULL: this slot is free */
    bool open;
    struct job *jobs; /* oldest first */
};

struct confirmer {
    struct vaultd *vd;
    pthread_t thread;
    bool running;
    int fd; /* an eventfd: there are new jobs, or the thread is to end */
    atomic_bool ending;
    atomic_uint questions;
    struct job *_Atomic incoming;
    /* Only the thread uses the rest. */
    struct pl_crypto *crypto;
    struct pl_client *client;
    struct pl_tls_ctx *tls;
    struct source source[SOURCES_MAX];
};

/* ---- The target ------------------------------------------------------------------------------ */

/* Takes the job off its list, and returns it to its worker. */
static void finish(struct confirmer *k, struct job **at)
{
    struct job *job = *at;
    *at = job->next;
    job->next = NULL;
    pl_wipe(&job->question, sizeof(job->question));
    k->questions--;
    jobs_done(k->vd, job, PL_OK);
}

static pl_err on_established(struct pl_link *l)
{
    ((struct source *)pl_link_user(l))->open = true;
    return PL_OK;
}

static void on_response(struct pl_link *l, uint32_t stream, const struct pl_response *a, pl_err why)
{
    struct source *s = pl_link_user(l);
    struct job **at = &s->jobs;
    (void)why;
    while (*at && (*at)->question_stream != stream)
        at = &(*at)->next;
    if (*at && a && a->status == 200)
        (*at)->confirmation.verdict = pl_confirm_verdict(&(*at)->question, a->body);
    if (*at)
        finish(s->owner, at);
    if (!a)
        pl_link_close(l);
}

static void on_closed(struct pl_link *l, pl_err why)
{
    struct source *s = pl_link_user(l);
    (void)why;
    while (s->jobs)
        finish(s->owner, &s->jobs);
    *s = (struct source){0};
}

/* Finds or starts the connection to a source. NULL if it cannot be started. */
static struct source *connect_to(struct confirmer *k, const struct pl_confirm_question *q)
{
    static const struct pl_link_events events = {on_established, on_response, on_closed};
    struct source *unused = NULL;
    for (struct source *s = k->source; s < k->source + SOURCES_MAX; s++) {
        if (s->link && strcmp(s->address, q->address) == 0)
            return s;
        unused = s->link ? unused : s;
    }
    if (!unused)
        return NULL;
    unused->owner = k;
    memcpy(unused->address, q->address, sizeof(q->address));
    const struct pl_link_config cfg = {.address = unused->address,
                                       .tls = k->tls,
                                       .events = &events,
                                       .user = unused,
                                       .connect_ms = CONNECT_MS};
    return pl_link_open(k->client, &unused->link, &cfg) == PL_OK ? unused : NULL;
}

static void take_incoming(struct confirmer *k)
{
    for (struct job *jobs = atomic_exchange(&k->incoming, NULL); jobs;) {
        struct source *s = connect_to(k, &jobs->question);
        if (!s) {
            finish(k, &jobs);
            continue;
        }
        struct job **end = &s->jobs;
        while (*end)
            end = &(*end)->next;
        *end = jobs;
        jobs = jobs->next;
        (*end)->next = NULL;
    }
}

/* Questions for which the connection has no free stream wait for an answer to an earlier one. */
static void send_questions(struct source *s)
{
    pl_err e = PL_OK;
    for (struct job *job = s->jobs; s->open && job && e == PL_OK; job = job->next) {
        const struct pl_request r = {.method = PL_LIT("POST"),
                                     .path = route_path(serve_confirm),
                                     .body = PL_ARR(job->question.body)};
        if (!job->question_stream)
            e = pl_link_request(s->link, &job->question_stream, &r, QUESTION_MS);
    }
    if (e != PL_OK && pl_err_code(e) != PL_E_NET_STREAMS)
        pl_link_close(s->link);
}

static void *run(void *arg)
{
    struct confirmer *k = arg;
    while (!k->ending) {
        struct pollfd fds[1 + SOURCES_MAX] = {{.fd = k->fd, .events = POLLIN}};
        eventfd_t count;
        int wait_ms;
        const size_t links = pl_client_poll(k->client, fds + 1, SOURCES_MAX, &wait_ms);
        if (poll(fds, 1 + links, wait_ms) > 0 && fds[0].revents)
            (void)eventfd_read(k->fd, &count);
        pl_client_step(k->client);
        take_incoming(k);
        for (size_t i = 0; i < SOURCES_MAX; i++)
            send_questions(&k->source[i]);
    }
    return NULL;
}

pl_err confirm_start(struct vaultd *vd)
{
    if (!vd->config || vd->config->vaults == 0)
        return PL_OK;
    struct confirmer *k = vd->confirmer = calloc(1, sizeof(*k));
    PL_REQUIRE(k, NO_MEMORY);
    k->vd = vd;
    k->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    vd->stamp_key = pl_arena_take(&vd->secrets, 32);
    PL_REQUIRE(k->fd >= 0 && vd->stamp_key, DAEMON_START);
    PL_TRY(pl_entropy(vd->stamp_key, 32));
    PL_TRY(pl_crypto_new(&k->crypto));
    PL_TRY(pl_client_new(&k->client, k->crypto));
    PL_TRY(
        pl_tls_ctx_new(&k->tls, k->crypto, &(struct pl_tls_config){.insecure_any_server = true}));
    k->running = pthread_create(&k->thread, NULL, run, k) == 0;
    PL_REQUIRE(k->running, DAEMON_START);
    return PL_OK;
}

void confirm_stop(struct vaultd *vd)
{
    struct confirmer *k = vd->confirmer;
    if (!k)
        return;
    k->ending = true;
    if (k->running) {
        (void)eventfd_write(k->fd, 1);
        pthread_join(k->thread, NULL);
    }
    jobs_free(k->incoming);
    pl_client_free(k->client);
    pl_tls_ctx_free(k->tls);
    pl_crypto_free(k->crypto);
    if (k->fd >= 0)
        close(k->fd);
    free(k);
    vd->confirmer = NULL;
}

/* Starts a round of cosignatures, and returns what waits for it. */
static struct pl_wait fresh_round(struct vaultd *vd)
{
    const struct pl_known known = vaultd_known(vd);
    const struct pl_wait on = pl_wait_hold(&known);
    witnesses_want(vd, on.size);
    return on;
}

pl_err confirm_queue(struct worker *w, struct pl_conn *c, uint32_t stream)
{
    struct confirmer *k = w->vd->confirmer;
    PL_REQUIRE(k->questions < QUESTIONS_MAX, PEER_BUDGET);
    struct job *job = job_new(c, stream, 0);
    PL_REQUIRE(job, NO_MEMORY);
    pthread_mutex_lock(&w->vd->mutex);
    pl_confirm_ask(&job->question, &job->confirmation, w->vd->vault, w->turn);
    pthread_mutex_unlock(&w->vd->mutex);
    job->on = fresh_round(w->vd);
    k->questions++;
    job->next = atomic_load(&k->incoming);
    while (!atomic_compare_exchange_weak(&k->incoming, &job->next, job))
        ;
    (void)eventfd_write(k->fd, 1);
    return PL_OK;
}

/* ---- The source ------------------------------------------------------------------------------ */

static void wipe_stamp(struct pl_stamp *stamp) { pl_wipe(stamp, sizeof(*stamp)); }

pl_err serve_confirm(const struct routed *q, struct parked *p)
{
    struct pl_stamp stamp PL_CLEANUP(wipe_stamp) = {0};
    struct worker *w = q->w;
    struct vaultd *vd = w->vd;
    p->type = "application/octet-stream";
    p->body = pl_wr_heap(PL_CONFIRM_ANSWER_BYTES);
    PL_REQUIRE(!witnesses_away(vd), WITNESSES_AWAY);
    w->env.now = vaultd_now(vd);
    PL_TRY(pl_confirm_read(&stamp, &w->env, q->r->body));
    pthread_mutex_lock(&vd->mutex);
    const bool confirms = pl_confirm_answer(&p->body, vd->vault, &stamp);
    pthread_mutex_unlock(&vd->mutex);
    if (confirms)
        p->on = fresh_round(vd);
    return pl_wr_end(&p->body);
}
