/* Loading a roster, and looking things up in it. */
#include "policy/team/roster.h"
#include "policy/team/annex.h"
#include "policy/team/builds.h"
#include "policy/internal.h"
#include "policy/statement.h"
#include "policy/webauthn.h"

#include <stdlib.h>
#include <string.h>

enum { CREDENTIAL_BYTES = 1023, ORIGIN_BYTES = 255 };

struct pl_roster_credential {
    uint8_t spki_sha256[32], rp_id_sha256[32];
    const struct pl_roster_member *member;
    const struct pl_api_team_passkey *passkey; /* NULL: a key */
};

/* What a roster asks of a signer. It borrows. */
struct proven {
    enum pl_proof_form form;
    const uint8_t *spki_sha256, *rp_id_sha256;
    struct pl_span credential_id, origin;
};

struct pl_roster_proof {
    struct proven by;
    uint8_t spki_sha256[32], rp_id_sha256[32];
    uint8_t credential_id[CREDENTIAL_BYTES], origin[ORIGIN_BYTES];
};

static bool same(const uint8_t *a, const uint8_t *b) { return memcmp(a, b, 32) == 0; }

/* ---- Lookups --------------------------------------------------------------------------------- */

static bool lists(struct pl_spans list, struct pl_span one)
{
    for (size_t i = 0; i < list.n; i++)
        if (pl_span_eq(list.v[i], one))
            return true;
    return false;
}

const struct pl_roster_member *pl_roster_named(const struct pl_roster *r, struct pl_span name)
{
    for (size_t i = 0; r && i < r->m.members.n; i++)
        if (pl_span_is(name, r->m.members.v[i].name))
            return &r->member[i];
    return NULL;
}

static const struct pl_roster_credential *find_credential(const struct pl_roster *r,
                                                          const uint8_t *spki_sha256)
{
    for (size_t i = 0; r && i < r->credentials; i++)
        if (same(r->credential[i].spki_sha256, spki_sha256))
            return &r->credential[i];
    return NULL;
}

const struct pl_roster_member *pl_roster_by_key(const struct pl_roster *r,
                                                const uint8_t spki_sha256[static 32])
{
    const struct pl_roster_credential *c = find_credential(r, spki_sha256);
    return c && !c->passkey ? c->member : NULL;
}

static const struct pl_roster_member *find_proven(const struct pl_roster *r, const struct proven *s)
{
    if (s->form != PL_PROOF_PASSKEY)
        return s->form == PL_PROOF_JWS ? pl_roster_by_key(r, s->spki_sha256) : NULL;
    const struct pl_roster_credential *c = find_credential(r, s->spki_sha256);
    const bool fits = c && c->passkey && same(c->rp_id_sha256, s->rp_id_sha256) &&
                      pl_span_eq(c->passkey->credential_id, s->credential_id) &&
                      lists(c->passkey->origins, s->origin);
    return fits ? c->member : NULL;
}

const struct pl_roster_member *pl_roster_by_signer(const struct pl_roster *r,
                                                   const struct pl_signer *s)
{
    return find_proven(r, &(struct proven){s->form, s->authenticator, s->rp_id_sha256,
                                           s->credential_id, s->origin});
}

const struct pl_roster_member *pl_roster_by_credential(const struct pl_roster *r,
                                                       const uint8_t spki_sha256[static 32])
{
    const struct pl_roster_credential *c = find_credential(r, spki_sha256);
    return c ? c->member : NULL;
}

size_t pl_roster_credentials(struct pl_span *out, size_t max, const struct pl_roster *r,
                             const struct pl_roster_member *who)
{
    size_t n = 0;
    for (size_t i = 0; r && i < r->credentials && n < max; i++)
        if (r->credential[i].member == who)
            out[n++] = PL_ARR(r->credential[i].spki_sha256);
    return n;
}

enum pl_proof_form pl_roster_proof(uint8_t out_spki_sha256[static 32], const struct pl_roster *r,
                                   size_t i)
{
    memcpy(out_spki_sha256, r->proof[i].spki_sha256, sizeof(r->proof[i].spki_sha256));
    return r->proof[i].by.form;
}

const struct pl_roster_member *pl_roster_signer(const struct pl_roster *r, size_t i,
                                                const struct pl_roster *of)
{
    return find_proven(of, &r->proof[i].by);
}

uint32_t pl_roster_signers(const struct pl_roster *r, const struct pl_roster *of)
{
    uint32_t admins = 0;
    for (size_t i = 0; i < r->proofs; i++) {
        const struct pl_roster_member *who = pl_roster_signer(r, i, of);
        admins |= who ? who->admin_bit : 0;
    }
    return admins;
}

