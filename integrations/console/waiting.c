/* The cards of the requests that wait in the team's records. The overview's thread reads them while
 * somebody looks, so that no page waits for a vault. A tap is judged by the records, not by a card:
 *
 *   id, code, requester, date, op, keys   what the requester has signed; see pleiad-approve(1)
 *   parts           the ids of the requester's other requests that it combines
 *   approvers       only for a use: who can still approve it, in words
 *   state, note     waiting, done, refused, declined, withdrawn, or closed if it has left the
 * records for an unknown reason; and what keeps it from being approved here signable        whether
 * the page offers a passkey text, missing   the signer's summary, and the most signatures that an
 * item lacks items, details  for each item, what a passkey signs, and its whole statement and
 * policy written, due    when its record was last written, and when it is checked again record of a
 * request with one item: its `summary` and `file`, as inbox.c has them completed       when this
 * console made its change closed          when it left the records otherwise */
#include "integrations/console/waiting.h"
#include "private/cleanup.h"
#include "private/revocation.h"
#include "private/uses.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    LIST_S = 5,
    CHECK_S = 60, /* the vaults log each read of a key */
    ENDED_S = 15 * 60,
    REST_FACTOR = 10, /* so that checking many keys takes at most a tenth of the time */
    COMPLETED_S = 24 * 3600,
};

struct waiting {
    pthread_mutex_t lock;    /* of `cards` and `error` */
    pthread_mutex_t working; /* held during a review, and by whoever replaces a card */
    json_t *cards;           /* by id */
    json_t *error;           /* why the records were not read, or NULL */
    _Atomic int64_t read_ms;
    _Atomic bool watched, outdated;
};

pl_err waiting_start(struct console *c)
{
    if (!c->roster)
        return PL_OK;
    c->waiting = malloc(sizeof(*c->waiting));
    PL_REQUIRE(c->waiting, NO_MEMORY);
    *c->waiting = (struct waiting){.lock = PTHREAD_MUTEX_INITIALIZER,
                                   .working = PTHREAD_MUTEX_INITIALIZER,
                                   .cards = json_object()};
    return PL_OK;
}

void waiting_stop(struct console *c)
{
    if (!c->waiting)
        return;
    json_decref(c->waiting->cards);
    json_decref(c->waiting->error);
    free(c->waiting);
}

static json_t *copy_card(struct waiting *all, const char *id)
{
    pthread_mutex_lock(&all->lock);
    json_t *card = json_deep_copy(json_object_get(all->cards, id));
    pthread_mutex_unlock(&all->lock);
    return card;
}

static int64_t number_of(const json_t *card, const char *name)
{
    return json_integer_value(json_object_get(card, name));
}

static bool has_state(const json_t *card, const char *state)
{
    return strcmp(text_of(card, "state"), state) == 0;
}

/* ---- Making a card --------------------------------------------------------------------------- */

static bool is_void(pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    return code == PL_E_APPROVAL_FILE || code == PL_E_ROSTER_STALE ||
           code == PL_E_CHANGE_OVERTAKEN || code == PL_E_STATEMENT_EXPIRED ||
           code == PL_E_STATEMENT_SPENT;
}

static const char *cause_of(pl_err e)
{
    const bool is_whole = is_void(e) || pl_err_code(e) == PL_E_APPROVAL_OP;
    return is_whole && *pl_hsm_detail() ? pl_hsm_detail() : pl_error_message(e, pl_hsm_detail());
}

static void set_state(json_t *card, const char *state, const char *note)
{
    json_object_set_new(card, "state", json_string(state));
    json_object_set_new(card, "note", json_string(note));
    json_object_set_new(card, "signable", json_boolean(has_state(card, "waiting") && !*note));
}

static void set_failure(json_t *card, pl_err e)
{
    set_state(card, is_void(e) ? "refused" : "waiting", cause_of(e));
}

