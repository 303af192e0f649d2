/* The state that the parts of a roster's display share. Errors show in the writer.
 *
 * The parts write one of three texts: the full difference, the summary that scripts read, and the
 * plain summary for people. The plain summary abbreviates a change only after it has recognised
 * that change exactly. Each part also notes the aim of what it writes, and the first sentence lists
 * those aims. */
#ifndef PL_CLIENT_APPROVALS_ROSTER_PAGE_H
#define PL_CLIENT_APPROVALS_ROSTER_PAGE_H

#include "client/approvals/roster_display.h"
#include "client/approvals/roster_request.h"

enum pl_aim {
#define PL_AIM(name, one, several) PL_AIM_##name,
#include "client/approvals/aim.def"
#undef PL_AIM
    PL_AIMS
};

enum { PL_AIM_NAMES = 3 };

struct pl_aims {
    struct pl_aim_subjects {
        size_t n;                       /* how often it was noted, without repeated names */
        const char *name[PL_AIM_NAMES]; /* the first ones, which borrow from the rosters */
    } of[PL_AIMS];
};

struct page {
    struct pl_wr *w;
    struct pl_crypto *c;
    const struct pl_roster_request *request;
    const struct pl_roster *was, *is;
    bool brief;                     /* approved policies are summarised */
    struct pl_overseers *overseers; /* only in the summary of a whole roster; see tell_whole() */
    struct pl_aims *aims;           /* only in the plain summary, which is also brief */
};

static inline bool pl_is_plain(const struct page *p) { return p->aims != NULL; }

/* ---- roster_aims.c --------------------------------------------------------------------------- */

/* `name` is NULL if the aim's clause has none. Only the plain summary keeps the note. */
void pl_note_aim(const struct page *p, enum pl_aim aim, const char *name);
/* Notes the aim if the text has grown beyond this length. */
void pl_note_aim_since(const struct page *p, size_t length, enum pl_aim aim);
/* Takes a note back, since another aim says it better. It stays if the names are too many. */
void pl_drop_aim(const struct page *p, enum pl_aim aim, const char *name);
/* Whether the plain summary says that one policy of this name replaces another. */
bool pl_replaces_policy(const struct page *p, const char *name);
/* Appends " to add the member dan and to remove a vault." */
void pl_put_aims(struct pl_wr *w, const struct pl_aims *aims);

/* ---- roster_vaults.c ------------------------------------------------------------------------- */

/* Writes which vaults come, go, are lost and succeed others, and what they have restored. */
void pl_display_constellation(const struct page *p);
/* The parts of that for a comparison of two histories, and for a whole roster. */
void pl_display_vault_changes(const struct page *p);
void pl_display_vault_history(const struct page *p);
/* Fails with APPROVAL_FILE if the request lacks the configuration. */
PL_CHECKED pl_err pl_display_config_change(const struct page *p);
bool pl_roster_same_config(const struct pl_roster *a, const struct pl_roster *b);

/* ---- roster_losses.c ------------------------------------------------------------------------- */

/* Writes the request's report of losses. APPROVAL_FILE if the roster names another one. */
PL_CHECKED pl_err pl_display_report(const struct page *p);

/* ---- roster_holds.c -------------------------------------------------------------------------- */

/* Writes which holds the request ends. APPROVAL_FILE if it lacks the lists that show that. */
PL_CHECKED pl_err pl_display_holds(const struct page *p);

/* ---- roster_custodians.c --------------------------------------------------------------------- */

void pl_display_custodians(const struct page *p);

/* ---- roster_applications.c and roster_builds.c ----------------------------------------------- */

/* Writes every difference between the lists of the applications' builds. */
void pl_display_applications(const struct page *p);
/* Writes every difference between the vault profiles. Their order has no effect. */
void pl_display_builds(const struct page *p);

/* ---- roster_whole.c: the parts of a whole roster's summary ----------------------------------- */

/* If the profile has `new_tpms` TPMs, which the signer's command checks, it only counts them. */
void pl_display_build(const struct page *p, struct pl_span profile, size_t new_tpms);
void pl_display_config(const struct page *p, struct pl_span config);
/* Whether a configuration's list of witnesses has exactly the roster's vaults. */
bool pl_vaults_are_witnesses(const struct pl_roster *r, struct pl_span list);

/* ---- standard_policy.c ----------------------------------------------------------------------- */

/* In the plain summary, writes a policy as a standard one, followed by all that differs from that.
 * It writes nothing and returns false for a policy that resembles none. */
bool pl_display_standard_policy(const struct page *p, const char *name,
                                const struct pl_policy *policy);
/* Says what the clients of a policy could do to KV secrets, if it lets anybody export. */
void pl_display_kv_rights(const struct page *p, const struct pl_policy *policy);

#endif
