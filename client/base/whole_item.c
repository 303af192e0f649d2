#include "client/base/whole_item.h"

static thread_local bool current;

void pl_mean_whole_item(bool is_meant) { current = is_meant; }

bool pl_means_whole_item(void) { return current; }
