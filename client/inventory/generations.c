#include "client/inventory/generations.h"
#include "base/message.h"
#include "client/inventory/problem.h"
#include "client/vault_list/team.h"

#include <stdio.h>
#include <string.h>

bool pl_code_refuses_peer(enum pl_code code)
{
    return code > PL_E_OK && code != PL_E_VAULT_LOCKED && code != PL_E_VAULT_OTHER &&
           !pl_code_retry(code) && !pl_code_is_silence(code);
}

static enum pl_code problem_with(const struct pl_hsm_result *report, const uint8_t *vault_id)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_generation_report m;
    if (!report || report->error != PL_OK ||
        pl_parse(&parsed, PL_API_generation_report, &m, pl_result_span(report)) != PL_OK)
        return PL_E_OK;
    for (size_t i = 0; i < m.problems.n; i++)
        if (memcmp(m.problems.v[i].vault_id, vault_id, PL_ID_BYTES) == 0)
            return pl_code_named(m.problems.v[i].code);
    return PL_E_OK;
}

void pl_peer_refusal_read(struct pl_peer_refusal *out, const struct pl_round *r,
                          const uint8_t vault_id[static PL_ID_BYTES])
{
    *out = (struct pl_peer_refusal){.code = PL_E_OK};
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        const enum pl_code code = problem_with(r->answer[i], vault_id);
        if (!pl_code_refuses_peer(code) || out->peers++)
            continue;
        out->code = code;
        memcpy(out->by, r->replica[i].place.endpoint, sizeof(out->by));
    }
}

void pl_peer_refusal_text(char out[static PL_DETAIL_SIZE], const struct pl_peer_refusal *refusal)
{
    char more[32] = "";
    if (refusal->peers > 1)
        (void)snprintf(more, sizeof(more), " and %u more", refusal->peers - 1);
    (void)snprintf(out, PL_DETAIL_SIZE, "refused by the vault at %.100s%s: %s", refusal->by, more,
                   refusal->code == PL_E_TRANSFER_PROFILE
                       ? "the roster does not accept its build or its TPM; start an accepted "
                         "build, accept this one with `pleiad constellation update`, or list a "
                         "TPM's new key with `pleiad constellation add`"
                       : pl_code_text(refusal->code));
}

/* Vaults that cannot verify each other do not serve, so those are asked too. */
pl_err pl_health_check_generations(struct pl_health *h)
{
    struct pl_round_request each[PL_VAULTS_MAX] = {0};
    const size_t n = h->summary.members;
    if (!n || !pl_roster_has_annex(pl_anchor_roster(h->hsm->anchor)))
        return PL_OK;
    struct pl_replica *replica = pl_health_alloc(h, n * sizeof(*replica));
    PL_REQUIRE(replica, NO_MEMORY);
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = replica,
                                                   .method = "GET",
                                                   .path = PL_GENERATION_REPORT,
                                                   .each = each,
                                                   .deadline_ms = h->deadline_ms};
    for (size_t i = 0; i < n; i++) {
        const struct pl_health_vault *v = h->vault[i];
        replica[i].place = v->place;
        each[i].as = v->answered ? PL_AS_OWNER : PL_AS_INSPECTOR;
        r.vaults |= (uint64_t)(v->answered || pl_err_code(v->error) == PL_E_WITNESSES_AWAITED) << i;
    }
    PL_TRY(pl_round_run(&r, h->hsm));
    for (size_t i = 0; i < n; i++) {
        struct pl_peer_refusal refusal;
        char text[PL_DETAIL_SIZE];
        pl_peer_refusal_read(&refusal, &r, replica[i].place.vault_id);
        if (!refusal.peers)
            continue;
        pl_peer_refusal_text(text, &refusal);
        h->vault[i]->refusal = pl_health_text(h, "%s [%s]", text, pl_code_name(refusal.code));
    }
    return PL_OK;
}

bool pl_generation_problem(struct pl_problem *p, const struct pl_health_vault *v)
{
    const bool is_stale = pl_err_code(v->error) == PL_E_GENERATION_STALE;
    if (v->refusal)
        say(p, "", "%s", v->refusal);
    else if (is_stale)
        say(p, "pleiad team apply",
            "its secrets date from before the present administrators, so it gets no requests; send "
            "it the roster, which it adopts or refuses with a cause");
    return v->refusal || is_stale;
}
