/* One connection to each vault for a whole command, however many apps it opens. */
#ifndef PL_PRIVATE_CONNECTIONS_H
#define PL_PRIVATE_CONNECTIONS_H

/* The apps and pl_hsm handles that are opened between these two calls pass their idle connections
 * to each other, if they have the same identity and trust. Both calls are for the main thread. The
 * connections are closed once those apps are closed and the second call has been made. */
void pl_connections_share(void);
void pl_connections_end(void);

struct pl_app;
/* For a new app that needs no key, in a command that may use this key later. If the key can be
 * opened without asking anybody, the app connects with it, so that its connections can serve those
 * later calls. It signs nothing else with it. */
void pl_app_present_key(struct pl_app *app, const char *key_name);

#endif
