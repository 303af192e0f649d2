/* The documents that a roster names by their digests: its annex and the vaults' configuration. */
#ifndef PL_CLIENT_TEAM_DOCUMENTS_H
#define PL_CLIENT_TEAM_DOCUMENTS_H

#include "client/team/team.h"
#include "policy/annex.h"

/* TEAM_CHANGE, with the cause, unless every vault of this roster says that it supports annexes. */
PL_CHECKED pl_err pl_team_supports_annex(const struct pl_team *team, const struct pl_api_roster *m);

#endif
