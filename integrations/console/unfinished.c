/* Changes that some vault lacks. Each is a record, which the overview's thread finishes when the
 * vault answers. A repair cannot replace them: it needs the owner's key and presents no approvals.
 *
 *   change        with `only`, the vaults that lack it; see changes.h
 *   vaults        how many vaults the key has
 *   file          the signed approval, which may still be valid there
 *   requests      the ids of the inbox's requests that are done once the change is
 *   state         waiting for a vault, approval (the request `asked` waits), or stopped
 *   tries, next   how often a vault answered without making it, and the Unix time of the next try
 *
 * A record is changed only by the holder of its change's lock. */
#include "integrations/console/changes.h"

#include <string.h>

enum { BACKOFF_MAX_LOG2 = 8 };

static const char kind[] = "changes";

/* Freezing and unfreezing a key share one id, so that the later replaces the earlier. */
static void id_of(char out[static ID_SIZE], const json_t *change)
{
    json_auto_t *text = changes_state(change)
                            ? json_string(text_of(change, "key"))
                            : json_sprintf("%s %s %s %s %s", text_of(change, "key"),
                                           text_of(change, "action"), text_of(change, "profile"),
                                           text_of(change, "group"), text_of(change, "passkey"));
    console_digest(out, pl_span(json_string_value(text), json_string_length(text)));
}

static bool in_state(const json_t *record, const char *state)
{
    return strcmp(text_of(record, "state"), state) == 0;
}

static json_int_t number_of(const json_t *record, const char *name)
{
    return json_integer_value(json_object_get(record, name));
}

static json_t *lagging_of(const json_t *record)
{
    return json_object_get(json_object_get(record, "change"), "only");
}

/* ---- Notes ----------------------------------------------------------------------------------- */

static void append(json_t **text, json_t *more)
{
    json_t *longer = *text && more
                         ? json_sprintf("%s %s", json_string_value(*text), json_string_value(more))
                         : NULL;
    if (longer) {
        json_decref(*text);
        *text = longer;
    }
    json_decref(more);
}

json_t *lagging_note(const struct console *c, size_t vaults, json_t *lagging)
{
    const char *id, *said = "";
    json_t *vault, *note = json_sprintf("%zu of %zu vaults made the change.",
                                        vaults - json_object_size(lagging), vaults);
    json_object_foreach(lagging, id, vault)
    {
        json_auto_t *name = vault_name(c, text_of(vault, "endpoint"));
        const char *error = text_of(vault, "error"), *detail = text_of(vault, "detail");
        const char *who = name ? json_string_value(name) : id;
        if (pl_code_topic(pl_code_named(error)) == PL_TOPIC_NETWORK)
            append(&note, json_sprintf("%s does not answer.", who));
        else if (strcmp(detail, said) == 0)
            append(&note, json_sprintf("%s lacks it too.", who));
        else
            append(&note, json_sprintf("%s lacks it: %s [%s].", who, said = detail, error));
    }
    return note;
}

static json_t *note_of(const struct console *c, const json_t *record)
{
    json_t *note = lagging_note(c, (size_t)number_of(record, "vaults"), lagging_of(record));
    if (in_state(record, "waiting"))
        append(&note, json_string("The console finishes the change as soon as it can."));
    else if (in_state(record, "approval"))
        append(&note, json_string("Finishing it needs a new approval, which waits in the inbox."));
    else
        append(&note, json_string("The console has stopped trying."));
    return note;
}

static void tell_requests(struct console *c, const json_t *record, const char *state,
                          const char *note)
{
    const json_t *requests = json_object_get(record, "requests");
    for (size_t i = 0; i < json_array_size(requests); i++) {
        const char *id = json_string_value(json_array_get(requests, i));
        json_decref(inbox_settle(c, id ? id : "", state, note ? note : "").body);
    }
}

/* ---- Records --------------------------------------------------------------------------------- */

static void withdraw(struct console *c, const json_t *record)
{
    json_decref(inbox_settle(c, text_of(record, "asked"), "withdrawn", "").body);
}

static void forget(struct console *c, const char *id, const json_t *record, const char *why)
{
    tell_requests(c, record, "partial", why);
    withdraw(c, record);
    record_remove(c, kind, id);
}

