#include "readers.h"

#include "platform/sim/backend.c" // NOLINT(bugprone-suspicious-include)
#include "tools/sim.c"            // NOLINT(bugprone-suspicious-include)

/* ---- A program and its libraries ------------------------------------------------------------- */

void fuzz_read_program(struct pl_span libraries)
{
    static struct program p;
    char interpreter[PATH_BYTES];
    p.n = 0;
    if (loader(interpreter, "program") == PL_OK)
        FUZZ_CHECK(memchr(interpreter, '\0', sizeof(interpreter)));
    if (count_libraries(&p, libraries) == PL_OK)
        FUZZ_CHECK(p.n <= FILES_MAX && (p.n > 0) == pl_span_contains(libraries, "/"));
}

/* ---- The simulator's answer to HELLO --------------------------------------------------------- */

static struct pl_span hello_answer;

FUZZ_DOUBLE(pl_err, pl_sim_call,
            (int fd, enum pl_sim_op op, struct pl_span body, struct pl_wr *out, unsigned timeout_ms,
             bool *out_owed))
{
    (void)fd, (void)timeout_ms;
    FUZZ_CHECK(op == PL_SIM_HELLO && body.n == 0);
    *out_owed = false;
    pl_wr_bytes(out, hello_answer);
    return pl_wr_end(out);
}

/* The leak check could not inspect a process that is no longer dumpable. */
FUZZ_DOUBLE(int, prctl, (int option, ...))
{
    (void)option;
    return 0;
}

/* No answer makes a simulated machine look like real hardware. */
void fuzz_read_hello(struct pl_span answer)
{
    struct pl_tee_self self;
    hello_answer = answer;
    if (hello(&machine, &self) != PL_OK)
        return;
    FUZZ_CHECK(answer.n == PL_SIM_HELLO_BYTES && strncmp(self.tee, "sim-", strlen("sim-")) == 0);
    FUZZ_CHECK(memcmp(self.measurement->bytes, answer.p + 1, self.measurement->n) == 0);
}
