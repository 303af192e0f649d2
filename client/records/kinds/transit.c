#include "client/records/kinds/transit.h"
#include "client/records/sync/bundle.h"

enum { CANONICAL_BYTES = 2 * PL_LIMIT_RECORD_BYTES };

/* A repeated or escaped name must not let the agent read other members than these functions do. */
static bool canonicalise(struct pl_wr *out, struct pl_span file)
{
    *out = pl_wr_heap(CANONICAL_BYTES);
    return pl_jcs(out, file.n ? file : PL_LIT("{}")) == PL_OK && out->n && out->p[0] == '{';
}

bool pl_transit_is_same(struct pl_span a, struct pl_span b)
{
    static const char *const fixed[] = {"cipher", "derived", "hmac", "older", "unfinished"};
    struct pl_wr x PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr y PL_CLEANUP(pl_wr_free) = {0};
    if (pl_span_eq(a, b))
        return true;
    bool same = canonicalise(&x, a) && canonicalise(&y, b);
    for (size_t i = 0; same && i < sizeof(fixed) / sizeof(*fixed); i++)
        same = pl_span_eq(pl_json_member(pl_wr_span(&x), fixed[i]),
                          pl_json_member(pl_wr_span(&y), fixed[i]));
    return same;
}

bool pl_transit_is_kept(struct pl_span payload, struct pl_span later)
{
    return pl_transit_is_same(pl_payload_file(payload, PL_STORE_TRANSIT),
                              pl_payload_file(later, PL_STORE_TRANSIT));
}

static bool lists_key(struct pl_span list, const char *name)
{
    struct pl_span text;
    struct pl_json j;
    PL_EACH_ELEMENT(entry, list) {
        const struct pl_span key = pl_json_member(entry.value, "key");
        pl_json_init(&j, key.n ? key : entry.value);
        if (pl_json_plain(&j, &text) && pl_span_is(text, name))
            return true;
    }
    return false;
}

bool pl_transit_names_key(struct pl_span file, const char *name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    return canonicalise(&text, file) &&
           (lists_key(pl_json_member(pl_wr_span(&text), "older"), name) ||
            lists_key(pl_json_member(pl_wr_span(&text), "hmac"), name));
}

bool pl_transit_is_complete(struct pl_span payload)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    if (!canonicalise(&file, pl_payload_file(payload, PL_STORE_TRANSIT)) ||
        pl_json_member(pl_wr_span(&file), "unfinished").n)
        return false;
    return pl_json_member(pl_wr_span(&file), "older").n ||
           !pl_json_member(pl_payload_file(payload, PL_STORE_KEY), "prior_versions").n;
}
