/* Planning and applying a change, and what the vaults answered. */
#include "integrations/console/changes.h"
#include "integrations/console/waiting.h"
#include "platform/failure.h"
#include "private/access.h"
#include "private/cleanup.h"
#include "private/repair.h"
#include "private/verdict.h"

#include <stdlib.h>
#include <string.h>

enum { REQUEST_LIFE_S = 50 * 60, CLAIMS_MAX = 64 };

bool change_is(const json_t *change, const char *action)
{
    return strcmp(text_of(change, "action"), action) == 0;
}

bool changes_state(const json_t *change)
{
    return change_is(change, "freeze") || change_is(change, "unfreeze");
}

pthread_mutex_t *change_lock(struct console *c, const json_t *change)
{
    return changes_state(change) ? &c->state_lock : &c->policy_lock;
}

static bool is_meant(const json_t *change, const struct pl_admin *admin, size_t i)
{
    char id[2 * PL_ID_BYTES + 1];
    const json_t *only = json_object_get(change, "only");
    pl_hex(id, PL_ARR(pl_admin_key(admin)->vault[i].place.vault_id));
    return !only || json_object_get(only, id);
}

/* ---- Plans ----------------------------------------------------------------------------------- */

/* Plans to give the vaults that lag the policy of the others, which have just been read. All that
 * answered must agree on it, and at least k, so that no faulty vault can dictate it. */
static pl_err plan_catching_up(struct pl_admin *admin, const json_t *change)
{
    const struct pl_admin_vault *vault, *ahead = NULL, *behind = NULL;
    size_t agreeing = 0;
    for (size_t i = 0; (vault = pl_admin_vault_at(admin, i)); i++) {
        if (vault->policy.n == 0 || is_meant(change, admin, i))
            continue;
        PL_REQUIRE(!ahead || strcmp(ahead->seen, vault->seen) == 0, CHANGE_ALONE);
        ahead = vault;
        agreeing++;
    }
    PL_REQUIRE(ahead && agreeing >= pl_admin_key(admin)->k, RECOVER_FEW);
    for (size_t i = 0; !behind && (vault = pl_admin_vault_at(admin, i)); i++)
        if (vault->policy.n > 0 && strcmp(ahead->seen, vault->seen) != 0)
            behind = vault;
    json_auto_t *policy = json_loadb(ahead->policy.p, ahead->policy.n, 0, NULL);
    PL_REQUIRE(!change_is(change, "add_passkey") ||
                   json_equal(json_object_get(change, "principal"),
                              policy_principal(policy, text_of(change, "group"),
                                               text_of(change, "passkey"))),
               CHANGE_OVERTAKEN);
    return policy_plan(admin, policy, behind ? behind : ahead);
}

/* Whether a vault that lags has missed another change too, without which it cannot get this one. */
static bool is_further_behind(const struct pl_admin *admin, const json_t *change)
{
    const struct pl_report *report = pl_admin_report(admin);
    for (size_t i = 0; i < report->vaults; i++)
        if (is_meant(change, admin, i) && report->vault[i].why &&
            pl_err_code(report->vault[i].why) == PL_E_CHANGE_ALONE)
            return true;
    return false;
}

static pl_err plan_passkey(struct pl_admin *admin, const json_t *change)
{
    const char *group = text_of(change, "group"), *name = text_of(change, "passkey");
    const struct pl_admin_vault *vault;
    PL_TRY(pl_admin_read_policy(admin));
    if (json_object_get(change, "only"))
        return plan_catching_up(admin, change);
    for (size_t i = 0; (vault = pl_admin_vault_at(admin, i)); i++) {
        json_auto_t *policy = json_loadb(vault->policy.p, vault->policy.n, 0, NULL);
        if (policy && !policy_principal(policy, group, name)) {
            PL_TRY(policy_add(policy, group, name, json_object_get(change, "principal")));
            return policy_plan(admin, policy, vault);
        }
    }
    return pl_hsm_explain(PL_FAIL(POLICY_SAME), "the policy has %s/%s already", group, name);
}

