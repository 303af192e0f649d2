/* pleiad grant: let an app make keys in the owner's name. */
#include "platform/platform.h"
#include "private/creation.h"
#include "private/customers.h"
#include "policy/statement.h"
#include "private/policy.h"
#include "tools/client.h"
#include "tools/team/team.h"
#include "tools/policy_set.h"
#include "tools/grant/data_owner.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { GRANT_BYTES = 512 * 1024 };

/* ---- issue ---- */

static pl_err order(struct tool *t, const struct tool_home *h, struct pl_app *app,
                    struct pl_grant_spec *spec, char **json)
{
    uint8_t instance[32], id[PL_VAULTS_MAX][PL_ID_BYTES];
    struct pl_place place[PL_VAULTS_MAX];
    char key[PATH_MAX];
    PL_TRY(pl_hsm_folder_vaults(place, &spec->vaults, h->dir));
    PL_REQUIRE(spec->vaults, DEV_LIST);
    for (size_t i = 0; i < spec->vaults; i++)
        memcpy(id[i], place[i].vault_id, sizeof(id[i]));
    PL_TRY(tool_instance(h, instance));
    tool_path(key, h, "owner.pem");
    spec->instance_id = instance;
    spec->owner_key = key;
    spec->vault_id = (const uint8_t(*)[PL_ID_BYTES])id;
    spec->count = (uint32_t)tool_number(t, "count", 16);
    spec->life_s = (int64_t)tool_number(t, "days", 1) * 86400;
    const char *type = tool_text(t, "type");
    return pl_hsm_grant_make(json, app, spec, type ? type : "raw_share");
}

/* Leaves `out` empty unless the policy has exactly one profile. */
static void only_profile(char out[static TOOL_PROFILE_NAME], struct pl_span policy)
{
    struct pl_json j;
    struct pl_span name;
    unsigned n = 0;
    pl_json_init(&j, pl_json_member(policy, "profiles"));
    for (pl_json_object(&j); pl_json_key(&j, &name); pl_json_skip(&j), n++)
        snprintf(out, TOOL_PROFILE_NAME, "%.*s", (int)name.n, (const char *)name.p);
    if (n != 1)
        *out = 0;
}

static int check_for_owner(struct tool *t)
{
    if (tool_text(t, "identity"))
        return tool_usage(t, "--identity goes with a data owner's template");
    if (tool_flag(t, "details"))
        return tool_usage(t, "--details goes with a data owner's template");
    if (pl_team_is_folder(tool_home_name(t)))
        return tool_not_for_team(t, "a team has no grants; approve the policy with `pleiad team "
                                    "add --policy FILE NAME`, and give the application that file");
    return -1;
}

/* A sole owner's folder also adds its defaults to the policy of a typed key. */
static pl_err open_folder(struct tool *t, struct tool_home *h, struct pl_app **app,
                          struct pl_wr *policy)
{
    PL_TRY(tool_home(h, t, false));
    PL_TRY(tool_app(app, h, false));
    if (!tool_text(t, "type") || pl_customer_is_folder(h->dir))
        return PL_OK;
    return pl_grant_follow_defaults(policy, *app, h->dir, tool_text(t, "type"));
}

static int issue(struct tool *t)
{
    struct tool_home h;
    struct pl_app *app PL_CLEANUP(tool_app_close) = NULL;
    char *json PL_CLEANUP(tool_text_free) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char first[TOOL_PROFILE_NAME] = "";
    const char *profile = tool_text(t, "profile"), *name = tool_text(t, "name"),
               *owner = tool_text(t, "owner") ? tool_text(t, "owner") : "me";
    int code = tool_policy_set(t, tool_text(t, "policy"), &text, first);
    if (code >= 0)
        return code;
    if (pl_is_data_owners((struct pl_bytes){text.p, text.n}))
        return tool_data_grant_issue(t, (struct pl_bytes){text.p, text.n});
    code = check_for_owner(t);
    if (code >= 0)
        return code;
    if (!*first)
        only_profile(first, pl_wr_span(&text));
    if (!profile && !*first)
        return tool_usage(t, "name the app's profile with --profile or --set");
    pl_err e = pl_customer_is_folder(tool_home_name(t))
                   ? pl_customer_renew_policy(&text, tool_home_name(t), owner)
                   : PL_OK;
    if (e != PL_OK)
        return tool_use_fail(t, tool_text(t, "policy"), e);
    e = open_folder(t, &h, &app, &text);
    if (e != PL_OK)
        return tool_app_fail(t, app, tool_home_name(t), e);
    struct pl_grant_spec spec = {.name = name ? name : "grant",
                                 .owner_name = owner,
                                 .policy = text.p,
                                 .policy_bytes = text.n,
                                 .profile = profile ? profile : first,
                                 .auto_migrate = tool_flag(t, "auto-migrate")};
    e = order(t, &h, app, &spec, &json);
    return e == PL_OK ? tool_deliver(t, json) : tool_app_fail(t, app, tool_text(t, "policy"), e);
}

