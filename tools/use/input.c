/* From options and input to a call. */
#include "key/key.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/pinned.h"
#include "tools/use/use.h"
#include "platform/input/input.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

enum { CHUNK_BYTES = 64 * 1024, SIGNATURE_FILE_MAX = 256 * 1024, TAG_BYTES_MIN = 16 };

enum pl_hsm_format tool_use_format(const struct tool *t, enum pl_hsm_format otherwise)
{
    static const struct {
        const char *word;
        enum pl_hsm_format format;
    } formats[] = {{"raw", PL_HSM_RAW},  {"der", PL_HSM_DER},  {"pem", PL_HSM_PEM},
                   {"ssh", PL_HSM_SSH},  {"jws", PL_HSM_JOSE}, {"jwk", PL_HSM_JOSE},
                   {"jwks", PL_HSM_JWKS}};
    const char *word = tool_use_option(t, "format");
    for (size_t i = 0; word && i < sizeof(formats) / sizeof(*formats); i++)
        if (strcmp(word, formats[i].word) == 0)
            return formats[i].format;
    return otherwise;
}

static uint32_t version_option(const struct tool *t, const char *name)
{
    return tool_takes(t, name) ? (uint32_t)tool_number(t, name, 0) : 0;
}

static struct pl_hsm_options options_of(const struct tool *t, const struct tool_use *u)
{
    const char *scheme = tool_use_option(t, "scheme");
    const char *type = u->key ? pl_hsm_key_type(u->key) : "";
    /* Earlier releases take `ecdsa` as the default of all their types. */
    const bool has_schemes = strncmp(type, "rsa", 3) == 0 || strncmp(type, "ml_dsa", 6) == 0;
    const struct pl_span context = pl_span_str(tool_use_option(t, "context"));
    return PL_HSM_OPTIONS(.version = version_option(t, "key-version"),
                          .min_version = version_option(t, "min-version"),
                          .fresh = tool_use_option(t, "fresh") != NULL,
                          .digest = tool_use_option(t, "digest") != NULL,
                          .scheme = scheme && (has_schemes || strcmp(scheme, "ecdsa") != 0) ? scheme
                                                                                            : NULL,
                          .path = tool_use_option(t, "path"), .context = {context.p, context.n},
                          .approval = u->approvals.file, .approvals = u->approvals.n);
}

/* ---- The input ------------------------------------------------------------------------------- */

/* Input that is not hashed is read to one byte past the limit, which the SDK then reports. */
static pl_err take(struct tool_use *u, struct pl_span chunk)
{
    if (u->message)
        return pl_hsm_message_update(u->message, chunk.p, chunk.n);
    pl_wr_bytes(&u->input, chunk);
    return pl_wr_end(&u->input);
}

static pl_err read_all(struct tool *t, struct tool_use *u, int fd)
{
    uint8_t chunk[CHUNK_BYTES];
    uint64_t total = 0;
    pl_err e = PL_OK;
    while (e == PL_OK && u->input.n <= PL_HSM_DATA_MAX) {
        const ssize_t n = read(fd, chunk, sizeof(chunk));
        if (n == 0)
            break;
        if (n < 0) {
            e = errno == EINTR ? PL_OK : pl_file_err(errno);
            continue;
        }
        e = take(u, pl_span(chunk, (size_t)n));
        total += (uint64_t)n;
        if (total >> 20)
            tool_progress(t, "MiB read:", total >> 20, 0);
    }
    pl_wipe(chunk, sizeof(chunk));
    tool_progress_end(t);
    return e;
}

static int read_input(struct tool *t, struct tool_use *u)
{
    const char *path = t->n_args && strcmp(t->args[0], "-") != 0 ? t->args[0] : NULL;
    const int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : STDIN_FILENO;
    if (fd < 0)
        return tool_fail(t, path, pl_file_err(errno));
    u->input = pl_wr_heap(PL_HSM_DATA_MAX + CHUNK_BYTES);
    const pl_err e = read_all(t, u, fd);
    if (path)
        close(fd);
    return e == PL_OK ? -1 : tool_use_fail(t, path ? path : "standard input", e);
}

/* ---- The call -------------------------------------------------------------------------------- */

static void normalise_signature(struct pl_wr *file, enum pl_hsm_format format, size_t raw_n)
{
    if (format == PL_HSM_SSH || format == PL_HSM_JOSE)
        pl_input_text(file);
    else if (file->n != raw_n || pl_input_is_text(pl_wr_span(file)))
        pl_input_decoded(file);
}

/* A token gets a "kid" if the caller may learn the public key of the version that signs. After any
 * other failure, signing fails the same way and reports it. */
static void name_signer(struct tool *t, struct tool_use *u)
{
    struct pl_hsm_result *key = NULL;
    const pl_err e = pl_hsm_public_key(u->key, PL_HSM_RAW, &u->options, &key);
    u->options.key_id = pl_err_code(e) != PL_E_DENIED;
    if (e == PL_OK)
        u->options.version = pl_hsm_result_version(key);
    else if (!u->options.key_id)
        tool_note(t, "the token has no kid, because the key's policy does not allow `describe`");
    pl_hsm_result_free(key);
}

/* A caller who may not describe the key gets its newest version. */
void tool_use_pin_version(struct tool_use *u)
{
    struct pl_hsm_result *description PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_usable_versions usable;
    if (!u->options.version && pl_hsm_describe(u->key, NULL, &description) == PL_OK &&
        pl_hsm_usable_versions(&usable, u->key, description) == PL_OK)
        u->options.version = usable.pinned;
}

