#include "tools/grant/data_owner.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/key.h"
#include "private/team.h"
#include "tools/policy_set.h"

#include <string.h>

enum { DAY_S = 86400 };

static struct pl_bytes bytes_of(const struct pl_wr *w) { return (struct pl_bytes){w->p, w->n}; }

static struct pl_bytes result_bytes(const struct pl_hsm_result *r)
{
    struct pl_bytes b;
    b.p = pl_hsm_result_bytes(r, &b.n);
    return b;
}

/* The library takes an empty document for an absent one. */
static int read_document(const struct tool *t, struct pl_wr *out, const char *path)
{
    const pl_err e = tool_read(out, path, TOOL_FILE_MAX);
    if (e != PL_OK)
        return tool_fail(t, path, e);
    return out->n ? -1 : tool_fail_with(t, path, PL_FAIL(TRUNCATED), "the file is empty");
}

static int refuse_options(const struct tool *t, const char *const *name)
{
    for (; *name; name++)
        if (tool_flag(t, *name))
            return tool_usage(t, "--%s does not apply to a data owner's key", *name);
    return -1;
}

/* ---- The owner ------------------------------------------------------------------------------- */

static int sign(struct tool *t, struct pl_data_grant_spec *spec, const char *subject)
{
    struct pl_signing_key *key PL_CLEANUP(pl_signing_key_cleanup) = NULL;
    struct pl_hsm_result *draft PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_hsm_result *grant PL_CLEANUP(pl_result_cleanup) = NULL;
    char own[PL_HSM_PATH_SIZE] = "";
    const char *identity = tool_text(t, "identity");
    pl_err e = identity ? PL_OK : pl_folder_key_name(own, tool_home_name(t));
    if (e == PL_OK)
        e = pl_signing_key_open(&key, identity ? identity : own);
    if (e != PL_OK)
        return tool_use_fail(t, identity ? identity : own, e);
    spec->key = key;
    e = pl_data_grant_draft(&draft, spec);
    if (e == PL_OK)
        e = pl_data_grant_sign(&grant, result_bytes(draft), key);
    if (e == PL_OK)
        e = tool_data_grant_print(stderr, result_bytes(draft), spec->previous,
                                  tool_flag(t, "details"));
    if (e != PL_OK)
        return tool_use_fail(t, subject, e);
    if (spec->policy.n)
        fprintf(stderr, "To agree, send this grant to the provider. To decline, delete it.%s\n",
                tool_flag(t, "details") ? "" : " --details shows the measurements.");
    return tool_deliver(t, result_bytes(grant).p);
}

int tool_data_grant_issue(struct tool *t, struct pl_bytes template)
{
    static const char *const unused[] = {"profile", "owner", "auto-migrate", "count", NULL};
    struct pl_data_grant_spec spec = {.policy = template,
                                      .name = tool_text(t, "name"),
                                      .type = tool_text(t, "type"),
                                      .life_s = (int64_t)tool_number(t, "days", 1) * DAY_S};
    if (!spec.name)
        return tool_usage(t, "a data owner's grant needs --name, the name of the key");
    const int code = refuse_options(t, unused);
    return code >= 0 ? code : sign(t, &spec, tool_text(t, "policy"));
}

int tool_grant_amend(struct tool *t)
{
    struct pl_wr previous PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr template PL_CLEANUP(pl_wr_free) = {0};
    const char *policy = tool_text(t, "policy"), *state = tool_text(t, "state");
    char first[TOOL_PROFILE_NAME];
    if (!policy && !state)
        return tool_usage(t, "give --policy with a new template, or --state");
    if (!policy && tool_text(t, "only"))
        return tool_usage(t, "--only needs --policy");
    if (!policy)
        tool_note_unused(t, "set", "without --policy");
    int code = read_document(t, &previous, t->args[0]);
    if (code < 0 && policy)
        code = tool_policy_set(t, policy, &template, first);
    if (code >= 0)
        return code;
    if (policy && !pl_is_data_owners(bytes_of(&template)))
        return tool_fail_with(t, policy, PL_FAIL(JSON_MISSING),
                              "this is no template from `pleiad policy new --data-owner`");
    if (tool_text(t, "only") && strcmp(tool_text(t, "only"), "application") == 0)
        tool_note(
            t, "warning: this declines any new vault build in the template, and you LOSE your key "
               "when the provider has moved to that build");
    return sign(t,
                &(struct pl_data_grant_spec){.policy = bytes_of(&template),
                                             .previous = bytes_of(&previous),
                                             .state = state,
                                             .only = tool_text(t, "only")},
                t->args[0]);
}

int tool_data_grant_show(struct tool *t, struct pl_bytes document)
{
    struct pl_hsm_result *description PL_CLEANUP(pl_result_cleanup) = NULL;
    pl_err e = t->json ? pl_data_grant_describe(&description, document, (struct pl_bytes){0})
                       : tool_data_grant_print(stdout, document, (struct pl_bytes){0}, true);
    if (description)
        e = tool_json(t, pl_span_str(result_bytes(description).p));
    return e == PL_OK ? TOOL_DONE : tool_use_fail(t, t->args[0], e);
}

