/* What the files of the inventory share to word a problem. */
#ifndef PL_CLIENT_INVENTORY_PROBLEM_H
#define PL_CLIENT_INVENTORY_PROBLEM_H

#include "client/inventory/health.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define REPAIR "pleiad repair --all"

__attribute__((format(printf, 3, 4))) static inline void
say(struct pl_problem *p, const char *command, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(p->text, sizeof(p->text), format, args);
    va_end(args);
    (void)snprintf(p->command, sizeof(p->command), "%s", command);
}

/* These add to the text and to the command. */
#define APPEND(p, ...) append((p)->text, sizeof((p)->text), __VA_ARGS__)
#define APPEND_COMMAND(p, ...) append((p)->command, sizeof((p)->command), __VA_ARGS__)

__attribute__((format(printf, 3, 4))) static inline void append(char *text, size_t size,
                                                                const char *format, ...)
{
    const size_t n = strlen(text);
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text + n, size - n, format, args);
    va_end(args);
}

#endif
