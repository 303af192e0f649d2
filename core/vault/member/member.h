/* A vault as a member of threshold keys. The request pipeline calls the functions of this header;
 * ceremony.h is shared by the steps of a ceremony. See docs/review/protocols/threshold.md. */
#ifndef PL_VAULT_MEMBER_MEMBER_H
#define PL_VAULT_MEMBER_MEMBER_H

#include "threshold/membership.h"
#include "vault/ops/ops.h"

/* ---- member.c: the record of a threshold key ---------------------------------------------------
 *
 * The first version of each epoch (vault/versions.h) has the membership's public bytes. Its secret
 * is this member's share, or the 32-byte seed of each of its subkeys. The share of a P-256 key is
 * followed by its pair keys. A derived version has no secret, its number as its seed, and any
 * public key as its public bytes. Version MEMBER_STATE follows, with
 *
 *     u8 number, flag voted, flag retired, 32 digest, 32 dealt, vec head, vec promised, vec proof
 *
 * as its public bytes. Between certifying and committing, version PENDING ends the list. Its public
 * bytes are a ceremony's id and the next membership, and its secret has those of that membership's
 * last epochs, as far as they differ from the present ones. */
enum { MEMBER_STATE = 0, SUBKEY_SEED_BYTES = PL_SUBKEY_SEED_BYTES };
#define PENDING UINT32_MAX

/* The ceremonies whose signatures a member may have to verify: the last that it opened, the last in
 * which it dealt, and that of its pending share. */
enum signers { SIGNERS_OPENED, SIGNERS_DEALT, SIGNERS_PENDING, SIGNERS_KINDS };

/* Spans borrow the record. */
struct member {
    unsigned number; /* 0: this vault has no share, either not yet or no longer */
    bool voted;      /* it deals in no further ceremony, unless the owners force one */
    bool retired;    /* its vote has ended the use of its share */
    bool joined; /* after the newest version was made, so only its dealers know how that was done */
    uint8_t digest[32];      /* of the last committed membership that it knows; or zeros */
    uint8_t dealt[32];       /* the id of the only ceremony for which it may vote */
    struct pl_membership of; /* without the body; zero without a share */
    struct pl_span promised; /* lines of ceremonies that it has opened since */
    struct pl_span proof;    /* see ceremony_state in api.def */
    struct pl_span signers[SIGNERS_KINDS]; /* see signers.c; stored after `joined`, if any is set */
    struct pl_span retirements; /* see retirement.c; stored after the signers, unless it is empty */
};
PL_CHECKED pl_err pl_member_read(struct member *out, const struct record *r);
/* Whether this vault is among the members that serve a use from `start`; see counting.h. */
bool pl_member_serves_counted(const struct member *m, const uint8_t vault_id[static 32],
                              const uint8_t *start);
/* STATEMENT_TARGET if an approval of this use is for other members. */
PL_CHECKED pl_err pl_member_check_approvals(struct pl_turn *t, const struct pl_env *env);
/* Whether this is a threshold key of which the vault has no share, not even a pending one. */
bool pl_member_lacks_share(const struct record *r);
/* Appends version MEMBER_STATE to t->sealed. */
PL_CHECKED pl_err pl_member_seal(struct pl_turn *t, const struct pl_env *env,
                                 const struct member *m);
/* Appends a version of the record to t->sealed as it is, if there is one of that number. */
void pl_member_keep_version(struct pl_turn *t, uint32_t number);
/* Makes t->sealed the record with another state, and with its pending version if `pending`. */
PL_CHECKED pl_err pl_member_rewrite(struct pl_turn *t, const struct pl_env *env,
                                    const struct member *m, bool pending);
/* Opens the secret of a version into the arena. */
PL_CHECKED pl_err pl_member_open(struct pl_span *out, const struct pl_env *env,
                                 const struct record *r, const struct key_version *v);

/* For an operation that is no use or ceremony: KEY_THRESHOLD if it needs the key whole, and
 * NOT_A_MEMBER for the activation of a key whose generation is unfinished. */
