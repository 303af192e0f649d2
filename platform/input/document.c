/* Pleiad's own documents, recognised by their content. */
#include "platform/input/internal.h"

#include <stdio.h>

static bool has(struct pl_span object, const char *name)
{
    return pl_json_member(object, name).n > 0;
}

static bool has_type(struct pl_span object, const char *prefix)
{
    struct pl_span type = pl_json_member(object, "typ");
    return pl_input_skip(&type, "\"") && pl_input_skip(&type, prefix);
}

/* Those that people write or edit. No signature covers them. */
static bool is_written(struct pl_span json)
{
    return has(json, "pleiad_policy") || has(json, "tee") || has_type(json, "pleiad-anchor-") ||
           has_type(json, "pleiad-scenario-");
}

bool pl_input_is_signed(struct pl_span json)
{
    return (has_type(json, "pleiad-") && !is_written(json)) || has(json, "pleiad_grant") ||
           (has(json, "descriptor") && has(json, "mac"));
}

static enum pl_input_kind kind_of_key(struct pl_span text)
{
    if (pl_text_from(text, "PRIVATE KEY-----").n)
        return PL_INPUT_PRIVATE_KEY;
    return pl_text_from(text, "PUBLIC KEY-----").n ? PL_INPUT_PUBLIC_KEY : PL_INPUT_UNKNOWN;
}

enum pl_input_kind pl_input_kind_of(struct pl_span text)
{
    static const struct {
        const char *type, *field; /* the start of "typ", or else a field that only this kind has */
        enum pl_input_kind kind;
    } rows[] = {
        {"pleiad-invitation-", NULL, PL_INPUT_INVITATION},
        {"pleiad-approval-file-", NULL, PL_INPUT_REQUEST},
        {"pleiad-roster-request-", NULL, PL_INPUT_REQUEST},
        {"pleiad-waiting-file-", NULL, PL_INPUT_REQUEST},
        {"pleiad-restore-", NULL, PL_INPUT_RESTORE},
        {"pleiad-anchor-", NULL, PL_INPUT_ANCHOR},
        {"pleiad-key-descriptor-", NULL, PL_INPUT_DESCRIPTOR},
        {"pleiad-owned-key-", NULL, PL_INPUT_DESCRIPTOR},
        {"pleiad-data-grant-", NULL, PL_INPUT_GRANT},
        {"pleiad-", NULL, PL_INPUT_OTHER},
        {NULL, "pleiad_policy", PL_INPUT_POLICY},
        {NULL, "pleiad_grant", PL_INPUT_GRANT},
        {NULL, "tee", PL_INPUT_PROFILE},
        {NULL, "mac", PL_INPUT_DESCRIPTOR},
    };
    if (!pl_text_from(text, "{").n)
        return kind_of_key(text);
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        if (rows[i].type ? has_type(text, rows[i].type) : has(text, rows[i].field))
            return rows[i].kind;
    return has_type(pl_json_member(text, "statement"), "pleiad-reply-") ? PL_INPUT_REPLY
                                                                        : PL_INPUT_UNKNOWN;
}

bool pl_input_mentions_type(struct pl_span text)
{
    return pl_text_from(text, "{").n &&
           (pl_text_from(text, "\"pleiad-").n || pl_text_from(text, "\"pleiad_").n);
}

pl_err pl_input_blame_at(pl_err e, const char *path, struct pl_span text, const char *pointer,
                         const char *cause)
{
    char more[PL_JSON_POINTER_MAX + 256];
    snprintf(more, sizeof(more), "at %s%s%s", *pointer ? pointer : "the document",
             *cause ? ": " : "", cause);
    return pl_input_blame(e, path, pl_input_locate(text, pointer), more);
}

pl_err pl_input_document(struct pl_wr *file, const char *path)
{
    struct pl_input_refusal why = {.cause = ""};
    pl_input_text(file);
    pl_input_mail(file);
    const struct pl_span json = pl_wr_span(file);
    PL_TRY(pl_input_json_check(json, path));
    if (is_written(json)) {
        const pl_err e = pl_input_values(file, &why);
        return e == PL_OK ? e : pl_input_blame_at(e, path, json, why.pointer, why.cause);
    }
    if (pl_input_is_signed(json))
        pl_input_canonical(file);
    return pl_wr_end(file);
}

pl_err pl_input_read_document(struct pl_wr *out, const char *path, size_t max)
{
    PL_TRY(pl_input_read(out, path, max));
    return pl_input_document(out, path);
}
