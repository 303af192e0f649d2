/* The slots, their tokens and their mechanisms. A token is present once the agent has served us. */
#include "integrations/pkcs11/internal.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#define CURVES (CKF_EC_F_P | CKF_EC_NAMEDCURVE | CKF_EC_UNCOMPRESS)
#define SIGNS  (CKF_SIGN | CKF_VERIFY)
#define NO_KEY CK_UNAVAILABLE_INFORMATION

const struct p11_mechanism p11_mechanisms[] = {
    {CKM_EC_KEY_PAIR_GEN, CKF_GENERATE_KEY_PAIR | CURVES, CKK_EC, P11_UNHASHED, 0},
    {CKM_ECDSA, SIGNS | CURVES, CKK_EC, P11_UNHASHED, 0},
    {CKM_ECDSA_SHA256, SIGNS | CURVES, CKK_EC, P11_SHA256, 0},
    {CKM_ECDSA_SHA384, SIGNS | CURVES, CKK_EC, P11_SHA384, 0},
    {CKM_ECDSA_SHA512, SIGNS | CURVES, CKK_EC, P11_SHA512, 0},
    {CKM_EC_EDWARDS_KEY_PAIR_GEN, CKF_GENERATE_KEY_PAIR, CKK_EC_EDWARDS, P11_UNHASHED, 255},
    /* GnuTLS 3.7 generates keys with the signing mechanism. */
    {CKM_EDDSA, SIGNS | CKF_GENERATE_KEY_PAIR, CKK_EC_EDWARDS, P11_UNHASHED, 255},
    {CKM_ECDH1_DERIVE, CKF_DERIVE | CURVES, CKK_EC, P11_UNHASHED, 0},
    {P11_MONTGOMERY_KEY_PAIR_GEN, CKF_GENERATE_KEY_PAIR, P11_MONTGOMERY, P11_UNHASHED, 255},
    {CKM_ECDH1_DERIVE, CKF_DERIVE, P11_MONTGOMERY, P11_UNHASHED, 255},
    {CKM_RSA_PKCS_KEY_PAIR_GEN, CKF_GENERATE_KEY_PAIR, CKK_RSA, P11_UNHASHED, 0},
    {CKM_RSA_PKCS, SIGNS | CKF_VERIFY_RECOVER | CKF_ENCRYPT | CKF_DECRYPT, CKK_RSA, P11_UNHASHED,
     0},
    {CKM_SHA256_RSA_PKCS, SIGNS, CKK_RSA, P11_SHA256, 0},
    {CKM_SHA384_RSA_PKCS, SIGNS, CKK_RSA, P11_SHA384, 0},
    {CKM_SHA512_RSA_PKCS, SIGNS, CKK_RSA, P11_SHA512, 0},
    {CKM_RSA_PKCS_PSS, SIGNS, CKK_RSA, P11_UNHASHED, 0},
    {CKM_SHA256_RSA_PKCS_PSS, SIGNS, CKK_RSA, P11_SHA256, 0},
    {CKM_SHA384_RSA_PKCS_PSS, SIGNS, CKK_RSA, P11_SHA384, 0},
    {CKM_SHA512_RSA_PKCS_PSS, SIGNS, CKK_RSA, P11_SHA512, 0},
    {CKM_RSA_PKCS_OAEP, CKF_ENCRYPT | CKF_DECRYPT, CKK_RSA, P11_UNHASHED, 0},
    {P11_ML_DSA_KEY_PAIR_GEN, CKF_GENERATE_KEY_PAIR, P11_ML_DSA_KEY, P11_UNHASHED, 1952},
    {P11_ML_DSA, SIGNS, P11_ML_DSA_KEY, P11_UNHASHED, 1952},
    {CKM_AES_KEY_GEN, CKF_GENERATE, CKK_AES, P11_UNHASHED, 32},
    {CKM_AES_GCM, CKF_ENCRYPT | CKF_DECRYPT, CKK_AES, P11_UNHASHED, 32},
    {CKM_GENERIC_SECRET_KEY_GEN, CKF_GENERATE, CKK_GENERIC_SECRET, P11_UNHASHED, 256},
    {CKM_SHA256_HMAC, SIGNS, CKK_GENERIC_SECRET, P11_UNHASHED, 32},
    {CKM_SHA256_HMAC_GENERAL, SIGNS, CKK_GENERIC_SECRET, P11_UNHASHED, 32},
    {CKM_SHA_1, CKF_DIGEST, NO_KEY, P11_SHA1, 0},
    {CKM_SHA224, CKF_DIGEST, NO_KEY, P11_SHA224, 0},
    {CKM_SHA256, CKF_DIGEST, NO_KEY, P11_SHA256, 0},
    {CKM_SHA384, CKF_DIGEST, NO_KEY, P11_SHA384, 0},
    {CKM_SHA512, CKF_DIGEST, NO_KEY, P11_SHA512, 0},
    {0},
};

