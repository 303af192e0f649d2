#include "tools/cli/data_grant.h"

#include <stdlib.h>

static void put_string(FILE *to, struct pl_span json)
{
    char *text = malloc(json.n + 1);
    struct pl_json j;
    pl_json_init(&j, json);
    if (text && pl_json_str(&j, text, json.n + 1, 0, NULL))
        tool_put(to, text);
    else /* it is canonical, and so has no control characters */
        fwrite(json.p, 1, json.n, to);
    free(text);
}

static void put_row(FILE *to, const char *label, struct pl_span json)
{
    if (!json.n || pl_span_is(json, "\"\""))
        return;
    fprintf(to, "%-13s", label);
    put_string(to, json);
    fputc('\n', to);
}

static void put_profiles(FILE *to, const char *label, struct pl_span profiles)
{
    struct pl_span name, profile;
    struct pl_json j;
    pl_json_init(&j, profiles);
    for (pl_json_object(&j); pl_json_key(&j, &name);) {
        fprintf(to, "%-13s%.*s ", label, (int)name.n, (const char *)name.p);
        if (pl_json_raw(&j, &profile))
            put_string(to, profile);
        fputc('\n', to);
    }
}

static void put_readers(FILE *to, struct pl_span readers)
{
    struct pl_span reader;
    struct pl_json j;
    pl_json_init(&j, readers);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &reader);)
        put_row(to, "reader", reader);
}

static void put_details(FILE *to, struct pl_span json)
{
    static const char *const rows[][2] = {
        {"document", "kind"}, {"application", "app"}, {"team", "team"},
        {"key", "name"},      {"type", "type"},       {"owner", "owner"},
        {"serial", "serial"}, {"state", "state"},     {"create by", "create_until"}};
    fputc('\n', to);
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        put_row(to, rows[i][0], pl_json_member(json, rows[i][1]));
    put_profiles(to, "build", pl_json_member(json, "profiles"));
    put_profiles(to, "vault build", pl_json_member(json, "vault_profiles"));
    put_row(to, "changes", pl_json_member(json, "changes"));
    put_readers(to, pl_json_member(json, "readers"));
}

pl_err tool_data_grant_print(FILE *to, struct pl_bytes document, struct pl_bytes previous,
                             bool with_details)
{
    struct pl_hsm_result *description;
    PL_TRY(pl_data_grant_describe(&description, document, previous));
    const struct pl_span json = pl_span_str(pl_hsm_result_bytes(description, NULL));
    put_string(to, pl_json_member(json, "decision"));
    fputc('\n', to);
    put_string(to, pl_json_member(json, "who_else"));
    fputc('\n', to);
    if (pl_span_is(pl_json_member(json, "sealed"), "true"))
        fputs("The vaults are sealed, so the key has no backup.\n", to);
    if (pl_span_is(pl_json_member(json, "separable"), "true"))
        fputs("These are two questions. To agree to one of them, give --only application or --only "
              "vaults.\n",
              to);
    if (with_details)
        put_details(to, json);
    pl_hsm_result_free(description);
    return PL_OK;
}
