/*
 * IMAP commands as structures: what the parser makes and the session runs.
 *
 * A command, and whatever its slices and pointers name, lives in the arena that
 * was given to the parser; nothing is freed singly.
 *
 * Syntax: RFC 9051 and RFC 3501 section 9, with RFC 2177 (IDLE), 2342
 * (NAMESPACE), 2971 (ID), 3502 (MULTIAPPEND), 3516 (BINARY), 3691 (UNSELECT),
 * 4314 (ACL), 4315 (UIDPLUS), 4466, 4731 (ESEARCH), 4959 (SASL-IR), 5032
 * (WITHIN), 5161 (ENABLE), 5182 (SEARCHRES), 5258 (LIST-EXTENDED), 5819
 * (LIST-STATUS), 6154 (SPECIAL-USE), 6851 (MOVE), 6855 (UTF8=ACCEPT), 7162
 * (CONDSTORE, QRESYNC), 7889 (APPENDLIMIT), 8438 (STATUS=SIZE), 8474
 * (OBJECTID), 9208 (QUOTA).
 */
#ifndef IMAP_COMMAND_H
#define IMAP_COMMAND_H

#include <stdbool.h>
#include <stdint.h>

#include "base/exhaustive.h"
#include "base/slice.h"
#include "imap/fetch_items.h"
#include "imap/seqset.h"
#include "imap/sort/order.h"
#include "imap/sort/partial.h"
#include "imap/words.h"

struct imap_filter;    /* imap/sort/mailbox_filter.h */
struct notify_request; /* imap/notify/request.h */
struct imap_search;    /* imap/search.h */

/* Arguments in lists, where nothing else says how many. */
#define IMAP_ARGS_MAX 1000

/*
 * ID: 30 pairs of at most 30 and 1,024 octets (RFC 2971 section 3.3). Pairs
 * above the limits are left out: nobody must fail to log in over them.
 */
#define IMAP_ID_PAIRS_MAX 30
#define IMAP_ID_FIELD_MAX 30
#define IMAP_ID_VALUE_MAX 1024

/* States of a session in which a command may come (RFC 9051 section 3). */
enum imap_state {
	IMAP_STATE_NONAUTH = 1 << 0,
	IMAP_STATE_AUTH = 1 << 1,
	IMAP_STATE_SELECTED = 1 << 2,
};

#define IMAP_IN_ANY (IMAP_STATE_NONAUTH | IMAP_STATE_AUTH | IMAP_STATE_SELECTED)
#define IMAP_IN_AUTH (IMAP_STATE_AUTH | IMAP_STATE_SELECTED)
#define IMAP_IN_NONAUTH IMAP_STATE_NONAUTH
#define IMAP_IN_SELECTED IMAP_STATE_SELECTED

/* Which changes to the selected mailbox are sent before the tagged response. */
enum imap_updates {
	IMAP_UPDATES_ALL,
	IMAP_UPDATES_EXPUNGE_IF_UID, /* EXPUNGE only in the UID form */
	IMAP_UPDATES_NO_EXPUNGE,
	IMAP_UPDATES_NONE,
};

/*
 * The table of IMAP commands, sorted by name. See CONTRIBUTING.md.
 *
 *   name      as on the wire
 *   parse     reads the arguments (grammar.c); parser.c reads those of APPEND
 *   run       executes the command (session_commands.c)
 *   states    where it is allowed: ANY, NONAUTH, AUTH (or selected), SELECTED
 *   literals  LITERALS if an argument may be a literal, else NO_LITERALS
 *   uid       UID if it may follow "UID", else NO_UID
 *   updates   enum imap_updates; see RFC 9051 section 7.5.1
 *   hangup    if the client disconnects: ABANDON (only for reads) or FINISH
 *   route     enum proxy_route (proxy/routes.h)
 */
