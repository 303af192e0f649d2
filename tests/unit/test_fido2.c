/* The command as a passkey's client: what it says to be signed, whom it finds in a policy, and
 * what it says without a stick. */
#include "tests/fixture/authenticator.h"
#include "tests/test.h"
#include "tools/fido2.h"
#include "base/cbor.h"

#include <fido.h>
#include <fido/err.h>
#include <string.h>
#include <unistd.h>

static struct pl_crypto *crypto;

/* Signed by a passkey as a stick would sign it, a vault believes it. */
TEST(its_client_data_is_a_browsers)
{
    struct passkey key;
    struct assertion a;
    struct tool_fido2_tap tap;
    struct pl_signer who;
    struct tool_fido2_ask ask = {.rp_id = "vault.example", .origin = "https://vault.example"};
    test_fill(ask.challenge, sizeof(ask.challenge), 3);
    NEED(CHECK_OK(pl_crypto_new(&crypto)));
    NEED(CHECK_OK(passkey_make(crypto, &key, PL_SIG_ECDSA_SHA256, ask.rp_id, 1)));
    CHECK_OK(tool_fido2_client(&tap, &ask));
    CHECK_OK(assertion_fill(crypto, &a, &key, "https://elsewhere.example", (uint8_t[32]){0}));
    memcpy(a.client, tap.client, tap.client_n);
    a.client_n = tap.client_n;
    CHECK_OK(assertion_sign(crypto, &a, &key));
    CHECK_OK(pl_webauthn_verify(crypto, &who, &a.proof, ask.challenge));
    CHECK(pl_span_is(who.origin, ask.origin));
}

TEST(an_origin_too_long_is_cut_nowhere)
{
    static char origin[TOOL_FIDO2_CLIENT + 1];
    struct tool_fido2_tap tap;
    struct tool_fido2_ask ask = {.rp_id = "a", .origin = origin};
    memset(origin, 'a', sizeof(origin) - 1);
    CHECK_ERR(tool_fido2_client(&tap, &ask), NO_SPACE);
}

static pl_err sign_as(const char *principal)
{
    static const char passkeys[] =
        "[{\"credential_id\":\"aWQ\",\"origins\":[\"https://a.example\",\"https://b.example\"],"
        "\"principal\":\"managers/alice\",\"rp_id\":\"a.example\"},"
        "{\"credential_id\":\"aWU\",\"origins\":[\"https://a.example\"],"
        "\"principal\":\"team/ann\",\"rp_id\":\"a.example\"}]";
    struct tool_fido2_assertion assertion;
    return tool_fido2_sign_as(&assertion, pl_span_str(passkeys), principal, "/nonexistent/stick",
                              (uint8_t[32]){0});
}

TEST(a_passkey_of_the_policy_is_asked_for)
{
    static const char *const nobody[] = {"managers/carol", "managers/bob",   "alice", "owner/alice",
                                         "managers",       "managers/",      "/",     "",
                                         "managers/alic",  "managers/alice/"};
    for (size_t i = 0; i < sizeof(nobody) / sizeof(nobody[0]); i++)
        test_err(sign_as(nobody[i]), PL_E_FIDO2_PERSON, nobody[i], __FILE_NAME__, __LINE__);
    CHECK_ERR(sign_as("managers/alice"), FIDO2_OPEN); /* found; the stick is not there */
    CHECK_ERR(sign_as("team/ann"), FIDO2_OPEN);
}

/* Where there is a device that could be a stick, nobody would touch it. */
TEST(without_a_stick_that_is_said)
{
    struct tool_fido2_tap tap;
    struct tool_fido2_ask ask = {
        .rp_id = "a", .origin = "https://a", .credential_id = PL_LIT("id"), .device = NULL};
    for (char path[] = "/dev/hidraw0"; path[11] <= '9'; path[11]++)
        if (access(path, F_OK) == 0)
            ask.device = "/nonexistent/stick";
    pl_err e = tool_fido2_sign(&tap, &ask);
    CHECK(pl_err_code(e) == (ask.device ? PL_E_FIDO2_OPEN : PL_E_FIDO2_NONE));
    CHECK(tap.sig_n == 0);
}

/* ---- a stick in software ----
 *
 * libfido2 speaks to it as to a real one, but for the USB packets: CTAPHID_INIT, then CTAP 2.1
 * authenticatorGetInfo and authenticatorGetAssertion. It has a fingerprint reader. */

enum { INIT = 0x06, CBOR = 0x10, GET_INFO = 0x04, GET_ASSERTION = 0x02, CAN_CBOR = 0x04 };

static struct {
    struct passkey key;
    uint8_t refuses; /* CTAP's error, told when it is asked to sign; 0: it signs */
    bool reads;      /* fingerprints */
    bool has_pin;
    unsigned prompts; /* for the PIN */
    uint8_t cmd, request[2048];
    size_t n;
} stick;

