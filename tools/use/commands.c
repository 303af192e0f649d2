/* pleiad sign, verify, wrap, unwrap, mac, mac-verify, derive and agree. */
#include "platform/failure.h"
#include "private/retired.h"
#include "tools/cli/keys.h"
#include "tools/console/send.h"
#include "tools/use/use.h"

#include <string.h>

static int begin(struct tool *t, struct tool_use *u, enum pl_hsm_op op, enum tool_output how)
{
    int code = tool_use_check_output(t, how);
    if (code < 0)
        code = tool_use_begin(t, u);
    return code < 0 ? tool_use_prepare(t, u, op) : code;
}

static int produce(struct tool *t, enum pl_hsm_op op, const char *field, enum tool_output how)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    pl_err e = PL_OK;
    int code = begin(t, &u, op, how);
    if (code < 0)
        code = tool_use_run(&e, t, &u);
    if (code >= 0)
        return code;
    return e == PL_OK ? tool_use_print(t, &u, field, how) : tool_use_fail(t, u.subject, e);
}

static int refuse_mismatch(struct tool *t, struct tool_use *u, pl_err e, const char *what)
{
    const struct pl_failure refusal = *pl_failure_last();
    struct pl_hsm_call call = u->call;
    bool is_proved = false;
    const bool has_call = !u->message || pl_hsm_message_call(u->message, &call) == PL_OK;
    const unsigned version = has_call ? pl_hsm_retired_signer(&is_proved, u->key, &call) : 0;
    (void)pl_failure_restore(&refusal);
    if (!version)
        return tool_use_fail(t, u->subject, e);
    if (is_proved)
        tool_fail_as(t, u->subject, e,
                     "version %u of the key has made this signature, and that version is retired; "
                     "have the data signed again",
                     version);
    else
        tool_fail_as(t, u->subject, e,
                     "no current version has made this %s, and version %u and older are retired, "
                     "so they verify nothing; get a new %s before you use the data",
                     what, version, what);
    return tool_exit_for(e);
}

static int check(struct tool *t, enum pl_hsm_op op, const char *what)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    pl_err e = PL_OK;
    int code = begin(t, &u, op, TOOL_OUT_NOTHING);
    if (code < 0)
        code = tool_use_run(&e, t, &u);
    if (code >= 0)
        return code;
    if (pl_err_code(e) == PL_E_SIGNATURE || pl_err_code(e) == PL_E_MAC_MISMATCH)
        return refuse_mismatch(t, &u, e, what);
    if (e != PL_OK)
        return tool_use_fail(t, u.subject, e);
    if (t->json)
        return tool_use_print(t, &u, "valid", TOOL_OUT_NOTHING);
    printf("valid %s by ", what);
    tool_put(stdout, TOOL_KEY_SHOWN(pl_hsm_key_name(u.key)));
    printf(", version %u\n", (unsigned)pl_hsm_result_version(u.result));
    return TOOL_DONE;
}

static int sign(struct tool *t)
{
    const enum pl_hsm_format format = tool_use_format(t, PL_HSM_RAW);
    const bool text = format == PL_HSM_SSH || format == PL_HSM_JOSE;
    if (tool_is_openpgp(t))
        return tool_openpgp(t);
    return produce(t, PL_HSM_SIGN, "signature", text ? TOOL_OUT_TEXT : TOOL_OUT_BYTES);
}

static int verify(struct tool *t) { return check(t, PL_HSM_VERIFY, "signature"); }
static int wrap(struct tool *t) { return produce(t, PL_HSM_WRAP, "blob", TOOL_OUT_BYTES); }
static int unwrap(struct tool *t) { return produce(t, PL_HSM_UNWRAP, "plaintext", TOOL_OUT_BYTES); }
static int mac(struct tool *t) { return produce(t, PL_HSM_MAC, "tag", TOOL_OUT_HEX); }
static int agree(struct tool *t) { return produce(t, PL_HSM_AGREE, "secret", TOOL_OUT_BYTES); }
static int mac_verify(struct tool *t) { return check(t, PL_HSM_MAC_VERIFY, "tag"); }

