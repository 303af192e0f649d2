/* The socket directory, the listening sockets, and the token for TCP. */
#include "daemons/agent/server/server.h"
#include "platform/net/lookup.h"
#include "platform/unix.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

enum { FIRST_INHERITED_FD = 3, TOKEN_BYTES = 24, TOKEN_FILE_MAX = 4096 };

const char *agent_socket_name(enum agent_socket socket)
{
    static const char *const names[AGENT_TCP] = {"agent.sock", "ssh.sock", "kms.sock",
                                                 "transit.sock"};
    PL_ASSERT(socket < AGENT_TCP);
    return names[socket];
}

static bool serves_others(const struct agent_config *config)
{
    for (size_t i = 0; i < config->rules; i++)
        if (config->rule[i].user != geteuid())
            return true;
    return false;
}

static pl_err open_directory(struct agent *agent)
{
    const char *given = agent->config->socket_dir;
    const bool shared = serves_others(agent->config);
    struct stat st;
    const bool made = mkdir(given, 0700) == 0;
    if ((!made && errno != EEXIST) || !realpath(given, agent->dir))
        return pl_file_err(errno);
    PL_REQUIRE(strlen(agent->dir) <= AGENT_DIR_MAX, SOCKET_PATH);
    agent->dir_fd = open(agent->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (agent->dir_fd < 0 || fstat(agent->dir_fd, &st) != 0)
        return pl_file_err(errno);
    PL_REQUIRE(st.st_uid == geteuid() && !(st.st_mode & (S_IWGRP | S_IWOTH)), SOCKET_FOLDER);
    if (flock(agent->dir_fd, LOCK_EX | LOCK_NB) != 0)
        return errno == EWOULDBLOCK ? PL_FAIL(SOCKET_BUSY) : pl_file_err(errno);
    if (made && shared && fchmod(agent->dir_fd, 0711) != 0)
        return pl_file_err(errno);
    if (!made && shared && !(st.st_mode & (S_IXGRP | S_IXOTH)))
        pl_event(PL_LOG_WARN, "socket-directory", "path", agent->dir, "text",
                 "other users cannot enter it; run chmod 711 on it", NULL);
    return PL_OK;
}

/* ---- Unix sockets ---------------------------------------------------------------------------- */

static uint64_t number_in(const char *variable)
{
    uint64_t n = 0;
    return pl_undecimal(&n, pl_span_str(getenv(variable))) == PL_OK ? n : 0;
}

/* The file name of an inherited socket selects its protocol. */
static pl_err adopt(struct agent *agent, int fd)
{
    struct sockaddr_un address = {0};
    socklen_t size = sizeof(address) - 1;
    const bool local =
        getsockname(fd, (struct sockaddr *)&address, &size) == 0 && address.sun_family == AF_UNIX;
    const char *slash = local ? strrchr(address.sun_path, '/') : NULL;
    for (enum agent_socket s = 0; slash && s < AGENT_TCP; s++)
        if (agent->listener[s] < 0 && strcmp(slash + 1, agent_socket_name(s)) == 0) {
            agent->listener[s] = fd;
            PL_REQUIRE(fcntl(fd, F_SETFL, O_NONBLOCK) == 0, NET_LISTEN);
            return PL_OK;
        }
    return agent_explain(
        PL_FAIL(NET_LISTEN),
        "inherited descriptor %d is not agent.sock, ssh.sock, kms.sock or transit.sock", fd);
}

/* See sd_listen_fds(3). */
static pl_err adopt_all(struct agent *agent)
{
    const bool ours = number_in("LISTEN_PID") == (uint64_t)getpid();
    for (uint64_t i = 0; ours && i < number_in("LISTEN_FDS"); i++)
        PL_TRY(adopt(agent, FIRST_INHERITED_FD + (int)i));
    return PL_OK;
}

/* The lock on the directory shows that no agent serves a socket that is still there. */
static pl_err listen_unix(struct agent *agent, enum agent_socket s)
{
    char path[PATH_MAX];
    struct stat st;
    agent_path(path, agent, agent_socket_name(s));
    if (lstat(path, &st) == 0 && (!S_ISSOCK(st.st_mode) || unlink(path) != 0))
        return agent_explain(PL_FAIL(FILE_EXISTS), "%s", path);
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    agent->listener[s] = fd;
    agent->created[s] = fd >= 0 && pl_unix_bind(fd, path) == 0;
    if (!agent->created[s] || chmod(path, serves_others(agent->config) ? 0666 : 0600) != 0 ||
        listen(fd, SOMAXCONN) != 0)
        return agent_explain(PL_FAIL(NET_LISTEN), "%s", path);
    return PL_OK;
}

/* Gives a deep directory a short path, through which other programs can reach its sockets. */
static pl_err shorten_directory(struct agent *agent)
{
    if (strlen(agent->dir) + strlen("/transit.sock") <= PL_UNIX_PATH_MAX)
        return PL_OK;
    agent->short_dir.deep = agent->dir;
    agent->short_dir.shared = serves_others(agent->config);
    return agent_explain(pl_short_path_open(&agent->short_dir),
                         "clients need a link to reach so deep a --socket-dir");
}

void agent_socket_address(char out[static PATH_MAX], const struct agent *agent,
                          enum agent_socket socket)
{
    if (*agent->short_dir.link)
        snprintf(out, PATH_MAX, "%s/%s", agent->short_dir.link, agent_socket_name(socket));
    else
        agent_path(out, agent, agent_socket_name(socket));
}

void agent_sockets_keep_link(const struct agent *agent)
{
    static bool was_lost;
    const bool is_lost =
        *agent->short_dir.link && pl_short_path_restore(&agent->short_dir) != PL_OK;
    if (is_lost && !was_lost)
        pl_event(PL_LOG_WARN, "socket-directory", "path", agent->short_dir.link, "text",
                 "this link to the sockets is gone and cannot be made again; restart the agent, "
                 "and give its clients the new addresses",
                 NULL);
    was_lost = is_lost;
}

/* ---- TCP ------------------------------------------------------------------------------------- */

static void free_addresses(struct addrinfo **list)
{
    if (*list)
        freeaddrinfo(*list);
}

static bool is_loopback(const struct addrinfo *a)
{
    const void *address = a->ai_addr;
    if (a->ai_family == AF_INET6)
        return IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)address)->sin6_addr);
    return ntohl(((const struct sockaddr_in *)address)->sin_addr.s_addr) >> 24 == IN_LOOPBACKNET;
}

