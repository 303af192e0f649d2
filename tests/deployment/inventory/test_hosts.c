/* What the status concludes from the vaults' reports and from copies that are being changed. */
#include "client/inventory/health.h"
#include "test.h"

#include <stdio.h>
#include <string.h>

enum { VAULTS = 4 };

static struct pl_health h;
static struct pl_health_vault vault[VAULTS];

/* Four vaults that serve, witness each other and agree with this computer's clock. */
static void start(void)
{
    h = (struct pl_health){.vaults = VAULTS, .summary = {.members = VAULTS, .team = "acme"}};
    for (size_t i = 0; i < VAULTS; i++) {
        vault[i] = (struct pl_health_vault){
            .error = PL_OK,
            .answered = true,
            .witnessed_by_peers = true,
            .host = {.reported = true, .has_clock = true, .has_space = true, .free_mib = 1024}};
        vault[i].place.vault_id[0] = (uint8_t)(i + 1);
        (void)snprintf(vault[i].place.endpoint, sizeof(vault[i].place.endpoint), "host%zu", i);
        h.vault[i] = &vault[i];
    }
}

static void stop(size_t i)
{
    vault[i] = (struct pl_health_vault){.place = vault[i].place, .error = PL_FAIL(NET_CONNECT)};
}

static void miss(size_t by, size_t silent, uint64_t seconds)
{
    struct pl_api_silent_peer *peer = &vault[by].host.silent[vault[by].host.silents++];
    peer->seconds = seconds;
    memcpy(peer->vault_id, vault[silent].place.vault_id, sizeof(peer->vault_id));
}

static bool says(size_t i, const char *words, const char *command)
{
    struct pl_problem p = {0};
    pl_outage_problem(&p, &h, &vault[i], false);
    if (strstr(p.text, words) && strcmp(p.command, command) == 0 &&
        (*command || !strstr(p.text, "replace ")))
        return true;
    printf("# %s; run: %s\n", p.text, p.command);
    return false;
}

TEST(a_replacement_needs_ten_minutes_of_silence_towards_every_peer)
{
    start();
    stop(0);
    CHECK(says(0, "not all other vaults miss it", ""));
    miss(1, 0, 600);
    miss(2, 0, 600);
    CHECK(says(0, "not all other vaults miss it", ""));
    miss(3, 0, 599);
    CHECK(says(0, "have none either", ""));
    vault[3].host.silent[0].seconds = 600;
    CHECK(says(0, "ten minutes", "pleiad constellation add NEW --replace host0"));
}

TEST(lost_hosts_are_replaced_together_or_not_at_all)
{
    start();
    stop(0);
    stop(1);
    for (size_t by = 2; by < VAULTS; by++) {
        vault[by].error = PL_FAIL(WITNESSES_AWAY);
        miss(by, 0, 900);
        miss(by, 1, 5);
    }
    CHECK(says(0, "have none either", "") && says(1, "have none either", ""));
    vault[2].host.silent[1].seconds = vault[3].host.silent[1].seconds = 700;
    CHECK(says(1, "ten minutes",
               "pleiad constellation add NEW1 NEW2 --replace host0 --replace host1"));
}

TEST(without_reports_the_cause_is_unknown)
{
    start();
    for (size_t i = 0; i < VAULTS; i++)
        vault[i].host.reported = false;
    vault[1].error = PL_FAIL(WITNESSES_AWAY);
    CHECK(says(1, "does not say whether", ""));
    stop(0);
    CHECK(says(0, "no other vault can tell", ""));
    for (size_t i = 0; i < VAULTS; i++)
        stop(i);
    CHECK(says(0, "the cause is unknown", ""));
}

TEST(a_planned_restart_and_a_full_disk_are_named)
{
    start();
    vault[1].error = PL_FAIL(LOG_LOCKED);
    vault[1].host.cause = PL_API_LOCK_DISK_FULL;
    CHECK(says(1, "its disk is full", ""));
    stop(0);
    vault[2].error = PL_FAIL(WITNESSES_AWAITED);
    vault[2].host.restarting = true;
    CHECK(says(0, "restart for a new configuration", ""));
    CHECK(says(2, "changing to a new configuration", ""));
}

