#include "readers.h"

#include "client/identity/token_key.c" // NOLINT(bugprone-suspicious-include)
#include "client/base/pkix.c"          // NOLINT(bugprone-suspicious-include)

/* Only a public key is accepted, and it is stored as its SubjectPublicKeyInfo. */
void fuzz_read_ml_dsa(struct pl_span file)
{
    static struct pl_import_key key;
    key = (struct pl_import_key){.type = PL_KEY_ML_DSA_65, .row = pl_type_row(PL_KEY_ML_DSA_65)};
    pl_hsm_enter();
    const pl_err e = read_ml_dsa(&key, file, PL_FAIL(IMPORT_KEY_FILE));
    FUZZ_CHECK(pl_err_code(e) != PL_E_BUG);
    if (e == PL_OK)
        FUZZ_CHECK(key.is_public && key.n <= sizeof(key.raw) && key.n <= file.n);
}

static struct pl_span token_curve, token_point;

static CK_RV get_attribute(CK_SESSION_HANDLE session, CK_OBJECT_HANDLE object, CK_ATTRIBUTE *a,
                           CK_ULONG n)
{
    const struct pl_span value = a->type == CKA_EC_PARAMS  ? token_curve
                                 : a->type == CKA_EC_POINT ? token_point
                                                           : PL_LIT("");
    (void)session, (void)object, (void)n;
    if (value.n && value.n <= a->ulValueLen)
        memcpy(a->pValue, value.p, value.n);
    a->ulValueLen = value.n;
    return CKR_OK;
}

FUZZ_DOUBLE(pl_err, pl_token_find,
            (CK_OBJECT_HANDLE * out, const struct pl_token *t, CK_ATTRIBUTE *template, CK_ULONG n,
             const char *type))
{
    (void)t, (void)template, (void)n, (void)type;
    *out = 1;
    return PL_OK;
}

void fuzz_read_token_key(struct pl_span attributes)
{
    static CK_FUNCTION_LIST functions = {.C_GetAttributeValue = get_attribute};
    struct token_key key = {.token.f = &functions};
    struct pl_pub pub = {0};
    token_curve = fuzz_until(&attributes, PL_LIT("\n--\n"));
    token_point = attributes;
    pl_hsm_enter();
    if (read_type(&key, &pub) != PL_OK || read_public(&key, &pub) != PL_OK)
        return;
    const size_t n = pub.type == PL_PUB_P256 ? PL_P256_PUB_BYTES : PL_ED25519_PUB_BYTES;
    FUZZ_CHECK(token_point.n >= n && memcmp(pub.raw, token_point.p + token_point.n - n, n) == 0);
}
