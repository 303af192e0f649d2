/* Which file an error is about, and where in it. */
#include "tools/cli/input.h"
#include "base/message.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

enum { DOCUMENT_MAX = 2 << 20 };

/* Reads the file again, which a pipe does not allow. */
static bool read_json(struct pl_wr *out, const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && S_ISREG(st.st_mode) &&
           pl_input_read(out, path, DOCUMENT_MAX) == PL_OK && pl_trimmed(pl_wr_span(out)).n > 0 &&
           pl_trimmed(pl_wr_span(out)).p[0] == '{';
}

static bool is_json_file(const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    return read_json(&text, path);
}

/* The option's value, if it is a file and was given once. */
static const char *only_file(const struct tool *t, const char *option)
{
    const char *path = NULL;
    for (unsigned i = 0; i < t->n_given; i++) {
        if (t->given[i].opt->arg != TOOL_FILE || strcmp(t->given[i].opt->name, option) != 0)
            continue;
        if (path)
            return NULL;
        path = t->given[i].value;
    }
    return path;
}

/* The library takes documents as bytes, so a command that passes several cannot tell which one was
 * refused. The error's name tells. */
static const char *file_at_fault(const struct tool *t, pl_err e, const char *what)
{
    static const struct {
        const char *code, *option; /* `code` starts the error's name */
        bool certain;              /* otherwise only when `what` is no document itself */
    } rows[] = {
        {"POLICY_VERSION", "descriptor", true},
        {"POLICY_", "policy", true},
        {"POLICY_", "grant", true},
        {"GRANT_FILE", "grant", true},
        {"SPLIT_GRANT", "grant", true},
        {"APPROVAL_FILE", "approval", true},
        {"IMPORT_KEY_FILE", "public-key", true},
        {"ANCHOR_FORM", "anchor", true},
        {"ANCHOR_CONFIG", "anchor", true},
        {"JSON_", "grant", false},
        {"JSON_", "policy", false},
        {"JCS_", "grant", false},
        {"STATEMENT_FORM", "grant", false},
    };
    const char *name = pl_code_name(pl_err_code(e));
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        const char *path = only_file(t, rows[i].option);
        if (path && strncmp(name, rows[i].code, strlen(rows[i].code)) == 0 &&
            (rows[i].certain || !is_json_file(what)))
            return path;
    }
    return what;
}

static bool pointer_in(char out[static PL_JSON_POINTER_MAX], const char *detail)
{
    const struct pl_span pointer = pl_detail_pointer(detail);
    snprintf(out, PL_JSON_POINTER_MAX, "%.*s", (int)pointer.n, (const char *)pointer.p);
    return *out;
}

/* Writes FILE:LINE:COLUMN if the file has at least the pointer's first step. */
static bool locate(struct pl_input_fault *out, const char *path, const char *pointer)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    if (!path || !read_json(&text, path))
        return false;
    /* A pointer into a split key's descriptor starts below the member that its MAC covers. */
    char whole[PL_JSON_POINTER_MAX + 16];
    const char *base = pl_json_member(pl_wr_span(&text), "mac").n ? "/descriptor" : "";
    snprintf(whole, sizeof(whole), "%s%s", base, pointer);
    const struct pl_input_place top = pl_input_locate(pl_wr_span(&text), base),
                                place = pl_input_locate(pl_wr_span(&text), whole);
    if (place.line == top.line && place.column == top.column)
        return false;
    snprintf(out->where, sizeof(out->where), "%s:%u:%u", path, place.line, place.column);
    return true;
}

/* The error's own remedy, to correct the value, does not apply to a signed file. */
static void warn_if_signed(struct pl_input_fault *out, pl_err e, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const char *name = pl_code_name(pl_err_code(e));
    const size_t n = strlen(out->cause);
    const bool malformed = strncmp(name, "JSON_", strlen("JSON_")) == 0 ||
                           pl_err_code(e) == PL_E_TIME_FORMAT || pl_err_code(e) == PL_E_GRANT_FILE;
    if (malformed && read_json(&text, path) && pl_input_is_signed(pl_wr_span(&text)))
        snprintf(out->cause + n, sizeof(out->cause) - n, "%s",
                 n ? "; a signature covers this file's values, so use the original"
                   : "a signature covers this file's values; use the original");
}

void tool_blame(struct pl_input_fault *out, const struct tool *t, pl_err e, const char *what,
                const char *detail)
{
    char pointer[PL_JSON_POINTER_MAX];
    const struct pl_input_fault *recorded = pl_input_fault(e);
    snprintf(out->cause, sizeof(out->cause), "%s", detail);
    if (recorded) {
        const bool repeats_path = strncmp(recorded->where, detail, strlen(detail)) == 0;
        memcpy(out->where, recorded->where, sizeof(out->where));
        if (*recorded->cause || repeats_path)
            memcpy(out->cause, recorded->cause, sizeof(out->cause));
        return;
    }
    what = file_at_fault(t, e, what ? what : "");
    snprintf(out->where, sizeof(out->where), "%s", what);
    if (strcmp(detail, what) == 0)
        out->cause[0] = '\0';
    if (pointer_in(pointer, detail))
        (void)locate(out, what, pointer);
    else if (pointer_in(pointer, what) && locate(out, only_file(t, "with"), pointer))
        snprintf(out->cause, sizeof(out->cause), "at %s", pointer);
    warn_if_signed(out, e, what);
}
