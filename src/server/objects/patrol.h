/*
 * One step of the regular check of the bucket: compares its listing with the
 * tables, and reads the next objects back if that is due (read_back_pace.h).
 * The directory has the position, so any node can go on.
 */
#ifndef SERVER_OBJECTS_PATROL_H
#define SERVER_OBJECTS_PATROL_H

#include "base/slice.h"

struct node;

/* What is lost goes to the node's list, and is no error. */
extern const struct job_type patrol_job;

/* bucket_view is new: the job may have to run soon, or no longer. */
void patrol_review(const struct node *node);

/* Why its last run has failed; or empty. */
struct slice patrol_problem(const struct node *node);

#endif
