/* What most files outside core/ include. The builds of ci/meson.py precompile it. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "ci/pch/core.h"
#include "platform/platform.h"
#include "private/app.h"
#include "private/team.h"
