/*
 * The audit turns what is found about damaged bodies into rows of the groups'
 * tables of missing bodies (raft/apply/missing.h), which status, repair and
 * membership changes use. See docs/design/bodies.md.
 *
 * From the moment that damage is suspected until its rows are stored, the
 * replica is unverified, and reports frontier 0.
 *
 * All calls are made on the main loop.
 */
#ifndef NODE_JOBS_BODY_AUDIT_H
#define NODE_JOBS_BODY_AUDIT_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

struct body_audit;
struct node;
struct node_group;

/* Some message of the group lacks its body, and the table does not say so. */
void body_audit_request(struct body_audit *audit, uint32_t group);

/* A read check has ended. `lacks`: the store has no entry for some body. */
void body_audit_reads_ended(struct node_group *group, bool lacks);

/*
 * read_check_ask for a mail group. It also returns 0 while any damage is
 * suspected or not yet repaired.
 */
uint64_t body_audit_read_index(struct body_audit *audit, uint32_t group,
			       uint64_t token);

/* The replica reads its bodies, or is a witness that waits for others to. */
bool body_audit_is_checking(const struct body_audit *audit,
			    const struct node_group *group,
			    unsigned *permille_r);

/* Is any damage suspected, or recorded and not yet repaired? */
bool body_audit_has_damage(struct body_audit *audit);

/* Is all suspected damage recorded? */
bool body_audit_is_settled(struct body_audit *audit);

/* It reads files or tables, as opposed to waiting for a group. */
bool body_audit_is_working(const struct body_audit *audit);

/* Missing bodies of the groups in which it has found damage. */
uint64_t body_audit_count(const struct body_audit *audit);

/* Appends the problem, if bodies are lost or damaged on this node. */
void body_audit_describe(const struct body_audit *audit, struct buf *out);

#endif
