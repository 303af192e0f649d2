/* Which of a folder's backups stay. They are judged from the newest to the oldest, each against the
 * later ones that stay. A backup stays for any of these reasons:
 *
 *   - It is one of the newest, or the last of a recent hour or day.
 *   - It has the last file of a vault that may yet be restored.
 *   - It is *needed*: its ledger has something that the later ones lack, or cannot be compared.
 *     It is needed too if it has replaced KV values for which there was no other room.
 *     The file needed-since in it has the date from which that protects it for NEEDED_DAYS.
 */
#include "client/backup/replaced.h"
#include "client/hsm/round.h"
#include "client/store/stored.h"
#include "platform/input/input.h"
#include "vault/map.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define NEEDED_FILE "/needed-since"
enum {
    KEEP = 7,
    HOUR_S = 3600,
    DAY_S = 24 * HOUR_S,
    NEEDED_DAYS = 30,
    NEEDED_BYTES = 64,
    PERIODS = 2
};

/* What the later backups have of one subject, and which of them has each end. */
struct range {
    uint32_t oldest, newest;
    size_t has_oldest, has_newest;
};

struct period {
    int64_t length_s, kept;
    int64_t last; /* that of the last good backup that has been seen */
};

struct pruning {
    struct pl_backup_folder folder;
    const struct pl_backup_order *order;
    const struct pl_hsm *hsm;
    const struct pl_roster *roster;
    bool is_full;  /* the disk; only what is of no further use goes then */
    size_t first;  /* the verified backup; those before it have a wrong date or grade, and stay */
    int64_t now_s; /* the date of that one, unless the disk is full */
    unsigned good; /* how many good ones have been seen */
    struct period period[PERIODS];
    struct kept {
        enum pl_backup_grade grade; /* unreadable unless it stays */
        /* The vaults' files that verify, once `is_verified`. */
        bool is_verified, is_damaged;
        size_t intact;
        uint8_t vault_id[PL_VAULTS_MAX][PL_ID_BYTES];
    } *kept;
    /* A subject and its values -> struct range. The second has only the good backups. */
    struct pl_map later[2];
};

static void pruning_free(struct pruning **pruning)
{
    struct pruning *p = *pruning;
    if (!p)
        return;
    pl_backup_folder_free(&p->folder);
    pl_map_free(&p->later[0]);
    pl_map_free(&p->later[1]);
    free(p->kept);
    free(p);
}

/* ---- The vaults' files ----------------------------------------------------------------------- */

/* Verifies a backup's files, at most once. The caller has verified those of the first backup. */
static const struct kept *verified(struct pruning *p, size_t at)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    char path[PL_HSM_PATH_SIZE];
    struct kept *k = &p->kept[at];
    if (k->is_verified)
        return k;
    k->is_verified = true;
    k->is_damaged = pl_backup_list_path(path, &p->folder.list, at) != PL_OK ||
                    pl_backup_open(&set, path) != PL_OK;
    const size_t vaults = k->is_damaged ? 0 : set.roster->m.vaults.n;
    k->is_damaged = k->is_damaged || pl_sealed_check(PL_SEALED_SECRETS, &set) != PL_OK;
    for (size_t i = 0; i < vaults; i++) {
        const uint8_t *id = set.roster->m.vaults.v[i].vault_id;
        struct pl_backup_event event;
        if (!pl_backup_has_vault(path, id))
            continue;
        if (at != p->first && pl_backup_check(&event, &set, id) != PL_OK)
            k->is_damaged = true;
        else
            memcpy(k->vault_id[k->intact++], id, PL_ID_BYTES);
    }
    return k;
}

static bool is_whole(struct pruning *p, size_t at) { return !verified(p, at)->is_damaged; }

static bool has_intact_file(struct pruning *p, size_t at, const uint8_t *vault_id)
{
    char path[PL_HSM_PATH_SIZE];
    if (pl_backup_list_path(path, &p->folder.list, at) != PL_OK ||
        !pl_backup_has_vault(path, vault_id))
        return false;
    const struct kept *k = verified(p, at);
    for (size_t i = 0; i < k->intact; i++)
        if (memcmp(k->vault_id[i], vault_id, PL_ID_BYTES) == 0)
            return true;
    return false;
}

static bool is_superseded(struct pruning *p, size_t at, const uint8_t *vault_id)
{
    for (size_t i = p->first; i < at; i++)
        if (p->kept[i].grade >= p->kept[at].grade && has_intact_file(p, i, vault_id))
            return true;
    return false;
}

