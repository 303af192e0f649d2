/* A team in memory, for tests that call the library's decisions directly. Rosters, holds and lists
 * have real signatures. Doubles replace the clock and the rounds of requests to the vaults.
 *
 * A credential is one character: a digit is a key, and a capital letter is a passkey. In all JSON,
 * ' stands for ". Whatever these functions return lasts until world_reset(). */
#ifndef PL_TESTS_DEPLOYMENT_TEAM_RULES_TEAM_WORLD_H
#define PL_TESTS_DEPLOYMENT_TEAM_RULES_TEAM_WORLD_H

#include "client/approvals/approval.h"
#include "client/holds/numbered.h"
#include "client/team/builds.h"

#include "deployment/team/rules/rows.h"

#define TEAM_ID    HEX("11")
#define TODAY      "'2026-01-05T08:00:00Z'" /* NOW */
#define TERMS(b) \
    "'tee':'sim-sgx','roots':['" HEX("aa") "'],'platforms':'any'," \
    "'measurements':{'mrenclave':['" HEX(b) "']}"
#define BUILD(b)   "{" TERMS(b) "}"
#define CONFIGURED "'config_root':['" HEX("cc") "']"
#define LISTS_V1   "'applications':{'shop':{'v1':" BUILD("01") "}}"
#define AWAITING   "'groups':[{'name':'pleiad.awaiting-restore','members':[]}]"
#define LIFTS "'holds':{'lifted':@}"
#define KEEPS "'holds':{'kept':@}"
#define NO_ANNEX   "none"

enum { SERIAL = 5, WORLD_VAULTS = 5, WORLD_HOLDS = 80, WORLD_PAGES = 3, DAY = 86400 };

/* How a roster differs from the default, which has a quorum of two and a new team's annex. */
struct roster_spec {
    /* Changes to "ann=a1 ben=a2 cy=a3P dev=u4Q eve=c5 bot=m6". Each member has the first letter of
     * their role and then their credentials. "cy=" removes a member. */
    const char *people;
    const char *vaults;   /* their numbers; by default "0123" */
    const char *lost;     /* likewise */
    const char *fields;   /* that replace those of the roster; null removes one */
    const char *annex;    /* likewise, or NO_ANNEX; @ stands for the id of the first hold */
    const char *policies; /* the entries after the annex */
    const char *signers;  /* credentials */
};
#define SPEC(...) ((struct roster_spec){__VA_ARGS__})

/* How the vaults answer. The sets have a bit for each vault's number. */
struct behaviour {
    unsigned silent;
    unsigned lagging;     /* these have a copy that still needs each hold */
    unsigned unaware;     /* these have no holds */
    unsigned withholding; /* these list their holds, but hand none over */
    unsigned flooded;     /* these claim that Cy has too many holds to list */
    unsigned enough;      /* the number of answers that vault 0 asks for; the others ask for 1 */
    pl_err refusal;       /* the error of the silent vaults; by default NET_CONNECT */
};

struct world {
    struct pl_team team; /* Ann's view, with a folder that can keep nothing */
    struct pl_roster *now;
    struct pl_hold *hold[WORLD_HOLDS];
    size_t holds;
    struct behaviour vaults;
    int64_t now_s;
};
extern struct world world;

void world_reset(void);
/* Brings a roster into force. The first one has the serial SERIAL. */
void world_adopt(struct roster_spec spec);
void world_enact(struct pl_roster *next);
/* Resets the world, signs these holds, and adopts the roster. */
void world_start(const char *holds, struct roster_spec spec);
/* Makes this key the caller, and returns a handle on the team. */
struct pl_hsm *hsm_of(char key);
void *world_alloc(size_t bytes); /* zeroed */
const char *world_copy(struct pl_span text);
#define TEXT(...) world_copy(json(__VA_ARGS__))
/* The canonical object in which `changes`, which may be NULL, replace some of these fields. */
const char *object_with(const char *fields, const char *changes);
const char *hex_of(const uint8_t digest[static 32]);

const uint8_t *credential_sha256(char credential);
const char *key_base64(char key);
const char *envelope_by(char credential, const char *typ, const char *statement);
const uint8_t *id_of_vault(unsigned vault);

/* The roster that follows `previous`, or with NULL the one with the serial SERIAL. */
pl_err try_roster(struct pl_roster **out, const struct pl_roster *previous,
                  struct roster_spec spec);
struct pl_roster *roster_after(const struct pl_roster *previous, struct roster_spec spec);

/* Signs a hold for each word SIGNER:SUBJECT, and gives it to the vaults. The subjects are dev and
 * eve, all, the builds v1 and v2, freeze1 and freeze2, policy1 and policy2, and min2 and min3.
 * Either argument may be NULL. */
void sign_holds(const char *words, const char *changes);
/* The vault's list of holds, with these changes, signed by the attestation key of `signer`. */
const char *list_of_holds(unsigned vault, unsigned signer, const char *changes);

/* The request for the next roster, with the lists of the vaults that answer. `documents` are
 * further ones, or NULL. */
pl_err try_request(struct pl_approval **out, struct roster_spec spec, const char *documents);
struct pl_approval *request_for(struct roster_spec spec);
/* Adds this credential's signature to such a request. */
pl_err sign_roster(struct pl_approval *request, char credential);

#endif
