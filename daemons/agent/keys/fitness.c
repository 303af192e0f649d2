/* What keeps this agent from serving although its vaults are up: its folder, and its standing in
 * the team. */
#include "daemons/agent/keys/keys.h"
#include "private/agent_policies.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

enum { STANDING_MS = 1000, HOLDS_DEADLINE_MS = 1000 };

pl_err agent_verdict_get(struct agent_verdict *v, const void *arg)
{
    int64_t due = v->due_ms;
    if (pl_clock_mono_ms() >= due && atomic_compare_exchange_strong(&v->due_ms, &due, INT64_MAX)) {
        v->last = v->judge(arg, v->last);
        v->due_ms = pl_clock_mono_ms() + v->life_ms;
    }
    return v->last;
}

static pl_err judge_standing(const void *session, pl_err previous)
{
    (void)previous;
    return pl_hsm_check_standing(((const struct agent_session *)session)->hsm, HOLDS_DEADLINE_MS);
}

pl_err agent_check_standing(void)
{
    static struct agent_verdict standing = {STANDING_MS, judge_standing, .last = PL_OK};
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    if (!session->needs_membership)
        return PL_OK;
    return agent_verdict_get(&standing, session);
}

pl_err agent_blame(pl_err e)
{
    if (agent_status(e) == PL_AGENT_DENIED)
        PL_TRY(agent_check_standing());
    return e;
}

/* Returns 0 or an errno. A file without a name disturbs nobody who watches the directory. */
static int try_directory(const char *path, bool writes)
{
    const int fd = open(path, O_CLOEXEC | (writes ? O_TMPFILE | O_WRONLY : O_DIRECTORY), 0600);
    if (fd < 0 && errno != EOPNOTSUPP)
        return errno;
    int error = access(path, R_OK | X_OK | (writes ? W_OK : 0)) == 0 ? 0 : errno;
    if (fd >= 0 && writes && !error && write(fd, "", 1) < 0)
        error = errno;
    if (fd >= 0)
        close(fd);
    return error;
}

/* A member keeps the team's records in its folder. Any other agent may have a read-only copy. */
pl_err agent_check_folder(const struct agent *agent)
{
    struct agent_session *session PL_CLEANUP(agent_session_put) = agent_session_get();
    const char *folder = agent->config->hsm.folder;
    const bool writes = session->needs_membership;
    char keys[PATH_MAX];
    PL_TRY(pl_hsm_folder_file(keys, folder, NULL, NULL));
    int error = try_directory(keys, writes);
    if (error == ENOENT) /* there is no key yet */
        error = writes ? try_directory(folder, true) : 0;
    return error ? agent_explain(pl_file_err(error), "%s: %s", folder, strerrordesc_np(error))
                 : PL_OK;
}
