/* The requests that wait in a team's records; see private/requests.h. */
#ifndef PL_INTEGRATIONS_CONSOLE_WAITING_H
#define PL_INTEGRATIONS_CONSOLE_WAITING_H

#include "integrations/console/roster.h"
#include "integrations/console/vaults.h"
#include "private/requests.h"

/* ---- waiting.c: the cards and their routes --------------------------------------------------- */

/* Does nothing in a sole owner's folder. Stop it also after an error. */
PL_CHECKED pl_err waiting_start(struct console *c);
void waiting_stop(struct console *c);
/* Reads the records again if that is due, and completes what has got its last signature. */
void waiting_follow(struct console *c);
/* `cards` without their items, and perhaps an `error`; NULL without a team. */
json_t *waiting_list(struct console *c);
handler waiting_show, waiting_details, waiting_approve, waiting_decline;
/* The records have changed, so the next route reads them before it answers. */
void waiting_outdate(const struct console *c);
/* The following three may ask the vaults, and the caller must hold no lock of a key. */
bool waiting_is_open(struct console *c, const char *id);
/* Removes a request that the console has made, if it is still there. */
PL_CHECKED pl_err waiting_withdraw(struct console *c, const char *id);
/* A request with one item, in the form of a record of inbox.c; otherwise NULL. */
json_t *waiting_as_record(struct console *c, const char *id);

/* asking.c: leaves a request of the console's own. `planned` is as for pl_waiting_add(), and
 * `change` and the reply are as for inbox_add(). */
struct reply ask_for_approval(struct console *c, struct pl_approval *request,
                              const struct pl_admin *planned, json_t *change);

/* ---- review.c: checking, signing and completing one request ---------------------------------- */

enum { REVIEW_KEYS_MAX = 50 }; /* each takes a tap */

struct review {
    struct console *console;
    struct reading reading;
    struct handle *handle;
    struct pl_waiting_list all;
    struct pl_waiting *w; /* the one of `all` that is under review */
    char id[ID_SIZE];     /* of that one */
};

/* Reads the newest roster, and lists the requests. End a zeroed *v in any case. */
PL_CHECKED pl_err review_begin(struct review *v, struct console *c);
void review_end(struct review *v);
/* Turns to a listed request, loads it, and adds the signatures that the console has kept. */
PL_CHECKED pl_err review_load(struct review *v, struct pl_waiting *w);
/* Makes a signer's checks of the loaded request. *out_done: its change has been made. APPROVAL_OP
 * if it needs a check that only `pleiad approve` makes. */
PL_CHECKED pl_err review_check(bool *out_done, const struct review *v);
/* Checks item i, adds a passkey's signature to it, and keeps that. */
PL_CHECKED pl_err review_sign(const struct review *v, size_t i,
                              const struct pl_passkey_assertion *assertion);
/* Whether the console has kept a signature, and the request lacks none. */
bool review_is_ready(const struct review *v);
/* Makes the change of a request that is ready. *out_finished: it leaves no work for a maintainer.
 */
PL_CHECKED pl_err review_complete(bool *out_finished, const struct review *v);
/* Takes a listed request out of the records. RECORD_DENIED if the console may not. */
PL_CHECKED pl_err review_remove(const struct review *v, struct pl_waiting *w);
void review_forget(const struct console *c, const char *id); /* its kept signatures */

#endif
