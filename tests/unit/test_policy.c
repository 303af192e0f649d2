#include "test.h"
#include "policy/policy.h"
#include "policy/team/roster.h"
#include "policy/backup/unlock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct pl_crypto *c;

__attribute__((constructor)) static void open_crypto(void)
{
    if (pl_crypto_new(&c) != PL_OK)
        c = NULL;
}

__attribute__((destructor)) static void close_crypto(void) { pl_crypto_free(c); }

#define ONES "1111111111111111111111111111111111111111111111111111111111111111"
#define TWOS "2222222222222222222222222222222222222222222222222222222222222222"
#define AS   "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"

/* A policy whose parts a test can replace. */
static const char base[] =
    "{\"pleiad_policy\":1,\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"principals\":{\"owner\":{\"me\":"
    "{\"kind\":\"key\",\"spki_sha256\":\"" ONES "\"}},\"apps\":{\"one\":{\"kind\":\"tee\","
    "\"profiles\":[\"p\"]}},\"clients\":{\"ci\":{\"kind\":\"key\",\"spki_sha256\":\"" TWOS "\"}},"
    "\"managers\":{},\"platforms\":{\"dep\":{\"kind\":\"key\",\"spki_sha256\":\"" AS "\"}}},"
    "\"profiles\":{\"p\":{\"tee\":\"sim-sgx\",\"measurements\":{\"mrenclave\":[\"" AS "\"]},"
    "\"platforms\":\"any\"}},\"operations\":[{\"id\":\"boot\",\"allow\":[\"export\"],\"to\":["
    "\"apps/one\"],\"when\":{\"time\":{\"days\":\"mon-fri\"}}},{\"id\":\"end\",\"deny\":["
    "\"export\"],\"to\":[\"*\"],\"when\":{\"time\":{\"from\":\"2030-01-01T00:00:00Z\"}}}],"
    "\"lifecycle\":{\"expires\":\"never\"}}";

/* base with the first `old` replaced; static. */
static const char *with(const char *old, const char *new)
{
    static char out[sizeof(base) + 4096];
    const char *at = strstr(base, old);
    if (!CHECK(at != NULL))
        return base;
    snprintf(out, sizeof(out), "%.*s%s%s", (int)(at - base), base, new, at + strlen(old));
    return out;
}

static struct pl_policy *load(const char *text)
{
    struct pl_policy *p;
    struct pl_refusal why;
    if (!CHECK_OK(pl_policy_load(&p, c, pl_span_str(text), &why)))
        printf("# %s: %s\n", why.pointer, why.text);
    return p;
}

#define SALT "AAAAAAAAAAAAAAAAAAAAAA"

TEST(a_policy_under_another_salt_needs_no_parsing)
{
    struct pl_policy *first = load(base), *parsed = load(with(SALT, "Zz09-_AAAAAAAAAAAAAAAQ")),
                     *copy;
    struct pl_wr a PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_wr b PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_profile profile;
    NEED(first && parsed && pl_policy_is_resalted(first, pl_policy_text(parsed)));
    NEED(pl_policy_resalt(&copy, c, first, pl_policy_text(parsed)) == PL_OK);
    pl_policy_free(first);
    CHECK_BYTES(pl_policy_text(copy), pl_policy_text(parsed));
    CHECK_BYTES(pl_span(pl_policy_sha256(copy), 32), pl_span(pl_policy_sha256(parsed), 32));
    CHECK_OK(pl_policy_render(&a, copy));
    CHECK_OK(pl_policy_render(&b, parsed));
    CHECK_BYTES(pl_wr_span(&a), pl_wr_span(&b));
    pl_policy_profile(copy, 0, &profile);
    CHECK(strcmp(profile.tee, "sim-sgx") == 0 && profile.measurements == 1);
    pl_policy_free(copy);
    pl_policy_free(parsed);
}

TEST(any_other_difference_needs_parsing)
{
    struct pl_policy *p = load(base);
    char text[sizeof(base)];
    NEED(p && pl_policy_text(p).n < sizeof(text));
    const size_t n = pl_policy_text(p).n;
    memcpy(text, pl_policy_text(p).p, n);
    text[n] = '\0';
    const size_t salt_at = (size_t)(strstr(text, SALT) - text);
    for (size_t i = 0; i < n; i++) {
        const char was = text[i];
        text[i] = was == 'Q' ? 'g' : 'Q';
        CHECK(pl_policy_is_resalted(p, pl_span(text, n)) == (i - salt_at < strlen(SALT)));
        text[i] = was == '"' ? ' ' : '"';
        CHECK(!pl_policy_is_resalted(p, pl_span(text, n)));
        text[i] = was;
    }
    CHECK(!pl_policy_is_resalted(p, pl_span(text, n - 1)));
    CHECK(!pl_policy_is_resalted(p, pl_span(text, n + 1)));
    pl_policy_free(p);
}

TEST(a_policy_loads_with_its_parts)
{
    struct pl_policy *p = load(base);
    NEED(p != NULL);
    uint8_t digest[32];
    CHECK_OK(pl_sha256_one(c, digest, pl_policy_text(p)));
    CHECK_BYTES(pl_span(pl_policy_sha256(p), 32), PL_ARR(digest));
    CHECK(pl_policy_principals(p) == 4 && pl_policy_profiles(p) == 1);
    CHECK(strcmp(pl_policy_principal(p, 0)->name, "one") == 0);
    CHECK(__builtin_popcountll(pl_policy_group(p, PL_GROUP_OWNER)) == 1);
    CHECK(pl_policy_group(p, PL_GROUP_COUNT) == 0 && pl_policy_group(p, PL_GROUP_NONE) == 0);
    CHECK(pl_policy_group(p, PL_GROUP_MANAGERS) == 0 && pl_policy_owner_quorum(p) == 1);
    CHECK(pl_policy_expired(p, PL_TIME_UNKNOWN) == PL_FALSE);
    struct pl_profile profile;
    pl_policy_profile(p, 0, &profile);
    CHECK(strcmp(profile.tee, "sim-sgx") == 0 && profile.any_platform && profile.measurements == 1);
    static const char alone[] =
        "{\"measurements\":{\"mrenclave\":[\"" AS "\"]},\"platforms\":\"any\",\"tee\":\"sim-sgx\"}";
    CHECK_OK(pl_sha256_one(c, digest, pl_span_str(alone)));
    CHECK_BYTES(pl_span(pl_policy_profile_sha256(p, 0), 32), PL_ARR(digest));
    pl_policy_free(p);
}

