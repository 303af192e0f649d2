/* What one policy changes about another, told one by one and in words; and who is needed for it. */
#include "test.h"
#include "policy/change.h"
#include "policy/internal.h"
#include "policy/staged.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct pl_crypto *c;

#define HASH(d)                                                                                    \
    d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d d  \
        d d d d d d d d d d d d d d d d d
#define KEY(d)  "{\"kind\":\"key\",\"spki_sha256\":\"" HASH(d) "\"}"
#define TEE(p)  "{\"kind\":\"tee\",\"profiles\":[" p "]}"
#define OIDC(s) "{\"kind\":\"oidc\",\"issuer\":\"https://id.example\",\"sub\":\"" s "\"}"
#define RUNS(d)                                                                                    \
    "{\"tee\":\"sim-sgx\",\"measurements\":{\"mrenclave\":[\"" HASH(d) "\"]},\"platforms\":"       \
                                                                       "\"any\"}"

/* Members of a policy; NULL: those of `plain`. */
struct doc {
    const char *apps, *owner, *managers, *platforms, *profiles, *rules, *more, *quorum;
};
static const struct doc plain = {
    .apps = "\"one\":" TEE("\"p\",\"q\""),
    .owner = "\"me\":" KEY("1"),
    .managers = "\"ann\":" KEY("3") ",\"bea\":" KEY("4"),
    .profiles = "\"p\":" RUNS("a") ",\"q\":" RUNS("b"),
    .rules = "{\"id\":\"use\",\"allow\":[\"export\",\"describe\"],\"to\":[\"apps/one\","
             "\"managers/ann\"]}",
    .platforms = "",
    .more = "",
    .quorum = "\"owner_quorum\":1,",
};

static const char *text_of(const struct doc *d, char salt)
{
    static char out[4][8192];
    static unsigned n;
    char *text = out[n++ % 4];
#define OR(m) (d->m ? d->m : plain.m)
    snprintf(text, sizeof(out[0]),
             "{\"pleiad_policy\":1,\"salt\":\"AAAAAAAAAAAAAAAAAAAA%cA\",%s"
             "\"principals\":{\"apps\":{%s},\"managers\":{%s},\"owner\":{%s},\"platforms\":{%s}},"
             "\"profiles\":{%s},"
             "\"operations\":[%s]%s}",
             salt, OR(quorum), OR(apps), OR(managers), OR(owner), OR(platforms), OR(profiles),
             OR(rules), OR(more));
    return text;
}

static struct pl_policy *load(const struct doc *d, char salt)
{
    struct pl_policy *p = NULL;
    struct pl_refusal why;
    if (!c)
        CHECK_OK(pl_crypto_new(&c));
    if (!CHECK_OK(pl_policy_load(&p, c, pl_span_str(text_of(d, salt)), &why)))
        printf("# %s: %s\n", why.pointer, why.text);
    return p;
}

/* "-/pointer " for what only takes away, "+/pointer " for all else. */
static void tell(void *arg, const struct pl_difference *d)
{
    struct pl_wr *w = arg;
    pl_wr_u8(w, d->narrows ? '-' : '+');
    pl_wr_str(w, d->pointer);
    pl_wr_u8(w, ' ');
}

#define LIFE(m) ",\"lifecycle\":{" m "}"
#define QUOTA(n)                                                                                   \
    ",\"quotas\":[{\"id\":\"q\",\"ops\":[\"export\"],\"max\":" n ",\"per\":\"1h\",\"by\":\"key\"}" \
    "]"
/* ann is asked for approvals, bea may change who manages. */
#define GUARDS                                                                                     \
    ",\"mutability\":{\"profiles\":{\"by\":[\"owner/*\"],\"approvals\":{\"of\":[\"managers/"       \
    "ann\"],"                                                                                      \
    "\"at_least\":1,\"fresh_for\":\"10m\"}},\"lifecycle_acts\":{\"by\":[\"owner/*\"]}}"

