/* The thread that generates keys of slow types, one at a time: see struct pl_generation. */
#include "vaultd.h"

#include "api/api.h"

#include <string.h>

static void *run(void *arg)
{
    struct vaultd *vd = arg;
    struct pl_crypto *c = NULL;
    const pl_err ready = pl_crypto_new(&c);
    for (struct job *job; job_queue_wait(&vd->generator, &job) && job;) {
        struct pl_generation *g = generation_in(&job->generation);
        const int64_t began_ns = pl_clock_cpu_ns();
        const pl_err e = ready == PL_OK ? pl_type_generate(c, &g->key, g->type, g->entropy) : ready;
        job->work = (unsigned)((pl_clock_cpu_ns() - began_ns) / PL_WORK_NS);
        if (e != PL_OK)
            pl_event_error("key-generation", NULL, e);
        jobs_done(vd, job, e);
    }
    pl_crypto_free(c);
    return NULL;
}

pl_err generator_start(struct vaultd *vd) { return job_queue_start(&vd->generator, run, vd); }

pl_err generator_queue(struct vaultd *vd, struct pl_conn *c, uint32_t stream,
                       const struct pl_generation *order)
{
    struct job *job = job_new(c, stream, 0);
    PL_REQUIRE(job, NO_MEMORY);
    pl_err e = pl_locked_map(&job->generation, sizeof(*order));
    if (e == PL_OK && !job_queue_reserve(&vd->generator, PL_LIMIT_GENERATION_QUEUE))
        e = PL_FAIL(KEY_GENERATING);
    if (e != PL_OK) {
        jobs_free(job);
        return e;
    }
    memcpy(generation_in(&job->generation), order, sizeof(*order));
    job_queue_push(&vd->generator, job);
    return PL_OK;
}
