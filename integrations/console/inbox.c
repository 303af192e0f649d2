/* The store of requests. Each is one record, which is on disk before anyone is told about it:
 *
 *   id, from, received, expires   the SHA-256 of the statement, the sender's label, Unix times
 *   state, note                   waiting, declined, withdrawn, collected, partial, done, failed
 *                                 or superseded, and why
 *   receipt                       the SHA-256 of the secret with which its sender may close it
 *   summary, key_known, own       what the page shows; `own` if the console made the request
 *   text                          the signer's summary; records of release 0.3.0 lack it
 *   check                         how it compares with the vaults' policies; see check.c
 *   file, change                  while it waits: the approval file, and the console's own change
 *
 * A closed record stays until a day after it expires, so that it cannot be posted again. */
#include "integrations/console/roster.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <string.h>

enum {
    WAITING_MAX = 128,
    RECORDS_MAX = 1024,
    KEEP_S = 24 * 3600,
    LIFE_MAX_S = 2 * 3600, /* vaults accept no statement that is valid for more than an hour */
};

static const char kind[] = "requests";

static int64_t expiry(const json_t *record)
{
    return json_integer_value(json_object_get(record, "expires"));
}

static const char *state_of(const json_t *record)
{
    const char *state = text_of(record, "state");
    return strcmp(state, "waiting") == 0 && expiry(record) < console_now() ? "expired" : state;
}

static bool is_waiting(const json_t *record) { return strcmp(state_of(record), "waiting") == 0; }

static void unlock(struct console **c) { pthread_mutex_unlock(&(*c)->inbox_lock); }

static struct console *lock(struct console *c)
{
    pthread_mutex_lock(&c->inbox_lock);
    return c;
}
#define LOCK_INBOX(c) struct console *locked PL_CLEANUP(unlock) __attribute__((unused)) = lock(c)

void inbox_load(struct console *c) { c->inbox = record_list(c, kind); }

struct reply inbox_check_waiting(const json_t *record)
{
    const char *state = state_of(record), *note = text_of(record, "note");
    if (!record)
        return reply_refuse(404, "NOT_FOUND", "This console has no such request.");
    if (strcmp(state, "waiting") == 0)
        return (struct reply){200, NULL};
    if (strcmp(state, "expired") == 0)
        return reply_refuse(410, "STATEMENT_EXPIRED", "This request has expired.");
    if (strcmp(state, "declined") == 0)
        return reply_refuse(410, "APPROVAL_REFUSED", "This request was declined%s%s",
                            *note ? ": " : ".", note);
    return reply_refuse(410, "STATEMENT_SPENT",
                        "This request is closed (%s), and cannot be used again.", state);
}

/* Stores a copy of `record` with the members of `news`, which it frees. */
static struct reply update(struct console *c, json_t *record, json_t *news)
{
    char link[LINK_SIZE];
    json_auto_t *owned = news, *next = json_copy(record);
    if (json_object_update(next, owned) != 0)
        return reply_error(PL_FAIL(NO_MEMORY), "");
    if (strcmp(text_of(next, "state"), "waiting") != 0) {
        json_object_del(next, "file");
        json_object_del(next, "change");
    }
    const char *id = text_of(next, "id");
    const pl_err e = record_write(c, kind, id, next);
    if (e != PL_OK)
        return reply_error(e, "the console cannot store the request");
    json_object_set(c->inbox, id, next);
    snprintf(link, sizeof(link), "%s/#/request/%s", c->url, id);
    return reply_ok(json_pack("{ss,ss}", "id", id, "link", link));
}

static json_t *text_with_warning(struct pl_approval *roster)
{
    json_auto_t *text = request_text(&roster, 1);
    const char *obstacle = text ? roster_obstacle(roster) : NULL;
    if (!obstacle)
        return json_incref(text);
    return json_sprintf("WARNING: Sign this with `pleiad approve FILE` instead, because %s.\n%s",
                        obstacle, json_string_value(text));
}

/* The text of a request for a roster names its first signer as the one who asks. */
static struct reply store_file(struct console *c, json_t *record, struct pl_approval *a)
{
    return update(c, record,
                  json_pack("{ss,so,so*}", "file", pl_approval_bytes(a).p, "summary",
                            request_summary(c, a), "text",
                            is_roster_request(a) ? text_with_warning(a) : NULL));
}

