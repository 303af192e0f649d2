/* Prints one line of JSON for each of three signatures, for noble.mjs: with an imported key, a
 * generated key and a reshared key. */
#include "ceremony.h"

#include <stdio.h>

static void print_hex(const char *name, struct pl_span bytes)
{
    printf("\"%s\":\"", name);
    for (size_t i = 0; i < bytes.n; i++)
        printf("%02x", bytes.p[i]);
    printf("\",");
}

static pl_err print_signing(const char *name, const struct group *g, pl_member_set signers)
{
    struct signing s;
    uint8_t signature[PL_ED25519_SIG_BYTES];
    pl_member_set faulty;
    signing_commit(&s, g, signers);
    PL_TRY(signing_answer(&s, g));
    PL_TRY(pl_frost_aggregate(signature, &faulty, &g->key, &s.request, s.answers));
    printf("{");
    print_hex("key", pl_span(g->key.commitment, g->key.k * sizeof(struct pl_point)));
    print_hex("commitments", s.request.commitments);
    print_hex("message", s.request.message);
    print_hex("signature", PL_ARR(signature));
    printf("\"signers\":[");
    PL_EACH_MEMBER(i, signers) {
        printf("{");
        print_hex("share", s.answers[i - 1]);
        printf("\"member\":%u}%s", i, pl_members_next(signers, i) ? "," : "");
    }
    printf("],\"n\":%u,\"name\":\"%s\"}\n", g->key.n, name);
    return PL_OK;
}

static pl_err print_all(void)
{
    static struct ceremony c;
    static struct group first, second;
    group_deal(&first, 2, 3);
    PL_TRY(print_signing("an imported key", &first, 0x7));
    ceremony_plan(&c, 2, 4, NULL, 0);
    PL_TRY(ceremony_deal(&c));
    PL_TRY(ceremony_complete(&c, &first));
    PL_TRY(print_signing("a generated key", &first, 0xa));
    ceremony_plan(&c, 3, 5, &first, 0xd);
    PL_TRY(ceremony_deal(&c));
    PL_TRY(ceremony_complete(&c, &second));
    return print_signing("a reshared key", &second, 0x15);
}

int main(void) { return print_all() != PL_OK; }
