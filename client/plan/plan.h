/* The plan of the custody loop: from what is wanted of a key and what its vaults report, the next
 * action, or the reason why no action is safe. These functions do no I/O. The loop fills a plan
 * from a survey and acts on it. The inventory fills one from the vaults' lists, and takes its
 * advice from it.
 *
 * The plan keeps these invariants:
 *
 *  - A copy is made only from a holder that has every recorded change. The others agree with it,
 *    unless they are recorded as having missed one. A rebuilt share instead gets the most
 *    restrictive state of all holders.
 *  - A change is finished only where it is recorded as due, and only while a holder that has
 *    confirmed it shows that it was not undone. Without one, a copy is frozen at most.
 *  - A deletion, policy or version is never inferred from one copy.
 *  - A copy that nothing records is never a source, and is never deleted.
 *  - A former copy is deleted only if its contents survive the loss of any one holder.
 *  - No machine gets a second share of one generation.
 */
#ifndef PL_CLIENT_PLAN_PLAN_H
#define PL_CLIENT_PLAN_PLAN_H

#include "client/plan/copy.h"
#include "client/shares/kinds.h"
#include "client/records/kinds/derived.h"
#include "client/records/kinds/fresh.h"

enum pl_action_kind {
    PL_DO_NOTHING = 0,
    /* The changes of state have the values of enum pl_hsm_change. */
    PL_DO_FREEZE = PL_HSM_FREEZE,
    PL_DO_UNFREEZE = PL_HSM_UNFREEZE,
    PL_DO_DELETE = PL_HSM_DELETE,
    PL_DO_RESTORE = PL_HSM_RESTORE,
    PL_DO_DESTROY = PL_HSM_DESTROY,
    PL_DO_SET_POLICY,
    PL_DO_UPDATE_PROFILES, /* begin the policy change that brings its vault profiles up to date */
    PL_DO_ROTATE,          /* add one version */
    PL_DO_SET_MIN_VERSION,
    PL_DO_CHOOSE,   /* record the target of a new replica */
    PL_DO_TRANSFER, /* replicate or hand over, from `other` */
    PL_DO_ADOPT,    /* name the target in the descriptor, in place of `other` if there is one */
    PL_DO_ABANDON,  /* give up the transfer */
    PL_DO_RELEASE,  /* take a holder out of the descriptor */
    PL_DO_RESHARE,
    PL_DO_REBUILD,  /* the other holders give a successor the share that `other` had */
    PL_DO_ACTIVATE, /* a member or share that an interrupted creation has left prepared */
    PL_DO_DROP,     /* such a member, if it cannot be activated; a reshare then replaces it */
    PL_DO_KINDS,
};

/* What a run attends to besides the key's state. */
enum pl_goal {
    PL_GOAL_POLICY = 1,
    PL_GOAL_VERSIONS = 2,
    PL_GOAL_MOVE = 4, /* finishing a transfer */
    PL_GOAL_COPIES = 8,
    PL_GOAL_FORMERS = 16,
    PL_GOAL_ALL = 31,
};

struct pl_plan {
    /* What is wanted. Zero means that nothing is recorded. */
    enum pl_hsm_change state; /* the last change of state */
    uint8_t policy[32];
    uint32_t version, min_version;
    uint32_t retired_below; /* the min_version that is no longer due, which a restore may undo */
    struct pl_derived derived;
    struct pl_fresh fresh;
    unsigned copies;
    bool moves; /* the transfer is a hand-over from the holder that is leaving */

    /* The key. */
    unsigned needed;    /* copies that give the key: k, or 1 */
    unsigned limit;     /* lifecycle.replicas */
    unsigned vacancies; /* the members of a threshold key beyond its holders */
    enum pl_custody_kind kind;
    bool of_team;
    /* It is a team's replicated key under its own name, so no other descriptor can be in use, and
     * the vaults say where its copies are. */
    bool observes_placement;
    bool is_value; /* of a KV secret; its write succeeds even if one share is never activated */
    /* A maintainer may have written the record, and must not borrow the caller's rights. Only the
     * command that asks for it then deletes a holder, or is the first to freeze one or to retire
     * versions. */
    bool doubts_record;
    bool resharing;     /* a reshare was interrupted, or a threshold key has vacancies */
    bool unsettled;     /* a ceremony is unfinished, or the descriptor does not have its outcome */
    bool changing;      /* a change of policy is unfinished */
    bool reviewed;      /* it results in `policy`, so the owner has signed it */
    bool profiles_gone; /* PL_DO_UPDATE_PROFILES would remove a profile */

