/* The values that people write in JSON documents, in the spelling that a vault reads. */
#include "platform/input/internal.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

enum { VALUE_BYTES = 512, DAY_MINUTES = 24 * 60, DIGEST_DIGITS_MIN = 8 };

struct rewriter {
    struct pl_wr out;
    struct pl_input_refusal *why;
    char pointer[PL_JSON_POINTER_MAX];
    pl_err error;
    bool policy, changed;
};

static void refuse(struct rewriter *r, pl_err e, const char *cause)
{
    if (r->error != PL_OK)
        return;
    r->error = e;
    r->why->cause = cause;
    memcpy(r->why->pointer, r->pointer, sizeof(r->pointer));
}

static bool starts_with_digit(struct pl_span s) { return s.n && s.p[0] >= '0' && s.p[0] <= '9'; }

/* ---- Strings. Each function writes the strict spelling, or nothing to keep the value. ---- */

static void spell_time(struct rewriter *r, struct pl_wr *out, struct pl_span text)
{
    char strict[PL_TIME_LEN + 1];
    int64_t s = 0;
    const char *cause = pl_input_time(&s, text);
    if (!cause) {
        pl_time_format(strict, s);
        pl_wr_str(out, strict);
    } else if (starts_with_digit(text)) {
        refuse(r, PL_FAIL(TIME_FORMAT), cause);
    }
}

static void spell_duration(struct rewriter *r, struct pl_wr *out, struct pl_span text)
{
    static const struct {
        uint64_t ms;
        uint8_t letter;
    } units[] = {{86400000, 'd'}, {3600000, 'h'}, {60000, 'm'}, {1000, 's'}};
    uint64_t ms = 0, n = 0;
    const char *cause = pl_input_duration(&ms, text);
    if (cause) {
        refuse(r, PL_FAIL(POLICY_VALUE), cause);
        return;
    }
    /* "60m" is valid already, and "1h" would change the policy's digest. */
    if (pl_undecimal(&n, pl_span(text.p, text.n - 1)) == PL_OK &&
        strchr("smhd", text.p[text.n - 1]))
        return;
    for (size_t i = 0; out->n == 0 && i < sizeof(units) / sizeof(*units); i++) {
        if (ms % units[i].ms == 0) {
            pl_wr_decimal(out, ms / units[i].ms);
            pl_wr_u8(out, units[i].letter);
        }
    }
}

static void spell_digest(struct rewriter *r, struct pl_wr *out, struct pl_span text)
{
    (void)r;
    if (pl_input_digest(out, text) || out->n < DIGEST_DIGITS_MIN)
        out->n = 0;
}

/* A reference such as registry/name@sha256:... names the image by its digest alone. */
static void spell_image(struct rewriter *r, struct pl_wr *out, struct pl_span text)
{
    const struct pl_span pinned = pl_text_from(text, "@sha256:");
    (void)r;
    pl_wr_str(out, "sha256:");
    if (pl_input_digest(out, pinned.n ? pl_input_after(pinned, 1) : text))
        out->n = 0;
}

static bool read_clock(unsigned *out_minutes, struct pl_span *text)
{
    struct pl_rd r = pl_rd(pl_trimmed(*text));
    unsigned field[2] = {0}, digits[2] = {0}, at = 0;
    for (; pl_rd_left(&r) > 0; (void)pl_rd_u8(&r)) {
        if (*r.p == ':' && at == 0)
            at = 1;
        else if (*r.p >= '0' && *r.p <= '9' && digits[at]++ < 2)
            field[at] = field[at] * 10 + (unsigned)(*r.p - '0');
        else
            break;
    }
    *text = pl_trimmed(pl_span(r.p, pl_rd_left(&r)));
    *out_minutes = field[0] * 60 + field[1];
    return digits[0] > 0 && digits[0] <= 2 && digits[1] == 2 && field[1] < 60 &&
           *out_minutes <= DAY_MINUTES;
}

/* "8:00-18:00", with a hyphen or an en dash; an end at midnight is that of the day. */
static bool read_hours(unsigned *out_open, unsigned *out_close, struct pl_span text)
{
    if (!read_clock(out_open, &text) ||
        !(pl_input_skip(&text, "-") || pl_input_skip(&text, "\xe2\x80\x93")) ||
        !read_clock(out_close, &text) || text.n > 0 || *out_open == DAY_MINUTES)
        return false;
    if (*out_close == 0 && *out_open > 0)
        *out_close = DAY_MINUTES;
    return true;
}

