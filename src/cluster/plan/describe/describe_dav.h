/*
 * The fields of the commands of collection.h and resource.h as JSON, for the
 * tables of describe_fields.h.
 */
#ifndef CLUSTER_DESCRIBE_DAV_H
#define CLUSTER_DESCRIBE_DAV_H

#include "cluster/plan/describe/describe_adopt.h"

DESCRIBE_ADOPT(collection_create);
DESCRIBE_ADOPT(acl_put);
DESCRIBE_ADOPT(resource_put);
DESCRIBE_ADOPT(resource_delete);
DESCRIBE_ADOPT(resource_copy);
DESCRIBE_ADOPT(schedule);

#endif
