/* Telling the participants of a restore whose turn it is. */
#include "tools/restore/restore.h"

#include <stdarg.h>

int restore_say_next(const struct tool *t, const char *step, const char *format, ...)
{
    char text[3 * PATH_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (t->json)
        printf("{\"next\":\"%s\"}", step);
    else
        tool_put(stdout, text);
    putchar('\n');
    return TOOL_DONE;
}

int restore_ask_custodians(const struct tool *t, const char *path, unsigned missing)
{
    return restore_say_next(t, "open",
                            "%u more custodian%s must open the backup. Send %s to a custodian, who "
                            "runs `pleiad restore --open %s`.",
                            missing, missing == 1 ? "" : "s", path, path);
}

void restore_count_missing(unsigned *missing, const struct tool *t,
                           const struct pl_backup_event *event)
{
    char vault[sizeof("vault ") + 16] = "vault ";
    if (event->vault_id)
        pl_hex(vault + sizeof("vault"), pl_span(event->vault_id, 8));
    if (event->error)
        (void)tool_fail_with(t, event->vault_id ? vault : event->path, event->error, "%s",
                             event->detail);
    else if (!event->restored && event->quorum > event->shares + *missing)
        *missing = event->quorum - event->shares;
}
