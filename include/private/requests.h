/* Requests that wait in a team's records until colleagues have approved them. The conventions of
 * private/admin.h apply, and docs/review/protocols/requests.md describes the protocol.
 *
 * A waiting request is a list of items, each of which is a pl_approval: any number about keys, and
 * then at most one for the roster. Its requester signs the list. Whoever can write records can
 * erase a request or bring back an old one, but cannot alter it.
 *
 *     the requester   pl_waiting_add(), pl_waiting_seal(), pl_waiting_post()
 *     a colleague     pl_waiting_list(), pl_waiting_load(), pl_waiting_examine(), then signs each
 *                     item, and calls pl_waiting_store(), or pl_waiting_apply() and _remove()
 *
 * One thread at a time may use a pl_waiting. A function that refuses a request gives the cause in
 * pl_hsm_detail(), as a clause that needs no other text. */
#ifndef PL_PRIVATE_REQUESTS_H
#define PL_PRIVATE_REQUESTS_H

#include "private/inventory.h"
#include "private/team.h"

enum {
    PL_WAITING_SLOTS = 32,
    PL_WAITING_ITEMS = 10000,
    PL_WAITING_PARTS = 8,
    PL_WAITING_FILE_BYTES = 256 << 20,
};

struct pl_jw;
struct pl_span;
struct pl_waiting;
struct pl_wr;

/* What the requester has signed about the list. */
struct pl_waiting_info {
    /* Success, or why the request is refused: APPROVAL_FILE if it is forged or damaged,
     * ROSTER_STALE if another roster has overtaken it, STATEMENT_EXPIRED. ROSTER_FORK and
     * STATEMENT_EARLY may pass. The members from `id` on are zero for a forgery. */
    pl_err error;
    char cause[256];
    uint8_t id[32]; /* the challenge of the only item, or a digest of all challenges */
    char code[15];
    char requester[32]; /* a member's name */
    char op[32];        /* of the first item */
    size_t keys;
    uint64_t serial;        /* of the roster that it replaces; 0: it has no item for the roster */
    int64_t date_s;         /* Unix time */
    int64_t lapses_s;       /* from then on, nobody can approve or renew it */
    bool in_force;          /* its roster is the present one, so the change is only unfinished */
    bool has_lost_roster;   /* that only ended holds, and was overtaken; `serial` is then 0 */
    int64_t last_written_s; /* as the last writer claims */
    bool is_use;            /* its only item is the use of a key; see pl_waiting_add_use() */
    bool vouched;           /* in a pl_waiting_list: that writer was an administrator */
    /* A joint request makes the changes of these requests of the same member, in one roster. */
    uint8_t part[PL_WAITING_PARTS][32];
    size_t parts;
};
bool pl_waiting_joins(const struct pl_waiting_info *joint, const struct pl_waiting_info *part);

/* The first 60 bits of a digest, as twelve digits of Crockford's base 32 in groups of four. */
void pl_request_code(char out[static 15], const uint8_t digest[static 32]);

/* ---- In an inventory ------------------------------------------------------------------------- */

/* Request i of those that are not refused; NULL after the last. */
const struct pl_waiting_info *pl_inventory_request(const struct pl_health *h, size_t i);
/* Writes the members of its JSON object, which pleiad-approve(1) lists. */
void pl_waiting_put(struct pl_jw *j, const struct pl_waiting_info *info);

/* ---- Making one ------------------------------------------------------------------------------ */

/* Appends a copy of an item to *w, which is created if it is NULL. `planned` is the handle that has
 * planned the change, or NULL. `reserved`: it needs the quorum, whatever the key's policy says.
 * LIST_LONG. */
pl_err pl_waiting_add(struct pl_waiting **w, const struct pl_approval *item,
                      const struct pl_admin *planned, bool reserved);
/* Makes the request for one use of a key, with new dates that suit the `fresh_for` of the key's
 * policy. Any creator can replace its records, so a job can remove it after an administrator has
 * signed, and a console can store a signature. Close *out in any case. */
pl_err pl_waiting_add_use(struct pl_waiting **out, struct pl_hsm *hsm,
                          const struct pl_approval *item);
