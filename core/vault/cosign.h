/* This vault as a witness of the others that its configuration lists (ledger/witness.h). What it
 * cosigned is part of its state. One request goes its way like a turn:
 *
 *            pl_cosign_read     what is asked, and of which log
 *     lock;  pl_vault_page      into x->before
 *     unlock; pl_cosign_judge   the answer
 *     lock;  pl_vault_cosign    x->after in place of x->before, unless x->after is empty
 *
 * The answer leaves when the entries that the two vault functions name are durable.
 *
 * Most checkpoints are never published, and paired vaults authenticate each other by MACs. A
 * witness therefore keeps such a checkpoint as a deferred page: it does not verify the log's
 * signature, and its own line has the time and a signature of zeros. It verifies and signs only
 * when the page is to be shown.
 */
#ifndef PL_VAULT_COSIGN_H
#define PL_VAULT_COSIGN_H

#include "vault/vault.h"

struct pl_cosign {
    struct pl_witness_request r;    /* borrows the body */
    struct pl_witnessed log;        /* what is kept of it */
    uint8_t id[PL_SHA256_BYTES];    /* of its origin */
    struct pl_wr before, after;     /* pages; empty: none */
    uint8_t line[PL_NOTE_LINE_MAX]; /* the log's signature */
    uint8_t mem[2][PL_WITNESS_PAGE_MAX];
};
/* config: the one in force, NULL: none; self: this vault's own key as a witness. WITNESS_FORM,
 * NOTE_FORM; WITNESS_ORIGIN for a log that is not listed, or its own. */
PL_CHECKED pl_err pl_cosign_read(struct pl_cosign *x, struct pl_crypto *c,
                                 const struct pl_config *config, const struct pl_note_key *self,
                                 struct pl_span body);

/* Who cosigns, and when. */
struct pl_cosigner {
    const struct pl_note_key *key;
    const uint8_t *seed; /* of that key */
    bool knows;          /* this is no older copy: its own witnesses said so */
    bool defers;         /* the request has a MAC, and its checkpoint will not be published */
    int64_t now_s;       /* its host's clock; 0: that failed */
};
/* Appends the answer. Whoever sends a head again, that of another perhaps, gets the same one, and
 * nothing is to be kept. WITNESS_STARTS: it cannot cosign before it knows; what it appended then
 * goes with that refusal (pl_witness_confirm). Else as pl_witness_judge. */
PL_CHECKED pl_err pl_cosign_judge(struct pl_cosign *x, struct pl_crypto *c,
                                  const struct pl_cosigner *by, struct pl_wr *answer);

/* `self` is this vault's own key as a witness. */
bool pl_cosign_is_deferred(struct pl_span page, const struct pl_note_key *self);
/* Cosigns a deferred page in place, and leaves any other alone. If the page has no valid signature
 * by a log that `config` lists, this vault's line is removed instead. `config` may be NULL. */
PL_CHECKED pl_err pl_cosign_complete(struct pl_wr *page, const struct pl_config *config,
                                     const struct pl_cosigner *by);

#endif
