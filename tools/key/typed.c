/* pleiad key create, public and export. */
#include "private/replicas.h"
#include "private/team.h"
#include "base/message.h"
#include "tools/cli/keys.h"
#include "tools/cli/tracking.h"
#include "tools/policy_set.h"
#include "tools/use/use.h"
#include "tools/grant/data_owner.h"

#include <string.h>

/* ---- create ---------------------------------------------------------------------------------- */

static int check_create(const struct tool *t, bool is_blob)
{
    if (is_blob != (tool_text(t, "kek") != NULL))
        return tool_usage(t, "--kek goes with --type wrapped_blob, and that type needs it");
    if (tool_number(t, "replicas", 1) > 1 && is_blob)
        return tool_usage(t, "--replicas does not go with --type wrapped_blob");
    if (!is_blob && (t->n_args || tool_text(t, "context")))
        return tool_usage(t, "only --type wrapped_blob takes a FILE and --context");
    static const char *const placing[] = {"n", "diversity", "vault"};
    for (size_t i = 0; is_blob && i < sizeof(placing) / sizeof(*placing); i++)
        tool_note_unused(t, placing[i], "on a wrapped_blob, which stays in a vault of its --kek");
    return -1;
}

static bool read_custody(struct tool *t, struct pl_hsm_key_spec *spec)
{
    unsigned vendors;
    spec->threshold = tool_number(t, "threshold", 0);
    if (!tool_takes(t, "replicas"))
        return true;
    const bool good = tool_diversity(t, &vendors);
    spec->replicas = tool_number(t, "replicas", 0);
    spec->members = tool_number(t, "n", 0);
    spec->vendors = vendors;
    return good;
}

void tool_note_unused_with_policy(const struct tool *t)
{
    if (!tool_text(t, "policy")) {
        tool_note_unused(t, "owner", "without --policy");
        tool_note_unused(t, "auto-migrate", "without --policy");
    } else if (pl_team_is_folder(tool_home_name(t))) {
        tool_note_unused(t, "owner", "in a team, which owns its keys itself");
    }
}

static void note_unused(const struct tool *t, const struct pl_hsm_key_spec *spec)
{
    tool_note_unused_with_policy(t);
    if (!pl_op_fits(PL_OP_SIGN, pl_key_type_of(pl_span_str(spec->type))))
        tool_note_unused(t, "fault-check", "on a type of key that does not sign");
}

int tool_key_spec(struct tool *t, struct pl_hsm_key_spec *spec, struct pl_wr *text)
{
    const char *policy = tool_text(t, "policy"), *grant = tool_use_option(t, "grant");
    char first_profile[TOOL_PROFILE_NAME];
    *spec =
        PL_HSM_KEY_SPEC(.name = tool_text(t, "name"), .type = tool_text(t, "type"),
                        .owner_name = tool_text(t, "owner"),
                        .descriptor = tool_use_option(t, "descriptor"),
                        .vault = tool_text(t, "vault"), .exportable = tool_flag(t, "exportable"),
                        .fault_check = tool_flag(t, "fault-check"),
                        .auto_migrate = tool_flag(t, "auto-migrate"));
    if (!read_custody(t, spec))
        return TOOL_USAGE;
    if (policy && grant)
        return tool_usage(t, "a grant brings its own policy: give --grant or --policy");
    if (tool_text(t, "set") && !policy)
        return tool_usage(t, "--set goes with --policy");
    note_unused(t, spec);
    if (!policy && !grant)
        return -1;
    const pl_err e = grant ? tool_read(text, grant, TOOL_FILE_MAX) : PL_OK;
    if (e != PL_OK)
        return tool_fail(t, grant, e);
    const int code = policy ? tool_policy_set(t, policy, text, first_profile) : -1;
    if (code >= 0)
        return code;
    if (text->n == 0) /* the SDK would take it for the default policy */
        return tool_fail_with(t, policy ? policy : grant, PL_FAIL(TRUNCATED), "the file is empty");
    *(policy ? &spec->policy : &spec->grant) = (struct pl_bytes){text->p, text->n};
    return -1;
}

static int begin_create(struct tool *t, struct tool_use *u)
{
    const char *kek = tool_text(t, "kek");
    int code = tool_use_connect(t, u, !tool_text(t, "grant"), tool_text(t, "identity"));
    if (code < 0 && kek)
        code = tool_use_open_key(t, u, kek);
    return code < 0 && kek ? tool_use_prepare(t, u, PL_HSM_UNWRAP) : code;
}

/* The first member generates a threshold RSA key. */
static void note_dealer(const struct tool *t, const struct pl_hsm_key *key)
{
    char id[9];
    if (!pl_hsm_key_threshold(key) || strncmp(pl_hsm_key_type(key), "rsa", 3) != 0)
        return;
    pl_hex(id, pl_span(pl_hsm_key_replica(key, 0)->vault_id, sizeof(id) / 2));
    tool_note(t, "vault %s had this key whole while it generated it, and now has only its parts",
              id);
}

