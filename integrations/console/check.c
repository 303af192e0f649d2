/* Compares a request with the policies that the key's vaults serve.
 *
 * A request carries a policy for each vault, from which its summary takes the requester's name, the
 * present builds and the approvers. A vault accepts a signature only for its real policy, but that
 * says nothing about the request's other vaults, whose policies may be invented. The result is the
 * record's `check`:
 *
 *   state                     confirmed, differs, or unknown with a `reason`
 *   requester_name, current   as in the summary, but from a served policy; absent without one
 *
 * The page asks for the check, so that a silent vault does not delay a requester. */
#include "integrations/console/roster.h"
#include "integrations/console/vaults.h"
#include "private/access.h"
#include "private/cleanup.h"
#include "private/inventory.h"
#include "private/signer_checks.h"

#include <string.h>

enum { AGAIN_S = 10 }; /* an unknown result is kept this long */

static json_t *unknown(const char *reason)
{
    return json_pack("{ss,ss}", "state", "unknown", "reason", reason);
}

/* A policy without what legitimately differs between the vaults of one key. */
static json_t *common_part(struct pl_bytes text)
{
    json_t *policy = json_loadb(text.p, text.n, 0, NULL), *owner;
    const char *name;
    json_object_del(policy, "salt");
    json_object_foreach(json_object_get(json_object_get(policy, "principals"), "owner"), name,
                        owner)
    {
        json_object_del(owner, "spki_sha256");
    }
    return policy;
}

/* The profiles that a staged document would join. */
static json_t *current_profiles(const json_t *policy, const char *app)
{
    const json_t *apps = json_object_get(json_object_get(policy, "principals"), "apps"), *name;
    json_t *current = json_object();
    size_t i;
    if (strcmp(app, "@vault") == 0)
        json_object_update(current, json_object_get(policy, "vault_profiles"));
    json_array_foreach(json_object_get(json_object_get(apps, app), "profiles"), i, name)
    {
        const char *text = json_string_value(name);
        json_object_set(current, text, json_object_get(json_object_get(policy, "profiles"), text));
    }
    return current;
}

/* What the target's vault served; NULL if the key is not there. */
static const struct pl_admin_vault *served_for(const struct pl_admin *admin,
                                               const struct pl_approval_target *target)
{
    return pl_admin_vault_at(admin, target_position(pl_admin_key(admin), target));
}

/* A vault that did not answer is compared with `sample`, the policy of one that did. */
static bool is_genuine(const struct pl_admin_vault *served, const struct pl_approval_target *target,
                       struct pl_bytes sample)
{
    if (!served)
        return false;
    if (served->policy.n)
        return served->version == target->policy_version &&
               pl_span_eq(pl_span(served->policy.p, served->policy.n),
                          pl_span(target->policy.p, target->policy.n));
    json_auto_t *claimed = common_part(target->policy), *real = common_part(sample);
    return json_equal(claimed, real);
}

/* An owner has another key at each vault, so every policy is searched. */
static json_t *requester_name(const struct pl_admin *admin, const json_t *summary)
{
    const struct pl_admin_vault *vault;
    for (size_t i = 0; (vault = pl_admin_vault_at(admin, i)); i++) {
        json_auto_t *policy = json_loadb(vault->policy.p, vault->policy.n, 0, NULL);
        json_t *name = principal_with(policy, text_of(summary, "requester"));
        if (json_is_string(name))
            return name;
    }
    return json_null();
}

static json_t *compare(const struct pl_admin *admin, const struct pl_approval *request,
                       const json_t *summary)
{
    const struct pl_approval_target *target;
    const struct pl_admin_vault *vault;
    struct pl_bytes sample = {0};
    bool genuine = true;
    for (size_t i = 0; !sample.n && (target = pl_approval_target_at(request, i)); i++)
        sample = (vault = served_for(admin, target)) ? vault->policy : sample;
    if (!sample.n)
        return unknown("no vault that the request names has given this key's policy");
    for (size_t i = 0; (target = pl_approval_target_at(request, i)); i++)
        genuine &= is_genuine(served_for(admin, target), target, sample);
    json_auto_t *policy = json_loadb(sample.p, sample.n, 0, NULL);
    return json_pack(
        "{ss,so,so}", "state", genuine ? "confirmed" : "differs", "requester_name",
        requester_name(admin, summary), "current",
        current_profiles(policy, text_of(json_object_get(summary, "document"), "app")));
}