static void add_item(json_t *card, const struct pl_approval *item, size_t missing)
{
    struct pl_hsm_result *result = NULL;
    const struct pl_approval_target *first = pl_approval_target_at(item, 0);
    json_auto_t *all = pl_approval_describe(item, &result) == PL_OK ? json_of(result) : NULL;
    json_array_append_new(json_object_get(card, "items"),
                          json_pack("{ss,ss,ss,sO,sO,sI}", "op", text_of(all, "op"), "name",
                                    text_of(all, "name"), "challenge", text_of(all, "challenge"),
                                    "passkeys", json_object_get(all, "passkeys"), "approvals",
                                    json_object_get(all, "approvals"), "missing",
                                    (json_int_t)missing));
    json_array_append_new(
        json_object_get(card, "details"),
        json_pack("{ss,so*}", "display", text_of(all, "display"), "policy",
                  first ? json_loadb(first->policy.p, first->policy.n, 0, NULL) : NULL));
}

static void set_items(json_t *card, const struct review *v)
{
    const struct pl_waiting *w = v->w;
    char names[PL_APPROVERS_SIZE];
    size_t n;
    struct pl_approval *const *item = pl_waiting_items(w, &n);
    json_object_set_new(card, "missing", json_integer((json_int_t)pl_waiting_missing(w)));
    if (pl_waiting_about(w)->is_use)
        json_object_set_new(card, "approvers", json_string(pl_approval_approvers(names, item[0])));
    json_object_set_new(card, "items", json_array());
    json_object_set_new(card, "details", json_array());
    for (size_t i = 0; pl_waiting_about(w)->keys <= REVIEW_KEYS_MAX && i < n; i++)
        add_item(card, item[i], pl_waiting_missing_at(w, i));
    if (n == 1)
        json_object_set_new(card, "record",
                            json_pack("{so,ss}", "summary", request_summary(v->console, item[0]),
                                      "file", pl_approval_bytes(item[0]).p));
}

static void set_declined_here(json_t *card)
{
    json_auto_t *note =
        json_sprintf("this console may not remove it from the team's records, so it "
                     "can still be approved at a terminal; to prevent that, an "
                     "administrator runs `pleiad approve %s --decline`",
                     text_of(card, "code"));
    set_state(card, "declined", note ? json_string_value(note) : "");
}

/* The card of a request that has left the records stays for a while, to say what became of it. */
static void close_card(json_t *card, const char *state)
{
    set_state(card, state, "");
    json_object_set_new(card, "closed", json_integer(console_now()));
}

static void set_unfinished(json_t *card)
{
    json_auto_t *note = json_sprintf("the maintainer does whatever the vaults and keys still need, "
                                     "and so does `pleiad approve %s`",
                                     text_of(card, "code"));
    set_state(card, "done", note ? json_string_value(note) : "");
}

static void complete_if_ready(json_t *card, const struct review *v)
{
    bool finished = false;
    if (!review_is_ready(v))
        return;
    const pl_err e = review_complete(&finished, v);
    if (e != PL_OK) {
        set_failure(card, e);
        return;
    }
    json_object_set_new(card, "completed", json_integer(console_now()));
    if (finished)
        set_state(card, "done", "");
    else
        set_unfinished(card);
}

static bool is_declined_here(const struct console *c, const struct pl_waiting_info *info)
{
    char id[ID_SIZE];
    for (size_t i = 0; i < info->parts; i++) {
        pl_hex(id, PL_ARR(info->part[i]));
        if (discarded_has(c, id, 0))
            return true;
    }
    pl_hex(id, PL_ARR(info->id));
    return discarded_has(c, id, info->date_s);
}

static void judge(json_t *card, struct review *v, struct pl_waiting *w)
{
    size_t n;
    bool done = false;
    const pl_err loaded = review_load(v, w);
    const pl_err e = loaded == PL_OK ? review_check(&done, v) : loaded;
    if (e != PL_OK)
        set_failure(card, e);
    else if (pl_waiting_about(w)->in_force)
        set_unfinished(card);
    else
        set_state(card, done ? "done" : "waiting", "");
    if (loaded != PL_OK || pl_waiting_about(w)->in_force)
        return;
    struct pl_approval *const *item = pl_waiting_items(w, &n);
    json_t *text = request_text(item, n);
    if (!text && e == PL_OK)
        set_failure(card, PL_FAIL(NO_SPACE));
    json_object_set_new(card, "text", text);
    set_items(card, v);
    if (!done && is_declined_here(v->console, pl_waiting_about(w)))
        set_declined_here(card);
    if (json_is_true(json_object_get(card, "signable")))
        complete_if_ready(card, v);
}

