/* How the console reaches the vaults. */
#ifndef PL_INTEGRATIONS_CONSOLE_VAULTS_H
#define PL_INTEGRATIONS_CONSOLE_VAULTS_H

#include "integrations/console/internal.h"

/* ---- handles.c: the pl_hsm ------------------------------------------------------------------- */

struct handle {
    struct pl_hsm *hsm;
    _Atomic unsigned users;
};

PL_CHECKED pl_err handles_start(struct console *c);
void handles_stop(struct console *c);
struct pl_hsm_config hsm_config(const struct console *c); /* with the console's patience */
/* Opens the pl_hsm again if the folder has changed. */
struct handle *handle_take(const struct console *c);
void handle_release(struct handle **handle);
/* Limits this thread's calls to the vaults whose ids are the object's names. NULL: all again. */
void vaults_only(const json_t *vaults);
/* Lets this thread's calls try the vaults whose endpoints are the object's names, but not wait for
 * them. NULL ends that. vault_is_overdue() is for a pl_hsm's give_up. */
void vaults_not_awaited(const json_t *vaults);
bool vault_is_overdue(const struct pl_place *vault, unsigned waited_ms);
/* The vaults that do not answer: the name of the error, by endpoint. */
json_t *vaults_down(const struct console *c);
/* Changes whenever that list does, or the folder's vaults or profiles. */
uint64_t vaults_stamp(const struct console *c);

/* ---- keys.c ---------------------------------------------------------------------------------- */

struct key {
    struct console *console;
    struct handle *handle;
    struct pl_admin *admin;
    pthread_mutex_t *lock; /* held until the key is closed; NULL: none */
    json_t *label;         /* with a lock: what people and commands call it */
};
/* Takes the lock, and opens a named or tracked key, never a path. Close it also on error.
 * NAME_UNKNOWN. */
PL_CHECKED pl_err key_open_with(struct key *out, struct console *c, const char *name,
                                pthread_mutex_t *lock);
PL_CHECKED pl_err key_open(struct key *out, struct console *c, const char *name); /* for reading */
void key_close(struct key *key);

/* ---- tracked.c ------------------------------------------------------------------------------- */

bool tracked_is_name(const struct console *c, const char *name);
/* Adds the label of each tracked disk and secret to the object, under its name in routes. */
PL_CHECKED pl_err tracked_list(json_t *labels, const struct console *c, struct pl_hsm *hsm);
/* The name of the one that a request is about, as a JSON string; NULL if none is known. */
json_t *tracked_name_of(const struct console *c, struct pl_hsm *hsm,
                        const struct pl_approval *request);
/* Finds the descriptor for such a name. A key with a lock is to be changed, so the team's records
 * must confirm that its shares are the present ones. NAME_UNKNOWN, RECORD_FEW. */
PL_CHECKED pl_err tracked_find(char out_path[static PL_HSM_PATH_SIZE], struct key *key,
                               const char *name);

/* overview.c: a JSON string such as "Vault 2 (host:8443)". */
json_t *vault_name(const struct console *c, const char *endpoint);

#endif
