#include "tools/image/provider.h"

#include "platform/platform.h"
#include "tools/image/image.h"

#include <regex.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { CLOCK_SKEW_S = 300, FETCH_TIMEOUT_S = 15, ADDRESSES_TRIED = 3, TEXT_SIZE = 1024 };

/* A provider's option has its name. */
static const struct {
    const char *title, *pattern, *form;
} providers[PL_PROVIDER_COUNT] = {
    [PL_PROVIDER_AWS] = {"AWS", "^i-[0-9a-f]{8,32}$", "an instance's id, like i-0123456789abcdef0"},
    [PL_PROVIDER_GOOGLE] =
        {"Google", "^[a-z][-a-z0-9.:]*/[1-9][0-9]*$",
         "a project's id and an instance's numeric id, like my-project/1234567890"},
    [PL_PROVIDER_AZURE] = {"Azure", "^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$",
                           "the UUID that `az vm show --query vmId` prints"},
};

/* A path, with the memory that it borrows. */
struct chain {
    struct pl_path path;
    struct pl_wr der; /* the certificates in the path's order */
    uint8_t bytes[PL_PATH_CERTS_MAX * PL_CERT_MAX];
};

/* ---- Options ---- */

static int check_machine_names(const struct provider_check *p)
{
    const char *option = pl_provider_text(p->provider);
    const char *given = NULL;
    regex_t pattern;
    if (regcomp(&pattern, providers[p->provider].pattern, REG_EXTENDED | REG_ICASE | REG_NOSUB))
        return tool_fail(p->t, "this process", PL_FAIL(NO_MEMORY));
    for (unsigned i = 0; (given = tool_nth(p->t, option, i)); i++)
        if (regexec(&pattern, given, 0, NULL, 0) != 0)
            break;
    regfree(&pattern);
    return given ? tool_usage(p->t, "--%s takes %s, not `%s`", option, providers[p->provider].form,
                              given)
                 : -1;
}

static bool asks_for_proof(const struct provider_check *p)
{
    return p->provider && !tool_text(p->t, "fingerprint");
}

/* Nobody should think that an image was checked when it was not. */
static int refuse_proof_options(const struct tool *t)
{
    static const char *const options[] = {"image",       "events", "accept-event",
                                          "secure-boot", "roots",  "url"};
    for (size_t i = 0; i < sizeof(options) / sizeof(*options); i++)
        if (tool_flag(t, options[i]))
            return tool_usage(t,
                              "--%s is for a provider's proof, which needs --aws, --google or "
                              "--azure, and which --fingerprint replaces",
                              options[i]);
    return -1;
}

int provider_options(struct provider_check *p)
{
    const struct tool *t = p->t;
    for (enum pl_provider one = PL_PROVIDER_NONE + 1; one < PL_PROVIDER_COUNT; one++) {
        if (!tool_text(t, pl_provider_text(one)))
            continue;
        if (p->provider)
            return tool_usage(t, "enrol each provider's machines with a command of their own");
        p->provider = one;
    }
    if (!p->provider && !tool_text(t, "fingerprint") && !tool_text(t, "issuer"))
        return tool_usage(t, "--fingerprint is missing; give it or --issuer, or on a cloud --aws, "
                             "--google or --azure");
    if (asks_for_proof(p) && !tool_text(t, "image"))
        return tool_usage(t, "--%s needs --image, the vault.efi that the machines boot",
                          pl_provider_text(p->provider));
    const int code = asks_for_proof(p) ? -1 : refuse_proof_options(t);
    return code < 0 && p->provider ? check_machine_names(p) : code;
}

int provider_begin(struct provider_check *p)
{
    const bool aws = p->provider == PL_PROVIDER_AWS;
    if (!asks_for_proof(p))
        return -1;
    const int code =
        tool_root_set_load(p->t, &p->roots, p->crypto, aws ? PL_TEE_NITRO_TPM : PL_TEE_TPM);
    if (code != TOOL_DONE)
        return code;
    p->bank = aws ? PL_TPM_SHA384 : PL_TPM_SHA256;
    return image_expected_pcrs(p->t, tool_text(p->t, "image"), p->bank, &p->mask, &p->expected);
}

void provider_end(struct provider_check *p)
{
    tool_root_set_free(&p->roots);
    pl_http_close(p->fetcher.http);
}

/* ---- Refusals ---- */

