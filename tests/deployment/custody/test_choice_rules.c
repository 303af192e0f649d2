/* Which vaults a creation, a split, a repair and a reshare choose. */
#include "client/creation/first_replicas.c" /* NOLINT(bugprone-suspicious-include) */
#include "client/custody/record.c"          /* NOLINT(bugprone-suspicious-include) */
#include "client/plan/shared.h"
#include "client/shares/exposure.h"
#include "tests/client/rows.h"
#include "tests/table.h"

/* Each string has one character for each candidate, or lists candidates by their digits. */
struct row {
    const char *name;
    struct pl_choice_rule rule;
    const char *vendors; /* A: aws, G: google, m: amd, i: intel, -: none */
    const char *chosen;  /* the expected choice, in its order */
    const char *ranks, *machines, *unusable, *exempt, *before;
    const char *provider;
    bool kept_apart;
};

#define SPLIT(...)    {.distinct_machines = true, __VA_ARGS__}
#define REPAIR(...)   SPLIT(.keeps_apart = true, __VA_ARGS__)
#define CREATION(...) SPLIT(.balances = true, __VA_ARGS__)
#define RESHARE(...)  SPLIT(__VA_ARGS__)

static const struct row rows[] = {
    {"a source is tried in turn from the start", {.n = 4, .start = 6}, "----", .chosen = "2301"},
    {"a silent source comes last", {.n = 4, .start = 2}, "----", "3012", .ranks = "0010"},
    {"a source that the grant lacks is left out", {.n = 4}, "----", "013", .unusable = "2"},
    {"first replicas skip the source", {.n = 2, .start = 3}, "----", "31", .unusable = "0"},
    {"a repair's replica goes to the best rank", {.n = 1}, "----", "2", .ranks = "2100"},
    {"replicas may share a machine", {.n = 2}, "---", "01", .machines = "aab"},
    {"no vault is usable", {.n = 1}, "--", "", .unusable = "01"},
    {"no vault is listed", {.n = 1, .start = 7}, "", .chosen = ""},
    {"none is wanted", {.n = 0}, "--", .chosen = ""},

    {"a split follows the ranks", SPLIT(.n = 3, .k = 2), "mmmm", "312", .ranks = "3120"},
    {"a machine gets one share", SPLIT(.n = 3, .k = 2), "mmmm", "013", .machines = "abac"},
    {"too few machines", SPLIT(.n = 3, .k = 2), "mmmm", "01", .machines = "abab"},
    {"an unusable vault does not occupy its machine", SPLIT(.n = 2, .k = 2), "mmm", "12",
     .machines = "aab", .unusable = "0"},
    {"a required vendor comes before the rank", SPLIT(.n = 3, .vendors = 2), "mmmi",
     .chosen = "031"},
    {"a further vendor does not", SPLIT(.n = 3, .vendors = 2), "mimA", .chosen = "012"},
    {"a provider is kept below k", SPLIT(.n = 3, .k = 2), "AAmm", .chosen = "023"},
    {"a provider may have k - 1", SPLIT(.n = 3, .k = 3), "AAAm", .chosen = "013"},
    {"a TEE vendor is no provider", SPLIT(.n = 2, .k = 2), "mmi", .chosen = "01"},
    {"a provider reaches k if nothing else is left", SPLIT(.n = 3, .k = 2), "AAm", "021",
     .provider = "aws"},
    {"once one provider has k, the rank decides", SPLIT(.n = 4, .k = 2), "AAGGm", "0123",
     .exempt = "01", .provider = "aws"},

    {"a secret's repair avoids a provider", REPAIR(.n = 3, .k = 2), "AmAi", .chosen = "013"},
    {"it rather stops", REPAIR(.n = 3, .k = 2), "AmA", "01", .kept_apart = true},
    {"a lack of vaults is another reason", REPAIR(.n = 3, .k = 2), "Am", .chosen = "01"},
    {"it keeps the holders", REPAIR(.n = 3, .k = 2), "AAmi", "012", .exempt = "01",
     .provider = "aws"},

    {"a second provider does not reach k either", REPAIR(.n = 4, .k = 2), "AAGG", "012",
     .exempt = "012", .provider = "aws", .kept_apart = true},
    {"a provider that had k gets them back",
     REPAIR(.n = 3, .k = 2, .tolerated = 1U << PL_PROVIDER_AWS), "AmA", "012", .provider = "aws"},
    {"a team at one provider is repaired", REPAIR(.n = 3, .k = 2), "AAA", "012", .exempt = "01",
     .provider = "aws"},

    {"new members balance the vendors", CREATION(.n = 4, .k = 3), "mmmii", .chosen = "0314"},
    {"new members give no provider k", CREATION(.n = 3, .k = 2), "AAmm", .chosen = "023"},
    {"even if that is less balanced", CREATION(.n = 4, .k = 2), "AAmmm", .chosen = "0234"},

    {"members that stay are kept", RESHARE(.n = 3, .k = 2), "mmmm", "320", .before = "32"},
    {"they occupy their machines", RESHARE(.n = 2, .k = 2), "mmm", "21", .machines = "aba",
     .before = "2"},
    {"they count for their vendor", RESHARE(.n = 3, .vendors = 2), "mmmi", "013", .before = "01"},
    {"a successor at a provider is passed over", RESHARE(.n = 3, .k = 2), "AmAm", "013",
     .before = "01"},
    {"unless that needs the quorum", RESHARE(.n = 3), "AmAm", "012", .before = "01"},
};

