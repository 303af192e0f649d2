/* The requests of a realistic day, for the keys and secrets that day.py has stored. Each chooses
 * its key or secret by a Zipf distribution with exponent 1. */
#include "bench/typed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DATA "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="

enum { FILE_MAX = 64 << 20, FOLDERS = 100 };
enum { ENCRYPT = 25, DECRYPT = ENCRYPT + 25, SIGN = DECRYPT + 15, READ = SIGN + 32, ALL = 100 };

static unsigned ciphers, signers, secrets;
static char **ciphertext;
static double *harmonic; /* element i is 1 + 1/2 + ... + 1/(i + 1) */

void typed_day_open(void)
{
    static struct pl_wr lines;
    lines = pl_wr_heap(FILE_MAX);
    MUST(pl_file_read(&lines, "transit.ciphertext", FILE_MAX));
    pl_wr_u8(&lines, 0);
    signers = typed_setting("BENCH_SIGNERS");
    secrets = typed_setting("BENCH_SECRETS");
    ciphertext = (char **)calloc(lines.n, sizeof(*ciphertext));
    kit_need(ciphertext != NULL, "memory");
    for (char *rest = (char *)lines.p; rest && *rest;)
        ciphertext[ciphers++] = strsep(&rest, "\n");
    const unsigned ranks = ciphers + signers + secrets;
    harmonic = calloc(ranks + 1, sizeof(*harmonic));
    kit_need(harmonic && ciphers && signers && secrets, "keys and secrets");
    for (unsigned i = 0; i < ranks; i++)
        harmonic[i] = (i ? harmonic[i - 1] : 0) + 1.0 / (i + 1);
}

static unsigned choose(unsigned n, uint32_t random)
{
    const double point = harmonic[n - 1] * random / UINT32_MAX;
    unsigned low = 0;
    for (unsigned high = n - 1; low < high;) {
        const unsigned middle = (low + high) / 2;
        if (harmonic[middle] < point)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

#define SET(member, ...) (void)snprintf(out->member, sizeof(out->member), __VA_ARGS__)

void typed_day_next(struct typed_request *out)
{
    uint32_t random[2];
    MUST(pl_entropy((uint8_t *)random, sizeof(random)));
    const unsigned kind = random[0] % ALL;
    const unsigned n = choose(kind < DECRYPT ? ciphers
                              : kind < SIGN  ? signers
                                             : secrets,
                              random[1]);
    out->is_write = kind >= READ;
    if (kind < ENCRYPT) {
        SET(line, "POST /v1/transit/encrypt/day-cipher-%u", n);
        SET(body, "{\"plaintext\":\"" DATA "\"}");
        SET(expected, "\"ciphertext\"");
    } else if (kind < DECRYPT) {
        SET(line, "POST /v1/transit/decrypt/day-cipher-%u", n);
        SET(body, "{\"ciphertext\":\"%s\"}", ciphertext[n]);
        SET(expected, "\"" DATA "\"");
    } else if (kind < SIGN) {
        SET(line, "POST /v1/transit/sign/day-signer-%u", n);
        SET(body, "{\"input\":\"" DATA "\"}");
        SET(expected, "\"signature\"");
    } else if (kind < READ) {
        SET(line, "GET /v1/secret/data/%u/%u", n % FOLDERS, n);
        *out->body = '\0';
        SET(expected, "\"%032u\"", n);
    } else {
        SET(line, "POST /v1/secret/data/%u/%u", n % FOLDERS, n);
        SET(body, "{\"data\":{\"password\":\"%032u\"}}", n);
        SET(expected, "\"version\"");
    }
}
