/* What a policy says of itself, and whom it recognises. */
#include "attest/tpm/provider.h"
#include "policy/team/builds.h"
#include "policy/internal.h"
#include "policy/rights.h"
#include "policy/team/roster.h"

#include <string.h>

struct pl_span pl_policy_text(const struct pl_policy *p) { return pl_span(p->text, p->text_n); }
const uint8_t *pl_policy_sha256(const struct pl_policy *p) { return p->sha256; }
size_t pl_policy_principals(const struct pl_policy *p) { return p->principals; }
size_t pl_policy_profiles(const struct pl_policy *p) { return p->profiles; }
unsigned pl_policy_owner_quorum(const struct pl_policy *p) { return p->owner_quorum; }
const struct pl_lifecycle *pl_policy_lifecycle(const struct pl_policy *p) { return &p->life; }

const struct pl_principal *pl_policy_principal(const struct pl_policy *p, size_t i)
{
    PL_ASSERT(i < p->principals);
    return &p->principal[i];
}

uint64_t pl_policy_staging(const struct pl_policy *p) { return p->staging; }

uint64_t pl_policy_group(const struct pl_policy *p, enum pl_group g)
{
    return (unsigned)g < PL_GROUP_COUNT ? p->group[g] : 0;
}

static const struct profile *profile_at(const struct pl_policy *p, size_t i)
{
    PL_ASSERT(i < p->profiles);
    return &p->profile[i];
}

const char *pl_policy_profile_name(const struct pl_policy *p, size_t i)
{
    return profile_at(p, i)->name;
}

const uint8_t *pl_policy_profile_sha256(const struct pl_policy *p, size_t i)
{
    return profile_at(p, i)->sha256;
}

void pl_policy_profile(const struct pl_policy *p, size_t i, struct pl_profile *out)
{
    pl_profile_unpack(out, p->packed + profile_at(p, i)->packed_at);
}

bool pl_policy_names_issuers(const struct pl_policy *p)
{
    bool issuers = p->roles > 0;
    for (unsigned i = 0; i < p->principals; i++) {
        const enum pl_kind k = pl_policy_principal(p, i)->kind;
        issuers |= k == PL_KIND_OIDC || k == PL_KIND_ROLES;
    }
    return issuers;
}

/* pl_customer_check() admits no policy that depends on the configuration. */
bool pl_policy_hangs_on(const struct pl_policy *p, enum pl_belief belief)
{
    if (belief == PL_BELIEF_ISSUERS)
        return pl_policy_names_issuers(p);
    return belief == PL_BELIEF_LABELS ? p->vaults > 0 : !p->has_customer;
}

enum pl_tri pl_policy_accepts(const struct pl_policy *p, const struct pl_facts *f)
{
    uint64_t known = 0, agree = 0;
    for (unsigned i = 0; i < p->principals; i++) {
        const enum pl_kind k = pl_policy_principal(p, i)->kind;
        if (k == PL_KIND_KEY || k == PL_KIND_PASSKEY || k == PL_KIND_CERTIFICATE ||
            pl_is_of_team(pl_policy_principal(p, i)))
            known |= p->group[PL_GROUP_OWNER] & UINT64_C(1) << i;
    }
    for (unsigned i = 0; i < f->approvals; i++)
        agree |= f->approval[i].who;
    const int there = __builtin_popcountll(known), quorum = (int)p->owner_quorum;
    if (!there)
        return PL_UNKNOWN;
    const bool enough =
        __builtin_popcountll((f->is | agree) & known) >= (quorum < there ? quorum : there);
    return enough ? PL_TRUE : PL_FALSE;
}

enum pl_tri pl_policy_expired(const struct pl_policy *p, struct pl_interval now)
{
    if (p->life.expires_s == INT64_MAX)
        return PL_FALSE;
    return now.earliest_s > now.latest_s ? PL_UNKNOWN : pl_time_reached(now, p->life.expires_s);
}

struct pl_span pl_word(const struct pl_policy *p, unsigned i)
{
    PL_ASSERT(i < p->words);
    return pl_span_sub(pl_policy_text(p), p->word[i].at, p->word[i].n);
}

const struct node *pl_node(const struct pl_policy *p, unsigned i)
{
    PL_ASSERT(i < p->nodes);
    return &p->node[i];
}

/* ---- Signers -------------------------------------------------------------------------------- */

static bool same(const uint8_t a[static 32], const uint8_t b[static 32])
{
    return memcmp(a, b, 32) == 0;
}

static bool among(const uint8_t key[static 32], const uint8_t (*keys)[32], size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (same(keys[i], key))
            return true;
    }
    return false;
}

