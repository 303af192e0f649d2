#include "policy/data_owner.h"
#include "policy/change.h"
#include "policy/internal.h"
#include "policy/say.h"
#include "policy/statement.h"
#include "policy/transfer.h"
#include "policy/backup/unlock.h"

#include <string.h>

const struct pl_data_owner *pl_policy_data_owner(const struct pl_policy *p)
{
    return p->has_data_owner ? p->data_owner : NULL;
}

static struct pl_span terms_text(const struct pl_policy *p)
{
    return pl_json_member(pl_policy_text(p), "data_owner");
}

struct pl_span pl_data_owner_principal(const struct pl_policy *p)
{
    const struct pl_principal *owner = &p->principal[__builtin_ctzll(p->group[PL_GROUP_OWNER])];
    const struct pl_span principals = pl_json_member(pl_policy_text(p), "principals");
    return pl_json_member(pl_json_member(principals, "owner"), owner->name);
}

struct pl_span pl_data_owner_proof(const struct pl_policy *p)
{
    return pl_json_member(terms_text(p), "proof");
}

struct pl_owned_slot pl_owned_slot(const uint8_t key_id[static 32], uint32_t n)
{
    struct pl_owned_slot slot;
    memcpy(slot.id, key_id, sizeof(slot.id));
    for (size_t i = sizeof(slot.id); n; n >>= 8)
        slot.id[--i] ^= (uint8_t)n;
    return slot;
}

/* ---- Writing --------------------------------------------------------------------------------- */

/* What is left of a text around two of its values. */
struct rest {
    struct pl_span before, between, after;
};

static struct rest cut_out(struct pl_span text, struct pl_span first, struct pl_span second)
{
    const size_t one = (size_t)(first.p - text.p), two = (size_t)(second.p - text.p);
    return (struct rest){pl_span_sub(text, 0, one),
                         pl_span_sub(text, one + first.n, two - one - first.n),
                         pl_span_sub(text, two + second.n, text.n - two - second.n)};
}

static void write_grant_terms(struct pl_jw *j, const struct pl_data_owner *terms,
                              struct pl_span proof)
{
    pl_jw_put_time(j, "accepted", terms->accepted_s);
    pl_jw_put_time(j, "create_until", terms->create_until_s);
    pl_jw_put_text(j, "name", terms->name);
    pl_jw_put_b64u(j, "nonce", PL_ARR(terms->nonce));
    pl_jw_put_raw(j, "proof", proof);
    pl_jw_put_u64(j, "serial", terms->serial);
    pl_jw_put_text(j, "state", pl_state_word(terms->state));
    pl_jw_put_text(j, "type", pl_key_type_word(terms->type));
}

pl_err pl_data_owner_compose(struct pl_wr *out, const struct pl_policy *p,
                             const struct pl_data_owner *terms, struct pl_span owner,
                             struct pl_span proof)
{
    const struct rest rest = cut_out(pl_policy_text(p), terms_text(p), pl_data_owner_principal(p));
    struct pl_jw j = pl_jw(out);
    pl_wr_bytes(out, rest.before);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "app", terms->app);
    pl_jw_put_hex(&j, "team", PL_ARR(terms->team));
    if (terms->serial)
        write_grant_terms(&j, terms, proof);
    pl_jw_close(&j, '}');
    pl_wr_bytes(out, rest.between);
    pl_wr_bytes(out, owner);
    pl_wr_bytes(out, rest.after);
    return pl_wr_end(out);
}

pl_err pl_data_owner_template(struct pl_wr *out, const struct pl_policy *p)
{
    const struct pl_span blank =
        PL_LIT("{\"kind\":\"key\",\"spki_sha256\":"
               "\"0000000000000000000000000000000000000000000000000000000000000000\"}");
    struct pl_data_owner terms = *p->data_owner;
    terms.serial = 0;
    return pl_data_owner_compose(out, p, &terms, blank, (struct pl_span){0});
}