static int derive_child(struct tool *t, const char *name)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    struct pl_hsm_key *child;
    const char *type = tool_text(t, "type");
    int code = begin(t, &u, PL_HSM_DERIVE, TOOL_OUT_NOTHING);
    if (code >= 0)
        return code;
    const pl_err e = pl_hsm_key_keep(
        &child, u.key, &u.call, &PL_HSM_KEY_SPEC(.name = name, .type = type ? type : "secp256k1"));
    if (e != PL_OK)
        return tool_use_fail(t, name, e);
    code = tool_use_print_created(t, child, NULL);
    pl_hsm_key_close(child);
    return code;
}

static int derive(struct tool *t)
{
    const char *name = tool_text(t, "name");
    if (!name && tool_text(t, "type"))
        return tool_usage(t, "--type goes with --name");
    return name ? derive_child(t, name) : produce(t, PL_HSM_DERIVE, "xpub", TOOL_OUT_TEXT);
}

enum pl_hsm_op tool_use_op(const struct tool *t, const char *word)
{
    static const char *const words[] = {
        [PL_HSM_SIGN] = "sign",     [PL_HSM_VERIFY] = "verify", [PL_HSM_WRAP] = "wrap",
        [PL_HSM_UNWRAP] = "unwrap", [PL_HSM_MAC] = "mac",       [PL_HSM_MAC_VERIFY] = "mac_verify",
        [PL_HSM_DERIVE] = "derive", [PL_HSM_ROTATE] = "rotate", [PL_HSM_EXPORT] = "export"};
    /* Without a version, exporting has no parameters and is approved as for a split key. */
    const enum pl_hsm_op last = tool_text(t, "key-version") ? PL_HSM_EXPORT : PL_HSM_ROTATE;
    for (enum pl_hsm_op op = PL_HSM_SIGN; op <= last; op++)
        if (strcmp(word, words[op]) == 0)
            return op;
    return strcmp(word, "agree") == 0 ? PL_HSM_AGREE : 0;
}

int tool_use_request(struct tool *t, enum pl_hsm_op op, const uint8_t *requester)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    const bool as_owner = tool_job_who(t, TOOL_APP) == TOOL_OWNER;
    if (!tool_text(t, "descriptor") || tool_text(t, "like"))
        return tool_usage(t, "this operation needs --key, and cannot take --like");
    int code = tool_use_connect(t, &u, as_owner, as_owner ? NULL : tool_text(t, "identity"));
    if (code < 0)
        code = tool_use_open_key(t, &u, tool_key_given(t));
    if (code < 0)
        code = tool_use_prepare(t, &u, op);
    if (code >= 0)
        return code;
    const int64_t life_s = (int64_t)tool_number(t, "minutes", 5) * 60;
    const pl_err e = pl_hsm_approval_request(u.key, &u.call, 1, requester, life_s, &u.result);
    if (e != PL_OK)
        return tool_use_fail(t, u.subject, e);
    return tool_deliver_request(t, pl_hsm_result_bytes(u.result, NULL));
}

/* ---- The tables ------------------------------------------------------------------------------ */

static const struct tool_opt sign_opts[] = {
    TOOL_KEY_OPT(true),
    TOOL_SIGNED_AT_OPT,
    TOOL_SIGNING_OPTS(TOOL_SIGNED_FORMATS, TOOL_SIGNING_SCHEMES),
    TOOL_USE_OPTS,
    {0}};
static const struct tool_opt verify_opts[] = {
    TOOL_KEY_OPT(true),
    TOOL_SIGNATURE_OPT(true),
    TOOL_SIGNING_OPTS(TOOL_VERIFIED_FORMATS, TOOL_SIGNING_SCHEMES),
    TOOL_USE_OPTS,
    {0}};
