#include "integrations/locksmith/env.h"

#include <stdlib.h>
#include <string.h>

void pl_ls_variables_free(struct pl_ls_variables *list)
{
    for (size_t i = 0; i < list->n; i++)
        pl_wr_free(&list->at[i].value);
    free(list->at);
    *list = (struct pl_ls_variables){0};
}

static bool is_name(struct pl_span name)
{
    for (size_t i = 0; i < name.n; i++) {
        uint8_t c = name.p[i];
        bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
        if (!letter && !(i > 0 && c >= '0' && c <= '9'))
            return false;
    }
    return name.n > 0 && name.n <= PL_LS_VARIABLE_NAME_MAX;
}

pl_err pl_ls_variable_add(struct pl_ls_variables *list, struct pl_span name)
{
    pl_failure_clear();
    PL_REQUIRE(is_name(name), VARIABLE_NAME);
    PL_LS_REQUIRE(list->n < PL_LS_VARIABLES_MAX, LOCKSMITH_LIMIT, "more than %d variables",
                  PL_LS_VARIABLES_MAX);
    if (list->n == list->capacity) {
        size_t capacity = 2 * list->capacity + 16;
        struct pl_ls_variable *grown = reallocarray(list->at, capacity, sizeof(*grown));
        PL_REQUIRE(grown, NO_MEMORY);
        list->at = grown;
        list->capacity = capacity;
    }
    struct pl_ls_variable *v = &list->at[list->n++];
    *v = (struct pl_ls_variable){.value = pl_wr_heap(PL_LIMIT_SECRET_VALUE_BYTES)};
    memcpy(v->name, name.p, name.n);
    return PL_OK;
}

pl_err pl_ls_value_check(const struct pl_wr *value)
{
    PL_LS_REQUIRE(!value->bad, VARIABLE_VALUE, "it has more than %d bytes",
                  PL_LIMIT_SECRET_VALUE_BYTES);
    PL_LS_REQUIRE(!value->n || !memchr(value->p, 0, value->n), VARIABLE_VALUE,
                  "it contains a NUL byte; encode it, for example as base64");
    return PL_OK;
}

struct parser {
    struct pl_span rest;
    size_t line;
};

static bool is_blank(uint8_t c) { return c == ' ' || c == '\t'; }

static uint8_t take(struct parser *p)
{
    uint8_t c = p->rest.p[0];
    p->rest = pl_span(p->rest.p + 1, p->rest.n - 1);
    p->line += c == '\n';
    return c;
}

static struct pl_span take_line(struct parser *p)
{
    p->line++;
    return pl_ls_line(&p->rest);
}

/* Called after a backslash. One that begins no escape stands for itself. */
static uint8_t take_escape(struct parser *p)
{
    static const char from[] = "nrt\"$`\\", to[] = "\n\r\t\"$`\\";
    const char *found = p->rest.n ? memchr(from, p->rest.p[0], sizeof(from) - 1) : NULL;
    if (!found)
        return '\\';
    (void)take(p);
    return (uint8_t)to[found - from];
}

static pl_err read_quoted(struct pl_wr *value, struct parser *p)
{
    uint8_t quote = take(p);
    for (;;) {
        PL_LS_REQUIRE(p->rest.n, ENV_FILE, "the closing quote is missing");
        uint8_t c = take(p);
        if (c == quote)
            break;
        pl_wr_u8(value, c == '\\' && quote == '"' ? take_escape(p) : c);
    }
    struct pl_span after = pl_ls_trim(take_line(p));
    PL_LS_REQUIRE(!after.n || after.p[0] == '#', ENV_FILE, "text follows the closing quote");
    return PL_OK;
}

/* A comment begins with a # that follows a blank. */
static void read_unquoted(struct pl_wr *value, struct pl_span text)
{
    for (size_t i = 1; i < text.n; i++)
        if (text.p[i] == '#' && is_blank(text.p[i - 1]))
            text.n = i;
    pl_wr_bytes(value, pl_ls_trim(text));
}

static pl_err read_assignment(struct pl_ls_variables *list, struct parser *p)
{
    struct pl_span after = p->rest, line = pl_ls_trim(pl_ls_line(&after));
    if (!line.n || line.p[0] == '#') {
        (void)take_line(p);
        return PL_OK;
    }
    const uint8_t *equals = memchr(line.p, '=', line.n), *end = p->rest.p + p->rest.n;
    PL_LS_REQUIRE(equals, ENV_FILE, "there is no =");
    struct pl_span name = pl_ls_trim(pl_span(line.p, (size_t)(equals - line.p)));
    if (pl_ls_skip(&name, "export ") || pl_ls_skip(&name, "export\t"))
        name = pl_ls_trim(name);
    PL_TRY(pl_ls_variable_add(list, name));
    struct pl_ls_variable *v = &list->at[list->n - 1];
    struct pl_span raw = pl_span(equals + 1, (size_t)(line.p + line.n - equals - 1));
    struct pl_span text = pl_ls_trim(raw);
    v->line = p->line;
    if (text.n && (text.p[0] == '"' || text.p[0] == '\'')) {
        p->rest = pl_span(text.p, (size_t)(end - text.p));
        PL_TRY(read_quoted(&v->value, p));
    } else {
        read_unquoted(&v->value, raw);
        (void)take_line(p);
    }
    return pl_ls_value_check(&v->value);
}

pl_err pl_ls_env_parse(struct pl_ls_variables *list, struct pl_span text)
{
    for (struct parser p = {text, 1}; p.rest.n;) {
        size_t line = p.line;
        PL_TRY(PL_LS_EXPLAIN(read_assignment(list, &p), "line %zu", line));
    }
    return PL_OK;
}

/* Appends one character or one quoted part. False if a shell would do more than remove quotes. */
static bool unquote_part(struct pl_wr *out, struct parser *p)
{
    const uint8_t first = take(p);
    if (first != '\'' && first != '"') {
        pl_wr_u8(out, first);
        return first > ' ' && !strchr("\\$`|&;<>(){}*?[#~", first);
    }
    while (p->rest.n) {
        uint8_t c = take(p);
        if (c == first)
            return true;
        if (first == '"' && (c == '$' || c == '`'))
            return false;
        if (first == '"' && c == '\\' && p->rest.n && p->rest.p[0] &&
            strchr("\"\\$`", p->rest.p[0]))
            c = take(p);
        pl_wr_u8(out, c);
    }
    return false;
}

bool pl_ls_unquote(struct pl_wr *out, struct pl_span word)
{
    const size_t before = out->n;
    for (struct parser p = {word, 1}; p.rest.n;)
        if (!unquote_part(out, &p)) {
            out->n = before;
            return false;
        }
    return true;
}

void pl_ls_env_export(struct pl_wr *out, const struct pl_ls_variables *list)
{
    for (size_t i = 0; i < list->n; i++) {
        const struct pl_wr *value = &list->at[i].value;
        pl_wr_str(out, "export ");
        pl_wr_str(out, list->at[i].name);
        pl_wr_str(out, "='");
        for (size_t j = 0; j < value->n; j++) {
            if (value->p[j] == '\'')
                pl_wr_str(out, "'\\''");
            else
                pl_wr_u8(out, value->p[j]);
        }
        pl_wr_str(out, "'\n");
    }
}
