/* The default policy, and the contents of a grant. */
#include "client/admin/admin.h"
#include "platform/input/input.h"

#include <stdlib.h>

enum { JSON_MAX = 64 * 1024 };

pl_err pl_hsm_default_policy(struct pl_hsm_result **out, const char *type, bool exportable)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    enum pl_key_type parsed;
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_key_type_parse(&parsed, pl_span_str(type)));
    PL_TRY(pl_owner_policy(&w, parsed, exportable));
    return pl_result_of(out, &w, 0);
}

static void write_grant(struct pl_jw *j, const struct pl_grant_file *g)
{
    pl_jw_open(j, '{');
    pl_put_text(j, "name", g->name);
    pl_jw_put_hex(j, "owner_spki_sha256", PL_ARR(g->owner_sha256));
    pl_jw_put_hex(j, "instance_id", PL_ARR(g->instance_id));
    pl_jw_put_open(j, "vaults", '[');
    for (size_t i = 0; i < g->candidates; i++) {
        pl_jw_open(j, '{');
        pl_jw_put_hex(j, "vault_id", PL_ARR(g->candidate[i].vault_id));
        pl_jw_put_time(j, "expires", g->candidate[i].exp_s);
        pl_jw_put_hex(j, "owner_spki_sha256", PL_ARR(g->candidate[i].owner_sha256));
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, ']');
    pl_jw_close(j, '}');
}

pl_err pl_grant_describe(struct pl_hsm_result **out, const void *grant, size_t n)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JSON_MAX);
    struct pl_grant_file *g PL_CLEANUP(pl_heap_cleanup) = malloc(sizeof(*g));
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_jw j = pl_jw(&w);
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(g, NO_MEMORY);
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_grant_read(c, g, pl_trimmed(pl_span(grant, n))));
    write_grant(&j, g);
    return pl_result_of(out, &w, 0);
}
