#include "daemons/simd/reseal.h"
#include "platform/platform.h"
#include "platform/store/store.h"

#include <string.h>
#include <unistd.h>

enum { HEX_DIGITS = 64, BUILDS_FILE_MAX = 1 << 20 };

/* The label under which a vault asks for its sealing key (daemons/vaultd/start.c). */
#define SEAL_LABEL "pleiad vault root 1"

struct resealing {
    struct pl_machine machine;
    struct pl_store_dir *dir;
    struct pl_vault_root root;
    uint8_t key[PL_TEE_SEAL_KEY_BYTES];
    char sealer[PL_SEALER_BYTES + 1];
};

static pl_err derive_key(struct resealing *r, const uint8_t measurement[static 32])
{
    struct pl_verdict verdict = {0};
    struct pl_wr w = pl_wr_fixed(r->key, sizeof(r->key));
    memcpy(verdict.mrenclave, measurement, sizeof(verdict.mrenclave));
    return pl_machine_seal_key(&r->machine, &w, &verdict, PL_LIT(SEAL_LABEL));
}

static pl_err open_root(struct resealing *r, const uint8_t measurement[static 32])
{
    PL_TRY(derive_key(r, measurement));
    return pl_store_root_load(r->dir, &r->root, r->sealer, r->key);
}

static pl_err open_as_listed_build(struct resealing *r, uint8_t out[static 32], const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(BUILDS_FILE_MAX);
    PL_TRY(pl_file_read(&text, path, BUILDS_FILE_MAX));
    for (size_t at = 0; at < text.n; at += HEX_DIGITS + 1) {
        PL_REQUIRE(text.n - at >= HEX_DIGITS, ENCODING);
        PL_TRY(pl_unhex(out, 32, pl_span(text.p + at, HEX_DIGITS)));
        pl_err e = open_root(r, out);
        if (pl_err_code(e) != PL_E_ROOT_SEAL)
            return e;
    }
    return PL_FAIL(ROOT_SEAL);
}

static pl_err lock_directory(struct resealing *r, const char *path)
{
    enum pl_store_found found = PL_FOUND_UNKNOWN;
    struct pl_store_place place;
    PL_REQUIRE(access(path, F_OK) == 0, STORE_ROOT_MISSING); /* pl_store_dir would create it */
    PL_TRY(pl_store_dir(&r->dir, &found, &place, &pl_io_system, path));
    PL_REQUIRE(found == PL_FOUND_VAULT, STORE_ROOT_MISSING);
    return PL_OK;
}

static pl_err reseal(struct resealing *r, uint8_t out_from[static 32],
                     const struct pl_machine_config *machine, const struct pl_simd_reseal *order)
{
    uint8_t salt[PL_EPOCH_SALT_BYTES];
    int64_t now_s = 0;
    PL_TRY(pl_process_harden());
    PL_TRY(lock_directory(r, order->vault_dir));
    PL_TRY(pl_clock_wall(&now_s));
    PL_TRY(pl_machine_open(&r->machine, machine, now_s));
    memcpy(out_from, order->to, sizeof(order->to));
    pl_err e = open_root(r, order->to);
    if (pl_err_code(e) != PL_E_ROOT_SEAL)
        return e;
    PL_TRY(open_as_listed_build(r, out_from, order->builds_file));
    PL_TRY(derive_key(r, order->to));
    PL_TRY(pl_entropy(salt, sizeof(salt)));
    return pl_store_root_reseal(r->dir, &r->root, r->key, salt, r->sealer);
}

pl_err pl_simd_reseal(uint8_t out_from[static 32], const struct pl_machine_config *machine,
                      const struct pl_simd_reseal *order)
{
    static struct resealing r; /* a machine is too large for the stack */
    pl_err e = reseal(&r, out_from, machine, order);
    pl_store_dir_close(r.dir);
    pl_machine_close(&r.machine);
    pl_wipe(&r, sizeof(r));
    return e;
}