static bool is_restored(const struct pl_roster *roster, const struct pl_backup_set *set,
                        const uint8_t *vault_id)
{
    struct pl_backup_reader file PL_CLEANUP(pl_backup_reader_close) = {0};
    if (pl_backup_reader_open(&file, set, vault_id) != PL_OK)
        return false;
    for (size_t i = 0; i < roster->m.restored.n; i++) {
        const struct pl_api_team_restore *one = &roster->m.restored.v[i];
        if (one->date == file.parts.m.date && one->log_size == file.parts.m.log_size &&
            pl_roster_succeeds(roster, vault_id, one->vault_id))
            return true;
    }
    return false;
}

/* Backups of successors must not displace the one that the custodians are about to restore. */
static bool is_last_of_a_vault(struct pruning *p, size_t at, const struct pl_backup_set *set)
{
    const struct pl_api_roster *m = &set->roster->m;
    struct pl_backup_event event;
    for (size_t i = 0; i < m->vaults.n; i++) {
        const uint8_t *id = m->vaults.v[i].vault_id;
        if (!pl_backup_has_vault(set->path, id) || is_superseded(p, at, id))
            continue;
        if (p->kept[p->first].grade != PL_GRADE_GOOD)
            return true;
        pl_backup_check(&event, set, id);
        if (event.error || (event.keys > 0 && !is_restored(p->roster, set, id)))
            return true;
    }
    return false;
}

/* ---- Comparing ledgers ----------------------------------------------------------------------- */

struct key {
    uint8_t bytes[PL_MAP_KEY_BYTES];
};

/* Without the values, the key stands for all states of a KV secret. */
static struct key key_of(const struct pl_saved_material *m, bool with_values)
{
    struct key key = {0};
    memcpy(key.bytes, m->subject, sizeof(m->subject));
    if (with_values)
        memcpy(key.bytes + sizeof(m->subject), m->values, sizeof(m->values));
    return key;
}

static pl_err widen(struct pl_map *later, struct key key, const struct pl_saved_material *m,
                    size_t at)
{
    PL_TRY(pl_map_reserve(later, key.bytes, 0));
    const bool is_new = !pl_map_get(later, key.bytes);
    struct range *r = pl_map_put(later, key.bytes);
    if (is_new || m->oldest < r->oldest) {
        r->oldest = m->oldest;
        r->has_oldest = at;
    }
    if (is_new || m->newest > r->newest) {
        r->newest = m->newest;
        r->has_newest = at;
    }
    return PL_OK;
}

static pl_err remember(struct pruning *p, size_t at, struct pl_span ledger)
{
    struct pl_saved_material m;
    for (struct pl_rd r = pl_rd(ledger); pl_ledger_next(&m, &r);)
        for (size_t good = 0; good <= (p->kept[at].grade == PL_GRADE_GOOD); good++) {
            PL_TRY(widen(&p->later[good], key_of(&m, true), &m, at));
            if (!pl_saved_is_key(&m)) /* a deleted key's entry must not count as the live key's */
                PL_TRY(widen(&p->later[good], key_of(&m, false), &m, at));
        }
    return PL_OK;
}

/* What later backups have of one backup's entries. */
struct comparison {
    size_t lacking;      /* entries */
    const char *example; /* the name of the first of those; NULL if the backup has no ledger */
    bool overwritten;    /* a KV secret has got a later value, and may have dropped earlier ones */
};

/* With `verifies`, a later backup counts only while its files are intact. */
static struct comparison compare(struct pruning *p, size_t at, struct pl_span ledger, bool verifies)
{
    const struct pl_map *later = &p->later[p->kept[at].grade == PL_GRADE_GOOD];
    struct comparison c = {.lacking = !ledger.n};
    struct pl_saved_material m;
    for (struct pl_rd r = pl_rd(ledger); pl_ledger_next(&m, &r);) {
        const struct range *same = pl_map_get(later, key_of(&m, true).bytes);
        const struct range *any = pl_map_get(later, key_of(&m, false).bytes);
        if (same && same->oldest <= m.oldest && same->newest >= m.newest &&
            (!verifies || (is_whole(p, same->has_oldest) && is_whole(p, same->has_newest))))
            continue;
        if (!same && any && any->newest > m.newest && (!verifies || is_whole(p, any->has_newest)))
            c.overwritten = true;
        else if (c.lacking++ == 0)
            c.example = m.name;
    }
    return c;
}

/* Leaves *out empty unless the backup has a ledger that can be read to its end. */
static void read_ledger(struct pl_wr *out, const struct pruning *p, const struct pl_backup_set *set)
{
    struct pl_index_head head;
    struct pl_saved_material m;
    const bool opens = pl_backup_require_team(set, p->hsm) == PL_OK &&
                       pl_sealed_read(out, &head, PL_SEALED_LEDGER, set, p->hsm) == PL_OK;
    struct pl_rd r = pl_rd(opens ? pl_wr_span(out) : (struct pl_span){0});
    while (pl_ledger_next(&m, &r))
        ;
    if (r.bad)
        pl_wr_free(out);
}

