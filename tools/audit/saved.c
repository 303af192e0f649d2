#include "tools/audit/saved.h"
#include "platform/platform.h"
#include "tools/audit_key.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

pl_err audit_save_begin(const struct audit_saver *s)
{
    char path[sizeof(s->path)];
    struct stat st;
    if (!s->folder)
        return PL_OK;
    const size_t n = strlen(s->folder);
    PL_REQUIRE(n < sizeof(path), FILE_SIZE);
    for (size_t i = 1; i <= n; i++) {
        if (s->folder[i] != '/' && s->folder[i] != '\0')
            continue;
        memcpy(path, s->folder, i);
        path[i] = '\0';
        if (stat(path, &st) != 0 && mkdir(path, 0700) != 0 && errno != EEXIST)
            return pl_file_err(errno);
    }
    PL_REQUIRE(stat(s->folder, &st) == 0 && S_ISDIR(st.st_mode), FILE_KIND);
    return PL_OK;
}

static pl_err save_file(struct audit_saver *s, const struct pl_audit_log *log, const char *suffix,
                        struct pl_span bytes)
{
    char vault[9];
    pl_hex(vault, pl_span(log->vault_id, 4));
    const int n = snprintf(s->path, sizeof(s->path), "%s/%s%s", s->folder, vault, suffix);
    const pl_err e = n > 0 && (size_t)n < sizeof(s->path)
                         ? pl_file_write(s->path, bytes, 0600, PL_FILE_REPLACE)
                         : PL_FAIL(FILE_SIZE);
    s->error = e == PL_OK ? NULL : e;
    return e;
}

pl_err audit_save(struct audit_saver *s, const struct pl_audit_log *log,
                  const struct pl_audit_entry *m)
{
    static const char *const kind[] = {"entry", "salt", "tlog-proof"};
    char salt[2 * PL_SHA256_BYTES + 1], suffix[40], policy[512];
    if (!s->folder || !m->receipt)
        return PL_OK;
    pl_hex(salt, pl_span(m->salt, PL_SHA256_BYTES));
    const struct pl_span part[] = {tool_span(m->payload), pl_span_str(salt),
                                   pl_span_str(m->receipt)};
    for (size_t i = 0; i < 3; i++) {
        (void)snprintf(suffix, sizeof(suffix), "-%" PRIu64 ".%s", m->index, kind[i]);
        PL_TRY(save_file(s, log, suffix, part[i]));
    }
    if (log->key_list)
        PL_TRY(save_file(s, log, ".key-list", pl_span_str(log->key_list)));
    (void)snprintf(policy, sizeof(policy), "log %s\nquorum none\n", log->key);
    return save_file(s, log, ".policy", pl_span_str(policy));
}
