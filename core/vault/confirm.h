/* The source's confirmation of a parcel, which keeps a member from storing a parcel and delivering
 * it after the key was frozen, deleted or narrowed. It applies to a team with an annex whose vaults
 * witness each other.
 *
 * The source puts a stamp and a secret into the parcel. The stamp records the key's state, and is
 * encrypted under a key that exists only in the source's process. Before the target creates its
 * copy, it sends the stamp and a nonce to the source. If the key is unchanged, the source answers
 * with a MAC of the nonce under the secret, so the connection needs no authentication.
 *
 * A confirmation could be held back while the key is deleted. But the deleting client then asks
 * every vault for the handle, and a target that was asked discards the confirmations that it had
 * requested before. So either the client finds the copy, or the source is asked again. */
#ifndef PL_VAULT_CONFIRM_H
#define PL_VAULT_CONFIRM_H

#include "vault/vault.h"

enum {
    PL_STAMP_BYTES = 128,
    PL_CONFIRM_QUESTION_BYTES = PL_STAMP_BYTES + 32, /* the stamp and a nonce */
    PL_CONFIRM_ANSWER_BYTES = 1 + 32, /* an enum pl_parcel_verdict, and the MAC or zeros */
};

/* These numbers are sent between vaults. */
enum pl_parcel_verdict {
    PL_PARCEL_UNASKED = 0,
    PL_PARCEL_CONFIRMED = 1,
    PL_PARCEL_OUTDATED = 2, /* the key has changed or is gone */
    PL_PARCEL_EXPIRED = 3,  /* the stamp is older than an hour, or than the source's process */
    PL_PARCEL_UNANSWERED = 4,
};

/* ---- The target ------------------------------------------------------------------------------ */

struct pl_confirmation {
    enum pl_parcel_verdict verdict;
    uint64_t searches; /* for unknown handles, that the target had seen before it asked */
};

struct pl_confirm_question {
    char address[256]; /* the source's last listed one; may be empty */
    uint8_t body[PL_CONFIRM_QUESTION_BYTES];
    uint8_t mac[32]; /* that a confirmation has; secret */
};

/* Whether a prepared turn needs a confirmation that it lacks. pl_turn_commit() then changes nothing
 * and returns TIME_UNKNOWN. The caller asks the source, and repeats the same request with the
 * result as env->confirmation. */
bool pl_confirm_is_due(const struct pl_turn *t);
/* Under the mutex, for such a turn. The caller sets out_result->verdict from the answer. */
void pl_confirm_ask(struct pl_confirm_question *out, struct pl_confirmation *out_result,
                    const struct pl_vault *v, const struct pl_turn *t);
/* Only a confirmation is authenticated, since anybody on the network can cause a refusal anyway. */
enum pl_parcel_verdict pl_confirm_verdict(const struct pl_confirm_question *q,
                                          struct pl_span answer);

/* ---- The source ------------------------------------------------------------------------------ */

/* A question whose stamp has been opened. The members are private. Wipe it after use. */
struct pl_stamp {
    bool valid;
    uint8_t handle[PL_HANDLE_BYTES], target[32], state[40], mac[32];
};
/* PARCEL if the question has the wrong size. A stamp that does not open counts as expired. */
PL_CHECKED pl_err pl_confirm_read(struct pl_stamp *out, const struct pl_env *env,
                                  struct pl_span question);
/* Under the mutex: appends the answer, and returns whether it confirms. A confirmation must wait
 * for a fresh round of cosignatures, or a second instance of the vault could give it from an old
 * state.
 */
bool pl_confirm_answer(struct pl_wr *out, const struct pl_vault *v, const struct pl_stamp *stamp);

#endif