/* ---- Needed backups -------------------------------------------------------------------------- */

static int64_t needed_for_s(const struct pruning *p)
{
    return (int64_t)(p->order->keep_days > NEEDED_DAYS ? p->order->keep_days : NEEDED_DAYS) * DAY_S;
}

/* Zero unless the backup has been needed. A date that cannot be read only keeps it for longer. */
static int64_t read_needed_since(const struct pl_backup_set *set)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(NEEDED_BYTES);
    char path[PL_HSM_PATH_SIZE];
    int64_t since_s = 0;
    const bool is_read = pl_hsm_join(path, set->path, NEEDED_FILE) == PL_OK &&
                         pl_file_read(&text, path, NEEDED_BYTES) == PL_OK &&
                         pl_time_parse(&since_s, pl_trimmed(pl_wr_span(&text))) == PL_OK;
    return is_read && since_s >= set->m.date ? since_s : 0;
}

pl_err pl_backup_mark_needed(const char *backup, int64_t since_s)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, backup, NEEDED_FILE));
    PL_TRY(pl_backup_remove(path));
    return pl_backup_append(path, pl_span_str(pl_date(since_s).text), true);
}

static void note_need(const struct pruning *p, const struct pl_backup_set *set, struct comparison c)
{
    const int64_t since_s = p->now_s > set->m.date ? p->now_s : set->m.date;
    if (pl_backup_mark_needed(set->path, since_s) == PL_OK && p->order->needed)
        p->order->needed(p->order->arg, set->path, c.example, c.lacking, since_s + needed_for_s(p));
}

/* A destroyed version seems merely overwritten once the secret has a later one, so that ends no
 * need. */
static bool is_needed(const struct pruning *p, const struct pl_backup_set *set, struct comparison c)
{
    const int64_t since_s = c.lacking || c.overwritten ? read_needed_since(set) : 0;
    if (since_s)
        return p->now_s < since_s + needed_for_s(p);
    if (c.lacking)
        note_need(p, set, c);
    return c.lacking > 0;
}

/* ---- Judging --------------------------------------------------------------------------------- */

/* Counts a good backup, and returns whether the order keeps it. */
static bool count_good(struct pruning *p, int64_t date_s)
{
    bool stays = ++p->good <= (p->order->keep ? p->order->keep : KEEP);
    for (struct period *each = p->period; each < p->period + PERIODS; each++) {
        const int64_t own = date_s / each->length_s;
        stays |= each->kept && own != each->last && p->now_s / each->length_s - own < each->kept;
        each->last = own;
    }
    return stays;
}

static bool stays(struct pruning *p, size_t at, const struct pl_backup_set *set,
                  struct pl_span ledger)
{
    const bool is_good = p->kept[at].grade == PL_GRADE_GOOD;
    const bool is_counted = is_good && count_good(p, set->m.date);
    if (at == p->first || (is_good && p->kept[p->first].grade != PL_GRADE_GOOD))
        return true;
    /* Failed attempts without a ledger must not pile up. */
    const bool is_compared = is_good || ledger.n;
    const struct comparison c = compare(p, at, ledger, !is_counted || p->is_full);
    if (is_compared && is_needed(p, set, c))
        return true;
    if (is_counted && (!p->is_full || c.lacking || c.overwritten))
        return true;
    return is_last_of_a_vault(p, at, set);
}

/* The backup's date, unless all its vaults give an earlier one. One clock that is ahead then makes
 * nothing expire. */
static int64_t agreed_date(const struct pl_backup_set *set)
{
    int64_t latest_s = 0;
    for (size_t i = 0; i < set->roster->m.vaults.n; i++) {
        struct pl_backup_reader file PL_CLEANUP(pl_backup_reader_close) = {0};
        if (pl_backup_reader_open(&file, set, set->roster->m.vaults.v[i].vault_id) == PL_OK &&
            file.parts.m.date > latest_s)
            latest_s = file.parts.m.date;
    }
    return latest_s && latest_s < set->m.date ? latest_s : set->m.date;
}