/* ---- Anybody --------------------------------------------------------------------------------- */

int tool_grant_apply(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    struct pl_wr grant PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr descriptor PL_CLEANUP(pl_wr_free) = {0};
    size_t copies;
    int code = tool_use_connect(t, &u, false, tool_text(t, "identity"));
    if (code < 0)
        code = read_document(t, &grant, t->args[0]);
    if (code < 0 && tool_text(t, "descriptor"))
        code = read_document(t, &descriptor, tool_text(t, "descriptor"));
    if (code >= 0)
        return code;
    const pl_err e = pl_data_grant_apply(u.hsm, bytes_of(&grant), bytes_of(&descriptor), &copies);
    if (e != PL_OK)
        return tool_use_fail(
            t, pl_err_code(e) == PL_E_DESCRIPTOR_FORM ? tool_text(t, "descriptor") : t->args[0], e);
    printf(t->json ? "{\"copies\":%zu}\n" : "all %zu copies of the key have this grant\n", copies);
    return TOOL_DONE;
}

/* ---- The application ------------------------------------------------------------------------- */

static bool says(struct pl_span terms, const char *member, const char *value)
{
    const struct pl_span quoted = pl_json_member(terms, member);
    return quoted.n >= 2 && pl_span_is(pl_span_sub(quoted, 1, quoted.n - 2), value);
}

static int check_creation(const struct tool *t, const struct pl_hsm_key_spec *spec)
{
    static const char *const unused[] = {"exportable", "fault-check", "vault", "threshold", "n",
                                         "replicas",   "owner",       "kek",   NULL};
    struct pl_hsm_result *description PL_CLEANUP(pl_result_cleanup) = NULL;
    const pl_err e = pl_data_grant_describe(&description, spec->grant, (struct pl_bytes){0});
    if (e != PL_OK)
        return tool_use_fail(t, tool_text(t, "grant"), e);
    const struct pl_span terms = pl_span_str(result_bytes(description).p);
    if (!says(terms, "kind", "grant"))
        return tool_fail(t, tool_text(t, "grant"), PL_FAIL(GRANT_OWNER));
    if (!says(terms, "name", spec->name) || !says(terms, "type", spec->type))
        return tool_fail_with(t, tool_text(t, "grant"), PL_FAIL(GRANT_OTHER),
                              "--name and --type must be those that `pleiad grant show` prints");
    if (!spec->descriptor)
        return tool_usage(t,
                          "the team has no record of a data owner's key; give --descriptor FILE");
    if (tool_exists(spec->descriptor))
        return tool_fail(t, spec->descriptor, PL_FAIL(FILE_EXISTS));
    tool_note_unused(t, "diversity", "on a data owner's key");
    return refuse_options(t, unused);
}

int tool_owned_key_create(struct tool *t, struct tool_use *u, const struct pl_hsm_key_spec *spec)
{
    struct pl_span descriptor;
    const int code = check_creation(t, spec);
    if (code >= 0)
        return code;
    pl_err e = pl_hsm_owner_key(&u->key, u->hsm, spec->grant, (struct pl_bytes){0});
    if (e != PL_OK)
        return tool_use_fail(t, spec->name, e);
    descriptor.p = pl_hsm_key_descriptor(u->key, &descriptor.n);
    e = pl_file_write(spec->descriptor, descriptor, 0600, PL_FILE_NEW);
    if (e == PL_OK && t->json)
        e = tool_json(t, descriptor);
    if (e != PL_OK)
        return tool_fail(t, spec->descriptor, e);
    if (!t->json) {
        printf("the owner's %s key %s is ready; its descriptor is ", spec->type, spec->name);
        tool_put(stdout, spec->descriptor);
        putchar('\n');
    }
    tool_use_print_custody(t, u->key, spec);
    return TOOL_DONE;
}

const struct tool_opt tool_grant_amend_opts[] = {
    {.name = "policy",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "agree to this template, and so to its builds and to no others"},
    {.name = "only",
     .arg = TOOL_CHOICE,
     .meta = "PART",
     .choices = "application,vaults",
     .help = "agree only to this part of the template, and keep the other as it is"},
    TOOL_SET_OPT,
    {.name = "state",
     .arg = TOOL_CHOICE,
     .meta = "STATE",
     .choices = "active,frozen,deleted",
     .help = "the key's new state; active also accepts the vaults' present trust settings"},
    TOOL_DATA_OWNER_KEY_OPT,
    TOOL_DATA_OWNER_DETAILS_OPT,
    {.name = "out", .arg = TOOL_FILE, .meta = "FILE", .help = "write to a new file"},
    TOOL_HOME_OPT,
    {0},
};

const struct tool_opt tool_grant_apply_opts[] = {
    {.name = "descriptor",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "the descriptor of the key (default: the vaults look the key up)"},
    TOOL_OWN_ANCHOR_OPT,
    TOOL_IDENTITY_OPT,
    TOOL_CALL_DEADLINE_OPT,
    TOOL_HOME_OPT,
    {0},
};