/* clang-format off */
#define IMAP_COMMAND_LIST(X)                                            \
	X(APPEND, NULL, session_run_append,                             \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, FLOW)                    \
	X(AUTHENTICATE, args_authenticate, session_run_authenticate,    \
	  NONAUTH, NO_LITERALS, NO_UID, ALL, FINISH, HERE)              \
	X(CANCELUPDATE, imap_grammar_cancelupdate,                      \
	  session_run_cancelupdate,                                     \
	  SELECTED, NO_LITERALS, NO_UID, ALL, FINISH, HERE)             \
	X(CAPABILITY, args_none, run_capability,                        \
	  ANY, NO_LITERALS, NO_UID, ALL, FINISH, HERE)                  \
	X(CHECK, args_none, session_run_noop,                           \
	  SELECTED, NO_LITERALS, NO_UID, ALL, FINISH, SELECTED)         \
	X(CLOSE, args_none, session_run_close,                          \
	  SELECTED, NO_LITERALS, NO_UID, ALL, FINISH, SELECTED)         \
	X(COMPRESS, args_compress, session_run_compress,                \
	  AUTH, NO_LITERALS, NO_UID, ALL, FINISH, HERE)                 \
	X(COPY, args_copy, session_run_copy,                            \
	  SELECTED, LITERALS, UID, ALL, FINISH, SELECTED)               \
	X(CREATE, imap_grammar_create, session_run_create,              \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, FLOW)                    \
	X(DELETE, args_mailbox, session_run_delete,                     \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, FLOW)                    \
	X(DELETEACL, args_acl, session_run_setacl,                      \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, HERE)                    \
	X(ENABLE, args_enable, run_enable,                              \
	  AUTH, NO_LITERALS, NO_UID, ALL, FINISH, HERE)                 \
	X(ESEARCH, imap_grammar_esearch, session_run_esearch,           \
	  AUTH, LITERALS, UID, NO_EXPUNGE, ABANDON, SEVERAL)            \
	X(EXAMINE, imap_grammar_select, session_run_select,             \
	  AUTH, LITERALS, NO_UID, NONE, FINISH, MAILBOX)                \
	X(EXPUNGE, args_expunge, session_run_expunge,                   \
	  SELECTED, NO_LITERALS, UID, ALL, FINISH, SELECTED)            \
	X(FETCH, imap_grammar_fetch, session_run_fetch,                 \
	  SELECTED, LITERALS, UID, EXPUNGE_IF_UID, ABANDON, SELECTED)   \
	X(GETACL, args_mailbox, session_run_getacl,                     \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, HERE)                    \
	X(GETMETADATA, imap_grammar_getmetadata,                        \
	  session_run_getmetadata,                                      \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, HERE)                    \
	X(GETQUOTA, args_mailbox, session_run_getquota,                 \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, MAILBOX)                 \
	X(GETQUOTAROOT, args_mailbox, session_run_getquota,             \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, MAILBOX)                 \
	X(ID, args_id, run_id,                                          \
	  ANY, LITERALS, NO_UID, ALL, FINISH, HERE)                     \
	X(IDLE, args_none, session_run_idle,                            \
	  AUTH, NO_LITERALS, NO_UID, ALL, FINISH, SELECTED)             \
	X(LIST, imap_grammar_list, session_run_list,                    \
	  AUTH, LITERALS, NO_UID, ALL, ABANDON, SEVERAL)                \
	X(LISTRIGHTS, args_acl, session_run_myrights,                   \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, HERE)                    \
	X(LOGIN, args_login, session_run_login,                         \
	  NONAUTH, LITERALS, NO_UID, ALL, FINISH, HERE)                 \
	X(LOGOUT, args_none, run_logout,                                \
	  ANY, NO_LITERALS, NO_UID, ALL, FINISH, HERE)                  \
	X(LSUB, imap_grammar_lsub, session_run_list,                    \
	  AUTH, LITERALS, NO_UID, ALL, ABANDON, HERE)                   \
	X(MOVE, args_copy, session_run_copy,                            \
	  SELECTED, LITERALS, UID, ALL, FINISH, SELECTED)               \
	X(MYRIGHTS, args_mailbox, session_run_myrights,                 \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, HERE)                    \
	X(NAMESPACE, args_none, run_namespace,                          \
	  AUTH, NO_LITERALS, NO_UID, ALL, FINISH, HERE)                 \
	X(NOOP, args_none, session_run_noop,                            \
	  ANY, NO_LITERALS, NO_UID, ALL, FINISH, SELECTED)              \
	X(NOTIFY, imap_grammar_notify, session_run_notify,              \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, SEVERAL)                 \
	X(RENAME, args_rename, session_run_rename,                      \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, FLOW)                    \
	X(REPLACE, NULL, session_run_append,                            \
	  SELECTED, LITERALS, UID, ALL, FINISH, FLOW)                   \
	X(SEARCH, imap_grammar_search, session_run_search,              \
	  SELECTED, LITERALS, UID, NO_EXPUNGE, ABANDON, SELECTED)       \
	X(SELECT, imap_grammar_select, session_run_select,              \
	  AUTH, LITERALS, NO_UID, NONE, FINISH, MAILBOX)                \
	X(SETACL, args_setacl, session_run_setacl,                      \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, HERE)                    \
	X(SETMETADATA, imap_grammar_setmetadata,                        \
	  session_run_setmetadata,                                      \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, HERE)                    \
	X(SETQUOTA, imap_grammar_setquota, session_run_setquota,        \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, FLOW)                    \
	X(SORT, imap_grammar_sort, session_run_search,                  \
	  SELECTED, LITERALS, UID, NO_EXPUNGE, ABANDON, SELECTED)       \
	X(STARTTLS, args_none, run_starttls,                            \
	  NONAUTH, NO_LITERALS, NO_UID, ALL, FINISH, HERE)              \
	X(STATUS, imap_grammar_status, session_run_status,              \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, MAILBOX)                 \
	X(STORE, imap_grammar_store, session_run_store,                 \
	  SELECTED, NO_LITERALS, UID, EXPUNGE_IF_UID, FINISH, SELECTED) \
	X(SUBSCRIBE, args_mailbox, session_run_subscribe,               \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, HERE)                    \
	X(THREAD, imap_grammar_thread, session_run_search,              \
	  SELECTED, LITERALS, UID, NO_EXPUNGE, ABANDON, SELECTED)       \
	X(UNAUTHENTICATE, args_none, session_run_unauthenticate,        \
	  AUTH, NO_LITERALS, NO_UID, NONE, FINISH, HERE)                \
	X(UNSELECT, args_none, session_run_unselect,                    \
	  SELECTED, NO_LITERALS, NO_UID, ALL, FINISH, HERE)             \
	X(UNSUBSCRIBE, args_mailbox, session_run_subscribe,             \
	  AUTH, LITERALS, NO_UID, ALL, FINISH, HERE)                    \
	X(XLIST, imap_grammar_lsub, session_run_list,                   \
	  AUTH, LITERALS, NO_UID, ALL, ABANDON, HERE)
