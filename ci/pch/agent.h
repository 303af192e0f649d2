/* What most files of the agent include. The builds of ci/meson.py precompile it. */
#include "daemons/agent/keys/keys.h"
