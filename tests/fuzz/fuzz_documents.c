/* Small readers of files and answers that other targets do not reach. The first byte selects the
 * parser. */
#include "readers/readers.h"

#include "attest/intel/intel.h"
#include "client/backup/backup.h"
#include "private/team_state.h"

/* ---- A vault's file of a backup -------------------------------------------------------------- */

static FILE *backup_file; /* what the next fopen() returns; NULL: a real file */

FILE *__real_fopen64(const char *path, const char *mode);
FUZZ_DOUBLE(FILE *, fopen64, (const char *path, const char *mode))
{
    return backup_file ? backup_file : __real_fopen64(path, mode);
}

/* The ids of the vault and the team precede the file, which is read as after pl_backup_salvage().
 */
static void read_backup(struct pl_span in)
{
    static struct pl_backup_set set = {.path = "/dev/null"};
    struct pl_backup_event event;
    uint8_t vault_id[32];
    struct pl_rd r = pl_rd(in);
    pl_rd_copy(&r, vault_id, sizeof(vault_id));
    pl_rd_copy(&r, set.m.team, sizeof(set.m.team));
    const struct pl_span file = pl_rd_bytes(&r, pl_rd_left(&r));
    if (!file.n)
        return;
    FUZZ_CHECK(set.crypto || pl_crypto_new(&set.crypto) == PL_OK);
    FUZZ_CHECK((backup_file = fmemopen((void *)(uintptr_t)file.p, file.n, "r")));
    pl_hsm_enter();
    pl_backup_check(&event, &set, vault_id);
    backup_file = NULL;
    if (event.error)
        FUZZ_CHECK(pl_err_code(event.error) != PL_E_BUG && strstr(event.detail, ", line "));
    else
        FUZZ_CHECK(event.quorum >= 2);
}

/* ---- A restore file -------------------------------------------------------------------------- */

static void read_restore_file(struct pl_span in)
{
    struct pl_team_state *state PL_CLEANUP(pl_team_state_free) = NULL;
    struct pl_team_state *again PL_CLEANUP(pl_team_state_free) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEAM_STATE_BYTES);
    if (pl_team_state_parse(&state, in) != PL_OK)
        return;
    const struct pl_team_state_info *info = pl_team_state_about(state);
    FUZZ_CHECK(pl_team_state_write(&text, state, info->request, pl_span_of(info->backup), true) ==
               PL_OK);
    FUZZ_CHECK(pl_team_state_parse(&again, pl_wr_span(&text)) == PL_OK);
    FUZZ_CHECK(pl_team_state_about(again)->serial == info->serial);
}

/* ---- Two revocation lists -------------------------------------------------------------------- */

static bool has_every_serial(const struct pl_crl *crl, struct pl_span entries)
{
    for (struct pl_rd r = pl_rd(entries); pl_rd_left(&r) > 0;) {
        struct pl_rd entry = pl_rd(pl_der(&r, PL_DER_SEQ));
        if (!pl_crl_lists(crl, pl_der_uint(&entry)))
            return false;
    }
    return true;
}

/* A newer list, a line `--`, and the list that it is to replace. No revocation may be lost. */
static void read_crls(struct pl_span in)
{
    static struct pl_collateral newer, older;
    struct pl_crl a, b;
    newer.root_crl_der = newer.pck_crl_der = fuzz_until(&in, PL_LIT("\n--\n"));
    older.root_crl_der = older.pck_crl_der = in;
    const bool parsed =
        pl_crl_parse(&a, newer.root_crl_der) == PL_OK && pl_crl_parse(&b, in) == PL_OK;
    const bool covers = pl_collateral_root_crl_covers(&newer, &older);
    FUZZ_CHECK(covers == (parsed && has_every_serial(&a, b.revoked)));
    FUZZ_CHECK(covers || !pl_collateral_pck_crl_covers(&newer, true, &older, INT64_MIN));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct fuzz_parser parsers[] = {{'b', read_backup},
                                                 {'c', read_crls},
                                                 {'m', fuzz_read_ml_dsa},
                                                 {'t', fuzz_read_token_key},
                                                 {'o', fuzz_read_clear_text},
                                                 {'s', fuzz_read_sentences},
                                                 {'h', fuzz_read_header},
                                                 {'r', read_restore_file},
                                                 {0}};
    return fuzz_one_of(parsers, data, size);
}
