/* Calls that wait for approvals.
 *
 * When a vault denies a call for lack of approvals, the agent writes the request to
 * approvals/ID.json in the socket directory. Approvers sign that file and put the result beside it,
 * under any name that starts with ID. The call is repeated with each file that arrives, until the
 * vault accepts it, the time is up, the client hangs up or someone removes the request. Only the
 * vault decides whether the signatures suffice. With --to, the request is also posted to a console,
 * whose signatures are tried like a file. */
#include "daemons/agent/keys/keys.h"
#include "platform/failure.h"
#include "private/approval.h"
#include "private/cleanup.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    ID_BYTES = 6,
    ID_DIGITS = 2 * ID_BYTES,
    FILES_MAX = 32, /* that are tried for one request */
    POLL_MS = 200,
    CONSOLE_MS = 500,
    REPOST_MS = 5000,
};

struct wait {
    struct agent_client *client;
    struct agent_key *key;
    const struct pl_hsm_call *calls;
    size_t n;
    char id[ID_DIGITS + 1], dir[PATH_MAX], path[PATH_MAX];
    struct pl_approval *request;  /* with the signatures so far */
    struct pl_wr seen[FILES_MAX]; /* its first text, and each file that was tried */
    size_t seen_n;
    struct pl_inbox *inbox;
    struct pl_approval *posted; /* the console's copy */
    int64_t console_due_ms;
    bool done;
    pl_err outcome;
    struct pl_hsm_result *result;
};

static pl_err attempt(struct pl_hsm_result **out, struct agent_key *key,
                      const struct pl_hsm_call *calls, size_t n)
{
    const bool large = agent_turn_begin(key, calls, n);
    const pl_err e = agent_sdk(n > 1 ? pl_hsm_batch(key->handle, calls, n, out)
                                     : pl_hsm_run(key->handle, calls, out));
    if (large)
        agent_turn_end();
    return e;
}

/* `e` is the outcome of the last attempt. */
static bool lacks_approvals(pl_err e) { return pl_failure_diagnosis(e).approvable; }

/* ---- The directory --------------------------------------------------------------------------- */

/* Whether the file belongs to the request with this id, or with NULL to any request. */
static bool belongs(const char *name, const char *id)
{
    return id ? strncmp(name, id, ID_DIGITS) == 0 : strspn(name, "0123456789abcdef") >= ID_DIGITS;
}

static void remove_files(const char *path, const char *id)
{
    DIR *dir PL_CLEANUP(pl_dir_cleanup) = opendir(path);
    for (const struct dirent *entry; dir && (entry = readdir(dir));)
        if (belongs(entry->d_name, id))
            unlinkat(dirfd(dir), entry->d_name, 0);
}

pl_err agent_approvals_start(const struct agent *agent)
{
    char path[PATH_MAX];
    agent_path(path, agent, AGENT_APPROVALS);
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return agent_explain(pl_file_err(errno), "%s", path);
    remove_files(path, NULL);
    return PL_OK;
}

static pl_err path_in(char out[static PATH_MAX], const char *dir, const char *name,
                      const char *suffix)
{
    const int n = snprintf(out, PATH_MAX, "%s/%s%s", dir, name, suffix);
    PL_REQUIRE(n > 0 && n < PATH_MAX, FILE_KIND);
    return PL_OK;
}

static pl_err publish(struct wait *w)
{
    const struct agent_client *c = w->client;
    const unsigned wait_s = c->agent->config->approval_wait_s;
    struct pl_hsm_result *request PL_CLEANUP(pl_result_cleanup) = NULL;
    uint8_t id[ID_BYTES];
    PL_TRY(pl_random(id, sizeof(id)));
    pl_hex(w->id, PL_ARR(id));
    agent_path(w->dir, c->agent, AGENT_APPROVALS);
    PL_TRY(path_in(w->path, w->dir, w->id, ".json"));
    PL_TRY(
        agent_sdk(pl_hsm_approval_request(w->key->handle, w->calls, w->n, NULL, wait_s, &request)));
    const struct pl_span text = agent_result_span(request);
    PL_TRY(agent_sdk(pl_approval_open(&w->request, text.p, text.n)));
    w->seen[w->seen_n++] = pl_wr_heap(PL_APPROVAL_BYTES_MAX);
    pl_wr_bytes(w->seen, text);
    PL_TRY(agent_explain(pl_file_write(w->path, text, 0644, PL_FILE_NEW), "%s", w->path));
    pl_event(PL_LOG_INFO, "approval-needed", "protocol", agent_client_protocol(c), "uid",
             pl_num(c->user), "pid", pl_num((uint64_t)c->pid), "client", agent_client_name(c),
             "key", w->key->name, "request", w->path, "code", pl_approval_about(w->request)->code,
             "wait_s", pl_num(wait_s), NULL);
    return PL_OK;
}

