/* What a client reads from vaults, from other members and from its own folder. The first byte
 * selects the parser. */
#include "only_file.h"

#include "client/custody/custody.h"
#include "client/import/offline.h"
#include "client/admin/audit.h"
#include "client/records/guarded/internal.h"
#include "client/records/sync/internal.h"
#include "integrations/locksmith/packets.h"
#include "platform/input/input.h"
#include "private/cleanup.h"

static struct pl_app app;

/* ---- Attestations of keys -------------------------------------------------------------------- */

/* Evidence has targets of its own. A certificate here is a vault's id and its attestation key. */
FUZZ_DOUBLE(pl_err, pl_offline_vault_verify,
            (struct pl_offline_vault * out, struct pl_app *unused, struct pl_span certificate,
             struct pl_session_profiles profiles, int64_t at_s))
{
    struct pl_rd r = pl_rd(certificate);
    (void)unused, (void)profiles, (void)at_s;
    out->claims = (struct pl_claims){.name = "double", .platform_id_n = 1};
    pl_rd_copy(&r, out->self.vault_id, sizeof(out->self.vault_id));
    out->claims.platform_id[0] = out->self.vault_id[0];
    return pl_pub_from_spki(&out->self.use[PL_USE_ATTESTATION], pl_rd_bytes(&r, pl_rd_left(&r)));
}

/* A line with an anchor, and the attestation. The report is JSON. */
static void read_attestation(struct pl_span in)
{
    struct pl_hsm_result *report PL_CLEANUP(pl_result_cleanup) = NULL;
    const struct pl_span line = fuzz_until(&in, PL_LIT("\n"));
    struct pl_anchor *anchor;
    if (pl_anchor_read(&anchor, &app, line.p, line.n) != PL_OK)
        return;
    const pl_err e = pl_attestation_verify(&report, &app, pl_bytes_of(in),
                                           &(struct pl_attestation_options){.anchor = anchor});
    pl_anchor_free(anchor);
    FUZZ_CHECK(pl_err_code(e) != PL_E_BUG && (e == PL_OK) == (report != NULL));
    FUZZ_CHECK(!report || pl_input_json_check(pl_span(report->bytes, report->n), "") == PL_OK);
}

/* ---- A key's log ----------------------------------------------------------------------------- */

static bool check_text(void *arg, const struct pl_audit_entry *entry)
{
    (void)arg;
    FUZZ_CHECK(*entry->text && *entry->summary);
    return true;
}

/* The key's handle and an entry's payload, which a faulty vault may describe in any way. */
static void read_entry(struct pl_span in)
{
    if (in.n < PL_HANDLE_BYTES + 2)
        return;
    const struct pl_api_key_log_entry m = {
        .kind = "kind",
        .op = "op",
        .payload = pl_span_sub(in, PL_HANDLE_BYTES, in.n - PL_HANDLE_BYTES)};
    FUZZ_CHECK(pl_err_code(pl_entry_check(in.p, &m)) == PL_E_VAULT_ANSWER);
    static struct pl_anchor anchor;
    static struct pl_admin admin;
    admin.key.anchor = &anchor;
    memcpy(admin.info.vault[0].handle, in.p, PL_HANDLE_BYTES);
    const pl_err e = pl_entry_deliver(&admin, &m, 0, check_text, NULL);
    FUZZ_CHECK(pl_err_code(e) != PL_E_BUG);
    const struct pl_chained_entry chained = {.payload = m.payload};
    int64_t when_s;
    if (pl_entry_check_chained(&when_s, admin.info.vault[0].handle, &chained) == PL_OK)
        FUZZ_CHECK(pl_entry_deliver_chained(&admin, &chained, "receipt", check_text, NULL) ==
                   PL_OK);
}

/* ---- A team's records ------------------------------------------------------------------------ */

