/* Whether a new item gets into its owner's inventory without `pleiad key track`. That is so for
 * every caller but a sole owner's application, which cannot reach the owner's folder. */
#ifndef PL_PRIVATE_TRACKING_H
#define PL_PRIVATE_TRACKING_H

#include "private/app.h"
#include "private/key.h"

bool pl_app_tracks(const struct pl_app *app, const struct pl_anchor *anchor);
/* The same for the caller that has just created this key. */
bool pl_hsm_key_is_tracked(const struct pl_hsm_key *key);

#endif
