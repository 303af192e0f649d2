/* What the files of the launcher share. */
#ifndef PL_SIMULATION_LAUNCHER_H
#define PL_SIMULATION_LAUNCHER_H

#include "world.h"

/* The launcher's own exit statuses. Any other is that of the simulated program. */
enum { TOO_LONG = 124, BROKEN = 125, NO_NAMESPACES = 126 };
enum { BINDINGS_MAX = 8 };

/* A folder that the simulation sees as DISK/name, wherever it really is. */
struct binding {
    const char *folder, *name;
};

/* ---- namespaces.c ---- */

/* Prints the step that failed with errno's text, and exits with the status. */
[[noreturn]] void fail(int status, const char *step);
/* Keeps this process and its children on the processor that has the fewest simulations. */
void take_processor(void);
/* Gives the caller's next child namespaces of its own, in which it is process 1. */
void make_namespaces(void);
/* Mounts /proc, DISK and the bindings, which end with a NULL folder. Process 1 calls this. */
void mount_disk(const struct binding *bindings);
/* Returns a copy of the text in which paths lead through the bindings. */
char *rebind(const char *text, const struct binding *bindings);

/* ---- supervisor.c ---- */

/* Passes the baton on whenever its holder dies. Returns the status of the process `first`. */
int supervise(int first);

#endif
