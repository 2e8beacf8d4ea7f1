/*
 * What a node keeps for Sieve at delivery: the site's scripts, the cache of
 * users' scripts, and counters. It is node->server->sieve.
 */
#ifndef SERVER_SIEVE_SERVICE_H
#define SERVER_SIEVE_SERVICE_H

#include "node/core/node.h"
#include "server/core/conn/server.h"
#include "server/mail/sieve/site.h"

/* What scripts have done. */
#define SIEVE_COUNT_LIST(X)     \
	X(KEEP, "keep")         \
	X(FILEINTO, "fileinto") \
	X(DISCARD, "discard")   \
	X(REDIRECT, "redirect") \
	X(VACATION, "vacation") \
	X(REJECT, "reject")     \
	X(NOTIFY, "notify")     \
	X(ERROR, "error")

enum sieve_count {
#define X(name, label) SIEVE_COUNT_##name,
	SIEVE_COUNT_LIST(X)
#undef X
	SIEVE_COUNTS
};

struct sieve_service {
	/* A reload replaces it. Earlier ones stay valid until the node ends. */
	const struct sieve_site *_Atomic site;
	struct script_cache *cache;
	_Atomic uint64_t counts[SIEVE_COUNTS];

	struct buf sites; /* private: pointers to all of them */
};

/* Before any client. A site script that cannot be used is an error. */
must_use enum err sieve_service_open(struct node *node, struct buf *why);

/* When no thread runs any more; also if it was never opened. */
void sieve_service_close(struct server *server);

/* The rest is for any thread. */

static inline struct sieve_service *sieve_service_of(const struct node *node)
{
	return node->server->sieve;
}

static inline void sieve_count(const struct node *node, enum sieve_count what)
{
	atomic_fetch_add_explicit(&sieve_service_of(node)->counts[what], 1,
				  memory_order_relaxed);
}

const char *sieve_count_name(enum sieve_count what);

/* Does any script apply to the user's mail? `txn` is of the directory. */
bool sieve_applies(const struct node *node, struct store_txn *txn,
		   uint64_t user_id);

#endif