#define ALL_SIGN                                                                                   \
    ",\"mutability\":{\"profiles\":{\"by\":[\"owner/*\"],\"approvals\":{\"of\":[\"managers/*\"],"  \
    "\"at_least\":1,\"fresh_for\":\"10m\"}},\"lifecycle_acts\":{\"by\":[\"owner/*\"]}}"
#define STEP_UP                                                                                    \
    "{\"id\":\"use\",\"allow\":[\"export\"],\"to\":[\"managers/ann\"],\"when\":{\"step_up\":{"     \
    "\"fresh_for\":\"10m\"}}}"
#define USE "{\"id\":\"use\",\"allow\":[\"export\"],\"to\":[\"managers/*\"]}"

#define ASKED(id)                                                                                  \
    USE ",{\"id\":\"" id                                                                           \
        "\",\"allow\":[\"describe\"],\"to\":[\"managers/ann\"],\"when\":{\"approvals\":{"          \
        "\"of\":[\"managers/bea\"],\"at_least\":1,\"fresh_for\":\"10m\"}}}"
#define LISTED(guard)                                                                              \
    ",\"mutability\":{\"operations\":{\"by\":[\"owner/*\"]},\"" guard "\":{\"by\":[\"owner/*\"]}}"

#define STAGING(by) ",\"staging\":{\"by\":[" by "]}"
#define RELEASES                                                                                   \
    STAGING("\"platforms/*\"")                                                                     \
    LIFE("\"auto_migrate_to_next_attestation_profile\":{\"after\":\"3d\",\"by\":["                 \
         "\"platforms/*\"]}")                                                                      \
    ",\"mutability\":{\"lifecycle\":{\"by\":[\"owner/*\"]},\"profiles\":{\"by\":[\"owner/*\"]}}"
#define RELEASED "\"ci\":" KEY("7")
#define STILL                                                                                      \
    STAGING("\"platforms/*\"")                                                                     \
    ",\"mutability\":{\"lifecycle\":{\"by\":[\"owner/*\"]},\"profiles\":{\"by\":[\"owner/*\"]}}"

