/* What copying has done to a text file that a reader has refused. */
#include "platform/input/internal.h"

static struct pl_span line_starting(struct pl_span text, const char *start)
{
    for (text = pl_trimmed(text); text.n; text = pl_trimmed(pl_text_from(text, "\n")))
        if (pl_span_starts(text, start))
            break;
    return text;
}

static struct pl_span find_unended_armor(struct pl_span text)
{
    for (struct pl_span begin; (begin = pl_text_from(text, "-----BEGIN")).n;) {
        text = pl_input_after(begin, 1);
        const struct pl_span end = pl_text_from(text, "-----END");
        const bool is_cut = end.n <= pl_text_from(text, "-----BEGIN").n ||
                            !pl_text_from(pl_input_after(end, sizeof("-----")), "-----").n;
        if (is_cut && !pl_span_starts(begin, "-----BEGIN PGP SIGNED MESSAGE"))
            return begin;
    }
    return pl_span(NULL, 0);
}

/* The last character of a JSON object that is not closed. */
static struct pl_span find_unended_json(struct pl_span text)
{
    text = pl_trimmed(text);
    long depth = 0;
    bool quoted = false;
    for (size_t i = 0; pl_span_starts(text, "{") && i < text.n; i++) {
        const uint8_t c = text.p[i];
        if (quoted && c == '\n')
            return pl_span(NULL, 0); /* a quote is missing, so the braces cannot be counted */
        quoted ^= c == '"';
        i += quoted && c == '\\';
        depth += quoted ? 0 : (c == '{') - (c == '}');
    }
    return depth > 0 ? pl_input_after(text, text.n - 1) : pl_span(NULL, 0);
}

static struct pl_span find_fence(struct pl_span text) { return line_starting(text, "```"); }

static struct pl_span find_quotation(struct pl_span text) { return line_starting(text, "> "); }

static struct pl_span find_no_break_space(struct pl_span text)
{
    return pl_text_from(text, "\xc2\xa0");
}

struct pl_input_damage pl_input_damage(struct pl_span text)
{
    static const struct {
        struct pl_span (*find)(struct pl_span text);
        const char *remedy;
        bool is_fatal;
    } rows[] = {
        {find_unended_armor,
         "the file is incomplete, since the block that begins here has no END line; copy all of it "
         "again",
         true},
        {find_unended_json, "the file is incomplete, or lacks a closing brace", false},
        {find_quotation, PL_REMEDY_QUOTATION, false},
        {find_fence, PL_REMEDY_FENCE, false},
        {find_no_break_space, PL_REMEDY_NO_BREAK_SPACE, false},
    };
    if (!pl_input_is_text(text) || pl_input_is_json(text))
        return (struct pl_input_damage){0};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        const struct pl_span at = rows[i].find(text);
        if (at.n)
            return (struct pl_input_damage){rows[i].remedy, pl_input_place_of(text, at.p),
                                            rows[i].is_fatal};
    }
    return (struct pl_input_damage){0};
}
