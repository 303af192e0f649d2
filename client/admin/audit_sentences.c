/* Tells the acts of a history as sentences, and finds those on which the vaults disagree. */
#include "base/base.h"
#include "client/base/common.h"
#include "platform/input/input.h"
#include "private/audit_events.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    WINDOW = 32, /* related acts are looked for among this many neighbours */
    FIELD = PL_AUDIT_FIELD_SIZE,
};

enum role {
    PLAIN,
    CHANGE,  /* every vault of the key must log it */
    RELEASE, /* it has a result only if the key's threshold of vaults log it */
    CREATION,
    OPENING, /* the step of a ceremony that the policy decides */
    /* Those from here on may be steps of another act. */
    ARRIVAL, /* a vault gets a copy of an existing key */
    STEP,
    LAST_STEP,
    LOOK,
    PART,
};

/* The first row applies that has an act's kind, and its op or ceremony. The subject follows. */
static const struct verb {
    const char *kind, *op, *text;
    enum role role;
} verbs[] = {
    {"CREATE", NULL, "created", CREATION},
    {"ACTIVATE", NULL, "activated", LAST_STEP},
    {"RECEIVED", NULL, "delivered a copy of", ARRIVAL},
    {"RETURNED", NULL, "restored from a backup", ARRIVAL},
    {"TRANSFER", "replicate", "copied", PLAIN},
    {"TRANSFER", NULL, "handed over", PLAIN},
    {"CEREMONY", "reshare", "reshared", OPENING},
    {"CEREMONY", "rotate", "rotated", OPENING},
    {"CEREMONY", NULL, "", STEP},
    {"EXPORT", NULL, "read the value of", RELEASE},
    {"USE", "sign", "signed with", RELEASE},
    {"USE", "verify", "verified a signature with", PLAIN},
    {"USE", "wrap", "encrypted with", RELEASE},
    {"USE", "unwrap", "decrypted with", RELEASE},
    {"USE", "mac", "computed a MAC with", RELEASE},
    {"USE", "mac_verify", "verified a MAC with", RELEASE},
    {"USE", "derive", "derived a key from", RELEASE},
    {"USE", "agree", "agreed on a secret with", RELEASE},
    {"KEEP", NULL, "stored a derived key as", PLAIN},
    {"DESCRIBE", NULL, "read the metadata of", LOOK},
    {"READ_POLICY", NULL, "read the policy of", LOOK},
    {"AUDIT", NULL, "read the log of", LOOK},
    {"ROTATE", NULL, "rotated or retired versions of", CHANGE},
    {"FREEZE", NULL, "froze", CHANGE},
    {"UNFREEZE", NULL, "unfroze", CHANGE},
    {"UPDATE_POLICY", NULL, "changed the policy of", CHANGE},
    {"STAGE", NULL, "proposed a build for", CHANGE},
    {"PROMOTE", NULL, "promoted a build for", CHANGE},
    {"RETIRE", NULL, "retired a build from", CHANGE},
    {"REVOKE", NULL, "revoked a proposed build or the approvals for", CHANGE},
    {"DELETE", NULL, "deleted", CHANGE},
    {"RESTORE", NULL, "restored", CHANGE},
    {"DESTROY", NULL, "destroyed", CHANGE},
    {"SECRET", "remove", "removed", PLAIN},
    {"SECRET", NULL, "wrote", PLAIN},
    {"CONFIG", NULL, "began to use new settings", PLAIN},
    {"CONFIG_CHANGE", NULL, "accepted a change of their settings", PLAIN},
    {"RESEALED", NULL, "renewed the keys that encrypt their storage", PLAIN},
    {"REFUSED", NULL, "was refused", PLAIN},
    {"REFUSALS", NULL, "was refused", PLAIN},
    {"FAILED", NULL, "could not finish", PLAIN},
    {NULL, NULL, NULL, PLAIN}, /* any other act is told in its entry's words */
};

struct act {
    const struct pl_audit_event *entry; /* one for each vault */
    size_t n, steps;
    const struct verb *verb;
    enum role role;
    char *who, *subject;
    size_t expected;   /* the vaults that should have logged it */
    struct act *whole; /* of which it is a step; NULL: it has a sentence */
    bool proved, disputed, finished;
};

struct acts {
    struct act *act, **sorted;
    size_t n;
    int64_t known_until_s[PL_VAULTS_MAX]; /* for each vault that has left */
};

