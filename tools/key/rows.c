#include "tools/key_rows.h"
#include "private/holds.h"
#include "tools/cli/screen.h"
#include "tools/cli/tracked.h"

#include <stdlib.h>
#include <string.h>

void tool_key_rows_free(struct tool_key_rows *r)
{
    pl_health_free(r->health);
    pl_health_free(r->tracked);
    free(r->row_of);
    free(r->sorted);
    free(r->row);
}

const struct pl_key_health *tool_key_rows_find(const struct tool_key_rows *r, size_t item)
{
    return r->row_of && r->row_of[item] ? r->row[r->row_of[item] - 1].key : NULL;
}

const char *tool_key_health_word(const struct pl_key_health *k)
{
    if (k->status == PL_HEALTH_OK)
        return k->at_risk ? "at_risk" : "ok";
    return k->status == PL_HEALTH_DEGRADED ? "degraded" : "unavailable";
}

static int compare(const struct pl_key_info *k, const uint8_t *handle, const uint8_t *vault_id)
{
    const int order = memcmp(k->handle, handle, sizeof(k->handle));
    return order ? order : memcmp(k->vault_id, vault_id, sizeof(k->vault_id));
}

static int by_handle(const void *a, const void *b, void *rows)
{
    const struct pl_key_info *item = ((const struct tool_key_rows *)rows)->item;
    const struct pl_key_info *other = &item[*(const size_t *)b];
    return compare(&item[*(const size_t *)a], other->handle, other->vault_id);
}

