/* What `pleiad dev up` asks of the constellation engine: it names the addresses of the vaults that
 * join, those that leave, and the builds that it has measured. */
#include "platform/platform.h"
#include "tools/constellation/constellation.h"
#include "tools/dev/dev.h"

#include <string.h>

#define NEXT_PROFILE "vaults-next.profile"

enum { PROFILE_BYTES = 64 * 1024, WAIT_S = 180 };

struct change {
    struct dev *d;
    struct constellation *c;
    struct order order;
    struct measured_build build[1 + PL_SIM_TEES + 2 * TOOL_DEV_VAULTS_MAX];
};

static void change_free(struct change *x) { constellation_close(&x->c); }

/* ---- The builds ------------------------------------------------------------------------------ */

static bool has_file(const struct dev *d, const char *name)
{
    char path[PATH_MAX];
    tool_path(path, &d->h, "%s", name);
    return tool_exists(path);
}

/* Whether the owner has accepted this profile by copying it. The copy then follows the original. */
static bool is_next_profile(const struct dev *d, const char *name)
{
    char path[PATH_MAX], next_path[PATH_MAX];
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_BYTES);
    struct pl_wr next PL_CLEANUP(pl_wr_free) = pl_wr_heap(PROFILE_BYTES);
    tool_path(path, &d->h, "%s", name);
    tool_path(next_path, &d->h, NEXT_PROFILE);
    return pl_file_read(&text, path, PROFILE_BYTES) == PL_OK &&
           pl_file_read(&next, next_path, PROFILE_BYTES) == PL_OK &&
           pl_span_eq(pl_wr_span(&text), pl_wr_span(&next));
}

static void add_build(struct change *x, const char *file, const struct tool_dev_build *build)
{
    struct measured_build *b = &x->build[x->order.builds++];
    snprintf(b->file, sizeof(b->file), "%s", file);
    b->profile = build->profile;
}

/* vaults.profile is for the TEE of vault 1, and vaults-TEE.profile for each other one. */
static void name_builds(struct change *x)
{
    const struct dev *d = x->d;
    char file[sizeof(x->build->file)];
    x->order.build = x->build;
    add_build(x, "vaults.profile", &d->genuine[d->tee[0]]);
    for (unsigned tee = 0; tee < PL_SIM_TEES; tee++) {
        snprintf(file, sizeof(file), "vaults-%s.profile", pl_sim_tees[tee].format);
        if (*d->genuine[tee].profile && (tee != d->tee[0] || has_file(d, file)))
            add_build(x, file, &d->genuine[tee]);
    }
    for (unsigned i = 1; i <= d->n; i++) {
        snprintf(file, sizeof(file), "vault-%u.profile", i);
        if (!d->build[i].chosen)
            continue;
        if (is_next_profile(d, file))
            add_build(x, NEXT_PROFILE, &d->build[i]);
        add_build(x, file, &d->build[i]);
    }
}

static bool has_new_build(const struct change *x)
{
    const struct dev *d = x->d;
    for (unsigned i = 1; i <= d->n; i++)
        if (tool_dev_is(d, i, TOOL_DEV_MEMBER) &&
            !profiles_have(x->c, d->genuine[d->tee[i]].profile))
            return true;
    return has_file(d, NEXT_PROFILE);
}

/* ---- Who joins and who leaves ---------------------------------------------------------------- */

/* A vault also leaves if its directory was emptied, so that another now has its address. */
static bool leaves(const struct dev *d, const struct member *m)
{
    const unsigned number = tool_dev_number(d, m->id);
    for (unsigned i = 1; !number && i <= d->n; i++)
        if (tool_dev_is(d, i, TOOL_DEV_MEMBER) && strcmp(d->v[i - 1].endpoint, m->endpoint) == 0)
            return true;
    return number && d->dropped[number] && !d->left[number];
}

static bool joins(const struct change *x, unsigned i)
{
    const struct tool_vault *v = &x->d->v[i - 1];
    const struct member *m = *v->id ? record_find(&x->c->r, v->id) : NULL;
    if (x->d->dropped[i] || x->d->role[i] == TOOL_DEV_SPARE)
        return false;
    return !m || strcmp(m->endpoint, v->endpoint) != 0;
}

