/*
 * Requests about mailboxes, and their answers. server/mail/mailbox/ carries
 * them out for an IMAP session (imap/session/port.h) or for any other protocol.
 *
 * Rules for all asks:
 *   - Storage is the session's; it lives until the answer. What the answer
 *     points at is allocated in `ask->arena` (the command's arena), views are
 *     references that the session takes over.
 *   - A session has at most one ask outstanding. The answer comes later, never
 *     inside the call, exactly once, also when the session is closing.
 *   - Names are UTF-8 as the client sees them (namespace applied, NFC not yet);
 *     the port maps them to internal names. A user who lacks the right
 *     that is needed, and the lookup right too, gets ERR_NOTFOUND.
 *   - Rights of names are checked by the port; rights within the selected
 *     mailbox by the session (struct imap_ask_open, rights).
 *   - Outcome UNKNOWN (base/err.h) of an ask that writes: the session closes
 *     the connection without a tagged answer.
 */
#ifndef IMAP_ASK_H
#define IMAP_ASK_H

#include <stdbool.h>
#include <stdint.h>

#include "auth/exchange.h"
#include "auth/keys.h"
#include "base/arena.h"
#include "base/buf.h"
#include "base/digest.h"
#include "base/err.h"
#include "base/exhaustive.h"
#include "base/slice.h"
#include "base/uidset.h"
#include "imap/command.h"
#include "imap/session/view.h"
#include "imap/words.h"

struct imap_search; /* imap/search.h */

/* What a request is about. */
enum imap_ask_subject {
	IMAP_SUBJECT_SESSION,  /* no single mailbox */
	IMAP_SUBJECT_NAME,     /* a mailbox that the port looks up by name */
	IMAP_SUBJECT_SELECTED, /* the selected mailbox; ERR_GONE if deleted */
	IMAP_SUBJECT_BODY,     /* a message body, which outlives its mailbox */
};

/*
 * The table of port requests. See CONTRIBUTING.md.
 *
 *   name     IMAP_ASK_name
 *   way      enum proxy_way (proxy/routes.h). LOG writes. COPY may be sent to
 *            another node and needs a CHANNEL_name (proxy/channel_fields.h).
 *   subject  enum imap_ask_subject
 *   retry    STALE_RETRY: if no remote replica can reach a majority, the
 *            request is sent again and accepts stale data. Else NO_RETRY.
 *   op       carries the request out (server/mail/mailbox/imap_op.h).
 *            NULL: it needs the connection, and the IMAP driver starts it.
 */
