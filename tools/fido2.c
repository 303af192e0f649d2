#include "tools/fido2.h"
#include "base/cbor.h"
#include "platform/platform.h"
#include "tools/tool.h"

#include <fido.h>
#include <string.h>

enum { DEVICES = 16, PIN_MAX = 63, TOUCH_MS = 60 * 1000 };

static void free_list(fido_dev_info_t **p) { fido_dev_info_free(p, DEVICES); }
static void free_assert(fido_assert_t **p) { fido_assert_free(p); }
static void free_device(fido_dev_t **p)
{
    if (*p)
        fido_dev_close(*p);
    fido_dev_free(p);
}

/* What libfido2 says, as something that a person can act on. */
static pl_err because(int code)
{
    switch (code) {
    case FIDO_OK:
        return PL_OK;
    case FIDO_ERR_NO_CREDENTIALS:
    case FIDO_ERR_INVALID_CREDENTIAL:
        return PL_FAIL(FIDO2_CREDENTIAL);
    case FIDO_ERR_PIN_INVALID:
    case FIDO_ERR_PIN_BLOCKED:
    case FIDO_ERR_PIN_AUTH_INVALID:
    case FIDO_ERR_PIN_AUTH_BLOCKED:
    case FIDO_ERR_UV_INVALID:
    case FIDO_ERR_UV_BLOCKED:
        return PL_FAIL(FIDO2_PIN);
    case FIDO_ERR_PIN_NOT_SET:
        return PL_FAIL(FIDO2_VERIFY);
    case FIDO_ERR_OPERATION_DENIED:
    case FIDO_ERR_USER_ACTION_TIMEOUT:
    case FIDO_ERR_ACTION_TIMEOUT:
        return PL_FAIL(FIDO2_TOUCH);
    default:
        return PL_FAIL(FIDO2_FAILED);
    }
}

pl_err tool_fido2_client(struct tool_fido2_tap *out, const struct tool_fido2_ask *ask)
{
    struct pl_wr w = pl_wr_fixed(out->client, sizeof(out->client));
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "type");
    pl_jw_text(&j, "webauthn.get");
    pl_jw_key(&j, "challenge");
    pl_jw_b64u(&j, PL_ARR(ask->challenge));
    pl_jw_key(&j, "origin");
    pl_jw_text(&j, ask->origin);
    pl_jw_key(&j, "crossOrigin");
    pl_jw_bool(&j, false);
    pl_jw_close(&j, '}');
    out->client_n = w.n;
    return pl_wr_end(&w);
}

/* libfido2 gives authenticator data as a CBOR byte string. */
static pl_err take(struct tool_fido2_tap *out, const fido_assert_t *a)
{
    struct pl_rd r = pl_rd(pl_span(fido_assert_authdata_ptr(a, 0), fido_assert_authdata_len(a, 0)));
    struct pl_span data = pl_cbor_bytes(&r);
    struct pl_span sig = pl_span(fido_assert_sig_ptr(a, 0), fido_assert_sig_len(a, 0));
    PL_REQUIRE(pl_rd_end(&r) == PL_OK && sig.p && data.n <= sizeof(out->data), FIDO2_FAILED);
    PL_REQUIRE(sig.n <= sizeof(out->sig), FIDO2_FAILED);
    memcpy(out->data, data.p, out->data_n = data.n);
    memcpy(out->sig, sig.p, out->sig_n = sig.n);
    return PL_OK;
}

/* With the PIN in locked memory, which is wiped when it is given back. */
static pl_err with_pin(fido_dev_t *device, fido_assert_t *a)
{
    struct pl_locked locked PL_CLEANUP(pl_locked_unmap) = {0};
    size_t n = 0;
    PL_REQUIRE(fido_dev_has_pin(device), FIDO2_VERIFY);
    PL_TRY(pl_locked_map(&locked, PIN_MAX + 1));
    char *pin = (char *)locked.base;
    PL_TRY(tool_prompt(locked.base, PIN_MAX, &n, "PIN of the security key", false));
    pin[n] = 0;
    return because(fido_dev_get_assert(device, a, pin));
}

/* Tries the built-in reader first, then the PIN, as CTAP 2.1 section 6.2.1 has clients do. */
static pl_err with_reader(fido_dev_t *device, fido_assert_t *a)
{
    PL_TRY(because(fido_assert_set_uv(a, FIDO_OPT_TRUE)));
    const int code = fido_dev_get_assert(device, a, NULL);
    const bool wants_pin = code == FIDO_ERR_UV_BLOCKED || code == FIDO_ERR_UV_INVALID ||
                           code == FIDO_ERR_PIN_REQUIRED || code == FIDO_ERR_UNAUTHORIZED_PERM;
    if (!wants_pin || !fido_dev_has_pin(device))
        return because(code);
    PL_TRY(because(fido_assert_set_uv(a, FIDO_OPT_OMIT)));
    return with_pin(device, a);
}

