/* pleiad status: the inventory on one screen. */
#include "private/cleanup.h"
#include "private/customers.h"
#include "private/holds.h"
#include "private/inventory.h"
#include "private/restore.h"
#include "private/summary.h"
#include "tools/cli/requests.h"
#include "tools/cli/screen.h"
#include "tools/status/status.h"

#include <string.h>

enum { ADVICE_SHOWN = 8, NAMES_SHOWN = 3, CUSTODIES_SHOWN = 6, LABEL_WIDTH = 10 };

static void show_progress(void *t, const char *doing, uint64_t done)
{
    tool_progress(t, doing, done, 0);
}

pl_err tool_inventory(struct pl_health **out, struct tool *t, struct pl_hsm *hsm)
{
    const pl_err e = pl_inventory_take(
        out, hsm, &(struct pl_inventory_order){.progress = show_progress, .arg = t});
    tool_progress_end(t);
    return e;
}

static const char *plural(size_t n) { return n == 1 ? "" : "s"; }

/* The advice begins with the problems. The rest are notes, which do not affect the status. */
static size_t count_problems(const struct pl_inventory_summary *s)
{
    size_t n = 0;
    while (n < s->pieces && s->advice[n]->status != PL_HEALTH_OK)
        n++;
    return n;
}

static void print_headline(const struct tool *t, const struct pl_inventory_summary *s)
{
    tool_put(stdout, *s->team ? s->team : tool_home_name(t));
    if (*s->member)
        printf(", as %s (%s)", s->member,
               strcmp(s->role, "admin") == 0 ? "administrator" : s->role);
    printf(": %s", tool_tint(t, s->status == PL_HEALTH_UNAVAILABLE ? TOOL_BAD
                                : s->pieces                        ? TOOL_WARN
                                                                   : TOOL_GOOD));
    const size_t problems = count_problems(s), notes = s->pieces - problems;
    if (problems)
        printf("%s, because of %zu problem%s",
               s->status == PL_HEALTH_UNAVAILABLE ? "UNAVAILABLE" : "degraded", problems,
               plural(problems));
    else
        printf(notes ? "no problems" : "all is well");
    if (notes)
        printf("; %zu note%s", notes, plural(notes));
    printf("%s\n\n", tool_tint(t, TOOL_PLAIN));
}

static void print_count(bool *any, size_t n, const char *word)
{
    if (n)
        printf("%s%zu %s", *any ? ", " : "", n, word);
    *any |= n > 0;
}

/* `dormant` is a part of the lost ones, and `deleted` of the suspended ones. Scripts expect a
 * single number for all that are suspended. */
static void print_counts(const size_t count[static PL_VERDICTS], size_t deleted, size_t dormant,
                         bool may_lack)
{
    static const char *const words[] = {[PL_VERDICT_UNKNOWN] = "unknown",
                                        [PL_VERDICT_LOST] = "LOST",
                                        [PL_VERDICT_UNAVAILABLE] = "UNAVAILABLE",
                                        [PL_VERDICT_DEGRADED] = "degraded",
                                        [PL_VERDICT_SUSPENDED] = "frozen or deleted",
                                        [PL_VERDICT_OK] = "healthy"};
    bool any = false;
    for (size_t i = PL_VERDICTS; i-- > 0;) {
        if (i == PL_VERDICT_SUSPENDED && tool_columns()) {
            print_count(&any, count[i] - deleted, "frozen");
            print_count(&any, deleted, "deleted");
        } else if (i == PL_VERDICT_LOST) {
            print_count(&any, count[i] - dormant, words[i]);
            print_count(&any, dormant, "dormant");
        } else {
            print_count(&any, count[i], words[i]);
        }
    }
    if (!any)
        printf("%s", may_lack ? "unknown" : "none");
}

static void print_class(const struct pl_health *h, const char *label, enum pl_item_class item_class)
{
    const struct pl_inventory_summary *s = pl_inventory_summary(h);
    const struct pl_key_health *item;
    size_t deleted = 0, dormant = 0;
    for (size_t i = 0; (item = pl_health_key(h, i)); i++) {
        if (item->item_class != item_class)
            continue;
        deleted += item->verdict == PL_VERDICT_SUSPENDED && pl_inventory_is_deleted(item);
        dormant += pl_inventory_is_dormant(item);
    }
    printf("\n%-10s", label);
    print_counts(s->count[item_class], deleted, dormant, s->records_unread);
}