static bool has_span(const struct pl_span *list, size_t n, struct pl_span one)
{
    for (size_t i = 0; i < n; i++) {
        if (pl_span_eq(list[i], one))
            return true;
    }
    return false;
}

static bool is_passkey(const struct pl_policy *p, const struct pl_principal *pr,
                       const struct pl_signer *s)
{
    const uint8_t *at = p->packed + pr->packed_at;
    struct pl_span credential = pl_span(at + 34, (size_t)at[32] << 8 | at[33]);
    bool origin = false;
    for (unsigned i = 0; i + 1u < pr->words.n; i++)
        origin |= pl_span_eq(pl_word(p, pr->words.at + i), s->origin);
    return same(pr->spki_sha256, s->authenticator) && same(at, s->rp_id_sha256) &&
           pl_span_eq(credential, s->credential_id) && origin;
}

/* The issuer, then for OIDC the subject, for ROLES every role. */
static bool is_oidc(const struct pl_policy *p, const struct pl_principal *pr,
                    const struct pl_signer *s)
{
    bool same = pl_span_eq(pl_word(p, pr->words.at), s->iss);
    for (unsigned i = 1; i < pr->words.n; i++) {
        struct pl_span word = pl_word(p, pr->words.at + i);
        same = same && (pr->kind == PL_KIND_OIDC ? pl_span_eq(word, s->sub)
                                                 : has_span(s->role, s->roles, word));
    }
    return same;
}

static bool is_signer(const struct pl_policy *p, const struct pl_principal *pr,
                      const struct pl_signer *s)
{
    if (s->form == PL_PROOF_JWS)
        return pr->kind == PL_KIND_KEY && same(pr->spki_sha256, s->authenticator);
    if (s->form == PL_PROOF_PASSKEY)
        return pr->kind == PL_KIND_PASSKEY && is_passkey(p, pr, s);
    bool oidc = pr->kind == PL_KIND_OIDC || pr->kind == PL_KIND_ROLES;
    return s->form == PL_PROOF_OIDC && oidc && (pr->bare_bearer || !s->bare) && is_oidc(p, pr, s);
}

/* The principals that this signer is. */
static uint64_t signer_principals(const struct pl_policy *p, const struct pl_signer *s)
{
    uint64_t who = 0;
    for (unsigned i = 0; i < p->principals; i++)
        who |= is_signer(p, pl_policy_principal(p, i), s) ? UINT64_C(1) << i : 0;
    return who;
}

/* ---- Connections ---------------------------------------------------------------------------- */

/* A cloud provider can quote any PCRs under the certificate of a vault that it hosts. Such a
 * machine is therefore an application only for a profile that lists it.
 *
 * A retired build is unknown, and not false. Nothing is allowed because something is unknown, so
 * one administrator's retirement cannot widen any policy. */
static enum pl_tri match_build(struct pl_facts *out, struct pl_candidate *build,
                               const struct pl_policy *p, unsigned i, const struct pl_caller *who)
{
    if (pl_claim_get(who->claims, PL_CLAIM_PROVIDER).n > 0)
        build->profile.any_platform = false;
    const pl_err e = pl_profile_match(who->claims, &build->profile, who->now);
    if (e != PL_OK)
        return pl_err_class(e) == PL_C_AGAIN ? PL_UNKNOWN : PL_FALSE;
    const struct pl_build_id *retirement = pl_candidate_retirement(build, p, i, who);
    if (retirement) {
        out->retired = retirement;
        return PL_UNKNOWN;
    }
    if (!out->build) {
        out->build = build->name;
        out->build_sha256 = build->sha256;
    }
    return PL_TRUE;
}

static void match_profiles(struct pl_facts *out, const struct pl_policy *p,
                           const struct pl_caller *who)
{
    struct pl_candidate build;
    for (unsigned i = 0; who->claims && i < p->profiles; i++)
        for (size_t k = 0; pl_policy_candidate(&build, p, who->roster, i, k); k++) {
            const enum pl_tri value = match_build(out, &build, p, i, who);
            out->profile_is |= (uint32_t)(value == PL_TRUE) << i;
            out->profile_maybe |= (uint32_t)(value == PL_UNKNOWN) << i;
        }
    out->profile_maybe &= ~out->profile_is;
}

/* Is this connection the principal? */
static enum pl_tri is_connection(const struct pl_policy *p, const struct pl_facts *f,
                                 const struct pl_principal *pr, const struct pl_caller *who)
{
    const struct pl_certified *cert = who->certified;
    bool is = false;
    if (pr->kind == PL_KIND_KEY)
        is = who->client_spki_sha256 && same(pr->spki_sha256, who->client_spki_sha256);
    if (pr->kind == PL_KIND_CERTIFICATE)
        is = who->client_spki_sha256 && cert &&
             among(pr->spki_sha256, cert->ca_sha256, cert->cas) &&
             has_span(cert->san, cert->sans, pl_word(p, pr->words.at));
    if (pr->kind != PL_KIND_TEE)
        return is ? PL_TRUE : PL_FALSE;
    if ((f->profile_is & pr->profiles) != 0)
        return PL_TRUE;
    return (f->profile_maybe & pr->profiles) != 0 ? PL_UNKNOWN : PL_FALSE;
}

