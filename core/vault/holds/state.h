/* What holds.c and decide.c offer to the rest of the vault. All of it needs the mutex. */
#ifndef PL_VAULT_HOLDS_STATE_H
#define PL_VAULT_HOLDS_STATE_H

#include "vault/holds/holds.h"

struct change;
struct pl_register_call;
struct record;

/* A copy that has made the change which a hold asks for. */
struct freed_copy {
    uint8_t hold[PL_HOLD_ID], tag[PL_HOLD_TAG];
    uint64_t born; /* of its record */
};

/* A hold that this vault obeys. It is counted under the mutex, because snapshots share it. */
struct obeyed {
    uint32_t refs;
    struct pl_hold *hold;
    int64_t since_s;  /* its date, or when the vault adopted it if that was earlier */
    uint64_t freed[]; /* for each of its keys: `born` of the copy that made the change, or 0 */
};
enum { HOLD_FILTER_BYTES = 8192 };
struct holds {
    /* The first `n` are in force, in the order of their ids. Then come those on keys that a roster
     * has ended, while an approval from before them may still be valid. */
    struct obeyed **at;
    size_t n, ended, capacity;
    uint64_t adopted; /* by this process */
    uint64_t wait;    /* entries up to the newest hold's; 0 if it came before this start */
    /* The rest follows from these and the roster. */
    uint32_t unkept[PL_ROSTER_ADMINS], flooded;
    bool everything, members;
    bool incomplete, unlisted;         /* a kept hold is missing; the roster lacks this vault */
    uint8_t filter[HOLD_FILTER_BYTES]; /* a bit for the first two bytes of each key's tag */
    struct pl_retired_builds *retired; /* counted; NULL: none */
    bool digested;
    uint8_t sha256[32];
};
void pl_obeyed_put(struct obeyed *o);
void pl_holds_free(struct holds *h);
/* After the newest roster has changed: takes the holds that it has ended out of force. It is at
 * least `now_s`, which may be INT64_MIN. */
void pl_holds_follow(struct pl_vault *v, int64_t now_s);
/* A HOLD entry, in a replay. ENTRY_BODY. */
PL_CHECKED pl_err pl_holds_replay(struct pl_vault *v, struct pl_crypto *c, const struct change *ch);
/* The body of a snapshot's item, and its reader. SNAPSHOT_STATE. */
void pl_obeyed_write(struct pl_wr *out, const struct obeyed *o);
PL_CHECKED pl_err pl_obeyed_load(struct pl_vault *v, struct pl_crypto *c, struct pl_rd *in);
struct obeyed *pl_holds_find(const struct holds *h, const uint8_t id[static PL_HOLD_ID]);
/* Before a change of this record: logs which holds it satisfies now, so that undoing their change
 * does not bring them back. */
PL_CHECKED pl_err pl_holds_note_freed(struct pl_vault *v, const struct pl_log *log,
                                      const struct record *r, struct pl_interval now);

/* Whether a hold on keys may name this copy. False for nearly all that none names. */
bool pl_holds_may_name(const struct holds *h, const struct record *r);
/* Whether holds apply to it. `r` may be NULL. */
bool pl_copy_can_be_held(const struct record *r);
/* Whether the copy is now as this hold on keys asks. */
bool pl_copy_satisfies(const struct record *r, const struct pl_hold *hold);
/* Whether this hold names the copy, and the copy has never made its change. */
bool pl_obeyed_applies(const struct obeyed *o, const struct record *r);
bool pl_copy_lags(const struct pl_vault *v, const struct record *r); /* for any hold */
/* Whether any hold keeps this copy from being used by everybody. */
bool pl_copy_is_stopped(const struct pl_vault *v, const struct record *r);
/* The name of the template under which the copy was created, or an empty span. */
struct pl_span pl_copy_born_under(const struct record *r);
/* Whether a hold suspends the member whose key this connection has. */
bool pl_peer_is_suspended(const struct pl_vault *v, const struct pl_peer *peer);
/* Whether an administrator or a maintainer makes the request. */
bool pl_turn_is_repairers(const struct pl_turn *t);
/* Whether a maintainer gives a copy exactly the policy or the minimum version that a hold on that
 * copy asks for. */
bool pl_maintainer_obeys_hold(const struct pl_vault *v, const struct pl_turn *t);
/* For a request that the key's policy allows. SUSPENDED, REPLICA_LAGS, TEAM_ROLE,
 * STATEMENT_FROZEN. */
PL_CHECKED pl_err pl_holds_check(const struct pl_vault *v, struct pl_turn *t);
/* Sets t->suspended and t->stopped, if the turn's operation can call pl_turn_unseal(). */
void pl_holds_begin_turn(const struct pl_vault *v, struct pl_turn *t);
/* Without the mutex: whether those two facts make pl_holds_check() refuse the request. */
bool pl_holds_foresee_refusal(const struct pl_turn *t);
/* Like pl_holds_check(), for a request about a record. SUSPENDED, REPLICA_LAGS. */
PL_CHECKED pl_err pl_holds_check_record(const struct pl_vault *v,
                                        const struct pl_register_call *call);

#endif
