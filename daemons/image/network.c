/* Addresses, routes and name servers for the first network card. */
#include "daemons/image/init.h"

#include <arpa/inet.h>
#include <errno.h>
#include <net/if.h>
#include <net/route.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <linux/ipv6.h>

enum { ETHERNET_MTU = 1500 };

static bool control(int family, unsigned long request, void *argument)
{
    const int fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    const bool ok = ioctl(fd, request, argument) == 0;
    close(fd);
    return ok;
}

static void put_ipv4(struct sockaddr *out, in_addr_t address)
{
    memcpy(out, &(struct sockaddr_in){.sin_family = AF_INET, .sin_addr = {address}}, sizeof(*out));
}

static bool bring_up(const char *name)
{
    struct ifreq request = {.ifr_flags = IFF_UP};
    (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
    return control(AF_INET, SIOCSIFFLAGS, &request) || failed("network", name, NULL);
}

static bool set_ipv4(unsigned long what, in_addr_t value)
{
    struct ifreq request = {.ifr_name = NETWORK_CARD};
    put_ipv4(&request.ifr_addr, value);
    return control(AF_INET, what, &request);
}

static bool add_address(const struct address *a)
{
    if (a->family == AF_INET6)
        return control(AF_INET6, SIOCSIFADDR,
                       &(struct in6_ifreq){a->v6, a->prefix, (int)if_nametoindex(NETWORK_CARD)});
    return set_ipv4(SIOCSIFADDR, a->v4.s_addr) &&
           set_ipv4(SIOCSIFNETMASK, htonl(UINT32_MAX << (32 - a->prefix)));
}

static bool put_route(in_addr_t destination, in_addr_t mask, in_addr_t gateway)
{
    struct rtentry entry = {.rt_flags = gateway ? RTF_UP | RTF_GATEWAY : RTF_UP,
                            .rt_dev = NETWORK_CARD};
    put_ipv4(&entry.rt_dst, destination);
    put_ipv4(&entry.rt_genmask, mask);
    put_ipv4(&entry.rt_gateway, gateway);
    return control(AF_INET, SIOCADDRT, &entry) || errno == EEXIST;
}

/* Each gateway first gets a route of its own, because some providers put it outside the prefix. */
static bool add_ipv4_route(const struct route *r)
{
    return (!r->gateway || put_route(r->gateway, UINT32_MAX, 0)) &&
           put_route(r->destination, r->mask, r->gateway);
}

static bool add_ipv6_gateway(const struct address *a)
{
    const int card = (int)if_nametoindex(NETWORK_CARD);
    struct in6_rtmsg direct = {
        .rtmsg_dst = a->v6, .rtmsg_dst_len = 128, .rtmsg_flags = RTF_UP, .rtmsg_ifindex = card};
    struct in6_rtmsg others = {
        .rtmsg_gateway = a->v6, .rtmsg_flags = RTF_UP | RTF_GATEWAY, .rtmsg_ifindex = card};
    return control(AF_INET6, SIOCADDRT, &direct) && control(AF_INET6, SIOCADDRT, &others);
}

/* /etc/resolv.conf links there, because a lease can change after the root became read-only. */
static bool put_name_servers(const struct addresses *dns)
{
    char text[ADDRESSES_MAX * (INET6_ADDRSTRLEN + sizeof("nameserver \n"))];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text));
    for (size_t i = 0; i < dns->n; i++) {
        pl_wr_str(&w, "nameserver ");
        pl_wr_str(&w, dns->at[i].text);
        pl_wr_u8(&w, '\n');
    }
    return put_file("/run/resolv.conf", pl_wr_span(&w));
}

static bool set_mtu(unsigned mtu)
{
    return control(AF_INET, SIOCSIFMTU,
                   &(struct ifreq){.ifr_name = NETWORK_CARD, .ifr_mtu = (int)mtu});
}

unsigned network_mtu(void)
{
    struct ifreq request = {.ifr_name = NETWORK_CARD};
    return control(AF_INET, SIOCGIFMTU, &request) ? (unsigned)request.ifr_mtu : 0;
}

bool network_bring_up(void) { return bring_up("lo") && bring_up(NETWORK_CARD); }

bool network_apply_settings(const struct settings *s)
{
    if ((s->mtu || !s->dhcp) && !set_mtu(s->mtu ? s->mtu : ETHERNET_MTU))
        return failed("network", "mtu", "correct this setting in vault.conf");
    for (const struct address *a = s->own.at; a < s->own.at + s->own.n; a++)
        if (!add_address(a))
            return failed("network", a->text, "correct this address in vault.conf");
    for (const struct address *a = s->gateways.at; a < s->gateways.at + s->gateways.n; a++)
        if (!(a->family == AF_INET ? add_ipv4_route(&(struct route){.gateway = a->v4.s_addr})
                                   : add_ipv6_gateway(a)))
            return failed("network", a->text, "correct this gateway in vault.conf");
    return !s->dns.n || put_name_servers(&s->dns);
}

static bool put_leased_name_servers(const struct lease *lease)
{
    struct addresses dns = {0};
    static_assert((int)LEASE_DNS_MAX <= (int)ADDRESSES_MAX, "each needs a place");
    for (; dns.n < LEASE_DNS_MAX && lease->dns[dns.n]; dns.n++)
        inet_ntop(AF_INET, &lease->dns[dns.n], dns.at[dns.n].text, sizeof(dns.at->text));
    return put_name_servers(&dns);
}

/* An MTU or a route that the kernel refuses is logged, and the rest of the lease still applies. */
bool network_apply_lease(const struct lease *lease, const struct settings *s)
{
    static const char remedy[] = "correct it on the DHCP server";
    (void)set_ipv4(SIOCSIFADDR, INADDR_ANY); /* this also removes the routes */
    if (!lease->address)
        return true;
    if (!s->mtu && lease->mtu >= MTU_MIN && !set_mtu(lease->mtu))
        failed("network", "the lease's MTU", remedy);
    if (!set_ipv4(SIOCSIFADDR, lease->address) || !set_ipv4(SIOCSIFNETMASK, lease->mask))
        return failed("network", "the lease's address", remedy);
    for (size_t i = 0; i < LEASE_ROUTES_MAX && lease->routes[i].present; i++)
        if (!add_ipv4_route(&lease->routes[i]))
            failed("network", "a route of the lease", remedy);
    return s->dns.n || put_leased_name_servers(lease);
}
