/*
 * The file `bodies.audit`: what the audit and the scrub keep across a restart.
 * It lies outside bodies/, so that it shows when that directory was replaced.
 * Without it, both start from the beginning. The functions block.
 */
#ifndef NODE_JOBS_AUDIT_FILE_H
#define NODE_JOBS_AUDIT_FILE_H

#include "node/bodies/repair.h"

struct node;

struct audit_file {
	uint32_t clean_start; /* of a process that stopped without damage */
	uint64_t fingerprint; /* of the store at that stop */
	struct repair_progress scrub;
	bool was_witness; /* it may have released bodies that it still lacks */
};

/* Zeroed if the file is missing or damaged. */
void audit_file_read(const struct node *node, struct audit_file *file_r);

/* A failure only costs time after the next start. */
void audit_file_write(const struct node *node, const struct audit_file *file);

#endif
