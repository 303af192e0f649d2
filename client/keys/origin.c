#include "private/origin.h"
#include "client/keys/keys.h"
#include "client/store/store.h"
#include "client/vault_list/team.h"
#include "platform/stamp.h"

/* A replica says only that it was handed over, and a later version is generated also for a key that
 * was imported. */
static bool says_generated(struct pl_crypto *c, struct pl_span envelope)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_statement m;
    return pl_key_statement_read(&m, &memory, NULL, c, envelope) == PL_OK && m.has_origin &&
           m.origin == PL_API_ORIGIN_GENERATED && m.version == 1;
}

bool pl_hsm_key_was_generated(const struct pl_hsm_key *key)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    if (pl_crypto_new(&c) != PL_OK ||
        pl_descriptor_read(&d, NULL, pl_wr_span(&key->descriptor)) != PL_OK)
        return false;
    for (size_t i = 0; i < d.m.vaults.n; i++)
        if (says_generated(c, d.m.vaults.v[i].statement))
            return true;
    return false;
}

bool pl_hsm_key_is_exportable(const struct pl_hsm_key *key) { return key->exportable; }

static uint64_t mix(uint64_t stamp, uint64_t value) { return (stamp ^ value) * 0x100000001b3U; }

uint64_t pl_hsm_key_stamp(const struct pl_hsm *hsm, const char *name)
{
    const struct pl_anchor *anchor = hsm->anchor;
    const struct pl_roster *roster = anchor ? pl_anchor_roster(anchor) : NULL;
    uint64_t stamp = mix(0, roster ? roster->m.serial : 0);
    for (size_t i = 0; i < 2; i++) {
        char path[PL_HSM_PATH_SIZE];
        if (pl_store_path(path, hsm->folder, name, i ? PL_STORE_WANTED : PL_STORE_KEY) == PL_OK)
            stamp = mix(stamp, pl_file_stamp(path));
    }
    return stamp ? stamp : 1;
}
