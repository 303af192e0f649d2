/* pleiad image enrol: certifies the TPMs of running images. daemons/image/enrold.c has the routes.
 * The connection is not authenticated; the key is trusted only after one of the proofs. */
#include "attest/ratls.h"
#include "attest/runtime.h"
#include "attest/tpm/tpm.h"
#include "platform/input/input.h"
#include "platform/net/net.h"
#include "platform/platform.h"
#include "tools/constellation/constellation.h"
#include "tools/image/image.h"
#include "tools/image/provider.h"
#include "tools/tee/tpm_ca.h"

#include <poll.h>
#include <string.h>

#define ROUTE(name) "/v1/enrolment/" name

enum {
    REQUEST_MS = 120000, /* a physical TPM may take over 30 seconds to derive its RSA key */
    RETRY_MS = 500,
    DEFAULT_WAIT_S = 120,
    CERTIFICATE_DAYS = 3650,
    NAME_SIZE = 65,
    ISSUERS_BYTES = 1 << 20,
    HTTP_OK = 200,
    HTTP_REFUSED = 400,
    HTTP_TOO_MANY = 429,
};

struct enrolment {
    struct tool *t;
    struct tool_home h;
    struct pl_crypto *crypto;
    struct pl_tls_ctx *tls;
    struct pl_wr issuers; /* concatenated DER */
    struct provider_check cloud;
    char endpoint[128];
    /* The current request. */
    struct pl_request request;
    struct pl_wr body;
    int status; /* 0 without a response */
    pl_err error;
    enum pl_provider stated; /* by the evidence of a vault that answered; not verified */
};

static void enrolment_end(struct enrolment *en)
{
    provider_end(&en->cloud);
    pl_wr_free(&en->issuers);
    pl_wr_free(&en->body);
    pl_tls_ctx_free(en->tls);
    pl_crypto_free(en->crypto);
}

/* ---- Requests ---- */

static enum pl_provider stated_provider(const struct pl_ratls *cert)
{
    struct pl_tpm_parts parts;
    if (!cert || !cert->evidences ||
        pl_tpm_parts_parse(&parts, pl_runtime_split(cert->evidence[0].evidence, NULL)) != PL_OK)
        return PL_PROVIDER_NONE;
    return pl_provider_of_chain(parts.certificates);
}

static pl_err on_established(struct pl_link *link)
{
    struct enrolment *en = pl_link_user(link);
    uint32_t stream = 0;
    en->stated = stated_provider(pl_link_peer(link)->cert);
    return pl_link_request(link, &stream, &en->request, REQUEST_MS);
}

static void on_closed(struct pl_link *link, pl_err why)
{
    struct enrolment *en = pl_link_user(link);
    if (why != PL_OK)
        en->error = why;
}

static void on_response(struct pl_link *link, uint32_t stream, const struct pl_response *r,
                        pl_err why)
{
    struct enrolment *en = pl_link_user(link);
    (void)stream;
    en->status = r ? r->status : 0;
    if (r)
        pl_wr_bytes(&en->body, r->body);
    else
        on_closed(link, why);
}

static bool has_response(void *arg) { return ((struct enrolment *)arg)->status != 0; }

/* Sets en->status and en->body. */
static pl_err send_request(struct enrolment *en, const char *method, const char *path,
                           struct pl_span body)
{
    static const struct pl_link_events events = {on_established, on_response, on_closed};
    const struct pl_link_config config = {
        .address = en->endpoint, .tls = en->tls, .events = &events, .user = en};
    struct pl_client *client = NULL;
    struct pl_link *link = NULL;
    en->request = (struct pl_request){.method = pl_span_str(method),
                                      .path = pl_span_str(path),
                                      .content_type = PL_LIT("application/octet-stream"),
                                      .body = body};
    pl_wr_free(&en->body);
    en->body = pl_wr_heap(IMAGE_DOCUMENT_BYTES);
    en->status = 0;
    en->error = PL_FAIL(NET_DEADLINE);
    PL_TRY(pl_client_new(&client, en->crypto));
    pl_err e = pl_link_open(client, &link, &config);
    if (e == PL_OK) {
        pl_client_run(client, has_response, en, REQUEST_MS);
        e = en->status ? pl_wr_end(&en->body) : en->error;
    }
    pl_client_free(client);
    return e;
}

static pl_err prepare_requests(struct enrolment *en)
{
    PL_TRY(pl_crypto_new(&en->crypto));
    return pl_tls_ctx_new(&en->tls, en->crypto, &(struct pl_tls_config){0});
}

