/* For people: what happened at a vault, and lists of vaults that people write. */
#include "client/internal.h"
#include "platform/input/input.h"

#include <stdio.h>
#include <string.h>

enum { LIST_BYTES = 64 * 1024 };

struct pl_report_vault pl_report_row(const struct pl_place *place)
{
    struct pl_report_vault row = {0};
    memcpy(row.vault_id, place->vault_id, sizeof(row.vault_id));
    memcpy(row.endpoint, place->endpoint, sizeof(row.endpoint));
    return row;
}

size_t pl_answered(const struct pl_report *r)
{
    size_t n = 0;
    for (size_t i = 0; i < r->vaults; i++)
        n += r->vault[i].step == PL_STEP_VERIFIED && !r->vault[i].why;
    return n;
}

/* What else is to say of a failure: the vault's words; or, where it has none for a stranger, the
 * number that its owner can ask about. */
static void say_detail(char out[384], const struct pl_report_vault *v)
{
    bool mute = !*v->detail && *v->request_id && pl_err_code(v->why) == PL_E_DENIED;
    snprintf(out, 384, "%s%s%s",
             *v->detail ? ": "
             : mute     ? "; the key's owner can see why with pleiad policy explain --refused "
                        : "",
             v->detail, mute ? v->request_id : "");
}

void pl_report_line(char out[PL_REPORT_LINE], const struct pl_report_vault *v)
{
    char detail[384] = "";
    bool bad = v->why && !pl_ok(v->why);
    const char *what = v->wrong  ? "FAULTY: its share is not the one that was stored"
                       : bad     ? pl_error_text(v->why)
                       : v->used ? "verified, used"
                                 : pl_step_text(v->step);
    if (bad)
        say_detail(detail, v);
    snprintf(out, PL_REPORT_LINE, "vault %02x%02x%02x%02x %s %u ms: %s%s%s%s%s", v->vault_id[0],
             v->vault_id[1], v->vault_id[2], v->vault_id[3], v->endpoint, v->ms, what, detail,
             bad ? " [" : "", bad ? pl_error_name(v->why) : "", bad ? "]" : "");
}

pl_err pl_places_file(struct pl_place *out, size_t cap, size_t *out_n, const char *path)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = {0};
    *out_n = 0;
    PL_TRY(pl_input_read(&w, path, LIST_BYTES));
    char *rest, *line = strtok_r((char *)w.p, "\n", &rest);
    for (size_t n = 0; line; line = strtok_r(NULL, "\n", &rest)) {
        line += strspn(line, " \t");
        line[pl_trimmed(pl_span_str(line)).n] = 0;
        if (!*line || *line == '#')
            continue;
        PL_REQUIRE(n < cap, PLACE_FORM);
        PL_TRY(pl_place_parse(&out[n], line));
        *out_n = ++n;
    }
    return PL_OK;
}