static json_t *ids_of_parts(const struct pl_waiting_info *info)
{
    json_t *ids = json_array();
    char id[ID_SIZE];
    for (size_t i = 0; i < info->parts; i++) {
        pl_hex(id, PL_ARR(info->part[i]));
        json_array_append_new(ids, json_string(id));
    }
    return ids;
}

static json_t *make_card(struct review *v, struct pl_waiting *w, const char *id)
{
    const struct pl_waiting_info *info = pl_waiting_about(w);
    const int64_t began_ms = pl_clock_mono_ms();
    json_t *card =
        json_pack("{ss,ss,ss,ss,sI,sI,sI}", "id", id, "code", info->code, "requester",
                  info->requester, "op", info->op, "keys", (json_int_t)info->keys, "date",
                  (json_int_t)info->date_s, "written", (json_int_t)info->last_written_s);
    json_object_set_new(card, "parts", ids_of_parts(info));
    judge(card, v, w);
    const int64_t rest_s = (has_state(card, "waiting") ? CHECK_S : ENDED_S) +
                           REST_FACTOR * (pl_clock_mono_ms() - began_ms) / 1000;
    json_object_set_new(card, "due", json_integer(console_now() + rest_s));
    return card;
}

/* ---- Following the records ------------------------------------------------------------------- */

static bool is_current(const struct console *c, const json_t *card,
                       const struct pl_waiting_info *info)
{
    if (info->parts && !has_state(card, "declined") && is_declined_here(c, info))
        return false;
    return card && !number_of(card, "closed") && info->error == PL_OK && !info->in_force &&
           number_of(card, "written") == info->last_written_s &&
           number_of(card, "due") > console_now();
}

/* A forgery has no id. A member can also give a worthless request the id of a genuine one. */
static void add_card(json_t *cards, struct review *v, size_t i)
{
    const struct pl_waiting_info *info = pl_waiting_about(v->all.at[i]);
    char id[ID_SIZE];
    pl_hex(id, PL_ARR(info->id));
    if (!*info->code)
        snprintf(id, sizeof(id), "forged-%zu", i);
    if (number_of(json_object_get(cards, id), "closed"))
        json_object_del(cards, id); /* it has been put back */
    const json_t *first = json_object_get(cards, id);
    if (first && !has_state(first, "refused"))
        return;
    json_auto_t *old = first ? NULL : copy_card(v->console->waiting, id);
    json_object_set_new(cards, id,
                        is_current(v->console, old, info) ? json_incref(old)
                                                          : make_card(v, v->all.at[i], id));
}

static json_t *ended_cards(struct waiting *all)
{
    json_t *cards = json_object(), *card;
    const char *id;
    pthread_mutex_lock(&all->lock);
    json_object_foreach(all->cards, id, card)
    {
        if (number_of(card, "completed") > console_now() - COMPLETED_S ||
            number_of(card, "closed") > console_now() - ENDED_S)
            json_object_set_new(cards, id, json_deep_copy(card));
    }
    pthread_mutex_unlock(&all->lock);
    return cards;
}

/* Whether a request is the one for this roster, or a part of it. */
static bool is_within(const json_t *cards, const char *roster, const char *id)
{
    const json_t *parts = json_object_get(json_object_get(cards, roster), "parts");
    for (size_t i = 0; i < json_array_size(parts); i++)
        if (strcmp(json_string_value(json_array_get(parts, i)), id) == 0)
            return true;
    return strcmp(id, roster) == 0;
}

/* Adds the cards of the requests that somebody else has completed or removed. */
static void add_vanished(json_t *cards, const struct review *v)
{
    struct waiting *all = v->console->waiting;
    char roster[ID_SIZE];
    const char *id;
    json_t *old;
    pl_hex(roster, PL_ARR(pl_team_about(v->reading.team)->roster_sha256));
    pthread_mutex_lock(&all->lock);
    json_object_foreach(all->cards, id, old)
    {
        if (json_object_get(cards, id) || !*text_of(old, "code") || number_of(old, "closed") ||
            number_of(old, "completed"))
            continue;
        json_t *card = json_deep_copy(old);
        close_card(card,
                   has_state(old, "done") || is_within(all->cards, roster, id) ? "done" : "closed");
        json_object_set_new(cards, id, card);
    }
    pthread_mutex_unlock(&all->lock);
}

