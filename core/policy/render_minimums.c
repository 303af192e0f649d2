/* A profile's `min_tcb` in words. */
#include "attest/attest.h"
#include "policy/say.h"

static void say_minimum(struct pl_wr *w, const struct pl_profile_minimum *m)
{
    pl_wr_str(w, "; ");
    if (m->line != PL_LINE_ALL) {
        pl_wr_str(w, "on ");
        pl_wr_str(w, pl_line_text(m->line));
        pl_wr_str(w, ", ");
    }
    pl_wr_str(w, "its ");
    pl_wr_str(w, pl_claim_text(m->claim));
    const bool bits = pl_claim_info(m->claim)->use == PL_CLAIM_USE_BITS;
    pl_wr_str(w, bits ? " include all bits of " : " is at least ");
    pl_wr_decimal(w, m->least);
}

void pl_minimums_say(struct pl_wr *w, const struct pl_profile *f)
{
    bool names_a_line = false;
    for (unsigned i = 0; i < f->minimums; i++) {
        say_minimum(w, &f->minimum[i]);
        names_a_line |= f->minimum[i].line != PL_LINE_ALL;
    }
    if (names_a_line)
        pl_wr_str(w, "; no other processor line is accepted");
}
