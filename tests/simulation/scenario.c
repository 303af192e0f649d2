/* Runs a meson test under the simulator, or directly where there are no namespaces. The build, the
 * sources and the published vectors get fixed paths, so a run does not depend on where they are. */
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define SIMULATOR BUILD_ROOT "/tests/simulation/simulate"
#define ARCHIVE   BUILD_ROOT "/tests/kept/deployment.tar"

enum { WORDS_MAX = 256, OPTIONS_MAX = 6, BROKEN = 125 };

static char *command[WORDS_MAX] = {SIMULATOR, "--optional"};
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

/* Brings the archive of the reference deployment up to date, and names it in KEPT_DEPLOYMENT. If
 * that fails, a test that needs the deployment founds it, and so reports the failure itself. */
static void offer_kept_deployment(void)
{
    char *keeper[] = {SOURCE_ROOT "/tests/simulation/keep_deployment.py", SIMULATOR, BUILD_ROOT,
                      ARCHIVE, NULL};
    const char *pleiad = getenv("PLEIAD");
    if (!pleiad || strcmp(pleiad, BUILD_ROOT "/tools/pleiad") != 0)
        return;
    pid_t pid = 0;
    int status = 0;
    if (posix_spawn(&pid, *keeper, NULL, NULL, keeper, environ) != 0 ||
        waitpid(pid, &status, 0) != pid)
        exit(BROKEN);
    if (status == 0)
        setenv("KEPT_DEPLOYMENT", ARCHIVE, 1);
}

int main(int n, char **words)
{
    char *shared = getenv("PL_SHARED");
    if (n > WORDS_MAX - OPTIONS_MAX) {
        fprintf(stderr, "scenario: the command has too many words\n");
        return BROKEN;
    }
    offer_kept_deployment();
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
