#include "tools/constellation/survey.h"
#include "private/places.h"

#include <string.h>

enum { WITHOUT_QUORUM_MS = 1000 };

void survey_free(struct survey *s) { pl_health_free(s->health); }

pl_err survey_leave_out(struct survey *s, const struct member *m)
{
    struct pl_place *p = &s->without[s->n++];
    memcpy(p->endpoint, m->endpoint, sizeof(m->endpoint));
    return pl_unhex(p->vault_id, PL_ID_BYTES, pl_span_str(m->id));
}

static void show_progress(void *tool, const char *doing, uint64_t done)
{
    tool_progress(tool, doing, done, 0);
}

/* The vaults that leave may be the last to show the data owners' keys. */
static void remember_owners(const struct survey *s, struct pl_hsm *hsm)
{
    const pl_err e = pl_inventory_remember_owners(s->health, hsm);
    if (e != PL_OK)
        tool_note(s->c->t,
                  "the holders of the data owners' keys were not recorded, so `pleiad status` may "
                  "not report a loss of these keys [%s]",
                  pl_error_name(e));
}

/* Vaults that are about to be retired are `unlisted` already, and are asked too. */
pl_err survey_take(struct survey *s, bool unlisted)
{
    const struct constellation *c = s->c;
    char operator_key[PATH_MAX];
    struct pl_hsm *hsm;
    tool_path(operator_key, &c->h, "operator.pem");
    const struct pl_inventory_order order = {
        .deadline_ms = c->quorum_lost ? WITHOUT_QUORUM_MS : 0,
        .place = s->without,
        .places = unlisted ? s->n : 0,
        .progress = show_progress,
        .arg = c->t,
        .operator_key = !c->team.team && tool_exists(operator_key) ? operator_key : NULL};
    PL_TRY(pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = c->h.dir, .as_owner = true)));
    const pl_err e = pl_inventory_take(&s->health, hsm, &order);
    tool_progress_end(c->t);
    if (e == PL_OK && !unlisted && !c->quorum_lost)
        remember_owners(s, hsm);
    pl_hsm_close(hsm);
    return e;
}

/* Refuses a change whose effect could not be checked, or only warns if it is forced. */
int survey_stop_unchecked(const struct constellation *c, pl_err e, bool forced, const char *effect)
{
    if (!forced)
        return tool_fail_with(c->t, c->h.dir, e,
                              "it is unknown %s; see `pleiad status`, or give --force", effect);
    tool_note(c->t, "it is unknown %s; run `pleiad status` afterwards [%s]", effect,
              pl_error_name(e));
    return -1;
}

/* In a folder that lacked the configuration, --force may have been meant only to replace that. */
bool survey_accepts_losses(const struct constellation *c)
{
    return (c->order.force && !c->remade_config) || c->quorum_lost;
}

const struct pl_inventory_vault *survey_find_vault(const struct survey *s, const struct member *m)
{
    const struct pl_inventory_summary *summary = pl_inventory_summary(s->health);
    char id[HEX_SIZE];
    for (size_t i = 0; i < summary->vaults; i++) {
        pl_hex(id, PL_ARR(summary->vault[i]->place->vault_id));
        if (strcmp(id, m->id) == 0)
            return summary->vault[i];
    }
    return NULL;
}

/* A request's reason must be printable, so a name is cut at its first other character. */
int survey_printable_length(const char *name)
{
    int n = 0;
    while (n < 64 && name[n] >= ' ' && name[n] <= '~')
        n++;
    return n;
}