static void *plug_in(const char *path)
{
    (void)path;
    return &stick;
}

static void pull_out(void *handle) { (void)handle; }

/* Packets: never asked for. */
static int read_packet(void *handle, unsigned char *p, size_t n, int ms)
{
    (void)handle, (void)p, (void)n, (void)ms;
    return -1;
}

static int write_packet(void *handle, const unsigned char *p, size_t n)
{
    (void)handle, (void)p, (void)n;
    return -1;
}

static int hear(struct fido_dev *d, uint8_t cmd, const unsigned char *p, size_t n)
{
    (void)d;
    stick.cmd = cmd;
    stick.n = n < sizeof(stick.request) ? n : 0;
    memcpy(stick.request, p, stick.n);
    return 0;
}

/* {1: ["FIDO_2_0"], 3: aaguid, 4: {"up": true, "uv": ...}} */
static void tell_info(struct pl_wr *w)
{
    pl_wr_bytes(w, PL_LIT("\x00\xa3\x01\x81"));
    pl_cbor_put_text(w, "FIDO_2_0");
    pl_wr_u8(w, 3);
    pl_cbor_put_bytes(w, pl_span((const uint8_t[16]){1}, 16));
    pl_wr_bytes(w, PL_LIT("\x04\xa3"));
    pl_cbor_put_text(w, "up");
    pl_wr_u8(w, 0xf5);
    pl_cbor_put_text(w, "uv");
    pl_wr_u8(w, stick.reads ? 0xf5 : 0xf4);
    pl_cbor_put_text(w, "clientPin");
    pl_wr_u8(w, stick.has_pin ? 0xf5 : 0xf4);
}

/* What it signs is for this relying party, and over the hash that it was given. */
static void tell_assertion(struct pl_wr *w)
{
    static const uint8_t flags_and_count[] = {AUTH_UP | AUTH_UV, 0, 0, 0, 9},
                         hash_next[] = {2, 0x58, 32};
    uint8_t data[37 + 32], raw[64], der[80];
    struct pl_wr sig = pl_wr_fixed(der, sizeof(der));
    const uint8_t *hash = memmem(stick.request, stick.n, hash_next, sizeof(hash_next));
    NEED(CHECK(hash != NULL));
    CHECK(memmem(stick.request, stick.n, stick.key.credential_id, 32) != NULL);
    CHECK_OK(pl_sha256_one(crypto, data, pl_span_str(stick.key.rp_id)));
    memcpy(data + 32, flags_and_count, 5);
    memcpy(data + 37, hash + 3, 32);
    CHECK_OK(pl_priv_sign(crypto, raw, &stick.key.priv, PL_ARR(data)));
    pl_p256_sig_to_der(&sig, raw);
    pl_wr_bytes(w, PL_LIT("\x00\xa3\x01\xa2"));
    pl_cbor_put_text(w, "id");
    pl_cbor_put_bytes(w, PL_ARR(stick.key.credential_id));
    pl_cbor_put_text(w, "type");
    pl_cbor_put_text(w, "public-key");
    pl_wr_u8(w, 2);
    pl_cbor_put_bytes(w, pl_span(data, 37));
    pl_wr_u8(w, 3);
    pl_cbor_put_bytes(w, pl_wr_span(&sig));
}

static int answer(struct fido_dev *d, uint8_t cmd, unsigned char *out, size_t cap, int ms)
{
    struct pl_wr w = pl_wr_fixed(out, cap);
    (void)d, (void)ms;
    CHECK(cmd == stick.cmd);
    if (cmd == INIT) { /* the nonce, a channel, versions, what it can */
        pl_wr_bytes(&w, pl_span(stick.request, 8));
        pl_wr_bytes(&w, pl_span((const uint8_t[]){1, 2, 3, 4, 2, 1, 0, 0, CAN_CBOR}, 9));
    } else if (stick.request[0] == GET_INFO) {
        tell_info(&w);
    } else if (stick.refuses) {
        pl_wr_u8(&w, stick.refuses);
    } else {
        tell_assertion(&w);
    }
    return w.bad ? -1 : (int)w.n;
}

int __real_fido_dev_open(fido_dev_t *d, const char *path);
int __wrap_fido_dev_open(fido_dev_t *d, const char *path);
int __wrap_fido_dev_open(fido_dev_t *d, const char *path)
{
    static const fido_dev_io_t io = {plug_in, pull_out, read_packet, write_packet};
    static const fido_dev_transport_t speak = {answer, hear};
    if (strcmp(path, "software") == 0 && (fido_dev_set_io_functions(d, &io) != FIDO_OK ||
                                          fido_dev_set_transport_functions(d, &speak) != FIDO_OK))
        return FIDO_ERR_INTERNAL;
    return __real_fido_dev_open(d, path);
}