PL_CHECKED pl_err pl_member_allows(const struct pl_turn *t);

/* pl_turn_refuse() with a text that has a version's number between its two parts. */
pl_err pl_member_refuse_at(struct pl_turn *t, pl_err e, const char *before, uint32_t version,
                           const char *after);

/* What statements and descriptions say of the key. They borrow from `ids` and the record. */
PL_CHECKED pl_err pl_member_state(struct pl_api_key_statement *m,
                                  struct pl_span ids[static PL_MEMBERS_MAX],
                                  const struct record *r);
PL_CHECKED pl_err pl_member_describe(struct pl_api_key *m,
                                     struct pl_span ids[static PL_MEMBERS_MAX],
                                     const struct record *r);
PL_CHECKED pl_err pl_member_list(struct pl_api_key_item *item, const struct record *r);
/* Appends a ceremony_state. */
PL_CHECKED pl_err pl_member_show(struct pl_wr *body, const struct record *r);

/* ---- epochs.c: derived versions ------------------------------------------------------------- */

static inline bool pl_version_is_derived(const struct key_version *v)
{
    return !pl_span_zero(pl_span(v->seed, VERSION_SEED_BYTES));
}
/* The size of a member's secret for one epoch. `present` leaves the vacancies out of n. */
size_t pl_epoch_secret_bytes(enum pl_key_type type, unsigned k, unsigned n, unsigned present);
/* The record's entry for the first version of an epoch. */
PL_CHECKED pl_err pl_member_epoch(struct key_version *out, const struct record *r,
                                  const struct member *m, uint32_t epoch);
/* Appends a derived version to t->sealed. `v` has its number and time, and the public bytes of its
 * epoch. */
PL_CHECKED pl_err pl_member_seal_derived(struct pl_turn *t, const struct pl_env *env,
                                         const struct pl_membership *m, struct key_version v);
/* A rotation without a ceremony: derives the next version. KEY_THRESHOLD if the newest epoch has no
 * derived versions, RESHARE_UNFINISHED after a vote, ROTATE_VERSION, THRESHOLD_VERSIONS. */
PL_CHECKED pl_err pl_member_advance(struct pl_turn *t, const struct pl_env *env);
/* Sets u->held and u->pub to this version as the epoch gives it. They borrow the record and
 * u->secret, which has MEMBER_SECRET_ROOM bytes. */
enum { MEMBER_SECRET_ROOM = PL_SUBKEYS_MAX * SUBKEY_SEED_BYTES };
PL_CHECKED pl_err pl_member_load(struct use_run *u, const struct member *m, uint32_t epoch,
                                 uint32_t version);

/* ---- retirement.c: since when epochs have been retired -------------------------------------- */

/* Checks a change to t->change.min_version, and seals the state that results. KEY_VERSION if that
 * version has been dropped. */
PL_CHECKED pl_err pl_member_retire(struct pl_turn *t, const struct pl_env *env);
/* Sets m->retirements for this minimum version, in the arena. An epoch keeps the time that it has,
 * and the others are retired from now on. */
PL_CHECKED pl_err pl_member_note_retirements(struct member *m, const struct pl_env *env,
                                             uint32_t min_version);
/* INT64_MAX unless the epoch is known to be retired. */
int64_t pl_member_retired_since(const struct member *m, uint32_t epoch);
/* The version below which all epochs have been retired for PL_EPOCH_AGED_S, or dropped. */
uint32_t pl_member_aged(const struct member *m, struct pl_interval now);

/* ---- ceremony.c ----------------------------------------------------------------------------- */

/* Reads a request into t->ceremony, and sets what is asked and what statements must cover. */
PL_CHECKED pl_err pl_read_ceremony(struct pl_turn *t, struct pl_spans *out_statements,
                                   const struct pl_env *env, struct pl_api_in *in);
