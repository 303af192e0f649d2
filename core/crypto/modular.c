#include "crypto/modular.h"
#include "crypto/internal.h"

/* Freeing the context wipes every number. */
struct operands {
    BN_CTX *bn;
    BIGNUM *a, *b, *n, *result;
};

static void free_operands(struct operands *o) { BN_CTX_free(o->bn); }

static bool load(struct operands *o, const uint8_t *a, struct pl_span b, struct pl_span n)
{
    o->bn = BN_CTX_secure_new();
    if (!o->bn)
        return false;
    BN_CTX_start(o->bn);
    o->a = BN_CTX_get(o->bn);
    o->b = BN_CTX_get(o->bn);
    o->n = BN_CTX_get(o->bn);
    o->result = BN_CTX_get(o->bn); /* NULL if any of them is */
    return o->result && BN_bin2bn(a, (int)n.n, o->a) && BN_bin2bn(b.p, (int)b.n, o->b) &&
           BN_bin2bn(n.p, (int)n.n, o->n);
}

static pl_err store(uint8_t *out, size_t size, const struct operands *o, bool computed)
{
    ERR_clear_error();
    PL_REQUIRE(computed && BN_bn2binpad(o->result, out, (int)size) >= 0, CRYPTO_FAILED);
    return PL_OK;
}

pl_err pl_mod_power(uint8_t *out, const uint8_t *base, struct pl_span exponent, struct pl_span n)
{
    struct operands o PL_CLEANUP(free_operands) = {0};
    const bool ok = load(&o, base, exponent, n) &&
                    BN_mod_exp_mont_consttime(o.result, o.a, o.b, o.n, o.bn, NULL);
    return store(out, n.n, &o, ok);
}

pl_err pl_mod_power_vartime(uint8_t *out, const uint8_t *base, struct pl_span exponent,
                            struct pl_span n)
{
    struct operands o PL_CLEANUP(free_operands) = {0};
    const bool ok =
        load(&o, base, exponent, n) && BN_mod_exp_mont(o.result, o.a, o.b, o.n, o.bn, NULL);
    return store(out, n.n, &o, ok);
}

pl_err pl_mod_multiply_vartime(uint8_t *out, const uint8_t *a, const uint8_t *b, struct pl_span n)
{
    struct operands o PL_CLEANUP(free_operands) = {0};
    const bool ok = load(&o, a, pl_span(b, n.n), n) && BN_mod_mul(o.result, o.a, o.b, o.n, o.bn);
    return store(out, n.n, &o, ok);
}

pl_err pl_mod_invert_vartime(uint8_t *out, const uint8_t *a, struct pl_span n)
{
    struct operands o PL_CLEANUP(free_operands) = {0};
    const bool ok = load(&o, a, PL_LIT(""), n) && BN_mod_inverse(o.result, o.a, o.n, o.bn);
    return store(out, n.n, &o, ok);
}
