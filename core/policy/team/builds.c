#include "policy/team/builds.h"
#include "base/enc.h"
#include "policy/holds/hold.h"
#include "policy/internal.h"

#include <stdlib.h>
#include <string.h>

bool pl_build_is_same(const struct pl_build_id *a, const struct pl_build_id *b)
{
    return strcmp(a->application, b->application) == 0 &&
           memcmp(a->sha256, b->sha256, sizeof(a->sha256)) == 0;
}

/* ---- Lists ----------------------------------------------------------------------------------- */

struct reader {
    struct pl_crypto *c;
    struct pl_wr builds, packed;
    pl_err failure; /* which says nothing about the text */
};

static bool copy_name(char out[static PL_POLICY_NAME + 1], struct pl_span name)
{
    if (!pl_is_policy_name(name))
        return false;
    memcpy(out, name.p, name.n);
    out[name.n] = '\0';
    return true;
}

static bool read_build(struct reader *rd, struct pl_listed_build *b)
{
    struct pl_profile profile;
    const pl_err e = pl_profile_load(&profile, b->id.sha256, rd->c, b->profile, NULL);
    if (pl_err_code(e) == PL_E_NO_MEMORY)
        rd->failure = e;
    if (e != PL_OK)
        return false;
    b->packed_at = (uint32_t)rd->packed.n;
    pl_profile_pack(&rd->packed, &profile);
    pl_wr_bytes(&rd->builds, pl_span(b, sizeof(*b)));
    return true;
}

/* Names must ascend, as they do in canonical JSON, so that none occurs twice. */
static bool read_list(struct reader *rd, struct pl_json *j, const char *application)
{
    char last[PL_POLICY_NAME + 1] = "";
    struct pl_span name;
    size_t n = 0;
    for (pl_json_object(j); pl_json_key(j, &name); n++) {
        struct pl_listed_build b = {0};
        memcpy(b.id.application, application, strlen(application));
        if (n == PL_LIMIT_APPLICATION_BUILDS || !copy_name(b.id.name, name) ||
            strcmp(last, b.id.name) >= 0 || !pl_json_raw(j, &b.profile) || !read_build(rd, &b))
            return false;
        memcpy(last, b.id.name, sizeof(last));
    }
    return n > 0;
}

static bool read_lists(struct reader *rd, struct pl_span text)
{
    char last[PL_POLICY_NAME + 1] = "", application[PL_POLICY_NAME + 1];
    struct pl_json j;
    struct pl_span name;
    pl_json_init(&j, text);
    for (pl_json_object(&j); pl_json_key(&j, &name); memcpy(last, application, sizeof(last)))
        if (!copy_name(application, name) || strcmp(last, application) >= 0 ||
            !read_list(rd, &j, application))
            return false;
    return pl_json_end(&j) == PL_OK;
}

pl_err pl_build_lists_read(struct pl_roster *r, struct pl_crypto *c, struct pl_span text)
{
    enum { MOST = PL_LIMIT_BUILD_LISTS_BYTES / 64 }; /* no profile is that short */
    struct reader rd = {.c = c,
                        .builds = pl_wr_heap(MOST * sizeof(struct pl_listed_build)),
                        .packed = pl_wr_heap(MOST * sizeof(struct pl_profile)),
                        .failure = PL_OK};
    const bool valid = text.n <= PL_LIMIT_BUILD_LISTS_BYTES && read_lists(&rd, text);
    const bool complete = rd.failure == PL_OK && !rd.builds.bad && !rd.packed.bad;
    uint8_t *block = valid && complete ? malloc(rd.builds.n + rd.packed.n + 1) : NULL;
    pl_build_lists_free(&r->listed);
    r->listed.malformed = !block;
    if (block) {
        struct pl_wr w = pl_wr_fixed(block, rd.builds.n + rd.packed.n);
        pl_wr_bytes(&w, pl_wr_span(&rd.builds));
        pl_wr_bytes(&w, pl_wr_span(&rd.packed));
        r->listed.at = (void *)block;
        r->listed.n = rd.builds.n / sizeof(struct pl_listed_build);
    }
    pl_wr_free(&rd.builds);
    pl_wr_free(&rd.packed);
    PL_REQUIRE(block || (complete && !valid), NO_MEMORY);
    return PL_OK;
}

void pl_build_lists_free(struct pl_build_lists *lists)
{
    free(lists->at);
    *lists = (struct pl_build_lists){0};
}

size_t pl_roster_builds(const struct pl_listed_build **out, const struct pl_roster *r,
                        const char *application)
{
    size_t n = 0;
    *out = NULL;
    for (size_t i = 0; r && i < r->listed.n; i++)
        if (strcmp(r->listed.at[i].id.application, application) == 0 && n++ == 0)
            *out = &r->listed.at[i];
    return n;
}

const struct pl_listed_build *pl_roster_lists(const struct pl_roster *r, const char *application,
                                              const uint8_t sha256[static 32])
{
    const struct pl_listed_build *build;
    const size_t n = pl_roster_builds(&build, r, application);
    for (size_t i = 0; i < n; i++)
        if (memcmp(build[i].id.sha256, sha256, sizeof(build[i].id.sha256)) == 0)
            return &build[i];
    return NULL;
}

/* ---- References ------------------------------------------------------------------------------ */

