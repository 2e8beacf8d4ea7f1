/*
 * The directory's tables: keys, layouts, single rows. For the directory's own
 * files; others ask directory.h.
 */
#ifndef CLUSTER_DIRECTORY_ROW_H
#define CLUSTER_DIRECTORY_ROW_H

#include "raft/apply/codec.h"
#include "cluster/directory/directory.h"
#include "raft/apply/fsm.h"

enum directory_table {
	/* one row with the counters, and that of tree_renames.h */
	DIRECTORY_TABLE_COUNTER = REPLICA_TABLE_COUNT,
	DIRECTORY_TABLE_MEMBER,       /* node */
	DIRECTORY_TABLE_GROUP,        /* group */
	DIRECTORY_TABLE_MAILBOX,      /* name */
	DIRECTORY_TABLE_BY_ID,        /* mailbox id -> name; not foreign */
	DIRECTORY_TABLE_BY_ACL,       /* identifier, mailbox id; not foreign */
	DIRECTORY_TABLE_USER,         /* name */
	DIRECTORY_TABLE_SUBSCRIPTION, /* user id, name */
	DIRECTORY_TABLE_INTENT,       /* intent id */
	DIRECTORY_TABLE_CHANGE,       /* log index, position, n -> name, gone */
	DIRECTORY_TABLE_SETTING,      /* name -> value */
	DIRECTORY_TABLE_TOKEN,        /* SHA-256 of the secret */
	DIRECTORY_TABLE_GRANT,        /* user */
	DIRECTORY_TABLE_BACKEND,      /* name in lower case */
	DIRECTORY_TABLE_ACCOUNT,      /* user */
	DIRECTORY_TABLE_MIGRATION,    /* top name */
	DIRECTORY_TABLE_STAGED,       /* migration id, name */
	DIRECTORY_TABLE_ADOPTED,      /* UIDVALIDITY, name -> mailbox id */
	DIRECTORY_TABLE_ROSTER,       /* kind, domain, local part, user */
	DIRECTORY_TABLE_BY_USER,      /* kind, user, roster */
	DIRECTORY_TABLE_DOMAIN,       /* name */
	DIRECTORY_TABLE_HISTORY,      /* user id; also sending.c */
	DIRECTORY_TABLE_SCRIPT,       /* user id, kind, name */
	DIRECTORY_TABLE_UIDLS,        /* user id, part number */
	DIRECTORY_TABLE_ANNOTATION,   /* mailbox id, user id, name */
	DIRECTORY_TABLE_ANNOTATED,    /* writer, and the above */
	DIRECTORY_TABLE_UNDO,         /* undo/undo_apply.h */
	DIRECTORY_TABLE_RECEIPT,      /* receipt/receipt.c */
	DIRECTORY_TABLE_OLD_COPY,     /* old_copy/old_copy.c */
	DIRECTORY_TABLE_XREF,         /* xref/xref.c */
	DIRECTORY_TABLE_EVENT,        /* cluster/events/event_queue.c */
	DIRECTORY_TABLE_PROFILE,      /* owned/profile.c */
	DIRECTORY_TABLE_END,
};

#define DIRECTORY_TABLES (DIRECTORY_TABLE_END - REPLICA_TABLE_COUNT)

extern const char *const directory_table_names[DIRECTORY_TABLES];

/* SCRAM iterations: more would only tie up clients (libgsasl's bound too). */
#define DIRECTORY_ITERATIONS_MAX 10000000

/* Layouts that rows and commands share. */
void directory_keys_fields(struct codec *codec, struct directory_keys *keys);
void directory_user_state_field(struct codec *codec, bool *enabled,
				bool *no_login, bool *dormant, bool *locked);
void directory_member_fields(struct codec *codec,
			     struct directory_member *member);
void directory_group_fields(struct codec *codec, struct directory_group *group);
void directory_token_fields(struct codec *codec, struct directory_token *token);
void directory_grant_fields(struct codec *codec, struct directory_grant *grant);

/* Parts of the above that joiners give and single changes name, too. */
void directory_node_name_field(struct codec *codec, struct slice *name);
void directory_addresses_fields(struct codec *codec, struct slice *addresses,
				unsigned *count);
void directory_key_hash_field(struct codec *codec, struct slice *key_hash);
void directory_roles_field(struct codec *codec, uint8_t *roles);
void directory_zone_field(struct codec *codec, struct slice *zone);
void directory_member_state_field(struct codec *codec,
				  struct directory_member *member);
void directory_member_keys_fields(struct codec *codec,
				  struct directory_member *member);

/* Keys; a string at the end of a key is ended by 0x00 like any other. */
struct store_key directory_name_key(struct slice name);
struct store_key directory_number_key(uint64_t number);
struct store_key directory_node_key(uint32_t number);
struct store_key directory_token_key(const struct sha256 *hash);
struct store_key directory_by_acl_key(struct slice identifier, uint64_t id);
struct store_key directory_subscription_key(uint64_t user_id,
					    struct slice name);
struct store_key directory_change_key(uint64_t index, uint32_t position,
				      uint32_t n);

/*
 * Is it in by_id and by_acl? A foreign one is asked for by its name only, and a
 * murder has millions of them.
 */
static inline bool
directory_mailbox_is_indexed(const struct directory_mailbox *mailbox)
{
	return mailbox->group != 0;
}

/*
 * names_is_below for apply. Earlier releases take `acme.com!news` to be below
 * `acme`. Replicas must agree, so below feature level 14 this does too.
 */
bool directory_is_below(struct store_txn *txn, struct slice name,
			struct slice top);

/* Walks the rows whose key begins with `prefix`, from `from` on. */
void directory_walk_begin(struct directory_walk *walk, struct store_txn *txn,
			  unsigned table, struct slice prefix,
			  struct slice from);

/* Moves walk->cursor to the next such row; false: there is none. */
bool directory_walk_step(struct directory_walk *walk);

/* A row under the cursor: for walks and verify. */
bool directory_mailbox_of_row(struct store_txn *txn,
			      const struct store_cursor *cursor,
			      struct directory_mailbox *mailbox_r);

/* The name of the mailbox with this id, without reading the mailbox's row. */
bool directory_mailbox_name_of(struct store_txn *txn, uint64_t id,
			       struct slice *name_r);

bool directory_user_of_row(struct store_txn *txn,
			   const struct store_cursor *cursor,
			   struct directory_user *user_r);

/* Single rows; `scratch` is overwritten. Indexes are the caller's business. */
void directory_mailbox_put(struct store_txn *txn, struct buf *scratch,
			   const struct directory_mailbox *mailbox);
void directory_user_put(struct store_txn *txn, struct buf *scratch,
			const struct directory_user *user);
void directory_member_row_put(struct store_txn *txn, struct buf *scratch,
			      const struct directory_member *member);
void directory_group_row_put(struct store_txn *txn, struct buf *scratch,
			     const struct directory_group *group);
void directory_token_row_put(struct store_txn *txn, struct buf *scratch,
			     const struct directory_token *token);
void directory_grant_row_put(struct store_txn *txn, struct buf *scratch,
			     const struct directory_grant *grant);
/* The last field of a DELETE and of its intent. An empty one takes no bytes. */
void directory_deleter_field(struct codec *codec, struct slice *text);

void directory_intent_put(struct store_txn *txn, struct buf *scratch,
			  const struct directory_intent *intent);
void directory_counters_put(struct store_txn *txn, struct buf *scratch,
			    const struct directory_counters *counters);

#endif
