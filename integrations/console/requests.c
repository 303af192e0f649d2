/* The routes of the inbox, for requesters and for people. */
#include "integrations/console/waiting.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <string.h>

enum { FROM_SIZE = 101, NOTE_MAX = 200 };

struct reply requester_post(const struct call *call)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    char from[FROM_SIZE];
    const pl_err e = pl_approval_open(&request, call->body.p, call->body.n);
    if (e != PL_OK)
        return reply_error(e, "");
    snprintf(from, sizeof(from), "%s", call->from);
    for (char *p = from; *p; p++)
        if (*p < ' ' || *p > '~')
            *p = '?';
    return inbox_add(call->console, request, from, NULL);
}

struct reply requester_poll(const struct call *call)
{
    json_auto_t *record = inbox_get(call->console, call->subject);
    const struct reply r = inbox_check_waiting(record);
    roster_watch(call->console);
    return r.status == 200 ? reply_ok(json_incref(json_object_get(record, "file"))) : r;
}

struct reply requester_close(const struct call *call)
{
    static const char *const outcomes[] = {"withdrawn", "collected", "done", "failed"};
    json_auto_t *record = inbox_get(call->console, call->subject);
    if (json_is_true(json_object_get(record, "own")))
        return reply_refuse(403, "ROLE", "only the console closes a request that it made");
    char receipt_id[ID_SIZE];
    console_digest(receipt_id, pl_span_str(text_of(call->json, "receipt")));
    if (record && strcmp(receipt_id, text_of(record, "receipt")) != 0)
        return reply_refuse(403, "RECEIPT", "only the sender of a request closes it");
    for (size_t i = 0; i < sizeof(outcomes) / sizeof(outcomes[0]); i++)
        if (strcmp(outcomes[i], text_of(call->json, "outcome")) == 0)
            return inbox_settle(call->console, call->subject, outcomes[i], "");
    return reply_refuse(400, "OUTCOME", "the outcome must be withdrawn, collected, done or failed");
}

struct reply request_list(const struct call *call)
{
    return reply_ok(json_pack("{so,so*,sI}", "requests", inbox_list(call->console), "team",
                              waiting_list(call->console), "now", (json_int_t)console_now()));
}

/* With a session, these routes also serve a request that waits in the team's records. */
static json_t *called_record(const struct call *call)
{
    json_t *record = inbox_get(call->console, call->subject);
    if (record || call->role < ROLE_APPROVER)
        return record;
    return waiting_as_record(call->console, call->subject);
}

static bool is_shared(const struct call *call)
{
    json_auto_t *record = called_record(call);
    return json_is_true(json_object_get(record, "shared"));
}

static struct reply show_unless_refused(const struct call *call, struct reply r)
{
    if (r.status != 200)
        return r;
    json_decref(r.body);
    return request_show(call);
}

struct reply request_show(const struct call *call)
{
    json_t *record = called_record(call);
    if (!record)
        return inbox_check_waiting(NULL);
    roster_watch(call->console);
    json_object_set_new(record, "now", json_integer(console_now()));
    json_object_del(record, "file");
    json_object_del(record, "change");
    json_object_del(record, "receipt");
    return reply_ok(record);
}

/* For an administrator who signs at a terminal. A roster is no secret, unlike a key's policy. */
struct reply request_file(const struct call *call)
{
    json_auto_t *record = called_record(call);
    const struct reply r = inbox_check_waiting(is_roster_record(record) ? record : NULL);
    roster_watch(call->console);
    return r.status == 200 ? reply_ok(json_incref(json_object_get(record, "file"))) : r;
}

/* Applies what needs no requester: a roster, or a change that the console asked for itself. */
static void apply(const struct call *call, const json_t *record)
{
    if (is_roster_record(record))
        roster_continue(call->console, call->subject);
    else
        change_continue(call->console, call->subject);
}

static bool decode(struct pl_bytes *out, uint8_t room[static ASSERTION_PART_MAX],
                   const json_t *json, const char *name)
{
    out->p = room;
    return pl_unb64u(room, ASSERTION_PART_MAX, &out->n, pl_span_str(text_of(json, name))) == PL_OK;
}

bool assertion_read(struct assertion *out, const json_t *json)
{
    return decode(&out->parts.credential_id, out->room[0], json, "credential_id") &&
           decode(&out->parts.authenticator_data, out->room[1], json, "authenticator_data") &&
           decode(&out->parts.client_data, out->room[2], json, "client_data") &&
           decode(&out->parts.signature, out->room[3], json, "signature");
}

struct reply request_approve(const struct call *call)
{
    struct assertion a;
    if (is_shared(call))
        return show_unless_refused(call, waiting_approve(call));
    if (!assertion_read(&a, call->json))
        return reply_refuse(400, "ASSERTION", "The passkey's answer is not in base64url.");
    const pl_err e = request_check_signable(call->console, call->subject, &a.parts);
    if (e != PL_OK)
        return pl_err_code(e) == PL_E_APPROVAL_OP
                   ? reply_refuse(422, pl_error_name(e), "%s", pl_hsm_detail())
                   : reply_error(e, pl_hsm_detail());
    const struct reply r = inbox_add_passkey(call->console, call->subject, &a.parts);
    if (r.status != 200)
        return r;
    json_decref(r.body);
    json_auto_t *record = inbox_get(call->console, call->subject);
    if (json_integer_value(json_object_get(json_object_get(record, "summary"), "missing")) == 0)
        apply(call, record);
    return request_show(call);
}

struct reply request_retry(const struct call *call)
{
    json_auto_t *record = inbox_get(call->console, call->subject);
    apply(call, record);
    return request_show(call);
}

struct reply request_decline(const struct call *call)
{
    const char *reason = text_of(call->json, "reason");
    if (strlen(reason) > NOTE_MAX)
        return reply_refuse(400, "SIZE", "Give a reason of at most %d bytes.", NOTE_MAX);
    if (is_shared(call))
        return show_unless_refused(call, waiting_decline(call));
    return inbox_settle(call->console, call->subject, "declined", reason);
}
