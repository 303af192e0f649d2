/* The history of all keys and of the team, in the sentences of `pleiad audit read --all`. */
#include "integrations/console/vaults.h"
#include "private/history.h"

#include <string.h>

enum {
    ENTRIES_MAX = 200000, /* that one reading keeps in memory */
    EVENTS_MAX = 2000,    /* of each kind in a reply */
};

/* Routine events must not displace those that need attention, so each kind has its own limit. */
enum kind { KIND_DOUBTFUL, KIND_TEAM, KIND_READ, KIND_OTHER, KINDS };

struct page {
    const char *key; /* "": all */
    json_t *events;  /* the oldest first */
    json_t *problems;
};

static pl_err add_problem(void *arg, const struct pl_history_problem *p)
{
    const struct page *page = arg;
    char id[2 * PL_ID_BYTES + 1] = "";
    if (*page->key && p->key && strcmp(p->key, page->key) != 0)
        return PL_OK;
    if (p->vault_id)
        pl_hex(id, pl_span(p->vault_id, PL_ID_BYTES));
    json_auto_t *problem = json_pack("{ss*,ss,ss,ss,sb}", "key", p->key, "vault_id", id, "problem",
                                     p->name, "text", p->text, "failed", p->error != NULL);
    for (size_t i = 0; i < json_array_size(page->problems); i++)
        if (json_equal(json_array_get(page->problems, i), problem))
            return PL_OK;
    PL_REQUIRE(json_array_append(page->problems, problem) == 0, NO_MEMORY);
    return PL_OK;
}

/* The retired shares of a key are called NAME@GENERATION. */
static bool is_about(const char *name, const char *key)
{
    const size_t n = strlen(key);
    return strncmp(name, key, n) == 0 && (name[n] == '\0' || name[n] == '@');
}

/* A sentence may end within a character, and a vault may have logged any bytes. */
static json_t *text_from(const char *text)
{
    json_t *whole = json_string(text);
    if (whole)
        return whole;
    char ascii[PL_AUDIT_SENTENCE_SIZE] = "";
    for (size_t i = 0; text[i] && i + 1 < sizeof(ascii); i++)
        ascii[i] = (char)((unsigned char)text[i] < 0x80 ? text[i] : '?');
    return json_string(ascii);
}

static pl_err add_event(void *arg, const struct pl_audit_sentence *s)
{
    const struct page *page = arg;
    if (*page->key && !is_about(s->key, page->key))
        return PL_OK;
    json_t *event =
        json_pack("{sI,so,so,ss,sb,sb,sb,sb,sb,sb}", "time", (json_int_t)s->when_s, "who",
                  text_from(s->who), "what", text_from(s->what), "vaults", s->vaults, "proved",
                  s->proved, "doubtful", s->doubtful, "refused", s->refused, "approved",
                  s->approved, "only_reads", s->only_reads, "of_team", s->of_team);
    PL_REQUIRE(json_array_append_new(page->events, event) == 0, NO_MEMORY);
    return PL_OK;
}

static enum kind kind_of(const json_t *event)
{
    if (json_is_true(json_object_get(event, "doubtful")))
        return KIND_DOUBTFUL;
    if (json_is_true(json_object_get(event, "of_team")))
        return KIND_TEAM;
    return json_is_true(json_object_get(event, "only_reads")) ? KIND_READ : KIND_OTHER;
}

static json_t *newest_of(const json_t *events)
{
    json_t *newest = json_array();
    size_t taken[KINDS] = {0};
    for (size_t i = json_array_size(events); i-- > 0;)
        if (taken[kind_of(json_array_get(events, i))]++ < EVENTS_MAX)
            json_array_append(newest, json_array_get(events, i));
    return newest;
}

static pl_err read_history(struct page *page, const struct console *c, int64_t since_s)
{
    struct handle *handle PL_CLEANUP(handle_release) = handle_take(c);
    struct pl_history h PL_CLEANUP(pl_history_end) = {.hsm = handle->hsm,
                                                      .order = {.whole_logs = c->roster != NULL,
                                                                .since_s = since_s,
                                                                .events_max = ENTRIES_MAX,
                                                                .problem = add_problem,
                                                                .arg = page}};
    const struct pl_audit_wording wording = {
        .path_of = pl_history_path_of, .paths = &h.paths, .each = add_event, .arg = page};
    const pl_err listed = pl_history_sources_list_all(&h.sources, h.hsm, c->config->hsm.folder);
    PL_TRY(pl_history_report(&h, NULL, NULL, listed));
    PL_TRY(pl_history_read(&h));
    PL_TRY(pl_history_finish(&h));
    return pl_audit_sentences(&h.ready, &wording);
}

/* The query may have `since`, a Unix time, and `key`, a name as people see it. */
struct reply audit_show(const struct call *call)
{
    static pthread_mutex_t reading = PTHREAD_MUTEX_INITIALIZER; /* bounds the memory */
    json_auto_t *events = json_array(), *problems = json_array();
    struct page page = {text_of(call->json, "key"), events, problems};
    const char *since = text_of(call->json, "since");
    uint64_t since_s = 0;
    if (*since && (pl_undecimal(&since_s, pl_span_str(since)) != PL_OK || since_s > INT64_MAX))
        return reply_refuse(400, "TIME", "Give `since` as a Unix time in seconds.");
    pthread_mutex_lock(&reading);
    const pl_err e = read_history(&page, call->console, (int64_t)since_s);
    pthread_mutex_unlock(&reading);
    if (pl_err_code(e) == PL_E_AUDIT_LONG)
        return reply_refuse(422, pl_error_name(e),
                            "This period has more than %d log entries. Choose a shorter one, or "
                            "run `pleiad audit read` at a terminal.",
                            ENTRIES_MAX);
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    json_t *newest = newest_of(events);
    const size_t omitted = json_array_size(events) - json_array_size(newest);
    return reply_ok(json_pack("{so,sO,sI}", "events", newest, "problems", problems, "omitted",
                              (json_int_t)omitted));
}
