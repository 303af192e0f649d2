/* What somebody reads before he promotes a profile. It is computed here, from the policy that
 * stands and the document, by the code with which a vault computes it. */
#include "tools/profile.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

enum { TEXT_MAX = 1 << 20 };

/* A sentence without its number. */
static struct pl_span next_sentence(struct pl_span *text)
{
    const uint8_t *end = memchr(text->p, '\n', text->n);
    size_t n = end ? (size_t)(end - text->p) : text->n, at = 0;
    struct pl_span line = pl_span(text->p, n);
    *text = pl_span(text->p + n + (end != NULL), text->n - n - (end != NULL));
    while (at < n && (isdigit(line.p[at]) || line.p[at] == '.'))
        at++;
    return pl_span(line.p + at, n - at);
}

/* The words `before` `name`, and no longer name. */
static bool speaks_of(struct pl_span s, const char *before, struct pl_span name)
{
    size_t b = strlen(before);
    for (size_t i = 0; i + b + name.n <= s.n; i++) {
        uint8_t after = i + b + name.n < s.n ? s.p[i + b + name.n] : ' ';
        if (memcmp(s.p + i, before, b) == 0 && memcmp(s.p + i + b, name.p, name.n) == 0 &&
            !isalnum(after) && after != '-' && after != '_')
            return true;
    }
    return false;
}

static bool has_sentence(struct pl_span text, struct pl_span wanted)
{
    while (text.n)
        if (pl_span_eq(next_sentence(&text), wanted))
            return true;
    return false;
}

static bool profile_of_app(struct pl_span s, struct pl_span policy, struct pl_span app)
{
    struct pl_json j;
    struct pl_span key, name;
    pl_json_init(&j, pl_json_member(pl_json_member(policy, "principals"), "apps"));
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        struct pl_span one, list;
        struct pl_json in;
        bool it = pl_span_eq(key, app);
        if (!pl_json_raw(&j, &one) || !it)
            continue;
        list = pl_json_member(one, "profiles");
        pl_json_init(&in, list);
        for (pl_json_array(&in); pl_json_item(&in);)
            if (pl_json_plain(&in, &name) && speaks_of(s, " Profile ", name))
                return true;
    }
    return false;
}

/* The policies that a promotion would change, as sentences. */
struct old {
    struct pl_wr at[PL_VAULTS_MAX];
    size_t n;
};
static void old_end(struct old *o)
{
    for (size_t i = 0; i < o->n; i++)
        pl_wr_free(&o->at[i]);
}

static bool changes_at(const struct tool_profiles *p, size_t i)
{
    return !pl_admin_report(p->s.admin)->vault[i].why && pl_admin_vault_at(p->s.admin, i)->due;
}

static pl_err say_old(struct old *o, const struct tool_profiles *p)
{
    for (size_t i = 0; i < p->s.vaults; i++) {
        if (!changes_at(p, i))
            continue;
        o->at[o->n] = pl_wr_heap(TEXT_MAX);
        PL_TRY(pl_policy_render(&o->at[o->n++], p->s.at[i].was));
    }
    return PL_OK;
}

/* What concerns the app in the policy that would be. A sentence is new unless each vault says that
 * it stands: one alone cannot hide what is. */
static pl_err print_sentences(FILE *f, const struct tool *t, const struct tool_profiles *p,
                              const struct pl_policy *is, struct pl_span app)
{
    struct old old PL_CLEANUP(old_end) = {.n = 0};
    struct pl_wr new PL_CLEANUP(pl_wr_free) = pl_wr_heap(TEXT_MAX);
    PL_TRY(say_old(&old, p));
    PL_TRY(pl_policy_render(&new, is));
    for (struct pl_span text = pl_wr_span(&new); text.n;) {
        struct pl_span s = next_sentence(&text);
        bool stays = true;
        if (!speaks_of(s, "apps/", app) && !profile_of_app(s, pl_policy_text(is), app))
            continue;
        for (size_t i = 0; i < old.n; i++)
            stays = stays && has_sentence(pl_wr_span(&old.at[i]), s);
        (void)fprintf(f, "%s%s%s%.*s\n", tool_tint(t, stays ? TOOL_PLAIN : TOOL_WARN),
                      stays ? "   " : "new", tool_tint(t, TOOL_PLAIN), (int)s.n, (const char *)s.p);
    }
    return PL_OK;
}

