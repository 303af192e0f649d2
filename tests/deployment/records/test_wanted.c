/* A sole owner's wanted state counts only with their signature, and only for its own key. */
#include "client/records/kinds/wanted.h"
#include "tests/client/rows.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { OWNER = 20 };

static char descriptor[64];
static struct pl_priv caller;
static struct pl_wanted wanted;
static uint8_t ids[2][16]; /* of the present split, and of an earlier one */

static pl_err load(void)
{
    pl_wanted_free(&wanted);
    return pl_wanted_read(&wanted, client.app.crypto, &client.app, &client.anchor, descriptor,
                          PL_ARR(ids));
}

/* Records a deletion with this key's signature, or for 0 with none. */
static void deleted_by(uint8_t key)
{
    const struct pl_priv signer = numbered_key(key);
    struct pl_wanted w PL_CLEANUP(pl_wanted_free) = {
        .owner = key ? &signer : NULL,
        .manages = true,
        .descriptor = descriptor,
        .m = {.id = {1}, .has_state = true, .state = "delete"}};
    client_reset();
    caller = numbered_key(OWNER);
    client.anchor.team = false;
    client.app.owner = &caller;
    w.crypto = client.app.crypto;
    CHECK_OK(pl_priv_public(w.crypto, &client.anchor.owner, &caller));
    CHECK_OK(pl_wanted_write(&w));
    ids[0][0] = 1;
    ids[1][0] = 2;
}

static bool deletes(void) { return CHECK_OK(load()) && wanted.m.has_state; }

static void withdraw_as(uint8_t key)
{
    caller = numbered_key(key);
    CHECK_OK(load());
    wanted.m.has_state = false;
    CHECK_OK(pl_wanted_write(&wanted));
}

TEST(only_the_owner_records_or_withdraws_a_deletion)
{
    char folder[] = "/tmp/pl-wanted-XXXXXX";
    NEED(CHECK(mkdtemp(folder)));
    snprintf(descriptor, sizeof(descriptor), "%s/db.key", folder);
    ROW(deleted_by(OWNER), deletes());
    ROW(deleted_by(0), !deletes());
    ROW(deleted_by(OWNER + 1), FAILS(load(), JOURNAL_FORM));
    ROW(deleted_by(OWNER), ids[0][0] = 3, !deletes() && !wanted.exists);
    ROW(deleted_by(OWNER), ids[0][0] = 3, ids[1][0] = 1, !deletes() && wanted.exists);
    ROW(deleted_by(OWNER), withdraw_as(OWNER + 1), deletes());
    ROW(deleted_by(OWNER), withdraw_as(OWNER), !deletes());
    CHECK(rmdir(folder) == 0);
}
