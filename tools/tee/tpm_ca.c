#include "tools/tee/tpm_ca.h"

#include "attest/attest.h"
#include "attest/runtime.h"
#include "attest/tpm/personal.h"
#include "attest/tpm/tpm.h"
#include "base/der.h"
#include "platform/platform.h"
#include "tools/roots.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

enum { FILE_BYTES = 8192, DAY_S = 86400, CA_DAYS = 30 * 365 };

static const char ca_name[] = "Pleiad TPM enrolment CA";
static const uint8_t ecdsa_sha256[] = {0x30, 0x0a, 0x06, 0x08, 0x2a, 0x86,
                                       0x48, 0xce, 0x3d, 0x04, 0x03, 0x02};
static const uint8_t ca_extensions[] = {
    /* basicConstraints, critical: CA, path length 0 */
    0x30, 0x12, 0x06, 0x03, 0x55, 0x1d, 0x13, 0x01, 0x01, 0xff, 0x04, 0x08, 0x30, 0x06, 0x01, 0x01,
    0xff, 0x02, 0x01, 0x00,
    /* keyUsage, critical: keyCertSign, cRLSign */
    0x30, 0x0e, 0x06, 0x03, 0x55, 0x1d, 0x0f, 0x01, 0x01, 0xff, 0x04, 0x04, 0x03, 0x02, 0x01, 0x06};
static const uint8_t key_extensions[] = {
    /* keyUsage, critical: digitalSignature */
    0x30, 0x0e, 0x06, 0x03, 0x55, 0x1d, 0x0f, 0x01, 0x01, 0xff, 0x04, 0x04, 0x03, 0x02, 0x07, 0x80,
    /* extendedKeyUsage: tcg-kp-AIKCertificate */
    0x30, 0x10, 0x06, 0x03, 0x55, 0x1d, 0x25, 0x04, 0x09, 0x30, 0x07, 0x06, 0x05, 0x67, 0x81, 0x05,
    0x08, 0x03};

struct secrets {
    struct pl_priv key;
    uint8_t seed[PL_P256_SEED_BYTES];
    uint8_t der[FILE_BYTES], file[FILE_BYTES];
};

struct ca {
    struct pl_crypto *crypto;
    struct pl_locked memory;
    struct secrets *secrets;
    char path[PATH_MAX];
    uint8_t spki[PL_SPKI_MAX];
    size_t spki_n;
};

struct subject {
    const char *name;
    struct pl_span spki, extensions;
    int64_t days;
    enum pl_provider provider;
};

static void ca_end(struct ca *ca)
{
    pl_crypto_free(ca->crypto);
    pl_locked_unmap(&ca->memory);
}

static pl_err ca_begin(struct ca *ca, const struct tool_home *h, const char *key_file)
{
    tool_path(ca->path, h, "%s", key_file);
    PL_TRY(pl_locked_map(&ca->memory, sizeof(*ca->secrets)));
    ca->secrets = (void *)ca->memory.base;
    return pl_crypto_new(&ca->crypto);
}

static pl_err derive_public(struct ca *ca)
{
    struct pl_pub pub;
    PL_TRY(pl_priv_public(ca->crypto, &pub, &ca->secrets->key));
    ca->spki_n = pl_pub_to_spki(ca->spki, &pub);
    return PL_OK;
}

static void put_attribute(struct pl_wr *w, struct pl_span oid, const char *text)
{
    const size_t set = pl_der_open(w, PL_DER_SET);
    const size_t pair = pl_der_open(w, PL_DER_SEQ);
    pl_der_put(w, PL_DER_OID, oid);
    pl_der_put(w, PL_DER_UTF8, pl_span_str(text));
    pl_der_close(w, pair);
    pl_der_close(w, set);
}

static void put_name(struct pl_wr *w, const char *common_name, enum pl_provider provider)
{
    char unit[64];
    const size_t name = pl_der_open(w, PL_DER_SEQ);
    (void)snprintf(unit, sizeof(unit), PL_PROVIDER_UNIT "%s", pl_provider_text(provider));
    if (provider)
        put_attribute(w, PL_LIT("\x55\x04\x0b"), unit);
    put_attribute(w, PL_LIT("\x55\x04\x03"), common_name);
    pl_der_close(w, name);
}

/* TBSCertificate (RFC 5280 4.1). It starts a day early, for machines whose clock is behind. */
static pl_err put_body(struct pl_wr *w, const struct subject *subject)
{
    uint8_t serial[16];
    int64_t now_s = 0;
    PL_TRY(pl_entropy(serial, sizeof(serial)));
    PL_TRY(pl_clock_wall(&now_s));
    serial[0] |= 1;
    const size_t body = pl_der_open(w, PL_DER_SEQ);
    const size_t version = pl_der_open(w, PL_DER_CTX | 0);
    pl_der_put_u64(w, 2);
    pl_der_close(w, version);
    pl_der_put_uint(w, PL_ARR(serial));
    pl_wr_bytes(w, PL_ARR(ecdsa_sha256));
    put_name(w, ca_name, PL_PROVIDER_NONE);
    const size_t validity = pl_der_open(w, PL_DER_SEQ);
    pl_der_put_time(w, now_s - DAY_S);
    pl_der_put_time(w, now_s + subject->days * DAY_S);
    pl_der_close(w, validity);
    put_name(w, subject->name, subject->provider);
    pl_wr_bytes(w, subject->spki);
    const size_t extensions = pl_der_open(w, PL_DER_CTX | 3);
    pl_der_put(w, PL_DER_SEQ, subject->extensions);
    pl_der_close(w, extensions);
    pl_der_close(w, body);
    return pl_wr_end(w);
}

