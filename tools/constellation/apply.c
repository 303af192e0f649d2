/* Carrying out a change. Each step can be repeated, so an interrupted change simply runs again:
 *
 *  1. Publish a vault list that accepts the old and the new configuration.
 *  2. Deliver the configuration to every vault, and wait until all serve under it.
 *  3. Publish a list with the new vaults that accepts only the new configuration.
 *  4. Retire the vaults that leave, and commit the record. */
#include "platform/platform.h"
#include "policy/config.h"
#include "tools/constellation/constellation.h"
#include "tools/job.h"
#include "tools/dev/reload.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FIRST_POLL_MS = 30, POLL_MS = 250, PUBLISH_MS = 3000, ASK_PEERS_MS = 2000 };
enum { WITNESSES_S = 30 };

/* ---- Files ----------------------------------------------------------------------------------- */

/* configs/after-ROOT.json follows the configuration with that root, for vaults that fall behind. */
static void successor_path(char out[static PATH_MAX], const struct tool_home *h, const char *root)
{
    tool_path(out, h, "configs/after-%s.json", root);
}

pl_err apply_config_file(const struct constellation *c)
{
    char path[PATH_MAX];
    tool_path(path, &c->h, "config.json");
    return pl_file_write(path, pl_wr_span(&c->r.config), 0600, PL_FILE_REPLACE);
}

static pl_err write_config(const struct constellation *c)
{
    char path[PATH_MAX];
    const struct pl_span config = pl_wr_span(&c->r.config);
    tool_path(path, &c->h, "configs");
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return pl_file_err(errno);
    successor_path(path, &c->h, c->r.replaces);
    PL_TRY(pl_file_write(path, config, 0600, PL_FILE_REPLACE));
    return apply_config_file(c);
}

pl_err apply_vaults_file(const struct constellation *c)
{
    struct tool_vault vault[TOOL_VAULTS_MAX];
    size_t n = 0;
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++)
        if (!m->leaves) {
            memcpy(vault[n].id, m->id, sizeof(m->id));
            memcpy(vault[n++].endpoint, m->endpoint, sizeof(m->endpoint));
        }
    return tool_vaults_write(&c->h, vault, n);
}

static pl_err commit(struct constellation *c)
{
    struct record *r = &c->r;
    char path[PATH_MAX];
    record_settle(r);
    PL_TRY(c->derived ? PL_OK : record_write(r, &c->h, RECORD_FILE));
    tool_path(path, &c->h, PENDING_FILE);
    if (unlink(path) != 0 && errno != ENOENT)
        return pl_file_err(errno);
    c->pending = c->same_config = false;
    return pl_folder_sync(path);
}

/* ---- The vault list -------------------------------------------------------------------------- */

/* Vaults that run none of the measured builds are not sent the list, so they cannot confirm it. */
pl_err apply_list(const struct constellation *c, struct pl_app *owner,
                  const struct pl_vault_list_spec *spec, bool transition, struct pl_report *report)
{
    const bool measured = c->order.builds > 0;
    const pl_err e =
        tool_update_list(owner, &c->h, spec, measured ? PUBLISH_MS : 0, measured ? NULL : report);
    return (transition || measured) && pl_err_code(e) == PL_E_VAULT_LIST_UNCONFIRMED ? PL_OK : e;
}

/* In `transition` the vaults that join are left out, because they do not serve yet, and those that
 * they succeed are still listed. */
static pl_err update_list(struct constellation *c, bool transition, struct pl_report *report)
{
    struct pl_place place[PL_VAULTS_MAX];
    struct pl_succession succession[PL_VAULTS_MAX];
    struct pl_vault_list_spec spec = {.place = place, .succession = succession};
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        const struct member *next = *m->successor ? record_find(&c->r, m->successor) : NULL;
        const bool awaits_successor = transition && next && next->joins;
        if (next && !awaits_successor) {
            struct pl_succession *s = &succession[spec.successions++];
            PL_TRY(pl_unhex(s->from, PL_ID_BYTES, pl_span_str(m->id)));
            PL_TRY(pl_unhex(s->to, PL_ID_BYTES, pl_span_str(m->successor)));
        }
        if ((m->leaves && !awaits_successor) || (transition && m->joins))
            continue;
        struct pl_place *p = &place[spec.places++];
        PL_TRY(pl_unhex(p->vault_id, PL_ID_BYTES, pl_span_str(m->id)));
        memcpy(p->endpoint, m->endpoint, sizeof(m->endpoint));
    }
    PL_TRY(profiles_write(c, transition));
    return spec.places ? apply_list(c, c->app, &spec, transition, report) : PL_OK;
}