/* Stores the record, or removes it if no vault lags, and returns its note. */
static json_t *store(struct console *c, const char *id, json_t *record)
{
    if (json_object_size(lagging_of(record)) == 0) {
        tell_requests(c, record, "done", "");
        withdraw(c, record);
        record_remove(c, kind, id);
        return json_string("");
    }
    if (record_write(c, kind, id, record) != PL_OK)
        json_object_set_new(record, "state", json_string("stopped"));
    json_t *note = note_of(c, record);
    tell_requests(c, record, "partial", json_string_value(note));
    overview_refresh(c); /* which wakes the thread */
    return note;
}

static json_t *promoted_document(const struct key *key, const json_t *change)
{
    const struct pl_admin_plan *plan = pl_admin_planned(key->admin);
    if (!plan || strcmp(plan->op, "promote") != 0)
        return json_incref(json_object_get(change, "document"));
    return json_loadb(plan->document.p, plan->document.n, 0, NULL);
}

json_t *unfinished_record(struct key *key, json_t *change, const struct outcome *o,
                          const json_t *request)
{
    struct console *c = key->console;
    char id[ID_SIZE];
    id_of(id, change);
    json_auto_t *old = record_read(c, kind, id), *rest = json_copy(change);
    json_auto_t *requests = json_array();
    if (change_is(json_object_get(old, "change"), text_of(change, "action")))
        json_array_extend(requests, json_object_get(old, "requests"));
    else if (old)
        forget(c, id, old, "A later change replaced it before it reached every vault.");
    if (strcmp(text_of(old, "asked"), text_of(request, "id")) != 0)
        withdraw(c, old);
    json_array_append(requests, json_object_get(request, "id"));
    json_object_set(rest, "only", o->lagging);
    json_object_set_new(rest, "document", promoted_document(key, change));
    json_auto_t *record =
        json_pack("{sO,sI,ss,sO,ss}", "change", rest, "vaults", (json_int_t)o->vaults, "file",
                  text_of(request, "file"), "requests", requests, "state", "waiting");
    return store(c, id, record);
}

/* ---- Finishing ------------------------------------------------------------------------------- */

static struct outcome attempt(struct key *key, json_t *change, const char *approval)
{
    const struct outcome o = change_apply(key, change, change_plan(key, change), approval);
    json_object_set(change, "only", o.lagging);
    return o;
}

static bool has_temporary_error(json_t *lagging)
{
    const char *id;
    json_t *vault;
    json_object_foreach(lagging, id, vault)
    {
        if (json_is_true(json_object_get(vault, "temporary")))
            return true;
    }
    return false;
}

/* Returns the next state. An approval does not cover a vault that was down when it was requested,
 * and it expires, so a vault that refuses it is asked what it needs now. */
static const char *advance(struct key *key, json_t *record)
{
    json_t *change = json_object_get(record, "change");
    struct outcome o PL_CLEANUP(outcome_free) = attempt(key, change, text_of(record, "file"));
    if (o.refused && *text_of(record, "file")) {
        outcome_free(&o);
        o = attempt(key, change, "");
    }
    json_auto_t *copy = json_deep_copy(change); /* the inbox keeps it */
    json_auto_t *asked = o.lacks_approvals ? change_ask(key, copy).body : NULL;
    if (json_object_set(record, "asked", json_object_get(asked, "id")) == 0)
        return "approval";
    return pl_err_code(o.error) != PL_E_CHANGE_OVERTAKEN && has_temporary_error(o.lagging)
               ? "waiting"
               : "stopped";
}

static bool awaits_approval(struct console *c, const json_t *record)
{
    json_auto_t *request = inbox_get(c, text_of(record, "asked"));
    return in_state(record, "approval") && in_state(request, "waiting");
}