static void forget_ended(const struct console *c, const json_t *cards, json_t *kept)
{
    const char *id;
    json_t *unused;
    json_object_foreach(kept, id, unused)
    {
        if (!has_state(json_object_get(cards, id), "waiting"))
            review_forget(c, id);
    }
}

/* `working` is held. */
static void read_cards(struct console *c)
{
    json_auto_t *kept = record_list(c, "signatures");
    struct review v PL_CLEANUP(review_end) = {0};
    struct waiting *all = c->waiting;
    all->outdated = false;
    const pl_err e = review_begin(&v, c);
    json_t *error = e == PL_OK ? NULL : json_string(cause_of(e));
    json_t *cards = ended_cards(all);
    for (size_t i = 0; e == PL_OK && i < v.all.n; i++)
        add_card(cards, &v, i);
    if (e == PL_OK) {
        add_vanished(cards, &v);
        forget_ended(c, cards, kept);
    }
    pthread_mutex_lock(&all->lock);
    json_decref(all->cards);
    json_decref(all->error);
    all->cards = cards;
    all->error = error;
    pthread_mutex_unlock(&all->lock);
    all->read_ms = pl_clock_mono_ms();
}

static bool is_due(const struct waiting *all)
{
    return !all->read_ms || pl_clock_mono_ms() - all->read_ms >= (int64_t)LIST_S * 1000;
}

static void catch_up(struct console *c)
{
    struct waiting *all = c->waiting;
    pthread_mutex_lock(&all->working);
    if (all->outdated || is_due(all))
        read_cards(c);
    pthread_mutex_unlock(&all->working);
}

void waiting_outdate(const struct console *c) { c->waiting->outdated = true; }

/* With a kept signature, the console must notice the last one, which may come from a terminal. */
void waiting_follow(struct console *c)
{
    struct waiting *all = c->waiting;
    if (!all || !is_due(all))
        return;
    json_auto_t *kept = record_list(c, "signatures");
    if (!all->watched && !json_object_size(kept))
        return;
    pthread_mutex_lock(&all->working);
    all->watched = false;
    read_cards(c);
    pthread_mutex_unlock(&all->working);
}

/* ---- Routes ---------------------------------------------------------------------------------- */

static json_t *without_details(json_t *card)
{
    json_object_del(card, "details");
    json_object_del(card, "due");
    json_object_del(card, "record");
    return card;
}

/* Approving a part would overtake the others. A member's request hides only their own. */
static bool is_joined(json_t *cards, const json_t *part)
{
    const char *id;
    json_t *joint;
    json_object_foreach(cards, id, joint)
    {
        if (joint != part && json_is_true(json_object_get(joint, "signable")) &&
            is_within(cards, id, text_of(part, "id")) &&
            strcmp(text_of(joint, "requester"), text_of(part, "requester")) == 0)
            return true;
    }
    return false;
}

json_t *waiting_list(struct console *c)
{
    struct waiting *all = c->waiting;
    json_t *card;
    const char *id;
    if (!all)
        return NULL;
    json_t *list = json_array();
    if (all->outdated)
        catch_up(c);
    all->watched = true;
    pthread_mutex_lock(&all->lock);
    json_object_foreach(all->cards, id, card)
    {
        if (is_joined(all->cards, card))
            continue;
        json_auto_t *brief = without_details(json_copy(card));
        json_object_del(brief, "items");
        json_array_append_new(list, json_deep_copy(brief));
    }
    json_t *both = json_pack("{so,so*}", "cards", list, "error", json_deep_copy(all->error));
    pthread_mutex_unlock(&all->lock);
    return both;
}

static struct reply refuse_unknown(void)
{
    return reply_refuse(404, "NOT_FOUND",
                        "No such request waits. It may have been completed, renewed or withdrawn.");
}

