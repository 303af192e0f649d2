#include "client/records/kinds/proposals.h"
#include "attest/carrier.h"
#include "client/records/kinds/request_head.h"
#include "client/vault_list/team.h"
#include "policy/staged.h"

#include <stdio.h>
#include <string.h>

enum { AHEAD_S = 3600 }; /* by which a proposer's clock may be wrong */

pl_err pl_proposal_write(struct pl_wr *out, struct pl_span staged, int64_t date_s,
                         const uint8_t team[static 32])
{
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_put_time(&j, "date", date_s);
    pl_jw_put_raw(&j, "staged", staged);
    pl_jw_put_hex(&j, "team", pl_span(team, 32));
    pl_jw_put_text(&j, "typ", PL_PROPOSAL_TYP);
    pl_jw_close(&j, '}');
    return pl_wr_end(out);
}

static bool read_staged(struct pl_proposal *p, struct pl_crypto *c)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_staged m;
    struct pl_profile profile;
    if (p->staged.n > PL_STAGED_BYTES || pl_parse(&memory, PL_API_staged, &m, p->staged) != PL_OK ||
        !pl_is_policy_name(pl_span_str(m.app)) || !pl_is_policy_name(pl_span_str(m.name)))
        return false;
    memcpy(p->id.application, m.app, strlen(m.app));
    memcpy(p->id.name, m.name, strlen(m.name));
    p->profile = pl_json_member(p->staged, "profile");
    return pl_profile_load(&profile, p->id.sha256, c, p->profile, NULL) == PL_OK;
}

static bool read_proposal(struct pl_proposal *p, struct pl_crypto *c,
                          const struct pl_roster *roster)
{
    uint8_t signer_sha256[PL_SHA256_BYTES], team[sizeof(roster->team)];
    struct pl_span statement;
    struct pl_pub signer;
    struct pl_json j;
    if (pl_signed_read(c, &statement, &signer, PL_PROPOSAL_TYP, p->text) != PL_OK ||
        pl_pub_sha256(c, signer_sha256, &signer) != PL_OK)
        return false;
    p->by = pl_roster_by_key(roster, signer_sha256);
    p->staged = pl_json_member(statement, "staged");
    return pl_member_creates(p->by) &&
           pl_json_time(pl_json_at(&j, statement, "date"), &p->date_s) &&
           pl_json_hex_exact(pl_json_at(&j, statement, "team"), team, sizeof(team)) &&
           memcmp(team, roster->team, sizeof(team)) == 0 && read_staged(p, c);
}

void pl_proposals_parse(struct pl_proposals *out, struct pl_crypto *c,
                        const struct pl_roster *roster, struct pl_span contents, int64_t now_s)
{
    struct pl_rd in = pl_rd(contents);
    out->n = 0;
    for (size_t seen = 0; pl_rd_left(&in) && seen < PL_LIMIT_PROPOSALS; seen++) {
        struct pl_proposal *p = &out->at[out->n];
        *p = (struct pl_proposal){.text = pl_rd_vec(&in, contents.n)};
        out->n += read_proposal(p, c, roster) && p->date_s - AHEAD_S <= now_s &&
                  now_s <= p->date_s + PL_PROPOSAL_LIFE_S;
    }
}

pl_err pl_proposals_read(struct pl_proposals *out, struct pl_register *reg, struct pl_cell *cell)
{
    int64_t now_s;
    out->n = 0;
    pl_cell_free(cell);
    *cell = (struct pl_cell){.name = PL_PROPOSALS_RECORD};
    PL_TRY(pl_register_read_newest(reg, cell, "the staged builds"));
    PL_TRY(pl_clock_wall(&now_s));
    pl_proposals_parse(out, reg->crypto, pl_anchor_roster(reg->anchor),
                       pl_request_contents(&cell->value), now_s);
    return PL_OK;
}

pl_err pl_proposals_store(struct pl_register *reg, struct pl_cell *cell,
                          const struct pl_proposals *all)
{
    struct pl_wr contents PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    for (size_t i = 0; i < all->n; i++)
        pl_wr_vec(&contents, all->at[i].text);
    PL_TRY(pl_wr_end(&contents));
    return pl_request_record_share(reg, cell, pl_wr_span(&contents));
}
