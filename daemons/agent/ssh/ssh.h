/* The SSH agent protocol. */
#ifndef PL_DAEMONS_AGENT_SSH_H
#define PL_DAEMONS_AGENT_SSH_H

#include "daemons/agent/keys/keys.h"

/* Appends the response to one message, with its length. */
void agent_ssh_respond(struct agent_client *c, struct pl_span message, struct pl_wr *out);

struct agent_ssh_request {
    uint32_t flags; /* they choose the hash of an RSA signature */
    enum { AGENT_SSH_OTHER, AGENT_SSH_LIST, AGENT_SSH_SIGN } kind;
    struct pl_span key, data;
};
/* The result borrows from the message. */
PL_CHECKED pl_err agent_ssh_read(struct agent_ssh_request *out, struct pl_span message);
/* Appends the blob of the key inside a certificate, or any other blob as it is. */
void agent_ssh_plain_key(struct pl_wr *out, struct pl_span blob);

#endif