/* clang-format off */
#define IMAP_ASK_TABLE(X)                                                   \
	X(USER_KEYS,    DIRECTORY, SESSION,  NO_RETRY,    NULL)             \
	X(PASSWORD,     DIRECTORY, SESSION,  NO_RETRY,    NULL)             \
	X(LIST,         DIRECTORY, SESSION,  NO_RETRY,    &op_list)         \
	X(OPEN,         COPY,      NAME,     STALE_RETRY, &op_open)         \
	X(SYNC,         COPY,      SELECTED, NO_RETRY,    &op_sync)         \
	X(STATUS,       COPY,      NAME,     STALE_RETRY, &op_status)       \
	X(STATUSES,     COPY,      NAME,     STALE_RETRY, &op_statuses)     \
	X(ROWS,         COPY,      SELECTED, NO_RETRY,    &op_rows)         \
	X(READ,         COPY,      BODY,     NO_RETRY,    &op_read)         \
	X(STRUCTURE,    COPY,      BODY,     NO_RETRY,    &op_structure)    \
	X(SEARCH,       COPY,      SELECTED, STALE_RETRY, &op_search)       \
	X(SEARCH_IN,    COPY,      NAME,     STALE_RETRY, &op_search_in)    \
	X(SORT,         COPY,      SELECTED, STALE_RETRY, &op_sort)         \
	X(STORE,        LOG,       SELECTED, NO_RETRY,    &op_store)        \
	X(EXPUNGE,      LOG,       SELECTED, NO_RETRY,    &op_expunge)      \
	X(COPY,         LOG,       SELECTED, NO_RETRY,    &op_copy)         \
	X(UPLOAD,       LOG,       BODY,     NO_RETRY,    &op_upload)       \
	X(APPEND,       LOG,       NAME,     NO_RETRY,    &op_append)       \
	X(CREATE,       LOG,       NAME,     NO_RETRY,    &op_names)        \
	X(DELETE,       LOG,       NAME,     NO_RETRY,    &op_names)        \
	X(RENAME,       LOG,       NAME,     NO_RETRY,    &op_names)        \
	X(SUBSCRIBE,    LOG,       NAME,     NO_RETRY,    &op_names)        \
	X(GET_ACL,      DIRECTORY, NAME,     NO_RETRY,    &op_get_acl)      \
	X(SET_ACL,      LOG,       NAME,     NO_RETRY,    &op_set_acl)      \
	X(RIGHTS,       DIRECTORY, NAME,     NO_RETRY,    &op_rights)       \
	X(QUOTA,        COPY,      NAME,     STALE_RETRY, &op_quota)        \
	X(SET_QUOTA,    LOG,       NAME,     NO_RETRY,    &op_set_quota)    \
	X(CHANGES,      COPY,      SELECTED, NO_RETRY,    &op_changes)      \
	X(TURN,         DIRECTORY, SESSION,  NO_RETRY,    &op_turn)         \
	X(BACKEND,      DIRECTORY, SESSION,  NO_RETRY,    NULL)             \
	X(NOTIFY,       DIRECTORY, SESSION,  NO_RETRY,    NULL)             \
	X(GET_METADATA, DIRECTORY, NAME,     NO_RETRY,    &op_get_metadata) \
	X(SET_METADATA, LOG,       NAME,     NO_RETRY,    &op_set_metadata) \
	X(LOCATE,       DIRECTORY, NAME,     NO_RETRY,    &op_locate)       \
	X(STRETCH,      DIRECTORY, BODY,     NO_RETRY,    &op_stretch)      \
	X(EXCERPTS,     DIRECTORY, BODY,     NO_RETRY,    NULL)             \
	X(THREAD_IDS,   DIRECTORY, NAME,     NO_RETRY,    NULL)
/* clang-format on */

enum imap_ask_kind {
#define X(name, ...) IMAP_ASK_##name,
	IMAP_ASK_TABLE(X)
#undef X
};

/* Whether the request may change stored data. */
bool imap_ask_writes(enum imap_ask_kind kind);

/* The subject column of the table. */
enum imap_ask_subject imap_ask_subject(enum imap_ask_kind kind);

/* Whether the retry column is STALE_RETRY. */
bool imap_ask_retries_stale(enum imap_ask_kind kind);

/* The head of every ask. */
struct imap_ask {
	enum imap_ask_kind kind;
	struct arena *arena; /* for what the answer points at */
	enum err err;        /* the answer */
	const char *why;     /* CREATE, RENAME, SET_*: the reason for `err`,
			      * printable ASCII in the arena; may be NULL */
	void *owner;         /* the port's own, while it works */
	/*
	 * SYNC, ROWS: it brings what the command has written, which is to be
	 * told before its OK. Worth a wait for a copy that can be read.
	 */
	bool promised;
	/*
	 * OPEN, STATUS, SEARCH_IN, APPEND, COPY: if not 0, the id of the
	 * mailbox, which is used instead of its name. DELETE, RENAME: the id
	 * that the mailbox of the name must have.
	 */
	uint64_t by_id;
};

/* ---- who ---- */

/* Keys of a user (RFC 5802); an unknown user gets keys made from a secret. */
struct imap_ask_user_keys {
	struct imap_ask ask;
	struct slice user; /* authentication identity, SASLprepped */
	/* answer */
	struct auth_keys keys;
};

/*
 * Checks a password (on a worker: it costs a millisecond) and, with an
 * authorisation identity, the right to act for it. ERR_AUTH, ERR_DISABLED,
 * ERR_DENIED (the proxy right is missing), ERR_LOCKED (too many failed logins:
 * nothing was checked). The port sees every attempt, so that it can count them.
 */
struct imap_ask_password {
	struct imap_ask ask;
	struct auth_login login; /* mechanism 0: the LOGIN command */
	/* answer */
	struct slice user; /* whom the session serves: normalised name */
	bool relayed;      /* a foreign backend serves that user */
};

/* ---- names ---- */

