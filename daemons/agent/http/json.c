/* Reads and writes the JSON of a body, and reads its fields. */
#include "daemons/agent/http/http.h"

#include <string.h>
#include <strings.h>

/* Every value but the first follows a bracket, a brace or a comma. */
pl_err transit_check_value_count(struct pl_span json)
{
    size_t containers = 0, commas = 0, closed = 0;
    bool quoted = false;
    for (size_t i = 0; i < json.n; i++) {
        const uint8_t c = json.p[i];
        i += quoted && c == '\\';
        quoted ^= c == '"';
        containers += !quoted && (c == '{' || c == '[');
        commas += !quoted && c == ',';
        closed += !quoted && (c == '}' || c == ']');
        if (containers > closed + JSON_PARSER_MAX_DEPTH)
            return TRANSIT_INVALID("the JSON is nested more than %d levels deep",
                                   JSON_PARSER_MAX_DEPTH);
    }
    if (containers > TRANSIT_CONTAINERS_MAX || containers + commas > TRANSIT_VALUES_MAX)
        return TRANSIT_INVALID("a request may have at most %d items and %d JSON values",
                               TRANSIT_ITEMS_MAX, TRANSIT_VALUES_MAX);
    return PL_OK;
}

struct pl_span transit_json_text(struct pl_span body)
{
    const size_t bom = body.n >= 3 && memcmp(body.p, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
    return pl_trimmed(bom ? pl_span_sub(body, bom, body.n - bom) : body);
}

pl_err transit_json_read(json_t **out, struct pl_span body, size_t flags)
{
    const struct pl_span json = transit_json_text(body);
    json_error_t error;
    if (json.n == 0 || pl_span_is(json, "null"))
        return PL_OK;
    PL_TRY(transit_check_value_count(json));
    if (memchr(json.p, 0, json.n)) /* jansson skips one that follows a number or a literal */
        return TRANSIT_INVALID("failed to parse JSON input: it contains a NUL byte");
    *out = json_loadb((const char *)json.p, json.n, JSON_DECODE_ANY | flags, &error);
    if (!*out) /* jansson's message quotes the input, which may be a plaintext */
        return TRANSIT_INVALID("failed to parse JSON input at line %d, column %d", error.line,
                               error.column);
    return json_is_object(*out) ? PL_OK : TRANSIT_INVALID("the body must be a JSON object");
}

pl_err transit_body_read(struct transit_request *request, struct pl_span text)
{
    return transit_json_read(&request->body, text, 0);
}

static int append_text(const char *text, size_t n, void *out)
{
    pl_wr_bytes(out, pl_span(text, n));
    return ((struct pl_wr *)out)->bad ? -1 : 0;
}

bool transit_json_write(struct pl_wr *out, const json_t *value)
{
    return json_dump_callback(value, append_text, out, JSON_COMPACT | JSON_ENCODE_ANY) == 0;
}

const json_t *transit_field(const json_t *object, const char *field)
{
    const json_t *value = json_object_get(object, field);
    const bool empty = json_is_string(value) && json_string_length(value) == 0;
    return empty || json_is_null(value) ? NULL : value;
}

pl_err transit_text(const char **out, const json_t *object, const char *field)
{
    const json_t *value = transit_field(object, field);
    if (value && !json_is_string(value))
        return TRANSIT_INVALID("%s must be a string", field);
    if (value)
        *out = json_string_value(value);
    return PL_OK;
}

pl_err transit_number(uint32_t *out, const json_t *object, const char *field)
{
    const json_t *value = transit_field(object, field);
    uint64_t n = json_is_integer(value) ? (uint64_t)json_integer_value(value) : UINT64_MAX;
    if (!value)
        return PL_OK;
    const double real = json_is_real(value) ? json_real_value(value) : -1;
    if (real >= 0 && real <= UINT32_MAX && real == (uint32_t)real) /* such as 1.0 */
        n = (uint32_t)real;
    if (json_is_string(value) && pl_undecimal(&n, pl_span_str(json_string_value(value))) != PL_OK)
        n = UINT64_MAX;
    if (n > UINT32_MAX)
        return TRANSIT_INVALID("%s must be a non-negative integer", field);
    *out = (uint32_t)n;
    return PL_OK;
}

pl_err transit_flag(bool *out, const json_t *object, const char *field)
{
    static const char *const words[] = {"false", "true", "0", "1", "f", "t"};
    const json_t *value = transit_field(object, field);
    const double number = json_is_number(value) ? json_number_value(value) : -1;
    if (!value)
        return PL_OK;
    if (json_is_boolean(value) || number == 0 || number == 1) {
        *out = json_is_true(value) || number == 1;
        return PL_OK;
    }
    for (size_t i = 0; json_is_string(value) && i < sizeof(words) / sizeof(*words); i++)
        if (strcasecmp(json_string_value(value), words[i]) == 0) {
            *out = i % 2;
            return PL_OK;
        }
    return TRANSIT_INVALID("%s must be true or false", field);
}

static bool read_units(uint64_t *out_s, const char *text)
{
    static const char units[] = "smhd";
    static const uint64_t seconds[] = {1, 60, 3600, 86400};
    for (*out_s = 0; *text && *out_s <= UINT32_MAX;) {
        const size_t digits = strspn(text, "0123456789");
        const char *unit = text[digits] ? strchr(units, text[digits]) : NULL;
        uint64_t n = 0;
        if (!unit || pl_undecimal(&n, pl_span(text, digits)) != PL_OK || n > UINT32_MAX)
            return false;
        *out_s += n * seconds[unit - units];
        text += digits + 1;
    }
    return *out_s <= UINT32_MAX;
}

pl_err transit_duration(uint32_t *out_s, const json_t *object, const char *field)
{
    const char *text = json_string_value(transit_field(object, field));
    uint64_t s = 0;
    if (text && read_units(&s, text))
        *out_s = (uint32_t)s;
    else if (transit_number(out_s, object, field) != PL_OK)
        return TRANSIT_INVALID("%s must be a number of seconds or a duration such as 720h", field);
    return PL_OK;
}

/* Line breaks are skipped, since base64(1) wraps its output. */
pl_err transit_decode(struct pl_wr *out, const char *text, const char *field, bool url_safe)
{
    struct pl_wr joined PL_CLEANUP(pl_wr_free) = pl_wr_heap(TRANSIT_BODY_MAX);
    struct pl_span in = pl_span_str(text);
    size_t n = 0;
    if (strpbrk(text, "\r\n")) {
        for (size_t i = 0; i < in.n; i++)
            if (text[i] != '\r' && text[i] != '\n')
                pl_wr_u8(&joined, in.p[i]);
        PL_TRY(pl_wr_end(&joined));
        in = pl_wr_span(&joined);
    }
    if (in.n == 0)
        return PL_OK;
    *out = pl_wr_heap(TRANSIT_BODY_MAX);
    uint8_t *bytes = pl_wr_take(out, in.n);
    PL_REQUIRE(bytes, NO_MEMORY);
    if ((url_safe ? pl_unb64u : pl_unb64)(bytes, in.n, &n, in) != PL_OK)
        return TRANSIT_INVALID("failed to base64-decode %s", field);
    out->n = n;
    return PL_OK;
}

pl_err transit_bytes(struct pl_wr *out, const json_t *object, const char *field, bool required)
{
    const char *text = "";
    if (required && !json_is_string(json_object_get(object, field)))
        return TRANSIT_INVALID("missing %s", field);
    PL_TRY(transit_text(&text, object, field));
    return transit_decode(out, text, field, false);
}
