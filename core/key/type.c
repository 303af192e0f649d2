#include "key/type.h"
