#include "threshold/counting.h"
#include "vault/member/member.h"
#include "threshold/rsa.h"

#include <string.h>

static struct pl_span versions_of(const struct record *r)
{
    return pl_span(r->sealed, r->sealed_n);
}

static void code_member(struct coder *k, struct member *m)
{
    uint8_t number = (uint8_t)m->number;
    pl_code_u8(k, &number);
    m->number = number;
    pl_code_flag(k, &m->voted);
    pl_code_flag(k, &m->retired);
    pl_code_bytes(k, m->digest, sizeof(m->digest));
    pl_code_bytes(k, m->dealt, sizeof(m->dealt));
    pl_code_vec(k, &m->of.head, UINT16_MAX);
    pl_code_vec(k, &m->promised, (size_t)PL_PROMISED_LINES_MAX * PL_LINE_BYTES);
    pl_code_vec(k, &m->proof, UINT16_MAX);
    bool has_signers = m->retirements.n > 0;
    for (size_t i = 0; i < SIGNERS_KINDS; i++)
        has_signers |= m->signers[i].n > 0;
    if (k->w ? m->joined || has_signers : pl_rd_left(&k->r) > 0)
        pl_code_flag(k, &m->joined);
    has_signers = k->w ? has_signers : pl_rd_left(&k->r) > 0;
    for (size_t i = 0; has_signers && i < SIGNERS_KINDS; i++)
        pl_code_vec(k, &m->signers[i], UINT16_MAX);
    if (k->w ? m->retirements.n > 0 : pl_rd_left(&k->r) > 0)
        pl_code_vec(k, &m->retirements, UINT16_MAX);
}

/* In format 1, an epoch's first version has the epoch's number. */
static uint32_t count_epochs(const struct record *r)
{
    struct key_version v;
    for (struct pl_rd in = pl_rd(versions_of(r)); pl_version_next(&in, &v);)
        if (!pl_version_is_derived(&v))
            return v.number;
    return 0;
}

pl_err pl_member_read(struct member *out, const struct record *r)
{
    struct key_version v;
    *out = (struct member){0};
    PL_REQUIRE(r->birth.typed.threshold, KEY_TYPE_OP);
    PL_TRY(pl_version_find(&v, versions_of(r), MEMBER_STATE));
    struct coder k = {.r = pl_rd(v.pub)};
    code_member(&k, out);
    PL_REQUIRE(pl_rd_end(&k.r) == PL_OK, ENTRY_BODY);
    PL_TRY(out->number ? pl_membership_read(&out->of, out->of.head) : PL_OK);
    PL_REQUIRE(out->number <= out->of.n, ENTRY_BODY);
    if (out->of.format == 1)
        out->of.epochs = count_epochs(r);
    return PL_OK;
}

bool pl_member_serves_counted(const struct member *m, const uint8_t vault_id[static 32],
                              const uint8_t *start)
{
    const struct pl_span ids = pl_span(m->of.ids.p, (size_t)32 * pl_membership_present(&m->of));
    return !m->number ||
           pl_counting_rank(ids, vault_id, start) < pl_counting_members(m->of.type, m->of.k);
}

pl_err pl_member_check_approvals(struct pl_turn *t, const struct pl_env *env)
{
    struct member m;
    if (!t->approvals)
        return PL_OK;
    PL_TRY(pl_member_read(&m, t->record));
    for (unsigned i = 0; i < t->statements; i++) {
        const struct pl_statement *s = &t->proofs->statement[i];
        if (s->typ == PL_TYP_APPROVAL &&
            !pl_member_serves_counted(&m, env->self->vault_id, s->nonce))
            return pl_turn_refuse(t, PL_FAIL(STATEMENT_TARGET),
                                  "the approval is for other members of this key");
    }
    return PL_OK;
}

bool pl_member_lacks_share(const struct record *r)
{
    struct member m;
    struct key_version v;
    return r->birth.typed.threshold && pl_member_read(&m, r) == PL_OK && m.number == 0 &&
           pl_version_find(&v, versions_of(r), PENDING) != PL_OK;
}

pl_err pl_member_seal(struct pl_turn *t, const struct pl_env *env, const struct member *m)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(UINT16_MAX);
    struct member copy = *m;
    code_member(&(struct coder){.w = &w}, &copy);
    PL_TRY(pl_wr_end(&w));
    const struct key_version v = {.number = MEMBER_STATE, .pub = pl_wr_span(&w)};
    return pl_seal_version(t, env, &v, PL_LIT(""));
}

static void keep(struct pl_turn *t, const struct key_version *v)
{
    if (t->sealed.n == 0)
        t->sealed = pl_wr_heap(SEALED_MAX);
    pl_wr_bytes(&t->sealed, v->header);
    pl_wr_vec(&t->sealed, v->sealed);
}

void pl_member_keep_version(struct pl_turn *t, uint32_t number)
{
    struct key_version v;
    if (pl_version_find(&v, versions_of(t->record), number) == PL_OK)
        keep(t, &v);
}

pl_err pl_member_rewrite(struct pl_turn *t, const struct pl_env *env, const struct member *m,
                         bool pending)
{
    struct key_version v;
    for (struct pl_rd in = pl_rd(versions_of(t->record)); pl_version_next(&in, &v);)
        if (v.number != MEMBER_STATE && v.number != PENDING)
            keep(t, &v);
    PL_TRY(pl_member_seal(t, env, m));
    if (pending)
        pl_member_keep_version(t, PENDING);
    return pl_wr_end(&t->sealed);
}

