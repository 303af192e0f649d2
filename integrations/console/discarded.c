/* The proposals and requests that a person has discarded or declined at a console that may not
 * remove them from the team's records. STATE/discarded/ID has the `date` up to which that holds. */
#include "integrations/console/internal.h"

enum { DISCARDED_S = 31 * 24 * 3600 }; /* longer than a proposal or a request lasts */

static const char kind[] = "discarded";

static int64_t date_of(const json_t *record)
{
    return json_integer_value(json_object_get(record, "date"));
}

bool discarded_has(const struct console *c, const char *id, int64_t date_s)
{
    json_auto_t *record = record_read(c, kind, id);
    return record && date_s <= date_of(record);
}

pl_err discarded_add(const struct console *c, const char *id, int64_t date_s)
{
    json_auto_t *all = record_list(c, kind),
                *record = json_pack("{sI}", "date", (json_int_t)date_s);
    const char *name;
    json_t *old;
    json_object_foreach(all, name, old)
    {
        if (date_of(old) < console_now() - DISCARDED_S)
            (void)record_remove(c, kind, name);
    }
    return record_write(c, kind, id, record);
}
