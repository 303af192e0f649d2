#include "client/hsm/redial.h"
#include "base/message.h"

/* Whether a newer vault list could explain the failure. */
static bool is_unexpected(const struct pl_exchange *x, const struct pl_report_vault *seen)
{
    return pl_code_outlook(pl_err_code(seen->why)) == PL_OUTLOOK_DOUBTFUL ||
           x->diagnosis.cause == PL_API_CAUSE_HANDED_OVER;
}

static bool is_restarting(const struct pl_report_vault *seen)
{
    const enum pl_code code = pl_err_code(seen->why);
    return code == PL_E_NET_CONNECT || code == PL_E_NET_CLOSED || code == PL_E_WITNESSES_AWAITED ||
           code == PL_E_VAULT_LOCKED || seen->why->for_now;
}

static uint64_t with_bit(uint64_t mask, uint64_t bit, bool set)
{
    return set ? mask | bit : mask & ~bit;
}

static bool lacks_witnesses(enum pl_code code)
{
    return code == PL_E_WITNESSES_AWAY || code == PL_E_WITNESSES_AWAITED;
}

void pl_redial_note(struct pl_exchange *x, const struct pl_report_vault *seen)
{
    const uint64_t replica = UINT64_C(1) << x->at;
    const enum pl_code code = pl_err_code(seen->why);
    x->failed |= replica;
    x->restarting |= is_restarting(seen);
    x->unexpected |= is_unexpected(x, seen);
    x->silent = with_bit(x->silent, replica, pl_code_is_silence(code));
    x->unwitnessed = with_bit(x->unwitnessed, replica, lacks_witnesses(code));
    x->unconfirmed = with_bit(x->unconfirmed, replica, code == PL_E_OUTCOME_UNKNOWN);
}

/* An unexpected vault is final only in a round that began after the list was read again and found
 * unchanged. A list that has just changed may already have a successor. */
static void check_list(struct pl_hsm *hsm, struct pl_exchange *x, bool doubts)
{
    if (doubts && !x->doubted_ms)
        x->doubted_ms = pl_now_ms();
    const bool is_read = doubts && hsm->refreshed_ms >= x->doubted_ms;
    x->list_checked = is_read && hsm->changed_ms < x->doubted_ms;
    if (is_read)
        x->doubted_ms = 0;
    else
        pl_hsm_refresh_start(hsm, doubts);
}

bool pl_redial_is_due(struct pl_hsm *hsm, struct pl_exchange *x)
{
    const bool doubts = x->unexpected && !x->list_checked && pl_hsm_can_refresh(hsm);
    const uint64_t out = x->silent | x->unwitnessed | x->unconfirmed;
    const bool outage = x->silent && pl_count_bits(out) == x->replicas;
    if (outage && x->redial_until_ms && pl_now_ms() >= x->redial_until_ms &&
        !pl_hsm_expects_restart(hsm))
        return false;
    if (x->no_redial || !(doubts || x->restarting))
        return false;
    check_list(hsm, x, doubts);
    x->unexpected = x->restarting = false;
    return pl_now_ms() + 2 * (int64_t)PL_REDIAL_MS < x->deadline_ms;
}

bool pl_redial_explain(char out[static PL_DETAIL_SIZE], const struct pl_exchange *x, pl_err why)
{
    const enum pl_code code = pl_err_code(why);
    struct pl_outage o = {0};
    if (!pl_code_is_silence(code) && !lacks_witnesses(code) && code != PL_E_OUTCOME_UNKNOWN)
        return false;
    for (size_t i = 0; i < x->replicas; i++)
        pl_outage_add(&o, x->replica[i].place.endpoint,
                      x->silent >> i & 1        ? PL_E_NET_CONNECT
                      : x->unwitnessed >> i & 1 ? PL_E_WITNESSES_AWAY
                      : x->unconfirmed >> i & 1 ? PL_E_OUTCOME_UNKNOWN
                                                : PL_E_OK);
    return pl_outage_detail(out, &o);
}