static void write_hours(struct pl_wr *out, unsigned open, unsigned close)
{
    char text[48];
    snprintf(text, sizeof(text), "%02u:%02u-%02u:%02u", open / 60, open % 60, close / 60,
             close % 60);
    pl_wr_str(out, text);
}

static void spell_hours(struct rewriter *r, struct pl_wr *out, struct pl_span text)
{
    unsigned open = 0, close = 0;
    (void)r;
    if (read_hours(&open, &close, text))
        write_hours(out, open, close);
}

/* Whether the last steps of the pointer match the pattern. */
static bool ends_in(const char *pointer, const char *pattern)
{
    for (const char *at = pointer; (at = strchr(at, '/')); at++)
        if (fnmatch(pattern, at + 1, FNM_PATHNAME) == 0)
            return true;
    return false;
}

static struct pl_span plain(struct pl_span raw)
{
    return raw.n >= 2 && raw.p[0] == '"' && !memchr(raw.p, '\\', raw.n)
               ? pl_span_sub(raw, 1, raw.n - 2)
               : pl_span(NULL, 0);
}

static void rewrite_string(struct rewriter *r, struct pl_span raw)
{
    static const struct {
        const char *place;
        void (*spell)(struct rewriter *r, struct pl_wr *out, struct pl_span text);
    } rows[] = {
        {"time/from", spell_time},
        {"time/until", spell_time},
        {"lifecycle/expires", spell_time},
        {"at", spell_time},
        {"time/hours", spell_hours},
        {"fresh_for", spell_duration},
        {"quotas/*/per", spell_duration},
        {"after", spell_duration},
        {"collateral_max_age", spell_duration},
        {"image/[0-9]*", spell_image},
        {"spki_sha256", spell_digest},
        {"ca_sha256", spell_digest},
        {"mrsigner", spell_digest},
        {"measurements/*/[0-9]*", spell_digest},
        {"roots/[0-9]*", spell_digest},
        {"platforms/[0-9]*", spell_digest},
        {"config_root/[0-9]*", spell_digest},
    };
    uint8_t room[VALUE_BYTES];
    struct pl_wr strict = pl_wr_fixed(room, sizeof(room));
    const struct pl_span text = plain(raw);
    for (size_t i = 0; text.n && i < sizeof(rows) / sizeof(*rows); i++) {
        if (ends_in(r->pointer, rows[i].place)) {
            rows[i].spell(r, &strict, text);
            break;
        }
    }
    if (strict.n == 0 || strict.bad || pl_span_eq(pl_wr_span(&strict), text)) {
        pl_wr_bytes(&r->out, raw);
        return;
    }
    r->changed = true;
    pl_wr_u8(&r->out, '"');
    pl_wr_bytes(&r->out, pl_wr_span(&strict));
    pl_wr_u8(&r->out, '"');
}

/* ---- Containers. The JSON reader limits the depth of this recursion. ---- */

static void rewrite(struct rewriter *r, struct pl_span raw);

static void rewrite_at(struct rewriter *r, struct pl_span step, struct pl_span raw)
{
    const size_t n = strlen(r->pointer);
    snprintf(r->pointer + n, sizeof(r->pointer) - n, "/%.*s", (int)step.n, (const char *)step.p);
    rewrite(r, raw);
    r->pointer[n] = 0;
}

static void rewrite_array(struct rewriter *r, struct pl_span raw)
{
    struct pl_json j;
    struct pl_span item;
    char index[24];
    size_t i = 0;
    pl_json_init(&j, raw);
    pl_wr_u8(&r->out, '[');
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item); i++) {
        snprintf(index, sizeof(index), "%zu", i);
        pl_wr_str(&r->out, i ? "," : "");
        rewrite_at(r, pl_span_str(index), item);
    }
    pl_wr_u8(&r->out, ']');
}

/* Returns how many members it wrote; the one named `but` is left out. */
static size_t rewrite_members(struct rewriter *r, struct pl_span raw, const char *but)
{
    uint8_t name[PL_JSON_KEY_BYTES];
    struct pl_json j;
    struct pl_span key, value;
    size_t n = 0;
    pl_json_init(&j, raw);
    for (pl_json_object(&j); pl_json_key(&j, &key);) {
        memcpy(name, key.p, key.n); /* reading a nested object overwrites the key */
        key.p = name;
        if (!pl_json_raw(&j, &value) || (but && pl_span_is(key, but)))
            continue;
        pl_wr_str(&r->out, n++ ? "," : "");
        struct pl_jw quoted = pl_jw(&r->out);
        pl_jw_str(&quoted, key);
        pl_wr_u8(&r->out, ':');
        rewrite_at(r, key, value);
    }
    return n;
}

