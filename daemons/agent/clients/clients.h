/* The agent's clients: their connections, their rights, and the errors that they are told. */
#ifndef PL_DAEMONS_AGENT_CLIENTS_H
#define PL_DAEMONS_AGENT_CLIENTS_H

#include "daemons/agent/agent.h"
#include "daemons/agent/capacity.h"
#include "daemons/common/daemon.h"
#include "integrations/agent_protocol/agent_protocol.h"
#include "platform/input/input.h"
#include "platform/net/slots.h"
#include "platform/platform.h"
#include "platform/short_path.h"
#include "private/mounts.h"

#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <sys/queue.h>
#include <sys/stat.h>

enum {
    AGENT_SPARE_SLOTS = 512, /* for HTTP connections beyond each limit of capacity.h */
    AGENT_STACK_BYTES = 1 << 20,
    AGENT_DIR_MAX = 3000, /* bytes of its path, which leaves room for the files in it */
    AGENT_TOKEN_MIN = 16,
    AGENT_TOKEN_MAX = 256,
    AGENT_TOKEN_DIGITS = 64, /* of its SHA-256 */
};

enum agent_socket { AGENT_NATIVE, AGENT_SSH, AGENT_KMS, AGENT_TRANSIT, AGENT_TCP, AGENT_SOCKETS };

/* Constant while clients are served. */
struct agent {
    const struct agent_config *config;
    char dir[PATH_MAX];             /* the socket directory, absolute */
    int dir_fd;                     /* holds the lock on it */
    struct pl_short_path short_dir; /* has a link if the sockets' paths are too long for clients */
    int listener[AGENT_SOCKETS];
    bool created[AGENT_SOCKETS]; /* the socket's file is ours to remove */
    char address[80];            /* of the TCP listener */
    char token[AGENT_TOKEN_MAX + 1], token_path[PATH_MAX];
};

/* A path in the socket directory, which is short enough for it to fit. */
static inline void agent_path(char out[static PATH_MAX], const struct agent *agent,
                              const char *name)
{
    const int n = snprintf(out, PATH_MAX, "%s/%s", agent->dir, name);
    PL_ASSERT(n > 0 && n < PATH_MAX);
}

/* ---- error.c --------------------------------------------------------------------------------- */

