/* pleiad key import, and pleiad import prepare, seal and load. */
#include "tools/import/import.h"
#include "base/message.h"
#include "private/cleanup.h"
#include "private/creation.h"
#include "tools/openpgp/origin.h"
#include "tools/policy_set.h"

#include <string.h>

static int print_key(struct tool *t, struct tool_use *u, const char *subject, pl_err e)
{
    return e == PL_OK ? tool_use_print_created(
                            t, u->key, &PL_HSM_KEY_SPEC(.descriptor = tool_text(t, "descriptor")))
                      : tool_use_fail(t, subject, e);
}

static const char *subject_of(const struct tool *t)
{
    const bool about_policy = pl_detail_is_about_policy(pl_hsm_detail());
    return tool_text(t, about_policy ? "policy" : "name");
}

int tool_key_import(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    struct pl_import_key *key PL_CLEANUP(pl_import_key_cleanup) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_hsm_key_spec spec;
    int code = tool_key_source_check(t);
    if (code < 0)
        code = tool_use_connect(t, &u, !tool_text(t, "grant"), tool_text(t, "identity"));
    if (code < 0)
        code = tool_key_spec(t, &spec, &text);
    if (code < 0)
        code = tool_key_source_read(t, &key, spec.type);
    if (code < 0 && pl_import_key_openpgp(key))
        code = openpgp_origin_write(t, &u, &spec, pl_import_key_openpgp(key));
    if (code >= 0)
        return code;
    const pl_err e = pl_hsm_key_import(&u.key, u.hsm, &spec, key);
    return e == PL_OK ? tool_use_print_created(t, u.key, &spec)
                      : tool_use_fail(t, subject_of(t), e);
}

static int prepare(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct pl_hsm_key_spec spec;
    int code = tool_use_connect(t, &u, true, tool_text(t, "identity"));
    if (code < 0)
        code = tool_key_spec(t, &spec, &text);
    if (code >= 0)
        return code;
    const pl_err e = pl_hsm_import_prepare(&u.result, u.hsm, &spec);
    if (e != PL_OK)
        return tool_use_fail(t, subject_of(t), e);
    char caveat[PL_CAVEAT_BYTES];
    if (pl_hsm_offer_caveat(caveat, u.hsm, &spec))
        tool_note(t, "warning: %s", caveat);
    return tool_deliver(t, pl_hsm_result_bytes(u.result, NULL));
}

static int review(struct tool *t, struct tool_offline *o, struct pl_wr *offer)
{
    const char *path = tool_text(t, "offer");
    const int code = tool_offline_begin(t, o, true);
    if (code >= 0)
        return code;
    pl_err e = tool_read(offer, path, PL_IMPORT_DOCUMENT_MAX);
    if (e == PL_OK)
        e = pl_import_review(&o->report, o->app, o->anchor, tool_bytes(offer));
    return e == PL_OK ? -1 : tool_use_fail(t, path, e);
}

/* The key is read only after the offer has verified. */
static int seal(struct tool *t)
{
    struct tool_offline o PL_CLEANUP(tool_offline_end) = {0};
    struct pl_wr offer PL_CLEANUP(pl_wr_free) = {0};
    struct pl_import_key *key PL_CLEANUP(pl_import_key_cleanup) = NULL;
    struct pl_hsm_result *sealed PL_CLEANUP(pl_result_cleanup) = NULL;
    const bool to_file = tool_text(t, "out") != NULL;
    struct pl_json j;
    char type[32] = "";
    size_t n;
    int code = tool_flag(t, "dry-run") ? -1 : tool_key_source_check(t);
    if (code < 0)
        code = review(t, &o, &offer);
    if (code >= 0)
        return code;
    if (tool_flag(t, "dry-run")) {
        tool_offline_print(t, stdout, &o);
        return TOOL_DONE;
    }
    pl_json_init(&j, pl_json_member(tool_offline_report(&o), "type"));
    pl_json_str(&j, type, sizeof(type), 1, &n);
    code = tool_key_source_read(t, &key, type);
    if (code >= 0)
        return code;
    if (pl_import_key_openpgp(key))
        return tool_fail_with(t, tool_input_name(t), PL_FAIL(IMPORT_KEY_FILE),
                              "an OpenPGP key would lose its fingerprint in a sealed import; use "
                              "`pleiad key import`");
    const pl_err e = pl_import_seal(&sealed, o.app, o.anchor, tool_bytes(&offer), key);
    if (e != PL_OK)
        return tool_use_fail(t, tool_text(t, "offer"), e);
    code = tool_deliver(t, pl_hsm_result_bytes(sealed, NULL));
    if (code == TOOL_DONE)
        tool_offline_print(t, to_file ? stdout : stderr, &o);
    return code;
}

