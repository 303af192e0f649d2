/* Runs a meson test under the simulator, or directly where there are no namespaces. The build, the
 * sources and the published vectors get fixed paths, so a run does not depend on where they are. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { WORDS_MAX = 256, OPTIONS_MAX = 6, BROKEN = 125 };

static char *command[WORDS_MAX] = {BUILD_ROOT "/tests/simulation/simulate", "--optional"};
static size_t used = 2;

static void bind_if_present(const char *name, const char *folder)
{
    if (access(folder, F_OK) == 0 && asprintf(&command[used++], "--bind=%s=%s", name, folder) < 0)
        exit(BROKEN);
}

/* Meson names a source file by way of the build folder, as in BUILD/../../tests/NAME. */
static char *without_detours(char *word)
{
    char *path = *word == '/' && strstr(word, "/../") ? realpath(word, NULL) : NULL;
    return path ? path : word;
}

int main(int n, char **words)
{
    char *shared = getenv("PL_SHARED");
    if (n > WORDS_MAX - OPTIONS_MAX) {
        fprintf(stderr, "scenario: the command has too many words\n");
        return BROKEN;
    }
    bind_if_present("build", BUILD_ROOT);
    bind_if_present("main", SOURCE_ROOT);
    bind_if_present("shared",
                    shared && *shared == '/' ? shared : without_detours(SOURCE_ROOT "/../shared"));
    for (int i = 1; i < n; i++)
        command[used++] = without_detours(words[i]);
    execv(*command, command);
    perror(*command);
    return BROKEN;
}
