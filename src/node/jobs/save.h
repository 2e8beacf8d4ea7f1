/*
 * A save brings message bodies to a majority of a mail group's voters, and then
 * commits a command that refers to them (invariant 1). All new mail takes this
 * path; server/mail/mailbox/mail_save.h makes steps of a flow from it.
 *
 *   new bytes     save_add_group; for each body save_begin, save_add, save_end
 *   stored ones   save_add_stored
 *   then          save_commit: once, or again for each group that gets them
 *
 * The save owns the slot and the holds, and decides whether a small body
 * travels inside its command. Everything runs on one loop, and no event is
 * raised inside a call.
 */
#ifndef NODE_JOBS_SAVE_H
#define NODE_JOBS_SAVE_H

#include <stdatomic.h>

#include "cluster/mailgroup/mailgroup_command.h"

struct io_loop;
struct node;
struct proposal;
struct save;
struct save_body;
struct user_budget;

/*
 * `live` counts what is still being written, as for upload_new. It may be NULL
 * for stored bodies, if the owner waits for each commit.
 */
struct save *save_new(struct node *node, struct io_loop *loop, unsigned *live);

/* At any time; NULL is allowed. A commit under way may still take effect. */
void save_free(struct save **savep);

/* There may be room, an error or durable bodies now. It may free the save. */
typedef void save_event(struct save *save, void *arg);

/* Replaces the listener; NULL removes it. */
void save_listen(struct save *save, save_event *event, void *arg);

/* ---- bodies ---- */

/*
 * Before save_begin: a group that will get the bodies. While they arrive they
 * go to one of these groups: the first that is well and has a slot.
 */
void save_add_group(struct save *save, uint32_t group);

/* Before save_begin: the user whose share of the links the bodies take. */
void save_set_user(struct save *save, uint64_t user);

/*
 * Keeps more structures than a command carries, for late_structures.h. `budget`
 * counts their bytes in all saves of the node.
 */
void save_keep_structures(struct save *save, struct user_budget *budget);

/* A `size` that keeps the body out of the command, for bulk work. */
#define SAVE_UPLOAD UINT64_MAX

/* Begins the next body. `size` is what was announced, or 0. */
struct save_body *save_begin(struct save *save, uint64_t size);

/* Takes all the bytes. False: wait for room, and check save_err. */
bool save_add(struct save_body *body, struct slice bytes);

/* Takes bytes from the front of `rest` while there is room. */
void save_add_some(struct save_body *body, struct slice *rest);

void save_end(struct save_body *body);

/*
 * After save_end: may the next body begin before this one is durable? Small
 * ones then stay in memory until save_flush, for a second at most, and share
 * its syncs. `budget` counts such bodies in all saves of the node.
 */
must_use bool save_runs_ahead(struct save_body *body,
			      struct user_budget *budget);

/* Before waiting for save_is_ready. */
void save_flush(struct save *save);

/* Bytes of the MIME structure of an ended body. */
size_t save_structure_size(const struct save_body *body);

/* Frees a body, ended or not. */
void save_drop(struct save_body *body);

/* In place of new bodies: one that the replicas of `source` have. */
void save_add_stored(struct save *save, uint32_t source,
		     const struct sha256 *hash);

/*
 * For stored bodies that can wait and might fill a witness: the commit fails
 * with ERR_UNAVAILABLE unless the full replicas alone form a majority.
 */
void save_skip_witness(struct save *save);

/* Why the bodies cannot be stored. It is final, and nothing was proposed. */
enum err save_err(const struct save *save);

/* These two are also true after an error. */
bool save_has_room(const struct save *save);
bool save_is_ready(const struct save *save); /* for save_commit */

bool save_is_empty(const struct save *save);

/* The group whose replicas have the bodies; 0: they are only in memory. */
uint32_t save_source(const struct save *save);

/* Once the save is ready: the hash, size and structure, and the time now. */
struct mailgroup_message save_message(const struct save_body *body);

/* ---- the command ---- */

struct save_command {
	struct mailgroup_holders holders; /* for the encoder to put into it */
	struct buf *out;
	uint16_t kind; /* set by the encoder */
};

/*
 * It may be called several times. After ERR_LIMIT it is called once more, and
 * save_message then leaves out the structures, which readers can rebuild.
 */
typedef enum err save_encoder(void *arg, struct save_command *command);

/* `err` is as of proposer_submit. It may free the save. */
typedef void save_done(void *arg, enum err err);

/* Any group will do: its replicas fetch what they lack from save_source. */
void save_commit(struct save *save, uint32_t group, save_encoder *encode,
		 void *encode_arg, save_done *done, void *done_arg);

/*
 * Gives up the slot of a ready save. Call it before waiting for another save:
 * requests that each hold a slot and wait for a second could use up all.
 */
void save_release(struct save *save);

/* Of the last commit: its operation id, result and log index. */
const struct proposal *save_proposal(const struct save *save);

#endif
