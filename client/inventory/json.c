/* Reports as JSON; pleiad-drill(1) and pleiad-status(1) list the members. */
#include "client/inventory/health.h"
#include "client/store/app_names.h"
#include "private/requests.h"
#include "private/customers.h"

enum { JSON_BYTES = 1 << 30 };

static const char *const statuses[] = {[PL_HEALTH_UNAVAILABLE] = "unavailable",
                                       [PL_HEALTH_DEGRADED] = "degraded",
                                       [PL_HEALTH_OK] = "ok"};
static const char *const verdicts[] = {
    [PL_VERDICT_UNKNOWN] = "unknown",         [PL_VERDICT_LOST] = "lost",
    [PL_VERDICT_UNAVAILABLE] = "unavailable", [PL_VERDICT_DEGRADED] = "degraded",
    [PL_VERDICT_SUSPENDED] = "suspended",     [PL_VERDICT_OK] = "ok"};
static const char *const classes[] = {
    [PL_ITEM_KEY] = "key", [PL_ITEM_SECRET] = "secret", [PL_ITEM_DISK] = "disk"};

static void put_holder(struct pl_jw *j, const struct pl_holder_health *v)
{
    pl_jw_open(j, '{');
    pl_jw_put_text(j, "detail", v->detail);
    pl_jw_put_text(j, "endpoint", v->place->endpoint);
    pl_jw_put_text(j, "error", v->error ? pl_error_name(v->error) : "");
    pl_jw_put_bool(j, "exercised", v->exercised);
    pl_jw_put_text(j, "frozen_by", v->frozen_by);
    pl_jw_put_bool(j, "permitted", v->permitted);
    pl_jw_put_i64(j, "policy_version", (int64_t)v->policy_version);
    pl_jw_put_bool(j, "ready", v->ready);
    pl_jw_put_text(j, "state", v->state);
    pl_jw_put_hex(j, "vault_id", PL_ARR(v->place->vault_id));
    pl_jw_put_i64(j, "version", v->version);
    pl_jw_close(j, '}');
}

pl_err pl_health_json(struct pl_hsm_result **out, const struct pl_key_health *key)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_BYTES);
    struct pl_jw j = pl_jw(&w);
    *out = NULL;
    pl_jw_open(&j, '{');
    pl_jw_put_bool(&j, "at_risk", key->at_risk);
    pl_jw_put_text(&j, "class", classes[key->item_class]);
    pl_jw_put_text(&j, "custody", key->custody);
    pl_jw_put_i64(&j, "margin", key->margin);
    pl_jw_put_text(&j, "name", key->name);
    char stored[PL_HSM_NAME_MAX + 1];
    if (!key->is_path && !key->outside && pl_app_name_stored(stored, key->name) == stored)
        pl_jw_put_text(&j, "stored_name", stored);
    pl_jw_put_i64(&j, "needed", key->needed);
    pl_jw_put_text(&j, "operation", key->operation);
    pl_jw_put_i64(&j, "ready", key->ready);
    pl_jw_put_bool(&j, "repairable", key->repairable);
    pl_jw_put_text(&j, "status", statuses[key->status]);
    pl_jw_put_i64(&j, "threshold", key->threshold);
    pl_jw_put_text(&j, "type", key->type);
    pl_jw_put_open(&j, "vaults", '[');
    for (size_t i = 0; i < key->holders; i++)
        put_holder(&j, pl_health_holder(key, i));
    pl_jw_close(&j, ']');
    pl_jw_put_text(&j, "vendors", key->vendors);
    pl_jw_put_text(&j, "verdict", verdicts[key->verdict]);
    pl_jw_put_text(&j, "warning", key->warning);
    pl_jw_put_bool(&j, "whole", key->whole);
    pl_jw_close(&j, '}');
    return pl_result_of(out, &w, 0);
}

/* ---- An inventory ---------------------------------------------------------------------------- */

static void put_vaults(struct pl_jw *j, const struct pl_inventory_summary *s)
{
    pl_jw_put_open(j, "vaults", '[');
    for (size_t i = 0; i < s->members; i++) {
        const struct pl_inventory_vault *v = s->vault[i];
        pl_jw_open(j, '{');
        pl_jw_put_hex(j, "vault_id", PL_ARR(v->place->vault_id));
        pl_jw_put_text(j, "endpoint", v->place->endpoint);
        pl_jw_put_text(j, "error", v->error ? pl_error_name(v->error) : "");
        pl_jw_put_bool(j, "complete", v->complete);
        pl_jw_put_i64(j, "unaccounted", (int64_t)v->unaccounted);
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
}

static void put_counts(struct pl_jw *j, const char *name, const size_t count[static PL_VERDICTS])
{
    pl_jw_put_open(j, name, '{');
    for (size_t i = PL_VERDICTS; i-- > 0;)
        pl_jw_put_i64(j, verdicts[i], (int64_t)count[i]);
    pl_jw_close(j, '}');
}

static void put_owners(struct pl_jw *j, const struct pl_health *h)
{
    pl_jw_put_open(j, "data_owners", '{');
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_owners_keys keys = pl_inventory_owners(&h->entry[i]->key);
        if (keys.application)
            put_counts(j, keys.application, keys.count);
    }
    pl_jw_close(j, '}');
}