/* Every member can encrypt a value, so the input is its plaintext. */
FUZZ_DOUBLE(pl_err, pl_gcm_open,
            (struct pl_crypto * c, uint8_t *out, const uint8_t *key, const uint8_t *iv,
             struct pl_span associated, struct pl_span sealed))
{
    (void)c, (void)key, (void)iv, (void)associated;
    memcpy(out, sealed.p, sealed.n - PL_GCM_TAG_BYTES);
    return PL_OK;
}

static void check_rewritten(const struct pl_register *reg, const struct pl_value *v)
{
    struct pl_value again PL_CLEANUP(pl_value_free) = {0};
    struct pl_wr sets PL_CLEANUP(pl_wr_free) = {0};
    FUZZ_CHECK(!pl_sets_are_current(reg, v->sets) || pl_sets_covered(reg, v->sets, UINT64_MAX));
    if (pl_sets_join(&sets, reg, v->sets, 0) != PL_OK ||
        pl_value_make(&again, v, v->name, pl_wr_span(&sets), v->ballot) != PL_OK)
        return;
    FUZZ_CHECK(pl_span_eq(again.payload, v->payload) && strcmp(again.name, v->name) == 0);
    FUZZ_CHECK(pl_sets_covered(reg, again.sets, UINT64_MAX));
}

static void read_value(struct pl_span in)
{
    const struct pl_register reg = {.crypto = app.crypto, .n = 3, .vault_id = {{1}, {2}, {3}}};
    struct pl_wr sealed PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_value v PL_CLEANUP(pl_value_free) = {0};
    pl_wr_zeros(&sealed, PL_GCM_IV_BYTES);
    pl_wr_bytes(&sealed, in);
    pl_wr_zeros(&sealed, PL_GCM_TAG_BYTES);
    struct pl_api_record_slot slot = {.admin = true, .value = pl_wr_span(&sealed)};
    FUZZ_CHECK(pl_register_address(slot.address, &reg, 0, "name") == PL_OK);
    if (pl_value_open(&v, &reg, 0, &slot) == PL_OK)
        check_rewritten(&reg, &v);
}

/* A header, a MAC and a body in clear. What can be read can also be copied. */
static void read_guarded(struct pl_span in)
{
    const struct pl_register reg = {.crypto = app.crypto};
    struct pl_value v PL_CLEANUP(pl_value_free) = {0};
    struct pl_value again PL_CLEANUP(pl_value_free) = {0};
    struct pl_wr copy PL_CLEANUP(pl_wr_free) = pl_wr_heap(in.n);
    struct pl_api_record_slot slot = {.serial = 1, .value = in};
    struct pl_vote vote;
    bool authentic;
    if (pl_guarded_open(&v, &vote, &authentic, &reg, &slot) != PL_OK)
        return;
    FUZZ_CHECK(pl_changes_of(&v).ids.n <= (size_t)PL_CHANGES_KEPT * PL_CHANGE_ID);
    FUZZ_CHECK(pl_guarded_encode(&copy, &reg, &v) == PL_OK);
    slot.value = pl_wr_span(&copy);
    FUZZ_CHECK(pl_guarded_open(&again, &vote, &authentic, &reg, &slot) == PL_OK && authentic);
    FUZZ_CHECK(pl_span_eq(again.payload, v.payload) && strcmp(again.policy, v.policy) == 0);
}

/* A vec for each of four vaults, with what its promise shows. */
static void read_votes(struct pl_span in)
{
    const struct pl_register reg = {.n = 4, .vault_id = {{1}, {2}, {3}, {4}}};
    const struct pl_voters all = pl_register_voters(&reg);
    struct pl_wr sets PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_SETS_BYTES);
    struct pl_vote vote[PL_VOTERS_MAX];
    struct pl_rd r = pl_rd(in);
    uint64_t among = 0;
    for (size_t i = 0; i < all.n; i++)
        among |= (uint64_t)(pl_vote_read(&vote[i], pl_rd_vec(&r, PL_SHOWN_BYTES)) == PL_OK) << i;
    if (!among)
        return;
    const struct pl_vote_tally t = pl_votes_tally(all, vote, among);
    FUZZ_CHECK((t.holders >> t.top & 1) && !(t.holders & ~t.counted) && !(t.counted & ~among));
    pl_voters_next_sets(&sets, all, vote[t.top].header.sets, t.holders);
    FUZZ_CHECK(pl_voters_end(all, pl_wr_span(&sets)) &&
               pl_voters_cover(all, pl_wr_span(&sets), 0xf));
}

