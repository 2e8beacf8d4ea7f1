/*
 * The fields of ANNOTATE as JSON, for the table of describe_fields.h.
 */
#ifndef CLUSTER_DESCRIBE_ANNOTATE_H
#define CLUSTER_DESCRIBE_ANNOTATE_H

#include "cluster/plan/describe/describe_adopt.h"

/* Appends the fields. An error: the body is damaged. */
DESCRIBE_ADOPT(annotate);

#endif
