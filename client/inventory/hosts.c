/* Why a vault does not serve, and what threatens one that does. Everything here comes from what the
 * vaults have said of themselves and of each other. Where they have said nothing, the advice says
 * that the cause is unknown. It is pure. */
#include "base/message.h"
#include "client/inventory/problem.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DEV_UP "pleiad dev up"

enum {
    LOST_AFTER_S = 600,    /* of silence towards its peers, before a host may be lost */
    CLOCKS_AGREE_S = 120,  /* a witnessed time is up to a minute old */
    FLOOR_PASSES_S = 4200, /* approvals that are valid for an hour will soon outlast this floor */
    LITTLE_SPACE_MIB = 32,
};

struct duration {
    char text[32];
};

static struct duration duration_of(int64_t s)
{
    static const struct {
        int64_t s;
        const char *word;
    } units[] = {{86400, "days"}, {3600, "hours"}, {60, "minutes"}, {1, "seconds"}};
    struct duration d = {"a moment"};
    for (size_t i = sizeof(units) / sizeof(*units); i-- > 0;)
        if (2 * llabs(s) >= 3 * units[i].s)
            (void)snprintf(d.text, sizeof(d.text), "%lld %s",
                           (llabs(s) + units[i].s / 2) / units[i].s, units[i].word);
    return d;
}

/* ---- Clocks ---------------------------------------------------------------------------------- */

bool pl_clock_differs(const struct pl_health_vault *v)
{
    return v->host.has_clock && llabs(v->host.ahead_s) > PL_CLOCK_SKEW_S;
}

/* If several vaults have told the time and all agree with `v`: the difference that they share.
 * Otherwise 0. */
static int64_t shared_difference_s(const struct pl_health *h, const struct pl_health_vault *v)
{
    int64_t sum_s = 0, clocks = 0;
    for (size_t i = 0; i < h->summary.members; i++) {
        const struct pl_host_health *other = &h->vault[i]->host;
        if (!other->has_clock)
            continue;
        if (llabs(other->ahead_s - v->host.ahead_s) > CLOCKS_AGREE_S)
            return 0;
        sum_s += other->ahead_s;
        clocks++;
    }
    return clocks > 1 ? sum_s / clocks : 0;
}

static void say_clock(struct pl_problem *p, const struct pl_health *h,
                      const struct pl_health_vault *v)
{
    const int64_t shared_s = shared_difference_s(h, v);
    if (shared_s)
        say(p, "",
            "this computer's clock is %s %s the vaults' clocks; correct it, or the hosts' time "
            "source if it is right",
            duration_of(shared_s).text, shared_s < 0 ? "ahead of" : "behind");
    else
        say(p, "", "its clock is %s %s this computer's; correct the one that is wrong",
            duration_of(v->host.ahead_s).text, v->host.ahead_s > 0 ? "ahead of" : "behind");
}

static void say_floor(struct pl_problem *p, const struct pl_host_health *host)
{
    const bool passes = host->floor_ahead_s <= FLOOR_PASSES_S;
    p->status = passes ? PL_HEALTH_OK : PL_HEALTH_DEGRADED;
    say(p, "", "its clock was ahead earlier, so it refuses approvals that expire by %s; %s",
        pl_date(host->floor_s).text,
        passes ? "until then, write requests that are valid for longer"
               : "if you cannot wait until then, add a new vault in its place");
}

bool pl_host_problem(struct pl_problem *p, const struct pl_health *h,
                     const struct pl_health_vault *v, enum pl_host_part part)
{
    const struct pl_host_health *host = &v->host;
    *p = (struct pl_problem){.status = PL_HEALTH_DEGRADED};
    if (part == PL_HOST_DISK && host->has_space && host->free_mib < LITTLE_SPACE_MIB)
        say(p, "",
            "its disk has less than %u MiB of free space, and it stops when it cannot write its "
            "log; make room",
            host->free_mib ? 2 * (unsigned)host->free_mib : 1);
    if (part == PL_HOST_CLOCK && pl_clock_differs(v))
        say_clock(p, h, v);
    if (part == PL_HOST_FLOOR && host->floor_ahead_s > 0)
        say_floor(p, host);
    return *p->text != '\0';
}