static pl_err stage(struct pl_admin *admin, const json_t *document)
{
    const char *claim[CLAIMS_MAX];
    const json_t *claims = json_object_get(document, "claims");
    const size_t n = json_array_size(claims);
    PL_REQUIRE(n <= CLAIMS_MAX, STAGED_NONE);
    for (size_t i = 0; i < n; i++)
        PL_REQUIRE(claim[i] = json_string_value(json_array_get(claims, i)), STAGED_NONE);
    char *profile = json_dumps(json_object_get(document, "profile"), JSON_COMPACT);
    PL_REQUIRE(profile, STAGED_NONE);
    const pl_err e = pl_admin_stage(
        admin,
        &(struct pl_stage_spec){.app = text_of(document, "app"),
                                .name = text_of(document, "name"),
                                .profile = {profile, strlen(profile)},
                                .claim = claim,
                                .claims = n,
                                .note = json_string_value(json_object_get(document, "note"))},
        NULL);
    free(profile);
    return pl_err_code(e) == PL_E_KEYS_SOME ? PL_OK : e;
}

static bool any_staged(const struct pl_admin *admin)
{
    const struct pl_admin_vault *vault;
    for (size_t i = 0; (vault = pl_admin_vault_at(admin, i)); i++)
        if (vault->outcome == PL_ADMIN_STAGED)
            return true;
    return false;
}

/* A vault that missed the staging as well cannot get the proposal from those that promoted it.
 * POLICY_SAME if no vault takes it, since each has the build already or has failed. */
static pl_err plan_promotion(struct key *key, const json_t *change)
{
    const json_t *document = json_object_get(change, "document");
    pl_err e = pl_admin_plan_promote(key->admin, text_of(change, "profile"));
    if (pl_err_code(e) != PL_E_STAGED_NONE || !document)
        return e;
    vaults_only(json_object_get(change, "only"));
    e = stage(key->admin, document);
    vaults_only(NULL);
    PL_TRY(e);
    PL_REQUIRE(any_staged(key->admin), POLICY_SAME);
    return pl_admin_plan_promote(key->admin, text_of(change, "profile"));
}

static pl_err plan(struct key *key, const json_t *change)
{
    if (change_is(change, "promote"))
        return plan_promotion(key, change);
    if (change_is(change, "drop"))
        return pl_admin_plan_drop(key->admin, text_of(change, "profile"));
    if (change_is(change, "retire"))
        return pl_admin_plan_retire(key->admin, text_of(change, "profile"));
    if (change_is(change, "add_passkey") && json_object_get(change, "principal"))
        return plan_passkey(key->admin, change);
    PL_REQUIRE(changes_state(change), CALL_ARGUMENT);
    return PL_OK;
}

/* A change is not finished after it was undone at the vaults that had it. One that removes access
 * is finished unless all that answer have undone it, and any other only if none has. */
static pl_err check_in_force(struct key *key, const json_t *change)
{
    const char *state = change_is(change, "freeze") ? "frozen" : "active";
    const bool narrows = change_is(change, "freeze") || change_is(change, "retire");
    const struct pl_report *report = pl_admin_report(key->admin);
    size_t kept = 0, undone = 0;
    if (changes_state(change) && pl_admin_status(key->admin) != PL_OK)
        return narrows ? PL_OK : PL_FAIL(RECOVER_FEW);
    for (size_t i = 0; i < report->vaults; i++) {
        if (is_meant(change, key->admin, i) || report->vault[i].why)
            continue;
        const bool has = changes_state(change) ? strcmp(report->vault[i].state, state) == 0
                                               : !pl_admin_vault_at(key->admin, i)->due;
        kept += has;
        undone += !has;
    }
    PL_REQUIRE(undone == 0 || (narrows && kept > 0), CHANGE_OVERTAKEN);
    PL_REQUIRE(narrows || kept > 0, RECOVER_FEW);
    return PL_OK;
}

pl_err change_plan(struct key *key, const json_t *change)
{
    PL_TRY(plan(key, change));
    if (!json_object_get(change, "only") || change_is(change, "drop"))
        return PL_OK;
    PL_TRY(check_in_force(key, change));
    return is_further_behind(key->admin, change) ? plan_catching_up(key->admin, change) : PL_OK;
}