static pl_err open_file(struct pl_approval **out, const struct console *c, const json_t *record)
{
    const char *file = text_of(record, "file");
    PL_TRY(pl_approval_open(out, file, strlen(file)));
    return roster_check(c, *out);
}

/* Removes old records, and the oldest closed one if there are too many. Counts those that wait. */
static size_t prune(struct console *c)
{
    const char *id;
    json_t *record, *oldest = NULL;
    void *next;
    size_t waiting = 0;
    json_object_foreach_safe(c->inbox, next, id, record)
    {
        if (is_waiting(record)) {
            waiting++;
        } else if (expiry(record) < console_now() - KEEP_S) {
            record_remove(c, kind, id);
            json_object_del(c->inbox, id);
        } else if (!oldest || expiry(record) < expiry(oldest)) {
            oldest = record;
        }
    }
    if (oldest && json_object_size(c->inbox) >= RECORDS_MAX) {
        json_auto_t *held = json_incref(oldest);
        record_remove(c, kind, text_of(held, "id"));
        json_object_del(c->inbox, text_of(held, "id"));
    }
    return waiting;
}

static struct reply merge(struct console *c, json_t *record, const struct pl_approval *request)
{
    struct pl_approval *known PL_CLEANUP(pl_approval_cleanup) = NULL;
    const struct pl_approval_signature *s;
    const struct reply r = inbox_check_waiting(record);
    if (r.status != 200)
        return r;
    pl_err e = open_file(&known, c, record);
    for (size_t i = 0; e == PL_OK && (s = pl_approval_signature_at(request, i)); i++) {
        e = pl_approval_add_envelope(known, s->envelope);
        if (pl_err_code(e) == PL_E_APPROVAL_TWICE)
            e = PL_OK;
    }
    return e == PL_OK ? store_file(c, record, known) : reply_error(e, "");
}

struct reply inbox_add(struct console *c, struct pl_approval *request, const char *from,
                       json_t *change)
{
    const struct pl_approval_info *info = pl_approval_about(request);
    char id[ID_SIZE], receipt[ID_SIZE], receipt_id[ID_SIZE];
    uint8_t random[32];
    pl_err e = pl_approval_current(request);
    if (e == PL_OK)
        e = roster_admit(c, request);
    if (e == PL_OK)
        e = pl_entropy(random, sizeof(random));
    if (e != PL_OK)
        return reply_error(e, is_roster_request(request) ? pl_hsm_detail() : "");
    if (info->expires_s > console_now() + LIFE_MAX_S && !is_roster_request(request))
        return reply_refuse(422, "LIFETIME", "the request is valid for longer than vaults accept");
    pl_hex(id, PL_ARR(info->challenge));
    json_auto_t *key_known = is_roster_request(request) || (change && c->roster)
                                 ? json_true()
                                 : request_key_known(c, request);
    json_auto_t *text = roster_text(c, request);
    LOCK_INBOX(c);
    json_t *known = json_object_get(c->inbox, id);
    if (known)
        return merge(c, known, request);
    if (prune(c) >= WAITING_MAX)
        return reply_refuse(429, "INBOX_FULL", "%d requests are waiting already", WAITING_MAX);
    json_auto_t *record =
        json_pack("{ss,ss,ss,sI,sI,sO*,sO,sb}", "id", id, "state", "waiting", "from", from,
                  "received", (json_int_t)console_now(), "expires", (json_int_t)info->expires_s,
                  "change", change, "key_known", key_known, "own", change != NULL);
    json_object_set(record, "text", text);
    pl_hex(receipt, PL_ARR(random));
    console_digest(receipt_id, pl_span_str(receipt));
    json_object_set_new(record, "receipt", json_string(receipt_id));
    const struct reply r = store_file(c, record, request);
    if (r.status != 200)
        return r;
    if (!change)
        json_object_set_new(r.body, "receipt", json_string(receipt));
    pl_event(PL_LOG_INFO, "request", "code", info->code, "op", info->op, "key", info->key, "from",
             from, NULL);
    return r;
}

struct reply inbox_add_passkey(struct console *c, const char *id,
                               const struct pl_passkey_assertion *assertion)
{
    struct pl_approval *a PL_CLEANUP(pl_approval_cleanup) = NULL;
    LOCK_INBOX(c);
    json_t *record = json_object_get(c->inbox, id);
    const struct reply r = inbox_check_waiting(record);
    if (r.status != 200)
        return r;
    pl_err e = open_file(&a, c, record);
    if (e == PL_OK)
        e = pl_approval_add_passkey(a, assertion);
    if (e != PL_OK)
        return reply_error(e, pl_hsm_detail());
    const struct pl_approval_info *info = pl_approval_about(a);
    pl_event(PL_LOG_INFO, "approval", "code", info->code, "principal",
             pl_approval_signature_at(a, info->signatures - 1)->principal, NULL);
    return store_file(c, record, a);
}

