#include "integrations/locksmith/pcrs.h"
#include "integrations/locksmith/bundle.h"

#include <string.h>
#include <strings.h>

/* Accepts "PCR7" in any case, and with `bare` also "7". */
static bool parse_index(uint64_t *out, struct pl_span name, bool bare)
{
    if (name.n > 3 && strncasecmp((const char *)name.p, "pcr", 3) == 0)
        name = pl_span(name.p + 3, name.n - 3);
    else if (!bare)
        return false;
    return pl_undecimal(out, name) == PL_OK;
}

static pl_err put_pcr(struct pl_ls_pcr_set *set, uint64_t index, struct pl_span hex)
{
    PL_LS_REQUIRE(index < PL_LS_PCRS, PCR_FILE, "PCRs above %d are not supported", PL_LS_PCRS - 1);
    PL_LS_REQUIRE(!(set->listed >> index & 1), PCR_FILE, "PCR%d is listed twice", (int)index);
    PL_LS_REQUIRE(pl_unhex(set->pcr[index], PL_LS_PCR_BYTES, hex) == PL_OK, PCR_FILE,
                  "PCR%d must have 96 hex digits", (int)index);
    set->listed |= 1u << index;
    return PL_OK;
}

static pl_err check_set(const struct pl_ls_pcr_set *set)
{
    for (int i = 0; i < 3; i++) {
        PL_LS_REQUIRE(set->listed >> i & 1, PCR_FILE, "PCR%d is missing", i);
        PL_LS_REQUIRE(!pl_span_zero(PL_ARR(set->pcr[i])), PCR_FILE,
                      "PCR%d is all zeros, which any enclave in debug mode reports", i);
    }
    return PL_OK;
}

static pl_err read_line(struct pl_ls_pcr_set *set, struct pl_span line)
{
    uint64_t index = 0;
    size_t split = 0, after;
    while (split < line.n && !strchr(" \t:=", line.p[split]))
        split++;
    for (after = split; after < line.n && strchr(" \t:=", line.p[after]);)
        after++;
    struct pl_span left = pl_span(line.p, split), right = pl_span(line.p + after, line.n - after);
    if (parse_index(&index, left, false))
        return put_pcr(set, index, right);
    PL_LS_REQUIRE(parse_index(&index, right, false), PCR_FILE, "expected HEX PCRn or PCRn: HEX");
    return put_pcr(set, index, left);
}

static pl_err read_lines(struct pl_ls_pcr_set *set, struct pl_span text)
{
    for (size_t number = 1; text.n; number++) {
        struct pl_span line = pl_ls_trim(pl_ls_line(&text));
        if (line.n && line.p[0] != '#')
            PL_TRY(PL_LS_EXPLAIN(read_line(set, line), "line %zu", number));
    }
    return check_set(set);
}

/* Members that are null or do not name a PCR, such as a time of verification, are ignored. */
static pl_err read_object(struct pl_ls_pcr_set *set, json_t *object)
{
    for (void *it = json_object_iter(object); it; it = json_object_iter_next(object, it)) {
        uint64_t index = 0;
        const json_t *value = json_object_iter_value(it);
        if (parse_index(&index, pl_span_str(json_object_iter_key(it)), true) &&
            !json_is_null(value))
            PL_TRY(put_pcr(set, index, pl_ls_json_text(value)));
    }
    return check_set(set);
}

static pl_err read_set(struct pl_ls_pcr_set *set, json_t *entry)
{
    const json_t *expires = json_object_get(entry, "expires_at_unix_seconds");
    PL_LS_REQUIRE(!expires || json_is_null(expires) || json_is_integer(expires), PCR_FILE,
                  "expires_at_unix_seconds must be null or an integer");
    set->expires_s = json_is_integer(expires) ? json_integer_value(expires) : INT64_MAX;
    return read_object(set, json_object_get(entry, "pcrs"));
}

pl_err pl_ls_pcrs_parse(struct pl_ls_pcr_policy *out, struct pl_span text)
{
    json_t *document PL_CLEANUP(pl_ls_json_free) = NULL;
    struct pl_span trimmed = pl_ls_trim(text);
    memset(out, 0, sizeof(*out));
    out->n = 1;
    out->set[0].expires_s = INT64_MAX;
    if (!pl_ls_skip(&trimmed, "{"))
        return read_lines(&out->set[0], text);
    json_error_t error;
    document = json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES, &error);
    PL_LS_REQUIRE(document, PCR_FILE, "invalid JSON in line %d: %s", error.line, error.text);
    json_t *sets = json_object_get(document, "sets");
    json_t *measurements = json_object_get(document, "Measurements");
    if (!sets)
        return read_object(&out->set[0], measurements ? measurements : document);
    out->n = json_array_size(sets);
    PL_LS_REQUIRE(out->n >= 1 && out->n <= PL_LS_PCR_SETS_MAX, PCR_FILE,
                  "sets must be an array of 1 to %d objects", PL_LS_PCR_SETS_MAX);
    for (size_t i = 0; i < out->n; i++)
        PL_TRY(PL_LS_EXPLAIN(read_set(&out->set[i], json_array_get(sets, i)), "sets[%zu]", i));
    return PL_OK;
}