/* `by_hand` also revives a change that has stopped. */
static void finish(struct console *c, const char *id, const json_t *seen, bool by_hand)
{
    struct key key PL_CLEANUP(key_close) = {0};
    const json_t *change = json_object_get(seen, "change");
    const pl_err e = key_open_with(&key, c, text_of(change, "key"), change_lock(c, change));
    json_auto_t *record = record_read(c, kind, id);
    if (!record || awaits_approval(c, record))
        return;
    const bool go = e == PL_OK && (by_hand || in_state(record, "waiting"));
    const json_int_t tries = by_hand ? 0 : number_of(record, "tries");
    const int64_t pause_s = INT64_C(1) << (tries < BACKOFF_MAX_LOG2 ? tries : BACKOFF_MAX_LOG2);
    json_object_set_new(record, "state", json_string(go ? advance(&key, record) : "stopped"));
    json_object_set_new(record, "tries", json_integer(tries + 1));
    json_object_set_new(record, "next", json_integer(console_now() + pause_s));
    pl_event(PL_LOG_INFO, "change-continued", "key", text_of(change, "key"), "action",
             text_of(change, "action"), "lagging", pl_num(json_object_size(lagging_of(record))),
             NULL);
    json_decref(store(c, id, record));
    overview_refresh(c);
}

static bool is_due(struct console *c, const json_t *record)
{
    const char *id;
    json_t *vault;
    bool due = false;
    if (in_state(record, "approval"))
        return !awaits_approval(c, record);
    if (!in_state(record, "waiting") || console_now() < number_of(record, "next"))
        return false;
    json_auto_t *down = vaults_down(c);
    json_object_foreach(lagging_of(record), id, vault)
    {
        if (json_is_true(json_object_get(vault, "temporary")) || number_of(record, "tries") == 0)
            due |= !json_object_get(down, text_of(vault, "endpoint"));
    }
    return due;
}

bool unfinished_continue(struct console *c)
{
    json_auto_t *records = record_list(c, kind);
    const char *id;
    json_t *record;
    bool any = false;
    json_object_foreach(records, id, record)
    {
        any |= !in_state(record, "stopped");
        if (is_due(c, record))
            finish(c, id, record, false);
    }
    return any;
}

/* ---- Routes ---------------------------------------------------------------------------------- */

/* After CHANGE_OVERTAKEN or CHANGE_ALONE the vaults must be compared first. */
static json_t *remedy_of(const json_t *record)
{
    const json_t *change = json_object_get(record, "change");
    const json_t *first = json_object_iter_value(json_object_iter(lagging_of(record)));
    if (strncmp(text_of(first, "error"), "CHANGE_", 7) != 0)
        return change_command(change, true);
    json_auto_t *word = change_key_word(change);
    return json_sprintf("pleiad %s --key %s",
                        changes_state(change) ? "key status" : "policy render",
                        word ? json_string_value(word) : "KEY");
}

static json_t *describe(const struct console *c, const char *id, const json_t *record)
{
    const json_t *change = json_object_get(record, "change");
    return json_pack("{ss,ss,ss,ss,ss,ss,so?,so?}", "id", id, "key", text_of(change, "key"),
                     "label", change_label(change), "action", text_of(change, "action"), "state",
                     text_of(record, "state"), "asked", text_of(record, "asked"), "note",
                     note_of(c, record), "command", remedy_of(record));
}

struct reply trouble_show(const struct call *call)
{
    json_auto_t *records = record_list(call->console, kind), *silent = vaults_down(call->console);
    json_t *down = json_array(), *unfinished = json_array(), *value;
    const char *name;
    json_object_foreach(silent, name, value)
    {
        json_array_append_new(down, vault_name(call->console, name));
    }
    json_object_foreach(records, name, value)
    {
        json_array_append_new(unfinished, describe(call->console, name, value));
    }
    return reply_ok(json_pack("{so,so}", "down", down, "unfinished", unfinished));
}

struct reply unfinished_retry(const struct call *call)
{
    json_auto_t *record = record_read(call->console, kind, call->subject);
    if (record)
        finish(call->console, call->subject, record, true);
    return trouble_show(call);
}

struct reply unfinished_dismiss(const struct call *call)
{
    json_auto_t *seen = record_read(call->console, kind, call->subject);
    pthread_mutex_t *lock = change_lock(call->console, json_object_get(seen, "change"));
    pthread_mutex_lock(lock);
    json_auto_t *record = record_read(call->console, kind, call->subject);
    if (record)
        forget(call->console, call->subject, record,
               "An administrator dismissed it before it reached every vault.");
    pthread_mutex_unlock(lock);
    return trouble_show(call);
}