/* It waits for the vaults only for an unknown card, or with `when_due` for an old one. */
static json_t *find_card(struct console *c, const char *id, bool when_due)
{
    if (!c->waiting)
        return NULL;
    c->waiting->watched = true;
    json_t *card = copy_card(c->waiting, id);
    if (card && !when_due)
        return card;
    json_decref(card);
    catch_up(c);
    return copy_card(c->waiting, id);
}

static json_t *called_card(const struct call *call)
{
    return find_card(call->console, call->subject, false);
}

static void replace_card(struct waiting *all, const char *id, const json_t *card)
{
    pthread_mutex_lock(&all->lock);
    json_object_set_new(all->cards, id, json_deep_copy(card));
    pthread_mutex_unlock(&all->lock);
}

bool waiting_is_open(struct console *c, const char *id)
{
    json_auto_t *card = find_card(c, id, true);
    return has_state(card, "waiting");
}

json_t *waiting_as_record(struct console *c, const char *id)
{
    json_auto_t *card = find_card(c, id, false);
    const json_t *record = json_object_get(card, "record");
    json_t *summary = json_object_get(record, "summary");
    int64_t expires_s = 0;
    (void)!pl_time_parse(&expires_s, pl_span_str(text_of(summary, "exp")));
    return json_pack("{ss,ss,ss,ss,ss,sI,sI,sO,ss,sb,sb}", "id", id, "state",
                     has_state(card, "refused") ? "superseded" : text_of(card, "state"), "note",
                     text_of(card, "note"), "text", text_of(card, "text"), "from", "", "received",
                     (json_int_t)number_of(card, "date"), "expires", (json_int_t)expires_s,
                     "summary", summary, "file", text_of(record, "file"), "key_known", true,
                     "shared", true);
}

struct reply waiting_show(const struct call *call)
{
    json_t *card = called_card(call);
    return card ? reply_ok(without_details(card)) : refuse_unknown();
}

struct reply waiting_details(const struct call *call)
{
    json_auto_t *card = called_card(call);
    return card ? reply_ok(json_pack("{sO?}", "details", json_object_get(card, "details")))
                : refuse_unknown();
}

static bool has_id(const struct pl_waiting *w, const char *id)
{
    char own[ID_SIZE];
    pl_hex(own, PL_ARR(pl_waiting_about(w)->id));
    return strcmp(own, id) == 0;
}

static pl_err load_called(struct review *v, const struct call *call)
{
    PL_TRY(review_begin(v, call->console));
    pl_err e = pl_hsm_explain(PL_FAIL(STATEMENT_SPENT),
                              "it was completed, renewed or withdrawn meanwhile");
    for (size_t i = 0; e != PL_OK && i < v->all.n; i++)
        if (has_id(v->all.at[i], call->subject))
            e = review_load(v, v->all.at[i]);
    return e;
}

static struct reply approve(const struct call *call, const struct assertion *a)
{
    struct review v PL_CLEANUP(review_end) = {0};
    struct waiting *all = call->console->waiting;
    json_auto_t *card = copy_card(all, call->subject);
    if (!card || !has_state(card, "waiting"))
        return has_state(card, "refused")
                   ? reply_refuse(422, "REFUSED", "%s", text_of(card, "note"))
                   : refuse_unknown();
    pl_err e = load_called(&v, call);
    if (e == PL_OK)
        e = review_sign(&v, (size_t)number_of(call->json, "item"), &a->parts);
    const struct reply r = e == PL_OK ? (struct reply){200, NULL}
                                      : reply_refuse(422, pl_error_name(e), "%s", cause_of(e));
    if (is_void(e))
        set_failure(card, e);
    if (e == PL_OK) {
        struct pl_approval *roster = pl_waiting_roster(v.w);
        if (roster && !pl_waiting_about(v.w)->keys) /* its summary names the first signer */
            json_object_set_new(card, "text", request_text(&roster, 1));
        set_items(card, &v);
        complete_if_ready(card, &v);
    }
    replace_card(all, call->subject, card);
    return e == PL_OK ? reply_ok(without_details(json_incref(card))) : r;
}

