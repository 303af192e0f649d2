/* What approvals and signed requests cover of a use or a creation. */
#include "test.h"
#include "api_sample.h"
#include "policy/params.h"

#include <string.h>

#define DIGEST "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8"

static uint8_t scratch[1024 * 1024];

static void parse(enum pl_api_msg kind, void *out, struct pl_span json)
{
    struct pl_arena arena = pl_arena(scratch, sizeof(scratch));
    CHECK_OK(pl_api_read(kind, out, &(struct pl_api_in){.body = json, .scratch = &arena}));
}

static void free_crypto(struct pl_crypto **c) { pl_crypto_free(*c); }

static struct pl_params params_of(enum pl_api_msg kind, const void *m)
{
    struct pl_crypto *c PL_CLEANUP(free_crypto) = NULL;
    struct pl_params p = {0};
    const struct pl_api_batch *batch = m;
    CHECK_OK(pl_crypto_new(&c));
    CHECK_OK(kind == PL_API_create  ? pl_params_of_create(c, &p, m)
             : kind == PL_API_batch ? pl_params_of_use(c, &p, batch->items.v, batch->items.n)
                                    : pl_params_of_use(c, &p, m, 1));
    return p;
}

union message {
    struct pl_api_use use;
    struct pl_api_batch batch;
    struct pl_api_create create;
};

/* Computed by the code of commit 5eb86461. */
static const struct {
    enum pl_api_msg kind;
    const char *json, *digest;
} released[] = {
    {PL_API_use, "{}", "912464c0244bc9ca18283d933c527a3371f0f2823307193bca14cc5f63531079"},
    {PL_API_use, "{\"data\":\"YQ\"}",
     "2ed15a281fbb1a1f2ed98e34ea55333757ed6216f7a142976895b7ecea4248b0"},
    {PL_API_use,
     "{\"context\":\"YQ\",\"data\":\"Yg\",\"digest\":\"" DIGEST "\",\"iv\":\"Yw\","
     "\"keep\":\"secp256k1\",\"kek_statements\":[{}],\"path\":\"m/0'\",\"raw\":true,"
     "\"scheme\":\"bip340\",\"signature\":\"ZA\",\"statements\":[{}],\"version\":7}",
     "c37debfd0cf4b3818e74796e64011266a19bdd8c4f3cd437db591c12556f6285"},
    {PL_API_batch,
     "{\"items\":[{\"data\":\"YQ\"},{\"digest\":\"" DIGEST "\",\"scheme\":\"ecdsa\"}]}",
     "25560d32a3d1a279b022755c6fb01c2d3154b925b43935a8a8d822304b8e6210"},
    {PL_API_create, "{\"policy\":{},\"type\":\"p256\"}",
     "8aeb15c2a42627843380721ce21b6e202a58c6be5afbafffc92cf09652a9863a"},
    {PL_API_create,
     "{\"commitment\":\"" DIGEST "\",\"exportable\":true,\"fault_check\":true,\"policy\":{},"
     "\"statements\":[{}],\"ticket\":\"YQ\",\"type\":\"p256\"}",
     "2c2994e8d16b753abd650770bfc456563327b27990db435ec622dcb25ea700e1"},
    {PL_API_create, "{\"import\":{},\"policy\":{},\"type\":\"p256\"}",
     "ee7f83571b1457246d220b6387a6c18e06ed225b374414cf6e3b1e5c84b88e69"},
    {PL_API_create, "{\"parcel\":\"YQ\",\"policy\":{},\"type\":\"p256\"}",
     "c8e701e4aebf6b4ab11af1b598a6b4eb0e8cc7ec67260d0b5fdc98672164a265"},
};

TEST(requests_of_the_first_release_keep_their_digests)
{
    for (size_t i = 0; i < sizeof(released) / sizeof(*released); i++) {
        union message m;
        char hex[65];
        parse(released[i].kind, &m, pl_span_str(released[i].json));
        const struct pl_params p = params_of(released[i].kind, &m);
        pl_hex(hex, PL_ARR(p.document_sha256));
        CHECK_BYTES(pl_span_str(hex), pl_span_str(released[i].digest));
    }
}

