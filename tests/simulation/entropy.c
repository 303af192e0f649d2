/* Random bytes and the names of temporary files. Each thread has a stream of its own. */
#include "preload.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

enum { RANDOM_LETTERS = 6 };

void fill_random(void *out, size_t n)
{
    attach();
    for (size_t i = 0; i < n; i += sizeof(uint64_t)) {
        const uint64_t word = roll(&me->entropy);
        memcpy((char *)out + i, &word, n - i < sizeof(word) ? n - i : sizeof(word));
    }
}

EXPORT ssize_t getrandom(void *out, size_t n, unsigned flags)
{
    (void)flags;
    fill_random(out, n);
    return (ssize_t)n;
}

EXPORT int getentropy(void *out, size_t n)
{
    fill_random(out, n);
    return 0;
}

EXPORT void arc4random_buf(void *out, size_t n) { fill_random(out, n); }

EXPORT uint32_t arc4random(void)
{
    uint32_t value = 0;
    fill_random(&value, sizeof(value));
    return value;
}

static char *fill_name(char *name)
{
    for (char *letter = name + strlen(name) - RANDOM_LETTERS; *letter; letter++)
        *letter = (char)('a' + arc4random() % 26);
    return name;
}

EXPORT int mkostemp(char *name, int flags)
{
    return open(fill_name(name), O_RDWR | O_CREAT | O_EXCL | flags, 0600);
}
ALIAS(mkostemp64, mkostemp);

EXPORT int mkstemp(char *name) { return mkostemp(name, 0); }
ALIAS(mkstemp64, mkstemp);

/* Tests that run at once with the same seed generate the same names in /tmp. */
EXPORT char *mkdtemp(char *name)
{
    while (mkdir(fill_name(name), 0700) != 0)
        if (errno != EEXIST)
            return NULL;
    return name;
}

/* Botan, which librnp uses, mixes the processor's own noise into its other generators. */
EXPORT int botan_rng_init(void *out, const char *kind);
EXPORT int botan_rng_init(void *out, const char *kind)
{
    (void)kind;
    return REAL(botan_rng_init)(out, "system");
}