static void acts_free(struct acts *all)
{
    for (size_t i = 0; i < all->n; i++) {
        free(all->act[i].who);
        free(all->act[i].subject);
    }
    free(all->act);
    free((void *)all->sorted);
}

static struct pl_span raw(const struct act *a, const char *name)
{
    return pl_json_member(pl_span_str(a->entry->json), name);
}

static bool has(const struct act *a, const char *name) { return raw(a, name).n > 0; }

static bool is(const struct act *a, const char *name, const char *value)
{
    char text[FIELD];
    return strcmp(pl_audit_field(text, a->entry, name), value) == 0;
}

static bool share(const struct act *a, const struct act *b, const char *name)
{
    return pl_span_eq(raw(a, name), raw(b, name));
}

static bool within(const struct act *a, const struct act *b, int64_t seconds)
{
    return llabs(a->entry->act_s - b->entry->act_s) <= seconds;
}

static const struct pl_audit_event *entry_at(const struct act *a, const uint8_t *vault_id)
{
    for (const struct pl_audit_event *e = a->entry; e < a->entry + a->n; e++)
        if (memcmp(e->vault_id, vault_id, sizeof(e->vault_id)) == 0)
            return e;
    return NULL;
}

/* Whether some vault has logged both acts. */
static bool overlap(const struct act *a, const struct act *b)
{
    for (size_t i = 0; i < a->n; i++)
        if (entry_at(b, a->entry[i].vault_id))
            return true;
    return false;
}

/* ---- Names ----------------------------------------------------------------------------------- */

/* Appends `before` and `text`, unless the text is empty. */
static void put(struct pl_wr *w, const char *before, const char *text)
{
    if (!*text)
        return;
    pl_wr_str(w, before);
    pl_wr_str(w, text);
}

static void put_field(struct pl_wr *w, const char *before, const struct act *a, const char *name)
{
    char text[FIELD];
    put(w, before, pl_audit_field(text, a->entry, name));
}

/* What follows `group` in the first principal that begins with it; empty if there is none. */
static struct pl_span principal(const char *list, const char *group)
{
    const size_t n = strlen(group);
    for (struct pl_span one; pl_text_item(&one, &list, ",");)
        if (one.n > n && memcmp(one.p, group, n) == 0)
            return pl_span_sub(one, n, one.n - n);
    return PL_LIT("");
}

/* The reader of the given secret APP/NAME is a principal with a digest for a name. */
static void put_application(struct pl_wr *w, const struct act *a, const char *principals)
{
    char key[FIELD];
    const char *name = pl_audit_field(key, a->entry, "key"), *slash = strchr(name, '/');
    if (!principal(principals, "apps/given-").n)
        pl_wr_bytes(w, principal(principals, "apps/"));
    else if (slash)
        pl_wr_bytes(w, pl_span(name, (size_t)(slash - name)));
    else
        pl_wr_str(w, "an application");
}

/* Whether a change of the team was made in a roster that is missing. */
static bool is_in_gap(const struct act *a) { return pl_span_starts(raw(a, "text"), "\"between "); }

static const char *unnamed_caller(const struct act *a)
{
    if (is(a, "kind", "ROSTER")) /* nobody signs the first roster */
        return is_in_gap(a) ? "somebody" : "the founder";
    return has(a, "error") ? "an unknown caller" : "the vaults";
}

/* A caller who is no member keeps their principals, so that they cannot pass for one. */
static void put_caller(struct pl_wr *w, const struct act *a)
{
    char list[FIELD], text[FIELD];
    const char *principals = pl_audit_field(list, a->entry, "principals");
    const struct pl_span workload = principal(principals, "for/");
    if (has(a, "member")) {
        put_field(w, "", a, "member");
        pl_wr_str(w, has(a, "former") ? " (former member)" : "");
        pl_wr_str(w, workload.n ? " for " : "");
        pl_wr_bytes(w, workload);
    } else if (has(a, "build")) {
        if (principal(principals, "apps/").n)
            put_application(w, a, principals);
        else
            pl_wr_str(w, *principals ? principals : "an application");
        const char *build = pl_audit_field(text, a->entry, "build");
        (void)snprintf(list, sizeof(list), " (build %.*s)", (int)strcspn(build, "@"), build);
        pl_wr_str(w, list);
    } else if (principal(principals, "apps/").n) {
        pl_wr_str(w, principal(principals, "apps/given-").n ? "" : "the application ");
        put_application(w, a, principals);
    } else if (*principals || a->entry->caller) {
        (void)snprintf(text, sizeof(text), " (key %.8s)", a->entry->caller ? a->entry->caller : "");
        pl_wr_str(w, *principals ? principals : "an unknown caller");
        pl_wr_str(w, a->entry->caller ? text : "");
    } else {
        pl_wr_str(w, unnamed_caller(a));
    }
}

