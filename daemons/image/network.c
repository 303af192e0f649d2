/* Static addresses, routes and name servers for the first network card. */
#include "daemons/image/init.h"

#include <net/if.h>
#include <net/route.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <linux/ipv6.h>

#define CARD "eth0"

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
    return control(AF_INET, SIOCSIFFLAGS, &request) ||
           failed("network", name, "attach a virtio network card");
}

static bool add_address(const struct address *a)
{
    struct ifreq address = {.ifr_name = CARD};
    struct ifreq mask = {.ifr_name = CARD};
    if (a->family == AF_INET6)
        return control(AF_INET6, SIOCSIFADDR,
                       &(struct in6_ifreq){a->v6, a->prefix, (int)if_nametoindex(CARD)});
    put_ipv4(&address.ifr_addr, a->v4.s_addr);
    put_ipv4(&mask.ifr_netmask, htonl(UINT32_MAX << (32 - a->prefix)));
    return control(AF_INET, SIOCSIFADDR, &address) && control(AF_INET, SIOCSIFNETMASK, &mask);
}

/* Each gateway first gets a route of its own, because some providers put it outside the prefix. */
static bool add_ipv4_gateway(const struct address *a)
{
    struct rtentry direct = {.rt_flags = RTF_UP | RTF_HOST, .rt_dev = CARD};
    struct rtentry others = {.rt_flags = RTF_UP | RTF_GATEWAY, .rt_dev = CARD};
    put_ipv4(&direct.rt_dst, a->v4.s_addr);
    put_ipv4(&others.rt_dst, INADDR_ANY);
    put_ipv4(&others.rt_genmask, INADDR_ANY);
    put_ipv4(&others.rt_gateway, a->v4.s_addr);
    return control(AF_INET, SIOCADDRT, &direct) && control(AF_INET, SIOCADDRT, &others);
}

static bool add_ipv6_gateway(const struct address *a)
{
    const int card = (int)if_nametoindex(CARD);
    struct in6_rtmsg direct = {
        .rtmsg_dst = a->v6, .rtmsg_dst_len = 128, .rtmsg_flags = RTF_UP, .rtmsg_ifindex = card};
    struct in6_rtmsg others = {
        .rtmsg_gateway = a->v6, .rtmsg_flags = RTF_UP | RTF_GATEWAY, .rtmsg_ifindex = card};
    return control(AF_INET6, SIOCADDRT, &direct) && control(AF_INET6, SIOCADDRT, &others);
}

static bool put_name_servers(const struct addresses *dns)
{
    char text[ADDRESSES_MAX * (INET6_ADDRSTRLEN + sizeof("nameserver \n"))];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text));
    for (size_t i = 0; i < dns->n; i++) {
        pl_wr_str(&w, "nameserver ");
        pl_wr_str(&w, dns->at[i].text);
        pl_wr_u8(&w, '\n');
    }
    return put_file("/etc/resolv.conf", pl_wr_span(&w));
}

bool network_start(const struct settings *s)
{
    struct ifreq mtu = {.ifr_name = CARD, .ifr_mtu = (int)s->mtu};
    if (!bring_up("lo") || !bring_up(CARD))
        return false;
    if (!control(AF_INET, SIOCSIFMTU, &mtu))
        return failed("network", "mtu", "correct this setting in vault.conf");
    for (const struct address *a = s->own.at; a < s->own.at + s->own.n; a++)
        if (!add_address(a))
            return failed("network", a->text, "correct this address in vault.conf");
    for (const struct address *a = s->gateways.at; a < s->gateways.at + s->gateways.n; a++)
        if (!(a->family == AF_INET ? add_ipv4_gateway(a) : add_ipv6_gateway(a)))
            return failed("network", a->text, "correct this gateway in vault.conf");
    return put_name_servers(&s->dns);
}
