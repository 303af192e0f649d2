/* Reading the documents that a command is given. */
#include "policy/policy.h"
#include "tools/cli/input.h"

#include <string.h>

static bool is_json(struct pl_span text, const char *path)
{
    const char *dot = strrchr(path, '.');
    text = pl_trimmed(text);
    while (pl_input_plain(&text)) /* such as a no-break space, which the check then names */
        text = pl_trimmed(text);
    return (text.n && text.p[0] == '{') || (dot && strcmp(dot, ".json") == 0) ||
           pl_input_mentions_type(text);
}

/* Puts the profile's place in the anchor before the pointer of an error. */
static pl_err load_profiles(struct pl_crypto *c, struct pl_span list, struct pl_refusal *why)
{
    struct pl_profile profile;
    struct pl_span item;
    struct pl_json j;
    unsigned i = 0;
    pl_json_init(&j, list);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item); i++) {
        const pl_err e = pl_profile_load(&profile, NULL, c, item, why);
        if (e == PL_OK)
            continue;
        const struct pl_refusal inner = *why;
        snprintf(why->pointer, sizeof(why->pointer), "/vault_profiles/%u%.200s", i, inner.pointer);
        return e;
    }
    return PL_OK;
}

static pl_err load(struct pl_span json, struct pl_refusal *why)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_policy *policy PL_CLEANUP(pl_policy_cleanup) = NULL;
    struct pl_profile profile;
    PL_TRY(pl_crypto_new(&c));
    if (pl_json_member(json, "pleiad_policy").n)
        return pl_policy_load(&policy, c, json, why);
    if (pl_json_member(json, "tee").n)
        return pl_profile_load(&profile, NULL, c, json, why);
    return load_profiles(c, pl_json_member(json, "vault_profiles"), why);
}

/* Records where the strict readers will refuse this document. It is not refused here, because the
 * command may still complete it, as --set does. The record applies only if they later fail with the
 * same error value, by when the document may be a part of another. */
static pl_err find_mistake(struct pl_span written, struct pl_span json, const char *path)
{
    struct pl_refusal why = {.pointer = ""};
    PL_TRY(pl_input_json_strict(written, path));
    if (pl_input_is_signed(json))
        return PL_OK;
    const pl_err e = load(json, &why);
    return pl_input_blame_at(e, path, written, why.pointer, why.is_generic ? "" : why.text);
}

pl_err tool_document_read(struct pl_wr *out, const char *path, size_t max)
{
    PL_TRY(pl_input_read(out, path, max));
    pl_input_mail(out);
    if (!is_json(pl_wr_span(out), path))
        return PL_OK;
    struct pl_wr written PL_CLEANUP(pl_wr_free) = pl_wr_heap(out->n + 1);
    pl_wr_bytes(&written, pl_wr_span(out));
    PL_TRY(pl_wr_end(&written));
    PL_TRY(pl_input_document(out, path));
    (void)find_mistake(pl_wr_span(&written), pl_wr_span(out), path);
    return PL_OK;
}