/* One mailbox as LIST sees it. */
struct imap_list_entry {
	struct slice name; /* UTF-8, client form */
	bool exists;       /* false: a name above others, or only subscribed */
	bool selectable;   /* may be selected */
	bool readable;     /* the user may read it */
	bool has_children; /* visible ones */
	bool no_inferiors; /* may not have children */
	bool subscribed;
	bool foreign;         /* on another server (imap/session/pass.h) */
	uint32_t special_use; /* enum imap_special_use */
	uint32_t rights;      /* the user's, to be shown */
	/* Of one that exists and is not foreign. */
	uint64_t id;
	uint32_t group;
	uint32_t uidvalidity;
};

/*
 * The next at most IMAP_LIST_CHUNK visible mailboxes (and subscribed names)
 * behind `after`, sorted by the octets of the client name. `prefix` narrows:
 * only names that begin with it are wanted (others may come all the same).
 */
#define IMAP_LIST_CHUNK 1000

struct imap_ask_list {
	struct imap_ask ask;
	struct slice prefix;
	struct slice after;   /* last name seen; empty: from the start */
	bool subscribed_only; /* only subscribed names, existing or not */
	/* Enough: the name `prefix` itself, and one mailbox below it. */
	bool exact;
	/*
	 * Enough: the names of up to this many components, and below each of
	 * the longest one mailbox and one subscription. 0: no bound.
	 */
	size_t depth;
	/* answer */
	struct imap_list_entry *entries;
	size_t count;
	bool more;
	bool stale; /* of the first slice: there is no majority */
};

/* ERR_CANNOT: a special use that another mailbox has, the name of a tree. */
struct imap_ask_create {
	struct imap_ask ask;
	struct slice name; /* without a trailing separator */
	uint32_t special_use;
	/* The id of a mailbox that must be above it, else ERR_INUSE; or 0. */
	uint64_t parent;
	/* answer */
	struct slice mailbox_id; /* OBJECTID text */
};

/* ERR_HASCHILDREN, ERR_CANNOT (INBOX), ERR_NOTFOUND, ERR_DENIED. */
struct imap_ask_delete {
	struct imap_ask ask;
	struct slice name;
	bool was_empty; /* mail that has arrived since must come back */
	/* answer */
	uint64_t mailbox_id;       /* as of imap_ask_open */
	struct {                   /* for a caller that may undelete it */
		struct slice name; /* internal */
		uint64_t intent;
		uint32_t group;
	} kept;
};

struct imap_ask_rename {
	struct imap_ask ask;
	struct slice from;
	struct slice to;
	uint64_t parent; /* of `to`, as for CREATE */
};

/* ERR_NOTFOUND: there is nothing to subscribe. */
struct imap_ask_subscribe {
	struct imap_ask ask;
	struct slice name;
	bool subscribe; /* false: UNSUBSCRIBE */
};

struct imap_acl_entry {
	struct slice identifier; /* "-" in front: negative rights */
	uint32_t rights;
};

struct imap_ask_get_acl {
	struct imap_ask ask;
	struct slice name;
	/* answer */
	struct imap_acl_entry *entries;
	size_t count;
};

enum imap_acl_change {
	IMAP_ACL_SET,
	IMAP_ACL_ADD,
	IMAP_ACL_REMOVE,
	IMAP_ACL_DELETE, /* the whole entry */
};

struct imap_ask_set_acl {
	struct imap_ask ask;
	struct slice name;
	struct slice identifier; /* "-" in front kept */
	enum imap_acl_change change;
	uint32_t rights;
};

/* MYRIGHTS, and LISTRIGHTS when `identifier` is not empty. */
struct imap_ask_rights {
	struct imap_ask ask;
	struct slice name;
	struct slice identifier;
	/* answer */
	uint32_t rights;   /* the user's; LISTRIGHTS: always granted */
	uint32_t optional; /* LISTRIGHTS: may be granted or not */
};

/* ---- quotas (RFC 9208) ---- */

#define IMAP_QUOTA_UNLIMITED UINT64_MAX

struct imap_quota {
	uint64_t bytes;
	uint64_t messages;
};

struct imap_ask_quota {
	struct imap_ask ask;
	struct slice name; /* of a mailbox, which need not exist */
	bool is_root;      /* the name must be that of a quota root */
	uint64_t root_id;  /* the port's own, for a channel */
	/*
	 * answer. `root` is empty if there is none that the user may see, or,
	 * without `is_root`, if it has no limits.
	 */
	struct slice root;
	struct imap_quota limits; /* below INT64_MAX, or IMAP_QUOTA_UNLIMITED */
	struct imap_quota usage;
};

