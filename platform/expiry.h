/* How long before an expiry the clients and the services warn of it. */
#ifndef PL_PLATFORM_EXPIRY_H
#define PL_PLATFORM_EXPIRY_H

enum { PL_EXPIRY_WARNING_S = 14 * 24 * 3600 }; /* as in packaging/prometheus/pleiad.rules.yml */

#endif