/* ---- show ---- */

/* A string member of the SDK's description; empty if it is missing. */
static const char *member(char out[static 129], struct pl_span object, const char *name)
{
    struct pl_json j;
    pl_json_init(&j, pl_json_member(object, name));
    return pl_json_str(&j, out, 129, 0, NULL) ? out : "";
}

static pl_err tell_table(const struct tool *t, struct pl_span grant)
{
    static const char *const heads[] = {"VAULT", "OWNER'S KEY THERE", "EXPIRES"};
    struct tool_table tab = tool_table(3, heads);
    struct pl_span vault;
    struct pl_json j;
    char text[129];
    printf("grant  ");
    tool_put(stdout, member(text, grant, "name"));
    printf("\nowner  %s\n\n", member(text, grant, "owner_spki_sha256"));
    pl_json_init(&j, pl_json_member(grant, "vaults"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &vault);) {
        const char *id = member(text, vault, "vault_id");
        tool_cellf(&tab, "%.16s", id[strspn(id, "0")] ? id : "any");
        tool_cellf(&tab, "%.16s", member(text, vault, "owner_spki_sha256"));
        tool_cell(&tab, member(text, vault, "expires"));
    }
    return tool_table_print(t, &tab);
}

static int show(struct tool *t)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_hsm_result *grant = NULL;
    pl_err e = tool_read(&text, t->args[0], GRANT_BYTES);
    if (e == PL_OK && pl_is_data_owners((struct pl_bytes){text.p, text.n}))
        return tool_data_grant_show(t, (struct pl_bytes){text.p, text.n});
    if (e == PL_OK)
        e = pl_grant_describe(&grant, text.p, text.n);
    if (e == PL_OK) {
        const struct pl_span json = pl_span_str(pl_hsm_result_bytes(grant, NULL));
        e = t->json ? tool_json(t, json) : tell_table(t, json);
    }
    pl_hsm_result_free(grant);
    return e == PL_OK ? TOOL_DONE : tool_fail(t, t->args[0], e);
}

static const struct tool_opt issue_opts[] = {
    TOOL_HOME_OPT,
    {.name = "policy",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .required = true,
     .help = "the policy of the keys that are created under the grant"},
    TOOL_SET_OPT,
    {.name = "profile",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "the profile of the app that may use the grant (default: the first --set)"},
    {.name = "owner",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "your name in principals.owner (default: me)"},
    {.name = "name",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "the grant's name, or that of a data owner's key"},
    {.name = "type",
     .arg = TOOL_CHOICE,
     .meta = "TYPE",
     .choices = TOOL_TYPES(granted),
     .help = "the type of the keys; the default is raw_share, for `key split`, or aes256_gcm for a "
             "data owner"},
    {.name = "count",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = PL_GRANT_COUNT_MAX,
     .help = "the most keys that may be created at each vault (default 16)"},
    {.name = "days",
     .arg = TOOL_NUMBER,
     .meta = "N",
     .min = 1,
     .max = 365,
     .help = "the validity period (default 1)"},
    TOOL_MIGRATE_OPT,
    TOOL_DATA_OWNER_KEY_OPT,
    TOOL_DATA_OWNER_DETAILS_OPT,
    {.name = "out", .arg = TOOL_FILE, .meta = "FILE", .help = "write to a new file"},
    {0},
};

const struct tool_cmd tool_grant[] = {
    {.verb = "issue",
     .summary = "sign a grant for the listed vaults, or a data owner's template, offline",
     .args = "",
     .opts = issue_opts,
     .example = "pleiad grant issue --policy examples/disk.json --set "
                "profiles.billing-v1=@billing.profile --out grant.json",
     .run = issue},
    {.verb = "amend",
     .summary = "as a data owner, agree to new builds or change your key's state, offline",
     .args = "GRANT",
     .min_args = 1,
     .max_args = 1,
     .opts = tool_grant_amend_opts,
     .example = "pleiad grant amend alice.grant --state frozen --out frozen.grant",
     .run = tool_grant_amend},
    {.verb = "apply",
     .summary = "send a data owner's new grant to the vaults",
     .args = "GRANT",
     .min_args = 1,
     .max_args = 1,
     .opts = tool_grant_apply_opts,
     .example = "pleiad grant apply frozen.grant",
     .run = tool_grant_apply},
    {.verb = "show",
     .summary = "verify a grant file and print what it allows",
     .args = "FILE",
     .min_args = 1,
     .max_args = 1,
     .example = "pleiad grant show grant.json",
     .run = show},
    {0},
};
