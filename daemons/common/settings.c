/* The options of a system service: its defaults, then its settings file, then its flags. */
#include "daemons/common/daemon.h"
#include "platform/input/input.h"
#include "platform/platform.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { DEFAULTS_MAX = 8, OPTIONS_MAX = 64 };

/* Option values point into these for the life of the process. */
static char default_values[DEFAULTS_MAX][PATH_MAX];
static char file_text[2 * PL_SETTINGS_BYTES + 1]; /* UTF-16 can grow as UTF-8 */

struct reader {
    struct pl_dopt *opts;
    const char *program, *path;
    unsigned line;
    unsigned set_on_line[OPTIONS_MAX];
};

static struct reader reader;
static char usual_path[PATH_MAX];

static struct pl_dopt *find(struct pl_dopt *opts, const char *name)
{
    while (opts->name && strcmp(opts->name, name) != 0)
        opts++;
    return opts->name ? opts : NULL;
}

/* ---- Defaults ---- */

static bool join(char out[static PATH_MAX], const struct pl_service_info *info,
                 enum pl_service_folder folder, const char *name)
{
    const char *variable = folder == PL_IN_STATE ? "STATE_DIRECTORY" : "CONFIGURATION_DIRECTORY";
    const char *dir = secure_getenv(variable), *slash = *name ? "/" : "";
    int n;
    if (folder == PL_NO_FOLDER)
        n = snprintf(out, PATH_MAX, "%s", name);
    else if (dir && *dir)
        n = snprintf(out, PATH_MAX, "%s%s%s", dir, slash, name);
    else if (folder == PL_IN_STATE)
        n = snprintf(out, PATH_MAX, "/var/lib/%s%s%s", info->program, slash, name);
    else
        n = snprintf(out, PATH_MAX, "/etc/pleiad/%s", name);
    if (n >= PATH_MAX)
        fprintf(stderr, "%s: %s is too long for a path\n", info->program, variable);
    return n < PATH_MAX;
}

/* A service that has no settings file gets no new addresses. It may have been set up with an
 * environment file, and rely on listening only on loopback. */
static bool apply_defaults(struct pl_dopt *opts, const struct pl_service_info *info, bool has_file)
{
    for (size_t i = 0; info->defaults[i].option; i++) {
        const struct pl_service_default *d = &info->defaults[i];
        struct pl_dopt *o = find(opts, d->option);
        PL_ASSERT(o != NULL && i < DEFAULTS_MAX);
        if (d->folder == PL_NO_FOLDER && !has_file)
            continue;
        if (!join(default_values[i], info, d->folder, d->value))
            return false;
        o->value = default_values[i];
    }
    return true;
}

bool pl_service_defaulted(const char *value)
{
    for (size_t i = 0; i < DEFAULTS_MAX; i++)
        if (value == default_values[i])
            return true;
    return false;
}

bool pl_service_absent(const char *path)
{
    return pl_service_defaulted(path) && access(path, F_OK) != 0 && errno == ENOENT;
}

/* ---- The file ---- */

/* An enclave does not quote the file. Its host chooses the path, and under Gramine the sealing key
 * is a file too. */
static bool refuse(const struct reader *r, const char *name, const char *problem)
{
    if (pl_library_os())
        name = "";
    fprintf(stderr, "%s: %s:%u: ", r->program, r->path, r->line);
    for (size_t i = 0; name[i] && i < 64; i++)
        fputc(name[i] >= ' ' && name[i] <= '~' ? name[i] : '?', stderr);
    fprintf(stderr, "%s%s\n", *name ? ": " : "", problem);
    return false;
}

static char *trim(char *s)
{
    s += strspn(s, " \t");
    size_t n = strlen(s);
    while (n && (s[n - 1] == ' ' || s[n - 1] == '\t'))
        n--;
    s[n] = '\0';
    return s;
}

/* The value without its quotes or a comment after it. NULL if the quotes are malformed. */
static char *bare_value(char *s)
{
    s += strspn(s, " \t");
    if (*s == '"' || *s == '\'') {
        char *end = strchr(s + 1, *s);
        if (!end)
            return NULL;
        *end = '\0';
        const char *rest = trim(end + 1);
        return *rest == '\0' || *rest == '#' ? s + 1 : NULL;
    }
    char *hash = strchr(s, '#');
    while (hash && hash != s && hash[-1] != ' ' && hash[-1] != '\t')
        hash = strchr(hash + 1, '#');
    if (hash)
        *hash = '\0';
    return trim(s);
}

