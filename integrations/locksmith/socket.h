/* Stream sockets. An address is HOST:PORT, [HOST]:PORT or vsock:CID:PORT, where CID may be "any"
 * for a listener. All descriptors are non-blocking and close on exec. */
#ifndef PL_LOCKSMITH_SOCKET_H
#define PL_LOCKSMITH_SOCKET_H

#include "integrations/locksmith/wire.h"

#include <sys/socket.h>

enum { PL_LS_ADDRESS_TEXT = 64, PL_LS_FOREVER = -1 };
/* The ports for shards: Pleiad's own, and that of Caution's programs. */
#define PL_LS_PORT         "8084"
#define PL_LS_CAUTION_PORT "49504"

#define PL_LS_KEY_SOCKET "/run/pleiad-locksmith.sock"

struct pl_ls_address {
    struct sockaddr_storage storage;
    socklen_t length;
};

PL_CHECKED pl_err pl_ls_address_parse(struct pl_ls_address *out, const char *text);
void pl_ls_address_format(char out[static PL_LS_ADDRESS_TEXT], const struct pl_ls_address *address);

/* Listens, and updates *address with the port that was assigned. LOCKSMITH_LISTEN. The caller
 * closes *fd after an error too. */
PL_CHECKED pl_err pl_ls_listen(int *fd, struct pl_ls_address *address);
/* NET_CONNECT, with errno set. The caller closes *fd after an error too. */
PL_CHECKED pl_err pl_ls_connect(int *fd, const struct pl_ls_address *address, int timeout_ms);
/* The same two for a Unix socket, whose path may be longer than an address. */
PL_CHECKED pl_err pl_ls_listen_unix(int *fd, const char *path);
PL_CHECKED pl_err pl_ls_connect_unix(int *fd, const char *path);

/* Appends up to `missing` bytes that have arrived. SHARD_FRAME at the end of the stream. */
PL_CHECKED pl_err pl_ls_receive(struct pl_wr *received, int fd, size_t missing);
/* Sends one frame, and parses the next into the zeroed *reply, which the caller frees. A Rejected
 * reply becomes LOCKSMITH_REJECTED with its reason. timeout_ms may be PL_LS_FOREVER. */
PL_CHECKED pl_err pl_ls_exchange(struct pl_ls_reply *reply, int fd, struct pl_span request,
                                 int timeout_ms);

/* Sends a request to the key socket at `path`. If request->wait is set, the daemon has ten seconds
 * to create the socket. */
PL_CHECKED pl_err pl_ls_ask(struct pl_ls_reply *reply, const char *path,
                            const struct pl_ls_key_request *request, int timeout_ms);

#endif
