#include "policy/team/annex.h"
#include "policy/team/builds.h"
#include "policy/team/withdrawn.h"
#include "policy/holds/hold.h"

#include <stdlib.h>
#include <string.h>

pl_err pl_annex_digest(struct pl_crypto *c, uint8_t out[static 32], struct pl_span canonical)
{
    const struct pl_span parts[] = {PL_LIT("pleiad annex 1\0"), canonical};
    return pl_sha256(c, out, parts, 2);
}

static const char *const known[] = {PL_ANNEX_EMPTY, "{\"holds\":{},\"typ\":\"" PL_ANNEX_TYP "\"}",
                                    PL_ANNEX_FIRST};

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

/* ---- Parts ----------------------------------------------------------------------------------- */

const char *pl_supplement_member(enum pl_annex_part part)
{
    return part == PL_PART_POLICIES ? "policies_sha256" : "logins_sha256";
}

const uint8_t *pl_annex_part_sha256(const struct pl_roster *r, enum pl_annex_part part)
{
    if (part == PL_PART_ANNEX)
        return r->annex_sha256;
    return r->supplement[part].is_named ? r->supplement[part].sha256 : NULL;
}

struct pl_span pl_annex_part_text(const struct pl_roster *r, enum pl_annex_part part)
{
    return part == PL_PART_ANNEX ? r->annex : r->supplement[part].text;
}

bool pl_annex_lacks(const struct pl_roster *r, enum pl_annex_part part)
{
    return pl_annex_part_sha256(r, part) && !pl_annex_part_text(r, part).n;
}

bool pl_annex_is_complete(const struct pl_roster *r)
{
    return !pl_annex_lacks(r, PL_PART_ANNEX) && !pl_annex_lacks(r, PL_PART_POLICIES) &&
           !pl_annex_lacks(r, PL_PART_LOGINS);
}

bool pl_annex_has_supplements(const struct pl_roster *r)
{
    return r->supplement[PL_PART_POLICIES].is_named || r->supplement[PL_PART_LOGINS].is_named;
}

bool pl_roster_lacks_policies(const struct pl_roster *r)
{
    return r && r->m.policies.n == PL_ROSTER_LIST &&
           (pl_annex_lacks(r, PL_PART_ANNEX) || pl_annex_lacks(r, PL_PART_POLICIES));
}

struct pl_span pl_roster_logins(const struct pl_roster *r)
{
    const struct pl_supplement *s = &r->supplement[PL_PART_LOGINS];
    return s->is_named ? s->text : pl_json_member(r->annex, PL_ANNEX_LOGINS);
}

size_t pl_annex_logins_bytes(struct pl_span annex)
{
    uint64_t n;
    return pl_undecimal(&n, pl_json_member(annex, PL_ANNEX_LOGINS_BYTES)) == PL_OK
               ? (size_t)n
               : pl_json_member(annex, PL_ANNEX_LOGINS).n;
}

static bool names(const struct pl_roster *r, enum pl_annex_part part, const uint8_t *sha256)
{
    const uint8_t *named = pl_annex_part_sha256(r, part);
    return named && memcmp(named, sha256, PL_SHA256_BYTES) == 0;
}

bool pl_annex_part_is_new(const struct pl_roster *r, enum pl_annex_part part,
                          const struct pl_roster *other)
{
    const uint8_t *sha256 = pl_annex_part_sha256(r, part);
    return sha256 && (!other || !names(other, part, sha256) || pl_annex_lacks(other, part));
}

struct pl_span pl_annex_find(const struct pl_chain *chain, const uint8_t sha256[static 32])
{
    for (size_t i = chain->n; i-- > 0;)
        for (enum pl_annex_part part = 0; part < PL_ANNEX_PARTS; part++)
            if (names(chain->roster[i], part, sha256) && !pl_annex_lacks(chain->roster[i], part))
                return pl_annex_part_text(chain->roster[i], part);
    return (struct pl_span){0};
}

/* ---- Giving a roster its parts --------------------------------------------------------------- */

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

/* A digest that does not read names a supplement that nobody has. */
static void name_supplement(struct pl_supplement *s, struct pl_span digest)
{
    struct pl_json j;
    pl_json_init(&j, digest);
    if (!pl_json_hex_exact(&j, s->sha256, sizeof(s->sha256)))
        *s = (struct pl_supplement){0};
    s->is_named = digest.n > 0;
}

