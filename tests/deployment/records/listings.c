/* listings FOLDER continued|whole: prints what each kind of listing tells a fill or a restore.
 * listings FOLDER promise NAME: leaves a promise for that name, as an interrupted write does. */
#include "client/hsm/hsm.h"
#include "client/records/register/register.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static void print_name(const char *kind, const struct pl_listing *l, const struct pl_listed *n)
{
    const bool may_drop = l->fenced && !l->guarded && n->removed;
    printf("%s name %s ballot %" PRIu64 ".%" PRIu64 " holders %" PRIx64 " to_pin %" PRIx64
           " removed %d joint %d restoring %d has_key %d policy %s body %s of %zu",
           kind, n->name, n->ballot.serial, n->ballot.round, n->holders, n->to_pin, n->removed,
           n->joint, n->restoring, n->has_key, n->policy, pl_hex32(n->descriptor).text,
           n->body_bytes);
    /* A pin whose copy has ended counts until the next whole listing, unless it can be dropped. */
    printf(" pinned %" PRIx64 " doubted %d promised %" PRIu64 "\n",
           may_drop || !n->removed ? n->pinned : 0, may_drop || !n->removed ? n->doubted : 0,
           may_drop ? n->promised : 0);
}

static pl_err print(struct pl_register *reg, bool continues, bool fenced, bool guarded)
{
    struct pl_listing l PL_CLEANUP(pl_listing_free) = {.fenced = fenced, .guarded = guarded};
    char kind[32];
    (void)snprintf(kind, sizeof(kind), "%s-%s", fenced ? "fenced" : "open",
                   guarded ? "guarded" : "plain");
    PL_TRY((continues ? pl_register_list_kept : pl_register_list)(reg, &l));
    printf("%s vaults %" PRIx64 " complete %" PRIx64 " marked %" PRIx64 " guarding %" PRIx64 "\n",
           kind, l.vaults, l.restarted, l.marked, l.guarding);
    for (size_t i = 0; i < l.names; i++)
        print_name(kind, &l, l.name[i]);
    for (const struct pl_stray *s = l.stray; fenced && !guarded && s < l.stray + l.strays; s++)
        printf("%s stray %zu %s promised %" PRIu64 " altered %d\n", kind, s->vault,
               pl_hex32(s->address).text, s->promised, s->altered);
    for (size_t i = 0; i < l.inheritances; i++) {
        const struct pl_inherited *r = &l.inherited[i];
        uint8_t ids[32];
        memcpy(ids, r->id, sizeof(r->id));
        memcpy(ids + sizeof(r->id), r->maker, sizeof(r->maker));
        printf("%s inherited %s %zu from %s at %s ids %s ballot %" PRIu64 ".%" PRIu64
               " admin %d claim %d removed %d doubted %d\n",
               kind, r->name, r->vault, pl_hex32(r->from).text, pl_hex32(r->address).text,
               pl_hex32(ids).text, r->ballot.serial, r->ballot.round, r->admin, r->claim,
               r->removed, r->doubted);
    }
    return PL_OK;
}

static pl_err run(struct pl_hsm *hsm, const char *verb, const char *name)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = pl_cell_named(name ? name : "");
    pl_hsm_refresh_now(hsm);
    PL_TRY(pl_register_open(&reg, hsm, 0));
    if (name) {
        PL_TRY(pl_register_read(&reg, &cell));
        return pl_register_read_to_write(&reg, &cell);
    }
    for (unsigned kind = 0; kind < 4; kind++)
        PL_TRY(print(&reg, strcmp(verb, "continued") == 0, !(kind & 1), kind & 2));
    return PL_OK;
}

int main(int argc, char **argv)
{
    struct pl_hsm *hsm;
    if (argc < 3 || pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[1], .as_owner = true)) != PL_OK)
        return 2;
    const pl_err e = run(hsm, argv[2], argv[3]);
    if (e != PL_OK)
        (void)fprintf(stderr, "%s: %s\n", pl_error_name(e), pl_hsm_detail());
    pl_hsm_close(hsm);
    return e != PL_OK;
}
