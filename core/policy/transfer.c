#include "policy/transfer.h"
#include "policy/internal.h"
#include "policy/team/roster.h"

#include <string.h>

bool pl_staged_is_vault(struct pl_span document)
{
    return pl_span_is(pl_json_member(document, "app"), "\"" PL_STAGED_VAULT "\"");
}

struct pl_span pl_policy_transfer_entry(struct pl_span policy)
{
    const struct pl_span entries = pl_json_member(policy, "mutability");
    const struct pl_span own = pl_json_member(entries, "transfer");
    return own.n ? own : pl_json_member(entries, "vault_profiles");
}

static pl_err match_vault(const struct pl_policy *p, const struct profile *one,
                          const struct pl_roster *roster, const struct pl_claims *claims,
                          struct pl_interval now)
{
    struct pl_profile profile;
    const uint8_t *packed = p->packed + one->packed_at;
    if (one->of_team) {
        PL_REQUIRE(roster && memcmp(packed, roster->team, 32) == 0, TRANSFER_PROFILE);
        return pl_roster_accepts_vault(roster, claims, now);
    }
    pl_profile_unpack(&profile, packed);
    return pl_profile_match(claims, &profile, now);
}

pl_err pl_policy_accepts_vault(const struct pl_policy *p, const struct pl_roster *roster,
                               const struct pl_claims *claims, struct pl_interval now)
{
    pl_err result = PL_FAIL(TRANSFER_PROFILE);
    for (unsigned i = 0; i < p->vault_profiles; i++) {
        const pl_err e = match_vault(p, &p->vault_profile[i], roster, claims, now);
        if (e == PL_OK)
            return PL_OK;
        result = pl_err_class(e) == PL_C_AGAIN ? e : result;
    }
    return result;
}

/* Overwrites the string `member` of `text` in its copy, which has the same layout. */
static pl_err overwrite(uint8_t *copy, struct pl_span text, struct pl_span member, const char *with)
{
    const struct pl_span value = pl_span_str(with);
    PL_REQUIRE(member.n == value.n + 2, POLICY_NAME);
    memcpy(copy + (member.p - text.p) + 1, value.p, value.n);
    return PL_OK;
}

pl_err pl_policy_relocate(struct pl_wr *out, const struct pl_policy *p,
                          const uint8_t salt[static PL_SALT_BYTES], const char *owner,
                          const uint8_t owner_sha256[static 32])
{
    char value[65];
    const struct pl_span text = pl_policy_text(p);
    uint8_t *copy = pl_wr_take(out, text.n);
    PL_REQUIRE(copy, NO_MEMORY);
    memcpy(copy, text.p, text.n);
    pl_b64u(value, pl_span(salt, PL_SALT_BYTES));
    PL_TRY(overwrite(copy, text, pl_json_member(text, "salt"), value));
    if (!owner)
        return PL_OK;
    const struct pl_span owners = pl_json_member(pl_json_member(text, "principals"), "owner");
    const struct pl_span who = pl_json_member(owners, owner);
    PL_REQUIRE(pl_span_is(pl_json_member(who, "kind"), "\"key\""), POLICY_NAME);
    pl_hex(value, pl_span(owner_sha256, 32));
    return overwrite(copy, text, pl_json_member(who, "spki_sha256"), value);
}

pl_err pl_policy_shared_sha256(struct pl_crypto *c, uint8_t out[static 32],
                               const struct pl_policy *p, const char *owner)
{
    static const uint8_t zeros[32];
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    PL_TRY(pl_policy_relocate(&text, p, zeros, owner, zeros));
    return pl_sha256_one(c, out, pl_wr_span(&text));
}
