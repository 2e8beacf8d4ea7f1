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
 *   uids       see admin_import.c
 *   list       false: what the mailbox holds is not sent
 *
 * It sends {"progress":{"held":"<base64 of SHA-256 hashes>","held_uids":"1:7"}}
 * as often as needed.
 */
#ifndef SERVER_IMPORT_TARGET_H
#define SERVER_IMPORT_TARGET_H

#include "server/admin/import/ingest.h"
#include "server/admin/import/inventory.h"

/* The first member of call->state, zeroed. */
struct import_target {
	struct ingest ingest;             /* first */
	struct directory_mailbox mailbox; /* its slices are not kept */
	uint64_t user_id;                 /* whose \Seen the flags set */
	bool hidden;      /* a shared mailbox in which nobody has rights */
	json_t *keywords; /* that it has, as keys */

	/* private */
	struct buf name;
	enum err name_err; /* a mailbox of this name cannot be created */
	struct buf name_fault;
	uint8_t privacy; /* of a new one */
	bool found;
	bool subscribed;
	bool created;
	enum {
		TURN_NONE,
		TURN_WAITING, /* for another import into the mailbox */
		TURN_WAITED,  /* and has looked the mailbox up again */
		TURN_TAKEN,   /* other imports into it wait */
	} turn;
	struct inventory inventory;
};

/* Opens it, and sends what it holds. */
extern const struct flow_table import_target_table;

/* The mail will go into `mailbox`. */
void import_target_place(struct import_target *target);

/* admin_refuse with "cannot import into NAME: why". */
must_use struct flow_next import_target_refuse(struct flow *flow, enum err err,
					       const char *why);

/* Must the call leave everything as it is? */
bool import_target_is_dry(const struct admin_call *call);

/* The call's `fini`. */
admin_step import_target_fini;

#endif