/* ---- Waiting --------------------------------------------------------------------------------- */

static pl_err attempt_with(struct wait *w, const struct pl_approval *approval)
{
    const struct pl_bytes file = pl_approval_bytes(approval);
    struct pl_hsm_call *calls = calloc(w->n, sizeof(*calls));
    struct pl_hsm_options options = w->calls->options ? *w->calls->options : PL_HSM_OPTIONS();
    PL_REQUIRE(calls, NO_MEMORY);
    memcpy(calls, w->calls, w->n * sizeof(*calls));
    options.approval = &file;
    options.approvals = 1;
    calls->options = &options;
    const pl_err e = attempt(&w->result, w->key, calls, w->n);
    free(calls);
    return e;
}

/* Makes a copy of the request that also has the new signatures in `text`. */
static pl_err merge(struct pl_approval **out, const struct pl_approval *request,
                    struct pl_span text)
{
    struct pl_approval *file PL_CLEANUP(pl_approval_cleanup) = NULL;
    const struct pl_bytes known = pl_approval_bytes(request);
    pl_err e = agent_explain(PL_FAIL(CALL_ARGUMENT), "nobody has signed it");
    PL_TRY(agent_sdk(pl_approval_open(&file, text.p, text.n)));
    PL_TRY(agent_sdk(pl_approval_open(out, known.p, known.n)));
    for (size_t i = 0; i < pl_approval_about(file)->signatures; i++)
        e = agent_sdk(pl_approval_add_envelope(*out, pl_approval_signature_at(file, i)->envelope));
    return pl_approval_about(*out)->signatures > pl_approval_about(request)->signatures ? PL_OK : e;
}

/* Repeats the call with a file's signatures. They are dropped if the vault finds fault with them.
 */
static void try_file(struct wait *w, const char *path, struct pl_span text)
{
    struct pl_approval *merged = NULL;
    pl_err e = merge(&merged, w->request, text);
    const bool attempted = e == PL_OK;
    if (attempted)
        e = attempt_with(w, merged);
    const enum pl_agent_status status = agent_status(e);
    const bool more = lacks_approvals(e);
    pl_approval_close(more ? w->request : merged);
    if (more)
        w->request = merged;
    w->outcome = e;
    w->done =
        attempted && !more &&
        (status == PL_AGENT_OK || status == PL_AGENT_MISMATCH || status == PL_AGENT_UNAVAILABLE ||
         pl_err_code(e) == PL_E_DENIED || pl_err_code(e) == PL_E_STATE);
    if (!w->done)
        pl_event(more ? PL_LOG_INFO : PL_LOG_WARN,
                 more ? "approval-incomplete" : "approval-ignored", "file", path, "code",
                 pl_error_name(e), "reason", agent_detail(), NULL);
}

static void look_at(struct wait *w, const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_BYTES_MAX);
    char path[PATH_MAX];
    struct stat st;
    if (w->seen_n == FILES_MAX || path_in(path, w->dir, name, "") != PL_OK ||
        lstat(path, &st) != 0 || !S_ISREG(st.st_mode) ||
        pl_file_read(&text, path, PL_APPROVAL_BYTES_MAX) != PL_OK || text.n == 0)
        return;
    for (size_t i = 0; i < w->seen_n; i++)
        if (pl_span_eq(pl_wr_span(&w->seen[i]), pl_wr_span(&text)))
            return;
    w->seen[w->seen_n] = text;
    text = (struct pl_wr){0};
    try_file(w, path, pl_wr_span(&w->seen[w->seen_n++]));
}

static void collect(struct wait *w)
{
    DIR *dir PL_CLEANUP(pl_dir_cleanup) = opendir(w->dir);
    for (const struct dirent *entry; dir && !w->done && (entry = readdir(dir));)
        if (belongs(entry->d_name, w->id))
            look_at(w, entry->d_name);
}