static pl_err parse_address(struct addrinfo **out, const char *text)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = SOCK_STREAM};
    const char *colon = strrchr(text, ':');
    const int bracket = *text == '[';
    char host[64];
    uint64_t port = 0;
    PL_REQUIRE(colon && colon - text > 2 && colon - text < (ptrdiff_t)sizeof(host), NET_ADDRESS);
    PL_REQUIRE(!bracket || colon[-1] == ']', NET_ADDRESS);
    PL_REQUIRE(pl_undecimal(&port, pl_span_str(colon + 1)) == PL_OK && port <= UINT16_MAX,
               NET_ADDRESS);
    snprintf(host, sizeof(host), "%.*s", (int)(colon - text) - 2 * bracket, text + bracket);
    const char *numeric = strcmp(host, "localhost") == 0 ? "127.0.0.1" : host;
    PL_REQUIRE(getaddrinfo(numeric, colon + 1, &hints, out) == 0, NET_ADDRESS);
    return PL_OK;
}

static pl_err listen_tcp(struct agent *agent)
{
    const char *text = agent->config->listen;
    struct addrinfo *a PL_CLEANUP(free_addresses) = NULL;
    char host[64], port[8];
    PL_TRY(agent_explain(parse_address(&a, text), "%s", text));
    if (!is_loopback(a) && !agent->config->tls_cert)
        return agent_explain(PL_FAIL(NET_ADDRESS),
                             "%s is not a loopback address, so it needs --tls-cert and --tls-key",
                             text);
    const int fd = pl_net_listen(a->ai_addr, a->ai_addrlen, SOMAXCONN);
    agent->listener[AGENT_TCP] = fd;
    if (fd < 0 || getsockname(fd, a->ai_addr, &a->ai_addrlen) != 0 ||
        getnameinfo(a->ai_addr, a->ai_addrlen, host, sizeof(host), port, sizeof(port),
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0)
        return agent_explain(PL_FAIL(NET_LISTEN), "%s", text);
    snprintf(agent->address, sizeof(agent->address),
             a->ai_addr->sa_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port);
    return PL_OK;
}

static pl_err make_token(const char *path)
{
    uint8_t random[TOKEN_BYTES];
    char text[2 * TOKEN_BYTES + 1];
    PL_TRY(pl_random(random, sizeof(random)));
    pl_hex(text, PL_ARR(random));
    text[sizeof(text) - 1] = '\n';
    const pl_err e = pl_file_write(path, PL_ARR(text), 0600, PL_FILE_NEW);
    pl_wipe(random, sizeof(random));
    pl_wipe(text, sizeof(text));
    return e;
}

static pl_err read_token(struct agent *agent)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    char fallback[PATH_MAX];
    struct stat st;
    agent_path(fallback, agent, "token");
    const char *path = agent->config->token_file ? agent->config->token_file : fallback;
    if (access(path, F_OK) != 0)
        PL_TRY(agent_explain(make_token(path), "%s", path));
    PL_TRY(agent_explain(pl_input_read(&file, path, TOKEN_FILE_MAX), "%s", path));
    if (!realpath(path, agent->token_path) || stat(path, &st) != 0 || (st.st_mode & S_IRWXO))
        return agent_explain(PL_FAIL(FILE_ACCESS), "%s must be closed to other users", path);
    const struct pl_span token = pl_trimmed(pl_wr_span(&file));
    bool valid = token.n >= AGENT_TOKEN_MIN && token.n <= AGENT_TOKEN_MAX;
    for (size_t i = 0; i < token.n; i++)
        valid &= token.p[i] > ' ' && token.p[i] <= '~';
    if (!valid)
        return agent_explain(token.n < AGENT_TOKEN_MIN ? PL_FAIL(TRUNCATED) : PL_FAIL(ENCODING),
                             "%s must hold one token of %d to %d visible ASCII characters", path,
                             AGENT_TOKEN_MIN, AGENT_TOKEN_MAX);
    memcpy(agent->token, token.p, token.n);
    return PL_OK;
}

