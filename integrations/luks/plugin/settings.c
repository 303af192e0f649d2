#include "integrations/luks/plugin/settings.h"
#include "platform/replaceable.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILE_MAX = 16 * 1024 };

static const char blank[] = " \t\r";

__attribute__((format(printf, 2, 3))) static bool refuse(struct plugin_settings *s,
                                                         const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(s->error, sizeof(s->error), format, ap);
    va_end(ap);
    return false;
}

static const char *variable(const char *name, const char *otherwise)
{
    const char *value = secure_getenv(name);
    return value && *value ? value : otherwise;
}

static char *trim(char *text)
{
    text += strspn(text, blank);
    size_t n = strlen(text);
    while (n && strchr(blank, text[n - 1]))
        n--;
    text[n] = '\0';
    return text;
}

/* NAME=VALUE, as a shell and systemd's EnvironmentFile read it, without any expansion. */
static bool apply(char *line)
{
    static const char export[] = "export ", prefix[] = "PLEIAD_";
    line = trim(line);
    if (!*line || *line == '#')
        return true;
    if (strncmp(line, export, strlen(export)) == 0)
        line += strlen(export);
    char *equals = strchr(line, '=');
    if (!equals)
        return false;
    *equals = '\0';
    const char *name = trim(line);
    char *value = trim(equals + 1);
    const size_t n = strlen(value);
    if (*value == '"' || *value == '\'') {
        if (n < 2 || value[n - 1] != *value)
            return false;
        value[n - 1] = '\0';
        value++;
    }
    return strncmp(name, prefix, strlen(prefix)) == 0 && setenv(name, value, 0) == 0;
}

static bool read_file(struct plugin_settings *s)
{
    static const char mark[] = "\xef\xbb\xbf";
    char path[PATH_MAX], text[FILE_MAX + 1];
    (void)snprintf(path, sizeof(path), "%s/luks.env", s->folder);
    FILE *f = fopen(path, "re");
    if (!f)
        return errno == ENOENT || refuse(s, "%s: %m", path);
    const size_t n = fread(text, 1, sizeof(text), f);
    const bool failed = ferror(f) != 0;
    (void)fclose(f);
    if (failed || n > FILE_MAX || memchr(text, '\0', n))
        return refuse(s, "%s is not a UTF-8 text file of at most 16 KiB", path);
    text[n] = '\0';
    char *rest = text + (strncmp(text, mark, strlen(mark)) == 0 ? strlen(mark) : 0);
    const char *separator = strchr(rest, '\n') ? "\n" : "\r";
    for (unsigned line = 1; rest; line++)
        if (!apply(strsep(&rest, separator)))
            return refuse(s, "%s:%u: write PLEIAD_NAME=VALUE", path, line);
    return true;
}

static bool number(struct plugin_settings *s, const char *name, unsigned max, unsigned *out)
{
    const char *text = variable(name, "0");
    char *end = NULL;
    const unsigned long value = strtoul(text, &end, 10);
    *out = (unsigned)value;
    return (!*end && value <= max) || refuse(s, "%s must be a number of at most %u", name, max);
}

static bool is_irreplaceable(struct plugin_settings *s, const char *path)
{
    char cause[PL_REPLACEABLE_SIZE];
    return !path || !pl_path_is_replaceable(cause, path) || refuse(s, "%s: %s", path, cause);
}

static bool has_irreplaceable(struct plugin_settings *s, const char *file)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", s->folder, file);
    return is_irreplaceable(s, path);
}

bool plugin_settings_read(struct plugin_settings *out)
{
    struct stat st;
    *out = (struct plugin_settings){.folder = variable("PLEIAD_HOME", "/etc/pleiad")};
    if (stat(out->folder, &st) != 0)
        return refuse(out, "%s: %m; see libcryptsetup-token-pleiad(8)", out->folder);
    if ((st.st_uid != 0 && st.st_uid != geteuid()) || (st.st_mode & (S_IWGRP | S_IWOTH)))
        return refuse(out, "other users can write to %s, which decides what is trusted",
                      out->folder);
    if (!is_irreplaceable(out, out->folder) || !has_irreplaceable(out, "luks.env") ||
        !read_file(out))
        return false;
    out->anchor = variable("PLEIAD_LUKS_ANCHOR", "anchor.json");
    out->insecure_anchor = variable("PLEIAD_LUKS_INSECURE_ANCHOR", NULL);
    out->key = variable("PLEIAD_LUKS_KEY", NULL);
    out->identity = variable("PLEIAD_LUKS_IDENTITY", NULL);
    return has_irreplaceable(out, out->anchor) && is_irreplaceable(out, out->insecure_anchor) &&
           number(out, "PLEIAD_LUKS_DEADLINE", 600000, &out->deadline_ms) &&
           number(out, "PLEIAD_LUKS_VENDORS", 8, &out->vendors);
}