bool pl_roster_is_built_in(struct pl_span group)
{
    return pl_span_is(group, PL_GROUP_ADMINS) || pl_span_is(group, PL_GROUP_CREATORS);
}

static const struct pl_api_team_group *find_group(const struct pl_roster *r, struct pl_span name)
{
    for (size_t i = 0; r && i < r->m.groups.n; i++)
        if (pl_span_is(name, r->m.groups.v[i].name))
            return &r->m.groups.v[i];
    return NULL;
}

bool pl_roster_has_group(const struct pl_roster *r, struct pl_span group)
{
    return r && (pl_roster_is_built_in(group) || find_group(r, group));
}

bool pl_roster_in_group(const struct pl_roster *r, const struct pl_roster_member *who,
                        struct pl_span group)
{
    if (who && pl_roster_is_built_in(group))
        return pl_span_is(group, PL_GROUP_ADMINS) ? who->admin_bit != 0 : pl_member_creates(who);
    const struct pl_api_team_group *g = find_group(r, group);
    return who && g && lists(g->members, pl_span_str(who->name));
}

const struct pl_api_team_vault *pl_roster_vault(const struct pl_roster *r,
                                                const uint8_t vault_id[static 32])
{
    for (size_t i = 0; r && i < r->m.vaults.n; i++)
        if (same(r->m.vaults.v[i].vault_id, vault_id))
            return &r->m.vaults.v[i];
    return NULL;
}

bool pl_roster_has_lost(const struct pl_roster *r, const uint8_t vault_id[static 32])
{
    for (size_t i = 0; r && i < r->m.lost.n; i++)
        if (pl_span_eq(r->m.lost.v[i], pl_span(vault_id, 32)))
            return true;
    return false;
}

bool pl_roster_succeeds(const struct pl_roster *r, const uint8_t from[static 32],
                        const uint8_t to[static 32])
{
    for (size_t i = 0; r && i < r->m.successors.n; i++)
        if (same(r->m.successors.v[i].from, from))
            return same(r->m.successors.v[i].to, to);
    return false;
}

pl_err pl_roster_accepts_vault(const struct pl_roster *r, const struct pl_claims *claims,
                               struct pl_interval now)
{
    pl_err result = PL_FAIL(TRANSFER_PROFILE);
    if (!claims->has_pleiad || !pl_roster_vault(r, claims->pleiad.vault_id))
        return result;
    for (size_t i = 0; i < r->m.vault_profiles.n; i++) {
        const pl_err e = pl_profile_match(claims, &r->build[i], now);
        if (e == PL_OK)
            return PL_OK;
        result = pl_err_class(e) == PL_C_AGAIN ? e : result;
    }
    return result;
}

pl_err pl_team_operator(struct pl_crypto *c, uint8_t out[static 32], const uint8_t team[static 32])
{
    char hex[65];
    pl_hex(hex, pl_span(team, 32));
    const struct pl_span parts[] = {PL_LIT("{\"team\":\""), pl_span_str(hex), PL_LIT("\"}")};
    return pl_sha256(c, out, parts, 3);
}

/* ---- Loading --------------------------------------------------------------------------------- */

struct loader {
    struct pl_roster *r;
    struct pl_crypto *c;
    struct pl_refusal *why;
};

static pl_err refuse(const struct loader *l, const char *pointer, const char *what,
                     const char *name)
{
    return pl_load_refuse_at(l->why, PL_FAIL(ROSTER_FORM), pointer, "%s%s%s%s", *name ? "`" : "",
                             *name ? pl_shown(pl_span_str(name)).text : "", *name ? "` " : "",
                             what);
}

static pl_err check_name(const struct loader *l, const char *pointer, const char *name, bool first)
{
    if (!pl_is_policy_name(pl_span_str(name)))
        return refuse(l, pointer, "is not a valid name: use 1 to 31 of a-z A-Z 0-9 - _ .", name);
    if (pl_roster_is_built_in(pl_span_str(name)))
        return refuse(l, pointer, "is a group that follows from the members' roles", name);
    return first ? PL_OK : refuse(l, pointer, "is the name of another member or group", name);
}

static pl_err add_credential(const struct loader *l, const struct pl_roster_credential *c)
{
    const struct pl_roster_credential *other = find_credential(l->r, c->spki_sha256);
    if (other)
        return refuse(l, "/members", "has this key already", other->member->name);
    l->r->credential[l->r->credentials++] = *c;
    return PL_OK;
}