/* ---- Silence --------------------------------------------------------------------------------- */

bool pl_vault_is_silent(const struct pl_health_vault *v)
{
    return pl_code_is_silence(pl_err_code(v->error));
}

static const struct pl_api_silent_peer *missed_by(const struct pl_health_vault *peer,
                                                  const struct pl_health_vault *v)
{
    for (size_t i = 0; i < peer->host.silents; i++)
        if (memcmp(peer->host.silent[i].vault_id, v->place.vault_id, PL_ID_BYTES) == 0)
            return &peer->host.silent[i];
    return NULL;
}

/* What the other vaults say of one that does not answer this computer. */
struct testimony {
    unsigned missing, content; /* the peers that miss it, and those that serve and do not */
    uint64_t silent_s;         /* the shortest silence that one of the former reports */
    bool restarting;           /* one of them is changing its configuration */
};

static struct testimony testimony_on(const struct pl_health *h, const struct pl_health_vault *v)
{
    struct testimony t = {.silent_s = UINT64_MAX};
    for (size_t i = 0; i < h->summary.members; i++) {
        const struct pl_health_vault *peer = h->vault[i];
        const struct pl_api_silent_peer *missed = missed_by(peer, v);
        t.restarting |= peer->host.restarting;
        t.missing += missed != NULL;
        t.content +=
            !missed && peer->host.reported && peer->witnessed_by_peers && peer->error == PL_OK;
        if (missed && missed->seconds < t.silent_s)
            t.silent_s = missed->seconds;
    }
    return t;
}

/* The remaining vaults may be no quorum without all the successors, so all silent vaults are
 * replaced in one change. Returns their number if each may be lost, and otherwise 0. */
static size_t count_lost(const struct pl_health *h)
{
    size_t lost = 0;
    for (size_t i = 0; i < h->summary.members; i++) {
        if (!pl_vault_is_silent(h->vault[i]))
            continue;
        const struct testimony t = testimony_on(h, h->vault[i]);
        if (!t.missing || t.content || t.silent_s < LOST_AFTER_S)
            return 0;
        lost++;
    }
    return lost;
}

static void write_replacement(struct pl_problem *p, const struct pl_health *h, size_t lost)
{
    *p->command = '\0';
    APPEND_COMMAND(p, "pleiad constellation add");
    for (size_t i = 1; i <= lost; i++)
        APPEND_COMMAND(p, lost > 1 ? " NEW%zu" : " NEW", i);
    for (size_t i = 0; i < h->summary.members; i++)
        if (pl_vault_is_silent(h->vault[i]))
            APPEND_COMMAND(p, " --replace %s", h->vault[i]->place.endpoint);
}

static void say_lost(struct pl_problem *p, const struct pl_health *h, size_t lost, bool is_dev)
{
    static const char *const remedies[2][2] = {
        {"vault, or replace it if its host is lost",
         "vaults, or replace all whose hosts are lost in one command"},
        {"vault, or add --replace N if it is lost",
         "vaults, and in the same command add --replace N for each that is lost"}};
    say(p, DEV_UP,
        "no answer, and the other vaults have had none for over ten minutes; start the %s",
        remedies[is_dev][lost > 1]);
    if (!is_dev)
        write_replacement(p, h, lost);
}

static bool all_are_silent(const struct pl_health *h)
{
    for (size_t i = 0; i < h->summary.members; i++)
        if (!pl_vault_is_silent(h->vault[i]))
            return false;
    return true;
}