struct imap_ask_set_quota {
	struct imap_ask ask;
	struct slice root;
	struct imap_quota limits;
};

/* ---- a mailbox ---- */

/* SELECT and EXAMINE: opens; the port watches it until imap_port.close. */
struct imap_ask_open {
	struct imap_ask ask;
	struct slice name;
	bool read_only; /* EXAMINE */
	/*
	 * The port's own, for a channel: the serving node also takes a read
	 * index of the directory, and returns it. 0: it could not.
	 */
	bool wants_directory_index;
	uint64_t directory_index;
	/* answer */
	struct imap_view *view; /* a reference, taken over */
	uint64_t mailbox_id;
	struct slice mailbox_id_text;
	uint32_t uidvalidity;
	uint32_t rights;       /* the user's */
	bool degraded;         /* no majority: an old copy, not to be changed */
	uint32_t first_unseen; /* UID, 0 = none */
	uint32_t recent; /* the lowest UID that is stored as \Recent; 0: none */
	/* Bit n of a row is keywords[n]; an empty name is a free number. */
	struct slice *keywords;
	size_t keyword_count;
};

struct imap_row {
	uint32_t uid;
	uint32_t flags;       /* enum imap_flag; \Seen is this user's */
	uint64_t keywords[2]; /* bit n: keyword n is set */
	/* Higher numbers, ascending and ended by 0; NULL: none. */
	const uint16_t *more_keywords;
	uint64_t modseq;
	/* below: only if asked for (IMAP_ROWS_FIXED) */
	int64_t internal_date_s;   /* seconds since 1970 UTC */
	int32_t internal_zone_min; /* offset of the zone it was given in */
	int64_t save_date_s;       /* only with IMAP_ROWS_SAVED */
	uint64_t size;             /* RFC822.SIZE */
	struct sha256 body;        /* name of the body */
	struct slice structure; /* mail/structure.h; empty: too large to keep */
};

/* Raises `*n` to the number of the row's next keyword. False: there is none. */
bool imap_row_next_keyword(const struct imap_row *row, unsigned *n);

size_t imap_row_keyword_count(const struct imap_row *row);

/* The numbers of `more_keywords`; decoded ones are in the arena. */
struct codec;
void imap_row_more_fields(struct codec *codec, struct imap_row *row);

/*
 * What happened since `view`: the session compares the UIDs itself. With
 * `read_index` the copy is first brought to what was acknowledged anywhere
 * (NOOP, CHECK, start of IDLE); without it the copy is read as is.
 * ERR_GONE: the mailbox was deleted. ERR_UNAVAILABLE with `read_index`: there
 * is no majority; until there is one the session is read-only.
 */
struct imap_ask_sync {
	struct imap_ask ask;
	struct imap_view *view; /* the session's own, borrowed */
	bool read_index;
	/* answer */
	struct imap_view *now;    /* a reference; may be the same as `view` */
	struct imap_row *changed; /* flags changed, UIDs in both views */
	size_t changed_count;
	/*
	 * Above IMAP_ROWS_CHUNK rows, their UIDs may come instead, and the
	 * session reads them by ROWS. The ranges are in the arena.
	 */
	struct uidset changed_uids;
	uint32_t recent; /* as in imap_ask_open, if the view has changed */
	struct slice *keywords;
	size_t keyword_count;
};

/* CHANGEDSINCE and QRESYNC: what vanished after `since`, within `known`. */
struct imap_ask_changes {
	struct imap_ask ask;
	uint64_t mailbox_id;
	uint64_t since;              /* mod-sequence */
	const struct uidset *within; /* NULL: all UIDs */
	/* answer */
	struct uidset vanished; /* memory owned by the ask: uidset_fini */
};

/* Answered when others have had a turn, and not before `delay_ms`. */
struct imap_ask_turn {
	struct imap_ask ask;
	uint32_t delay_ms;
};

/*
 * IMAP_ASK_BACKEND is a bare struct imap_ask. It is answered when the session's
 * pass may be able to go on.
 */

#define IMAP_STRUCTURE_RETRY_MS 50

