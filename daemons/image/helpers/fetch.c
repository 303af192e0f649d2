/* pleiad-fetch talks to a provider's metadata service, for pleiad-init and without privileges.
 *
 *     pleiad-fetch aws|google|azure ADDRESS:PORT    prints the machine's settings
 *     pleiad-fetch azure-ready ADDRESS:PORT         tells the WireServer that the machine has
 * booted
 *
 * After a failure it prints the cause instead. It then exits with EX_TEMPFAIL if another attempt
 * may succeed, and otherwise with EX_CONFIG. It has no default address, and follows no redirect. */
#include "daemons/image/helpers/response.h"
#include "platform/input/input.h"
#include "platform/platform.h"

#include <arpa/inet.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#define TOO_LARGE    "the settings are larger than 16 KiB; give only the lines of vault.conf"
#define WIRE_HEADERS "x-ms-version: 2012-11-30\r\nx-ms-agent-name: pleiad\r\n"

enum { MESSAGE_BYTES = 64 * 1024, SILENCE_S = 10, TOTAL_S = 60, TOKEN_BYTES = 1024 };
enum { HTTP_OK = 200, HTTP_FORBIDDEN = 403, HTTP_NOT_FOUND = 404 };

static struct sockaddr_in server = {.sin_family = AF_INET};
static char host[INET_ADDRSTRLEN];

[[noreturn]] static void give_up(int status, const char *cause)
{
    (void)fputs(cause, stdout);
    exit(status);
}

[[noreturn]] static void connection_failed(void)
{
    char buffer[128];
    const bool silent = errno == EAGAIN || errno == EINPROGRESS;
    give_up(EX_TEMPFAIL, strerror_r(silent ? ETIMEDOUT : errno, buffer, sizeof(buffer)));
}

struct response {
    unsigned status;
    struct pl_span body; /* valid until the next request */
};

static struct response receive(int fd)
{
    static uint8_t bytes[MESSAGE_BYTES];
    static uint8_t body_bytes[MESSAGE_BYTES];
    for (size_t n = 0; n < sizeof(bytes);) {
        struct pl_wr body = pl_wr_fixed(body_bytes, sizeof(body_bytes));
        const ssize_t got = read(fd, bytes + n, sizeof(bytes) - n);
        if (got < 0)
            connection_failed();
        n += (size_t)got;
        const unsigned status = response_parse(&body, pl_span(bytes, n), got == 0);
        if (status)
            return (struct response){status, pl_wr_span(&body)};
        if (got == 0)
            give_up(EX_TEMPFAIL, "the response is incomplete, or is not HTTP");
    }
    give_up(EX_CONFIG, TOO_LARGE);
}

/* `target` is the method and the path. `body` is NULL for a GET. */
static struct response request(const char *target, const char *headers, const char *body)
{
    const struct timeval limit = {.tv_sec = SILENCE_S};
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char length[64] = "";
    if (body)
        (void)snprintf(length, sizeof(length), "Content-Length: %zu\r\n", strlen(body));
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) != 0 ||
        connect(fd, (const struct sockaddr *)&server, sizeof(server)) != 0 ||
        dprintf(fd, "%s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n%s%s\r\n%s", target, host,
                headers, length, body ? body : "") < 0)
        connection_failed();
    const struct response response = receive(fd);
    close(fd);
    return response;
}

/* The services answer with several kinds of error while they start or throttle. */
static struct pl_span body_of(struct response r)
{
    char cause[64];
    (void)snprintf(cause, sizeof(cause), "the service answered with HTTP status %u", r.status);
    if (r.status != HTTP_OK)
        give_up(EX_TEMPFAIL, cause);
    return r.body;
}

static void print_settings(struct pl_span text, const char *place)
{
    if (!text.n) {
        printf("this machine has no settings; put the output of `pleiad image settings` into %s",
               place);
        exit(EX_CONFIG);
    }
    if (text.n > FETCHED_SETTINGS_BYTES)
        give_up(EX_CONFIG, TOO_LARGE);
    if (pl_fd_write(STDOUT_FILENO, text) != PL_OK)
        exit(EX_TEMPFAIL);
}