static const char *vendor_named(char letter)
{
    static const char *const vendor[] = {
        ['A'] = "aws", ['G'] = "google", ['i'] = "intel", ['m'] = "amd"};
    return vendor[(size_t)letter];
}

static bool has_digit(const char *digits, size_t i)
{
    return digits && strchr(digits, (int)('0' + i));
}

static void describe_row(struct pl_choice *c, const struct row *row)
{
    *c = (struct pl_choice){.rule = row->rule, .candidates = strlen(row->vendors)};
    for (size_t i = 0; i < c->candidates; i++)
        c->candidate[i] = (struct pl_candidate){
            .usable = !has_digit(row->unusable, i),
            .exempt = has_digit(row->exempt, i),
            .rank = row->ranks ? (uint8_t)row->ranks[i] : 0,
            .machine = pl_span(&(row->machines ? row->machines : "abcdefgh")[i], 1),
            .vendor = vendor_named(row->vendors[i])};
}

TEST(each_callers_rule_chooses_these_vaults)
{
    for (EACH_ROW(row, rows)) {
        struct pl_choice c;
        char chosen[PL_VAULTS_MAX + 1] = "";
        uint64_t set = 0;
        describe_row(&c, row);
        for (const char *digit = row->before; digit && *digit; digit++)
            CHECK_ROW(row, pl_choice_add(&c, (size_t)(*digit - '0')));
        pl_choose_vaults(&c);
        for (size_t i = 0; i < c.n; i++) {
            chosen[i] = (char)('0' + c.chosen[i]);
            set |= UINT64_C(1) << c.chosen[i];
        }
        const char *provider = pl_choice_provider(&c);
        CHECK_ROW(row, strcmp(chosen, row->chosen) == 0 && c.set == set);
        CHECK_ROW(row, c.kept_apart == row->kept_apart);
        CHECK_ROW(row, strcmp(provider ? provider : "", row->provider ? row->provider : "") == 0);
    }
}

TEST(neither_a_vault_nor_a_machine_is_added_twice)
{
    struct pl_choice c;
    describe_row(&c, &(struct row){.rule = RESHARE(.n = 3), .vendors = "mmim", .machines = "aabc"});
    CHECK(pl_choice_add(&c, 0) && !pl_choice_add(&c, 0) && !pl_choice_add(&c, 1));
    CHECK(pl_choice_add(&c, 2) && pl_choice_add(&c, 3) && c.n == 3);
    CHECK(c.vendors == 2 && strcmp(c.vendor[0], "amd") == 0 && strcmp(c.vendor[1], "intel") == 0);
}

TEST(the_last_of_64_vaults_can_be_chosen)
{
    CHECK(pl_choose_replicas(UINT64_MAX, PL_VAULTS_MAX, 255, 2) == (UINT64_C(1) << 63 | 1));
    CHECK(pl_choose_replicas(UINT64_MAX, PL_VAULTS_MAX, 0, PL_VAULTS_MAX) == UINT64_MAX);
}

/* ---- A creation and a repair ----------------------------------------------------------------- */

enum { PLACES = 6 };

/* A key that only its source has. The id of vault i is i + 1. */
struct new_key {
    uint8_t handle[16];
    size_t source, wanted;
    uint64_t refusing;
};

static const struct pl_place place[PLACES] = {{.vault_id = {1}}, {.vault_id = {2}},
                                              {.vault_id = {3}}, {.vault_id = {4}},
                                              {.vault_id = {5}}, {.vault_id = {6}}};