static void say_silent(struct pl_problem *p, const struct pl_health *h,
                       const struct pl_health_vault *v, bool is_dev)
{
    const struct testimony t = testimony_on(h, v);
    const size_t lost = count_lost(h);
    const char *start = is_dev ? DEV_UP : "";
    if (lost)
        say_lost(p, h, lost, is_dev);
    else if (t.restarting)
        say(p, start,
            "no answer, while the vaults restart for a new configuration; wait a minute, and "
            "start the vault if it does not return");
    else if (t.missing && !t.content)
        say(p, start,
            "no answer, and the other vaults have none either; start the vault, unless it is "
            "restarting");
    else if (t.content)
        say(p, start,
            "no answer, but not all other vaults miss it yet; start the vault if it has just "
            "stopped, and otherwise check the network");
    else if (all_are_silent(h) && *h->summary.team && !is_dev)
        say(p, start,
            "no vault answers, and the cause is unknown; check this computer's network, and "
            "that the vaults run; if they were replaced from another folder, as in a restore, "
            "run `pleiad team invite` there and `pleiad join` here");
    else
        say(p, start,
            "no answer, and no other vault can tell the cause; start the vault if it has "
            "stopped, and otherwise check the network");
}

/* ---- Vaults that answer ---------------------------------------------------------------------- */

/* Whether this computer reaches all members but `v`. */
static bool others_answer(const struct pl_health *h, const struct pl_health_vault *v)
{
    for (size_t i = 0; i < h->summary.members; i++)
        if (h->vault[i] != v && pl_vault_is_silent(h->vault[i]))
            return false;
    return true;
}

static const char *lock_text(const struct pl_health *h, const struct pl_health_vault *v)
{
    const enum pl_code code = pl_err_code(v->error);
    if (v->host.cause == PL_API_LOCK_DISK_FULL)
        return "its disk is full, so it cannot write its log; make room, and restart it if it "
               "does not serve again within a minute";
    if (v->host.cause == PL_API_LOCK_DISK_ERROR)
        return "its disk fails, so it cannot write its log; check the disk, and restart it";
    if (v->host.restarting)
        return "it is changing to a new configuration; it serves again once its witnesses have "
               "cosigned that and it has restarted";
    if ((code != PL_E_WITNESSES_AWAY && code != PL_E_WITNESSES_AWAITED) || !others_answer(h, v))
        return NULL;
    if (code == PL_E_WITNESSES_AWAITED)
        return "it has just started, and its witnesses have not cosigned yet; if that lasts, read "
               "the witness events in its journal";
    if (v->host.reported)
        return "too few witnesses cosign its log, although no other vault is down; the witness "
               "events in its journal say why";
    return "it does not say whether it lacks witnesses or cannot write its log; read its journal";
}

/* After a full disk, a vault resumes by itself, unless it is older or has had to drop an entry. */
static bool needs_restart(const struct pl_health_vault *v)
{
    const enum pl_code code = pl_err_code(v->error);
    return v->host.cause == PL_API_LOCK_DISK_FULL || v->host.cause == PL_API_LOCK_DISK_ERROR ||
           code == PL_E_LOG_LOCKED || code == PL_E_EPOCH_FULL;
}

void pl_outage_problem(struct pl_problem *p, const struct pl_health *h,
                       const struct pl_health_vault *v, bool is_dev)
{
    const char *locked = lock_text(h, v);
    p->kind = pl_vault_is_silent(v) ? PL_ADVICE_SILENT
              : needs_restart(v)    ? PL_ADVICE_RESTART
                                    : PL_ADVICE_OTHER;
    if (pl_vault_is_silent(v))
        say_silent(p, h, v, is_dev);
    else if (!v->answered && pl_clock_differs(v))
        say_clock(p, h, v);
    else if (locked)
        say(p, "", "not serving: %s [%s]", locked, pl_error_name(v->error));
    else
        say(p, "", "not serving: %s [%s]; `pleiad constellation status` shows more",
            pl_error_text(v->error), pl_error_name(v->error));
}