/* ---- The vaults ------------------------------------------------------------------------------ */

/* A sole owner's development vault reads config.json instead, when it starts. */
static pl_err deliver(const struct constellation *c, const struct member *m, struct pl_span config)
{
    const pl_err e = pl_vault_deliver_config(c->app, m->endpoint, config.p, config.n);
    if (pl_err_code(e) != PL_E_CONFIG_FROM_FILE || !tool_is_development(&c->h))
        return e;
    PL_TRY(apply_config_file(c));
    return tool_dev_reload(&c->h, m->id);
}

/* Returns PL_OK if the vault serves under the record's configuration. Otherwise it sends the vault
 * its next one if it can, and returns what stands in the way. */
static pl_err advance(const struct constellation *c, const struct member *m)
{
    struct pl_wr next PL_CLEANUP(pl_wr_free) = {0};
    struct pl_span config = pl_wr_span(&c->r.config);
    char path[PATH_MAX];
    const struct health h = member_health(c, m);
    if (pl_err_code(h.error) == PL_E_WITNESSES_AWAITED && record_setting(&c->r, "survivors").n)
        PL_TRY(deliver(c, m, config));
    PL_TRY(h.error);
    if (strcmp(h.root, c->r.root) == 0)
        return health_serves(&h) ? PL_OK : PL_FAIL(WITNESSES_AWAY);
    if (!c->team.team && strcmp(h.state, "unborn") != 0) {
        successor_path(path, &c->h, h.root);
        PL_REQUIRE(tool_exists(path), CONFIG_OTHER);
        PL_TRY(tool_read(&next, path, PL_CONFIG_BYTES));
        config = pl_wr_span(&next);
    }
    PL_TRY(deliver(c, m, config));
    return PL_FAIL(WITNESSES_AWAITED);
}

/* Peers that only fail to verify a vault may yet get its root of trust, or newer collateral. */
static bool is_final_refusal(pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    return code == PL_E_GENERATION_ORIGIN || code == PL_E_GENERATION_FORK ||
           code == PL_E_TRANSFER_PROFILE;
}

static bool is_permanent(pl_err e)
{
    const enum pl_code code = pl_err_code(e);
    return code == PL_E_VAULT_OTHER || is_final_refusal(e) ||
           pl_code_topic(code) == PL_TOPIC_CONFIG;
}

/* One pass over the vaults that are not done. Returns how many still are not. Those that join come
 * first, because the others will need them as witnesses. */
static size_t advance_all(const struct constellation *c, pl_err *why)
{
    size_t waiting = 0;
    for (size_t i = c->r.members; i-- > 0;) {
        if (why[i] != PL_OK && !is_permanent(why[i]))
            why[i] = advance(c, &c->r.member[i]);
        waiting += why[i] != PL_OK && !is_permanent(why[i]);
    }
    return waiting;
}

/* Reports each new reason for which peers refuse a vault that waits for them. */
static void ask_peers(const struct constellation *c, pl_err *why, enum pl_code *reported)
{
    uint8_t id[PL_ID_BYTES];
    for (size_t i = 0; c->team.team && i < c->r.members; i++) {
        const enum pl_code state = pl_err_code(why[i]);
        if ((state != PL_E_WITNESSES_AWAITED && state != PL_E_WITNESSES_AWAY) ||
            pl_unhex(id, sizeof(id), pl_span_str(c->r.member[i].id)) != PL_OK)
            continue;
        const pl_err e = pl_team_peers_accept(c->team.team, id);
        if (e == PL_OK || pl_err_code(e) == reported[i])
            continue;
        tool_progress_end(c->t);
        (void)tool_fail_as(c->t, c->r.member[i].endpoint, e, "%s", pl_hsm_detail());
        reported[i] = pl_err_code(e);
        why[i] = is_final_refusal(e) ? e : why[i];
    }
}

