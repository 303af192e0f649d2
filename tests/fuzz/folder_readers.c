#include "folder_readers.h"
#include "fuzz.h"
#include "tools/audit/positions.h"

/* The reader in this file is private. */
#include "client/records/sync/all.c" // NOLINT(bugprone-suspicious-include)

void fuzz_read_positions(void)
{
    struct pl_history_positions positions = {0};
    static struct pl_sync_order order;
    static struct pass pass = {.order = &order, .reg.n = 2};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(CURSORS_BYTES);
    FUZZ_CHECK(read_cursors(&text, &pass) == PL_OK && pass.listing.cursor[0] <= PL_U53_MAX);
    FUZZ_CHECK(pl_err_code(audit_positions_load(&positions, "follow.state")) != PL_E_BUG);
    FUZZ_CHECK(!positions.n == !positions.at);
    free(positions.at);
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
