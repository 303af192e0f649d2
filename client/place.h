/* Where vaults are, and which of them share a machine. */
#ifndef PL_CLIENT_PLACE_H
#define PL_CLIENT_PLACE_H

#include "client/internal.h"
#include "private/places.h"

void pl_place_of(struct pl_place *out, const struct pl_api_descriptor_vault *v);
/* pl_places_file(). With `strict`, each vault needs a port and is listed once; DEV_LIST. */
PL_CHECKED pl_err pl_places_read(struct pl_place *out, size_t cap, size_t *out_n, const char *path,
                                 bool strict);
/* Both verified. */
bool pl_same_platform(const struct pl_vc *a, const struct pl_vc *b);
bool pl_same_vendor(const struct pl_vc *a, const struct pl_vc *b);

/* The verified vaults that have been chosen for a secret's shares, of which k reveal it. */
struct pl_shareholders {
    const struct pl_vc *vc[PL_VAULTS_MAX];
    unsigned n, k;
};
/* Whether a vault may join them. Two vaults on one machine are one. */
bool pl_shareholders_admit(const struct pl_shareholders *h, const struct pl_vc *vc,
                           bool new_vendor);
/* A cloud provider that hosts k of them, or NULL. */
const char *pl_shareholders_provider(const struct pl_shareholders *h);
/* Sets the app's detail to a warning of that provider, or to "". */
void pl_shareholders_warn(struct pl_app *app, const struct pl_shareholders *h);
/* Whether there is no such provider yet, but would be one with this vault. */
bool pl_shareholders_exposed_by(const struct pl_shareholders *h, const struct pl_vc *vc);

#endif
