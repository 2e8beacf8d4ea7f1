/*
 * Builds the SHARE_SEEN command for a mailbox (annotation/shared_seen.h). The
 * runner of intents sends it. So does whoever changes the entry, before it
 * replies, so that the client's next command sees the change.
 */
#ifndef NODE_SHARE_SEEN_H
#define NODE_SHARE_SEEN_H

#include "base/pack.h"
#include "cluster/directory/annotation/shared_seen.h"
#include "cluster/mailgroup/mailgroup_command.h"

/* All but the version. The flags of the owner become those of all users. */
static inline struct mailgroup_share_seen
share_seen_command(struct slice name, uint64_t mailbox, uint64_t root, bool on)
{
	return (struct mailgroup_share_seen){
		.mailbox = mailbox,
		.root = root,
		.state = { .on = on,
			   .reader = names_is_personal(name) ? root : 0 },
	};
}

/* The version, from the result of ANNOTATE; 0: the entry was not changed. */
static inline uint64_t share_seen_version(struct slice result)
{
	struct unpack in = unpack_of(result);

	return result.len > 0 ? unpack_var(&in, UINT64_MAX) : 0;
}

#endif
