/*
 * FETCH under way: what session_fetch.c (rows and simple items),
 * session_fetch_body.c and session_fetch_binary.c (items of bodies),
 * session_fetch_read.c (where their octets come from) and session_fetch_seen.c
 * (\Seen) share.
 */
#ifndef IMAP_SESSION_FETCH_H
#define IMAP_SESSION_FETCH_H

#include "imap/binary_index.h"
#include "imap/envelope_writer.h"
#include "imap/session/session_internal.h"
#include "mail/decode.h"
#include "mail/header.h"
#include "mail/structure.h"

/* Decoded octets of BINARY that are kept between counting and sending. */
#define FETCH_KEEP_MAX (1024 * 1024)

/* The largest structure that a session keeps for its next FETCH, in bytes. */
#define FETCH_STRUCTURE_KEEP_MAX (512 * 1024)

/* A decoded structure above this many bytes takes one of its user's shares. */
#define FETCH_STRUCTURE_LARGE (512 * 1024)

/*
 * Bytes of messages after which one STORE of \Seen ends. Old mail among them
 * waits in the smallest objects.cache until it is sent.
 */
#define FETCH_SEEN_BYTES (32 * 1024 * 1024)

/* What saves the next FETCH of the same message from starting over. */
struct fetch_memory {
	struct binary_indexes indexes;
	struct sha256 body;
	struct buf structure; /* made from that body; may be empty */
};

/* The BINARY item under way. */
struct fetch_binary {
	struct mail_range range; /* the encoded part */
	enum mail_encoding encoding;
	struct binary_index *index; /* NULL: none is needed */
	struct binary_mark at;
	uint64_t begin; /* the window, in decoded bytes */
	uint64_t end;
	uint64_t size; /* counted in it; up to FETCH_KEEP_MAX are kept */
	bool has_nul;
	struct buf step; /* just decoded */
};

/* Where the item under way is. */
enum fetch_stage {
	FETCH_BEGIN,  /* nothing of it was written */
	FETCH_PARTS,  /* ENVELOPE, BODY or BODYSTRUCTURE */
	FETCH_RAW,    /* its literal: octets as they are */
	FETCH_FILTER, /* reads a header for HEADER.FIELDS */
	FETCH_COUNT,  /* decodes to learn the size */
	FETCH_DECODE, /* its literal: decoded octets */
};

/* One READ and its answer. */
struct fetch_read {
	struct arena arena;
	struct imap_read_piece *pieces;
	size_t count;
	size_t next;     /* after the piece that was taken last */
	size_t reserved; /* imap_port.reserve_read */
};

/* \Seen of one slice. */
struct fetch_seen {
	struct uidset marked;   /* it is set on them */
	struct uidset withheld; /* unreadable for now, so they stay unseen */
	enum err err;           /* of those */
	struct uidset unsent;   /* marked, and then not read after all */
	uint64_t modseq;        /* the STORE's last; 0: it changed nothing */
	uint32_t last_uid;      /* the slice ends with it; 0: not known yet */

	/* until then */
	session_resume *then;
	size_t row;     /* the next to look at */
	uint64_t bytes; /* of the messages before it */
	struct arena arena;
	struct imap_read_piece *probes; /* of one READ */
	uint32_t *probed;               /* the UID of each */
	size_t probe_count;
	size_t probes_max;
};

struct session_fetch {
	const struct imap_fetch_item *items; /* with what is implied */
	size_t item_count;
	uint32_t want;  /* enum imap_rows_want */
	bool sets_seen; /* an item without .PEEK, and the right is there */

	session_resume *then; /* of session_fetch_unasked; else NULL */

	struct uidset uids;  /* of the command, in the view */
	struct uidset asked; /* of a request for VANISHED or THREADID */
	uint64_t found;      /* rows that came */
	uint32_t next;       /* UID where the next slice begins; 0: none */
	uint32_t slice_from;
	size_t view_at; /* for imap_view_next_seq, within a slice */
	struct fetch_seen seen;

	struct arena rows_arena; /* of one slice */
	struct imap_row *rows;
	size_t row_count;
	bool wants_threads; /* THREADID is asked for, and may not be NIL */
	const struct imap_thread_id *threads; /* if so: one for each row */
	size_t row;                           /* being told */
	size_t item;                          /* of it */
	bool in_row;                          /* "* n FETCH (" was written */
	bool spaced; /* so was what separates the item from the one before */

	struct arena root_arena;      /* of the row being told */
	const struct mime_part *root; /* NULL: not decoded yet */
	size_t root_size;             /* bytes of its encoded form */

	struct fetch_read read;

	struct arena previews_arena;
	struct fetch_previews *previews; /* the last batch; or NULL */

	enum fetch_stage stage;
	uint64_t offset; /* in the message: next octet to read */
	uint64_t end;    /* behind the last one */
	struct imap_parts_writer parts;
	struct mail_header_filter filter;
	struct fetch_binary binary;
	struct buf scratch;

	enum err err; /* of what could not be shown: told in the tagged NO */
};

/*
 * Writes one item that needs the body or the structure. True: it is whole.
 * False: octets were asked for, output must be sent first, or the session is
 * closed; fetch_run goes on later.
 */
must_use bool fetch_write_body_item(struct imap_session *session,
				    const struct imap_fetch_item *item);

/* The item's name and a space; the same with NIL, which returns true. */
void fetch_write_name(struct imap_session *session,
		      const struct imap_fetch_item *item);