/* Before sealing: names `part` among the requests whose changes the roster of `joint` makes. */
void pl_waiting_join(struct pl_waiting *joint, const struct pl_waiting *part);
/* An unsigned request for the next roster, with the changes of these requests for this or earlier
 * ones. *out is NULL if that changes nothing. The team must have no draft. TEAM_CHANGE if two
 * changes conflict, or one cannot be repeated completely. CHANGE_OVERTAKEN if the result would
 * bypass a suspension that is later than its change. Close *out in any case. */
pl_err pl_team_redraft(struct pl_approval **out, struct pl_team *team,
                       struct pl_approval *const *request, size_t n);
struct pl_gift_spec {
    const char *application, *name;
    const struct pl_secret *secret;
    struct pl_app *app; /* of the same member; it splits, while the pl_hsm writes the record */
    unsigned k, n, min_vaults, vendors, deadline_ms; /* as in struct pl_split_order */
};
/* Whether the caller can ask to give this secret, of which it reads only the names. It needs an
 * administrator, an application with a listed build, and a name that none of that application's own
 * keys has. TEAM_FOLDER, TEAM_ROLE, NAME_FORM, NAME_UNKNOWN, NAME_TAKEN. */
pl_err pl_waiting_check_gift(struct pl_hsm *hsm, const struct pl_gift_spec *spec);
/* After that check: splits the secret so that only the caller can read it, and makes the request
 * that gives it to the application and deletes its earlier values. It withdraws earlier requests
 * for that name. Close *out in any case. The errors are those of pl_split(). */
pl_err pl_waiting_give(struct pl_waiting **out, struct pl_hsm *hsm, const struct pl_team *team,
                       const struct pl_gift_spec *spec);
/* Signs the list with a member's key, and also each item that a colleague can complete. */
pl_err pl_waiting_seal(struct pl_waiting *w, struct pl_hsm *hsm, const struct pl_signing_key *key);
/* A request for the same changes of keys and the same prior policies, with new dates and with the
 * member of `key` as its requester. So that no freeze is older than those dates and yet unnoticed,
 * examine the old request after this call and before sealing the new one. Close *out in any case.
 */
pl_err pl_waiting_renew(struct pl_waiting **out, const struct pl_waiting *old, struct pl_hsm *hsm,
                        const struct pl_signing_key *key);
/* Before sealing: replaces the item for the roster, or with NULL removes it. */
pl_err pl_waiting_set_roster(struct pl_waiting *w, const struct pl_approval *roster);
void pl_waiting_close(struct pl_waiting *w); /* NULL is allowed */
static inline void pl_waiting_cleanup(struct pl_waiting **w) { pl_waiting_close(*w); }

/* ---- Reading one ----------------------------------------------------------------------------- */

const struct pl_waiting_info *pl_waiting_about(const struct pl_waiting *w);
/* The items of a request that was made, loaded or opened; the array has *out_n of them. */
struct pl_approval *const *pl_waiting_items(const struct pl_waiting *w, size_t *out_n);
struct pl_approval *pl_waiting_roster(const struct pl_waiting *w); /* that item, or NULL */
/* Whether that roster lists the builds to which the keys are to refer. It must then be in force
 * before any key changes, and the request counts as overtaken from then on. */
bool pl_waiting_roster_is_first(const struct pl_waiting *w);
/* Whether it changes the team, and another change has come into force instead. */
bool pl_waiting_is_overtaken(const struct pl_waiting *w, const struct pl_team *team);
/* Whether the request stays valid although its roster is overtaken, which it then drops. */
bool pl_waiting_outlasts_roster(struct pl_waiting *w, const struct pl_team *team);
/* Tells each item who the team's members are; see pl_team_check(). */
pl_err pl_waiting_check(struct pl_waiting *w, const struct pl_team *team);
/* After that check: the most signatures that any item still needs. */
size_t pl_waiting_missing(const struct pl_waiting *w);
size_t pl_waiting_missing_at(const struct pl_waiting *w, size_t i); /* those that item i needs */
/* Whether a member has signed or requested every item. */
bool pl_waiting_has_signed(const struct pl_waiting *w, const char *member);
/* Whether the last signer can complete it. Otherwise only its requester can use the approvals. */
bool pl_waiting_is_portable(const struct pl_waiting *w);
/* The earliest time at which the statement about a key expires; INT64_MAX without any. */
int64_t pl_waiting_valid_until(const struct pl_waiting *w);
/* Whether both ask for the same changes, of the same prior state, apart from their dates. */
bool pl_waiting_is_same(const struct pl_waiting *a, const struct pl_waiting *b);

