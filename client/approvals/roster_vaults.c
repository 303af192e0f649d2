/* How a roster changes the vaults and their configuration. */
#include "client/approvals/roster_page.h"
#include "client/base/common.h"
#include "policy/backup/backup.h"
#include "policy/config.h"

#include <string.h>

/* An id is abbreviated only if a roster lists that vault, whose whole id its signers then see. */
static struct pl_hex32 vault_name(const struct page *p, const uint8_t id[static 32])
{
    struct pl_hex32 h = pl_hex32(id);
    if (pl_roster_vault(p->was, id) || pl_roster_vault(p->is, id))
        h.text[16] = '\0';
    return h;
}

/* ---- Replacements ---------------------------------------------------------------------------- */

/* Whether the plain summary has one line for this succession: a new vault takes a leaver's place.
 */
static bool is_replacement(const struct page *p, const struct pl_api_succession *s)
{
    return pl_is_plain(p) && !pl_roster_succeeds(p->was, s->from, s->to) &&
           pl_roster_vault(p->was, s->from) && !pl_roster_vault(p->is, s->from) &&
           pl_roster_vault(p->is, s->to) && !pl_roster_vault(p->was, s->to);
}

static bool is_in_replacement(const struct page *p, const uint8_t id[static 32])
{
    for (size_t i = 0; i < p->is->m.successors.n; i++) {
        const struct pl_api_succession *s = &p->is->m.successors.v[i];
        if ((memcmp(s->from, id, 32) == 0 || memcmp(s->to, id, 32) == 0) && is_replacement(p, s))
            return true;
    }
    return false;
}

static void tell_replacements(const struct page *p)
{
    bool any_is_lost = false;
    for (size_t i = 0; i < p->is->m.successors.n; i++) {
        const struct pl_api_succession *s = &p->is->m.successors.v[i];
        if (!is_replacement(p, s))
            continue;
        const char *from = pl_roster_vault(p->was, s->from)->endpoint;
        const char *to = pl_roster_vault(p->is, s->to)->endpoint;
        const bool is_lost = pl_roster_has_lost(p->is, s->from);
        pl_display_line(p->w, "Add the vault %s at %s, in place of the %svault %.16s at %s.",
                        pl_hex32(s->to).text, to, is_lost ? "LOST " : "", pl_hex32(s->from).text,
                        strcmp(from, to) == 0 ? "that address" : from);
        pl_note_aim(p, PL_AIM_REPLACE_VAULT, NULL);
        any_is_lost |= is_lost;
    }
    if (any_is_lost)
        pl_display_line(p->w, "    Any change that only a lost vault knows of is lost with it.");
}

/* ---- Other changes of the vaults ------------------------------------------------------------- */

void pl_display_vault_changes(const struct page *p)
{
    for (size_t i = 0; i < p->was->m.vaults.n; i++) {
        const struct pl_api_team_vault *v = &p->was->m.vaults.v[i];
        if (pl_roster_vault(p->is, v->vault_id) || is_in_replacement(p, v->vault_id))
            continue;
        pl_display_line(p->w, "Remove the vault %.16s at %s.", pl_hex32(v->vault_id).text,
                        v->endpoint);
        pl_note_aim(p, PL_AIM_DROP_VAULT, NULL);
    }
    if (p->is->m.vaults.n < p->was->m.vaults.n && p->is->m.vaults.n < 4)
        pl_display_line(p->w, "With fewer than 4 vaults, losing one STOPS the others for good.");
    for (size_t i = 0; i < p->is->m.vaults.n; i++) {
        const struct pl_api_team_vault *v = &p->is->m.vaults.v[i];
        const struct pl_api_team_vault *was = pl_roster_vault(p->was, v->vault_id);
        if (!was && !is_in_replacement(p, v->vault_id)) {
            pl_display_line(p->w, "Add the vault %s at %s.", pl_hex32(v->vault_id).text,
                            v->endpoint);
            pl_note_aim(p, PL_AIM_VAULT, NULL);
        } else if (was && strcmp(was->endpoint, v->endpoint) != 0) {
            pl_display_line(p->w, "Move the vault %.16s to %s.", pl_hex32(v->vault_id).text,
                            v->endpoint);
            pl_note_aim(p, PL_AIM_MOVE_VAULT, NULL);
        }
    }
}

