/* Public keys and bare signatures in the formats that other programs read. */
#include "client/hsm/hsm.h"
#include "client/hsm/ssh.h"

enum { TEXT_MAX = 2048 };

pl_err pl_hsm_no_format(const struct pl_hsm_key *key)
{
    return pl_hsm_explain(PL_FAIL(FORMAT_TYPE), "the key has type %s", pl_hsm_key_type(key));
}

/* RFC 8037, RFC 7518 section 6.2 and RFC 8812, in the canonical form of RFC 7638. */
static void write_jwk(struct pl_wr *w, const struct pl_type_row *row, const uint8_t *pub)
{
    const bool ec = row->family == PL_FAMILY_EC;
    const size_t n = ec ? row->public_n / 2 : row->public_n;
    struct pl_jw j = pl_jw(w);
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "crv");
    pl_jw_text(&j, row->curve);
    pl_jw_key(&j, "kty");
    pl_jw_text(&j, ec ? "EC" : "OKP");
    pl_jw_key(&j, "x");
    pl_jw_b64u(&j, pl_span(pub, n));
    if (ec) {
        pl_jw_key(&j, "y");
        pl_jw_b64u(&j, pl_span(pub + n, n));
    }
    pl_jw_close(&j, '}');
    pl_wr_u8(w, '\n');
}

static pl_err write_key(struct pl_wr *w, const struct pl_hsm_key *key, enum pl_hsm_format format,
                        const struct pl_known_version *v)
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
        write_jwk(w, row, v->pub);
        return PL_OK;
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
    struct pl_known_version v = {.version = o.version};
    PL_TRY(pl_hsm_find_version(key, &v, o.deadline_ms));
    PL_TRY(write_key(&w, key, format, &v));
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
    if (format == PL_HSM_RAW)
        pl_wr_bytes(&w, pl_span_of(signature));
    else if (format == PL_HSM_DER && pl_type_is_ecdsa(row))
        pl_ecdsa_to_der(&w, pl_span_of(signature));
    else if (format == PL_HSM_SSH_WIRE && row->ssh)
        pl_ssh_write_signature(&w, row, signature.p);
    else
        return pl_hsm_no_format(key);
    return pl_result_of(out, &w, 0);
}
