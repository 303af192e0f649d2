/* Which changes of a record the pins of its name let pass. */
#include "client/records/register/pins.h"
#include "client/records/sync/bundle.h"
#include "tests/client/rows.h"

#include <string.h>

#define IS(verdict) (judged()->state == PL_PINS_##verdict)
#define OTHER_PUBLIC_KEY PL_LIT("another public key, of 32 bytes.")

/* The newest value has this descriptor and this file of the agent's. */
static struct draft key;
static const char *transit;

static struct pl_register reg;
static struct pl_cell cell;
static struct pl_shown_pin pins[LISTED];
static struct pl_span genuine;
static uint64_t heard;
/* What the anchor and the vaults say about any descriptor but the genuine one. */
static pl_err verified;
static struct pl_entry_verdicts said;

MOCK(struct pl_entry_verdicts, pl_register_judge_entries,
     (const struct pl_register *of, struct pl_span descriptor))
{
    (void)of;
    return pl_span_eq(descriptor, genuine) ? (struct pl_entry_verdicts){.confirmed = heard} : said;
}

static pl_err verify(const struct pl_register *of, const char *name, struct pl_span descriptor)
{
    (void)of, (void)name;
    return pl_span_eq(descriptor, genuine) ? PL_OK : verified;
}

static struct pl_span payload(void)
{
    struct pl_bundle b PL_CLEANUP(pl_bundle_free) = {0};
    struct pl_wr *out = client_buffer();
    CHECK_OK(pl_bundle_put(&b, reg.crypto, "key", draft_text(&key)));
    CHECK_OK(pl_bundle_put(&b, reg.crypto, "transit", pl_span_str(transit)));
    CHECK_OK(pl_bundle_write(out, &b));
    return pl_wr_span(out);
}

static void pin(unsigned vaults, uint64_t round)
{
    const struct pl_shown_pin shown = {
        .live = true,
        .held = true,
        .threshold = key.said->threshold,
        .value = {.name = "db", .ballot = {1, round}, .payload = payload()}};
    AT(vaults, pins[i] = shown);
    AT(vaults, memcpy(pins[i].handle, key.vault[i].handle, sizeof(shown.handle)));
}

/* The key is in the vaults A, B and C, which have pinned it in round 5. */
static void begin(enum pl_key_type type, unsigned k)
{
    client_reset();
    reg = (struct pl_register){.crypto = client.app.crypto,
                               .n = LISTED,
                               .vault_id = {{1}, {2}, {3}, {4}},
                               .by.pins = true,
                               .anchor = &client.anchor,
                               .verify = verify};
    cell = (struct pl_cell){.name = "db"};
    draft_begin(&key, "db", type, k, LISTED);
    key.m.vaults.n = key.m.n = 3;
    genuine = draft_text(&key);
    transit = "{}";
    pin(A | B | C, 5);
    pins[3] = (struct pl_shown_pin){0};
    heard = A | B | C | D;
    verified = PL_OK;
    said = (struct pl_entry_verdicts){0};
}

static void replicas(void) { begin(PL_KEY_ED25519, 1); }
static void members(void) { begin(PL_KEY_ED25519, 2); }
static void shares(void) { begin(PL_KEY_RAW_SHARE, 2); }

static const struct pl_pins *judged(void)
{
    cell.value.payload = payload();
    CHECK_OK(pl_pins_judge(&cell, &reg, pins, heard));
    return &cell.pins;
}

static void restate(void) { AT(A | B | C | D, key.said[i].public_key = OTHER_PUBLIC_KEY); }

TEST(a_writer_can_change_only_where_a_key_is)
{
    ROW(replicas(), IS(AGREE) && cell.pins.vacant == D && !cell.pins.too_few);
    ROW(replicas(), key.m.vaults.n = 4, IS(AGREE));
    ROW(replicas(), key.m.vaults.n = 2, IS(AGREE));
    ROW(replicas(), key.m.vaults.n = 1, IS(CONTESTED));
    ROW(replicas(), key.m.vaults.n = 4, verified = PL_FAIL(ANCHOR_KEY), IS(CONTESTED));
    ROW(replicas(), key.m.vaults.n = 2, key.vault[1].vault_id[0] = 4, IS(AGREE));
    ROW(replicas(), key.m.vaults.n = 2, key.vault[1].vault_id[0] = 4, said.refuted = B,
        IS(CONTESTED));
    ROW(replicas(), AT(A | B | C, pins[i].held = false),
        AT(A | B | C, key.vault[i].vault_id[1] = 1), IS(CONTESTED));
    ROW(replicas(), AT(A | B | C, pins[i].held = false), key.m.vaults.n = 1,
        key.vault->vault_id[0] = 4, said.refuted = A, IS(CONTESTED));
    ROW(replicas(), cell.value.removed = true, IS(CONTESTED));
    ROW(replicas(), key.vault[2].handle[15] = 1, IS(CONTESTED));
    ROW(replicas(), key.type = PL_KEY_X25519, IS(CONTESTED));
    ROW(replicas(), key.prior_versions = 1, IS(CONTESTED));
    ROW(replicas(), key.m.k = 2, IS(CONTESTED));
    ROW(replicas(), key.signer[2] = 9, IS(CONTESTED));
    ROW(replicas(), key.said[2].public_key = OTHER_PUBLIC_KEY, said.confirmed = A | B,
        IS(CONTESTED));
    ROW(replicas(), AT(A | B | C, key.said[i].version = 2), pin(A | B | C, 5),
        key.said[2].version = 1, IS(CONTESTED));
    ROW(replicas(), AT(A | B | C, key.said[i].version = 2), pin(A | B | C, 5), restate(),
        IS(CONTESTED));
    ROW(members(), restate(), said.confirmed = A, IS(AGREE));
    ROW(members(), restate(), said.confirmed = A, said.refuted = B, IS(CONTESTED));
    ROW(members(), restate(), said.confirmed = A, client.vault->vault_id[1] = 1, IS(CONTESTED));
    ROW(members(), key.m.k = 3, key.m.vaults.n = 4, IS(CONTESTED));
    ROW(shares(), IS(AGREE));
    ROW(shares(), key.mac = 1, IS(CONTESTED));
    ROW(shares(), key.m.link_secret[0] = 1, said.confirmed = A, IS(CONTESTED));
}