/* The sample comes from api.def, so this also holds for members that are added later. */
TEST(every_member_of_a_use_changes_its_digest)
{
    struct pl_wr json PL_CLEANUP(pl_wr_free) = pl_wr_heap(sizeof(scratch));
    const struct pl_api_row *row = pl_api_row(PL_API_use);
    /* The others differ between a threshold key's members or rounds, and one approval is for all.
     */
    const uint64_t envelopes = PL_API_BIT(use, statements) | PL_API_BIT(use, kek_statements) |
                               PL_API_BIT(use, agreed_version) | PL_API_BIT(use, commitments) |
                               PL_API_BIT(use, operation) | PL_API_BIT(use, parts) |
                               PL_API_BIT(use, relayed) | PL_API_BIT(use, round) |
                               PL_API_BIT(use, salts) | PL_API_BIT(use, signers) |
                               PL_API_BIT(use, ticket);
    struct pl_api_use all;
    NEED(CHECK(sample_write(&json, PL_API_use, SAMPLE_MOST, 0)));
    parse(PL_API_use, &all, pl_wr_span(&json));
    CHECK(pl_api_members(PL_API_use, &all) == PL_API_ALL(use));
    all.raw = true;
    const struct pl_api_use pair[] = {{.has_data = true}, all};
    const struct pl_params whole =
        params_of(PL_API_batch, &(struct pl_api_batch){.items = {pair, 2}});
    for (size_t i = 0; i < row->fields; i++) {
        struct pl_api_use less[] = {pair[0], all};
        *((bool *)&less[1] + row->field[i].has_at) = false;
        const struct pl_params p =
            params_of(PL_API_batch, &(struct pl_api_batch){.items = {less, 2}});
        CHECK((memcmp(p.document_sha256, whole.document_sha256, 32) == 0) == (envelopes >> i & 1));
    }
}

/* Members of `use` stand in for later ones here. */
TEST(a_further_member_is_covered_and_shown_by_name_and_value)
{
    static const char *const uses[] = {
        "{}",
        "{\"iv\":\"YQ\"}",
        "{\"iv\":\"Yg\"}",
        "{\"data\":\"YQ\"}",
        "{\"data\":\"\"}",
        "{\"path\":\"a\"}",
        "{\"raw\":true}",
        "{\"raw\":false}",
        "{\"version\":1}",
        "{\"version\":2}",
        "{\"scheme\":\"ecdsa\"}",
        "{\"scheme\":\"bip340\"}",
        "{\"iv\":\"YQ\",\"path\":\"m/1\\\"\",\"raw\":true,\"version\":3}"};
    enum { N = sizeof(uses) / sizeof(*uses) };
    struct pl_crypto *c PL_CLEANUP(free_crypto) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PARAMS_SUMMARY);
    uint8_t chain[N][32] = {0};
    struct pl_api_use u;
    CHECK_OK(pl_crypto_new(&c));
    for (size_t i = 0; i < N; i++) {
        parse(PL_API_use, &u, pl_span_str(uses[i]));
        CHECK_OK(
            pl_params_chain_members(c, chain[i], PL_API_use, &u, pl_api_members(PL_API_use, &u)));
        for (size_t k = 0; k < i; k++)
            CHECK(memcmp(chain[i], chain[k], 32) != 0);
    }
    CHECK(pl_span_zero(PL_ARR(chain[0])));
    CHECK_OK(pl_params_say_members(c, &text, PL_API_use, &u, pl_api_members(PL_API_use, &u)));
    CHECK_BYTES(pl_wr_span(&text),
                PL_LIT(", iv with SHA-256 "
                       "ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb"
                       ", path m/1?, raw true, version 3"));
    CHECK_ERR(pl_params_chain_members(c, chain[0], PL_API_use, &u, PL_API_BIT(use, statements)),
              STATEMENT_PARAMS);
}

TEST_MAIN()