/* A vault reads hours within one day, so a night becomes "not the day". */
static bool rewrite_night(struct rewriter *r, struct pl_span condition)
{
    const struct pl_span time = pl_json_member(condition, "time");
    unsigned open = 0, close = 0;
    struct pl_json j;
    struct pl_span key;
    size_t members[2] = {0};
    if (!time.n || !read_hours(&open, &close, plain(pl_json_member(time, "hours"))) ||
        open <= close)
        return false;
    for (size_t i = 0; i < 2; i++) {
        pl_json_init(&j, i ? time : condition);
        for (pl_json_object(&j); pl_json_key(&j, &key); pl_json_skip(&j))
            members[i]++;
    }
    if (members[0] > 1)
        return false;
    const size_t n = strlen(r->pointer);
    snprintf(r->pointer + n, sizeof(r->pointer) - n, "/time");
    if (pl_json_member(time, "days").n)
        refuse(r, PL_FAIL(POLICY_VALUE),
               "with days, hours across midnight are ambiguous: write the evening and the "
               "morning as two conditions under any");
    if (members[1] > 1) {
        pl_wr_str(&r->out, "{\"all\":[{\"time\":{");
        (void)rewrite_members(r, time, "hours");
        pl_wr_str(&r->out, "}},");
    }
    r->pointer[n] = 0;
    pl_wr_str(&r->out, "{\"not\":{\"time\":{\"hours\":\"");
    write_hours(&r->out, close, open);
    pl_wr_str(&r->out, members[1] > 1 ? "\"}}}]}" : "\"}}}");
    r->changed = true;
    return true;
}

/* Key creation replaces these placeholders, and refuses one that is left. */
static const char *missing_member(const struct rewriter *r, struct pl_span object, size_t members)
{
    if (!r->pointer[0] && !pl_json_member(object, "salt").n)
        return ",\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\"";
    if (members == 1 && fnmatch("/principals/owner/*", r->pointer, FNM_PATHNAME) == 0 &&
        pl_span_is(pl_json_member(object, "kind"), "\"key\""))
        return ",\"spki_sha256\":"
               "\"0000000000000000000000000000000000000000000000000000000000000000\"";
    const bool of_team = fnmatch("/principals/*/*", r->pointer, FNM_PATHNAME) == 0
                             ? pl_span_is(pl_json_member(object, "kind"), "\"team\"")
                             : members == 0 && strcmp(r->pointer, "/vault_profiles/team") == 0;
    if (of_team && !pl_json_member(object, "team").n)
        return &",\"team\":\"0000000000000000000000000000000000000000000000000000000000000000\""
            [members == 0];
    return NULL;
}

static void rewrite_object(struct rewriter *r, struct pl_span raw)
{
    if (r->policy && rewrite_night(r, raw))
        return;
    pl_wr_u8(&r->out, '{');
    const size_t members = rewrite_members(r, raw, NULL);
    const char *missing = r->policy ? missing_member(r, raw, members) : NULL;
    if (missing) {
        pl_wr_str(&r->out, missing);
        r->changed = true;
    }
    pl_wr_u8(&r->out, '}');
}

static void rewrite(struct rewriter *r, struct pl_span raw)
{
    if (raw.p[0] == '{')
        rewrite_object(r, raw);
    else if (raw.p[0] == '[')
        rewrite_array(r, raw);
    else
        rewrite_string(r, raw);
}

pl_err pl_input_values(struct pl_wr *file, struct pl_input_refusal *why)
{
    struct rewriter r = {.out = pl_wr_heap(8 * file->n + 256), .why = why, .error = PL_OK};
    struct pl_json j;
    struct pl_span whole;
    pl_json_init(&j, pl_wr_span(file));
    if (!pl_json_raw(&j, &whole) || pl_json_end(&j) != PL_OK)
        return PL_OK;
    r.policy = pl_json_member(whole, "pleiad_policy").n > 0;
    rewrite(&r, whole);
    if (r.error == PL_OK && r.changed)
        pl_input_replace(file, &r.out);
    pl_wr_free(&r.out);
    return r.error;
}
