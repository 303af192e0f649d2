#include "policy/team/withdrawn.h"
#include "policy/team/annex.h"
#include "policy/team/builds.h"

#include <string.h>

/* ---- Ids ------------------------------------------------------------------------------------- */

struct id {
    uint8_t bytes[PL_WITHDRAWN_ID];
};

/* A collision can only make a newcomer choose another name or key, so FNV-1a suffices. */
static struct id id_of(enum pl_withdrawn_kind kind, struct pl_span value)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    struct id id;
    for (size_t i = 0; i <= value.n; i++)
        (void)__builtin_mul_overflow(hash ^ (i < value.n ? value.p[i] : kind),
                                     UINT64_C(0x100000001b3), &hash);
    for (size_t i = 0; i < sizeof(id.bytes); i++)
        id.bytes[i] = (uint8_t)(hash >> (8 * i));
    return id;
}

static bool has_id(struct pl_span ids, enum pl_withdrawn_kind kind, struct pl_span value)
{
    const struct id id = id_of(kind, value);
    for (size_t at = 0; at + sizeof(id.bytes) <= ids.n; at += sizeof(id.bytes))
        if (memcmp(ids.p + at, id.bytes, sizeof(id.bytes)) == 0)
            return true;
    return false;
}

void pl_withdrawn_add(struct pl_wr *ids, enum pl_withdrawn_kind kind, struct pl_span value)
{
    const struct id id = id_of(kind, value);
    if (!has_id(pl_wr_span(ids), kind, value))
        pl_wr_bytes(ids, PL_ARR(id.bytes));
}

pl_err pl_withdrawn_read(struct pl_wr *ids, struct pl_span annex)
{
    const struct pl_span quoted = pl_json_member(annex, PL_ANNEX_WITHDRAWN);
    if (!quoted.n)
        return PL_OK;
    PL_REQUIRE(quoted.n > 2, ROSTER_ANNEX);
    const struct pl_span text = pl_span_sub(quoted, 1, quoted.n - 2);
    const size_t n = text.n / PL_B64U_LEN(PL_WITHDRAWN_ID) * PL_WITHDRAWN_ID;
    uint8_t *room = pl_wr_take(ids, n);
    PL_TRY(pl_wr_end(ids));
    PL_REQUIRE(n > 0 && pl_unb64u_exact(room, n, text) == PL_OK, ROSTER_ANNEX);
    return PL_OK;
}

struct pl_span pl_withdrawn_kept(struct pl_span ids)
{
    if (ids.n <= PL_WITHDRAWN_BYTES)
        return ids;
    return pl_span_sub(ids, ids.n - PL_WITHDRAWN_BYTES, PL_WITHDRAWN_BYTES);
}

/* ---- What one roster has, and another lacks -------------------------------------------------- */

/* With `add` it collects the ids, and otherwise it looks for one of `wanted`. */
struct difference {
    const struct pl_roster *has, *lacks;
    struct pl_wr *add;
    struct pl_span wanted;
    struct pl_return found;
};

static void note(struct difference *d, enum pl_withdrawn_kind kind, struct pl_span value,
                 const char *name)
{
    if (d->add)
        pl_withdrawn_add(d->add, kind, value);
    else if (!d->found.name && has_id(d->wanted, kind, value))
        d->found = (struct pl_return){kind, name};
}

static void note_member(struct difference *d, const struct pl_roster_member *who)
{
    struct pl_span key[1 + PL_ROSTER_LIST];
    const size_t keys = pl_roster_credentials(key, sizeof(key) / sizeof(*key), d->has, who);
    const struct pl_roster_member *namesake = pl_roster_named(d->lacks, pl_span_str(who->name));
    if (!namesake)
        note(d, PL_WITHDRAWN_NAME, pl_span_str(who->name), who->name);
    for (size_t i = 0; i < keys; i++)
        if (!namesake || pl_roster_by_credential(d->lacks, key[i].p) != namesake)
            note(d, PL_WITHDRAWN_KEY, key[i], who->name);
}

static void note_people(struct difference *d)
{
    for (size_t i = 0; i < d->has->m.members.n; i++)
        note_member(d, &d->has->member[i]);
    for (size_t i = 0; i < d->has->m.groups.n; i++) {
        const char *name = d->has->m.groups.v[i].name;
        const struct pl_span group = pl_span_str(name);
        const bool is_reserved = pl_span_starts(group, "pleiad.") || pl_span_is(group, "auditors");
        if (!is_reserved && !pl_roster_has_group(d->lacks, group))
            note(d, PL_WITHDRAWN_NAME, group, name);
    }
}

static bool approves(const struct pl_roster *r, const char *name)
{
    for (size_t i = 0; i < r->approved.n; i++)
        if (strcmp(r->approved.v[i].name, name) == 0)
            return true;
    return false;
}

void pl_withdrawn_add_between(struct pl_wr *ids, const struct pl_roster *earlier,
                              const struct pl_roster *later)
{
    note_people(&(struct difference){.has = earlier, .lacks = later, .add = ids});
    for (size_t i = 0; i < earlier->approved.n; i++) {
        const char *name = earlier->approved.v[i].name;
        if (!approves(later, name))
            pl_withdrawn_add(ids, PL_WITHDRAWN_APPLICATION, pl_span_str(name));
    }
}

/* While its list lasts, an application still uses its keys, and so can get new builds. */
bool pl_withdrawn_returns(struct pl_return *out, struct pl_span ids, const struct pl_roster *now,
                          const struct pl_roster *next)
{
    struct difference d = {.has = next, .lacks = now, .wanted = ids};
    const struct pl_listed_build *builds;
    note_people(&d);
    for (size_t i = 0; i < next->listed.n; i++) {
        const char *name = next->listed.at[i].id.application;
        if (!pl_roster_builds(&builds, now, name) || (approves(next, name) && !approves(now, name)))
            note(&d, PL_WITHDRAWN_APPLICATION, pl_span_str(name), name);
    }
    *out = d.found;
    return d.found.name != NULL;
}

/* ---- Which roster may follow ----------------------------------------------------------------- */

pl_err pl_withdrawn_follows(const char **out_fault, const struct pl_roster *now,
                            const struct pl_roster *next)
{
    struct pl_wr stated PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_WITHDRAWN_ROOM);
    struct pl_wr due PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_WITHDRAWN_ROOM);
    struct pl_return found;
    *out_fault = NULL;
    if (!pl_roster_is_upgraded(next))
        return PL_OK;
    PL_TRY(pl_withdrawn_read(&stated, next->annex));
    PL_TRY(pl_withdrawn_read(&due, pl_roster_is_upgraded(now) ? now->annex : next->annex));
    pl_withdrawn_add_between(&due, now, next);
    PL_TRY(pl_wr_end(&due));
    if (pl_withdrawn_returns(&found, pl_wr_span(&due), now, next))
        *out_fault = "it brings back a name or key that the team has withdrawn";
    else if (!pl_span_eq(pl_wr_span(&stated), pl_withdrawn_kept(pl_wr_span(&due))))
        *out_fault = "its annex misstates the names and keys that the team has withdrawn";
    return PL_OK;
}