pl_err agent_sockets_open(struct agent *agent)
{
    agent->dir_fd = -1;
    for (enum agent_socket s = 0; s < AGENT_SOCKETS; s++)
        agent->listener[s] = -1;
    PL_TRY(adopt_all(agent));
    PL_TRY(agent_explain(open_directory(agent), "%s", agent->config->socket_dir));
    for (enum agent_socket s = 0; s < AGENT_TCP; s++)
        if (agent->listener[s] < 0 && (s != AGENT_KMS || agent->config->kms_key))
            PL_TRY(listen_unix(agent, s));
    PL_TRY(shorten_directory(agent));
    if (!agent->config->listen)
        return PL_OK;
    PL_TRY(listen_tcp(agent));
    const bool has_clients = agent->config->clients_file || agent->config->logins;
    return has_clients && !agent->config->token_file ? PL_OK : read_token(agent);
}

void agent_sockets_close(struct agent *agent)
{
    pl_short_path_close(&agent->short_dir);
    for (enum agent_socket s = 0; s < AGENT_SOCKETS; s++) {
        if (agent->created[s])
            unlinkat(agent->dir_fd, agent_socket_name(s), 0);
        if (agent->listener[s] >= 0)
            close(agent->listener[s]);
        agent->created[s] = false;
        agent->listener[s] = -1;
    }
}
