/*
 * The fields of the commands of people.h as JSON, for the table of
 * describe_fields.h.
 */
#ifndef CLUSTER_DESCRIBE_PEOPLE_H
#define CLUSTER_DESCRIBE_PEOPLE_H

#include "cluster/plan/describe/describe_adopt.h"

/* Each appends the fields of one command. An error: the body is damaged. */
DESCRIBE_ADOPT(roster_edit);
DESCRIBE_ADOPT(roster_sync);
DESCRIBE_ADOPT(groups_change);
DESCRIBE_ADOPT(domain_set);
DESCRIBE_ADOPT(user_rename);
DESCRIBE_ADOPT(profile_edit);
DESCRIBE_ADOPT(secrets_edit);
DESCRIBE_ADOPT(user_undelete);
DESCRIBE_ADOPT(user_restore);
DESCRIBE_ADOPT(roster_rejoin);
DESCRIBE_ADOPT(denial_park);
DESCRIBE_ADOPT(rights_park);
DESCRIBE_ADOPT(receipts);
DESCRIBE_ADOPT(old_copy_put);
DESCRIBE_ADOPT(logins_note);

#endif
