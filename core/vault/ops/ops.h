/* Operations on typed keys, one file for each family. The request pipeline in core/vault calls
 * them; it alone decides, logs and issues permits.
 *
 * The last five columns of key/op.def connect an operation to the pipeline:
 *
 *     method, path  its route below /v1/keys/{handle}/
 *     entry         the kind of log entry that records it
 *     reader        read_NAME() in prepare.c; for a use, the `struct use_kind` pl_use_NAME
 *     finisher      finish_NAME() in finish.c
 *
 * A new use therefore needs one row there and one `struct use_kind` in this folder.
 */
#ifndef PL_VAULT_OPS_OPS_H
#define PL_VAULT_OPS_OPS_H

#include "key/type.h"
#include "vault/team/generation.h"
#include "vault/internal.h"

enum {
    WRAP_BYTES_MAX = 64 * 1024,
    STORED_BLOB_MAX = WRAP_BYTES_MAX + 5 * 1024, /* with its overhead, context and key's handle */
    TICKET_S = 600,
    IMPORT_KEY_S = 7 * 86400,
    VERIFY_TRIES = 4096, /* key versions that one request may try when its items name none */
};
#define WRAPS_MAX (UINT64_C(1) << 32) /* with random IVs under one key: SP 800-38D, section 8.3 */

/* ---- random.c -------------------------------------------------------------------------------- */

/* Secret bytes for this request, independent for each label and of the public handle. */
PL_CHECKED pl_err pl_random_secret(uint8_t *out, size_t n, const struct pl_env *env,
                                   const char *label);
/* At most 32 bytes that may become public, such as an IV; independent for each counter. */
PL_CHECKED pl_err pl_random_public(uint8_t *out, size_t n, const struct pl_env *env,
                                   uint64_t counter);

/* ---- use.c: what all uses have in common ----------------------------------------------------- */

/* The members of the message `use`. One that no use_kind takes is refused. */
enum use_member {
    USE_AGREED_VERSION = PL_API_BIT(use, agreed_version),
    USE_COMMITMENTS = PL_API_BIT(use, commitments),
    USE_CONTEXT = PL_API_BIT(use, context),
    USE_DATA = PL_API_BIT(use, data),
    USE_DIGEST = PL_API_BIT(use, digest),
    USE_IV = PL_API_BIT(use, iv),
    USE_KEEP = PL_API_BIT(use, keep),
    USE_KEK_STATEMENTS = PL_API_BIT(use, kek_statements),
    USE_OPERATION = PL_API_BIT(use, operation),
    USE_PARTS = PL_API_BIT(use, parts),
    USE_PATH = PL_API_BIT(use, path),
    USE_RAW = PL_API_BIT(use, raw),
    USE_RELAYED = PL_API_BIT(use, relayed),
    USE_ROUND = PL_API_BIT(use, round),
    USE_SALT_LENGTH = PL_API_BIT(use, salt_length),
    USE_SALTS = PL_API_BIT(use, salts),
    USE_SCHEME = PL_API_BIT(use, scheme),
    USE_SIGNATURE = PL_API_BIT(use, signature),
    USE_SIGNERS = PL_API_BIT(use, signers),
    USE_STATEMENTS = PL_API_BIT(use, statements),
    USE_TICKET = PL_API_BIT(use, ticket),
    USE_VERSION = PL_API_BIT(use, version),
};

/* A key while a permit is being used. */
struct use_run {
    const struct pl_turn *turn;
    const struct pl_env *env;
    const struct record *record;
    struct pl_open_key *key; /* in the locked arena, as is `secret` */
    uint8_t *secret;
    uint32_t version;         /* the one that is open; 0: none */
    struct pl_span held, pub; /* its secret and its public bytes */
    size_t item;              /* position in the batch */
    unsigned tries;
    struct pl_wr output; /* for a `check` of pl_use_any_version() that has one */
};

struct use_kind {
    unsigned takes, needs; /* sets of use_member */
    bool logs_input;       /* the entry holds the digest of the input */
    /* Optional: checks that do not depend on the key. */
    pl_err (*check)(const struct pl_api_use *item);
    /* Optional: the version that an item names otherwise than by `version`. */
    pl_err (*version)(uint32_t *out, const struct record *r, const struct pl_api_use *item);
    /* The item's version is open. What `out` points to is taken from the arena. */
    pl_err (*run)(struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out);
};
extern const struct use_kind pl_use_sign, pl_use_verify, pl_use_wrap, pl_use_unwrap, pl_use_mac,
    pl_use_mac_verify, pl_use_derive, pl_use_agree;