static pl_err issue(struct ca *ca, struct pl_wr *out_pem, const struct subject *subject)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    uint8_t signature[PL_P256_SIG_BYTES];
    const size_t certificate = pl_der_open(&w, PL_DER_SEQ);
    const size_t body = w.n;
    PL_TRY(put_body(&w, subject));
    PL_TRY(pl_priv_sign(ca->crypto, signature, &ca->secrets->key, pl_span(w.p + body, w.n - body)));
    pl_wr_bytes(&w, PL_ARR(ecdsa_sha256));
    const size_t bits = pl_der_open(&w, PL_DER_BITS);
    pl_wr_u8(&w, 0);
    pl_p256_sig_to_der(&w, signature);
    pl_der_close(&w, bits);
    pl_der_close(&w, certificate);
    PL_TRY(pl_wr_end(&w));
    pl_wr_pem(out_pem, pl_wr_span(&w), "CERTIFICATE");
    return pl_wr_end(out_pem);
}

static pl_err create(struct ca *ca)
{
    struct secrets *s = ca->secrets;
    struct pl_wr der = pl_wr_fixed(s->der, sizeof(s->der));
    struct pl_wr file = pl_wr_fixed(s->file, sizeof(s->file));
    uint8_t point[PL_P256_PUB_BYTES];
    s->key.type = PL_PUB_P256;
    PL_TRY(pl_entropy(s->seed, sizeof(s->seed)));
    PL_TRY(pl_p256_make(ca->crypto, s->key.raw, point, s->seed));
    PL_TRY(derive_public(ca));
    pl_priv_to_pkcs8(&der, &s->key);
    pl_wr_pem(&file, pl_wr_span(&der), "PRIVATE KEY");
    const struct subject self = {ca_name, pl_span(ca->spki, ca->spki_n), PL_ARR(ca_extensions),
                                 CA_DAYS, PL_PROVIDER_NONE};
    PL_TRY(issue(ca, &file, &self));
    return pl_file_write(ca->path, pl_wr_span(&file), 0600, PL_FILE_NEW);
}

/* Reads the key, and appends the certificate behind it as PEM. */
static pl_err load(struct ca *ca, struct pl_wr *out_pem)
{
    struct secrets *s = ca->secrets;
    struct pl_wr file = pl_wr_fixed(s->file, sizeof(s->file));
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    size_t n = 0;
    PL_TRY(pl_file_read(&file, ca->path, sizeof(s->file)));
    struct pl_span text = tool_from_pem(pl_wr_span(&file));
    PL_REQUIRE(pl_unpem(s->der, sizeof(s->der), &n, &text, "PRIVATE KEY") == PL_OK &&
                   pl_priv_from_pkcs8(ca->crypto, &s->key, pl_span(s->der, n)) == PL_OK &&
                   s->key.type == PL_PUB_P256 && pl_certs_der(&der, text) == PL_OK,
               TPM_CA);
    PL_TRY(derive_public(ca));
    PL_REQUIRE(memmem(der.p, der.n, ca->spki, ca->spki_n), TPM_CA);
    pl_wr_pem(out_pem, pl_wr_span(&der), "CERTIFICATE");
    return pl_wr_end(out_pem);
}

struct pl_span tool_from_pem(struct pl_span text)
{
    static const char begin[] = "-----BEGIN ";
    const uint8_t *at = text.n ? memmem(text.p, text.n, begin, sizeof(begin) - 1) : NULL;
    return at ? pl_span(at, text.n - (size_t)(at - text.p)) : text;
}

static pl_err make_folder(const struct tool_home *h, const char *name)
{
    char path[PATH_MAX];
    tool_path(path, h, "%s", name);
    return mkdir(path, 0700) == 0 || errno == EEXIST ? PL_OK : pl_file_err(errno);
}

static pl_err trust(const struct tool_home *h, const char *path, struct pl_span pem)
{
    if (tool_exists(path))
        return PL_OK;
    PL_TRY(make_folder(h, "roots"));
    PL_TRY(make_folder(h, "roots/tpm"));
    return pl_file_write(path, pem, 0644, PL_FILE_NEW);
}

pl_err tool_tpm_ca_open(const struct tool_home *h, bool *out_created)
{
    struct ca ca PL_CLEANUP(ca_end) = {0};
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    char path[PATH_MAX];
    PL_TRY(ca_begin(&ca, h, TOOL_TPM_CA_KEY));
    tool_path(path, h, TOOL_TPM_CA);
    *out_created = !tool_exists(ca.path) && !tool_exists(path);
    if (*out_created)
        PL_TRY(create(&ca));
    PL_TRY(load(&ca, &pem));
    return trust(h, path, pl_wr_span(&pem));
}

