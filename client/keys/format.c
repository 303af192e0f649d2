/* Public keys and bare signatures in the formats that other programs read. */
#include "client/admin/admin.h"
#include "client/base/ssh.h"
#include "client/keys/keys.h"

enum { TEXT_MAX = 4096, JWKS_MAX = 512 * 1024 };

pl_err pl_hsm_no_format(const struct pl_hsm_key *key)
{
    return pl_hsm_explain(PL_FAIL(FORMAT_TYPE), "the key has type %s", pl_hsm_key_type(key));
}

/* RFC 7518 section 6, RFC 8037, RFC 8812 and, for ML-DSA, the key type AKP. Without `kid`, it is
 * the canonical form of RFC 7638. */
static void write_jwk(struct pl_wr *w, const struct pl_type_row *row, const uint8_t *pub,
                      const char *kid)
{
    static const char *const kty[] = {[PL_FAMILY_OKP] = "OKP",
                                      [PL_FAMILY_EC] = "EC",
                                      [PL_FAMILY_RSA] = "RSA",
                                      [PL_FAMILY_ML_DSA] = "AKP"};
    const bool ec = row->family == PL_FAMILY_EC, rsa = row->family == PL_FAMILY_RSA;
    const bool akp = row->family == PL_FAMILY_ML_DSA;
    const size_t n = ec ? row->public_n / 2 : row->public_n;
    struct pl_jw j = pl_jw(w);
    pl_jw_open(&j, '{');
    pl_put_text(&j, "alg", akp ? row->jws : NULL);
    pl_put_text(&j, "crv", row->curve);
    if (rsa)
        pl_jw_put_b64u(&j, "e", pl_public_to_rsa(row, pub).e);
    pl_put_text(&j, "kid", kid);
    pl_put_text(&j, "kty", kty[row->family]);
    if (rsa)
        pl_jw_put_b64u(&j, "n", pl_public_to_rsa(row, pub).n);
    else
        pl_jw_put_b64u(&j, akp ? "pub" : "x", pl_span(pub, n));
    if (ec)
        pl_jw_put_b64u(&j, "y", pl_span(pub + n, n));
    pl_jw_close(&j, '}');
}

pl_err pl_hsm_key_id(char out[static PL_KEY_ID_SIZE], const struct pl_type_row *row,
                     const uint8_t *pub)
{
    uint8_t mem[TEXT_MAX], digest[PL_SHA512_BYTES];
    struct pl_wr jwk = pl_wr_fixed(mem, sizeof(mem));
    write_jwk(&jwk, row, pub, NULL);
    PL_TRY(pl_sha2_once(digest, PL_SHA256_BYTES, pl_wr_span(&jwk)));
    pl_b64u(out, pl_span(digest, PL_SHA256_BYTES));
    return PL_OK;
}

static pl_err write_named_jwk(struct pl_wr *w, const struct pl_type_row *row, const uint8_t *pub)
{
    char kid[PL_KEY_ID_SIZE];
    PL_TRY(pl_hsm_key_id(kid, row, pub));
    write_jwk(w, row, pub, kid);
    return PL_OK;
}

static pl_err key_set(struct pl_hsm_key *key, const struct pl_hsm_options *o,
                      struct pl_hsm_result **out)
{
    struct pl_hsm_result *r PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JWKS_MAX);
    struct pl_api_key m;
    const char *separator = "";
    PL_TRY(pl_hsm_describe(key, &PL_HSM_OPTIONS(.deadline_ms = o->deadline_ms), &r));
    PL_TRY(pl_parse(&parsed, PL_API_key, &m, pl_result_span(r)));
    pl_wr_str(&w, "{\"keys\":[");
    for (size_t i = 0; i < m.versions.n; i++) {
        const struct pl_api_key_version *v = &m.versions.v[i];
        if (o->version ? v->version != o->version : v->version < m.min_version)
            continue;
        PL_REQUIRE(v->public_key.n == pl_hsm_row(key)->public_n, VAULT_ANSWER);
        pl_wr_str(&w, separator);
        PL_TRY(write_named_jwk(&w, pl_hsm_row(key), v->public_key.p));
        separator = ",";
    }
    PL_REQUIRE(*separator, KEY_VERSION);
    pl_wr_str(&w, "]}\n");
    return pl_result_of(out, &w, o->version ? o->version : r->version);
}

