/* Honest members, whose answers must be those of the specification. */
#include "attempt.h"
#include "vault/member/member.h"

#include <stdlib.h>
#include <string.h>

/* ---- The vector ----------------------------------------------------------------------------- */

/* Each input of the vector is the SHA-256 of a word and some numbers. */
static scalar input(const char *word, struct pl_span numbers)
{
    const struct pl_span parts[] = {pl_span_str(word), numbers};
    scalar out;
    CHECK_OK(pl_sha256(NULL, out.bytes, parts, 2));
    return out;
}

static void install_origin(unsigned v, scalar origin)
{
    struct pl_wr state PL_CLEANUP(pl_wr_free) = pl_wr_heap(UINT16_MAX);
    const struct record *record = pl_vault_find(vault[v].vault, handle);
    struct key_version stored;
    NEED(CHECK_OK(
        pl_version_find(&stored, pl_span(record->sealed, record->sealed_n), MEMBER_STATE)));
    pl_wr_bytes(&state, stored.pub);
    uint8_t *place = memmem(state.p, state.n, read_vault(v, 1).origin, sizeof(origin.bytes));
    NEED(CHECK(place != NULL));
    memcpy(place, origin.bytes, sizeof(origin.bytes));
    overwrite_version(v, MEMBER_STATE, pl_wr_span(&state), PL_LIT(""));
}

static void install_vector(unsigned v, uint8_t i)
{
    const struct pl_ecdsa_line line = {{input("f", PL_LIT("\0")), input("f", PL_LIT("\1"))}};
    const struct pl_ecdsa_points points = points_of(&line);
    scalar secret[4] = {value_at(&line, i)};
    for (uint8_t j = 1, n = 1; j <= 4; j++) {
        const uint8_t pair[] = {i < j ? i : j, i < j ? j : i};
        if (j != i)
            secret[n++] = input("pair", PL_ARR(pair));
    }
    overwrite_version(v, 1, pl_span(&points, sizeof(points)), PL_ARR(secret));
    install_origin(v, input("origin", PL_LIT("")));
}

static void write_line(struct pl_wr *w, const char *name, struct pl_span bytes)
{
    char hex[2 * PL_P256_PUB_BYTES + 1];
    pl_hex(hex, bytes);
    pl_wr_str(w, name);
    pl_wr_u8(w, ' ');
    pl_wr_str(w, hex);
    pl_wr_u8(w, '\n');
}

TEST(the_vaults_reproduce_the_vector)
{
    static const uint8_t number[] = {1, 3, 4};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    struct attempt a = plan_attempt("103", input("message", PL_LIT("")));
    uint8_t session[PL_SHA256_BYTES];
    start_with_p256_key();
    for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++) {
        const scalar salt = input("salt", pl_span(&number[at], 1));
        install_vector(signer_at(&a, at), number[at]);
        forced_salt = salt.bytes;
        CHECK_OK(ask(&a, 1, at));
        forced_salt = NULL;
    }
    CHECK_OK(rounds(&a, 2, 3));

    const struct pl_ecdsa_member first = read_vault(1, 1);
    session_of(session, &first, &a.request); /* no vault shows it, but the tags depend on it */
    write_line(&text, "key", PL_ARR(a.key.point[0].bytes));
    write_line(&text, "session", PL_ARR(session));
    for (size_t at = 0; at < PL_ECDSA_SIGNERS; at++) {
        pl_wr_str(&text, "signer ");
        pl_wr_decimal(&text, number[at]);
        pl_wr_u8(&text, '\n');
        write_line(&text, "point", PL_ARR(a.relay.to[at].point.bytes));
        write_line(&text, "tags", PL_ARR(a.relay.to[at].tag));
        write_line(&text, "u", PL_ARR(a.part[at].u.bytes));
        write_line(&text, "w", PL_ARR(a.part[at].w.bytes));
    }
    write_line(&text, "r", PL_ARR(a.signature[0].bytes));
    write_line(&text, "s", PL_ARR(a.signature[1].bytes));
    const struct pl_span vector =
        test_file(PL_SOURCE_ROOT "/tests/kat/vectors/ecdsa/signature.txt");
    CHECK_BYTES(pl_wr_span(&text), vector);
    free((void *)(uintptr_t)vector.p); // NOLINT(performance-no-int-to-ptr): the span owns it
    stop();
}

/* ---- Signers and digests -------------------------------------------------------------------- */

