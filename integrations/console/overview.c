/* The health of vaults and keys. A thread takes snapshots, and pages are cut from the newest one,
 * so that neither a silent vault nor the number of keys delays them. Between snapshots, that thread
 * finishes changes and follows a team's roster and waiting requests. */
#include "integrations/console/changes.h"
#include "integrations/console/waiting.h"
#include "private/inventory.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
    FRESH_S = 10, /* a look at an older snapshot starts a new one */
    PAGE_KEYS = 25,
    REQUEST_MS = 2000,
};

struct overview {
    struct console *console;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool wanted, busy, ending;
    uint64_t basis;   /* of the snapshot; see vaults_stamp() */
    json_t *snapshot; /* taken, vaults, keys, counts, expiries, and summary or error */
};

/* ---- Snapshots ------------------------------------------------------------------------------- */

static json_t *read_vault(const struct handle *h, const struct pl_place *place)
{
    struct pl_hsm_result *result = NULL;
    char id[2 * PL_ID_BYTES + 1];
    const pl_err e = pl_hsm_vault_status(h->hsm, place, &result);
    json_t *vault =
        e == PL_OK ? json_of(result)
                   : json_pack("{ss,ss}", "error", pl_error_name(e), "reason", pl_error_text(e));
    pl_hex(id, PL_ARR(place->vault_id));
    json_object_set_new(vault, "vault_id", json_string(id));
    json_object_set_new(vault, "endpoint", json_string(place->endpoint));
    return vault;
}

enum rank { UNAVAILABLE, DEGRADED, UNKNOWN, AT_RISK, HEALTHY, RANKS };

static enum rank rank_of(const struct pl_key_health *item)
{
    if (item->verdict == PL_VERDICT_UNKNOWN)
        return UNKNOWN;
    if (item->status == PL_HEALTH_OK)
        return item->at_risk ? AT_RISK : HEALTHY;
    return item->status == PL_HEALTH_DEGRADED ? DEGRADED : UNAVAILABLE;
}

/* Only a named key has a page of its own; a KV secret and a tracked disk have none. */
static void add_item(json_t *keys, const struct pl_key_health *item)
{
    struct pl_hsm_result *result = NULL;
    json_t *row = pl_health_json(&result, item) == PL_OK ? json_of(result) : NULL;
    if (json_object_get(row, "stored_name")) { /* a route cannot have the slash of NAME/KEY */
        json_object_set(row, "label", json_object_get(row, "name"));
        json_object_set(row, "name", json_object_get(row, "stored_name"));
    }
    json_object_set_new(
        row, "named",
        json_boolean(!item->is_path && !item->outside && !pl_inventory_owners(item).application));
    json_object_set_new(row, "not_backed_up", json_boolean(item->not_backed_up));
    json_array_append_new(keys, row);
}

/* Lists the items that need attention first, and counts those of each rank. */
static void add_items(json_t *snapshot, const struct pl_health *health)
{
    static const char *const names[RANKS] = {"unavailable", "degraded", "unknown", "at_risk", "ok"};
    json_t *keys = json_object_get(snapshot, "keys");
    for (enum rank rank = 0; rank < RANKS; rank++) {
        const size_t before = json_array_size(keys);
        for (size_t i = 0; health && i < pl_health_keys(health); i++)
            if (rank_of(pl_health_key(health, i)) == rank)
                add_item(keys, pl_health_key(health, i));
        json_object_set_new(json_object_get(snapshot, "counts"), names[rank],
                            json_integer((json_int_t)(json_array_size(keys) - before)));
    }
}

/* Adds what `pleiad status --json` prints. Free *out in any case. */
static pl_err add_summary(struct pl_health **out, json_t *snapshot, struct pl_hsm *hsm)
{
    struct pl_hsm_result *summary = NULL;
    PL_TRY(pl_inventory_take(out, hsm, &(struct pl_inventory_order){.deadline_ms = REQUEST_MS}));
    PL_TRY(pl_inventory_json(&summary, *out, false));
    json_object_set_new(snapshot, "summary", json_of(summary));
    return PL_OK;
}

static json_t *take_snapshot(struct console *c)
{
    struct handle *h PL_CLEANUP(handle_release) = handle_take(c);
    struct pl_health *health = NULL;
    const struct pl_place *place;
    json_t *snapshot = json_pack("{s[],s[],s{}}", "vaults", "keys", "counts");
    for (size_t i = 0; (place = pl_hsm_vault_at(h->hsm, i)); i++)
        json_array_append_new(json_object_get(snapshot, "vaults"), read_vault(h, place));
    const pl_err e = add_summary(&health, snapshot, h->hsm);
    if (e != PL_OK)
        json_object_set_new(snapshot, "error", json_string(pl_error_text(e)));
    add_items(snapshot, health);
    const struct pl_health_expiries ends =
        health ? *pl_health_expiries(health) : (struct pl_health_expiries){0};
    json_object_set_new(snapshot, "expiries",
                        json_pack("{sI,sI,sI,so?}", "vault_list", (json_int_t)ends.vault_list_s,
                                  "collateral", (json_int_t)ends.collateral_s, "collateral_warning",
                                  (json_int_t)ends.collateral_warning_s, "entries",
                                  expiries_read(c->app, c->config->hsm.folder)));
    pl_health_free(health);
    json_object_set_new(snapshot, "taken", json_integer(console_now()));
    return snapshot;
}