struct imap_ask_status {
	struct imap_ask ask;
	struct slice name;
	uint32_t items; /* enum imap_status_item */
	/* As in imap_ask_open. */
	bool wants_directory_index;
	uint64_t directory_index;
	/* answer */
	uint64_t mailbox;
	uint32_t recent; /* as it is stored; see imap_port.take_recent */
	uint64_t messages;
	uint64_t unseen;
	uint64_t deleted;
	uint64_t size; /* octets */
	uint64_t deleted_size;
	uint64_t highestmodseq;
	uint32_t uidnext;
	uint32_t uidvalidity;
	struct slice mailbox_id;
};

#define IMAP_STATUSES_MAX 256 /* mailboxes of one request */

/*
 * STATUS of several mailboxes, for LIST. The port may lower `count`, but not to
 * 0. Each of the first `count` entries gets its own answer and error. After an
 * error, of an entry or of the whole request, only a single STATUS tells why.
 * ERR_UNAVAILABLE is final: that would fail the same way.
 */
struct imap_ask_statuses {
	struct imap_ask ask;
	struct imap_ask_status *entries; /* all with the same items */
	size_t count;
	bool without_list;   /* no LIST has refreshed the directory */
	uint64_t *mailboxes; /* the port's own: the id of each entry */
};

/* ---- messages ---- */

enum imap_rows_want {
	IMAP_ROWS_FIXED = 1 << 0,     /* date, size, body */
	IMAP_ROWS_STRUCTURE = 1 << 1, /* the cached structure too */
	IMAP_ROWS_SAVED = 1 << 2,     /* the save date too */
	IMAP_ROWS_PREVIEW = 1 << 3,   /* placed bodies' previews */
};

#define IMAP_ROWS_CHUNK 512                /* rows of one answer */
#define IMAP_ROWS_WIDE_CHUNK 1024          /* the same with `wide` */
#define IMAP_ROWS_OCTETS_MAX (1024 * 1024) /* structures of one answer */

/*
 * The next rows of `uids` (UIDs of the view) from `from` on. Rows that are
 * gone from the state are left out. `next` is where to go on, 0 at the end; an
 * answer without rows may have one.
 */
struct imap_ask_rows {
	struct imap_ask ask;
	uint64_t mailbox_id;
	const struct uidset *uids; /* borrowed */
	uint32_t from;
	uint64_t changed_since; /* only rows with a greater MODSEQ; 0: all */
	uint32_t want;          /* enum imap_rows_want */
	bool wide;              /* for a distant replica */
	/* answer */
	struct imap_row *rows;
	size_t count;
	uint32_t next;
	struct slice *keywords; /* of the same moment; none if no row has any */
	size_t keyword_count;
};

struct imap_read_piece {
	struct sha256 body;
	uint64_t offset;
	uint32_t len; /* octets; the answer is exactly as long, or `err` */
	/* answer */
	enum err err; /* ERR_MISSING_BODY, ERR_CORRUPT, ERR_IO */
	struct slice octets;
};

#define IMAP_READ_PIECES_MAX 64           /* of one ask */
#define IMAP_READ_OCTETS_MAX (256 * 1024) /* of one ask, in all */

/*
 * The same for a distant replica. No piece is longer than
 * IMAP_READ_OCTETS_MAX.
 */
#define IMAP_READ_WIDE_PIECES_MAX 1024
#define IMAP_READ_WIDE_MAX (4 * 1024 * 1024)

/*
 * Parts of bodies, from the cache or read on a worker. A replica that is short
 * of memory lowers `count`, but reads all that fits IMAP_READ_OCTETS_MAX.
 *
 * A piece without length is a probe: it makes the body readable up to `offset`.
 */
struct imap_ask_read {
	struct imap_ask ask;
	struct imap_read_piece *pieces;
	size_t count;
};

/* Makes the structure from the body: for rows whose cached one is empty. */
struct imap_ask_structure {
	struct imap_ask ask;
	struct sha256 body;
	/* answer */
	struct slice structure;
};

/*
 * Runs the program over `uids` in slices on workers.
 *
 * SEARCH_IN is the same in the mailbox `name`, which needs the read right. The
 * port makes the first three fields itself, from that mailbox and `text`.
 */