bool image_awaits_enrolment(const char *endpoint, pl_err e)
{
    struct enrolment en PL_CLEANUP(enrolment_end) = {0};
    struct pl_wr spki PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RSA_SPKI_MAX);
    (void)snprintf(en.endpoint, sizeof(en.endpoint), "%s", endpoint);
    return pl_err_code(e) == PL_E_VAULT_NO_EVIDENCE && prepare_requests(&en) == PL_OK &&
           send_request(&en, "GET", ROUTE("key"), PL_LIT("")) == PL_OK && en.status == HTTP_OK &&
           pl_tpm_ak_spki(&spki, pl_wr_span(&en.body)) == PL_OK;
}

static int check(const struct enrolment *en, pl_err e)
{
    return e == PL_OK ? -1 : tool_fail(en->t, en->endpoint, e);
}

static int refuse(const struct enrolment *en, const char *text, const char *detail)
{
    tool_fail_as(en->t, en->endpoint, PL_FAIL(TEE_SETUP), "not enrolled: %s%s", text, detail);
    return TOOL_REFUSED;
}

/* A request that must succeed. `refusal` says what the image's refusal means. */
static int call(struct enrolment *en, const char *method, const char *path, struct pl_span body,
                const char *refusal)
{
    char detail[64];
    const int code = check(en, send_request(en, method, path, body));
    if (code >= 0 || en->status == HTTP_OK)
        return code;
    if (pl_span_is(pl_wr_span(&en->body), pl_code_name(PL_E_PROFILE_PLATFORM)))
        return refuse(en,
                      "it runs at a cloud provider that this command does not name; give that "
                      "provider's option, --aws, --google or --azure, with the machine's id",
                      "");
    (void)snprintf(detail, sizeof(detail), " (status %d)", en->status);
    if (en->status == HTTP_REFUSED && en->body.n && pl_input_is_text(pl_wr_span(&en->body)))
        (void)snprintf(detail, sizeof(detail), " (%.*s)", (int)en->body.n,
                       (const char *)en->body.p);
    return refuse(en, refusal, detail);
}

/* Asks for the key until the machine answers; with `for_vault`, until its vault does. */
static int await(struct enrolment *en, bool for_vault)
{
    const int64_t end_ms =
        pl_clock_mono_ms() + 1000 * (int64_t)tool_number(en->t, "wait", DEFAULT_WAIT_S);
    for (;;) {
        const pl_err e = send_request(en, "GET", ROUTE("key"), PL_LIT(""));
        if (e == PL_OK && en->status != HTTP_TOO_MANY && !(for_vault && en->status == HTTP_OK))
            return -1;
        if (pl_err_code(e) == PL_E_NET_ADDRESS)
            return check(en, e);
        if (pl_clock_mono_ms() >= end_ms)
            return tool_fail_with(en->t, en->endpoint, e == PL_OK ? PL_FAIL(NET_DEADLINE) : e,
                                  for_vault ? "it is enrolled, but its vault has not started; its "
                                              "console says why"
                                            : "if the machine runs, its console says why");
        (void)poll(NULL, 0, RETRY_MS);
    }
}

/* ---- The proofs ---- */

static int check_endorsement(struct enrolment *en, struct pl_span certificate)
{
    if (en->cloud.provider)
        return provider_check_endorsement(&en->cloud, certificate);
    const char *problem = endorsement_check(certificate, pl_wr_span(&en->issuers));
    return problem ? refuse(en, "no --issuer vouches for its endorsement certificate: ", problem)
                   : -1;
}

static int prove_by_endorsement(struct enrolment *en, struct pl_span key)
{
    struct pl_wr challenge PL_CLEANUP(pl_wr_free) = pl_wr_heap(IMAGE_DOCUMENT_BYTES);
    static const char failure[] =
        "its key is not in the TPM that its endorsement certificate names";
    uint8_t secret[IMAGE_SECRET_BYTES];
    int code = call(en, "GET", ROUTE("endorsement"), PL_LIT(""),
                    en->cloud.provider
                        ? "its TPM has no endorsement certificate from Google; check the address "
                          "and the provider"
                        : "its TPM has no RSA 2048 endorsement certificate; use --fingerprint");
    if (code < 0)
        code = check_endorsement(en, pl_wr_span(&en->body));
    if (code >= 0)
        return code;
    const bool is_rented = !en->cloud.provider && endorsement_is_googles(pl_wr_span(&en->body));
    pl_err e = pl_entropy(secret, sizeof(secret));
    if (e == PL_OK)
        e = endorsement_challenge(en->crypto, &challenge, pl_wr_span(&en->body), key, secret);
    code = check(en, e);
    if (code < 0)
        code = call(en, "POST", ROUTE("credential"), pl_wr_span(&challenge), failure);
    if (code < 0 && !pl_span_eq(pl_wr_span(&en->body), PL_ARR(secret)))
        return refuse(en, failure, "");
    if (code < 0 && is_rented)
        return refuse(
            en,
            "its TPM is one of Google's, which anybody can rent; give --google PROJECT/ID "
            "and --image",
            "");
    return code;
}

