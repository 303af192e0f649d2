/* The proofs and certificates of rented vaults that commit 8d77d4b9 wrote still read.
 *
 * Never write them again. They are from the mocks of tests/machines/image/providers.py. Beside the
 * team's authority.pem, each provider's folder has:
 *
 *     request.bin, proof.bin   a request to /v1/enrolment/proof, and its response
 *     key.der                  the key that was being enrolled
 *     vault.der                the TLS certificate of the vault, whose evidence names the provider
 */
#include "attest/ratls.h"
#include "attest/tpm/provider.h"
#include "tests/machines/vendors/common.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

enum { WRITTEN = 1798444080 };

static struct pl_span stored(const char *folder, const char *name)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/tests/compat/0.3.0/enrolment/%s/%s", PL_SOURCE_ROOT,
                   folder, name);
    return test_file(path);
}

static void check_proof(struct pl_crypto *c, enum pl_provider provider)
{
    const char *name = pl_provider_text(provider);
    struct pl_provider_proof proof = {.spki = stored(name, "key.der")};
    uint8_t binding[PL_REPORT_DATA_BYTES];
    char machine[PL_MACHINE_SIZE];
    NEED(CHECK_OK(pl_proof_read_request(&proof, stored(name, "request.bin"))));
    CHECK(proof.provider == provider);
    NEED(CHECK_OK(pl_proof_read_response(&proof, stored(name, "proof.bin"))));
    NEED(CHECK_OK(pl_evidence_stated(c, &claims, proof.evidence)));
    CHECK_OK(pl_proof_binding(c, binding, &proof));
    CHECK_BYTES(PL_ARR(claims.report_data), PL_ARR(binding));
    if (provider == PL_PROVIDER_AZURE && CHECK_OK(pl_azure_machine(machine, proof.runtime_data)))
        CHECK(strcmp(machine, "F5B4C4D7-414C-43F2-88D9-7D057948C2BE") == 0);
}

TEST(each_proof_covers_its_nonce_and_key)
{
    for (enum pl_provider one = PL_PROVIDER_AWS; one <= PL_PROVIDER_AZURE; one++)
        check_proof(verifier_at(WRITTEN)->crypto, one);
}

TEST(each_certificate_names_its_provider)
{
    static const char *const names[] = {"aws", "google", "azure"};
    struct pl_wr authority PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CERT_MAX);
    const struct pl_verifier *v = verifier_at(WRITTEN);
    NEED(CHECK_OK(pl_certs_der(&authority, stored(".", "authority.pem"))));
    NEED(CHECK_OK(pl_roots_add_cert(v->crypto, &roots, PL_TEE_TPM, PL_TRUST_CUSTOM, "tpm",
                                    pl_wr_span(&authority))));
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        struct pl_ratls cert;
        NEED(CHECK_OK(
            pl_ratls_parse(v->crypto, &cert, stored(names[i], "vault.der"), PL_RATLS_CHANNEL)));
        NEED(CHECK_OK(pl_ratls_verify(v, &claims, &cert)));
        CHECK(strcmp(pl_claims_vendor(&claims), names[i]) == 0);
    }
}

TEST_MAIN()
