/* JSON: places for error messages, and undoing a reformatting. */
#include "platform/input/internal.h"

#include <stdio.h>
#include <string.h>

struct pl_input_place pl_input_place_of(struct pl_span text, const uint8_t *at)
{
    struct pl_input_place place = {1, 1};
    for (const uint8_t *p = text.p; p < at; p++) {
        if (*p == '\n')
            place = (struct pl_input_place){place.line + 1, 1};
        else if ((*p & 0xc0) != 0x80)
            place.column++;
    }
    return place;
}

static bool has_broken_string(struct pl_span text)
{
    bool quoted = false;
    for (size_t i = 0; i < text.n; i++) {
        if (quoted && text.p[i] == '\n')
            return true;
        quoted ^= text.p[i] == '"';
        i += quoted && text.p[i] == '\\';
    }
    return false;
}

/* The likely cause of a syntax error at this offset. */
static const char *syntax_cause(struct pl_span text, size_t at)
{
    static const char comments[] = "JSON has no comments";
    static const char quotes[] = "strings need straight double quotes";
    static const char *const rows[][2] = {
        {"#", comments},        {"//", comments},           {"/*", comments},
        {"'", quotes},          {"\xe2\x80\x9c", quotes},   {"\xe2\x80\x9d", quotes},
        {"`", PL_REMEDY_FENCE}, {">", PL_REMEDY_QUOTATION}, {"\xc2\xa0", PL_REMEDY_NO_BREAK_SPACE},
    };
    const struct pl_span before = pl_trimmed(pl_span(text.p, at));
    struct pl_span rest = pl_trimmed(pl_input_after(text, at));
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        if (pl_input_skip(&rest, rows[i][0]))
            return rows[i][1];
    if (before.n == 0)
        return pl_text_from(rest, "{").n ? "remove the text before the opening brace" : "";
    if (has_broken_string(text))
        return "a line ends inside a string; if a mail program has wrapped the lines, get the "
               "file as an attachment, and otherwise add the missing quote";
    if (rest.n == 0)
        return "";
    const uint8_t last = before.p[before.n - 1], next = rest.p[0];
    if (last == ',' && (next == '}' || next == ']'))
        return "remove the comma before this bracket";
    if (!strchr(",:[{", last) && strchr("\"{[", next))
        return "a comma or colon is missing before this, or a bracket is misplaced";
    return "";
}

static pl_err check(struct pl_span text, const char *path, bool wide)
{
    struct pl_json j;
    char pointer[PL_JSON_POINTER_MAX], cause[PL_JSON_POINTER_MAX + 192];
    (wide ? pl_json_init_wide : pl_json_init)(&j, text);
    pl_json_skip(&j);
    const pl_err e = pl_json_end(&j);
    if (e == PL_OK)
        return e;
    const size_t at = text.n ? (size_t)(j.p - text.p) : 0;
    const char *why = pl_err_code(e) == PL_E_JSON_SYNTAX ? syntax_cause(text, at) : "";
    if (pl_trimmed(text).n == 0)
        return pl_input_blame(e, path, pl_input_place_of(text, j.p), "the file is empty");
    pl_json_pointer(&j, pointer, sizeof(pointer));
    snprintf(cause, sizeof(cause), "at %s%s%s", *pointer ? pointer : "the document",
             *why ? ": " : "", why);
    return pl_input_blame(e, path, pl_input_place_of(text, j.p), cause);
}

pl_err pl_input_json_check(struct pl_span text, const char *path)
{
    return check(text, path, false);
}

pl_err pl_input_json_check_wide(struct pl_span text, const char *path)
{
    return check(text, path, true);
}

/* The value that one step of a pointer names; empty when there is none. */
static struct pl_span step_into(struct pl_span value, struct pl_span step)
{
    char name[PL_JSON_POINTER_MAX];
    struct pl_span item = {0};
    struct pl_json j;
    uint64_t index = 0;
    size_t n = 0;
    for (size_t i = 0; i < step.n && n + 1 < sizeof(name); i++) {
        if (step.p[i] == '~' && i + 1 < step.n)
            name[n++] = step.p[++i] == '1' ? '/' : '~';
        else
            name[n++] = (char)step.p[i];
    }
    name[n] = 0;
    if (value.p[0] != '[' || pl_undecimal(&index, step) != PL_OK)
        return pl_json_member(value, name);
    pl_json_init(&j, value);
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);)
        if (index-- == 0)
            return item;
    return pl_span(NULL, 0);
}

struct pl_input_place pl_input_locate(struct pl_span text, const char *pointer)
{
    struct pl_span value = pl_trimmed(text);
    if (value.n == 0)
        return (struct pl_input_place){0};
    while (*pointer++ == '/') {
        const size_t n = strcspn(pointer, "/");
        const struct pl_span inner = step_into(value, pl_span(pointer, n));
        if (inner.n == 0)
            break;
        value = inner;
        pointer += n;
    }
    return pl_input_place_of(text, value.p);
}

static bool has_canonical_form(struct pl_span json)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * json.n + 64);
    return pl_jcs_wide(&out, json) == PL_OK;
}

/* The first member or element that has no canonical form; empty when there is none. */
static struct pl_span uncanonical_child(struct pl_span json)
{
    struct pl_json j;
    struct pl_span key, child;
    pl_json_init_wide(&j, json);
    const bool object = pl_json_peek(&j) == PL_JSON_OBJECT;
    bool more = object ? pl_json_object(&j) : pl_json_array(&j);
    while (more) {
        more = (object ? pl_json_key(&j, &key) : pl_json_item(&j)) && pl_json_raw(&j, &child);
        if (more && !has_canonical_form(child))
            return child;
    }
    return pl_span(NULL, 0);
}

pl_err pl_input_json_strict(struct pl_span text, const char *path)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * text.n + 64);
    struct pl_span value = text;
    const pl_err e = pl_jcs_wide(&out, text);
    if (e == PL_OK)
        return e;
    for (struct pl_span child; (child = uncanonical_child(value)).n > 0;)
        value = child;
    return pl_input_blame(e, path, pl_input_place_of(text, value.p), "");
}

void pl_input_canonical(struct pl_wr *file)
{
    pl_input_text(file);
    pl_input_mail(file);
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * file->n + 64);
    if (pl_jcs(&out, pl_wr_span(file)) == PL_OK || out.bad)
        pl_input_replace(file, &out);
    else
        pl_input_compact(file);
}

void pl_input_compact(struct pl_wr *file)
{
    struct pl_wr out PL_CLEANUP(pl_wr_free) = pl_wr_heap(file->n + 1);
    bool quoted = false, escaped = false;
    for (size_t i = 0; i < file->n; i++) {
        const uint8_t c = file->p[i];
        if (quoted || !pl_input_is_space(c))
            pl_wr_u8(&out, c);
        quoted ^= c == '"' && !escaped;
        escaped = c == '\\' && !escaped;
    }
    pl_input_replace(file, &out);
}
