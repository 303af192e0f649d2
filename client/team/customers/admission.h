/* What both sides of a customer's admission agree on. */
#ifndef PL_CLIENT_TEAM_CUSTOMERS_ADMISSION_H
#define PL_CLIENT_TEAM_CUSTOMERS_ADMISSION_H

#include "client/customers/customer.h"

/* Whether a customer's invitation may have this file of the operator's folder. */
bool pl_customer_takes_file(const char *relative);

#endif
