/* A customer answers an invitation, and gets its folder. */
#include "client/change.h"
#include "client/identity/signing_key.h"
#include "client/team/customers/admission.h"
#include "client/team/state.h"
#include "platform/input/input.h"
#include "policy/customer.h"
#include "private/cleanup.h"
#include "private/founding.h"

#include <string.h>

#define KEY_FILE "/owner.pem"

struct joining {
    const char *folder, *recovery;
    struct pl_bytes passphrase;
    struct pl_crypto *crypto;
    struct pl_wr text, builds;
    struct pl_parsed memory;
    struct pl_api_customer_invitation m;
    struct pl_vault_list *list;
    struct pl_signing_key *key;
};

static void joining_free(struct joining *j)
{
    pl_crypto_free(j->crypto);
    pl_wr_free(&j->text);
    pl_wr_free(&j->builds);
    pl_parsed_free(&j->memory);
    pl_vault_list_free(&j->list);
    pl_signing_key_cleanup(&j->key);
}

static pl_err read_invitation(struct joining *j, struct pl_bytes file)
{
    j->text = pl_wr_heap(PL_INVITATION_BYTES);
    pl_wr_bytes(&j->text, pl_span_of(file));
    pl_input_canonical(&j->text);
    PL_REQUIRE(pl_wr_end(&j->text) == PL_OK && pl_parse(&j->memory, PL_API_customer_invitation,
                                                        &j->m, pl_wr_span(&j->text)) == PL_OK,
               TEAM_INVITATION);
    for (size_t i = 0; i < j->m.files.n; i++)
        PL_REQUIRE(pl_customer_takes_file(j->m.files.v[i].path), TEAM_INVITATION);
    return pl_team_list_read(&j->list, j->crypto, j->m.team, NULL, j->m.chain);
}

/* A key that has accepted other builds, even in a rehearsal, must never be used for these. */
static pl_err check_folder(const struct joining *j)
{
    struct pl_stored_anchor s PL_CLEANUP(pl_stored_anchor_free) = {0};
    if (!pl_customer_is_folder(j->folder)) {
        if (pl_team_is_folder(j->folder) || pl_hsm_has_file(j->folder, KEY_FILE))
            return pl_hsm_explain(PL_FAIL(TEAM_FOLDER),
                                  "%s is a member's or an owner's folder, and a customer needs a "
                                  "new key; give an empty folder with --dir",
                                  j->folder);
        return PL_OK;
    }
    PL_TRY(pl_stored_anchor_read(&s, j->folder));
    if (memcmp(s.m.team, j->m.team, sizeof(s.m.team)) != 0)
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER),
                              "%s belongs to a customer of another team; give an empty folder with "
                              "--dir",
                              j->folder);
    uint8_t given[32];
    if (j->recovery && (!s.m.has_recovery || pl_recovery_key_public(given, j->recovery) != PL_OK ||
                        memcmp(given, s.m.recovery, sizeof(given)) != 0))
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER),
                              "%s has joined without this recovery key, and its machines' "
                              "measurements cover that choice; give an empty folder with --dir",
                              j->folder);
    return PL_OK;
}

/* Reading an anchor verifies the evidence of a majority of its vaults. */
static pl_err verify_vaults(const struct joining *j, struct pl_span anchor)
{
    struct pl_anchor *a PL_CLEANUP(pl_anchor_cleanup) = NULL;
    struct pl_app *app;
    PL_TRY(pl_hsm_folder_app(&app, &(struct pl_app_config){.no_tee = true}, j->folder));
    const pl_err e = pl_anchor_read(&a, app, anchor.p, anchor.n);
    (void)pl_hsm_explain(e, "the invitation's vaults cannot be verified: %s", app->detail);
    pl_app_close(app);
    return e;
}

static pl_err write_anchor(struct pl_wr *out, const struct joining *j)
{
    struct pl_wr proof PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_api_customer_anchor m = {.sources = j->m.sources,
                                       .vault_profiles = pl_wr_span(&j->builds)};
    uint8_t spki[PL_SPKI_MAX];
    struct pl_pub pub;
    PL_TRY(pl_acceptance_sign(&proof, j->crypto, pl_signing_priv(j->key), j->m.team,
                              m.vault_profiles));
    PL_TRY(pl_any_public(j->crypto, &pub, pl_signing_priv(j->key)));
    m.acceptance = pl_wr_span(&proof);
    m.owner = pl_span(spki, pl_pub_to_spki(spki, &pub));
    m.has_recovery = j->recovery != NULL;
    if (m.has_recovery && pl_file_there(j->recovery))
        PL_TRY(pl_recovery_key_public(m.recovery, j->recovery));
    else if (m.has_recovery)
        PL_TRY(pl_recovery_key_create(m.recovery, j->recovery, pl_span_of(j->passphrase)));
    memcpy(m.team, j->m.team, sizeof(m.team));
    PL_TRY(pl_entropy(m.instance_id, sizeof(m.instance_id)));
    return pl_api_write_customer_anchor(out, &m);
}

