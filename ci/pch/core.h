/* What most files of core/ include. The builds of ci/meson.py precompile it. */
#include <string.h>

#include "api/api.h"
#include "attest/attest.h"
#include "base/base.h"
#include "crypto/crypto.h"