pl_err tool_tpm_personal_open(const struct tool_home *h)
{
    struct ca ca PL_CLEANUP(ca_end) = {0};
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    char path[PATH_MAX], digest[65];
    PL_TRY(ca_begin(&ca, h, TOOL_TPM_PERSONAL_KEY));
    PL_TRY(tool_exists(ca.path) ? PL_OK : create(&ca));
    PL_TRY(load(&ca, &pem));
    PL_TRY(tool_tpm_digest(digest, pl_span(ca.spki, ca.spki_n)));
    tool_path(path, h, "roots/tpm/" PL_PERSONAL_LABEL "%.*s.pem", (int)PL_PERSONAL_DIGITS, digest);
    return trust(h, path, pl_wr_span(&pem));
}

pl_err tool_tpm_ca_identify(uint8_t out_sha256[static PL_SHA256_BYTES], const struct tool_home *h)
{
    struct ca ca PL_CLEANUP(ca_end) = {0};
    struct pl_wr pem PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    PL_TRY(ca_begin(&ca, h, TOOL_TPM_CA_KEY));
    PL_TRY(load(&ca, &pem));
    return pl_sha256_one(ca.crypto, out_sha256, pl_span(ca.spki, ca.spki_n));
}

static pl_err certify(struct pl_wr *out, const struct tool_home *h, const char *key_file,
                      const struct subject *subject)
{
    struct ca ca PL_CLEANUP(ca_end) = {0};
    struct pl_wr own PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    PL_TRY(ca_begin(&ca, h, key_file));
    PL_TRY(load(&ca, &own));
    PL_TRY(issue(&ca, out, subject));
    pl_wr_bytes(out, pl_wr_span(&own));
    return pl_wr_end(out);
}

pl_err tool_tpm_ca_certify(const struct tool_home *h, struct pl_wr *out, struct pl_span spki,
                           const char *name, enum pl_provider provider, int64_t days)
{
    return certify(out, h, TOOL_TPM_CA_KEY,
                   &(struct subject){name, spki, PL_ARR(key_extensions), days, provider});
}

pl_err tool_tpm_personal_certify(const struct tool_home *h, struct pl_wr *out, struct pl_span spki,
                                 const char *name, int64_t days)
{
    return certify(out, h, TOOL_TPM_PERSONAL_KEY,
                   &(struct subject){name, spki, PL_ARR(key_extensions), days, PL_PROVIDER_NONE});
}

pl_err tool_tpm_digest(char out[static 65], struct pl_span spki)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_sha256_one(c, digest, spki));
    pl_hex(out, PL_ARR(digest));
    return PL_OK;
}

pl_err tool_tpm_ca_of(bool *out_found, uint8_t out_sha256[static PL_SHA256_BYTES],
                      struct pl_span evidence)
{
    struct pl_tpm_parts parts;
    struct pl_path path = {0};
    struct pl_crypto *c = NULL;
    PL_TRY(pl_tpm_parts_parse(&parts, pl_runtime_split(evidence, NULL)));
    for (struct pl_rd r = pl_rd(parts.certificates); pl_rd_left(&r) > 0;)
        PL_TRY(pl_path_add(&path, pl_certs_next(&r)));
    const struct pl_cert *last = &path.cert[path.n ? path.n - 1 : 0];
    *out_found = path.n > 1 && pl_span_is(pl_name_cn(last->subject), ca_name);
    if (!*out_found)
        return PL_OK;
    PL_TRY(pl_crypto_new(&c));
    pl_err e = pl_sha256_one(c, out_sha256, last->spki);
    pl_crypto_free(c);
    return e;
}

static bool has_key(const char *path, const uint8_t sha256[static PL_SHA256_BYTES])
{
    struct pl_wr der PL_CLEANUP(pl_wr_free) = {0};
    uint8_t digest[PL_SHA256_BYTES];
    struct pl_crypto *c = NULL;
    struct pl_cert cert;
    const bool readable = tool_root_read(&der, path) == PL_OK &&
                          pl_cert_parse(&cert, pl_wr_span(&der), PL_CERT_MAX, NULL, 0) == PL_OK &&
                          pl_crypto_new(&c) == PL_OK &&
                          pl_sha256_one(c, digest, cert.spki) == PL_OK;
    pl_crypto_free(c);
    return readable && memcmp(digest, sha256, sizeof(digest)) == 0;
}

void tool_tpm_ca_put_tee(struct pl_jw *j, const char *folder,
                         const uint8_t sha256[static PL_SHA256_BYTES])
{
    struct pl_root_paths files = {0};
    char tee[PL_TEE_NAME_MAX + 1];
    size_t i = 0;
    (void)!pl_root_paths_of_folder(&files, folder); /* a vault's host needs no folder */
    while (i < files.n && !has_key(files.root[i].path, sha256))
        i++;
    snprintf(tee, sizeof(tee), PL_CUSTOM_TEE "%s",
             i < files.n ? files.root[i].label : TOOL_TPM_CA_LABEL);
    pl_jw_text(j, tee);
}