static const char *successor_of(const struct dev *d, unsigned i)
{
    const unsigned next = d->successor[i] ? d->successor[i] : tool_dev_replacement(d, i);
    return next ? d->v[next - 1].id : NULL;
}

/* The engine may have found a newer roster than the folder had. */
static void follow_roster(struct change *x)
{
    struct dev *d = x->d;
    for (unsigned i = 1; d->team && i <= d->n; i++) {
        const struct member *m = *d->v[i - 1].id ? record_find(&x->c->r, d->v[i - 1].id) : NULL;
        if (d->left[i] || tool_dev_is(d, i, TOOL_DEV_MEMBER)) {
            d->dropped[i] = d->left[i] = !m || m->leaves;
            d->role[i] = TOOL_DEV_MEMBER;
        }
    }
}

/* ---- The steps ------------------------------------------------------------------------------- */

static int open_engine(struct change *x, bool of_team)
{
    constellation_close(&x->c);
    return constellation_open_with(&x->c, x->d->t, &x->order, of_team);
}

static int finish_adoption(struct change *x)
{
    struct dev *d = x->d;
    if (!d->team || !tool_has_owner_key(&d->h) || !has_file(d, "config.json") ||
        tool_dev_lists_vaults(d))
        return -1;
    int code = tool_dev_report(d, tool_dev_await_members(d));
    if (code < 0)
        code = open_engine(x, false);
    return code < 0 ? adopt_constellation(x->c) : code;
}

/* A vault that has missed a change of administrators serves only once its build is accepted. */
static bool may_await_its_build(struct change *x)
{
    return x->d->team && pl_team_about(x->c->team.team)->has_annex && !x->d->members_change &&
           has_new_build(x);
}

/* Brings the present vaults into service, unless too few of them are left. */
static int begin(struct change *x)
{
    bool loses = false;
    int code = open_engine(x, x->d->team);
    if (code >= 0)
        return code;
    struct constellation *c = x->c;
    follow_roster(x);
    for (struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        m->skipped = leaves(x->d, m);
        loses |= m->skipped && m->unseen;
        c->order.force |= m->skipped; /* dropping a vault simulates its loss */
    }
    code = x->d->team && loses ? lost_detect(c) : -1;
    if (code < 0 && x->d->team)
        code = roster_check(c);
    if (code >= 0 || c->quorum_lost || c->r.members == 0)
        return code;
    if (c->pending)
        code = apply(c);
    if (may_await_its_build(x))
        return code;
    return code < 0 ? tool_dev_report(x->d, tool_dev_await_members(x->d)) : code;
}

static int choose_settings(struct change *x)
{
    struct record *r = &x->c->r;
    const bool reference = tool_dev_is_reference(x->d);
    if (r->config.n)
        return -1;
    snprintf(r->name, sizeof(r->name), DEVELOPMENT_NAME);
    r->no_witnesses = !reference && !tool_flag(x->d->t, "witnesses");
    r->open_creation = !x->d->team;
    r->endless_log = !reference;
    if (x->d->team || !r->no_witnesses)
        return -1;
    /* These vaults start with their configuration, which saves each a restart. */
    const int code = plan_unwitnessed(x->c);
    return code < 0 ? tool_dev_report(x->d, apply_config_file(x->c)) : code;
}

/* After a lost quorum, new vaults take the lost ones' addresses, where anchors still find them. */
static pl_err start_joining(struct change *x)
{
    struct dev *d = x->d;
    for (unsigned i = 1; x->c->quorum_lost && i <= d->n; i++) {
        struct tool_vault *next = d->replaced_by[i] ? &d->v[d->replaced_by[i] - 1] : NULL;
        if (next && !*next->endpoint && !tool_dev_is_running(d, i))
            memcpy(next->endpoint, d->v[i - 1].endpoint, sizeof(next->endpoint));
    }
    return tool_dev_start_new(d, TOOL_DEV_JOINING, !d->team && x->c->r.no_witnesses);
}