static void tell_lost(const struct page *p)
{
    for (size_t i = 0; i < p->is->m.lost.n; i++) {
        const uint8_t *id = p->is->m.lost.v[i].p;
        const bool is_told = pl_roster_vault(p->was, id) && is_in_replacement(p, id);
        if (pl_roster_has_lost(p->was, id) || is_told)
            continue;
        pl_display_line(p->w, "Declare the vault %s LOST, with any change that only it knows of.",
                        vault_name(p, id).text);
        pl_note_aim(p, PL_AIM_LOST, NULL);
    }
    size_t lost = 0;
    for (size_t i = 0; i < p->was->m.vaults.n; i++)
        lost += pl_roster_has_lost(p->is, p->was->m.vaults.v[i].vault_id);
    if (2 * lost > p->was->m.vaults.n && p->was->m.custodians.n && !pl_roster_awaits_restore(p->is))
        pl_display_line(
            p->w, "WARNING: agents and creators will NOT WAIT for the restore, because this roster "
                  "lacks the group " PL_GROUP_AWAITING ", for which a team with 64 groups has no "
                  "room. They could give the names of lost keys and secrets to new ones, so stop "
                  "them until the restore is confirmed.");
}

static void tell_successors(const struct page *p, const struct pl_roster *of,
                            const struct pl_roster *other, const char *verb)
{
    for (size_t i = 0; i < of->m.successors.n; i++) {
        const struct pl_api_succession *s = &of->m.successors.v[i];
        if (!pl_roster_succeeds(other, s->from, s->to) && !is_replacement(p, s))
            pl_display_line(p->w, "%s the vault %s take the place of %s.", verb,
                            vault_name(p, s->to).text, vault_name(p, s->from).text);
    }
}

bool pl_roster_request_confirms(const struct pl_roster_request *r, bool listed)
{
    for (size_t i = 0; r->next && i < r->next->m.restored.n; i++) {
        const struct pl_api_team_restore *entry = &r->next->m.restored.v[i];
        if (pl_restore_is_listed(entry) == listed && !pl_roster_has_restore(r->current, entry))
            return true;
    }
    return false;
}

/* A vault takes a whole backup's entry only with that backup's date. */
static void tell_restored(const struct page *p)
{
    bool any = false;
    for (size_t i = 0; i < p->is->m.restored.n; i++) {
        const struct pl_api_team_restore *is = &p->is->m.restored.v[i];
        if (pl_roster_has_restore(p->was, is))
            continue;
        if (pl_restore_is_listed(is))
            pl_display_line(p->w,
                            "UNFREEZE the single items that the vault %s has taken from backups "
                            "before entry %llu of its log.",
                            vault_name(p, is->vault_id).text, (unsigned long long)is->log_size);
        else
            pl_display_line(
                p->w,
                "UNFREEZE the team's keys that the vault %s has restored from a backup of "
                "%s, at entry %llu.",
                vault_name(p, is->vault_id).text, pl_date(is->date).text,
                (unsigned long long)is->log_size);
        pl_note_aim(p, pl_restore_is_listed(is) ? PL_AIM_RETURN_ITEMS : PL_AIM_CONFIRM_RESTORE,
                    NULL);
        any = true;
    }
    if (p->request->returning.n) {
        pl_wr_u8(p->w, '\n');
        pl_wr_bytes(p->w, pl_wr_span(&p->request->returning));
    } else if (pl_roster_request_confirms(p->request, true)) {
        pl_display_line(p->w, "    In an administrator's folder, `pleiad approve` asks the vaults "
                              "which items those are.");
    }
    if (any)
        pl_display_line(p->w,
                        "    This undoes each later suspension, retirement, freeze, deletion and "
                        "change of policy that the requester and the signers have not seen.");
}

void pl_display_vault_history(const struct page *p)
{
    tell_lost(p);
    const size_t before = p->w->n;
    tell_successors(p, p->was, p->is, "No longer let");
    tell_successors(p, p->is, p->was, "Let");
    pl_note_aim_since(p, before, PL_AIM_SUCCESSORS);
    tell_restored(p);
}

void pl_display_constellation(const struct page *p)
{
    tell_replacements(p);
    pl_display_vault_changes(p);
    pl_display_vault_history(p);
}

/* ---- The configuration ----------------------------------------------------------------------- */

bool pl_roster_names_config(const struct pl_roster *r, struct pl_crypto *c, struct pl_span config)
{
    uint8_t root[32];
    return r->m.has_config && config.n && pl_config_root(c, root, config) == PL_OK &&
           memcmp(root, r->m.config, sizeof(root)) == 0;
}

struct pl_span pl_roster_request_config(const struct pl_roster_request *r, struct pl_crypto *c,
                                        const struct pl_roster *of)
{
    for (size_t i = 0; i <= r->m.configs.n; i++) {
        const struct pl_span text = i < r->m.configs.n ? r->m.configs.v[i] : pl_wr_span(&r->config);
        if (pl_roster_names_config(of, c, text))
            return text;
    }
    return (struct pl_span){0};
}

static struct pl_span witnesses_of(struct pl_span config)
{
    return pl_json_member(pl_json_member(config, "witnesses"), "list");
}

