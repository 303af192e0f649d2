/* The web console: an inbox of approval requests, upgrades, an overview and audit logs, on the
 * public SDK. pleiad-console(1) describes it. */
#ifndef PL_INTEGRATIONS_CONSOLE_CONSOLE_H
#define PL_INTEGRATIONS_CONSOLE_CONSOLE_H

#include "base/base.h"
#include "private/key.h"

enum { CONSOLE_DETAIL_SIZE = 1024 };

struct console_config {
    struct pl_hsm_config hsm;       /* with `folder` and `app` */
    const char *listen;             /* HOST:PORT */
    const char *url;                /* NULL: http://localhost:PORT */
    const char *tls_cert, *tls_key; /* both or neither */
    const char *metrics;            /* IPv4:PORT; NULL: none */
    const char *state;              /* NULL: console/ in the folder */
    const char *invite;             /* a role: only print a link for it */
    const char *name;               /* of the person whom that link is for */
    const char *data_owners;        /* their directory; NULL: there are none */
    const char *export;             /* only write a team's folder there */
    const char *add_auditor;        /* only list the principal in this file in every policy */
    bool allow_freeze;              /* and let it freeze */
    bool sign_out_all;              /* only end all sessions */
    bool json;
    void (*keys_read)(void); /* called once the owner's passphrase is no longer needed */
};

/* Serves until SIGTERM or SIGINT. On error, out_detail names the file or option. */
PL_CHECKED pl_err console_run(const struct console_config *config,
                              char out_detail[static CONSOLE_DETAIL_SIZE]);

#endif
