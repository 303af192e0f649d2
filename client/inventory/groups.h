/* The problems of an inventory, as pl_health_problem() collects them for the advice. */
#ifndef PL_CLIENT_INVENTORY_GROUPS_H
#define PL_CLIENT_INVENTORY_GROUPS_H

#include "client/inventory/health.h"

enum { PL_ADVICE_GROUPS = 256, PL_NAMES_SHOWN = 3, PL_NAMES_KEPT = 64 };

struct pl_advice_groups {
    size_t groups;
    struct pl_advice_group {
        struct pl_problem problem;
        const char *name[PL_NAMES_KEPT], *last;
        size_t names;
    } group[PL_ADVICE_GROUPS];
};

#endif
