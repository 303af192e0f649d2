/* The custodians that a roster adds, changes or removes, as its signers read them. */
#include "client/approvals/roster_page.h"
#include "policy/backup/backup.h"

#include <string.h>

static struct pl_hex32 digest_of_entry(const struct page *p, enum pl_api_msg kind,
                                       const void *entry)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    p->w->bad |= pl_api_write(kind, &text, entry) != PL_OK;
    return pl_display_digest(p->w, p->c, pl_wr_span(&text));
}

bool pl_roster_has_custodian(const struct pl_roster *r, const struct pl_api_team_custodian *entry)
{
    const struct pl_api_team_custodian *a = pl_roster_custodian(&r->m, entry->fingerprint),
                                       *b = entry;
    return a && strcmp(a->name, b->name) == 0 && memcmp(a->key, b->key, sizeof(a->key)) == 0 &&
           memcmp(a->signing_key, b->signing_key, sizeof(a->signing_key)) == 0 &&
           pl_span_eq(a->hybrid_key, b->hybrid_key) && pl_span_eq(a->sealed, b->sealed) &&
           pl_span_eq(a->signature, b->signature);
}

static const char *key_origin(const struct page *p, const struct pl_api_team_custodian *is)
{
    if (!p->request->current || pl_roster_has_custodian(p->request->current, is))
        return is->has_signature ? "It is marked as signed by that custodian. To verify that, give "
                                   "`pleiad approval "
                                   "sign` their certificate with --custodians."
                                 : "An administrator generated it, and could have kept it.";
    return is->has_signature
               ? "It is marked as generated and signed by that custodian. The console and `pleiad "
                 "approval sign` refuse it unless that signature verifies."
               : "It was generated at the requester's desk, so the requester could have kept "
                 "it and act as this custodian.";
}

static void tell_custodian(const struct page *p, const struct pl_api_team_custodian *is)
{
    if (pl_roster_has_custodian(p->was, is))
        return;
    if (p->overseers && is->has_signature) {
        pl_display_line(p->w, "Add %s (%s) as a CUSTODIAN, with their own recovery key.", is->name,
                        is->fingerprint);
        return;
    }
    pl_display_line(p->w,
                    pl_roster_custodian(&p->was->m, is->fingerprint)
                        ? "Give the CUSTODIAN %s (%s) the new recovery key %.32s."
                        : "Add %s (%s) as a CUSTODIAN, with the recovery key %.32s.",
                    is->name, is->fingerprint, digest_of_entry(p, PL_API_team_custodian, is).text);
    pl_display_line(p->w, "    %s", key_origin(p, is));
}

static void tell_custodians_quorum(const struct page *p)
{
    const struct pl_api_roster *is = &p->is->m;
    pl_display_line(p->w, "Let any %u of the %zu custodians", (unsigned)is->custodian_quorum,
                    is->custodians.n);
    for (size_t i = 0; pl_is_plain(p) && p->was->m.custodians.n && i < is->custodians.n; i++) {
        pl_wr_str(p->w, i ? ", " : " (");
        pl_display_text(p->w, pl_span_str(is->custodians.v[i].name));
        pl_wr_str(p->w, i + 1 == is->custodians.n ? ")" : "");
    }
    pl_wr_str(p->w, " together open the vaults and read the team's keys.");
}

void pl_display_custodians(const struct page *p)
{
    const struct pl_api_roster *was = &p->was->m, *is = &p->is->m;
    const size_t before = p->w->n;
    for (size_t i = 0; i < was->custodians.n; i++)
        if (!pl_roster_custodian(is, was->custodians.v[i].fingerprint))
            pl_display_line(
                p->w, "Remove the custodian %s (%s), who keeps their part of earlier backups.",
                was->custodians.v[i].name, was->custodians.v[i].fingerprint);
    for (size_t i = 0; i < is->custodians.n; i++)
        tell_custodian(p, &is->custodians.v[i]);
    if (is->custodians.n &&
        (was->custodian_quorum != is->custodian_quorum || was->custodians.n != is->custodians.n))
        tell_custodians_quorum(p);
    pl_note_aim_since(p, before, PL_AIM_CUSTODIANS);
}
