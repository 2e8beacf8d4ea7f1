/*
 * A backup's request for mail (mail_read.h), answered by a replica of the
 * group: this node's if it has one, and otherwise another node's, over a stream
 * of the bulk link. Tables are read after a read index.
 */
#ifndef SERVER_BACKUP_MAIL_QUERY_H
#define SERVER_BACKUP_MAIL_QUERY_H

#include <jansson.h>

#include "node/core/node.h"
#include "server/imap/channel_near.h"

/* The feature level of restores, and of reading from other nodes. */
#define BACKUP_LEVEL 7

struct mail_query;

typedef void mail_query_done(struct mail_query *query);

/* Zeroed but for the first fields. It stays in place until `done` has run. */
struct mail_query {
	struct node *node;
	struct executor *home; /* where `done` runs, from a later turn */
	void *owner;
	uint32_t group;
	const json_t *request; /* borrowed; nobody else uses it meanwhile */

	enum err err;      /* ERR_UNAVAILABLE: no replica could answer */
	struct buf answer; /* the caller's to free */

	/* private */
	mail_query_done *done;
	mail_query_done *local_done;
	struct task task;
	struct read_index read;
	struct courier_fetch fetch;
	uint32_t nodes[CHANNEL_NODES_MAX];
	unsigned node_count;
	unsigned tried;
};

void mail_query_start(struct mail_query *query, mail_query_done *done);

/* Answers other nodes' queries from now on. Before the links are up. */
void mail_queries_serve(struct node *node);

#endif
