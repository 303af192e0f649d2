/* Apps for splits and recoveries, which occupy an app until they end. */
#include "client/hsm/hsm.h"

/* Long calls leave half of the apps to short ones. */
struct pl_app *pl_hsm_take_app(struct pl_hsm *hsm, bool is_long)
{
    struct pl_spare_apps *s = &hsm->spare;
    if (!s->n)
        return pl_hsm_lock(hsm);
    pthread_mutex_lock(&s->lock);
    while (!s->idle || (is_long && 2 * s->long_calls >= s->n))
        pthread_cond_wait(&s->returned, &s->lock);
    struct pl_app *app = s->app[--s->idle];
    s->long_calls += is_long;
    pthread_mutex_unlock(&s->lock);
    pl_app_say(app, "", "");
    return app;
}

void pl_hsm_return_app(struct pl_hsm *hsm, struct pl_app *app, bool is_long)
{
    struct pl_spare_apps *s = &hsm->spare;
    if (!s->n) {
        pl_hsm_unlock(hsm, PL_OK);
        return;
    }
    pthread_mutex_lock(&s->lock);
    s->app[s->idle++] = app;
    s->long_calls -= is_long;
    pthread_cond_broadcast(&s->returned);
    pthread_mutex_unlock(&s->lock);
}
