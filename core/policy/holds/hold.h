/* Holds: restrictions that one administrator signs, that the vaults pass on to each other, and that
 * only a roster ends. docs/review/protocols/holds.md gives the rules.
 *
 * A hold is a signed envelope (attest/carrier.h) with the message `hold` of api.def. Its id is the
 * start of the statement's SHA-256, so another signature does not make another hold. It names keys
 * by *tags*, which are the starts of their handles, because it is public. A passkey may sign only a
 * hold on a build. */
#ifndef PL_POLICY_HOLDS_HOLD_H
#define PL_POLICY_HOLDS_HOLD_H

#include "policy/team/builds.h"

#define PL_HOLD_TYP      "pleiad-hold-1"
#define PL_HOLD_LIST_TYP "pleiad-hold-list-1"

enum {
    PL_HOLD_ID = 16,
    PL_HOLD_TAG = 8,
    PL_HOLD_KEYS = 1024,
    PL_MANIFEST_IDS = 512, /* kept ones, and as many lifted ones */
    /* Different vaults may each have taken a few last holds of one administrator. Beyond this many
     * that no roster has kept, the administrator has *flooded* the vault. */
    PL_HOLDS_FLOOD = PL_LIMIT_HOLDS + 64,
};

/* ---- Sets of ids or tags, as items of equal size in ascending order -------------------------- */

bool pl_is_ascending(struct pl_span set, size_t size);
/* The position of the item, or -1. */
ptrdiff_t pl_ascending_find(struct pl_span set, struct pl_span item);
/* Sorts the items, and removes repeated ones. */
void pl_ascending_make(struct pl_wr *set, size_t size);

static inline bool pl_ids_have(struct pl_span ids, const uint8_t id[static PL_HOLD_ID])
{
    return pl_ascending_find(ids, pl_span(id, PL_HOLD_ID)) >= 0;
}

/* ---- One hold; it is immutable --------------------------------------------------------------- */

struct pl_hold {
    struct pl_api_hold m;
    struct pl_span text; /* the envelope */
    uint8_t id[PL_HOLD_ID];
    struct pl_hold_passkey *passkey; /* private; NULL if a key has signed it */
};

/* Reads a hold and verifies its signature, whoever made it. HOLD_FORM, HOLD_FORGED, NO_MEMORY. */
PL_CHECKED pl_err pl_hold_load(struct pl_hold **out, struct pl_crypto *c, struct pl_span text);
void pl_hold_free(struct pl_hold *h); /* NULL is allowed */
void pl_hold_cleanup(struct pl_hold **h);

static inline bool pl_subject_is_keys(enum pl_api_hold_subject subject)
{
    return subject != PL_API_HOLD_EVERYTHING && subject != PL_API_HOLD_MEMBER &&
           subject != PL_API_HOLD_BUILD;
}
/* Sets *out to the build that the hold retires. False for any other subject. */
bool pl_hold_retires(struct pl_build_id *out, const struct pl_hold *h);
static inline size_t pl_hold_keys(const struct pl_hold *h) { return h->m.keys.n / PL_HOLD_TAG; }
/* The position of a handle among the hold's keys, or -1. */
static inline ptrdiff_t pl_hold_find(const struct pl_hold *h, const uint8_t tag[static PL_HOLD_TAG])
{
    return pl_ascending_find(h->m.keys, pl_span(tag, PL_HOLD_TAG));
}
/* The member whom the hold suspends by this credential, or NULL. Administrators and maintainers are
 * never suspended, so that nobody can lock the quorum out or stop repairs. */
const struct pl_roster_member *pl_hold_suspends(const struct pl_hold *h, const struct pl_roster *r,
                                                const uint8_t spki_sha256[static 32]);
/* The same for any of its credentials. */
const struct pl_roster_member *pl_hold_member(const struct pl_hold *h, const struct pl_roster *r);
/* The administrator who has signed it, or NULL if that key is no administrator's in this roster. */
const struct pl_roster_member *pl_hold_signer(const struct pl_hold *h, const struct pl_roster *r);

/* Whether holds apply to a key with this policy: the team must be its only owner. `r` may be NULL.
 */
bool pl_policy_can_be_held(const struct pl_policy *p, const struct pl_roster *r);

/* ---- Which holds are in force ---------------------------------------------------------------- */

/* `by_admin`: its signer is an administrator in `r`. */
bool pl_manifest_allows(const struct pl_roster *r, const uint8_t id[static PL_HOLD_ID],
                        uint64_t serial, bool by_admin);
/* PL_OK if it is in force under `r`, which may be NULL. HOLD_FORGED, HOLD_STALE, ROSTER_ANNEX. */
PL_CHECKED pl_err pl_hold_check(const struct pl_hold *h, const struct pl_roster *r);
static inline bool pl_hold_is_kept(const struct pl_hold *h, const struct pl_roster *r)
{
    return pl_ids_have(r->manifest.kept, h->id);
}
/* Whether the other side of an exchange lacks this hold, and would take it. */
bool pl_hold_is_wanted(const struct pl_hold *h, const struct pl_roster *r,
                       const struct pl_api_hold_exchange *by);

/* ---- list.c: what a vault signs about its holds ---------------------------------------------- */

enum { PL_HOLD_ITEM_BYTES = 28, PL_HOLD_ITEMS = 1536 };

/* Its members are those of the list's roster. */
struct pl_hold_item {
    uint8_t id[PL_HOLD_ID];
    uint64_t serial;
    enum pl_api_hold_subject subject;
    const struct pl_roster_member *signer; /* NULL: they are no longer an administrator */
    const struct pl_roster_member *member; /* NULL: it suspends no member */
    unsigned keys, lagging;                /* its handles; the vault's copies that still need it */
};
void pl_hold_item_write(struct pl_wr *out, const struct pl_hold *h, const struct pl_roster *r,
                        unsigned lagging);

struct pl_hold_list {
    struct pl_api_hold_list m;
    void *scratch;
};
bool pl_is_hold_list(struct pl_span document);
/* Reads a signed_hold_list. HOLD_FORM; HOLD_FORGED unless a vault of `r` has signed it; HOLD_STALE
 * unless that vault had `r`. Free *out in any case. */
PL_CHECKED pl_err pl_hold_list_read(struct pl_hold_list *out, struct pl_crypto *c,
                                    const struct pl_roster *r, struct pl_span text);
void pl_hold_list_free(struct pl_hold_list *list);
static inline size_t pl_hold_list_items(const struct pl_hold_list *list)
{
    return list->m.holds.n / PL_HOLD_ITEM_BYTES;
}
struct pl_hold_item pl_hold_list_item(const struct pl_hold_list *list, const struct pl_roster *r,
                                      size_t i);

/* These take the lists of `n` different vaults. */
const struct pl_hold_list *pl_hold_lists_find(const struct pl_hold_list *list, size_t n,
                                              const uint8_t vault_id[static 32]);
/* The administrators whose holds at least `vaults` of them omit, one bit each. */
uint32_t pl_hold_lists_omit(const struct pl_hold_list *list, size_t n, size_t vaults);
/* Whether one of them is sure to have every hold that has succeeded. */
bool pl_hold_lists_suffice(const struct pl_hold_list *list, size_t n, const struct pl_roster *r);
/* Whether every vault that stays under `next` has listed this hold on keys or on a build, and no
 * vault has a copy that still needs it. */
bool pl_hold_lists_show_obeyed(const struct pl_hold_list *list, size_t n,
                               const struct pl_roster *now, const struct pl_roster *next,
                               const uint8_t id[static PL_HOLD_ID]);

#endif
