/* --check: the addresses among a service's options. */
#include "daemons/common/daemon.h"
#include "platform/input/input.h"
#include "platform/net/lookup.h"

#include <ctype.h>
#include <string.h>
#include <sys/socket.h>

static bool is_host(struct pl_span host)
{
    const bool is_bracketed = host.n > 2 && host.p[0] == '[' && host.p[host.n - 1] == ']';
    if (is_bracketed)
        host = pl_span_sub(host, 1, host.n - 2);
    for (size_t i = 0; i < host.n; i++)
        if (!isalnum(host.p[i]) && !strchr(".-_:%", host.p[i]))
            return false;
    return host.n > 0;
}

static bool is_address(struct pl_span text)
{
    size_t n = text.n;
    uint64_t port = 0;
    while (n && text.p[n - 1] != ':')
        n--;
    return n && is_host(pl_span(text.p, n - 1)) &&
           pl_undecimal(&port, pl_span_sub(text, n, text.n - n)) == PL_OK && port <= UINT16_MAX;
}

static bool are_addresses(const char *list)
{
    for (struct pl_span item; pl_text_item(&item, &list, ",");)
        if (!is_address(item))
            return false;
    return true;
}

/* Returns what is wrong with the value, or NULL. Names of other hosts need not resolve yet. */
static const char *problem_of(const struct pl_dopt *o)
{
    struct sockaddr_storage found;
    unsigned n = 0;
    if (strcmp(o->meta, "HOST:PORT,...") == 0 && !are_addresses(o->value))
        return "write each address as HOST:PORT, with only commas between them";
    if (strcmp(o->meta, "HOST:PORT") == 0 && !is_address(pl_span_str(o->value)))
        return "write an address as HOST:PORT, with a port of at most 65535";
    if (strcmp(o->name, "listen") == 0 && pl_net_resolve(&found, &n, o->value) != PL_OK)
        return "this host is unknown; write a numeric address, such as 0.0.0.0 for all";
    if (strcmp(o->name, "metrics") == 0 && !pl_metrics_can_serve(o->value))
        return "write a numeric IPv4 loopback address, such as 127.0.0.1, and a port";
    return NULL;
}

int pl_service_check(const struct pl_dopt *opts)
{
    for (const struct pl_dopt *o = opts; o->name; o++) {
        const char *problem = o->meta && o->value ? problem_of(o) : NULL;
        if (problem && !pl_service_refuse(o->name, problem))
            return 2;
    }
    return 0;
}
