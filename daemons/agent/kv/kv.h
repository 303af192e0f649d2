/* Vault's KV secrets engine, versions 1 and 2, on the store of private/kv.h. */
#ifndef PL_DAEMONS_AGENT_KV_H
#define PL_DAEMONS_AGENT_KV_H

#include "daemons/agent/http/http.h"
#include "daemons/agent/keys/keys.h"

enum { KV_NOT_FOUND = 404, KV_VERSIONS_MAX = 1000 };

struct kv_exchange {
    struct agent_client *client; /* NULL in `pleiad kv` */
    const struct transit_http *http;
    const struct agent_mount *mount;
    struct pl_kv *store;
    char path[PL_KV_PATH_MAX + 1]; /* with the mount's */
    json_t *body;                  /* its numbers are reals; NULL: there is none */
    bool restores;                 /* the secret comes from a backup, so its path is not new */

    unsigned status;   /* 0: 200 */
    struct pl_wr data; /* the JSON text of the response's member; empty: it has none */
    uint32_t lease_s;
    const char *warning;
    char ignored[TRANSIT_IGNORED_SIZE];
};

/* ---- kv.c ------------------------------------------------------------------------------------ */

struct transit_response kv_respond(struct agent_client *c, const struct transit_http *http,
                                   const struct agent_mount *mount);
/* Sets x->path from what follows the mount's. That of a folder ends in a slash. */
PL_CHECKED pl_err kv_set_path(struct kv_exchange *x, const char *rest, bool is_folder);
/* Appends a value to x->data, and releases it. NO_MEMORY if it is NULL. */
PL_CHECKED pl_err kv_put(struct kv_exchange *x, json_t *value);

/* ---- json.c: values, whose numbers keep their digits ----------------------------------------- */

/* Whether a stored value is a JSON object, as all are that the agent has written. */
bool kv_value_is_valid(struct pl_span value);

/* These three take valid JSON, and append compact JSON. */

/* The value in a request's body: all of it, or its member `data`. */
PL_CHECKED pl_err kv_value_of(struct pl_wr *out, struct pl_span body, bool in_data);
PL_CHECKED pl_err kv_value_patch(struct pl_wr *out, struct pl_span value, struct pl_span patch);
/* Has null for everything but the objects with members in the first `depth` levels. */
PL_CHECKED pl_err kv_value_names(struct pl_wr *out, struct pl_span value, uint32_t depth);
/* One field of a body's `data`. With `as_text`, a string is not quoted. NAME_UNKNOWN. */
PL_CHECKED pl_err kv_value_field(struct pl_wr *out, struct pl_span body, const char *name,
                                 bool as_text);
/* Applies a merge patch (RFC 7386) to an object. */
PL_CHECKED pl_err kv_merge(json_t *target, json_t *patch);

/* ---- secret.c: what is known of a secret apart from its values ------------------------------- */

/* Those of a mount or of a secret. */
struct kv_settings {
    uint32_t max_versions, delete_after_s;
    bool cas_required;
};

static inline bool kv_settings_equal(const struct kv_settings *a, const struct kv_settings *b)
{
    return a->max_versions == b->max_versions && a->delete_after_s == b->delete_after_s &&
           a->cas_required == b->cas_required;
}

struct kv_version {
    uint32_t number;
    int64_t created_us, deleted_us; /* 0: it is not to be deleted */
    bool destroyed;
};

struct kv_secret {
    bool exists;
    bool unversioned; /* a mount of version 1 wrote it last */
    int64_t created_us, updated_us;
    uint32_t current, oldest;
    struct kv_settings settings;
    json_t *custom;             /* NULL or an object of strings */
    struct kv_version *version; /* ascending, with room for one more */
    size_t versions;
    json_t *copy; /* the mark of restore.c, borrowed; it is stored, but not read back */
};
void kv_secret_free(struct kv_secret *s);

/* Reads an entry's metadata. Free a zeroed *out in any case. */
PL_CHECKED pl_err kv_secret_parse(struct kv_secret *out, const struct pl_kv_entry *entry);
/* Free both results in any case. */
PL_CHECKED pl_err kv_secret_read(struct kv_secret *out, struct pl_kv_entry **out_entry,
                                 const struct kv_exchange *x, const char *path);
/* The same for x->path, before this version's value is read, or with 0 the current one. */
PL_CHECKED pl_err kv_secret_read_for(struct kv_secret *out, struct pl_kv_entry **out_entry,
                                     const struct kv_exchange *x, uint32_t version);