/* A text of the document, which is canonical: no control characters. */
static void print_text(FILE *f, const char *what, struct pl_span value)
{
    if (value.n)
        (void)fprintf(f, "%s %.*s\n", what, (int)value.n, (const char *)value.p);
}

static const struct pl_api_pending_profile *proposal_at(const struct tool_profiles *p, size_t i)
{
    char id[65];
    for (size_t k = 0; k < p->at[i].m.profiles.n; k++) {
        pl_hex(id, PL_ARR(p->at[i].m.profiles.v[k].id));
        if (strcmp(id, pl_admin_planned(p->s.admin)->id) == 0)
            return &p->at[i].m.profiles.v[k];
    }
    return NULL;
}

static void print_proposer(FILE *f, const struct pl_api_pending_profile *one)
{
    (void)fputs("by ", f);
    for (const char *c = one->by; *c; c++)
        (void)fputc(*c > ' ' && *c < 0x7f ? *c : '?', f);
}

/* Each vault's word, which may be anything. */
static void print_origin(FILE *f, const struct tool_profiles *p, size_t i,
                         const struct pl_api_pending_profile *one)
{
    char vault[65], caller[65], from[PL_TIME_LEN + 1], until[PL_TIME_LEN + 1];
    pl_hex(vault, PL_ARR(pl_admin_key(p->s.admin)->vault[i].place.vault_id));
    pl_hex(caller, PL_ARR(one->caller));
    pl_time_format(from, one->staged_latest);
    pl_time_format(until, one->expires);
    (void)fprintf(f, "  vault %.8s: ", vault);
    print_proposer(f, one);
    (void)fprintf(f, ", not later than %s, over a connection with key %.16s; until %s\n", from,
                  caller, until);
    if (!one->has_released_from)
        return;
    pl_time_format(from, one->released_from);
    (void)fprintf(f,
                  "    from %s, its proposer may promote it without the owner; prevent that with "
                  "`pleiad profile revoke`\n",
                  from);
}

static void print_origins(FILE *f, const struct tool_profiles *p, bool brief)
{
    const struct pl_api_pending_profile *last = NULL;
    for (size_t i = 0; i < p->s.vaults; i++) {
        const struct pl_api_pending_profile *one = proposal_at(p, i);
        if (one && !brief)
            print_origin(f, p, i, one);
        if (!one || !brief ||
            (last && !strcmp(last->by, one->by) &&
             last->has_released_from == one->has_released_from))
            continue;
        (void)fputs("  ", f);
        print_proposer(f, one);
        (void)fputs(
            one->has_released_from ? ", who may later promote it without the owner\n" : "\n", f);
        last = one;
    }
}

pl_err tool_profile_review(FILE *f, const struct tool *t, const struct tool_profiles *p)
{
    const char *id = pl_admin_planned(p->s.admin)->id;
    const struct pl_span document = tool_span(pl_admin_planned(p->s.admin)->document);
    struct pl_span app = pl_json_member(document, "app");
    app = pl_span_sub(app, 1, app.n - 2);
    (void)fprintf(f, "%s was proposed, according to each vault:\n", id);
    print_origins(f, p, tool_flag(t, "all"));
    (void)fprintf(f, "Unverified information from the proposer:\n");
    print_text(f, "  claims", pl_json_member(document, "claims"));
    print_text(f, "  note  ", pl_json_member(document, "note"));
    for (size_t i = 0; i < p->s.vaults; i++) {
        if (!changes_at(p, i))
            continue;
        if (pl_span_is(app, "@vault")) {
            print_text(f, "The vault profile:", pl_json_member(document, "profile"));
            (void)fprintf(
                f, "After promotion, the key could be moved or replicated to such vaults.\n");
            return PL_OK;
        }
        (void)fprintf(f, "After promotion, the policy for apps/%.*s would be:\n", (int)app.n,
                      (const char *)app.p);
        return print_sentences(f, t, p, p->s.at[i].next, app);
    }
    (void)fprintf(f, "It is already promoted at every vault that responded.\n");
    return PL_OK;
}