static void put_subject(struct pl_wr *w, struct act *a, const struct pl_audit_wording *order)
{
    char record[FIELD];
    bool is_part = false;
    if (!has(a, "record")) {
        put_field(w, "the key ", a, "key");
        return;
    }
    const char *path =
        order->path_of(order->paths, pl_audit_field(record, a->entry, "record"), &is_part);
    if (path && *path && path[strlen(path) - 1] == '/')
        put(w, "the settings of ", path);
    else if (path)
        put(w, "the secret ", path);
    else
        put(w, "the secret with the record ", record);
    if (is_part)
        a->role = PART;
}

static pl_err read_act(struct act *a, const struct pl_audit_wording *order)
{
    char text[2 * FIELD], kind[FIELD];
    const char *detail = has(a, "ceremony") ? "ceremony" : "op";
    const char *name = pl_audit_field(kind, a->entry, "kind");
    for (a->verb = verbs; a->verb->kind; a->verb++)
        if (strcmp(a->verb->kind, name) == 0 && (!a->verb->op || is(a, detail, a->verb->op)))
            break;
    a->role = a->verb->role;
    if (has(a, "step") && !(a->role == OPENING && has(a, "rule")))
        a->role = is(a, "step", "commit") ? LAST_STEP : STEP;
    a->proved = true;
    for (size_t i = 0; i < a->n; i++)
        a->proved &= a->entry[i].proved;
    struct pl_wr w = pl_wr_fixed(text, sizeof(text));
    put_caller(&w, a);
    a->who = strndup(text, w.n);
    w = pl_wr_fixed(text, sizeof(text));
    put_subject(&w, a, order);
    a->subject = strndup(text, w.n);
    PL_REQUIRE(a->who && a->subject, NO_MEMORY);
    return PL_OK;
}

/* ---- Order ----------------------------------------------------------------------------------- */

static bool is_logged_before(const struct act *a, const struct act *b)
{
    for (const struct pl_audit_event *e = a->entry; e < a->entry + a->n; e++) {
        const struct pl_audit_event *other = entry_at(b, e->vault_id);
        if (other)
            return e->index < other->index;
    }
    return false;
}

/* Times have only seconds, so the logs decide the order of acts that are near each other. */
static void follow_logs(struct acts *all)
{
    for (struct act *at = all->act, *end = at + all->n; at < end; at++) {
        struct act *first = at;
        for (struct act *a = at + 1; a < end && a < at + WINDOW; a++)
            if (within(a, at, PL_AUDIT_NEAR_S) && is_logged_before(a, first))
                first = a;
        const struct act moved = *first;
        memmove(at + 1, at, (size_t)(first - at) * sizeof(*at));
        *at = moved;
    }
}

static int by_subject(const void *a, const void *b)
{
    const struct act *x = *(struct act *const *)a, *y = *(struct act *const *)b;
    const int order = strcmp(x->subject, y->subject);
    return order ? order : (x > y) - (x < y);
}

static int by_caller(const void *a, const void *b)
{
    const int order = strcmp((*(struct act *const *)a)->who, (*(struct act *const *)b)->who);
    return order ? order : by_subject(a, b);
}

/* ---- Disagreement ---------------------------------------------------------------------------- */

/* The vaults that got their copies of a key after the act at hand. */
struct newcomers {
    const uint8_t *id[PL_VAULTS_MAX];
    size_t n;
};

static void add_newcomers(struct newcomers *later, const struct act *a)
{
    for (const struct pl_audit_event *e = a->entry; e < a->entry + a->n; e++) {
        size_t i = 0;
        while (i < later->n && memcmp(later->id[i], e->vault_id, sizeof(e->vault_id)) != 0)
            i++;
        if (i == later->n && i < PL_VAULTS_MAX)
            later->id[later->n++] = e->vault_id;
    }
}

static size_t expected_vaults(const struct act *a, const struct newcomers *later)
{
    if (a->role == RELEASE)
        return a->entry->needed;
    size_t n = a->entry->holders;
    const bool is_shared_step = a->role == LAST_STEP && a->entry->needed > 1;
    if (a->role != CHANGE && !is_shared_step)
        return 0;
    for (size_t i = 0; n > 0 && i < later->n; i++)
        n -= !entry_at(a, later->id[i]);
    return n;
}

