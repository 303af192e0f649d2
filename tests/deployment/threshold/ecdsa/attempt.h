/* One attempt at a P-256 signature with the vaults of relay.h, whose steps a test can take apart.
 */
#ifndef PL_TESTS_THRESHOLD_ECDSA_ATTEMPT_H
#define PL_TESTS_THRESHOLD_ECDSA_ATTEMPT_H

#include "deployment/threshold/guards/relay.h"
#include "model.h"

/* Arrays are in the order of the signers, and `at` is a position in them. A test may change any
 * field between two requests. */
struct attempt {
    const char *signers;   /* three vaults, in ascending order of their numbers as members */
    struct pl_api_use use; /* what all rounds repeat; without data, they send the digest below */
    struct pl_ecdsa_request request;
    struct pl_span approval[PL_ECDSA_SIGNERS];
    uint8_t ticket[PL_ECDSA_SIGNERS][16];
    struct pl_ecdsa_points key; /* as the last answer of round 1 has it */
    struct pl_ecdsa_tagged_points points[PL_ECDSA_SIGNERS];
    struct pl_ecdsa_relay relay;
    pl_member_set suspects;
    struct pl_ecdsa_part part[PL_ECDSA_SIGNERS];
    scalar signature[2];
};

/* While this is not NULL, every vault generates this salt, as if its entropy were rolled back. The
 * program must be linked with --wrap=pl_random_public. */
extern const uint8_t *forced_salt;

/* start(), and a key whose members 1 to 4 are MEMBERS. The broken vault is member 3. */
#define MEMBERS "1203"
void start_with_p256_key(void);
/* All that a thief reads in vault v. */
struct pl_ecdsa_member read_vault(unsigned v, uint32_t version);
point public_key_of(const struct pl_ecdsa_member *m);

struct attempt plan_attempt(const char *signers, scalar digest);
unsigned signer_at(const struct attempt *a, size_t at); /* its vault */
/* The request borrows from the attempt. */
struct pl_api_use request_for(const struct attempt *a, unsigned round, size_t at);
pl_err send_request(const struct attempt *a, struct pl_api_use use, size_t at);
void take_answer(struct attempt *a, unsigned round, size_t at, const struct pl_api_used *used);
/* Those three together. */
pl_err ask(struct attempt *a, unsigned round, size_t at);
/* Asks for a new salt under the same ticket. */
pl_err renew(struct attempt *a, size_t at);

/* What an honest client does after round 2, and after round 3. The second verifies its result. */
pl_err relay_points(struct attempt *a);
pl_err combine(struct attempt *a);
/* These rounds at all signers, as an honest client runs them. */
pl_err rounds(struct attempt *a, unsigned first, unsigned last);
/* A new attempt, as far as this round. */
struct attempt after_round(unsigned last, const char *signers, scalar digest);
/* Succeeds only with a valid signature. */
pl_err sign_p256(const char *signers);

/* Plans and opens the import of this line, and gives each member its share. */
void import_line(struct relay *r, const struct pl_ecdsa_line *line, const char *members);
void deal_imported_share(struct relay *r, unsigned v, struct pl_span share);
struct pl_ecdsa_points points_of(const struct pl_ecdsa_line *line);
scalar value_at(const struct pl_ecdsa_line *line, unsigned member);

#endif