static void from_aws(void)
{
    char header[2 * TOKEN_BYTES];
    struct response r =
        request("PUT /latest/api/token", "X-aws-ec2-metadata-token-ttl-seconds: 60\r\n", "");
    if (r.status == HTTP_FORBIDDEN)
        give_up(EX_CONFIG, "the instance's metadata service is turned off; enable IMDSv2");
    const struct pl_span token = pl_trimmed(body_of(r));
    if (!token.n || token.n > TOKEN_BYTES || pl_span_contains(token, "\n"))
        give_up(EX_TEMPFAIL, "the session token is malformed");
    (void)snprintf(header, sizeof(header), "X-aws-ec2-metadata-token: %.*s\r\n", (int)token.n,
                   token.p);
    r = request("GET /latest/user-data", header, NULL);
    print_settings(r.status == HTTP_NOT_FOUND ? PL_LIT("") : body_of(r), "its user data");
}

static void from_google(void)
{
    const struct response r = request("GET /computeMetadata/v1/instance/attributes/pleiad-conf",
                                      "Metadata-Flavor: Google\r\n", NULL);
    print_settings(r.status == HTTP_NOT_FOUND ? PL_LIT("") : body_of(r),
                   "its metadata attribute pleiad-conf");
}

/* Azure returns missing user data as an empty text, so 404 is temporary here. */
static void from_azure(void)
{
    static uint8_t text[MESSAGE_BYTES];
    size_t n = 0;
    const struct pl_span encoded = pl_trimmed(body_of(
        request("GET /metadata/instance/compute/userData?api-version=2021-01-01&format=text",
                "Metadata: true\r\n", NULL)));
    if (encoded.n && pl_unb64(text, sizeof(text), &n, encoded) != PL_OK)
        give_up(EX_CONFIG, "the user data is not in base64; set it again");
    print_settings(pl_span(text, n), "its user data, not its custom data");
}

static void report_ready(void)
{
    static const char *const parts[][2] = {
        {"<Health><GoalStateIncarnation>", "<Incarnation>"},
        {"</GoalStateIncarnation><Container><ContainerId>", "<ContainerId>"},
        {"</ContainerId><RoleInstanceList><Role><InstanceId>", "<InstanceId>"}};
    static char text[2 * MESSAGE_BYTES];
    struct pl_wr report = pl_wr_fixed(text, sizeof(text) - 1);
    const struct pl_span goal = body_of(request("GET /machine?comp=goalstate", WIRE_HEADERS, NULL));
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
        const struct pl_span value = response_element(goal, parts[i][1]);
        if (!value.n)
            give_up(EX_TEMPFAIL, "the goal state does not identify this machine");
        pl_wr_str(&report, parts[i][0]);
        pl_wr_bytes(&report, value);
    }
    pl_wr_str(&report, "</InstanceId><Health><State>Ready</State></Health></Role>"
                       "</RoleInstanceList></Container></Health>");
    (void)body_of(request("POST /machine?comp=health",
                          WIRE_HEADERS "Content-Type: text/xml;charset=utf-8\r\n", text));
}

static bool read_server(const char *text)
{
    const size_t n = strcspn(text, ":");
    uint64_t port = 0;
    if (n >= sizeof(host) || !text[n] || pl_undecimal(&port, pl_span_str(text + n + 1)) != PL_OK)
        return false;
    memcpy(host, text, n);
    server.sin_port = htons((uint16_t)port);
    return port && port <= UINT16_MAX && inet_pton(AF_INET, host, &server.sin_addr) == 1;
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } tasks[] = {{"aws", from_aws},
                 {"google", from_google},
                 {"azure", from_azure},
                 {"azure-ready", report_ready}};
    for (size_t i = 0; argc == 3 && i < sizeof(tasks) / sizeof(*tasks); i++) {
        if (strcmp(argv[1], tasks[i].name) != 0)
            continue;
        if (!read_server(argv[2]))
            give_up(EX_CONFIG, "write the service's address as in pleiad.metadata=192.0.2.1:80");
        sigaction(SIGPIPE, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
        alarm(TOTAL_S);
        tasks[i].run();
        return 0;
    }
    give_up(EX_USAGE, "usage: pleiad-fetch aws|google|azure|azure-ready ADDRESS:PORT\n");
}
