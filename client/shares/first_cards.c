/* The exchange of cards in a team's split. Only here can somebody check each card's x. */
#include "client/shares/splitting.h"

#include <string.h>

enum { EVIDENCE = 1, OFFERS, STORE };

void pl_first_cards_begin(struct split *s)
{
    struct pl_split_terms *terms = &s->cards.terms;
    *terms = (struct pl_split_terms){.generation = s->resplit.generation, .k = s->s.k, .n = s->s.n};
    memcpy(terms->link_secret, s->link_secret, sizeof(terms->link_secret));
    memcpy(terms->key_id, s->key_id, sizeof(terms->key_id));
    memcpy(terms->split_id, s->s.id, sizeof(terms->split_id));
    memcpy(terms->bound, s->bound, sizeof(terms->bound));
    for (size_t i = 0; i < s->choice.n; i++)
        memcpy(terms->origin[i], s->w.fan.vc[s->choice.chosen[i]].place.vault_id, PL_ID_BYTES);
    s->cards.of_customer = s->o.anchor->customer;
    s->phase = CARDS;
    s->card_rounds = 0;
}

bool pl_first_cards_ask(struct split *s)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    const unsigned round = ++s->card_rounds;
    const struct pl_api_rebuild m = {.step =
                                         round == STORE ? PL_API_STEP_CERTIFY : PL_API_STEP_OPEN};
    if (round > STORE ||
        (round != EVIDENCE && pl_share_relay_request(&body, &s->cards, m) != PL_OK))
        return false;
    for (size_t i = 0; i < s->w.fan.n; i++) {
        char path[96] = PL_EVIDENCE_PATH;
        if (!s->c[i].chosen)
            continue;
        if (round != EVIDENCE)
            pl_key_path(path, s->c[i].handle, "/rebuild");
        pl_vc_ask(&s->w.fan.vc[i], round == EVIDENCE ? "GET" : "POST", path, pl_wr_span(&body));
    }
    return true;
}

pl_err pl_first_cards_take(struct split *s, unsigned position, struct pl_span answer)
{
    if (s->card_rounds == EVIDENCE)
        return pl_share_relay_keep(&s->cards.evidence[position], answer);
    if (s->card_rounds == STORE)
        return PL_OK;
    PL_TRY(pl_share_offer_check(answer, position, s->s.x[position]));
    return pl_share_relay_keep(&s->cards.offer[position], answer);
}