__attribute__((format(printf, 3, 4))) static int refuse(const struct provider_check *p, pl_err e,
                                                        const char *format, ...)
{
    char text[TEXT_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    tool_fail_as(p->t, p->endpoint, e, "not enrolled: %s", text);
    return TOOL_REFUSED;
}

static int check(const struct provider_check *p, pl_err e)
{
    static const struct {
        enum pl_code code;
        const char *text;
    } causes[] = {
        {PL_E_REPORT_DATA, "it was made for another request or key; check the address, and what "
                           "lies between you and the machine"},
        {PL_E_PROFILE_TEE,
         "the machine is not a confidential VM; create it with the security type ConfidentialVM"},
        {PL_E_PROFILE_DEBUG, "the TPM is not marked as a production one; use an ordinary instance"},
        {PL_E_X509_KEY_USAGE, "a certificate is for another purpose; check the address"},
        {PL_E_TEE_NO_SEALING, "the TPM forgets its keys at each restart; create the VM with the "
                              "disk encryption type VMGuestStateOnly"},
    };
    const char *text = pl_code_text(pl_err_code(e));
    if (e == PL_OK)
        return -1;
    for (size_t i = 0; i < sizeof(causes) / sizeof(*causes); i++)
        if (causes[i].code == pl_err_code(e))
            text = causes[i].text;
    return refuse(p, e, "its proof from %s is refused: %s", providers[p->provider].title, text);
}

/* A refusal does not print the machine's id, which would invite copying it from there. */
static int check_machine(const struct provider_check *p, const char *machine)
{
    const char *option = pl_provider_text(p->provider);
    const char *given = NULL;
    for (unsigned i = 0; (given = tool_nth(p->t, option, i)); i++)
        if (strcasecmp(given, machine) == 0)
            return -1;
    return refuse(p, PL_FAIL(PROFILE_PLATFORM),
                  "%s says that it is none of the machines that --%s names; compare the address "
                  "and the id with your account",
                  providers[p->provider].title, option);
}

static int check_pcrs(const struct provider_check *p, const struct pl_claims *claims)
{
    PL_ASSERT(p->mask != 0);
    for (unsigned i = 0; i < PL_TPM_PCRS; i++)
        if (p->mask >> i & 1 &&
            !pl_span_eq(pl_claim_get(claims, (enum pl_claim)(PL_CLAIM_PCR0 + i)),
                        pl_span(p->expected.value[i], pl_tpm_hash_bytes(p->bank))))
            return refuse(p, PL_FAIL(PROFILE_MEASUREMENT),
                          "its PCR %u is not the one predicted for %s; if it does boot that image, "
                          "%s --secure-boot, or give --events as pleiad-image(1) describes",
                          i, tool_text(p->t, "image"),
                          tool_flag(p->t, "secure-boot") ? "omit" : "give");
    return -1;
}

/* ---- Certificates ---- */

static struct pl_verifier verifier(const struct provider_check *p)
{
    return (struct pl_verifier){
        .crypto = p->crypto, .roots = &p->roots.roots, .now = pl_clock_about(0)};
}

static pl_err chain_add(struct chain *chain, struct pl_span der)
{
    const size_t at = chain->der.n;
    pl_wr_bytes(&chain->der, der);
    PL_TRY(pl_wr_end(&chain->der));
    return pl_path_add(&chain->path, pl_span(chain->bytes + at, der.n));
}

/* Google's intermediates all have one name, so only the signature tells them apart. */
static bool add_issuer(const struct provider_check *p, struct chain *chain,
                       struct pl_span candidates)
{
    const struct pl_cert *top = &chain->path.cert[chain->path.n - 1];
    for (struct pl_rd r = pl_rd(candidates); !r.bad && pl_rd_left(&r) > 0;) {
        struct pl_path one = {0};
        if (pl_path_add(&one, pl_certs_next(&r)) == PL_OK &&
            pl_cert_signed_by(p->crypto, top, one.cert[0].spki) == PL_OK)
            return chain_add(chain, one.cert[0].der) == PL_OK;
    }
    return false;
}

static pl_err download(struct provider_check *p, struct pl_wr *out_der, const char *url)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(IMAGE_DOCUMENT_BYTES);
    pl_http_close(p->fetcher.http);
    p->fetcher = (struct tool_fetcher){.t = p->t, .retries = 1};
    PL_TRY(pl_http_open(&p->fetcher.http, (struct pl_http_options){.timeout_s = FETCH_TIMEOUT_S}));
    PL_TRY(tool_fetch(&p->fetcher, (struct pl_http_call){.url = url, .body = &file}));
    return pl_certs_der(out_der, pl_wr_span(&file));
}

static bool fetch_issuer(struct provider_check *p, struct chain *chain)
{
    const struct pl_cert *top = &chain->path.cert[chain->path.n - 1];
    struct pl_span origin;
    struct pl_span path;
    for (unsigned i = 0; i < ADDRESSES_TRIED && pl_provider_issuer_url(&origin, &path, top, i);
         i++) {
        struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(IMAGE_DOCUMENT_BYTES);
        char url[TEXT_SIZE];
        if (tool_text(p->t, "url"))
            origin = pl_span_str(tool_text(p->t, "url"));
        origin.n -= origin.n > 0 && origin.p[origin.n - 1] == '/';
        (void)snprintf(url, sizeof(url), "%.*s%.*s", (int)origin.n, (const char *)origin.p,
                       (int)path.n, (const char *)path.p);
        const pl_err e = download(p, &der, url);
        if (e != PL_OK)
            tool_note(p->t, "%s: %s", url,
                      *p->fetcher.detail ? p->fetcher.detail : pl_code_text(pl_err_code(e)));
        else if (add_issuer(p, chain, pl_wr_span(&der)))
            return true;
    }
    return false;
}

