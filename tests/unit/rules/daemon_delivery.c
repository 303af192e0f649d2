/* Who may store a list of vaults at the daemon, and when it takes a configuration. */
#include "daemons/vaultd/delivery.c" // NOLINT(bugprone-suspicious-include)

#include "daemon_world.h"

static struct pl_api_listed_vault entry;
static struct list sent;

static void send_own_list(void)
{
    start_daemon();
    SET(entry.vault_id, ID_OF(SELF));
    SET(entry.owner, spki_of[USER]);
    sent = (struct list){.m.vaults = {&entry, 1}};
    SET(config.allow[0], spki_of[USER]);
    config.allowed = 1;
}

static void adopts_signer(void)
{
    config.allowed = 0;
    roster->m.has_adopted = true;
    roster->m.adopted = PL_LIT("key");
    CHECK_OK(pl_sha256_one(w.c, sent.signer_sha256, roster->m.adopted));
}

static pl_err store_list(void) { return check_caller(&worker, &t.peer, &sent); }

TEST(only_its_admitted_owner_stores_a_list)
{
    rows_of(send_own_list, store_list);
    ROW(OK, UNCHANGED);
    ROW(DENIED, ALTER(entry.vault_id));
    ROW(DENIED, ALTER(entry.owner));
    ROW(DENIED, t.peer.has_key = false);
    ROW(DENIED, config.allowed = 0);
    ROW(OK, adopts_signer());
    ROW(DENIED, adopts_signer(), ALTER(sent.signer_sha256));
}

static pl_err take_config(void) { return check_config(&(bool){false}, &worker, &config); }

TEST(an_ordinary_configuration_waits_for_the_witnesses)
{
    rows_of(start_daemon, take_config);
    ROW(OK, UNCHANGED);
    ROW(WITNESSES_AWAITED, vd.open = false);
}
