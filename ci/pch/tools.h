/* What most files of the command include. The builds of ci/meson.py precompile it. It must not
 * include key/key.h, since that and attest/tpm/eventlog.h both define pl_event. */
#include "ci/pch/programs.h"
#include "private/inventory.h"
#include "tools/client.h"
#include "tools/tool.h"
