/*
 * Shared by the pass_*.c files.
 *
 * A command is a chain of steps. A step either returns what the session must
 * wait for, and is then called again, or goes on with pass_go.
 */
#ifndef PROXY_PASS_INTERNAL_H
#define PROXY_PASS_INTERNAL_H

#include "imap/response.h"
#include "proxy/pass.h"

typedef enum imap_pass_next pass_step(struct pass *pass);

/* An untagged response. True: it is dealt with, and not for the client. */
typedef bool pass_listener(struct pass *pass,
			   const struct imap_response *response);

/* A logged-in connection to one backend. */
struct wire {
	struct pass_socket *socket;
	struct buf backend;
	struct pass_space space;
	bool has_space;
	bool condstore; /* enabled there */
	bool qresync;

	uint64_t tag;      /* of the last command */
	bool busy;         /* its tagged response is awaited */
	uint64_t mute_tag; /* responses up to this command's are dropped */
	const char *fault; /* why it cannot be used any more */

	struct imap_reader reader; /* responses that are collected */
	size_t taken;              /* bytes of socket->in that were read */
	bool relaying; /* the current response is streamed instead */
	bool dropping; /* to nobody */
	struct imap_framer framer;
	struct buf held; /* its start, not yet given to the client */
};

/* Which unbounded responses go straight to the client. */
enum wire_mode {
	WIRE_RELAY,    /* FETCH, SEARCH and ESEARCH */
	WIRE_SEARCHES, /* FETCH */
	WIRE_MESSAGES, /* none */
};

enum reply_kind {
	REPLY_TAGGED,
	REPLY_CONTINUE,
	REPLY_LOST, /* the wire is closed and freed */
};

/* How the last exchange with a backend ended. */
struct reply {
	enum reply_kind kind;
	enum imap_status_word word;
	struct buf args; /* code and text */
};

/*
 * The selected foreign mailbox, as far as the client knows it. The client has
 * been told of every message that exists and has a UID up to `known_uid`.
 */
struct selected {
	struct wire *wire; /* NULL: lost; the next command selects it again */
	struct buf backend;
	struct buf name; /* internal */
	struct buf client_name;
	bool examined;
	bool read_only;
	uint32_t uidvalidity;
	uint32_t exists;
	uint32_t known_uid;
	uint64_t modseq; /* at the SELECT */
};

/* What a backend says when a mailbox is selected. */
struct picture {
	uint32_t uidvalidity;
	uint32_t uidnext;
	uint32_t exists;
	uint64_t modseq;
	uint64_t known; /* messages up to selected.known_uid */
	bool shrunk;
};

struct marks {
	struct arena arena;
	struct pass_mark *items;
	size_t count;
	size_t cap;
};

struct pass_copy;
struct pass_statuses;

struct pass {
	struct imap_pass hook;
	struct pass_port *port;
	struct wire *wires[PASS_WIRES_MAX]; /* most recently used first */
	size_t wire_count;
	struct selected selected;
	struct marks marks;
	bool has_marks;
	bool marks_tried; /* since the last change that can affect them */

	/* The command under way. */
	pass_step *step;
	bool again; /* pass_go was called */
	bool waited;
	uint64_t progress_ms;
	struct pass_place place;  /* of its subject */
	struct pass_place target; /* of COPY, MOVE and RENAME */
	struct pass_place source; /* of the selected foreign mailbox */
	bool wrote;               /* a lost wire leaves its outcome unknown */
	bool passed;              /* the client's own command has been sent */
	bool answering;           /* and its responses have begun */
	bool uploading;           /* it counts for the limits on uploads */
	bool idling;
	bool idle_ended;
	uint64_t until_ms;   /* how long it waits for the directory */
	struct wire *wire;   /* of the exchange; NULL after REPLY_LOST */
	enum wire_mode mode; /* reset after each exchange */
	pass_listener *listener;
	pass_step *then;     /* after the exchange */
	pass_step *dialled;  /* after pass_dial */
	pass_step *selects;  /* after pass_use_selected */
	pass_step *resolved; /* after pass_refresh */
	struct reply reply;
	struct picture picture;
	struct marks new_marks;
	struct pass_copy *copy;
	struct pass_statuses *statuses;
};

/* ---- pass.c ---- */

/* Continues at `step`. Return the result at once. */
enum imap_pass_next pass_go(struct pass *pass, pass_step *step);

/* The current step is called again after a wake-up. */
enum imap_pass_next pass_wait(struct pass *pass);

/* Continues at `then` when the directory is up to date, or cannot be. */
enum imap_pass_next pass_refresh(struct pass *pass, pass_step *then);

/* Looks up a client's name. */
must_use enum err pass_locate(struct pass *pass, struct slice name,
			      enum pass_gate gate, struct pass_place *place_r);

/* After an error of a lookup: waits for the gate, or refuses. */
enum imap_pass_next pass_not_located(struct pass *pass, enum err err);

/* Whether the user may do this at a foreign place. */
must_use enum err pass_check(const struct pass_place *place,
			     enum pass_action action);

/* Ends of a command. */
enum imap_pass_next pass_ok(struct pass *pass);
enum imap_pass_next pass_no(struct pass *pass, enum imap_code code,
			    const char *text);
enum imap_pass_next pass_refuse(struct pass *pass, enum err err);
enum imap_pass_next pass_close(struct pass *pass, const char *why);