/* Returns r->items when no vault has listed it. */
static size_t find(const struct tool_key_rows *r, const struct pl_holder_health *at)
{
    for (size_t low = 0, high = r->items; low < high;) {
        const size_t middle = low + (high - low) / 2;
        const int order = compare(&r->item[r->sorted[middle]], at->handle, at->place->vault_id);
        if (order == 0)
            return r->sorted[middle];
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return r->items;
}

static void add_row(struct tool_key_rows *r, const struct pl_key_health *key)
{
    struct tool_key_row *row = &r->row[r->rows++];
    *row = (struct tool_key_row){.key = key};
    for (size_t v = 0; v < key->holders; v++) {
        const size_t i = find(r, pl_health_holder(key, v));
        if (i == r->items)
            continue;
        r->row_of[i] = r->rows;
        row->first = row->first ? row->first : &r->item[i];
        row->listed++;
        row->mixed |= strcmp(row->first->state, r->item[i].state) != 0;
        row->pending |= r->item[i].pending;
    }
}

pl_err tool_key_rows(struct tool_key_rows *r, const struct tool *t, const struct pl_key_info *item,
                     size_t items)
{
    const size_t n = r->health ? pl_health_keys(r->health) : 0;
    r->item = item;
    r->items = items;
    r->row_of = calloc(items + 1, sizeof(*r->row_of));
    r->sorted = calloc(items + 1, sizeof(*r->sorted));
    r->row = calloc(n + 1, sizeof(*r->row));
    PL_REQUIRE(r->row_of && r->sorted && r->row, NO_MEMORY);
    for (size_t i = 0; i < items; i++)
        r->sorted[i] = i;
    qsort_r(r->sorted, items, sizeof(*r->sorted), by_handle, r);
    for (size_t i = 0; i < n; i++) {
        const struct pl_key_health *key = pl_health_key(r->health, i);
        if (key->holders)
            add_row(r, key);
        else
            tool_note(t, "%s/keys/%s.key is skipped: %s", tool_home_name(t), key->name,
                      key->warning);
    }
    return PL_OK;
}

pl_err tool_key_rows_add_tracked(struct tool_key_rows *r, const struct tool *t)
{
    const struct pl_key_health *key;
    bool unnamed = false, mixed = false;
    for (size_t i = 0; tool_columns() && i < r->rows; i++)
        mixed |= r->row[i].mixed;
    for (size_t i = 0; i < r->items; i++)
        unnamed |= !r->row_of[i];
    if ((!unnamed && !mixed) || !tool_takes_tracked(t))
        return PL_OK;
    const pl_err e =
        tool_tracked_inventory(&r->tracked, t, (unsigned)tool_number(t, "deadline", 0));
    if (e != PL_OK) {
        tool_note(t, "disks are shown without their names: %s", pl_error_text(e));
        return PL_OK;
    }
    struct tool_key_row *more =
        reallocarray(r->row, r->rows + pl_health_keys(r->tracked) + 1, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    r->row = more;
    for (size_t i = 0; (key = pl_health_key(r->tracked, i)); i++)
        if (key->outside && key->holders)
            add_row(r, key);
    for (size_t i = 0; mixed && (key = pl_health_key(r->tracked, i)); i++)
        for (size_t k = 0; pl_inventory_is_frozen_by_hold(key) && k < r->rows; k++)
            r->row[k].frozen_by_hold |= strcmp(r->row[k].key->name, key->name) == 0;
    return PL_OK;
}

static void named_cells(struct tool_table *tab, const struct tool_key_row *row)
{
    const struct pl_key_info *k = row->first;
    char vault[2 * PL_ID_BYTES + 1];
    tool_cell(tab, row->key->name);
    tool_cell(tab, row->key->type);
    if (!k) {
        tool_cell(tab, "not listed");
        tool_cell(tab, "");
        tool_cellf(tab, "0 of %u", row->key->holders + row->key->vacancies);
        return;
    }
    pl_hex(vault, PL_ARR(k->vault_id));
    const char *state = row->mixed ? "mixed" : k->state;
    if (row->frozen_by_hold)
        state = "frozen";
    tool_cellf(tab, "%s%s", state, tool_pending(row->pending));
    tool_cellf(tab, "%llu", (unsigned long long)k->policy_version);
    if (row->key->holders == 1)
        tool_cellf(tab, "%.8s", vault);
    else
        tool_cellf(tab, "%zu of %u", row->listed, row->key->holders + row->key->vacancies);
}

/* Whether it is frozen or deleted on request, which is no outage. */
static bool is_stopped(const struct tool_key_row *row)
{
    return row->key->verdict == PL_VERDICT_SUSPENDED && row->first && !row->mixed;
}

static void custody_cells(struct tool_table *tab, const struct tool_key_row *row, bool is_brief)
{
    const struct pl_key_health *k = row->key;
    if (k->needed > 1)
        tool_cellf(tab, "%s(%u of %u)", k->custody, k->threshold ? k->threshold : k->needed,
                   k->holders + k->vacancies);
    else if (k->holders > 1)
        tool_cellf(tab, "%s(%u)", k->custody, k->holders);
    else
        tool_cell(tab, k->custody);
    if (is_brief && (is_stopped(row) || row->frozen_by_hold))
        tool_cell(tab, "-");
    else if (k->status == PL_HEALTH_UNAVAILABLE)
        tool_cell(tab, "unavailable");
    else if (k->status == PL_HEALTH_DEGRADED)
        tool_cellf(tab, "%d (degraded%s)", k->margin, k->at_risk ? ", at risk" : "");
    else
        tool_cellf(tab, "%d%s", k->margin, k->at_risk ? " (at risk)" : "");
}

static void unnamed_cells(struct tool_table *tab, const struct pl_key_info *k)
{
    char vault[2 * PL_ID_BYTES + 1], handle[PL_B64U_LEN(sizeof(k->handle)) + 1];
    pl_hex(vault, PL_ARR(k->vault_id));
    pl_b64u(handle, PL_ARR(k->handle));
    tool_cell(tab, "-");
    tool_cell(tab, k->type);
    tool_cellf(tab, "%s%s", k->state, tool_pending(k->pending));
    tool_cellf(tab, "%llu", (unsigned long long)k->policy_version);
    tool_cellf(tab, "%.8s, handle %s", vault, handle);
    tool_cell(tab, "");
    tool_cell(tab, "");
}

pl_err tool_key_rows_print(const struct tool *t, const struct tool_key_rows *r)
{
    static const char *const heads[] = {"NAME",   "TYPE",    "STATE",  "POLICY VERSION",
                                        "VAULTS", "CUSTODY", "MARGIN", "HELD"};
    /* Scripts that read the table of other deployments expect it to end with the margin. */
    const bool shows_held = r->rows && r->row->key->prefers_threshold;
    struct tool_table tab = tool_table(shows_held ? 8 : 7, heads);
    tab.minor = 1u << 3; /* the policy's version */
    size_t unwell = 0, repairable = 0;
    for (size_t i = 0; i < r->rows; i++) {
        named_cells(&tab, &r->row[i]);
        custody_cells(&tab, &r->row[i], tool_is_brief(t));
        if (shows_held)
            tool_cell(&tab, r->row[i].key->whole ? "whole" : "in shares");
        unwell += r->row[i].key->status != PL_HEALTH_OK && !is_stopped(&r->row[i]);
        repairable += r->row[i].key->repairable;
        PL_TRY(tool_table_flow(t, &tab));
    }
    for (size_t i = 0; i < r->items; i++) {
        if (!r->row_of[i])
            unnamed_cells(&tab, &r->item[i]);
        if (!r->row_of[i] && shows_held)
            tool_cell(&tab, "");
        PL_TRY(tool_table_flow(t, &tab));
    }
    PL_TRY(tool_table_print(t, &tab));
    if (unwell)
        tool_note(t, "`pleiad drill --all` says why keys are degraded or unavailable%s",
                  repairable ? "; `pleiad repair --all` restores what is missing" : "");
    return PL_OK;
}
