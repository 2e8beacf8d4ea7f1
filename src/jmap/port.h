/*
 * What a JMAP job asks of the server (job.h). server/protocols/jmap/ carries it
 * out.
 *
 * A job has one request at a time, and owns all that it points at. ERR_NOTFOUND
 * about an account means that the user can no longer see it. After a write
 * whose outcome is unknown, the job is not continued.
 */
#ifndef JMAP_PORT_H
#define JMAP_PORT_H

#include "base/arena.h"
#include "base/err.h"
#include "http/response.h"
#include "jmap/index.h"
#include "mail/excerpt.h"

/* clang-format off */
#define JMAP_ASK_TABLE(X)                       \
	X(ACCOUNTS,     accounts,     false)    \
	X(OPEN,         open,         false)    \
	X(READ,         read,         false)    \
	X(SEARCH,       search,       false)    \
	X(BODIES,       bodies,       false)    \
	X(EXCERPTS,     excerpts,     false)    \
	X(QUOTA,        quota,        false)    \
	X(ADDRESSES,    addresses,    false)    \
	X(SENDER,       sender,       false)    \
	X(NOTES,        notes,        false)    \
	X(VACATION,     vacation,     false)    \
	X(PUSH,         push,         false)    \
	X(STAGE,        stage,        false)    \
	X(EDIT,         edit,         true)     \
	X(UPLOAD,       upload,       true)     \
	X(SUBMIT,       submit,       true)     \
	X(FORGET,       forget,       true)     \
	X(FOLDER,       folder,       true)     \
	X(SET_NOTE,     set_note,     true)     \
	X(SET_VACATION, set_vacation, true)     \
	X(SEND,         send,         false)    \
	X(WAIT,         wait,         false)
/* clang-format on */

/* The columns are the kind, its member of struct jmap_ask, and if it writes. */
enum jmap_ask_kind {
#define X(kind, ...) JMAP_ASK_##kind,
	JMAP_ASK_TABLE(X)
#undef X
};

/* ---- accounts ---- */

/* A user's tree, or a top-level shared folder. */
struct jmap_account {
	uint64_t root;
	struct slice name;     /* for people */
	struct slice internal; /* the port's name of the root */
	bool is_own;
	bool is_read_only;
	bool may_create_top;
};

/* Those that the user can see, the user's own first. */
struct jmap_ask_accounts {
	struct arena *arena;
	/* answer */
	struct jmap_account *list;
	size_t count;
};

/* RFC 8621 section 2, in its order. */
enum jmap_right {
	JMAP_MAY_READ = 1 << 0,
	JMAP_MAY_ADD = 1 << 1,
	JMAP_MAY_REMOVE = 1 << 2,
	JMAP_MAY_SET_SEEN = 1 << 3,
	JMAP_MAY_SET_KEYWORDS = 1 << 4,
	JMAP_MAY_CREATE_CHILD = 1 << 5,
	JMAP_MAY_RENAME = 1 << 6,
	JMAP_MAY_DELETE = 1 << 7,
	JMAP_MAY_SUBMIT = 1 << 8,
};

/* Those between none and the inbox are in the order of enum directory_use. */
enum jmap_role {
	JMAP_ROLE_NONE,
	JMAP_ROLE_ALL,
	JMAP_ROLE_ARCHIVE,
	JMAP_ROLE_DRAFTS,
	JMAP_ROLE_FLAGGED,
	JMAP_ROLE_JUNK,
	JMAP_ROLE_SENT,
	JMAP_ROLE_TRASH,
	JMAP_ROLE_IMPORTANT,
	JMAP_ROLE_INBOX,
	JMAP_ROLES,
};

struct jmap_folder {
	uint64_t id;
	uint64_t parent;   /* the nearest one that the user sees; 0: none */
	struct slice name; /* its path from there */
	struct slice path; /* for JMAP_ASK_FOLDER; the separator is "/" */
	enum jmap_role role;
	uint32_t sort_order;
	uint32_t rights; /* enum jmap_right */
	bool is_subscribed;
	bool was_inbox;       /* clients know it by another id than before */
	bool is_role_by_name; /* it is not stored, so another one can take it */
};