static void compare_with_model(const struct attempt *a, size_t at, uint32_t version)
{
    const struct pl_ecdsa_member m = read_vault(signer_at(a, at), version);
    const struct pl_ecdsa_request *request = &a->request;
    const int i = (int)m.number;
    struct pl_ecdsa_tagged_points points;
    scalar h;
    for (unsigned l = 1, n = 0; l <= m.present; l++) {
        if (l == m.number || !(request->signers & pl_member(l)))
            continue;
        points.to[n].point = base(times(small((int)l), piece_of(&m, request, l, NONCE)));
        tag_for(points.to[n].tag, &m, request, l, points.to[n].point);
        n++;
    }
    CHECK(memcmp(&points, &a->points[at], sizeof(points)) == 0);

    memcpy(h.bytes, request->digest, sizeof(h.bytes));
    const scalar blinding = known_sum(&m, request, BLINDING, i);
    const scalar u = plus(times(known_sum(&m, request, NONCE, i), blinding),
                          times(small(i), known_sum(&m, request, MASK_OF_U, i)));
    const scalar w = plus(times(plus(h, times(a->relay.r, share_of(&m))), blinding),
                          times(small(i), known_sum(&m, request, MASK_OF_W, i)));
    CHECK_BYTES(PL_ARR(a->part[at].u.bytes), PL_ARR(u.bytes));
    CHECK_BYTES(PL_ARR(a->part[at].w.bytes), PL_ARR(w.bytes));
}

/* Returns the number of sets. */
static unsigned sign_with_every_set(const char *members, point key)
{
    unsigned sets = 0;
    for (pl_member_set set = 0; set <= pl_members_all((unsigned)strlen(members)); set++) {
        char signers[PL_ECDSA_SIGNERS + 1] = {0};
        if (pl_members_count(set) != PL_ECDSA_SIGNERS)
            continue;
        for (unsigned i = 1; members[i - 1]; i++)
            if (set & pl_member(i))
                signers[strlen(signers)] = members[i - 1];
        const struct attempt a = after_round(3, signers, any_scalar());
        const scalar negated = minus(small(0), a.signature[1]);
        CHECK(a.request.signers == set && same_point(a.key.point[0], key));
        CHECK(memcmp(a.signature[1].bytes, negated.bytes, sizeof(negated.bytes)) < 0);
        compare_with_model(&a, sets++ % PL_ECDSA_SIGNERS, 1);
    }
    return sets;
}

TEST(every_set_of_three_signs_with_3_4_and_8_members)
{
    struct relay r;
    start();
    plan_key(&r, "p256", 2, "012");
    CHECK_OK(run_all(&r));
    const struct pl_ecdsa_member first = read_vault(1, 1);
    const point key = public_key_of(&first);
    CHECK(sign_with_every_set("012", key) == 1);
    plan_reshare(&r, 2, "012", "2301");
    CHECK_OK(run_all(&r));
    CHECK(sign_with_every_set("2301", key) == 4);
    plan_reshare(&r, 2, "2-01", "70615243");
    CHECK_OK(run_all(&r));
    CHECK(sign_with_every_set("70615243", key) == 56);
    stop();
}

TEST(extreme_digests_and_whole_messages_are_signed)
{
    scalar digests[] = {small(0), small(1), small(-1), above_q(0), above_q(1), {{0}}};
    memset(&digests[5], 0xff, sizeof(digests[5]));
    start_with_p256_key();
    PL_P256_MATH(math);
    CHECK_OK(pl_p256_math_begin(&math, vault->c));
    for (size_t i = 0; i < sizeof(digests) / sizeof(*digests); i++) {
        const struct attempt a = after_round(3, "120", digests[i]);
        const scalar expected = plus(digests[i], small(0));
        scalar h; /* OpenSSL happens to tolerate one that is not reduced */
        CHECK_OK(pl_p256_scalar_reduce_vartime(math, &h, digests[i].bytes));
        CHECK_BYTES(PL_ARR(h.bytes), PL_ARR(expected.bytes));
        compare_with_model(&a, 0, 1);
    }
    pl_p256_math_end(&math);
    struct attempt a = plan_attempt("120", input("message", PL_LIT("")));
    a.use.has_data = true;
    a.use.data = PL_LIT("message");
    CHECK_OK(rounds(&a, 1, 3));
    stop();
}

TEST(every_version_is_fresh_and_signs)
{
    const struct pl_api_rotate derivation = {.has_version = true, .version = 2};
    struct relay r;
    start_with_p256_key();
    CHECK_ERR(post(1, "/rotate", text_of(PL_API_rotate, &derivation)), KEY_THRESHOLD);
    plan_rotation(&r, 2, MEMBERS);
    CHECK_OK(run_all(&r));
    const struct attempt newest = after_round(3, "203", any_scalar());
    compare_with_model(&newest, 0, 2);
    struct attempt oldest = plan_attempt("203", any_scalar());
    oldest.use.has_version = true;
    oldest.use.version = 1;
    CHECK_OK(rounds(&oldest, 1, 3));
    compare_with_model(&oldest, 0, 1);
    CHECK(!same_point(oldest.key.point[0], newest.key.point[0]));
    stop();
}

TEST_MAIN()
