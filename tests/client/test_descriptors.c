/* What a client checks in a descriptor before it contacts a vault. */
#include "client/ask.h"
#include "client/records/register/abridged.h"
#include "client/records/sync/bundle.h"
#include "client/records/sync/lineage.h"
#include "tests/client/rows.h"

#include <string.h>

#define REFUSED(code) FAILS(verify(), code)

enum { ROOT = 20 };

static const uint8_t other[32] = {9};
static struct draft d;
static struct pl_api_key_statement *const last = &d.said[2];
static struct pl_recover_order order;
static struct pl_owner_cert cert[LISTED];
static uint8_t certifier; /* of the last vault; 0: the key is a team's */

static void begin(enum pl_key_type type, unsigned k)
{
    client_reset();
    draft_begin(&d, "db", type, k, 3);
    order = (struct pl_recover_order){.anchor = &client.anchor, .name = "db"};
    certifier = 0;
}

static void shares(void) { begin(PL_KEY_RAW_SHARE, 2); }
static void replicas(void) { begin(PL_KEY_ED25519, 1); }
static void members(void) { begin(PL_KEY_ED25519, 2); }

static void owned(void)
{
    const struct pl_priv root = numbered_key(ROOT);
    shares();
    certifier = ROOT;
    client.anchor.team = false;
    CHECK_OK(pl_priv_public(client.app.crypto, &client.anchor.owner, &root));
    for (size_t i = 0; i < d.m.n; i++)
        cert[i] = (struct pl_owner_cert){.id = {client.anchor.id[0]},
                                         .handle = {d.vault[i].handle[0]},
                                         .vault_id = {d.vault[i].vault_id[0]},
                                         .owner_sha256 = {client.anchor.owner_sha256[0]}};
}

static void write_descriptor(void)
{
    for (size_t i = 0; certifier && i < d.m.n; i++) {
        const struct pl_priv root = numbered_key(i == 2 ? certifier : ROOT);
        struct pl_wr *text = client_buffer();
        CHECK_OK(pl_owner_cert_sign(text, client.app.crypto, &cert[i], &root));
        d.vault[i].certificate = pl_wr_span(text);
    }
    const struct pl_span text = draft_text(&d);
    order.descriptor = text.p;
    order.descriptor_bytes = text.n;
}

static pl_err verify(void)
{
    static struct pl_descriptor_info info;
    write_descriptor();
    return pl_descriptor_verify(&info, &client.app, &order);
}

static void add_owner(void) { d.owner[2][last->owners.n++] = PL_ARR(other); }

TEST(a_descriptor_is_of_the_key_that_the_caller_means)
{
    ROW(shares(), verify() == PL_OK);
    ROW(shares(), order.name = "db2", REFUSED(ANCHOR_KEY));
    ROW(shares(), order.name = "d", REFUSED(ANCHOR_KEY));
    ROW(shares(), order.name = d.m.name = "other", REFUSED(ANCHOR_KEY));
    ROW(shares(), d.m.key_id[31] ^= 1, REFUSED(ANCHOR_KEY));
    ROW(shares(), client.anchor.has_instance = false, REFUSED(ANCHOR_KEY));
    ROW(shares(), order.bound = other, REFUSED(ANCHOR_BOUND));
    ROW(shares(), client.anchor.k = 3, REFUSED(ANCHOR_FEW));
    ROW(shares(), d.m.k = 1, REFUSED(DESCRIPTOR_FORM));
    ROW(shares(), d.m.k = 4, REFUSED(DESCRIPTOR_FORM));
    ROW(shares(), d.m.n = 4, REFUSED(DESCRIPTOR_FORM));
    ROW(shares(), d.vault[2].vault_id[0] = 1, REFUSED(DESCRIPTOR_FORM));
    ROW(replicas(), d.vault[2].vault_id[0] = 2, REFUSED(DESCRIPTOR_FORM));
}

TEST(a_commitment_covers_every_term_of_a_split)
{
    ROW(shares(), d.m.k = 3, REFUSED(ANCHOR_COMMITMENT));
    ROW(shares(), d.m.vaults.n = d.m.n = 2, REFUSED(ANCHOR_COMMITMENT));
    ROW(shares(), d.m.bound[31] = 1, REFUSED(ANCHOR_COMMITMENT));
    ROW(shares(), d.m.split_id[15] = 1, REFUSED(ANCHOR_COMMITMENT));
    ROW(shares(), d.m.link_secret[31] = 1, REFUSED(ANCHOR_COMMITMENT));
    ROW(shares(), AT(A | B | C, d.said[i].generation = d.m.generation = 1),
        REFUSED(ANCHOR_COMMITMENT));
    ROW(shares(), last->generation = 1, REFUSED(ANCHOR_COMMITMENT));
    ROW(shares(), last->has_generation = false, REFUSED(ANCHOR_COMMITMENT));
    ROW(shares(), last->has_commitment = false, REFUSED(ANCHOR_COMMITMENT));
    ROW(replicas(), last->commitment[31] ^= 1, REFUSED(ANCHOR_COMMITMENT));
}

