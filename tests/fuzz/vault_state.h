/* For targets that send requests to a vault in memory. */
#ifndef PL_TESTS_FUZZ_VAULT_STATE_H
#define PL_TESTS_FUZZ_VAULT_STATE_H

#include "fuzz.h"
#include "unit/vault_world.h"

/* The snapshot of a vault. The caller frees it. */
static inline struct pl_wr snapshot_of(struct pl_vault *v)
{
    struct pl_wr out = pl_wr_heap(1 << 24);
    struct pl_frozen *frozen;
    uint8_t piece[4096];
    size_t n;
    FUZZ_CHECK(pl_vault_freeze(v, &frozen) == PL_OK);
    while (pl_frozen_step(frozen, v))
        do {
            FUZZ_CHECK(pl_frozen_read(frozen, piece, sizeof(piece), &n) == PL_OK);
            pl_wr_bytes(&out, pl_span(piece, n));
        } while (n == sizeof(piece));
    pl_frozen_free(frozen);
    FUZZ_CHECK(!out.bad);
    return out;
}

static inline void load_snapshot(struct world *w, struct pl_span snapshot)
{
    pl_vault_free(w->vault);
    FUZZ_CHECK(pl_vault_new(&w->vault, &w->self, (const uint8_t[16]){1}) == PL_OK);
    FUZZ_CHECK(pl_vault_load(w->vault, w->c, snapshot, true) == PL_OK);
}

/* Frees the state, and all but so many entries. libFuzzer searches for leaks, which is slow, after
 * each input that has freed less than it allocated. */
static inline void rewind_vault(struct world *w, size_t entries)
{
    for (; w->entries > entries; w->entries--)
        free((void *)(uintptr_t)w->entry[w->entries - 1].body.p);
    pl_vault_free(w->vault);
    w->vault = NULL;
}

/* A response is JSON, and a request leaves nothing in the locked arena. */
static inline void check_response(const struct world *w, pl_err e)
{
    struct pl_json j;
    pl_json_init(&j, pl_wr_span(&w->body));
    FUZZ_CHECK(pl_err_code(e) != PL_E_BUG && w->secrets.used == 0);
    FUZZ_CHECK(e != PL_OK || !w->body.n || (pl_json_skip(&j) && pl_json_end(&j) == PL_OK));
}

/* No request may keep the vault from starting again, either from its log or from a snapshot. */
static inline void check_restart(struct world *w, struct pl_span snapshot, size_t entries)
{
    if (w->entries == entries)
        return;
    struct pl_wr after PL_CLEANUP(pl_wr_free) = snapshot_of(w->vault);
    load_snapshot(w, pl_wr_span(&after));
    load_snapshot(w, snapshot);
    for (size_t i = entries; i < w->entries; i++) {
        const struct pl_entry e = {.index = i, .kind = w->entry[i].kind, .body = w->entry[i].body};
        FUZZ_CHECK(pl_vault_replay(w->vault, w->c, &e) == PL_OK);
    }
}

#endif
