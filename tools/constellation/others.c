#include "tools/constellation/others.h"
#include "private/owners.h"

#include <stdarg.h>
#include <string.h>

enum { CAVEAT_SIZE = 768, CREATORS_NAMED = 3, SHORT_ID = 8 };

static const char *plural(size_t n) { return n == 1 ? "" : "s"; }

void others_tell(struct constellation *c, const char *format, ...)
{
    static char caveat[CAVEAT_SIZE];
    char text[CAVEAT_SIZE] = "", sentence[CAVEAT_SIZE];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text) - 1);
    va_list args;
    va_start(args, format);
    (void)vsnprintf(sentence, sizeof(sentence), format, args);
    va_end(args);
    if (!c->team.team) {
        tool_note(c->t, "warning: %s", sentence);
        return;
    }
    pl_wr_str(&w, c->team.caveat ? c->team.caveat : "");
    pl_wr_str(&w, w.n ? " " : "");
    pl_wr_str(&w, sentence);
    c->team.caveat = memcpy(caveat, text, sizeof(text));
}

/* A sole owner's configuration also lists that owner's own keys, which only a stored record tells
 * from the others. */
static bool is_other_owner(const struct constellation *c, const char *hash)
{
    if (c->team.team)
        return *hash != '\0';
    return !c->derived && record_creator(&c->r, hash) < c->r.creators;
}

struct others others_allowed(const struct constellation *c)
{
    struct others o = {0};
    struct pl_wr named = pl_wr_fixed(o.named, sizeof(o.named) - 1);
    struct pl_span item;
    struct pl_json j;
    pl_json_init(&j, pl_json_member(record_setting(&c->r, "create"), "allow"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);) {
        char hash[HEX_SIZE];
        tool_json_text(hash, sizeof(hash), item, "spki_sha256");
        if (!is_other_owner(c, hash) || o.creators++ > CREATORS_NAMED)
            continue;
        pl_wr_str(&named, named.n ? ", " : "");
        pl_wr_bytes(&named, o.creators > CREATORS_NAMED ? PL_LIT("...") : pl_span(hash, SHORT_ID));
    }
    return o;
}

static bool has_sealed_vault(const struct record *r)
{
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        if (!m->joins && !m->unseen && member_is_sealed(m))
            return true;
    return false;
}

/* On unlockable vaults, data owners' keys follow the team's configurations. */
static void tell_frozen(struct constellation *c)
{
    struct pl_hsm *hsm = NULL;
    struct pl_health *inventory = NULL;
    pl_err e = c->quorum_lost
                   ? PL_FAIL(WITNESSES_AWAY)
                   : pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = c->h.dir, .as_owner = true));
    if (e == PL_OK)
        e = pl_inventory_take(&inventory, hsm, NULL);
    pl_hsm_close(hsm);
    const size_t keys = e == PL_OK ? pl_inventory_count_owned(inventory, true) : 0;
    if (keys)
        others_tell(c, "This change FREEZES %zu key%s of data owners, until each owner accepts it.",
                    keys, plural(keys));
    else if (e != PL_OK || pl_inventory_summary(inventory)->records_unread)
        others_tell(c, "This change FREEZES any keys of data owners on sealed vaults.");
    pl_health_free(inventory);
}

/* A customer's policy depends on nothing in the configuration. */
void others_tell_configuration(struct constellation *c, const struct others *before,
                               bool freezes_all)
{
    if (before->creators)
        others_tell(c,
                    "This change STOPS the other owners in create.allow (%s), until each accepts "
                    "the new configuration in their vault list%s.",
                    before->named, freezes_all ? " and unfreezes their keys" : "");
    if (freezes_all && c->team.team && has_sealed_vault(&c->r))
        tell_frozen(c);
}

void others_tell_update(struct constellation *c, const struct pl_health *inventory)
{
    const struct others allowed = others_allowed(c);
    const size_t keys = inventory ? pl_inventory_count_owned(inventory, false) : 0;
    if (allowed.creators)
        others_tell(c,
                    "The new build can READ the keys of the other owners in create.allow (%s), and "
                    "STOPS those owners until each accepts it in their vault list.",
                    allowed.named);
    if (keys)
        others_tell(c, "The new build can READ %zu key%s of data owners, who are not asked.", keys,
                    plural(keys));
    if (!inventory)
        others_tell(c, "The new build can READ any keys of data owners, which were not counted.");
}

void others_tell_stranded(struct constellation *c, size_t keys)
{
    if (keys)
        others_tell(c,
                    "This change TAKES REPLICAS from %zu key%s of data owners who have not "
                    "accepted the new vaults.",
                    keys, plural(keys));
}
