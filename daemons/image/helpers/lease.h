/* A DHCP lease, as the unprivileged pleiad-lease passes it to pleiad-init through a pipe. */
#ifndef PL_DAEMONS_IMAGE_HELPERS_LEASE_H
#define PL_DAEMONS_IMAGE_HELPERS_LEASE_H

#include <netinet/in.h>

enum { LEASE_DNS_MAX = 3, LEASE_ROUTES_MAX = 64, MTU_MIN = 1280, MTU_MAX = 65535 };

/* Addresses are in network byte order. Zero means absent, and an empty lease has expired. It has
 * no counts or strings, so any bytes are safe to read. */
struct lease {
    in_addr_t address, mask;
    uint32_t mtu;
    in_addr_t dns[LEASE_DNS_MAX];
    struct route {
        uint32_t present;
        in_addr_t destination, mask, gateway;
    } routes[LEASE_ROUTES_MAX];
};

/* The variables that udhcpc gives its script. Each may be NULL. */
struct lease_text {
    const char *ip, *subnet, *router, *dns, *mtu, *staticroutes;
};

/* Returns false if there is no usable address. Other malformed options are left out. */
bool lease_parse(struct lease *out, const struct lease_text *text);

#endif