bool request_is_genuine(struct pl_admin *admin, const struct pl_approval *request)
{
    json_auto_t *check =
        pl_admin_read_policy(admin) == PL_OK ? compare(admin, request, NULL) : NULL;
    return strcmp(text_of(check, "state"), "confirmed") == 0;
}

static json_t *check_record(struct console *c, const json_t *record)
{
    struct key key PL_CLEANUP(key_close) = {0};
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    const json_t *summary = json_object_get(record, "summary");
    const char *file = text_of(record, "file"), *real_name = text_of(record, "key_known");
    if (pl_approval_open(&request, file, strlen(file)) != PL_OK ||
        key_open(&key, c, *real_name ? real_name : text_of(summary, "name")) != PL_OK)
        return unknown("the console does not have this key");
    if (pl_admin_read_policy(key.admin) != PL_OK)
        return unknown("the key's vaults are down, or do not let the console read its policy");
    return compare(key.admin, request, summary);
}

static bool is_due(const json_t *record)
{
    const json_t *check = json_object_get(record, "check");
    if (strcmp(text_of(record, "state"), "waiting") != 0 || is_roster_record(record) ||
        json_is_true(json_object_get(record, "own")))
        return false;
    return !check || (strcmp(text_of(check, "state"), "unknown") == 0 &&
                      json_integer_value(json_object_get(check, "at")) + AGAIN_S <= console_now());
}

/* A team's key may be newer than the console's copy of the records, or its descriptor invented. */
static void find_key_again(struct console *c, json_t *record)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    const char *file = text_of(record, "file");
    if (!c->roster || json_is_true(json_object_get(record, "key_known")) ||
        pl_approval_open(&request, file, strlen(file)) != PL_OK)
        return;
    struct handle *handle PL_CLEANUP(handle_release) = handle_take(c);
    const pl_err e = pl_approval_resolve_key(request, handle->hsm);
    const char *name = pl_approval_about(request)->known_key;
    json_object_set_new(record, "key_known",
                        !*name       ? json_null()
                        : e == PL_OK ? json_true()
                                     : json_string(name));
    json_object_set_new(record, "text", roster_text(c, request));
}

pl_err approval_check_as_signer(struct console *c, struct pl_approval *request)
{
    if (!pl_signer_has_checks(&request, 1, PL_CHECK_ALL))
        return PL_OK;
    struct handle *handle PL_CLEANUP(handle_release) = handle_take(c);
    return pl_signer_check(&request, 1, handle->hsm, PL_CHECK_ALL);
}

pl_err request_check_signable(struct console *c, const char *id,
                              const struct pl_passkey_assertion *assertion)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    json_auto_t *record = inbox_get(c, id);
    const char *file = text_of(record, "file");
    if (!c->roster || strcmp(text_of(record, "state"), "waiting") != 0)
        return PL_OK;
    PL_TRY(pl_approval_open(&request, file, strlen(file)));
    if (is_roster_request(request) && roster_lists_new_tpm(request))
        return pl_hsm_explain(PL_FAIL(APPROVAL_OP),
                              ROSTER_NEW_TPM "; download it, and run `pleiad approve FILE`");
    PL_TRY(approval_check_as_signer(c, request));
    return approval_check_overtaken(c, request, assertion);
}

/* The summary of a request for a roster names the later restrictions that it ends. */
static void summarise_again(struct console *c, const char *id, json_t *record)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    const char *file = text_of(record, "file");
    json_t *text =
        pl_approval_open(&request, file, strlen(file)) == PL_OK ? roster_text(c, request) : NULL;
    if (text && json_object_set_new(record, "text", text) == 0)
        inbox_set_check(c, id, json_null(), record);
}

struct reply request_check(const struct call *call)
{
    json_auto_t *record = inbox_get(call->console, call->subject);
    if (is_roster_record(record) && strcmp(text_of(record, "state"), "waiting") == 0)
        summarise_again(call->console, call->subject, record);
    if (is_due(record)) {
        find_key_again(call->console, record);
        json_t *check = check_record(call->console, record);
        json_object_set_new(check, "at", json_integer(console_now()));
        inbox_set_check(call->console, call->subject, check, record);
    }
    return request_show(call);
}
