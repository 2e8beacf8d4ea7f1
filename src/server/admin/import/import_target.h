/*
 * The mailbox that an import from the admin socket fills: its name, making and
 * subscribing it, and telling the client what it already holds.
 *
 * Arguments of "import.folder":
 *
 *   name       the top mailbox (admin_folder.h)
 *   path       ["Lists","Debian"]: the folder below it; may be empty
 *   subscribe  true or false; absent: only if the import makes the folder
 *   dry        "yes": nothing is made, and the call ends after "ready";
 *              "check": it ends as soon as the name is found to be usable
 *   owner_id   the owner that a dry run has returned; another is refused
 *   uids       see import_uids.h
 *   list       false: what the mailbox holds is not sent
 *
 * It sends {"progress":{"held":"<base64 of SHA-256 hashes>","held_uids":"1:7"}}
 * as often as needed. The older "import" has "folder":".Lists.Debian" instead
 * of "path", and sends no such lines.
 */
#ifndef SERVER_IMPORT_TARGET_H
#define SERVER_IMPORT_TARGET_H

#include "cluster/directory/directory.h"
#include "server/admin/import/inventory.h"

struct import_uids;

/* The first member of call->state, zeroed. */
struct import_target {
	struct buf name;
	struct directory_mailbox mailbox; /* its slices are not kept */
	uint64_t user_id;                 /* whose \Seen the flags set */
	struct import_uids *uids;         /* NULL: messages get new UIDs */
	const char *uids_lost;            /* why, if the source has some */
	bool repeatable;   /* "import.folder"; set by the owner */
	uint64_t imported; /* messages */
	bool ready;        /* the client was told to send messages */

	/* private */
	enum err name_err; /* a mailbox of this name cannot be created */
	struct buf name_fault;
	uint8_t privacy; /* of a new one */
	bool found;
	bool subscribed;
	bool created;
	bool waited;
	bool outdated; /* the import before may have replaced the mailbox */
	bool hidden;   /* a shared mailbox in which nobody has rights */
	bool busy;     /* other repeatable imports into it wait */
	json_t *keywords;
	struct inventory inventory;
};

/* Opens it, up to {"progress":{"ready":true,...}}. */
extern const struct flow_table import_target_table;

/* A flow_reader that updates `mailbox.group`, after ERR_MOVED. */
must_use enum err import_target_locate(struct flow *flow,
				       struct store_txn *txn);

/* admin_refuse with "cannot import into NAME: why". */
must_use struct flow_next import_target_refuse(struct flow *flow, enum err err,
					       const char *why);

/* Must the call leave everything as it is? */
bool import_target_is_dry(const struct admin_call *call);

/* When the call ends. */
void import_target_fini(struct import_target *target);

#endif