int converge(struct constellation *c)
{
    pl_err why[2 * MEMBERS_MAX];
    enum pl_code reported[2 * MEMBERS_MAX] = {0};
    int64_t ask_ms = pl_clock_mono_ms() + ASK_PEERS_MS;
    const size_t n = c->r.members;
    int pause_ms = FIRST_POLL_MS;
    const int64_t until_ms = pl_clock_mono_ms() + 1000 * (int64_t)c->order.wait_s;
    size_t failed = 0;
    for (size_t i = 0; i < n; i++)
        why[i] = c->r.member[i].leaves || c->r.member[i].skipped ? PL_OK : PL_FAIL(NET_DEADLINE);
    for (size_t waiting; (waiting = advance_all(c, why)) > 0 && pl_clock_mono_ms() < until_ms;) {
        tool_progress(c->t, "waiting for the vaults to restart", n - waiting, n);
        (void)poll(NULL, 0, pause_ms);
        pause_ms += pause_ms < POLL_MS ? FIRST_POLL_MS : 0;
        if (pl_clock_mono_ms() >= ask_ms) {
            ask_peers(c, why, reported);
            ask_ms = pl_clock_mono_ms() + ASK_PEERS_MS;
        }
    }
    tool_progress_end(c->t);
    for (size_t i = 0; i < n; i++) {
        failed += why[i] != PL_OK;
        if (why[i] != PL_OK && pl_err_code(why[i]) != reported[i])
            (void)tool_fail(c->t, c->r.member[i].endpoint, why[i]);
    }
    if (failed == 0)
        return -1;
    return tool_fail_with(c->t, c->r.name, PL_FAIL(CONSTELLATION_PENDING),
                          "%zu of the vaults do not serve under the new configuration yet", failed);
}

pl_err member_await(const struct constellation *c, const struct member *m)
{
    const unsigned wait_s = c->order.wait_s < WITNESSES_S ? c->order.wait_s : WITNESSES_S;
    const int64_t until_ms = pl_clock_mono_ms() + 1000 * (int64_t)wait_s;
    pl_err e = member_health(c, m).error;
    if (pl_err_code(e) != PL_E_WITNESSES_AWAITED || c->quorum_lost)
        return e;
    if (!c->order.unattended)
        tool_note(c->t, "%s has not reached its witnesses yet; waiting for up to %u seconds",
                  m->endpoint, wait_s);
    while (pl_err_code(e) == PL_E_WITNESSES_AWAITED && pl_clock_mono_ms() < until_ms) {
        (void)poll(NULL, 0, POLL_MS);
        e = member_health(c, m).error;
    }
    return e;
}

/* They were needed as witnesses until now. */
void retire(const struct constellation *c)
{
    for (const struct member *m = c->r.member; m < c->r.member + c->r.members; m++) {
        if (m->leaves && pl_err_code(m->unseen) == PL_E_VAULT_LOCKED && !c->order.unattended)
            tool_note(c->t, "%s is retired, and nobody unlocks it; you can stop its service",
                      m->endpoint);
        if (!m->retires || c->r.no_witnesses) /* no configuration names it */
            continue;
        pl_err e = member_health(c, m).error;
        if (e == PL_OK)
            e = deliver(c, m, pl_wr_span(&c->r.config));
        if (c->order.unattended) /* the caller stops it */
            continue;
        if (e == PL_OK)
            tool_note(c->t, "%s serves no more; you can stop its service", m->endpoint);
        else
            tool_note(c->t, "%s did not confirm its retirement; stop its service [%s]", m->endpoint,
                      pl_error_name(e));
    }
}

static pl_err begin(struct constellation *c)
{
    PL_TRY(record_write(&c->r, &c->h, PENDING_FILE));
    PL_TRY(write_config(c));
    /* After an interruption the vaults may be between configurations. The final list follows. */
    return update_list(c, true, NULL);
}

static pl_err finish(struct constellation *c, struct pl_report *report)
{
    PL_TRY(apply_vaults_file(c));
    PL_TRY(update_list(c, false, report));
    PL_TRY(tool_keep_anchor(c->app, &c->h));
    retire(c);
    return commit(c);
}

int apply(struct constellation *c)
{
    static struct pl_report report;
    if (c->r.config.n == 0)
        return -1;
    if (c->team.team)
        return roster_apply(c);
    pl_err e = c->pending && !c->same_config ? begin(c) : PL_OK;
    if (e != PL_OK)
        return tool_app_fail(c->t, c->app, c->h.dir, e);
    int code = converge(c);
    if (code < 0)
        code = losses_check_retirement(c);
    if (code >= 0)
        return code;
    report.vaults = 0;
    e = finish(c, &report);
    tool_report_failures(c->t, &report);
    return e == PL_OK ? -1 : tool_app_fail(c->t, c->app, c->h.dir, e);
}
