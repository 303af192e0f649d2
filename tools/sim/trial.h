/* `pleiad sim measure --run`: this command takes the place of the simulated machine. */
#ifndef PL_TOOLS_SIM_TRIAL_H
#define PL_TOOLS_SIM_TRIAL_H

#include "platform/sim/sim.h"
#include "tools/tool.h"

/* Runs the command's arguments until that program opens its TEE, measures it and kills it. Returns
 * 0, or the exit code of the error that it has reported. */
int tool_sim_trial(struct tool *t, struct pl_crypto *c, uint8_t mrenclave[static 32],
                   const struct pl_sim_image *image);

#endif
