/* The structural difference of two JSON documents, path by path. */
#include "client/approvals/roster_display.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATH_BYTES = 1 << 20, LINE_BYTES = 2048 };

void pl_display_text(struct pl_wr *w, struct pl_span text)
{
    char escaped[8];
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] >= ' ' && text.p[i] <= '~') {
            pl_wr_u8(w, text.p[i]);
            continue;
        }
        (void)snprintf(escaped, sizeof(escaped), "\\x%02x", text.p[i]);
        pl_wr_str(w, escaped);
    }
}

void pl_display_line(struct pl_wr *w, const char *format, ...)
{
    char *line;
    va_list args;
    va_start(args, format);
    const int n = vasprintf(&line, format, args);
    va_end(args);
    w->bad |= n < 0;
    if (n < 0)
        return;
    pl_wr_str(w, w->n ? "\n" : "");
    pl_display_text(w, pl_span(line, (size_t)n));
    free(line);
}

/* ---- The members of an object, or the elements of an array ----------------------------------- */

struct children {
    struct pl_span *id, *value;
    size_t n, room;
};

/* Makes room for the children of this text, each of which takes at least two bytes. */
static struct children children_for(struct pl_span text)
{
    const size_t room = text.n / 2 < PL_JSON_WIDE_KEYS ? text.n / 2 : PL_JSON_WIDE_KEYS;
    struct pl_span *all = malloc((2 * room + 1) * sizeof(*all));
    return all ? (struct children){all, all + room, 0, room} : (struct children){0};
}

static void children_free(struct children *c) { free(c->id); }

static uint8_t first_byte(struct pl_span value) { return value.n ? value.p[0] : 0; }

static struct pl_span identity(struct pl_span element)
{
    static const char *const names[] = {"fingerprint", "vault_id", "public_key", "from", "name"};
    for (size_t i = 0; first_byte(element) == '{' && i < sizeof(names) / sizeof(*names); i++) {
        const struct pl_span id = pl_json_member(element, names[i]);
        if (id.n)
            return id;
    }
    return element;
}

/* A member's name as it is written, from the text between the previous value and its own. */
static struct pl_span name_between(const uint8_t *from, const uint8_t *to)
{
    const uint8_t *opening = memchr(from, '"', (size_t)(to - from));
    const uint8_t *closing = memrchr(from, '"', (size_t)(to - from));
    PL_ASSERT(opening && closing);
    return pl_span(opening + 1, (size_t)(closing - opening - 1));
}

/* Returns c->n if there is none. */
static size_t find(const struct children *c, struct pl_span id)
{
    size_t i = 0;
    while (i < c->n && !pl_span_eq(c->id[i], id))
        i++;
    return i;
}

/* False unless the value is absent, or is such a container and its children can be told apart. */
static bool split(struct children *out, struct pl_span text, bool is_object)
{
    const uint8_t *end = text.p;
    struct pl_span key, value;
    struct pl_json j;
    if (!text.n)
        return true;
    pl_json_init_wide(&j, text);
    (is_object ? pl_json_object : pl_json_array)(&j);
    while ((is_object ? pl_json_key(&j, &key) : pl_json_item(&j)) && pl_json_raw(&j, &value)) {
        const struct pl_span id = is_object ? name_between(end, value.p) : identity(value);
        if (out->n == out->room || find(out, id) < out->n)
            return false;
        out->id[out->n] = id;
        out->value[out->n++] = value;
        end = value.p + value.n;
    }
    return pl_json_end(&j) == PL_OK;
}

/* ---- Values in words ------------------------------------------------------------------------- */

static bool consists_of(struct pl_span text, const char *characters)
{
    for (size_t i = 0; i < text.n; i++)
        if (!text.p[i] || !strchr(characters, text.p[i]))
            return false;
    return true;
}

/* Whether the text, without quotes, could be taken neither for several values nor for no string. */
static bool is_plain_word(struct pl_span text)
{
    const bool is_number = text.n < 20 && consists_of(text, "0123456789-");
    return !is_number && !pl_span_is(text, "true") && !pl_span_is(text, "false") &&
           !pl_span_is(text, "null") && !pl_span_is(text, "none") &&
           consists_of(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                             "._:/*+@=-");
}

