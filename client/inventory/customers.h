/* Customers' secrets in the inventory of their operator, or of the customer itself. */
#ifndef PL_CLIENT_INVENTORY_CUSTOMERS_H
#define PL_CLIENT_INVENTORY_CUSTOMERS_H

#include "client/inventory/sources.h"

struct pl_customer_health {
    struct pl_customer_health *next;
    uint8_t key[32];
    const char *name;
    bool is_listed, is_unlisted; /* by the team; neither if the annex could not be read */
    bool is_caller;
};

/* The vault builds of one customer's policy, which several secrets may have. */
struct pl_accepted_builds {
    uint8_t policy[32];                                   /* its common digest */
    const char *profiles;                                 /* a JSON array */
    bool is_outdated;                                     /* it lacks a build of the roster */
    const struct pl_health_vault *refuses[PL_VAULTS_MAX]; /* the vaults that have others, or NULL */
};

/* Once the vaults have shown their copies: adds the secrets that no record or file has. */
PL_CHECKED pl_err pl_customers_find(struct pl_sources *s);
/* These need the items. The second saves and removes tracked descriptors in a customer's folder. */
void pl_customers_read_builds(struct pl_health *h);
void pl_customers_update_folder(struct pl_health *h);

/* Whether it has no record, although k of its holders have sent the same descriptor. */
bool pl_entry_awaits_record(const struct pl_health_entry *e);
PL_CHECKED pl_err pl_customer_item_record(struct pl_hsm *hsm, const struct pl_health_entry *e);

/* Returns whether a customer's item lacks a share, or has shares that differ. Then *p, which has
 * the status of its verdict, says who must act. */
bool pl_customer_problem(struct pl_problem *p, const struct pl_health_entry *e);
/* Turns any other advice on such an item into advice for the operator. */
void pl_customer_must_act(struct pl_problem *p);
/* Advises on what concerns no single share. */
void pl_health_customers(struct pl_health *h);

/* last_known.c: updates the folder's last policy and state of a customer's own secret. */
PL_CHECKED pl_err pl_customer_save_last_known(struct pl_health *h, const struct pl_health_entry *e);

#endif
