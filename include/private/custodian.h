/* A team's custodians, a quorum of whom can open vaults that their peers cannot.
 *
 * Each custodian has a recovery key, to which every vault seals one part. The key comes from a seed
 * that the roster keeps as an OpenPGP message to the custodian. pl_team_change() sets the
 * custodians. The library has no OpenPGP of its own, so the caller supplies it.
 *
 * One thread at a time may use a pl_custodian. The conventions of pleiad/sdk.h apply. */
#ifndef PL_PRIVATE_CUSTODIAN_H
#define PL_PRIVATE_CUSTODIAN_H

#include "private/team.h"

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
bool pl_custodian_at(const struct pl_team *team, size_t i, struct pl_custodian_info *out);
unsigned pl_custodian_quorum(const struct pl_team *team); /* 0: there are none */

/* Verifies a detached signature with the certificate of `keyring` that has this fingerprint. The
 * keyring may come from an attacker. CUSTODIAN_UNKNOWN if it lacks that certificate. */
typedef pl_err pl_keyring_verify_fn(struct pl_bytes keyring, const char *fingerprint,
                                    struct pl_bytes text, struct pl_bytes signature);
/* For each signer of a request: verifies the custodians' signatures that it adds, or all of them if
 * `keyring` is not empty. The certificates come from `keyring`, or else from the request.
 * CUSTODIAN_SIGNATURE if a signature is false; TEAM_CHANGE if a certificate is missing, or if there
 * is something to verify and `verify` is NULL. */
[[nodiscard]] pl_err pl_custodian_verify_request(const struct pl_approval *request,
                                                 struct pl_bytes keyring,
                                                 pl_keyring_verify_fn *verify);

struct pl_custodian;

/* Acts as this present or former custodian. The seed is decrypted when it is first needed. `team`
 * and `openpgp` must outlive the result. CUSTODIAN_UNKNOWN. */
[[nodiscard]] pl_err pl_custodian_open(struct pl_custodian **out, struct pl_team *team,
                                       const char *fingerprint, const struct pl_openpgp *openpgp);
void pl_custodian_close(struct pl_custodian *custodian); /* NULL is allowed */

enum pl_custodian_state {
    PL_CUSTODIAN_UNKNOWN = 0, /* it did not answer, or its answer does not verify */
    PL_CUSTODIAN_OPEN,
    PL_CUSTODIAN_LOCKED,
    PL_CUSTODIAN_SEALED, /* it is open, and custodians have no part of it */
};

/* What a recovery or a drill found at one vault. Apart from the evidence and the parts, this is the
 * unauthenticated word of whoever answers at its address. */
struct pl_custodian_vault {
    uint8_t vault_id[PL_ID_BYTES];
    const char *endpoint;
    pl_err error;
    enum pl_custodian_state state;
    unsigned quorum;
    /* Only in a recovery, and for a vault that was locked: */
    const char *evidence; /* verified, in the form of pl_vault_show() */
    unsigned received;    /* custodians' parts that it has */
    bool has_own;         /* this custodian's is one of them */
};

/* ---- Opening locked vaults ------------------------------------------------------------------- */

struct pl_recovery;

/* Verifies each locked vault, and sends nothing. A vault passes if it is on its own machine, runs a
 * build that the roster accepts, has had no roster that the folder lacks, and has a part for this
 * custodian. Otherwise its error is UNLOCK_MACHINE, UNLOCK_BUILD, UNLOCK_ROSTER or UNLOCK_HOLDER.
 *
 * Locked vaults cannot log a roster. So `request` may be a signed request that follows the folder's
 * roster, which then judges the builds; or NULL. It and `custodian` must outlive the result.
 * Errors: ROSTER_*, UNLOCK_ROSTER. */
[[nodiscard]] pl_err pl_recovery_open(struct pl_recovery **out, struct pl_custodian *custodian,
                                      const struct pl_approval *request);
void pl_recovery_close(struct pl_recovery *recovery); /* NULL is allowed */

/* What the custodian should see before they agree. */
struct pl_recovery_info {
    uint64_t serial; /* of the roster that judges the builds */
    uint8_t roster_sha256[32];
    int64_t date_s;
    const char *signers; /* the names of the administrators, separated by commas */
    bool in_force;       /* false: it is the request's, and has not been applied */
    const struct pl_custodian_vault *vault;
    size_t vaults;
};
const struct pl_recovery_info *pl_recovery_about(const struct pl_recovery *recovery);

/* Sends each vault that passed its own part, and waits for those that then have a quorum to open.
 * Once most vaults are open it applies the request. It updates the rows; a vault's failure, or the
 * need for more custodians, is no error. Errors: CUSTODIAN_KEY, OpenPGP's, ROSTER_*. */
[[nodiscard]] pl_err pl_recovery_send(struct pl_recovery *recovery, unsigned wait_ms);

/* ---- Drills ---------------------------------------------------------------------------------- */

/* Decrypts the seed, verifies the entry's signature, and opens this custodian's part of each vault
 * against its hash. A vault whose parts are not for the present custodians has the error
 * CUSTODIAN_PARTS. No part leaves the process. The vaults get a signed statement that names those
 * which passed. It fails if none passed or none stored that, and with CUSTODIAN_* or OpenPGP's
 * errors. The rows are valid until the roster changes. */
[[nodiscard]] pl_err pl_custodian_drill(struct pl_custodian *custodian,
                                        struct pl_custodian_vault out[PL_VAULTS_MAX],
                                        size_t *out_n);

struct pl_custodian_drilled {
    int64_t date_s;  /* 0: there has been no drill with the present recovery key */
    unsigned vaults; /* of the present ones, those that passed it */
};
/* The newest drill of each present custodian that any vault has, in the order of pl_custodian_at().
 * It fails only if no vault answers. */
[[nodiscard]] pl_err pl_custodian_drills(const struct pl_team *team,
                                         struct pl_custodian_drilled out[PL_CUSTODIANS_MAX]);

#endif