static bool refuse_unknown(const struct reader *r, const char *name)
{
    struct pl_nearest n;
    char problem[192];
    snprintf(problem, sizeof(problem),
             "no such setting%s; --help lists them, and the file omits the dashes",
             pl_daemon_hint(&n, r->opts, name, ""));
    return refuse(r, name, problem);
}

static bool set(struct reader *r, const char *name, const char *value)
{
    struct pl_dopt *o = find(r->opts, name);
    if (!o)
        return refuse_unknown(r, name);
    if (!strcmp(name, "system") || !strcmp(name, "settings") || !strcmp(name, "check"))
        return refuse(r, name, "this option is only for the command line; remove the line");
    PL_ASSERT(o - r->opts < OPTIONS_MAX);
    if (r->set_on_line[o - r->opts]) {
        char problem[64];
        snprintf(problem, sizeof(problem), "already set on line %u; keep one of the two",
                 r->set_on_line[o - r->opts]);
        return refuse(r, name, problem);
    }
    r->set_on_line[o - r->opts] = r->line;
    if (!o->meta && strcmp(value, "yes") != 0 && strcmp(value, "no") != 0)
        return refuse(r, name, "write yes or no");
    if (*value == '\0' && (o->required || !strcmp(name, "listen")))
        return refuse(r, name, "needs a value; give one or remove the line");
    o->value = *value == '\0' || (!o->meta && *value == 'n') ? NULL : value;
    return true;
}

static bool read_line(struct reader *r, char *line)
{
    line = trim(line);
    if (*line == '\0' || *line == '#')
        return true;
    /* Inside a value, such as a path, the same characters may be meant. */
    const size_t name_bytes = strcspn(line, "=");
    const size_t value_column = name_bytes + strspn(line + name_bytes, "= \t") + 1;
    const struct pl_input_damage damage = pl_input_damage(pl_span_str(line));
    if (damage.remedy && damage.place.column <= value_column)
        return refuse(r, "", damage.remedy);
    char *equals = strchr(line, '=');
    if (!equals)
        return refuse(r, "", "expected OPTION = VALUE, or a comment that starts with #");
    *equals = '\0';
    const char *name = trim(line), *value = bare_value(equals + 1);
    return value ? set(r, name, value) : refuse(r, name, "the quotes must enclose the whole value");
}

static bool read_lines(struct reader *r, char *text)
{
    while (*text) {
        char *line = text, *end = text + strcspn(text, "\n");
        text = end + (*end != '\0');
        *end = '\0';
        r->line++;
        if (!read_line(r, line))
            return false;
    }
    return true;
}

static bool apply_file(const char *program, const char *path, bool optional)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * (size_t)PL_SETTINGS_BYTES);
    const pl_err e = pl_file_read(&text, path, PL_SETTINGS_BYTES);
    if (optional && pl_err_code(e) == PL_E_FILE_MISSING)
        return true;
    if (e != PL_OK) {
        fprintf(stderr, "%s: %s: %s\n", program, path, pl_code_text(pl_err_code(e)));
        return false;
    }
    pl_input_text(&text);
    if (text.bad || !pl_input_is_text(pl_wr_span(&text))) {
        fprintf(stderr, "%s: %s: the file is not text; save it as UTF-8\n", program, path);
        return false;
    }
    if (text.n == 0)
        return true;
    memcpy(file_text, text.p, text.n);
    file_text[text.n] = '\0';
    reader.path = path;
    return read_lines(&reader, file_text);
}

bool pl_service_refuse(const char *name, const char *problem)
{
    const struct pl_dopt *o = find(reader.opts, name);
    PL_ASSERT(o != NULL);
    if ((uintptr_t)o->value - (uintptr_t)file_text >= sizeof(file_text)) {
        fprintf(stderr, "%s: --%s: %s\n", reader.program, name, problem);
        return false;
    }
    reader.line = reader.set_on_line[o - reader.opts];
    return refuse(&reader, name, problem);
}

int pl_service_args(struct pl_dopt *opts, const struct pl_service_info *info, int argc, char **argv)
{
    reader = (struct reader){.opts = opts, .program = info->program};
    int done = pl_daemon_flags(opts, info->program, info->what, argc, argv);
    if (done >= 0)
        return done;
    const bool system = pl_daemon_opt(opts, "system") != NULL;
    const char *named = pl_daemon_opt(opts, "settings");
    if (system && !(join(usual_path, info, PL_IN_ETC, info->file) &&
                    apply_defaults(opts, info, named || access(usual_path, F_OK) == 0)))
        return 2;
    if ((named || system) && !apply_file(info->program, named ? named : usual_path, !named))
        return 2;
    return pl_daemon_options(opts, info->program, info->what, argc, argv);
}