static pl_err sign_at(struct tool_fido2_tap *out, const char *path,
                      const struct tool_fido2_ask *ask)
{
    fido_dev_t *device PL_CLEANUP(free_device) = fido_dev_new();
    fido_assert_t *a PL_CLEANUP(free_assert) = fido_assert_new();
    PL_REQUIRE(device && a, NO_MEMORY);
    PL_REQUIRE(fido_dev_open(device, path) == FIDO_OK, FIDO2_OPEN);
    fido_dev_set_timeout(device, TOUCH_MS);
    PL_TRY(because(fido_assert_set_clientdata(a, out->client, out->client_n)));
    PL_TRY(because(fido_assert_set_rp(a, ask->rp_id)));
    PL_TRY(because(fido_assert_allow_cred(a, ask->credential_id.p, ask->credential_id.n)));
    PL_TRY(fido_dev_has_uv(device) ? with_reader(device, a) : with_pin(device, a));
    return take(out, a);
}

pl_err tool_fido2_sign(struct tool_fido2_tap *out, const struct tool_fido2_ask *ask)
{
    fido_dev_info_t *list PL_CLEANUP(free_list) = fido_dev_info_new(DEVICES);
    size_t n = 0;
    *out = (struct tool_fido2_tap){0};
    PL_TRY(tool_fido2_client(out, ask));
    fido_init(0);
    if (ask->device)
        return sign_at(out, ask->device, ask);
    PL_REQUIRE(list, NO_MEMORY);
    PL_REQUIRE(fido_dev_info_manifest(list, DEVICES, &n) == FIDO_OK && n > 0, FIDO2_NONE);
    pl_err e = PL_FAIL(FIDO2_NONE);
    for (size_t i = 0; i < n; i++) {
        e = sign_at(out, fido_dev_info_path(fido_dev_info_ptr(list, i)), ask);
        if (pl_err_code(e) != PL_E_FIDO2_CREDENTIAL && pl_err_code(e) != PL_E_FIDO2_OPEN)
            break;
    }
    return e;
}

/* ---- The passkeys of a request --------------------------------------------------------------- */

enum { TEXT_SIZE = 256 };

static bool read_text(char out[static TEXT_SIZE], struct pl_span json)
{
    struct pl_json j;
    pl_json_init(&j, json);
    return pl_json_str(&j, out, TEXT_SIZE, 1, NULL);
}

static pl_err sign_with(struct tool_fido2_assertion *out, struct pl_span passkey,
                        const char *device, const uint8_t challenge[static 32])
{
    char rp_id[TEXT_SIZE], origin[TEXT_SIZE];
    struct pl_json j;
    pl_json_init(&j, pl_json_member(passkey, "origins"));
    PL_REQUIRE(pl_json_array(&j) && pl_json_item(&j) &&
                   pl_json_str(&j, origin, sizeof(origin), 1, NULL),
               FIDO2_PERSON);
    pl_json_init(&j, pl_json_member(passkey, "credential_id"));
    PL_REQUIRE(
        pl_json_b64u(&j, out->credential_id, sizeof(out->credential_id), &out->credential_n) &&
            read_text(rp_id, pl_json_member(passkey, "rp_id")),
        FIDO2_PERSON);
    struct tool_fido2_ask ask = {
        rp_id, origin, pl_span(out->credential_id, out->credential_n), {0}, device};
    memcpy(ask.challenge, challenge, sizeof(ask.challenge));
    return tool_fido2_sign(&out->tap, &ask);
}

pl_err tool_fido2_sign_as(struct tool_fido2_assertion *out, struct pl_span passkeys,
                          const char *principal, const char *device,
                          const uint8_t challenge[static 32])
{
    char name[TEXT_SIZE];
    struct pl_span passkey;
    struct pl_json j;
    pl_err e = PL_FAIL(FIDO2_PERSON);
    pl_json_init(&j, passkeys);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &passkey);) {
        if (!read_text(name, pl_json_member(passkey, "principal")) || strcmp(name, principal) != 0)
            continue;
        e = sign_with(out, passkey, device, challenge);
        if (pl_err_code(e) != PL_E_FIDO2_CREDENTIAL)
            break;
    }
    return e;
}
