/* What the two files of gramine_host share. */
#ifndef PL_TESTS_GRAMINE_HOST_H
#define PL_TESTS_GRAMINE_HOST_H

#include <limits.h>
#include <linux/seccomp.h>
#include <stddef.h>

/* A handler returns the call's result, which is a negative errno for a failure, or one of these. */
enum {
    LET_THROUGH = INT_MIN, /* the kernel runs the call */
    ANSWERED,              /* the handler has replied */
};

/* Reads the string that an argument of the call points to. */
void read_path(char out[static PATH_MAX], const struct seccomp_notif *call, int argument);
/* Writes to where an argument points. Returns 0 or -EFAULT. */
int write_result(const struct seccomp_notif *call, int argument, const void *bytes, size_t n);

/* gramine_files.c: handles a call that looks at a file or changes a folder. */
int on_file_call(const struct seccomp_notif *call);

#endif
