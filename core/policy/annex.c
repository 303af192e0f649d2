#include "policy/annex.h"
#include "policy/builds.h"
#include "policy/hold.h"

#include <stdlib.h>
#include <string.h>

pl_err pl_annex_digest(struct pl_crypto *c, uint8_t out[static 32], struct pl_span canonical)
{
    const struct pl_span parts[] = {PL_LIT("pleiad annex 1\0"), canonical};
    return pl_sha256(c, out, parts, 2);
}

static const char *const known[] = {PL_ANNEX_FIRST, PL_ANNEX_EMPTY};

pl_err pl_annex_known(struct pl_span *out, struct pl_crypto *c, const uint8_t sha256[static 32])
{
    uint8_t digest[32];
    *out = (struct pl_span){0};
    for (size_t i = 0; !out->n && i < sizeof(known) / sizeof(*known); i++) {
        PL_TRY(pl_annex_digest(c, digest, pl_span_str(known[i])));
        if (memcmp(digest, sha256, sizeof(digest)) == 0)
            *out = pl_span_str(known[i]);
    }
    return PL_OK;
}

bool pl_annex_is_known(struct pl_span text)
{
    return pl_span_is(text, known[0]) || pl_span_is(text, known[1]);
}

/* A manifest that does not read leaves the roster without one, which pl_annex_follows() refuses. */
static pl_err read_manifest(struct pl_roster *r, struct pl_span text)
{
    const size_t size = text.n + 64;
    struct pl_api_hold_manifest m;
    free(r->manifest_ids);
    r->manifest_ids = malloc(size);
    PL_REQUIRE(r->manifest_ids, NO_MEMORY);
    struct pl_arena scratch = pl_arena(r->manifest_ids, size);
    struct pl_api_in in = {.body = text, .scratch = &scratch};
    if (pl_api_read_hold_manifest(&m, &in) == PL_OK && pl_is_ascending(m.kept, PL_HOLD_ID) &&
        pl_is_ascending(m.lifted, PL_HOLD_ID))
        r->manifest = (struct pl_manifest){true, m.floor, m.kept, m.lifted};
    return PL_OK;
}

pl_err pl_annex_offer(struct pl_roster *r, struct pl_crypto *c, struct pl_span text)
{
    const struct pl_span lead = PL_LIT("{\"annex\":");
    const size_t size = lead.n + text.n + r->text.n;
    uint8_t digest[32];
    if (!r->annex_sha256 || r->annex.n || !text.n)
        return PL_OK;
    PL_TRY(pl_annex_digest(c, digest, text));
    if (memcmp(digest, r->annex_sha256, sizeof(digest)) != 0)
        return PL_OK;
    PL_REQUIRE(text.n <= PL_ANNEX_BYTES && size <= PL_ROSTER_BYTES, ROSTER_ANNEX);
    const struct pl_span manifest = pl_json_member(text, "holds");
    PL_TRY(manifest.n ? read_manifest(r, manifest) : PL_OK);
    r->strict = pl_span_is(pl_json_member(text, "strict"), "true");
    free(r->annexed);
    r->annexed = malloc(size);
    PL_REQUIRE(r->annexed, NO_MEMORY);
    struct pl_wr w = pl_wr_fixed(r->annexed, size);
    pl_wr_bytes(&w, lead);
    pl_wr_bytes(&w, text);
    pl_wr_u8(&w, ',');
    pl_wr_bytes(&w, pl_span_sub(r->text, 1, r->text.n - 1));
    const struct pl_span copy = pl_span_sub(pl_wr_span(&w), lead.n, text.n);
    const struct pl_span lists = pl_json_member(copy, PL_ANNEX_BUILDS);
    PL_TRY(lists.n ? pl_build_lists_read(r, c, lists) : PL_OK);
    r->whole = pl_wr_span(&w);
    r->annex = copy;
    return PL_OK;
}

struct pl_span pl_annex_find(const struct pl_chain *chain, const uint8_t sha256[static 32])
{
    for (size_t i = chain->n; i-- > 0;)
        if (chain->roster[i]->annex.n && memcmp(chain->roster[i]->annex_sha256, sha256, 32) == 0)
            return chain->roster[i]->annex;
    return (struct pl_span){0};
}

static bool is_understood(struct pl_span text, struct pl_arena *scratch)
{
    struct pl_api_in in = {.body = text, .scratch = scratch};
    struct pl_api_annex m;
    return pl_api_read_annex(&m, &in) == PL_OK && strcmp(m.typ, PL_ANNEX_TYP) == 0;
}

static const char *find_dropped(const struct pl_roster *now, const struct pl_roster *next)
{
    if (now->manifest.exists && !next->manifest.exists)
        return "it drops the manifest of holds";
    if (pl_json_member(now->annex, PL_ANNEX_BUILDS).n &&
        !pl_json_member(next->annex, PL_ANNEX_BUILDS).n)
        return "it drops the member for the lists of builds, which must stay even if it is empty";
    return now->strict && !next->strict ? "it drops the strict rules" : NULL;
}

static const char *find_weakening(const struct pl_roster *now, const struct pl_roster *next)
{
    if (!next->manifest.exists && pl_json_member(next->annex, "holds").n)
        return "its manifest of holds is malformed";
    if (next->listed.malformed)
        return "its lists of builds are malformed";
    if (next->listed.n && !next->manifest.exists)
        return "it lists builds without the manifest of holds, so nobody could retire one";
    if (next->manifest.floor >= next->m.serial)
        return "its manifest would end the holds that are signed while it awaits signatures";
    /* A vault that has a rival of the roster before `next` must still be able to follow. */
    if (!now || (next->m.previous.n > 1 && !pl_span_eq(next->m.previous.v[0], PL_ARR(now->sha256))))
        return NULL;
    return find_dropped(now, next);
}

static const char *find_fault(const struct pl_roster *now, const struct pl_roster *next,
                              struct pl_arena *scratch)
{
    size_t named = 0;
    for (size_t i = 0; i < next->m.policies.n; i++)
        named += strcmp(next->m.policies.v[i].name, PL_ANNEX_POLICY) == 0;
    if (named == 0)
        return pl_roster_has_annex(now) ? "it drops the annex" : NULL;
    if (named > 1)
        return "it names more than one annex";
    if (!pl_roster_has_annex(now) && !next->m.new_basis)
        return "it adds the annex without starting a new basis";
    if (!next->annex.n)
        return "the annex that it names is missing";
    return is_understood(next->annex, scratch) ? find_weakening(now, next)
                                               : "its annex has a member that this release lacks";
}

pl_err pl_annex_follows(const struct pl_roster *now, const struct pl_roster *next,
                        const char **out_why)
{
    const size_t size = pl_api_scratch(PL_API_annex) + 64;
    void *memory = malloc(size);
    PL_REQUIRE(memory, NO_MEMORY);
    struct pl_arena scratch = pl_arena(memory, size);
    const char *fault = find_fault(now, next, &scratch);
    free(memory);
    if (out_why && fault)
        *out_why = fault;
    PL_REQUIRE(!fault, ROSTER_ANNEX);
    return PL_OK;
}
