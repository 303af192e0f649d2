#include "readers.h"

#include "daemons/agent/server/sockets.c" // NOLINT(bugprone-suspicious-include)
#include "daemons/vaultd/advertise.c"     // NOLINT(bugprone-suspicious-include)

void fuzz_read_agent_address(const char *text)
{
    struct addrinfo *found = NULL;
    FUZZ_CHECK(parse_address(&found, text) != PL_OK && !found);
}

void fuzz_read_advertise(const char *text)
{
    struct pl_span part[ENDPOINTS_MAX];
    size_t n = 0, bytes = 0;
    if (split(text, part, ENDPOINTS_MAX, &n) != PL_OK)
        return;
    for (size_t i = 0; i < n; i++) {
        FUZZ_CHECK(!pl_span_contains(part[i], ","));
        bytes += part[i].n + 1;
    }
    FUZZ_CHECK(bytes >= strlen(text) && bytes <= strlen(text) + 1);
}