static pl_err load_key(const struct loader *l, const struct pl_roster_member *who,
                       struct pl_span spki)
{
    struct pl_roster_credential c = {.member = who};
    uint8_t canonical[PL_SPKI_MAX];
    struct pl_pub key;
    if (pl_pub_from_spki(&key, spki) != PL_OK ||
        !pl_span_eq(spki, pl_span(canonical, pl_pub_to_spki(canonical, &key))))
        return refuse(l, "/members", "needs an Ed25519 or P-256 key", who->name);
    PL_TRY(pl_sha256_one(l->c, c.spki_sha256, spki));
    return add_credential(l, &c);
}

static pl_err load_passkey(const struct loader *l, const struct pl_api_team_passkey *m)
{
    struct pl_roster_credential c = {.member = pl_roster_named(l->r, pl_span_str(m->member)),
                                     .passkey = m};
    if (!c.member)
        return refuse(l, "/passkeys", "is not a member", m->member);
    if (pl_cose_spki(l->c, c.spki_sha256, m->public_key) != PL_OK || m->origins.n == 0)
        return refuse(l, "/passkeys", "has a passkey without a valid key or origin", m->member);
    PL_TRY(pl_sha256_one(l->c, c.rp_id_sha256, pl_span_str(m->rp_id)));
    return add_credential(l, &c);
}

static bool has_credential(const struct pl_roster *r, const struct pl_roster_member *who)
{
    for (size_t i = 0; i < r->credentials; i++)
        if (r->credential[i].member == who)
            return true;
    return false;
}

static pl_err load_members(const struct loader *l)
{
    struct pl_roster *r = l->r;
    unsigned admins = 0, connecting = 0;
    for (size_t i = 0; i < r->m.members.n; i++) {
        const struct pl_api_team_member *m = &r->m.members.v[i];
        const bool admin = m->role == PL_API_ROLE_ADMIN;
        if (admin && admins == PL_ROSTER_ADMINS)
            return refuse(l, "/members", "a team has at most 16 administrators", "");
        r->member[i] = (struct pl_roster_member){
            .name = m->name, .role = m->role, .admin_bit = admin ? 1U << admins++ : 0};
        connecting += admin && m->has_key;
        PL_TRY(check_name(l, "/members", m->name,
                          pl_roster_named(r, pl_span_str(m->name)) == &r->member[i]));
        PL_TRY(m->has_key ? load_key(l, &r->member[i], m->key) : PL_OK);
    }
    if (connecting == 0)
        return refuse(l, "/members", "a team needs an administrator who has a key", "");
    if (r->m.quorum > admins)
        return refuse(l, "/quorum", "the quorum exceeds the number of administrators", "");
    return PL_OK;
}

static pl_err load_people(const struct loader *l)
{
    const struct pl_roster *r = l->r;
    PL_TRY(load_members(l));
    for (size_t i = 0; i < r->m.passkeys.n; i++)
        PL_TRY(load_passkey(l, &r->m.passkeys.v[i]));
    for (size_t i = 0; i < r->m.members.n; i++)
        if (!has_credential(r, &r->member[i]))
            return refuse(l, "/members", "has neither a key nor a passkey", r->member[i].name);
    for (size_t i = 0; i < r->m.groups.n; i++) {
        const struct pl_api_team_group *g = &r->m.groups.v[i];
        const struct pl_span name = pl_span_str(g->name);
        PL_TRY(check_name(l, "/groups", g->name,
                          find_group(r, name) == g && !pl_roster_named(r, name)));
        for (size_t k = 0; k < g->members.n; k++)
            if (!pl_roster_named(r, g->members.v[k]))
                return refuse(l, "/groups", "lists somebody who is not a member", g->name);
    }
    return PL_OK;
}

static pl_err load_custodians(const struct loader *l)
{
    const struct pl_api_roster *m = &l->r->m;
    if (m->has_custodian_quorum != (m->custodians.n > 0) || m->custodian_quorum > m->custodians.n)
        return refuse(l, "/custodian_quorum", "it must be from 2 to the number of custodians", "");
    for (size_t i = 0; i < m->custodians.n; i++) {
        const struct pl_api_team_custodian *one = &m->custodians.v[i];
        bool repeated = pl_roster_vault(l->r, one->key) != NULL;
        for (const struct pl_api_team_custodian *other = m->custodians.v; other < one; other++)
            repeated |=
                same(other->key, one->key) || strcmp(other->fingerprint, one->fingerprint) == 0;
        if (repeated)
            return refuse(l, "/custodians", "is listed twice", one->name);
    }
    return PL_OK;
}