static void put_advice(struct pl_jw *j, const struct pl_inventory_summary *s)
{
    static const char *const kinds[] = {
        [PL_ADVICE_OTHER] = "other",   [PL_ADVICE_NAME] = "name",
        [PL_ADVICE_SILENT] = "silent", [PL_ADVICE_RESTART] = "restart",
        [PL_ADVICE_REPEAT] = "repeat", [PL_ADVICE_TRACK] = "track"};
    pl_jw_put_open(j, "advice", '[');
    for (size_t i = 0; i < s->pieces; i++) {
        pl_jw_open(j, '{');
        pl_jw_put_text(j, "status", statuses[s->advice[i]->status]);
        pl_jw_put_text(j, "kind", kinds[s->advice[i]->kind]);
        pl_jw_put_text(j, "text", s->advice[i]->text);
        pl_jw_put_text(j, "command", s->advice[i]->command);
        pl_jw_put_text(j, "as", s->advice[i]->as);
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
}

/* How many more copies may be destroyed before it is lost. */
static int64_t spare_copies(const struct pl_health_entry *item)
{
    int64_t least = INT64_MAX;
    PL_EACH_PART(e, item) {
        const int64_t spare = (int64_t)pl_tally(e).possible - e->need.to_survive;
        least = spare < least ? spare : least;
    }
    return least;
}

static void put_items(struct pl_jw *j, const struct pl_health *h)
{
    pl_jw_put_open(j, "items", '[');
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_key_health *item = &h->entry[i]->key;
        pl_jw_open(j, '{');
        pl_jw_put_text(j, "name", item->name);
        pl_jw_put_text(j, "class", classes[item->item_class]);
        pl_jw_put_text(j, "custody", item->custody);
        pl_jw_put_bool(j, "whole", item->whole);
        pl_jw_put_text(j, "vendors", item->vendors);
        pl_jw_put_text(j, "verdict", verdicts[item->verdict]);
        pl_jw_put_i64(j, "margin", item->margin);
        pl_jw_put_i64(j, "spare", spare_copies(h->entry[i]));
        pl_jw_put_bool(j, "outside", item->outside);
        pl_jw_put_bool(j, "not_backed_up", item->not_backed_up);
        if (pl_inventory_is_dormant(item))
            pl_jw_put_bool(j, "dormant", true);
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
}

static void put_requests(struct pl_jw *j, const struct pl_health *h)
{
    const struct pl_waiting_info *request;
    pl_jw_put_open(j, "requests", '[');
    for (size_t i = 0; (request = pl_inventory_request(h, i)); i++) {
        pl_jw_open(j, '{');
        pl_waiting_put(j, request);
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
}

pl_err pl_inventory_json(struct pl_hsm_result **out, const struct pl_health *h, bool with_items)
{
    const struct pl_inventory_summary *s = pl_inventory_summary(h);
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_BYTES);
    struct pl_jw j = pl_jw(&w);
    *out = NULL;
    PL_REQUIRE(s, CALL_ARGUMENT);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "team", s->team);
    pl_jw_put_text(&j, "member", s->member);
    pl_jw_put_text(&j, "role", s->role);
    pl_jw_put_text(&j, "status", statuses[s->status]);
    pl_jw_put_i64(&j, "may_fail", s->may_fail);
    pl_jw_put_i64(&j, "serving", s->serving);
    put_vaults(&j, s);
    put_counts(&j, "keys", s->count[PL_ITEM_KEY]);
    put_counts(&j, "secrets", s->count[PL_ITEM_SECRET]);
    put_counts(&j, "disks", s->count[PL_ITEM_DISK]);
    put_owners(&j, h);
    pl_jw_put_i64(&j, "secret_records", (int64_t)h->records.guarded);
    pl_jw_put_i64(&j, "unaccounted", (int64_t)s->unaccounted);
    pl_jw_put_i64(&j, "stale", (int64_t)s->stale);
    pl_jw_put_text(&j, "unreadable", s->unreadable);
    pl_jw_put_i64(&j, "backup_time", s->backup_s);
    pl_jw_put_bool(&j, "backup_unknown", s->backup_unknown);
    pl_jw_put_i64(&j, "sealed", s->sealed);
    pl_jw_put_i64(&j, "not_backed_up", (int64_t)s->not_backed_up);
    pl_jw_put_i64(&j, "administrators", s->administrators);
    pl_jw_put_i64(&j, "quorum", s->quorum);
    pl_jw_put_i64(&j, "custodians", s->custodians);
    pl_jw_put_bool(&j, "awaiting_restore", s->awaiting_restore);
    pl_jw_put_raw(&j, "losses", pl_span_str(*s->losses ? s->losses : "null"));
    put_requests(&j, h);
    put_advice(&j, s);
    if (with_items)
        put_items(&j, h);
    pl_jw_close(&j, '}');
    return pl_result_of(out, &w, 0);
}