static pl_err write_key(struct pl_wr *w, const struct pl_hsm_key *key, enum pl_hsm_format format,
                        const struct pl_known_version *v, bool key_id)
{
    const struct pl_type_row *row = pl_hsm_row(key);
    uint8_t mem[TEXT_MAX];
    struct pl_wr inner = pl_wr_fixed(mem, sizeof(mem));
    switch (format) {
    case PL_HSM_RAW:
        pl_public_to_raw(w, row, v->pub);
        return PL_OK;
    case PL_HSM_DER:
        return pl_public_to_spki(w, row, PL_ARR(v->pub));
    case PL_HSM_PEM:
        PL_TRY(pl_public_to_spki(&inner, row, PL_ARR(v->pub)));
        pl_wr_pem(w, pl_wr_span(&inner), "PUBLIC KEY");
        return PL_OK;
    case PL_HSM_SSH:
        pl_ssh_write_key(&inner, row, v->pub);
        pl_wr_str(w, row->ssh);
        pl_wr_u8(w, ' ');
        pl_wr_b64(w, pl_wr_span(&inner));
        pl_wr_u8(w, ' ');
        pl_wr_str(w, pl_hsm_check_name(key->name) == PL_OK ? key->name : "pleiad");
        pl_wr_u8(w, '\n');
        return PL_OK;
    case PL_HSM_SSH_WIRE:
        pl_ssh_write_key(w, row, v->pub);
        return PL_OK;
    case PL_HSM_JOSE:
        if (key_id)
            PL_TRY(write_named_jwk(w, row, v->pub));
        else
            write_jwk(w, row, v->pub, NULL);
        pl_wr_u8(w, '\n');
        return PL_OK;
    case PL_HSM_JWKS:
        break;
    }
    return PL_FAIL(CALL_ARGUMENT);
}

pl_err pl_hsm_public_key(struct pl_hsm_key *key, enum pl_hsm_format format,
                         const struct pl_hsm_options *options, struct pl_hsm_result **out)
{
    const struct pl_type_row *row = pl_hsm_row(key);
    uint8_t mem[TEXT_MAX];
    struct pl_wr w = pl_wr_fixed(mem, sizeof(mem));
    struct pl_hsm_options o;
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_hsm_copy_sized(&o, sizeof(o), options));
    if (row->family == PL_FAMILY_NONE)
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_KIND), "a key of type %s has no public key",
                              pl_hsm_key_type(key));
    if (o.path)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "derive returns the public key at a path");
    if ((format == PL_HSM_SSH || format == PL_HSM_SSH_WIRE) && !row->ssh)
        return pl_hsm_no_format(key);
    if (format == PL_HSM_JWKS)
        return key_set(key, &o, out);
    struct pl_known_version v = {.version = o.version};
    PL_TRY(pl_hsm_find_version(key, &v, o.deadline_ms));
    PL_TRY(write_key(&w, key, format, &v, o.key_id));
    return pl_result_of(out, &w, v.version);
}

pl_err pl_hsm_signature_encode(const struct pl_hsm_key *key, enum pl_hsm_format format,
                               struct pl_bytes signature, struct pl_hsm_result **out)
{
    const struct pl_type_row *row = pl_hsm_row(key);
    uint8_t mem[TEXT_MAX];
    struct pl_wr w = pl_wr_fixed(mem, sizeof(mem));
    *out = NULL;
    pl_hsm_enter();
    if (!row->signature_n)
        return pl_hsm_no_format(key);
    PL_REQUIRE(signature.n == row->signature_n, SIGNATURE_SIZE);
    if (format == PL_HSM_RAW || (format == PL_HSM_DER && row->family == PL_FAMILY_RSA))
        pl_wr_bytes(&w, pl_span_of(signature));
    else if (format == PL_HSM_DER && pl_type_is_ecdsa(row))
        pl_ecdsa_to_der(&w, pl_span_of(signature));
    else if (format == PL_HSM_SSH_WIRE && row->ssh)
        pl_ssh_write_signature(&w, row, PL_SCHEME_DEFAULT, signature.p);
    else
        return pl_hsm_no_format(key);
    return pl_result_of(out, &w, 0);
}
