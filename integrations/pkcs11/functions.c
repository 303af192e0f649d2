/* The function list, and the functions that the module lacks. */
#include "integrations/pkcs11/internal.h"

#pragma GCC diagnostic ignored "-Wunused-parameter"

#define FAILS(rv, name, ...)                                                                       \
    CK_RV name(__VA_ARGS__)                                                                        \
    {                                                                                              \
        return p11_check_initialized() == CKR_OK ? (rv) : CKR_CRYPTOKI_NOT_INITIALIZED;            \
    }
#define LACKS(name, ...) FAILS(p11_refuse(CKR_FUNCTION_NOT_SUPPORTED, "the module lacks " #name), name, __VA_ARGS__)

// NOLINTBEGIN(misc-unused-parameters)
LACKS(C_WaitForSlotEvent, CK_FLAGS flags, CK_SLOT_ID *slot, void *reserved)
LACKS(C_InitToken, CK_SLOT_ID slot, CK_BYTE *in, CK_ULONG n, CK_BYTE *label)
LACKS(C_InitPIN, CK_SESSION_HANDLE s, CK_BYTE *in, CK_ULONG n)
LACKS(C_SetPIN, CK_SESSION_HANDLE s, CK_BYTE *in, CK_ULONG n, CK_BYTE *pin, CK_ULONG pin_n)
LACKS(C_SignRecoverInit, CK_SESSION_HANDLE s, CK_MECHANISM *m, CK_OBJECT_HANDLE key)
LACKS(C_SignRecover, CK_SESSION_HANDLE s, CK_BYTE *in, CK_ULONG n, CK_BYTE *out, CK_ULONG *out_n)
LACKS(C_DigestEncryptUpdate, CK_SESSION_HANDLE s, CK_BYTE *in, CK_ULONG n, CK_BYTE *out,
      CK_ULONG *out_n)
LACKS(C_DecryptDigestUpdate, CK_SESSION_HANDLE s, CK_BYTE *in, CK_ULONG n, CK_BYTE *out,
      CK_ULONG *out_n)
LACKS(C_SignEncryptUpdate, CK_SESSION_HANDLE s, CK_BYTE *in, CK_ULONG n, CK_BYTE *out,
      CK_ULONG *out_n)
LACKS(C_DecryptVerifyUpdate, CK_SESSION_HANDLE s, CK_BYTE *in, CK_ULONG n, CK_BYTE *out,
      CK_ULONG *out_n)
LACKS(C_WrapKey, CK_SESSION_HANDLE s, CK_MECHANISM *m, CK_OBJECT_HANDLE key, CK_OBJECT_HANDLE other,
      CK_BYTE *out, CK_ULONG *out_n)
LACKS(C_UnwrapKey, CK_SESSION_HANDLE s, CK_MECHANISM *m, CK_OBJECT_HANDLE key, CK_BYTE *in,
      CK_ULONG n, CK_ATTRIBUTE *t, CK_ULONG t_n, CK_OBJECT_HANDLE *made)
FAILS(CKR_RANDOM_SEED_NOT_SUPPORTED, C_SeedRandom, CK_SESSION_HANDLE s, CK_BYTE *in, CK_ULONG n)
FAILS(CKR_FUNCTION_NOT_PARALLEL, C_GetFunctionStatus, CK_SESSION_HANDLE s)
FAILS(CKR_FUNCTION_NOT_PARALLEL, C_CancelFunction, CK_SESSION_HANDLE s)
// NOLINTEND(misc-unused-parameters)

/* In the order of the standard. */
static CK_FUNCTION_LIST functions = {
    // clang-format off
    {2, 40},
    C_Initialize, C_Finalize, C_GetInfo, C_GetFunctionList, C_GetSlotList, C_GetSlotInfo,
    C_GetTokenInfo, C_GetMechanismList, C_GetMechanismInfo, C_InitToken, C_InitPIN, C_SetPIN,
    C_OpenSession, C_CloseSession, C_CloseAllSessions, C_GetSessionInfo, C_GetOperationState,
    C_SetOperationState, C_Login, C_Logout, C_CreateObject, C_CopyObject, C_DestroyObject,
    C_GetObjectSize, C_GetAttributeValue, C_SetAttributeValue, C_FindObjectsInit, C_FindObjects,
    C_FindObjectsFinal, C_EncryptInit, C_Encrypt, C_EncryptUpdate, C_EncryptFinal, C_DecryptInit,
    C_Decrypt, C_DecryptUpdate, C_DecryptFinal, C_DigestInit, C_Digest, C_DigestUpdate, C_DigestKey,
    C_DigestFinal, C_SignInit, C_Sign, C_SignUpdate, C_SignFinal, C_SignRecoverInit, C_SignRecover,
    C_VerifyInit, C_Verify, C_VerifyUpdate, C_VerifyFinal, C_VerifyRecoverInit, C_VerifyRecover,
    C_DigestEncryptUpdate, C_DecryptDigestUpdate, C_SignEncryptUpdate, C_DecryptVerifyUpdate,
    C_GenerateKey, C_GenerateKeyPair, C_WrapKey, C_UnwrapKey, C_DeriveKey, C_SeedRandom,
    C_GenerateRandom, C_GetFunctionStatus, C_CancelFunction, C_WaitForSlotEvent,
    // clang-format on
};

__attribute__((visibility("default"))) CK_RV C_GetFunctionList(CK_FUNCTION_LIST **out)
{
    P11_REQUIRE(out, CKR_ARGUMENTS_BAD);
    *out = &functions;
    return CKR_OK;
}
