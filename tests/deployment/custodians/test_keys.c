/* A custodian's entry in the roster: what its signature covers, who verifies it, and which keys it
 * opens. In place of OpenPGP, a ciphertext is its plaintext and a signature is a digest. */
#include "client/approvals/approval.h"
#include "client/backup/instance.h"
#include "client/custodians/custodian.h"
#include "deployment/backup/rows.h"

#define FINGERPRINT "0123456789012345678901234567890123456789"

static struct pl_app app;
static struct pl_api_team_custodian entry[2], earlier[2]; /* the second has renewed their key */
#define before earlier[1]
static struct pl_roster current, next, *chain[] = {&current, &next};
static struct pl_vault_list list = {.chain = {chain, 2, 2}};
static struct pl_anchor anchor = {.list = &list};
static struct pl_team team = {.app = &app, .anchor = &anchor};

static pl_err copy(void *arg, const char *fingerprint, struct pl_bytes in, uint8_t *out, size_t *n)
{
    (void)arg, (void)fingerprint;
    memcpy(out, in.p, *n = in.n);
    return PL_OK;
}

static pl_err sign(void *arg, const char *fingerprint, struct pl_bytes in, uint8_t *out, size_t *n)
{
    (void)arg, (void)fingerprint;
    *n = PL_SHA256_BYTES;
    return pl_sha256_one(app.crypto, out, pl_span_of(in));
}

static pl_err verify(void *arg, const char *fingerprint, struct pl_bytes text,
                     struct pl_bytes signature)
{
    (void)arg, (void)fingerprint;
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_sha256_one(app.crypto, digest, pl_span_of(text)));
    return FAILS_IF(!pl_span_eq(PL_ARR(digest), pl_span_of(signature)), CUSTODIAN_SIGNATURE);
}

static pl_err verify_with(struct pl_bytes keyring, const char *fingerprint, struct pl_bytes text,
                          struct pl_bytes signature)
{
    (void)keyring;
    return verify(NULL, fingerprint, text, signature);
}

static const struct pl_openpgp openpgp = {
    .encrypt = copy, .decrypt = copy, .sign = sign, .verify = verify};

static void begin(void)
{
    static struct pl_api_team_custodian made[2];
    static struct pl_parsed memory[2];
    static struct pl_wr text[2];
    if (!app.crypto)
        CHECK_OK(pl_crypto_new(&app.crypto));
    for (size_t i = 0; i < 2 && !text[i].n; i++) {
        text[i] = pl_wr_heap(8192);
        CHECK_OK(pl_custodian_generate(&text[i], &team,
                                       (struct pl_custodian_name){"Ada", FINGERPRINT}, &openpgp));
        CHECK_OK(pl_parse(&memory[i], PL_API_team_custodian, &made[i], pl_wr_span(&text[i])));
    }
    before = made[0];
    earlier[0] = entry[0] =
        (struct pl_api_team_custodian){.name = "Bo", .fingerprint = "B", .key = {9}};
    entry[1] = made[1];
    current = (struct pl_roster){.m = {.serial = 2, .custodians = {earlier, 2}}};
    next = (struct pl_roster){.m = {.serial = 3, .custodians = {entry, 2}}};
}

static pl_err review(const char *keyring)
{
    struct pl_approval_content content = {.roster = {.current = &current, .next = &next}};
    return pl_custodian_verify_request(&(struct pl_approval){.content = &content},
                                       (struct pl_bytes){keyring, strlen(keyring)}, verify_with);
}
#define REVIEW(code, keyring, ...) (begin(), __VA_ARGS__, CHECK_ERR(review(keyring), code))

TEST(a_signer_verifies_each_new_signature_of_a_custodian)
{
    REVIEW(OK, "keyring", entry[1].name = "Ada");
    REVIEW(CUSTODIAN_SIGNATURE, "keyring", entry[1].name = "Eve");
    REVIEW(CUSTODIAN_SIGNATURE, "keyring", entry[1].key[31] ^= 1);
    REVIEW(CUSTODIAN_SIGNATURE, "keyring", entry[1].signing_key[31] ^= 1);
    REVIEW(CUSTODIAN_SIGNATURE, "keyring", entry[1].sealed = before.sealed);
    CHECK_ERR(pl_custodian_verify(&team, &entry[1], &openpgp), CUSTODIAN_SIGNATURE);
    REVIEW(CUSTODIAN_SIGNATURE, "keyring", next.team[31] = 1);
    REVIEW(CUSTODIAN_SIGNATURE, "keyring", entry[1].name = "Eve", before = entry[1]);
}