void agent_detail_set(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Sets this thread's detail unless `e` is success, and yields `e`. */
#define agent_explain(e, ...)                                                                      \
    (__extension__({                                                                               \
        const pl_err agent_explained = (e);                                                        \
        if (agent_explained != PL_OK)                                                              \
            agent_detail_set(__VA_ARGS__);                                                         \
        agent_explained;                                                                           \
    }))
/* Takes the detail from the SDK call that returned `e`. */
static inline pl_err agent_sdk(pl_err e) { return agent_explain(e, "%s", pl_hsm_detail()); }
const char *agent_detail(void);
void agent_detail_clear(void);
enum pl_agent_status agent_status(pl_err e);
/* A sentence if the error is the agent's own, and neither its client's nor a vault's; or NULL. */
const char *agent_own_trouble(pl_err e);
/* For the outcome of parsing one of the agent's own files, which no client is to blame for. */
static inline pl_err agent_own_file(pl_err e)
{
    return agent_status(e) == PL_AGENT_INVALID ? PL_FAIL(FILE_IO) : e;
}
/* Names the agent's folder, before any client is served. The text must stay valid. */
void agent_hide_folder(const char *path);
/* The message for a client, in printable ASCII. The reason for a denial and the directories of
 * files are left to the log. */
void agent_message(char out[static AGENT_DETAIL_SIZE], pl_err e);

/* ---- clients.c ------------------------------------------------------------------------------- */

struct agent_client {
    const struct agent *agent;
    enum agent_socket socket;
    int fd;
    uid_t user;
    pid_t pid;                   /* 0 over TCP */
    _Atomic int64_t deadline_ms; /* the connection is shut down then; 0: never */
    _Atomic bool anonymous;      /* it is a TCP client that has not shown the token yet */
    bool waiting;                /* under the lock of clients.c */
    bool has_place;              /* it counts against the limits; written under that lock too */
    bool surplus;                /* its request has found no place, and ends the connection */
    LIST_ENTRY(agent_client) link;
    /* Over TCP. */
    struct pl_slot *slot; /* a local HTTP connection that arrived at a limit has one too */
    char address[64];
    json_t *peer;          /* the entry of --clients or the login that makes the request, or NULL */
    json_t *token;         /* its token, if an agent has issued that; see auth/auth.h */
    const char *operation; /* of that request */
    void *tls;             /* the GnuTLS session, or NULL */
    struct agent_credentials *credentials;
    json_t *certified; /* the names in its certificate, once that has been checked */
    int64_t certified_from_s, certified_until_s;
};

/* Registers a connection. NULL, with the reason in the log, when it is not to be served. */
struct agent_client *agent_client_admit(const struct agent *agent, enum agent_socket socket,
                                        int fd);
/* Gives an HTTP connection a place for the request that begins, or returns false at a limit. A TCP
 * request without valid credentials needs no place, and gives up that of its connection. */
bool agent_client_claim_place(struct agent_client *c, bool authenticated);
/* Forgets a connection, before its descriptor is closed. NULL is allowed. */
void agent_client_release(struct agent_client *c);
/* Gives the client `periods` times the client timeout from now on; 0 lifts the deadline. */
void agent_client_deadline(struct agent_client *c, unsigned periods);
/* Marks the client as waiting for approvals, unless too many of its user's connections are. */
bool agent_client_begin_wait(struct agent_client *c);
void agent_client_end_wait(struct agent_client *c);
/* Shuts down overdue connections, and with `stopping` lets no other send a further request. Returns
 * the number of connections. */
size_t agent_clients_sweep(bool stopping);
/* Logs a failed request with its reason and passes it to agent_session_note(), unless `e` is
 * success or only a negative verdict. */
void agent_log_failure(const struct agent_client *c, const char *operation, const char *key,
                       pl_err e);
/* Logs a successful request of a named client. */
void agent_log_success(const struct agent_client *c, const char *operation, const char *key);
const char *agent_client_protocol(const struct agent_client *c);
const char *agent_client_name(const struct agent_client *c); /* from --clients or a login, or "" */
/* Has the vaults log this thread's calls as made for the client, unless it is the agent's user. */
void agent_act_for(const struct agent_client *c);

/* ---- rights.c, rules.c ----------------------------------------------------------------------- */

bool agent_name_matches(const char *patterns, const char *name);
/* Whether the client may use the key with this name, or also manage it. */
bool agent_permits(const struct agent_client *c, const char *name, bool manage);
/* Whether it has this right of --clients to a secret's path. */
bool agent_permits_path(const struct agent_client *c, const char *path, const char *right);

/* DENIED if the token is of a Kubernetes mount, and its subject is unfit to fill a template. */
PL_CHECKED pl_err agent_rules_check_subject(const json_t *token, const json_t *mount);
/* Each decides for a token of a document of version 2, which has passed that check. */
bool agent_rules_permit_key(const json_t *token, const char *name, const char *operation);
bool agent_rules_permit_path(const json_t *token, const char *path, const char *right,
                             unsigned kv_version);

/* ---- tls.c ----------------------------------------------------------------------------------- */

/* Replaces the credentials for new connections, unless a file has an error. */
PL_CHECKED pl_err agent_tls_load(const struct agent_config *config);
/* Loads the credentials again if a file has changed, which it checks once a minute. Only the main
 * thread may call it. */
void agent_tls_follow_files(const struct agent_config *config);
/* When the first certificate of the chain and of the clients' authorities expires; 0: no TLS. */
int64_t agent_tls_expiry(void);
void agent_tls_forget(void);
void agent_credentials_put(struct agent_credentials **c);
/* Gives a new connection's GnuTLS session the credentials, before its handshake. */
bool agent_tls_begin(struct agent_client *c, void *session);
/* The names in the client's certificate; NULL or empty unless it has a valid one. */
const json_t *agent_tls_client_names(struct agent_client *c);

/* ---- mount_paths.c. A namespace is "" or a prefix of mounts such as "prod/". ----------------- */

/* The mount's path within the namespace; empty if it is outside. */
struct pl_span agent_mount_path(const char *name_space, const struct agent_mount *m);
/* The mount of a path below /v1/, or NULL. */
const struct agent_mount *agent_mount_of(const struct agent_client *c, const char *name_space,
                                         const char *path);
/* What follows the mount in that path. Both take a path within the namespace. */
const char *agent_below_mount(const char *name_space, const struct agent_mount *m,
                              const char *path);

#endif
