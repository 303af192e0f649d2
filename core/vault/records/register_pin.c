/* When a write sets, keeps or lifts a pin. The rules are in register.h. */
#include "vault/member/member.h"
#include "vault/records/register_state.h"

#include <string.h>

/* A reshare writes its record within this time of reading the old shares. */
enum { RESHARE_S = 3600 };

static const struct record *live_copy(const struct pl_vault *v, const uint8_t *handle,
                                      struct pl_interval now)
{
    const struct record *r = pl_vault_find(v, handle);
    return r && pl_record_is_live(r) && !pl_record_lapsed(r, now) ? r : NULL;
}

const struct record *pl_pinned_copy(const struct pl_vault *v, const struct cell *c,
                                    struct pl_interval now)
{
    return c && c->pin.value.n ? live_copy(v, c->pin.handle, now) : NULL;
}

void pl_pin_describe(struct pl_api_record_pin *out, const struct record *copy)
{
    struct member m;
    /* A frozen copy may be the source of a finished hand-over. */
    out->has_held = out->held = copy->state == PL_STATE_ACTIVE && pl_record_is_held(copy);
    out->has_threshold = out->held && pl_member_read(&m, copy) == PL_OK && m.number;
    out->threshold = out->has_threshold ? m.of.k : 0;
}

void pl_note_approved_export(struct pl_vault *v, const struct change *ch)
{
    const bool approved = ch->op == PL_OP_EXPORT && ch->kind == pl_change_kind(PL_OP_EXPORT) &&
                          ch->spends > 0 && ch->has_key;
    struct record *r = approved ? pl_vault_find(v, ch->handle) : NULL;
    if (!r)
        return;
    memcpy(r->exporter, ch->caller, sizeof(r->exporter));
    r->exporter_until_s = pl_ends_after(ch->now, RESHARE_S);
}

/* Whether a hold says that the copy has missed a restriction of this kind. */
static bool has_missed(const struct pl_vault *v, const struct record *r,
                       enum pl_api_hold_subject restriction)
{
    const struct holds *h = &v->holds;
    for (size_t i = 0; pl_holds_may_name(h, r) && i < h->n; i++)
        if (h->at[i]->hold->m.subject == restriction && pl_obeyed_applies(h->at[i], r))
            return true;
    return false;
}

static bool counts_as_active(const struct pl_vault *v, const struct record *r)
{
    return r->state == PL_STATE_ACTIVE && !has_missed(v, r, PL_API_HOLD_FROZEN) &&
           !has_missed(v, r, PL_API_HOLD_DELETED);
}

/* The reshare may have used up a quota or an approval, so neither is demanded again. */
static bool may_export(const struct pl_vault *v, const struct record *r,
                       const struct pl_register_call *call)
{
    const struct pl_config *c = v->config;
    const struct pl_vault_facts vault = {call->vendor, c ? c->label : NULL, c ? c->labels : 0,
                                         c != NULL};
    const struct pl_peer *peer = call->peer;
    struct pl_facts facts;
    if (r->birth.type != PL_KEY_RAW_SHARE || !peer || !peer->has_key)
        return false;
    if (call->now.latest_s < r->exporter_until_s &&
        memcmp(r->exporter, peer->spki_sha256, sizeof(r->exporter)) == 0)
        return true;
    /* A hold has only the digest of the narrower policy, so the remaining readers are unknown. */
    if (has_missed(v, r, PL_API_HOLD_POLICY))
        return false;
    pl_policy_facts(&facts, r->policy->policy,
                    &(struct pl_caller){.client_spki_sha256 = peer->spki_sha256,
                                        .certified = peer->certified,
                                        .claims = peer->claims,
                                        .vault = &vault,
                                        .roster = pl_chain_head(&v->rosters),
                                        .retired = v->holds.retired,
                                        .born_under = pl_copy_born_under(r),
                                        .now = call->now});
    facts.op = PL_OP_EXPORT;
    memset(facts.room_is, 0xff, sizeof(facts.room_is));
    memset(facts.room_maybe, 0, sizeof(facts.room_maybe));
    return pl_policy_evaluate(r->policy->policy, &facts, NULL).verdict == PL_ALLOW;
}

static void note_lift(struct pin *pin, uint8_t storage[static PL_LIFTS_BYTES], struct pl_ballot at)
{
    struct pl_wr w = pl_wr_fixed(storage, PL_LIFTS_BYTES);
    pl_wr_bytes(&w, PL_ARR(pin->handle));
    pl_wr_be64(&w, at.serial);
    pl_wr_be64(&w, at.round);
    for (size_t i = 0; i < pin->lifted.n && w.n < PL_LIFTS_BYTES; i += PL_LIFT_BYTES)
        if (memcmp(pin->lifted.p + i, pin->handle, sizeof(pin->handle)) != 0)
            pl_wr_bytes(&w, pl_span_sub(pin->lifted, i, PL_LIFT_BYTES));
    pin->lifted = pl_wr_span(&w);
}

static void set_pin(struct cell *c, const struct record *copy, const struct pl_register_call *call)
{
    c->pin.value = copy ? c->value : (struct pl_span){0};
    c->pin.ballot = c->accepted;
    memcpy(c->pin.by, call->by.maker, sizeof(c->pin.by));
    if (copy)
        memcpy(c->pin.handle, copy->handle, sizeof(c->pin.handle));
}

void pl_pin_follow(struct cell *next, uint8_t storage[static PL_LIFTS_BYTES],
                   const struct pl_vault *v, const struct pl_register_call *call)
{
    const struct pl_api_record_request *m = &call->m;
    const struct cell *old = pl_cell_at(v, next->address);
    const struct record *pinned = pl_pinned_copy(v, old, call->now);
    const struct record *named =
        m->has_pin && call->by.pins ? live_copy(v, m->pin, call->now) : NULL;
    const bool unaware = !m->has_pins && !m->has_lifts;
    if (old)
        next->pin = old->pin;
    memcpy(next->pin.writer, call->by.maker, sizeof(next->pin.writer));
    if (pinned && (!(unaware || m->lifts) || !may_export(v, pinned, call)))
        return;
    /* A frozen share may be a former one, whose policy still names former readers. */
    if (pinned && pinned != named && counts_as_active(v, pinned))
        note_lift(&next->pin, storage, next->accepted);
    set_pin(next, unaware && !named ? pinned : named, call);
}