/* Sorting takes room beside the text. */
TEST(a_large_policy_loads_in_any_order_of_its_members)
{
    static char text[PL_POLICY_BYTES];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text) - 1);
    const char *at = strstr(base, "{\"id\":\"boot\"");
    NEED(at != NULL);
    pl_wr_bytes(&w, pl_span(base, (size_t)(at - base)));
    for (int id = 0; id < 15; id++) {
        char rule[128];
        snprintf(rule, sizeof(rule),
                 "{\"id\":\"r%d\",\"allow\":[\"export\"],\"to\":[\"apps/one\"],"
                 "\"when\":{\"role\":{\"oidc\":[\"r\"",
                 id);
        pl_wr_str(&w, rule);
        for (int i = 0; i < 14; i++) {
            snprintf(rule, sizeof(rule), ",\"%0120d", i);
            pl_wr_str(&w, rule);
            pl_wr_str(&w, rule + 2);
            pl_wr_str(&w, "\"");
        }
        pl_wr_str(&w, "],\"issuer\":\"i\"}}},");
    }
    pl_wr_str(&w, at);
    CHECK(!w.bad && w.n > PL_POLICY_BYTES * 3 / 4);
    struct pl_policy *p = load(text);
    NEED(p != NULL);
    CHECK(pl_policy_text(p).n == w.n);
    pl_policy_free(p);
}

TEST(a_key_is_expired_when_that_is_certain_and_perhaps_when_it_is_not)
{
    static const struct {
        struct pl_interval now;
        enum pl_tri expired;
    } rows[] = {{{1999, 1999}, PL_FALSE},   {{2000, 2000}, PL_TRUE},
                {{1999, 2000}, PL_UNKNOWN}, {{2001, 1999}, PL_UNKNOWN},
                {{2001, 2000}, PL_UNKNOWN}, {{2000, INT64_MAX}, PL_TRUE}};
    struct pl_policy *p = load(with("\"never\"", "\"1970-01-01T00:33:20Z\""));
    NEED(p != NULL);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
        CHECK(pl_policy_expired(p, rows[i].now) == rows[i].expired);
    pl_policy_free(p);
}

TEST(a_profile_loads_by_itself)
{
    static const char text[] =
        "{\"platforms\" : \"any\", \"measurements\":{\"mrenclave\":[\"" AS "\"]},\"tee\":\"sgx\"}";
    static const char canonical[] =
        "{\"measurements\":{\"mrenclave\":[\"" AS "\"]},\"platforms\":\"any\",\"tee\":\"sgx\"}";
    struct pl_profile p;
    struct pl_refusal why;
    uint8_t digest[32], want[32];
    CHECK_OK(pl_profile_load(&p, digest, c, pl_span_str(text), NULL));
    CHECK_OK(pl_sha256_one(c, want, pl_span_str(canonical)));
    CHECK_BYTES(PL_ARR(digest), PL_ARR(want));
    CHECK(strcmp(p.tee, "sgx") == 0 && p.measurements == 1 && p.measurement[0].want[31] == 0xaa);
    CHECK_OK(pl_profile_load(&p, NULL, c, pl_span_str(text), &why));
    CHECK_ERR(pl_profile_load(&p, digest, c, PL_LIT("{\"tee\":\"sgx\"}"), &why), POLICY_VALUE);
    CHECK(p.tee[0] == '\0' && strstr(why.text, "measurements") != NULL);
    CHECK_ERR(pl_profile_load(&p, digest, c, PL_LIT("{\"tee\":\"sgx\""), &why), TRUNCATED);
    CHECK_ERR(pl_profile_load(&p, digest, c, PL_LIT("[]"), &why), JSON_TYPE);
}

/* Every member of a profile says something else than its absence does. */
static const char full_profile[] =
    "{\"tee\":\"sim-sgx\",\"roots\":[\"" ONES "\",\"" TWOS
    "\"],\"measurements\":{\"mrenclave\":[\"" AS "\",\"" ONES
    "\"],\"signer\":[{\"mrsigner\":\"" ONES "\",\"isv_prod_id\":1},{\"isv_prod_id\":"
    "65535,\"mrsigner\":\"" TWOS "\"}]},\"min_svn\":4294967295,\"tcb\":[\"OutOfDate\",\"UpToDate\","
    "\"ConfigurationNeeded\"],\"platforms\":[\"0a\",\"0b0c\"],\"debug\":true,\"memory\":"
    "\"host_readable\",\"collateral_max_age\":\"30d\",\"config_root\":[\"" TWOS "\",\"" AS
    "\"],\"claims\":{\"misc_select\":\"01020304\",\"mrsigner\":\"" ONES "\"}}";

static bool all_bytes(const uint8_t *at, uint8_t byte)
{
    return at[0] == byte && memcmp(at, at + 1, 31) == 0;
}

