/* One connection to each vault for a whole command, however many apps it opens. */
#ifndef PL_PRIVATE_CONNECTIONS_H
#define PL_PRIVATE_CONNECTIONS_H

/* The apps and pl_hsm handles that are opened between these two calls pass their idle connections
 * to each other, if they have the same identity and trust. Both calls are for the main thread. The
 * connections are closed once those apps are closed and the second call has been made. */
void pl_connections_share(void);
void pl_connections_end(void);

struct pl_app;
/* For a new app without a key, in a command that may need this key later. If the key can be opened
 * without asking anybody, the app presents it when it reads public documents, so that those
 * connections can serve the later calls. Its other requests stay anonymous. */
void pl_app_read_as(struct pl_app *app, const char *key_name);

#endif
