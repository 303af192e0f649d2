/* The connections to vaults that no call is using. The apps of one pl_hsm share a pool, and so do
 * all apps of a command, so that each vault is connected to once. Any thread may call these
 * functions, for an app that no other thread is using. */
#ifndef PL_CLIENT_HSM_POOL_H
#define PL_CLIENT_HSM_POOL_H

#include "client/internal.h"

/* Gives an app without connections the pool of `other`. With NULL it gets that of the process if
 * there is one (private/connections.h), and otherwise a new one. NO_MEMORY. */
PL_CHECKED pl_err pl_pool_join(struct pl_app *app, const struct pl_app *other);
/* The last app to leave closes the connections. */
void pl_pool_leave(struct pl_app *app);

/* Takes over vc->link, however far it has come, and sets that to NULL. The responses that are still
 * to come will be dropped. It does nothing if the link cannot serve another call. It must not be
 * called from an event of the app's loop. */
void pl_pool_put(struct pl_vc *vc);
/* Gives `vc` a connection to its place which has the identity that its fan would present, was
 * verified under its app's trust, and satisfies its anchor. Sets vc->state to CONNECTING, BIND or
 * BINDING. Returns false if there is none. */
bool pl_pool_take(struct pl_vc *vc, const struct pl_link_events *events);
/* If a connection that was just made to its endpoint is still open, and `vc` would refuse that
 * vault, returns the error that a new connection would end with. */
PL_CHECKED pl_err pl_pool_known_refusal(struct pl_vc *vc);
/* Whether the pool or one of its holders has an idle connection to this endpoint. */
bool pl_pool_reaches(struct pl_app *app, const char *endpoint);
/* Closes the connections to an endpoint, because another one to it has broken or expired. */
void pl_pool_drop(struct pl_app *app, const char *endpoint);

/* Something that keeps connections while it is idle, such as an I/O thread. */
struct pl_holder {
    struct pl_holder *next;
    /* Puts them into the pool if it is idle. It returns soon, and runs in the thread that asks. */
    void (*release)(struct pl_holder *holder);
};
/* Has the holder asked whenever the app's pool lacks a connection, until it is removed. */
void pl_pool_add_holder(struct pl_app *app, struct pl_holder *holder);
void pl_pool_remove_holder(struct pl_app *app, struct pl_holder *holder);

/* An attested caller that has no key of its own derives one for each vault, and all apps of a pool
 * derive the same. They derive it from the address at which they first reached the vault, because
 * its id may have been unknown then. vault_id may be NULL. */
PL_CHECKED pl_err pl_pool_attested_salt(uint8_t out[static 32], struct pl_app *app,
                                        const char *endpoint, const uint8_t *vault_id);
PL_CHECKED pl_err pl_pool_attested_key(struct pl_priv *out, struct pl_app *app,
                                       const uint8_t salt[static 32]);

/* ---- terms.c --------------------------------------------------------------------------------- */

/* Chooses the key with which the fan connects to the vault, and sets vc->terms.caller. */
PL_CHECKED pl_err pl_link_terms_set_caller(struct pl_vc *vc);
/* Sets terms->trust to what the app now verifies evidence of this TEE with. */
PL_CHECKED pl_err pl_link_terms_set_trust(struct pl_link_terms *terms, struct pl_app *app,
                                          enum pl_tee tee);
bool pl_link_terms_have_trust(const struct pl_link_terms *terms, struct pl_app *app,
                              enum pl_tee tee);

#endif
