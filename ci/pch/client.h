/* What most files of the library and the agent include. The builds of ci/meson.py precompile it.
 * The command cannot use it, since key/key.h and attest/tpm/eventlog.h both define pl_event. */
#include "ci/pch/programs.h"
#include "client/internal.h"
#include "policy/policy.h"
