/* What the console's files share. Handlers run in one thread for each connection. */
#ifndef PL_INTEGRATIONS_CONSOLE_INTERNAL_H
#define PL_INTEGRATIONS_CONSOLE_INTERNAL_H

#include "daemons/common/daemon.h"
#include "integrations/console/console.h"
#include "platform/platform.h"
#include "private/explain.h"
#include "private/inbox.h"

#include <jansson.h>
#include <limits.h>
#include <pthread.h>

enum {
    SECRET_SIZE = 44, /* 32 bytes in base64url, with the NUL */
    ID_SIZE = 65,     /* a SHA-256 in hex, with the NUL */
    PERSON_SIZE = 32, /* a principal's name, with the NUL */
    URL_SIZE = 300,
    LINK_SIZE = URL_SIZE + 100,
    STATE_SIZE = PATH_MAX - 256, /* leaves room for the names in it */
};

struct console {
    const struct console_config *config;
    char state[STATE_SIZE];
    char url[URL_SIZE]; /* the page's origin */
    char token_id[ID_SIZE];
    struct pl_app *app;    /* for the overview's calls to the registry */
    struct pl_app *reader; /* parses descriptors for the inbox */
    struct handles *handles;
    struct overview *overview;
    struct roster *roster;   /* NULL unless the folder is a team's */
    struct waiting *waiting; /* likewise */
    struct server *server;
    /* Changes are made one at a time, but a freeze waits for no change of a policy. */
    pthread_mutex_t policy_lock, state_lock;
    pthread_mutex_t inbox_lock;
    json_t *inbox;     /* the records of inbox.c, by id */
    json_t *decisions; /* those that data owners have begun, by name; see consent.c */
};

/* ---- util.c ---------------------------------------------------------------------------------- */

int64_t console_now(void);
void console_digest(char out[static ID_SIZE], struct pl_span bytes);
bool console_is_name(const char *text, size_t max); /* of a key, a principal or a request */
void console_shell_word(struct pl_wr *out, const char *text); /* quotes it if a shell needs that */
/* A string member, or "". */
const char *text_of(const json_t *object, const char *name);
/* Parses and frees a result of the SDK. NULL is allowed, and returned. */
json_t *json_of(struct pl_hsm_result *result);

/* Records are JSON files at STATE/kind/name. */
void record_path(char out[static PATH_MAX], const struct console *c, const char *kind,
                 const char *name);
PL_CHECKED pl_err record_write(const struct console *c, const char *kind, const char *name,
                               const json_t *record);
json_t *record_read(const struct console *c, const char *kind, const char *name);
bool record_remove(const struct console *c, const char *kind, const char *name);
json_t *record_list(const struct console *c, const char *kind); /* an object, by name */