static pl_err take_annex(struct pl_roster *r, struct pl_crypto *c, struct pl_span text)
{
    const struct pl_span lead = PL_LIT("{\"annex\":");
    const size_t size = lead.n + text.n + r->text.n;
    PL_REQUIRE(text.n <= PL_ANNEX_BYTES && size <= PL_ROSTER_BYTES, ROSTER_ANNEX);
    const struct pl_span manifest = pl_json_member(text, "holds");
    PL_TRY(manifest.n ? read_manifest(r, manifest) : PL_OK);
    r->strict = pl_span_is(pl_json_member(text, "strict"), "true");
    r->numbered_holds = pl_span_is(pl_json_member(text, PL_ANNEX_NUMBERED), "true");
    r->safe_defaults = pl_span_is(pl_json_member(text, PL_ANNEX_SAFE), "true");
    r->threshold_p256 = pl_span_is(pl_json_member(text, PL_ANNEX_P256), "true");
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
    r->customers = pl_json_member(copy, PL_ANNEX_CUSTOMERS);
    for (enum pl_annex_part part = PL_PART_POLICIES; part < PL_ANNEX_PARTS; part++)
        name_supplement(&r->supplement[part], pl_json_member(copy, pl_supplement_member(part)));
    return PL_OK;
}

/* Continues r->approved. The list is at the start of r->further, and an aligned arena follows. */
static pl_err read_policies(struct pl_roster *r, struct pl_span text)
{
    const size_t list = (PL_ROSTER_POLICIES * sizeof(struct pl_api_team_policy) | 63) + 1;
    const size_t size = pl_api_scratch(PL_API_further_policies) + 64;
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ANNEX_BYTES);
    struct pl_api_further_policies m;
    /* A file is canonicalised before it is hashed, so no backup could give any other form back. */
    const pl_err form = pl_jcs_check(&canonical, text);
    PL_TRY(form == PL_OK || pl_err_code(form) == PL_E_NO_MEMORY ? form : PL_FAIL(ROSTER_ANNEX));
    free(r->further);
    struct pl_api_team_policy *all = r->further = malloc(list + size);
    PL_REQUIRE(all, NO_MEMORY);
    struct pl_arena scratch = pl_arena((uint8_t *)r->further + list, size);
    struct pl_api_in in = {.body = text, .scratch = &scratch};
    PL_REQUIRE(r->m.policies.n == PL_ROSTER_LIST && pl_api_read_further_policies(&m, &in) == PL_OK,
               ROSTER_ANNEX);
    PL_ASSERT(PL_ROSTER_LIST + m.policies.n <= PL_ROSTER_POLICIES);
    memcpy(all, r->m.policies.v, PL_ROSTER_LIST * sizeof(*all));
    for (size_t i = 0; i < m.policies.n; i++) {
        const char *name = m.policies.v[i].name;
        PL_REQUIRE(pl_is_policy_name(pl_span_str(name)) && strcmp(name, PL_ANNEX_POLICY) != 0 &&
                       !pl_roster_is_built_in(pl_span_str(name)),
                   ROSTER_ANNEX);
        all[PL_ROSTER_LIST + i] = m.policies.v[i];
    }
    r->approved = (struct pl_approved_policies){all, PL_ROSTER_LIST + m.policies.n};
    return PL_OK;
}

static pl_err take_supplement(struct pl_roster *r, enum pl_annex_part part, struct pl_span text)
{
    struct pl_supplement *s = &r->supplement[part];
    PL_REQUIRE(text.n <= (part == PL_PART_POLICIES ? PL_ANNEX_BYTES : PL_SUPPLEMENT_BYTES),
               ROSTER_ANNEX);
    free(s->memory);
    s->memory = malloc(text.n);
    PL_REQUIRE(s->memory, NO_MEMORY);
    const struct pl_span copy = pl_span(memcpy(s->memory, text.p, text.n), text.n);
    PL_TRY(part == PL_PART_POLICIES ? read_policies(r, copy) : PL_OK);
    s->text = copy;
    return PL_OK;
}