    /* The command. */
    unsigned goals;
    bool owner;
    bool maintains;        /* the caller is a maintainer, which cannot freeze */
    bool insists;          /* a person has asked for exactly this, so one vault's word is enough */
    bool changes_state;    /* this command is the one that changes the state */
    bool sets_min_version; /* likewise */
    bool rebuilds;         /* the vaults may be able to rebuild a lost share for this caller */
    bool has_subkeys;      /* its members have subkeys instead of shares of one private key */
    bool lacks_quorum; /* the policy is taken to refuse what the vaults reserve for the quorum */
    bool assured;      /* this command has just made and checked the present shares */
    bool aborts, destroys, allow_unreachable;
    const struct pl_copy *generator; /* the replica that is to generate `version`, if it is fresh */

    struct pl_copy *copy;
    size_t n;
};

enum pl_obstacle {
    PL_LEFT_NOTHING = 0,
    PL_LEFT_SILENT,
    PL_LEFT_HIDDEN,
    PL_LEFT_PENDING,
    PL_LEFT_MISSING,        /* a holder denies having the key */
    PL_LEFT_STATE,          /* holders disagree, or have undone the recorded change */
    PL_LEFT_POLICY,         /* likewise */
    PL_LEFT_MIN_VERSION,    /* likewise */
    PL_LEFT_MATERIAL,       /* a version has other material here */
    PL_LEFT_AHEAD,          /* only this holder has its newest version */
    PL_LEFT_VERSION_LOST,   /* the key had a version that its holders cannot derive */
    PL_LEFT_BEHIND,         /* it lacks a version, and cannot get it now */
    PL_LEFT_UNREVIEWED,     /* an unfinished change of policy needs a person */
    PL_LEFT_NOT_OWNER,      /* only the owner can go on */
    PL_LEFT_INACTIVE,       /* copies are missing, and the key is frozen or deleted */
    PL_LEFT_LOST,           /* too few copies remain */
    PL_LEFT_LIMIT,          /* the policy allows fewer replicas than are wanted */
    PL_LEFT_NO_VAULT,       /* no vault can take a further copy */
    PL_LEFT_NOT_ACCEPTED,   /* the only ones that could are not accepted by the policy */
    PL_LEFT_MACHINE,        /* this copy is another share on the target's machine */
    PL_LEFT_MACHINE_HIDDEN, /* it may be */
    PL_LEFT_RECEIVED,       /* the hand-over cannot be aborted any more */
    PL_LEFT_TARGET_GONE,    /* it cannot be finished any more */
    PL_LEFT_FORMER,         /* too few holders have what this former copy contains */
    PL_LEFT_BLOB,           /* a wrapped_blob may need this former copy */
    PL_LEFT_STRAY,          /* a copy that nothing records */
    PL_LEFT_PREPARED,       /* a prepared member can be neither activated nor dropped */
    PL_LEFT_MEMBER_SILENT,  /* a ceremony needs this member */
    PL_LEFT_NO_MEMBER,      /* too few machines can have a member */
    PL_LEFT_QUORUM,         /* only the quorum gives a member's place to this other vault */
    PL_LEFT_KINDS,
};

struct pl_action {
    enum pl_action_kind kind;
    enum pl_obstacle obstacle; /* with PL_DO_NOTHING */
    struct pl_copy *at, *other;
};

/* Records what the copies confirm: it clears their due changes, forgets former copies that are
 * destroyed, and raises the wanted version and policy to what two holders agree on. Call it after
 * each change of a copy. */
void pl_plan_observe(struct pl_plan *p);
/* The next action. An action whose bit is set in at->failed is never returned, so a caller that
 * applies each action or marks it as failed reaches PL_DO_NOTHING. */
struct pl_action pl_plan_next(const struct pl_plan *p);
/* When no action is left: the obstacle in each part of the plan, if it has one. */
enum pl_plan_part {
    PL_PART_NARROWING = 0,
    PL_PART_POLICY,
    PL_PART_WIDENING,
    PL_PART_VERSIONS,
    PL_PART_TRANSFER,
    PL_PART_COPIES,
    PL_PART_FORMERS,
    PL_PART_AGREEMENT,
    PL_PLAN_PARTS,
};
struct pl_action pl_plan_part(const struct pl_plan *p, unsigned part);
/* Gives the plan the effect of an action that has succeeded. */
void pl_plan_apply(struct pl_plan *p, struct pl_action a);

