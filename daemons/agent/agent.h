/* pleiad-agent: serves the typed keys of a constellation to programs, over the ssh-agent
 * protocol, Vault's Transit API and the protocol of the PKCS#11 module. */
#ifndef PL_DAEMONS_AGENT_AGENT_H
#define PL_DAEMONS_AGENT_AGENT_H

#include "private/inbox.h"

#include <sys/types.h>

enum { AGENT_RULES_MAX = 65, AGENT_DETAIL_SIZE = 1280 };

/* The subdirectory of the socket directory that holds the requests waiting for approval. */
#define AGENT_APPROVALS "approvals"

/* Lets a local user use some keys. */
struct agent_rule {
    uid_t user;
    const char *keys; /* shell patterns, separated by commas; those with a slash are for secrets */
    bool manage;      /* also create and rotate them, and store their certificates */
};

/* A path at which Transit or KV is served. */
struct agent_mount {
    const char *path; /* below /v1/, of path_n bytes without a slash at either end */
    size_t path_n;
    const char *prefix;  /* that the names of its keys have in the folder */
    unsigned kv_version; /* 0: it is Transit */
};

#define AGENT_MOUNT_RULE "a path of at most 128 letters, digits and ._-/ outside sys and auth"
/* Completes a mount that has its kv_version from PATH, or for Transit PATH=PREFIX. The mount
 * borrows from the text. False if the text is not valid. */
bool agent_mount_parse(struct agent_mount *m, const char *text);
bool agent_mounts_overlap(const struct agent_mount *a, const struct agent_mount *b);

struct agent_config {
    const char *socket_dir;
    struct pl_hsm_config hsm;       /* with a folder */
    struct pl_hsm_key_spec new_key; /* for keys that clients create, without name and type */
    const char *grant_file;         /* for new_key, read at every reload; NULL: none */
    struct agent_rule rule[AGENT_RULES_MAX];
    size_t rules;
    struct agent_mount mount[AGENT_RULES_MAX];
    size_t mounts;
    struct pl_bytes kv_policy; /* of new values; empty: none can be written */
    const char *ssh_keys;      /* patterns, as in a rule; NULL: none */
    const char *kms_key;       /* for Kubernetes; NULL: no socket for it */
    const char *listen;        /* an address for Transit, loopback without TLS; NULL: none */
    const char *token_file;    /* for `listen`; NULL: `token` in the socket directory */
    uid_t listen_user;         /* whose keys the holder of the token may use */
    const char
        *clients_file;  /* for `listen`; with it, there is no token unless token_file is set */
    const char *logins; /* the name of an approved document; it has that effect too; NULL: none */
    const char *tls_cert, *tls_key, *tls_client_ca;
    const char *metrics;            /* IPv4:PORT; NULL: none */
    struct pl_inbox_config console; /* also receives waiting requests, if it has a url */
    unsigned approval_wait_s, client_timeout_s;
    /* Wait to become a member, and take the policies that are not given from the team. */
    bool fetches_policies;
    bool detach, json, ignore_namespaces;
    void (*keys_read)(void); /* called once the agent has read its own key files */
};

/* Prints the variables for clients, and serves until SIGTERM or SIGINT. With config->detach a child
 * process serves, and this one exits once the child is ready. On error, `detail` names the file
 * or address. Call it before any thread is started. */
pl_err agent_run(const struct agent_config *config, char detail[static AGENT_DETAIL_SIZE]);
/* Has jansson wipe the memory that it frees. Call it before any document exists. */
void agent_wipe_json(void);

#endif