TEST(each_difference_is_told_and_whether_it_only_takes_away)
{
    static const struct {
        struct doc was, is;
        const char *told;
    } rows[] = {
        {{0}, {0}, ""},
        {{.platforms = RELEASED, .more = RELEASES},
         {.platforms = RELEASED, .more = STILL},
         "-/lifecycle/auto_migrate_to_next_attestation_profile "},
        {{.platforms = RELEASED, .more = STILL},
         {.platforms = RELEASED, .more = RELEASES},
         "+/lifecycle/auto_migrate_to_next_attestation_profile "},
        {{0}, {.apps = "\"one\":" TEE("\"p\"")}, "-/principals/apps/one/profiles "},
        {{0}, {.apps = "\"one\":" TEE("\"q\",\"p\"")}, "-/principals/apps/one/profiles "},
        {{.apps = "\"one\":" TEE("\"p\"")}, {0}, "+/principals/apps/one/profiles "},
        {{0}, {.managers = "\"ann\":" KEY("3")}, "-/principals/managers/bea "},
        {{0},
         {.rules = "{\"id\":\"use\",\"deny\":[\"export\",\"describe\"],\"to\":[\"*\"]},{\"id\":"
                   "\"x\",\"allow\":[\"export\"],\"to\":[\"owner/*\"]}"},
         "+/operations/use/allow +/operations/use/to +/operations/use/deny +/operations/x "},
        {{.more = LIFE("\"recoverable\":true")}, {0}, "-/lifecycle/recoverable "},
        {{.more = LIFE("\"recoverable\":true")},
         {.more = LIFE("\"recoverable\":false")},
         "-/lifecycle/recoverable "},
        {{.more = LIFE("\"recoverable\":false")},
         {.more = LIFE("\"recoverable\":true")},
         "+/lifecycle/recoverable "},
        {{.more = LIFE("\"expires\":\"2031-01-01T00:00:00Z\"")}, {0}, "+/lifecycle/expires "},
        {{.more = LIFE("\"expires\":\"2031-01-01T00:00:00Z\"")},
         {.more = LIFE("\"expires\":\"2030-01-01T00:00:00Z\"")},
         "+/lifecycle/expires "},
        {{.more = QUOTA("5")}, {.more = QUOTA("4")}, "-/quotas/q/max "},
        {{.more = QUOTA("4")}, {.more = QUOTA("5")}, "+/quotas/q/max "},
        {{.more = GUARDS},
         {.managers = "\"ann\":" KEY("3"), .more = GUARDS},
         "-/principals/managers/bea "},
        {{0}, {.more = QUOTA("5")}, "-/quotas/q "},
        {{.more = QUOTA("5")}, {0}, "+/quotas/q "},
        /* a rule that demands approvals may be what guards unfreezing or deleting */
        {{.rules = ASKED("one")}, {.rules = USE}, "+/operations/one "},
        {{.rules = ASKED("four")}, {.rules = USE}, "+/operations/four "},
        {{.rules = ASKED("one"), .more = LISTED("profiles")},
         {.rules = USE, .more = LISTED("profiles")},
         "+/operations/one "},
        {{.rules = ASKED("one"), .more = LISTED("lifecycle_acts")},
         {.rules = USE, .more = LISTED("lifecycle_acts")},
         "+/operations/one "},
        {{.rules = ASKED("one"), .more = GUARDS},
         {.rules = USE, .more = GUARDS},
         "-/operations/one "},
        /* the first of all is needed; what comes behind is not */
        {{.more = ALL_SIGN, .apps = "", .rules = USE},
         {.more = ALL_SIGN,
          .apps = "",
          .rules = USE,
          .managers = "\"bea\":" KEY("4"),
          .profiles = "\"p\":" RUNS("a")},
         "+/principals/managers/ann -/profiles/q "},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        char text[1024];
        struct pl_wr w = pl_wr_fixed(text, sizeof(text) - 1);
        struct pl_policy *was = load(&rows[i].was, 'A'), *is = load(&rows[i].is, 'B');
        NEED(CHECK(was && is));
        struct pl_policy_change all = pl_policy_change(was, is, tell, &w);
        text[w.n] = 0;
        if (!CHECK(strcmp(text, rows[i].told) == 0))
            printf("# row %zu: %s\n", i, text);
        CHECK(all.narrows == (w.n > 0 && !strchr(text, '+')) && !all.changes == !w.n);
        pl_policy_free(was);
        pl_policy_free(is);
    }
}

TEST(whoever_joins_is_told_with_what_he_gets)
{
    static const struct doc few = {
        .rules = "{\"id\":\"use\",\"allow\":[\"export\"],\"to\":[\"managers/*\"]}",
        .managers = "\"ann\":" KEY("3"),
    };
    struct doc more = few;
    more.managers = "\"ann\":" KEY("3") ",\"bea\":" KEY("4");
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(16384);
    struct pl_policy *was = load(&few, 'A'), *is = load(&more, 'A');
    NEED(CHECK(was && is));
    CHECK_OK(pl_policy_say_change(&w, was, is));
    pl_wr_u8(&w, 0);
    const char *bea = strstr((char *)w.p, "It WIDENS /principals/managers/bea.");
    CHECK(bea && strstr(bea, "[use] managers/ann or managers/bea may export."));
    pl_policy_free(was);
    pl_policy_free(is);
}