static void print_unaccounted(const struct tool *t, const struct pl_inventory_summary *s)
{
    bool complete = true;
    for (size_t i = 0; i < s->members; i++)
        complete &= s->vault[i]->complete;
    if (s->unaccounted)
        printf("; %zu unaccounted %s\n", s->unaccounted, s->unaccounted == 1 ? "copy" : "copies");
    else if (tool_is_brief(t))
        putchar('\n');
    else
        printf("; no unaccounted copies%s\n", complete ? "" : " that you can see");
}

static void print_owners(const struct pl_health *h)
{
    for (size_t i = 0, rows = 0; i < pl_health_keys(h); i++) {
        const struct pl_owners_keys keys = pl_inventory_owners(pl_health_key(h, i));
        if (!keys.application)
            continue;
        printf("%-10s", rows++ ? "" : "Owners");
        tool_put(stdout, keys.application);
        printf(": ");
        print_counts(keys.count, pl_inventory_owners_deleted(pl_health_key(h, i)), 0, false);
        putchar('\n');
    }
}

static void print_team(const struct pl_inventory_summary *s)
{
    char when[PL_TIME_LEN + 1];
    pl_time_format(when, s->backup_s);
    printf("Backup    %s", !s->custodians ? "none, because the team has no custodians"
                           : s->backup_s  ? when
                           : s->sealed    ? "none is complete, because sealed vaults take none"
                           : s->backup_unknown
                               ? "unknown, because no vault that answers has a receipt"
                               : "none yet");
    if (s->not_backed_up && (!s->backup_unknown || s->sealed || s->serving == s->members))
        printf("; %zu item%s AT RISK", s->not_backed_up, plural(s->not_backed_up));
    printf("\nTeam      %u administrator%s, quorum %u; %u custodian%s\n", s->administrators,
           plural(s->administrators), s->quorum, s->custodians, plural(s->custodians));
}

static struct tool_line begin_row(const char *label)
{
    struct tool_line line = tool_line(LABEL_WIDTH);
    line.at = printf("%-*s", LABEL_WIDTH, label);
    return line;
}

static void print_hardware(const struct pl_inventory_summary *s, struct pl_dominant_vendor d)
{
    char vaults[64];
    if (d.vaults < d.answered)
        (void)snprintf(vaults, sizeof(vaults), "%u of the %u vaults", d.vaults, s->members);
    else
        (void)snprintf(vaults, sizeof(vaults), "All %u %svaults", d.vaults,
                       d.vaults < s->members ? "answering " : "");
    const struct tool_line line = begin_row("Hardware");
    if (strcmp(d.name, "intel") == 0)
        tool_line_end(line, "%s run on Intel SGX, so one flaw in SGX could expose every key.",
                      vaults);
    else if (strcmp(d.name, "amd") == 0)
        tool_line_end(line, "%s run on AMD SEV-SNP, so one flaw in it could expose every key.",
                      vaults);
    else if (strcmp(d.name, "tpm") == 0)
        tool_line_end(line,
                      "%s have only a TPM, so root on enough of their hosts could use every key.",
                      vaults);
    else
        tool_line_end(line, "%s run at %s, so that provider could use every key.", vaults, d.name);
}

#define WHOLE "whole in each vault that holds it"

/* Who could have the key; "" for an item that is no key. */
static const char *custody_of(const struct pl_key_health *k)
{
    return k->whole ? WHOLE : k->vendors;
}

/* The custodies in reverse alphabetical order, which puts whole keys first. "" follows the last. */
static const char *next_custody(const struct pl_health *h, const char *after)
{
    const char *next = "";
    for (size_t i = 0; i < pl_health_keys(h); i++) {
        const char *custody = custody_of(pl_health_key(h, i));
        if ((!after || strcmp(custody, after) < 0) && strcmp(custody, next) > 0)
            next = custody;
    }
    return next;
}

static void print_custody(const struct tool *t, const struct pl_health *h, const char *label,
                          const char *custody)
{
    struct tool_line line = begin_row(label);
    size_t n = 0;
    for (size_t i = 0; i < pl_health_keys(h); i++) {
        const struct pl_key_health *k = pl_health_key(h, i);
        if (strcmp(custody_of(k), custody) != 0 || (++n > NAMES_SHOWN && !t->verbose))
            continue;
        tool_line_text(&line, n > 1 ? ", " : "");
        tool_line_word(&line, k->name);
    }
    if (n > NAMES_SHOWN && !t->verbose)
        tool_line_end(line, " and %zu more: %s", n - NAMES_SHOWN, custody);
    else
        tool_line_end(line, ": %s", custody);
}