/* Finds the time of the last entry that the history has of each vault that has left. */
static void find_last_entries(struct acts *acts, const struct pl_audit_events *all)
{
    for (const struct pl_audit_event *e = all->event; e < all->event + all->n; e++)
        for (size_t i = 0; i < all->departures; i++)
            if (memcmp(e->vault_id, all->departure[i].vault_id, sizeof(e->vault_id)) == 0)
                acts->known_until_s[i] = e->act_s;
}

/* The vaults that may have logged the act, and have left with that part of their logs. */
static size_t count_lost_logs(const struct act *a, const struct acts *acts,
                              const struct pl_audit_events *all)
{
    const int64_t act_s = a->entry->act_s;
    size_t n = 0;
    for (size_t i = 0; i < all->departures; i++)
        n += acts->known_until_s[i] < act_s && act_s <= all->departure[i].left_s + PL_AUDIT_NEAR_S;
    return n;
}

/* Whether `repair` gave further vaults the freeze or deletion that they had missed. */
static bool is_repair_of(const struct act *repair, const struct act *a)
{
    const bool stops = is(a, "kind", "FREEZE") || is(a, "kind", "DELETE");
    return stops && repair && repair->verb == a->verb && !overlap(a, repair);
}

/* For the acts about one subject, oldest first. */
static void count_vaults(struct act **act, size_t n, const struct acts *acts,
                         const struct pl_audit_events *all)
{
    struct act *next_change = NULL;
    struct newcomers later = {0};
    for (size_t i = n; i-- > 0;) {
        struct act *a = act[i];
        a->expected = expected_vaults(a, &later);
        const size_t needed = a->role == RELEASE ? a->expected : a->entry->holders;
        const size_t possible = a->n + all->silent_vaults + count_lost_logs(a, acts, all);
        if (a->n + all->silent_vaults >= a->expected || possible >= needed)
            a->expected = 0;
        if (is_repair_of(next_change, a) && possible + next_change->n >= needed)
            a->expected = next_change->expected = 0;
        if (a->role == CHANGE)
            next_change = a;
        if (a->role == CREATION || a->role == ARRIVAL)
            add_newcomers(&later, a);
    }
}

/* Whether different vaults have logged different outcomes of what seems to be one request. */
static bool contradict(const struct act *a, const struct act *b)
{
    if (!within(a, b, PL_AUDIT_NEAR_S) || overlap(a, b))
        return false;
    if (has(a, "operation") && share(a, b, "operation"))
        return strcmp(a->entry->json, b->entry->json) != 0;
    return share(a, b, "op") && has(a, "error") != has(b, "error");
}

static bool is_doubtful(const struct act *a)
{
    return a->disputed || a->n < a->expected || has(a, "counter_back");
}

/* ---- Steps ----------------------------------------------------------------------------------- */

/* Whether `a` has begun a creation or ceremony that is still waiting for this step. */
static bool continues(const struct act *step, const struct act *a)
{
    if (a > step || a->finished || !within(step, a, PL_AUDIT_APART_S))
        return false;
    return a->role == CREATION || (a->role == OPENING && share(step, a, "ceremony"));
}

static bool is_step_of(const struct act *step, const struct act *a)
{
    if (has(step, "approvers") && !share(step, a, "approvers"))
        return false;
    if (step->role == STEP || step->role == LAST_STEP)
        return continues(step, a);
    if (!within(step, a, PL_AUDIT_NEAR_S))
        return false;
    if (step->role == ARRIVAL)
        return is(step, "kind", "RECEIVED") && is(a, "kind", "TRANSFER");
    if (step->role == LOOK)
        return a->role < ARRIVAL || (is(step, "kind", "READ_POLICY") && is(a, "kind", "DESCRIBE"));
    return step->role == PART && is(a, "kind", "SECRET") && a->role != PART;
}

/* The nearest act that act[i] is a step of, or NULL. */
static struct act *whole_of(struct act **act, size_t n, size_t i)
{
    for (size_t d = 1; d <= WINDOW; d++) {
        if (d <= i && is_step_of(act[i], act[i - d]))
            return act[i - d];
        if (i + d < n && is_step_of(act[i], act[i + d]))
            return act[i + d];
    }
    return NULL;
}

static void fold(struct act *step, struct act *whole)
{
    while (whole->whole)
        whole = whole->whole;
    step->whole = whole;
    whole->steps += 1 + step->steps;
    whole->proved &= step->proved;
}