/* A response. It owns its body; a JSON string is sent as the text that it holds. */
struct reply {
    unsigned status;
    json_t *body;
};
struct reply reply_ok(json_t *body);
struct reply reply_refuse(unsigned status, const char *code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
struct reply reply_error(pl_err e, const char *detail);

/* discarded.c: what this console no longer offers, although the team's records keep it. */
PL_CHECKED pl_err discarded_add(const struct console *c, const char *id, int64_t date_s);
/* Whether the item with this id, as it was at that date, is among them. */
bool discarded_has(const struct console *c, const char *id, int64_t date_s);

/* ---- http.c ---------------------------------------------------------------------------------- */

enum role { ROLE_NONE, ROLE_REQUESTER, ROLE_DATA_OWNER, ROLE_APPROVER, ROLE_ADMINISTRATOR };

struct call {
    struct console *console;
    enum role role;
    const char *secret;  /* the bearer token; "" without one */
    const char *person;  /* the name in the session; "" without one */
    const char *subject; /* the name or id in the path */
    const char *from;    /* the header Pleiad-From */
    struct pl_span body;
    json_t *json; /* the parsed body, or the query's parameters */
};
typedef struct reply handler(const struct call *call);

/* Binds the address and sets the console's url. The caller stops the server also after an error. */
PL_CHECKED pl_err server_bind(struct console *c);
PL_CHECKED pl_err server_start(struct console *c);
void server_stop(struct console *c);

struct asset {
    const char *path, *type;
    const unsigned char *bytes;
    size_t n;
};
extern const struct asset console_assets[]; /* generated from web/; ended by a NULL path */

/* ---- state.c --------------------------------------------------------------------------------- */

/* Sets c->state, checks the directory's version, and creates what is missing. */
PL_CHECKED pl_err state_open(struct console *c);
/* Creates the console's client key and the file with its principal, unless they exist. */
PL_CHECKED pl_err state_make_identity(char out_key[static PATH_MAX], const struct console *c);
/* The policy principal of the client key in this file, which is created if it is missing. */
PL_CHECKED pl_err console_client_principal(json_t **out, const char *key_path);

/* listen.c */
PL_CHECKED pl_err console_listen(struct console *c, int *out_fd);

/* ---- access.c: the requesters' token, one-time links and sessions ---------------------------- */

PL_CHECKED pl_err access_start(struct console *c);
enum role access_role(char out_person[static PERSON_SIZE], const struct console *c,
                      const char *secret);
PL_CHECKED pl_err access_invite(char out_link[static LINK_SIZE], const struct console *c,
                                const char *role, const char *name, const char *inviter);
/* Who invited the holder of this session, as a JSON string; NULL if that is not known. */
json_t *access_inviter(const struct console *c, const char *secret);
void access_end_all(const struct console *c);
handler session_create, session_show, session_end, invitation_create;

/* ---- inbox.c: the store of requests ---------------------------------------------------------- */

void inbox_load(struct console *c);
/* Adds a request, or the new signatures of one that is waiting. `change` is what the console is to
 * apply once it is approved, or NULL. The reply has `id` and `link`. */
struct reply inbox_add(struct console *c, struct pl_approval *request, const char *from,
                       json_t *change);
/* Judges the waiting requests by a new roster. */
void inbox_follow_roster(struct console *c);
/* A copy of a record, in which `state` may be "expired"; NULL if there is none. */
json_t *inbox_get(struct console *c, const char *id);
/* Takes over `check`, and borrows `key_known` and `text` from `checked`, a copy of the record. */
void inbox_set_check(struct console *c, const char *id, json_t *check, const json_t *checked);
/* The id of a waiting request whose `change` has this string member, as a JSON string; or NULL. */
json_t *inbox_find_own(struct console *c, const char *member, const char *value);
json_t *inbox_list(struct console *c); /* a few members of each */
struct reply inbox_add_passkey(struct console *c, const char *id,
                               const struct pl_passkey_assertion *assertion);
/* Sets the state and the note of a waiting request. */
struct reply inbox_settle(struct console *c, const char *id, const char *state, const char *note);
/* 200 without a body if the record is waiting; otherwise the reason. NULL is allowed. */
struct reply inbox_check_waiting(const json_t *record);

/* summary.c: pl_approval_describe() with `needed`, `missing`, `requester_name`, and in a team
 * `requester_member`. The request has passed roster_check(). */
json_t *request_summary(const struct console *c, const struct pl_approval *request);
/* pl_approvals_summary() as a JSON string; NULL on error. */
json_t *request_text(struct pl_approval *const *request, size_t n);
json_t *request_key_known(const struct console *c, struct pl_approval *request);
/* GROUP/NAME of the principal whose key has this hash, or null. */
json_t *principal_with(const json_t *policy, const char *hash);
/* The position of the target among the key's vaults; key->vaults if it is not one of them. */
size_t target_position(const struct pl_descriptor_info *key,
                       const struct pl_approval_target *target);

/* check.c. These ask the vaults. */
PL_CHECKED pl_err approval_check_as_signer(struct console *c, struct pl_approval *request);
/* Whether a passkey may sign this request of the inbox. */
PL_CHECKED pl_err request_check_signable(struct console *c, const char *id,
                                         const struct pl_passkey_assertion *assertion);
/* later.c. After pl_team_check(): APPROVAL_OP if the request ends a later restriction of which the
 * signer may not know. */
PL_CHECKED pl_err approval_check_later_holds(const struct pl_approval *request,
                                             const struct pl_passkey_assertion *verified);
/* That, or CHANGE_OVERTAKEN, for a request of the inbox. */
PL_CHECKED pl_err approval_check_overtaken(struct console *c, struct pl_approval *request,
                                           const struct pl_passkey_assertion *assertion);
/* Whether the key's vaults serve the policies that the request has. */
bool request_is_genuine(struct pl_admin *admin, const struct pl_approval *request);
handler request_check;

/* requests.c */
enum { ASSERTION_PART_MAX = 4096 };
struct assertion {
    struct pl_passkey_assertion parts;
    uint8_t room[4][ASSERTION_PART_MAX];
};
/* Decodes the result of approve() in webauthn.js. */
bool assertion_read(struct assertion *out, const json_t *json);
handler requester_post, requester_poll, requester_close;
handler request_list, request_show, request_file, request_approve, request_decline, request_retry;

/* ---- keys.c, changes.c, passkeys.c, overview.c ----------------------------------------------- */

json_t *key_describe(const struct pl_admin *admin);
/* The error, with what the first vault that failed said. */
struct reply key_error(const struct pl_admin *admin, pl_err e);
handler key_list, key_show, key_history;
handler audit_show; /* audit.c */

handler change_review, change_make, trouble_show, unfinished_retry, unfinished_dismiss;
/* Applies the change of a request that the console made itself, with the signatures so far. */
void change_continue(struct console *c, const char *id);

bool console_is_person(const char *name); /* a name that a policy accepts for a principal */
/* The policy's entry for the passkey in a registration; NULL if it is malformed. */
json_t *passkey_principal(const struct call *call);
handler passkey_list, passkey_add, passkey_remove;

PL_CHECKED pl_err overview_start(struct console *c);
void overview_stop(struct console *c);
void overview_refresh(struct console *c); /* soon, since something has changed */
handler overview_show;

/* expiries.c: Unix times, by vault id. NULL without a registry, and false if it cannot be read. */
json_t *expiries_read(struct pl_app *app, const char *folder);

#endif