/* ---- As a file ------------------------------------------------------------------------------- */

/* The text of a file with the request and all signatures. */
pl_err pl_waiting_write(struct pl_wr *out, const struct pl_waiting *w);
/* Reads such a file, or a request for a roster, and checks it. The errors are those of `error` in
 * struct pl_waiting_info, and APPROVAL_OP for any other approval file. */
pl_err pl_waiting_open(struct pl_waiting **out, const struct pl_team *team, struct pl_span text);

/* ---- In the records -------------------------------------------------------------------------- */

struct pl_waiting_list {
    struct pl_waiting *at[PL_WAITING_SLOTS]; /* the joint ones, and then the oldest first */
    size_t n;
};
void pl_waiting_list_free(struct pl_waiting_list *list);
/* Reads what each request says about itself, including those that are refused. Of each member's
 * joint requests, it lists only the largest whose parts all still wait. RECORD_*. */
pl_err pl_waiting_list(struct pl_waiting_list *out, struct pl_hsm *hsm);
pl_err pl_waiting_list_all(struct pl_waiting_list *out, struct pl_hsm *hsm); /* with all of them */
/* Reads and checks the items of a listed request. A refusal is also kept in its `error`. */
pl_err pl_waiting_load(struct pl_waiting *w, struct pl_hsm *hsm, const struct pl_team *team);
/* Reads the items of an overtaken request, so that its change can be requested again. */
pl_err pl_waiting_load_overtaken(struct pl_waiting *w, struct pl_hsm *hsm,
                                 const struct pl_team *team);
/* Loads the request for the same change that the requester of the sealed `w` has left earlier. *out
 * is NULL if there is none. */
pl_err pl_waiting_find_same(struct pl_waiting **out, const struct pl_waiting *w, struct pl_hsm *hsm,
                            const struct pl_team *team);
/* Writes a sealed request. RECORDS_FULL if no slot is free, RECORD_SIZE, RECORD_DENIED. */
pl_err pl_waiting_post(struct pl_waiting *w, struct pl_hsm *hsm);
/* Adds the signatures that others have stored. *out_gone: it is no longer in the records. */
pl_err pl_waiting_refresh(bool *out_gone, struct pl_waiting *w, struct pl_hsm *hsm);
/* The same, and then stores all signatures, unless it is gone. */
pl_err pl_waiting_store(bool *out_gone, struct pl_waiting *w, struct pl_hsm *hsm);
/* Succeeds also if the request is gone already, or has never been in the records. It also removes
 * the parts of a joint request, and the joint requests that then lack a part. */
pl_err pl_waiting_remove(struct pl_waiting *w, struct pl_hsm *hsm);
pl_err pl_waiting_remove_alone(struct pl_waiting *w, struct pl_hsm *hsm); /* without those */

/* ---- Its keys -------------------------------------------------------------------------------- */

/* Whether item i was requested for a key's present copies, and so is not meant for former ones. */
bool pl_waiting_is_about_present(const struct pl_waiting *w, size_t i);
/* Whether the descriptor has a copy that the item is about. */
bool pl_waiting_names_copy(const struct pl_approval *item, struct pl_span descriptor);
/* Asks the vaults about the key of item i. *out_done: all that the item names have its change.
 * CHANGE_OVERTAKEN if the key's policy has changed, or the key was frozen or deleted, since the
 * request was made. APPROVAL_OP if the vaults do not show the caller that key. RECOVER_FEW.
 * It records an unfreeze that is done, because a console may have made it without being able to
 * write the key's record. */
pl_err pl_waiting_examine(bool *out_done, const struct pl_waiting *w, size_t i,
                          struct pl_admin *key);
/* The same for a caller that will neither sign nor apply it. It does not look for a freeze. */
pl_err pl_waiting_progress(bool *out_done, const struct pl_waiting *w, size_t i,
                           struct pl_admin *key);
/* Presents item i of a portable request to the vaults. The caller's own connection counts as an
 * approval, so call this only for a person who has agreed. The errors are those of
 * pl_admin_change() and pl_admin_apply(). */
pl_err pl_waiting_apply(const struct pl_waiting *w, size_t i, struct pl_admin *key);

#endif