/* ---- wanted.c: from a key's record to a plan that has its holders ---- */

/* Finds or adds the copy of this handle at a vault. p->copy must have room for another. */
struct pl_copy *pl_plan_add(struct pl_plan *p, const uint8_t *vault_id, const uint8_t *handle);
/* The holder in this vault; NULL if there is none. */
struct pl_copy *pl_plan_holder_at(const struct pl_plan *p, const uint8_t *vault_id);
/* Takes the transfer that *m records. Returns the end of it that the descriptor does not name, for
 * the caller to add. Its role is PL_ROLE_UNRECORDED if there is none. */
struct pl_copy pl_plan_take_transfer(struct pl_plan *p, const struct pl_api_wanted *m);
/* Takes the state that *m records, and the copies at which it is due. */
void pl_plan_take_state(struct pl_plan *p, const struct pl_api_wanted *m);
/* The same for everything but the transfer and the former copies. Set `changing` first. */
void pl_plan_take_wanted(struct pl_plan *p, const struct pl_api_wanted *m);
/* Lets a successor that was asked take this holder's place, unless it is known to have no copy.
 * Returns whether it has. */
bool pl_plan_follow_successor(const struct pl_plan *p, struct pl_copy *holder,
                              struct pl_copy *next);
/* Withdraws a recorded move that no vault has begun, if a maintainer may have forged it. */
void pl_plan_doubt_departure(struct pl_plan *p);

/* ---- recall.c: restrictions that only the copies show ---- */

enum pl_deletion_sign {
    PL_NOT_DELETED = 0,
    PL_SEEMS_DELETED, /* some holders do not answer, but no more than have deleted it */
    PL_IS_DELETED,
};
/* Whether the holders show a deletion. A creator's deletion is in no record before a repair. */
enum pl_deletion_sign pl_plan_deletion(const struct pl_plan *p);
/* Makes the plan want at each held copy the state and minimum version that the other holders have.
 * If `at` is also to get the policy of `other`, it returns PL_DO_SET_POLICY. */
struct pl_action pl_plan_recall(struct pl_plan *p, bool most_are_frozen);

/* ---- Changing what is wanted, and questions about the plan ---- */

/* Makes this change the wanted state, and due at every copy that is or will be in use. */
void pl_plan_want_state(struct pl_plan *p, enum pl_hsm_change change);
/* Likewise for the newest version and, unless it is 0, the oldest usable one. */
void pl_plan_want_versions(struct pl_plan *p, uint32_t version, uint32_t min_version);
/* Whether the copy has yet to get `min_version`. A recorded number may be older than the copy's, so
 * a lower one counts only if a holder shows it or this command sets it. */
bool pl_plan_lacks_min_version(const struct pl_plan *p, const struct pl_copy *c);
/* The number for the wanted state: the one that is due, or else the one that is settled. */
uint32_t pl_plan_recorded_min_version(const struct pl_plan *p);
/* Whether some holder has confirmed the wanted state. One that was never stopped merely looks as if
 * it had, so it counts only if no other lacks that state. */
bool pl_plan_state_begun(const struct pl_plan *p);
/* Whether the change gives back access that the recorded one has not yet taken from every copy. */
bool pl_plan_undoes_unfinished(const struct pl_plan *p, enum pl_hsm_change change);
/* Whether a newly wanted state is recorded before it is sent. A freeze must not wait for that, and
 * the record could not tell a later repair which copies were never stopped. */
bool pl_plan_records_first(const struct pl_plan *p);
/* Whether only a doubted record says that the key is to be frozen. No repair begins such a freeze,
 * but the key keeps its copies, for which the freeze is due as well. */
bool pl_plan_freeze_has_failed(const struct pl_plan *p);
/* Whether a recorded freeze or deletion is in force. */
bool pl_plan_is_stopped(const struct pl_plan *p);
/* Whether the key is deleted, and some holder may still have it. */
bool pl_plan_removal_is_due(const struct pl_plan *p);
/* The version that every replica is to have. */
uint32_t pl_plan_newest(const struct pl_plan *p);
/* Whether the copy has every recorded change. */
bool pl_plan_is_current(const struct pl_plan *p, const struct pl_copy *c);
/* The holder that a new replica would be copied from; NULL if there is none. */
struct pl_copy *pl_plan_source(const struct pl_plan *p);
/* PL_DO_UPDATE_PROFILES if a threshold key needs that before a vault can become a member. */
struct pl_action pl_plan_update_profiles(const struct pl_plan *p);
/* The sharing that the members of a threshold key use now: the newest one that k vaults know, or
 * else the newest of all, which is then not confirmed. */
