/* pleiad key attest and verify-attestation. */
#include "private/threshold.h"
#include "tools/import/import.h"

int tool_key_attest(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    const int code = tool_use_begin(t, &u);
    if (code >= 0)
        return code;
    const pl_err e = pl_hsm_key_attest(u.key, &u.result);
    if (e != PL_OK)
        return tool_use_fail(t, u.subject, e);
    return tool_deliver(t, pl_hsm_result_bytes(u.result, NULL));
}

/* An empty file must not turn a requirement off. */
static int read_option(const struct tool *t, struct pl_wr *out, const char *option)
{
    const char *path = tool_text(t, option);
    const pl_err e = path ? tool_read(out, path, TOOL_FILE_MAX) : PL_OK;
    if (e != PL_OK)
        return tool_fail(t, path, e);
    return path && !out->n ? tool_fail_with(t, path, PL_FAIL(TRUNCATED), "the file is empty") : -1;
}

int tool_key_verify_attestation(struct tool *t)
{
    struct tool_offline o PL_CLEANUP(tool_offline_end) = {0};
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr profile PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr public_key PL_CLEANUP(pl_wr_free) = {0};
    if (tool_text(t, "anchor") && tool_text(t, "profile"))
        return tool_usage(t, "give --anchor or --profile, not both");
    int code = tool_offline_begin(t, &o, !tool_text(t, "profile"));
    if (code < 0)
        code = read_option(t, &profile, "profile");
    if (code < 0)
        code = read_option(t, &public_key, "public-key");
    if (code < 0)
        code = tool_input_read(t, &file, PL_IMPORT_DOCUMENT_MAX);
    if (code >= 0)
        return code;
    const struct pl_attestation_options options = {
        .anchor = o.anchor,
        .vault_profile = tool_bytes(&profile),
        .at_s = tool_time(t, "at", 0),
        .require_generated = tool_flag(t, "require-generated"),
        .require_threshold = tool_number(t, "require-threshold", 0),
        .public_key = tool_bytes(&public_key)};
    const pl_err e = pl_attestation_verify(&o.report, o.app, tool_bytes(&file), &options);
    if (e != PL_OK)
        return tool_use_fail(t, tool_input_name(t), e);
    tool_offline_print(t, stdout, &o);
    return TOOL_DONE;
}

const struct tool_opt tool_key_attest_opts[] = {
    TOOL_KEY_OPT(true), TOOL_NEW_FILE_OPT, TOOL_CALLER_OPTS, {0}};

const struct tool_opt tool_key_verify_attestation_opts[] = {
    {.name = "require-generated",
     .arg = TOOL_FLAG,
     .help = "fail unless the key was generated in the vault and is not exportable"},
    {.name = "require-threshold",
     .arg = TOOL_NUMBER,
     .meta = "K",
     .min = 2,
     .max = PL_HSM_MEMBERS_MAX,
     .help = "fail unless it is a threshold key whose use needs at least K members"},
    {.name = "public-key",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "fail unless it is the key with this public key (PEM or DER)"},
    {.name = "profile",
     .arg = TOOL_FILE,
     .meta = "FILE",
     .help = "instead of --anchor: the profile of genuine vaults"},
    {.name = "at",
     .arg = TOOL_TIME,
     .meta = "TIME",
     .help = "verify the evidence as of this time, with the collateral of that time"},
    TOOL_OFFLINE_OPTS,
    {0},
};
