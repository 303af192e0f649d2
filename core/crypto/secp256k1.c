#include "crypto/internal.h"