/* clang-format on */

enum imap_kind {
#define X(name, ...) IMAP_##name,
	IMAP_COMMAND_LIST(X)
#undef X
};

/* A mailbox name or a pattern of LIST. */
struct imap_mailbox {
	struct slice raw; /* octets as the client sent them */
	/*
	 * UTF-8, not normalised (NFC is made where names become internal);
	 * "INBOX" in any case is "INBOX" here. Empty if not `valid`.
	 */
	struct slice name;
	/*
	 * False: neither UTF-8 nor correct modified UTF-7, or with control
	 * characters (RFC 6855 section 3). No such mailbox can exist: CREATE
	 * and targets are NO [CANNOT], others NO [NONEXISTENT].
	 */
	bool valid;
};

/* Flags of STORE and APPEND. */
struct imap_flag_list {
	bool recent;    /* \Recent was named: APPEND drops it, STORE is BAD */
	uint32_t flags; /* enum imap_flag */
	const struct slice *keywords; /* as written */
	size_t keyword_count;
};

/* SELECT and EXAMINE (RFC 7162 section 3.2.5.1 for what is behind qresync). */
struct imap_select {
	struct imap_mailbox mailbox;
	bool condstore;
	bool qresync; /* below: only with it */
	uint32_t uidvalidity;
	uint64_t modseq;
	bool has_known_uids;
	struct imap_seqset known_uids;
	bool has_match; /* seq-match-data, as it came */
	struct imap_seqset match_seqs;
	struct imap_seqset match_uids;
};

