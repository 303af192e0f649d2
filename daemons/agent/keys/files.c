/* The files that lie beside a key's descriptor NAME.key, and the deletion of a key with them. */
#include "daemons/agent/keys/keys.h"
#include "private/access.h"
#include "private/deletions.h"
#include "private/records.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <unistd.h>

enum { FILE_MAX = 1 << 20, SYNC_MS = 4000, STALE_MS = 5000, PAUSE_MS = 5 };

pl_err agent_file_path(char out[static PATH_MAX], const struct agent *agent, const char *name,
                       const char *suffix)
{
    return pl_hsm_folder_file(out, agent->config->hsm.folder, name, suffix);
}

pl_err agent_file_read(struct pl_wr *out, const char *path)
{
    const pl_err e = pl_file_read(out, path, out->max / 4); /* conversions need room */
    pl_input_text(out);
    return pl_err_code(e) == PL_E_FILE_MISSING ? PL_OK : agent_explain(e, "%s", path);
}

static pl_err replace_file(const char *path, struct pl_span contents)
{
    if (contents.n)
        return agent_explain(pl_file_write(path, contents, 0644, PL_FILE_REPLACE), "%s", path);
    if (unlink(path) != 0 && errno != ENOENT)
        return agent_explain(pl_file_err(errno), "%s", path);
    return PL_OK;
}

static bool is_cached(const struct agent *agent, const char *name)
{
    char path[PATH_MAX];
    return agent_file_path(path, agent, name, "key") == PL_OK && access(path, F_OK) == 0;
}

static bool has_contents(const char *path, struct pl_span contents)
{
    struct pl_wr found PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    const pl_err e = pl_file_read(&found, path, FILE_MAX);
    return (e == PL_OK || pl_err_code(e) == PL_E_FILE_MISSING) &&
           pl_span_eq(pl_wr_span(&found), contents);
}

/* The files of a key that does not exist yet reach a team's record when it is created. */
pl_err agent_file_write(const struct agent *agent, const char *name, const char *suffix,
                        struct pl_span contents)
{
    struct pl_wr before PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    char path[PATH_MAX];
    const bool exists = is_cached(agent, name);
    PL_TRY(agent_file_path(path, agent, name, suffix));
    const pl_err read = pl_file_read(&before, path, FILE_MAX);
    PL_TRY(replace_file(path, contents));
    const pl_err e = exists ? agent_key_sync(name) : PL_OK;
    /* A change that the record has not taken must not apply at this agent alone. */
    if (e != PL_OK && (read == PL_OK || pl_err_code(read) == PL_E_FILE_MISSING) &&
        has_contents(path, contents))
        PL_TRY(replace_file(path, pl_wr_span(&before)));
    return e;
}

pl_err agent_key_sync(const char *name)
{
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    return agent_sdk(pl_hsm_sync(agent_hsm_for(session, name), name));
}

static enum pl_record_check check_record(const char *name, void (*use)(void *arg), void *arg)
{
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    return pl_hsm_check_record(agent_hsm_for(session, name), name, use, arg);
}

static bool is_older(const struct agent_key *key, int64_t age_ms)
{
    return !key->synced_ms || pl_clock_mono_ms() >= key->synced_ms + age_ms;
}

/* The age at which the feed of changes confirms a key's record, so that it need not be read. */
static int64_t ask_feed(const struct agent_key *key)
{
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    if (!key->synced_ms)
        return PL_RECORD_AGE_UNKNOWN;
    agent_session_note_check();
    return pl_hsm_record_age_ms(agent_hsm_for(session, key->name), session->feed, key->name,
                                SYNC_MS);
}

/* `synced` is the outcome of reading the record. Requests take turns, so that what one has read of
 * the wanted state does not replace what another has read later. One turn serves all the
 * requests that were waiting when it began. */
static void catch_up(const struct agent_client *c, struct agent_key *key, pl_err synced)
{
    struct agent_name_lock turn PL_CLEANUP(agent_name_unlock) = {.name = key->name,
                                                                 .purpose = AGENT_CATCHING_UP};
    uint32_t oldest = 0;
    const unsigned begun = key->catch_ups;
    agent_log_failure(c, "sync", key->name, synced);
    if (synced == PL_OK)
        key->displaced = agent_key_is_displaced(c->agent, key);
    agent_name_lock(&turn);
    if (synced == PL_OK && !key->displaced && key->catch_ups == begun) {
        key->catch_ups++;
        agent_log_failure(c, "catch-up", key->name,
                          agent_sdk(pl_hsm_key_catch_up(key->handle, &oldest)));
        key->oldest = oldest;
    }
    key->restrictions_due_ms = 0;
    agent_detail_clear();
}

