#include "policy/customer.h"

#include "policy/extraction.h"
#include "policy/internal.h"
#include "policy/say.h"
#include "policy/statement.h"
#include "policy/team/roster.h"

#include <string.h>

const struct pl_customer *pl_policy_customer(const struct pl_policy *p)
{
    return p->has_customer ? p->customer : NULL;
}

bool pl_same_customer(const struct pl_customer *a, const struct pl_customer *b)
{
    return a && b ? memcmp(a, b, sizeof(*a)) == 0 : a == b;
}

struct pl_customer_mark pl_customer_mark(const uint8_t key[static 32])
{
    struct pl_customer_mark mark;
    char hex[65];
    pl_hex(hex, pl_span(key, 32));
    pl_say_text(mark.text, sizeof(mark.text), "{\"customer\":\"%s\"}", hex);
    return mark;
}

void pl_say_outside_owner(struct pl_wr *w, const struct pl_policy *p)
{
    pl_say_data_owner(w, p);
    if (p->has_customer)
        pl_wr_str(w, ". This is a customer's policy: its owner never changes, and a share reaches "
                     "another vault only by a rebuild among sealed vaults that the owner accepts");
}

/* ---- The field ------------------------------------------------------------------------------- */

void pl_load_customer(struct load *l, struct pl_json *j)
{
    const uint64_t owners = l->p.group[PL_GROUP_OWNER];
    const struct pl_principal *owner = &l->principal[__builtin_ctzll(owners)];
    struct pl_span key;
    unsigned n = 0;
    for (pl_json_object(j); pl_json_key(j, &key); n++) {
        if (pl_span_is(key, "acceptance"))
            pl_json_skip(j);
        else if (pl_span_is(key, "team"))
            pl_json_hex_exact(j, l->customer.team, sizeof(l->customer.team));
        else
            pl_load_unknown(l->why, j, key, "`customer` takes acceptance and team");
    }
    if (n != 2)
        pl_load_refuse(l->why, j, PL_FAIL(JSON_MISSING),
                       "`customer` is incomplete: write the policy with `pleiad policy new` in "
                       "the customer's folder");
    if (__builtin_popcountll(owners) != 1 || owner->kind != PL_KIND_KEY || l->p.has_data_owner)
        pl_load_refuse(l->why, j, PL_FAIL(POLICY_WEAK),
                       "a customer's policy has one key as its only owner, and no `data_owner`");
    memcpy(l->customer.key, owner->spki_sha256, sizeof(l->customer.key));
    l->p.has_customer = true;
}

static pl_err refuse(struct pl_refusal *why, const char *pointer, const char *text)
{
    return pl_load_refuse_at(why, PL_FAIL(POLICY_WEAK), pointer, "in a customer's policy, %s",
                             text);
}

/* ---- The acceptance -------------------------------------------------------------------------- */

pl_err pl_acceptance_of(struct pl_acceptance *out, struct pl_crypto *c,
                        const uint8_t team[static 32], struct pl_span vault_profiles)
{
    uint8_t digest[PL_SHA256_BYTES];
    char team_hex[65], digest_hex[65];
    PL_TRY(pl_sha256_one(c, digest, vault_profiles));
    pl_hex(team_hex, pl_span(team, 32));
    pl_hex(digest_hex, PL_ARR(digest));
    pl_say_text(out->text, sizeof(out->text),
                "{\"team\":\"%s\",\"typ\":\"%s\",\"vault_profiles_sha256\":\"%s\"}", team_hex,
                PL_ACCEPTANCE_TYP, digest_hex);
    return PL_OK;
}

pl_err pl_acceptance_verify(struct pl_crypto *c, const struct pl_customer *customer,
                            struct pl_span text)
{
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_acceptance statement;
    struct pl_carrier carrier;
    PL_TRY(pl_acceptance_of(&statement, c, customer->team, pl_json_member(text, "vault_profiles")));
    pl_wr_str(&envelope, "{\"proof\":");
    pl_wr_bytes(&envelope, pl_json_member(pl_json_member(text, "customer"), "acceptance"));
    pl_say(&envelope, ",\"statement\":%s}", statement.text);
    PL_TRY(pl_wr_end(&envelope));
    PL_TRY(pl_statement_unpack(c, &carrier, pl_wr_span(&envelope)));
    PL_REQUIRE(carrier.form == PL_CARRIER_JWS, STATEMENT_PROOF);
    PL_TRY(pl_statement_signed(c, &carrier, PL_ACCEPTANCE_TYP));
    PL_REQUIRE(memcmp(carrier.signer_sha256, customer->key, 32) == 0, GRANT_OWNER);
    return PL_OK;
}

pl_err pl_customer_check_acceptance(struct pl_crypto *c, const struct pl_policy *p,
                                    struct pl_refusal *why)
{
    const pl_err e = pl_acceptance_verify(c, p->customer, pl_policy_text(p));
    if (e == PL_OK || pl_err_code(e) == PL_E_NO_MEMORY)
        return e;
    return refuse(why, "/vault_profiles",
                  "the vault builds must be those that the owner has accepted: leave "
                  "`vault_profiles`, `customer` and the owner as `pleiad policy new` wrote them");
}

