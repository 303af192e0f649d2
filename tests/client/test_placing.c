/* Which grants place a key. The test takes the place of the reader of grant files. */
#define pl_grant_read read_granted
#include "client/creation/placement.c" /* NOLINT(bugprone-suspicious-include) */
#include "tests/client/rows.h"

static struct pl_grant_file issued;
static struct pl_hsm_key_spec asked;

pl_err read_granted(struct pl_crypto *c, struct pl_grant_file *out, struct pl_span text)
{
    (void)c, (void)text;
    *out = issued;
    return PL_OK;
}

static void granting(void)
{
    client_reset();
    client.anchor.team = false;
    issued = (struct pl_grant_file){.owner_sha256 = {7},
                                    .instance_id = {8},
                                    .candidates = 2,
                                    .candidate[0].vault_id = {2},
                                    .candidate[1].vault_id = {1}};
    asked = (struct pl_hsm_key_spec){0};
}

static pl_err accept_grant(void)
{
    struct pl_grant_file *g PL_CLEANUP(pl_heap_cleanup) = NULL;
    return read_grant(&g, &client.app, &client.anchor, asked.grant);
}

TEST(a_grant_is_for_one_owner_one_instance_its_vaults_and_its_own_policy)
{
    struct pl_placement p = {.place.vault_id = {1}};
    ROW(granting(), accept_grant() == PL_OK &&
                        pl_grant_for_vault(&issued, p.place.vault_id) == &issued.candidate[1]);
    ROW(granting(), issued.candidate[0].vault_id[0] = 0, /* a customer's is for any vault */
        pl_grant_for_vault(&issued, p.place.vault_id) == &issued.candidate[0]);
    ROW(granting(), issued.owner_sha256[31]++, FAILS(accept_grant(), SPLIT_GRANT));
    ROW(granting(), issued.instance_id[31]++, FAILS(accept_grant(), SPLIT_GRANT));
    ROW(granting(), client.anchor.has_instance = false, FAILS(accept_grant(), SPLIT_GRANT));
    ROW(granting(), issued.candidate[1].vault_id[31]++,
        FAILS(place_by_grant(&p, &client.app, &client.anchor, &asked), SPLIT_GRANT));
    ROW(granting(), asked.policy.n = 1,
        FAILS(place_by_grant(&p, &client.app, &client.anchor, &asked), CALL_ARGUMENT));
    ROW(granting(), FAILS(require_owner(&client.app, &client.anchor), CALL_ARGUMENT));
}
