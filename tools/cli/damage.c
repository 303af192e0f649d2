/* The damaged copy: a file that was refused because of what a mail or a chat did to it. */
#include "private/requests.h"
#include "tools/cli/input.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

/* Whether the message has the path as a word of its own. */
static bool mentions(const char *message, const char *path)
{
    const size_t n = strlen(path);
    for (const char *at = message; n && (at = strstr(at, path)); at++)
        if ((at == message || strchr(" =(", at[-1])) && strchr(" :,;)", at[n]))
            return true;
    return false;
}

/* Reads the file again, which a pipe does not allow. */
static struct pl_input_damage damage_of(const struct pl_input_fault *fault, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct stat st;
    if (!mentions(fault->where, path) && !mentions(fault->cause, path))
        return (struct pl_input_damage){0};
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size > PL_WAITING_FILE_BYTES ||
        pl_input_read(&text, path, PL_WAITING_FILE_BYTES) != PL_OK)
        return (struct pl_input_damage){0};
    pl_input_mail(&text);
    return pl_input_damage(pl_wr_span(&text));
}

/* A value may be NAME=FILE or NAME=@FILE. */
static const char *find_damage(struct pl_input_damage *out, const struct pl_input_fault *fault,
                               const char *value)
{
    const char *equals = strchr(value, '=');
    *out = damage_of(fault, value);
    if (!out->remedy && equals) {
        value = equals + 1 + (equals[1] == '@');
        *out = damage_of(fault, value);
    }
    return out->remedy ? value : NULL;
}

bool tool_blame_damage(struct pl_input_fault *fault, const struct tool *t, pl_err e)
{
    struct pl_input_damage damage = {0};
    const char *path = NULL;
    if (pl_err_class(e) != PL_C_INVALID)
        return false;
    for (unsigned i = 0; !path && i < t->n_given; i++)
        path = find_damage(&damage, fault, t->given[i].value);
    for (unsigned i = 0; !path && i < t->n_args; i++)
        path = find_damage(&damage, fault, t->args[i]);
    if (!path || strstr(fault->cause, damage.remedy))
        return false;
    if (damage.is_fatal) {
        (void)snprintf(fault->where, sizeof(fault->where), "%s:%u", path, damage.place.line);
        (void)snprintf(fault->cause, sizeof(fault->cause), "%s", damage.remedy);
        return true;
    }
    char cause[sizeof(fault->cause)];
    (void)snprintf(cause, sizeof(cause), "line %u: %s%s%.1300s", damage.place.line, damage.remedy,
                   *fault->cause ? "; " : "", fault->cause);
    memcpy(fault->cause, cause, sizeof(cause));
    return false;
}
