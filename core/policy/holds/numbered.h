/* Numbered holds: what a vault remembers of the last decision about a team's item, even after its
 * copy has gone. docs/review/protocols/numbered-holds.md gives the rules.
 *
 * A hold is about one subject of one *tag*. A copy's tag is its handle, unless the copy is a share
 * that has inherited the tag of the share which it replaces. Of two holds with the same tag and
 * subject, the one with the higher number counts. */
#ifndef PL_POLICY_HOLDS_NUMBERED_H
#define PL_POLICY_HOLDS_NUMBERED_H

#include "policy/statement.h"

/* The header Pleiad-Item of a change that is meant for an item, and not only for one copy. With a
 * new share, the header instead has the handle of the share that it replaces, in base64url. */
#define PL_ITEM_WHOLE "whole"
/* The rule in the entry of a change that the vault has made because of a hold. */
#define PL_RULE_NUMBERED "hold.numbered"

enum {
    PL_NUMBERED_BYTES = PL_HANDLE_BYTES + 1 + 8 + 32,
    PL_NUMBERED_KEPT_S = 37 * 86400, /* which outlasts the backups from before the hold */
};

/* These values are stored. */
enum pl_numbered_subject {
    PL_NUMBERED_FROZEN = 1,  /* the level is 1, or 0 after an unfreeze */
    PL_NUMBERED_DELETED,     /* likewise */
    PL_NUMBERED_POLICY,      /* the result is pl_policy_common() of the policy */
    PL_NUMBERED_MIN_VERSION, /* the level is the minimum version */
    /* These two link the shares of one secret in one vault. */
    PL_NUMBERED_HEIR, /* of a handle: the result is its tag, and the handle of the previous heir */
    PL_NUMBERED_NEWEST, /* the result begins with the handle of the tag's newest heir */
};

struct pl_numbered {
    uint8_t tag[PL_HANDLE_BYTES];
    uint8_t subject;
    /* It is above the previous one of its vault, and at least that vault's Unix time, so that the
     * numbers of different vaults can be compared. */
    uint64_t number;
    uint8_t result[32]; /* a level is its first four bytes, in big-endian order */
};

/* The members in their order. */
void pl_numbered_write(struct pl_wr *out, const struct pl_numbered *h);
/* False if the input is too short, or has an unknown subject. */
bool pl_numbered_read(struct pl_numbered *out, struct pl_rd *in);

/* 0 if `h` is NULL. */
uint32_t pl_numbered_level(const struct pl_numbered *h);
bool pl_numbered_has_expired(const struct pl_numbered *h, int64_t now_s);

#endif