static struct reply settle(struct console *c, json_t *record, const char *state, const char *note)
{
    pl_event(PL_LOG_INFO, "request-state", "code",
             text_of(json_object_get(record, "summary"), "code"), "state", state, NULL);
    return update(c, record, json_pack("{ss,ss}", "state", state, "note", note));
}

static void follow_roster(struct console *c, json_t *record)
{
    struct pl_approval *a PL_CLEANUP(pl_approval_cleanup) = NULL;
    const bool done = roster_is(c, text_of(record, "id"));
    if (open_file(&a, c, record) == PL_OK)
        json_decref(store_file(c, record, a).body);
    else if (is_roster_record(record))
        json_decref(settle(c, record, done ? "done" : "superseded", "").body);
}

void inbox_follow_roster(struct console *c)
{
    const char *id;
    json_t *record;
    LOCK_INBOX(c);
    json_auto_t *records = json_copy(c->inbox);
    json_object_foreach(records, id, record)
    {
        if (is_waiting(record))
            follow_roster(c, record);
    }
}

struct reply inbox_settle(struct console *c, const char *id, const char *state, const char *note)
{
    LOCK_INBOX(c);
    json_t *record = json_object_get(c->inbox, id);
    /* A change that has reached some vaults can only reach more of them. */
    const bool continues = strcmp(state_of(record), "partial") == 0 &&
                           (strcmp(state, "done") == 0 || strcmp(state, "partial") == 0);
    const struct reply r = continues ? (struct reply){200, NULL} : inbox_check_waiting(record);
    return r.status == 200 ? settle(c, record, state, note) : r;
}

void inbox_set_check(struct console *c, const char *id, json_t *check, const json_t *checked)
{
    LOCK_INBOX(c);
    json_auto_t *owned = check;
    json_t *record = json_object_get(c->inbox, id);
    if (record)
        json_decref(update(c, record,
                           json_pack("{sO,sO?,sO*}", "check", owned, "key_known",
                                     json_object_get(checked, "key_known"), "text",
                                     json_object_get(checked, "text")))
                        .body);
}

json_t *inbox_get(struct console *c, const char *id)
{
    LOCK_INBOX(c);
    const json_t *record = json_object_get(c->inbox, id);
    json_t *copy = json_deep_copy(record);
    json_object_set_new(copy, "state", json_string(state_of(record)));
    return copy;
}

json_t *inbox_find_own(struct console *c, const char *member, const char *value)
{
    const char *id;
    json_t *record;
    LOCK_INBOX(c);
    json_object_foreach(c->inbox, id, record)
    {
        if (is_waiting(record) &&
            strcmp(text_of(json_object_get(record, "change"), member), value) == 0)
            return json_string(id);
    }
    return NULL;
}

json_t *inbox_list(struct console *c)
{
    static const char *const brief[] = {
        "op", "name", "code", "missing", "requester_name", "needed", "requester_member", "reason"};
    json_t *list = json_array(), *record;
    const char *id;
    LOCK_INBOX(c);
    json_object_foreach(c->inbox, id, record)
    {
        const json_t *summary = json_object_get(record, "summary");
        json_t *short_summary = json_object();
        for (size_t i = 0; i < sizeof(brief) / sizeof(brief[0]); i++)
            json_object_set_new(short_summary, brief[i],
                                json_deep_copy(json_object_get(summary, brief[i])));
        json_array_append_new(
            list, json_pack("{ss,ss,ss,sI,sI,so,sb,so*,so?,ss}", "id", id, "state",
                            state_of(record), "from", text_of(record, "from"), "received",
                            json_integer_value(json_object_get(record, "received")), "expires",
                            (json_int_t)expiry(record), "summary", short_summary, "own",
                            json_is_true(json_object_get(record, "own")), "check",
                            json_deep_copy(json_object_get(record, "check")), "key_known",
                            json_deep_copy(json_object_get(record, "key_known")), "text",
                            text_of(record, "text")));
    }
    return list;
}
