/* What anybody can send to the image's enrolment server, to a witness of a log that signs with
 * ECDSA, and to the witness in a team's vault. The first byte selects the parser. */
#include "only_file.h"

#include "attest/path.h"
#include "daemons/vaultd/generation.h"
#include "daemons/witnessd/witnessd.h"
#include "ledger/internal.h"
#include "platform/tee/tss.h"

static struct pl_crypto *crypto;

/* ---- Enrolment ------------------------------------------------------------------------------- */

FUZZ_DOUBLE(pl_err, pl_tss_open, (struct pl_tss * tss))
{
    (void)tss;
    return PL_FAIL(TEE_NONE);
}

/* Only two sized fields, and nothing after them, get as far as the TPM. */
static void read_credential(struct pl_span in)
{
    struct pl_wr secret = pl_wr_fixed(NULL, 0);
    struct pl_rd r = pl_rd(in);
    const enum pl_code code = pl_err_code(pl_tee_tpm_activate(&secret, in));
    pl_rd_bytes(&r, pl_rd_be16(&r));
    pl_rd_bytes(&r, pl_rd_be16(&r));
    FUZZ_CHECK(code == PL_E_TPM_FORMAT || (code == PL_E_TEE_NONE && pl_rd_end(&r) == PL_OK));
}

/* As daemons/image/enrold.c reads them. The DER that results reads as itself. */
static void read_certificates(struct pl_span in)
{
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(in.n);
    struct pl_wr again PL_CLEANUP(pl_wr_free) = pl_wr_heap(in.n);
    struct pl_path path = {0};
    if (pl_certs_der(&der, in) != PL_OK)
        return;
    for (struct pl_rd r = pl_rd(pl_wr_span(&der)); pl_rd_left(&r) > 0;)
        if (pl_path_add(&path, pl_certs_next(&r)) != PL_OK)
            return;
    FUZZ_CHECK(pl_certs_der(&again, pl_wr_span(&der)) == PL_OK);
    FUZZ_CHECK(pl_span_eq(pl_wr_span(&again), pl_wr_span(&der)));
}

/* ---- Witnesses ------------------------------------------------------------------------------- */

/* The witness's file of logs, a NUL, and a signed note. */
static void read_logs(struct pl_span in)
{
    struct witness_logs *logs;
    struct pl_note note;
    unsigned line;
    only_file = fuzz_until(&in, PL_LIT("\0"));
    if (logs_read(&logs, crypto, "logs", &line) != PL_OK)
        return;
    const bool has_note = pl_note_read(&note, in) == PL_OK;
    if (has_note)
        (void)pl_cosignature_time(note.lines);
    for (const struct witness_log_key *key = logs->key; key < logs->key + logs->n; key++) {
        const struct witness_log_key *first;
        struct pl_span signature = {0};
        const size_t listed = logs_find(logs, key->origin, &first);
        FUZZ_CHECK(first <= key && key < first + listed && listed <= PL_LOG_KEYS_MAX);
        if (has_note && key->spki_n && ecdsa_verify(&signature, crypto, key, &note) == PL_OK)
            FUZZ_CHECK(!signature.n || signature.p[signature.n - 1] == '\n');
    }
    logs_free(logs);
}

/* The query of a request for a cosignature, at a vault that has no roster yet. */
static void read_query(struct pl_span in)
{
    static struct pl_config config = {.authority.is_team = true};
    static struct pl_vault_keys keys;
    static struct vaultd vd = {
        .config = &config, .keys = &keys, .mutex = PTHREAD_MUTEX_INITIALIZER};
    static struct worker w = {.vd = &vd};
    static const struct pl_vault_self self;
    static const struct pl_note_key log;
    static const struct pl_cosign cosign = {.log.keys = &log};
    struct parked p = {.body = pl_wr_heap(PL_NET_RESPONSE_MAX)};
    FUZZ_CHECK(vd.vault || pl_vault_new(&vd.vault, &self, (const uint8_t[16]){1}) == PL_OK);
    FUZZ_CHECK(team_differs(&w, in, &cosign, &p) == (p.body.n > 0));
    struct pairing pairing = {.vd = &vd, .c = crypto, .peer = &log};
    FUZZ_CHECK(!paired_is_asked(in) || paired_check(&pairing, in, in) != PL_OK);
    FUZZ_CHECK(!paired_answered(&pairing, &in));
    pl_wr_free(&p.body);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct fuzz_parser parsers[] = {
        {'c', read_credential}, {'p', read_certificates}, {'w', read_logs}, {'q', read_query}, {0}};
    FUZZ_CHECK(crypto || pl_crypto_new(&crypto) == PL_OK);
    return fuzz_one_of(parsers, data, size);
}
