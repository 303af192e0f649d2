#include "readers.h"

#include "daemons/common/metrics.c"      // NOLINT(bugprone-suspicious-include)
#include "integrations/console/listen.c" // NOLINT(bugprone-suspicious-include)

void fuzz_read_console_address(const char *text)
{
    struct addrinfo *found = NULL;
    FUZZ_CHECK(resolve(&found, text) != PL_OK && !found);
}

static void read_request(const char *text)
{
    const size_t n = strnlen(text, 2 * REQUEST_MAX);
    int ends[2];
    FUZZ_CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, ends) == 0);
    FUZZ_CHECK(write(ends[1], text, n) == (ssize_t)n && close(ends[1]) == 0);
    if (wants_metrics(ends[0], INT64_MAX))
        FUZZ_CHECK(strstr(text, "GET /metrics ") == text && strstr(text, "\r\n\r\n"));
    close(ends[0]);
}

/* The text is tried as --metrics, as --metrics-from and as a request for the page. */
void fuzz_read_metrics(const char *text)
{
    static FILE *nowhere;
    FILE *const before = stderr; /* where a refusal is explained, and the sanitizers report */
    struct sockaddr_in address;
    reader_count = 0;
    if (parse(text, &address))
        FUZZ_CHECK(strncmp(text, "127.", strlen("127.")) == 0);
    FUZZ_CHECK(nowhere || (nowhere = fopen("/dev/null", "w")));
    stderr = nowhere;
    const bool allowed = pl_metrics_allow(text);
    stderr = before;
    for (size_t i = 0; allowed && i < reader_count; i++) {
        char one[INET_ADDRSTRLEN];
        FUZZ_CHECK(inet_ntop(AF_INET, &readers[i], one, sizeof(one)) && strstr(text, one));
    }
    read_request(text);
}
