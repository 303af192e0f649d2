/* Reports as JSON; pleiad-drill(1) and pleiad-status(1) list the members. */
#include "client/inventory/health.h"
#include "client/store/app_names.h"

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

static void put_text(struct pl_jw *j, const char *name, const char *value)
{
    pl_jw_key(j, name);
    pl_jw_text(j, value);
}

static void put_number(struct pl_jw *j, const char *name, int64_t value)
{
    pl_jw_key(j, name);
    pl_jw_i64(j, value);
}

static void put_flag(struct pl_jw *j, const char *name, bool value)
{
    pl_jw_key(j, name);
    pl_jw_bool(j, value);
}

static void put_holder(struct pl_jw *j, const struct pl_holder_health *v)
{
    pl_jw_open(j, '{');
    put_text(j, "detail", v->detail);
    put_text(j, "endpoint", v->place->endpoint);
    put_text(j, "error", v->error ? pl_error_name(v->error) : "");
    put_flag(j, "exercised", v->exercised);
    put_text(j, "frozen_by", v->frozen_by);
    put_flag(j, "permitted", v->permitted);
    put_number(j, "policy_version", (int64_t)v->policy_version);
    put_flag(j, "ready", v->ready);
    put_text(j, "state", v->state);
    pl_jw_key(j, "vault_id");
    pl_jw_hex(j, PL_ARR(v->place->vault_id));
    put_number(j, "version", v->version);
    pl_jw_close(j, '}');
}

pl_err pl_health_json(struct pl_hsm_result **out, const struct pl_key_health *key)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_BYTES);
    struct pl_jw j = pl_jw(&w);
    *out = NULL;
    pl_jw_open(&j, '{');
    put_flag(&j, "at_risk", key->at_risk);
    put_text(&j, "class", classes[key->item_class]);
    put_text(&j, "custody", key->custody);
    put_number(&j, "margin", key->margin);
    put_text(&j, "name", key->name);
    char stored[PL_HSM_NAME_MAX + 1];
    if (!key->is_path && !key->outside && pl_app_name_stored(stored, key->name) == stored)
        put_text(&j, "stored_name", stored);
    put_number(&j, "needed", key->needed);
    put_text(&j, "operation", key->operation);
    put_number(&j, "ready", key->ready);
    put_flag(&j, "repairable", key->repairable);
    put_text(&j, "status", statuses[key->status]);
    put_number(&j, "threshold", key->threshold);
    put_text(&j, "type", key->type);
    pl_jw_key(&j, "vaults");
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < key->holders; i++)
        put_holder(&j, pl_health_holder(key, i));
    pl_jw_close(&j, ']');
    put_text(&j, "vendors", key->vendors);
    put_text(&j, "verdict", verdicts[key->verdict]);
    put_text(&j, "warning", key->warning);
    put_flag(&j, "whole", key->whole);
    pl_jw_close(&j, '}');
    return pl_result_of(out, &w, 0);
}

/* ---- An inventory ---------------------------------------------------------------------------- */

static void open_member(struct pl_jw *j, const char *name, char bracket)
{
    pl_jw_key(j, name);
    pl_jw_open(j, bracket);
}

static void put_vaults(struct pl_jw *j, const struct pl_inventory_summary *s)
{
    open_member(j, "vaults", '[');
    for (size_t i = 0; i < s->members; i++) {
        const struct pl_inventory_vault *v = s->vault[i];
        pl_jw_open(j, '{');
        pl_jw_key(j, "vault_id");
        pl_jw_hex(j, PL_ARR(v->place->vault_id));
        put_text(j, "endpoint", v->place->endpoint);
        put_text(j, "error", v->error ? pl_error_name(v->error) : "");
        put_flag(j, "complete", v->complete);
        put_number(j, "unaccounted", (int64_t)v->unaccounted);
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
}

static void put_counts(struct pl_jw *j, const char *name, const size_t count[static PL_VERDICTS])
{
    open_member(j, name, '{');
    for (size_t i = PL_VERDICTS; i-- > 0;)
        put_number(j, verdicts[i], (int64_t)count[i]);
    pl_jw_close(j, '}');
}

static void put_owners(struct pl_jw *j, const struct pl_health *h)
{
    open_member(j, "data_owners", '{');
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
    open_member(j, "advice", '[');
    for (size_t i = 0; i < s->pieces; i++) {
        pl_jw_open(j, '{');
        put_text(j, "status", statuses[s->advice[i]->status]);
        put_text(j, "kind", kinds[s->advice[i]->kind]);
        put_text(j, "text", s->advice[i]->text);
        put_text(j, "command", s->advice[i]->command);
        put_text(j, "as", s->advice[i]->as);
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
    open_member(j, "items", '[');
    for (size_t i = 0; i < h->entries; i++) {
        const struct pl_key_health *item = &h->entry[i]->key;
        pl_jw_open(j, '{');
        put_text(j, "name", item->name);
        put_text(j, "class", classes[item->item_class]);
        put_text(j, "custody", item->custody);
        put_flag(j, "whole", item->whole);
        put_text(j, "vendors", item->vendors);
        put_text(j, "verdict", verdicts[item->verdict]);
        put_number(j, "margin", item->margin);
        put_number(j, "spare", spare_copies(h->entry[i]));
        put_flag(j, "outside", item->outside);
        put_flag(j, "not_backed_up", item->not_backed_up);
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
    put_text(&j, "team", s->team);
    put_text(&j, "member", s->member);
    put_text(&j, "role", s->role);
    put_text(&j, "status", statuses[s->status]);
    put_number(&j, "may_fail", s->may_fail);
    put_number(&j, "serving", s->serving);
    put_vaults(&j, s);
    put_counts(&j, "keys", s->count[PL_ITEM_KEY]);
    put_counts(&j, "secrets", s->count[PL_ITEM_SECRET]);
    put_counts(&j, "disks", s->count[PL_ITEM_DISK]);
    put_owners(&j, h);
    put_number(&j, "secret_records", (int64_t)h->records.guarded);
    put_number(&j, "unaccounted", (int64_t)s->unaccounted);
    put_number(&j, "stale", (int64_t)s->stale);
    put_text(&j, "unreadable", s->unreadable);
    put_number(&j, "backup_time", s->backup_s);
    put_flag(&j, "backup_unknown", s->backup_unknown);
    put_number(&j, "sealed", s->sealed);
    put_number(&j, "not_backed_up", (int64_t)s->not_backed_up);
    put_number(&j, "administrators", s->administrators);
    put_number(&j, "quorum", s->quorum);
    put_number(&j, "custodians", s->custodians);
    put_flag(&j, "awaiting_restore", s->awaiting_restore);
    pl_jw_key(&j, "losses");
    pl_jw_raw(&j, pl_span_str(*s->losses ? s->losses : "null"));
    put_advice(&j, s);
    if (with_items)
        put_items(&j, h);
    pl_jw_close(&j, '}');
    return pl_result_of(out, &w, 0);
}