TEST(a_profile_holds_all_that_its_document_says)
{
    struct pl_profile p;
    NEED(CHECK_OK(pl_profile_load(&p, NULL, c, pl_span_str(full_profile), NULL)));
    CHECK(p.roots == 2 && all_bytes(p.root_spki_sha256[0], 0x11));
    CHECK(all_bytes(p.root_spki_sha256[1], 0x22));
    CHECK(p.measurements == 2 && all_bytes(p.measurement[0].want, 0xaa) &&
          all_bytes(p.measurement[1].want, 0x11));
    CHECK(p.signers == 2 && all_bytes(p.signer[0].mrsigner, 0x11) && p.signer[0].isv_prod_id == 1);
    CHECK(all_bytes(p.signer[1].mrsigner, 0x22) && p.signer[1].isv_prod_id == 65535);
    CHECK(p.min_svn == UINT32_MAX && p.debug && p.host_readable);
    CHECK(p.tcb == (PL_TCB_BIT(PL_TCB_OUT_OF_DATE) | PL_TCB_BIT(PL_TCB_UP_TO_DATE) |
                    PL_TCB_BIT(PL_TCB_CONFIGURATION)));
    CHECK(!p.any_platform && p.platforms == 2 && p.platform[0].n == 1 && p.platform[1].n == 2);
    CHECK(p.platform[0].id[0] == 0x0a && memcmp(p.platform[1].id, "\x0b\x0c", 2) == 0);
    CHECK(p.collateral_max_age_s == 30 * 86400 && p.config_roots == 2);
    CHECK(all_bytes(p.config_root[0], 0x22) && all_bytes(p.config_root[1], 0xaa));
    CHECK(p.claims == 2 && p.claim[0].claim == PL_CLAIM_MISC_SELECT);
    CHECK(p.claim[1].claim == PL_CLAIM_MRSIGNER && all_bytes(p.claim[1].want, 0x11));
    CHECK(memcmp(p.claim[0].want, "\1\2\3\4", 4) == 0);
    char name[PL_TEE_NAME_MAX + 3] = "\"custom-";
    memset(name + 8, 'x', PL_TEE_NAME_MAX - 7);
    name[PL_TEE_NAME_MAX + 1] = '"';
    struct pl_policy *long_name = load(with("\"sim-sgx\"", name));
    CHECK(long_name != NULL);
    pl_policy_free(long_name);
}

/* n times this value in a list. */
static void add_list(struct pl_wr *w, const char *name, const char *value, unsigned n)
{
    pl_wr_str(w, name);
    for (unsigned i = 0; i < n; i++) {
        pl_wr_str(w, i == 0 ? ":[" : ",");
        pl_wr_str(w, value);
    }
    pl_wr_str(w, "]");
}

TEST(lists_of_a_profile_are_as_long_as_they_may_be)
{
    static const struct {
        const char *name, *value, *before, *behind;
        unsigned most;
    } rows[] = {
        {"\"mrenclave\"", "\"" AS "\"", "\"measurements\":{", "}", PL_PROFILE_MEASUREMENTS_MAX},
        {"\"signer\"", "{\"isv_prod_id\":1,\"mrsigner\":\"" AS "\"}", "\"measurements\":{", "}",
         PL_PROFILE_MEASUREMENTS_MAX},
        {"\"platforms\"", "\"" TWOS AS "\"", "\"measurements\":{\"mrenclave\":[\"" AS "\"]},", "",
         PL_PROFILE_PLATFORMS_MAX},
        {"\"config_root\"", "\"" AS "\"", "\"measurements\":{\"mrenclave\":[\"" AS "\"]},", "",
         PL_PROFILE_CONFIG_ROOTS_MAX},
        {"\"roots\"", "\"" AS "\"", "\"measurements\":{\"mrenclave\":[\"" AS "\"]},", "",
         PL_PROFILE_ROOTS_MAX},
    };
    static char text[16384];
    for (size_t i = 0; i < 2 * sizeof(rows) / sizeof(rows[0]); i++) {
        struct pl_wr w = pl_wr_fixed(text, sizeof(text));
        struct pl_profile p;
        pl_wr_str(&w, "{\"tee\":\"sgx\",");
        pl_wr_str(&w, rows[i / 2].before);
        add_list(&w, rows[i / 2].name, rows[i / 2].value, rows[i / 2].most + i % 2);
        pl_wr_str(&w, rows[i / 2].behind);
        pl_wr_str(&w,
                  strcmp(rows[i / 2].name, "\"platforms\"") == 0 ? "}" : ",\"platforms\":\"any\"}");
        pl_err e = pl_profile_load(&p, NULL, c, pl_wr_span(&w), NULL);
        CHECK(pl_err_code(e) == (i % 2 == 0 ? PL_E_OK : PL_E_POLICY_LIMIT));
    }
}

TEST(a_policy_is_as_long_as_it_may_be_and_no_longer)
{
    static char text[PL_POLICY_BYTES + 2];
    struct pl_policy *p;
    struct pl_refusal why;
    memset(text, ' ', sizeof(text));
    memcpy(text, base, sizeof(base) - 1);
    CHECK_OK(pl_policy_load(&p, c, pl_span(text, PL_POLICY_BYTES), NULL));
    pl_policy_free(p);
    CHECK_ERR(pl_policy_load(&p, c, pl_span(text, PL_POLICY_BYTES + 1), &why), POLICY_LIMIT);
    CHECK(p == NULL && strstr(why.text, "65537") != NULL);
    CHECK_ERR(pl_policy_load(&p, c, PL_LIT("{\"a\":1.5}"), &why), JSON_RANGE);
    CHECK(why.text[0] != '\0' && why.pointer[0] == '\0');
}

TEST(identity_is_that_of_the_canonical_form)
{
    struct pl_policy *p = load(base);
    NEED(p != NULL);
    uint8_t first[32];
    memcpy(first, pl_policy_sha256(p), 32);
    pl_policy_free(p);
    p = load(with("\"lifecycle\":{\"expires\":\"never\"}",
                  "\"lifecycle\" : {\n\"expires\" : \"n\\u0065ver\" }"));
    NEED(p != NULL);
    CHECK_BYTES(pl_span(pl_policy_sha256(p), 32), PL_ARR(first));
    pl_policy_free(p);
    p = load(with("AAAAAAAAAAAAAAAAAAAAAA", "AAAAAAAAAAAAAAAAAAAAAQ"));
    NEED(p != NULL);
    CHECK(memcmp(pl_policy_sha256(p), first, 32) != 0);
    pl_policy_free(p);
}