static int prove_by_provider(struct enrolment *en, struct pl_span key, struct pl_span spki)
{
    uint8_t bytes[PL_PROOF_NONCE_BYTES + NAME_SIZE];
    struct pl_wr request = pl_wr_fixed(bytes, sizeof(bytes));
    struct pl_provider_proof proof = {.provider = en->cloud.provider, .spki = spki};
    int code = check(en, pl_entropy(proof.nonce, sizeof(proof.nonce)));
    pl_wr_bytes(&request, PL_ARR(proof.nonce));
    pl_wr_str(&request, pl_provider_text(proof.provider));
    if (code < 0 && proof.provider == PL_PROVIDER_GOOGLE)
        code = prove_by_endorsement(en, key);
    if (code < 0)
        code = call(en, "POST", ROUTE("proof"), pl_wr_span(&request),
                    "its TPM gave no proof from that provider; check the address and the kind of "
                    "machine, and see its console");
    return code < 0 ? provider_check_proof(&en->cloud, &proof, pl_wr_span(&en->body)) : code;
}

/* Passes on the result of a proof by certificates. The providers' certificates for single machines
 * name no revocation list, so the console is the only second check that covers the whole chain. */
static int note_revocation(const struct enrolment *en, int code, const char *fingerprint)
{
    if (code < 0)
        tool_note(en->t,
                  "%s: its certificates were not checked for revocation; to rule out a stolen one, "
                  "check before you add this vault that its console shows the fingerprint %s",
                  en->endpoint, fingerprint);
    return code;
}

/* A refusal does not print the key's fingerprint, which would invite copying it from there. */
static int prove(struct enrolment *en, struct pl_span key, struct pl_span spki,
                 const char *fingerprint)
{
    const char *given = NULL;
    for (unsigned i = 0; (given = tool_nth(en->t, "fingerprint", i)); i++)
        if (strcmp(given, fingerprint) == 0)
            return -1;
    if (en->cloud.provider && !tool_text(en->t, "fingerprint"))
        return note_revocation(en, prove_by_provider(en, key, spki), fingerprint);
    if (!en->cloud.provider && en->issuers.n)
        return note_revocation(en, prove_by_endorsement(en, key), fingerprint);
    return refuse(en,
                  "its key has none of the given fingerprints; compare them with the event "
                  "`enrolment` on its console, and check the address",
                  "");
}

/* ---- The command ---- */

static int certify(struct enrolment *en, struct pl_span spki)
{
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(IMAGE_DOCUMENT_BYTES);
    char name[NAME_SIZE];
    (void)snprintf(name, sizeof(name), "%.*s", NAME_SIZE - 1, en->endpoint);
    const pl_err e =
        tool_tpm_ca_certify(&en->h, &pem, spki, name, en->cloud.provider, CERTIFICATE_DAYS);
    if (e != PL_OK)
        return tool_fail(en->t, TOOL_TPM_CA_KEY, e);
    return call(en, "PUT", ROUTE("certificate"), pl_wr_span(&pem),
                "it refused the certificate; its vault.conf needs the line `authority` from "
                "`pleiad image settings` in this folder");
}

/* The last response is that of its vault. */
static int report(const struct enrolment *en, bool before)
{
    if (pl_span_is(pl_json_member(pl_wr_span(&en->body), "code"), "\"vault-locked\""))
        tool_note(en->t, "%s: its vault is locked; `pleiad constellation status` says why",
                  en->endpoint);
    if (en->t->json)
        printf("{\"endpoint\":\"%s\",\"enrolled\":%s}\n", en->endpoint, before ? "false" : "true");
    else
        printf("%s %s\n", en->endpoint, before ? "does not ask to be enrolled" : "is enrolled");
    return -1;
}