/* Reads the items into t->use, and returns the statements that came with them. */
PL_CHECKED pl_err pl_read_uses(struct pl_turn *t, struct pl_spans *out_statements,
                               struct pl_api_in *in);
/* Computes what statements must cover. It does not look at the key. */
PL_CHECKED pl_err pl_bind_uses(struct pl_turn *t, const struct pl_env *env);
/* For a principal: chooses each item's version. An error is for t->unfit. */
PL_CHECKED pl_err pl_prepare_uses(struct pl_turn *t, const struct pl_env *env);
PL_CHECKED pl_err pl_finish_uses(const struct pl_turn *t, const struct pl_env *env,
                                 const struct permit *p, struct pl_wr *body);
/* Exports one version of a typed key. */
PL_CHECKED pl_err pl_finish_typed_export(const struct pl_turn *t, const struct pl_env *env,
                                         const struct permit *p, struct pl_wr *body);
/* KEY_VERSION or KEY_VERSION_RETIRED unless this version can be used. */
PL_CHECKED pl_err pl_check_key_version(const struct record *r, uint64_t version);

static inline enum pl_scheme pl_use_scheme(const struct pl_api_use *item)
{
    return item->has_scheme ? (enum pl_scheme)item->scheme : PL_SCHEME_DEFAULT;
}

/* n bytes of the arena, until the item's result is written; *out_span covers them. */
uint8_t *pl_use_output(struct use_run *u, struct pl_span *out_span, size_t n);
/* Sets out->valid by `check`, which returns `mismatch` for a wrong signature or tag. An item that
 * names no version is tried with each one that is not retired, newest first. */
PL_CHECKED pl_err pl_use_any_version(
    struct use_run *u, const struct pl_api_use *item, struct pl_api_used *out,
    pl_err (*check)(struct use_run *u, const struct pl_api_use *item), enum pl_code mismatch);

/* ---- wrap.c ---------------------------------------------------------------------------------- */

/* For a wrapped_blob: writes the body of the request to its key-encryption key. */
PL_CHECKED pl_err pl_finish_stored_blob(const struct pl_turn *t, const struct pl_env *env,
                                        const struct record *r, struct pl_wr *body);

/* ---- further.c ------------------------------------------------------------------------------- */

/* The operation that the policy must allow in addition to the request's own: `keep`,
 * `unwrap_pkcs1` or NONE. It reads every item, so the turn keeps the result in `further`. */
enum pl_op pl_further_op(const struct pl_turn *t);
/* Decides that operation under the mutex, after the request's own was allowed. Leaves a denial in
 * the turn. */
PL_CHECKED pl_err pl_check_further(struct pl_turn *t);

/* ---- derive.c: it runs under the mutex ------------------------------------------------------- */

/* Before the create of a derived key is logged: logs and marks that at its parent. */
PL_CHECKED pl_err pl_mark_parent(struct pl_vault *v, const struct pl_turn *t,
                                 const struct pl_log *log);

/* ---- ticket.c: material that one request computes and a later create stores ------------------ */

struct ticket {
    enum pl_key_type type;
    struct pl_span secret, pub;
    /* Filled by pl_ticket_open(): */
    uint8_t parent[PL_HANDLE_BYTES], policy_sha256[32];
    bool exportable, fault_check;
    struct spent spent;
};
/* Seals type, secret and pub for this client into out->ticket. The key in use is the parent. */
PL_CHECKED pl_err pl_ticket_seal(struct use_run *u, struct pl_api_used *out,
                                 const struct ticket *ticket);
/* TICKET unless this vault made it for this client and it is still valid. Spans lie in the arena.
 */
PL_CHECKED pl_err pl_ticket_open(struct ticket *out, const struct pl_turn *t,
                                 const struct pl_env *env, struct pl_span sealed);

/* ---- import.c -------------------------------------------------------------------------------- */

/* One of this vault's import keys, in the arena, whether or not it has expired. */
PL_CHECKED pl_err pl_import_private(const struct pl_hpke_private **out, const struct pl_env *env,
                                    bool hybrid, struct pl_offered of);
/* Verifies only the evidence in an import_offer, which must be that of this vault while it is open.
 * TRANSFER_TARGET. */
PL_CHECKED pl_err pl_offer_claims(struct pl_claims *out, const struct pl_env *env,
                                  const uint8_t vault_id[static 32],
                                  const struct pl_api_import_offer *offer);