void pl_display_word(struct pl_wr *w, struct pl_span name)
{
    const char *quote = is_plain_word(name) ? "" : "\"";
    pl_wr_str(w, quote);
    pl_display_text(w, name);
    pl_wr_str(w, quote);
}

/* NOLINTBEGIN(misc-no-recursion): the parser limits a document to PL_JSON_DEPTH_MAX levels */
static void put_value(struct pl_wr *w, struct pl_span value, bool is_inside);

static void put_children(struct pl_wr *w, const struct children *all, bool is_object)
{
    for (size_t i = 0; i < all->n; i++) {
        if (i > 0)
            pl_wr_str(w, is_object ? "; " : ", ");
        if (is_object) {
            pl_display_word(w, all->id[i]);
            pl_wr_u8(w, ' ');
        }
        put_value(w, all->value[i], !is_object || first_byte(all->value[i]) == '{');
    }
    pl_wr_str(w, all->n ? "" : "none");
}

/* A container that is inside another one gets parentheses. */
static void put_value(struct pl_wr *w, struct pl_span value, bool is_inside)
{
    const bool is_object = first_byte(value) == '{';
    struct children all PL_CLEANUP(children_free) = children_for(value);
    if (first_byte(value) == '"') {
        pl_display_word(w, pl_span_sub(value, 1, value.n - 2));
    } else if ((is_object || first_byte(value) == '[') && split(&all, value, is_object)) {
        pl_wr_str(w, is_inside ? "(" : "");
        put_children(w, &all, is_object);
        pl_wr_str(w, is_inside ? ")" : "");
    } else {
        pl_display_text(w, value);
    }
}
/* NOLINTEND(misc-no-recursion) */

void pl_display_value(struct pl_wr *w, struct pl_span value) { put_value(w, value, false); }

void pl_display_profile(struct pl_wr *w, struct pl_span profile, int indent)
{
    static const char *const usual[][2] = {{"tee", "TEE "},
                                           {"measurements", "; measured as "},
                                           {"min_svn", "; lowest security version "},
                                           {"platforms", "; machines "},
                                           {"tcb", "; firmware "}};
    const size_t count = sizeof(usual) / sizeof(*usual);
    struct children all PL_CLEANUP(children_free) = children_for(profile);
    pl_display_line(w, "%*s", indent, "");
    if (!all.value || !split(&all, profile, true)) {
        pl_display_text(w, profile);
        return;
    }
    for (size_t k = 0; k < count; k++) {
        const size_t i = find(&all, pl_span_str(usual[k][0]));
        if (i == all.n)
            continue;
        pl_wr_str(w, usual[k][1]);
        pl_display_value(w, all.value[i]);
        all.value[i].n = 0;
    }
    for (size_t i = 0; i < all.n; i++) {
        if (!all.value[i].n)
            continue;
        pl_display_line(w, "%*sIt ALSO has ", indent, "");
        pl_display_word(w, all.id[i]);
        pl_wr_str(w, ": ");
        pl_display_value(w, all.value[i]);
    }
}

/* ---- Comparing ------------------------------------------------------------------------------- */

struct walk {
    struct pl_wr *w;
    const char *const *explained;
    struct pl_wr path, pattern;       /* with the identities of elements, and with "[]" for them */
    const struct pl_wording *wording; /* NULL: it prints paths and JSON */
    struct pl_json_place place;
};

enum coverage { UNEXPLAINED, PARTLY_EXPLAINED, EXPLAINED };

static enum coverage coverage(const struct walk *k, struct pl_span was, struct pl_span is)
{
    const struct pl_span here = pl_wr_span(&k->pattern);
    enum coverage found = UNEXPLAINED;
    for (const char *const *each = k->explained; each && *each; each++) {
        const char sign = **each, *path = *each + (sign != '/');
        if ((sign == '+' && was.n) || (sign == '-' && is.n) || strlen(path) < here.n ||
            !pl_span_eq(here, pl_span(path, here.n)))
            continue;
        if (!path[here.n])
            return EXPLAINED;
        found = strchr("/[", path[here.n]) ? PARTLY_EXPLAINED : found;
    }
    return found;
}

