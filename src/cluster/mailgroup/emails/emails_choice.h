/*
 * Chooses the common index of a reader (emails_thin.h), and finds those that
 * are no longer needed.
 */
#ifndef CLUSTER_EMAILS_CHOICE_H
#define CLUSTER_EMAILS_CHOICE_H

#include "cluster/mailgroup/emails/emails_command.h"
#include "cluster/mailgroup/emails/emails_thin.h"

/* Messages that a reader may read in a shared account to get a thin index. */
#define EMAILS_COMMON_MESSAGES_MIN 5000

/* Other readers whose rights decide whether a common index may change. */
#define EMAILS_POLLED_MAX 8

/* What the directory says of those readers. */
struct emails_poll {
	uint64_t common;  /* the index that it is about; 0: there is no poll */
	uint64_t folders; /* of its header */
	bool may_change;
};

enum emails_step {
	EMAILS_KEEP_OWN, /* the index is not thin, and stays so */
	EMAILS_OUTGROWN, /* it is not, but a new one would be */
	EMAILS_USE,      /* it may be synced with `join.common` */
	EMAILS_JOIN,
	EMAILS_POLL, /* `readers` decide whether `join` may be proposed */
	EMAILS_WAIT, /* a move is bringing the root's indexes */
};

struct emails_choice {
	enum emails_step step;
	struct emails_join join; /* without epoch and user */
	uint64_t readers[EMAILS_POLLED_MAX];
	size_t reader_count;
};

/* The index must exist, and have its reader's folders. */
void emails_choose(struct store_txn *txn, struct emails_key key,
		   const struct emails_poll *poll,
		   struct emails_choice *choice_r);

/*
 * It has no reader, or its readers can share another one. An index that has
 * lost a folder with mail takes no new reader, so such indexes would pile up.
 */
bool emails_is_surplus(struct store_txn *txn, struct emails_key common);

#endif