/* Nobody should think that a running vault counts for a provider when it does not. */
static int skip(const struct enrolment *en)
{
    if (!en->cloud.provider || en->stated == en->cloud.provider)
        return report(en, true);
    tool_fail_as(en->t, en->endpoint, PL_FAIL(TEE_SETUP),
                 "a vault runs there whose certificate names %s instead of %s; check the address, "
                 "or replace that vault by a new machine",
                 en->stated ? pl_provider_text(en->stated) : "no provider",
                 pl_provider_text(en->cloud.provider));
    return TOOL_REFUSED;
}

static int enrol_one(struct enrolment *en)
{
    struct pl_wr key PL_CLEANUP(pl_wr_free) = pl_wr_heap(IMAGE_DOCUMENT_BYTES);
    struct pl_wr spki PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_RSA_SPKI_MAX);
    uint8_t digest[PL_SHA256_BYTES];
    char fingerprint[2 * sizeof(digest) + 1];
    int code = await(en, false);
    if (code >= 0 || en->status != HTTP_OK)
        return code >= 0 ? code : skip(en);
    pl_wr_bytes(&key, pl_wr_span(&en->body));
    pl_err e = pl_tpm_ak_spki(&spki, pl_wr_span(&key));
    if (e == PL_OK)
        e = pl_sha256_one(en->crypto, digest, pl_wr_span(&spki));
    if (e != PL_OK)
        return check(en, e);
    pl_hex(fingerprint, PL_ARR(digest));
    code = prove(en, pl_wr_span(&key), pl_wr_span(&spki), fingerprint);
    if (code < 0)
        code = certify(en, pl_wr_span(&spki));
    if (code < 0)
        code = await(en, true);
    return code < 0 ? report(en, false) : code;
}

static int read_issuers(struct enrolment *en)
{
    const char *path = NULL;
    for (unsigned i = 0; (path = tool_nth(en->t, "issuer", i)); i++) {
        struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
        pl_err e = pl_input_read_bytes(&file, path, ISSUERS_BYTES);
        if (e != PL_OK)
            return tool_fail(en->t, path, e);
        pl_input_pem(&file, "CERTIFICATE");
        e = pl_certs_der(&en->issuers, pl_wr_span(&file));
        if (e != PL_OK) {
            tool_fail_as(en->t, path, e,
                         "--issuer takes the X.509 certificates of the TPM's maker, as PEM or DER");
            return tool_exit_of(pl_err_code(e));
        }
    }
    return -1;
}

static int check_fingerprints(const struct tool *t)
{
    uint8_t digest[PL_SHA256_BYTES];
    const char *given = NULL;
    for (unsigned i = 0; (given = tool_nth(t, "fingerprint", i)); i++)
        if (pl_unhex(digest, sizeof(digest), pl_span_str(given)) != PL_OK)
            return tool_usage(t, "--fingerprint takes 64 hexadecimal digits");
    return -1;
}

static int begin(struct enrolment *en)
{
    char path[PATH_MAX];
    pl_err e = tool_home(&en->h, en->t, false);
    if (e != PL_OK)
        return tool_fail(en->t, tool_home_name(en->t), e);
    tool_path(path, &en->h, TOOL_TPM_CA_KEY);
    if (!tool_exists(path))
        return tool_fail_with(en->t, path, PL_FAIL(FILE_MISSING), TOOL_TPM_CA_ELSEWHERE);
    e = prepare_requests(en);
    const int code = e == PL_OK ? read_issuers(en) : tool_fail(en->t, "this process", e);
    en->cloud.crypto = en->crypto;
    en->cloud.endpoint = en->endpoint;
    en->cloud.issuers = pl_wr_span(&en->issuers);
    return code < 0 ? provider_begin(&en->cloud) : code;
}

int image_enrol(struct tool *t)
{
    struct enrolment en PL_CLEANUP(enrolment_end) = {
        .t = t, .issuers = pl_wr_heap(ISSUERS_BYTES), .cloud.t = t};
    for (unsigned i = 0; i < t->n_args; i++)
        if (!endpoint_of(en.endpoint, t->args[i]))
            return tool_usage(t, "%s is not an address; give HOST or HOST:PORT", t->args[i]);
    int code = check_fingerprints(t);
    if (code < 0)
        code = provider_options(&en.cloud);
    if (code < 0)
        code = begin(&en);
    if (code >= 0)
        return code;
    for (unsigned i = 0; i < t->n_args; i++)
        if (code >= 0)
            tool_note(t, "%s was not tried", t->args[i]);
        else if (endpoint_of(en.endpoint, t->args[i]))
            code = enrol_one(&en);
    return code < 0 ? TOOL_DONE : code;
}