static void print(const struct walk *k, char sign, struct pl_span value)
{
    if (!value.n)
        return;
    pl_display_line(k->w, "    %c ", sign);
    pl_display_text(k->w, pl_wr_span(&k->path));
    pl_wr_u8(k->w, ' ');
    pl_display_text(k->w, value);
}

/* Appends the steps from `first` on, each after a space. */
static void put_steps(struct pl_wr *w, const struct pl_json_place *place, size_t first)
{
    for (size_t i = first; i < place->n; i++) {
        if (!place->at[i].n)
            continue;
        pl_wr_u8(w, ' ');
        if (first_byte(place->at[i]) == '"')
            pl_display_value(w, place->at[i]);
        else
            pl_display_word(w, place->at[i]);
    }
}

static const char *verb_for(const struct walk *k, bool is_subject, struct pl_span is)
{
    if (k->place.n && !k->place.at[k->place.n - 1].n)
        return is.n ? "Add to" : "Remove from";
    if (!is.n)
        return "Remove";
    return is_subject ? "Add" : "Set";
}

static void put_predicate(const struct walk *k, size_t named, struct pl_span is)
{
    const bool is_subject = named && named == k->place.n;
    pl_wr_str(k->w, verb_for(k, is_subject, is));
    put_steps(k->w, &k->place, named);
    if (named)
        pl_wr_str(k->w, is_subject ? " " : " of ");
}

/* "Set ttl of the role x: 20m, instead of 1h". A subject that is removed needs no value. */
static void say(const struct walk *k, struct pl_span was, struct pl_span is)
{
    struct pl_wr subject PL_CLEANUP(pl_wr_free) = pl_wr_heap(PATH_BYTES);
    const size_t named = k->wording->subject ? k->wording->subject(&subject, &k->place) : 0;
    const bool is_subject = named && named == k->place.n;
    const char *const *phrase = is.n && k->wording->phrase ? k->wording->phrase(&k->place) : NULL;
    k->w->bad |= subject.bad;
    pl_display_line(k->w, "%s", k->wording->is_flush ? "" : "    ");
    if (phrase)
        pl_wr_str(k->w, phrase[0]);
    else
        put_predicate(k, named, is);
    pl_wr_bytes(k->w, pl_wr_span(&subject));
    if (is_subject && !is.n)
        return;
    pl_wr_str(k->w, phrase ? phrase[1] : ": ");
    pl_display_value(k->w, is.n ? is : was);
    if (was.n && is.n) {
        pl_wr_str(k->w, ", instead of ");
        pl_display_value(k->w, was);
    }
}

static void compare_order(const struct walk *k, const struct children *was,
                          const struct children *is)
{
    bool moved = false;
    for (size_t i = 0, last = 0; i < is->n; i++) {
        const size_t at = find(was, is->id[i]);
        moved |= at < last;
        last = at < was->n ? at : last;
    }
    if (!moved)
        return;
    print(k, '~', PL_LIT("is now in the order"));
    for (size_t i = 0; i < is->n; i++) {
        pl_wr_u8(k->w, ' ');
        pl_display_text(k->w, is->id[i]);
    }
}

/* NOLINTBEGIN(misc-no-recursion): the parser limits a document to PL_JSON_DEPTH_MAX levels */
static void compare(struct walk *k, struct pl_span was, struct pl_span is);

static void compare_child(struct walk *k, bool is_member, struct pl_span id, struct pl_span was,
                          struct pl_span is)
{
    const size_t path = k->path.n, pattern = k->pattern.n;
    pl_wr_str(&k->pattern, is_member ? "/" : "[]");
    if (is_member)
        pl_wr_bytes(&k->pattern, id);
    pl_wr_str(&k->path, is_member ? "/" : "[");
    const bool is_named = is_member || !pl_span_eq(id, is.n ? is : was);
    if (is_named)
        pl_wr_bytes(&k->path, id);
    pl_wr_str(&k->path, is_member ? "" : "]");
    PL_ASSERT(k->place.n <= PL_JSON_DEPTH_MAX);
    k->place.at[k->place.n++] = is_named ? id : (struct pl_span){0};
    compare(k, was, is);
    k->place.n--;
    k->path.n = path;
    k->pattern.n = pattern;
}

