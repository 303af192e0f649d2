/* Whom the calling thread acts for; see pl_hsm_on_behalf_of(). */
#ifndef PL_CLIENT_BASE_BEHALF_H
#define PL_CLIENT_BASE_BEHALF_H

const char *pl_on_behalf_of(void); /* "": nobody */

#endif
