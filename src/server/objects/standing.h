/*
 * What the directory says about this cluster's use of the bucket: under which
 * prefix it writes, and whether it may write or delete at all.
 */
#ifndef SERVER_OBJECTS_STANDING_H
#define SERVER_OBJECTS_STANDING_H

#include "base/buf.h"
#include "cluster/directory/directory.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "node/core/trust/copy_settings.h"
#include "node/flow/flow.h"
#include "node/objects/object_heads.h"

/* None of these is backed up: a restored cluster has no objects. */
#define STANDING_PREFIXES OBJECT_PREFIXES_SETTING
#define STANDING_RECLAIMS COPY_SETTING_PREFIX "objects.reclaims"
#define STANDING_LOSSES COPY_SETTING_PREFIX "objects.losses"
#define STANDING_RECALLED COPY_SETTING_PREFIX "objects.recalled"
#define STANDING_BEACONS COPY_SETTING_PREFIX "objects.beacons.%u" /* a node */
#define STANDING_TWIN COPY_SETTING_PREFIX "objects.twin"
#define STANDING_DISMISSED COPY_SETTING_PREFIX "objects.dismissed"
#define STANDING_IDENTITY COPY_SETTING_PREFIX "objects.identity"
#define STANDING_WIPED COPY_SETTING_PREFIX "objects.wiped.%u" /* a group */
#define STANDING_COLLECTED COPY_SETTING_PREFIX "objects.collected"
#define STANDING_PATROL COPY_SETTING_PREFIX "objects.patrol"

/* What each node reports: its keys, identity.h, and some lost objects. */
#define STANDING_REPORT_KEYS "object_keys"
#define STANDING_REPORT_BUCKET "object_bucket"
#define STANDING_REPORT_LOST "objects_lost"

#define STANDING_RECALLED_TEXT \
	"a recall has stopped the uploads until `murderctl objects resume`"
#define STANDING_TWIN_TEXT                                                  \
	"a clone of this cluster uses the bucket, or the cluster was put "  \
	"back to older disks, so nothing is deleted there; see `murderctl " \
	"help objects reclaim`"

#define STANDING_LIST_MAX 64 /* prefixes, or keys of one node */

/* Prefixes, fingerprints or tokens. A setting has them in hexadecimal. */
struct standing_list {
	uint64_t at[STANDING_LIST_MAX];
	size_t count;
};

/* Is the value among the first `count`? */
bool standing_list_has(const struct standing_list *list, uint64_t value);

/* Does nothing if the list has the value, or is full. */
void standing_list_add(struct standing_list *list, uint64_t value);

/* An object's id takes so many values, for which the list must have room. */
#define STANDING_OBJECT_VALUES 3
void standing_add_object(struct standing_list *list,
			 const struct object_id *id);
struct object_id standing_object_at(const struct standing_list *list,
				    size_t at);

/* Empty if the setting is absent. */
void standing_list_read(struct store_txn *directory, const char *name,
			struct standing_list *list_r);

struct standing_name {
	char text[DIRECTORY_SETTING_NAME_MAX];
};

/* The setting with a node's report of this kind, and its value. */
struct standing_name standing_report_name(const char *kind, uint32_t node);
void standing_report(struct store_txn *directory, const char *kind,
		     uint32_t node, struct standing_list *list_r);

/* Appends the value of such a setting. */
void standing_list_encode(const struct standing_list *list, struct buf *out);

/* For a step: commits it. */
must_use struct flow_next standing_propose(struct flow *flow, const char *name,
					   const struct standing_list *list,
					   unsigned next);

struct standing {
	uint64_t prefix; /* of this cluster and era */
	/* Under which it or its origin has written, the newest first. */
	struct standing_list prefixes;
	bool is_muted;    /* it connects to no other server */
	bool is_detached; /* it began as a copy of another cluster */
	bool is_recalled;
	bool reclaims; /* it may delete under the former prefixes too */
	/* Of foreign beacons (beacon.h): as last seen, and of twins that are
	 * gone. */
	struct standing_list twin;
	struct standing_list dismissed;
};

/* On the main loop. */
void standing_read(const struct node *node, struct store_txn *directory,
		   struct standing *standing_r);

/* The prefix has changed, so this may be a copy of the cluster that wrote. */
static inline bool standing_is_in_doubt(const struct standing *standing)
{
	return standing->prefixes.count > 0 &&
	       standing->prefixes.at[0] != standing->prefix;
}

/* A twin uses the prefix, so nothing may be deleted. */
bool standing_has_twin(const struct standing *standing);

/* The tokens that a node has recorded for its beacons, the newest first. */
void standing_beacons(struct store_txn *directory, uint32_t node,
		      struct standing_list *tokens_r);

/* Why the cluster may neither write nor delete, as static text; or NULL. */
const char *standing_refusal(const struct standing *standing);

/* The value of STANDING_PREFIXES that puts the own prefix first. */
void standing_encode_prefixes(const struct standing *standing, struct buf *out);

/* ---- nodes that were given up as lost (lost_nodes.h) ---- */

/* Their tables may list objects that no group does, which a salvage needs. */
struct standing_losses {
	uint64_t digest; /* of the nodes; 0: there are none */
	bool has_returned;
	/* STANDING_LOSSES has a digest and this time; 0: not this digest. */
	uint64_t noted_ms;
};

/* Walks the members. */
struct standing_losses standing_losses(struct store_txn *directory);

/* How long an object stays after its last message has gone. */
uint64_t standing_grace_ms(void);

/*
 * Do those nodes keep anything from being deleted? Each has the grace period to
 * return, and then until it is salvaged. If so, it appends the reason.
 */
bool standing_awaits_lost(const struct node *node,
			  const struct standing_losses *losses,
			  struct buf *why);

/*
 * A replica that has diverged may list such objects too. True, with the reason
 * appended, if a node with mail reports one or is silent. On the main loop.
 */
bool standing_may_have_diverged(const struct node *node,
				struct store_txn *directory, struct buf *why);

/* ---- keys ---- */

/* A node's report. The first key is the one with which the node would encrypt.
 */
void standing_keys(struct store_txn *directory, uint32_t node,
		   struct standing_list *keys_r);

/* Does this member keep message bodies, and so need the keys? */
bool standing_needs_keys(const struct directory_member *member);

/* By the last report of each node, even of one that is down. */
bool standing_any_has_key(struct store_txn *directory, uint64_t key);

/*
 * Appends the names of such members whose last report of this kind lacks
 * `value` `among` its first ones: "n2, n3". True: each has it as the very
 * first.
 */
bool standing_check_reports(struct store_txn *directory, const char *kind,
			    uint64_t value, size_t among, struct buf *lacking);

static inline bool standing_check_key(struct store_txn *directory, uint64_t key,
				      struct buf *lacking)
{
	return standing_check_reports(directory, STANDING_REPORT_KEYS, key,
				      STANDING_LIST_MAX, lacking);
}

#endif
