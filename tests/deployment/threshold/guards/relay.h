/* Several vaults in memory, and a client that relays between them and obeys no rule. It has all
 * keys and the memory of vault 0, the broken one. Evidence is a double: the test supplies the
 * claims that a verifier would return.
 *
 * A string such as "013" lists vaults by their digits. In a list of members or dealers, the
 * position is the member's number, and "-" stands for a member that takes no part. */
#ifndef PL_TESTS_THRESHOLD_RELAY_H
#define PL_TESTS_THRESHOLD_RELAY_H

#include "threshold/dkg.h"
#include "threshold/terms.h"
#include "unit/vault_world.h"

enum { BROKEN = 0, VAULTS = 8 };
/* NOLINTBEGIN(bugprone-macro-parentheses): the loop declares `v`. */
#define EACH_VAULT(v, list)                                                                        \
    for (unsigned at_##v = 0, v; (v = (unsigned)((list)[at_##v] - '0')) < VAULTS; at_##v++)
/* NOLINTEND(bugprone-macro-parentheses) */

extern struct world vault[VAULTS];
extern struct pl_claims evidence[VAULTS]; /* each on a machine of its own, at first */
/* The owner may do everything. The manager may reshare and unwrap, and approves what the app signs.
 * `caller` makes the requests, and is the owner at first. */
extern struct pl_peer owner, manager, app, *caller;

/* ---- vaults.c ------------------------------------------------------------------------------- */

void start(void);
/* Also checks that no answer or log of an honest vault has had a secret that vault 0 never held. */
void stop(void);
bool was_revealed(struct pl_span secret);
/* The copy lasts until stop(). */
struct pl_span kept(struct pl_span bytes);
/* The policy of keys that are created or updated from now on denies signing, accepts no vault,
 * lets the manager rotate under a quota, or allows two signatures a day. */
enum policy { USUAL, NO_SIGNING, OTHER_BUILD, COUNTED_ROTATION, TWO_SIGNATURES };
void choose_policy(enum policy policy);
pl_err update_policy(unsigned v, enum policy policy);
/* Unless it is NULL, this replaces those policies until stop(). */
extern const char *other_policy;
const char *policy_at(unsigned v);

/* The key that the functions below work on. */
extern uint8_t handle[PL_HANDLE_BYTES];
const char *key_path(const char *tail); /* static */
pl_err call(unsigned v, const char *method, const char *path, const char *body);
pl_err post(unsigned v, const char *tail, const char *body);
const char *text_of(enum pl_api_msg kind, const void *m);
/* Parses the last answer of a vault. */
void answer_of(unsigned v, enum pl_api_msg kind, void *out);
/* Whether the last refusal of vault v names that vault. */
bool blames(unsigned v, unsigned culprit);
void cut_log(unsigned v, size_t entries);
/* Starts the vault again from a disk that has only so many entries of its log. */
void restart(unsigned v, size_t entries);
void pass_time(int64_t seconds);
/* What the vault has stored for version 1 of the key; empty if it has no share. */
struct pl_span stored_secret(unsigned v);
struct pl_span stored_secret_of(unsigned v, uint32_t number);
/* Overwrites a version in the vault's memory, with bytes of the same sizes. An empty `pub` keeps
 * its public bytes. */
void overwrite_version(unsigned v, uint32_t number, struct pl_span pub, struct pl_span secret);
/* Flips a bit in the broken vault's share, or in each of its subkeys. A second call undoes that. */
void corrupt_broken_vault(void);

/* ---- relay.c -------------------------------------------------------------------------------- */

/* One ceremony. A test may change any member between two steps. */
struct relay {
    struct pl_api_terms m;
    struct pl_api_participant participant[VAULTS];
    unsigned vault[VAULTS]; /* of each participant */
    struct pl_span absent[VAULTS], membership;
    struct pl_span data[PL_API_step_end][VAULTS]; /* the contributions of each vault */
    const char *statement;                        /* goes with the step `open`; may be NULL */
    bool shows_votes;                             /* the step `vote` has those so far */
    bool fault_check;                             /* a creation asks for that */
    uint8_t outcome[32];                          /* as the last certificate has it */
};

void plan_key(struct relay *r, const char *type, unsigned k, const char *members);
/* These continue from the membership that the first dealer shows. */
void plan_reshare(struct relay *r, unsigned k, const char *dealers, const char *members);
void plan_forced(struct relay *r, unsigned k, const char *dealers, const char *members);
void plan_rotation(struct relay *r, unsigned k, const char *members);
/* Makes the planned creation an import of the key with this sharing. */
void make_import(struct relay *r, struct pl_span sharing);
/* Keeps the last places of the planned key for these vaults. */
void leave_vacant(struct relay *r, const char *vaults);
struct pl_api_participant *participant_of(struct relay *r, unsigned v);
/* Says in the terms that these vaults have the policy that the terms name at this moment. */
void name_own_policy(struct relay *r, const char *vaults);

pl_err step(struct relay *r, enum pl_api_step which, unsigned v);
/* At each vault of the list, until one refuses. */
pl_err steps(struct relay *r, enum pl_api_step which, const char *vaults);
/* These steps, at all participants that have a part in them. A new key is activated at the end. */
pl_err run(struct relay *r, enum pl_api_step first, enum pl_api_step last);
pl_err run_all(struct relay *r);
/* start(), and a key that any two of vaults 0 to 3 can use. */
void start_with_key(const char *type);
struct pl_span membership_at(unsigned v);
struct pl_span import_offer(unsigned v);

/* Signs `data` with the broken vault's key, and makes it the contribution of vault v. */
void forge(struct relay *r, enum pl_api_step which, unsigned v, struct pl_span data);
/* The contribution of the broken vault without its signature, to be altered and forged. */
struct pl_wr unsigned_copy(const struct relay *r, enum pl_api_step which);
/* Replaces the broken vault's dealing with a well-formed one for a threshold of k. Each seed gives
 * another polynomial. In a reshare it deals its weighted share, plus `offset`. */
void forge_dealing(struct relay *r, unsigned k, uint8_t seed, uint8_t offset);
/* What vault v derives for this label in the key's open ceremony. */
void opening_secret(uint8_t *out, size_t n, unsigned v, struct pl_span label);
/* Appends a box for vault v from the dealer with this number, which is 0 in an import. */
void seal_box(struct pl_wr *out, struct relay *r, unsigned dealer, unsigned v,
              struct pl_span secret);
/* Deals the share of an imported key to vault v. */
void deal_imported(struct relay *r, unsigned v, const struct pl_threshold_share *share);
/* Plans and opens the import of this key, and deals it to all members. */
struct rsa_key;
void deal_imported_rsa(struct relay *r, const struct rsa_key *key, const char *members);

#define OPEN    PL_API_STEP_OPEN
#define DEAL    PL_API_STEP_DEAL
#define CERTIFY PL_API_STEP_CERTIFY
#define VOTE    PL_API_STEP_VOTE
#define COMMIT  PL_API_STEP_COMMIT

/* ---- epochs.c ------------------------------------------------------------------------------- */

/* Has each of these vaults derive this version, until one refuses. */
pl_err advance(const char *vaults, uint32_t version);
void set_latest(struct relay *r, uint32_t version);
/* Plans a 2-of-4 key at vaults 0 to 2, whose last place is kept for vault 3. */
void plan_vacant_key(struct relay *r, const char *type);

/* ---- signing.c ------------------------------------------------------------------------------ */

/* Both rounds at these vaults. Succeeds only with a valid signature. */
pl_err sign_with(const char *vaults);

#endif
