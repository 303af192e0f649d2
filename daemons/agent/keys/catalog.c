/* An index of the folder's keys, so that a search costs the same however many there are. It is made
 * from local files, which a listing or a failed search first updates from a team's records. Each
 * lookup first applies the changes that inotify has reported; the whole directory is read only at
 * first, and when changes may have gone unreported.
 */
#include "daemons/agent/keys/keys.h"
#include "platform/stamp.h"
#include "private/cleanup.h"

#include <pthread.h>
#include <search.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/queue.h>
#include <sys/stat.h>
#include <unistd.h>

enum { BUCKETS = 1 << 14, UNWATCHED_SCAN_MS = 1000, EVENT_BYTES = 4096 };
enum { FETCH_MS = 1000, FETCH_AGAIN_MS = 30000 };

/* One way to find an entry. */
struct term {
    LIST_ENTRY(term) in_bucket;
    struct term *next; /* of the same entry */
    struct key_entry *entry;
    enum agent_index index;
    size_t n;
    uint8_t value[];
};

struct key_entry {
    char name[PL_HSM_NAME_MAX + 1]; /* first: the tree compares it */
    uint64_t descriptor;            /* its file's stamp */
    struct term *terms;
    uint64_t stamp;             /* changes whenever `ssh` becomes out of date */
    struct agent_ssh_state ssh; /* its public key is in a term */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards all of these */
static void *entries;
static LIST_HEAD(bucket, term) buckets[BUCKETS];
static uint64_t last_stamp;
static int watch = -1;
static uint64_t directory_stamp, directory_inode; /* at the last lookup */
static int64_t scanned_ms;
static bool complete; /* false: the next lookup reads the whole directory */

static int by_name(const void *a, const void *b) { return strcmp(a, b); }

static struct key_entry *entry_of(const char *name)
{
    struct key_entry **node = tfind(name, &entries, by_name);
    return node ? *node : NULL;
}

/* ---- Terms ----------------------------------------------------------------------------------- */

/* Only those who may create keys choose the values. */
static struct bucket *bucket_of(enum agent_index index, struct pl_span value)
{
    return &buckets[(agent_hash(value) + index) % BUCKETS];
}

static struct pl_span value_of(const struct term *t) { return pl_span(t->value, t->n); }

static void add_term(struct key_entry *entry, enum agent_index index, struct pl_span value)
{
    for (const struct term *t = entry->terms; t; t = t->next)
        if (t->index == index && pl_span_eq(value_of(t), value))
            return;
    struct term *t = malloc(sizeof(*t) + value.n);
    if (!t) {
        complete = false;
        return;
    }
    *t = (struct term){.next = entry->terms, .entry = entry, .index = index, .n = value.n};
    if (value.n)
        memcpy(t->value, value.p, value.n);
    entry->terms = t;
    LIST_INSERT_HEAD(bucket_of(index, value), t, in_bucket);
}

static void remove_terms(struct key_entry *entry, enum agent_index first, enum agent_index last)
{
    for (struct term **link = &entry->terms; *link;) {
        struct term *t = *link;
        if (t->index < first || t->index > last) {
            link = &t->next;
            continue;
        }
        *link = t->next;
        LIST_REMOVE(t, in_bucket);
        free(t);
    }
}

static void free_entry(void *entry)
{
    remove_terms(entry, AGENT_ALL, AGENT_SSH_DUE);
    free(entry);
}

static void make_ssh_due(struct key_entry *entry)
{
    entry->stamp = ++last_stamp;
    entry->ssh = (struct agent_ssh_state){0};
    add_term(entry, AGENT_SSH_DUE, PL_LIT(""));
}

/* ---- Reading the directory ------------------------------------------------------------------- */

/* A damaged file only keeps the key from being found by what it holds; listings report it. */
static void index_files(struct key_entry *entry, const struct agent *agent)
{
    struct pl_wr id PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_ID_MAX);
    const struct pl_span name = pl_span_str(entry->name);
    struct agent_labels labels;
    remove_terms(entry, AGENT_ALL, AGENT_CERTIFICATE_LABEL);
    add_term(entry, AGENT_ALL, PL_LIT(""));
    if (agent_key_is_certified(agent, entry->name))
        add_term(entry, AGENT_CERTIFIED, PL_LIT(""));
    const bool has_id = agent_id_read(&id, agent, entry->name) == PL_OK && id.n;
    add_term(entry, AGENT_ID, has_id ? pl_wr_span(&id) : name);
    if (agent_labels_read(&labels, agent, entry->name) != PL_OK)
        add_term(entry, AGENT_LABEL, name);
    for (size_t i = 0; i < labels.n; i++)
        add_term(entry, AGENT_LABEL, agent_label_span(&labels.label[i]));
    if (labels.certificate.n)
        add_term(entry, AGENT_CERTIFICATE_LABEL, agent_label_span(&labels.certificate));
    if (labels.public_key.n)
        add_term(entry, AGENT_CERTIFICATE_LABEL, agent_label_span(&labels.public_key));
}