/* The same as pass_refuse, for a mailbox that is to take messages. */
enum imap_pass_next pass_refuse_target(struct pass *pass, enum err err);

/* Ends the command as the backend has ended pass->reply. */
enum imap_pass_next pass_answer(struct pass *pass);

static inline bool pass_reply_ok(const struct pass *pass)
{
	return pass->reply.kind == REPLY_TAGGED && pass->reply.word == IMAP_OK;
}

/* The arguments of the reply's response code; false: it has another. */
bool pass_reply_code(const struct pass *pass, const char *code,
		     struct slice *args_r);

/* What follows the mailbox name at the start of `text`, with its space. */
struct slice pass_after_name(struct pass *pass, struct slice text);

/* ---- pass_wire.c ---- */

/*
 * Sets pass->wire to a connection to `backend` on which the session's
 * extensions are enabled, and continues at `then`. If there is none to be had,
 * pass->wire is NULL and the reply is REPLY_LOST.
 */
enum imap_pass_next pass_dial(struct pass *pass, struct slice backend,
			      pass_step *then);

/* Frees it, and clears the pointers to it in `pass`. */
void wire_close(struct pass *pass, struct wire *wire);

/* Sends `text` as a command and frees it. Its literals need no continuation. */
void wire_command(struct pass *pass, struct wire *wire, struct buf *text);
void wire_command_str(struct pass *pass, struct wire *wire, const char *text);

/* Appends a new tag and a space: for commands that are sent in parts. */
void wire_add_tag(struct wire *wire, struct buf *out);

/* Sends and frees `bytes`. */
void wire_send(struct pass *pass, struct wire *wire, struct buf *bytes);

/* Appends a space and the backend's name for an internal one. */
must_use bool wire_add_name(struct pass *pass, const struct wire *wire,
			    struct slice stored, struct buf *out);

/* Continues at `then` when the wire takes more output, or is lost. */
enum imap_pass_next pass_await_room(struct pass *pass, struct wire *wire,
				    pass_step *then);

/* ---- pass_read.c ---- */

enum wire_event {
	WIRE_EMPTY,
	WIRE_BLOCKED,  /* the client has to read first */
	WIRE_REPLY,    /* pass->reply is set, perhaps to REPLY_LOST */
	WIRE_UNTAGGED, /* wire->reader.response */
	WIRE_LITERAL,  /* with WIRE_MESSAGES: see imap_reader_next */
	WIRE_DATA,
};

/* Reads up to the next event, whose data is valid until the step returns. */
enum wire_event wire_read(struct pass *pass, struct wire *wire,
			  enum wire_mode mode);

/* Frees the buffers that an idle wire does not need. */
void wire_rest(struct pass *pass, struct wire *wire);

/* After WIRE_EMPTY: waits, and gives a silent backend up. */
enum imap_pass_next wire_wait(struct pass *pass, struct wire *wire);

/* Closes the wire, and sets the reply to REPLY_LOST. */
void wire_lose(struct pass *pass, struct wire *wire);

/*
 * Reads until the last command's tagged response or a continuation, and
 * continues at `then`. `listener` may be NULL.
 */
enum imap_pass_next pass_await(struct pass *pass, struct wire *wire,
			       pass_listener *listener, pass_step *then);

/* ---- pass_select.c ---- */

pass_step pass_select;
pass_step pass_selected_command;
pass_step pass_idle;

/* Shows an untagged response to the client if it is about its mailbox. */
void pass_show(struct pass *pass, const struct wire *wire,
	       const struct imap_response *response);

/* Does not wait for the backend. */
void pass_unselect(struct pass *pass);

/*
 * Sets pass->source and enters the first gate. ERR_MOVED: the mailbox is local
 * now. ERR_GONE, ERR_DENIED: the session cannot go on. Else as for a lookup.
 */
must_use enum err pass_locate_selected(struct pass *pass);

/* After an error of that. */
enum imap_pass_next pass_selected_failed(struct pass *pass, enum err err);

/* Like pass_dial, with the foreign mailbox selected on the wire. */
enum imap_pass_next pass_use_selected(struct pass *pass, pass_step *then);

/* ---- pass_names.c, pass_list.c ---- */

pass_step pass_named_command;
pass_step pass_subscribe;
pass_step pass_list;
pass_step pass_statuses;

/* Leaves them empty. */
void pass_marks_fini(struct marks *marks);

/* Sends STATUS for an internal name; false: the backend has no such name. */
bool pass_send_status(struct pass *pass, struct slice stored, uint32_t items);

/* Writes a backend's STATUS response under the client's name. */
void pass_write_status(struct pass *pass, struct imap_status_line *line,
		       struct slice name, uint32_t items);

/* ---- pass_append.c ---- */

/* The first step for each event of an APPEND. */
enum imap_pass_next pass_append(struct pass *pass, enum imap_pass_event event);

/* The APPEND, if there is one, no longer counts as an upload. */
void pass_upload_end(struct pass *pass);

/*
 * Announces a message on the wire. With `stored`, the target's internal name,
 * it begins the APPEND. False: the backend has no such name.
 */
must_use bool pass_announce(struct pass *pass, struct wire *wire,
			    struct slice stored,
			    const struct imap_append_item *item);

/* ---- pass_copy.c ---- */

pass_step pass_copy;

/* Frees pass->copy, if there is one. */
void pass_copy_free(struct pass *pass);

#endif