static int load(struct tool *t)
{
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    int code = tool_use_connect(t, &u, true, tool_text(t, "identity"));
    if (code < 0)
        code = tool_input_read(t, &u.input, PL_IMPORT_DOCUMENT_MAX);
    if (code >= 0)
        return code;
    const pl_err e =
        pl_hsm_import_load(&u.key, u.hsm, tool_bytes(&u.input), tool_text(t, "descriptor"));
    return print_key(t, &u, tool_input_name(t), e);
}

/* clang-format off */
#define TYPE_OPT \
    {.name = "type", .arg = TOOL_CHOICE, .meta = "TYPE", .required = true, \
     .choices = TOOL_TYPES(imported), \
     .help = "the type of the key"}
#define OFFER_OPT \
    {.name = "offer", .arg = TOOL_FILE, .meta = "FILE", .required = true, \
     .help = "the file from `pleiad import prepare`"}
#define OWNER_OPTS \
    TOOL_IDENTITY_OPT, TOOL_OWN_ANCHOR_OPT, TOOL_TOKEN_OPT, TOOL_CALL_DEADLINE_OPT, TOOL_HOME_OPT

const struct tool_opt tool_key_import_opts[] = {
    TYPE_OPT, TOOL_KEY_SPEC_OPTS, TOOL_KEY_SOURCE_OPTS, TOOL_GRANT_OPT(false),
    TOOL_REPLICAS_OPT("keep it in this many vaults (default: the folder's setting, or 3)"),
    TOOL_THRESHOLD_OPTS, TOOL_NEW_DESCRIPTOR_OPT, OWNER_OPTS, {0}};
static const struct tool_opt prepare_opts[] = {
    TYPE_OPT, TOOL_KEY_SPEC_OPTS,
    {.name = "threshold", .arg = TOOL_NUMBER, .meta = "K", .min = 1, .max = 1,
     .help = "1: accept that an ed25519, x25519 or aes256_gcm key is whole in each of its vaults"},
    TOOL_NEW_FILE_OPT, OWNER_OPTS, {0}};
static const struct tool_opt seal_opts[] = {
    OFFER_OPT,
    {.name = "dry-run", .arg = TOOL_FLAG, .help = "only verify and print the offer; read no key"},
    TOOL_KEY_SOURCE_OPTS, TOOL_NEW_FILE_OPT, TOOL_OFFLINE_OPTS, {0}};
static const struct tool_opt load_opts[] = {TOOL_NEW_DESCRIPTOR_OPT, OWNER_OPTS, {0}};
/* clang-format on */

const struct tool_cmd tool_import[] = {
    {.verb = "prepare",
     .summary = "write an offer: a vault's evidence and import key, and the new key's terms",
     .args = "",
     .opts = prepare_opts,
     .example =
         "pleiad import prepare --type ed25519 --name release --threshold 1 --out offer.json",
     .run = prepare},
    {.verb = "seal",
     .summary = "verify an offer without a network, and encrypt a key to it",
     .args = "[FILE]",
     .max_args = 1,
     .opts = seal_opts,
     .example =
         "pleiad import seal --offer offer.json --anchor anchor.json --out sealed.json key.pem",
     .run = seal},
    {.verb = "load",
     .summary = "create the key from a sealed import",
     .args = "[FILE]",
     .max_args = 1,
     .opts = load_opts,
     .example = "pleiad import load sealed.json",
     .run = load},
    {0},
};
