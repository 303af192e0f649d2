/* The listening socket, and the origin under which browsers reach it. */
#include "integrations/console/internal.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

static void free_addresses(struct addrinfo **list)
{
    if (*list)
        freeaddrinfo(*list);
}

static pl_err resolve(struct addrinfo **out, const char *address)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    char host[NI_MAXHOST];
    uint64_t port = 0;
    const char *colon = strrchr(address, ':');
    PL_REQUIRE(colon && colon > address, NET_ADDRESS);
    PL_REQUIRE(pl_undecimal(&port, pl_span_str(colon + 1)) == PL_OK && port <= UINT16_MAX,
               NET_ADDRESS);
    const int brackets = address[0] == '[' && colon[-1] == ']';
    snprintf(host, sizeof(host), "%.*s", (int)(colon - address) - 2 * brackets, address + brackets);
    PL_REQUIRE(getaddrinfo(host, colon + 1, &hints, out) == 0, NET_ADDRESS);
    return PL_OK;
}

static bool is_loopback(const struct addrinfo *a)
{
    const void *address = a->ai_addr;
    if (a->ai_family == AF_INET6)
        return IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)address)->sin6_addr);
    return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr) >> 24 == 127;
}

/* Writes the URL as a browser writes its origin: in lower case, without a default port. */
static pl_err set_origin(struct console *c, const char *url)
{
    size_t n = strlen(url);
    PL_REQUIRE(n < URL_SIZE, CALL_ARGUMENT);
    for (size_t i = 0; i <= n; i++)
        c->url[i] = (char)tolower((unsigned char)url[i]);
    if (n > 0 && c->url[n - 1] == '/')
        c->url[--n] = '\0';
    const bool secure = strncmp(c->url, "https://", 8) == 0;
    PL_REQUIRE(secure || strncmp(c->url, "http://localhost:", 17) == 0, CALL_ARGUMENT);
    char *host = strstr(c->url, "//") + 2;
    char *port = host + strspn(host, "abcdefghijklmnopqrstuvwxyz0123456789.-");
    PL_REQUIRE(host + strspn(host, "0123456789.") < port, CALL_ARGUMENT);
    PL_REQUIRE(!*port || (*port == ':' && port[1] && !port[1 + strspn(port + 1, "0123456789")]),
               CALL_ARGUMENT);
    if (strcmp(port, secure ? ":443" : ":80") == 0)
        *port = '\0';
    return PL_OK;
}

static pl_err choose_origin(struct console *c, int fd)
{
    struct sockaddr_storage bound = {0};
    socklen_t size = sizeof(bound);
    char port[NI_MAXSERV], url[URL_SIZE];
    PL_REQUIRE(getsockname(fd, (struct sockaddr *)&bound, &size) == 0 &&
                   getnameinfo((struct sockaddr *)&bound, size, NULL, 0, port, sizeof(port),
                               NI_NUMERICSERV) == 0,
               NET_SYSTEM);
    snprintf(url, sizeof(url), "http://localhost:%s", port);
    return pl_hsm_explain(set_origin(c, c->config->url ? c->config->url : url),
                          "--url takes https://HOST[:PORT] or http://localhost:PORT, without a "
                          "path; passkeys need a host name, not an IP address");
}

pl_err console_listen(struct console *c, int *out_fd)
{
    struct addrinfo *a PL_CLEANUP(free_addresses) = NULL;
    const char *address = c->config->listen;
    const int on = 1;
    PL_TRY(pl_hsm_explain(resolve(&a, address), "--listen %s", address));
    PL_ASSERT(a);
    if (!is_loopback(a) && !c->config->tls_cert)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "--listen %s is not loopback, so it needs --url, --tls-cert and "
                              "--tls-key",
                              address);
    *out_fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    PL_REQUIRE(*out_fd >= 0, NET_SYSTEM);
    if (setsockopt(*out_fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
        bind(*out_fd, a->ai_addr, a->ai_addrlen) != 0 || listen(*out_fd, SOMAXCONN) != 0)
        return pl_hsm_explain(PL_FAIL(NET_LISTEN), "--listen %s", address);
    return choose_origin(c, *out_fd);
}
