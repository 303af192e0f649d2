/* Vault profiles, drafted from the evidence of the members. */
#include "attest/attest.h"
#include "attest/tpm/personal.h"
#include "platform/platform.h"
#include "tools/constellation/terms.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

enum { PROFILE_BYTES = 16 * 1024 };

static const struct kind kinds[] = {
    {"tpm", {"pcr_digest"}},
    {"sgx", {"mrenclave"}},
    {"tdx", {"mrtd", "rtmr1", "rtmr2"}},
    {"snp", {"measurement"}},
    {"nitro", {"pcr0", "pcr1", "pcr2"}},
};
enum { KINDS = sizeof(kinds) / sizeof(*kinds) };

static struct pl_span fact(const struct member *m, const char *name)
{
    return pl_json_member(pl_span_str(m->evidence), name);
}

const struct kind *kind_in(struct pl_span object)
{
    for (size_t i = 0; i < KINDS; i++)
        if (pl_json_member(object, kinds[i].claim[0]).n)
            return &kinds[i];
    return NULL;
}

static const struct kind *kind_of(const struct member *m)
{
    return kind_in(pl_span_str(m->evidence));
}

static bool counts(const struct member *m, const struct kind *kind, bool with_retirees)
{
    return member_is_needed(m, with_retirees) && kind_of(m) == kind;
}

/* The distinct values of one fact among the members of a kind. */
static void put_values(struct pl_jw *j, const struct record *r, const struct kind *kind,
                       const char *name, bool with_retirees)
{
    pl_jw_open(j, '[');
    for (size_t i = 0; i < r->members; i++) {
        const struct pl_span value = fact(&r->member[i], name);
        bool skip = !counts(&r->member[i], kind, with_retirees);
        for (size_t k = 0; k < i; k++)
            skip |= counts(&r->member[k], kind, with_retirees) &&
                    pl_span_eq(fact(&r->member[k], name), value);
        if (!skip)
            pl_jw_raw(j, value);
    }
    pl_jw_close(j, ']');
}

static void put_config_roots(struct pl_jw *j, const struct record *r, bool transition)
{
    pl_jw_put_open(j, "config_root", '[');
    pl_jw_text(j, r->root);
    if (transition && strspn(r->replaces, "0") < HEX_SIZE - 1)
        pl_jw_text(j, r->replaces);
    pl_jw_close(j, ']');
}

/* Unless `authority` is NULL, it takes the place of the members' own root of trust. */
static void put_profile(struct pl_jw *j, const struct record *r, const struct member *first,
                        const struct pl_authority *authority, bool transition, bool with_retirees)
{
    const struct kind *kind = kind_of(first);
    char tee[PL_TEE_NAME_MAX + 1];
    tool_json_text(tee, sizeof(tee), pl_span_str(first->evidence), "tee");
    if (authority)
        snprintf(tee, sizeof(tee), PL_CUSTOM_TEE "%s", authority->label);
    pl_jw_open(j, '{');
    pl_jw_put_text(j, "tee", tee);
    if (authority) {
        pl_jw_put_open(j, "roots", '[');
        pl_jw_hex(j, PL_ARR(authority->spki_sha256));
        pl_jw_close(j, ']');
    } else if (strncmp(tee, "sim-", 4) == 0 || strncmp(tee, "custom-", 7) == 0) {
        pl_jw_key(j, "roots");
        put_values(j, r, kind, "root_spki_sha256", false);
    }
    pl_jw_put_open(j, "measurements", '{');
    for (size_t i = 0; i < CLAIMS_MAX && kind->claim[i]; i++) {
        pl_jw_key(j, kind->claim[i]);
        put_values(j, r, kind, kind->claim[i], with_retirees);
    }
    pl_jw_close(j, '}');
    if (!pl_span_is(fact(first, "tcb"), "\"NotRated\""))
        tcb_put(j, r);
    if (min_tcb_applies(first->evidence))
        min_tcb_put(j, r);
    pl_jw_put_raw(j, "memory", fact(first, "memory"));
    pl_jw_put_text(j, "platforms", "any");
    put_config_roots(j, r, transition);
    pl_jw_close(j, '}');
}

static bool is_enrolled(const struct record *r, const struct member *m)
{
    uint8_t digest[PL_SHA256_BYTES];
    return member_authority(digest, m) && pl_authorities_find(&r->authorities, digest);
}

/* Sets *out to the first member of a kind, or NULL. They must have one root of trust, unless all
 * are under r->authorities. */
static pl_err find_first(const struct member **out, const struct record *r, const struct kind *kind)
{
    *out = NULL;
    for (const struct member *m = r->member; m < r->member + r->members; m++) {
        PL_REQUIRE(m->leaves || kind_of(m), TEE_UNSUPPORTED);
        if (!counts(m, kind, false))
            continue;
        *out = *out ? *out : m;
        PL_REQUIRE(pl_span_eq(fact(m, "tee"), fact(*out, "tee")) ||
                       (is_enrolled(r, m) && is_enrolled(r, *out)),
                   PROFILE_ROOT);
    }
    return PL_OK;
}

