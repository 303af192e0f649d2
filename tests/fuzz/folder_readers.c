#include "folder_readers.h"
#include "fuzz.h"

/* The readers in these two files are private. */
#include "client/records/sync_all.c" // NOLINT(bugprone-suspicious-include)
#include "tools/audit_follow.c"      // NOLINT(bugprone-suspicious-include)

FUZZ_DOUBLE(pl_err, pl_audit_seek,
            (struct pl_audit_reader * reader, size_t vault, uint64_t next, uint64_t size,
             const uint8_t root[32]))
{
    (void)reader, (void)next, (void)size;
    FUZZ_CHECK(vault == 0 && root);
    return PL_OK;
}

void fuzz_read_positions(void)
{
    static const struct pl_descriptor_info key = {.vaults = 1};
    static struct following f = {.k = {.info = &key, .vault = {{.id = "id", .handle = "handle"}}}};
    static struct pl_sync_order order;
    static struct pass pass = {.order = &order, .reg.n = 2};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(CURSORS_BYTES);
    FUZZ_CHECK(read_cursors(&text, &pass) == PL_OK && pass.listing.cursor[0] <= PL_U53_MAX);
    f.others = pl_wr_heap(STATE_MAX);
    if (load(&f, "follow.state") == PL_OK)
        FUZZ_CHECK(!f.others.n || f.others.p[f.others.n - 1] == '\n');
    pl_wr_free(&f.others);
}

void fuzz_read_signature(struct pl_span signature)
{
    static const enum pl_key_type types[] = {PL_KEY_ED25519, PL_KEY_P256, PL_KEY_RSA2048};
    static const enum pl_hsm_format formats[] = {PL_HSM_RAW, PL_HSM_DER, PL_HSM_JOSE};
    static struct pl_hsm_key key;
    for (size_t i = 0; i < 9; i++) {
        struct pl_hsm_message *m = NULL;
        key.type = types[i / 3];
        const pl_err e = pl_hsm_message_new(&m, &key, formats[i % 3], NULL,
                                            &(struct pl_bytes){signature.p, signature.n}, NULL);
        FUZZ_CHECK((e == PL_OK) == (m != NULL) && pl_err_code(e) != PL_E_BUG);
        pl_hsm_message_free(m);
    }
}
