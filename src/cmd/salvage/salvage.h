/*
 * `murderctl salvage` and `import-salvaged`: what their files share.
 */
#ifndef CMD_SALVAGE_H
#define CMD_SALVAGE_H

#include "base/cipher/sealer.h"
#include "backup/tell.h"
#include "cmd/salvage/bucket.h"
#include "cmd/salvage/segments.h"
#include "store/tables/env.h"

/* Lists the accounts of an export; see accounts.c. */
#define SALVAGE_ACCOUNTS "accounts.json"

struct salvage {
	const char *user; /* NULL: all mail */
	bool is_current;  /* clients have seen no higher UIDs */
	bool is_witness;  /* most bodies are rightly absent */
	struct sealer sealer;
	struct segments *segments;
	struct salvage_bucket *bucket;
	struct progress progress; /* counts the messages */
	uint64_t mailboxes;
	uint64_t deleted;  /* messages that were left out for that reason */
	uint64_t released; /* messages whose bodies a witness has dropped */
	uint64_t unreferenced;
	uint64_t problems;
	bool cannot_write; /* nothing more is tried */
};

/* One replica of a mail group. */
struct salvage_source {
	const char *path;
	uint32_t group;
	struct store_env *mail;
	struct store_env *directory; /* NULL: names are unknown */
	const char *out;             /* an existing directory */
};

/* Prints something that makes the result incomplete, and counts it. */
#define SALVAGE_PROBLEM(salvage, ...) \
	((salvage)->problems++, (void)tell(__VA_ARGS__))

/* Appends a slash, and the name as one component of a path. */
void salvage_path_add(struct buf *path, struct slice name);

/* Sets `path` to the name below its root, as that root's owner would see it. */
must_use bool salvage_folder_path(struct slice name, struct buf *path);

/* Writes SALVAGE_ACCOUNTS for the users and shared folders below `out`. */
must_use bool salvage_accounts(struct salvage *salvage,
			       struct store_env *directory, const char *cluster,
			       const char *out);

/* Writes its mailboxes below source->out. */
void salvage_folders(struct salvage *salvage,
		     const struct salvage_source *source);

/* Writes the bodies that were not marked as one Maildir. */
void salvage_unreferenced(struct salvage *salvage, const char *out);

/* Restores the lost bodies that the export `top` has. Failures are printed. */
must_use bool salvage_restore_bodies(struct ctl *ctl, const char *top,
				     bool dry);

#endif