static uint64_t pinned_at(void)
{
    struct pl_pin_order order;
    pl_pin_order_of(&order, &reg, payload());
    return order.vaults;
}

TEST(a_pin_covers_the_versions_from_vault_once_they_are_complete)
{
    static const char *const changes[] = {"{\"cipher\":1}",
                                          "{\"derived\":1}",
                                          "{\"hmac\":1}",
                                          "{\"older\":1}",
                                          "{\"unfinished\":1}",
                                          "{\"\\u006flder\":1}",
                                          "[]"};
    for (size_t i = 0; i < sizeof(changes) / sizeof(*changes); i++)
        ROW(replicas(), transit = changes[i], IS(CONTESTED));
    ROW(replicas(), transit = "{\"deletable\":true}", IS(AGREE));
    ROW(replicas(), transit = "{\"unfinished\":true}", !pinned_at());
    ROW(replicas(), key.prior_versions = 1, !pinned_at());
    ROW(replicas(), key.prior_versions = 1, transit = "{\"older\":[]}", pinned_at() == (A | B | C));
}

static void rival(void)
{
    replicas();
    draft_make_other_key(&key);
    pin(D, 6);
}

static void report_lift(unsigned vaults, uint8_t round)
{
    const uint8_t lift[PL_LIFT_BYTES] = {1, [23] = 1, [31] = round};
    AT(vaults, memcpy(pins[i].lifted, lift, sizeof(lift)));
    AT(vaults, pins[i].lifted_n = sizeof(lift));
}

TEST(a_pin_counts_until_it_is_refuted_lifted_or_lost)
{
    ROW(rival(), IS(DISPUTED) && !pl_rivals_overlap(&cell.pins));
    ROW(rival(), verified = PL_FAIL(ANCHOR_KEY), IS(CONTESTED));
    ROW(rival(), said.refuted = A, IS(CONTESTED));
    ROW(rival(), said.refuted = A, said.confirmed = B, IS(DISPUTED));
    ROW(rival(), pins[3].handle[1] = 1, IS(CONTESTED));
    ROW(rival(), pins[3].value.name[0] = 'x', IS(CONTESTED));
    ROW(rival(), report_lift(D, 6), IS(DISPUTED));
    ROW(replicas(), draft_make_other_key(&key), genuine = draft_text(&key),
        verified = PL_FAIL(ANCHOR_KEY), IS(CONTESTED));
    ROW(replicas(), restate(), pin(D, 6), IS(CONTESTED) && cell.pins.forged == D);
    ROW(replicas(), restate(), pin(D, 4), IS(CONTESTED) && cell.pins.forged == D);
    ROW(replicas(), transit = "{\"older\":1}", pin(D, 6), IS(CONTESTED) && cell.pins.forged == D);
    ROW(shares(), key.mac = 1, pin(C, 6), IS(CONTESTED) && cell.pins.forged == C);
    ROW(shares(), report_lift(A | B, 6), IS(NONE));
    ROW(shares(), report_lift(A | B, 5), IS(AGREE));
    ROW(shares(), reg.n = 2, IS(AGREE));
    ROW(shares(), reg.n = 1, IS(NONE));
    ROW(shares(), pins[1] = pins[2] = pins[3], IS(AGREE));
    ROW(members(), reg.n = 1, IS(AGREE));
    ROW(shares(), heard = A | B, judged()->too_few);
}

static struct pl_roster_member agent;

/* A member has pinned other versions from Vault at D, after the others were pinned. */
static void pinned_by(enum pl_api_role role)
{
    struct pl_register_caller by;
    replicas();
    agent = (struct pl_roster_member){.name = "agent", .role = role};
    client.roster.member = &agent;
    client.roster.m.members.n = 1;
    CHECK_OK(pl_register_caller(&by, reg.crypto, &client.roster, &agent));
    transit = "{\"older\":1}";
    pin(D, 6);
    memcpy(pins[3].by, by.maker, sizeof(by.maker));
}

TEST(a_creators_pin_of_versions_prevails_only_over_another_roles_under_the_same_roster)
{
    ROW(pinned_by(PL_API_ROLE_CREATOR), IS(AGREE));
    ROW(pinned_by(PL_API_ROLE_ADMIN), IS(CONTESTED));
    ROW(pinned_by(PL_API_ROLE_CREATOR), agent.maintains = true, IS(CONTESTED));
    ROW(pinned_by(PL_API_ROLE_CREATOR), pins[3].value.ballot.serial++, IS(CONTESTED));
    ROW(pinned_by(PL_API_ROLE_CREATOR), memcpy(pins->by, pins[3].by, sizeof(pins->by)),
        IS(CONTESTED));
}
