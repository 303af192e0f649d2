/* A team's holds (policy/holds/hold.h) in the library. A folder keeps those that it has seen in
 * holds/, one on each line of a file, and gives them back to vaults that lack them. A backup has
 * such a directory too. */
#ifndef PL_CLIENT_HOLDS_HOLDS_H
#define PL_CLIENT_HOLDS_HOLDS_H

#include "client/vault_list/documents.h"
#include "policy/holds/hold.h"
#include "private/holds.h"

#define PL_HOLDS_DIRECTORY "/holds"
#define PL_HOLDS_ROUTE     "/v1/team/holds"

/* ---- set.c ----------------------------------------------------------------------------------- */

/* Holds that are in force. */
struct pl_hold_set {
    struct pl_roster *roster; /* with its annex; NULL: the team takes no holds */
    struct pl_hold **at;
    size_t n;
    /* The retirements in the folders that a roster has ended only to make room. A
     * restore may need them again. */
    struct pl_hold **lapsed;
    size_t lapses;
    /* After an exchange, for each vault of the roster: why it may lack a hold, or else NULL. */
    pl_err undelivered[PL_VAULTS_MAX];
    size_t answered; /* the vaults that have answered in that exchange */
};
void pl_hold_set_free(struct pl_hold_set *set);
const struct pl_hold *pl_hold_set_find(const struct pl_hold_set *set,
                                       const uint8_t id[static PL_HOLD_ID]);
/* The administrators of whom the set has more holds than a vault takes, one bit each. */
uint32_t pl_hold_set_flooding(const struct pl_hold_set *set);
/* Finds the roster's annex, and reads the folder's holds. It asks the vaults only for an annex that
 * the folder lacks. Free a zeroed *out in any case. */
PL_CHECKED pl_err pl_hold_set_open(struct pl_hold_set *out, struct pl_document_sources from,
                                   const struct pl_roster *of);
/* Adds the holds of another folder, or of a backup. */
PL_CHECKED pl_err pl_hold_set_read(struct pl_hold_set *set, struct pl_crypto *c,
                                   const char *folder);
/* Gives the vaults that answer what they lack, and adds what they have to the set and the folder.
 * The failure of a vault is no error. */
PL_CHECKED pl_err pl_hold_set_exchange(struct pl_hold_set *set, struct pl_document_sources from);
/* Fails unless this vault has shown in the last exchange that it has all holds of the set. The
 * error is the vault's own, or HOLD_FEW. */
PL_CHECKED pl_err pl_hold_set_is_delivered(const struct pl_hold_set *set,
                                           const uint8_t vault_id[static PL_ID_BYTES]);
/* The sources for a pl_hsm whose lock the caller holds. */
struct pl_document_sources pl_hsm_sources(struct pl_hsm *hsm);
/* A search for the annex of the newest roster. */
struct pl_annex_search {
    struct pl_hsm *hsm;
    /* Those of the last attempt. A deadline_ms that the caller sets stays. */
    struct pl_document_sources from;
    bool never_waits; /* only a newer roster leads to another attempt */
};
/* Obtains that annex, and waits for vaults that are restarting. *out is empty if the roster has
 * none. Free a zeroed *out in any case. */
PL_CHECKED pl_err pl_annex_await(struct pl_wr *out, struct pl_annex_search *s);
/* Opens and exchanges through a pl_hsm, which need not be a team's. */
PL_CHECKED pl_err pl_hsm_holds_within(struct pl_hold_set *out, struct pl_hsm *hsm,
                                      unsigned deadline_ms, bool waits);
/* The same with the default deadline, within which it waits for vaults that are restarting. */
PL_CHECKED pl_err pl_hsm_holds(struct pl_hold_set *out, struct pl_hsm *hsm);
/* The same without the set. A hold that reaches a vault only after its change was made and undone
 * there stops that copy, so this comes before a repair, as it does in an inventory. */