/* A backup loses its name first, so that an interruption leaves no partial one. */
static pl_err judge(struct pruning *p, size_t at)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    struct pl_wr ledger PL_CLEANUP(pl_wr_free) = {0};
    char unfinished[PL_HSM_PATH_SIZE];
    const enum pl_backup_grade grade = pl_backup_open_graded(&set, &p->folder, at);
    if (grade == PL_GRADE_UNREADABLE ||
        memcmp(set.m.team, p->roster->team, sizeof(set.m.team)) != 0)
        return PL_OK;
    p->kept[at].grade = grade;
    p->now_s = p->now_s ? p->now_s : agreed_date(&set);
    read_ledger(&ledger, p, &set);
    if (stays(p, at, &set, pl_wr_span(&ledger)))
        return remember(p, at, pl_wr_span(&ledger));
    p->kept[at].grade = PL_GRADE_UNREADABLE;
    PL_TRY(pl_hsm_join(unfinished, p->order->folder, PL_UNFINISHED));
    if (rename(set.path, unfinished) != 0)
        return pl_hsm_explain(pl_file_err(errno), "%s", set.path);
    return pl_backup_remove(unfinished);
}

/* If `now_s` is 0, the date of `backup` counts as the present time. */
static pl_err prune(const struct pl_backup_order *order, const struct pl_hsm *hsm,
                    const struct pl_roster *roster, const char *backup, bool is_full, int64_t now_s)
{
    struct pruning *p PL_CLEANUP(pruning_free) = calloc(1, sizeof(*p));
    uint64_t seed[2];
    PL_REQUIRE(p, NO_MEMORY);
    p->order = order;
    p->hsm = hsm;
    p->roster = roster;
    p->is_full = is_full;
    p->now_s = now_s;
    p->period[0] = (struct period){.length_s = HOUR_S, .kept = order->keep_hours};
    p->period[1] = (struct period){.length_s = DAY_S, .kept = order->keep_days};
    PL_TRY(pl_entropy(seed, sizeof(seed)));
    pl_map_init(&p->later[0], sizeof(struct range), seed);
    pl_map_init(&p->later[1], sizeof(struct range), seed);
    PL_TRY(pl_backup_folder_read(&p->folder, order->folder));
    const struct pl_backup_list *list = &p->folder.list;
    p->kept = calloc(list->n + 1, sizeof(*p->kept));
    PL_REQUIRE(p->kept, NO_MEMORY);
    while (list->entry && p->first < list->n &&
           strcmp(list->entry[p->first]->d_name, strrchr(backup, '/') + 1) != 0)
        p->first++;
    for (size_t i = p->first; i < list->n; i++)
        PL_TRY(judge(p, i));
    pl_hsm_enter();
    return PL_OK;
}

pl_err pl_backup_prune(const struct pl_backup_order *order, const struct pl_hsm *hsm,
                       const struct pl_roster *roster, const char *backup)
{
    return prune(order, hsm, roster, backup, false, 0);
}

/* The latest clock among the vaults' hosts, or 0 if none tells its time. */
static int64_t ask_vaults_for_time(struct pl_hsm *hsm, const struct pl_roster *roster)
{
    struct pl_replica *vault PL_CLEANUP(pl_heap_cleanup) = pl_backup_vaults(hsm, roster);
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = vault,
                                                   .vaults = pl_first_vaults(roster->m.vaults.n),
                                                   .method = "GET",
                                                   .path = "/v1/status",
                                                   .as = PL_AS_OWNER};
    int64_t latest_s = 0;
    if (!vault || pl_round_run(&r, hsm) != PL_OK)
        return 0;
    for (size_t i = 0; i < roster->m.vaults.n; i++) {
        struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
        const struct pl_hsm_result *a = r.answer[i];
        struct pl_api_status m;
        if (a->error == PL_OK && pl_parse(&memory, PL_API_status, &m, pl_result_span(a)) == PL_OK &&
            m.health.n && m.health.v->clock > latest_s)
            latest_s = m.health.v->clock;
    }
    return latest_s;
}

pl_err pl_backup_agreed_time(int64_t *out_s, struct pl_hsm *hsm, const struct pl_roster *roster)
{
    PL_TRY(pl_clock_wall(out_s));
    const int64_t vaults_s = ask_vaults_for_time(hsm, roster);
    if (vaults_s < *out_s)
        *out_s = vaults_s;
    return PL_OK;
}

pl_err pl_backup_make_room(const struct pl_backup_order *order, struct pl_hsm *hsm,
                           const struct pl_roster *roster)
{
    struct pl_good_backup good;
    int64_t now_s;
    PL_TRY(pl_backup_newest(&good, order->folder));
    PL_TRY(pl_backup_verify(&(struct pl_backup_order){.folder = good.path}));
    PL_TRY(pl_backup_agreed_time(&now_s, hsm, roster));
    return prune(order, hsm, roster, good.path, true, now_s);
}