/* Whether the witnesses are the next roster's vaults, and those that stay keep their keys. */
static bool witnesses_follow_vaults(const struct page *p, struct pl_span was, struct pl_span is)
{
    if (!pl_vaults_are_witnesses(p->was, was) || !pl_vaults_are_witnesses(p->is, is))
        return false;
    PL_EACH_ELEMENT(entry, is) {
        const struct pl_span key = pl_json_member(entry.value, "key");
        for (size_t i = 0; i < p->was->m.vaults.n; i++)
            if (pl_span_contains(key, pl_hex32(p->was->m.vaults.v[i].vault_id).text) &&
                !pl_json_array_has(was, entry.value))
                return false;
    }
    return true;
}

static bool is_log_of(struct pl_span witnesses, struct pl_span log)
{
    PL_EACH_ELEMENT(entry, witnesses)
        if (pl_span_eq(pl_json_member(entry.value, "log"), log))
            return true;
    return false;
}

/* Whether the retired logs stay, and only those of witnesses that leave are added to them. */
static bool retires_only_leavers(struct pl_span was, struct pl_span is)
{
    const struct pl_span before = pl_json_member(was, "retired");
    const struct pl_span after = pl_json_member(is, "retired");
    PL_EACH_ELEMENT(log, before)
        if (!pl_json_array_has(after, log.value))
            return false;
    PL_EACH_ELEMENT(log, after) {
        const bool leaves =
            is_log_of(witnesses_of(was), log.value) && !is_log_of(witnesses_of(is), log.value);
        if (!leaves && !pl_json_array_has(before, log.value))
            return false;
    }
    return pl_span_starts(after, "[");
}

static bool has_next_serial(struct pl_span was, struct pl_span is)
{
    uint64_t before, after;
    return pl_undecimal(&before, pl_json_member(was, "serial")) == PL_OK &&
           pl_undecimal(&after, pl_json_member(is, "serial")) == PL_OK && after == before + 1;
}

/* The fields that only make this configuration follow the present one need no mention. */
static void tell_config_plainly(const struct page *p, struct pl_span was, struct pl_span is)
{
    const struct pl_span replaces = pl_json_member(is, "replaces");
    const struct pl_span survivors = pl_json_member(is, "survivors");
    const char *usual[6] = {NULL};
    size_t n = 0;
    if (has_next_serial(was, is))
        usual[n++] = "/serial";
    if (!replaces.n || pl_span_contains(replaces, pl_hex32(p->was->m.config).text))
        usual[n++] = "/replaces";
    if (!survivors.n || pl_span_is(survivors, "[]"))
        usual[n++] = "/survivors";
    if (!pl_span_eq(witnesses_of(was), witnesses_of(is)) &&
        witnesses_follow_vaults(p, witnesses_of(was), witnesses_of(is))) {
        usual[n++] = "/witnesses/list";
        if (retires_only_leavers(was, is))
            usual[n++] = "/retired";
        pl_display_line(p->w, "Keep the team's vaults as each other's witnesses.");
    }
    const size_t before = p->w->n;
    pl_display_line(p->w, "Change the vaults' configuration:");
    const size_t headed = p->w->n;
    pl_display_changes(p->w, was, is, usual, NULL);
    if (p->w->n == headed)
        p->w->n = before;
    pl_note_aim_since(p, before, PL_AIM_CONFIG);
}

static void tell_config_in_full(const struct page *p, struct pl_span was, struct pl_span is)
{
    const char *ending = is.n ? "with:" : "which this request LACKS.";
    pl_display_line(p->w, "Give the vaults the configuration %s, %s",
                    pl_hex32(p->is->m.config).text, was.n ? "which differs in:" : ending);
    pl_display_paths(p->w, was, is, NULL);
    pl_note_aim(p, PL_AIM_CONFIG, NULL);
}

bool pl_roster_same_config(const struct pl_roster *a, const struct pl_roster *b)
{
    return a->m.has_config == b->m.has_config && memcmp(a->m.config, b->m.config, 32) == 0;
}

pl_err pl_display_config_change(const struct page *p)
{
    if (pl_roster_same_config(p->was, p->is))
        return PL_OK;
    const struct pl_span was = pl_roster_request_config(p->request, p->c, p->was);
    const struct pl_span is = pl_roster_request_config(p->request, p->c, p->is);
    if (!is.n && !pl_roster_same_config(p->request->current, p->is))
        return pl_hsm_explain(PL_FAIL(APPROVAL_FILE),
                              "it lacks the configuration that it authorises");
    if (pl_is_plain(p) && was.n && is.n)
        tell_config_plainly(p, was, is);
    else
        tell_config_in_full(p, was, is);
    const struct pl_span survivors = pl_json_member(is, "survivors");
    if (survivors.n > strlen("[]") && !pl_span_eq(survivors, pl_json_member(was, "survivors")))
        pl_display_line(
            p->w,
            "Let those survivors go on WITHOUT THEIR WITNESSES, from the listed checkpoints. If "
            "they run from older copies, freezes and deletions since then are undone.");
    return PL_OK;
}
