#include "vault/confirm.h"

#include <stdio.h>

#include "customer_world.h"

/* clang-format off */
const char customer_policy[] =
    "{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','customer':{'acceptance':%," OF_TEAM "},"
    "'principals':{'owner':{'me':{'kind':'key','spki_sha256':'$'}},"
    "'auditors':{'operator':{'kind':'team'," OF_TEAM ",'group':'admins'}},"
    "'apps':{'db':{'kind':'tee','profiles':['v1']}}},'profiles':{'v1':{" PROGRAM("aa") "}},"
    "'operations':[{'id':'use','allow':['export','read_policy','list','describe'],'to':['owner/*','apps/*']},"
    "{'id':'upkeep','allow':['describe','list','read_policy'],'to':['auditors/operator']}],"
    "'staging':{'by':['auditors/operator']},"
    "'mutability':{" OWNERS_FIELDS ",'transfer':{'by':['auditors/operator']}},"
    "'lifecycle':{},'vault_profiles':{'v':{" PROGRAM("ab") "}}}";
/* clang-format on */

struct pl_vault *vault_at[VAULTS];
struct pl_claims claims_at[VAULTS];
struct pl_span import_offer_at[VAULTS];
const struct pl_claims *apps_build;
struct pl_span answer;

static uint64_t entries_at[VAULTS];
static struct pl_log log_at[VAULTS];

const char *hex_of(enum person who)
{
    char *hex = row_memory(65);
    pl_hex(hex, PL_ARR(spki_of[who]));
    return hex;
}

const char *policy_signed_by(enum person signer, enum person owner, const char *text)
{
    struct pl_acceptance statement;
    text = edited(text, "$", hex_of(owner));
    const struct pl_policy *p = policy_from(edited(text, "%", "{}"))->policy;
    CHECK_OK(pl_acceptance_of(&statement, w.c, pl_policy_customer(p)->team,
                              pl_json_member(pl_policy_text(p), "vault_profiles")));
    const struct pl_span proof = pl_json_member(
        signed_text(&key_of[signer], PL_ACCEPTANCE_TYP, pl_span_str(statement.text)), "proof");
    return edited(text, "%", memcpy(row_memory(proof.n + 1), proof.p, proof.n));
}

const char *banks_policy(const char *was, const char *is)
{
    return policy_signed_by(BANK, BANK, edited(customer_policy, was, is));
}

static pl_err has_room(void *entries, size_t more, size_t bytes)
{
    (void)entries, (void)more, (void)bytes;
    return PL_OK;
}

static uint64_t count_entry(void *entries, enum pl_entry_kind kind, struct pl_span body)
{
    (void)kind, (void)body;
    return (*(uint64_t *)entries)++;
}

/* offer_with() writes the vault's id in place of a certificate. */
static pl_err find_claims(void *arg, struct pl_claims *out, struct pl_span certificate)
{
    (void)arg;
    for (size_t i = 0; i < VAULTS; i++)
        if (pl_span_eq(certificate, PL_ARR(ID_OF(i))))
            *out = claims_at[i];
    return PL_OK;
}

void admit(const char *key, const char *other_key)
{
    const char *list = "[{'key':'$','name':'bank'},{'key':'$','name':'clinic'}]";
    roster->customers = with_quotes(edited(edited(list, "$", key), "$", other_key));
}

void start_vaults(void)
{
    static const struct pl_confirmation confirmed = {.verdict = PL_PARCEL_CONFIRMED};
    for (enum vault_name i = SELF; i < VAULTS; i++) {
        SET(self_of[i].operator_id, config.operator_id);
        entries_at[i] = 0;
        log_at[i] = (struct pl_log){has_room, count_entry, &entries_at[i], NULL};
        vault_at[i] = start_vault(i, &log_at[i]);
        import_offer_at[i] = offer_with(i, PL_OFFER_X25519);
        claims_at[i] = evidence;
        claims_at[i].platform_id[0] = (uint8_t)i;
    }
    peer_line.followed = false;
    env.vault_claims = find_claims;
    env.confirmation = &confirmed;
    apps_build = &w.app_claims;
    admit(hex_of(BANK), hex_of(CLINIC));
}

static pl_err serve(enum vault_name at, struct pl_wr *body)
{
    struct pl_env there = env_of(at);
    uint64_t wait;
    there.settled = entries_at[at];
    test_fill(there.entropy, sizeof(there.entropy), ++w.seed * 1000003);
    PL_TRY(pl_turn_prepare(w.turn, &there));
    PL_TRY(pl_turn_commit(vault_at[at], w.turn, &log_at[at], &wait));
    return pl_turn_finish(w.turn, &there, body, &w.status);
}

pl_err request_at(enum vault_name to, enum person who, const char *method, const char *path,
                  struct pl_span body)
{
    struct pl_call call = {.body = body, .if_match = PL_LIT("1")};
    struct pl_peer peer = {.has_key = true};
    struct pl_wr out = row_buffer();
    SET(peer.spki_sha256, spki_of[who]);
    if (who == APP && apps_build)
        CHECK_OK(pl_peer_claims(w.c, &peer, apps_build));
    PL_TRY(pl_call_route(&call, pl_span_str(method), pl_span_str(edited("/v1/keys$", "$", path))));
    pl_turn_begin(vault_at[to], w.turn, &call, &peer);
    const pl_err e = serve(to, &out);
    (void)snprintf(w.detail, sizeof(w.detail), "%s",
                   e == PL_OK ? "" : pl_turn_problem(w.turn, e).detail);
    pl_turn_end(vault_at[to], w.turn);
    answer = pl_wr_span(&out);
    return e;
}

bool refusal_says(const char *words)
{
    if (strstr(w.detail, words))
        return true;
    (void)printf("# the refusal is: %s\n", w.detail);
    return false;
}