TEST(the_clock_that_differs_from_the_others_is_named)
{
    struct pl_problem p;
    start();
    vault[0].host.ahead_s = 300;
    CHECK(!pl_host_problem(&p, &h, &vault[0], PL_HOST_CLOCK));
    vault[0].host.ahead_s = 7200;
    CHECK(pl_host_problem(&p, &h, &vault[0], PL_HOST_CLOCK));
    CHECK(strstr(p.text, "its clock is 2 hours ahead of this computer's") != NULL);
    for (size_t i = 0; i < VAULTS; i++) {
        vault[i].host.ahead_s = -1200;
        vault[i].answered = false;
        vault[i].error = PL_FAIL(TLS_LEAF_TIME);
    }
    CHECK(says(2, "this computer's clock is 20 minutes ahead", ""));
}

TEST(a_floor_that_will_soon_pass_is_only_a_note)
{
    struct pl_problem p;
    start();
    for (enum pl_host_part part = 0; part < PL_HOST_PARTS; part++)
        CHECK(!pl_host_problem(&p, &h, &vault[0], part));
    vault[0].host.floor_ahead_s = 3600;
    CHECK(pl_host_problem(&p, &h, &vault[0], PL_HOST_FLOOR) && p.status == PL_HEALTH_OK);
    vault[0].host.floor_ahead_s = 864000;
    CHECK(pl_host_problem(&p, &h, &vault[0], PL_HOST_FLOOR) && p.status == PL_HEALTH_DEGRADED);
}

static struct pl_copy_health copy[VAULTS];

/* A key of 3 of 4, whose members have these generations. The older ones have voted. */
static struct pl_health_entry in_ceremony(const uint8_t generation[static VAULTS])
{
    static struct pl_copy listed[VAULTS];
    struct pl_health_entry e = {.key = {.warning = ""}, .copy = copy, .plan.copy = listed};
    start();
    pl_entry_set_kind(&e, pl_kind_of(PL_KEY_ED25519, 3), 3, VAULTS);
    for (size_t i = 0; i < VAULTS; i++) {
        struct pl_copy_health *c = pl_entry_add_copy(&e, &vault[i]);
        *c = (struct pl_copy_health){.holder = c->holder, .vault = c->vault, .is = c->is};
        *c->is = (struct pl_copy){.role = PL_ROLE_HOLDER,
                                  .state = PL_COPY_ACTIVE,
                                  .version = generation[i],
                                  .share = {.described = true,
                                            .voted = generation[i] < 3,
                                            .has_membership = true,
                                            .member = (uint8_t)(i + 1),
                                            .generation = generation[i],
                                            .membership = {generation[i]}}};
    }
    return e;
}

static enum pl_item_verdict judged(struct pl_health_entry *e, size_t without)
{
    pl_health_judge_members(&h, e);
    return pl_inventory_judge(&h, &e->key, &vault[0].place, without, false).verdict;
}

TEST(a_ceremony_is_no_problem_while_it_is_in_progress)
{
    static const uint8_t voting[] = {2, 2, 2, 2}, committing[] = {3, 3, 2, 2}, old[] = {3, 3, 3, 1};
    struct pl_health_entry e = in_ceremony(voting);
    CHECK(judged(&e, 0) == PL_VERDICT_UNAVAILABLE);
    e = in_ceremony(voting);
    pl_entry_level(&e);
    CHECK(judged(&e, 0) == PL_VERDICT_OK && e.in_progress);
    e = in_ceremony(committing);
    pl_entry_level(&e);
    CHECK(judged(&e, 0) == PL_VERDICT_OK && e.in_progress);
    CHECK(judged(&e, 1) == PL_VERDICT_LOST); /* no removal relies on a commit that is to come */
    e = in_ceremony(old);
    pl_entry_level(&e);
    CHECK(judged(&e, 0) == PL_VERDICT_DEGRADED && !e.in_progress);
}

TEST_MAIN()
