#include "tools/constellation/ssh_reply.h"
#include "attest/path.h"
#include "base/json.h"
#include "platform/input/input.h"

#include <string.h>

enum { CERTIFICATES_BYTES = 16 * 1024 };

static enum ssh_certificate judge_certificate(const struct ssh_tpm *tpm, struct pl_span file)
{
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(CERTIFICATES_BYTES);
    if (file.n == 0)
        return SSH_CERTIFICATE_NONE;
    return pl_certs_der(&der, file) == PL_OK && memmem(der.p, der.n, tpm->spki, tpm->spki_n)
               ? SSH_CERTIFICATE_OWN
               : SSH_CERTIFICATE_OTHER;
}

pl_err ssh_reply_tpm(struct ssh_tpm *out, struct pl_span reply)
{
    struct pl_span rest = pl_text_from(reply, "-----BEGIN PUBLIC KEY-----");
    *out = (struct ssh_tpm){0};
    PL_REQUIRE(pl_unpem(out->spki, sizeof(out->spki), &out->spki_n, &rest, "PUBLIC KEY") == PL_OK &&
                   pl_spki_known(pl_span(out->spki, out->spki_n)),
               KEY_FORMAT);
    out->certificate = judge_certificate(out, rest);
    return PL_OK;
}

pl_err ssh_reply_measurement(char out[static 65], struct pl_span reply)
{
    const struct pl_span shown = pl_text_from(reply, "{\"tee\":");
    uint8_t digest[PL_SHA256_BYTES];
    struct pl_json j;
    pl_json_init(&j, pl_json_member(pl_json_member(shown, "measurements"), "pcr_digest"));
    PL_REQUIRE(pl_json_hex_exact(&j, digest, sizeof(digest)), JSON_VALUE);
    pl_hex(out, PL_ARR(digest));
    return PL_OK;
}