/* ---- Outcomes -------------------------------------------------------------------------------- */

void outcome_free(struct outcome *o) { json_decref(o->lagging); }

/* The report of a change leaves out a successor that has no copy yet, and later rows move up. */
static const struct pl_report_vault *row_of(const struct pl_admin *admin, size_t i)
{
    static const struct pl_report_vault none;
    const struct pl_report *report = pl_admin_report(admin);
    const struct pl_descriptor_info *key = pl_admin_key(admin);
    if (report->vaults == key->vaults)
        return &report->vault[i];
    for (size_t row = 0; row < report->vaults; row++)
        if (memcmp(report->vault[row].vault_id, key->vault[i].place.vault_id, PL_ID_BYTES) == 0)
            return &report->vault[row];
    return &none;
}

static void add_lagging(struct outcome *o, const struct pl_admin *admin, size_t i, pl_err why)
{
    char id[2 * PL_ID_BYTES + 1];
    const struct pl_report_vault *seen = row_of(admin, i);
    const struct pl_place *place = &pl_admin_key(admin)->vault[i].place;
    json_auto_t *detail = json_string(seen->detail[0] ? seen->detail : pl_error_text(why));
    pl_hex(id, PL_ARR(place->vault_id));
    o->refused |= !pl_failure_is_absence(why);
    o->lacks_approvals |= pl_admin_vault_at(admin, i)->approvable;
    json_object_set_new(o->lagging, id,
                        json_pack("{ss,ss,sO*,sb}", "endpoint",
                                  seen->endpoint[0] ? seen->endpoint : place->endpoint, "error",
                                  pl_error_name(why), "detail", detail, "temporary",
                                  pl_failure_is_absence(why)));
}

/* `sent` is false if the change failed before any vault was asked to make it. */
static struct outcome count(const struct pl_admin *admin, const json_t *change, pl_err e, bool sent)
{
    struct outcome o = {e, pl_admin_key(admin)->vaults, .lagging = json_object()};
    for (size_t i = 0; i < o.vaults; i++) {
        const bool unchanged = pl_admin_vault_at(admin, i)->outcome == PL_ADMIN_UNCHANGED;
        pl_err why = row_of(admin, i)->why;
        if (!why && e != PL_OK && (!sent || (pl_admin_planned(admin) && unchanged)))
            why = e;
        if (is_meant(change, admin, i) && why)
            add_lagging(&o, admin, i, why);
        else
            o.changed += is_meant(change, admin, i);
    }
    return o;
}

struct outcome outcome_of_reading(const struct pl_admin *admin)
{
    return count(admin, NULL, PL_OK, true);
}

/* The change may have arrived although its answer did not, or together with another. */
static bool arrived_earlier(const json_t *change, pl_err planned)
{
    const enum pl_code code = pl_err_code(planned);
    return json_object_get(change, "only") &&
           ((change_is(change, "drop") && code == PL_E_STAGED_NONE) ||
            (change_is(change, "promote") && code == PL_E_POLICY_SAME));
}

/* The wanted state counts the vaults that were left out as lagging, until a repair has seen them.
 * Its result is not this change's: the key may have other trouble. */
static void settle_wanted_state(const struct key *key, const json_t *change)
{
    if (json_object_get(change, "only") && key->console->config->hsm.as_owner)
        (void)!pl_hsm_repair(
            key->handle->hsm,
            &(struct pl_repair_order){.key = text_of(change, "key"), .changes_only = true});
}

