/* Checking, signing and completing a request that waits in the team's records.
 *
 * The console keeps the signatures of passkeys in STATE/signatures/ID, as `envelopes` with the
 * number of their item, because a member with the role `user` cannot write records. */
#include "integrations/console/waiting.h"
#include "private/access.h"
#include "private/cleanup.h"

#include <string.h>

/* A statement with less time left cannot be relied on, because a vault allows for clock error. */
enum { MARGIN_S = 300 };

static const char kind[] = "signatures";

pl_err review_begin(struct review *v, struct console *c)
{
    v->console = c;
    PL_TRY(reading_open(&v->reading, c));
    v->handle = handle_take(c);
    return pl_waiting_list(&v->all, v->handle->hsm);
}

void review_end(struct review *v)
{
    pl_waiting_list_free(&v->all);
    handle_release(&v->handle);
    reading_close(&v->reading);
}

/* NULL if there is no such item. */
static struct pl_approval *item_at(const struct review *v, size_t i)
{
    size_t n;
    struct pl_approval *const *item = pl_waiting_items(v->w, &n);
    return i < n ? item[i] : NULL;
}

/* ---- Kept signatures ------------------------------------------------------------------------- */

pl_err review_load(struct review *v, struct pl_waiting *w)
{
    const json_t *kept;
    size_t i;
    v->w = w;
    pl_hex(v->id, PL_ARR(pl_waiting_about(w)->id));
    PL_TRY(pl_waiting_load(w, v->handle->hsm, v->reading.team));
    json_auto_t *record = record_read(v->console, kind, v->id);
    json_array_foreach(json_object_get(record, "envelopes"), i, kept)
    {
        struct pl_approval *item =
            item_at(v, (size_t)json_integer_value(json_object_get(kept, "item")));
        const char *text = text_of(kept, "envelope");
        if (item) /* the records may have it already */
            (void)!pl_approval_add_envelope(item, (struct pl_bytes){text, strlen(text)});
    }
    return PL_OK;
}

static pl_err keep_last_signature(const struct review *v, size_t i)
{
    const struct pl_approval *item = item_at(v, i);
    const struct pl_approval_signature *s =
        pl_approval_signature_at(item, pl_approval_about(item)->signatures - 1);
    json_auto_t *record = record_read(v->console, kind, v->id);
    if (!record)
        record = json_pack("{s[]}", "envelopes");
    json_t *kept =
        json_pack("{sI,ss%}", "item", (json_int_t)i, "envelope", s->envelope.p, s->envelope.n);
    PL_REQUIRE(json_array_append_new(json_object_get(record, "envelopes"), kept) == 0, NO_MEMORY);
    PL_TRY(record_write(v->console, kind, v->id, record));
    pl_event(PL_LOG_INFO, "approval", "code", pl_waiting_about(v->w)->code, "principal",
             s->principal, NULL);
    return PL_OK;
}

void review_forget(const struct console *c, const char *id) { (void)record_remove(c, kind, id); }

/* ---- Checks ---------------------------------------------------------------------------------- */

static pl_err leave_to_terminal(const struct review *v, const char *cause)
{
    return pl_hsm_explain(PL_FAIL(APPROVAL_OP), "%s; run `pleiad approve %s` at a terminal", cause,
                          pl_waiting_about(v->w)->code);
}

/* With --identity, the folder does not say who the console is to the vaults. */
static json_t *own_member(const struct review *v)
{
    return v->console->config->hsm.app->client_key ? NULL : roster_own(v->console, &v->reading);
}

static bool writes_records(const struct review *v)
{
    json_auto_t *own = own_member(v);
    return own && strcmp(text_of(own, "role"), "user") != 0;
}

/* A creator cannot write the records of other members' keys and requests. */
static bool writes_all_records(const struct review *v)
{
    json_auto_t *own = own_member(v);
    return strcmp(text_of(own, "role"), "admin") == 0;
}

/* A repair records a policy that the vaults agree on, and pl_waiting_examine() an unfreeze. Nobody
 * would record another change of state, and so a restore could undo it. */