/* The key has a temporary name until the anchor is stored, so that a join can be repeated. */
static pl_err accept_builds(struct joining *j, const char *new_key)
{
    struct pl_wr anchor PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CUSTOMER_ANCHOR_BYTES);
    PL_TRY(pl_file_there(new_key) ? pl_remove_file(new_key) : PL_OK);
    PL_TRY(pl_signing_key_create(
        &j->key, new_key,
        &(struct pl_key_file_options){.passphrase = j->passphrase, .no_public_file = true}));
    pl_err e = write_anchor(&anchor, j);
    if (e == PL_OK)
        e = verify_vaults(j, pl_wr_span(&anchor));
    if (e == PL_OK)
        return pl_folder_write_line(j->folder, PL_CUSTOMER_FILE, pl_wr_span(&anchor));
    (void)!pl_remove_file(new_key);
    return e;
}

static pl_err take_addresses(const struct joining *j)
{
    struct pl_wr anchor PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CUSTOMER_ANCHOR_BYTES);
    struct pl_stored_anchor s PL_CLEANUP(pl_stored_anchor_free) = {0};
    PL_TRY(pl_stored_anchor_read(&s, j->folder));
    s.m.sources = j->m.sources;
    PL_TRY(pl_api_write_customer_anchor(&anchor, &s.m));
    return pl_folder_write_line(j->folder, PL_CUSTOMER_FILE, pl_wr_span(&anchor));
}

static pl_err complete_folder(struct joining *j, const char *new_key)
{
    struct pl_stored_anchor s PL_CLEANUP(pl_stored_anchor_free) = {0};
    char key[PL_HSM_PATH_SIZE];
    PL_TRY(pl_stored_anchor_read(&s, j->folder));
    PL_TRY(
        pl_folder_write_line(j->folder, "/instance", pl_span_str(pl_hex32(s.m.instance_id).text)));
    PL_TRY(pl_hsm_join(key, j->folder, KEY_FILE));
    if (!pl_file_there(key))
        PL_TRY(pl_hsm_explain(pl_file_move(new_key, key), "%s", key));
    return j->key ? PL_OK : pl_signing_key_open(&j->key, key);
}

static pl_err write_reply(struct pl_hsm_result **out, const struct joining *j, const char *name)
{
    struct pl_team team = {.app = &(struct pl_app){.crypto = j->crypto},
                           .anchor = &(struct pl_anchor){.list = j->list}};
    memcpy(team.info.id, j->m.team, sizeof(team.info.id));
    return pl_reply_make(
        &team, &(struct pl_reply_spec){.name = name, .role = PL_REPLY_CUSTOMER, .key = j->key},
        out);
}

pl_err pl_customer_join(const char *folder, struct pl_bytes invitation,
                        const struct pl_customer_order *order, struct pl_hsm_result **out)
{
    struct joining j PL_CLEANUP(joining_free) = {.folder = folder,
                                                 .recovery = order->recovery,
                                                 .passphrase = order->passphrase,
                                                 .builds = pl_wr_heap(PL_POLICY_BYTES)};
    char new_key[PL_HSM_PATH_SIZE];
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_crypto_new(&j.crypto));
    PL_TRY(read_invitation(&j, invitation));
    PL_TRY(check_folder(&j));
    PL_TRY(pl_customer_builds(&j.builds, pl_chain_head(&j.list->chain)));
    PL_TRY(pl_customer_check_vault_builds(j.crypto, pl_wr_span(&j.builds)));
    PL_TRY(pl_invitation_write_files(folder, j.m.files.v, j.m.files.n));
    PL_TRY(pl_hsm_explain(pl_team_list_save(j.list, j.crypto, folder), "%s", folder));
    PL_TRY(pl_hsm_join(new_key, folder, KEY_FILE ".new"));
    PL_TRY(pl_customer_is_folder(folder) ? take_addresses(&j) : accept_builds(&j, new_key));
    PL_TRY(complete_folder(&j, new_key));
    return order->name ? write_reply(out, &j, order->name) : PL_OK;
}
