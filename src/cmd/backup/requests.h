/*
 * The requests of backup, restore and export to the daemon.
 *
 * All of them can be repeated, so one that fails during an election or a user's
 * move is sent again, for up to REQUEST_PATIENCE_MS. Failures are printed,
 * except for ERR_GONE from a read: the mailbox was deleted.
 */
#ifndef CMD_BACKUP_REQUESTS_H
#define CMD_BACKUP_REQUESTS_H

#include <signal.h>

#include "backup/pages.h"
#include "base/multiset.h"
#include "cmd/ctl.h"

#define REQUEST_PATIENCE_MS 60000

/* Once it is set, requests fail with ERR_CANCELLED, which is not printed. */
extern volatile sig_atomic_t requests_stopped;

/*
 * A request that has failed for `after_ms`, or is out of patience, asks `fn`.
 * If that returns true, the request ends, and its failure is not printed.
 */
struct requests_escape {
	bool (*fn)(void *arg); /* NULL: off. It may send requests. */
	void *arg;
	uint64_t after_ms;
};

extern struct requests_escape requests_escape;

/* Takes over `args`. `result_r` may be NULL; *result_r is after a failure. */
must_use enum err request(struct ctl *ctl, const char *command, json_t *args,
			  json_t **result_r);

/* The bytes that follow a request. */
struct request_input {
	/* Adds all of them, for each try. False: it has printed a failure. */
	bool (*write)(struct request_input *input);
	void *arg;
	bool has_failed; /* `write` has; the connection is of no more use */
	enum err err;    /* of the sending; the answer has the reason */

	/* private */
	struct ctl *ctl;
	struct buf unsent;
};

/* A blob_sink, whose `input` is a struct request_input. */
void request_input_add(void *input, struct slice bytes);

/* Takes over the line. */
void request_input_line(struct request_input *input, json_t *line);

/* The same as `request` with input. ERR_CORRUPT: its `write` has failed. */
must_use enum err request_with(struct ctl *ctl, const char *command,
			       json_t *args, struct request_input *input,
			       json_t **result_r);

/*
 * One try of that, which prints nothing. `input` may be NULL. *answer_r is NULL
 * if the connection is lost.
 */
must_use enum err request_once(struct ctl *ctl, const char *command,
			       json_t *args, struct request_input *input,
			       json_t **answer_r);

/*
 * The same as `request` for "backup.info". It also fails if the daemon is too
 * old to back up or restore correctly with this program.
 */
must_use bool request_info(struct ctl *ctl, json_t *args, json_t **info_r);

/*
 * For a command that needs no daemon: one try on a connection of its own. It
 * prints nothing, and borrows `args`. NULL: no daemon here gives a result.
 */
json_t *request_if_local(const struct ctl *ctl, const char *command,
			 json_t *args);

/* The same as `request` for one that answers with a document. */
must_use enum err request_document(struct ctl *ctl, const char *command,
				   json_t *args, json_t **document_r);

/* The same for any bytes, which replace the contents of `data`. */
must_use enum err request_data(struct ctl *ctl, const char *command,
			       json_t *args, struct buf *data);

/* Reads the bytes that `result` announces, likewise. It prints nothing. */
must_use bool request_read_data(struct ctl *ctl, const json_t *result,
				struct buf *data);

/*
 * Reads the answer to a request that the caller has sent, and prints nothing.
 * *answer_r is NULL if the connection is lost.
 */
must_use enum err request_answer(struct ctl *ctl, json_t **answer_r);

/*
 * After a failure: waits a little if another try may help, and otherwise prints
 * the answer and returns false. *since_ms is 0 before the first call.
 */
bool request_may_repeat(struct ctl *ctl, enum err err, const json_t *answer,
			uint64_t *since_ms);

/* Prints that an answer cannot be understood, and returns ERR_SYNTAX. */
enum err request_malformed(void);

/*
 * A tree of "backup.directory" by its root, and its `user` unless it is shared.
 * *tree_r is the caller's; NULL: the user does not exist.
 */
must_use enum err request_tree(struct ctl *ctl, const char *root,
			       const char *user, bool for_dovecot,
			       json_t **tree_r);

/* ---- reading a mailbox ---- */

/*
 * The first page of the messages in `range`, with the mailbox's status. See
 * mail_read.c for `below`.
 */
must_use enum err request_state(struct ctl *ctl, uint64_t mailbox,
				struct uid_range range, uint32_t below,
				json_t **answer_r);

/* The first rows in `range`. */
must_use enum err request_rows(struct ctl *ctl, uint64_t mailbox,
			       struct uid_range range, struct rows *rows_r);

#define ALL_UIDS ((struct uid_range){ 1, UINT32_MAX })

typedef enum err rows_visit(void *arg, struct rows *rows);

/* Visits all rows in `range`, some at a time, until a visit fails. */
must_use enum err request_all_rows(struct ctl *ctl, uint64_t mailbox,
				   struct uid_range range, rows_visit *visit,
				   void *arg);

/* Adds the row_identity of each message in `range`. */
must_use enum err request_identities(struct ctl *ctl, uint64_t mailbox,
				     struct uid_range range,
				     struct multiset *held);

enum body_end {
	BODY_READ,     /* and it has the right hash */
	BODY_EXPUNGED, /* meanwhile */
	BODY_LOST,     /* no replica could give it */
	BODY_DEFERRED, /* it is in an object store that does not answer */
};

struct body_sink {
	/* Is the body of this row needed? It may be asked twice. */
	bool (*wants)(struct body_sink *sink, const struct row *row);
	void (*begin)(struct body_sink *sink, const struct row *row);
	void (*add)(struct body_sink *sink, struct slice bytes);
	/* False: stop, with ERR_IO. */
	bool (*end)(struct body_sink *sink, const struct row *row,
		    enum body_end how);
	/*
	 * Set when the object store fails; bodies in it are then deferred.
	 * NULL: such a failure ends the reading.
	 */
	bool *defers;
};

/* Gives the bodies to the sink in order, and drops rows that have none. */
must_use enum err request_bodies(struct ctl *ctl, uint64_t mailbox,
				 struct rows *rows, struct body_sink *sink);

/* ---- the parts of these reads, for lanes.h ---- */

json_t *request_state_args(uint64_t mailbox, struct uid_range range,
			   uint32_t below);
json_t *request_rows_args(uint64_t mailbox, struct uid_range range);

/* Takes over `pieces`, an array of results of request_piece. */
json_t *request_bodies_args(uint64_t mailbox, json_t *pieces, bool defers);
json_t *request_piece(const struct row *row, uint64_t offset, uint64_t len);

/* Takes the next piece off an answer. False: the daemon does not have it. */
bool request_take_piece(struct slice *answer, uint64_t len,
			struct slice *bytes_r);

#endif
