/*
 * Bounds on what clients store in the directory, for each user's or shared
 * tree (docs/design/bounds.md). Only a command that says so is held to them.
 */
#ifndef CLUSTER_DIRECTORY_TREE_BOUNDS_H
#define CLUSTER_DIRECTORY_TREE_BOUNDS_H

#include "base/err.h"
#include "cluster/directory/directory.h"

/* Sums of mailbox_weight: of a tree, and likewise of its deleted mailboxes. */
#define TREE_WEIGHT_MAX (8ULL * 1024 * 1024)

/* Of the mailboxes that one command creates or deletes. */
#define COMMAND_WEIGHT_MAX (256ULL * 1024)

#define RENAME_MAILBOXES_MAX 4000

/* Renames in one tree after which adopted UIDVALIDITY values are replaced. */
#define ADOPTED_RENAMES_MAX 50000

/* Deletions in one tree. Each leaves a row in its mail group for ever. */
#define TREE_DELETIONS_MAX 1000000

struct directory_apply;

/* The bytes of the name and the ACL, and some for each row that they need. */
uint64_t mailbox_weight(size_t name_len, struct slice acl);

/* Explains the payload of a command's ERR_LIMIT. Another limit: `otherwise`. */
const char *tree_bounds_refusal(struct slice payload, const char *otherwise);

/* What a domain's former users and names still take. */
struct domain_remains {
	uint64_t deleted_trees; /* that can be undeleted */
	uint64_t names; /* of deleted trees, and of all aliases and groups */
};

struct domain_remains domain_remains_get(struct store_txn *txn,
					 struct slice domain);

/* The roots that have deleted mailboxes, with the group that sealed them. */
typedef void domain_root_visit(void *arg, uint64_t root, uint32_t group);
void domain_remains_each_root(struct store_txn *txn, struct slice domain,
			      domain_root_visit *visit, void *arg);

/* The root that a deleted mailbox had; 0: it is not known as one. */
uint64_t tree_bounds_deleted_root(struct store_txn *txn, uint64_t mailbox);

/* ---- for apply ---- */

struct tree_growth {
	struct slice name; /* any in the tree */
	uint64_t root;     /* 0: the tree is new */
	uint64_t created;  /* the weight of new mailboxes */
	uint64_t added;    /* any other gain in weight */
	uint32_t renamed;  /* mailboxes */
	bool arrives;      /* they come from another tree */
};

/* Records the growth, or returns ERR_LIMIT. It must be the last check. */
must_use enum err tree_bounds_admit(struct directory_apply *a,
				    struct tree_growth growth);

/* The same for a mailbox that is to get `acl`. */
must_use enum err tree_bounds_admit_acl(struct directory_apply *a,
					const struct directory_mailbox *mailbox,
					struct slice acl);

/* Counts a rename that leaves a row in ADOPTED. False: there are too many. */
bool tree_bounds_admit_former_name(struct directory_apply *a, uint64_t root);

/* A deleted mailbox counts until it is purged or undeleted. */
void tree_bounds_keep(struct directory_apply *a,
		      const struct directory_mailbox *mailbox);
void tree_bounds_release(struct directory_apply *a, uint64_t mailbox);

/* The table UNDO gains a permanent row for this user, alias or group. */
void domain_remains_add_name(struct directory_apply *a, struct slice name);

#endif
