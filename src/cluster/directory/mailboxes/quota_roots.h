/*
 * The quotas of shared folders and of domains (docs/design/expunged.md).
 *
 * That of a shared tree is an annotation of its top folder, which no protocol
 * can name. That of a domain is a setting. So both follow renames, undeletes
 * and backups without further code.
 */
#ifndef CLUSTER_QUOTA_ROOTS_H
#define CLUSTER_QUOTA_ROOTS_H

#include "base/arena.h"
#include "cluster/directory/accounts/quota.h"

static inline bool quota_is_limited(struct quota_limits limits)
{
	return limits.bytes != QUOTA_UNLIMITED ||
	       limits.messages != QUOTA_UNLIMITED;
}

/* `top` is the id of a top-level shared folder. */
struct quota_limits quota_of_shared(struct store_txn *txn, uint64_t top);

/* Appends the change of an ANNOTATE that sets them. */
void quota_shared_add_change(struct quota_limits limits, struct buf *changes);

/* Encodes the ANNOTATE that sets them. */
must_use enum err quota_shared_encode(uint64_t top, struct quota_limits limits,
				      struct buf *out);

/* What a domain may have too much of, beside its usage. */
enum domain_excess {
	DOMAIN_EXCESS_DELETED,
	DOMAIN_EXCESS_UPLOADS,
	DOMAIN_EXCESS_KEPT,          /* for clients to add mail */
	DOMAIN_EXCESS_KEPT_DELIVERY, /* for deliveries too */
	DOMAIN_EXCESSES
};

/* Of each, as a multiple of its quota. */
#define DOMAIN_EXCESS_QUOTAS 3
#define DOMAIN_KEPT_QUOTAS 8
#define DOMAIN_KEPT_QUOTAS_DELIVERY 16

struct domain_quota {
	struct slice name; /* in lower case */
	struct quota_limits limits;
	bool is_full; /* at the last count with these limits */
};

/* `name` is in lower case, and is borrowed by the result. */
struct domain_quota domain_quota_get(struct store_txn *txn, struct slice name);

/* Whether a domain, in any letter case, is full. */
bool domain_quota_refuses(struct store_txn *txn, struct slice spelling);

/*
 * The next domain with a quota, in no useful order. `place` is empty at first.
 * The name is put into `arena`.
 */
bool domain_quota_next(struct store_txn *txn, struct buf *place,
		       struct arena *arena, struct domain_quota *quota_r);

/* The domain whose limits or mark this setting is; empty for any other. */
struct slice domain_quota_of_setting(struct slice name, struct slice value);

/* These encode the SETTING_PUT that stores `limits`, and `is_full`. */
must_use enum err domain_quota_encode(const struct domain_quota *quota,
				      struct buf *out);
must_use enum err domain_quota_encode_full(const struct domain_quota *quota,
					   struct buf *out);

/* A mark like `is_full`. `name` is in lower case. */
bool domain_excess_get(struct store_txn *txn, struct slice name,
		       enum domain_excess excess);
must_use enum err domain_excess_encode(const struct domain_quota *quota,
				       enum domain_excess excess, bool on,
				       struct buf *out);

/* ---- for apply ---- */

struct directory_apply;

/* Gives `to` the limits of `from`, if that has any, with their marks. */
void domain_quota_copy(struct directory_apply *a, struct slice from,
		       struct slice to);

/* Deletes the limits and the marks. */
void domain_quota_clear(struct directory_apply *a, struct slice domain);

#endif
