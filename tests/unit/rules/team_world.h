/* A team's vault in memory, for tests that call one of its decisions directly.
 *
 * A test names a base case and a decision, and then lists rows. Each row starts from a fresh vault,
 * sets up the base case, makes its own changes, and states the result:
 *
 *     rows_of(suspend_user, check_holds);
 *     ROW(SUSPENDED, as(USER));
 *     ROW(OK, as(USER), asks(PL_OP_AUDIT));
 *
 * Rows change the vault's structures in place, so that each differs from an accepted case in one
 * respect. Include this header last, because its short names would shadow the product's.
 */
#ifndef PL_TESTS_TEAM_WORLD_H
#define PL_TESTS_TEAM_WORLD_H

#include "fixture/authenticator.h"
#include "unit/vault_world.h"
#include "vault/holds/holds.h"
#include "vault/internal.h"
#include "vault/records/register.h"
#include "vault/team/generation.h"
#include "vault/team/lines.h"

#include <string.h>

/* ---- Rows ------------------------------------------------------------------------------------ */

/* `base` may be NULL. ROW() needs the first function, YES() and NO() the second. */
void rows_of(void (*base)(void), pl_err (*decision)(void));
void answers_of(void (*base)(void), bool (*question)(void));
void begin_row(void);
pl_err row_result(void);
bool row_answer(void);

#define UNCHANGED  ((void)0)
#define GIVEN(...) ((void)(begin_row(), __VA_ARGS__))
#define ROW(code, ...)                                                                             \
    (GIVEN(__VA_ARGS__), test_err(row_result(), PL_E_##code, #__VA_ARGS__, __FILE_NAME__, __LINE__))
#define ANSWER(want, ...)                                                                          \
    (GIVEN(__VA_ARGS__), test_check(row_answer() == (want), #__VA_ARGS__, __FILE_NAME__, __LINE__))
#define YES(...) ANSWER(true, __VA_ARGS__)
#define NO(...)  ANSWER(false, __VA_ARGS__)

#define SET(array, from) memcpy(array, from, sizeof(array))
#define CLEAR(array)     memset(array, 0, sizeof(array))
/* Alters the last byte, so that a comparison which is too short fails the row too. */
#define ALTER(array) ((array)[sizeof(array) - 1] ^= 1)

/* Defines a function that the linker's option --wrap puts in place of the product's. */
#define STAND_IN(type, name, result, ...)                                                          \
    type __wrap_##name(__VA_ARGS__);                                                               \
    type __wrap_##name(__VA_ARGS__) { return result; }
#define UNUSED __attribute__((unused))

/* ---- The state at the start of a row --------------------------------------------------------- */

/* The time is known to lie between EARLIEST and LATEST. */
enum { EARLIEST = 1800000000, LATEST = EARLIEST + 10, HOUR = 3600, SERIAL = 5 };
/* The last three are no members. APP runs the build that the policy names. */
enum person {
    ADMIN,
    OTHER_ADMIN,
    CREATOR,
    USER,
    MAINTAINER,
    OUTSIDER,
    APP,
    OTHER_OUTSIDER,
    PEOPLE
};
/* The roster lists all but the last. */
enum vault_name { SELF, PEER, THIRD, FOURTH, UNLISTED, VAULTS };

extern struct world w;
extern struct pl_vault *v;       /* it is unlockable, and has no generation */
extern struct pl_roster *roster; /* it takes holds, and approves the policy as `billing` */
extern struct pl_config config;  /* the listed vaults witness each other */
extern struct record *copy;      /* an active AES key with versions 2 to 4, which the team owns */
extern struct pl_turn t;         /* USER asks to unwrap with that key */
extern struct pl_env env;
extern struct pl_claims evidence;      /* of PEER; `env` returns it for any certificate */
extern struct pl_vault_line peer_line; /* `env` returns it for any vault */
extern struct pl_wr output;
/* The roster's lists. */
extern struct pl_api_team_vault listed_vaults[VAULTS];
extern struct pl_api_team_policy approved_policies[2];

extern struct pl_priv key_of[PEOPLE];
#define CONSOLE "https://console.invalid"
extern struct passkey passkey_of[PEOPLE]; /* the roster lists ADMIN's and USER's for CONSOLE */
extern uint8_t spki_of[PEOPLE][32];
extern struct pl_vault_keys keys_of[VAULTS];
extern struct pl_vault_self self_of[VAULTS];
#define ID_OF(vault) self_of[vault].vault_id

/* ---- Changes --------------------------------------------------------------------------------- */

/* All memory that these functions return lasts until the next row. */
void *row_memory(size_t bytes);
struct pl_wr row_buffer(void);

#define DIGEST(b)  b b b b b b b b b b b b b b b b b b b b b b b b b b b b b b b b
#define OF_TEAM    "'team':'" DIGEST("7e") "'"
#define QUORUM     "{'kind':'team'," OF_TEAM "}"
#define SOME_KEY   "{'kind':'key','spki_sha256':'" DIGEST("11") "'}"
#define PROGRAM(b) "'tee':'sim-sgx','platforms':'any','measurements':{'mrenclave':['" DIGEST(b) "']}"

/* It replaces the word 'narrow' of the policy. */
#define CREATOR_DELETES "'lifecycle_acts':{'by':['owner/*','clients/cy']},'narrow'"

/* The team's policy. These texts are JSON with apostrophes in place of quotation marks. */
extern const char team_policy[];
const char *edited(const char *text, const char *was, const char *is);
struct pl_span with_quotes(const char *text);
struct policy_ref *policy_from(const char *text);
struct policy_ref *policy_with(const char *was, const char *is);
/* Gives the policy to the copy and the turn, with the consent of all its owners. */
void set_policy(struct policy_ref *policy);
void privately_owned(void);
void jointly_owned(void);

/* Stores a further copy, which is like `copy` but for its handle. */
struct record *add_copy(void);
/* Seals these bytes into `copy` as a share. */
void make_share(struct pl_span share);

void as(enum person who);
void as_quorum(void);
void asks(enum pl_op op);
void signed_by(enum person who, enum pl_typ typ, int64_t at_s);
bool is_among(enum pl_op op, const char *words);

void unlist(enum vault_name vault);
void succeeds(enum vault_name from, enum vault_name to);
void without_annex(void);
void without_holds(void);

/* Starts a further vault with the same configuration and roster, for tests of whole requests. */
struct pl_vault *start_vault(enum vault_name vault, const struct pl_log *log);
/* Gives the vault so many generations in all. */
const struct pl_own_generation *begin_generations(enum vault_name vault, uint64_t n);
struct pl_env env_of(enum vault_name vault);
struct pl_span key_list_of(enum vault_name vault);
struct pl_span signed_text(const struct pl_priv *key, const char *typ, struct pl_span statement);
/* An import_offer of a vault's first generation, to which it sets `evidence` and `peer_line`. */
struct pl_span offer_of(enum vault_name vault);
struct pl_span offer_with(enum vault_name vault, enum pl_offer kind);

/* ADMIN's hold, dated an hour ago. It names USER, `copy` or the policy's build, and asks for the
 * minimum version 3 or for narrower_policy(). */
extern struct pl_api_hold draft;
void draft_hold(enum pl_api_hold_subject subject);
pl_err sign_draft(struct pl_hold **out, enum person by);
struct obeyed *adopt_draft(void);
struct obeyed *add_hold(enum pl_api_hold_subject subject);
struct obeyed *suspend(enum person who);
struct policy_ref *narrower_policy(void);

#endif
