/* An inventory of four vaults whose holdings a test sets. */
#ifndef PL_TESTS_DEPLOYMENT_INVENTORY_REPORT_H
#define PL_TESTS_DEPLOYMENT_INVENTORY_REPORT_H

#include "client/inventory/health.h"
#include "tests/client/rows.h"

extern struct pl_health *report;
extern struct pl_health_entry *entry;
extern struct draft described;
extern struct pl_health_vault *vault[LISTED];
/* What each vault shows of the entry's key. It has no copy if the item's state is NULL. */
extern struct pl_held held[LISTED];
extern struct pl_api_key_item item[LISTED];

/* A healthy key with a backup, in the first n vaults. A typed key has two versions. */
void report_begin(enum pl_key_type type, unsigned k, unsigned n);
/* Makes `entry` a further key of the same report, with the descriptor `described`. */
void report_next(void);
void silence(unsigned vaults);
void empty(unsigned vaults);
void freeze(unsigned vaults, const char *by);
void delete_at(unsigned vaults);
/* Gives the vaults their holdings. */
void report_list(void);
/* The same, and then makes the entry an item with a verdict. */
void report_assess(void);
/* Writes the places of these vaults, and returns their number. */
size_t places_of(struct pl_place out[static LISTED], unsigned vaults);

#endif
