#include "threshold/terms.h"
#include "crypto/hpke.h"
#include "threshold/internal.h"
#include "threshold/membership.h"

#include <string.h>

pl_err pl_threshold_check(enum pl_key_type type, uint64_t k, uint64_t n)
{
    struct pl_subkey_layout layout;
    PL_REQUIRE(pl_type_has_threshold(type), THRESHOLD_TYPE);
    PL_REQUIRE(k <= PL_MEMBERS_MAX && n <= PL_MEMBERS_MAX, THRESHOLD_PARAMS);
    if (type == PL_KEY_P256)
        PL_REQUIRE(k == PL_ECDSA_THRESHOLD && n >= PL_ECDSA_SIGNERS && n <= PL_ECDSA_MEMBERS_MAX,
                   THRESHOLD_PARAMS);
    return pl_type_has_shares(type) ? pl_threshold_check_size((unsigned)k, (unsigned)n)
                                    : pl_subkey_layout(&layout, (unsigned)k, (unsigned)n);
}

uint32_t pl_threshold_versions_max(enum pl_key_type type, unsigned k, unsigned n)
{
    if (pl_type_is_rsa(type))
        return PL_LIMIT_THRESHOLD_RSA_VERSIONS;
    const bool signs = pl_type_has_shares(type);
    const unsigned most =
        signs ? PL_LIMIT_THRESHOLD_SIGNING_VERSIONS : PL_LIMIT_THRESHOLD_ENCRYPTION_VERSIONS;
    /* A reshare's messages grow with this number, which is 16 for a key that is 2 of 4. */
    const unsigned weight = n * (signs ? n : pl_subkey_count(k, n));
    return weight > 16 ? most * 16 / weight : most;
}

uint32_t pl_threshold_oldest_with_room(const struct pl_membership *old, unsigned k, unsigned n,
                                       uint32_t added)
{
    const uint32_t most = pl_threshold_versions_max(old->type, k, n);
    if (old->epochs + added <= most)
        return 0;
    return most > added ? pl_membership_range(old, old->epochs + added - most + 1).first
                        : UINT32_MAX;
}

unsigned pl_threshold_vacancies_max(unsigned k, unsigned n)
{
    const unsigned needed = (k > n - k ? k : n - k) + 1;
    return n > needed ? n - needed : 0;
}

static pl_err check_distinct(const struct pl_api_terms *m, size_t i)
{
    const struct pl_api_participant *p = &m->participants.v[i];
    for (const struct pl_api_participant *other = m->participants.v; other < p; other++) {
        PL_REQUIRE(memcmp(other->vault_id, p->vault_id, sizeof(p->vault_id)) != 0, CEREMONY_TERMS);
        /* A new member may be on the machine of one that leaves, whose share is then obsolete. */
        const bool same_role = (other->dealer && p->dealer) || (other->member && p->member);
        PL_REQUIRE(!same_role || memcmp(other->machine, p->machine, sizeof(p->machine)) != 0,
                   PLATFORM_TWICE);
    }
    return PL_OK;
}

static pl_err place(uint8_t at[static PL_MEMBERS_MAX], pl_member_set *set, uint64_t number,
                    size_t i)
{
    if (number == 0)
        return PL_OK;
    PL_REQUIRE(!(*set & pl_member((unsigned)number)), CEREMONY_TERMS);
    *set |= pl_member((unsigned)number);
    at[number - 1] = (uint8_t)i;
    return PL_OK;
}

static bool has_role(const struct pl_api_terms *m, const struct pl_api_participant *p)
{
    if (m->kind == PL_API_CEREMONY_RESHARE)
        return p->member || p->dealer;
    return p->member && p->dealer == (m->kind == PL_API_CEREMONY_IMPORT ? 0 : p->member);
}

static pl_err read_participants(struct pl_terms *terms)
{
    const struct pl_api_terms *m = &terms->m;
    pl_member_set members = 0;
    for (size_t i = 0; i < m->participants.n; i++) {
        const struct pl_api_participant *p = &m->participants.v[i];
        PL_TRY(check_distinct(m, i));
        PL_REQUIRE(has_role(m, p) && p->has_owner == (m->has_owner_name && p->member),
                   CEREMONY_TERMS);
        PL_REQUIRE(!p->has_policy ||
                       (p->dealer && m->kind == PL_API_CEREMONY_RESHARE && !m->has_owner_name),
                   CEREMONY_TERMS);
        PL_TRY(place(terms->member_at, &members, p->member, i));
        PL_TRY(place(terms->dealer_at, &terms->dealers, p->dealer, i));
    }
    terms->present = pl_members_count(members);
    terms->n = terms->present + (unsigned)m->vacancies.n;
    PL_REQUIRE(members == pl_members_all(terms->present), CEREMONY_TERMS);
    return PL_OK;
}

static pl_err check_vacancies(const struct pl_terms *terms)
{
    const struct pl_api_terms *m = &terms->m;
    PL_REQUIRE(!m->has_vacancies || pl_terms_are_new(terms), CEREMONY_TERMS);
    PL_REQUIRE(m->vacancies.n <= pl_threshold_vacancies_max(terms->k, terms->n), THRESHOLD_FEW);
    for (size_t i = 0; i < m->vacancies.n; i++) {
        for (size_t other = 0; other < i; other++)
            PL_REQUIRE(!pl_span_eq(m->vacancies.v[i], m->vacancies.v[other]), CEREMONY_TERMS);
        for (size_t p = 0; p < m->participants.n; p++)
            PL_REQUIRE(!pl_span_eq(m->vacancies.v[i], PL_ARR(m->participants.v[p].vault_id)),
                       CEREMONY_TERMS);
    }
    return PL_OK;
}