static int prepare_message(struct tool *t, struct tool_use *u, const char *signature_path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(SIGNATURE_FILE_MAX);
    const enum pl_hsm_format format = tool_use_format(t, PL_HSM_RAW);
    const char *name_space = tool_text(t, "namespace");
    if (name_space && format != PL_HSM_SSH)
        return tool_usage(t, "--namespace goes with --format ssh");
    if (!name_space && format == PL_HSM_SSH)
        name_space = "file";
    pl_err e = signature_path ? pl_file_read(&text, signature_path, SIGNATURE_FILE_MAX) : PL_OK;
    if (e != PL_OK)
        return tool_fail(t, signature_path, e);
    normalise_signature(
        &text, format,
        pl_signature_bytes(tool_use_row(u), pl_scheme_of(pl_span_str(u->options.scheme))));
    if (format == PL_HSM_JOSE && !signature_path && !u->options.path)
        name_signer(t, u);
    const struct pl_bytes signature = {text.p, text.n};
    e = pl_hsm_message_new(&u->message, u->key, format, name_space,
                           signature_path ? &signature : NULL, &u->options);
    const bool about_signature = pl_err_is_about(e, PL_TOPIC_SIGNATURE);
    if (e != PL_OK)
        return tool_use_fail(t, about_signature ? signature_path : u->subject, e);
    const int code = read_input(t, u);
    if (code >= 0)
        return code;
    e = pl_hsm_message_call(u->message, &u->call);
    return e == PL_OK ? -1 : tool_use_fail(t, u->subject, e);
}

static int read_tag(struct tool *t, struct tool_use *u)
{
    struct pl_span hex = pl_span_str(tool_text(t, "tag"));
    while (hex.n && hex.p[hex.n - 1] <= ' ')
        hex.n--;
    const size_t n = hex.n / 2;
    if (n < TAG_BYTES_MIN || n > sizeof(u->tag) || pl_unhex(u->tag, n, hex) != PL_OK)
        return tool_usage(t, "--tag takes 32 to 64 hex digits");
    u->call.proof = (struct pl_bytes){u->tag, n};
    return -1;
}

/* Takes a public key in raw form, PEM, DER, hex or base64. Anything else is refused here, since it
 * may be a private key that was given by mistake. */
static int prepare_peer(struct tool *t, struct tool_use *u)
{
    const struct pl_type_row *row = tool_use_row(u);
    uint8_t pub[PL_KEY_PUBLIC_MAX];
    if (!pl_type_has(row, PL_OP_AGREE))
        return tool_fail_with(t, u->subject, PL_FAIL(DESCRIPTOR_KIND),
                              "a key of type %s cannot agree", row->word);
    if (!pl_public_from_raw(pub, row, pl_wr_span(&u->input)))
        pl_input_binary(&u->input);
    if (!pl_public_from_raw(pub, row, pl_wr_span(&u->input)) &&
        pl_public_from_spki(pub, row, pl_wr_span(&u->input)) != PL_OK)
        return tool_fail_with(t, t->n_args ? t->args[0] : "standard input", PL_FAIL(AGREE_PEER),
                              "it is not a public key on %s", row->curve);
    u->input.n = 0;
    pl_public_to_raw(&u->input, row, pub);
    u->call.data = (struct pl_bytes){u->input.p, u->input.n};
    return u->input.bad ? tool_fail(t, u->subject, PL_FAIL(NO_MEMORY)) : -1;
}

static bool has_input(const struct tool_use *u, enum pl_hsm_op op)
{
    if (op == PL_HSM_UNWRAP)
        return strcmp(pl_hsm_key_type(u->key), "wrapped_blob") != 0;
    return op == PL_HSM_WRAP || op == PL_HSM_MAC || op == PL_HSM_MAC_VERIFY || op == PL_HSM_AGREE;
}

static int prepare_data(struct tool *t, struct tool_use *u, enum pl_hsm_op op)
{
    if (!has_input(u, op))
        return t->n_args ? tool_usage(t, "this operation reads no input") : -1;
    int code = op == PL_HSM_MAC_VERIFY ? read_tag(t, u) : -1;
    if (code < 0)
        code = read_input(t, u);
    if (code < 0 && op == PL_HSM_AGREE)
        return prepare_peer(t, u);
    u->call.data = (struct pl_bytes){u->input.p, u->input.n};
    return code;
}

static bool has_pinned_format(const struct tool *t)
{
    return tool_is_openpgp(t) || tool_use_format(t, PL_HSM_RAW) == PL_HSM_SSH;
}

int tool_use_prepare(struct tool *t, struct tool_use *u, enum pl_hsm_op op)
{
    u->options = options_of(t, u);
    u->call = (struct pl_hsm_call){.op = op, .options = &u->options};
    if (op == PL_HSM_VERIFY && !tool_text(t, "signature")) /* `approval request` may lack it */
        return tool_usage(t, "--signature is missing");
    if (op == PL_HSM_SIGN && has_pinned_format(t))
        tool_use_pin_version(u);
    if (op == PL_HSM_SIGN && tool_is_openpgp(t))
        return tool_openpgp_prepare(t, u);
    if (tool_use_option(t, "signed-at") || tool_use_option(t, "user-id"))
        return tool_usage(t, "--signed-at and --user-id go with the OpenPGP formats");
    if (op == PL_HSM_SIGN || op == PL_HSM_VERIFY)
        return prepare_message(t, u, op == PL_HSM_VERIFY ? tool_text(t, "signature") : NULL);
    return prepare_data(t, u, op);
}