static const struct {
    const char *description, *label, *serial;
} slots[P11_SLOTS] = {
    [P11_SLOT_MAIN] = {"Pleiad agent", "pleiad", "0"},
    [P11_SLOT_ED25519] = {"Pleiad agent, Ed25519 keys", "pleiad-ed25519", "1"},
};

static CK_SLOT_ID slot_for(CK_KEY_TYPE type)
{
    const bool newer = type == CKK_EC_EDWARDS || type == P11_MONTGOMERY || type == P11_ML_DSA_KEY;
    return newer ? P11_SLOT_ED25519 : P11_SLOT_MAIN;
}

CK_SLOT_ID p11_slot_of(unsigned type) { return slot_for(p11_key_type_of(type)); }

uint32_t p11_newest_type(void)
{
    uint32_t number = 0;
    while (pl_type_row_of_agent(number + 1)->agent)
        number++;
    return number;
}

bool p11_mechanism_takes(const struct p11_mechanism *m, unsigned type)
{
    const bool agrees = pl_type_has(pl_type_row_of_agent(type), PL_OP_AGREE);
    return m->key_type == p11_key_type_of(type) && !(m->flags & (agrees ? CKF_SIGN : CKF_DERIVE));
}

static bool offers(CK_SLOT_ID slot, const struct p11_mechanism *m)
{
    return m->key_type == NO_KEY || slot == slot_for(m->key_type);
}

static void find_key_sizes(CK_MECHANISM_INFO *info, const struct p11_mechanism *m)
{
    for (unsigned type = p11_newest_type(); type > 0; type--) {
        const struct pl_type_row *row = pl_type_row_of_agent(type);
        const CK_ULONG bits = 8 * (row->family == PL_FAMILY_RSA ? row->signature_n : row->raw_max);
        if (!p11_mechanism_takes(m, type))
            continue;
        if (!info->ulMinKeySize || bits < info->ulMinKeySize)
            info->ulMinKeySize = bits;
        if (bits > info->ulMaxKeySize)
            info->ulMaxKeySize = bits;
    }
}

CK_RV p11_mechanism_find(const struct p11_mechanism **out, CK_SLOT_ID slot,
                         const CK_MECHANISM *wanted, CK_FLAGS use)
{
    P11_REQUIRE(wanted, CKR_ARGUMENTS_BAD);
    for (*out = p11_mechanisms; (*out)->flags; ++*out)
        if ((*out)->type == wanted->mechanism && ((*out)->flags & use) && offers(slot, *out))
            return CKR_OK;
    p11_refuse(
        CKR_MECHANISM_INVALID,
        "the token %s lacks mechanism 0x%lx for this; pleiad-pkcs11(7) lists those of each token",
        slots[slot].label, wanted->mechanism);
    return CKR_MECHANISM_INVALID;
}

CK_RV p11_mechanism_parameter(void *out, size_t n, const CK_MECHANISM *given)
{
    P11_REQUIRE(given->pParameter && given->ulParameterLen == n, CKR_MECHANISM_PARAM_INVALID);
    memcpy(out, given->pParameter, n);
    return CKR_OK;
}

static CK_RV check_slot(CK_SLOT_ID slot, const void *out)
{
    P11_TRY(p11_check_initialized());
    P11_REQUIRE(slot < P11_SLOTS, CKR_SLOT_ID_INVALID);
    return out ? CKR_OK : CKR_ARGUMENTS_BAD;
}

/* Returns a list as section 5.2 describes. */
static CK_RV return_list(CK_ULONG *out, CK_ULONG *room, const CK_ULONG *items, CK_ULONG n)
{
    const bool fits = *room >= n;
    *room = n;
    P11_REQUIRE(!out || fits, CKR_BUFFER_TOO_SMALL);
    for (CK_ULONG i = 0; out && i < n; i++)
        out[i] = items[i];
    return CKR_OK;
}

