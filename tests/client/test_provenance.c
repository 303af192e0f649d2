/* An agent or an application uses a key only if its vaults say that nobody has planted it. */
#include "client/creation/provenance.c" /* NOLINT(bugprone-suspicious-include) */
#include "client/records/kinds/application.h"
#include "tests/client/rows.h"

#define NAME "app.shop..db"
#define OTHER_PUBLIC_KEY PL_LIT("another public key, of 32 bytes.")

static struct draft at_vaults;
static struct pl_api_key_statement *const said = at_vaults.said;
static struct pl_hsm_key opened;
static struct pl_replica holder[LISTED];
static struct pl_known_version first_version;

/* The key was created under the approved policy `shop`. */
static void key_of(enum pl_key_type type, unsigned k)
{
    static const typeof(*client.roster.approved.v) approved[] = {{.name = "other", .sha256 = {1}},
                                                                 {.name = "shop"}};
    client_reset();
    client.roster.approved = (struct pl_approved_policies){approved, 2};
    draft_begin(&at_vaults, NAME, type, k, LISTED);
    first_version = (struct pl_known_version){.version = 1};
    if (said->public_key.n)
        memcpy(first_version.pub, said->public_key.p, said->public_key.n);
    for (size_t i = 0; i < LISTED; i++) {
        const struct pl_priv signer = numbered_key(at_vaults.signer[i]);
        CHECK_OK(pl_priv_public(client.app.crypto, &holder[i].signer, &signer));
        said[i].has_provenance = said[i].has_approved_policy = said[i].has_kv = true;
        said[i].provenance = PL_API_PROVENANCE_MEMBER;
        said[i].approved_policy = "shop";
        said[i].has_created_latest = true;
        said[i].created_latest = client.roster.m.date;
    }
    struct pl_wr *descriptor = client_buffer();
    pl_wr_bytes(descriptor, draft_text(&at_vaults));
    opened = (struct pl_hsm_key){.hsm = &client.hsm,
                                 .opened = &opened,
                                 .type = type,
                                 .descriptor = *descriptor,
                                 .replica = holder,
                                 .replicas = LISTED,
                                 .threshold = k > 1 ? k : 0,
                                 .known = (uint8_t *)&first_version,
                                 .known_n = 1};
    memcpy(opened.commitment, said->commitment, sizeof(opened.commitment));
}

static void replicas(void) { key_of(PL_KEY_ED25519, 1); }
static void members(void) { key_of(PL_KEY_ED25519, 2); }
static void shares(void) { key_of(PL_KEY_RAW_SHARE, 2); }
static void describe(unsigned vaults) { AT(vaults, draft_describe(&at_vaults, i, "active")); }
static void deny(unsigned vaults) { AT(vaults, client.answer[i].error = PL_FAIL(DENIED)); }

static pl_err agent_hears(unsigned vaults)
{
    struct inquiry q = {.rosters = &client.list.chain, .crypto = client.app.crypto, .key = &opened};
    describe(vaults);
    return inquire(&q, &opened);
}

static void older_than_annex(void)
{
    replicas();
    client.roster.m.date++;
}

TEST(an_agent_needs_its_own_policy_or_the_quorums_consent)
{
    ROW(replicas(), agent_hears(A) == PL_OK);
    ROW(replicas(), agent_hears(D) == PL_OK);
    ROW(replicas(), agent_hears(0) != PL_OK);
    ROW(replicas(), said->approved_policy = "other", FAILS(agent_hears(A), DENIED));
    ROW(replicas(), said->has_approved_policy = false, FAILS(agent_hears(A), DENIED));
    ROW(replicas(), said->has_approved_policy = false, said->provenance = PL_API_PROVENANCE_QUORUM,
        agent_hears(A) == PL_OK);
    ROW(replicas(), said->has_provenance = false, agent_hears(A) != PL_OK);
    ROW(replicas(), said->type = "x25519", FAILS(agent_hears(A), ANCHOR_STATEMENT));
    ROW(replicas(), said->commitment[31] ^= 1, FAILS(agent_hears(A), ANCHOR_STATEMENT));
    ROW(replicas(), said->public_key = OTHER_PUBLIC_KEY, FAILS(agent_hears(A), ANCHOR_STATEMENT));
    ROW(replicas(), deny(A), agent_hears(0) != PL_OK);
    ROW(older_than_annex(), deny(A), agent_hears(0) == PL_OK);
    ROW(older_than_annex(), agent_hears(0) != PL_OK);
    ROW(older_than_annex(), deny(A), holder->signer.raw[31] ^= 1, agent_hears(0) != PL_OK);
    ROW(older_than_annex(), deny(A), first_version.pub[0] ^= 1,
        FAILS(agent_hears(0), ANCHOR_STATEMENT));
    ROW(older_than_annex(), said->approved_policy = "other", FAILS(agent_hears(A), DENIED));
}