static int plan(struct change *x)
{
    struct constellation *c = x->c;
    const struct dev *d = x->d;
    const char *address[TOOL_DEV_VAULTS_MAX];
    size_t n = 0;
    for (unsigned i = 1; i <= d->n; i++)
        if (joins(x, i))
            address[n++] = d->v[i - 1].endpoint;
    /* A development folder may have any number of vaults, and its command only names each loss. */
    c->order.force = c->order.accept_unaccounted = true;
    int code = n ? plan_additions(c, address, n) : -1;
    for (struct member *m = c->r.member; code < 0 && m < c->r.member + c->r.members; m++)
        if (leaves(d, m))
            code = plan_removal(c, m, successor_of(d, tool_dev_number(d, m->id)));
    return code < 0 && c->pending ? plan_configuration(c, NULL) : code;
}

/* A succession may concern a vault that an earlier command has dropped already. */
static void add_late_successors(struct change *x)
{
    const struct dev *d = x->d;
    struct record *r = &x->c->r;
    for (unsigned i = 1; i <= d->n && r->members < 2 * MEMBERS_MAX; i++) {
        const char *successor = successor_of(d, i);
        if (!successor || record_find(r, d->v[i - 1].id))
            continue;
        struct member *m = &r->member[r->members++];
        *m = (struct member){.endpoint = "dropped", .leaves = true, .unseen = PL_FAIL(NET_CONNECT)};
        memcpy(m->id, d->v[i - 1].id, sizeof(m->id));
        memcpy(m->successor, successor, sizeof(m->successor));
    }
}

static int propose(struct change *x)
{
    struct tool *t = x->d->t;
    const struct pl_team_change defaults = {.replicas = (unsigned)tool_number(t, "replicas", 0),
                                            .threshold = (unsigned)tool_number(t, "threshold", 0)};
    add_late_successors(x);
    if (!x->d->team || !(x->c->pending || x->d->members_change || defaults.replicas ||
                         defaults.threshold || has_new_build(x)))
        return -1;
    const pl_err e = pl_team_change(x->c->team.team, &defaults);
    return e == PL_OK ? roster_propose(x->c) : tool_use_fail(t, "roster", e);
}

static int carry_out(struct change *x)
{
    struct constellation *c = x->c;
    const int code = tool_dev_report(x->d, tool_dev_dropped_write(x->d));
    for (struct member *m = c->r.member; m < c->r.member + c->r.members; m++)
        m->skipped = !c->pending || (c->same_config && member_has_root(m, c->r.root));
    return code < 0 ? apply(c) : code;
}

/* A team needs none of these files, but people and scripts read them. */
static pl_err write_files(const struct constellation *c)
{
    PL_TRY(apply_config_file(c));
    PL_TRY(apply_vaults_file(c));
    return profiles_write(c, false);
}

static pl_err finish(struct change *x)
{
    struct dev *d = x->d;
    for (unsigned i = 1; i <= d->n; i++)
        if (tool_dev_is(d, i, TOOL_DEV_JOINING))
            d->role[i] = TOOL_DEV_MEMBER;
    PL_TRY(d->team ? tool_dev_about(d, d->h.dir, write_files(x->c)) : PL_OK);
    PL_TRY(tool_dev_await_members(d));
    return tool_dev_stop_dropped(d);
}

int tool_dev_change(struct dev *d)
{
    struct change x PL_CLEANUP(change_free) = {
        .d = d, .order = {.unattended = true, .wait_s = WAIT_S, .cosigner = tool_dev_cosigners(d)}};
    x.order.maintained = tool_dev_is_maintained(d);
    name_builds(&x);
    int code = finish_adoption(&x);
    if (code < 0)
        code = begin(&x);
    if (code < 0)
        code = choose_settings(&x);
    if (code < 0)
        code = tool_dev_report(d, start_joining(&x));
    if (code < 0)
        code = plan(&x);
    if (code < 0)
        code = propose(&x);
    if (code < 0)
        code = carry_out(&x);
    return code < 0 ? tool_dev_report(d, finish(&x)) : code;
}