CK_RV C_GetSlotList(CK_BBOOL token_present, CK_SLOT_ID *list, CK_ULONG *n)
{
    static const CK_SLOT_ID all[P11_SLOTS] = {P11_SLOT_MAIN, P11_SLOT_ED25519};
    P11_TRY(check_slot(P11_SLOT_MAIN, n));
    return return_list(list, n, all, !token_present || p11_agent_is_present() ? P11_SLOTS : 0);
}

CK_RV C_GetSlotInfo(CK_SLOT_ID slot, CK_SLOT_INFO *info)
{
    P11_TRY(check_slot(slot, info));
    *info = (CK_SLOT_INFO){.flags = CKF_REMOVABLE_DEVICE, .firmwareVersion = p11_version()};
    info->flags |= p11_agent_is_present() ? CKF_TOKEN_PRESENT : 0;
    P11_PAD(info->slotDescription, slots[slot].description);
    P11_PAD(info->manufacturerID, "Pleiad");
    return CKR_OK;
}

CK_RV C_GetTokenInfo(CK_SLOT_ID slot, CK_TOKEN_INFO *info)
{
    P11_TRY(check_slot(slot, info));
    P11_REQUIRE(p11_agent_is_present(), CKR_TOKEN_NOT_PRESENT);
    *info = (CK_TOKEN_INFO){.flags = CKF_RNG | CKF_TOKEN_INITIALIZED | CKF_USER_PIN_INITIALIZED |
                                     CKF_RESTORE_KEY_NOT_NEEDED,
                            .ulMaxPinLen = 255,
                            .ulTotalPublicMemory = CK_UNAVAILABLE_INFORMATION,
                            .ulFreePublicMemory = CK_UNAVAILABLE_INFORMATION,
                            .ulTotalPrivateMemory = CK_UNAVAILABLE_INFORMATION,
                            .ulFreePrivateMemory = CK_UNAVAILABLE_INFORMATION,
                            .firmwareVersion = p11_version()};
    p11_lock();
    info->ulSessionCount = p11_sessions_count(slot, CKF_SERIAL_SESSION);
    info->ulRwSessionCount = p11_sessions_count(slot, CKF_RW_SESSION);
    p11_unlock();
    P11_PAD(info->label, slots[slot].label);
    P11_PAD(info->manufacturerID, "Pleiad");
    P11_PAD(info->model, "agent");
    P11_PAD(info->serialNumber, slots[slot].serial);
    P11_PAD(info->utcTime, "");
    return CKR_OK;
}

CK_RV C_GetMechanismList(CK_SLOT_ID slot, CK_MECHANISM_TYPE *list, CK_ULONG *n)
{
    CK_MECHANISM_TYPE offered[P11_COUNT(p11_mechanisms)];
    CK_ULONG found = 0;
    P11_TRY(check_slot(slot, n));
    for (const struct p11_mechanism *m = p11_mechanisms; m->flags; m++)
        if (offers(slot, m))
            offered[found++] = m->type;
    return return_list(list, n, offered, found);
}

CK_RV C_GetMechanismInfo(CK_SLOT_ID slot, CK_MECHANISM_TYPE type, CK_MECHANISM_INFO *info)
{
    const struct p11_mechanism *m = NULL;
    P11_TRY(check_slot(slot, info));
    P11_TRY(p11_mechanism_find(&m, slot, &(CK_MECHANISM){.mechanism = type}, ~(CK_FLAGS)0));
    *info = (CK_MECHANISM_INFO){m->key_size, m->key_size, m->flags};
    if (m->key_type != NO_KEY)
        info->flags |= CKF_HW;
    if (!m->key_size)
        find_key_sizes(info, m);
    return CKR_OK;
}

/* The bytes are the kernel's. Those of a vault would be no more secret once they were here. */
CK_RV p11_random(uint8_t *out, size_t n)
{
    for (size_t filled = 0; filled < n;) {
        const ssize_t got = TEMP_FAILURE_RETRY(getrandom(out + filled, n - filled, 0));
        P11_REQUIRE(got > 0, CKR_DEVICE_ERROR);
        filled += (size_t)got;
    }
    return CKR_OK;
}

CK_RV C_GenerateRandom(CK_SESSION_HANDLE handle, CK_BYTE *out, CK_ULONG n)
{
    P11_SESSION(s, handle);
    P11_REQUIRE(out || n == 0, CKR_ARGUMENTS_BAD);
    return p11_random(out, n);
}
