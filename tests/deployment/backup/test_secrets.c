/* A saved secret comes back only whole, and only for a writer of its policy. */
#include "shelf.h"
#include "client/kv/wrapped.h"

#define pl_kv_has_policy(kv, policy) (strcmp(policy, "own") == 0)
#define pl_kv_read(out, kv, path) ((void)(path), *(out) = calloc(1, sizeof(**(out))), PL_OK)
#define pl_kv_unbox(out, entry, slot, policy) (pl_wr_bytes(out, (slot)->box), PL_OK)
#include "client/backup/secrets.c" // NOLINT(bugprone-suspicious-include)

/* `parts` has a bit for each of the value's three parts that the backup has. */
static pl_err bring_back(struct pl_kv_entry *entry, unsigned parts)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    struct pl_saved_secret saved = {.entry = entry};
    const struct pl_kv_slot slot = {.version = 1, .sealed.parts = 3, .key = PL_LIT("key")};
    for (unsigned i = 0; i < slot.sealed.parts; i++) {
        struct pl_value part = {.policy = "own", .payload = pl_span(&"abc"[i], 1)};
        pl_kv_part_name(part.name, entry->cell.name, slot.sealed.id, i);
        if (parts >> i & 1)
            pl_secrets_add(&file, &part);
    }
    PL_TRY(decrypt(&saved, slot, pl_wr_span(&file), &(struct pl_saved_query){}));
    CHECK_BYTES(pl_span(saved.value->bytes, saved.value->n), PL_LIT("abc"));
    pl_hsm_result_free(saved.value);
    return PL_OK;
}

TEST(a_saved_value_needs_each_part_and_its_own_policy)
{
    static struct pl_kv_entry own = {.policy = "own"}, other = {.policy = "other"};
    CHECK_OK(bring_back(&own, 0x7));
    CHECK_ERR(bring_back(&other, 0x7), RECORD_WRITER);
    for (unsigned parts = 1; parts < 0x7; parts++)
        CHECK_ERR(bring_back(&own, parts), BACKUP_PARTIAL);
}
