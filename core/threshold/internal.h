/* Shared inside core/threshold only. */
#ifndef PL_THRESHOLD_INTERNAL_H
#define PL_THRESHOLD_INTERNAL_H

#include "threshold/threshold.h"

/* Two arguments for a hash function: the spans, and their number. */
#define PL_PARTS(...)                                                                              \
    (const struct pl_span[]){__VA_ARGS__},                                                         \
        sizeof((const struct pl_span[]){__VA_ARGS__}) / sizeof(struct pl_span)

/* First in a function that computes with secrets: libsodium leaves copies of them on the stack. */
#define PL_CLEAR_STACK_ON_RETURN                                                                   \
    const char on_return PL_CLEANUP(pl_clear_stack_cleanup) __attribute__((unused)) = 0
static inline void pl_clear_stack_cleanup(const char *unused)
{
    (void)unused;
    pl_crypto_clear_stack();
}

/* The least member of `set` that is greater than `after`, or 0. */
unsigned pl_members_next(pl_member_set set, unsigned after);
/* NOLINTBEGIN(bugprone-macro-parentheses): the loop declares `i`. */
#define PL_EACH_MEMBER(i, set)                                                                     \
    for (unsigned i = pl_members_next(set, 0); (i) != 0; (i) = pl_members_next(set, i))
/* NOLINTEND(bugprone-macro-parentheses) */

PL_CHECKED pl_err pl_threshold_check_size(unsigned k, unsigned n);

/* Secret. */
struct pl_polynomial {
    unsigned k;
    struct pl_scalar coefficient[PL_MEMBERS_MAX];
};
void pl_polynomial_wipe(struct pl_polynomial *f);
/* Scalar number `index` of a secret stream: SHA-512(stream || le64(index)), reduced. */
void pl_stream_scalar(struct pl_scalar *out, struct pl_span stream, unsigned index);
/* Takes the first k scalars of the stream. `constant`, unless NULL, replaces the first. */
void pl_polynomial_generate(struct pl_polynomial *f, unsigned k, const struct pl_scalar *constant,
                            struct pl_span stream);
void pl_polynomial_evaluate(struct pl_scalar *out, const struct pl_polynomial *f, unsigned member);
void pl_polynomial_commit(struct pl_threshold_key *out, const struct pl_polynomial *f, unsigned n);

/* The member's share times the base point, computed from the commitments. */
void pl_verification_share(struct pl_point *out, const struct pl_threshold_key *key,
                           unsigned member);
bool pl_share_matches(const struct pl_threshold_key *key, const struct pl_threshold_share *share);
/* The weight of the member's share when `set` interpolates the secret. */
void pl_lagrange(struct pl_scalar *out, pl_member_set set, unsigned member);

#endif