/* For the acts of one caller about one subject, oldest first. */
static void relate(struct act **act, size_t n, bool shows_steps)
{
    for (size_t i = 0; i < n; i++)
        for (size_t k = i + 1; k < n && k <= i + WINDOW; k++)
            if (contradict(act[i], act[k]))
                act[i]->disputed = act[k]->disputed = true;
    for (size_t i = 0; i < n; i++) {
        struct act *whole = whole_of(act, n, i);
        if (whole && act[i]->role == LAST_STEP)
            whole->finished = whole->role == OPENING || !has(act[i], "step");
        if (whole && !shows_steps && !is_doubtful(act[i]))
            fold(act[i], whole);
    }
}

/* The number of sorted acts from `first` on that have its subject, and if asked its caller. */
static size_t run_length(const struct acts *all, size_t first, bool of_caller)
{
    struct act *const *a = all->sorted + first;
    size_t n = 1;
    while (first + n < all->n && strcmp(a[n]->subject, a[0]->subject) == 0 &&
           (!of_caller || strcmp(a[n]->who, a[0]->who) == 0))
        n++;
    return n;
}

/* ---- Sentences ------------------------------------------------------------------------------- */

static void put_verb(struct pl_wr *w, const struct act *a)
{
    if (a->role == OPENING && !a->finished) {
        put_field(w, "began to ", a, "ceremony");
        /* Rebuilding a lost share of a split secret is logged as a reshare without a commit. */
        pl_wr_str(w, is(a, "ceremony", "reshare") ? " or repair" : "");
    } else if (a->role != OPENING && has(a, "step")) {
        put_field(w, "took the step ", a, "step");
        put_field(w, " to ", a, "ceremony");
    } else if (is(a, "kind", "RECEIVED") && a->entry->needed > 1) {
        pl_wr_str(w, "delivered a share of");
    } else {
        pl_wr_str(w, a->verb->text);
        pl_wr_str(w, a->role == PART ? " a part of" : "");
    }
    if (has(a, "times")) {
        const bool is_once = pl_span_is(raw(a, "times"), "1");
        pl_wr_str(w, " ");
        pl_wr_bytes(w, is_once ? PL_LIT("once") : raw(a, "times"));
        pl_wr_str(w, is_once ? "" : " times");
        put_field(w, " from ", a, "source");
        pl_wr_str(w, is_once ? "" : ", lastly");
    }
    if (has(a, "error")) {
        put_field(w, " the operation ", a, "op");
        pl_wr_str(w, " on");
    }
}

static void put_transfer(struct pl_wr *w, const struct pl_audit_event *entry)
{
    static const char *const before[] = {" to the vault ",
                                         "; an owner declared the replica gone at "};
    for (size_t i = 0; i < entry->transfer_ids; i++)
        put(w, i < 2 ? before[i] : ", ", pl_short_id_of(entry->transfer + i * PL_ID_BYTES).text);
}

/* The last approver of a waiting request presents it, and the vaults log them as its caller. */
static bool is_presented_by_approver(const struct act *a)
{
    char member[FIELD], list[FIELD];
    const char *approvers = pl_audit_field(list, a->entry, "approved_by");
    for (struct pl_span name; pl_text_item(&name, &approvers, ",");)
        if (name.n && pl_span_is(name, pl_audit_field(member, a->entry, "member")))
            return true;
    return false;
}

static void put_requester(struct pl_wr *w, const struct act *a)
{
    char list[FIELD];
    const struct pl_span name =
        principal(pl_audit_field(list, a->entry, "principals"), "requester/");
    if (name.n) {
        pl_wr_str(w, "; ");
        pl_wr_bytes(w, name);
        pl_wr_str(w, " requested this");
    } else if (is_presented_by_approver(a)) {
        pl_wr_str(w, "; the log does not say who requested this");
    }
}

static void put_what(struct pl_wr *w, const struct act *a)
{
    char buffer[FIELD];
    const char *text = pl_audit_field(buffer, a->entry, "text");
    if (is(a, "kind", "HOLD")) {
        pl_wr_str(w, text);
        return;
    }
    if (is(a, "kind", "ROSTER")) {
        pl_wr_str(w, "changed the team");
        put_field(w, " with ", a, "approved_by");
        put(w, is_in_gap(a) ? " " : " in ", text);
        return;
    }
    if (a->verb->kind) {
        put_verb(w, a);
        put(w, " ", a->subject);
    } else {
        put(w, "logged that ", text);
        put(w, ", for ", a->subject);
    }
    put_transfer(w, a->entry);
    put_field(w, ", approved by ", a, has(a, "approved_by") ? "approved_by" : "approvers");
    put_requester(w, a);
    put_field(w, ": ", a, "reason");
    put_field(w, "; THE COUNTER WENT BACK in the passkey of ", a, "counter_back");
}