static void match_principals(struct pl_facts *out, const struct pl_policy *p,
                             const struct pl_caller *who)
{
    for (size_t i = 0; i < who->requests; i++)
        out->is |= signer_principals(p, &who->request[i]);
    if (who->token)
        *(who->token->bare ? &out->bare : &out->is) |= signer_principals(p, who->token);
    for (unsigned i = 0; i < p->principals; i++) {
        const struct pl_principal *pr = pl_policy_principal(p, i);
        uint64_t bit = UINT64_C(1) << i;
        enum pl_tri value = is_connection(p, out, pr, who);
        out->is |= value == PL_TRUE ? bit : 0;
        out->maybe |= value == PL_UNKNOWN ? bit : 0;
        if (pr->group == PL_GROUP_OWNER && pr->kind == PL_KIND_KEY &&
            among(pr->spki_sha256, who->consent_sha256, who->consents))
            out->consent |= bit;
    }
}

/* ---- Approvals and steps -------------------------------------------------------------------- */

static bool is_own(const struct pl_caller *who, const uint8_t authenticator[static 32])
{
    bool own = who->client_spki_sha256 && same(who->client_spki_sha256, authenticator);
    for (size_t i = 0; i < who->requests; i++)
        own |= same(who->request[i].authenticator, authenticator);
    return own || (who->token && same(who->token->authenticator, authenticator));
}

/* A member's key and passkeys are one person, who counts once and cannot approve their own request.
 */
static void merge_member(struct pl_approval_fact *a, const struct pl_policy *p,
                         const struct pl_caller *who, const struct pl_signer *s)
{
    const struct pl_roster_member *member = pl_roster_by_signer(who->roster, s);
    if (!member)
        return;
    a->who |= pl_member_principals(p, who->roster, member);
    a->own |=
        who->client_spki_sha256 && pl_roster_by_key(who->roster, who->client_spki_sha256) == member;
    for (size_t i = 0; i < who->requests; i++)
        a->own |= pl_roster_by_signer(who->roster, &who->request[i]) == member;
    a->authenticator = 0;
    while (pl_roster_by_signer(who->roster, &who->approval[a->authenticator]) != member)
        a->authenticator++;
}

static void add_approvals(struct pl_facts *out, const struct pl_policy *p,
                          const struct pl_caller *who)
{
    for (unsigned i = 0; i < who->approvals && i < PL_POLICY_APPROVALS; i++) {
        const struct pl_signer *s = &who->approval[i];
        struct pl_approval_fact *a = &out->approval[out->approvals++];
        *a = (struct pl_approval_fact){.who = signer_principals(p, s),
                                       .own = is_own(who, s->authenticator),
                                       .sign_count = s->sign_count,
                                       .iat_s = s->iat_s};
        while (!same(who->approval[a->authenticator].authenticator, s->authenticator))
            a->authenticator++;
        while (!same(who->approval[a->issuer].issuer, s->issuer))
            a->issuer++;
        if (p->names_team)
            merge_member(a, p, who, s);
    }
}

/* A login by one of the ways that a step_up condition names. */
static uint32_t ways(const struct pl_policy *p, const struct pl_signer *s)
{
    uint32_t fits = 0;
    for (unsigned i = 0; i < p->nodes; i++) {
        const struct node *n = pl_node(p, i);
        for (unsigned w = 0; n->kind == PL_COND_STEP_UP && w < n->words.n; w++)
            fits |= (uint32_t)has_span(s->amr, s->amrs, pl_word(p, n->words.at + w)) << n->arg;
    }
    return fits;
}

/* Anybody can make a passkey: only that of a principal is a step. */
static void add_steps(struct pl_facts *out, const struct pl_policy *p, const struct pl_caller *who)
{
    for (unsigned i = 0; i < who->requests && i < PL_POLICY_APPROVALS; i++) {
        const struct pl_signer *s = &who->request[i];
        bool tap = s->form == PL_PROOF_PASSKEY; /* else it fits where a login has its way */
        uint64_t who_signed = signer_principals(p, s);
        if (p->names_team)
            who_signed |= pl_member_principals(p, who->roster, pl_roster_by_signer(who->roster, s));
        if (who_signed != 0)
            out->step[out->steps++] =
                (struct pl_step_fact){who_signed, tap ? UINT32_MAX : ways(p, s), s->sign_count,
                                      tap ? s->iat_s : s->auth_time_s};
    }
}

