/*
 * Changes an email index within one command. For this folder only.
 */
#ifndef CLUSTER_EMAILS_WRITE_H
#define CLUSTER_EMAILS_WRITE_H

#include "cluster/mailgroup/emails/emails_command.h"
#include "cluster/mailgroup/emails/emails_thin.h"
#include "cluster/mailgroup/mailgroup_apply.h"

struct emails_writer {
	struct mailgroup_apply *a;
	struct emails_key key;
	struct emails_header header;
	struct buf recounted; /* the ids of folders, for the log */
	struct arena arena;   /* of one copy */
	uint64_t filled;      /* the last folder of emails_common_filled */
};

/* False: the index has no header. Only a writer that was closed owns nothing.
 */
must_use bool emails_writer_open(struct emails_writer *w,
				 struct mailgroup_apply *a,
				 struct emails_key key);
void emails_writer_close(struct emails_writer *w);

/* Begins an index. False: rows of an earlier one are left; try again. */
must_use bool emails_create(struct emails_writer *w, uint64_t epoch);

/* Adds or changes a folder. Without EMAILS_LISTED it is gone. */
void emails_folder_change(struct emails_writer *w, uint64_t mailbox,
			  uint64_t digest, uint8_t traits);

/* Returns the number of the change. */
uint64_t emails_log(struct emails_writer *w, enum emails_type type,
		    struct emails_change change);

/* A change that the log does not name: clients must reload. */
void emails_log_unknown(struct emails_writer *w, enum emails_type type);

/* Deletes a folder that is neither listed nor has copies. */
void emails_folder_put(struct emails_writer *w, struct emails_folder *folder);

/*
 * Adds or changes a copy of a known folder. `body` is read only if the email is
 * new; the copy's id is taken from it.
 */
void emails_copy_put(struct emails_writer *w, struct emails_copy copy,
		     const struct emails_body *body);
void emails_copy_remove(struct emails_writer *w, uint64_t mailbox,
			uint32_t uid);

/*
 * Gives an email other links. If a new one leads to another thread, the email
 * is logged as destroyed, and as created in that thread.
 */
void emails_relink(struct emails_writer *w, const struct emails_body *body);

void emails_sharing_put(struct emails_writer *w, struct emails_sharing sharing);

/* A folder of a common index gets a copy; it has left the index. */
void emails_common_filled(struct emails_writer *w, uint64_t mailbox);
void emails_common_lost(struct emails_writer *w, uint64_t mailbox);

/* Does nothing if the plan of `join` is outdated. */
void emails_thin_join(struct emails_writer *w, const struct emails_join *join);

/*
 * Logs the changed counts of the common index, and allows reads of it. False:
 * that has other folders, or `completes` is set and it lacks their mail.
 */
bool emails_thin_follow(struct emails_writer *w, bool completes);

/* Closes a common index, and lets the thin index of `reader` follow it. */
bool emails_common_close(struct emails_writer *common, uint64_t reader,
			 bool completes);

/* Rows of any layout. */
struct codec emails_row_begin(struct mailgroup_apply *a);
void emails_row_put(struct mailgroup_apply *a, struct store_key key,
		    struct codec *codec);
bool emails_row_del(struct mailgroup_apply *a, struct store_key key);

/* Writes the header, and lists the index while it is `building`. */
void emails_header_put(struct mailgroup_apply *a, struct emails_key key,
		       struct emails_header *header);

/* Deletes the header and a batch of other rows. True: some are left. */
bool emails_drop(struct mailgroup_apply *a, struct emails_key key);

/* Deletes a batch of uploads that have expired. True: some are left. */
bool emails_expire_uploads(struct mailgroup_apply *a, uint64_t now_ms);

/* Deletes a batch of the user's uploads. False: there was none. */
bool emails_erase_uploads(struct mailgroup_apply *a, uint64_t user);

#endif
