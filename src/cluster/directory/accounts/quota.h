/*
 * The limits of a user's quota: what is stored, and what applies.
 *
 * A user's record stores one value for bytes and one for messages. Each is a
 * limit or one of the three constants below. The cluster's defaults are
 * settings of the directory. Usage is counted by the user's mail group
 * (mailgroup_usage_get), under the user's id.
 */
#ifndef CLUSTER_QUOTA_H
#define CLUSTER_QUOTA_H

#include "base/err.h"
#include "cluster/directory/directory.h"

/* Stored in rows. */
#define QUOTA_DEFAULT 0             /* the cluster's default applies */
#define QUOTA_UNLIMITED UINT64_MAX  /* no limit, whatever the default is */
#define QUOTA_ZERO (UINT64_MAX - 1) /* the limit 0: nothing can be added */

/* The largest limit: 1 EiB, or as many messages. */
#define QUOTA_MAX (1ull << 60)

/* Settings of the directory. The value is a decimal number above 0. */
#define QUOTA_SETTING_BYTES "quota.bytes"
#define QUOTA_SETTING_MESSAGES "quota.messages"

/* The limits that apply: each is 0 to QUOTA_MAX, or QUOTA_UNLIMITED. */
struct quota_limits {
	uint64_t bytes;
	uint64_t messages;
};

/* The limits of users who have none of their own. */
struct quota_limits quota_defaults(struct store_txn *txn);

/* The limits of a user: the user's own, or else the defaults. */
struct quota_limits quota_of_user(struct store_txn *txn,
				  const struct directory_user *user);

/* The same for many users, with the result of quota_defaults. */
struct quota_limits quota_or_defaults(const struct directory_user *user,
				      struct quota_limits defaults);

/* The limits in the form of struct mailgroup_target, where 0 is no limit. */
void quota_for_command(struct quota_limits limits, uint64_t *bytes_r,
		       uint64_t *messages_r);

/*
 * Parses a limit as administrators write it, into the value to store: "5G",
 * "1.5 GB", "500MiB", "1048576", "default", or "none". "0" and "unlimited" mean
 * "none", as they do in Dovecot. Units are powers of 1024, in either case.
 * ERR_SYNTAX: another form. ERR_LIMIT: above QUOTA_MAX.
 */
must_use enum err quota_parse_bytes(struct slice text, uint64_t *stored_r);

/* The same for a number of messages, which has no unit or fraction. */
must_use enum err quota_parse_messages(struct slice text, uint64_t *stored_r);

#endif
