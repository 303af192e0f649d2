/* Addresses of names. The system's resolver may take as long as a name server likes, and nothing
 * stops it: it is asked in a thread of its own, which outlives whoever stops waiting. */
#ifndef PL_PLATFORM_NET_LOOKUP_H
#define PL_PLATFORM_NET_LOOKUP_H

#include "base/base.h"

#include <stdbool.h>

struct sockaddr;
struct sockaddr_storage;

/* "host:port" or "[host]:port". A numeric address is there at once; a name blocks. NET_ADDRESS. */
PL_CHECKED pl_err pl_net_resolve(struct sockaddr_storage *out, unsigned *out_len,
                                 const char *address);
/* Returns a listening TCP socket that does not block, or -1. [::] stands for every address of both
 * families, whatever net.ipv6.bindv6only says, and also works on a kernel without IPv6. */
int pl_net_listen(const struct sockaddr *address, unsigned len, int backlog);

struct pl_lookup;
/* Begins to ask. NET_ADDRESS for what is none; NO_MEMORY, NET_SYSTEM. */
PL_CHECKED pl_err pl_lookup_new(struct pl_lookup **out, const char *address);
int pl_lookup_fd(const struct pl_lookup *l); /* for poll: readable when it is done */
bool pl_lookup_done(const struct pl_lookup *l);
/* The host, if it is a name and not a numeric address; else NULL. Borrowed from l. */
const char *pl_lookup_name(const struct pl_lookup *l);
/* Once it is done: the next address, in the resolver's order. NET_ADDRESS if there never was one,
 * NET_CONNECT after the last. */
PL_CHECKED pl_err pl_lookup_take(struct pl_lookup *l, struct sockaddr_storage *out,
                                 unsigned *out_len);
void pl_lookup_free(struct pl_lookup *l); /* at any time; NULL allowed */

#endif