/* Only a dealer that stays a member certifies, and so checks late enough that no version which the
 * ceremony drops has come back. */
static bool keeps_a_dealer(const struct pl_api_terms *m)
{
    for (size_t i = 0; i < m->participants.n; i++)
        if (m->participants.v[i].dealer && m->participants.v[i].member)
            return true;
    return false;
}

static pl_err check_versions(const struct pl_terms *terms)
{
    const struct pl_api_terms *m = &terms->m;
    const bool rotates = m->kind == PL_API_CEREMONY_ROTATE;
    PL_REQUIRE(m->has_latest == (!pl_terms_are_new(terms) && pl_terms_format(terms) == 2),
               CEREMONY_TERMS);
    PL_REQUIRE(!m->has_first || (rotates && m->has_latest && m->first > m->latest), CEREMONY_TERMS);
    PL_REQUIRE(!m->has_dates || (!rotates && m->dates.n == m->latest * sizeof(uint32_t)),
               CEREMONY_TERMS);
    PL_REQUIRE(!m->has_oldest || (m->has_latest && keeps_a_dealer(m)), CEREMONY_TERMS);
    PL_REQUIRE(!m->has_vendors || (!rotates && m->vendors <= terms->present), CEREMONY_TERMS);
    return PL_OK;
}

static pl_err check_kind(const struct pl_terms *terms)
{
    const struct pl_api_terms *m = &terms->m;
    const bool is_new = pl_terms_are_new(terms);
    PL_REQUIRE(m->has_handle != is_new && m->has_previous != is_new, CEREMONY_TERMS);
    PL_REQUIRE(m->has_policy == (m->kind != PL_API_CEREMONY_ROTATE), CEREMONY_TERMS);
    PL_REQUIRE(!(m->has_absent || m->has_frozen) || m->kind == PL_API_CEREMONY_RESHARE,
               CEREMONY_TERMS);
    PL_REQUIRE(m->has_sharing == (m->kind == PL_API_CEREMONY_IMPORT), CEREMONY_TERMS);
    PL_REQUIRE(!m->has_sharing || terms->type != PL_KEY_AES256_GCM, THRESHOLD_TYPE);
    PL_REQUIRE(is_new ? m->votes == 0 && m->min_version == 1 : m->votes >= 2, CEREMONY_TERMS);
    PL_REQUIRE(m->votes <= pl_members_count(terms->dealers), RESHARE_QUORUM);
    return PL_OK;
}

pl_err pl_terms_read(struct pl_terms *out, struct pl_crypto *c, struct pl_api_in *in)
{
    *out = (struct pl_terms){.text = in->body};
    PL_TRY(pl_api_read_terms(&out->m, in));
    PL_TRY(pl_key_type_parse(&out->type, pl_span_str(out->m.type)));
    PL_TRY(read_participants(out));
    PL_TRY(pl_threshold_check(out->type, out->m.threshold, out->n));
    out->k = (unsigned)out->m.threshold;
    PL_TRY(check_kind(out));
    PL_TRY(check_vacancies(out));
    PL_TRY(check_versions(out));
    return pl_sha256_one(c, out->sha256, out->text);
}

pl_err pl_offer_read(struct pl_offer_parts *out, const struct pl_terms *terms, struct pl_span offer)
{
    struct pl_rd r = pl_rd(offer);
    out->keys = pl_rd_vec(&r, offer.n);
    struct pl_rd keys = pl_rd(out->keys);
    out->pair_public = out->promise = (struct pl_span){0};
    if (terms->type == PL_KEY_P256) {
        out->pair_public = pl_rd_bytes(&keys, PL_X25519_BYTES);
        out->promise = pl_rd_bytes(&keys, PL_ECDSA_PROMISE_BYTES);
    }
    out->key = pl_rd_bytes(&keys, pl_rd_left(&keys));
    out->lines = pl_rd_vec(&r, (size_t)PL_PROMISED_LINES_MAX * PL_LINE_BYTES);
    pl_rd_bytes(&r, PL_CONTRIBUTION_SIGNATURE_BYTES);
    const bool hybrid =
        !pl_terms_use_dkg(terms) && out->key.n == PL_X25519_BYTES + PL_HPKE_HYBRID_PUB_BYTES;
    PL_REQUIRE(pl_rd_end(&r) == PL_OK && !keys.bad && (hybrid || out->key.n == PL_POINT_BYTES) &&
                   out->lines.n % PL_LINE_BYTES == 0,
               CEREMONY_SIGNATURE);
    return PL_OK;
}

pl_err pl_ceremony_session(struct pl_crypto *c, uint8_t out[static 32], struct pl_spans offers)
{
    PL_TRY(pl_sha256_one(c, out, PL_LIT("pleiad ceremony session 1")));
    for (size_t i = 0; i < offers.n; i++) {
        uint8_t before[32];
        memcpy(before, out, sizeof(before));
        PL_TRY(pl_sha256(c, out, PL_PARTS(PL_ARR(before), offers.v[i])));
    }
    return PL_OK;
}

struct pl_span pl_dealing_info(uint8_t out[static PL_DEALING_INFO_BYTES],
                               const struct pl_terms *terms, const uint8_t session[static 32],
                               unsigned dealer, unsigned member)
{
    struct pl_wr w = pl_wr_fixed(out, PL_DEALING_INFO_BYTES);
    pl_wr_str(&w, "pleiad dealing 1");
    pl_wr_bytes(&w, PL_ARR(terms->sha256));
    pl_wr_bytes(&w, pl_span(session, 32));
    pl_wr_u8(&w, (uint8_t)dealer);
    pl_wr_u8(&w, (uint8_t)member);
    return pl_wr_span(&w);
}