static bool needs_record(const struct review *v)
{
    static const char *const ops[] = {"freeze", "delete", "restore", "destroy"};
    const struct pl_approval *item;
    for (size_t i = 0; (item = item_at(v, i)); i++)
        for (size_t k = 0; k < sizeof(ops) / sizeof(*ops); k++)
            if (strcmp(pl_approval_about(item)->op, ops[k]) == 0)
                return true;
    return false;
}

/* The checks that need no vault. */
static pl_err check_request(const struct review *v)
{
    const struct pl_waiting_info *info = pl_waiting_about(v->w);
    struct pl_approval *roster = pl_waiting_roster(v->w);
    const char *cause = roster ? roster_obstacle(roster) : NULL;
    if (info->in_force)
        return pl_hsm_explain(PL_FAIL(STATEMENT_SPENT), "its change has been made");
    if (cause)
        return leave_to_terminal(v, cause);
    if (info->keys > REVIEW_KEYS_MAX)
        return leave_to_terminal(v,
                                 "it has too many keys for a passkey, which takes a tap for each");
    if (!pl_waiting_is_portable(v->w) &&
        !(info->is_use ? writes_records(v) : writes_all_records(v)))
        return leave_to_terminal(v, "only its requester can carry it out, and this console cannot "
                                    "write your approval into the team's records");
    if (needs_record(v) && !writes_all_records(v))
        return leave_to_terminal(v, "the key's record must have this change, and this console "
                                    "cannot write the team's records");
    return roster ? roster_check_custodians(roster) : PL_OK;
}

/* pl_approval_current() also refuses a personal enrolment authority without a list of TPMs. */
static pl_err check_current(const struct review *v)
{
    const struct pl_approval *item;
    if (pl_waiting_valid_until(v->w) - console_now() < MARGIN_S)
        return pl_hsm_explain(
            PL_FAIL(STATEMENT_EXPIRED),
            "its requester's signature has expired, so %s must repeat the command",
            pl_waiting_about(v->w)->requester);
    for (size_t i = 0; (item = item_at(v, i)); i++)
        PL_TRY(pl_approval_current(item));
    return PL_OK;
}

/* Opens the present copies of the named or tracked key that an item is about. */
static pl_err open_key_of(struct key *key, const struct review *v, const struct pl_approval *item,
                          pthread_mutex_t *lock)
{
    struct pl_hsm_result *descriptor PL_CLEANUP(pl_result_cleanup) = NULL;
    const char *name = pl_approval_about(item)->key;
    const bool is_name = console_is_name(name, PL_HSM_NAME_MAX);
    const pl_err synced = is_name ? pl_hsm_sync(v->handle->hsm, name) : PL_OK;
    size_t n = 0;
    const void *text = is_name && pl_hsm_descriptor(&descriptor, v->handle->hsm, name) == PL_OK
                           ? pl_hsm_result_bytes(descriptor, &n)
                           : NULL;
    if (text && pl_waiting_names_copy(item, pl_span(text, n)))
        return key_open_with(key, v->console, name, lock);
    PL_TRY(pl_err_may_pass(synced) ? synced : PL_OK);
    json_auto_t *tracked = tracked_name_of(v->console, v->handle->hsm, item);
    if (tracked)
        return key_open_with(key, v->console, json_string_value(tracked), lock);
    return leave_to_terminal(v, "the console finds only the present copies of keys, disks and "
                                "secrets, and this request is about others");
}

/* Opens the key of item i, and examines it. Close the key also on error. */
static pl_err examine(bool *out_done, struct key *key, const struct review *v, size_t i,
                      pthread_mutex_t *lock)
{
    PL_TRY(open_key_of(key, v, item_at(v, i), lock));
    const pl_err e = pl_waiting_examine(out_done, v->w, i, key->admin);
    if (e == PL_OK || pl_err_code(e) == PL_E_CHANGE_OVERTAKEN || pl_err_may_pass(e))
        return e;
    return leave_to_terminal(v, "the vaults are down, or do not let the console read the key");
}