/* The mount's settings, within an edit that adds a value. */
PL_CHECKED pl_err kv_settings_beside(struct kv_settings *out, const struct pl_kv_entry *entry);
/* A writer of another policy must not be able to destroy or hide a secret's versions through the
 * mount's settings. This refuses the request unless the secret's own settings already imply them.
 */
PL_CHECKED pl_err kv_check_foreign_limits(const struct kv_settings *mount,
                                          const struct kv_secret *s);
PL_CHECKED pl_err kv_mount_settings(struct kv_settings *out, const struct kv_exchange *x);
/* The same, with the entry that stores the settings. Free that entry in any case. */
PL_CHECKED pl_err kv_mount_read(struct kv_settings *out, struct pl_kv_entry **out_entry,
                                const struct kv_exchange *x);
/* As pl_kv_edit. The secret is stored afterwards, or removed unless it exists. */
typedef pl_err kv_edit(void *arg, struct kv_secret *s, struct pl_kv_entry *entry);
PL_CHECKED pl_err kv_secret_change(const struct kv_exchange *x, struct pl_span value, kv_edit *edit,
                                   void *arg);
/* Makes it exist. */
void kv_secret_create(struct kv_secret *s);
struct kv_version *kv_version_find(const struct kv_secret *s, uint32_t number);
bool kv_version_is_readable(const struct kv_version *v);
/* When a version that is written or undeleted now will be deleted, or 0. */
int64_t kv_deletion_us(const struct kv_secret *s, const struct kv_settings *mount, int64_t now_us);
int64_t kv_now_us(void);
json_t *kv_time(int64_t us);
/* Its times and whether it is destroyed, as responses have them. */
json_t *kv_version_json(const struct kv_version *v);
json_t *kv_custom_json(const struct kv_secret *s);

/* ---- data.c ---------------------------------------------------------------------------------- */

PL_CHECKED pl_err kv_read_v1(struct kv_exchange *x);
PL_CHECKED pl_err kv_write_v1(struct kv_exchange *x);
PL_CHECKED pl_err kv_read(struct kv_exchange *x);
PL_CHECKED pl_err kv_read_subkeys(struct kv_exchange *x);
PL_CHECKED pl_err kv_write(struct kv_exchange *x);
PL_CHECKED pl_err kv_patch(struct kv_exchange *x);
/* Refuses to let a mount of version 1 drop the history that one of version 2 has kept. */
PL_CHECKED pl_err kv_check_mount(const struct kv_exchange *x, const struct kv_secret *s);

/* ---- metadata.c ------------------------------------------------------------------------------ */

PL_CHECKED pl_err kv_list(struct kv_exchange *x);
PL_CHECKED pl_err kv_remove(struct kv_exchange *x);
PL_CHECKED pl_err kv_delete_latest(struct kv_exchange *x);
PL_CHECKED pl_err kv_delete(struct kv_exchange *x);
PL_CHECKED pl_err kv_undelete(struct kv_exchange *x);
PL_CHECKED pl_err kv_destroy(struct kv_exchange *x);
PL_CHECKED pl_err kv_read_metadata(struct kv_exchange *x);
PL_CHECKED pl_err kv_write_metadata(struct kv_exchange *x);
PL_CHECKED pl_err kv_patch_metadata(struct kv_exchange *x);
PL_CHECKED pl_err kv_read_config(struct kv_exchange *x);
PL_CHECKED pl_err kv_write_config(struct kv_exchange *x);

/* ---- restore.c ------------------------------------------------------------------------------- */

/* These two read the `data` of Vault's responses into a zeroed *out. Free a secret in any case. */
PL_CHECKED pl_err kv_settings_read(struct kv_settings *out, const json_t *object);
PL_CHECKED pl_err kv_history_read(struct kv_secret *out, const json_t *metadata);
/* Whether both are the same secret, by their times of creation. */
bool kv_history_continues(const struct kv_secret *later, const struct kv_secret *earlier);
/* In the refusal of a repeated request, which `pleiad move` recognises. */
#define KV_HAS_VALUE "has its value already"
PL_CHECKED pl_err kv_restore(struct kv_exchange *x);
PL_CHECKED pl_err kv_read_restore(struct kv_exchange *x);

/* ---- tidy.c: pl_kv_tidy() in the background -------------------------------------------------- */

PL_CHECKED pl_err kv_tidy_start(const struct agent_config *config);
void kv_tidy_now(void);
/* Hears of each change. Many removals, or a full store, bring the next run forward. */
void kv_tidy_note(pl_err e, bool removed);
void kv_tidy_stop(void);

#endif
