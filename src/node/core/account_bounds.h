/*
 * The limits that follow from a quota (docs/design/bounds.md). `txn` is of the
 * directory. Any thread.
 */
#ifndef NODE_ACCOUNT_BOUNDS_H
#define NODE_ACCOUNT_BOUNDS_H

#include "cluster/directory/mailboxes/quota_roots.h"
#include "node/core/node.h"

/* A quota of bytes allows a message for every so many, and these besides. */
#define QUOTA_BYTES_PER_MESSAGE 256
#define QUOTA_MESSAGES_MIN 10000

/* JMAP uploads may take as much as the quota, or this if that is more. */
#define UPLOAD_QUOTA_MIN (1024ULL * 1024)

/* The limits of the tree of this internal name, unless its domain is full. */
struct quota_limits account_limits(const struct settings *settings,
				   struct store_txn *txn, struct slice name);

/* The limits of a copy to Trash: twice these, and more for a tiny quota. */
struct quota_limits trash_limits(struct quota_limits limits);

/* Adds the limit on messages that follows from one on bytes. */
struct quota_limits with_message_limit(struct quota_limits limits);

/* `domain` is in any letter case; empty: the default domain. */
bool domain_has_excess(const struct settings *settings, struct store_txn *txn,
		       struct slice domain, enum domain_excess excess);

/* Whether such a domain is full, or has this excess. */
bool domain_refuses_mail(const struct settings *settings, struct store_txn *txn,
			 struct slice domain, enum domain_excess excess);

#define DOMAIN_DELETED_REFUSAL                                             \
	"the domain's deleted folders and removed users hold more than 3 " \
	"times its quota; wait, or ask an administrator to purge them"

#endif