TEST(each_vault_has_stated_what_its_entry_says)
{
    ROW(replicas(), verify() == PL_OK);
    ROW(replicas(), last->vault_id[31] = 1, REFUSED(ANCHOR_STATEMENT));
    ROW(replicas(), last->handle[15] = 1, REFUSED(ANCHOR_STATEMENT));
    ROW(replicas(), last->policy_sha256[31] = 1, REFUSED(ANCHOR_STATEMENT));
    ROW(replicas(), last->type = "p256", REFUSED(ANCHOR_STATEMENT));
    ROW(replicas(), d.owner[2][0] = PL_ARR(other), REFUSED(ANCHOR_STATEMENT));
    ROW(replicas(), add_owner(), REFUSED(ANCHOR_STATEMENT));
    ROW(replicas(), last->other_owners = last->has_other_owners = true, REFUSED(ANCHOR_STATEMENT));
    ROW(members(), verify() == PL_OK);
    ROW(members(), d.m.k = 1, REFUSED(ANCHOR_STATEMENT));
    ROW(members(), last->custody = PL_API_CUSTODY_REPLICATED, REFUSED(ANCHOR_STATEMENT));
    ROW(members(), last->threshold = 3, REFUSED(ANCHOR_STATEMENT));
    ROW(members(), last->has_member = false, REFUSED(ANCHOR_STATEMENT));
    ROW(members(), last->member = 2, REFUSED(ANCHOR_STATEMENT));
    ROW(members(), last->member = 4, REFUSED(ANCHOR_STATEMENT));
    ROW(members(), last->members.n = 4, REFUSED(ANCHOR_STATEMENT));
    ROW(members(), d.member[2][0] = PL_ARR(other), REFUSED(ANCHOR_STATEMENT));
    ROW(members(), d.member[0][2] = PL_ARR(other), REFUSED(ANCHOR_STATEMENT));
    ROW(members(), last->membership[31] = 1, REFUSED(ANCHOR_STATEMENT));
    ROW(members(), d.said[0].has_membership = false, REFUSED(ANCHOR_STATEMENT));
}

TEST(the_owner_has_certified_each_vault_for_this_key)
{
    ROW(owned(), verify() == PL_OK);
    ROW(owned(), certifier = ROOT + 1, REFUSED(ANCHOR_OWNER));
    ROW(owned(), certifier = 0, REFUSED(ANCHOR_OWNER));
    ROW(owned(), cert[2].vault_id[31] = 1, REFUSED(ANCHOR_OWNER));
    ROW(owned(), cert[2].policy_sha256[31] = 1, REFUSED(ANCHOR_OWNER));
    ROW(owned(), cert[2].id[31] = 1, REFUSED(ANCHOR_OWNER));
    ROW(owned(), cert[2].is_key = true, REFUSED(ANCHOR_OWNER));
    ROW(owned(), cert[2].owner_sha256[31] = 1, REFUSED(ANCHOR_STATEMENT));
    ROW(owned(), add_owner(), REFUSED(ANCHOR_STATEMENT));
    ROW(owned(), add_owner(), cert[2].has_handle = true, verify() == PL_OK);
    ROW(owned(), cert[2].has_handle = true, cert[2].handle[15] = 1, REFUSED(ANCHOR_OWNER));
    ROW(owned(), client.anchor.team = true, client.anchor.owner.type = PL_PUB_NONE,
        REFUSED(ANCHOR_OWNER));
    ROW(shares(), d.vault[2].certificate = PL_LIT("{\"team\":\"00\"}"), REFUSED(ANCHOR_OWNER));
}

static struct pl_report report;

static pl_err check_for_recovery(void)
{
    struct pl_key_vaults key PL_CLEANUP(pl_key_vaults_free) = {0};
    write_descriptor();
    PL_TRY(pl_key_vaults_read(&key, &client.app, &order));
    return pl_key_vaults_check(&key, &client.app, &order, false, 2, &report);
}