static struct key_entry *new_entry(const char *name)
{
    struct key_entry *entry = calloc(1, sizeof(*entry));
    if (entry)
        snprintf(entry->name, sizeof(entry->name), "%s", name);
    if (entry && tsearch(entry, &entries, by_name))
        return entry;
    free(entry);
    complete = false;
    return NULL;
}

static void remove_entry(struct key_entry *entry)
{
    agent_key_expire(entry->name);
    tdelete(entry, &entries, by_name);
    free_entry(entry);
}

static void update(const struct agent *agent, const char *name)
{
    struct key_entry *entry = entry_of(name);
    char path[PATH_MAX];
    const uint64_t file =
        agent_file_path(path, agent, name, "key") == PL_OK ? pl_file_stamp(path) : 0;
    if (!file) {
        if (entry)
            remove_entry(entry);
        return;
    }
    entry = entry ? entry : new_entry(name);
    if (!entry)
        return;
    if (file != entry->descriptor) {
        if (entry->stamp)
            agent_key_expire(name);
        entry->descriptor = file;
        make_ssh_due(entry);
    }
    index_files(entry, agent);
}

static pl_err scan(const struct agent *agent)
{
    struct pl_hsm_result *names PL_CLEANUP(pl_result_cleanup) = NULL;
    PL_TRY(agent_sdk(pl_hsm_folder_list(&names, agent->config->hsm.folder)));
    complete = true;
    struct term *t = LIST_FIRST(bucket_of(AGENT_ALL, PL_LIT("")));
    while (t) { /* finds the keys that are gone */
        struct key_entry *entry = t->index == AGENT_ALL ? t->entry : NULL;
        char path[PATH_MAX];
        do
            t = LIST_NEXT(t, in_bucket);
        while (t && t->index != AGENT_ALL);
        if (entry && agent_file_path(path, agent, entry->name, "key") == PL_OK &&
            access(path, F_OK) != 0)
            remove_entry(entry);
    }
    for (size_t i = 0; i < pl_hsm_result_count(names); i++)
        update(agent, pl_hsm_result_bytes(pl_hsm_result_item(names, i), NULL));
    scanned_ms = pl_clock_mono_ms();
    PL_REQUIRE(complete, NO_MEMORY);
    return PL_OK;
}

static void stop_watching(void)
{
    if (watch >= 0)
        close(watch);
    watch = -1;
}

static void start_watching(const char *path)
{
    const uint32_t events = IN_CREATE | IN_DELETE | IN_MOVE | IN_CLOSE_WRITE | IN_ATTRIB;
    stop_watching();
    watch = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    if (watch >= 0 && inotify_add_watch(watch, path, events) < 0)
        stop_watching();
}

static void apply_event(const struct agent *agent, uint32_t mask, const char *file)
{
    const char *dot = strrchr(file, '.');
    char name[PL_HSM_NAME_MAX + 1];
    /* Kubernetes replaces all files of a volume at once, through the link "..data". */
    if ((mask & (IN_Q_OVERFLOW | IN_IGNORED)) || strncmp(file, "..", 2) == 0)
        complete = false;
    else if (complete && dot && agent_name_matches(".key,.id,.labels,.crt", dot) &&
             agent_name_read(name, pl_span(file, (size_t)(dot - file))) == PL_OK)
        update(agent, name);
}

