/* Real acceptors (core/vault/records/register.c) and real proposers (client/records/register/) in
 * one process. A vault's disk is a log and a snapshot in memory. */
#ifndef PL_TESTS_RECORDS_WORLD_H
#define PL_TESTS_RECORDS_WORLD_H

#include "client/records/guarded/guarded.h"
#include "test.h"
#include "vault/vault.h"

enum { VAULTS = 12, ROSTERS = 64, READER = 'r' };
enum role { STRANGER, APP, USER, CREATOR, ADMIN };

struct vault {
    struct pl_vault *state;
    struct pl_wr log; /* each entry: u8 kind, vec body */
    uint64_t entries;
    struct pl_frozen *frozen; /* a snapshot that is being taken */
    struct pl_wr taking, snapshot;
    uint64_t taking_from, snapshot_from;
    uint64_t serial; /* of its roster */
    bool down;
};

struct world {
    struct pl_crypto *crypto;
    struct vault vault[VAULTS];
    uint64_t serial, roster[ROSTERS]; /* the vaults of each serial, one bit each */
    int64_t now_s;
    uint64_t requests, batches; /* a batch is a request too */
    uint64_t verifications;     /* of promises */
    struct pl_allowance allowance;
    /* May change an answer, as a faulty vault would. NULL: none does. */
    void (*tamper)(size_t vault, struct pl_api_record_page *page);
};
extern struct world world;

void world_begin(uint64_t vaults);
void world_end(void);
/* Makes these the vaults of a new roster. With `tell`, each of them has it at once. */
void world_publish(uint64_t vaults, bool tell);

/* A member under the newest roster, with an exchange that loses nothing but what `down` says. */
struct pl_register desk(enum role role, char name);
/* The policy p or q. These vaults have no rosters, so any creator who shows one is its writer. */
struct pl_writer writer_of(char policy);
/* Gives a round an answer, unless it has ended. Returns its patience from then on. */
enum pl_patience hand_in(struct pl_asked *x, size_t i, struct pl_hsm_result *answer,
                         enum pl_patience patience);
size_t vault_of(const struct pl_register *reg, size_t i);
struct pl_hsm_result *deliver(size_t vault, const struct pl_register_caller *by,
                              enum pl_register_op op, struct pl_span body);
/* Takes one more step of a snapshot, and starts one if none is being taken. False at its end. */
bool vault_snapshot_step(size_t vault);
/* Rebuilds its state from its last snapshot and its log. */
void vault_restart(size_t vault);
/* Gives it a share that only the member named READER may export. */
void vault_add_share(size_t vault, uint8_t handle);
/* A fenced listing and pl_register_fill(). */
pl_err fill(struct pl_filled *out, const struct pl_register *reg, enum pl_founding founding);

#endif
