/*
 * Email indexes on a mail group for tests. All mailboxes have one root. Bodies
 * are numbered as by group_message.
 */
#ifndef TEST_EMAILS_RIG_H
#define TEST_EMAILS_RIG_H

#include "../group.h"
#include "cluster/mailgroup/emails/emails_command.h"

#define RIG_ROOT 7
#define RIG_EPOCH 99
#define RIG_MAILBOXES 4
#define RIG_BODIES 24
#define RIG_ALL_RIGHTS                                                         \
	(EMAILS_LISTED | EMAILS_READ | EMAILS_SET_SEEN | EMAILS_SET_KEYWORDS | \
	 EMAILS_ADD | EMAILS_REMOVE)

struct rig {
	struct group g;
	struct buf log; /* of all commands */
	struct sha256 hashes[RIG_BODIES];
	uint8_t links[RIG_BODIES][2];               /* of each body; 0: none */
	struct mailgroup_edit_emails_result result; /* of the last edit */
};

#define RIG_APPLY(rig, x, kind, command) \
	group_apply(&(rig)->g,           \
		    mailgroup_##x##_encode(command, &(rig)->g.m.body), kind)

static inline struct emails_key rig_key(uint64_t reader)
{
	return (struct emails_key){ RIG_ROOT, reader };
}

static inline struct mailgroup_target rig_target(uint64_t mailbox)
{
	return (struct mailgroup_target){ .mailbox = mailbox,
					  .root = RIG_ROOT };
}

/* Readers 1 and 2 get an index, with all rights in all mailboxes. */
void rig_open(struct rig *rig);
void rig_close(struct rig *rig);

enum err rig_append(struct rig *rig, uint64_t mailbox, unsigned body,
		    const char *keywords);
void rig_set_traits(struct rig *rig, uint64_t reader, uint64_t mailbox,
		    uint8_t traits);

/* Frees `notes`. */
void rig_write_notes(struct rig *rig, uint64_t reader, struct buf *notes,
		     bool complete);

/* Applies one plan. True: the index is complete. */
bool rig_sync_once(struct rig *rig, uint64_t reader);
void rig_sync(struct rig *rig, uint64_t reader);

/* It fills in the epoch, and the key unless that is set. */
enum err rig_edit(struct rig *rig, struct mailgroup_edit_emails command);

struct emails_header rig_header(struct rig *rig, uint64_t reader);
struct emails_email rig_email(struct rig *rig, uint64_t reader, unsigned body);

/* A number that rises with each change of a mailbox or of a reader's state. */
uint64_t rig_changes(struct rig *rig, uint64_t reader);

#endif
