/*
 * Users' Sieve scripts: how to read them, and the commands that change them.
 * Conventions are those of directory_command.h.
 *
 * The directory does not compile scripts, so a stored one may be invalid: a
 * migration keeps those that need an extension that we lack. Scripts are keyed
 * by user id, follow a rename and go with a removal.
 *
 * Slices are borrowed from the transaction.
 */
#ifndef CLUSTER_DIRECTORY_SCRIPTS_H
#define CLUSTER_DIRECTORY_SCRIPTS_H

#include "base/digest.h"
#include "cluster/directory/directory_command.h"

#define SCRIPT_NAME_MAX 384            /* bytes: 128 characters of the BMP */
#define SCRIPT_SIZE_MAX (120 * 1024)   /* bytes; it must fit one command */
#define SCRIPTS_COUNT_MAX 64           /* of a user */
#define SCRIPTS_TOTAL_MAX (512 * 1024) /* bytes of all scripts of a user */

struct script {
	struct slice name;
	struct slice text;
	struct sha256 hash; /* of the text: a key for caches */
	bool active;
};

/* RFC 5804 section 1.6. ERR_INVALID; ERR_LIMIT: SCRIPT_NAME_MAX. */
must_use enum err script_name_check(struct slice name);

/* False also for an invalid name. */
bool script_find(struct store_txn *txn, uint64_t user_id, struct slice name,
		 struct script *script_r);

/* False: none is active. That answer takes one lookup. */
bool script_find_active(struct store_txn *txn, uint64_t user_id,
			struct script *script_r);

/* A user's scripts, sorted by name. Ended by directory_walk_end. */
void script_walk(struct directory_walk *walk, struct store_txn *txn,
		 uint64_t user_id);
bool script_next(struct directory_walk *walk, struct script *script_r);

/*
 * Could a script of `size` bytes be stored under this name? ERR_TOO_BIG:
 * SCRIPT_SIZE_MAX; ERR_LIMIT: SCRIPTS_COUNT_MAX; ERR_OVERQUOTA:
 * SCRIPTS_TOTAL_MAX.
 */
must_use enum err script_check_space(struct store_txn *txn, uint64_t user_id,
				     struct slice name, uint64_t size);

/*
 * An administrator can attach a script that runs before the user's, and one
 * that runs after it. The functions above neither see nor count those.
 */
enum script_place {
	SCRIPT_BEFORE,
	SCRIPT_AFTER,
	SCRIPT_PLACES
};

/* "before" or "after", which is also the name of the attached script. */
struct slice script_place_name(enum script_place place);
bool script_is_place(struct slice name);

/* False also for a name that is no place. */
bool script_find_attached(struct store_txn *txn, uint64_t user_id,
			  struct slice place, struct script *script_r);

/* For script_next. Ended by directory_walk_end. */
void script_walk_attached(struct directory_walk *walk, struct store_txn *txn,
			  uint64_t user_id);

/* ---- commands ---- */

/* Each command is refused with NONEXISTENT_PARENT unless both match a user. */
struct script_owner {
	struct slice name;
	uint64_t id;
};

/*
 * Adds or replaces a script. An active one stays active. The refusals of
 * script_check_space.
 */
struct directory_script_put {
	struct script_owner owner;
	struct slice name;
	struct slice text;
	bool activate;
	bool attached; /* `name` is a place; from FEATURE_ATTACHED_SCRIPTS */
};

/* NOTFOUND; INUSE: it is active. */
struct directory_script_delete {
	struct script_owner owner;
	struct slice name;
	bool attached; /* as above */
};

/* An active one stays active. NOTFOUND; EXISTS. */
struct directory_script_rename {
	struct script_owner owner;
	struct slice from;
	struct slice to;
};

/* An empty name leaves no script active. NOTFOUND. */
struct directory_script_activate {
	struct script_owner owner;
	struct slice name;
};

#endif