/* The PIN protocol is libfido2's: a request with the right PIN is signed whatever the reader says.
 */
int __real_fido_dev_get_assert(fido_dev_t *d, fido_assert_t *a, const char *pin);
int __wrap_fido_dev_get_assert(fido_dev_t *d, fido_assert_t *a, const char *pin);
int __wrap_fido_dev_get_assert(fido_dev_t *d, fido_assert_t *a, const char *pin)
{
    if (pin && strcmp(pin, "1234") == 0)
        stick.refuses = 0;
    return __real_fido_dev_get_assert(d, a, NULL);
}

pl_err __wrap_tool_prompt(uint8_t *out, size_t cap, size_t *out_n, const char *ask, bool twice);
pl_err __wrap_tool_prompt(uint8_t *out, size_t cap, size_t *out_n, const char *ask, bool twice)
{
    (void)cap, (void)ask, (void)twice;
    stick.prompts++;
    memcpy(out, "1234", 5);
    *out_n = 4;
    return PL_OK;
}

static pl_err ask_stick(struct tool_fido2_tap *tap, struct tool_fido2_ask *ask)
{
    *ask = (struct tool_fido2_ask){.rp_id = "vault.example",
                                   .origin = "https://vault.example",
                                   .credential_id = PL_ARR(stick.key.credential_id),
                                   .device = "software"};
    test_fill(ask->challenge, sizeof(ask->challenge), 5);
    return tool_fido2_sign(tap, ask);
}

TEST(what_a_stick_signs_a_vault_believes)
{
    struct tool_fido2_tap tap;
    struct tool_fido2_ask ask;
    struct pl_signer who;
    CHECK_OK(passkey_make(crypto, &stick.key, PL_SIG_ECDSA_SHA256, "vault.example", 4));
    stick.reads = true;
    NEED(CHECK_OK(ask_stick(&tap, &ask)));
    struct pl_passkey_proof proof = {
        pl_span(tap.data, tap.data_n),   pl_span(tap.client, tap.client_n),
        PL_ARR(stick.key.credential_id), pl_span(stick.key.cose, stick.key.cose_n),
        pl_span(tap.sig, tap.sig_n),     NULL};
    CHECK_OK(pl_webauthn_verify(crypto, &who, &proof, ask.challenge));
    CHECK(who.sign_count == 9);
    ask.challenge[0] ^= 1;
    CHECK(pl_webauthn_verify(crypto, &who, &proof, ask.challenge) != PL_OK);
}

TEST(what_a_stick_refuses_is_told_as_something_to_do)
{
    static const struct {
        uint8_t refuses;
        enum pl_code code;
    } rows[] = {{FIDO_ERR_NO_CREDENTIALS, PL_E_FIDO2_CREDENTIAL},
                {FIDO_ERR_OPERATION_DENIED, PL_E_FIDO2_TOUCH},
                {FIDO_ERR_USER_ACTION_TIMEOUT, PL_E_FIDO2_TOUCH},
                {FIDO_ERR_UV_INVALID, PL_E_FIDO2_PIN},
                {FIDO_ERR_UV_BLOCKED, PL_E_FIDO2_PIN},
                {FIDO_ERR_INVALID_LENGTH, PL_E_FIDO2_FAILED}};
    struct tool_fido2_tap tap;
    struct tool_fido2_ask ask;
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        stick.refuses = rows[i].refuses;
        CHECK(pl_err_code(ask_stick(&tap, &ask)) == rows[i].code);
    }
    stick.refuses = 0;
    stick.reads = false; /* and it has no PIN */
    CHECK_ERR(ask_stick(&tap, &ask), FIDO2_VERIFY);
}

TEST(the_pin_is_asked_for_when_the_fingerprint_fails)
{
    static const uint8_t failures[] = {FIDO_ERR_UV_INVALID, FIDO_ERR_UV_BLOCKED,
                                       FIDO_ERR_PIN_REQUIRED};
    struct tool_fido2_tap tap;
    struct tool_fido2_ask ask;
    CHECK_OK(passkey_make(crypto, &stick.key, PL_SIG_ECDSA_SHA256, "vault.example", 4));
    stick.reads = stick.has_pin = true;
    for (unsigned i = 0; i < sizeof(failures); i++) {
        stick.refuses = failures[i];
        CHECK_OK(ask_stick(&tap, &ask));
        CHECK(stick.prompts == i + 1 && tap.sig_n > 0);
    }
    CHECK_OK(ask_stick(&tap, &ask));
    stick.refuses = FIDO_ERR_OPERATION_DENIED;
    CHECK_ERR(ask_stick(&tap, &ask), FIDO2_TOUCH);
    CHECK(stick.prompts == sizeof(failures));
    stick.refuses = 0;
    stick.has_pin = false;
}

TEST_MAIN()
