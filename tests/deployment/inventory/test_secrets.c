/* A KV secret is only as healthy as its record and the key of each of its values. */
#include "client/inventory/sources.h"
#include "deployment/inventory/report.h"

#include <string.h>

#define IS(expected) (judged()->verdict == PL_VERDICT_##expected)

static struct pl_kv_entry reader;
static struct pl_sources sources;
static struct pl_named path, key;
static struct pl_kv_slot value[2];
static struct pl_listed record, part;

typeof(pl_sources_find) __real_pl_sources_find;

MOCK(struct pl_named *, pl_sources_find, (const struct pl_sources *s, const char *name))
{
    if (s != &sources)
        return __real_pl_sources_find(s, name);
    return strcmp(name, "db") == 0 ? &key : NULL;
}

MOCK(const struct pl_listed *, pl_listing_find, (const struct pl_listing *l, const char *name))
{
    (void)l;
    return strcmp(name, path.name) == 0 ? &record : &part;
}

/* A secret with one value under each version of a threshold key, and a backup of the same second.
 */
static void begin(void)
{
    report_begin(PL_KEY_AES256_GCM, 2, 4);
    struct pl_wr *sets = client_buffer();
    reader.reg = (struct pl_register){.n = LISTED, .vault_id = {{1}, {2}, {3}, {4}}};
    CHECK_OK(pl_sets_join(sets, &reader.reg, (struct pl_span){0}, 0));
    record.holders = part.holders = A | B | C | D;
    sources = (struct pl_sources){
        .report = report, .reader = &reader, .listing.vaults = record.holders, .listed_all = true};
    for (uint8_t i = 1; i <= 2; i++)
        value[i - 1] = (struct pl_kv_slot){
            .version = i, .sealed.id = {i}, .key_version = i, .key = PL_LIT("db")};
    path = (struct pl_named){.name = "record",
                             .path = "secret/db",
                             .sets = pl_wr_span(sets),
                             .slots = {value, 2},
                             .settled = {value, 2},
                             .guarded = true,
                             .added_s = NOW_S};
    key.recorded = entry;
    vault[3]->backup_s = NOW_S;
}

static const struct pl_key_health *judged(void)
{
    if (!report->entries)
        report_assess();
    CHECK_OK(pl_secret_add(&sources, &path));
    return &report->entry[report->entries - 1]->key;
}

static bool needs(unsigned vaults)
{
    struct pl_place place[LISTED];
    const size_t n = places_of(place, vaults);
    return pl_inventory_judge(report, judged(), place, n, true).loses;
}

/* The inventory has already judged a healthy secret with one value, which `path` now equals. */
static void after_alike(void)
{
    static struct pl_named first;
    begin();
    AT(A | B | C | D, item[i].min_version = 2);
    value[0] = value[1];
    path.slots.n = 1;
    first = path;
    first.slots.at = &value[1];
    report_assess();
    CHECK_OK(pl_secret_add(&sources, &first));
}

TEST(a_secret_needs_its_record_its_parts_and_each_version_of_its_key)
{
    ROW(begin(), IS(OK) && judged()->is_path && !needs(A | B) && needs(A | B | C));
    ROW(begin(), empty(D), IS(DEGRADED) && judged()->at_risk);
    ROW(begin(), sources.listing.vaults = A | B, IS(UNAVAILABLE));
    ROW(begin(), record.holders = A, needs(A));
    ROW(begin(), value[1].sealed.parts = 1, part.holders = A, needs(A));
    ROW(begin(), value[1].sealed.parts = 1, part.holders = 0, IS(LOST));
    ROW(begin(), value[0].key = PL_LIT("gone"), IS(LOST));
    ROW(begin(), delete_at(A | B | C | D), IS(LOST));
    ROW(begin(), AT(A | B, item[i].min_version = 2), IS(DEGRADED));
    ROW(begin(), AT(A | B | C, item[i].min_version = 2), IS(LOST));
    ROW(begin(), value[1].key_version = 3, IS(LOST));
    ROW(begin(), value[1].key_version = 3, silence(C | D), IS(UNAVAILABLE));
    ROW(after_alike(), IS(OK));
    ROW(after_alike(), value->key_version = 1, IS(LOST));
    ROW(after_alike(), value->key = PL_LIT("gone"), IS(LOST));
    ROW(after_alike(), record.holders = A, needs(A));
}

TEST(a_secret_is_backed_up_only_with_its_key_and_its_newest_value)
{
    ROW(begin(), !judged()->not_backed_up);
    ROW(begin(), vault[3]->backup_s--, judged()->not_backed_up);
    ROW(begin(), AT(A | B | C, held[i].backed_up = false), judged()->not_backed_up);
    ROW(begin(), AT(A | B | C, held[i].backed_up = false), sources.listing.vaults = A | B,
        judged()->not_backed_up);
}