static pl_err write_file(const struct constellation *c, const char *path, const struct pl_wr *draft,
                         bool transition)
{
    struct pl_wr kept PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_BYTES);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_BYTES);
    PL_TRY(pl_wr_end(draft));
    PL_TRY(terms_keep(&kept, c, pl_wr_span(draft)));
    PL_TRY(terms_narrow(&text, c, pl_wr_span(&kept), transition || c->team.team));
    pl_wr_u8(&text, '\n');
    PL_TRY(pl_wr_end(&text));
    return pl_file_write(path, pl_wr_span(&text), 0600, PL_FILE_REPLACE);
}

static pl_err write_one(const struct constellation *c, const struct member *first, const char *path,
                        bool transition)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_BYTES);
    struct pl_jw j = pl_jw(&text);
    put_profile(&j, &c->r, first, NULL, transition, false);
    return write_file(c, path, &text, transition);
}

/* The profile also pins the development authority, so that an application gains nothing from being
 * pointed to another one. */
static pl_err write_measured(const struct constellation *c, const struct measured_build *build,
                             bool transition)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_BYTES);
    struct pl_jw j = pl_jw(&text);
    char path[PATH_MAX], name[PL_JSON_KEY_BYTES + 1];
    struct pl_span key, value;
    struct pl_json in;
    PL_REQUIRE(*c->r.development_root, AUTHORITY);
    pl_json_init(&in, pl_span_str(build->profile));
    pl_jw_open(&j, '{');
    for (pl_json_object(&in); pl_json_key(&in, &key);) {
        snprintf(name, sizeof(name), "%.*s", (int)key.n, (const char *)key.p);
        if (!pl_json_raw(&in, &value))
            break;
        if (strcmp(name, "tcb") == 0 && c->r.tcb) {
            tcb_put(&j, &c->r);
            continue;
        }
        pl_jw_put_raw(&j, name, value);
        if (strcmp(name, "measurements") == 0 && pl_json_member(value, "measurement").n)
            min_tcb_put(&j, &c->r);
    }
    PL_TRY(pl_json_end(&in));
    put_config_roots(&j, &c->r, transition);
    pl_jw_put_open(&j, "roots", '[');
    pl_jw_text(&j, c->r.development_root);
    pl_jw_close(&j, ']');
    pl_jw_close(&j, '}');
    tool_path(path, &c->h, "%s", build->file);
    return write_file(c, path, &text, transition);
}

static pl_err write_drafted(const struct constellation *c, bool transition)
{
    bool has_main = false;
    for (const struct kind *kind = kinds; kind < kinds + KINDS; kind++) {
        const struct member *first;
        char own[PATH_MAX], main[PATH_MAX];
        PL_TRY(find_first(&first, &c->r, kind));
        tool_path(own, &c->h, "vaults-%s.profile", kind->tee);
        tool_path(main, &c->h, "vaults.profile");
        if (first)
            PL_TRY(write_one(c, first, has_main ? own : main, transition));
        if ((!first || !has_main) && unlink(own) != 0 && errno != ENOENT)
            return pl_file_err(errno);
        has_main |= first != NULL;
    }
    return PL_OK;
}

pl_err profiles_write(const struct constellation *c, bool transition)
{
    for (size_t i = 0; i < c->order.builds; i++)
        PL_TRY(write_measured(c, &c->order.build[i], transition));
    return c->order.builds ? PL_OK : write_drafted(c, transition);
}

/* ---- A roster's profiles --------------------------------------------------------------------- */

void profiles_free(struct profiles *p)
{
    for (size_t i = 0; i < PROFILES_MAX; i++)
        pl_wr_free(&p->memory[i]);
}

static struct pl_wr *begin_profile(struct profiles *p)
{
    p->memory[p->n] = pl_wr_heap(PROFILE_BYTES);
    return &p->memory[p->n];
}

static pl_err end_profile(struct profiles *p)
{
    pl_wr_u8(&p->memory[p->n], 0);
    PL_TRY(pl_wr_end(&p->memory[p->n]));
    p->text[p->n] = (const char *)p->memory[p->n].p;
    p->n++;
    return PL_OK;
}

pl_err profiles_add(struct profiles *p, struct pl_span text)
{
    PL_REQUIRE(p->n < PROFILES_MAX, JSON_LENGTH);
    pl_wr_bytes(begin_profile(p), text);
    return end_profile(p);
}

pl_err profiles_add_once(struct profiles *p, struct pl_span text)
{
    for (size_t i = 0; i < p->n; i++)
        if (pl_span_is(text, p->text[i]))
            return PL_OK;
    return profiles_add(p, text);
}

pl_err profiles_draft(struct profiles *out, const struct record *r, bool transition)
{
    for (const struct kind *kind = kinds; kind < kinds + KINDS; kind++) {
        const struct member *first;
        PL_TRY(find_first(&first, r, kind));
        if (!first)
            continue;
        const bool enrolled = is_enrolled(r, first);
        for (size_t i = 0; i < (enrolled ? r->authorities.n : 1); i++) {
            PL_REQUIRE(out->n < PROFILES_MAX, JSON_LENGTH);
            struct pl_jw j = pl_jw(begin_profile(out));
            put_profile(&j, r, first, enrolled ? &r->authorities.one[i] : NULL, transition,
                        transition);
            PL_TRY(end_profile(out));
        }
    }
    return PL_OK;
}

