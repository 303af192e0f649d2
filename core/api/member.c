/* The members of any message, for code that must handle each one without naming it. */
#include "api/internal.h"

uint64_t pl_api_members(enum pl_api_msg kind, const void *m)
{
    const struct pl_api_row *row = pl_api_row(kind);
    uint64_t set = 0;
    PL_ASSERT(row->fields <= 64);
    for (size_t i = 0; i < row->fields; i++) {
        const struct pl_api_field *f = &row->field[i];
        set |= (uint64_t)(!f->optional || *((const bool *)m + f->has_at)) << i;
    }
    return set;
}

static struct pl_api_member bytes_member(const struct pl_api_field *f, struct pl_span bytes)
{
    return (struct pl_api_member){.name = f->name, .form = PL_API_IS_BYTES, .bytes = bytes};
}

static struct pl_api_member text_member(const struct pl_api_field *f, const char *text)
{
    return (struct pl_api_member){
        .name = f->name, .form = PL_API_IS_TEXT, .text = text ? text : ""};
}

static const char *enum_word(const struct pl_api_field *f, unsigned value)
{
    unsigned i = 0;
    while (i < value && f->words[i])
        i++;
    return f->words[i];
}

struct pl_api_member pl_api_first_member(enum pl_api_msg kind, const void *m, uint64_t set)
{
    const struct pl_api_row *row = pl_api_row(kind);
    PL_ASSERT(set && (size_t)__builtin_ctzll(set) < row->fields);
    const struct pl_api_field *f = &row->field[__builtin_ctzll(set)];
    const void *at = (const uint8_t *)m + f->at;
    switch ((int)f->kind) {
    case PL_F_HEX:
    case PL_F_BYTES:
        return bytes_member(f, pl_span(at, f->max));
    case PL_F_B64U:
    case PL_F_RAW:
        return bytes_member(f, *(const struct pl_span *)at);
    case PL_F_STR:
        return text_member(f, *(const char *const *)at);
    case PL_F_ENUM:
        return text_member(f, enum_word(f, *(const unsigned *)at));
    case PL_F_CONST:
        return text_member(f, f->text);
    case PL_F_BOOL:
        return text_member(f, *(const bool *)at ? "true" : "false");
    case PL_F_U53:
    case PL_F_TIME:
        return (struct pl_api_member){
            .name = f->name, .form = PL_API_IS_NUMBER, .number = *(const uint64_t *)at};
    default:
        return (struct pl_api_member){.name = f->name, .form = PL_API_IS_ARRAY};
    }
}