/* What is wrong, where, and a word of what is said. */
static const struct {
    const char *old, *new, *code, *pointer, *word;
} refusals[] = {
    {"\"pleiad_policy\":1", "\"pleiad_policy\":2", "POLICY_VALUE", "/pleiad_policy", "version 1"},
    {"\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\",", "", "JSON_MISSING", "", "salt"},
    {"AAAAAAAAAAAAAAAAAAAAAA", "AAAA", "JSON_LENGTH", "/salt", "16 random bytes"},
    {"\"lifecycle\"", "\"lifecicle\"", "JSON_UNKNOWN", "/lifecicle", "lifecicle"},
    {"\"lifecycle\"", "\"staging\":{},\"lifecycle\"", "JSON_MISSING", "/staging", "`by`"},
    {"\"managers\"", "\"bosses\"", "POLICY_NAME", "/principals/bosses", "unknown group"},
    {"\"owner\":{", "\"auditors\":{", "POLICY_UNUSABLE", "/principals", "owner"},
    {"\"kind\":\"key\"", "\"kind\":\"passkey\"", "JSON_UNKNOWN", "/principals/owner/me/spki_sha256",
     "credential_id, origins, public_key, rp_id"},
    {"\"kind\":\"key\"", "\"kind\":\"oidc\"", "JSON_UNKNOWN", "/principals/owner/me/spki_sha256",
     "issuer, sub"},
    {"\"kind\":\"key\"", "\"kind\":\"kee\"", "POLICY_NAME", "/principals/owner/me", "`kee`"},
    {"\"kind\":\"key\",", "", "JSON_MISSING", "/principals/owner/me", "kind"},
    {"\"kind\":\"key\",\"spki_sha256\":\"" ONES "\"", "\"kind\":\"key\"", "JSON_MISSING",
     "/principals/owner/me", "needs spki_sha256, or else ca_sha256"},
    {"\"spki_sha256\":\"" ONES, "\"ca_sha256\":\"" ONES, "JSON_MISSING", "/principals/owner/me",
     "needs san"},
    {"\"spki_sha256\":\"" ONES, "\"spki\":\"" ONES, "JSON_UNKNOWN", "/principals/owner/me/spki",
     "spki_sha256"},
    {"\"" ONES, "\"x" ONES, "JSON_LENGTH", "/principals/owner/me/spki_sha256", ""},
    {"\"" ONES, "\"" AS, "POLICY_TWICE", "/principals/platforms/dep", "owner/me"},
    {"\"" TWOS, "\"" ONES, "POLICY_TWICE", "/principals/owner/me", "clients/ci"},
    {"\"me\"", "\"m e\"", "POLICY_VALUE", "/principals/owner/m e", "valid name"},
    {"\"profiles\":[\"p\"]", "\"profiles\":[\"x\"]", "POLICY_NAME",
     "/principals/apps/one/profiles/0", "`x`"},
    {"\"tee\":\"sim-sgx\"", "\"tee\":\"tdx\"", "JSON_UNKNOWN", "/profiles/p/measurements/mrenclave",
     "mrtd"},
    {"\"tee\":\"sim-sgx\"", "\"tee\":\"sex\"", "POLICY_NAME", "/profiles/p/tee", "sex"},
    {"\"tee\":\"sim-sgx\",", "", "JSON_MISSING", "/profiles/p", "tee"},
    {"[\"" AS "\"]", "[]", "POLICY_VALUE", "/profiles/p/measurements/mrenclave", "empty"},
    {"\"mrenclave\":[\"" AS "\"]", "", "POLICY_VALUE", "/profiles/p", "measurements"},
    {"{\"mrenclave\":[\"" AS "\"]}", "{\"signer\":[{\"mrsigner\":\"" AS "\"}]}", "POLICY_VALUE",
     "/profiles/p/measurements/signer/0", "isv_prod_id"},
    {",\"platforms\":\"any\"}", "}", "JSON_MISSING", "/profiles/p", "platforms"},
    {",\"platforms\":\"any\"}", ",\"platforms\":\"all\"}", "POLICY_VALUE", "/profiles/p/platforms",
     "any"},
    {"\"platforms\":\"any\"}", "\"platforms\":\"any\",\"tcb\":[\"Revoked\"]}", "POLICY_NAME",
     "/profiles/p/tcb/0", "Revoked"},
    {"\"platforms\":\"any\"}", "\"platforms\":\"any\",\"collateral_max_age\":\"3w\"}",
     "POLICY_VALUE", "/profiles/p/collateral_max_age", "duration"},
    {"\"platforms\":\"any\"}", "\"platforms\":\"any\",\"collateral_max_age\":\"316224001s\"}",
     "POLICY_VALUE", "/profiles/p/collateral_max_age", "ten years"},
    {"\"platforms\":\"any\"}", "\"platforms\":\"any\",\"collateral_max_age\":\"01d\"}",
     "POLICY_VALUE", "/profiles/p/collateral_max_age", "duration"},
    {"\"platforms\":\"any\"}",
     "\"platforms\":\"any\",\"roots\":[\"" AS "\",\"" AS "\",\"" AS "\",\"" AS "\",\"" AS "\"]}",
     "POLICY_LIMIT", "/profiles/p/roots/4", "more than 4"},
    {"\"platforms\":\"any\"}", "\"platforms\":\"any\",\"roots\":[]}", "POLICY_VALUE",
     "/profiles/p/roots", "empty"},
    {"\"platforms\":\"any\"}", "\"platforms\":\"any\",\"claims\":{\"colour\":\"00\"}}",
     "POLICY_NAME", "/profiles/p/claims/colour", "colour"},
    {"\"platforms\":\"any\"}", "\"platforms\":\"any\",\"colour\":1}", "JSON_UNKNOWN",
     "/profiles/p/colour", "colour"},
    {"\"platforms\":\"any\"}", "\"platforms\":\"any\",\"roots\":\"nobody\"}", "POLICY_VALUE",
     "/profiles/p/roots", "vendor"},
    {"\"platforms\":\"any\"}", "\"platforms\":\"any\",\"roots\":[\"00\"]}", "JSON_LENGTH",
     "/profiles/p/roots/0", ""},
    {"\"platforms\":\"any\"}", "\"platforms\":\"any\",\"config_root\":[]}", "POLICY_VALUE",
     "/profiles/p/config_root", "empty"},
    {"\"platforms\":\"any\"}", "\"platforms\":\"any\",\"tcb\":[]}", "POLICY_VALUE",
     "/profiles/p/tcb", "empty"},
    {"\"platforms\":\"any\"}", "\"platforms\":\"any\",\"memory\":\"clear\"}", "POLICY_VALUE",
     "/profiles/p/memory", "encrypted"},
    {"\"platforms\":\"any\"}", "\"platforms\":\"any\",\"min_svn\":4294967296}", "JSON_RANGE",
     "/profiles/p/min_svn", ""},
    {"\"platforms\":\"any\"}", "\"platforms\":\"any\",\"claims\":{\"misc_select\":\"0102\"}}",
     "JSON_LENGTH", "/profiles/p/claims/misc_select", ""},
    {"\"platforms\":\"any\"}", "\"platforms\":[]}", "POLICY_VALUE", "/profiles/p/platforms",
     "empty"},
    {"\"platforms\":\"any\"}", "\"platforms\":[\"0\"]}", "POLICY_VALUE", "/profiles/p/platforms/0",
     "hex"},
    {"\"platforms\":\"any\"}", "\"platforms\":[\"0g\"]}", "POLICY_VALUE", "/profiles/p/platforms/0",
     "hex"},
    {"\"platforms\":\"any\"}", "\"platforms\":[\"\" ]}", "POLICY_VALUE", "/profiles/p/platforms/0",
     "hex"},
    {"\"platforms\":\"any\"}", "\"platforms\":[\"" TWOS TWOS "00\"]}", "POLICY_VALUE",
     "/profiles/p/platforms/0", "hex"},
    {"\"mrenclave\"", "\"mrtd\"", "JSON_UNKNOWN", "/profiles/p/measurements/mrtd",
     "mrenclave or signer"},
    {"{\"mrenclave\":[\"" AS "\"]}", "{\"signer\":[{\"name\":1}]}", "JSON_UNKNOWN",
     "/profiles/p/measurements/signer/0/name", "name"},
    {"{\"mrenclave\":[\"" AS "\"]}", "{\"signer\":[{\"isv_prod_id\":1}]}", "POLICY_VALUE",
     "/profiles/p/measurements/signer/0", "mrsigner"},
    {"\"tee\":\"sim-sgx\"", "\"tee\":\"custom-\"", "POLICY_NAME", "/profiles/p/tee", "custom-"},
    {"\"tee\":\"sim-sgx\"", "\"tee\":\"custom-01234567890123456789012345678901234567890\"",
     "POLICY_NAME", "/profiles/p/tee", "custom-"},
    {"\"tee\":\"sim-sgx\"", "\"tee\":\"sim-snp\"", "JSON_UNKNOWN",
     "/profiles/p/measurements/mrenclave", "measurement"},
    {"\"profiles\":{\"p\":",
     "\"vault_profiles\":{\"v\":{\"tee\":\"sgx\",\"measurements\":{\"mrenclave\":[\"" AS
     "\"]},\"platforms\":\"any\"}},\"profiles\":{\"p\":",
     "POLICY_VALUE", "/vault_profiles/v", "config_root"},
    {"\"salt\"", "\"owner_quorum\":2,\"salt\"", "POLICY_UNUSABLE", "/owner_quorum", "1 owners"},
    {"\"salt\"", "\"owner_quorum\":0,\"salt\"", "POLICY_UNUSABLE", "/owner_quorum", "quorum"},
    {"[\"export\"]", "[\"exprot\"]", "POLICY_NAME", "/operations/0/allow/0", "exprot"},
    {"[\"export\"]", "[\"promote\"]", "POLICY_VALUE", "/operations/0/allow/0",
     "mutability.profiles"},
    {"[\"export\"]", "[\"activate\"]", "POLICY_VALUE", "/operations/0/allow/0", "consent"},
    {"\"id\":\"end\"", "\"id\":\"boot\"", "POLICY_TWICE", "/operations/1/id", "boot"},
    {"\"id\":\"boot\",", "", "JSON_MISSING", "/operations/0", "id"},
    {"\"allow\":[\"export\"],", "", "POLICY_VALUE", "/operations/0", "allow"},
    {"\"allow\":[\"export\"],", "\"allow\":[],\"deny\":[],", "POLICY_VALUE", "/operations/0",
     "either"},
    {"\"to\":[\"*\"]", "\"to\":[\"apps/one\"]", "POLICY_VALUE", "/operations/1/to", "everybody"},
    {"\"to\":[\"apps/one\"]", "\"to\":[\"apps/two\"]", "POLICY_NAME", "/operations/0/to/0",
     "apps/two"},
    {"\"to\":[\"apps/one\"]", "\"to\":[\"apps\"]", "POLICY_NAME", "/operations/0/to/0",
     "group/name"},
    {"\"to\":[\"apps/one\"]", "\"to\":[\"platforms/dep\"]", "POLICY_VALUE", "/operations/0/to/0",
     "staging"},
    {"\"to\":[\"apps/one\"]", "\"to\":[\"platforms/*\"]", "POLICY_VALUE", "/operations/0/to/0",
     "staging"},
    {"{\"time\":{\"days\":\"mon-fri\"}}", "{}", "JSON_MISSING", "/operations/0/when", "empty"},
    {"{\"time\":{\"days\":\"mon-fri\"}}", "{\"thyme\":{}}", "POLICY_NAME",
     "/operations/0/when/thyme", "thyme"},
    {"{\"time\":{\"days\":\"mon-fri\"}}", "{\"approvals\":{\"of\":[],\"at_least\":0}}",
     "POLICY_VALUE", "/operations/0/when/approvals/at_least", "leave the approvals out"},
    {"{\"time\":{\"days\":\"mon-fri\"}}", "{\"all\":[]}", "POLICY_VALUE", "/operations/0/when/all",
     "empty"},
    {"{\"time\":{\"days\":\"mon-fri\"}}", "{\"time\":{}}", "JSON_MISSING",
     "/operations/0/when/time", "one of"},
    {"\"days\":\"mon-fri\"", "\"days\":\"fri-mon\"", "POLICY_VALUE", "/operations/0/when/time/days",
     "mon-fri"},
    {"\"days\":\"mon-fri\"", "\"hours\":\"22:00-06:00\"", "POLICY_VALUE",
     "/operations/0/when/time/hours", "night"},
    {"\"days\":\"mon-fri\"", "\"from\":\"2026-01-01T00:00:00Z\",\"until\":\"2026-01-01T00:00:00Z\"",
     "POLICY_VALUE", "/operations/0/when/time", "earlier"},
    {"{\"time\":{\"days\":\"mon-fri\"}}", "{\"attested\":{\"profile\":\"x\"}}", "POLICY_NAME",
     "/operations/0/when/attested/profile", "`x`"},
    {"{\"time\":{\"days\":\"mon-fri\"}}", "{\"not\":{\"attested\":{\"profile\":\"p\"}}}",
     "POLICY_VALUE", "/operations/0/when/not/attested", "withhold"},
    {"{\"time\":{\"days\":\"mon-fri\"}}",
     "{\"not\":{\"any\":[{\"attested\":{\"profile\":\"p\"}}]}}", "POLICY_VALUE",
     "/operations/0/when/not/any/0/attested", "withhold"},
    {"{\"time\":{\"from\":\"2030-01-01T00:00:00Z\"}}", "{\"attested\":{\"profile\":\"p\"}}",
     "POLICY_VALUE", "/operations/1/when/attested", "withhold"},
    {"\"expires\":\"never\"", "\"expires\":\"soon\"", "TIME_FORMAT", "/lifecycle/expires", ""},
    {"\"expires\":\"never\"", "\"replicas\":17", "POLICY_VALUE", "/lifecycle/replicas", "replicas"},
    {"\"lifecycle\"", "\"mutability\":{\"apps\":{\"by\":[]}},\"lifecycle\"", "POLICY_NAME",
     "/mutability/apps", "principals.apps"},
    {"\"lifecycle\"",
     "\"mutability\":{\"profiles\":{\"by\":[\"owner/*\"],\"approvals\":{}}},\"lifecycle\"",
     "JSON_MISSING", "/mutability/profiles/approvals", "at_least and fresh_for"},
    {"\"lifecycle\"",
     "\"mutability\":{\"profiles\":{\"by\":[\"owner/*\"]},\"operations\":{\"by\":[\"owner/"
     "*\",\"clients/ci\"]}},\"lifecycle\"",
     "POLICY_WEAK", "/mutability/operations", "same `by`"},
    {"\"lifecycle\"", "\"mutability\":{\"profiles\":{\"by\":[\"*\"]}},\"lifecycle\"", "POLICY_WEAK",
     "/mutability/profiles/by", "name the"},
    {"\"lifecycle\"", "\"mutability\":{},\"lifecycle\"", "POLICY_UNUSABLE", "/mutability",
     "sealed"},
    {"\"to\":[\"*\"],\"when\":{\"time\":{\"from\":\"2030-01-01T00:00:00Z\"}}",
     "\"to\":[\"*\"]}],\"mutability\":{\"narrow\":{\"by\":[\"owner/"
     "*\"]}},\"vault_profiles\":{},\"profiles_\":[{",
     "JSON_UNKNOWN", "/profiles_", ""},
};

