/* Connections that exchange messages with a 32-bit length: ssh-agent and the native protocol. */
#include "daemons/agent/server/server.h"
#include "daemons/agent/kms/kms.h"
#include "daemons/agent/native/native.h"
#include "daemons/agent/ssh/ssh.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { LENGTH_BYTES = 4, CHUNK_BYTES = 4096 };

/* Appends what one read returns. */
static bool receive_more(struct agent_client *c, struct pl_wr *in)
{
    uint8_t chunk[CHUNK_BYTES];
    ssize_t n;
    while ((n = recv(c->fd, chunk, sizeof(chunk), 0)) < 0 && errno == EINTR)
        continue;
    if (n <= 0)
        return false;
    pl_wr_bytes(in, pl_span(chunk, (size_t)n));
    pl_wipe(chunk, (size_t)n);
    return !in->bad;
}

/* Reads until `in` starts with a whole frame. The deadline runs from the frame's first byte. */
static bool receive_frame(struct agent_client *c, struct pl_wr *in, struct pl_span *out)
{
    if (in->n == 0 && !receive_more(c, in))
        return false;
    agent_client_deadline(c, 1);
    do {
        struct pl_rd r = pl_rd(pl_wr_span(in));
        const uint32_t length = pl_rd_be32(&r);
        if (length > PL_AGENT_REQUEST_MAX) {
            agent_log_failure(c, "receive", "",
                              agent_explain(PL_FAIL(INPUT_SIZE), "a message of %u bytes", length));
            return false;
        }
        *out = pl_rd_bytes(&r, length);
        if (!r.bad)
            return true;
    } while (receive_more(c, in));
    return false;
}

static bool serve_one(struct agent_client *c, struct pl_wr *in)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_RESPONSE_MAX);
    struct pl_span message;
    if (!receive_frame(c, in, &message))
        return false;
    agent_client_deadline(c, 0);
    agent_detail_clear();
    (c->socket == AGENT_SSH ? agent_ssh_respond : agent_native_respond)(c, message, &out);
    const size_t used = LENGTH_BYTES + message.n;
    in->n -= used;
    memmove(in->p, in->p + used, in->n);
    pl_wipe(in->p + in->n, used);
    agent_client_deadline(c, 1);
    const bool sent = !out.bad && pl_fd_write(c->fd, pl_wr_span(&out)) == PL_OK;
    agent_client_deadline(c, 0);
    return sent;
}

static void *serve(void *arg)
{
    struct agent_client *c = arg;
    struct pl_wr in = pl_wr_heap(LENGTH_BYTES + PL_AGENT_REQUEST_MAX + CHUNK_BYTES);
    const int fd = c->fd;
    agent_act_for(c);
    if (c->socket == AGENT_KMS)
        agent_kms_serve(c);
    else
        while (serve_one(c, &in))
            continue;
    pl_wr_free(&in);
    agent_client_release(c);
    close(fd);
    return NULL;
}

void agent_frames_serve(const struct agent *agent, enum agent_socket socket, int fd)
{
    struct agent_client *c = agent_client_admit(agent, socket, fd);
    pthread_attr_t attributes;
    pthread_t thread;
    pthread_attr_init(&attributes);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    pthread_attr_setstacksize(&attributes, AGENT_STACK_BYTES);
    if (!c || pthread_create(&thread, &attributes, serve, c) != 0) {
        agent_client_release(c);
        close(fd);
    }
    pthread_attr_destroy(&attributes);
}
