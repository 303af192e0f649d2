/* An edit of a secret in the old format discards the values that it has dropped, and no others. */
#include "client/earlier/kv.h"
#include "client/kv/wrapped.h"
#include "test.h"

enum { VERSIONS = 3 };

static pl_err store_outcome;
static unsigned discarded; /* bit N stands for version N */

static pl_err load_versions(struct pl_kv_entry *entry)
{
    entry->slots.n = 0;
    for (uint8_t n = 1; n <= (uint8_t)VERSIONS; n++)
        PL_TRY(pl_kv_slots_add(&entry->slots, (struct pl_kv_slot){.version = n, .sealed.id = {n}}));
    return PL_OK;
}

#define pl_kv_entry_load(entry)          load_versions(entry)
#define pl_kv_entry_store(entry)         store_outcome
#define pl_sealed_discard(hsm, entry, s) (discarded |= 1U << (s)->id[0], PL_OK)
#include "client/earlier/kv_mounts.c" // NOLINT(bugprone-suspicious-include)

static pl_err drop_version(void *version, struct pl_kv_entry *entry)
{
    const uint8_t id[PL_KV_ID_BYTES] = {*(uint8_t *)version};
    pl_kv_slots_remove(&entry->slots, pl_kv_slots_find(&entry->slots, id));
    return PL_OK;
}

static pl_err prune(uint8_t version, pl_err stored)
{
    static struct pl_kv_entry entry;
    struct pl_warning warning = {};
    entry = (struct pl_kv_entry){};
    store_outcome = stored;
    discarded = 0;
    const pl_err e = pl_kv_prune(&warning, &entry, drop_version, &version);
    pl_kv_slots_free(&entry.slots);
    return e;
}

TEST(only_a_dropped_value_is_discarded)
{
    CHECK(prune(2, PL_OK) == PL_OK && discarded == 1U << 2);
    CHECK(prune(VERSIONS + 1, PL_OK) == PL_OK && !discarded);
}

TEST(nothing_is_discarded_unless_the_edit_is_stored)
{
    CHECK_ERR(prune(2, PL_FAIL(RECORD_FEW)), RECORD_FEW);
    CHECK(!discarded);
}