/* CREATE with USE (RFC 6154 section 3). */
struct imap_create {
	struct imap_mailbox mailbox;
	uint32_t special_use; /* enum imap_special_use */
	bool unknown_use;     /* an attribute that we do not know: USEATTR */
};

struct imap_rename {
	struct imap_mailbox from;
	struct imap_mailbox to;
};

/* Of one value; a longer one gets the response code METADATA MAXSIZE. */
#define IMAP_METADATA_VALUE_MAX 32768

/* Entries that one command names. */
#define IMAP_METADATA_ENTRIES_MAX 256

struct imap_metadata_entry {
	struct slice name;  /* in lower case */
	struct slice value; /* data == NULL: NIL, or there is no value */
};

/* GETMETADATA and SETMETADATA (RFC 5464). */
struct imap_metadata {
	struct imap_mailbox mailbox; /* empty: the server */
	const struct imap_metadata_entry *entries;
	size_t count;
	uint32_t depth; /* 0, 1, or UINT32_MAX for infinity */
	bool has_max_size;
	uint64_t max_size;
};

/* Selection options of LIST (RFC 5258 section 3.1). */
enum imap_list_select {
	IMAP_LIST_SUBSCRIBED = 1 << 0,
	IMAP_LIST_REMOTE = 1 << 1,
	IMAP_LIST_RECURSIVEMATCH = 1 << 2,
	IMAP_LIST_SPECIAL_USE = 1 << 3, /* RFC 6154 section 5.1 */
};

/* Return options (section 3.2). */
enum imap_list_return {
	IMAP_LIST_RETURN_SUBSCRIBED = 1 << 0,
	IMAP_LIST_RETURN_CHILDREN = 1 << 1,
	IMAP_LIST_RETURN_SPECIAL_USE = 1 << 2,
	IMAP_LIST_RETURN_STATUS = 1 << 3,   /* RFC 5819 */
	IMAP_LIST_RETURN_MYRIGHTS = 1 << 4, /* RFC 8440 */
	IMAP_LIST_RETURN_METADATA = 1 << 5, /* RFC 9590 */
};

/* LIST, LSUB and XLIST. */
struct imap_list {
	/* Options or several patterns: LIST "" "" has no special meaning. */
	bool extended;
	uint32_t select;               /* enum imap_list_select */
	uint32_t returns;              /* enum imap_list_return */
	uint32_t status;               /* enum imap_status_item */
	struct imap_metadata metadata; /* the entries to return */
	struct imap_mailbox reference;
	const struct imap_mailbox *patterns; /* at least one */
	size_t pattern_count;
};

struct imap_status {
	struct imap_mailbox mailbox;
	uint32_t items; /* enum imap_status_item */
};

/* How the octets of a message come (RFC 3501, 3516, 6855). */
enum imap_append_form {
	IMAP_APPEND_LITERAL,  /* {n}: without NUL, the parser sees to it */
	IMAP_APPEND_LITERAL8, /* ~{n}: may hold NUL */
	IMAP_APPEND_UTF8,     /* UTF8 (~{n}): header fields in UTF-8 */
};

