/* Copies events to the console, and to syslog servers (RFC 5424 over UDP, RFC 5426). */
#include "daemons/image/init.h"
#include "platform/platform.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <syslog.h>
#include <unistd.h>

enum { LINE_BYTES = 4096, HEADER_BYTES = 128 };

static FILE *lines;
static pthread_t thread;
static const struct settings *settings;
static char sender[INET6_ADDRSTRLEN];

static int priority(const char *line)
{
    if (strstr(line, "\"level\":\"info\""))
        return LOG_DAEMON | LOG_INFO;
    return LOG_DAEMON | (strstr(line, "\"level\":\"warn\"") ? LOG_WARNING : LOG_ERR);
}

/* It never waits, because the vault would then wait too. */
static void send_to(const struct address *server, const char *message)
{
    const uint16_t port = htons((uint16_t)settings->log_port);
    const struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = port, .sin_addr = server->v4};
    const struct sockaddr_in6 v6 = {
        .sin6_family = AF_INET6, .sin6_port = port, .sin6_addr = server->v6};
    const bool ipv4 = server->family == AF_INET;
    const int fd = socket(server->family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    (void)sendto(fd, message, strcspn(message, "\n"), 0,
                 ipv4 ? (const struct sockaddr *)&v4 : (const struct sockaddr *)&v6,
                 ipv4 ? sizeof(v4) : sizeof(v6));
    close(fd);
}

static void *relay(void *arg)
{
    char line[LINE_BYTES + 1];
    char message[HEADER_BYTES + sizeof(line)];
    while (fgets(line, sizeof(line), lines)) {
        (void)snprintf(message, sizeof(message), "<%d>1 - %s pleiad-vault - - - %s", priority(line),
                       sender, line);
        for (size_t i = 0; i < settings->log.n; i++)
            send_to(&settings->log.at[i], message);
        (void)fputs(line, stdout);
        (void)fflush(stdout);
    }
    return arg;
}

bool relay_start(const struct settings *s, const char *address)
{
    int ends[2];
    settings = s;
    (void)snprintf(sender, sizeof(sender), "%s", address);
    FILE *opened = pipe2(ends, O_CLOEXEC) == 0 ? fdopen(ends[0], "r") : NULL;
    lines = opened;
    if (!opened || pthread_create(&thread, NULL, relay, NULL) != 0) {
        lines = NULL;
        return failed("system", "log", NULL);
    }
    dup2(ends[1], STDERR_FILENO);
    close(ends[1]);
    return true;
}

void relay_stop(void)
{
    dup2(STDOUT_FILENO, STDERR_FILENO);
    if (lines)
        pthread_join(thread, NULL);
}
