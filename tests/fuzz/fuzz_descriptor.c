/* Descriptor files and what hangs on them: the schema's counts, vaults' statements, the owner's
 * certificates. What is read is written as the same and shown in full. */
#include "fuzz.h"

#include "client/internal.h"

#include <string.h>

static void check_vault(struct pl_crypto *c, const struct pl_descriptor *d, size_t i)
{
    const struct pl_api_descriptor *m = &d->m;
    struct pl_anchor anchor = {.profiles = 0};
    const struct pl_api_descriptor_vault *v = &m->vaults.v[i];
    uint8_t handle[16], policy[32], commitment[32];
    struct pl_pub signer;
    struct pl_owner_cert cert;
    struct pl_carrier carrier;
    struct pl_commit what = {.generation = m->generation};
    memcpy(what.vault_id, v->vault_id, 32);
    memcpy(what.key_id, m->key_id, 32);
    FUZZ_CHECK(pl_commitment(c, commitment, PL_ARR(m->link_secret), &what) == PL_OK);
    struct pl_expected want = {v->vault_id, v->handle,     v->policy_sha256, what.bound,
                               commitment,  m->generation, PL_KEY_NONE,      false,
                               NULL,        NULL};
    pl_err e = pl_key_statement_peek(c, handle, policy, v->statement);
    if (pl_key_statement_check(c, &signer, v->statement, &want) == PL_OK)
        FUZZ_CHECK(e == PL_OK && memcmp(handle, v->handle, 16) == 0);
    FUZZ_CHECK(pl_anchor_cert(c, &anchor, &cert, v->certificate, &what, m->name) != PL_OK);
    if (pl_carrier_read(c, &carrier, v->certificate) != PL_OK)
        return;
    anchor.owner = carrier.signer; /* whoever signed it is the owner now */
    if (pl_anchor_cert(c, &anchor, &cert, v->certificate, &what, m->name) == PL_OK)
        FUZZ_CHECK(memcmp(cert.vault_id, v->vault_id, 32) == 0);
}

/* A typed key's statement is checked against its own first owner, and its certificate against a
 * team. */
static void check_typed(struct pl_crypto *c, const struct pl_descriptor *d, size_t i)
{
    const struct pl_api_descriptor_vault *v = &d->m.vaults.v[i];
    struct pl_anchor team = {.team = true, .certificate = "{\"team\":\"00\"}"};
    uint8_t commitment[32], owner[32], membership[32] = {0};
    const struct pl_span owners =
        pl_json_member(pl_json_member(v->statement, "statement"), "owners");
    struct pl_owner_cert cert;
    struct pl_pub signer;
    FUZZ_CHECK(pl_name_commitment(c, commitment, d->m.key_id) == PL_OK);
    if (owners.n < 66 || pl_unhex(owner, sizeof(owner), pl_span_sub(owners, 2, 64)) != PL_OK)
        return;
    const struct pl_expected want = {v->vault_id,
                                     v->handle,
                                     v->policy_sha256,
                                     owner,
                                     commitment,
                                     .type = d->type,
                                     .joint = d->m.k > 1 ? &d->m : NULL,
                                     .membership = membership};
    FUZZ_CHECK(pl_err_code(pl_key_statement_check(c, &signer, v->statement, &want)) != PL_E_BUG);
    if (pl_anchor_cert(c, &team, &cert, v->certificate, &(struct pl_commit){0}, d->m.name) == PL_OK)
        FUZZ_CHECK(cert.is_team);
}

static void check_again(struct pl_app *app, const struct pl_descriptor *d)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_descriptor again;
    FUZZ_CHECK(pl_descriptor_write(&file, d, d->m.vaults.v, d->m.vaults.n) == PL_OK);
    FUZZ_CHECK(pl_descriptor_read(&again, app, pl_wr_span(&file)) == PL_OK);
    FUZZ_CHECK(again.m.vaults.n == d->m.vaults.n && strcmp(again.m.name, d->m.name) == 0);
    FUZZ_CHECK(memcmp(again.m.key_id, d->m.key_id, 32) == 0);
    FUZZ_CHECK(pl_span_eq(again.text, d->text));
    pl_descriptor_free(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_app app;
    static struct pl_descriptor_info info;
    struct pl_descriptor d;
    if (!app.crypto)
        FUZZ_CHECK(pl_crypto_new(&app.crypto) == PL_OK);
    pl_err e = pl_descriptor_info(&info, &app, data, size);
    FUZZ_CHECK(pl_descriptor_read(&d, &app, pl_span(data, size)) == e);
    if (e != PL_OK) {
        FUZZ_CHECK(!d.scratch && !d.copy.p && info.vaults == 0);
        return 0;
    }
    FUZZ_CHECK(info.k >= (d.type == PL_KEY_RAW_SHARE ? 2 : 1) && info.k <= info.n &&
               info.n == info.vaults);
    FUZZ_CHECK(info.vaults <= PL_VAULTS_MAX);
    for (size_t i = 0; i < d.m.vaults.n; i++)
        (d.type == PL_KEY_RAW_SHARE ? check_vault : check_typed)(app.crypto, &d, i);
    check_again(&app, &d);
    pl_descriptor_free(&d);
    return 0;
}