TEST(a_recovery_needs_k_valid_entries_and_the_binding)
{
    ROW(shares(), last->handle[1] = 1, check_for_recovery() == PL_OK && report.vault[2].why);
    ROW(shares(), AT(A | C, d.said[i].handle[1] = 1),
        FAILS(check_for_recovery(), ANCHOR_STATEMENT));
    ROW(shares(), d.m.bound[31] = 1, FAILS(check_for_recovery(), ANCHOR_BOUND));
}

static uint8_t vault_of_entry(size_t i)
{
    struct pl_place place;
    pl_anchor_locate(&place, &client.anchor, &(struct pl_descriptor){.m = d.m}, i);
    return place.vault_id[0];
}

static void unlist(unsigned vaults) { AT(vaults, client.listed[i].vault_id[31] = 1); }

TEST(a_listed_successor_stands_for_one_entry_whose_vault_has_left)
{
    ROW(shares(), unlist(A), client_succeed(1, 4), vault_of_entry(0) == 4);
    ROW(shares(), client_succeed(1, 4), vault_of_entry(0) == 1);
    ROW(shares(), unlist(A | D), client_succeed(1, 4), vault_of_entry(0) == 1);
    ROW(shares(), unlist(A), client_succeed(1, 3), vault_of_entry(0) == 1);
    ROW(shares(), unlist(A | B), client_succeed(2, 4), client_succeed(1, 4),
        vault_of_entry(0) == 4 && vault_of_entry(1) == 2);
}

typeof(pl_hsm_key_close) __real_pl_hsm_key_close;

/* The fourth vault has replaced the first, and has restored a backup with the date 1. */
static bool successor_has_share(int64_t created_s)
{
    struct pl_roster before = {.m.vaults = {client.vault, LISTED - 1}};
    struct pl_hsm_key *key = NULL;
    members();
    d.said[0].has_created_earliest = true;
    d.said[0].created_earliest = created_s;
    const struct pl_span text = draft_text(&d);
    unlist(A);
    client_succeed(1, 4);
    client_restore(3);
    client.roster.m.successors.v = client.succession;
    client.roster.m.successors.n = 1;
    client.list.chain = (struct pl_chain){(struct pl_roster *[]){&before, &client.roster}, 2, 2};
    client.hsm.io_app = &client.app;
    if (!CHECK_OK(pl_hsm_key_load(&key, &client.hsm, text.p, text.n, "db")))
        return false;
    const bool has_share = CHECK(key->replica[0].successor) && key->replica[0].has_share;
    __real_pl_hsm_key_close(key);
    return has_share;
}

TEST(a_successor_has_no_share_of_a_key_that_is_newer_than_its_backup)
{
    ROW(successor_has_share(1));
    ROW(!successor_has_share(2));
}

TEST(other_shares_continue_a_secret_only_under_its_name_and_binding)
{
    static const struct {
        struct pl_descent other;
        enum pl_kinship kin;
    } rows[] = {
        {{.split = true, .generation = 1}, PL_KIN_SAME},
        {{.split = true, .generation = 2}, PL_KIN_LATER},
        {{.split = true}, PL_KIN_EARLIER},
        {{.generation = 1}, PL_KIN_NONE},
        {{.split = true, .generation = 1, .id[15] = 1}, PL_KIN_NONE},
        {{.split = true, .generation = 2, .key_id[31] = 1}, PL_KIN_NONE},
        {{.split = true, .generation = 2, .bound[31] = 1}, PL_KIN_NONE},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        CHECK(pl_kinship(&rows[0].other, &rows[i].other) == rows[i].kin);
}

TEST(an_abridged_descriptor_tells_when_each_holder_got_the_key)
{
    struct pl_bundle bundle PL_CLEANUP(pl_bundle_free) = {0};
    struct pl_wr whole PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_wr abridged PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_descriptor read PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_abridged rest;
    members();
    for (int i = 0; i < 3; i++) {
        d.said[i].has_created_earliest = d.said[i].has_created_latest = true;
        d.said[i].created_earliest = 100 + i;
        d.said[i].created_latest = 200;
    }
    CHECK_OK(pl_bundle_put(&bundle, client.app.crypto, pl_store_row(PL_STORE_KEY)->suffix,
                           draft_text(&d)));
    CHECK_OK(pl_bundle_write(&whole, &bundle));
    const struct pl_value value = {.name = "db", .payload = pl_wr_span(&whole)};
    CHECK_OK(pl_abridge(&abridged, client.app.crypto, &value));
    NEED(CHECK_OK(pl_abridged_read(&read, &rest, "db",
                                   pl_payload_file(pl_wr_span(&abridged), PL_STORE_KEY))));
    CHECK(rest.created_s == 150);
    for (int i = 0; i < 3; i++)
        CHECK(rest.got_key_s[i] == 100 + i);
}
