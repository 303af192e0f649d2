#include "attempt.h"
#include "vault/member/member.h"

#include <string.h>

const uint8_t *forced_salt;

pl_err __real_pl_random_public(uint8_t *out, size_t n, const struct pl_env *env, uint64_t counter);
pl_err __wrap_pl_random_public(uint8_t *out, size_t n, const struct pl_env *env, uint64_t counter);
pl_err __wrap_pl_random_public(uint8_t *out, size_t n, const struct pl_env *env, uint64_t counter)
{
    if (!forced_salt || n != PL_ECDSA_SALT_BYTES)
        return __real_pl_random_public(out, n, env, counter);
    memcpy(out, forced_salt, n);
    return PL_OK;
}

/* ---- The key -------------------------------------------------------------------------------- */

void start_with_p256_key(void)
{
    struct relay r;
    start();
    plan_key(&r, "p256", 2, MEMBERS);
    CHECK_OK(run_all(&r));
}

struct pl_ecdsa_member read_vault(unsigned v, uint32_t version)
{
    const struct record *record = pl_vault_find(vault[v].vault, handle);
    struct key_version stored = {0};
    struct member m;
    CHECK_OK(pl_member_read(&m, record));
    CHECK_OK(pl_version_find(&stored, pl_span(record->sealed, record->sealed_n), version));
    return (struct pl_ecdsa_member){.number = m.number,
                                    .present = pl_membership_present(&m.of),
                                    .origin = kept(PL_ARR(m.of.origin)).p,
                                    .version = version,
                                    .points = kept(stored.pub),
                                    .secret = stored_secret_of(v, version)};
}

point public_key_of(const struct pl_ecdsa_member *m)
{
    point key;
    memcpy(key.bytes, pl_span_sub(m->points, 0, sizeof(key.bytes)).p, sizeof(key.bytes));
    return key;
}

struct pl_ecdsa_points points_of(const struct pl_ecdsa_line *line)
{
    return (struct pl_ecdsa_points){{base(line->coefficient[0]), base(line->coefficient[1])}};
}

scalar value_at(const struct pl_ecdsa_line *line, unsigned member)
{
    return plus(line->coefficient[0], times(small((int)member), line->coefficient[1]));
}

void deal_imported_share(struct relay *r, unsigned v, struct pl_span share)
{
    struct pl_wr box PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    seal_box(&box, r, 0, v, share);
    r->data[DEAL][v] = kept(pl_wr_span(&box));
}

void import_line(struct relay *r, const struct pl_ecdsa_line *line, const char *members)
{
    struct pl_wr sharing PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ECDSA_SHARING_BYTES);
    const struct pl_ecdsa_points points = points_of(line);
    pl_ecdsa_sharing_write(&sharing, (unsigned)strlen(members), pl_span(&points, sizeof(points)));
    plan_key(r, "p256", 2, members);
    make_import(r, pl_wr_span(&sharing));
    CHECK_OK(run(r, OPEN, OPEN));
    EACH_VAULT(v, members)
    {
        const scalar share = value_at(line, (unsigned)participant_of(r, v)->member);
        deal_imported_share(r, v, PL_ARR(share.bytes));
    }
}

/* ---- One request ---------------------------------------------------------------------------- */

struct attempt plan_attempt(const char *signers, scalar digest)
{
    static uint64_t attempts;
    struct attempt a = {.signers = signers, .use = {.has_operation = true, .has_round = true}};
    test_fill(a.use.operation, sizeof(a.use.operation), ++attempts);
    memcpy(a.request.digest, digest.bytes, sizeof(a.request.digest));
    return a;
}

unsigned signer_at(const struct attempt *a, size_t at) { return (unsigned)(a->signers[at] - '0'); }

struct pl_api_use request_for(const struct attempt *a, unsigned round, size_t at)
{
    struct pl_api_use use = a->use;
    use.round = round;
    use.has_digest = !use.has_data;
    use.digest = PL_ARR(a->request.digest);
    use.has_ticket = use.has_signers = use.has_salts = round > 1;
    memcpy(use.ticket, a->ticket[at], sizeof(use.ticket));
    use.signers = a->request.signers;
    use.salts = PL_ARR(a->request.salt);
    use.has_relayed = round == 3;
    use.relayed = pl_span(&a->relay.to[at], sizeof(a->relay.to[at]));
    return use;
}

pl_err send_request(const struct attempt *a, struct pl_api_use use, size_t at)
{
    use.has_statements = a->approval[at].n > 0;
    use.statements = (struct pl_spans){&a->approval[at], 1};
    return post(signer_at(a, at), "/sign", text_of(PL_API_use, &use));
}

static void copy_exactly(void *out, size_t n, struct pl_span bytes)
{
    if (CHECK(bytes.n == n))
        memcpy(out, bytes.p, n);
}

void take_answer(struct attempt *a, unsigned round, size_t at, const struct pl_api_used *used)
{
    if (round == 2)
        copy_exactly(&a->points[at], sizeof(a->points[at]), used->data);
    if (round == 3)
        copy_exactly(&a->part[at], sizeof(a->part[at]), used->data);
    if (round > 1)
        return;
    NEED(CHECK(used->sharing.n == PL_ECDSA_SHARING_BYTES && used->sharing.p[0] == 2));
    memcpy(&a->key, used->sharing.p + 2, sizeof(a->key));
    copy_exactly(a->ticket[at], sizeof(a->ticket[at]), used->ticket);
    copy_exactly(a->request.salt[at], sizeof(a->request.salt[at]), used->data);
    a->request.signers |= pl_member((unsigned)used->member);
}

pl_err ask(struct attempt *a, unsigned round, size_t at)
{
    struct pl_api_used used = {0};
    PL_TRY(send_request(a, request_for(a, round, at), at));
    answer_of(signer_at(a, at), PL_API_used, &used);
    take_answer(a, round, at, &used);
    return PL_OK;
}

pl_err renew(struct attempt *a, size_t at)
{
    struct pl_api_use use = request_for(a, 2, at);
    struct pl_api_used used = {0};
    use.has_signers = use.has_salts = false;
    PL_TRY(send_request(a, use, at));
    answer_of(signer_at(a, at), PL_API_used, &used);
    take_answer(a, 1, at, &used);
    return PL_OK;
}

/* ---- An honest client ----------------------------------------------------------------------- */

pl_err relay_points(struct attempt *a)
{
    return pl_ecdsa_relay_points(vault->c, &a->relay, &a->suspects, a->request.signers, a->points);
}

pl_err combine(struct attempt *a)
{
    const uint8_t *key = a->key.point[0].bytes;
    uint8_t signature[PL_P256_SIG_BYTES];
    PL_TRY(pl_ecdsa_combine(vault->c, signature, key, &a->request, &a->relay.r, a->part));
    memcpy(a->signature, signature, sizeof(signature));
    return pl_p256_verify(vault->c, key, a->request.digest, signature);
}

pl_err rounds(struct attempt *a, unsigned first, unsigned last)
{
    for (unsigned round = first; round <= last; round++) {
        for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++)
            PL_TRY(ask(a, round, at));
        if (round == 2)
            PL_TRY(relay_points(a));
    }
    return last == 3 ? combine(a) : PL_OK;
}

struct attempt after_round(unsigned last, const char *signers, scalar digest)
{
    struct attempt a = plan_attempt(signers, digest);
    CHECK_OK(rounds(&a, 1, last));
    return a;
}

pl_err sign_p256(const char *signers)
{
    struct attempt a = plan_attempt(signers, any_scalar());
    return rounds(&a, 1, 3);
}