pl_err pl_data_owner_template_sha256(struct pl_crypto *c, uint8_t out[static 32],
                                     const struct pl_policy *p)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    PL_TRY(pl_data_owner_template(&text, p));
    return pl_policy_common(c, out, pl_wr_span(&text));
}

/* ---- The signature --------------------------------------------------------------------------- */

pl_err pl_data_owner_statement(struct pl_data_statement *out, struct pl_crypto *c,
                               const struct pl_policy *p)
{
    const struct pl_span text = pl_policy_text(p), empty = PL_LIT("\"\"");
    uint8_t digest[PL_SHA256_BYTES];
    char hex[2 * sizeof(digest) + 1];
    PL_REQUIRE(p->data_owner->serial, GRANT_OWNER);
    const struct rest rest = cut_out(text, pl_data_owner_proof(p), pl_json_member(text, "salt"));
    const struct pl_span parts[] = {rest.before, empty, rest.between, empty, rest.after};
    PL_TRY(pl_sha256(c, digest, parts, sizeof(parts) / sizeof(*parts)));
    pl_hex(hex, PL_ARR(digest));
    pl_say_text(out->text, sizeof(out->text), "{\"policy_sha256\":\"%s\",\"typ\":\"%s\"}", hex,
                PL_DATA_GRANT_TYP);
    return pl_sha256_one(c, out->sha256, pl_span_str(out->text));
}

pl_err pl_data_owner_verify(struct pl_crypto *c, const struct pl_policy *p)
{
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    const struct pl_span proof = pl_data_owner_proof(p);
    struct pl_data_statement statement;
    struct pl_carrier carrier;
    struct pl_signer signer = {0};
    struct pl_facts facts;
    uint8_t decoded[PL_PROOF_BYTES];
    PL_TRY(pl_data_owner_statement(&statement, c, p));
    PL_REQUIRE(!pl_span_is(proof, "{}"), GRANT_OWNER);
    pl_wr_str(&envelope, "{\"proof\":");
    pl_wr_bytes(&envelope, proof);
    pl_say(&envelope, ",\"statement\":%s}", statement.text);
    PL_TRY(pl_wr_end(&envelope));
    PL_TRY(pl_statement_unpack(c, &carrier, pl_wr_span(&envelope)));
    PL_TRY(pl_proof_verify(c, &signer, &carrier, PL_DATA_GRANT_TYP, statement.sha256, decoded));
    pl_policy_facts(&facts, p, &(struct pl_caller){.request = &signer, .requests = 1});
    PL_REQUIRE(facts.is & p->group[PL_GROUP_OWNER], GRANT_OWNER);
    return PL_OK;
}

/* ---- Vaults ---------------------------------------------------------------------------------- */

pl_err pl_data_owner_accepts_vault(struct pl_crypto *c, const struct pl_policy *p,
                                   const struct pl_roster *roster, const struct pl_claims *vault,
                                   struct pl_interval now)
{
    PL_REQUIRE(vault && pl_claims_are_of_open_vault(vault), GRANT_VAULT);
    PL_REQUIRE(pl_policy_check_unlock(c, p, vault) == PL_OK, GRANT_VAULT);
    const pl_err e = pl_policy_accepts_vault(p, roster, vault, now);
    return e == PL_OK || pl_err_class(e) == PL_C_AGAIN ? e : PL_FAIL(GRANT_VAULT);
}

void pl_say_data_owner(struct pl_wr *w, const struct pl_policy *p)
{
    const struct pl_data_owner *terms = pl_policy_data_owner(p);
    if (!terms)
        return;
    if (terms->serial)
        pl_say(w, ". This is grant %u of a user of %s for the key %s, which is %s",
               (unsigned)terms->serial, terms->app, terms->name, pl_state_word(terms->state));
    else
        pl_say(w, ". This is a template: any user of %s may sign it to own a key", terms->app);
    pl_wr_str(w, ". The key's policy and state change only by a newer grant of its owner");
    if (terms->sealed)
        pl_wr_str(w, ". It is copied only between sealed vaults that have the same configuration");
}
