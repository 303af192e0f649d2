/* Prints the messages and secrets of a generation, a rotation and a reshare, for layouts.py. */
#include "deployment/threshold/guards/relay.h"
#include "vault/member/member.h"

#include <stdio.h>

/* layouts.py has no ML-KEM. */
bool __wrap_pl_has_post_quantum(struct pl_crypto *c);
bool __wrap_pl_has_post_quantum(struct pl_crypto *c)
{
    (void)c;
    return false;
}

static void print_field(const char *name, struct pl_span bytes)
{
    printf("%s ", name);
    for (size_t i = 0; i < bytes.n; i++)
        printf("%02x", bytes.p[i]);
    printf("\n");
}

static pl_err print_ceremony(struct relay *r, uint32_t epochs)
{
    struct round opening[VAULTS];
    PL_TRY(run(r, OPEN, OPEN));
    for (size_t i = 0; i < r->m.participants.n; i++)
        pl_open_rounds_get_ceremony(&opening[i], vault[r->vault[i]].vault, handle);
    PL_TRY(run(r, DEAL, COMMIT));
    printf("terms %s\n", text_of(PL_API_terms, &r->m));
    for (size_t i = 0; i < r->m.participants.n; i++) {
        const unsigned v = r->vault[i];
        print_field("record_key", PL_ARR(vault[v].keys.record));
        print_field("random", PL_ARR(opening[i].random));
        print_field("offer", r->data[OPEN][v]);
        if (r->participant[i].dealer)
            print_field("dealing", r->data[DEAL][v]);
        for (uint32_t epoch = 1; r->participant[i].member && epoch <= epochs; epoch++)
            print_field("secret", stored_secret_of(v, epoch));
    }
    return PL_OK;
}

static pl_err print_all(void)
{
    struct relay r;
    plan_key(&r, "p256", 2, "012");
    PL_TRY(print_ceremony(&r, 1));
    plan_rotation(&r, 2, "012");
    PL_TRY(print_ceremony(&r, 2));
    plan_reshare(&r, 2, "012", "231");
    return print_ceremony(&r, 2);
}

int main(void)
{
    start();
    const pl_err e = print_all();
    stop();
    return e != PL_OK;
}