/* Returns whether there were any. */
static bool apply_events(const struct agent *agent)
{
    char buffer[EVENT_BYTES];
    bool any = false;
    for (ssize_t n; watch >= 0 && (n = read(watch, buffer, sizeof(buffer))) > 0; any = true)
        for (size_t at = 0; at < (size_t)n;) {
            struct inotify_event event;
            memcpy(&event, buffer + at, sizeof(event));
            at += sizeof(event);
            apply_event(agent, event.mask, event.len ? buffer + at : "");
            at += event.len;
        }
    return any;
}

/* A network file system changes the directory without any event, and a library OS may lack inotify.
 */
static pl_err synchronise(const struct agent *agent)
{
    char path[PATH_MAX];
    struct stat now = {0};
    PL_TRY(pl_hsm_folder_file(path, agent->config->hsm.folder, NULL, NULL));
    const uint64_t inode = stat(path, &now) == 0 ? now.st_ino : 0; /* what inotify watches */
    const uint64_t stamp = pl_file_stamp(path);
    const bool reported = apply_events(agent);
    if (inode != directory_inode || (!reported && stamp != directory_stamp) ||
        (watch < 0 && pl_clock_mono_ms() >= scanned_ms + UNWATCHED_SCAN_MS))
        complete = false;
    directory_inode = inode;
    directory_stamp = stamp;
    if (complete)
        return PL_OK;
    start_watching(path);
    return scan(agent);
}

/* ---- Lookups --------------------------------------------------------------------------------- */

static struct agent_match *new_match(const struct key_entry *entry)
{
    struct pl_span blob = {0};
    for (const struct term *t = entry->terms; t; t = t->next)
        blob = t->index == AGENT_SSH_IDENTITIES ? value_of(t) : blob;
    const size_t name_n = strlen(entry->name) + 1;
    struct agent_match *m = malloc(sizeof(*m) + name_n + blob.n);
    if (!m)
        return NULL;
    *m = (struct agent_match){entry->stamp, pl_span(m->name + name_n, blob.n)};
    memcpy(m->name, entry->name, name_n);
    if (blob.n)
        memcpy(m->name + name_n, blob.p, blob.n);
    return m;
}

static pl_err add_match(struct agent_matches *out, const struct key_entry *entry)
{
    if (out->n == out->capacity) {
        const size_t capacity = 2 * out->capacity + 4;
        void *larger = reallocarray((void *)out->at, capacity, sizeof(struct agent_match *));
        PL_REQUIRE(larger, NO_MEMORY);
        *out = (struct agent_matches){larger, out->n, capacity};
    }
    out->at[out->n] = new_match(entry);
    PL_REQUIRE(out->at[out->n], NO_MEMORY);
    out->n++;
    return PL_OK;
}

static pl_err collect(struct agent_matches *out, const struct agent_client *c,
                      enum agent_index index, struct pl_span value)
{
    const int64_t now_ms = pl_clock_mono_ms();
    for (struct term *t = LIST_FIRST(bucket_of(index, value)); t; t = LIST_NEXT(t, in_bucket))
        if (t->index == index && pl_span_eq(value_of(t), value) &&
            (index != AGENT_SSH_DUE || t->entry->ssh.due_ms <= now_ms) &&
            (!c || agent_permits(c, t->entry->name, false)))
            PL_TRY(add_match(out, t->entry));
    return PL_OK;
}

static int compare_matches(const void *a, const void *b)
{
    return strcmp((*(struct agent_match *const *)a)->name, (*(struct agent_match *const *)b)->name);
}

static void sort_and_deduplicate(struct agent_matches *m)
{
    size_t kept = 0;
    if (m->n > 1)
        qsort((void *)m->at, m->n, sizeof(struct agent_match *), compare_matches);
    for (size_t i = 0; i < m->n; i++) {
        if (kept && strcmp(m->at[kept - 1]->name, m->at[i]->name) == 0)
            free(m->at[i]);
        else
            m->at[kept++] = m->at[i];
    }
    m->n = kept;
}

static pl_err find(struct agent_matches *out, const struct agent *agent,
                   const struct agent_client *c, enum agent_index index, struct pl_span value)
{
    pthread_mutex_lock(&lock);
    pl_err e = synchronise(agent);
    if (e == PL_OK)
        e = collect(out, c, index, value);
    pthread_mutex_unlock(&lock);
    PL_TRY(e);
    agent_detail_clear();
    sort_and_deduplicate(out);
    return PL_OK;
}