int tool_key_create(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_hsm_key *key;
    struct pl_hsm_key_spec spec;
    int code = check_create(t, strcmp(tool_text(t, "type"), "wrapped_blob") == 0);
    if (code < 0)
        code = begin_create(t, &u); /* first: a TEE measures the process before it reads files */
    if (code < 0)
        code = tool_key_spec(t, &spec, &text);
    if (code >= 0)
        return code;
    if (pl_is_data_owners(spec.grant))
        return tool_owned_key_create(t, &u, &spec);
    const pl_err e = u.key ? pl_hsm_key_keep(&key, u.key, &u.call, &spec)
                           : pl_hsm_key_create(&key, u.hsm, &spec);
    const bool about_policy = pl_detail_is_about_policy(pl_hsm_detail());
    if (e != PL_OK)
        return tool_use_fail(t, about_policy ? tool_text(t, "policy") : spec.name, e);
    code = tool_use_print_created(t, key, &spec);
    note_dealer(t, key);
    pl_hsm_key_close(key);
    return code;
}

/* ---- public, export -------------------------------------------------------------------------- */

int tool_key_public_half(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    const char *word = tool_text(t, "format");
    const bool age = word && strncmp(word, "age", strlen("age")) == 0;
    const enum pl_hsm_format format = tool_use_format(t, PL_HSM_PEM);
    const enum tool_output how =
        format == PL_HSM_RAW || format == PL_HSM_DER ? TOOL_OUT_BYTES : TOOL_OUT_TEXT;
    if (tool_is_openpgp(t))
        return tool_openpgp(t);
    if (tool_text(t, "user-id") || tool_text(t, "approval"))
        return tool_usage(t, "--user-id and --approval go with the OpenPGP formats");
    int code = tool_use_check_output(t, how);
    if (code < 0)
        code = tool_use_begin(t, &u);
    if (code >= 0)
        return code;
    u.options =
        PL_HSM_OPTIONS(.version = (uint32_t)tool_number(t, "key-version", 0), .key_id = true);
    if (format == PL_HSM_SSH)
        tool_use_pin_version(&u);
    const pl_err e = pl_hsm_public_key(u.key, age ? PL_HSM_RAW : format, &u.options, &u.result);
    if (e == PL_OK && age)
        return tool_age_public(t, &u, strcmp(word, "age") != 0);
    return e == PL_OK ? tool_use_print(t, &u, "public_key", how) : tool_use_fail(t, u.subject, e);
}

/* One version of a rotated key would pass for a backup, although it opens only part of the data. */
static bool is_partial_export(const struct tool *t, const struct tool_use *u)
{
    const struct pl_type_row *row = tool_use_row(u);
    return !tool_text(t, "key-version") && pl_hsm_result_version(u->result) > 1 &&
           (pl_type_has(row, PL_OP_UNWRAP) || pl_type_has(row, PL_OP_AGREE));
}

int tool_key_export(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    int code = tool_use_check_output(t, TOOL_OUT_BYTES);
    if (code < 0)
        code = tool_use_begin(t, &u);
    if (code < 0)
        code = tool_use_prepare(t, &u, PL_HSM_EXPORT);
    pl_err e = PL_OK;
    if (code < 0)
        code = tool_use_run(&e, t, &u);
    if (code >= 0)
        return code;
    e = tool_note_unsearched(t, e);
    if (e == PL_OK && is_partial_export(t, &u))
        return tool_fail_with(t, u.subject, PL_FAIL(CALL_ARGUMENT),
                              "the key has %u versions, and an export has only one, which decrypts "
                              "nothing of the others; name each with --key-version",
                              (unsigned)pl_hsm_result_version(u.result));
    return e == PL_OK ? tool_use_print(t, &u, "private_key", TOOL_OUT_BYTES)
                      : tool_use_fail(t, u.subject, e);
}

/* ---- Options --------------------------------------------------------------------------------- */

const struct tool_opt tool_key_create_opts[] = {
    {.name = "type",
     .arg = TOOL_CHOICE,
     .meta = "TYPE",
     .choices = TOOL_TYPES(created),
     .help = "the type of the key",
     .required = true},
    TOOL_KEY_SPEC_OPTS,
    TOOL_REPLICAS_OPT("keep it in this many vaults (default: the folder's setting, or 3)"),
    TOOL_THRESHOLD_OPTS,
    TOOL_GRANT_OPT(false),
    TOOL_NEW_DESCRIPTOR_OPT,
    {.name = "kek",
     .arg = TOOL_TEXT,
     .meta = "KEY",
     .help = "wrapped_blob: the key that wrapped the blob in FILE or standard input"},
    TOOL_CONTEXT_OPT,
    TOOL_OWN_ANCHOR_OPT,
    TOOL_IDENTITY_OPT,
    TOOL_TOKEN_OPT,
    TOOL_CALL_DEADLINE_OPT,
    TOOL_HOME_OPT,
    {0},
};
const struct tool_opt tool_key_public_opts[] = {
    TOOL_KEY_OPT(true),
    {.name = "format",
     .arg = TOOL_CHOICE,
     .meta = "FORMAT",
     .choices = "pem,ssh,jwk,jwks,der,raw,openpgp,openpgp-binary,age,age-identity",
     .help = "the format; the default is pem"},
    TOOL_USER_ID_OPT,
    TOOL_KEY_VERSION_OPT,
    TOOL_USE_OPTS,
    {0},
};
const struct tool_opt tool_key_export_opts[] = {
    TOOL_KEY_OPT(true), TOOL_KEY_VERSION_OPT, TOOL_USE_OPTS, {0}};