/* One message of an APPEND, without its octets. */
struct imap_append_item {
	struct imap_flag_list flags;
	bool has_date;
	int64_t internal_date_s; /* seconds since 1970 UTC */
	int32_t internal_zone_min;
	bool catenates; /* it is made of literals and URLs (RFC 4469) */
	enum imap_append_form form; /* of its last literal */
	uint64_t size;              /* likewise: octets announced */
	struct imap_append_item *next;
};

/* TEXT and URL parts of one command, and the bytes of one URL. */
#define IMAP_CATENATE_PARTS_MAX 1000
#define IMAP_URL_MAX 4096

enum imap_append_step_kind {
	IMAP_APPEND_STEP_BEGIN, /* of the message `item` */
	IMAP_APPEND_STEP_URL,   /* a part of it */
	IMAP_APPEND_STEP_END,   /* of its CATENATE list */
};

struct imap_append_step {
	enum imap_append_step_kind kind;
	const struct imap_append_item *item;
	struct slice url;
	const struct imap_append_step *next;
};

/* Grows while the parser reads: the last item is the one on its way. */
struct imap_append {
	struct imap_mailbox mailbox;
	bool local; /* spelled LOCALAPPEND, as by a Cyrus frontend */
	struct imap_append_item *first;
	struct imap_append_item *last;
	size_t count;
	size_t part_count; /* of all its CATENATE lists */
	/* What has come since the last literal of a message. */
	const struct imap_append_step *steps;
	uint32_t replaces; /* REPLACE: a sequence number or UID; 0 is "*" */
};

struct imap_authenticate {
	struct slice mechanism;
	bool has_initial;     /* RFC 4959 */
	struct slice initial; /* base64 as sent; "=" means: no octets */
};

struct imap_login {
	struct slice user;
	struct slice password;
};

struct imap_enable {
	const struct slice *capabilities;
	size_t count;
};

struct imap_id_pair {
	struct slice field;
	struct slice value; /* no data: NIL was given */
};

struct imap_id {
	const struct imap_id_pair *pairs; /* none for NIL */
	size_t count;
};

struct imap_fetch {
	struct imap_seqset set;
	const struct imap_fetch_item *items; /* ALL, FAST, FULL are expanded */
	size_t count;
	bool has_changedsince;
	uint64_t changedsince;       /* RFC 7162 section 3.1.4.1; may be 0 */
	bool vanished;               /* section 3.2.6; only UID FETCH */
	struct imap_partial partial; /* only UID FETCH */
};

struct imap_store {
	struct imap_seqset set;
	enum imap_store_op op;
	bool silent;
	bool has_unchangedsince;
	uint64_t unchangedsince; /* RFC 7162 section 3.1.3; may be 0 */
	struct imap_flag_list flags;
};

/* COPY and MOVE. */
struct imap_copy {
	struct imap_seqset set;
	struct imap_mailbox mailbox;
};

/* RETURN options of SEARCH and SORT (RFC 4731, 5182, 5267, 9394). */
enum imap_search_return {
	IMAP_SEARCH_MIN = 1 << 0,
	IMAP_SEARCH_MAX = 1 << 1,
	IMAP_SEARCH_ALL = 1 << 2,
	IMAP_SEARCH_COUNT = 1 << 3,
	IMAP_SEARCH_SAVE = 1 << 4,
	IMAP_SEARCH_PARTIAL = 1 << 5,
	IMAP_SEARCH_UPDATE = 1 << 6,
	IMAP_SEARCH_RELEVANCY = 1 << 7,
};

/* A search program as it was written, to be parsed again. */
struct imap_search_text {
	struct slice charset; /* empty: UTF-8 */
	struct slice keys;
};

/* SEARCH, SORT, THREAD and ESEARCH. */
struct imap_search_args {
	bool has_return;  /* answer with ESEARCH; "RETURN ()" means ALL */
	uint32_t returns; /* enum imap_search_return; 0 without RETURN */
	/*
	 * NULL: CHARSET named a set that we cannot read; the answer is
	 * NO [BADCHARSET].
	 */
	struct imap_search *program;
	struct imap_search_text text;
	struct slice update_items; /* of UPDATE, as written; may be empty */
	struct imap_partial partial;
	struct sort_order order;
	const struct imap_filter *sources; /* of ESEARCH: at least one */
	size_t source_count;
};