static const struct tool_opt wrap_opts[] = {
    TOOL_KEY_OPT(true), TOOL_CONTEXT_OPT, TOOL_SCHEME_OPT(TOOL_OAEP_SCHEMES),
    TOOL_APPROVAL_OPT,  TOOL_CALLER_OPTS, {0}};
static const struct tool_opt unwrap_opts[] = {
    TOOL_KEY_OPT(true),   TOOL_CONTEXT_OPT, TOOL_SCHEME_OPT(TOOL_OAEP_SCHEMES ",pkcs1"),
    TOOL_KEY_VERSION_OPT, TOOL_USE_OPTS,    {0}};
static const struct tool_opt versioned_opts[] = {
    TOOL_KEY_OPT(true), TOOL_KEY_VERSION_OPT, TOOL_USE_OPTS, {0}};
static const struct tool_opt mac_verify_opts[] = {
    TOOL_KEY_OPT(true), TOOL_TAG_OPT(true), TOOL_KEY_VERSION_OPT, TOOL_USE_OPTS, {0}};
static const struct tool_opt derive_opts[] = {
    TOOL_KEY_OPT(true),
    TOOL_PATH_OPT(true),
    {.name = "name",
     .arg = TOOL_TEXT,
     .meta = "NAME",
     .help = "keep the child in the vault as a new key, instead of printing its xpub"},
    {.name = "type",
     .arg = TOOL_CHOICE,
     .meta = "TYPE",
     .choices = "secp256k1,bip32_seed",
     .help = "with --name: the child's type; the default is secp256k1"},
    TOOL_KEY_VERSION_OPT,
    TOOL_USE_OPTS,
    {0},
};

#define READS_FILE .verb = "", .args = "[FILE]", .max_args = 1
const struct tool_cmd tool_sign[] = {
    {READS_FILE, .summary = "sign FILE or standard input", .opts = sign_opts, .run = sign,
     .example =
         "pleiad sign --key release --format ssh --namespace file app.tar.gz > app.tar.gz.sig"},
    {0},
};
const struct tool_cmd tool_verify[] = {
    {READS_FILE, .summary = "verify a signature over FILE or standard input", .opts = verify_opts,
     .run = verify,
     .example = "pleiad verify --key release --format ssh --signature app.tar.gz.sig app.tar.gz"},
    {0},
};
const struct tool_cmd tool_wrap[] = {
    {READS_FILE, .summary = "encrypt FILE or standard input, up to 64 KiB", .opts = wrap_opts,
     .run = wrap, .example = "pleiad wrap --key kek --context db data.key > data.key.wrapped"},
    {0},
};
const struct tool_cmd tool_unwrap[] = {
    {READS_FILE, .summary = "decrypt the blob in FILE or standard input", .opts = unwrap_opts,
     .run = unwrap, .example = "pleiad unwrap --key kek --context db data.key.wrapped > data.key"},
    {0},
};
const struct tool_cmd tool_mac[] = {
    {READS_FILE, .summary = "print the HMAC-SHA-256 of FILE or standard input in hex",
     .opts = versioned_opts, .run = mac, .example = "pleiad mac --key webhook body.json"},
    {0},
};
const struct tool_cmd tool_mac_verify[] = {
    {READS_FILE, .summary = "verify the HMAC-SHA-256 of FILE or standard input",
     .opts = mac_verify_opts, .run = mac_verify,
     .example = "pleiad mac-verify --key webhook --tag \"$tag\" body.json"},
    {0},
};
const struct tool_cmd tool_agree[] = {
    {READS_FILE,
     .summary = "compute the shared secret with the public key in FILE or standard input",
     .opts = versioned_opts, .run = agree, .example = "pleiad agree --key inbox peer.pem > secret"},
    {0},
};
const struct tool_cmd tool_derive[] = {
    {.verb = "",
     .args = "",
     .summary = "print the xpub at a BIP-32 path, or keep the child as a new key",
     .opts = derive_opts,
     .run = derive,
     .example = "pleiad derive --key wallet --path \"m/44'/0'/0'\""},
    {0},
};