/* The lock is held, except while the vaults are asked. */
static void renew_snapshot(struct overview *o)
{
    o->wanted = false;
    o->busy = true;
    o->basis = vaults_stamp(o->console);
    pthread_mutex_unlock(&o->lock);
    json_t *snapshot = take_snapshot(o->console);
    pthread_mutex_lock(&o->lock);
    json_decref(o->snapshot);
    o->snapshot = snapshot;
    o->busy = false;
}

static void *watch(void *arg)
{
    struct overview *o = arg;
    pthread_mutex_lock(&o->lock);
    while (!o->ending) {
        if (o->wanted)
            renew_snapshot(o);
        pthread_mutex_unlock(&o->lock);
        const bool has_roster = roster_follow(o->console);
        const bool unfinished = unfinished_continue(o->console);
        waiting_follow(o->console);
        const struct timespec next = {.tv_sec = time(NULL) + 1};
        pthread_mutex_lock(&o->lock);
        if (o->ending || o->wanted)
            continue;
        if (unfinished || has_roster)
            pthread_cond_timedwait(&o->wake, &o->lock, &next);
        else
            pthread_cond_wait(&o->wake, &o->lock);
    }
    pthread_mutex_unlock(&o->lock);
    return NULL;
}

pl_err overview_start(struct console *c)
{
    struct overview *o = c->overview = malloc(sizeof(*o));
    PL_REQUIRE(o, NO_MEMORY);
    *o = (struct overview){.console = c,
                           .lock = PTHREAD_MUTEX_INITIALIZER,
                           .wake = PTHREAD_COND_INITIALIZER,
                           .wanted = true};
    if (pthread_create(&o->thread, NULL, watch, o) == 0)
        return PL_OK;
    free(o);
    c->overview = NULL;
    return PL_FAIL(DAEMON_START);
}

void overview_stop(struct console *c)
{
    struct overview *o = c->overview;
    if (!o)
        return;
    pthread_mutex_lock(&o->lock);
    o->ending = true;
    pthread_cond_signal(&o->wake);
    pthread_mutex_unlock(&o->lock);
    pthread_join(o->thread, NULL);
    json_decref(o->snapshot);
    free(o);
}

void overview_refresh(struct console *c)
{
    struct overview *o = c->overview;
    pthread_mutex_lock(&o->lock);
    o->wanted = true;
    pthread_cond_signal(&o->wake);
    pthread_mutex_unlock(&o->lock);
}

/* ---- Pages ----------------------------------------------------------------------------------- */

json_t *vault_name(const struct console *c, const char *endpoint)
{
    struct overview *o = c->overview;
    size_t number = 0;
    if (o) {
        pthread_mutex_lock(&o->lock);
        const json_t *vaults = json_object_get(o->snapshot, "vaults");
        for (size_t i = 0; i < json_array_size(vaults); i++)
            if (strcmp(text_of(json_array_get(vaults, i), "endpoint"), endpoint) == 0)
                number = i + 1;
        pthread_mutex_unlock(&o->lock);
    }
    return number ? json_sprintf("Vault %zu (%s)", number, endpoint)
                  : json_sprintf("The vault at %s", endpoint);
}

/* The query has `name` for one key, or `search` and `page`. */
static json_t *cut_page(json_t *snapshot, const json_t *query)
{
    const char *name = text_of(query, "name"), *search = text_of(query, "search");
    json_t *page = json_copy(snapshot), *keys = json_array(), *key;
    uint64_t number = 0;
    size_t i, matches = 0;
    if (pl_undecimal(&number, pl_span_str(text_of(query, "page"))) != PL_OK)
        number = 0;
    json_array_foreach(json_object_get(snapshot, "keys"), i, key)
    {
        const char *own = text_of(key, "name");
        const char *label = *text_of(key, "label") ? text_of(key, "label") : own;
        const bool named = json_is_true(json_object_get(key, "named"));
        if ((*name ? named && strcmp(own, name) == 0 : strcasestr(label, search) != NULL) &&
            matches++ / PAGE_KEYS == number)
            json_array_append(keys, key);
    }
    json_object_set_new(page, "keys", keys);
    json_object_set_new(page, "matches", json_integer((json_int_t)matches));
    json_object_set_new(page, "page_size", json_integer(PAGE_KEYS));
    json_t *copy = json_deep_copy(page); /* jansson cannot dump one value in two threads */
    json_decref(page);
    return copy;
}

struct reply overview_show(const struct call *call)
{
    struct overview *o = call->console->overview;
    pthread_mutex_lock(&o->lock);
    const int64_t age_s = console_now() - json_integer_value(json_object_get(o->snapshot, "taken"));
    if (!o->busy && (age_s >= FRESH_S || o->basis != vaults_stamp(call->console))) {
        o->wanted = true;
        pthread_cond_signal(&o->wake);
    }
    json_t *page = o->snapshot ? cut_page(o->snapshot, call->json) : json_object();
    json_object_set_new(page, "refreshing", json_boolean(o->busy || o->wanted));
    pthread_mutex_unlock(&o->lock);
    json_object_set_new(page, "now", json_integer(console_now()));
    return reply_ok(page);
}
