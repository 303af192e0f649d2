/* The formulas of docs/review/protocols/ecdsa.md, for tests. They share no arithmetic with the
 * product, and do not run in constant time. */
#ifndef PL_TESTS_THRESHOLD_ECDSA_MODEL_H
#define PL_TESTS_THRESHOLD_ECDSA_MODEL_H

#include "threshold/ecdsa.h"

typedef struct pl_p256_scalar scalar;
typedef struct pl_p256_point point;

/* ---- Modulo q. Inputs need not be reduced. -------------------------------------------------- */

scalar small(int number);
scalar any_scalar(void); /* the same sequence in each run */
scalar plus(scalar a, scalar b);
scalar minus(scalar a, scalar b);
scalar times(scalar a, scalar b);
scalar over(scalar a, scalar b); /* zero if b is zero */
/* The bytes of q + number, which are not reduced. */
scalar above_q(unsigned number);
/* The weight of a member's value in that of their polynomial at zero. */
scalar lagrange(pl_member_set members, unsigned member);

/* ---- Points. No result may be the identity. ------------------------------------------------- */

point base(scalar a);
point multiple(scalar a, point p);
point sum_of(point a, point b);
scalar x_of(point p);
/* Returns false if the curve has no such point. */
bool point_with_x(point *out, scalar x);
bool same_point(point a, point b);

/* ---- What follows from one member's secret -------------------------------------------------- */

enum purpose { NONCE = 1, BLINDING, MASK_OF_U, MASK_OF_W };

scalar share_of(const struct pl_ecdsa_member *m);
struct pl_span pair_key(const struct pl_ecdsa_member *m, unsigned other);
void session_of(uint8_t out[static PL_SHA256_BYTES], const struct pl_ecdsa_member *m,
                const struct pl_ecdsa_request *request);
/* The piece that the signer `lacking` lacks. */
scalar piece_of(const struct pl_ecdsa_member *m, const struct pl_ecdsa_request *request,
                unsigned lacking, enum purpose purpose);
/* The sum of (l - x) * piece(l) over the two other signers l. */
scalar known_sum(const struct pl_ecdsa_member *m, const struct pl_ecdsa_request *request,
                 enum purpose purpose, int x);
/* The member's tag for any point. */
void tag_for(uint8_t out[static PL_ECDSA_TAG_BYTES], const struct pl_ecdsa_member *m,
             const struct pl_ecdsa_request *request, unsigned to, point p);

#endif