/* A team's folder is a cache. While its vaults fail, the keys that it has are still served. Returns
 * whether they were asked. */
static bool fetch_changes(const struct agent_client *c)
{
    static _Atomic int64_t due_ms;
    int64_t due = due_ms;
    if (pl_clock_mono_ms() < due || !atomic_compare_exchange_strong(&due_ms, &due, INT64_MAX))
        return false;
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    const pl_err e = agent_sdk(pl_hsm_sync(session->hsm, NULL));
    agent_log_failure(c, "sync", "", e);
    due_ms = pl_clock_mono_ms() + (e == PL_OK ? FETCH_MS : FETCH_AGAIN_MS);
    return true;
}

pl_err agent_catalog_find(struct agent_matches *out, const struct agent_client *c,
                          enum agent_index index, struct pl_span value)
{
    const bool lists = index == AGENT_ALL || index == AGENT_CERTIFIED || index == AGENT_SSH_DUE;
    if (lists)
        fetch_changes(c);
    PL_TRY(find(out, c->agent, c, index, value));
    if (lists || out->n || !fetch_changes(c))
        return PL_OK;
    return find(out, c->agent, c, index, value);
}

pl_err agent_catalog_check_unused(const struct agent *agent, enum agent_index index,
                                  struct pl_span value, const char *name)
{
    struct agent_matches found PL_CLEANUP(agent_matches_free) = {0};
    PL_TRY(find(&found, agent, NULL, index, value));
    for (size_t i = 0; i < found.n; i++)
        if (strcmp(found.at[i]->name, name) != 0)
            return agent_explain(PL_FAIL(NAME_TAKEN), "the key %s has this %s", found.at[i]->name,
                                 index == AGENT_ID ? "id" : "label");
    return PL_OK;
}

pl_err agent_catalog_check_label(const struct agent_client *c, struct pl_span label)
{
    struct agent_matches found PL_CLEANUP(agent_matches_free) = {0};
    PL_TRY(find(&found, c->agent, NULL, AGENT_LABEL, label));
    for (size_t i = 0; i < found.n; i++)
        if (!agent_permits(c, found.at[i]->name, true))
            return agent_explain(PL_FAIL(NAME_TAKEN),
                                 "the key %s, which this user does not manage, has this label",
                                 found.at[i]->name);
    return PL_OK;
}

void agent_matches_free(struct agent_matches *matches)
{
    for (size_t i = 0; i < matches->n; i++)
        free(matches->at[i]);
    free((void *)matches->at);
    *matches = (struct agent_matches){0};
}

/* ---- What the ssh socket offers -------------------------------------------------------------- */

void agent_catalog_set_ssh(const struct agent_match *match, struct agent_ssh_state state,
                           struct pl_span identities)
{
    pthread_mutex_lock(&lock);
    struct key_entry *entry = entry_of(match->name);
    if (entry && entry->stamp == match->stamp) {
        remove_terms(entry, AGENT_SSH_KEY, AGENT_SSH_DUE);
        entry->ssh = state;
        for (struct pl_rd r = pl_rd(identities); pl_rd_left(&r); pl_rd_vec(&r, identities.n))
            add_term(entry, AGENT_SSH_KEY, pl_rd_vec(&r, identities.n));
        if (identities.n) {
            add_term(entry, AGENT_SSH_IDENTITIES, identities);
            add_term(entry, AGENT_SSH_OFFERED, PL_LIT(""));
        }
        if (state.due_ms)
            add_term(entry, AGENT_SSH_DUE, PL_LIT(""));
    }
    pthread_mutex_unlock(&lock);
}

void agent_catalog_note(const struct agent_key *key)
{
    pthread_mutex_lock(&lock);
    struct key_entry *entry = entry_of(key->name);
    if (entry && entry->ssh.version &&
        (entry->ssh.version != key->newest || entry->ssh.oldest_usable != key->oldest_usable ||
         entry->ssh.inactive != key->inactive))
        make_ssh_due(entry);
    pthread_mutex_unlock(&lock);
}

void agent_catalog_forget(void)
{
    pthread_mutex_lock(&lock);
    tdestroy(entries, free_entry);
    entries = NULL;
    complete = false;
    stop_watching();
    pthread_mutex_unlock(&lock);
}