/* For a create with `ceremony`: seals a record without a share. */
PL_CHECKED pl_err pl_prepare_member(struct pl_turn *t, const struct pl_env *env,
                                    const struct pl_api_create *m);
/* For a principal: checks the step, and seals its effect. An error is for t->unfit. */
PL_CHECKED pl_err pl_prepare_ceremony(struct pl_turn *t, const struct pl_env *env);
/* Under the mutex, before the entry is written and after it is applied. */
PL_CHECKED pl_err pl_check_ceremony(struct pl_vault *v, struct pl_turn *t);
void pl_commit_ceremony(struct pl_vault *v, const struct pl_turn *t);
/* `statement` is the key's, for a commit. */
PL_CHECKED pl_err pl_finish_ceremony(const struct pl_turn *t, const struct pl_env *env,
                                     const struct permit *p, struct pl_span statement,
                                     struct pl_wr *body);
/* The text that a dealer's voucher covers. */
struct pl_span pl_ceremony_terms(const struct pl_turn *t);

/* ---- uses.c --------------------------------------------------------------------------------- */

/* pl_member_load() for the epoch to which the version belongs. */
PL_CHECKED pl_err pl_member_open_version(struct use_run *u, uint32_t version);
/* Wipes what that has left outside the arena. It does nothing for a whole key. */
void pl_member_close_version(const struct use_run *u);
extern const struct use_kind pl_use_sign_share, pl_use_sign_parts, pl_use_agree_part,
    pl_use_wrap_parts, pl_use_unwrap_parts;
/* After the items' versions are chosen. */
PL_CHECKED pl_err pl_prepare_threshold_uses(struct pl_turn *t, const struct pl_env *env);
/* Tells the client whether a quota counts this use. */
void pl_member_mark_counted(struct pl_api_used *out, const struct use_run *u);

/* ---- ecdsa_rounds.c ------------------------------------------------------------------------- */

/* Checks item i, whose round is prepared. If the item has salts, this sets that round's random
 * value to this member's salt, or sets the item's error. DIGEST_SIZE, SIGN_SCHEME. */
PL_CHECKED pl_err pl_ecdsa_prepare_round(const struct pl_turn *t, const struct member *member,
                                         size_t i);
/* The `run` of a signature, after pl_open_rounds_take() has advanced the item's ticket. */
PL_CHECKED pl_err pl_ecdsa_answer_round(struct use_run *u, const struct member *member,
                                        const struct pl_api_use *item, struct pl_api_used *out);

/* ---- rounds.c: what a member remembers between two requests; all under the mutex ----------------
 *
 * A nonce or a ceremony key follows from a key in locked memory and a random value that only this
 * table has. The table is in no entry, snapshot or backup, so a restart ends every round. */

/* Gives each of the first `items` a nonce, and its ticket. */
void pl_open_rounds_begin(struct pl_vault *v, struct pl_turn *t, size_t items);
/* A later round: advances each item's ticket, or renews it. Returns an entry of round one. */
uint64_t pl_open_rounds_take(struct pl_vault *v, struct pl_turn *t);
/* The key's open ceremony; zeros if it has none. */
void pl_open_rounds_get_ceremony(struct round *out, const struct pl_vault *v,
                                 const uint8_t handle[static PL_HANDLE_BYTES]);
PL_CHECKED pl_err pl_open_rounds_reserve_ceremony(struct pl_vault *v,
                                                  const uint8_t handle[static PL_HANDLE_BYTES]);
void pl_open_rounds_set_ceremony(struct pl_vault *v, const uint8_t handle[static PL_HANDLE_BYTES],
                                 const struct round *round);
/* Forgets what has expired in one part of the table. */
void pl_open_rounds_sweep(struct pl_vault *v, size_t part, struct pl_interval now);
void pl_open_rounds_free(struct pl_vault *v);
/* The secret of a round, independent for each label. */
PL_CHECKED pl_err pl_round_secret(uint8_t *out, size_t n, const struct pl_env *env,
                                  const struct round *round, struct pl_span label);

#endif
