/* Initialisation, fork handling and the helpers that all parts share. */
#include "integrations/pkcs11/internal.h"

#include <pthread.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static _Atomic bool initialized, debug;
static _Atomic enum p11_iv_setting iv_setting;
static bool inherited; /* initialised by a parent process, and not yet by this one */

void p11_lock(void) { pthread_mutex_lock(&lock); }

void p11_unlock(void) { pthread_mutex_unlock(&lock); }

// NOLINTNEXTLINE(bugprone-spuriously-wake-up-functions,cert-con36-c,cert-con54-cpp): callers loop
void p11_wait(void) { pthread_cond_wait(&changed, &lock); }

void p11_wake(void) { pthread_cond_broadcast(&changed); }

CK_RV p11_check_initialized(void) { return initialized ? CKR_OK : CKR_CRYPTOKI_NOT_INITIALIZED; }

enum p11_iv_setting p11_iv_setting(void) { return iv_setting; }

/* Without the variable, an earlier choice stays, as for the socket. */
static CK_RV read_iv_setting(void)
{
    const char *text = secure_getenv(P11_IV_VARIABLE);
    if (text && strcmp(text, "caller") == 0)
        iv_setting = P11_IV_CALLER;
    else if (text && strcmp(text, "write-back") == 0)
        iv_setting = P11_IV_WRITE_BACK;
    else if (text && !*text)
        iv_setting = P11_IV_DEFAULT;
    else if (text)
        return p11_refuse(CKR_GENERAL_ERROR, P11_IV_VARIABLE " must be caller or write-back");
    return CKR_OK;
}

CK_RV p11_refuse(CK_RV rv, const char *format, ...)
{
    char text[PATH_MAX + 1024];
    va_list ap;
    if (!debug)
        return rv;
    va_start(ap, format);
    vsnprintf(text, sizeof(text), format, ap);
    va_end(ap);
    fprintf(stderr, "pleiad-pkcs11: %s (0x%lx)\n", text, rv);
    return rv;
}

void p11_pad(CK_UTF8CHAR *field, size_t size, const char *text)
{
    memset(field, ' ', size);
    memcpy(field, text, strnlen(text, size));
}

CK_VERSION p11_version(void)
{
    char *dot = NULL;
    const CK_BYTE major = (CK_BYTE)strtoul(PL_VERSION, &dot, 10);
    return (CK_VERSION){major, (CK_BYTE)strtoul(dot + 1, NULL, 10)};
}

/* A child must not share its parent's connections. It keeps the sessions and objects, so that it
 * works whether or not it calls C_Initialize again. */
static void in_child(void)
{
    pthread_cond_init(&changed, NULL);
    p11_connections_close(true);
    p11_sessions_after_fork();
    inherited = initialized;
    p11_unlock();
}

static void watch_forks(void) { pthread_atfork(p11_lock, p11_unlock, in_child); }

static CK_RV check_arguments(const CK_C_INITIALIZE_ARGS *a)
{
    const int callbacks = !!a->CreateMutex + !!a->DestroyMutex + !!a->LockMutex + !!a->UnlockMutex;
    P11_REQUIRE(!a->pReserved && (callbacks == 0 || callbacks == 4), CKR_ARGUMENTS_BAD);
    P11_REQUIRE(callbacks == 0 || (a->flags & CKF_OS_LOCKING_OK), CKR_CANT_LOCK);
    return CKR_OK;
}

static void close_sessions(void)
{
    for (CK_SLOT_ID slot = 0; slot < P11_SLOTS; slot++)
        p11_sessions_close(slot);
}

CK_RV C_Initialize(void *init_args)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    if (init_args)
        P11_TRY(check_arguments(init_args));
    pthread_once(&once, watch_forks);
    p11_lock();
    debug = debug || secure_getenv("PLEIAD_PKCS11_DEBUG");
    CK_RV rv = initialized && !inherited ? CKR_CRYPTOKI_ALREADY_INITIALIZED : read_iv_setting();
    if (rv == CKR_OK)
        rv = p11_states_invalidate();
    if (rv == CKR_OK) {
        close_sessions();
        p11_connections_configure();
        inherited = false;
        initialized = true;
    }
    p11_unlock();
    return rv;
}

CK_RV C_Finalize(void *reserved)
{
    P11_REQUIRE(!reserved, CKR_ARGUMENTS_BAD);
    P11_TRY(p11_check_initialized());
    p11_lock();
    initialized = false;
    close_sessions();
    p11_objects_free();
    p11_connections_close(false);
    p11_unlock();
    return CKR_OK;
}

CK_RV C_GetInfo(CK_INFO *info)
{
    P11_TRY(p11_check_initialized());
    P11_REQUIRE(info, CKR_ARGUMENTS_BAD);
    *info = (CK_INFO){.cryptokiVersion = {2, 40}, .libraryVersion = p11_version()};
    P11_PAD(info->manufacturerID, "Pleiad");
    P11_PAD(info->libraryDescription, "Pleiad PKCS#11 module");
    return CKR_OK;
}
