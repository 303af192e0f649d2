/* libpleiad: a team's custodians, a quorum of whom can open vaults that their peers cannot.
 *
 * Each custodian has a recovery key, to which every vault seals one part. The key comes from a seed
 * that the roster keeps as an OpenPGP message to the custodian. pl_team_change() sets the
 * custodians. The library has no OpenPGP of its own, so the caller supplies it.
 *
 * One thread at a time may use a pl_custodian. The conventions of pleiad/key.h apply. */
#ifndef PLEIAD_CUSTODIAN_H
#define PLEIAD_CUSTODIAN_H

#include "team.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Transforms `in` with the certificate that has this fingerprint. *n is the capacity of `out`, and
 * becomes the length of the result. */
typedef pl_err pl_openpgp_fn(void *arg, const char *fingerprint, struct pl_bytes in, uint8_t *out,
                             size_t *n);
/* Messages and signatures are binary, and signatures are detached. The input of `encrypt` and the
 * output of `decrypt` are secret, and are in locked memory. */
struct pl_openpgp {
    void *arg;
    pl_openpgp_fn *encrypt, *decrypt, *sign;
    pl_err (*verify)(void *arg, const char *fingerprint, struct pl_bytes text,
                     struct pl_bytes signature);
};

struct pl_custodian_name {
    const char *name;
    const char *fingerprint; /* of the primary OpenPGP key, in upper-case hex */
};

/* Valid until the roster changes. */
struct pl_custodian_info {
    struct pl_custodian_name who;
    /* The entry has a signature, which says that the custodian generated the seed. Otherwise the
     * administrator who generated it could have kept it. */
    bool renewed;
    bool former; /* only an earlier roster lists them */
};
/* The present custodians, and then the former ones. False if there is no i-th. */
PL_API bool pl_custodian_at(const struct pl_team *team, size_t i, struct pl_custodian_info *out);
PL_API unsigned pl_custodian_quorum(const struct pl_team *team); /* 0: there are none */

struct pl_custodian;

/* Acts as this present or former custodian. The seed is decrypted when it is first needed. `team`
 * and `openpgp` must outlive the result. CUSTODIAN_UNKNOWN. */
PL_API_CHECKED pl_err pl_custodian_open(struct pl_custodian **out, struct pl_team *team,
                                        const char *fingerprint, const struct pl_openpgp *openpgp);
PL_API void pl_custodian_close(struct pl_custodian *custodian); /* NULL is allowed */

#ifdef __cplusplus
}
#endif

#endif
