/*
 * The job that makes the file `welcome` (roster.h) follow the directory. It
 * runs after NODE_EVENT_ROSTER_WANTED.
 */
#ifndef NODE_CONTROL_ROSTER_WRITER_H
#define NODE_CONTROL_ROSTER_WRITER_H

#include "node/flow/job.h"

extern const struct job_type roster_writer_job;

/* The handler of TOLD_KEY_ASKED: see roster_poll_key. */
void roster_key_asked(struct node *node, uint32_t from, struct slice key);

#endif