TEST(only_an_unchanged_entry_needs_no_signature)
{
    REVIEW(OK, "keyring", entry[0].key[0] = 9);
    REVIEW(TEAM_CHANGE, "keyring", entry[0].key[31] ^= 1);
    REVIEW(TEAM_CHANGE, "keyring", entry[0].fingerprint = "C");
    REVIEW(TEAM_CHANGE, "keyring", entry[1].has_signature = false);
}

TEST(only_an_unchanged_entry_needs_no_certificate)
{
    REVIEW(OK, "", before = entry[1]);
    REVIEW(TEAM_CHANGE, "", before = entry[1], current.m.serial = 1);
    REVIEW(TEAM_CHANGE, "", before = entry[1], before.name = "Eve");
    REVIEW(TEAM_CHANGE, "", before = entry[1], before.key[31] ^= 1);
    REVIEW(TEAM_CHANGE, "", before = entry[1], before.signing_key[31] ^= 1);
    REVIEW(TEAM_CHANGE, "", before = entry[1], before.hybrid_key = PL_LIT("other"));
    REVIEW(TEAM_CHANGE, "", before = entry[1], before.sealed.n--);
    REVIEW(TEAM_CHANGE, "", before = entry[1], before.signature.n--);
}

static void close_custodian(struct pl_custodian **c) { pl_custodian_close(*c); }

TEST(a_seed_must_give_the_listed_keys)
{
    struct pl_custodian *c PL_CLEANUP(close_custodian) = NULL;
    const struct pl_holder_keys *keys;
    begin();
    CHECK(memcmp(before.key, entry[1].key, sizeof(before.key)) != 0);
    CHECK_ERR(pl_custodian_open(&c, &team, "C", &openpgp), CUSTODIAN_UNKNOWN);
    NEED(CHECK_OK(pl_custodian_open(&c, &team, FINGERPRINT, &openpgp)));
    CHECK_OK(pl_custodian_entry_keys(&keys, c, &before));
    before.key[31] ^= 1;
    CHECK_ERR(pl_custodian_entry_keys(&keys, c, &before), CUSTODIAN_KEY);
    entry[1].signing_key[31] ^= 1;
    CHECK_ERR(pl_custodian_entry_keys(&keys, c, &entry[1]), CUSTODIAN_KEY);
}

TEST(a_custodian_opens_what_was_sealed_to_their_present_or_earlier_key)
{
    struct pl_custodian *c PL_CLEANUP(close_custodian) = NULL;
    struct pl_api_root_part part = {0};
    struct pl_parts parts = {.m.custodians = {&part, 1}};
    uint8_t instance[32];
    begin();
    NEED(CHECK_OK(pl_custodian_open(&c, &team, FINGERPRINT, &openpgp)));
    CHECK_ERR(pl_custodian_check(c, &parts), UNLOCK_HOLDER);
    memcpy(part.holder, before.key, sizeof(part.holder));
    CHECK(pl_custodian_part(c, &parts) == &part);
    parts.m.team[31] = 1;
    CHECK_ERR(pl_custodian_check(c, &parts), ROSTER_TEAM);
    for (size_t i = 0; i < 2; i++) {
        struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_INSTANCE_FILE_BYTES);
        CHECK_OK(pl_instance_seal(&file, app.crypto, chain[i], ID(i + 1)));
        CHECK(pl_instance_open(instance, c, pl_wr_span(&file)) == PL_OK && instance[0] == i + 1);
        team.info.id[31] = 1;
        CHECK_ERR(pl_instance_open(instance, c, pl_wr_span(&file)), BACKUP_DAMAGED);
        team.info.id[31] = 0;
    }
}

TEST_MAIN()
