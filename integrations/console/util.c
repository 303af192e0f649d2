/* Errors, replies, and the JSON files of the state directory. */
#include "integrations/console/internal.h"

#include <dirent.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

int64_t console_now(void)
{
    struct timespec now = {0};
    clock_gettime(CLOCK_REALTIME, &now);
    return now.tv_sec;
}

void console_digest(char out[static ID_SIZE], struct pl_span bytes)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    PL_ASSERT(SHA256(bytes.p, bytes.n, digest));
    pl_hex(out, PL_ARR(digest));
}

bool console_is_name(const char *text, size_t max)
{
    static const char allowed[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-";
    const size_t n = strlen(text);
    return n > 0 && n <= max && strspn(text, allowed) == n && !strchr("._-", text[0]);
}

void console_shell_word(struct pl_wr *out, const char *text)
{
    const bool plain = text[strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
                                         "0123456789._-/")] == '\0';
    pl_wr_str(out, plain ? "" : "'");
    for (; *text; text++)
        if (*text == '\'')
            pl_wr_str(out, "'\\''");
        else
            pl_wr_u8(out, (uint8_t)*text);
    pl_wr_str(out, plain ? "" : "'");
}

const char *text_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text ? text : "";
}

json_t *json_of(struct pl_hsm_result *result)
{
    json_t *json = result ? json_loads(pl_hsm_result_bytes(result, NULL), 0, NULL) : NULL;
    pl_hsm_result_free(result);
    return json;
}

/* ---- Records --------------------------------------------------------------------------------- */

void record_path(char out[static PATH_MAX], const struct console *c, const char *kind,
                 const char *name)
{
    snprintf(out, PATH_MAX, "%s/%.32s/%.200s", c->state, kind, name);
}

pl_err record_write(const struct console *c, const char *kind, const char *name,
                    const json_t *record)
{
    char path[PATH_MAX], *text = json_dumps(record, JSON_COMPACT);
    PL_REQUIRE(text, NO_MEMORY);
    record_path(path, c, kind, name);
    const pl_err e = pl_file_write(path, pl_span_str(text), 0600, PL_FILE_REPLACE);
    free(text);
    if (e != PL_OK)
        pl_event_error("write-failed", path, e);
    return pl_hsm_explain(e, "%s", path);
}

json_t *record_read(const struct console *c, const char *kind, const char *name)
{
    char path[PATH_MAX];
    record_path(path, c, kind, name);
    return json_load_file(path, 0, NULL);
}

bool record_remove(const struct console *c, const char *kind, const char *name)
{
    char path[PATH_MAX];
    record_path(path, c, kind, name);
    return unlink(path) == 0 && pl_folder_sync(path) == PL_OK;
}

/* A name with a dot is the temporary file of a write. */
json_t *record_list(const struct console *c, const char *kind)
{
    char path[PATH_MAX];
    json_t *all = json_object();
    record_path(path, c, kind, "");
    DIR *dir = opendir(path);
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        if (strchr(entry->d_name, '.'))
            continue;
        if (json_object_set_new(all, entry->d_name, record_read(c, kind, entry->d_name)) != 0)
            pl_event(PL_LOG_WARN, "unreadable-file", "folder", path, "name", entry->d_name, NULL);
    }
    if (dir)
        closedir(dir);
    return all;
}

/* ---- Replies --------------------------------------------------------------------------------- */

struct reply reply_ok(json_t *body)
{
    return body ? (struct reply){200, body} : reply_error(PL_FAIL(NO_MEMORY), "");
}

struct reply reply_refuse(unsigned status, const char *code, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    json_t *message = json_vsprintf(format, ap);
    va_end(ap);
    return (struct reply){status, json_pack("{ss,so?}", "code", code, "message", message)};
}

/* Requesters try again after a status of 500 or more. */
struct reply reply_error(pl_err e, const char *detail)
{
    const bool temporary = strcmp(pl_error_class(e), "AGAIN") == 0;
    return reply_refuse(temporary ? 503 : 422, pl_error_name(e), "%s", pl_error_message(e, detail));
}