/* An account whose index has all that was acknowledged before it was opened. */
struct jmap_open {
	struct jmap_open *next;
	struct arena arena;
	struct jmap_account account;
	bool is_stale;    /* it must be opened again */
	bool only_if_any; /* no index is built for it */
	bool may_be_early;
	uint64_t
		newest_of; /* if so: a mailbox whose newest emails are wanted */
	/* answer */
	/*
	 * It is large, and its index is not complete. No change can be
	 * calculated from its states, and only `newest` may be read.
	 */
	bool is_early;
	struct slice counts; /* if so: those of JMAP_READ_SIZES */
	struct slice newest; /* and email ids, newest first; one may repeat */
	bool has_index;
	struct jmap_folder *folders; /* by id */
	size_t folder_count;
	struct slice top; /* the path above top-level folders; empty: none */
	struct jmap_states states;
	uint32_t group; /* where its bodies are */
	void *port;     /* the port's own, in the arena */
};

/* ERR_BUSY: the index is still being built. */
struct jmap_ask_open {
	struct jmap_open *open;
};

/* ---- reading ---- */

struct jmap_ask_read {
	struct jmap_open *open; /* NULL for an upload */
	uint32_t group;         /* of an upload */
	struct jmap_read read;
	struct buf *answer; /* is replaced */
};

/* Appends the ids of the emails in a mailbox that match IMAP search keys. */
struct jmap_ask_search {
	struct jmap_open *open;
	uint64_t mailbox;
	struct slice keys;
	struct buf *ids;
};

#define JMAP_PIECES_MAX 256
#define JMAP_PIECES_BYTES_MAX (1024u * 1024)

struct jmap_piece {
	struct sha256 hash; /* from a READ, never from the client */
	uint64_t offset;
	size_t len;
};

/* Replaces `bytes` by all the pieces. ERR_MISSING_BODY: one is lost. */
struct jmap_ask_bodies {
	uint32_t group;
	struct jmap_piece *pieces;
	size_t count;
	struct buf *bytes;
};

/* Runs a job of the sandbox on all of them. */
struct jmap_ask_excerpts {
	struct excerpts batch;
};

#define JMAP_UNLIMITED UINT64_MAX

/* Of the user's own account. */
struct jmap_ask_quota {
	/* answer: bytes, then messages */
	uint64_t limits[2];
	uint64_t used[2];
};

/* The addresses that have an identity, the main one first. */
struct jmap_ask_addresses {
	struct arena *arena;
	bool sends; /* then the account sources judge the login too */
	/* answer */
	const struct slice *list;
	size_t count;
	struct slice full_name;
	/* Why this login, and why this server, cannot send mail; or NULL. */
	const char *login_refusal;
	const char *server_refusal;
};

/* Whether the user may send from a further address, as through an MTA. */
struct jmap_ask_sender {
	struct slice address;
	bool is_allowed; /* answer */
};

/* A value that is stored with the user, and is in backups. */
struct jmap_note {
	struct slice name;
	struct slice value;
};

/* Those whose names start with `prefix`, which is cut off. */
struct jmap_ask_notes {
	struct arena *arena;
	struct slice prefix;
	/* answer */
	struct jmap_note *list;
	size_t count;
};

/* An empty value removes it. ERR_TOO_BIG; ERR_LIMIT and ERR_OVERQUOTA. */
struct jmap_ask_set_note {
	struct jmap_note note;
};

/* What push subscriptions depend on. */
struct jmap_ask_push {
	struct arena *arena;
	/* answer */
	struct slice
		login; /* names the credentials; empty: they may have none */
	char **hosts;  /* as in push/url.h */
	size_t host_count;
	bool (*is_key)(struct slice p256dh);
};

struct jmap_vacation {
	bool enabled;
	int64_t from_s; /* 0: none */
	int64_t to_s;
	struct slice subject; /* each is empty if it is not set */
	struct slice text;
	struct slice html;
};

struct jmap_ask_vacation {
	struct arena *arena;
	struct jmap_vacation value; /* answer */
};

/* ERR_INVALID, with `why`. ERR_DENIED. */
struct jmap_ask_set_vacation {
	struct jmap_vacation value;
	struct slice html_as_text;
};

/* ---- writing ---- */

