/* overtaken FOLDER POLICY FATE: writes a second version to a path of the old mount FATE. The answer
 * to that write's last swap is lost, and the mount is migrated before the writer tries again. FATE
 * is
 *
 *     lost        the swap reached no vault
 *     rival       the same, and another write takes its number
 *     stored      it succeeded
 *     destroyed   it succeeded, and its version is destroyed at once
 *
 * Prints the write's outcome and the number of versions that the path has had. */
#include "client/records/kinds/kv_entry.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <string.h>

static struct pl_kv *other;
static const char *fate;
static char path[PL_KV_PATH_MAX];
static const struct pl_bytes value = {"x", 1}, none;

/* The metadata is one byte. */
static uint8_t versions_of(const struct pl_kv_entry *e)
{
    return e->metadata.n ? *e->metadata.p : 0;
}

static pl_err add(void *arg, struct pl_kv_entry *e)
{
    const uint8_t n = (uint8_t)(versions_of(e) + (e->adding != NULL));
    (void)arg;
    PL_TRY(e->adding ? pl_kv_add(e, n) : PL_OK);
    return pl_kv_set_metadata(e, (struct pl_bytes){&n, 1});
}

static pl_err destroy(void *arg, struct pl_kv_entry *e)
{
    (void)arg;
    pl_kv_drop(e, 2, 2);
    return PL_OK;
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names. */
pl_err __real_pl_kv_entry_store(struct pl_kv_entry *e);
pl_err __wrap_pl_kv_entry_store(struct pl_kv_entry *e);

pl_err __wrap_pl_kv_entry_store(struct pl_kv_entry *e)
{
    struct pl_hsm_result *key PL_CLEANUP(pl_result_cleanup) = NULL;
    const bool destroys = strcmp(fate, "destroyed") == 0;
    if (!pl_kv_slot_of(e, 2))
        return __real_pl_kv_entry_store(e);
    PL_TRY(destroys || strcmp(fate, "stored") == 0 ? __real_pl_kv_entry_store(e) : PL_OK);
    PL_ASSERT(pl_kv_migrate(&key, other, &(struct pl_kv_migration){.mount = fate}) == PL_OK);
    PL_ASSERT(!destroys || pl_kv_change(other, path, none, destroy, NULL) == PL_OK);
    PL_ASSERT(strcmp(fate, "rival") != 0 || pl_kv_change(other, path, value, add, NULL) == PL_OK);
    e->cell.offered = true;
    return PL_FAIL(DESCRIPTOR_BUSY);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void close_store(struct pl_kv **kv) { pl_kv_close(*kv); }

static pl_err play(struct pl_hsm *hsm, const char *file)
{
    struct pl_wr policy PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_kv *bare PL_CLEANUP(close_store) = NULL, *own PL_CLEANUP(close_store) = NULL;
    struct pl_kv_entry *after PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    PL_TRY(pl_file_read(&policy, file, PL_POLICY_BYTES));
    const struct pl_kv_config config = {.policy = {policy.p, policy.n}};
    PL_TRY(pl_kv_open(&bare, hsm, NULL));
    PL_TRY(pl_kv_open(&own, hsm, &config));
    PL_TRY(pl_kv_open(&other, hsm, &config));
    PL_TRY(pl_kv_change(bare, path, none, add, NULL)); /* this keeps the mount old */
    PL_TRY(pl_kv_change(own, path, value, add, NULL));
    const pl_err e = pl_kv_change(own, path, value, add, NULL);
    PL_TRY(pl_kv_read(&after, own, path));
    printf("%s %u\n", e == PL_OK ? "done" : pl_error_name(e), versions_of(after));
    return PL_OK;
}

int main(int argc, char **argv)
{
    struct pl_hsm *hsm;
    if (argc != 4 ||
        pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[1], .as_owner = true)) != PL_OK)
        return 2;
    fate = argv[3];
    (void)snprintf(path, sizeof(path), "%s/db", fate);
    const pl_err e = play(hsm, argv[2]);
    if (e != PL_OK)
        printf("%s: %s\n", pl_error_name(e), pl_hsm_detail());
    pl_kv_close(other);
    pl_hsm_close(hsm);
    return e != PL_OK;
}