/* If one vendor could use every key, a person reads that once, instead of each key's vendors. */
static void print_custodies(const struct tool *t, const struct pl_health *h)
{
    const struct pl_dominant_vendor dominant = pl_inventory_dominant_vendor(h);
    if (dominant.name && tool_columns())
        print_hardware(pl_inventory_summary(h), dominant);
    const char *custody = next_custody(h, NULL);
    for (size_t i = 0; *custody && (i < CUSTODIES_SHOWN || t->verbose);) {
        if (!dominant.name || !tool_is_brief(t) || strcmp(custody, WHOLE) == 0)
            print_custody(t, h, i++ ? "" : "Custody", custody);
        custody = next_custody(h, custody);
    }
    if (*custody)
        printf("%-10s--verbose shows the other keys.\n", "");
}

/* The first change that a request makes to the team, as its summary says it below the heading.
 * Returns false if the request cannot be read. */
static bool name_team_change(char out[static 96], const struct tool_requests *r,
                             const struct pl_waiting_list *all, const struct pl_waiting_info *info)
{
    struct pl_hsm_result *text PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_waiting *w = NULL;
    size_t n;
    for (size_t i = 0; i < all->n; i++)
        if (memcmp(pl_waiting_about(all->at[i])->id, info->id, sizeof(info->id)) == 0)
            w = all->at[i];
    if (!w || pl_waiting_load(w, r->keys.hsm, r->team) != PL_OK || !pl_waiting_roster(w) ||
        pl_roster_change_summary(&text, pl_waiting_roster(w)) != PL_OK)
        return false;
    const char *summary = pl_hsm_result_bytes(text, &n), *end = summary + n;
    const char *heading_end = memchr(summary, '\n', n);
    if (!heading_end || heading_end + 1 == end)
        return false;
    (void)snprintf(out, 96, "%.*s", (int)(end - heading_end - 1), heading_end + 1);
    out[strcspn(out, "\n")] = '\0';
    return true;
}

/* Says in a further row who can approve a use. */
static void print_approvers(const struct tool_requests *r, const struct pl_waiting_list *all,
                            const struct pl_waiting_info *info)
{
    char whom[TOOL_AWAITED_SIZE];
    for (struct pl_waiting *const *w = all->at; w < all->at + all->n; w++) {
        if (memcmp(pl_waiting_about(*w)->id, info->id, sizeof(info->id)) != 0 ||
            pl_waiting_load(*w, r->keys.hsm, r->team) != PL_OK)
            continue;
        if (pl_waiting_missing(*w))
            tool_line_end(begin_row(""), "  %s can approve it", tool_request_awaited(whom, *w));
        else
            tool_line_end(begin_row(""), "  it is approved, and not yet used");
    }
}

static bool has_waiting_use(const struct pl_health *h)
{
    const struct pl_waiting_info *request;
    for (size_t i = 0; (request = pl_inventory_request(h, i)); i++)
        if (request->is_use)
            return true;
    return false;
}

static void print_requests(struct tool *t, const struct pl_health *h)
{
    const struct pl_waiting_info *request;
    struct tool_requests r PL_CLEANUP(tool_requests_end) = {0};
    struct pl_waiting_list all PL_CLEANUP(pl_waiting_list_free) = {0};
    char subject[96];
    size_t n = 0;
    const bool needs_items =
        tool_columns() ? pl_inventory_request(h, 0) != NULL : has_waiting_use(h);
    if (needs_items && tool_requests_begin(&r, t) == PL_OK)
        (void)!pl_waiting_list(&all, r.keys.hsm); /* without it, the changes have no names */
    for (; (request = pl_inventory_request(h, n)); n++) {
        const bool is_named = tool_columns() && !request->keys && !request->in_force &&
                              name_team_change(subject, &r, &all, request);
        tool_line_end(begin_row(n ? "" : "Requests"), "%s from %s: %s%s", request->code,
                      request->requester,
                      is_named ? subject : tool_request_subject(subject, request),
                      request->in_force ? ", which is approved but unfinished" : "");
        if (request->is_use)
            print_approvers(&r, &all, request);
    }
    if (n)
        printf("%-10s%s for `pleiad approve`.\n", "", n == 1 ? "It waits" : "They wait");
}