static pl_err load_vaults(const struct loader *l)
{
    const struct pl_api_roster *m = &l->r->m;
    for (size_t i = 0; i < m->vaults.n; i++)
        if (pl_roster_vault(l->r, m->vaults.v[i].vault_id) != &m->vaults.v[i])
            return refuse(l, "/vaults", "a vault is listed twice", "");
    for (size_t i = 0; i < m->successors.n; i++) {
        const struct pl_api_succession *s = &m->successors.v[i];
        if (!pl_roster_vault(l->r, s->to) || same(s->from, s->to) ||
            !pl_roster_succeeds(l->r, s->from, s->to))
            return refuse(l, "/successors", "a vault has one successor, which is listed", "");
    }
    if (m->vaults.n > 0 && m->vault_profiles.n == 0)
        return refuse(l, "/vault_profiles", "the vaults need an accepted build", "");
    for (size_t i = 0; i < m->vault_profiles.n; i++) {
        PL_TRY(pl_profile_load(&l->r->build[i], NULL, l->c, m->vault_profiles.v[i], l->why));
        if (l->r->build[i].config_roots == 0)
            return refuse(l, "/vault_profiles", "a build has no config_root", "");
    }
    return PL_OK;
}

static pl_err load_identity(const struct loader *l)
{
    struct pl_roster *r = l->r;
    const struct pl_api_roster *m = &r->m;
    const bool first = m->serial == 1;
    struct pl_pub adopted;
    if (m->has_team == first || m->has_basis == first || (m->previous.n == 0) != first ||
        (!m->new_basis && (first || m->previous.n > 1)))
        return refuse(l, "/serial", "team, basis and previous do not fit the serial", "");
    if (m->has_adopted && pl_pub_from_spki(&adopted, m->adopted) != PL_OK)
        return refuse(l, "/adopted", "this is not a public key", "");
    for (size_t i = 0; i < m->policies.n; i++)
        PL_TRY(check_name(l, "/policies", m->policies.v[i].name, true));
    PL_TRY(pl_sha256_one(l->c, r->sha256, r->statement));
    memcpy(r->team, first ? r->sha256 : m->team, sizeof(r->team));
    memcpy(r->basis, m->new_basis ? r->sha256 : m->basis, sizeof(r->basis));
    return PL_OK;
}

static pl_err load_proof(const struct loader *l, struct pl_span proof)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_roster_proof *out = &l->r->proof[l->r->proofs];
    struct pl_signer s = {.form = PL_PROOF_NONE};
    uint8_t decoded[PL_PROOF_BYTES];
    struct pl_carrier carrier;
    pl_wr_str(&text, "{\"proof\":");
    pl_wr_bytes(&text, proof);
    pl_wr_str(&text, ",\"statement\":");
    pl_wr_bytes(&text, l->r->statement);
    pl_wr_u8(&text, '}');
    PL_TRY(pl_wr_end(&text));
    PL_REQUIRE(pl_carrier_read(l->c, &carrier, pl_wr_span(&text)) == PL_OK &&
                   pl_proof_verify(l->c, &s, &carrier, PL_ROSTER_TYP, l->r->sha256, decoded) ==
                       PL_OK,
               ROSTER_FORGED);
    struct pl_wr id = pl_wr_fixed(out->credential_id, sizeof(out->credential_id));
    struct pl_wr origin = pl_wr_fixed(out->origin, sizeof(out->origin));
    pl_wr_bytes(&id, s.credential_id);
    pl_wr_bytes(&origin, s.origin);
    PL_REQUIRE(!id.bad && !origin.bad, ROSTER_FORGED);
    memcpy(out->spki_sha256, s.authenticator, sizeof(out->spki_sha256));
    memcpy(out->rp_id_sha256, s.rp_id_sha256, sizeof(out->rp_id_sha256));
    out->by = (struct proven){s.form, out->spki_sha256, out->rp_id_sha256, pl_wr_span(&id),
                              pl_wr_span(&origin)};
    l->r->proofs++;
    return PL_OK;
}