/* ---- What the team may do -------------------------------------------------------------------- */

#define INSPECTING                                                                                 \
    (PL_OP_BIT(PL_OP_LIST) | PL_OP_BIT(PL_OP_DESCRIBE) | PL_OP_BIT(PL_OP_READ_POLICY))

/* The principals that a roster decides, whichever team they name. */
static uint64_t team_principals(const struct pl_policy *p)
{
    uint64_t set = 0;
    for (unsigned i = 0; i < p->principals; i++)
        set |= (uint64_t)pl_is_of_team(&p->principal[i]) << i;
    return set;
}

static pl_err check_team_rights(const struct pl_policy *p, struct pl_refusal *why)
{
    const uint64_t team = team_principals(p);
    for (const struct rule *r = p->rule; r < p->rule + p->rules; r++)
        if (!r->deny && (r->to & team) && (r->ops & ~INSPECTING))
            return refuse(why, "/operations",
                          "the operator's team may only list, describe and read_policy");
    for (enum pl_guard g = PL_GUARD_OWNER; g < PL_GUARD_COUNT; g++)
        if (g != PL_GUARD_TRANSFER && ((p->guard[g].by | p->guard[g].approvals.of) & team))
            return refuse(why, "/mutability", "the operator's team may be only in `transfer`");
    for (const struct node *n = p->node; n < p->node + p->nodes; n++) {
        const bool approves = n->kind == PL_COND_APPROVALS && (n->approvals.of & team);
        const bool counts = (n->kind == PL_COND_ROLE || n->kind == PL_COND_STEP_UP) && n->of & team;
        if (approves || counts)
            return refuse(why, "/operations", "no condition may depend on the operator's team");
    }
    return PL_OK;
}

/* A condition can single out any key, so only rules without one count. */
static bool may_always_inspect(const struct pl_policy *p, uint64_t who)
{
    uint64_t allowed = 0;
    for (const struct rule *r = p->rule; r < p->rule + p->rules; r++) {
        if (r->deny && (r->ops & (INSPECTING | PL_OP_BIT(PL_OP_HAND_OVER))))
            return false;
        if (!r->deny && r->when == r->end && (r->to & who))
            allowed |= r->ops;
    }
    return (allowed & INSPECTING) == INSPECTING;
}

/* Any administrator must be able to find and rebuild the shares, at any time and without help. */
static pl_err check_upkeep(const struct pl_policy *p, struct pl_refusal *why)
{
    struct pl_facts f = {.op = PL_OP_HAND_OVER, .now = {0, INT64_MAX}};
    for (unsigned i = 0; i < p->principals; i++) {
        const struct pl_principal *who = &p->principal[i];
        if (who->kind == PL_KIND_TEAM_GROUP && memcmp(who->spki_sha256, p->customer->team, 32) == 0)
            f.is |= (uint64_t)pl_span_is(pl_principal_team_name(p, who), "admins") << i;
    }
    const bool inspects = may_always_inspect(p, f.is);
    if (!inspects || pl_policy_evaluate(p, &f, NULL).verdict != PL_ALLOW)
        return refuse(why, inspects ? "/mutability" : "/operations",
                      "the operator's group `admins` must be able to list, describe, "
                      "read_policy and `transfer` without conditions, or no lost share could "
                      "be rebuilt");
    if (!may_always_inspect(p, p->group[PL_GROUP_OWNER]))
        return refuse(why, "/operations",
                      "the owner must be able to list, describe and read_policy without "
                      "conditions, or its status could not see the secret");
    return PL_OK;
}

/* The operator signs the vaults' configuration, and decides whom its issuers and labels admit. */
static pl_err check_independence(const struct pl_policy *p, struct pl_refusal *why)
{
    const struct pl_lifecycle *life = &p->life;
    if (life->has_unlock || life->recoverable)
        return refuse(why, "/lifecycle",
                      "`unlock` and `recoverable` would let the operator read the secret: remove "
                      "them");
    if (life->release.by || life->time == PL_POLICY_TIME_WITNESSED)
        return refuse(why, "/lifecycle",
                      "automatic promotion and witnessed time would depend on the operator's "
                      "clocks: remove them");
    if (pl_policy_names_issuers(p) || p->vaults)
        return refuse(why, "",
                      "token issuers and conditions on the vault depend on the operator's "
                      "configuration: remove them");
    return PL_OK;
}

/* ---- Builds ---------------------------------------------------------------------------------- */

static void keep_first_exposure(void *arg, const struct pl_extraction *way)
{
    struct pl_refusal *why = arg;
    struct pl_wr w = pl_wr_fixed(why->text, sizeof(why->text) - 1);
    if (*why->text)
        return;
    pl_wr_bytes(&w, way->who);
    pl_wr_str(&w, " could read a customer's secret by ");
    pl_wr_bytes(&w, way->how);
    pl_wr_str(&w, ": use a profile that pins one build in a TEE that hides its memory");
    why->text[w.n] = 0;
}