/* One request confirms the record. The others wait for it only if the key has been idle, so that a
 * silent vault does not hold up a busy key. */
static void sync_when_due(const struct agent_client *c, struct agent_key *key)
{
    if (!is_older(key, SYNC_MS))
        return;
    if (atomic_exchange(&key->syncing, true)) {
        while (key->syncing && is_older(key, STALE_MS))
            poll(NULL, 0, PAUSE_MS);
        return;
    }
    const int64_t age_ms = ask_feed(key);
    const bool is_confirmed = age_ms != PL_RECORD_AGE_UNKNOWN;
    if (!is_older(key, STALE_MS))
        key->synced_ms = INT64_MAX - STALE_MS;
    catch_up(c, key, is_confirmed ? PL_OK : agent_key_sync(key->name));
    key->synced_ms = pl_clock_mono_ms() - (is_confirmed ? age_ms : 0);
    key->syncing = false;
}

pl_err agent_key_get_synced(struct agent_key **out, const struct agent_client *c, const char *name)
{
    PL_TRY(agent_key_get(out, c, name));
    sync_when_due(c, *out);
    if (!(*out)->displaced)
        return PL_OK;
    agent_key_put(out);
    PL_TRY(agent_key_get(out, c, name));
    sync_when_due(c, *out);
    return PL_OK;
}

/* A use may wait for approvals, so no other request waits for this one. */
void agent_key_sync_beside(const struct agent_client *c, struct agent_key *key,
                           void (*use)(void *arg), void *arg)
{
    int64_t confirmed_ms = pl_clock_mono_ms();
    enum pl_record_check check = PL_RECORD_UNCHECKED;
    if (is_older(key, STALE_MS) && !key->syncing) {
        const int64_t age_ms = ask_feed(key);
        if (age_ms == PL_RECORD_AGE_UNKNOWN) {
            check = check_record(key->name, use, arg);
        } else {
            check = PL_RECORD_UNCHANGED;
            confirmed_ms -= age_ms;
        }
    }
    if (check == PL_RECORD_UNCHECKED) {
        sync_when_due(c, key);
        return;
    }
    catch_up(c, key, check == PL_RECORD_CHANGED ? agent_key_sync(key->name) : PL_OK);
    if (key->synced_ms < confirmed_ms)
        key->synced_ms = confirmed_ms;
}

pl_err agent_key_fetch(const struct agent *agent, const char *name)
{
    return is_cached(agent, name) ? PL_OK : agent_key_sync(name);
}

bool agent_key_exists(const struct agent *agent, const char *name)
{
    return agent_key_fetch(agent, name) == PL_OK && is_cached(agent, name);
}

void agent_file_touch(const struct agent *agent, const char *name)
{
    char path[PATH_MAX];
    if (agent_file_path(path, agent, name, "key") == PL_OK)
        utimensat(AT_FDCWD, path, NULL, 0);
}

pl_err agent_key_delete_copies(const struct agent_client *c, struct agent_key *key)
{
    PL_TRY(agent_key_check_restriction(c->agent, key, PL_AGENT_NO_DESTROY));
    const pl_err e = agent_sdk(pl_hsm_key_delete_all(key->handle));
    agent_file_touch(c->agent, key->name); /* some of its vaults may have obeyed in any case */
    return e;
}

pl_err agent_key_free_name(const struct agent_client *c, struct agent_key *key)
{
    char archived[PATH_MAX];
    PL_TRY(agent_sdk(pl_hsm_folder_archive(archived, c->agent->config->hsm.folder, key->name)));
    agent_key_expire(key->name);
    PL_TRY(agent_sdk(pl_hsm_key_forget(agent_hsm_for(key->session, key->name), key->name)));
    pl_event(PL_LOG_INFO, "key-deleted", "key", key->name, "uid", pl_num(c->user), "descriptor",
             archived, NULL);
    return PL_OK;
}

pl_err agent_key_delete(const struct agent_client *c, struct agent_key *key)
{
    PL_TRY(agent_key_delete_copies(c, key));
    return agent_key_free_name(c, key);
}
