/*
 * The folders of a root that one user sees, as JMAP shows them and as the
 * user's email index records them. `txn` reads the directory. Any thread.
 */
#ifndef SERVER_EMAILS_FOLDERS_H
#define SERVER_EMAILS_FOLDERS_H

#include "cluster/access/permit.h"
#include "cluster/directory/mailboxes/namespace.h"
#include "cluster/mailgroup/emails/emails_command.h"
#include "jmap/port.h"

struct node;
struct settings;

/* The private annotation of a folder that has its sortOrder, in decimal. */
#define EMAILS_SORT_ORDER "jmap/sort-order"

/* What the index has of a folder. */
struct emails_listed {
	uint64_t id;
	uint64_t digest;
	uint8_t traits; /* enum emails_trait */
};

struct emails_folders {
	struct jmap_folder *shown;    /* by id */
	struct emails_listed *listed; /* likewise */
	size_t count;
	uint64_t digest;   /* the sum of theirs */
	uint64_t readable; /* the digest of a common index for them */
	struct slice top;  /* as in struct jmap_open */
	uint32_t group;
	struct mailgroup_target quota; /* of the root */
	struct permit permit;          /* for the first by name */
};

/* The names of JMAP's paths, whatever the settings make of IMAP's. */
void emails_names_view(const struct settings *settings, struct slice user,
		       struct namespace_view *view_r);

struct emails_reader {
	struct emails_key key;
	struct slice user; /* the reader's name */
	struct slice root; /* the internal name */
};

/* The result is in `arena`. ERR_NOTFOUND: the user sees none. */
must_use enum err emails_folders_read(const struct node *node,
				      struct store_txn *txn,
				      const struct emails_reader *reader,
				      struct arena *arena,
				      struct emails_folders *folders_r);

#endif
