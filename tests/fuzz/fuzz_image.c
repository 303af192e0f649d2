/* What the vault image receives from its provider's network. The first byte selects the parser. */
#include "daemons/image/helpers/lease.h"
#include "daemons/image/helpers/response.h"
#include "fuzz.h"

#include <stdlib.h>
#include <string.h>

/* A response that is whole stays the same when the connection ends. */
static void read_response(struct pl_span in)
{
    struct pl_wr early PL_CLEANUP(pl_wr_free) = pl_wr_heap(in.n + 1);
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(in.n + 1);
    const unsigned before = response_parse(&early, in, false);
    const unsigned status = response_parse(&body, in, true);
    FUZZ_CHECK(status < 1000 && !body.bad);
    FUZZ_CHECK(!before || (before == status && pl_span_eq(pl_wr_span(&early), pl_wr_span(&body))));
    FUZZ_CHECK(!pl_span_contains(response_element(pl_wr_span(&body), "<InstanceId>"), "<"));
}

/* One variable on each line. */
static void read_lease(struct pl_span in)
{
    char *const copy = calloc(1, in.n + 1); /* strndup() under ASan wants a terminated string */
    FUZZ_CHECK(copy != NULL);
    if (in.n)
        memcpy(copy, in.p, in.n);
    char *rest = copy;
    const char *line[6];
    struct lease lease;
    for (size_t i = 0; i < sizeof(line) / sizeof(*line); i++)
        line[i] = strsep(&rest, "\n");
    const struct lease_text text = {line[0], line[1], line[2], line[3], line[4], line[5]};
    FUZZ_CHECK(!lease_parse(&lease, &text) || lease.address);
    FUZZ_CHECK(!lease.mtu || (lease.mtu >= MTU_MIN && lease.mtu <= MTU_MAX));
    for (size_t i = 0; i < LEASE_ROUTES_MAX; i++)
        FUZZ_CHECK(!(lease.routes[i].destination & ~lease.routes[i].mask));
    free(copy);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct fuzz_parser parsers[] = {{'r', read_response}, {'l', read_lease}, {0}};
    return fuzz_one_of(parsers, data, size);
}
