#include "daemons/common/daemon.h"

#include <stdio.h>
#include <string.h>

static void print_help(const struct pl_dopt *opts, const char *program, const char *what)
{
    printf("%s: %s\n\nusage: %s [options]\n\n", program, what, program);
    for (const struct pl_dopt *o = opts; o->name; o++) {
        char left[64];
        snprintf(left, sizeof(left), "--%s %s", o->name, o->meta ? o->meta : "");
        printf("  %-24s %s", left, o->help);
        if (o->required)
            printf(" (required)");
        else if (o->value)
            printf(" (default: %s)", o->value);
        printf("\n");
    }
    printf("  %-24s %s\n  %-24s %s\n", "--help", "print this help", "--version",
           "print the version");
    printf("\nmore: man %s\n", program);
}

static struct pl_dopt *find(struct pl_dopt *opts, const char *arg)
{
    for (struct pl_dopt *o = opts; o->name; o++)
        if (strncmp(arg, "--", 2) == 0 && strcmp(arg + 2, o->name) == 0)
            return o;
    return NULL;
}

const char *pl_daemon_hint(struct pl_nearest *n, const struct pl_dopt *opts, const char *typed,
                           const char *prefix)
{
    *n = (struct pl_nearest){.typed = pl_span_str(typed + strspn(typed, "-"))};
    for (; opts->name; opts++)
        pl_nearest_offer(n, pl_span_str(opts->name));
    return pl_nearest_hint(n, prefix);
}

static int check_required(const struct pl_dopt *opts, const char *program)
{
    for (const struct pl_dopt *o = opts; o->name; o++)
        if (o->required && !o->value) {
            fprintf(stderr, "%s: --%s is required; --help lists the options\n", program, o->name);
            return 2;
        }
    return -1;
}

int pl_daemon_flags(struct pl_dopt *opts, const char *program, const char *what, int argc,
                    char **argv)
{
    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0) {
            print_help(opts, program, what);
            return 0;
        }
        if (strcmp(argv[i], "--version") == 0) {
            printf("%s %s\n", program, PL_VERSION);
            return 0;
        }
        struct pl_dopt *o = find(opts, argv[i]);
        if (!o || (o->meta && i + 1 == argc)) {
            struct pl_nearest n;
            fprintf(stderr, "%s: %s %s%s; --help lists the options\n", program,
                    o ? "a value is required after" : "unknown option", argv[i],
                    o ? "" : pl_daemon_hint(&n, opts, argv[i], "--"));
            return 2;
        }
        o->value = o->meta ? argv[++i] : "yes";
    }
    return -1;
}

int pl_daemon_options(struct pl_dopt *opts, const char *program, const char *what, int argc,
                      char **argv)
{
    const int done = pl_daemon_flags(opts, program, what, argc, argv);
    return done >= 0 ? done : check_required(opts, program);
}

const char *pl_daemon_opt(const struct pl_dopt *opts, const char *name)
{
    while (opts->name && strcmp(opts->name, name) != 0)
        opts++;
    PL_ASSERT(opts->name != NULL);
    return opts->value;
}

uint64_t pl_daemon_number(const struct pl_dopt *opts, const char *name, uint64_t min, uint64_t max,
                          bool *ok)
{
    const char *text = pl_daemon_opt(opts, name);
    uint64_t v = 0;
    bool good = text && *text && strlen(text) <= 12;
    for (const char *p = text; good && *p; p++) {
        good = *p >= '0' && *p <= '9';
        v = v * 10 + (uint64_t)(*p - '0');
    }
    if (good && v >= min && v <= max)
        return v;
    fprintf(stderr, "--%s takes a number from %llu to %llu\n", name, (unsigned long long)min,
            (unsigned long long)max);
    *ok = false;
    return 0;
}
