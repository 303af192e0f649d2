/* A team's vaults that have lost their quorum of witnesses. The next configuration then lists the
 * survivors, which adopt it without that quorum (vault/team/survivor.h), and its roster declares
 * the vaults that it removes lost. */
#include "policy/config.h"
#include "tools/constellation/constellation.h"

#include <string.h>

static struct pl_span setting(struct pl_span document, const char *name)
{
    return pl_json_member(pl_json_member(document, "config"), name);
}

static bool is_named_in(struct pl_span json, const struct member *m)
{
    const struct pl_span log = pl_json_member(pl_span_str(m->evidence), "log_key");
    return json.n && log.n && memmem(json.p, json.n, log.p, log.n);
}

/* Whether enough of a configuration's vaults answer to witness each other. */
static bool has_quorum(const struct constellation *c, struct pl_span document)
{
    const struct pl_span witnesses = setting(document, "witnesses");
    uint64_t needed = 0, answering = 0;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++)
        answering += is_named_in(witnesses, m);
    return pl_undecimal(&needed, pl_json_member(witnesses, "w")) != PL_OK ||
           pl_witness_margin(answering, (unsigned)needed) >= 0;
}

static bool find_config_of(struct pl_wr *out, const struct constellation *c, const struct member *m)
{
    char root[HEX_SIZE];
    tool_json_text(root, sizeof(root), pl_span_str(m->evidence), "config_root");
    return !m->unseen && !m->joins && configs_find(out, c, root);
}

/* Whether the vault has the roster's configuration, or needs nothing more to get it. */
static bool can_follow(const struct constellation *c, const struct member *m)
{
    struct pl_wr own PL_CLEANUP(pl_wr_free) = {0};
    const struct pl_span survivors = record_setting(&c->r, "survivors");
    if (m->unseen || m->leaves)
        return false;
    if (m->joins || member_has_root(m, c->r.root) || !find_config_of(&own, c, m))
        return true;
    return has_quorum(c, pl_wr_span(&own)) ||
           (is_named_in(survivors, m) &&
            !pl_span_eq(survivors, setting(pl_wr_span(&own), "survivors")));
}

static bool is_lost(const struct constellation *c)
{
    size_t able = 0;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++)
        able += can_follow(c, m);
    if (c->r.no_witnesses) /* a majority must still log the roster */
        return 2 * able <= c->r.members;
    return pl_witness_margin(able, c->r.witnesses_needed) < 0;
}

/* Without the configuration that the roster names, the next one continues a survivor's. Without
 * survivors it continues a backup's, or is a first one. */
static pl_err find_without_config(struct constellation *c)
{
    struct pl_wr own PL_CLEANUP(pl_wr_free) = {0};
    const struct member *m = c->r.member, *end = m + c->r.members;
    bool any_unseen = false;
    for (; m < end && !find_config_of(&own, c, m); m++)
        any_unseen |= m->unseen != 0;
    c->quorum_lost = m < end ? !has_quorum(c, pl_wr_span(&own)) : any_unseen;
    c->lacks_config = !c->quorum_lost;
    if (!c->quorum_lost)
        return PL_OK;
    const bool found = m < end || configs_find(&own, c, c->order.earlier_root);
    if (m == end)
        tool_note(c->t,
                  "this folder lacks the vaults' last configuration, so the new one has the %s "
                  "settings",
                  found ? "backup's" : "default");
    return found ? derive_settings(&c->r, pl_wr_span(&own)) : PL_OK;
}

int lost_detect(struct constellation *c)
{
    if (!*c->r.root)
        return -1;
    if (!c->lacks_config) {
        c->quorum_lost = is_lost(c);
        return -1;
    }
    const pl_err e = find_without_config(c);
    return e == PL_OK ? -1 : tool_fail(c->t, "the team's configuration", e);
}

pl_err lost_put_survivors(struct pl_jw *j, const struct constellation *c)
{
    char *json PL_CLEANUP(tool_text_free) = NULL;
    struct pl_place place[MEMBERS_MAX];
    size_t n = 0;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        if (m->leaves || m->joins)
            continue;
        PL_REQUIRE(n < MEMBERS_MAX, JSON_LENGTH);
        place[n] = (struct pl_place){0};
        PL_TRY(pl_unhex(place[n].vault_id, PL_ID_BYTES, pl_span_str(m->id)));
        memcpy(place[n++].endpoint, m->endpoint, sizeof(m->endpoint));
    }
    PL_TRY(pl_team_survivors(c->app, place, n, &json));
    pl_jw_put_raw(j, "survivors", pl_span_str(json));
    return PL_OK;
}

const char *lost_warn(const struct constellation *c)
{
    size_t survivors = 0;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++)
        survivors += !m->leaves && !m->joins;
    tool_note(c->t, "the vaults have lost their quorum of witnesses");
    if (survivors == 0)
        tool_note(c->t, "none survives, so the new vaults have no keys until a backup is restored");
    else if (survivors == 1)
        tool_note(c->t, "one survives, and nothing can show whether it runs from an older copy of "
                        "its disk, with keys that were frozen or deleted since");
    else
        tool_note(c->t,
                  "%zu survive and agree with each other, which would not show if all of them ran "
                  "from older copies of their disks",
                  survivors);
    return "A lost vault never serves again, even if its host returns; erase such a host. Declare "
           "the replaced vaults lost?";
}