/* Builds and verifies the path of the certificate at the start of `stored`. */
static int check_chain(struct provider_check *p, struct chain *chain, struct pl_span stored)
{
    const struct pl_verifier v = verifier(p);
    struct pl_rd r = pl_rd(stored);
    chain->der = pl_wr_fixed(chain->bytes, sizeof(chain->bytes));
    pl_err e = chain_add(chain, pl_certs_next(&r));
    if (e != PL_OK)
        return check(p, e);
    do {
        e = pl_provider_path(&v, p->provider, &chain->path);
        if (pl_err_code(e) != PL_E_UNTRUSTED_ROOT)
            return check(p, e);
    } while (add_issuer(p, chain, p->issuers) || fetch_issuer(p, chain));
    return refuse(p, e,
                  "its TPM's certificate does not lead to %s's root; if an intermediate "
                  "certificate is missing, give it with --issuer",
                  providers[p->provider].title);
}

int provider_check_endorsement(struct provider_check *p, struct pl_span certificate)
{
    struct chain chain = {0};
    char machine[PL_MACHINE_SIZE];
    int code = check_chain(p, &chain, certificate);
    if (code < 0)
        code = check(p, pl_google_machine(machine, &chain.path.cert[0]));
    return code < 0 ? check_machine(p, machine) : code;
}

/* ---- Proofs ---- */

static pl_err verify(const struct pl_verifier *v, struct pl_claims *out,
                     const struct pl_provider_proof *proof, struct pl_span evidence)
{
    uint8_t binding[PL_REPORT_DATA_BYTES];
    PL_TRY(pl_proof_binding(v->crypto, binding, proof));
    return pl_evidence_verify(v, out, evidence, pl_report_data(binding));
}

/* AWS's certificate may be seconds old, so a clock that is slightly behind must not refuse it. */
static int check_aws(struct provider_check *p, struct pl_claims *out,
                     const struct pl_provider_proof *proof)
{
    struct pl_verifier v = verifier(p);
    char machine[PL_MACHINE_SIZE];
    pl_err e = pl_evidence_stated(p->crypto, out, proof->evidence);
    const int64_t made_s = (int64_t)(pl_claim_number(out, PL_CLAIM_TIMESTAMP_MS) / 1000);
    if (llabs(made_s - v.now.earliest_s) <= CLOCK_SKEW_S)
        v.now = (struct pl_interval){made_s, made_s};
    if (e == PL_OK)
        e = verify(&v, out, proof, proof->evidence);
    (void)snprintf(machine, sizeof(machine), "%.*s", (int)out->platform_id_n,
                   (const char *)out->platform_id);
    return e == PL_OK ? check_machine(p, machine) : check(p, e);
}

/* Verifies a quote by a key that is already trusted. */
static pl_err verify_quote(const struct provider_check *p, struct pl_claims *out,
                           const struct pl_provider_proof *proof, struct pl_span spki)
{
    struct pl_wr evidence PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_EVIDENCE_MAX);
    struct pl_verifier v = verifier(p);
    struct pl_roots signer = {0};
    struct pl_tpm_parts parts;
    v.roots = &signer;
    PL_TRY(pl_roots_add(&signer, PL_TEE_TPM, PL_TRUST_CUSTOM, "signer", spki));
    PL_TRY(pl_tpm_parts_parse(&parts, proof->evidence));
    parts.certificates =
        pl_span(NULL, 0); /* the key must sign the quote itself, not as an issuer */
    PL_TRY(pl_tpm_evidence(&evidence, &parts));
    const pl_err e = verify(&v, out, proof, pl_wr_span(&evidence));
    PL_REQUIRE(pl_err_code(e) != PL_E_UNTRUSTED_ROOT, TPM_SIGNATURE);
    return e;
}

static int check_azure(struct provider_check *p, struct pl_claims *out,
                       const struct pl_provider_proof *proof)
{
    struct chain chain = {0};
    struct pl_tpm_parts parts;
    char machine[PL_MACHINE_SIZE];
    int code = check(p, pl_tpm_parts_parse(&parts, proof->evidence));
    if (code < 0)
        code = check_chain(p, &chain, parts.certificates);
    if (code < 0)
        code = check(p, verify_quote(p, out, proof, chain.path.cert[0].spki));
    if (code < 0)
        code = check(p, pl_azure_machine(machine, proof->runtime_data));
    return code < 0 ? check_machine(p, machine) : code;
}

int provider_check_proof(struct provider_check *p, struct pl_provider_proof *proof,
                         struct pl_span response)
{
    struct pl_claims claims = {0};
    int code = check(p, pl_proof_read_response(proof, response));
    if (code >= 0)
        return code;
    if (p->provider == PL_PROVIDER_AWS)
        code = check_aws(p, &claims, proof);
    else if (p->provider == PL_PROVIDER_AZURE)
        code = check_azure(p, &claims, proof);
    else
        code = check(p, verify_quote(p, &claims, proof, proof->spki));
    return code < 0 ? check_pcrs(p, &claims) : code;
}
