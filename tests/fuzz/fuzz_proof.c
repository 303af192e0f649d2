/* What a rented machine and a provider's web server say to `pleiad image enrol`. The input is named
 * files: the request and the key, the machine's answers, the root, the downloads, and the id that
 * the provider's option gives.
 *
 * If any signature is valid, the root has signed every certificate, and no issuer is downloaded.
 * Signatures are therefore verified if the input has a file named `strict`. */
#include "any_signature.h"
#include "named_files.h"

#include "platform/platform.h"
#include "tools/cli/fetch.h"
#include "tools/image/image.h"
#include "tools/image/provider.h"

enum { NOW = 1798441200 }; /* the seeds' certificates are valid then */

static char *machine;

FUZZ_DOUBLE(struct pl_interval, pl_clock_about, (int64_t skew_s))
{
    return (struct pl_interval){NOW - skew_s, NOW + skew_s};
}

// NOLINTBEGIN(misc-unused-parameters): they stand in for the rest of the command
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-parameter"
const char *tool_text(const struct tool *t, const char *name)
{
    return strcmp(name, "image") == 0 ? "vault.efi" : NULL;
}
const char *tool_nth(const struct tool *t, const char *name, unsigned i)
{
    return i == 0 ? machine : NULL;
}
bool tool_flag(const struct tool *t, const char *name) { return false; }
pl_err pl_http_open(struct pl_http **out, struct pl_http_options o) { return PL_OK; }
void pl_http_close(struct pl_http *h) {}

/* No user name, port or query may hide another host. */
pl_err tool_fetch(struct tool_fetcher *f, struct pl_http_call call)
{
    const char *host = strstr(call.url, "://");
    FUZZ_CHECK(host && strcspn(host + 3, "/") == strcspn(host + 3, "/@:?#\\"));
    return __wrap_pl_file_read(call.body, call.url, IMAGE_DOCUMENT_BYTES);
}

int image_expected_pcrs(const struct tool *t, const char *image, uint16_t bank, uint32_t *out_mask,
                        struct pl_replay *out)
{
    *out_mask = 1U << 12; /* which stays zero */
    return -1;
}
#pragma GCC diagnostic pop
// NOLINTEND(misc-unused-parameters)

static void check(struct provider_check *p, struct pl_provider_proof *proof)
{
    const struct pl_span response = named_file("response");
    if (pl_roots_add_cert(p->crypto, &p->roots.roots, PL_TEE_TPM, PL_TRUST_DEV, "test",
                          named_file("root")) != PL_OK)
        return;
    if (p->provider == PL_PROVIDER_GOOGLE &&
        provider_check_endorsement(p, named_file("endorsement")) >= 0)
        return;
    if (provider_check_proof(p, proof, response) >= 0)
        return;
    proof->nonce[0] ^= 1;
    FUZZ_CHECK(provider_check_proof(p, proof, response) == TOOL_REFUSED);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_crypto *crypto;
    FUZZ_CHECK(crypto || pl_crypto_new(&crypto) == PL_OK);
    named_files = pl_span(data, size);
    any_signature = !named_file("strict").p;
    struct pl_provider_proof proof = {.spki = named_file("key")};
    if (pl_proof_read_request(&proof, named_file("request")) != PL_OK)
        return 0;
    struct provider_check p PL_CLEANUP(provider_end) = {.crypto = crypto,
                                                        .provider = proof.provider};
    FUZZ_CHECK(provider_begin(&p) < 0);
    p.roots.roots.n = 0; /* a built-in root would accept every signature here */
    machine = fuzz_string(named_file("machine"));
    check(&p, &proof);
    free(machine);
    return 0;
}