TEST(every_refusal_says_what_where_and_what_to_do)
{
    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++) {
        struct pl_policy *p;
        struct pl_refusal why;
        const char *text = with(refusals[i].old, refusals[i].new);
        pl_err e = pl_policy_load(&p, c, pl_span_str(text), &why);
        CHECK(p == NULL);
        bool good = CHECK(strcmp(pl_code_name(pl_err_code(e)), refusals[i].code) == 0);
        good = CHECK(strcmp(why.pointer, refusals[i].pointer) == 0) && good;
        good = CHECK(refusals[i].word[0] == '\0' || strstr(why.text, refusals[i].word)) && good;
        good = CHECK(why.text[0] != '\0') && good;
        if (!good)
            printf("# row %zu (%s): %s at '%s': %s\n", i, refusals[i].new,
                   pl_code_name(pl_err_code(e)), why.pointer, why.text);
    }
}

/* A kind of two forms names the other one. */
TEST(a_principal_is_told_what_it_needs)
{
    static const char *const rows[][2] = {
        {"key", "a principal of kind `key` needs spki_sha256, or else ca_sha256"},
        {"passkey", "a principal of kind `passkey` needs credential_id"},
        {"oidc", "a principal of kind `oidc` needs issuer"},
        {"oidc\",\"issuer\":\"i", "a principal of kind `oidc` needs sub, or else roles"},
        {"tee", "a principal of kind `tee` needs profiles"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char kind[64];
        struct pl_policy *p;
        struct pl_refusal why;
        snprintf(kind, sizeof(kind), "\"kind\":\"%s\"", rows[i][0]);
        const char *text = with("\"kind\":\"key\",\"spki_sha256\":\"" ONES "\"", kind);
        CHECK_ERR(pl_policy_load(&p, c, pl_span_str(text), &why), JSON_MISSING);
        if (!CHECK(strcmp(why.text, rows[i][1]) == 0))
            printf("# %s\n", why.text);
    }
}

/* Words of a document are printed, and whoever wrote them may be hostile. */
TEST(a_refusal_shows_forty_bytes_and_nothing_but_text)
{
#define FORTY "0123456789012345678901234567890123456789"
    static const char *const rows[][2] = {
        {FORTY, "`" FORTY "`"},
        {FORTY "0", "`" FORTY "...`"},
        {" ~\xc3\xa9", "` ~??`"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        char field[64];
        struct pl_policy *p;
        struct pl_refusal why;
        snprintf(field, sizeof(field), "\"%s\"", rows[i][0]);
        CHECK_ERR(pl_policy_load(&p, c, pl_span_str(with("\"lifecycle\"", field)), &why),
                  JSON_UNKNOWN);
        CHECK(strstr(why.text, rows[i][1]) != NULL);
    }
}

TEST(a_key_nobody_can_use_or_change_needs_sealed)
{
    struct pl_policy *p;
    struct pl_refusal why;
    const char *dead = with("\"allow\":[\"export\"]", "\"allow\":[\"describe\"]");
    CHECK_OK(pl_policy_load(&p, c, pl_span_str(dead), &why)); /* the owner may add a rule */
    pl_policy_free(p);
    p = load(with("\"expires\":\"never\"", "\"sealed\":true"));
    CHECK(p && pl_policy_lifecycle(p)->sealed);
    pl_policy_free(p);
    CHECK_ERR(pl_policy_load(&p, c,
                             pl_span_str(with("\"lifecycle\":{\"expires\":\"never\"}",
                                              "\"lifecycle\":{\"sealed\":true},\"mutability\":{"
                                              "\"profiles\":{\"by\":[\"owner/*\"]}}")),
                             &why),
              POLICY_VALUE);
    CHECK(strcmp(why.pointer, "/lifecycle/sealed") == 0);
}

TEST(zero_means_no)
{
    struct pl_decision zero = {0};
    CHECK(zero.verdict == PL_DENY);
    struct pl_policy *p = load(base);
    NEED(p != NULL);
    struct pl_facts nothing = {0};
    CHECK(pl_policy_evaluate(p, &nothing, NULL).verdict == PL_DENY);
    for (unsigned op = 0; op <= PL_OP_COUNT; op++) {
        struct pl_facts stranger = {.op = (enum pl_op)op, .now = {1767600000, 1767600000}};
        CHECK(pl_policy_evaluate(p, &stranger, NULL).verdict == PL_DENY);
    }
    /* The owner changes no field that there is not. */
    struct pl_facts owner = {.op = PL_OP_UPDATE_POLICY, .is = pl_policy_group(p, PL_GROUP_OWNER)};
    for (unsigned g = 0; g < 32; g++) {
        owner.changes = UINT32_C(1) << g;
        bool may = g >= PL_GUARD_MANAGERS && g <= PL_GUARD_LIFECYCLE && g != PL_GUARD_OWNER_QUORUM;
        if (g < PL_GUARD_LIFECYCLE_ACTS || g >= PL_GUARD_COUNT)
            CHECK((pl_policy_evaluate(p, &owner, NULL).verdict == PL_ALLOW) == may);
    }
    pl_policy_free(p);
}

TEST(callers_become_principals_only_by_proof)
{
    struct pl_policy *p = load(base);
    NEED(p != NULL);
    uint8_t me[32], stranger[2][32] = {{0}};
    memset(me, 0x11, 32);
    struct pl_interval monday = {1767600000, 1767600000};
    struct pl_caller who = {.client_spki_sha256 = me, .now = monday};
    struct pl_facts f;
    pl_policy_facts(&f, p, &who);
    CHECK(f.is == pl_policy_group(p, PL_GROUP_OWNER) && f.maybe == 0 && f.consent == 0);
    struct pl_signer signer[2] = {{.form = PL_PROOF_JWS}, {.form = PL_PROOF_JWS}};
    who = (struct pl_caller){.request = signer, .requests = 2, .now = monday};
    pl_policy_facts(&f, p, &who);
    CHECK(f.is == 0);
    memcpy(signer[1].authenticator, me, 32);
    pl_policy_facts(&f, p, &who);
    CHECK(f.is == pl_policy_group(p, PL_GROUP_OWNER));
    memcpy(stranger[1], me, 32);
    who = (struct pl_caller){.consent_sha256 = stranger, .consents = 2, .now = monday};
    pl_policy_facts(&f, p, &who);
    CHECK(f.is == 0 && f.consent == pl_policy_group(p, PL_GROUP_OWNER)); /* never a principal */
    f.op = PL_OP_CREATE;
    CHECK(pl_policy_evaluate(p, &f, NULL).basis == PL_BASIS_CONSENT);
    f.op = PL_OP_DELETE;
    CHECK(pl_policy_evaluate(p, &f, NULL).verdict == PL_DENY);
    struct pl_claims claims = {.tee = PL_TEE_SGX, .name = "sim-sgx"};
    who = (struct pl_caller){.claims = &claims, .now = monday};
    pl_policy_facts(&f, p, &who);
    CHECK(f.is == 0 && f.profile_is == 0);
    pl_policy_free(p);
}

static bool is_application(const char *platforms, const struct pl_claims *claims)
{
    char profile[512];
    snprintf(profile, sizeof(profile),
             "\"custom-tpm\",\"roots\":[\"" ONES "\"],\"measurements\":{\"pcr11\":[\"" AS "\"]},"
             "\"memory\":\"host_readable\",\"platforms\":%s",
             platforms);
    struct pl_policy *p =
        load(with("\"sim-sgx\",\"measurements\":{\"mrenclave\":[\"" AS "\"]},\"platforms\":\"any\"",
                  profile));
    struct pl_facts f = {0};
    if (p)
        pl_policy_facts(&f, p, &(struct pl_caller){.claims = claims, .now = {1000, 1000}});
    pl_policy_free(p);
    return f.is != 0;
}

TEST(a_rented_machine_is_an_application_only_if_the_profile_lists_it)
{
    struct pl_claims claims = {.tee = PL_TEE_TPM,
                               .trust = PL_TRUST_CUSTOM,
                               .name = "custom-tpm",
                               .memory = PL_MEMORY_HOST_READABLE,
                               .tcb.status = PL_TCB_NOT_RATED,
                               .latest_s = 2000,
                               .platform_id_n = 32};
    memset(claims.root_spki_sha256, 0x11, 32);
    memset(claims.platform_id, 0x22, 32);
    CHECK_OK(pl_claim_put(&claims, PL_CLAIM_PCR11, test_hex(AS)));
    CHECK(is_application("\"any\"", &claims));
    CHECK_OK(pl_claim_put(&claims, PL_CLAIM_PROVIDER, PL_LIT("azure")));
    CHECK(!is_application("\"any\"", &claims));
    CHECK(!is_application("[\"" ONES "\"]", &claims));
    CHECK(is_application("[\"" TWOS "\"]", &claims));
}

static void check_example(const char *name, bool loads, const char *word)
{
    char path[512];
    snprintf(path, sizeof(path), "%s/examples/%s", PL_SOURCE_ROOT, name);
    struct pl_span text = test_file(path);
    struct pl_policy *p;
    struct pl_refusal why;
    NEED(CHECK(text.p != NULL));
    pl_err e = pl_policy_load(&p, c, text, &why);
    if (!CHECK((e == PL_OK) == loads) || !CHECK(loads || strstr(why.text, word)))
        printf("# %s: %s: %s\n", name, why.pointer, why.text);
    pl_policy_free(p);
    free((void *)(uintptr_t)text.p);
}

TEST(examples_load)
{
    check_example("disk.json", true, "");
    check_example("disk-office-hours.json", true, "");
    check_example("disk-two-of-three-owners.json", true, "");
    check_example("disk-sealed.json", true, "");
    check_example("full.json", true, "");
}

/* 64 owners, two at each issuer; 16 must approve of so many, from the last one down. */
static pl_err crowd_loads(unsigned of, unsigned step, const char *by)
{
    static char text[16384];
    struct pl_policy *p;
    int n = snprintf(text, 128,
                     "{\"pleiad_policy\":1,\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"owner_quorum\":1,"
                     "\"principals\":{\"owner\":{");
    for (unsigned i = 0; i < PL_POLICY_PRINCIPALS; i++)
        n += snprintf(text + n, 128,
                      "%s\"%02u\":{\"kind\":\"oidc\",\"issuer\":\"https://%u\",\"sub\":\"%u\"}",
                      i ? "," : "", i, i / 2, i);
    n += snprintf(text + n, 256,
                  "}},\"operations\":[],\"mutability\":{\"operations\":{\"by\":[\"%s\"],"
                  "\"approvals\":{\"at_least\":16,\"fresh_for\":\"1h\",\"of\":[",
                  by);
    for (unsigned i = 0; i < of; i++)
        n += snprintf(text + n, 16, "%s\"owner/%02u\"", i ? "," : "", 63 - i * step);
    snprintf(text + n, 8, "]}}}}");
    pl_err e = pl_policy_load(&p, c, pl_span_str(text), NULL);
    pl_policy_free(p);
    return e;
}

TEST(approvers_count_by_issuer_among_as_many_as_there_can_be)
{
    CHECK_OK(crowd_loads(64, 1, "owner/63"));
    CHECK_ERR(crowd_loads(30, 1, "owner/00"), POLICY_UNUSABLE); /* 15 issuers */
    CHECK_OK(crowd_loads(31, 1, "owner/63"));                   /* 62 approves in his place */
    CHECK_ERR(crowd_loads(31, 1, "owner/33"), POLICY_UNUSABLE); /* nobody in his */
    CHECK_ERR(crowd_loads(16, 2, "owner/63"), POLICY_UNUSABLE);
    CHECK_OK(crowd_loads(16, 2, "owner/62"));
    CHECK_OK(crowd_loads(17, 2, "owner/63"));
}

/* Judges the evidence of a vault that `team` can open, or of a sealed vault if that is NULL. */
static pl_err check_unlock(const char *policy, const char *team)
{
    struct pl_claims vault = {.has_pleiad = true};
    uint8_t sealed[32];
    if (team) {
        CHECK_OK(pl_team_operator(c, sealed, test_hex(team).p));
        CHECK_OK(pl_unlock_operator(c, vault.pleiad.unlock, sealed));
    }
    struct pl_policy *p = load(policy);
    const pl_err e = p ? pl_policy_check_unlock(c, p, &vault) : PL_FAIL(POLICY_VALUE);
    pl_policy_free(p);
    return e;
}

TEST(a_policy_accepts_unlockable_vaults_of_its_own_team_only)
{
    const char *const consenting[] = {
        with("\"expires\":\"never\"", "\"unlock\":{\"team\":\"" ONES "\"}"),
        "{\"pleiad_policy\":1,\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"principals\":{\"owner\":{"
        "\"us\":"
        "{\"kind\":\"team\",\"team\":\"" ONES "\"}}},\"operations\":[],"
        "\"vault_profiles\":{\"v\":{\"team\":\"" ONES "\"}},"
        "\"mutability\":{\"vault_profiles\":{\"by\":[\"owner/*\"]}}}"};
    for (size_t i = 0; i < 2; i++) {
        CHECK_OK(check_unlock(consenting[i], ONES));
        CHECK_OK(check_unlock(consenting[i], NULL));
        CHECK_ERR(check_unlock(consenting[i], TWOS), UNLOCK_POLICY);
    }
    CHECK_OK(check_unlock(base, NULL));
    CHECK_ERR(check_unlock(base, ONES), UNLOCK_POLICY);
}

TEST_MAIN()