PL_CHECKED pl_err pl_hsm_spread_holds(struct pl_hsm *hsm);
/* Keeps all holds of the set, including the lapsed ones. */
void pl_hold_set_keep(const struct pl_hold_set *set, const char *folder);
/* The folder is only a cache, so one that cannot be written is no error. `folder` may be NULL. */
void pl_hold_keep(const char *folder, const struct pl_hold *hold);

/* ---- members.c ------------------------------------------------------------------------------- */

/* The earliest hold that suspends this member of the set's roster, or NULL. Every program that lets
 * a member act without asking a vault asks this. */
const struct pl_hold *pl_hold_set_suspension(const struct pl_hold_set *set, const char *member);
/* What its signer did, such as "suspended agent1". */
void pl_hold_name_subject(char out[static PL_HOLD_TEXT_SIZE], const struct pl_hold *hold,
                          const struct pl_roster *roster);
/* A clause such as "cy suspended agent1 at TIME". Returns `out`. */
const char *pl_hold_describe(char out[static PL_HOLD_TEXT_SIZE], const struct pl_hold *hold,
                             const struct pl_roster *roster);

/* ---- retirements.c --------------------------------------------------------------------------- */

/* The newest hold on this build, or NULL. */
const struct pl_hold *pl_hold_set_retirement(const struct pl_hold_set *set,
                                             const struct pl_build_id *build);
/* Finds the next hold, from position *at on, that stops this literal profile in a key or template
 * with the policy `p`. `born_under` names the template, and is empty if there is none. */
bool pl_hold_set_next_on_literal(struct pl_build_id *out, size_t *at, const struct pl_hold_set *set,
                                 const struct pl_policy *p, const char *born_under,
                                 const uint8_t profile[static 32]);
/* Whether there is any such hold. */
bool pl_hold_set_stops_literal(const struct pl_hold_set *set, const struct pl_policy *p,
                               const char *born_under, const uint8_t profile[static 32]);

/* ---- lapse.c --------------------------------------------------------------------------------- */

/* A team keeps at least this many retirements, and each for at least this long. That outlasts the
 * vouchers and proposals from before a retirement. */
enum { PL_RETIREMENTS_KEPT = 64, PL_RETIREMENT_KEPT_S = 30 * 24 * 3600 };
/* Whether a roster may end this hold on a build to make room, as far as the vaults' lists show: it
 * is old, there are too many, and no vault has a copy with that profile. A vault that is leaving
 * must have answered too, since it may still hand its copies over. */
bool pl_retirement_may_lapse(const struct pl_hold *hold, const struct pl_hold_list *list, size_t n,
                             const struct pl_roster *now);
/* For a hold that is not in force: whether it is a retirement that may have ended in that way. */
bool pl_retirement_has_lapsed(const struct pl_hold *hold, const struct pl_roster *now);

/* ---- issue.c --------------------------------------------------------------------------------- */

/* Signs a hold with this subject, and has enough vaults acknowledge it. A success sets *out, which
 * warns of a vault that has not. HOLD_FEW, HOLD_LIMIT. */
PL_CHECKED pl_err pl_hold_issue(struct pl_warning *out, struct pl_hsm *hsm, struct pl_api_hold m);
/* Its two steps, for a hold that a passkey signs. The first appends the statement for `m`, which
 * has its subject and signer. The second makes one attempt, under the lock. */
PL_CHECKED pl_err pl_hold_write(struct pl_wr *out, const struct pl_roster *roster,
                                struct pl_api_hold m);
PL_CHECKED pl_err pl_hold_send(struct pl_warning *out, struct pl_hsm *hsm,
                               const struct pl_hold *hold);
/* The subject of a hold on this build. It borrows the names. */
struct pl_api_hold pl_hold_retiring(const char *application, const char *name,
                                    const uint8_t sha256[static 32]);
/* Adds to *out what a restriction means for a vault that has not confirmed it. */
void pl_hold_warn_of_vault(struct pl_warning *out, const char *vault);

#endif
