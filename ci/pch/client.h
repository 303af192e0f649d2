/* What most files of the library include. The builds of ci/meson.py precompile it. */
#include "ci/pch/programs.h"
#include "client/hsm/hsm.h"
#include "client/records/register/register.h"
#include "client/vault_list/team.h"
