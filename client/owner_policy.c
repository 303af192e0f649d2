/* The policy of a key that is created without one. */
#include "client/owner_grant.h"

#define OP(name) PL_OP_BIT(PL_OP_##name)
static const uint64_t uses[PL_KEY_TYPE_COUNT] = {
    [PL_KEY_RAW_SHARE] = OP(EXPORT),
    [PL_KEY_AES256_GCM] = OP(WRAP) | OP(UNWRAP) | OP(ROTATE),
    [PL_KEY_ED25519] = OP(SIGN) | OP(VERIFY) | OP(ROTATE),
    [PL_KEY_P256] = OP(SIGN) | OP(VERIFY) | OP(ROTATE),
    [PL_KEY_SECP256K1] = OP(SIGN) | OP(VERIFY) | OP(ROTATE),
    [PL_KEY_HMAC_SHA256] = OP(MAC) | OP(MAC_VERIFY) | OP(ROTATE),
    [PL_KEY_BIP32_SEED] = OP(SIGN) | OP(VERIFY) | OP(DERIVE) | OP(ROTATE),
    [PL_KEY_WRAPPED_BLOB] = OP(UNWRAP),
};

uint64_t pl_type_operations(enum pl_key_type type, bool exportable)
{
    return uses[type] | (exportable ? OP(EXPORT) : 0);
}

/* The owner may change every part of it later. */
static const char *const guards[] = {
    "principals.owner",
    "principals.managers",
    "principals.auditors",
    "principals.apps",
    "principals.clients",
    "principals.platforms",
    "owner_quorum",
    "profiles",
    "vault_profiles",
    "operations",
    "staging",
    "quotas",
    "lifecycle",
    "mutability",
    "lifecycle_acts",
    "narrow",
};

pl_err pl_owner_policy(struct pl_wr *out, enum pl_key_type type, bool exportable)
{
    PL_REQUIRE(uses[type], KEY_TYPE);
    pl_wr_str(out, "{\"pleiad_policy\":1,\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"owner_quorum\":1,"
                   "\"principals\":{\"owner\":{\"me\":{\"kind\":\"key\",\"spki_sha256\":"
                   "\"0000000000000000000000000000000000000000000000000000000000000000\"}}},"
                   "\"operations\":[{\"id\":\"use\",\"to\":[\"owner/*\"],\"allow\":[");
    const char *before = "\"";
    for (enum pl_op op = PL_OP_NONE + 1; op < PL_OP_COUNT; op++) {
        if (!(pl_type_operations(type, exportable) & PL_OP_BIT(op)))
            continue;
        pl_wr_str(out, before);
        pl_wr_str(out, pl_op_row(op)->word);
        pl_wr_str(out, "\"");
        before = ",\"";
    }
    pl_wr_str(out, "]},{\"id\":\"inspect\",\"to\":[\"owner/*\"],"
                   "\"allow\":[\"describe\",\"list\",\"read_policy\",\"audit\"]}],"
                   "\"staging\":{\"by\":[\"owner/*\"]},\"mutability\":{");
    for (size_t i = 0; i < sizeof(guards) / sizeof(*guards); i++) {
        pl_wr_str(out, i ? ",\"" : "\"");
        pl_wr_str(out, guards[i]);
        pl_wr_str(out, "\":{\"by\":[\"owner/*\"]}");
    }
    pl_wr_str(out, "}}");
    return pl_wr_end(out);
}