static void put_vaults(struct pl_wr *w, const struct act *a)
{
    int64_t apart_s = 0;
    pl_wr_str(w, a->disputed ? "THE VAULTS DISAGREE: " : "");
    pl_wr_str(w, a->n < a->expected ? "ONLY " : "");
    if (a->n > 1 && !a->disputed && a->n >= a->expected) {
        for (size_t i = 0; i < a->n; i++)
            if (a->entry[i].when_s - a->entry->act_s > apart_s)
                apart_s = a->entry[i].when_s - a->entry->act_s;
        pl_wr_decimal(w, a->n);
        pl_wr_str(w, apart_s > PL_AUDIT_NEAR_S ? " vaults, " : " vaults agree");
    } else {
        pl_wr_str(w, a->n > 1 ? "vaults" : "vault");
        for (size_t i = 0; i < a->n; i++)
            put(w, i ? ", " : " ", pl_short_id_of(a->entry[i].vault_id).text);
    }
    if (apart_s > PL_AUDIT_NEAR_S) {
        pl_wr_decimal(w, (uint64_t)apart_s);
        pl_wr_str(w, " seconds apart, so perhaps several requests");
    }
    if (a->n < a->expected) {
        pl_wr_str(w, a->role == RELEASE ? " logged it, and the key needs " : " logged it, of ");
        pl_wr_decimal(w, a->expected);
    }
}

static pl_err tell(const struct act *a, const struct pl_audit_wording *order)
{
    char what[5 * FIELD] = "", vaults[FIELD / 2] = "", key[FIELD];
    const bool of_team = pl_audit_is_of_team(pl_audit_field(key, a->entry, "kind"));
    struct pl_wr w = pl_wr_fixed(what, sizeof(what) - 1);
    put_what(&w, a);
    w = pl_wr_fixed(vaults, sizeof(vaults) - 1);
    if (of_team && pl_span_zero(PL_ARR(a->entry->vault_id)))
        pl_wr_str(&w, "from the folder");
    else
        put_vaults(&w, a);
    return order->each(order->arg,
                       &(struct pl_audit_sentence){.when_s = a->entry->act_s,
                                                   .who = a->who,
                                                   .what = what,
                                                   .vaults = vaults,
                                                   .key = pl_audit_field(key, a->entry, "key"),
                                                   .of_team = of_team,
                                                   .steps = a->steps,
                                                   .refused = has(a, "error"),
                                                   .approved = has(a, "approvers"),
                                                   .only_reads = a->role == LOOK,
                                                   .proved = a->proved,
                                                   .doubtful = is_doubtful(a)});
}

pl_err pl_audit_sentences(struct pl_audit_events *all, const struct pl_audit_wording *order)
{
    struct acts acts PL_CLEANUP(acts_free) = {
        .act = calloc(all->n + 1, sizeof(*acts.act)),
        .sorted = (struct act **)calloc(all->n + 1, sizeof(struct act *))};
    PL_REQUIRE(acts.act && acts.sorted, NO_MEMORY);
    pl_audit_events_merge(all);
    for (size_t i = 0; i < all->n; i += acts.act[acts.n - 1].n) {
        struct act *a = &acts.act[acts.n];
        acts.sorted[acts.n++] = a;
        *a = (struct act){.entry = &all->event[i], .n = pl_audit_act_length(all, i)};
        PL_TRY(read_act(a, order));
    }
    follow_logs(&acts);
    find_last_entries(&acts, all);
    qsort((void *)acts.sorted, acts.n, sizeof(struct act *), by_subject);
    for (size_t i = 0, n; i < acts.n; i += n) {
        n = run_length(&acts, i, false);
        count_vaults(acts.sorted + i, n, &acts, all);
    }
    qsort((void *)acts.sorted, acts.n, sizeof(struct act *), by_caller);
    for (size_t i = 0, n; i < acts.n; i += n) {
        n = run_length(&acts, i, true);
        relate(acts.sorted + i, n, order->shows_steps);
    }
    for (size_t i = 0; i < acts.n; i++)
        if (!acts.act[i].whole)
            PL_TRY(tell(&acts.act[i], order));
    return PL_OK;
}