/* The summary and the number of approvals come from the policies that the requester has put in. */
static pl_err check_key(bool *out_done, const struct review *v, size_t i)
{
    struct key key PL_CLEANUP(key_close) = {0};
    PL_TRY(examine(out_done, &key, v, i, NULL));
    if (*out_done || !pl_waiting_missing_at(v->w, i))
        return PL_OK;
    if (!request_is_genuine(key.admin, item_at(v, i)))
        return leave_to_terminal(v, "the key's vaults do not confirm the policy in this request");
    return pl_approval_resolve_key(item_at(v, i), v->handle->hsm);
}

pl_err review_check(bool *out_done, const struct review *v)
{
    const struct pl_waiting_info *info = pl_waiting_about(v->w);
    *out_done = info->in_force;
    if (*out_done)
        return PL_OK;
    PL_TRY(check_request(v));
    bool all = !pl_waiting_roster(v->w);
    for (size_t i = 0; i < info->keys; i++) {
        bool done = false;
        PL_TRY(check_key(&done, v, i));
        all &= done;
    }
    *out_done = all;
    return all ? PL_OK : check_current(v);
}

/* ---- Signing --------------------------------------------------------------------------------- */

/* An approval that completes an item is not put into the records, where it could outlast a later
 * freeze, unless only the requester can use it. */
static bool is_for_colleagues(const struct review *v)
{
    for (size_t i = 0; pl_waiting_is_portable(v->w) && item_at(v, i); i++)
        if (!pl_waiting_missing_at(v->w, i))
            return false;
    return true;
}

static pl_err store(const struct review *v)
{
    bool gone = false;
    const pl_err e = pl_waiting_store(&gone, v->w, v->handle->hsm);
    if (pl_err_code(e) == PL_E_RECORD_DENIED && !writes_all_records(v) &&
        pl_waiting_is_portable(v->w))
        return PL_OK; /* the console keeps the signature anyway */
    PL_TRY(e);
    return gone ? pl_hsm_explain(PL_FAIL(STATEMENT_SPENT),
                                 "it was completed, renewed or withdrawn meanwhile")
                : PL_OK;
}

pl_err review_sign(const struct review *v, size_t i, const struct pl_passkey_assertion *assertion)
{
    struct pl_approval *item = item_at(v, i);
    bool done = false;
    if (!item)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "the request has no such item");
    PL_TRY(check_request(v));
    PL_TRY(item == pl_waiting_roster(v->w) ? PL_OK : check_key(&done, v, i));
    PL_TRY(check_current(v));
    PL_TRY(approval_check_as_signer(v->console, item));
    const size_t before = pl_waiting_missing_at(v->w, i);
    PL_TRY(pl_approval_add_passkey(item, assertion));
    if (pl_waiting_missing_at(v->w, i) >= before)
        return pl_hsm_explain(PL_FAIL(APPROVAL_OP),
                              "this passkey's signature does not count towards the request, so "
                              "nothing was stored; a requester counts already, and each person "
                              "counts once");
    PL_TRY(approval_check_later_holds(item, assertion));
    PL_TRY(writes_records(v) && is_for_colleagues(v) ? store(v) : PL_OK);
    return keep_last_signature(v, i);
}

pl_err review_remove(const struct review *v, struct pl_waiting *w)
{
    PL_REQUIRE(roster_rights(v->console, &v->reading) != RIGHTS_READER, RECORD_DENIED);
    return pl_waiting_remove(w, v->handle->hsm);
}

/* ---- Completing ------------------------------------------------------------------------------ */

bool review_is_ready(const struct review *v)
{
    json_auto_t *record = record_read(v->console, kind, v->id);
    return record && pl_waiting_is_portable(v->w) && !pl_waiting_missing(v->w);
}

static bool has_quorum(const struct review *v, const json_t *roster)
{
    const json_t *member;
    json_int_t agreeing = 0;
    size_t i;
    json_array_foreach(json_object_get(roster, "members"), i, member)
    {
        agreeing += strcmp(text_of(member, "role"), "admin") == 0 &&
                    pl_waiting_has_signed(v->w, text_of(member, "name"));
    }
    return agreeing > 0 && agreeing >= json_integer_value(json_object_get(roster, "quorum"));
}

