/*
 * The fields of FILTER, OUTBOX and RECORDS as JSON, for the table of
 * describe_fields.h. Addresses and texts are left out.
 */
#ifndef CLUSTER_DESCRIBE_FILTER_H
#define CLUSTER_DESCRIBE_FILTER_H

#include "cluster/plan/describe/describe_adopt.h"

DESCRIBE_ADOPT(filter);
DESCRIBE_ADOPT(outbox);
DESCRIBE_ADOPT(records);

#endif