struct imap_ask_search {
	struct imap_ask ask;
	const struct imap_search *program; /* borrowed, only read */
	struct imap_view *view;            /* for sequence numbers */
	const struct uidset *uids;         /* candidates */
	/* SEARCH_IN */
	struct slice name;
	struct imap_search_text text;
	int64_t now_s;
	const struct uidset *within; /* NULL: all UIDs */
	uint64_t except_id;          /* this mailbox is not searched */
	/* answer */
	bool excepted;
	uint32_t uidvalidity;
	struct uidset matches; /* memory owned by the ask: uidset_fini */
	uint64_t max_modseq;   /* of the matches; for SEARCH with MODSEQ */
	uint64_t first_modseq; /* of the lowest and highest match: MIN, MAX */
	uint64_t last_modseq;
};

/*
 * Sorts or threads those of `uids` that still exist. ERR_LIMIT: their keys are
 * too large.
 */
struct imap_ask_sort {
	struct imap_ask ask;
	uint64_t mailbox_id;
	struct sort_order order;
	const struct uidset *uids;
	/* answer */
	struct sort_result result;
};

/*
 * One STORE, split into commands of the log by the port. ERR_LIMIT: too many
 * keywords. Rights: the session has removed the flags that it may not change.
 */
struct imap_ask_store {
	struct imap_ask ask;
	uint64_t mailbox_id;
	const struct uidset *uids;
	enum imap_store_op op;
	uint32_t flags;      /* enum imap_flag */
	uint32_t flags_mask; /* REPLACE: flags that the user may change */
	bool keywords_kept;  /* REPLACE: keywords may not be changed */
	const struct slice *keywords;
	size_t keyword_count;
	bool conditional; /* UNCHANGEDSINCE was given */
	uint64_t unchangedsince;
	bool implied; /* by FETCH: not worth a wait */
	/*
	 * The STOREs that the client has sent after this one. The port may
	 * apply the first few in the same step, and marks those `done`.
	 */
	struct imap_ask_store *next;
	/* answer */
	bool done;
	uint64_t *modseqs; /* of this STORE's own changes, in the arena */
	size_t modseq_count;
	struct uidset modified; /* failed the condition; uidset_fini */
	struct uidset expunged; /* no longer there: EXPUNGEISSUED */
};

/* Messages with \Deleted among `uids`. */
struct imap_ask_expunge {
	struct imap_ask ask;
	uint64_t mailbox_id;
	const struct uidset *uids;
	bool unflagged; /* also those without \Deleted */
	/* answer */
	uint64_t modseq; /* of the expunge; 0 if there was nothing */
	uint64_t count;  /* of expunged messages, also after an error */
};

/*
 * COPY and MOVE, of those of `uids` that are still there (RFC 2180 section
 * 4.4.2). ERR_NOTFOUND: TRYCREATE.
 */
struct imap_ask_copy {
	struct imap_ask ask;
	uint64_t mailbox_id;
	const struct uidset *uids;
	struct slice target;
	bool move;
	/*
	 * Higher UIDs, of the commands that follow; or NULL. The port may take
	 * them in the same atomic step. They are then part of the answer.
	 */
	const struct uidset *more;
	/* answer: n-th source UID became n-th target UID */
	uint32_t uidvalidity; /* 0: the user may not read the target */
	struct uidset source; /* uidset_fini both */
	struct uidset copies;
};

/* ---- new messages ---- */

/* A message on its way to disk; made by imap_port.upload_begin. */
struct imap_upload;

/* Waits for the upload: room for more octets, or (`finish`) its end. */
struct imap_ask_upload {
	struct imap_ask ask;
	struct imap_upload *upload;
	bool finish; /* all octets were given: hash, structure, durable */
	bool more;   /* the next message's `finish` may do the waiting for this
			one */
};

struct imap_append_message {
	struct imap_upload *upload; /* finished */
	uint32_t flags;
	const struct slice *keywords;
	size_t keyword_count;
	bool has_date;
	int64_t internal_date_s;
	int32_t internal_zone_min;
};

/* All messages or none (RFC 3502). Ends the uploads in any case. */
struct imap_ask_append {
	struct imap_ask ask;
	struct slice name;
	const struct imap_append_message *messages;
	size_t count;
	/*
	 * Not 0: expunges this UID of the selected mailbox in the same step, if
	 * the port can. ERR_EXPUNGED: that message is gone.
	 */
	uint32_t replaced;
	bool is_copy; /* keywords that cannot be stored are left out */
	/* answer */
	bool has_replaced;
	uint32_t uidvalidity; /* 0: the user may not read the mailbox */
	struct uidset uids;   /* uidset_fini */
};

#endif
