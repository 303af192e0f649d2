/* C_DeriveKey refuses a template that asks for a protection which a shared secret does not have. */
#include "integrations/pkcs11/derive.c" // NOLINT(bugprone-suspicious-include)
#include "test.h"

static struct p11_object derived;

static CK_RV derive_with(CK_ATTRIBUTE attribute)
{
    return read_template(&derived, (struct p11_template){&attribute, 1}, 32);
}
#define WITH(name, type, value) derive_with((CK_ATTRIBUTE){name, &(type){value}, sizeof(type)})

TEST(a_shared_secret_is_a_readable_session_object)
{
    CHECK(WITH(CKA_TOKEN, CK_BBOOL, CK_FALSE) == CKR_OK);
    CHECK(WITH(CKA_TOKEN, CK_BBOOL, CK_TRUE) == CKR_TEMPLATE_INCONSISTENT);
    CHECK(WITH(CKA_SENSITIVE, CK_BBOOL, CK_FALSE) == CKR_OK);
    CHECK(WITH(CKA_SENSITIVE, CK_BBOOL, CK_TRUE) == CKR_TEMPLATE_INCONSISTENT);
    CHECK(WITH(CKA_EXTRACTABLE, CK_BBOOL, CK_TRUE) == CKR_OK);
    CHECK(WITH(CKA_EXTRACTABLE, CK_BBOOL, CK_FALSE) == CKR_TEMPLATE_INCONSISTENT);
    CHECK(WITH(CKA_CLASS, CK_ULONG, CKO_SECRET_KEY) == CKR_OK);
    CHECK(WITH(CKA_CLASS, CK_ULONG, CKO_PRIVATE_KEY) == CKR_TEMPLATE_INCONSISTENT);
    CHECK(WITH(CKA_VALUE_LEN, CK_ULONG, 32) == CKR_OK && !derived.key.restrictions);
    CHECK(WITH(CKA_VALUE_LEN, CK_ULONG, 33) == CKR_KEY_SIZE_RANGE);
    CHECK(WITH(CKA_VALUE_LEN, CK_BYTE, 16) == CKR_ATTRIBUTE_VALUE_INVALID);
    CHECK(WITH(CKA_DECRYPT, CK_BBOOL, CK_FALSE) == CKR_OK && derived.key.restrictions);
}

static CK_RV read_parameters(CK_ULONG kdf, CK_ULONG shared_bytes, CK_ULONG point_bytes)
{
    uint8_t point[33] = {0};
    CK_ECDH1_DERIVE_PARAMS p = {kdf, shared_bytes, point, point_bytes, point};
    return read_peer(&(struct pl_span){0}, &(CK_MECHANISM){CKM_ECDH1_DERIVE, &p, sizeof(p)}, 32);
}

TEST(no_derivation_function_is_silently_left_out)
{
    CHECK(read_parameters(CKD_NULL, 0, 32) == CKR_OK);
    CHECK(read_parameters(CKD_SHA1_KDF, 0, 32) == CKR_MECHANISM_PARAM_INVALID);
    CHECK(read_parameters(CKD_NULL, 1, 32) == CKR_MECHANISM_PARAM_INVALID);
    CHECK(read_parameters(CKD_NULL, 0, 33) == CKR_MECHANISM_PARAM_INVALID);
}

TEST_MAIN()