/* A maintainer is a user in a reserved group, and stands for an administrator in some changes. */
static bool has_vote(const json_t *member, const json_t *roster)
{
    const json_t *group;
    size_t i;
    json_array_foreach(json_object_get(roster, "groups"), i, group)
    {
        const json_t *names = json_object_get(group, "members");
        for (size_t k = 0; k < json_array_size(names); k++)
            if (strcmp(text_of(group, "name"), "pleiad.maintainers") == 0 &&
                json_equal(json_array_get(names, k), json_object_get(member, "name")))
                return true;
    }
    return strcmp(text_of(member, "role"), "user") != 0;
}

/* The vaults count the connection of an administrator as a vote, and pl_waiting_missing() is only
 * an estimate. So that vote must be one that the signatures give anyway, or be superfluous. */
static pl_err check_own_vote(const struct review *v)
{
    const struct pl_bytes text = pl_team_about(v->reading.team)->roster;
    json_auto_t *roster = json_loadb(text.p, text.n, 0, NULL), *own = own_member(v);
    if (!has_vote(own, roster) || has_quorum(v, roster) ||
        (own && pl_waiting_has_signed(v->w, text_of(own, "name"))))
        return PL_OK;
    return leave_to_terminal(v, "the vaults would count this console's own key as an approval, "
                                "which its holder has not given");
}

static pl_err change_key(const struct review *v, size_t i)
{
    struct key key PL_CLEANUP(key_close) = {0};
    struct console *c = v->console;
    const bool of_policy = pl_approval_about(item_at(v, i))->document.n > 0;
    bool done = false;
    PL_TRY(examine(&done, &key, v, i, of_policy ? &c->policy_lock : &c->state_lock));
    return done ? PL_OK : pl_waiting_apply(v->w, i, key.admin);
}

/* Nothing is changed if a key was overtaken, and each is examined again just before its change. */
static pl_err check_keys(const struct review *v)
{
    const size_t keys = pl_waiting_about(v->w)->keys;
    bool done = false;
    PL_TRY(keys ? check_own_vote(v) : PL_OK);
    return keys > 1 || pl_waiting_roster_is_first(v->w) ? review_check(&done, v) : PL_OK;
}

static pl_err change_roster(bool *out_finished, const struct review *v)
{
    struct pl_team *team = v->reading.team;
    const struct pl_approval *roster = pl_waiting_roster(v->w);
    const bool had_annex = pl_team_about(team)->has_annex;
    const bool of_vaults = roster_changes(roster, "vaults") || roster_changes(roster, "config");
    PL_TRY(pl_team_apply(team, roster, NULL));
    *out_finished = !of_vaults && pl_team_about(team)->has_annex == had_annex;
    roster_renew(v->console);
    return PL_OK;
}

static pl_err change_all(bool *out_finished, const struct review *v)
{
    const bool is_first = pl_waiting_roster_is_first(v->w);
    PL_TRY(check_keys(v));
    PL_TRY(is_first ? change_roster(out_finished, v) : PL_OK);
    for (size_t i = 0; i < pl_waiting_about(v->w)->keys; i++)
        PL_TRY(change_key(v, i));
    return pl_waiting_roster(v->w) && !is_first ? change_roster(out_finished, v) : PL_OK;
}

pl_err review_complete(bool *out_finished, const struct review *v)
{
    *out_finished = true;
    PL_ASSERT(review_is_ready(v));
    const pl_err e = change_all(out_finished, v);
    overview_refresh(v->console);
    if (!pl_err_may_pass(e))
        review_forget(v->console, v->id);
    PL_TRY(e);
    pl_event(PL_LOG_INFO, "request-state", "code", pl_waiting_about(v->w)->code, "state", "done",
             NULL);
    if (*out_finished && writes_records(v))
        (void)!pl_waiting_remove(v->w, v->handle->hsm); /* or the maintainer does it */
    return PL_OK;
}