static pl_err pending_with(unsigned contradicting)
{
    AT(contradicting, said[i].commitment[0] ^= 1);
    describe(contradicting);
    return pl_hsm_key_check_pending(&opened);
}

TEST(two_vaults_must_contradict_a_pending_descriptor_while_one_is_silent)
{
    ROW(replicas(), describe(D), pending_with(A | B) == PL_OK);
    ROW(replicas(), FAILS(pending_with(A | B), DENIED));
    ROW(replicas(), pl_err_may_pass(pending_with(A)));
    ROW(replicas(), deny(B | C | D), FAILS(pending_with(A), DENIED));
}

static bool is_kv_key(unsigned vaults)
{
    uint8_t policy[PL_KV_POLICY_ID];
    describe(vaults);
    return ask_kv_policy(policy, &opened) == PL_OK && CHECK(pl_span_zero(PL_ARR(policy)));
}

TEST(k_members_must_agree_on_a_kv_keys_policy)
{
    ROW(members(), is_kv_key(A | B));
    ROW(members(), !is_kv_key(A));
    ROW(members(), said->has_kv = false, !is_kv_key(A | B));
    ROW(members(), said->kv[30] = 1, !is_kv_key(A | B));
    ROW(members(), said->kv[30] = 1, is_kv_key(A | B | C));
}

static pl_err application_hears(unsigned vaults)
{
    static max_align_t device;
    client.app.tee = (void *)&device;
    describe(vaults);
    return pl_application_check_key(&client.hsm, NAME, pl_wr_span(&opened.descriptor));
}

TEST(an_application_needs_enough_holders_to_name_its_template)
{
    ROW(replicas(), application_hears(A) == PL_OK);
    ROW(replicas(), application_hears(0) != PL_OK);
    ROW(replicas(), said[3].approved_policy = "shop2",
        FAILS(application_hears(A | D), RECORD_OTHER_KEY));
    ROW(replicas(), said->has_approved_policy = false, said->provenance = PL_API_PROVENANCE_QUORUM,
        FAILS(application_hears(A), RECORD_OTHER_KEY));
    ROW(replicas(), said->commitment[31] ^= 1, application_hears(A) != PL_OK);
    ROW(replicas(), said->type = "x25519", application_hears(A) != PL_OK);
    ROW(replicas(), said->public_key = OTHER_PUBLIC_KEY, application_hears(A) != PL_OK);
    ROW(replicas(), said->public_key = OTHER_PUBLIC_KEY, said->version = 2,
        application_hears(A) == PL_OK);
    ROW(replicas(), FAILS(pl_application_check_key(&client.hsm, "db", draft_text(&at_vaults)),
                          RECORD_OTHER_KEY));
    ROW(members(), application_hears(A | B) == PL_OK);
    ROW(members(), application_hears(A) != PL_OK);
    ROW(members(), said->has_member = false, application_hears(A | B) != PL_OK);
    ROW(members(), said->has_threshold = false, application_hears(A | B) != PL_OK);
    ROW(shares(), application_hears(A | B | C) == PL_OK);
    ROW(shares(), application_hears(A | B) != PL_OK);
}
