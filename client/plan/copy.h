/* One copy of a key, as the custody loop and the inventory both describe it. */
#ifndef PL_CLIENT_PLAN_COPY_H
#define PL_CLIENT_PLAN_COPY_H

#include "api/api.h"
#include "private/key.h"

#include <string.h>

enum pl_copy_role {
    PL_ROLE_UNRECORDED = 0, /* nothing records a copy in this vault */
    PL_ROLE_HOLDER,         /* the descriptor names it */
    PL_ROLE_INCOMING,       /* the target of a transfer that is not finished */
    PL_ROLE_FORMER,         /* no longer a holder, and its copy is not known to be destroyed */
};

enum pl_copy_state {
    PL_COPY_UNKNOWN = 0, /* the vault does not answer */
    PL_COPY_HIDDEN,      /* the caller may not describe the key */
    PL_COPY_ABSENT,
    PL_COPY_DELETED,
    PL_COPY_FROZEN,
    PL_COPY_HANDED_OVER, /* frozen by a hand-over only */
    PL_COPY_ACTIVE,
};

enum pl_freeze_cause {
    PL_FROZEN_UNEXPLAINED = 0, /* or it is not frozen */
    PL_FROZEN_ON_REQUEST,
    PL_FROZEN_BY_RESTORE,
    PL_FROZEN_BY_CONFIGURATION,
    PL_FROZEN_BY_RESHARE, /* by its application, so that a repair may delete it */
};

/* What a vault says of its share of a threshold key. */
struct pl_copy_share {
    bool described, voted;
    bool has_membership; /* a former member knows the membership that has replaced its own */
    uint8_t member;      /* 0: it has no share */
    uint64_t generation;
    uint8_t membership[32];
};

/* One handle at one vault. */
struct pl_copy {
    uint8_t vault_id[PL_ID_BYTES], handle[16];
    uint8_t machine[32]; /* a digest of its platform id; zeros: not known */
    enum pl_copy_role role;
    bool leaving;     /* a holder that is to be replaced */
    bool gone;        /* its vault has left the constellation and does not answer */
    bool spared;      /* a former holder whose copy this command must not delete */
    bool condemned;   /* a former holder whose copy this command was asked to delete */
    bool unproven;    /* no descriptor of this name has the commitment that its vault shows */
    bool serves_blob; /* a former holder whose vault has a wrapped_blob that may need it */
    bool retained;    /* a former holder whose copy only a team's quorum may delete */
    bool replaceable; /* it is deleted, and its vault lets a parcel take its place */
    bool deleted;     /* a former holder that has confirmed its deletion */
    bool successor;   /* its vault has taken the place of a holder's */
    bool eligible;    /* its vault serves, and may be chosen for a new replica */
    bool accepted;    /* the key's vault profiles accept its vault */
    bool has_quota;   /* in its policy */
    bool counted;     /* a live holder counts its vault among the key's replicas */
    bool amended;     /* its policy has changed since the key's creation */
    bool acceptable;  /* they will after PL_DO_UPDATE_PROFILES */
    bool state_due, policy_due, versions_due; /* it has not confirmed that recorded change */
    bool never_stopped; /* it has missed the freeze or deletion that this command is to undo */
    unsigned failed;    /* bit k: action k has failed here in this run */

    enum pl_copy_state state;
    enum pl_freeze_cause frozen_by;
    struct pl_copy_share share;
    bool pending;  /* the vault's operator can still undo the last change */
    bool held;     /* an inventory has shown that it has missed an administrator's restriction */
    bool prepared; /* it is hidden because it was never activated */
    bool derives;  /* new versions are derived from a secret that all replicas share */
    bool unusable; /* a threshold key's copy without a share that the members use now */
    bool empty;    /* and without any share */
    bool differs;  /* for some version, a holder that stays has other material */
    uint32_t version, min_version;
    uint32_t epoch; /* of a member with a usable share: its newest version that is not derived */
    uint8_t policy[32]; /* pl_policy_common(); zeros: not read */
};

/* The respects in which copies can differ. */
enum pl_respect { PL_RESPECT_STATE, PL_RESPECT_POLICY, PL_RESPECT_MIN_VERSION, PL_RESPECTS };

/* Both read the words of a vault's answer. `frozen_by` may be NULL. */
enum pl_copy_state pl_copy_state_of(const char *state, const char *frozen_by);
enum pl_freeze_cause pl_freeze_cause_of(const char *frozen_by);
/* The newest version of a threshold key that is not derived. */
uint32_t pl_described_epoch(const struct pl_api_key *key);
/* Sets the state, the versions and the share from a vault's description of the key. */
void pl_copy_describe(struct pl_copy *c, const struct pl_api_key *key);
/* Sets the state of a copy that its vault does not describe, and clears the rest of that. */
void pl_copy_forget(struct pl_copy *c, enum pl_copy_state state);
/* Whether the copy is as this change would leave it. */
bool pl_copy_has_state(const struct pl_copy *c, enum pl_hsm_change change);
/* A policy or minimum version that is not known differs from none. */
bool pl_copies_differ(const struct pl_copy *a, const struct pl_copy *b, enum pl_respect respect);

/* Whether a copy in this state is active or frozen, and its vault has not handed it over. */
static inline bool pl_state_is_kept(enum pl_copy_state state)
{
    return state == PL_COPY_ACTIVE || state == PL_COPY_FROZEN;
}

static inline bool pl_copy_is_known(const struct pl_copy *c) { return c->state >= PL_COPY_ABSENT; }
static inline bool pl_copy_exists(const struct pl_copy *c) { return c->state >= PL_COPY_DELETED; }
static inline bool pl_copy_is_live(const struct pl_copy *c) { return c->state >= PL_COPY_FROZEN; }
static inline bool pl_copy_stays(const struct pl_copy *c)
{
    return c->role == PL_ROLE_HOLDER && !c->leaving && !c->gone;
}

static inline bool pl_copy_has_policy(const struct pl_copy *c)
{
    return !pl_span_zero(PL_ARR(c->policy));
}

static inline bool pl_copy_has_other_policy(const struct pl_copy *copy,
                                            const uint8_t policy[static 32])
{
    return pl_copy_has_policy(copy) && !pl_span_zero(pl_span(policy, 32)) &&
           memcmp(copy->policy, policy, sizeof(copy->policy)) != 0;
}

static inline bool pl_copy_takes_share(const struct pl_copy *c)
{
    return c->eligible && (pl_copy_stays(c) || (c->role == PL_ROLE_UNRECORDED && c->accepted));
}

#endif
