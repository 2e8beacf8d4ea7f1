/*
 * How long a mailbox keeps its mail, by the settings expire.* and by Cyrus's
 * annotation (docs/expiry.md). Any thread.
 */
#ifndef SERVER_HELPDESK_EXPIRE_RULES_H
#define SERVER_HELPDESK_EXPIRE_RULES_H

#include "base/arena.h"
#include "cluster/directory/directory.h"
#include "node/core/settings.h"

struct expire_rules {
	const struct settings *settings;
	struct store_txn *txn; /* of the directory */
	struct expire_rule {
		struct imap_pattern *pattern;
		bool is_shared; /* it begins with the prefix of shared folders
				 */
		uint64_t age_ms;
	} folders[SETTINGS_TEXTS_MAX];
	unsigned count;
};

/* The rules live as long as `txn` and `arena`. */
void expire_rules_init(struct expire_rules *rules,
		       const struct settings *settings, struct store_txn *txn,
		       struct arena *arena);

/* Mail saved before the returned time has expired at `now_ms`. 0: none has. */
int64_t expire_rules_cutoff_s(const struct expire_rules *rules,
			      const struct directory_mailbox *mailbox,
			      uint64_t now_ms);

#endif
