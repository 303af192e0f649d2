#include "daemons/image/helpers/lease.h"
#include "platform/input/input.h"

#include <arpa/inet.h>
#include <string.h>

enum { IPV4_BITS = 32 };

static bool next_address(in_addr_t *out, const char **list)
{
    char text[INET_ADDRSTRLEN] = "";
    struct pl_span item;
    if (!*list || !pl_text_item(&item, list, " /") || item.n >= sizeof(text))
        return false;
    memcpy(text, item.p, item.n);
    return inet_pton(AF_INET, text, out) == 1;
}

/* udhcpc writes a route as "192.0.2.0/24 198.51.100.1". */
static bool next_route(struct route *out, const char **list)
{
    struct route route = {.present = 1};
    struct pl_span item;
    uint64_t prefix = 0;
    if (!next_address(&route.destination, list) || !pl_text_item(&item, list, " /") ||
        pl_undecimal(&prefix, item) != PL_OK || prefix > IPV4_BITS ||
        !next_address(&route.gateway, list))
        return false;
    route.mask = prefix ? htonl(UINT32_MAX << (IPV4_BITS - prefix)) : 0;
    route.destination &= route.mask;
    *out = route;
    return true;
}

bool lease_parse(struct lease *out, const struct lease_text *text)
{
    struct lease_text rest = *text;
    uint64_t mtu = 0;
    size_t servers = 0;
    size_t routes = 0;
    *out = (struct lease){0};
    if (!next_address(&out->mask, &rest.subnet))
        out->mask = UINT32_MAX;
    if (pl_undecimal(&mtu, pl_span_str(rest.mtu)) == PL_OK && mtu >= MTU_MIN && mtu <= MTU_MAX)
        out->mtu = (uint32_t)mtu;
    while (servers < LEASE_DNS_MAX && next_address(&out->dns[servers], &rest.dns))
        servers++;
    while (routes < LEASE_ROUTES_MAX && next_route(&out->routes[routes], &rest.staticroutes))
        routes++;
    if (!routes) /* RFC 3442: classless routes replace the router option. */
        out->routes->present = next_address(&out->routes->gateway, &rest.router);
    return next_address(&out->address, &rest.ip) && out->address;
}
