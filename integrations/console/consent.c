/* A data owner's decision on a staged build. The console makes an approval request for the
 * promotion or the drop, the passkey signs it, and the console presents it to the vaults, which
 * alone decide whether that passkey counts.
 *
 * Between the two calls the request stays in memory, one for each person. It never enters the
 * inbox, where approvers could read or decline it and data owners could crowd out other requests.
 */
#include "integrations/console/owners.h"
#include "integrations/console/vaults.h"
#include "private/cleanup.h"
#include "private/policy.h"

#include <string.h>

static pthread_mutex_t pending_lock = PTHREAD_MUTEX_INITIALIZER;

void keep_pending(const struct call *call, json_t *decision)
{
    struct console *c = call->console;
    const char *person;
    json_t *other;
    void *next;
    pthread_mutex_lock(&pending_lock);
    if (!c->decisions)
        c->decisions = json_object();
    json_object_foreach_safe(c->decisions, next, person, other)
    {
        if (json_integer_value(json_object_get(other, "expires")) < console_now())
            json_object_del(c->decisions, person);
    }
    json_object_set_new(c->decisions, call->person, decision);
    pthread_mutex_unlock(&pending_lock);
}

json_t *take_pending(const struct call *call)
{
    pthread_mutex_lock(&pending_lock);
    json_t *decision = json_incref(json_object_get(call->console->decisions, call->person));
    json_object_del(call->console->decisions, call->person);
    pthread_mutex_unlock(&pending_lock);
    return decision;
}

static bool consents(const json_t *decision)
{
    return strcmp(text_of(decision, "answer"), "consent") == 0;
}

static pl_err plan(struct own_key *key, const struct call *call, const json_t *decision)
{
    const char *id = text_of(decision, "id");
    PL_TRY(own_key_open(key, call));
    return consents(decision) ? pl_admin_plan_promote(key->admin, id)
                              : pl_admin_plan_drop(key->admin, id);
}

/* The person can repeat the decision for a vault that the plan has found unreadable, so no call
 * waits for it. */
static json_t *unreadable_vaults(const struct pl_admin *admin)
{
    const struct pl_report *report = pl_admin_report(admin);
    json_t *unreadable = json_object();
    for (size_t i = 0; i < report->vaults; i++)
        if (report->vault[i].why)
            json_object_set_new(unreadable, report->vault[i].endpoint, json_true());
    return unreadable;
}

/* The whole id is required, since it is the digest of the proposal that the page has shown. */
struct reply consent_begin(const struct call *call)
{
    struct own_key key PL_CLEANUP(own_key_close) = {0};
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_hsm_result *description = NULL;
    const char *id = text_of(call->json, "id"), *answer = text_of(call->json, "answer");
    if (strlen(id) != ID_SIZE - 1 || (!consents(call->json) && strcmp(answer, "decline") != 0))
        return reply_refuse(400, "DECISION", "Give a build's whole id, and consent or decline.");
    pl_err e = plan(&key, call, call->json);
    if (e == PL_OK) {
        json_auto_t *unreadable = unreadable_vaults(key.admin);
        vaults_not_awaited(unreadable);
        e = pl_admin_request(key.admin, &(struct pl_request_spec){.op = NULL}, &request);
        vaults_not_awaited(NULL);
    }
    if (e == PL_OK)
        e = pl_approval_describe(request, &description);
    if (e != PL_OK)
        return own_key_error(&key, call, e);
    keep_pending(call, json_pack("{ss,ss,ss,ss,sI}", "key", call->subject, "id", id, "answer",
                                 answer, "file", pl_approval_bytes(request).p, "expires",
                                 (json_int_t)pl_approval_about(request)->expires_s));
    return reply_ok(json_of(description));
}

static pl_err add_assertion(struct pl_approval **out, const json_t *decision,
                            const struct pl_passkey_assertion *assertion)
{
    const char *file = text_of(decision, "file");
    PL_TRY(pl_approval_open(out, file, strlen(file)));
    return pl_approval_add_passkey(*out, assertion);
}

/* How many vaults are in the state that the decision asks for. */
static size_t count_done(const struct pl_admin *admin)
{
    const struct pl_admin_vault *vault;
    size_t done = 0;
    for (size_t i = 0; (vault = pl_admin_vault_at(admin, i)); i++)
        done += !pl_admin_report(admin)->vault[i].why && vault->outcome != PL_ADMIN_UNCHANGED;
    return done;
}

struct reply consent_finish(const struct call *call)
{
    struct own_key key PL_CLEANUP(own_key_close) = {0};
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct assertion assertion;
    if (!assertion_read(&assertion, call->json))
        return reply_refuse(400, "ASSERTION", "The passkey's answer is not in base64url.");
    json_auto_t *decision = take_pending(call);
    if (strcmp(text_of(decision, "key"), call->subject) != 0)
        return reply_refuse(409, "DECISION", "No decision on this key has begun. Choose again.");
    pl_err e = add_assertion(&request, decision, &assertion.parts);
    if (e != PL_OK)
        return reply_error(e, "");
    e = plan(&key, call, decision);
    if (e != PL_OK)
        return own_key_error(&key, call, e);
    const struct pl_bytes file = pl_approval_bytes(request);
    json_auto_t *unreadable = unreadable_vaults(key.admin);
    vaults_not_awaited(unreadable);
    e = pl_admin_apply(key.admin, &(struct pl_admin_options){.approval = &file, .approvals = 1});
    vaults_not_awaited(NULL);
    const size_t done = count_done(key.admin);
    if (e != PL_OK && done == 0)
        return own_key_error(&key, call, e);
    pl_event(PL_LOG_INFO, "decision", "data_owner", call->person, "key", call->subject, "answer",
             text_of(decision, "answer"), "build", text_of(decision, "id"), "vaults", pl_num(done),
             NULL);
    return reply_ok(json_pack("{sI,sI}", "done", (json_int_t)done, "vaults",
                              (json_int_t)pl_admin_key(key.admin)->vaults));
}