static void print_rows(struct tool *t, const struct pl_health *h)
{
    const struct pl_inventory_summary *s = pl_inventory_summary(h);
    printf("Vaults    %u of %u serving; %u may fail", s->serving, s->members, s->may_fail);
    print_class(h, "Keys", PL_ITEM_KEY);
    print_class(h, "Secrets", PL_ITEM_SECRET);
    print_class(h, "Disks", PL_ITEM_DISK);
    print_unaccounted(t, s);
    print_owners(h);
    if (*s->team)
        print_team(s);
    print_requests(t, h);
    print_custodies(t, h);
}

static void print_advice(const struct tool *t, const struct pl_inventory_summary *s)
{
    const size_t n = t->verbose || s->pieces < ADVICE_SHOWN ? s->pieces : ADVICE_SHOWN;
    const size_t problems = count_problems(s);
    for (size_t i = 0; i < n; i++) {
        const struct pl_advice *a = s->advice[i];
        if (i == problems)
            printf("\nNotes, which do not affect the status:\n");
        else if (i == 0)
            printf("\nProblems, the most serious first:\n");
        struct tool_line line = tool_line(3);
        line.at = i < problems ? printf("%zu. ", i + 1) : printf(" - ");
        tool_line_text(&line, a->text);
        if (*a->command && *a->as && strcmp(a->as, s->member) != 0)
            printf("\n   Run as %s: ", a->as);
        else if (*a->command)
            printf("\n   Run: ");
        tool_put(stdout, a->command);
        putchar('\n');
    }
    if (n < s->pieces)
        printf("--verbose shows %zu more.\n", s->pieces - n);
}

static pl_err print_losses(const struct tool *t, struct tool_use *u, const char *report)
{
    size_t n;
    PL_TRY(pl_losses_text(&u->result, report, t->verbose ? SIZE_MAX : NAMES_SHOWN));
    const void *text = pl_hsm_result_bytes(u->result, &n);
    printf("\nAfter the last loss of vaults:\n%.*s\n", (int)n, (const char *)text);
    return PL_OK;
}

static pl_err print(struct tool *t, struct tool_use *u, const struct pl_health *h)
{
    const struct pl_inventory_summary *s = pl_inventory_summary(h);
    if (t->json) {
        struct pl_span text;
        PL_TRY(pl_inventory_json(&u->result, h, true));
        text.p = pl_hsm_result_bytes(u->result, &text.n);
        return tool_json(t, text);
    }
    print_headline(t, s);
    /* The vaults show an outsider or a suspended member too little to count. */
    if ((*s->member || !*s->team) && !pl_inventory_caller_is_suspended(h))
        print_rows(t, h);
    PL_TRY(*s->losses ? print_losses(t, u, s->losses) : PL_OK);
    print_advice(t, s);
    return PL_OK;
}

/* As in a drill, an error has the exit status of an unavailable key. */
static int status(struct tool *t)
{
    static const int exits[] = {[PL_HEALTH_UNAVAILABLE] = TOOL_UNREACHABLE,
                                [PL_HEALTH_DEGRADED] = TOOL_REFUSED,
                                [PL_HEALTH_OK] = TOOL_DONE};
    struct tool_use u PL_CLEANUP(tool_use_end) = {0};
    struct pl_health *h PL_CLEANUP(pl_health_cleanup) = NULL;
    const bool as_owner = tool_job_who(t, TOOL_APP) == TOOL_OWNER;
    if (tool_use_connect(t, &u, as_owner, tool_text(t, "identity")) >= 0)
        return TOOL_UNREACHABLE;
    pl_err e = tool_inventory(&h, t, u.hsm);
    if (e == PL_OK)
        e = print(t, &u, h);
    if (e == PL_OK)
        return exits[pl_inventory_summary(h)->status];
    tool_use_fail(t, NULL, e);
    return TOOL_UNREACHABLE;
}

static const struct tool_opt status_opts[] = {TOOL_CALLER_OPTS, {0}};

const struct tool_cmd tool_status[] = {
    {.verb = "",
     .summary = "show whether all is well, how many vaults may fail, and what to run next",
     .args = "",
     .opts = status_opts,
     .example = "pleiad status",
     .run = status},
    {0},
};