static void read_cache(struct pl_span in)
{
    static struct pl_sync record;
    record = (struct pl_sync){.reg.crypto = app.crypto, .cell.name = "name"};
    only_file = in;
    only_suffix = "";
    pl_cached_read(&record);
    FUZZ_CHECK(record.cached.exists || record.cached.bundle.n == 0);
    pl_bundle_free(&record.cached.bundle);
}

/* A path in an invitation stays inside the folder. */
static void read_path(struct pl_span in)
{
    char *path = fuzz_string(in);
    FUZZ_CHECK(!pl_folder_is_trusted_path(path) || (*path == '/' && !strstr(path, "/..")));
    free(path);
}

/* A custodian's OpenPGP key id, a vec with their certificate, and their signature. */
static void read_signature(struct pl_span in)
{
    struct pl_rd r = pl_rd(in);
    struct pl_pgp_key_id key = {0};
    pl_rd_copy(&r, key.id, sizeof(key.id));
    const struct pl_span certificate = pl_rd_vec(&r, in.n);
    const struct pl_span signature = pl_rd_bytes(&r, pl_rd_left(&r));
    FUZZ_CHECK(!pl_pgp_ed25519_verifies(certificate, &key, PL_LIT("never signed"), signature));
}

/* ---- Files beside a descriptor --------------------------------------------------------------- */

/* The key's id, and then the file. */
static void read_wanted_as(struct pl_span in, const char *suffix)
{
    static const struct pl_anchor anchor = {.owner.type = PL_PUB_ED25519};
    struct pl_wanted w PL_CLEANUP(pl_wanted_free) = {0};
    struct pl_rd r = pl_rd(in);
    const struct pl_span id = pl_rd_bytes(&r, PL_HANDLE_BYTES);
    only_file = pl_rd_bytes(&r, pl_rd_left(&r));
    only_suffix = suffix;
    if (!r.bad && pl_wanted_read(&w, app.crypto, &app, &anchor, "key", id) == PL_OK)
        FUZZ_CHECK(w.is_signed || (!w.m.has_state && !w.m.formers.n && !w.m.has_incoming));
}

static void read_wanted(struct pl_span in) { read_wanted_as(in, ".wanted"); }

static void read_change(struct pl_span in) { read_wanted_as(in, ".change"); }

static void read_journal(struct pl_span in)
{
    static const char *const suffixes[] = {".hand-over", ".replicate"};
    static struct pl_custody custody = {.path = "key"};
    only_file = in;
    for (size_t i = 0; i < sizeof(suffixes) / sizeof(*suffixes); i++) {
        struct pl_api_wanted m = {0};
        only_suffix = suffixes[i];
        if (pl_custody_read_journals(&m, &custody) == PL_OK)
            FUZZ_CHECK(m.copies <= PL_HSM_REPLICAS_MAX && m.moves == (i == 0));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct fuzz_parser parsers[] = {
        {'a', read_attestation}, {'e', read_entry},   {'v', read_value},  {'r', read_cache},
        {'p', read_path},        {'w', read_wanted},  {'c', read_change}, {'j', read_journal},
        {'s', read_signature},   {'g', read_guarded}, {'t', read_votes},  {0}};
    FUZZ_CHECK(app.crypto || pl_crypto_new(&app.crypto) == PL_OK);
    return fuzz_one_of(parsers, data, size);
}
