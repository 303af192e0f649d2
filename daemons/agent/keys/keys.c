/* The folder's keys, opened on first use and reopened when their descriptors change. */
#include "daemons/agent/keys/keys.h"
#include "platform/stamp.h"
#include "private/cleanup.h"
#include "private/creation.h"
#include "private/new_key.h"
#include "private/pinned.h"

#include <errno.h>
#include <pthread.h>
#include <search.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <unistd.h>

enum {
    RECHECK_MS = 1000,      /* between two looks at a descriptor's file */
    DESCRIPTION_MS = 5000,  /* how long a listing relies on a description */
    LIST_DEADLINE_MS = 2000 /* how long it waits for new ones */
};

struct cached_key {
    char name[PL_HSM_NAME_MAX + 1]; /* first: the tree compares it */
    struct agent_key *key;          /* NULL for a type that the agent does not serve */
    uint64_t file;                  /* the stamp of its descriptor */
    json_t *identity;
    int64_t recheck_ms;
    bool closed;             /* by a reload */
    uint32_t newest_version; /* that its handle had seen by then */
    uint64_t denied_at;      /* its stamp when the vaults refused to open it, or 0 */
    TAILQ_ENTRY(cached_key) by_use;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the tree and its entries */
static void *tree;
static TAILQ_HEAD(, cached_key) by_use = TAILQ_HEAD_INITIALIZER(by_use); /* the oldest first */
static size_t cached_keys;

static int by_name(const void *a, const void *b) { return strcmp(a, b); }

void agent_key_put(struct agent_key **key)
{
    if (*key && --(*key)->references == 0) {
        pl_hsm_key_close((*key)->handle);
        agent_session_put(&(*key)->session);
        free(*key);
    }
    *key = NULL;
}

static void free_entry(void *entry)
{
    agent_key_put(&((struct cached_key *)entry)->key);
    json_decref(((struct cached_key *)entry)->identity);
    free(entry);
}

static void close_entry(const void *node, VISIT visit, int depth)
{
    struct cached_key *entry = *(struct cached_key *const *)node;
    (void)visit, (void)depth;
    if (entry->key)
        entry->newest_version = pl_hsm_key_newest_version(entry->key->handle);
    entry->closed = true;
    agent_key_put(&entry->key);
}

void agent_keys_forget(bool all)
{
    pthread_mutex_lock(&lock);
    twalk(tree, close_entry);
    if (all) {
        tdestroy(tree, free_entry);
        tree = NULL;
        TAILQ_INIT(&by_use);
        cached_keys = 0;
    }
    pthread_mutex_unlock(&lock);
}

/* ---- Opening --------------------------------------------------------------------------------- */

/* Finds an entry that was checked recently or, given `file`, one that was made from that file. */
static bool recall(struct agent_key **out, const char *name, const uint64_t *file)
{
    const int64_t now_ms = pl_clock_mono_ms();
    pthread_mutex_lock(&lock);
    struct cached_key **node = tfind(name, &tree, by_name);
    struct cached_key *entry = node ? *node : NULL;
    if (entry && file)
        entry->recheck_ms = *file == entry->file ? now_ms + RECHECK_MS : 0;
    const bool found = entry && !entry->closed && !entry->denied_at && now_ms < entry->recheck_ms &&
                       (!entry->key || agent_session_is_current(entry->key->session));
    *out = found ? entry->key : NULL;
    if (*out)
        (*out)->references++;
    if (found) {
        TAILQ_REMOVE(&by_use, entry, by_use);
        TAILQ_INSERT_TAIL(&by_use, entry, by_use);
    }
    pthread_mutex_unlock(&lock);
    return found;
}

void agent_key_expire(const char *name)
{
    pthread_mutex_lock(&lock);
    struct cached_key **node = tfind(name, &tree, by_name);
    if (node)
        (*node)->recheck_ms = 0;
    pthread_mutex_unlock(&lock);
}

static json_t *descriptor_of(const struct pl_hsm_key *handle)
{
    size_t n = 0;
    const char *text = pl_hsm_key_descriptor(handle, &n);
    return json_loadb(text, n, 0, NULL);
}

/* The vault's handle of the key, which stays the same at every replica and after a hand-over. */
json_t *agent_key_identity(const struct agent_key *key)
{
    json_auto_t *descriptor = descriptor_of(key->handle);
    const json_t *vault = json_array_get(json_object_get(descriptor, "vaults"), 0);
    return json_incref(json_object_get(vault, "handle"));
}

/* Under the lock: notes that `entry` has come into the tree, in place of `replaced` unless that is
 * the same. Returns an entry that has left the tree to make room, or NULL. */
static struct cached_key *admit(struct cached_key *entry, struct cached_key *replaced)
{
    TAILQ_INSERT_TAIL(&by_use, entry, by_use);
    if (replaced != entry) {
        TAILQ_REMOVE(&by_use, replaced, by_use);
        return NULL;
    }
    if (cached_keys < AGENT_OPEN_KEYS_MAX) {
        cached_keys++;
        return NULL;
    }
    struct cached_key *oldest = TAILQ_FIRST(&by_use);
    TAILQ_REMOVE(&by_use, oldest, by_use);
    tdelete(oldest, &tree, by_name);
    return oldest;
}

static uint32_t newest_seen(const struct cached_key *entry)
{
    return entry->key ? pl_hsm_key_newest_version(entry->key->handle) : entry->newest_version;
}

/* Without memory the key is not remembered, and is opened again for the next request. */
static void remember(const char *name, struct agent_key *key, uint64_t file, uint64_t denied_at)
{
    struct cached_key *entry = calloc(1, sizeof(*entry));
    if (!entry)
        return;
    *entry = (struct cached_key){.key = key,
                                 .file = file,
                                 .identity = key ? agent_key_identity(key) : NULL,
                                 .denied_at = denied_at};
    snprintf(entry->name, sizeof(entry->name), "%s", name);
    if (key)
        key->references++;
    pthread_mutex_lock(&lock);
    struct cached_key **node = tsearch(entry, &tree, by_name);
    struct cached_key *surplus = node ? *node : entry;
    if (node)
        *node = entry;
    if (denied_at && surplus != entry) { /* for the handle that is opened once that is allowed */
        entry->identity = json_incref(surplus->identity);
        entry->newest_version = newest_seen(surplus);
    }
    /* The file's time changes with every rotation, so it cannot tell whether the key is the same.
     */
    if (key && json_equal(entry->identity, surplus->identity))
        pl_hsm_key_saw_version(key->handle, newest_seen(surplus));
    struct cached_key *evicted = node ? admit(entry, surplus) : NULL;
    pthread_mutex_unlock(&lock);
    if (!node || surplus != entry)
        free_entry(surplus);
    if (evicted)
        free_entry(evicted);
}

/* Leaves *out NULL for a type that the agent does not serve. */
static pl_err load(struct agent_key **out, const char *name)
{
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    struct pl_hsm_key *handle = NULL;
    const pl_err e = pl_hsm_key_open(&handle, agent_hsm_for(session, name), name);
    if (pl_err_code(e) == PL_E_DESCRIPTOR_KIND)
        return PL_OK;
    if (agent_status(e) == PL_AGENT_INVALID && pl_err_code(e) != PL_E_NAME_FORM)
        return agent_explain(agent_own_file(e), "%s", pl_error_message(e, pl_hsm_detail()));
    PL_TRY(agent_sdk(e));
    const struct pl_type_row *type =
        pl_type_row(pl_key_type_of(pl_span_str(pl_hsm_key_type(handle))));
    const bool served =
        type->agent && strcmp(pl_hsm_key_name(handle), name) == 0 && !pl_kv_is_key_name(name);
    const pl_err planted =
        served ? agent_sdk(pl_hsm_key_check_provenance(handle, session->new_key.policy)) : PL_OK;
    if (planted != PL_OK) {
        pl_hsm_key_close(handle);
        return planted;
    }
    json_auto_t *descriptor = descriptor_of(handle);
    *out = served && descriptor ? malloc(sizeof(**out)) : NULL;
    if (!*out) {
        pl_hsm_key_close(handle);
        return served ? PL_FAIL(NO_MEMORY) : PL_OK;
    }
    **out = (struct agent_key){handle,
                               type,
                               pl_hsm_key_name(handle),
                               session,
                               .references = 1,
                               .newest = 1,
                               .oldest_usable = 1,
                               .pinned = 1,
                               .exportable = pl_hsm_key_is_exportable(handle)};
    (*out)->prior_versions =
        (uint32_t)json_integer_value(json_object_get(descriptor, "prior_versions"));
    session = NULL;
    return PL_OK;
}

static uint64_t stamp_of(const char *name)
{
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    return pl_hsm_key_stamp(agent_hsm_for(session, name), name);
}

static bool was_denied(const char *name, uint64_t stamp)
{
    pthread_mutex_lock(&lock);
    struct cached_key **node = tfind(name, &tree, by_name);
    const bool denied = node && !(*node)->closed && (*node)->denied_at == stamp;
    pthread_mutex_unlock(&lock);
    return denied;
}

/* A listing leaves *out NULL for a key that the vaults have denied. A use asks them again. */
static pl_err open_key(struct agent_key **out, const struct agent *agent, const char *name,
                       bool listing)
{
    char path[PL_HSM_PATH_SIZE];
    struct agent_name_lock opening PL_CLEANUP(agent_name_unlock) = {.name = name,
                                                                    .purpose = AGENT_OPENING};
    bool named = false;
    if (recall(out, name, NULL))
        return PL_OK;
    agent_name_lead_or_follow(&opening);
    PL_TRY(agent_key_fetch(agent, name));
    /* Only names count: a client must not choose a file. */
    const pl_err found = pl_hsm_folder_find(path, &named, agent->config->hsm.folder, name);
    PL_REQUIRE(found == PL_OK && named, NAME_UNKNOWN);
    const uint64_t file = pl_file_stamp(path);
    if (!file)
        return errno == ENOENT ? PL_FAIL(NAME_UNKNOWN)
                               : agent_explain(pl_file_err(errno), "%s", path);
    if (recall(out, name, &file))
        return PL_OK;
    const uint64_t stamp = stamp_of(name);
    if (listing && was_denied(name, stamp))
        return PL_OK;
    const pl_err e = load(out, name);
    /* A failed call reads the record, which removes the file of a key that was given up. */
    PL_REQUIRE(pl_err_code(e) != PL_E_RESTORE_LOST || !pl_file_is_absent(path), NAME_UNKNOWN);
    if (e == PL_OK || pl_err_code(e) == PL_E_DENIED)
        remember(name, *out, file, e == PL_OK ? 0 : stamp);
    return e;
}

pl_err agent_key_get(struct agent_key **out, const struct agent_client *c, const char *name)
{
    *out = NULL;
    if (!agent_permits(c, name, false))
        return agent_explain(PL_FAIL(DENIED),
                             c->peer ? "no rule of this client allows it"
                                     : "no --allow option gives this key to this user");
    return agent_key_get_unchecked(out, c->agent, name);
}

pl_err agent_key_get_unchecked(struct agent_key **out, const struct agent *agent, const char *name)
{
    *out = NULL;
    PL_TRY(open_key(out, agent, name, false));
    if (!*out)
        return agent_explain(PL_FAIL(DESCRIPTOR_KIND), "the agent does not serve keys of its type");
    return PL_OK;
}

bool agent_key_is_displaced(const struct agent *agent, const struct agent_key *key)
{
    struct agent_key *now PL_CLEANUP(agent_key_put) = NULL;
    char path[PATH_MAX];
    agent_key_expire(key->name);
    if (open_key(&now, agent, key->name, false) != PL_OK)
        return agent_file_path(path, agent, key->name, "key") == PL_OK && access(path, F_OK) != 0 &&
               errno == ENOENT;
    if (!now || now == key)
        return !now;
    json_auto_t *was = agent_key_identity(key), *is = agent_key_identity(now);
    return was && is && !json_equal(was, is);
}

pl_err agent_key_public(struct pl_hsm_result **out, struct agent_key *key, uint32_t version,
                        enum pl_hsm_format format)
{
    const struct pl_hsm_options options =
        PL_HSM_OPTIONS(.version = version, .deadline_ms = LIST_DEADLINE_MS);
    return agent_sdk(pl_hsm_public_key(key->handle, format, &options, out));
}

/* ---- Describing and listing ------------------------------------------------------------------ */

/* The operations that a description allows the agent without approvals. */
static uint64_t allowed_by(const json_t *description)
{
    const json_t *words = json_object_get(description, "allowed");
    uint64_t ops = 0;
    for (size_t i = 0; i < json_array_size(words); i++)
        ops |= PL_OP_BIT(pl_op_of(pl_span_str(json_string_value(json_array_get(words, i)))));
    return ops;
}

static json_t *learn(struct agent_key *key, const struct pl_hsm_result *description)
{
    const struct pl_span text = agent_result_span(description);
    json_t *json = json_loadb((const char *)text.p, text.n, 0, NULL);
    const char *state = json_string_value(json_object_get(json, "state"));
    struct pl_usable_versions usable;
    if (key->type->public_n && pl_hsm_usable_versions(&usable, key->handle, description) == PL_OK &&
        usable.pinned) {
        key->oldest_usable = usable.oldest;
        key->pinned = usable.pinned;
    }
    if (state && pl_hsm_result_version(description)) {
        key->newest = pl_hsm_result_version(description);
        key->exportable = json_is_true(json_object_get(json, "exportable"));
    }
    if (state) {
        key->inactive = strcmp(state, "active") != 0;
        key->frozen = strcmp(state, "frozen") == 0;
        key->decrypts_pkcs1 = allowed_by(json) & PL_OP_BIT(PL_OP_UNWRAP_PKCS1);
    }
    return json;
}

pl_err agent_key_learn(json_t **out, struct agent_key *key, const struct pl_hsm_result *description)
{
    *out = learn(key, description);
    PL_REQUIRE(*out, NO_MEMORY);
    agent_catalog_note(key);
    return PL_OK;
}

pl_err agent_key_describe(json_t **out, struct agent_key *key)
{
    struct pl_hsm_result *description PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(agent_sdk(pl_hsm_describe(key->handle, NULL, &description)));
    return agent_key_learn(out, key, description);
}

struct refresh {
    struct agent_key *key;
    sem_t *done;
    bool described;
    uint64_t stamp;
};

/* A key whose policy lets the agent use but not describe it keeps what was known. */
static void on_description(void *arg, struct pl_hsm_result *result)
{
    struct refresh *r = arg;
    r->described = pl_hsm_result_error(result) == PL_OK;
    r->key->unanswered = agent_status(pl_hsm_result_error(result)) == PL_AGENT_UNAVAILABLE;
    json_auto_t *description = r->described ? learn(r->key, result) : NULL;
    const bool unusable = r->described ? !(allowed_by(description) & r->key->type->uses)
                                       : pl_err_code(pl_hsm_result_error(result)) == PL_E_DENIED;
    r->key->unusable_at = unusable ? r->stamp : 0;
    r->key->describe_after_ms = pl_clock_mono_ms() + DESCRIPTION_MS;
    pl_hsm_result_free(result);
    sem_post(r->done);
}

/* All requests run at once, so that a silent vault delays a listing only once. */
pl_err agent_keys_refresh(const struct agent_keys *keys, bool all)
{
    const struct pl_hsm_call call = {.op = PL_HSM_DESCRIBE,
                                     .options = &PL_HSM_OPTIONS(.deadline_ms = LIST_DEADLINE_MS)};
    const int64_t now_ms = pl_clock_mono_ms();
    struct refresh *each = calloc(keys->n + 1, sizeof(*each));
    size_t started = 0;
    sem_t done;
    PL_REQUIRE(each, NO_MEMORY);
    sem_init(&done, 0, 0);
    for (size_t i = 0; i < keys->n; i++) {
        struct agent_key *key = keys->key[i];
        if (!all && key->describe_after_ms > now_ms)
            continue;
        each[i] = (struct refresh){key, &done, .stamp = stamp_of(key->name)};
        if (all || key->unusable_at != each[i].stamp)
            started += pl_hsm_start(key->handle, &call, on_description, &each[i]) == PL_OK;
    }
    while (started > 0)
        started -= sem_wait(&done) == 0;
    sem_destroy(&done);
    for (size_t i = 0; i < keys->n; i++)
        if (each[i].described)
            agent_catalog_note(keys->key[i]);
    free(each);
    return PL_OK;
}

static void drop_inactive(struct agent_keys *keys)
{
    size_t kept = 0;
    for (size_t i = 0; i < keys->n; i++) {
        if (keys->key[i]->inactive)
            agent_key_put(&keys->key[i]);
        else
            keys->key[kept++] = keys->key[i];
    }
    keys->n = kept;
}

/* A key that does not open hides no other, but an outage must not look like an empty folder. */
static pl_err open_matches(struct agent_keys *out, const struct agent_client *c,
                           const struct agent_matches *matches)
{
    *out = (struct agent_keys){calloc(matches->n + 1, sizeof(struct agent_key *)), 0};
    PL_REQUIRE(out->key, NO_MEMORY);
    pl_err outage = PL_OK;
    for (size_t i = 0; i < matches->n; i++) {
        const char *name = matches->at[i]->name;
        struct agent_key *key = NULL;
        const pl_err e = open_key(&key, c->agent, name, true);
        agent_log_failure(c, "list", name, e);
        if (agent_status(e) == PL_AGENT_UNAVAILABLE)
            outage = e;
        if (key)
            out->key[out->n++] = key;
    }
    agent_detail_clear();
    if (out->n > 0 || matches->n == 0)
        return PL_OK;
    return outage == PL_OK ? agent_check_standing() : outage;
}

pl_err agent_keys_list(struct agent_keys *out, const struct agent_client *c,
                       const struct agent_matches *matches)
{
    PL_TRY(open_matches(out, c, matches));
    PL_TRY(agent_keys_refresh(out, false));
    drop_inactive(out);
    return PL_OK;
}

void agent_keys_free(struct agent_keys *keys)
{
    for (size_t i = 0; i < keys->n; i++)
        agent_key_put(&keys->key[i]);
    free((void *)keys->key);
}

/* ---- Locks of names -------------------------------------------------------------------------- */

static pthread_cond_t name_unlocked = PTHREAD_COND_INITIALIZER;
static struct agent_name_lock *locked_names; /* under `lock` */

static const struct agent_name_lock *find_holder(const struct agent_name_lock *wanted)
{
    for (const struct agent_name_lock *l = locked_names; l; l = l->next)
        if (l->purpose == wanted->purpose && strcmp(l->name, wanted->name) == 0)
            return l;
    return NULL;
}

static void take_name(struct agent_name_lock *l)
{
    l->next = locked_names;
    l->held = true;
    locked_names = l;
}

void agent_name_lock(struct agent_name_lock *l)
{
    pthread_mutex_lock(&lock);
    while (find_holder(l))
        pthread_cond_wait(&name_unlocked, &lock);
    take_name(l);
    pthread_mutex_unlock(&lock);
}

/* If the holder fails, its followers all try at once instead of each waiting for the one before. */
void agent_name_lead_or_follow(struct agent_name_lock *l)
{
    static uint64_t leaders;
    pthread_mutex_lock(&lock);
    const struct agent_name_lock *holder = find_holder(l);
    l->turn = holder ? holder->turn : ++leaders;
    if (!holder)
        take_name(l);
    while (holder && holder->turn == l->turn) {
        pthread_cond_wait(&name_unlocked, &lock);
        holder = find_holder(l);
    }
    pthread_mutex_unlock(&lock);
}

void agent_name_unlock(struct agent_name_lock *l)
{
    if (!l->held)
        return;
    pthread_mutex_lock(&lock);
    struct agent_name_lock **link = &locked_names;
    while (*link != l)
        link = &(*link)->next;
    *link = l->next;
    l->held = false;
    pthread_cond_broadcast(&name_unlocked);
    pthread_mutex_unlock(&lock);
}

/* ---- Creating -------------------------------------------------------------------------------- */

pl_err agent_key_check_manager(const struct agent_client *c, const char *name)
{
    if (agent_permits(c, name, true))
        return PL_OK;
    return agent_explain(PL_FAIL(DENIED), c->peer
                                              ? "no rule of this client allows it"
                                              : "no --manage option gives this key to this user");
}

pl_err agent_key_check_custody(const struct agent_key_order *order,
                               const struct agent_session *session)
{
    if (!order->why_whole || order->custody == AGENT_EXPORTABLE || session->new_key.replicas ||
        !pl_hsm_prefers_threshold(session->hsm))
        return PL_OK;
    pl_event(PL_LOG_WARN, "key-custody", "key", order->name, "text", order->why_whole, NULL);
    return agent_explain(PL_FAIL(KEY_THRESHOLD), "%s", order->why_whole);
}

void agent_key_tell_caveat(struct pl_hsm_key *handle, const struct pl_hsm_key_spec *spec,
                           const struct agent_key_order *order)
{
    struct pl_hsm_result *line PL_CLEANUP(pl_result_cleanup) = NULL;
    if (!handle || pl_hsm_key_caveat(handle, spec, &line) != PL_OK || !line)
        return;
    const char *text = pl_hsm_result_bytes(line, NULL);
    pl_event(PL_LOG_WARN, "key-custody", "key", spec->name, "text", text, NULL);
    if (order->out_caveat)
        snprintf(order->out_caveat, AGENT_CAVEAT_SIZE, "%s", text);
}

pl_err agent_key_generate(struct agent_key **out, const struct agent_client *c,
                          const struct agent_key_order *order)
{
    const char *name = order->name;
    const struct pl_type_row *type = order->type;
    struct agent_name_lock creating = {.name = name, .purpose = AGENT_CREATING};
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    struct pl_hsm_key_spec spec = session->new_key;
    struct pl_new_key made PL_CLEANUP(pl_hsm_end_new_key) = {.accepted = session->accepted_terms};
    struct pl_hsm_key *handle = NULL;
    *out = NULL;
    PL_TRY(agent_key_check_manager(c, name));
    PL_TRY(agent_key_check_custody(order, session));
    pl_hsm_begin_new_key(&made, agent_hsm_for(session, name));
    spec.name = name;
    spec.type = type->word;
    spec.exportable = order->custody == AGENT_EXPORTABLE;
    spec.prior_versions = order->prior_versions;
    spec.unwrap_pkcs1 = order->unwrap_pkcs1;
    /* Of two clients that create one name, the second gets NAME_TAKEN and can use the key. */
    agent_name_lock(&creating);
    const pl_err e = agent_sdk(pl_hsm_key_create(&handle, agent_hsm_for(session, name), &spec));
    agent_name_unlock(&creating);
    agent_key_tell_caveat(handle, &spec, order);
    pl_hsm_key_close(handle);
    PL_TRY(e);
    pl_event(PL_LOG_INFO, "key-created", "key", name, "type", type->word, "uid", pl_num(c->user),
             NULL);
    /* A key that had this name a moment ago may still be remembered. */
    recall(out, name, &(uint64_t){0});
    PL_TRY(agent_key_get(out, c, name));
    (*out)->synced_ms = pl_clock_mono_ms();
    session->accepted_terms = made.accepted;
    if (order->out_created_s)
        *order->out_created_s = pl_hsm_new_key_time((*out)->handle);
    return PL_OK;
}
