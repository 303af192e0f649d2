#include "deployment/inventory/report.h"
#include "vault/team/holdings.h"

#include <limits.h>
#include <stdlib.h>

struct pl_health *report;
struct pl_health_entry *entry;
struct draft described;
struct pl_health_vault *vault[LISTED];
struct pl_held held[LISTED];
struct pl_api_key_item item[LISTED];

void report_next(void)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    const struct pl_span text = draft_text(&described);
    const bool is_typed = described.type != PL_KEY_RAW_SHARE;
    NEED(CHECK_OK(pl_descriptor_read(&d, NULL, text)) && CHECK_OK(pl_entry_of(&entry, report, &d)));
    entry->key.descriptor = (struct pl_bytes){text.p, text.n};
    entry->key.maker = "ann";
    entry->source = "db";
    for (size_t i = 0; i < LISTED; i++) {
        held[i] = (struct pl_held){
            .item = &item[i], .live = true, .recoverable = true, .backed_up = true};
        item[i] = (struct pl_api_key_item){.state = i < d.m.n ? "active" : NULL,
                                           .type = entry->key.type,
                                           .has_version = is_typed,
                                           .version = is_typed ? 2 : 0,
                                           .min_version = is_typed,
                                           .has_policy_common = true,
                                           .policy_common = {7},
                                           .member = entry->key.threshold ? i + 1 : 0};
    }
}

void report_begin(enum pl_key_type type, unsigned k, unsigned n)
{
    static struct pl_place place[LISTED];
    client_reset();
    client.hsm.place = place;
    client.hsm.places = LISTED;
    pl_health_free(report);
    report = malloc(sizeof(*report));
    PL_ASSERT(report);
    *report = (struct pl_health){.hsm = &client.hsm,
                                 .witness_margin = INT_MAX,
                                 .records.margin = INT_MAX,
                                 .summary = {.members = LISTED, .vaults = LISTED}};
    CHECK_OK(pl_crypto_new(&report->crypto));
    for (size_t i = 0; i < LISTED; i++) {
        pl_listed_place(&place[i], &client.listed[i]);
        NEED(CHECK_OK(pl_health_vault(&vault[i], report, &place[i])));
        vault[i]->member = vault[i]->answered = vault[i]->shown.listed = true;
        vault[i]->held = pl_wr_heap(1 << 16);
    }
    draft_begin(&described, "db", type, k, n);
    report_next();
}

void empty(unsigned vaults) { AT(vaults, item[i].state = NULL); }

void silence(unsigned vaults)
{
    empty(vaults);
    AT(vaults, vault[i]->error = PL_FAIL(NET_CONNECT));
    AT(vaults, vault[i]->answered = vault[i]->shown.listed = false);
}

void freeze(unsigned vaults, const char *by)
{
    AT(vaults, item[i].state = "frozen");
    AT(vaults, item[i].has_frozen_by = true);
    AT(vaults, item[i].frozen_by = held[i].frozen_by = by);
}

void delete_at(unsigned vaults)
{
    AT(vaults, item[i].state = "deleted");
    AT(vaults, held[i].live = false);
}

void report_list(void)
{
    for (size_t i = 0; i < LISTED; i++) {
        const uint8_t *handle = described.vault[i < described.m.n ? i : 0].handle;
        if (!item[i].state)
            continue;
        CHECK_OK(
            pl_holding_digest(report->crypto, held[i].digest, vault[i]->place.vault_id, handle));
        pl_wr_bytes(&vault[i]->held, pl_span(&held[i], sizeof(held[i])));
        pl_holdings_sort(vault[i]);
    }
}

void report_assess(void)
{
    report_list();
    CHECK_OK(pl_holdings_match(report, entry));
    pl_entry_assess(report, entry);
    CHECK_OK(pl_health_add(report, entry));
}

size_t places_of(struct pl_place out[static LISTED], unsigned vaults)
{
    size_t n = 0;
    AT(vaults, out[n++] = vault[i]->place);
    return n;
}