/* Whether the claim has a minimum on every processor line that the profile accepts. */
static bool has_minimum(const struct pl_profile *f, enum pl_claim claim)
{
    const unsigned all = 1u << PL_LINE_ALL;
    unsigned named = 0, bounded = 0;
    for (const struct pl_profile_minimum *m = f->minimum; m < f->minimum + f->minimums; m++) {
        named |= 1u << m->line;
        if (m->claim == claim && m->least > 0)
            bounded |= 1u << m->line;
    }
    return (bounded & all) || (bounded && bounded == (named & ~all));
}

/* The host chooses the register with the digest of an application's anchor. Unless the profile pins
 * it, the operator could boot the accepted build with an anchor and a disk of its own. */
static const char *find_unpinned(const struct pl_profile *f, bool is_application)
{
    const enum pl_tee tee = pl_tee_of_name(pl_span_str(f->tee));
    if (strncmp(f->tee, "sim-", 4) == 0)
        return NULL;
    if (tee == PL_TEE_SNP &&
        !(has_minimum(f, PL_CLAIM_TCB_SNP) && has_minimum(f, PL_CLAIM_TCB_MICROCODE)))
        return "`min_tcb` with tcb_snp and tcb_microcode";
    if (is_application && tee == PL_TEE_SNP && !pl_profile_lists(f, PL_CLAIM_HOST_DATA))
        return "`host_data`";
    if (is_application && tee == PL_TEE_TDX && !pl_profile_lists(f, PL_CLAIM_MR_CONFIG_ID) &&
        !pl_profile_lists(f, PL_CLAIM_TD_DIGEST))
        return "`mr_config_id`";
    return NULL;
}

static pl_err check_pins(const struct pl_policy *p, bool of_applications, struct pl_refusal *why)
{
    const struct profile *list = of_applications ? p->profile : p->vault_profile;
    const unsigned n = of_applications ? p->profiles : p->vault_profiles;
    const char *pointer = of_applications ? "/profiles" : "/vault_profiles";
    struct pl_profile f;
    for (const struct profile *one = list; one < list + n; one++) {
        if (one->of_team || one->refers)
            return refuse(why, pointer, "no profile may stand for the builds in a team's roster");
        pl_profile_unpack(&f, p->packed + one->packed_at);
        const char *missing = find_unpinned(&f, of_applications);
        if (missing)
            return pl_load_refuse_at(why, PL_FAIL(POLICY_WEAK), pointer,
                                     "profile `%s` leaves the operator a choice that could reveal "
                                     "a customer's secret: add %s",
                                     one->name, missing);
    }
    return PL_OK;
}

pl_err pl_customer_check_builds(const struct pl_policy *p, struct pl_refusal *why)
{
    if (!p->vault_profiles)
        return refuse(why, "", "vault_profiles must say which vaults may hold a share");
    PL_TRY(check_pins(p, false, why));
    PL_TRY(check_pins(p, true, why));
    *why = (struct pl_refusal){.pointer = ""};
    PL_TRY(pl_data_owner_exposures(p, keep_first_exposure, why));
    PL_REQUIRE(!*why->text, POLICY_WEAK);
    return PL_OK;
}

pl_err pl_customer_check_terms(const struct pl_policy *p, struct pl_refusal *why)
{
    PL_TRY(check_independence(p, why));
    PL_TRY(check_team_rights(p, why));
    PL_TRY(check_upkeep(p, why));
    return pl_customer_check_builds(p, why);
}

pl_err pl_customer_check(struct pl_crypto *c, const struct pl_policy *p, struct pl_refusal *why)
{
    PL_TRY(pl_customer_check_terms(p, why));
    return pl_customer_check_acceptance(c, p, why);
}

/* ---- The team's list of customers ------------------------------------------------------------ */

void pl_customers_begin(struct pl_customers *each, struct pl_span list)
{
    pl_json_init(&each->list, list);
    pl_json_array(&each->list);
}

bool pl_customers_next(struct pl_customers *each)
{
    struct pl_span entry;
    struct pl_json key, name;
    if (!pl_json_item(&each->list) || !pl_json_raw(&each->list, &entry))
        return false;
    pl_json_init(&key, pl_json_member(entry, "key"));
    pl_json_init(&name, pl_json_member(entry, "name"));
    return pl_json_hex_exact(&key, each->key, sizeof(each->key)) &&
           pl_json_plain(&name, &each->name) && pl_is_policy_name(each->name);
}

bool pl_roster_customer(struct pl_span *out_name, const struct pl_roster *r,
                        const uint8_t key[static 32])
{
    struct pl_customers each;
    for (pl_customers_begin(&each, r ? r->customers : PL_LIT("")); pl_customers_next(&each);) {
        if (memcmp(each.key, key, sizeof(each.key)) != 0)
            continue;
        if (out_name)
            *out_name = each.name;
        return true;
    }
    return false;
}