struct pl_sharing_found {
    const struct pl_copy *member; /* that has a share of it; NULL: no vault shows any */
    bool confirmed;
};
struct pl_sharing_found pl_plan_sharing(const struct pl_plan *p);
/* Whether the copy's vault knows the sharing of this member, which may be NULL. */
bool pl_copy_knows_sharing(const struct pl_copy *c, const struct pl_copy *member);
/* Marks the copies without a usable share of that sharing, and sets `unsettled` and `resharing`. */
void pl_plan_observe_members(struct pl_plan *p, const struct pl_copy *member);
/* PL_DO_REBUILD if the vaults can give this successor a lost share, and PL_LEFT_SILENT if they can
 * once a holder answers. Otherwise it returns neither an action nor an obstacle. */
struct pl_action pl_plan_rebuild(const struct pl_plan *p, struct pl_copy *successor);
/* A copy with the newest version that enough copies have to use the key; NULL if too few answer. */
const struct pl_copy *pl_plan_newest_usable(const struct pl_plan *p);
/* That version, or 0. */
uint32_t pl_plan_usable_version(const struct pl_plan *p);
/* Whether a listed member of a threshold key is still prepared, or in a team has no copy. */
bool pl_plan_lacks_member(const struct pl_plan *p);
/* Whether this run can give a prepared member every change that it may have missed. It cannot if
 * more than one holder fails to show its state. A resumed creation asks this too. */
bool pl_plan_may_activate(const struct pl_plan *p, const struct pl_copy *c);
/* The first copy with this role; NULL if there is none. */
struct pl_copy *pl_plan_find(const struct pl_plan *p, enum pl_copy_role role);
/* The number of holders that are neither leaving nor gone. */
unsigned pl_plan_staying(const struct pl_plan *p);
/* Whether a replica was sent to a vault that has stopped, or that answers but no longer serves. The
 * source counts it, so no other vault can take its place. */
bool pl_plan_awaits_target(const struct pl_plan *p);
/* Whether a holder of a KV value has no share, while enough others may have theirs. */
bool pl_plan_has_gap(const struct pl_plan *p);
/* Whether the copy is a share of an earlier split. */
bool pl_plan_is_superseded(const struct pl_plan *p, const struct pl_copy *c);

/* Whether the holders are members, who change the key only together. */
static inline bool pl_plan_has_members(const struct pl_plan *p)
{
    return pl_kind_is_restored(p->kind, PL_BY_CEREMONY);
}

/* Whether the copy's state lets it take part in a reshare. A frozen dealer makes frozen members. */
static inline bool pl_plan_can_reshare(const struct pl_plan *p, const struct pl_copy *c)
{
    return c->state == PL_COPY_ACTIVE ||
           (c->state == PL_COPY_FROZEN && p->of_team && pl_plan_has_members(p));
}

/* Whether each copy is another share, with its own handle. */
static inline bool pl_plan_has_own_handles(const struct pl_plan *p)
{
    return pl_kind_row(p->kind)->own_handles;
}

/* Whether the holders differ from each other or from the record, so that a person must decide. */
static inline bool pl_is_disagreement(enum pl_obstacle obstacle)
{
    return obstacle == PL_LEFT_STATE || obstacle == PL_LEFT_POLICY ||
           obstacle == PL_LEFT_MIN_VERSION;
}

static inline bool pl_action_may_narrow(enum pl_action_kind kind)
{
    return kind == PL_DO_FREEZE || kind == PL_DO_DELETE || kind == PL_DO_SET_POLICY ||
           kind == PL_DO_SET_MIN_VERSION;
}

static inline bool pl_lacks_vault(enum pl_obstacle obstacle)
{
    return obstacle == PL_LEFT_NO_VAULT || obstacle == PL_LEFT_NO_MEMBER;
}

static inline bool pl_is_removal(enum pl_hsm_change change)
{
    return change == PL_HSM_DELETE || change == PL_HSM_DESTROY;
}

static inline bool pl_is_narrowing(enum pl_hsm_change change)
{
    return change == PL_HSM_FREEZE || pl_is_removal(change);
}

/* NOLINTNEXTLINE(bugprone-macro-parentheses): `c` is declared here. */
#define PL_EACH_COPY(c, p) for (struct pl_copy *c = (p)->copy; (c) < (p)->copy + (p)->n; (c)++)

#endif
