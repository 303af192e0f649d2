/* Kubernetes' KMS v2. */
#ifndef PL_DAEMONS_AGENT_KMS_H
#define PL_DAEMONS_AGENT_KMS_H

#include "daemons/agent/keys/keys.h"

void agent_kms_serve(struct agent_client *c); /* until the connection ends */

#endif
