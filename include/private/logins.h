/* Logins of workloads at a team's agents.
 *
 * A logins document says which credentials give which role; see pleiad-logins(5). It is part of the
 * roster's annex, so a quorum signs each change. An agent signs tokens with its member's key, and
 * accepts those of every member that the document names. Tokens are stored nowhere.
 *
 * The conventions of pleiad/sdk.h apply. */
#ifndef PL_PRIVATE_LOGINS_H
#define PL_PRIVATE_LOGINS_H

#include "private/signer.h"
#include "private/team.h"

#define PL_LOGIN_TOKEN_PREFIX "plt1."
/* What a rule may allow. */
#define PL_LOGIN_PATH_OPERATIONS "read, list, write, delete, destroy, configure"
#define PL_LOGIN_KEY_OPERATIONS                                                                    \
    "encrypt, decrypt, rewrap, datakey, sign, verify, hmac, read, list, create, rotate, "          \
    "configure, delete, restore"

/* Puts a document into the draft of the next roster; an empty one removes it. JSON_VALUE names the
 * place of a mistake. TEAM_CHANGE. */
[[nodiscard]] pl_err pl_team_set_logins(struct pl_team *team, const char *name,
                                        struct pl_bytes document);
/* The approved document, or nothing. With NULL, a JSON object of all of them by name. It is valid
 * until the roster changes. */
struct pl_bytes pl_team_logins(const struct pl_team *team, const char *name);
/* A new secret id for an AppRole, and the JSON of its entry in `secret_ids`. `expires_s` may be 0.
 */
[[nodiscard]] pl_err pl_logins_secret_id(const char *name, int64_t expires_s,
                                         struct pl_hsm_result **out_secret,
                                         struct pl_hsm_result **out_entry);

/* One document and its agents, as one roster has them. Any thread may use it. */
struct pl_logins;

/* `key` is that of an agent of the document, and must outlive *out; the team need not. If all three
 * are NULL, there are no roles, and only *out accepts its tokens. NAME_UNKNOWN, DENIED,
 * ROSTER_ANNEX, JSON_VALUE. */
[[nodiscard]] pl_err pl_logins_open(struct pl_logins **out, const struct pl_team *team,
                                    const char *name, const struct pl_signing_key *key);
void pl_logins_close(struct pl_logins *logins); /* NULL is allowed */
/* Whether this team's roster still has the same document and agents. A suspended agent counts as
 * none, so the first call with a pl_team asks its vaults, as pl_logins_open() does. */
bool pl_logins_current(const struct pl_logins *logins, const struct pl_team *team);

/* Returns a token for a role's name and a JWT, or for a role id and a secret id. The name "" means
 * the mount's default role. It may wait for the issuer's keys. The error and its detail are for the
 * log, and not for the client. */
[[nodiscard]] pl_err pl_logins_admit(struct pl_logins *logins, const char *mount, const char *role,
                                     const char *credential, struct pl_hsm_result **out);
/* Returns a token that ends with its parent, or after ttl_s (0: an hour; at most a day). `parent`
 * is a token, or any other text of up to 255 bytes that names a credential to the caller. The new
 * token's holder can read that text. */
[[nodiscard]] pl_err pl_logins_child(struct pl_logins *logins, const char *parent, uint32_t ttl_s,
                                     struct pl_hsm_result **out);
/* Returns what a valid token stands for, as a JSON object with `accessor`, the seconds `issued` and
 * `expires`, and either that text as `parent`, or `mount`, `role`, `subject`, `policies` and a
 * `name` for logs. A caller that applies the policies must refuse a version of the document that it
 * does not know, since each has its own patterns. DENIED. */
[[nodiscard]] pl_err pl_logins_check(struct pl_logins *logins, const char *token,
                                     struct pl_hsm_result **out);

/* Names whom this thread acts for in the calls that it starts from now on; NULL: nobody. Vaults log
 * the first 255 bytes as the caller's claim. It changes no decision. */
void pl_hsm_on_behalf_of(const char *name);

/* The words of rules in version 2. */
#define PL_LOGIN_DENY               "deny"
#define PL_LOGIN_TEMPLATE_NAMESPACE "{{service_account_namespace}}"
#define PL_LOGIN_TEMPLATE_ACCOUNT   "{{service_account_name}}"
/* What Kubernetes allows in the name of a namespace or of a service account. */
#define PL_LOGIN_ACCOUNT_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789.-"

/* Fails if pl_team_logins() would miss some, because neither the folder nor a vault has them. */
pl_err pl_team_require_logins(const struct pl_team *team);

/* Receives one sentence. It may quote a document or an issuer, so escape it for display. */
typedef void pl_logins_warning(void *arg, const char *text);

/* Warns of each part of a valid document that may not do what its author expects. The document is
 * spelled as in a roster. */
pl_err pl_logins_review(struct pl_bytes document, pl_logins_warning *warn, void *arg);
/* Names who is told of the unusable entries of each new key set that a login fetches. Call it
 * before other threads use the handle. `warn` must not use the handle. */
void pl_logins_set_warning(struct pl_logins *logins, pl_logins_warning *warn, void *arg);

#endif
