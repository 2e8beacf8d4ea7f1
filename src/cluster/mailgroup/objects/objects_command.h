/*
 * The commands that move a mail group's bodies into objects and back, from
 * FEATURE_OBJECTS. mailgroup_command.h has the rules for their codecs.
 */
#ifndef CLUSTER_MAILGROUP_OBJECTS_COMMAND_H
#define CLUSTER_MAILGROUP_OBJECTS_COMMAND_H

#include "cluster/mailgroup/mailgroup_command.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"

/* Bytes of an object: far above any real one, far below an overflow. */
#define MAILGROUP_OBJECT_SIZE_MAX (1ull << 41)

/*
 * OBJECT_PREPARE adds the next `rows` messages to the reference index, whatever
 * the size of the group. Repeat it while its mailgroup_more_result says so.
 * Until then, commands that list an object are refused with ERR_END.
 */
struct mailgroup_object_prepare {
	uint32_t rows; /* at most MAILGROUP_ROWS_MAX */
};

/* OBJECT_RESERVE lists an object, dead, before its PUT. EXISTS. No result. */
struct mailgroup_object_reserve {
	struct object_id id;
	uint64_t key;
};

struct mailgroup_placing {
	struct sha256 hash;
	uint64_t offset;
	uint64_t length;
	struct object_id from; /* a repack: where it is now; else zeroes */
	struct slice head;     /* object_head.h; a repack keeps the old one */
};

/*
 * OBJECT_PLACE follows when the object has been read back and checked. An
 * object may take several. It skips a body to which no message refers, and one
 * that is not where `from` says. NOTFOUND: the object is not listed. INVALID:
 * an earlier one gave another size.
 */
struct mailgroup_object_place {
	struct object_id id;
	uint64_t size;
	const struct mailgroup_placing *bodies;
	size_t count; /* 1 to MAILGROUP_ROWS_MAX */
};

struct mailgroup_object_place_result {
	uint32_t placed;
};

/*
 * OBJECT_FORGET stops listing the objects that have been dead for `grace_ms`.
 * It deletes up to MAILGROUP_ROWS_MAX rows: repeat it while there is `more`.
 */
struct mailgroup_object_forget {
	uint64_t grace_ms;
	uint64_t first_move; /* directory_first_open_move */
};

struct mailgroup_object_forget_result {
	uint64_t forgets; /* of mailgroup_object_totals, afterwards */
	bool more;
	bool waits_for_move; /* objects are due, but a move is open */
};

/*
 * OBJECT_RECALL brings bodies like an APPEND, and adds no message. As after any
 * command that brings a body, it is no longer placed. No result.
 */
struct mailgroup_object_recall {
	struct mailgroup_holders holders;
	const struct sha256 *hashes;
	size_t count; /* 1 to MAILGROUP_ROWS_MAX */
};

COMMAND_RESULT(mailgroup_object_place);
COMMAND_RESULT(mailgroup_object_forget);

/* ---- for the mail group's own files ---- */

struct codec;

/* The layout that rows and commands share. */
void object_id_fields(struct codec *codec, struct object_id *id);

/* A record that lies within an object of `size` bytes. */
void object_range_fields(struct codec *codec, uint64_t *offset,
			 uint64_t *length, uint64_t size);

#endif
