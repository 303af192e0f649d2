/* The routes for the applications' lists of builds; see private/builds.h. */
#ifndef PL_INTEGRATIONS_CONSOLE_BUILDS_H
#define PL_INTEGRATIONS_CONSOLE_BUILDS_H

#include "integrations/console/internal.h"

handler build_list, build_promote, build_discard, build_draft_retirement, build_retire;

#endif
