/* A team's secrets, by path. The conventions of pleiad/sdk.h apply, and all functions
 * that take a pl_kv block.
 *
 * A path has one entry in the team's records: metadata, which every member can read, and numbered
 * values, which no vault can. The caller defines the metadata and numbers the values. Reading an
 * entry needs a majority of the vaults, and so gives the newest one. In an old mount, only the
 * member who first wrote a path, or an administrator, can change it; see private/mounts.h. */
#ifndef PL_PRIVATE_KV_H
#define PL_PRIVATE_KV_H

#include "private/key.h"

enum {
    PL_KV_PATH_MAX = 1024,          /* bytes */
    PL_KV_VALUE_MAX = 1024 * 1024,  /* bytes */
    PL_KV_METADATA_MAX = 96 * 1024, /* bytes */
};

struct pl_kv;
struct pl_kv_entry; /* a path as it was read; for one thread */

struct pl_kv_config {
    /* The policy of new values. The team must have approved it, since it lets the caller destroy
     * them; see `pleiad policy new kv`. Empty: no value can be added. */
    struct pl_bytes policy;
};

/* Contacts no vault. `hsm` must outlive the handle, and `config` may be NULL. TEAM_FOLDER unless
 * the constellation is a team's. */
[[nodiscard]] pl_err pl_kv_open(struct pl_kv **out, struct pl_hsm *hsm,
                                const struct pl_kv_config *config);
void pl_kv_close(struct pl_kv *kv); /* NULL is allowed */

/* ---- Reading --------------------------------------------------------------------------------- */

/* An unused path has an entry without metadata. CALL_ARGUMENT, DENIED, RECORD_*. */
[[nodiscard]] pl_err pl_kv_read(struct pl_kv_entry **out, struct pl_kv *kv, const char *path);
void pl_kv_entry_free(struct pl_kv_entry *entry); /* NULL is allowed */
/* Valid until the entry is changed or freed. */
struct pl_bytes pl_kv_metadata(const struct pl_kv_entry *entry);
/* Recovers one value, which each vault decides and logs. NAME_UNKNOWN if the entry has no such
 * version, or if that has been dropped since; read the path again then. Other errors are those of
 * pl_recover(), or the vaults' refusal. */
[[nodiscard]] pl_err pl_kv_value(struct pl_hsm_result **out, const struct pl_kv_entry *entry,
                                 uint32_t version);
/* One item, in ascending order, for each way in which a path with metadata goes on after `prefix`,
 * up to and including the next slash. The first call fetches all of the team's records, and later
 * ones only those that have changed. For members only. An agent gets no path of an agent that
 * shares no keys with it. */
[[nodiscard]] pl_err pl_kv_list(struct pl_hsm_result **out, struct pl_kv *kv, const char *prefix);

/* ---- Changing -------------------------------------------------------------------------------- */

/* For pl_kv_change_beside() of private/mounts.h.
 * Changes the newest entry with the three functions below, and must not use the pl_kv otherwise. It
 * may be called several times, and only its last call counts. An error refuses the change. */
typedef pl_err pl_kv_edit(void *arg, struct pl_kv_entry *entry);
/* With neither metadata nor values, the path is unused again. RECORD_SIZE. */
[[nodiscard]] pl_err pl_kv_set_metadata(struct pl_kv_entry *entry, struct pl_bytes metadata);
/* Adds the value of the change under a number above 0 that is not in use. CALL_ARGUMENT. */
[[nodiscard]] pl_err pl_kv_add(struct pl_kv_entry *entry, uint32_t version);
/* Drops the values with the numbers from `first` to `last`. */
void pl_kv_drop(struct pl_kv_entry *entry, uint32_t first, uint32_t last);

#endif
