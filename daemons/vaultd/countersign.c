/* A former quorum may know a vault's log and witness keys. Between vaults, a cosignature or a proof
 * of a rollback therefore counts only with a second signature, by the witness's generation. */
#include "generation.h"

#include <string.h>

static const char label[] = "pleiad witness answer 1", lead[] = "countersigned ";
enum { DIGITS = PL_B64U_LEN(PL_GENERATION_SIGNATURE_BYTES), LINE_BYTES = sizeof(lead) + DIGITS };

uint64_t generation_tag(const uint8_t key[static PL_P256_PUB_BYTES])
{
    struct pl_rd in = pl_rd(pl_span(key + 1, sizeof(uint32_t)));
    return (uint64_t)pl_rd_be32(&in) + 1;
}

uint64_t countersign_asked(struct pl_span *query)
{
    const struct pl_span name = PL_LIT(GENERATION_QUERY);
    const uint8_t *at = query->n ? memmem(query->p + 1, query->n - 1, name.p, name.n) : NULL;
    const size_t before = at ? (size_t)(at - query->p) : 0;
    uint64_t number;
    if (!at || pl_undecimal(&number, pl_span(at + name.n, query->n - before - name.n)) != PL_OK)
        return 0;
    query->n = before - 1;
    return number;
}

pl_err countersign(struct worker *w, struct pl_wr *answer)
{
    const struct pl_own_generation *g = pl_generation_newest(w->vd->keys);
    uint8_t signature[PL_GENERATION_SIGNATURE_BYTES];
    char text[DIGITS + 1];
    if (!g)
        return PL_OK;
    PL_TRY(pl_generation_sign(w->env.crypto, signature, g, label, pl_wr_span(answer)));
    pl_b64u(text, PL_ARR(signature));
    pl_wr_str(answer, lead);
    pl_wr_str(answer, text);
    pl_wr_u8(answer, '\n');
    return pl_wr_end(answer);
}

bool countersigned(struct vaultd *vd, struct pl_crypto *c, const struct pl_note_key *witness,
                   struct pl_span *answer)
{
    uint8_t signature[PL_GENERATION_SIGNATURE_BYTES], id[32];
    struct pl_vault_line line;
    if (answer->n < LINE_BYTES || !vault_of_log(id, witness))
        return false;
    const uint8_t *last = answer->p + answer->n - LINE_BYTES;
    if (memcmp(last, lead, strlen(lead)) != 0 ||
        pl_unb64u_exact(signature, sizeof(signature), pl_span(last + strlen(lead), DIGITS)) !=
            PL_OK)
        return false;
    answer->n -= LINE_BYTES;
    lines_get(&line, vd, id);
    if (line.verified && pl_generation_verify(c, line.key, label, *answer, signature) == PL_OK)
        return true;
    lines_suspect(vd, id);
    return false;
}
