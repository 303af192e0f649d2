/* The reference part of docs/POLICY.md, from the tables that the vault runs on: copies the
 * document, and between each line <!-- table: NAME --> and the next <!-- end --> writes that table
 * anew.
 *
 *     policy_docs docs/POLICY.md > new
 *
 * What people read of a row stands in texts[] here, so that the tables stay small; a row without a
 * text ends it, and so does a text without a row. */
#include "policy/policy.h"
#include "vault/vault.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct text {
    const char *table, *row, *says;
    bool used;
} texts[] = {
#define TEXT(table, row, says) {table, row, says, false},
#include "policy_docs.def"
#undef TEXT
};
enum { TEXTS = sizeof(texts) / sizeof(texts[0]) };

static _Noreturn void stop(const char *table, const char *row, const char *why)
{
    fprintf(stderr, "tests/unit/policy_docs.def: %s %s: %s\n", table, row, why);
    exit(1);
}

static const char *says(const char *table, const char *row)
{
    for (size_t i = 0; i < TEXTS; i++)
        if (strcmp(texts[i].table, table) == 0 && strcmp(texts[i].row, row) == 0) {
            texts[i].used = true;
            return texts[i].says;
        }
    stop(table, row, "a row without a text");
}

static void head(const char *columns, unsigned n)
{
    printf("| %s |\n|", columns);
    while (n-- > 0)
        printf("---|");
    printf("\n");
}

/* ---- policy ---- */

static void fields(void)
{
    head("Field | Required | Meaning", 3);
#define PL_FIELD(name, word, required, load)                                                       \
    printf("| `%s` | %s | %s |\n", word, (required) ? "yes" : "", says("field", word));
#include "policy/field.def"
#undef PL_FIELD
}

static void groups(void)
{
    head("Group | Who | Usable in rules", 3);
#define PL_GROUP(name, word, rules)                                                                \
    printf("| `%s` | %s | %s |\n", word, says("group", word),                                      \
           (rules) ? "yes" : "only in `staging`");
#include "policy/group.def"
#undef PL_GROUP
}

/* The members of one form of principal, those that it need not have in brackets. */
static void members(enum pl_kind kind)
{
    const char *comma = "";
#define IN(name) (1u << PL_KIND_##name)
#define PL_MEMBER(word, needs, may, load)                                                          \
    if ((((needs) | (may)) >> kind & 1) != 0) {                                                    \
        printf("%s%s`%s`%s", comma, ((may) >> kind & 1) != 0 ? "(" : "", word,                     \
               ((may) >> kind & 1) != 0 ? ")" : "");                                               \
        comma = ", ";                                                                              \
    }
#include "policy/member.def"
#undef PL_MEMBER
#undef IN
}

static void kinds(void)
{
    head("`kind` | Fields | Matches when", 3);
#define PL_KIND(name, word, mark)                                                                  \
    printf("| `%s` | ", word);                                                                     \
    members(PL_KIND_##name);                                                                       \
    printf(" | %s |\n", says("kind", mark));
#include "policy/kind.def"
#undef PL_KIND
}

static void conditions(void)
{
    head("Condition | Form | True when | Usable in", 4);
#define PL_COND(name, word, withheld, load, next)                                                  \
    printf("| `%s` | %s | %s | %s |\n", word, says("form", word), says("condition", word),         \
           (withheld) ? "allow rules, not under `not`" : "anywhere");
#include "policy/cond.def"
#undef PL_COND
}

static void guards(void)
{
    static const char FIELD[] = "Changes to that field", ACT[] = "Delete, restore and destroy",
                      NARROW[] = "Freeze, retire, revoke, and "
                                 "changes that only remove rights",
                      DERIVED[] = "Unfreeze; cannot be listed, and follows `profiles`",
                      MOVE[] = "Replicate and hand over, among the accepted vault profiles";
    static const char NOBODY[] = "Nobody", BUILDS[] = "As `vault_profiles`",
                      OWNERS[] = "The owners' quorum",
                      STRICTEST[] = "The owners' quorum, with the largest sets of approvals "
                                    "that the policy requires anywhere";
    head("Entry | Governs | If it is not listed", 3);
    const struct {
        const char *word, *governs, *absent;
    } rows[] = {
#define PL_GUARD(name, word, kind, absent) {word, kind, absent},
#include "policy/guard.def"
#undef PL_GUARD
    };
    const size_t n = sizeof(rows) / sizeof(*rows);
    for (size_t i = 0; i < n; i++) { /* neighbours that differ only in their name share a row */
        const bool joins = i > 0 && rows[i - 1].governs == rows[i].governs;
        printf("%s`%s`", joins ? ", " : "| ", rows[i].word);
        if (i + 1 == n || rows[i + 1].governs != rows[i].governs)
            printf(" | %s | %s |\n", rows[i].governs, rows[i].absent);
    }
}

/* ---- keys ---- */

static void operations(void)
{
    static const char *const ruled[PL_RULED_COUNT] = {
        [PL_RULED_NOBODY] = "being a principal of the key",
        [PL_RULED_BIRTH] = "the owners' quorum",
        [PL_RULED_OPERATIONS] = "`operations`",
        [PL_RULED_CHANGED] = "`mutability` of each field that changes, or `narrow`",
        [PL_RULED_STAGING] = "`staging`",
        [PL_RULED_PROFILES] = "`mutability.profiles`",
        [PL_RULED_THAW] = "`mutability.profiles`",
        [PL_RULED_NARROW] = "`mutability.narrow`",
        [PL_RULED_VAULT_PROFILES] = "`mutability.transfer`",
        [PL_RULED_LIFECYCLE] = "`mutability.lifecycle_acts`",
    };
    head("Operation | Effect | Governed by", 3);
    for (unsigned op = 1; op < PL_OP_COUNT; op++) {
        const struct pl_op_row *row = pl_op_row((enum pl_op)op);
        printf("| `%s` | %s | %s |\n", row->word, says("operation", row->word), ruled[row->ruled]);
    }
}

static void types(void)
{
    head("Key type | Description", 2);
#define PL_KEY_TYPE(name, word, ...) printf("| `%s` | %s |\n", word, says("type", word));
#include "key/type.def"
#undef PL_KEY_TYPE
}

/* ---- the document ---- */

static const struct {
    const char *name;
    void (*write)(void);
} tables[] = {
    {"fields", fields}, {"groups", groups},         {"kinds", kinds}, {"conditions", conditions},
    {"guards", guards}, {"operations", operations}, {"types", types}};
enum { TABLES = sizeof(tables) / sizeof(tables[0]) };

int main(int argc, char **argv)
{
    char line[4096], name[32];
    bool inside = false;
    size_t written = 0;
    FILE *f = argc == 2 ? fopen(argv[1], "r") : NULL;
    while (f && fgets(line, sizeof(line), f)) {
        inside = inside && strcmp(line, "<!-- end -->\n") != 0;
        if (!inside)
            fputs(line, stdout);
        if (sscanf(line, "<!-- table: %31[a-z] -->", name) != 1)
            continue;
        size_t i = 0;
        while (i < TABLES && strcmp(tables[i].name, name) != 0)
            i++;
        if (i == TABLES)
            stop("document", name, "there is no such table");
        tables[i].write();
        inside = true;
        written++;
    }
    for (size_t i = 0; i < TEXTS; i++)
        if (!texts[i].used)
            stop(texts[i].table, texts[i].row,
                 "a text without a row, or a table that is not in the document");
    return f && !inside && written == TABLES ? 0 : 1;
}