pl_err pl_member_open(struct pl_span *out, const struct pl_env *env, const struct record *r,
                      const struct key_version *v)
{
    const struct version_seal at = {env->crypto, env->keys, r->handle};
    const size_t n = pl_version_secret_bytes(v);
    uint8_t *secret = pl_arena_take(env->secrets, n + 1);
    PL_REQUIRE(secret, NO_MEMORY);
    *out = pl_span(secret, n);
    return pl_version_open(secret, &at, v);
}

pl_err pl_member_allows(const struct pl_turn *t)
{
    struct member m;
    PL_REQUIRE(t->call.op != PL_OP_HAND_OVER, KEY_THRESHOLD);
    if (t->call.op != PL_OP_ACTIVATE)
        return PL_OK;
    PL_TRY(pl_member_read(&m, t->record));
    PL_REQUIRE(m.number, NOT_A_MEMBER);
    return PL_OK;
}

pl_err pl_member_refuse_at(struct pl_turn *t, pl_err e, const char *before, uint32_t version,
                           const char *after)
{
    char text[sizeof(t->why.text)] = "";
    struct pl_wr w = pl_wr_fixed(text, sizeof(text) - 1);
    pl_wr_str(&w, before);
    pl_wr_decimal(&w, version);
    pl_wr_str(&w, after);
    return pl_turn_refuse(t, e, text);
}

/* ---- What is shown -------------------------------------------------------------------------- */

static struct pl_spans list_ids(struct pl_span ids[static PL_MEMBERS_MAX], const struct member *m)
{
    for (unsigned i = 1; i <= m->of.n; i++)
        ids[i - 1] = pl_span(pl_membership_id(&m->of, i), HOLDER_BYTES);
    return (struct pl_spans){ids, pl_membership_present(&m->of)};
}

/* A statement and a description have these members in common. */
#define SHOW_MEMBER(out, ids, m)                                                                   \
    do {                                                                                           \
        (out)->custody = PL_API_CUSTODY_THRESHOLD;                                                 \
        (out)->has_member = (out)->has_members = (m).number != 0;                                  \
        (out)->has_threshold = (out)->has_generation = (m).number != 0;                            \
        (out)->member = (m).number;                                                                \
        (out)->members = list_ids((ids), &(m));                                                    \
        (out)->threshold = (m).of.k;                                                               \
        (out)->generation = (m).of.generation;                                                     \
        (out)->has_membership = !pl_span_zero(PL_ARR((m).digest));                                 \
        memcpy((out)->membership, (m).digest, sizeof((m).digest));                                 \
    } while (0)

static pl_err state_dealer(struct pl_api_key_statement *m, const struct record *r)
{
    struct key_version v;
    PL_TRY(pl_version_find(&v, versions_of(r), (uint32_t)m->version));
    struct pl_rd in = pl_rd(v.pub);
    pl_rd_bytes(&in, pl_rsa_sharing_bytes(pl_type_row(r->birth.type)));
    pl_rd_copy(&in, m->dealer, sizeof(m->dealer));
    PL_REQUIRE(!in.bad, ENTRY_BODY);
    return PL_OK;
}

pl_err pl_member_state(struct pl_api_key_statement *m, struct pl_span ids[static PL_MEMBERS_MAX],
                       const struct record *r)
{
    struct member member;
    PL_TRY(pl_member_read(&member, r));
    SHOW_MEMBER(m, ids, member);
    m->has_vacancies = member.of.vacancies > 0;
    m->vacancies = member.of.vacancies;
    m->origin = member.of.imported && m->version == 1 ? PL_API_ORIGIN_IMPORTED
                : member.joined                       ? PL_API_ORIGIN_HANDED_OVER
                                                      : PL_API_ORIGIN_GENERATED;
    m->has_dealer = pl_type_is_rsa(member.of.type) && m->origin != PL_API_ORIGIN_IMPORTED;
    return m->has_dealer ? state_dealer(m, r) : PL_OK;
}

pl_err pl_member_describe(struct pl_api_key *m, struct pl_span ids[static PL_MEMBERS_MAX],
                          const struct record *r)
{
    struct member member;
    PL_TRY(pl_member_read(&member, r));
    SHOW_MEMBER(m, ids, member);
    m->origin = member.of.imported ? PL_API_ORIGIN_IMPORTED : PL_API_ORIGIN_GENERATED;
    m->has_voted = m->voted = member.voted;
    return PL_OK;
}

pl_err pl_member_list(struct pl_api_key_item *item, const struct record *r)
{
    struct member m;
    PL_TRY(pl_member_read(&m, r));
    item->has_member = item->has_membership = item->has_generation = m.number != 0;
    item->member = m.number;
    item->generation = m.of.generation;
    memcpy(item->membership, m.digest, sizeof(m.digest));
    item->has_voted = item->voted = m.voted;
    return PL_OK;
}

pl_err pl_member_show(struct pl_wr *body, const struct record *r)
{
    struct pl_wr whole PL_CLEANUP(pl_wr_free) = pl_wr_heap(UINT16_MAX);
    struct member m;
    struct key_version v;
    PL_TRY(pl_member_read(&m, r));
    pl_wr_bytes(&whole, m.of.head);
    for (uint32_t epoch = 1; epoch <= m.of.epochs; epoch++) {
        PL_TRY(pl_member_epoch(&v, r, &m, epoch));
        pl_wr_be64(&whole, (uint64_t)v.created_s);
        pl_wr_bytes(&whole, v.pub);
    }
    PL_TRY(pl_wr_end(&whole));
    const struct pl_api_ceremony_state state = {.has_membership = m.number != 0,
                                                .membership = pl_wr_span(&whole),
                                                .has_proof = m.proof.n > 0,
                                                .proof = m.proof};
    return pl_api_write_ceremony_state(body, &state);
}