/* Verifies another vault's import_offer, but neither its build nor its date. *out lies in the
 * arena. TRANSFER_TARGET. */
PL_CHECKED pl_err pl_import_offer_read(struct pl_api_import_key *out, struct pl_claims *out_claims,
                                       const struct pl_env *env, const uint8_t vault_id[static 32],
                                       struct pl_span text);

struct sealed_import {
    enum pl_hpke_kem kem;
    int64_t not_after_s; /* of the import key */
    struct pl_hpke_binding binding;
    struct pl_span sealed;
};
/* Opens a key or a parcel into the arena. HYBRID_REQUIRED, IMPORT_EXPIRED, NO_POST_QUANTUM,
 * HPKE_OPEN. */
PL_CHECKED pl_err pl_import_unseal(struct pl_span *out, const struct pl_turn *t,
                                   const struct pl_env *env, const struct sealed_import *in);
/* Opens m->import, for a key with the policy t->policy. *out_spent makes it single-use. */
PL_CHECKED pl_err pl_import_open(struct pl_key_material *out, struct spent *out_spent,
                                 const struct pl_turn *t, const struct pl_env *env,
                                 const struct pl_api_create *m);

/* ---- ../commit.c: stored material before the decision ---------------------------------------- */

/* The only way in which a turn opens t->record while it is prepared. It opens `version` into the
 * arena, or the share of a split secret if that is NULL. Call it for a principal's rotation or
 * ceremony step, once t->facts is complete.
 *
 * It opens nothing and returns TURN_AGAIN if the policy, the key's state or a hold refuses the
 * request. That error is for t->unfit: pl_turn_commit() then gives and logs its own refusal, or has
 * the turn repeated if the obstacle has gone. See docs/review/UNSEALING.md. */
PL_CHECKED pl_err pl_turn_unseal(struct pl_span *out, struct pl_turn *t, const struct pl_env *env,
                                 const struct key_version *version);

/* ---- create.c: new keys and new versions ----------------------------------------------------- */

/* While a turn is prepared. A slow type may leave *out empty: see struct pl_generation. */
PL_CHECKED pl_err pl_generate_material(struct pl_key_material *out, struct pl_turn *t,
                                       const struct pl_env *env, enum pl_key_type type);
/* Generates, imports or redeems the first version, and seals it into t->sealed. */
PL_CHECKED pl_err pl_prepare_typed_key(struct pl_turn *t, const struct pl_env *env,
                                       const struct pl_api_create *m);
/* Under the mutex: the source of the material may still be used. */
PL_CHECKED pl_err pl_check_source(const struct pl_vault *v, const struct pl_turn *t);
/* For a principal. An error is for t->unfit. */
PL_CHECKED pl_err pl_prepare_rotate(struct pl_turn *t, const struct pl_env *env);

/* Appends a version to t->sealed under a fresh salt; pl_seal_done() then names it in the entry. */
PL_CHECKED pl_err pl_seal_version(struct pl_turn *t, const struct pl_env *env,
                                  const struct key_version *v, struct pl_span secret);
PL_CHECKED pl_err pl_seal_done(struct pl_turn *t, const struct pl_env *env);
/* Makes the import, ticket or parcel of this create single-use. */
PL_CHECKED pl_err pl_spend_source(struct pl_turn *t, const struct spent *source);

/* ---- transfer.c, replicas.c, receive.c: from one vault to another ---------------------------- */

/* Sets change.gone, change.named and transfer.there for the target change.to_vault. REPLICA_LIMIT,
 * REPLICA_DECLARATION, TRANSFER_REPLICAS. */
PL_CHECKED pl_err pl_prepare_holders(struct pl_turn *t, const struct pl_env *env);
/* For a principal: verifies the target and writes the policy for it. An error is for t->unfit. */
PL_CHECKED pl_err pl_prepare_transfer(struct pl_turn *t, const struct pl_env *env);
/* Under the mutex, before the entry is written and after it is applied. */
PL_CHECKED pl_err pl_check_transfer(const struct pl_vault *v, struct pl_turn *t);
void pl_commit_transfer(const struct pl_vault *v, struct pl_turn *t);
PL_CHECKED pl_err pl_finish_transfer(const struct pl_turn *t, const struct pl_env *env,
                                     const struct permit *p, struct pl_wr *body);
/* Opens m->parcel, and seals its key into t->sealed under the handle that it had. */
PL_CHECKED pl_err pl_prepare_received_key(struct pl_turn *t, const struct pl_env *env,
                                          const struct pl_api_create *m);

#endif
