/* Public keys and bare signatures in the formats that other programs read. */
#include "client/hsm/hsm.h"
#include "client/hsm/ssh.h"

enum { TEXT_MAX = 1024, COORDINATE = 32 };

pl_err pl_hsm_no_format(const struct pl_hsm_key *key)
{
    return pl_hsm_explain(PL_FAIL(FORMAT_TYPE), "the key has type %s", pl_hsm_key_type(key));
}

static struct pl_span point_of(enum pl_curve curve, const struct pl_known_version *v)
{
    return pl_span(v->point, curve == PL_CURVE_ED25519 ? PL_ED25519_PUB_BYTES : PL_POINT_BYTES);
}

/* RFC 8037, RFC 7518 section 6.2 and RFC 8812, in the canonical form of RFC 7638. */
static void write_jwk(struct pl_wr *w, enum pl_curve curve, const uint8_t *point)
{
    static const char *const names[] = {[PL_CURVE_ED25519] = "Ed25519",
                                        [PL_CURVE_P256] = "P-256",
                                        [PL_CURVE_SECP256K1] = "secp256k1"};
    struct pl_jw j = pl_jw(w);
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "crv");
    pl_jw_text(&j, names[curve]);
    pl_jw_key(&j, "kty");
    pl_jw_text(&j, curve == PL_CURVE_ED25519 ? "OKP" : "EC");
    pl_jw_key(&j, "x");
    pl_jw_b64u(&j, pl_span(point, COORDINATE));
    if (curve != PL_CURVE_ED25519) {
        pl_jw_key(&j, "y");
        pl_jw_b64u(&j, pl_span(point + COORDINATE, COORDINATE));
    }
    pl_jw_close(&j, '}');
    pl_wr_u8(w, '\n');
}

static pl_err write_key(struct pl_wr *w, const struct pl_hsm_key *key, enum pl_hsm_format format,
                        const struct pl_known_version *v)
{
    const enum pl_curve curve = pl_hsm_curve(key);
    uint8_t mem[TEXT_MAX];
    struct pl_wr inner = pl_wr_fixed(mem, sizeof(mem));
    switch (format) {
    case PL_HSM_RAW:
        if (curve != PL_CURVE_ED25519)
            pl_wr_u8(w, 0x04);
        pl_wr_bytes(w, point_of(curve, v));
        return PL_OK;
    case PL_HSM_DER:
        return pl_curve_spki(w, curve, point_of(curve, v));
    case PL_HSM_PEM:
        PL_TRY(pl_curve_spki(&inner, curve, point_of(curve, v)));
        pl_wr_pem(w, pl_wr_span(&inner), "PUBLIC KEY");
        return PL_OK;
    case PL_HSM_SSH:
        pl_ssh_write_key(&inner, curve, v->point);
        pl_wr_str(w, pl_ssh_algorithm(curve));
        pl_wr_u8(w, ' ');
        pl_wr_b64(w, pl_wr_span(&inner));
        pl_wr_u8(w, ' ');
        pl_wr_str(w, pl_hsm_check_name(key->name) == PL_OK ? key->name : "pleiad");
        pl_wr_u8(w, '\n');
        return PL_OK;
    case PL_HSM_SSH_WIRE:
        pl_ssh_write_key(w, curve, v->point);
        return PL_OK;
    case PL_HSM_JOSE:
        write_jwk(w, curve, v->point);
        return PL_OK;
    }
    return PL_FAIL(CALL_ARGUMENT);
}

pl_err pl_hsm_public_key(struct pl_hsm_key *key, enum pl_hsm_format format,
                         const struct pl_hsm_options *options, struct pl_hsm_result **out)
{
    const enum pl_curve curve = pl_hsm_curve(key);
    uint8_t mem[TEXT_MAX];
    struct pl_wr w = pl_wr_fixed(mem, sizeof(mem));
    struct pl_hsm_options o;
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_hsm_copy_sized(&o, sizeof(o), options));
    if (curve == PL_CURVE_NONE)
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_KIND), "a key of type %s has no public key",
                              pl_hsm_key_type(key));
    if (o.path)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "derive returns the public key at a path");
    if ((format == PL_HSM_SSH || format == PL_HSM_SSH_WIRE) && !pl_ssh_algorithm(curve))
        return pl_hsm_no_format(key);
    struct pl_known_version v = {.version = o.version};
    PL_TRY(pl_hsm_find_version(key, &v, o.deadline_ms));
    PL_TRY(write_key(&w, key, format, &v));
    return pl_result_of(out, &w, v.version);
}

pl_err pl_hsm_signature_encode(const struct pl_hsm_key *key, enum pl_hsm_format format,
                               struct pl_bytes signature, struct pl_hsm_result **out)
{
    const enum pl_curve curve = pl_hsm_curve(key);
    uint8_t mem[TEXT_MAX];
    struct pl_wr w = pl_wr_fixed(mem, sizeof(mem));
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(signature.n == PL_HSM_SIGNATURE_BYTES, SIGNATURE_SIZE);
    if (format == PL_HSM_RAW)
        pl_wr_bytes(&w, pl_span_of(signature));
    else if (format == PL_HSM_DER && (curve == PL_CURVE_P256 || curve == PL_CURVE_SECP256K1))
        pl_ecdsa_to_der(&w, signature.p);
    else if (format == PL_HSM_SSH_WIRE && pl_ssh_algorithm(curve))
        pl_ssh_write_signature(&w, curve, signature.p);
    else
        return pl_hsm_no_format(key);
    return pl_result_of(out, &w, 0);
}