TEST(a_change_in_words_says_each_part_once)
{
    static const struct doc more = {
        .apps = "\"one\":" TEE("\"p\""),
        .rules = "{\"id\":\"use\",\"allow\":[\"export\"],\"to\":[\"apps/one\"]}",
        .more = LIFE(
            "\"recoverable\":true,\"expires\":\"2031-01-01T00:00:00Z\"") ",\"staging\":{\"by\":["
                                                                         "\"managers/"
                                                                         "ann\",\"managers/bea\"]},"
                                                                         "\"mutability\":{"
                                                                         "\"profiles\":{\"by\":["
                                                                         "\"owner/*\"]}}",
    };
    static const char want[] =
        " It WIDENS /lifecycle/expires. A key under this policy is made only with the consent of 1 "
        "of owner/me. It expires at 2031-01-01T00:00:00Z; it may be in backups."
        " It WIDENS /lifecycle/recoverable."
        " It WIDENS /mutability. `profiles` may be changed by owner/me.";
    struct pl_wr w = pl_wr_heap(16384), little = pl_wr_heap(100);
    struct pl_policy *was = load(&(struct doc){0}, 'A'), *is = load(&more, 'A');
    NEED(CHECK(was && is));
    CHECK_OK(pl_policy_say_change(&w, was, is));
    pl_wr_u8(&w, 0);
    CHECK(strstr((char *)w.p, want) != NULL);
    const char *text = (char *)w.p, *rule = strstr(text, "It takes away /operations/use/to.");
    const char *once = strstr(text, "[use] apps/one may export.");
    CHECK(rule && once && once < rule);
    CHECK(rule && !strstr(rule, "[use]")); /* said already */
    const char *app = strstr(text, "It takes away /principals/apps/one/profiles. apps/one is ");
    CHECK(app && strstr(app, "profile p."));
    const char *staging = strstr(text, "It WIDENS /staging. ");
    CHECK(staging && strstr(staging, "managers/ann or managers/bea"));
    CHECK(pl_policy_say_change(&little, was, is) != PL_OK);
    pl_wr_free(&w);
    pl_wr_free(&little);
    pl_policy_free(was);
    pl_policy_free(is);
}

/* What is one part at each depth: a field, a rule, a principal. */
TEST(the_part_that_differs_is_what_is_said)
{
    static const struct {
        struct doc was, is;
        const char *said;
    } rows[] = {
        {{0},
         {.more = LIFE("\"recoverable\":true")},
         " It WIDENS /lifecycle/recoverable. A key under"},
        {{.more = STAGING("\"managers/ann\"")},
         {.more = STAGING("\"managers/*\"")},
         " It WIDENS /staging/by. A new profile may be proposed"},
        {{.platforms = "\"ci\":" KEY("7")},
         {.platforms = "\"ci\":" KEY("8")},
         " It WIDENS /principals/platforms/ci/spki_sha256. platforms/ci is the holder"},
        {{.managers = "\"ann\":" KEY("3")},
         {.managers = "\"ann\":" KEY("5")},
         " It WIDENS /principals/managers/ann/spki_sha256. managers/ann is the holder"},
        /* and, of who joins, all that a star gives him */
        {{.managers = "\"ann\":" KEY("3"), .rules = USE, .more = ALL_SIGN},
         {.rules = USE, .more = ALL_SIGN},
         " Who joins is meant here: [use] managers/ann or managers/bea may export. `profiles` may "
         "be changed by owner/me, with 1 approval of managers/ann or managers/bea"},
        {{.platforms = "\"ci\":" KEY("7"), .more = RELEASES},
         {.platforms = "\"ci\":" KEY("7") ",\"eve\":" KEY("8"), .more = RELEASES},
         " Who joins is meant here: New builds reach the key WITHOUT ITS OWNER"},
        {{.managers = "", .rules = "{\"id\":\"use\",\"allow\":[\"export\"],\"to\":[\"apps/one\"]}"},
         {0},
         " Who joins is meant here: [use] apps/one or managers/ann may"},
        /* whose passkeys confirm is not in `to` */
        {{.managers = "\"ann\":" KEY("3"), .rules = STEP_UP},
         {.rules = STEP_UP},
         " Who joins is meant here: [use] managers/ann may export, if managers/ann or managers/bea "
         "confirmed this very act with a passkey"},
        /* nobody wrote a quorum: it is all of them */
        {{.owner = "\"me\":" KEY("1") ",\"you\":" KEY("2"), .quorum = ""},
         {.quorum = ""},
         " It takes 1 of the owners where it took 2: A key under this policy is made only with the "
         "consent of 1 of owner/me."},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct pl_wr w = pl_wr_heap(16384);
        struct pl_policy *was = load(&rows[i].was, 'A'), *is = load(&rows[i].is, 'A');
        NEED(CHECK(was && is));
        CHECK_OK(pl_policy_say_change(&w, was, is));
        if (!CHECK(memmem(w.p, w.n, rows[i].said, strlen(rows[i].said)) != NULL))
            printf("# %.*s\n", (int)w.n, (char *)w.p);
        pl_wr_free(&w);
        pl_policy_free(was);
        pl_policy_free(is);
    }
}