static uint64_t targets_of_creation(const struct new_key *k)
{
    static struct pl_hsm_result offer;
    static struct pl_run_vault vault[PLACES];
    static struct pl_hsm_key key;
    struct pl_first_replicas f = {.run = {.place = place, .places = PLACES, .vault = vault},
                                  .key = &key};
    memcpy(key.handle, k->handle, sizeof(key.handle));
    for (size_t i = 0; i < PLACES; i++) {
        f.offers.answer[i] = i == k->source ? NULL : &offer;
        vault[i].refusal = k->refusing >> i & 1 ? PL_FAIL(STATE) : NULL;
    }
    return choose_targets(&f, k->wanted);
}

static uint64_t targets_of_repair(const struct new_key *k)
{
    struct pl_run run = {.place = place, .places = PLACES};
    struct pl_api_descriptor_vault entry = {0};
    struct pl_custody c = {.run = &run,
                           .order.goals = PL_GOAL_ALL,
                           .stored.d.m.vaults = {&entry, 1},
                           .plan.kind = pl_kind_of(PL_KEY_ED25519, 1)};
    struct pl_copy *next = NULL;
    uint64_t targets = 0;
    memcpy(entry.handle, k->handle, sizeof(entry.handle));
    CHECK_OK(pl_custody_add(&next, &c, &place[k->source], k->handle));
    PL_ASSERT(next);
    next->role = PL_ROLE_HOLDER;
    CHECK_OK(add_candidates(&c));
    PL_EACH_COPY(copy, &c.plan) {
        copy->state = PL_COPY_ABSENT;
        copy->eligible = copy->accepted = !(k->refusing >> (copy->vault_id[0] - 1) & 1);
    }
    for (size_t n = 0; n < k->wanted && (next = pl_plan_target(&c.plan)); n++) {
        next->role = PL_ROLE_HOLDER;
        targets |= UINT64_C(1) << (next->vault_id[0] - 1);
    }
    free(c.plan.copy);
    free(c.location);
    return targets;
}

/* Otherwise a repair that overlaps a creation would add a replica too many. */
TEST(a_creation_and_a_repair_choose_the_same_vaults)
{
    struct new_key k = {.handle = {4}, .source = 5, .wanted = 2, .refusing = 1};
    CHECK(targets_of_creation(&k) == (1 << 4 | 1 << 1));
    for (k.handle[0] = 0; k.handle[0] < 2 * PLACES; k.handle[0]++)
        for (k.source = 0; k.source < PLACES; k.source++)
            for (k.wanted = 1; k.wanted < PLACES; k.wanted++)
                for (k.refusing = 0; k.refusing < 1 << PLACES; k.refusing++)
                    NEED(CHECK(targets_of_creation(&k) == targets_of_repair(&k)));
}

/* The last entry moves. A and G stand for providers, m for none, and ? for a vault that is unknown.
 * B is a share that has moved from A to G. */
static const struct move {
    const char *name, *entries;
    size_t k;
    const char *target;
    bool exposes;
} moves[] = {
    {"a provider reaches k", "AGm", 2, "aws", true},
    {"it stays below k", "AGm", 3, "aws", false},
    {"it gets its first share", "AGm", 2, "azure", false},
    {"a TEE vendor is no provider", "mmm", 2, "amd", false},
    {"a vault is replaced at its own provider", "AGA", 2, "aws", false},
    {"the lost vault's provider is unknown", "AG?", 2, "aws", true},
    {"all vaults are at one provider", "AA?", 2, "aws", false},
    {"a second provider reaches k", "AAGm", 2, "google", true},
    {"or may have had k", "AAG?", 2, "google", false},
    {"a share that has left still counts", "Bmm", 2, "aws", true},
};

TEST(a_move_gives_no_provider_k_shares_that_it_did_not_have)
{
    for (const struct move *move = moves; move < moves + sizeof(moves) / sizeof(*moves); move++) {
        struct pl_exposure x = {.k = move->k, .n = strlen(move->entries)};
        for (size_t i = 0; i < x.n; i++) {
            const char at = move->entries[i];
            pl_exposure_add(&x, i, at == 'A' || at == 'B' ? "aws" : NULL);
            pl_exposure_add(&x, i, at == 'G' || at == 'B' ? "google" : NULL);
            pl_exposure_add(&x, i, at == 'm' ? "amd" : NULL);
        }
        if (!CHECK(pl_exposure_grows(&x, x.n - 1, move->target) == move->exposes))
            printf("# %s\n", move->name);
    }
}