void put_replaced(struct pl_wr *out, struct pl_span text, struct pl_span part, struct pl_span with)
{
    const size_t start = (size_t)(part.p - text.p), end = start + part.n;
    pl_wr_bytes(out, pl_span(text.p, start));
    pl_wr_bytes(out, with);
    pl_wr_bytes(out, pl_span_sub(text, end, text.n - end));
}

pl_err profiles_copy(struct profiles *out, struct pl_span array, const char *root)
{
    struct pl_span text;
    struct pl_json j;
    pl_json_init(&j, array);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &text);) {
        const struct pl_span old = pl_json_member(text, "config_root");
        PL_REQUIRE(out->n < PROFILES_MAX && old.n, JSON_LENGTH);
        char list[HEX_SIZE + 4];
        snprintf(list, sizeof(list), "[\"%s\"]", root ? root : "");
        put_replaced(begin_profile(out), text, old, root ? pl_span_str(list) : old);
        PL_TRY(end_profile(out));
    }
    return pl_json_end(&j);
}

static bool names_measurements(struct pl_span profile, const struct member *m,
                               const struct kind *kind)
{
    const struct pl_span measurements = pl_json_member(profile, "measurements");
    bool same = pl_span_is(pl_json_member(profile, "memory"), "\"host_readable\"") ||
                !pl_span_is(fact(m, "memory"), "\"host_readable\"");
    for (size_t i = 0; same && i < CLAIMS_MAX && kind->claim[i]; i++) {
        const struct pl_span values = pl_json_member(measurements, kind->claim[i]);
        same = (i > 0 && !values.n) || array_lists(values, fact(m, kind->claim[i]));
    }
    return same;
}

static bool names_build(struct pl_span profile, const struct member *m, const struct kind *kind)
{
    const struct pl_span roots = pl_json_member(profile, "roots");
    return pl_span_eq(pl_json_member(profile, "tee"), fact(m, "tee")) &&
           (!roots.n || array_lists(roots, fact(m, "root_spki_sha256"))) &&
           names_measurements(profile, m, kind);
}

bool profiles_accept(struct pl_span array, const struct member *m)
{
    struct pl_span profile;
    struct pl_json j;
    pl_json_init(&j, array);
    for (pl_json_array(&j); kind_of(m) && pl_json_item(&j) && pl_json_raw(&j, &profile);)
        if (names_build(profile, m, kind_of(m)))
            return true;
    return false;
}

bool profiles_accept_newcomer(struct pl_span array, const struct member *m)
{
    struct pl_span profile;
    struct pl_json j;
    const bool is_personal = pl_profile_is_personal(pl_span_str(m->evidence)) && kind_of(m);
    pl_json_init(&j, array);
    for (pl_json_array(&j); is_personal && pl_json_item(&j) && pl_json_raw(&j, &profile);)
        if (pl_profile_is_enrolled(profile) && names_measurements(profile, m, kind_of(m)))
            return true;
    return profiles_accept(array, m);
}

bool profiles_have(const struct constellation *c, const char *measured)
{
    const struct pl_span measurements = pl_json_member(pl_span_str(measured), "measurements");
    const struct kind *kind = kind_in(measurements);
    const struct pl_span one = kind ? pl_json_member(measurements, kind->claim[0]) : PL_LIT("");
    return one.n > 2 && array_lists(derive_profiles(c), pl_span_sub(one, 1, one.n - 2));
}

static bool is_run(const struct record *r, const char *claim, struct pl_span value)
{
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        if (pl_span_eq(fact(m, claim), value))
            return true;
    return false;
}

bool profiles_have_idle_build(const struct constellation *c)
{
    struct pl_span profile, value;
    struct pl_json profiles, values;
    pl_json_init(&profiles, derive_profiles(c));
    for (pl_json_array(&profiles); pl_json_item(&profiles) && pl_json_raw(&profiles, &profile);) {
        const struct pl_span measurements = pl_json_member(profile, "measurements");
        const struct kind *kind = kind_in(measurements);
        if (!kind)
            continue;
        pl_json_init(&values, pl_json_member(measurements, kind->claim[0]));
        for (pl_json_array(&values); pl_json_item(&values) && pl_json_raw(&values, &value);)
            if (!is_run(&c->r, kind->claim[0], value))
                return true;
    }
    return false;
}

/* The new profiles are drafted from evidence, which must not bring in a build unasked. */
int profiles_check_builds(const struct constellation *c)
{
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        if (m->leaves || !m->listed)
            continue;
        if (m->unseen)
            return member_must_answer(c, m, m->unseen);
        if (!profiles_accept(derive_profiles(c), m))
            return tool_fail_with(c->t, m->endpoint, PL_FAIL(CONFIG_PROGRAM),
                                  "the %s does not accept the build that it runs now; "
                                  "remove or replace this vault",
                                  c->team.team ? "roster" : "vault list");
    }
    return -1;
}