/* An app without profiles is nobody: who alone may change it must be somebody. */
TEST(a_guard_names_somebody_who_can_be)
{
    static const struct doc ghost = {
        .apps = "\"one\":" TEE(""),
        .more = ",\"mutability\":{\"principals.owner\":{\"by\":[\"apps/one\"]}}"};
    struct pl_policy *p;
    CHECK_ERR(pl_policy_load(&p, c, pl_span_str(text_of(&ghost, 'A')), NULL), POLICY_UNUSABLE);
}

/* The digest that vaults have in common is that of the text with its own parts emptied. */
TEST(what_vaults_have_in_common_is_all_but_salt_and_owners_keys)
{
    static const struct doc two = {.owner = "\"me\":" KEY("1") ",\"you\":" KEY("2")},
                            others = {.owner = "\"me\":" KEY("5") ",\"you\":" KEY("6")};
    uint8_t a[32], b[32], want[32];
    struct pl_policy *p = load(&two, 'A'), *q = load(&others, 'B');
    NEED(CHECK(p && q));
    CHECK_OK(pl_policy_common(c, a, pl_policy_text(p)));
    CHECK_OK(pl_policy_common(c, b, pl_policy_text(q)));
    CHECK_BYTES(PL_ARR(a), PL_ARR(b));
    struct pl_span text = pl_policy_text(p);
    char *blank = malloc(text.n + 1), *to = blank;
    const char *from = (const char *)text.p, *const end = from + text.n;
    static const char *const own[] = {HASH("1"), HASH("2"), "AAAAAAAAAAAAAAAAAAAAAA"};
    while (from < end) {
        size_t skip = 0;
        for (size_t i = 0; i < 3; i++)
            if ((size_t)(end - from) > strlen(own[i]) && memcmp(from, own[i], strlen(own[i])) == 0)
                skip = strlen(own[i]);
        if (!skip)
            *to++ = *from;
        from += skip ? skip : 1;
    }
    CHECK_OK(pl_sha256_one(c, want, pl_span(blank, (size_t)(to - blank))));
    CHECK_BYTES(PL_ARR(a), PL_ARR(want));
    free(blank);
    pl_policy_free(p);
    pl_policy_free(q);
}

TEST(no_document_has_more_owners_than_a_policy)
{
    for (unsigned owners = PL_POLICY_PRINCIPALS; owners <= PL_POLICY_PRINCIPALS + 1; owners++) {
        uint8_t digest[32];
        struct pl_wr w = pl_wr_heap(65536);
        pl_wr_str(&w, "{\"principals\":{\"owner\":{");
        for (unsigned i = 0; i < owners; i++) {
            char one[64];
            snprintf(one, sizeof(one), "%s\"o%u\":{\"spki_sha256\":\"00\"}", i ? "," : "", i);
            pl_wr_str(&w, one);
        }
        pl_wr_str(&w, "}},\"salt\":\"A\"}");
        if (owners > PL_POLICY_PRINCIPALS)
            CHECK_ERR(pl_policy_common(c, digest, pl_wr_span(&w)), POLICY_LIMIT);
        else
            CHECK_OK(pl_policy_common(c, digest, pl_wr_span(&w)));
        pl_wr_free(&w);
    }
}