static pl_err post(struct wait *w)
{
    char from[HOST_NAME_MAX + 96], host[HOST_NAME_MAX + 1] = "";
    struct pl_inbox_config console = w->client->agent->config->console;
    gethostname(host, HOST_NAME_MAX);
    snprintf(from, sizeof(from), "agent on %s (%s, %s %.32s)", host,
             agent_client_protocol(w->client), w->client->peer ? "client" : "user",
             w->client->peer ? agent_client_name(w->client) : pl_num(w->client->user));
    console.from = from;
    if (!w->posted)
        PL_TRY(agent_sdk(pl_approval_open(&w->posted, w->seen->p, w->seen->n)));
    PL_TRY(agent_sdk(pl_inbox_post(&w->inbox, &console, w->posted)));
    pl_event(PL_LOG_INFO, "approval-posted", "code", pl_approval_about(w->posted)->code, "console",
             console.url, NULL);
    return PL_OK;
}

/* A console that fails ends nothing, since approvals can still arrive as files. */
static void consult_console(struct wait *w)
{
    const char *url = w->client->agent->config->console.url;
    size_t added = 0;
    if (!url || w->done || pl_clock_mono_ms() < w->console_due_ms)
        return;
    const pl_err e = w->inbox ? agent_sdk(pl_inbox_wait(w->inbox, w->posted, 0, &added)) : post(w);
    w->console_due_ms = pl_clock_mono_ms() + (e == PL_OK ? CONSOLE_MS : REPOST_MS);
    if (pl_err_code(e) == PL_E_APPROVAL_REFUSED) {
        w->outcome = agent_explain(PL_FAIL(DENIED), "the request %s was declined", w->id);
        w->done = true;
    } else if (e != PL_OK) {
        pl_event(PL_LOG_WARN, "console-failed", "console", url, "code", pl_error_name(e), "reason",
                 agent_detail(), NULL);
    } else if (added > 0) {
        const struct pl_bytes file = pl_approval_bytes(w->posted);
        try_file(w, url, pl_span(file.p, file.n));
    }
}

static pl_err await(struct wait *w)
{
    const unsigned wait_s = w->client->agent->config->approval_wait_s;
    const int64_t end_ms = pl_clock_mono_ms() + (int64_t)wait_s * 1000;
    struct pollfd client = {.fd = w->client->fd, .events = POLLRDHUP};
    while (pl_clock_mono_ms() < end_ms) {
        if (poll(&client, 1, POLL_MS) > 0)
            return agent_explain(PL_FAIL(DENIED), "the connection ended before %s was approved",
                                 w->id);
        if (access(w->path, F_OK) != 0)
            return agent_explain(PL_FAIL(DENIED), "the request %s was removed", w->id);
        collect(w);
        consult_console(w);
        if (w->done)
            return w->outcome;
    }
    return agent_explain(PL_FAIL(DENIED), "the request %s was not approved within %u s", w->id,
                         wait_s);
}

static pl_err request_and_await(struct wait *w)
{
    char denial[AGENT_DETAIL_SIZE];
    snprintf(denial, sizeof(denial), "%s", agent_detail());
    pl_err e = publish(w);
    if (agent_own_trouble(e))
        return e;
    if (e != PL_OK)
        return agent_explain(PL_FAIL(DENIED), "%s; the agent could not request it: %s [%s]", denial,
                             pl_error_message(e, agent_detail()), pl_error_name(e));
    e = await(w);
    remove_files(w->dir, w->id);
    const enum pl_inbox_outcome failure = w->done ? PL_INBOX_FAILED : PL_INBOX_WITHDRAWN;
    pl_inbox_close(w->inbox, e == PL_OK ? PL_INBOX_DONE : failure);
    pl_approval_close(w->posted);
    if (e == PL_OK)
        pl_event(PL_LOG_INFO, "approved", "key", w->key->name, "request", w->path, NULL);
    return e;
}

pl_err agent_call(struct pl_hsm_result **out, struct agent_client *c, struct agent_key *key,
                  const struct pl_hsm_call *calls, size_t n)
{
    PL_TRY(agent_key_check_use(c, key, calls->op));
    pl_err e = attempt(out, key, calls, n);
    if (!lacks_approvals(e) || c->agent->config->approval_wait_s == 0)
        return e;
    struct wait *w = agent_client_begin_wait(c) ? malloc(sizeof(*w)) : NULL;
    if (w) {
        *w = (struct wait){.client = c, .key = key, .calls = calls, .n = n};
        e = request_and_await(w);
        *out = w->result;
        for (size_t i = 0; i < w->seen_n; i++)
            pl_wr_free(&w->seen[i]);
        pl_approval_close(w->request);
        free(w);
    } else {
        e = agent_explain(e, "%s; %d requests of this user are waiting already", agent_detail(),
                          AGENT_USER_WAITING_MAX);
    }
    agent_client_end_wait(c);
    return e;
}
