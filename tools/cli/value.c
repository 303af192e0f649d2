/* Option values as people type and paste them. */
#include "tools/cli/input.h"

#include <string.h>
#include <unistd.h>

static bool has_meta(const struct tool_opt *o, const char *meta)
{
    return o->meta && strcmp(o->meta, meta) == 0;
}

/* The unit of a number that is a duration; 0 for any other number. */
static uint64_t unit_ms(const struct tool_opt *o)
{
    if (has_meta(o, "MS"))
        return 1;
    if (has_meta(o, "S") || has_meta(o, "SECONDS"))
        return 1000;
    if (has_meta(o, "MINUTES") || strcmp(o->name, "minutes") == 0)
        return 60000;
    if (has_meta(o, "HOURS") || strcmp(o->name, "hours") == 0)
        return 3600000;
    return has_meta(o, "DAYS") || strcmp(o->name, "days") == 0 ? 86400000 : 0;
}

static const char *advice_for(uint64_t unit)
{
    if (unit == 86400000)
        return "write a whole number of days, such as 30, 30d or 2w";
    if (unit == 3600000)
        return "write a whole number of hours, such as 12, 12h or 2d";
    if (unit == 60000)
        return "write a whole number of minutes, such as 15, 15m or 2h";
    return "write a whole number of seconds, such as 90, 90s or 1h30m";
}

static const char *spell_duration(struct pl_wr *out, uint64_t unit, struct pl_span text)
{
    uint64_t ms = 0;
    if (text.n == 0 || (text.p[text.n - 1] >= '0' && text.p[text.n - 1] <= '9')) {
        pl_wr_bytes(out, text); /* a number in the option's own unit */
        return NULL;
    }
    const char *cause = pl_input_duration(&ms, text);
    if (cause) /* its examples suit only seconds and milliseconds */
        return unit > 1000 ? advice_for(unit) : cause;
    pl_wr_decimal(out, ms / unit);
    return ms % unit ? advice_for(unit) : NULL;
}

/* A date alone is the start of that day in UTC. */
static const char *spell_time(struct pl_wr *out, struct pl_span text)
{
    char strict[PL_TIME_LEN + 1], midnight[PL_TIME_LEN + 1] = "YYYY-MM-DDT00:00:00Z";
    int64_t s = 0;
    if (text.n == strlen("YYYY-MM-DD") && text.p[4] == '-') {
        memcpy(midnight, text.p, text.n);
        text = pl_span_str(midnight);
    }
    const char *cause = pl_input_time(&s, text);
    pl_time_format(strict, s);
    pl_wr_str(out, strict);
    return cause;
}

const char *tool_value_spell(char out[static TOOL_SPELLED_BYTES], const struct tool_opt *o,
                             const char *value)
{
    struct pl_wr w = pl_wr_fixed(out, TOOL_SPELLED_BYTES - 1);
    const struct pl_span text = pl_trimmed(pl_span_str(value));
    const uint64_t unit = o->arg == TOOL_NUMBER ? unit_ms(o) : 0;
    const char *cause = NULL;
    if (o->arg == TOOL_TIME)
        cause = spell_time(&w, text);
    else if (unit)
        cause = spell_duration(&w, unit, text);
    else if (o->arg == TOOL_NUMBER || o->arg == TOOL_CHOICE)
        pl_wr_bytes(&w, text);
    else if (o->arg == TOOL_TEXT && has_meta(o, "HEX"))
        cause = pl_input_digest(&w, text);
    else if (strcmp(o->name, "vault") == 0 && has_meta(o, "ID") && pl_input_digest(&w, text))
        w.n = 0;
    out[w.bad ? 0 : w.n] = 0;
    return cause;
}

static bool is_id(const struct tool *t, const struct tool_opt *o, const char *value)
{
    if (o)
        return has_meta(o, "HEX") || has_meta(o, "ID") || has_meta(o, "DIGEST") ||
               has_meta(o, "NUMBER");
    const char *args = t->cmd->args ? t->cmd->args : "";
    return (strstr(args, "ID") || strstr(args, "VAULT") || strcmp(args, "PROFILE") == 0) &&
           access(value, F_OK) != 0;
}

char *tool_value_tidy(struct tool *t, const struct tool_opt *o, char *value)
{
    char *tidied = t->tidied + t->tidied_n;
    struct pl_wr w = pl_wr_fixed(tidied, sizeof(t->tidied) - t->tidied_n);
    if (is_id(t, o, value))
        pl_input_id(&w, pl_span_str(value));
    else if (o && strcmp(o->name, "note") == 0)
        pl_input_one_line(&w, pl_span_str(value));
    pl_wr_u8(&w, 0);
    if (w.bad || !*tidied || strcmp(tidied, value) == 0)
        return value;
    t->tidied_n += w.n;
    return tidied;
}