/* ---- the upgrade gate ---- */

static bool holds(const struct pl_policy *p, const char *what)
{
    struct pl_span text = pl_policy_text(p);
    return memmem(text.p, text.n, what, strlen(what)) != NULL;
}

TEST(a_promoted_name_stands_in_order)
{
    static const struct {
        const char *there, *name, *list;
    } rows[] = {
        {"", "v", "[\"v\"]"},
        {"a,c", "b", "[\"a\",\"b\",\"c\"]"},
        {"ab,ad", "a", "[\"a\",\"ab\",\"ad\"]"},
        {"a,ac", "ab", "[\"a\",\"ab\",\"ac\"]"},
        {"a,b", "bb", "[\"a\",\"b\",\"bb\"]"},
        {"b,bbb", "bb", "[\"b\",\"bb\",\"bbb\"]"},
        {"c,a", "b", "[\"b\",\"c\",\"a\"]"},
        {"b,a", "c", "[\"b\",\"a\",\"c\"]"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        char list[128], profiles[4096], app[256], staged[1024];
        struct pl_wr l = pl_wr_fixed(list, sizeof(list) - 1),
                     some = pl_wr_fixed(profiles, sizeof(profiles) - 1);
        for (const char *s = rows[i].there; *s;) {
            const int n = (int)strcspn(s, ",");
            char one[512];
            snprintf(one, sizeof(one), "%s\"%.*s\"", l.n ? "," : "", n, s);
            pl_wr_str(&l, one);
            snprintf(one, sizeof(one), "%s\"%.*s\":" RUNS("a"), some.n ? "," : "", n, s);
            pl_wr_str(&some, one);
            s += n + (s[n] == ',');
        }
        list[l.n] = profiles[some.n] = 0;
        snprintf(app, sizeof(app), "\"one\":{\"kind\":\"tee\",\"profiles\":[%s]}", list);
        snprintf(staged, sizeof(staged),
                 "{\"app\":\"one\",\"name\":\"%s\",\"profile\":" RUNS(
                     "c") ",\"typ\":\"pleiad-staged-1\"}",
                 rows[i].name);
        struct pl_policy *next = NULL,
                         *p = load(&(struct doc){.apps = app, .profiles = profiles}, 'A');
        NEED(CHECK(p != NULL));
        CHECK_OK(pl_policy_promote(&next, c, p, pl_span_str(staged), NULL));
        if (next && !CHECK(holds(next, rows[i].list)))
            printf("# row %zu\n", i);
        pl_policy_free(next);
        CHECK_ERR(pl_policy_promote(&next, c, p, PL_LIT("{}"), NULL), JSON_MISSING);
        pl_policy_free(p);
    }
}

TEST(a_retirement_says_why_not_and_else_nothing)
{
    struct pl_refusal why = {.text = "as it was"};
    struct pl_policy *next, *p = load(&(struct doc){0}, 'A');
    NEED(CHECK(p != NULL));
    CHECK_OK(pl_policy_retire(&next, c, p, "q", &why));
    CHECK(!holds(next, "\"q\"") && holds(next, "\"profiles\":[\"p\"]"));
    CHECK(strstr(why.text, "needs") == NULL);
    pl_policy_free(next);
    CHECK_ERR(pl_policy_retire(&next, c, p, "z", NULL), POLICY_NAME);
    pl_policy_free(p);
}

/* ---- who is needed, and what is counted ---- */

static bool may(const struct doc *d, const char *name, enum pl_op op)
{
    struct pl_policy *p = load(d, 'A');
    struct pl_facts f = {.op = op};
    if (!p)
        return false;
    for (size_t i = 0; i < pl_policy_principals(p); i++)
        f.is |= (uint64_t)(strcmp(pl_policy_principal(p, i)->name, name) == 0) << i;
    bool allowed = pl_policy_evaluate(p, &f, NULL).verdict == PL_ALLOW;
    pl_policy_free(p);
    return allowed;
}

TEST(whoever_is_needed_for_a_change_reads_the_policy)
{
    static const struct doc guards = {.more = GUARDS},
                            owners = {.more = ",\"mutability\":{\"principals.owner\":{\"by\":["
                                              "\"managers/bea\"]}}"},
                            narrow = {.more = ",\"mutability\":{\"profiles\":{\"by\":[\"owner/"
                                              "*\"]},\"narrow\":{\"by\":[\"owner/*\","
                                              "\"managers/bea\"]}}"};
    CHECK(may(&plain, "me", PL_OP_READ_POLICY) && !may(&plain, "ann", PL_OP_READ_POLICY));
    CHECK(may(&guards, "ann", PL_OP_READ_POLICY) && !may(&guards, "bea", PL_OP_READ_POLICY));
    CHECK(may(&owners, "bea", PL_OP_READ_POLICY) && !may(&owners, "ann", PL_OP_READ_POLICY));
    CHECK(!may(&narrow, "bea", PL_OP_READ_POLICY) && !may(&guards, "ann", PL_OP_AUDIT));
}

/* A rule says who uses the key; somebody else confirms nothing for him. */
TEST(a_step_up_is_signed_by_somebody_of_the_rules_groups)
{
#define STEPS(to)                                                                                  \
    "{\"id\":\"use\",\"allow\":[\"export\"],\"to\":[" to                                           \
    "],\"when\":{\"step_up\":{\"fresh_for\":\"10m\"}}}"
    static const struct doc docs[] = {{.rules = STEPS("\"owner/me\"")},
                                      {.rules = STEPS("\"managers/ann\"")}};
    static const enum pl_group of[] = {PL_GROUP_OWNER, PL_GROUP_MANAGERS};
    for (size_t d = 0; d < 2; d++) {
        struct pl_policy *p = load(&docs[d], 'A');
        NEED(CHECK(p != NULL));
        for (size_t i = 0; i < pl_policy_principals(p); i++) {
            struct pl_facts f = {.op = PL_OP_EXPORT,
                                 .now = {1000, 1000},
                                 .is = pl_policy_group(p, of[d]),
                                 .steps = 1};
            f.step[0] = (struct pl_step_fact){.who = UINT64_C(1) << i, .fits = ~0u, .at_s = 999};
            bool allowed = pl_policy_evaluate(p, &f, NULL).verdict == PL_ALLOW;
            CHECK(allowed == (pl_policy_principal(p, i)->group == of[d]));
        }
        pl_policy_free(p);
    }
}

/* Words about approvals: how many of one issuer can count, and how many of them came. */
static bool hear(void *arg, const struct pl_reason *r)
{
    bool *heard = arg;
    *heard |= strstr(r->text, ", and has 1") != NULL;
    return true;
}

TEST(approvals_are_put_into_words_as_they_count)
{
#define ASKS(n, of)                                                                                \
    "{\"id\":\"use\",\"allow\":[\"export\"],\"to\":[\"managers/"                                   \
    "ann\"],\"when\":{\"all\":[{\"time\":{"                                                        \
    "\"from\":\"1970-01-01T00:00:00Z\"}},{\"approvals\":{\"of\":[" of "],\"at_least\":" n          \
    ",\"fresh_for\":\"10m\"}}]}}"
    static const char people[] =
        "\"ann\":" KEY("3") ",\"bea\":" KEY("4") ",\"o1\":" OIDC("1") ",\"o2\":" OIDC("2");
    static const struct {
        const char *rules;
        bool crowded;
    } rows[] = {{ASKS("1", "\"managers/o1\""), false},
                {ASKS("1", "\"managers/o1\",\"managers/o2\""), true},
                {ASKS("2", "\"managers/bea\",\"managers/o2\""), false}};
    for (size_t i = 0; i < 3; i++) {
        struct pl_wr w = pl_wr_heap(16384);
        struct pl_policy *p = load(&(struct doc){.managers = people, .rules = rows[i].rules}, 'A');
        NEED(CHECK(p != NULL));
        CHECK_OK(pl_policy_render(&w, p));
        CHECK((memmem(w.p, w.n, "up to 1 from one issuer", 23) != NULL) == rows[i].crowded);
        struct pl_facts f = {.op = PL_OP_EXPORT, .now = {1000, 1000}, .is = 1, .approvals = 1};
        struct pl_trace t;
        bool heard = false;
        f.approval[0] = (struct pl_approval_fact){.who = UINT64_MAX, .iat_s = 999};
        pl_policy_evaluate(p, &f, &t);
        pl_policy_explain(p, &f, &t, UINT64_MAX, hear, &heard);
        CHECK(heard == (i == 2)); /* of two */
        pl_wr_free(&w);
        pl_policy_free(p);
    }
}

TEST_MAIN()

#define AUDITS(to, when) "{\"id\":\"look\",\"allow\":[\"audit\"],\"to\":[" to "]" when "}"
#define USES             "{\"id\":\"use\",\"allow\":[\"export\",\"audit\"],\"to\":[\"apps/one\"]},"
#define APPROVED(of)                                                                               \
    ",\"when\":{\"approvals\":{\"of\":[" of "],\"at_least\":1,\"fresh_for\":\"10m\"}}"
#define NEVER_BEFORE(year)                                                                         \
    ",{\"id\":\"no\",\"deny\":[\"audit\"],\"to\":[\"*\"],\"when\":{\"time\":{\"until\":\"" year "-01-01T00:00:00Z\"}}}"

static bool keeps_audit(struct doc was, struct doc is)
{
    struct pl_policy *a PL_CLEANUP(pl_policy_cleanup) = load(&was, 'A');
    struct pl_policy *b PL_CLEANUP(pl_policy_cleanup) = load(&is, 'A');
    return pl_policy_keeps_audit(a, b);
}

TEST(every_way_of_taking_audit_away_is_noticed)
{
    const struct doc both = {.rules = USES AUDITS("\"managers/*\"", "")};
    const struct doc approved = {.rules = USES AUDITS("\"owner/me\"", APPROVED("\"managers/*\""))};
    const struct doc denied = {.rules = USES AUDITS("\"managers/*\"", "") NEVER_BEFORE("2020")};
    const char *const only_ann = "\"ann\":" KEY("3");
    CHECK(keeps_audit(both, both) && keeps_audit(approved, approved) &&
          keeps_audit(denied, denied));
    CHECK(keeps_audit(denied, both));
    CHECK(keeps_audit(approved, (struct doc){.rules = USES AUDITS("\"*\"", "")}));
    CHECK(!keeps_audit(both, denied));
    CHECK(!keeps_audit(
        denied, (struct doc){.rules = USES AUDITS("\"managers/*\"", "") NEVER_BEFORE("2090")}));
    CHECK(!keeps_audit(both, (struct doc){.rules = both.rules, .managers = only_ann}));
    CHECK(!keeps_audit(both, (struct doc){.rules = both.rules,
                                          .managers = "\"ann\":" KEY("3") ",\"bea\":" KEY("5")}));
    CHECK(!keeps_audit((struct doc){.rules = USES AUDITS("\"owner/me\"", "")}, approved));
    CHECK(!keeps_audit(approved, (struct doc){.rules = approved.rules, .managers = only_ann}));
}

TEST(a_build_loses_audit_only_if_others_oversee_it)
{
    struct doc was = {.rules = USES AUDITS("\"managers/*\"", "")};
    struct doc is = {
        .rules = was.rules, .apps = "\"one\":" TEE("\"p\""), .profiles = "\"p\":" RUNS("a")};
    CHECK(keeps_audit(was, is));
    was.rules = is.rules = USES AUDITS("\"owner/me\"", "");
    CHECK(!keeps_audit(was, is));
    CHECK(keeps_audit(is, was));
}