/*
 * Stores a body for the next EDIT, UPLOAD or SUBMIT, which uses up all that
 * were staged. ERR_TOO_BIG.
 */
struct jmap_ask_stage {
	struct jmap_open *open; /* NULL for an upload */
	struct slice bytes;
	bool is_first; /* bodies that were staged before are dropped */
	/* answer */
	struct sha256 hash;
	void *body;
};

enum jmap_edit_kind {
	JMAP_EDIT_CREATE = 1,
	JMAP_EDIT_UPDATE = 2,
	JMAP_EDIT_DESTROY = 3,
};

struct jmap_mailbox_ids {
	const uint64_t *ids; /* ascending */
	size_t count;
};

/* Keywords are lower-case words, each followed by a space. */
struct jmap_edit {
	enum jmap_edit_kind kind;
	uint8_t id[JMAP_EMAIL_ID_SIZE];
	/* CREATE */
	void *body;
	uint64_t size;
	int64_t date_s;
	struct slice links; /* links.h */
	/* CREATE, UPDATE */
	bool replaces_keywords;
	struct slice set;
	struct slice clear;
	bool replaces_mailboxes;
	struct jmap_mailbox_ids add;
	struct jmap_mailbox_ids remove;
	/* answer: as struct emails_outcome */
	enum err err;
	bool altered;
	uint64_t thread;
};

/* One atomic command. It updates the states. ERR_LIMIT: it is too large. */
struct jmap_ask_edit {
	struct jmap_open *open;
	struct jmap_edit *edits;
	size_t count;
	bool conditional;
	struct jmap_states states; /* if so: of JMAP_TYPE_EMAIL */
	/* answer */
	bool mismatch;
	uint64_t old_state;
};

/* Keeps the staged body as an upload. ERR_OVERQUOTA. */
struct jmap_ask_upload {
	/* answer */
	uint32_t group;
	struct sha256 hash;
	uint64_t size;
};

/* Queues the staged body, and updates the states. ERR_OVERQUOTA. */
struct jmap_ask_submit {
	struct jmap_open *open;
	struct slice sender;
	const struct slice *recipients;
	size_t count;
	struct slice record;
	struct slice message_id; /* for the log */
	uint64_t number;         /* answer */
};

/* Deletes the record of a submission. ERR_NOTFOUND. */
struct jmap_ask_forget {
	struct jmap_open *open;
	uint64_t number;
};

enum jmap_folder_action {
	JMAP_FOLDER_CREATE,      /* path, parent, role; it answers `id` */
	JMAP_FOLDER_RENAME,      /* id, path, to, parent */
	JMAP_FOLDER_DELETE,      /* id, path, keeps_mail; `is_back` */
	JMAP_FOLDER_SUBSCRIBE,   /* path */
	JMAP_FOLDER_UNSUBSCRIBE, /* path */
	JMAP_FOLDER_SET_ROLE,    /* id, role */
	JMAP_FOLDER_SET_ORDER,   /* id, sort_order */
};

/* The errors are those of the IMAP commands. */
struct jmap_ask_folder {
	enum jmap_folder_action action;
	uint64_t id;
	struct slice path;
	struct slice to;
	uint64_t parent; /* 0 at the top */
	enum jmap_role role;
	uint32_t sort_order;
	bool keeps_mail; /* it was empty; later mail must stay */
	bool is_back; /* answer: that is in a new folder with the same path */
};

/* ---- streamed responses ---- */

/* It is answered when the client may get more. ERR_CLOSED: it has left. */
struct jmap_ask_send {
	const struct http_response *head; /* with the first bytes; else NULL */
	struct slice bytes;
};

/*
 * Waits until one of the open accounts may have changed, and marks it as stale;
 * or for `timeout_ms`. ERR_CLOSED: the stream is to end.
 */
struct jmap_ask_wait {
	struct jmap_open *opens;
	uint64_t timeout_ms;
};

struct jmap_ask {
	enum jmap_ask_kind kind;
	union {
#define X(kind, member, ...) struct jmap_ask_##member member;
		JMAP_ASK_TABLE(X)
#undef X
	};
	/* answer */
	enum err err;
	const char
		*why; /* of an error; valid until the next request; or NULL */
};

bool jmap_ask_writes(enum jmap_ask_kind kind);

#endif
