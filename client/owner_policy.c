/* The policy of a key that is created without one. */
#include "client/owner_grant.h"

static const char *const uses[PL_KEY_TYPE_COUNT] = {
    [PL_KEY_RAW_SHARE] = "\"export\"",
    [PL_KEY_AES256_GCM] = "\"wrap\",\"unwrap\",\"rotate\"",
    [PL_KEY_ED25519] = "\"sign\",\"verify\",\"rotate\"",
    [PL_KEY_P256] = "\"sign\",\"verify\",\"rotate\"",
    [PL_KEY_SECP256K1] = "\"sign\",\"verify\",\"rotate\"",
    [PL_KEY_HMAC_SHA256] = "\"mac\",\"mac_verify\",\"rotate\"",
    [PL_KEY_BIP32_SEED] = "\"sign\",\"verify\",\"derive\",\"rotate\"",
    [PL_KEY_WRAPPED_BLOB] = "\"unwrap\"",
};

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
    pl_wr_str(out, uses[type]);
    pl_wr_str(out, exportable && type != PL_KEY_RAW_SHARE ? ",\"export\"" : "");
    pl_wr_str(out,
              "]},{\"id\":\"inspect\",\"to\":[\"owner/*\"],"
              "\"allow\":[\"describe\",\"list\",\"read_policy\",\"audit\"]}],\"mutability\":{");
    for (size_t i = 0; i < sizeof(guards) / sizeof(*guards); i++) {
        pl_wr_str(out, i ? ",\"" : "\"");
        pl_wr_str(out, guards[i]);
        pl_wr_str(out, "\":{\"by\":[\"owner/*\"]}");
    }
    pl_wr_str(out, "}}");
    return pl_wr_end(out);
}