struct outcome change_apply(struct key *key, const json_t *change, pl_err planned,
                            const char *approval)
{
    const struct pl_bytes file = {approval, strlen(approval)};
    const struct pl_admin_options options = {.approval = &file, .approvals = file.n > 0};
    const enum pl_hsm_change state = change_is(change, "freeze") ? PL_HSM_FREEZE : PL_HSM_UNFREEZE;
    if (planned != PL_OK)
        return count(key->admin, change, arrived_earlier(change, planned) ? PL_OK : planned, false);
    /* The SDK removes the journal of a new policy only once every vault has confirmed it. */
    if (changes_state(change) || strcmp(pl_admin_planned(key->admin)->op, "update_policy") != 0)
        vaults_only(json_object_get(change, "only"));
    json_auto_t *down = vaults_down(key->console);
    vaults_not_awaited(down); /* the console gives them the change when they return */
    const pl_err e = changes_state(change) ? pl_admin_change(key->admin, state, &options)
                                           : pl_admin_apply(key->admin, &options);
    vaults_not_awaited(NULL);
    vaults_only(NULL);
    const struct outcome o =
        count(key->admin, change, e, e == PL_OK || pl_err_code(e) == PL_E_KEYS_SOME);
    if (o.changed > 0)
        settle_wanted_state(key, change);
    return o;
}

/* ---- When the console cannot make a change by itself ----------------------------------------- */

struct reply change_ask(struct key *key, json_t *change)
{
    struct pl_approval *request PL_CLEANUP(pl_approval_cleanup) = NULL;
    const char *op = changes_state(change) ? text_of(change, "action") : NULL;
    pl_err e = change_plan(key, change);
    json_auto_t *down = vaults_down(key->console);
    vaults_only(op ? json_object_get(change, "only") : NULL);
    vaults_not_awaited(down);
    if (e == PL_OK)
        e = pl_admin_request(
            key->admin, &(struct pl_request_spec){.op = op, .life_s = REQUEST_LIFE_S}, &request);
    if (e == PL_OK && key->console->roster) /* for the key's name in the summary */
        (void)!pl_approval_resolve_key(request, key->handle->hsm);
    vaults_not_awaited(NULL);
    vaults_only(NULL);
    if (e != PL_OK)
        return change_error(key, change, e);
    if (json_object_get(change, "only")) /* only this console knows how to finish that change */
        return inbox_add(key->console, request, "", change);
    return ask_for_approval(key->console, request, key->admin, change);
}

const char *change_label(const json_t *change)
{
    return text_of(change, *text_of(change, "label") ? "label" : "key");
}

json_t *change_key_word(const json_t *change)
{
    struct pl_wr word PL_CLEANUP(pl_wr_free) = pl_wr_heap(PATH_MAX);
    console_shell_word(&word, change_label(change));
    return json_stringn((const char *)word.p, word.n);
}

json_t *change_command(const json_t *change, bool begun)
{
    json_auto_t *word = change_key_word(change);
    const char *key = word ? json_string_value(word) : "KEY", *profile = text_of(change, "profile");
    const char *verb = change_is(change, "drop") ? "revoke" : text_of(change, "action");
    if (changes_state(change))
        return json_sprintf("pleiad key %s --key %s", verb, key);
    if (change_is(change, "add_passkey"))
        return begun ? json_sprintf("pleiad policy set --key %s --resume", key) : NULL;
    if (!console_is_name(profile, ID_SIZE))
        return NULL;
    return json_sprintf("pleiad profile %s --key %s %s", verb, key, profile);
}

struct reply change_error(const struct key *key, const json_t *change, pl_err e)
{
    if (pl_err_code(e) == PL_E_POLICY_SAME && *pl_failure_detail(e))
        return reply_refuse(409, "POLICY_SAME", "%s", pl_hsm_detail());
    const struct reply r = key_error(key->admin, e);
    if (key->console->config->hsm.as_owner || strcmp(text_of(r.body, "code"), "DENIED") != 0)
        return r;
    json_decref(r.body);
    json_auto_t *command = change_command(change, false);
    if (key->console->roster)
        return reply_refuse(
            r.status, "NOT_OWNER",
            "The policy does not let this console's member do this. An administrator can run: %s",
            command ? json_string_value(command) : "pleiad policy set");
    return reply_refuse(r.status, "NOT_OWNER",
                        "This console does not have the owner's key, and the policy does not let "
                        "the console do this. %s%s",
                        command
                            ? "The owner can run: "
                            : "The owner can add the downloaded principal with: pleiad policy set",
                        command ? json_string_value(command) : "");
}