bool fetch_write_nil(struct imap_session *session,
		     const struct imap_fetch_item *item);

/* What stands for an item after FETCH_SUPPLY_FAILED. Returns true. */
bool fetch_write_unread(struct imap_session *session,
			const struct imap_fetch_item *item);

bool fetch_has_item(const struct session_fetch *fetch,
		    enum imap_fetch_kind kind);

/* The stages of BINARY, with the result of fetch_write_body_item. */
must_use bool fetch_binary_begin(struct imap_session *session,
				 const struct imap_fetch_item *item,
				 const struct mime_part *part);
must_use bool fetch_binary_count(struct imap_session *session,
				 const struct imap_fetch_item *item);
must_use bool fetch_binary_decode(struct imap_session *session);

/* PREVIEW, with the same result. */
must_use bool fetch_write_preview(struct imap_session *session,
				  const struct imap_fetch_item *item);

/* The session's, made when it is first needed. */
struct fetch_memory *fetch_memory(struct imap_session *session);

/* Goes on after an answer, or when output was sent. */
void fetch_run(struct imap_session *session);

/* ---- session_thread_ids.c ---- */

/* For the slice. Taking the answer drops the rows that were expunged since. */
void fetch_ask_thread_ids(struct imap_session *session, session_resume *resume);
void fetch_take_thread_ids(struct imap_session *session);
void fetch_write_thread_id(struct imap_session *session);

/* ---- session_fetch_seen.c ---- */

/*
 * Sets \Seen on the slice's rows up to seen.last_uid, and calls `then`, perhaps
 * within the call. False: there is nothing to mark.
 */
must_use bool fetch_seen_begin(struct imap_session *session,
			       session_resume *then);

/* After the slice. */
void fetch_seen_clear(struct fetch_seen *seen);

/* Notes that the current row has failed with `err`. */
void fetch_seen_note_unsent(struct session_fetch *fetch, enum err err);

/* Unmarks those, and calls `then` later. False: there is nothing to do. */
must_use bool fetch_seen_take_back(struct imap_session *session,
				   session_resume *then);

/* The item must not be sent, because its message was left unseen. */
bool fetch_is_withheld(const struct session_fetch *fetch,
		       const struct imap_row *row,
		       const struct imap_fetch_item *item);

/* ---- session_fetch_read.c ---- */

/* What the items that set \Seen need of a row's body. */
struct fetch_need {
	uint64_t end;  /* of the ranges that are not at hand; 0: none */
	enum err err;  /* of a piece at hand */
	bool has_text; /* more than the message's header */
};

struct fetch_need fetch_need_of(struct imap_session *session,
				const struct imap_row *row);

/*
 * Makes the slice's first READ before its rows are written; `resume` calls
 * fetch_take_read. False: it is not known yet what to read.
 */
must_use bool fetch_read_first(struct imap_session *session,
			       session_resume *resume);
void fetch_take_read(struct imap_session *session);

/* Something could not be read; the tagged NO says so. */
void fetch_note_failure(struct session_fetch *fetch, enum err err);

/*
 * Makes the structure of the row ready, before anything of the row is written.
 * False: it was asked for; if it cannot be had the row is left out.
 */
must_use bool fetch_root_ready(struct imap_session *session);

/* The row was told or left out: its structure is freed. */
void fetch_next_row(struct imap_session *session);

/* Frees the answer and its reservation. */
void fetch_read_fini(struct imap_session *session, struct fetch_read *read);

/* The command holds no large structure any more. */
void fetch_release_share(struct imap_session *session);

/* The decoded structure of the row being told; it must be ready. */
const struct mime_part *fetch_root(const struct session_fetch *fetch);

/* HEADER.FIELDS and HEADER.FIELDS.NOT; BINARY and BINARY.SIZE. */
bool fetch_item_is_filter(const struct imap_fetch_item *item);
bool fetch_item_is_binary(const struct imap_fetch_item *item);

/* The item is a HEADER.FIELDS that `root` answers. `root` may be NULL. */
bool fetch_item_is_listed(const struct imap_fetch_item *item,
			  const struct mime_part *root);

/* For session_spend: finding it in a structure of `root_size` bytes. */
size_t fetch_item_cost(const struct imap_fetch_item *item, size_t root_size);

/*
 * Finds the item in the row being told: sets fetch->offset and ->end, and the
 * part whose encoding holds (NULL for the whole message). False: the message
 * has no such part.
 */
bool fetch_find(struct session_fetch *fetch, const struct imap_fetch_item *item,
		const struct mime_part **part_r);

enum fetch_supply {
	FETCH_SUPPLY_OCTETS, /* some */
	FETCH_SUPPLY_END,    /* all were taken */
	FETCH_SUPPLY_WAIT,   /* asked for */
	FETCH_SUPPLY_FAILED, /* the body cannot be read; fetch->err says why */
};

/* A range of a later row, if it has been read ahead; or else nothing. */
struct slice fetch_peek(const struct session_fetch *fetch,
			const struct imap_row *row, struct mail_range range);

/* Are there octets of [offset, end)? */
enum fetch_supply fetch_look(struct imap_session *session);

/*
 * The same, and takes the next ones; the offset moves behind them. If they must
 * be asked for, it asks for at most `read_max`.
 */
enum fetch_supply fetch_take(struct imap_session *session, uint64_t read_max,
			     struct slice *octets_r);

#endif
