/* Whether a file has changed. Any thread may call these functions.
 *
 * Gramine reports no times, derives a file's inode number from its path, and remembers its size and
 * existence from the first look. No other code may therefore compare what stat(2) says. */
#ifndef PL_PLATFORM_STAMP_H
#define PL_PLATFORM_STAMP_H

#include <stdint.h>

/* Returns a number that changes when the file is written or replaced, or when the folder gains or
 * loses a file. Under Gramine, this reads the file or lists the folder. Returns 0 and sets errno if
 * the path cannot be examined. The number is no defence against whoever writes the file. */
uint64_t pl_file_stamp(const char *path);

/* Returns the stamp without reading the file, or 0 unless its last change is known to have been
 * before this Unix time. */
uint64_t pl_file_stamp_before(const char *path, int64_t before_s);

/* Whether the file's contents are known to have been written before this Unix time. */
bool pl_file_written_before(const char *path, int64_t before_s);

/* Whether nothing has this name, not even a dangling symbolic link. False if that is unknown. */
bool pl_file_is_absent(const char *path);

#endif