struct imap_notify {
	bool none;
	const struct notify_request *request;
	struct slice text; /* the arguments, to be parsed again */
};

/* CANCELUPDATE. */
struct imap_cancel {
	const struct slice *tags;
	size_t count;
};

/* SETACL, DELETEACL, LISTRIGHTS; GETACL and MYRIGHTS have only a mailbox. */
struct imap_acl {
	struct imap_mailbox mailbox;
	struct slice identifier; /* with its "-" of negative rights */
	char mode;               /* SETACL: '+' add, '-' remove, 0 replace */
	struct slice rights;     /* SETACL: letters; imap_rights_parse */
};

struct imap_setquota {
	struct imap_mailbox root;
	bool has_storage;
	uint64_t storage; /* units of 1,024 bytes */
	bool has_messages;
	uint64_t messages;
	bool unknown_resource;
};

struct imap_command {
	struct slice tag;
	enum imap_kind kind;
	bool uid;          /* UID was in front */
	struct slice text; /* as sent, after the name; empty for APPEND */
	union {
		struct imap_append append; /* APPEND, REPLACE */
		struct slice compress;     /* the algorithm */
		struct imap_metadata metadata;
		struct imap_authenticate authenticate;
		struct imap_cancel cancel;
		struct imap_copy copy; /* COPY, MOVE */
		struct imap_create create;
		struct imap_enable enable;
		struct imap_seqset expunge; /* UID EXPUNGE (RFC 4315) */
		struct imap_fetch fetch;
		struct imap_id id;
		struct imap_list list; /* LIST, LSUB */
		struct imap_login login;
		/* DELETE (UN)SUBSCRIBE GETACL MYRIGHTS GETQUOTA(ROOT) */
		struct imap_mailbox mailbox;
		struct imap_notify notify;
		struct imap_rename rename;
		struct imap_search_args search;
		struct imap_select select; /* SELECT, EXAMINE */
		struct imap_acl acl;       /* SETACL DELETEACL LISTRIGHTS */
		struct imap_setquota setquota;
		struct imap_status status;
		struct imap_store store;
	};
};

/* APPEND and REPLACE: their messages pass through the parser in pieces. */
static inline bool imap_kind_appends(enum imap_kind kind)
{
	return kind == IMAP_APPEND || kind == IMAP_REPLACE;
}

static inline bool imap_kind_lists(enum imap_kind kind)
{
	return kind == IMAP_LIST || kind == IMAP_LSUB || kind == IMAP_XLIST;
}

/* "FETCH": for replies ("FETCH completed") and logs. */
const char *imap_kind_name(enum imap_kind kind);

/* enum imap_state bits in which the command may come. */
uint32_t imap_kind_states(enum imap_kind kind);

/* Whether an argument of the command may be a literal. */
bool imap_kind_takes_literals(enum imap_kind kind);

/* Whether the command may follow "UID". */
bool imap_kind_takes_uid(enum imap_kind kind);

/* The untagged updates that the command may send. */
enum imap_updates imap_kind_updates(enum imap_kind kind);

/* Whether the command may be dropped when its client disconnects. */
bool imap_kind_may_be_abandoned(enum imap_kind kind);

/* Whether its arguments are a struct imap_search_args. */
static inline bool imap_kind_searches(enum imap_kind kind)
{
	return kind == IMAP_SEARCH || kind == IMAP_SORT ||
	       kind == IMAP_THREAD || kind == IMAP_ESEARCH;
}

/* False: there is no such command. The name may be in any case. */
bool imap_kind_find(struct slice name, enum imap_kind *kind_r);

/* The mailbox or quota root that a whole command names; NULL: none. */
const struct imap_mailbox *
imap_command_named(const struct imap_command *command);

#endif