pl_err pl_reference_write(struct pl_wr *out, struct pl_crypto *c, const char *application)
{
    const struct pl_span parts[] = {PL_LIT("pleiad application 1\0"), pl_span_str(application)};
    uint8_t digest[PL_SHA256_BYTES];
    char hex[2 * sizeof(digest) + 1];
    PL_TRY(pl_sha256(c, digest, parts, 2));
    pl_hex(hex, PL_ARR(digest));
    pl_wr_str(out, "{\"measurements\":{\"mrenclave\":[\"");
    pl_wr_str(out, hex);
    pl_wr_str(out, "\"]},\"platforms\":\"any\",\"roots\":[\"");
    pl_wr_str(out, hex);
    pl_wr_str(out, "\"],\"tee\":\"" PL_REFERENCE_TEE "\"}");
    return pl_wr_end(out);
}

bool pl_profile_is_reference(const struct pl_policy *p, size_t i)
{
    PL_ASSERT(i < p->profiles);
    return p->profile[i].refers;
}

bool pl_policy_refers_to(const struct pl_policy *p, const char *application)
{
    for (unsigned i = 0; i < p->profiles; i++)
        if (p->profile[i].refers && strcmp(p->profile[i].name, application) == 0)
            return true;
    return false;
}

const char *pl_policy_reference(const struct pl_policy *p)
{
    for (unsigned i = 0; i < p->profiles; i++)
        if (p->profile[i].refers)
            return p->profile[i].name;
    return NULL;
}

bool pl_quorum_alone_promotes(const struct pl_policy *p)
{
    const uint64_t owner = p->group[PL_GROUP_OWNER];
    const struct pl_facts quorum = {.op = PL_OP_PROMOTE, .now = {0, INT64_MAX}, .is = owner};
    return __builtin_popcountll(owner) == 1 &&
           p->principal[__builtin_ctzll(owner)].kind == PL_KIND_TEAM &&
           pl_policy_evaluate(p, &quorum, NULL).verdict == PL_ALLOW;
}

pl_err pl_policy_check_references(const struct pl_policy *p, struct pl_refusal *why)
{
    const char *application = pl_policy_reference(p);
    if (!application || p->follows_lists)
        return PL_OK;
    return pl_load_refuse_at(why, PL_FAIL(POLICY_VALUE), "/profiles",
                             "profile `%s` refers to a team's list of builds, so that team must be "
                             "the only owner, and change `profiles` without other approvals: name "
                             "the builds themselves instead",
                             application);
}

uint32_t pl_policy_profiles_with(const struct pl_policy *p, const uint8_t sha256[static 32])
{
    uint32_t set = 0;
    for (unsigned i = 0; i < p->profiles; i++)
        set |= (uint32_t)(memcmp(p->profile[i].sha256, sha256, PL_SHA256_BYTES) == 0) << i;
    return set;
}

bool pl_policy_candidate(struct pl_candidate *out, const struct pl_policy *p,
                         const struct pl_roster *r, size_t i, size_t k)
{
    const struct profile *own = &p->profile[i];
    const struct pl_listed_build *listed;
    if (!pl_profile_is_reference(p, i)) {
        out->name = own->name;
        out->sha256 = own->sha256;
        if (k == 0)
            pl_policy_profile(p, i, &out->profile);
        return k == 0;
    }
    if (!p->follows_lists || !pl_policy_can_be_held(p, r) ||
        k >= pl_roster_builds(&listed, r, own->name))
        return false;
    const uint8_t *packed = (const uint8_t *)(r->listed.at + r->listed.n);
    out->name = listed[k].id.name;
    out->sha256 = listed[k].id.sha256;
    pl_profile_unpack(&out->profile, packed + listed[k].packed_at);
    return true;
}

/* ---- Retirements ----------------------------------------------------------------------------- */

void pl_retired_builds_put(struct pl_retired_builds *retired)
{
    if (retired && --retired->refs == 0)
        free(retired);
}

bool pl_retirement_concerns(const char *application, const struct pl_policy *p,
                            struct pl_span born_under)
{
    for (uint64_t left = p->group[PL_GROUP_APPS]; left; left &= left - 1)
        if (strcmp(p->principal[__builtin_ctzll(left)].name, application) == 0)
            return true;
    if (pl_span_is(born_under, application) || pl_policy_refers_to(p, application))
        return true;
    return (!born_under.n || pl_span_is(born_under, PL_UNNAMED_APPLICATION)) &&
           !pl_policy_reference(p);
}

bool pl_policy_has_literal(const struct pl_policy *p, const struct pl_build_id *build,
                           struct pl_span born_under)
{
    for (unsigned i = 0; i < p->profiles; i++)
        if (!p->profile[i].refers &&
            memcmp(p->profile[i].sha256, build->sha256, sizeof(build->sha256)) == 0)
            return pl_retirement_concerns(build->application, p, born_under);
    return false;
}

/* A listed build is retired only from its own list, since a key may serve two applications that
 * run the same program. */
const struct pl_build_id *pl_candidate_retirement(const struct pl_candidate *build,
                                                  const struct pl_policy *p, size_t i,
                                                  const struct pl_caller *who)
{
    for (size_t k = 0; who->retired && k < who->retired->n; k++) {
        const struct pl_build_id *id = &who->retired->at[k];
        if (memcmp(id->sha256, build->sha256, sizeof(id->sha256)) != 0)
            continue;
        const bool applies = p->profile[i].refers
                                 ? strcmp(id->application, p->profile[i].name) == 0
                                 : pl_retirement_concerns(id->application, p, who->born_under);
        if (applies && pl_policy_can_be_held(p, who->roster))
            return id;
    }
    return NULL;
}
