/* Who makes a request over HTTP, and the routes below auth/. */
#ifndef PL_DAEMONS_AGENT_AUTH_H
#define PL_DAEMONS_AGENT_AUTH_H

#include "daemons/agent/http/http.h"
#include "private/logins.h"

/* Replaces the clients by those of the file, unless it has an error. */
PL_CHECKED pl_err agent_peers_load(const char *path);
void agent_peers_forget(void);
/* False if it is too short for a static token. */
bool agent_token_digest(char out[static AGENT_TOKEN_DIGITS + 1], const char *token);
/* Each returns a reference to the client's entry, or NULL. */
json_t *agent_peer_of_token(const char *token);
json_t *agent_peer_of_name(const char *name);
json_t *agent_peer_of_certificate(const json_t *names);

/* Reads the member's key and the document of --logins, and then follows the roster. */
PL_CHECKED pl_err agent_logins_start(const struct agent_config *config);
void agent_logins_stop(void); /* also after a start that failed */
/* Whether tokens can be checked. It is always true without --logins. */
bool agent_logins_are_confirmed(void);
/* When the next secret id that is still valid expires; 0 if none does. */
int64_t agent_secret_id_expiry(void);

/* Each returns a reference to what pl_logins_check() says of a token, with the token as `id`. That
 * of a role also has its rules as `allow`, like an entry of --clients, and the document's
 * `version`. ROSTER_UNCONFIRMED while the document is unknown. */
PL_CHECKED pl_err agent_token_check(json_t **out, const char *token);
PL_CHECKED pl_err agent_token_of_login(json_t **out, const char *mount, const char *role,
                                       const char *credential);
PL_CHECKED pl_err agent_token_of_parent(json_t **out, const char *parent, uint32_t ttl_s);

/* Sets c->peer and c->token for a request with this token, which may be "". */
PL_CHECKED pl_err agent_authenticate(struct agent_client *c, const char *token);
/* The mount in /v1/auth/MOUNT/login; empty for any other path, and for the mount `cert`. */
struct pl_span auth_login_mount(const char *path);
/* *out is the response's `auth`, or for a lookup its `data`. */
PL_CHECKED pl_err auth_log_in(json_t **out, char ignored[static TRANSIT_IGNORED_SIZE],
                              const struct agent_client *c, const struct transit_http *http);
PL_CHECKED pl_err auth_log_in_certified(json_t **out, const struct agent_client *c);
PL_CHECKED pl_err auth_look_up(json_t **out, const struct agent_client *c, const char *token);
PL_CHECKED pl_err auth_create(json_t **out, const struct agent_client *c, const char *token,
                              const json_t *body);
PL_CHECKED pl_err auth_renew(json_t **out, const struct agent_client *c);
PL_CHECKED pl_err auth_revoke(const struct agent_client *c);

#endif
