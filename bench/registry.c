/* bench_registry URL FOLDER fill|page ENTRIES: fills the registry's etcd store with entries of a
 * realistic size, or prints the mean milliseconds for its first page. FOLDER has the TLS files. */
#include "daemons/registryd/etcd.h"
#include "daemons/registryd/registryd.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { ENTRY_BYTES = 8000, PAGES = 20, DAY_S = 86400 };

static pl_err fill(struct store *st, unsigned long entries, int64_t now_s)
{
    static char carrier[ENTRY_BYTES + 1];
    struct pl_span label = PL_LIT("site=fra");
    (void)snprintf(carrier, sizeof(carrier), "{\"filler\":\"%0*d\"}", ENTRY_BYTES - 13, 0);
    for (unsigned long i = 0; i < entries; i++) {
        uint8_t id[PL_SHA256_BYTES] = {(uint8_t)i, (uint8_t)(i >> 8), (uint8_t)(i >> 16)};
        bool is_new;
        const struct listing l = {.vault_id = id,
                                  .serial = 1,
                                  .expires_s = now_s + DAY_S,
                                  .tee = "sgx",
                                  .measurement = "00ff",
                                  .platform = PL_ARR(id),
                                  .labels = {&label, 1},
                                  .carrier = pl_span_str(carrier)};
        PL_TRY(store_put(st, &l, now_s, &is_new));
    }
    return PL_OK;
}

static pl_err time_pages(struct store *st, int64_t now_s)
{
    const struct store_query all = {0};
    int64_t begin_ns = 0;
    for (unsigned i = 0; i <= PAGES; i++) { /* the first request connects, and is not counted */
        struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_RESPONSE_MAX);
        PL_TRY(store_page(st, &all, now_s, &body));
        PL_REQUIRE(body.n > REGISTRY_PAGE_BYTES - ENTRY_BYTES, ENTRY_NONE);
        begin_ns = i == 0 ? pl_clock_mono_ns() : begin_ns;
    }
    printf("%.2f\n", (double)(pl_clock_mono_ns() - begin_ns) / 1e6 / (double)PAGES);
    return PL_OK;
}

static pl_err run(struct store **st, const struct etcd_options *o, char **argv)
{
    int64_t now_s;
    PL_TRY(pl_clock_wall(&now_s));
    PL_TRY(store_open_etcd(st, o, 1000000));
    if (strcmp(argv[3], "fill") == 0)
        return fill(*st, strtoul(argv[4], NULL, 10), now_s);
    return time_pages(*st, now_s);
}

int main(int argc, char **argv)
{
    struct etcd_options o = {.ca = "ca.pem", .cert = "client.pem", .key = "client.key"};
    struct store *st = NULL;
    if (argc != 5 || etcd_parse_url(&o, argv[1]) || chdir(argv[2]) != 0)
        return 2;
    pl_err e = run(&st, &o, argv);
    if (e != PL_OK)
        pl_event_error("bench", NULL, e);
    store_close(st);
    return e != PL_OK;
}
