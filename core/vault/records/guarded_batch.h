/* A batch carries the prepares, or the accepts, of a member who copies many guarded records.
 *
 * The vault performs each request as if it had come alone, with the same checks and log entries.
 * Only the proof differs: one signature covers the list of a batch's promises, and the accepts
 * share the vaults' lists. The first error ends the batch, and is its answer. The requests before
 * that one have then taken effect, like requests whose answers were lost. */
#ifndef PL_VAULT_RECORDS_GUARDED_BATCH_H
#define PL_VAULT_RECORDS_GUARDED_BATCH_H

#include "vault/records/register.h"

/* Set the first part, and zero the rest. */
struct pl_record_batch {
    struct pl_crypto *crypto;
    struct pl_register_call *call; /* a prepare or an accept, whose `m` becomes each request */
    struct pl_register_answer *answer;
    /* Checks the rights of *call, and has pl_vault_register() set *answer. */
    pl_err (*perform)(void *arg);
    void *arg;

    uint64_t wait; /* the log entries that the answers depend on */
    struct pl_promise_lists lists;
    struct pl_wr pages, promised;
    size_t n, page_bytes[PL_RECORD_BATCH];
};
void pl_record_batch_free(struct pl_record_batch *b);

/* Performs the requests of a record_batch in their order. RECORD_FORM unless all are about copies;
 * JSON_*, NO_SPACE, and the errors of b->perform. */
PL_CHECKED pl_err pl_record_batch_perform(struct pl_record_batch *b, struct pl_span body);

/* A vault's id and signing key. `key_list` is as in a record_promise, and may be empty. */
struct pl_promise_signer {
    const uint8_t *vault_id;
    const struct pl_priv *key;
    struct pl_span key_list;
};
/* Appends the record_pages that answer a batch. `signer` is needed only after prepares. */
PL_CHECKED pl_err pl_record_batch_answer(struct pl_wr *out, const struct pl_record_batch *b,
                                         const struct pl_promise_signer *signer);

#endif