/* False if the two can only be compared as wholes. */
static bool compare_children(struct walk *k, struct pl_span before, struct pl_span after)
{
    const bool is_object = first_byte(after.n ? after : before) == '{';
    struct children was PL_CLEANUP(children_free) = children_for(before);
    struct children is PL_CLEANUP(children_free) = children_for(after);
    const struct pl_span none = {0};
    if (!split(&was, before, is_object) || !split(&is, after, is_object) || was.n + is.n == 0)
        return false;
    for (size_t i = 0; i < was.n; i++)
        if (find(&is, was.id[i]) == is.n)
            compare_child(k, is_object, was.id[i], was.value[i], none);
    for (size_t i = 0; i < is.n; i++) {
        const size_t at = find(&was, is.id[i]);
        compare_child(k, is_object, is.id[i], at < was.n ? was.value[at] : none, is.value[i]);
    }
    compare_order(k, &was, &is);
    return true;
}

/* Shows a long object that is added or removed member by member. It stays whole if its paths would
 * take more room than it does, or if it is an array's element, whose end would not show. */
static bool print_members(struct walk *k, struct pl_span was, struct pl_span is)
{
    const struct pl_span value = was.n ? was : is;
    struct pl_wr lines PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * value.n), *page = k->w;
    if (value.n <= LINE_BYTES || first_byte(value) != '{' || k->path.p[k->path.n - 1] == ']')
        return false;
    k->w = &lines;
    const bool fits = compare_children(k, was, is) && !lines.bad;
    k->w = page;
    if (fits) {
        pl_wr_str(page, page->n ? "\n" : "");
        pl_wr_bytes(page, pl_wr_span(&lines));
    }
    return fits;
}

static void compare_in_words(struct walk *k, struct pl_span was, struct pl_span is, bool descends)
{
    const enum pl_manner manner =
        k->wording->manner && !was.n ? k->wording->manner(&k->place, is) : PL_TELL_WHOLE;
    if (manner == PL_TELL_NOTHING)
        return;
    if (!(descends || manner == PL_TELL_PARTS) || !compare_children(k, was, is))
        say(k, was, is);
}

static void compare(struct walk *k, struct pl_span was, struct pl_span is)
{
    const enum coverage covered = coverage(k, was, is);
    if (pl_span_eq(was, is) || covered == EXPLAINED ||
        (covered == PARTLY_EXPLAINED && !was.n && pl_span_is(is, "[]")))
        return;
    const bool descends = (was.n && is.n) || covered == PARTLY_EXPLAINED || k->path.n == 0;
    if (k->wording) {
        compare_in_words(k, was, is, descends);
        return;
    }
    if (descends ? compare_children(k, was, is) : print_members(k, was, is))
        return;
    print(k, '-', was);
    print(k, '+', is);
}
/* NOLINTEND(misc-no-recursion) */

static void walk(struct pl_wr *w, struct pl_span was, struct pl_span is,
                 const char *const *explained, const struct pl_wording *wording)
{
    struct walk k = {.w = w, .explained = explained, .wording = wording};
    k.path = pl_wr_heap(PATH_BYTES);
    k.pattern = pl_wr_heap(PATH_BYTES);
    compare(&k, was, is);
    w->bad |= k.path.bad || k.pattern.bad;
    pl_wr_free(&k.path);
    pl_wr_free(&k.pattern);
}

void pl_display_paths(struct pl_wr *w, struct pl_span was, struct pl_span is,
                      const char *const *explained)
{
    walk(w, was, is, explained, NULL);
}

void pl_display_changes(struct pl_wr *w, struct pl_span was, struct pl_span is,
                        const char *const *explained, const struct pl_wording *wording)
{
    static const struct pl_wording general;
    walk(w, was, is, explained, wording ? wording : &general);
}
