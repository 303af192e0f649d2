/* A member that has voted in a reshare no longer uses its share. Whoever may use the key may also
 * relay the last two steps, so the key does not have to wait for a repair. */
#include "client/vault_list/list.h"
#include "client/threshold/ceremony.h"
#include "client/threshold/joint.h"

#include <stdlib.h>
#include <string.h>

static void resume(const struct pl_finishing *f, struct pl_span proof)
{
    struct pl_ceremony *c = calloc(1, sizeof(*c));
    if (!c)
        return;
    c->hsm = f->hsm;
    c->crypto = f->crypto;
    c->as = f->as;
    c->never_waits = f->never_waits;
    c->approved.deadline_ms = f->deadline_ms;
    (void)!pl_ceremony_resume(c, f->handle, f->live, f->lives, proof);
    pl_ceremony_free(c);
    free(c);
}

void pl_ceremony_finish(const struct pl_finishing *f, struct pl_spans proofs)
{
    for (size_t i = 0; i < proofs.n; i++) {
        bool fresh = proofs.v[i].n > 0;
        for (size_t earlier = 0; earlier < i; earlier++)
            fresh &= !pl_span_eq(proofs.v[earlier], proofs.v[i]);
        if (fresh)
            resume(f, proofs.v[i]);
    }
    pl_hsm_enter();
}

struct search {
    struct pl_crypto *crypto;
    struct pl_round round;
    struct pl_replica replica[PL_VAULTS_MAX];
    struct pl_place live[PL_VAULTS_MAX];
    struct pl_parsed parsed[PL_VAULTS_MAX];
    struct pl_span proof[PL_VAULTS_MAX];
};

static void search_free(struct search **p)
{
    struct search *s = *p;
    if (!s)
        return;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        pl_parsed_free(&s->parsed[i]);
    pl_round_free(&s->round);
    pl_crypto_free(s->crypto);
    free(s);
}

/* The descriptor does not name the new members, so every listed vault is asked. */
static pl_err ask_for_proofs(struct search *s, const struct pl_hsm_key *key, struct pl_hsm *through)
{
    struct pl_hsm *hsm = key->hsm;
    pl_hsm_lock(hsm);
    const size_t n = hsm->places;
    for (size_t i = 0; i < n; i++) {
        s->replica[i].place = hsm->place[i];
        pl_key_prefix(s->replica[i].prefix, key->handle, NULL);
    }
    pl_hsm_unlock(hsm, PL_OK);
    s->round = (struct pl_round){.replica = s->replica,
                                 .vaults = pl_first_vaults(n),
                                 .method = "GET",
                                 .path = "/ceremony?epochs",
                                 .deadline_ms = pl_round_ms(hsm, 0)};
    return pl_round_run(&s->round, through);
}

void pl_joint_finish_ceremony(struct pl_hsm_key *key, struct pl_hsm *through)
{
    struct search *s PL_CLEANUP(search_free) = calloc(1, sizeof(*s));
    size_t n = 0;
    if (!s || pl_crypto_new(&s->crypto) != PL_OK || ask_for_proofs(s, key, through) != PL_OK)
        return;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        const struct pl_hsm_result *answer = s->round.answer[i];
        struct pl_api_ceremony_state m;
        if (!answer || answer->error != PL_OK ||
            pl_parse(&s->parsed[i], PL_API_ceremony_state, &m, pl_result_span(answer)) != PL_OK)
            continue;
        s->live[n] = s->replica[i].place;
        s->proof[n++] = m.proof;
    }
    const struct pl_finishing f = {.hsm = through,
                                   .crypto = s->crypto,
                                   .handle = key->handle,
                                   .live = s->live,
                                   .lives = n,
                                   .never_waits = true, /* the caller may hold the library's lock */
                                   .deadline_ms = s->round.deadline_ms};
    pl_ceremony_finish(&f, (struct pl_spans){s->proof, n});
}