/* r->text starts with the member `annex`, unless `given` is empty. It is cut off here. */
static pl_err load_annex(const struct loader *l, struct pl_span given)
{
    struct pl_roster *r = l->r;
    r->approved = (struct pl_approved_policies){r->m.policies.v, r->m.policies.n};
    for (size_t i = 0; i < r->m.policies.n; i++)
        if (strcmp(r->m.policies.v[i].name, PL_ANNEX_POLICY) == 0)
            r->annex_sha256 = r->m.policies.v[i].sha256;
    if (given.n) {
        const size_t comma = (size_t)(given.p - r->text.p) + given.n;
        ((uint8_t *)r->copy)[comma] = '{';
        r->text = pl_span_sub(r->text, comma, r->text.n - comma);
    }
    r->whole = r->text;
    struct pl_span known = given;
    if (!given.n && r->annex_sha256)
        PL_TRY(pl_annex_known(&known, l->c, r->annex_sha256));
    PL_TRY(pl_annex_offer(r, l->c, known));
    PL_REQUIRE(r->annex.n || !given.n, ROSTER_ANNEX);
    return PL_OK;
}

static pl_err parse(const struct loader *l, struct pl_span text)
{
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    struct pl_roster *r = l->r;
    const size_t size = pl_api_scratch(PL_API_roster) + pl_api_scratch(PL_API_signed_roster) + 64;
    struct pl_api_signed_roster whole;
    PL_TRY(pl_jcs(&canonical, text));
    r->scratch = malloc(size);
    r->copy = malloc(canonical.n);
    PL_REQUIRE(r->scratch && r->copy, NO_MEMORY);
    r->text = pl_span(memcpy(r->copy, canonical.p, canonical.n), canonical.n);
    struct pl_arena scratch = pl_arena(r->scratch, size);
    struct pl_api_in in = {.body = r->text, .scratch = &scratch};
    pl_err e = pl_api_read_signed_roster(&whole, &in);
    r->statement = in.body = whole.roster;
    r->envelopes = whole.proofs;
    if (e == PL_OK)
        e = pl_api_read_roster(&r->m, &in);
    return e == PL_OK ? load_annex(l, whole.annex) : pl_load_fail_at(l->why, e, in.pointer);
}

static pl_err load(const struct loader *l, struct pl_span text)
{
    struct pl_roster *r = l->r;
    PL_TRY(parse(l, text));
    r->member = calloc(r->m.members.n + 1, sizeof(*r->member));
    r->credential = calloc(r->m.members.n + r->m.passkeys.n + 1, sizeof(*r->credential));
    r->build = calloc(r->m.vault_profiles.n + 1, sizeof(*r->build));
    r->proof = calloc(r->envelopes.n + 1, sizeof(*r->proof));
    PL_REQUIRE(r->member && r->credential && r->build && r->proof, NO_MEMORY);
    PL_TRY(load_identity(l));
    PL_TRY(load_people(l));
    PL_TRY(load_custodians(l));
    PL_TRY(load_vaults(l));
    for (size_t i = 0; i < r->envelopes.n; i++)
        PL_TRY(load_proof(l, r->envelopes.v[i]));
    return PL_OK;
}

static void mark_maintainers(struct pl_roster *r)
{
    for (struct pl_roster_member *who = r->member; who < r->member + r->m.members.n; who++)
        who->maintains = pl_roster_has_annex(r) && who->role == PL_API_ROLE_USER &&
                         pl_roster_in_group(r, who, PL_LIT(PL_GROUP_MAINTAINERS));
}

pl_err pl_roster_load(struct pl_roster **out, struct pl_crypto *c, struct pl_span text,
                      struct pl_refusal *why)
{
    struct pl_refusal unused;
    const struct loader l = {calloc(1, sizeof(*l.r)), c, why ? why : &unused};
    *out = NULL;
    *l.why = (struct pl_refusal){.pointer = ""};
    PL_REQUIRE(l.r, NO_MEMORY);
    l.r->refs = 1;
    const pl_err e = load(&l, text);
    if (e != PL_OK) {
        pl_roster_put(l.r);
        return e;
    }
    mark_maintainers(l.r);
    *out = l.r;
    return PL_OK;
}

void pl_roster_put(struct pl_roster *r)
{
    if (!r || --r->refs)
        return;
    free(r->member);
    free(r->credential);
    free(r->proof);
    free(r->build);
    free(r->scratch);
    free(r->copy);
    free(r->annexed);
    free(r->manifest_ids);
    free(r->further);
    for (size_t i = 0; i < PL_ANNEX_PARTS; i++)
        free(r->supplement[i].memory);
    pl_build_lists_free(&r->listed);
    free(r);
}

void pl_roster_cleanup(struct pl_roster **r) { pl_roster_put(*r); }
