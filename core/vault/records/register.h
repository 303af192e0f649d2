/* A team's records: one register for each 32-byte address, holding a value that the vault cannot
 * read. The vault is an acceptor of CASPaxos (Rystsov, arXiv:1802.07000);
 * client/records/register/register.h is the proposer.
 *
 * A ballot is a roster's serial and a round. The vault takes only ballots of the roster in force,
 * so a new roster ends every older attempt and makes all rounds available again. A promise needs a
 * round above the last one, so rounds need no proposer's id, by which vaults could pair records.
 * Accepting a round also promises the next one to the same proposer.
 *
 * The value at the address of zeros is the mark. It stands for every address without a value.
 *
 * In a team with an annex, a write can pin its value to one of the vault's copies. While that copy
 * is live, the vault keeps the pinned value beside the newest, whatever is written or dropped. Only
 * a writer who may export a pinned share lifts its pin, for a reshare. The vault remembers the last
 * lifts, so that readers can disregard the pin of a holder that missed one. A writer who knows no
 * pins names no new share, so their value stays pinned to the old one.
 *
 * While the roster awaits a restore, a backup may have any name. The vault then calls none unused,
 * and lists and changes nothing, except for an administrator who adds PL_DESPITE_LOSS to the route.
 */
#ifndef PL_VAULT_RECORDS_REGISTER_H
#define PL_VAULT_RECORDS_REGISTER_H

#include "vault/records/guarded.h"

#define PL_DESPITE_LOSS "?despite_loss"

struct pl_log;
struct pl_peer;
struct pl_roster;
struct pl_roster_member;
struct pl_vault;

enum pl_register_op {
    PL_REGISTER_READ = 1,
    PL_REGISTER_LIST,
    PL_REGISTER_PREPARE,
    PL_REGISTER_ACCEPT,
    PL_REGISTER_DROP,
};

enum {
    PL_RECORD_MAKER = 16, /* bytes of the SHA-256 of a member's name */
    PL_RECORD_PAGE = 64,
    PL_LIFT_BYTES = 32, /* a handle and a ballot */
    PL_LIFTS_BYTES = 8 * PL_LIFT_BYTES,
    PL_ROUND_FIRST = 2,            /* the rounds below it are the mark's */
    PL_ROUND_CREATOR = 0x7fffffff, /* higher ones are reserved for administrators */
};

/* How many quarters of the room for records a caller may use. Creators leave one to administrators,
 * and applications another to creators. */
enum { PL_CREATOR_QUARTERS = 3, PL_APPLICATION_QUARTERS = 2 };

/* The roster in force, and what it says of the caller. */
struct pl_register_caller {
    uint64_t serial; /* 0: the vault has no team */
    uint8_t roster[32];
    bool vault_listed;
    bool awaiting;                         /* pl_roster_awaits_restore() */
    bool pins;                             /* the roster has an annex */
    bool attested, member, creator, admin; /* each of the last three implies the one before it */
    bool application;                      /* it has `creator`, even without `member` */
    bool maintainer; /* it has `admin` too, but changes no guarded record and accepts no loss */
    uint8_t maker[PL_RECORD_MAKER];
    /* Differs from `maker` for agents that share their records. It marks what such an agent made
     * before it joined them, or makes with release 0.2.0, which knows no shared maker. */
    uint8_t person[PL_RECORD_MAKER];
};

/* Whether records of this maker are the caller's own. */
bool pl_register_is_maker(const struct pl_register_caller *by,
                          const uint8_t maker[static PL_RECORD_MAKER]);

/* Sets all but `vault_listed` and `attested`. `roster` and `who` may be NULL. */
PL_CHECKED pl_err pl_register_caller(struct pl_register_caller *out, struct pl_crypto *c,
                                     const struct pl_roster *roster,
                                     const struct pl_roster_member *who);

/* The name under which the roster approves a policy, by pl_policy_common(); NULL if it does not. */
const char *pl_roster_template(const struct pl_roster *roster, const uint8_t digest[static 32]);
/* The maker of an application's records. No member has it, even with the same name. */
PL_CHECKED pl_err pl_application_maker(uint8_t out[static PL_RECORD_MAKER], struct pl_crypto *c,
                                       struct pl_span application);
bool pl_maker_is_application(const uint8_t maker[static PL_RECORD_MAKER]);
/* Makes the caller a creator in the name of an application; see application.h. */
PL_CHECKED pl_err pl_register_act_as(struct pl_register_caller *by, struct pl_crypto *c,
                                     const char *application);

/* Two causes of TEAM_CONSENT, which both the vault and the client report. */
#define PL_UNAPPROVED                                                                              \
    "the team has not approved this policy; an administrator runs `pleiad team add --policy FILE " \
    "NAME`"
#define PL_NOT_OF_TEMPLATE                                                                         \
    "the team has approved this policy, but the caller is none of its builds or clients; approve " \
    "one that names it with `pleiad team add --policy`"

struct pl_register_call {
    enum pl_register_op op;
    struct pl_api_record_request m;
    struct pl_register_caller by;
    bool despite_loss;
    struct pl_interval now;
    /* For the policy of a pinned share. Without a peer, no pin is lifted. */
    const struct pl_peer *peer;
    struct pl_span vendor;
    const struct pl_retired_builds *retired; /* for the policy that the caller presents */
    const char *application; /* whose template the caller has presented; NULL: none */
    /* For guarded records. */
    struct pl_voters voters;
    struct pl_promise_lists *promise_lists; /* NULL unless it is an accept in a batch */
    struct pl_guarded_rights rights;
    struct pl_allowance allowance;
};

/* `m` borrows from the rest. */
struct pl_register_answer {
    struct pl_api_record_page m;
    struct pl_api_record_slot slot[PL_RECORD_PAGE], mark;
    struct pl_api_record_pin pin[PL_RECORD_PAGE];
    struct pl_wr values;
    uint64_t wait; /* the log entries that the answer depends on */
};

/* The operation whose route is /v1/team/records/WORD; 0 if there is none. */
enum pl_register_op pl_register_op_of(struct pl_span word);
/* Under the mutex. Whether this accept follows the caller's own prepare or claim, and that is among
 * the `settled` entries. The witnesses have then confirmed the roster since the write began. */
bool pl_register_is_confirmed(const struct pl_vault *v, const struct pl_register_call *call,
                              uint64_t settled);
/* Under the mutex. A ballot that is too low is no error: m.granted is false. Free out->values in
 * any case. DENIED, RECORD_*, RECORDS_FULL, SECRETS_FULL, LOG_FULL, RESTORE_AWAITED;
 * STATE for a writer whose KV key is frozen. */
PL_CHECKED pl_err pl_vault_register(struct pl_register_answer *out, struct pl_vault *v,
                                    const struct pl_log *log, const struct pl_register_call *call);

#endif