/* ---- Counters of passkeys ------------------------------------------------------------------- */

struct doubt {
    struct pl_facts *f;
    const struct pl_policy *p;
    pl_counted_fn *counted;
    void *arg;
    uint64_t back;
};

/* Who somebody still is by what he signed. One passkey is one principal. */
static uint64_t stands(struct doubt *d, uint64_t who, uint32_t sign_count)
{
    const struct pl_principal *pr =
        who ? pl_policy_principal(d->p, (size_t)__builtin_ctzll(who)) : NULL;
    if (!pr || pr->kind != PL_KIND_PASSKEY || d->counted(d->arg, pr, sign_count))
        return who;
    d->back |= who;
    d->f->copied |= pr->strict_counter ? who : 0;
    return pr->strict_counter ? 0 : who;
}

/* Nothing but its signature under a request makes a passkey's holder a principal. */
uint64_t pl_facts_doubt(struct pl_facts *f, const struct pl_policy *p, pl_counted_fn *counted,
                        void *arg)
{
    struct doubt d = {f, p, counted, arg, 0};
    uint64_t signers = 0;
    for (unsigned i = 0; i < f->approvals; i++)
        f->approval[i].who = stands(&d, f->approval[i].who, f->approval[i].sign_count);
    for (unsigned i = 0; i < f->steps; i++) {
        f->step[i].who = stands(&d, f->step[i].who, f->step[i].sign_count);
        signers |= f->step[i].who;
    }
    f->is &= ~f->copied | signers;
    return d.back;
}

/* ---- Roles and the vault -------------------------------------------------------------------- */

static bool has_role(const struct pl_policy *p, const struct node *n, const struct pl_signer *s)
{
    bool role = false;
    for (unsigned i = 1; i < n->words.n; i++)
        role |= has_span(s->role, s->roles, pl_word(p, n->words.at + i));
    return role && s->form == PL_PROOF_OIDC && !s->bare &&
           pl_span_eq(pl_word(p, n->words.at), s->iss);
}

/* A vault at a cloud provider has two vendors: that provider, and "tpm". */
static bool has_vendor(const struct pl_vault_facts *v, struct pl_span vendor)
{
    return pl_span_eq(vendor, v->vendor) ||
           (pl_provider_parse(v->vendor) && pl_span_is(vendor, pl_tee_vendor(PL_TEE_TPM)));
}

static enum pl_tri is_vault(const struct pl_policy *p, const struct node *n,
                            const struct pl_vault_facts *v)
{
    struct pl_span vendor = pl_word(p, n->words.at), label = pl_word(p, n->words.at + 1u);
    enum pl_tri by = has_vendor(v, vendor) ? PL_TRUE : PL_FALSE;
    enum pl_tri at = has_span(v->label, v->labels, label) ? PL_TRUE : PL_FALSE;
    return pl_both(vendor.n == 0      ? PL_TRUE
                   : v->vendor.n == 0 ? PL_UNKNOWN
                                      : by,
                   label.n == 0       ? PL_TRUE
                   : !v->labels_known ? PL_UNKNOWN
                                      : at);
}

static void match_conditions(struct pl_facts *out, const struct pl_policy *p,
                             const struct pl_caller *who)
{
    static const struct pl_vault_facts nothing;
    for (unsigned i = 0; i < p->nodes; i++) {
        const struct node *n = pl_node(p, i);
        if (n->kind == PL_COND_VAULT) {
            enum pl_tri value = is_vault(p, n, who->vault ? who->vault : &nothing);
            out->vault_is |= (uint32_t)(value == PL_TRUE) << n->arg;
            out->vault_maybe |= (uint32_t)(value == PL_UNKNOWN) << n->arg;
        }
        if (n->kind != PL_COND_ROLE)
            continue;
        bool role = who->token && has_role(p, n, who->token);
        for (size_t r = 0; r < who->requests; r++)
            role |= has_role(p, n, &who->request[r]);
        out->role_is |= (uint32_t)role << n->arg;
    }
}

void pl_policy_facts(struct pl_facts *out, const struct pl_policy *p, const struct pl_caller *who)
{
    *out = (struct pl_facts){.now = who->now};
    match_profiles(out, p, who);
    match_principals(out, p, who);
    if (p->names_team && who->roster)
        pl_match_team(out, p, who);
    add_approvals(out, p, who);
    add_steps(out, p, who);
    match_conditions(out, p, who);
    memset(out->room_maybe, 0xff, sizeof(out->room_maybe));
}