struct reply waiting_approve(const struct call *call)
{
    struct waiting *all = call->console->waiting;
    struct assertion a;
    json_auto_t *card = called_card(call);
    if (!card)
        return refuse_unknown();
    if (!assertion_read(&a, call->json))
        return reply_refuse(400, "ASSERTION", "The passkey's answer is not in base64url.");
    pthread_mutex_lock(&all->working);
    const struct reply r = approve(call, &a);
    pthread_mutex_unlock(&all->working);
    return r;
}

/* ---- Declining ------------------------------------------------------------------------------- */

/* Without a name, the session or call is that of the console's own member. An administrator of the
 * team cannot be suspended. */
static pl_err check_may_remove(const struct review *v, const struct pl_waiting *w,
                               const char *person)
{
    const struct pl_bytes text = pl_team_about(v->reading.team)->roster;
    const json_t *member;
    size_t i;
    if (!*person || strcmp(person, pl_waiting_about(w)->requester) == 0)
        return PL_OK;
    json_auto_t *roster = json_loadb(text.p, text.n, 0, NULL);
    json_array_foreach(json_object_get(roster, "members"), i, member)
    {
        if (strcmp(text_of(member, "name"), person) == 0 &&
            strcmp(text_of(member, "role"), "admin") == 0)
            return PL_OK;
    }
    return pl_hsm_explain(PL_FAIL(TEAM_ROLE),
                          "only its requester or an administrator of the team can decline it");
}

/* Removes the request from the records, and closes its card. `working` is held. */
static pl_err remove_request(struct console *c, json_t *card, const char *id, const char *state,
                             const char *person)
{
    struct review v PL_CLEANUP(review_end) = {0};
    size_t found = 0;
    PL_TRY(review_begin(&v, c));
    for (size_t i = 0; i < v.all.n; i++) {
        if (!has_id(v.all.at[i], id))
            continue;
        if (pl_waiting_about(v.all.at[i])->in_force)
            return pl_hsm_explain(PL_FAIL(STATEMENT_SPENT), "its change has been made");
        PL_TRY(check_may_remove(&v, v.all.at[i], person));
        PL_TRY(pl_waiting_revoke(&(bool){false}, v.all.at[i], v.handle->hsm, v.reading.team));
        PL_TRY(review_remove(&v, v.all.at[i]));
        found++;
    }
    if (!found)
        return pl_hsm_explain(PL_FAIL(STATEMENT_SPENT),
                              "it was completed, renewed or withdrawn meanwhile");
    close_card(card, state);
    return PL_OK;
}

/* A request that the console may not remove is at least no longer offered here. */
static pl_err end_request(struct console *c, const char *id, const char *state, const char *person)
{
    struct waiting *all = c->waiting;
    pthread_mutex_lock(&all->working);
    json_auto_t *card = copy_card(all, id);
    pl_err e = remove_request(c, card, id, state, person);
    if (pl_err_code(e) == PL_E_RECORD_DENIED) {
        e = discarded_add(c, id, number_of(card, "date"));
        set_declined_here(card);
    }
    if (e == PL_OK) {
        review_forget(c, id);
        replace_card(all, id, card);
        waiting_outdate(c); /* joint requests and their parts go together */
    }
    pthread_mutex_unlock(&all->working);
    return e;
}

static bool can_end(const json_t *card)
{
    return *text_of(card, "code") && (has_state(card, "waiting") || has_state(card, "refused"));
}

pl_err waiting_withdraw(struct console *c, const char *id)
{
    json_auto_t *card = find_card(c, id, true);
    const pl_err e = can_end(card) ? end_request(c, id, "withdrawn", "") : PL_OK;
    return pl_err_code(e) == PL_E_STATEMENT_SPENT ? PL_OK : e;
}

struct reply waiting_decline(const struct call *call)
{
    json_auto_t *card = called_card(call);
    if (!can_end(card))
        return refuse_unknown();
    const pl_err e = end_request(call->console, call->subject, "declined", call->person);
    if (e != PL_OK)
        return reply_refuse(422, pl_error_name(e), "%s", cause_of(e));
    pl_event(PL_LOG_INFO, "request-state", "code", text_of(card, "code"), "state", "declined", "by",
             call->person, NULL);
    return waiting_show(call);
}