pl_err pl_annex_offer(struct pl_roster *r, struct pl_crypto *c, struct pl_span text)
{
    uint8_t digest[32];
    if (pl_annex_is_complete(r) || !text.n)
        return PL_OK;
    PL_TRY(pl_annex_digest(c, digest, text));
    for (enum pl_annex_part part = 0; part < PL_ANNEX_PARTS; part++)
        if (pl_annex_lacks(r, part) && names(r, part, digest))
            return part == PL_PART_ANNEX ? take_annex(r, c, text) : take_supplement(r, part, text);
    return PL_OK;
}

pl_err pl_annex_inherit(struct pl_roster *r, struct pl_crypto *c, const struct pl_roster *other,
                        enum pl_annex_part last)
{
    for (enum pl_annex_part part = 0; part <= last; part++)
        if (pl_annex_lacks(r, part) && !pl_annex_part_is_new(r, part, other))
            PL_TRY(pl_annex_offer(r, c, pl_annex_part_text(other, part)));
    return PL_OK;
}

/* ---- Between programs ------------------------------------------------------------------------ */

pl_err pl_roster_send(struct pl_wr *out, const struct pl_roster *r)
{
    struct pl_span text[PL_ANNEX_PARTS];
    struct pl_api_supplemented_roster m = {.signed_roster = r->whole, .supplements.v = text};
    for (enum pl_annex_part part = PL_PART_POLICIES; part < PL_ANNEX_PARTS; part++)
        if (r->supplement[part].text.n)
            text[m.supplements.n++] = r->supplement[part].text;
    if (m.supplements.n)
        return pl_api_write_supplemented_roster(out, &m);
    pl_wr_bytes(out, r->whole);
    return pl_wr_end(out);
}

pl_err pl_roster_receive(struct pl_roster **out, struct pl_crypto *c, struct pl_span text)
{
    struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) = NULL;
    struct pl_api_supplemented_roster m;
    *out = NULL;
    if (!pl_json_member(text, "signed_roster").n)
        return pl_roster_load(out, c, text, NULL);
    const size_t size = pl_api_scratch(PL_API_supplemented_roster);
    void *memory PL_CLEANUP(pl_heap_cleanup) = malloc(size);
    PL_REQUIRE(memory, NO_MEMORY);
    struct pl_arena scratch = pl_arena(memory, size);
    PL_TRY(pl_api_read_supplemented_roster(&m,
                                           &(struct pl_api_in){.body = text, .scratch = &scratch}));
    PL_TRY(pl_roster_load(&r, c, m.signed_roster, NULL));
    for (size_t i = 0; i < m.supplements.n; i++)
        PL_TRY(pl_annex_offer(r, c, m.supplements.v[i]));
    *out = r;
    r = NULL;
    return PL_OK;
}

/* ---- Which annex may follow ------------------------------------------------------------------ */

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
    if (now->numbered_holds && !next->numbered_holds)
        return "it drops the numbered holds";
    if (now->safe_defaults && !next->safe_defaults)
        return "it drops the safe defaults";
    return now->strict && !next->strict ? "it drops the strict rules" : NULL;
}

static bool has_consistent_logins(const struct pl_roster *r)
{
    const struct pl_supplement *s = &r->supplement[PL_PART_LOGINS];
    if (!s->is_named)
        return !pl_json_member(r->annex, PL_ANNEX_LOGINS_BYTES).n;
    return !pl_json_member(r->annex, PL_ANNEX_LOGINS).n &&
           pl_annex_logins_bytes(r->annex) == s->text.n;
}

static const char *find_weakening(const struct pl_roster *now, const struct pl_roster *next)
{
    if (!has_consistent_logins(next))
        return "its annex has logins beside their supplement, or misstates that one's length";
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
    if (!pl_annex_is_complete(next))
        return "a supplement that its annex names is missing";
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
    /* Only a direct successor shows what it withdraws, and signers accept no other. */
    if (!fault && now && next->m.previous.n &&
        pl_span_eq(next->m.previous.v[0], PL_ARR(now->sha256)))
        PL_TRY(pl_withdrawn_follows(&fault, now, next));
    if (out_why && fault)
        *out_why = fault;
    PL_REQUIRE(!fault, ROSTER_ANNEX);
    return PL_OK;
}
