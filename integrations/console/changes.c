/* Changes that an administrator makes on the page. The page first gets the plan to review, and then
 * sends its digest back. If the vaults ask for approvals, the console makes a request, as
 * asking.c describes. It applies one from its own inbox here, once that is signed. */
#include "integrations/console/changes.h"

#include <stdlib.h>
#include <string.h>

enum { NAME_MAX_BYTES = 64 };

/* The members of the page's request that define the change. A passkey is copied in, so that the
 * change stays the same while it waits. */
static json_t *change_of(const struct call *call)
{
    const char *name = text_of(call->json, "passkey");
    json_auto_t *passkey =
        console_is_name(name, NAME_MAX_BYTES) ? record_read(call->console, "passkeys", name) : NULL;
    return json_pack("{ss,ss,ss,ss,ss,sO*}", "key", call->subject, "action",
                     text_of(call->json, "action"), "profile", text_of(call->json, "profile"),
                     "group", text_of(call->json, "group"), "passkey", name, "principal",
                     json_object_get(passkey, "principal"));
}

static pl_err open_and_plan(struct key *key, struct console *c, json_t *change)
{
    PL_TRY(key_open_with(key, c, text_of(change, "key"), change_lock(c, change)));
    json_object_set_new(change, "label", json_deep_copy(key->label));
    return change_plan(key, change);
}

/* The plan with its `digest`. A change of state has an empty plan. The digest leaves out which
 * vaults get each difference, since that varies as vaults stop answering and return. */
static json_t *review_of(const struct pl_admin *admin)
{
    char digest[ID_SIZE];
    json_auto_t *found = key_describe(admin);
    json_t *review = json_incref(json_object_get(found, "plan"));
    if (!review)
        review = json_object();
    json_auto_t *essence = json_deep_copy(review);
    const json_t *changes = json_object_get(essence, "changes");
    for (size_t i = 0; i < json_array_size(changes); i++)
        json_object_del(json_array_get(changes, i), "vaults");
    if (strcmp(text_of(review, "op"), "update_policy") == 0)
        json_object_del(essence, "document"); /* it has the salt of the first vault that answered */
    char *text = json_dumps(essence, JSON_COMPACT | JSON_SORT_KEYS);
    console_digest(digest, pl_span_str(text));
    free(text);
    json_object_set_new(review, "digest", json_string(digest));
    return review;
}

struct reply change_review(const struct call *call)
{
    struct key key PL_CLEANUP(key_close) = {0};
    json_auto_t *change = change_of(call);
    const pl_err e = open_and_plan(&key, call->console, change);
    return e == PL_OK ? reply_ok(review_of(key.admin)) : change_error(&key, change, e);
}

/* A freeze is kept for later even if no vault has answered. */
static bool has_begun(const json_t *change, const struct outcome *o)
{
    return o->changed > 0 || (change_is(change, "freeze") && !o->refused);
}

struct reply change_make(const struct call *call)
{
    struct key key PL_CLEANUP(key_close) = {0};
    json_auto_t *change = change_of(call);
    const pl_err e = open_and_plan(&key, call->console, change);
    if (e != PL_OK)
        return change_error(&key, change, e);
    json_auto_t *review = review_of(key.admin);
    if (strcmp(text_of(review, "digest"), text_of(call->json, "digest")) != 0)
        return reply_refuse(409, "REVIEW",
                            "The key has changed since this was shown. Review it again.");
    if (*text_of(review, "id")) /* a name may later be that of another proposal */
        json_object_set(change, "profile", json_object_get(review, "id"));
    struct outcome o PL_CLEANUP(outcome_free) = change_apply(&key, change, PL_OK, "");
    overview_refresh(call->console);
    if (o.lacks_approvals)
        return change_ask(&key, change);
    if (!has_begun(change, &o))
        return change_error(&key, change, o.error);
    pl_event(PL_LOG_INFO, "change", "key", call->subject, "action", text_of(change, "action"),
             "vaults", pl_num(o.changed), "by", call->person, NULL);
    return reply_ok(json_pack("{so}", "note", unfinished_record(&key, change, &o, NULL)));
}

static bool is_waiting(struct console *c, const char *id)
{
    json_auto_t *record = inbox_get(c, id);
    return strcmp(text_of(record, "state"), "waiting") == 0;
}

static void keep_waiting(struct console *c, const char *id, json_t *note)
{
    json_decref(inbox_settle(c, id, "waiting", note ? json_string_value(note) : "").body);
    json_decref(note);
}

void change_continue(struct console *c, const char *id)
{
    struct key key PL_CLEANUP(key_close) = {0};
    json_auto_t *record = inbox_get(c, id);
    json_t *change = json_object_get(record, "change");
    if (!change)
        return;
    const pl_err e = key_open_with(&key, c, text_of(change, "key"), change_lock(c, change));
    if (!is_waiting(c, id)) /* it may have been closed while this call waited for the lock */
        return;
    if (e != PL_OK) {
        keep_waiting(c, id, json_string(pl_error_text(e)));
        return;
    }
    struct outcome o PL_CLEANUP(outcome_free) =
        change_apply(&key, change, change_plan(&key, change), text_of(record, "file"));
    overview_refresh(c);
    if (has_begun(change, &o))
        json_decref(unfinished_record(&key, change, &o, record));
    else
        keep_waiting(c, id, lagging_note(c, o.vaults, o.lagging));
}
