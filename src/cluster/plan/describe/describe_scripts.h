/*
 * The fields of the commands of scripts.h and uidls.h as JSON, for the table of
 * describe_fields.h. The text of a script is private, so only its size is
 * shown.
 */
#ifndef CLUSTER_DESCRIBE_SCRIPTS_H
#define CLUSTER_DESCRIBE_SCRIPTS_H

#include "cluster/plan/describe/describe_adopt.h"

/* Each appends the fields of one command. An error: the body is damaged. */
DESCRIBE_ADOPT(script_put);
DESCRIBE_ADOPT(script_delete);
DESCRIBE_ADOPT(script_rename);
DESCRIBE_ADOPT(script_activate);
DESCRIBE_ADOPT(uidls_put);
DESCRIBE_ADOPT(uidls_swap);

#endif
