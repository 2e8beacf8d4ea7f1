/*
 * The inside of an IMAP session: shared by the session_*.c files, by nobody
 * else.
 *
 * A command is run by a function of its kind. It ends by session_ok,
 * session_no or session_err, at once or after asks; an answer lands in
 * `resume`. Before the tagged line the session says what happened in the
 * selected mailbox meanwhile (session_sync.c).
 */
#ifndef IMAP_SESSION_INTERNAL_H
#define IMAP_SESSION_INTERNAL_H

#include "auth/exchange.h"
#include "imap/append/url.h"
#include "imap/command.h"
#include "imap/metadata/metadata.h"
#include "imap/notify/session_notify.h"
#include "imap/parser.h"
#include "imap/session/pass.h"
#include "imap/request/excerpts.h"
#include "imap/request/thread_ids.h"
#include "imap/search.h"
#include "imap/session/session.h"
#include "imap/writer.h"

/* What the session is doing. */
enum session_phase {
	PHASE_READ,   /* expects octets of a command */
	PHASE_RUN,    /* a command waits for an ask, or for output to be sent */
	PHASE_UPLOAD, /* a literal waits for room in its upload */
	PHASE_SASL,   /* expects a line of an AUTHENTICATE exchange */
	PHASE_IDLE,   /* expects DONE */
	PHASE_DELAY,  /* a wrong password is answered later */
	PHASE_TLS,    /* waits for the handshake */
	PHASE_CLOSED, /* output is sent, then the connection is closed */
};

/* The selected mailbox. */
struct session_mailbox {
	bool open;
	bool read_only;   /* as the client was told */
	bool examined;    /* by EXAMINE: it never wanted more */
	bool degraded;    /* read-only for want of a majority */
	uint64_t look_ms; /* when IDLE looks for one again */
	uint64_t id;
	uint32_t uidvalidity;
	uint32_t rights; /* enum imap_right */
	struct imap_view *view;
	struct slice *keywords; /* owned; the names are in keyword_text */
	struct buf keyword_text;
	size_t keyword_count;
	struct buf name;                   /* under which it was selected */
	struct session_contexts *contexts; /* may be NULL */
	struct uidset saved;               /* "$" (RFC 5182) */
	struct uidset recent; /* with UIDs that are gone; session_recent.c */
	bool dirty;           /* the local copy has changed since `view` */
	bool rights_changed;  /* and PERMANENTFLAGS with them */
	bool renamed_here;    /* it has gone by this session's RENAME */
	/*
	 * All that happened up to this MODSEQ was told; below that of `view`
	 * while expunges are held back.
	 */
	uint64_t told_modseq;
};

struct imap_session;

typedef void session_resume(struct imap_session *session);

struct list_status;    /* session_list.c */
struct session_fetch;  /* session_fetch.c */
struct fetch_memory;   /* session_fetch.h */
struct session_select; /* session_select.c */
struct session_append; /* session_append.c */

/* How a command ends, kept while the mailbox is synchronised first. */
struct session_end {
	enum imap_status_word word;
	bool modseq;     /* HIGHESTMODSEQ goes before the line */
	struct buf line; /* codes and text, without the tag */
};

/* MODSEQs that the command's own STOREs gave, rising. */
struct session_own {
	uint64_t *modseqs;
	size_t count;
	size_t cap;
};

/* The answer of a SYNC while it is being reported. */
struct session_report {
	struct arena arena;    /* of the answer */
	struct imap_view *now; /* the next view, until expunges are reported */
	struct uidset gone;    /* UIDs whose expunge is still to be reported */
	struct uidset arrived; /* UIDs that are new in the view */
	uint64_t exists;       /* messages that are left after that */
	uint64_t view_modseq;  /* of the view before it */
	bool held;             /* expunges are held back */
	uint32_t from;         /* next UID of sync.changed_uids; 0: none */
	session_resume *then;
};

/* The results of a SEARCH while they are being written. */
struct session_results {
	struct slice mailbox; /* of ESEARCH, with the next two */
	uint32_t uidvalidity;
	bool elsewhere; /* it is not the selected one */
	struct uidset matches;
	struct sort_result sorted; /* of SORT and THREAD */
	struct uidset numbers;
	struct uidset window; /* of `numbers`, for PARTIAL */
	uint64_t modseq;
	struct imap_results_cursor cursor;

	/* With THREADID keys: the search as it runs in this mailbox. */
	struct arena arena;
	struct imap_search_text text;
	struct imap_search *program; /* NULL: the command's */
	uint64_t mailbox_id;
	struct uidset known; /* the UIDs for which it is right */
};

struct imap_session {
	const struct imap_config *config;
	struct imap_port *port;
	struct random *random;
	struct imap_transport transport; /* without its slices */
	bool has_begun;   /* a trace has had the chance to show the command */
	bool may_be_lost; /* the client may have lost step (trace/shown.h) */
	bool relayed;     /* imap_session_relayed_tag */
	struct auth_channel channel;
	char append_limit[40]; /* the capability with its number */

	enum session_phase phase;
	enum imap_state state;
	struct imap_parser *parser;
	struct arena arena; /* of the command under way */
	struct buf out;
	struct buf user;
	unsigned bad; /* in a row */
	unsigned failed_logins;
	bool shutdown;
	bool stopped_by_output; /* `resume` waits for imap_session_sent */
	uint64_t now_ms;
	uint64_t deadline_ms;
	uint64_t login_deadline_ms; /* whatever is said before login */
	uint64_t idle_notify_at_ms; /* IDLE: the next untagged OK */

	bool condstore; /* enabled, by whatever means (RFC 7162 section 3.1) */
	bool qresync;
	bool utf8_accept;
	bool rev2;
	bool administers; /* imap_session_administer */
	bool compressed;
	bool feed_ends; /* the following bytes belong to another layer */
	size_t offered; /* unread bytes that preceded imap_port.arrived */

	struct fetch_memory *fetch_memory; /* may be NULL */
	struct session_mailbox mailbox;
	struct session_notify *notify; /* NULL until NOTIFY is used */
	bool left;              /* another one; the client is to hear of it */
	struct imap_pass *pass; /* the port's; NULL until it is needed */

	struct session_batch *batch; /* batch/batch.h; may be NULL */

	/* the command under way */
	struct imap_command *command;
	struct imap_command *idle_command; /* IDLE's, outside the arena */
	session_resume *resume;
	bool asking;
	struct session_end end;
	struct session_own own;
	struct session_report report;
	struct session_results results;
	bool promises;             /* its OK comes behind what it has done */
	bool looked;               /* for a majority, before refusing */
	struct uidset echo;        /* STORE: told even if nothing changed */
	struct uidset search_uids; /* candidates of SEARCH */
	struct uidset store_uids;  /* of STORE, EXPUNGE, COPY, MOVE */
	struct auth_exchange *auth;
	struct session_fetch *fetch;
	struct session_append *append;
	struct session_multisearch *multisearch; /* in the arena */
	struct session_select *select;
	const struct imap_list *list_args;
	struct imap_list_walk *list_walk;
	struct buf list_after;           /* the last name that came */
	struct arena slice_arena;        /* of one answer of LIST or ROWS */
	struct list_status *list_status; /* session_list.c */
	struct list_status **list_status_end;
	struct arena statuses_arena; /* of one STATUSES */
	size_t statuses_taken;       /* entries of the previous one */
	bool list_stale;     /* the names were read without a majority */
	bool list_exists;    /* one that was listed does */
	bool list_warned;    /* that some data of this LIST is left out */
	bool list_found;     /* a mailbox for the pattern of a GETMETADATA */
	size_t list_longest; /* of the values that its MAXSIZE has left out */
	struct imap_pass_name *foreign_statuses;
	bool passing;         /* the pass has the command */
	bool passing_literal; /* and has not accepted its literal yet */
	bool pass_declined;   /* it has been offered this COPY */

	union {
		struct imap_ask head;
		struct imap_ask_user_keys user_keys;
		struct imap_ask_password password;
		struct imap_ask_list list;
		struct imap_ask_open open;
		struct imap_ask_status status;
		struct imap_ask_statuses statuses;
		struct imap_ask_rows rows;
		struct imap_ask_read read;
		struct imap_ask_structure structure;
		struct imap_ask_search search;
		struct imap_ask_sort sort;
		struct imap_ask_store store;
		struct imap_ask_expunge expunge;
		struct imap_ask_copy copy;
		struct imap_ask_upload upload;
		struct imap_ask_append append;
		struct imap_ask_create create;
		struct imap_ask_delete delete;
		struct imap_ask_rename rename;
		struct imap_ask_subscribe subscribe;
		struct imap_ask_get_acl get_acl;
		struct imap_ask_set_acl set_acl;
		struct imap_ask_rights rights;
		struct imap_ask_quota quota;
		struct imap_ask_set_quota set_quota;
		struct imap_ask_changes changes;
		struct imap_ask_notify notify;
		struct imap_ask_get_metadata get_metadata;
		struct imap_ask_set_metadata set_metadata;
		struct imap_ask_locate locate;
		struct imap_ask_stretch stretch;
		struct imap_ask_excerpts excerpts;
		struct imap_ask_thread_ids thread_ids;
	} ask;
	struct imap_ask_sync sync; /* beside another ask's answer */
	struct imap_ask_turn turn; /* likewise */
	struct imap_ask *asked;    /* one of the three, while `asking` */
	size_t spent;              /* session_spend, since the last answer */
};

/* Names and strings may be UTF-8 on the wire. */
static inline bool session_utf8(const struct imap_session *session)
{
	return session->utf8_accept || session->rev2;
}

/* See imap_port.window. */
static inline size_t session_window(const struct imap_session *session)
{
	return session->port->window ? session->port->window(session->port) : 0;
}

/* ---- session.c ---- */

/*
 * Zeroes session->ask and readies it for `kind`; the caller fills it and calls
 * session_ask, which sends it; the answer lands in `resume`.
 */
void session_ask_new(struct imap_session *session, enum imap_ask_kind kind);
void session_ask(struct imap_session *session, session_resume *resume);

/* Sends an ask whose storage is the caller's. */
void session_send(struct imap_session *session, struct imap_ask *ask,
		  session_resume *resume);

/*
 * Much output waits to be sent: true, and `go_on` runs when it was. To be
 * called wherever a command is about to make more. The same if the command has
 * used up its turn (session_spend): `go_on` runs in a later one.
 */
must_use bool session_wait_output(struct imap_session *session,
				  session_resume *go_on);

/* Lets other sessions run; `go_on` follows after at least `delay_ms`. */
void session_yield(struct imap_session *session, uint32_t delay_ms,
		   session_resume *go_on);

/*
 * Counts work on the loop that gives little or no output. A unit is about the
 * cost of decoding one byte; a turn is a millisecond or two.
 */
#define SESSION_TURN_MAX (1024 * 1024)

static inline void session_spend(struct imap_session *session, size_t units)
{
	session->spent += units;
}

/* Sends session->sync likewise. */
void session_ask_sync(struct imap_session *session, session_resume *resume);

/*
 * Ends the command: "TAG OK NAME completed", NO with a code, or what fits the
 * error. An error whose outcome is unknown closes the connection without a
 * tagged answer if the command writes (`wrote`).
 */
void session_ok(struct imap_session *session);
void session_no(struct imap_session *session, enum imap_code code,
		const char *text);
void session_err(struct imap_session *session, enum err err, bool wrote);
void session_bad(struct imap_session *session, const char *text);

/* session_err for reading messages, where ERR_CANNOT is a failed job. */
void session_read_err(struct imap_session *session, enum err err);

/*
 * The same in two steps, for ends with codes that carry data: begin gives the
 * buffer for codes, then session_end_text.
 */
struct buf *session_end_begin(struct imap_session *session,
			      enum imap_status_word word);
void session_end_text(struct imap_session *session, const char *text);

/* "NAME completed" of the command under way. */
const char *session_completed(struct imap_session *session);

/* Writes the tagged line and makes ready for the next command. */
void session_finish(struct imap_session *session);

/* Runs a command that has been read whole. */
void session_begin_command(struct imap_session *session,
			   struct imap_command *command);

/* How commands are parsed in the present state. */
struct imap_parser_mode session_parser_mode(const struct imap_session *session);

/* Ready for a command in the present state. */
void session_next_command(struct imap_session *session);

/* Drops all that the session has gained since its greeting, except TLS. */
void session_reset(struct imap_session *session);

/* BYE and close. */
void session_bye(struct imap_session *session, enum imap_code code,
		 const char *text);

/* Tell the port, for the log. */
void session_log_command(struct imap_session *session, struct slice refusal);
void session_count_command(struct imap_session *session,
			   enum imap_status_word word);
void session_log_bye(struct imap_session *session, const char *why);

/* Closes without a word: the outcome of a write is unknown. */
void session_drop(struct imap_session *session);

/* ---- session_commands.c ---- */

/* Runs session->command. */
void session_run(struct imap_session *session);

/* The same without offering it to the pass. */
void session_run_here(struct imap_session *session);

/* Capabilities in the present state; for greeting, CAPABILITY and codes. */
#define SESSION_CAPABILITIES_MAX 96
size_t session_capabilities(const struct imap_session *session,
			    const char **names);

/* Why a capability is not offered now, in the command's arena; or NULL. */
const char *session_why_withheld(struct imap_session *session,
				 const char *name);

/* The same, and then ends the command with a NO. */
must_use bool session_refuse_withheld(struct imap_session *session,
				      const char *name);

/* Passwords may be sent: TLS, a local connection, or the operator says so. */
bool session_is_private(const struct imap_session *session);

/* The SASL mechanisms that cannot be used on this connection. */
unsigned session_refused_mechanisms(const struct imap_session *session);

/* CONDSTORE was used: on from now on (RFC 7162 section 3.1). */
void session_enable_condstore(struct imap_session *session);

/* ---- session_auth.c ---- */
void session_run_login(struct imap_session *session);
void session_run_authenticate(struct imap_session *session);
void session_auth_line(struct imap_session *session, struct slice line);
void session_auth_delayed(struct imap_session *session);

/* ---- session_layers.c ---- */
void session_run_compress(struct imap_session *session);
void session_run_unauthenticate(struct imap_session *session);

/* ---- metadata/session_metadata.c ---- */
void session_run_getmetadata(struct imap_session *session);
void session_run_setmetadata(struct imap_session *session);

/*
 * Writes the wanted entries of the answer in session->ask. Returns the size of
 * the longest value that MAXSIZE has left out, or 0.
 */
size_t session_write_metadata(struct imap_session *session,
			      const struct imap_metadata *wanted);

/* Ends a GETMETADATA with OK; `longest` is that size. */
void session_end_getmetadata(struct imap_session *session, size_t longest);

/* ---- session_list.c ---- */
void session_list_metadata(struct imap_session *session);

/* An untagged NO: the command has listed mailboxes without a majority. */
void session_warn_of_old_names(struct imap_session *session);
void session_run_list(struct imap_session *session);
void session_run_status(struct imap_session *session);

/* ---- session_names.c ---- */

/*
 * The LIST line of IMAP4rev2 for the name under which a mailbox is kept (NFC),
 * with OLDNAME if `given` is another (RFC 9051 section 6.3.9.7).
 */
void session_write_name(struct imap_session *session, struct slice name,
			struct slice given);

/* Why the parser found the name not valid; in the command's arena. */
const char *session_name_fault(struct imap_session *session, struct slice raw);

void session_run_create(struct imap_session *session);
void session_run_delete(struct imap_session *session);
void session_run_rename(struct imap_session *session);
void session_run_subscribe(struct imap_session *session);
void session_run_getacl(struct imap_session *session);
void session_run_setacl(struct imap_session *session);
void session_run_myrights(struct imap_session *session);

/* ---- session_quota.c ---- */
void session_run_getquota(struct imap_session *session);
void session_run_setquota(struct imap_session *session);

/* ---- session_select.c ---- */
void session_run_select(struct imap_session *session);
void session_run_close(struct imap_session *session);
void session_run_unselect(struct imap_session *session);

/* Selects the mailbox that OPEN has answered with; writes nothing. */
void session_take_mailbox(struct imap_session *session);

/* The flags for which the user has the right (RFC 4314 section 5.1.1). */
uint32_t session_changeable_flags(const struct session_mailbox *mailbox);

/* Leaves the selected mailbox without a word; nothing if there is none. */
void session_unselect(struct imap_session *session);

/* Leaves it with a CLOSED response. */
void session_leave_for_select(struct imap_session *session);
void session_select_free(struct imap_session *session);

/* Copies the names; true if they differ from those known so far. */
bool session_set_keywords(struct imap_session *session,
			  const struct slice *keywords, size_t count);
void session_write_flags(struct imap_session *session);

/*
 * Before rows are written: they may be newer than what the session knew of the
 * mailbox, and have keywords that it has not heard of. They are told.
 */
void session_name_keywords(struct imap_session *session,
			   const struct imap_ask_rows *answer);

/*
 * There is no majority to change the mailbox with, or there is one again: the
 * client is told if that is news (RFC 9051 section 7.1, READ-ONLY, READ-WRITE).
 */
void session_set_degraded(struct imap_session *session, bool degraded);

/* ---- session_sync.c ---- */

/* Says what happened (without a read index), then session_finish. */
void session_sync_end(struct imap_session *session);

/* Reports what has happened, outside of any command's end. */
void session_sync_now(struct imap_session *session, session_resume *then);

/* Drops a report that is not complete. */
void session_report_free(struct imap_session *session);

/* What a STORE of the command under way did: it is not told as news. */
void session_add_own(struct imap_session *session, const uint64_t *modseqs,
		     size_t count);

/* The command's tagged OK carries HIGHESTMODSEQ, for who uses QRESYNC. */
void session_end_modseq(struct imap_session *session);
void session_run_noop(struct imap_session *session);
void session_begin_idle(struct imap_session *session);
void session_run_idle(struct imap_session *session);
void session_idle_line(struct imap_session *session, struct slice line);
void session_idle_changed(struct imap_session *session);

/*
 * The next deadline of a session that may idle. IDLE looks for a majority, and
 * keeps the connection alive.
 */
uint64_t session_idle_tick(struct imap_session *session);

/*
 * Before a command is refused for want of a majority: true, and it runs again
 * when it is known whether there is one by now.
 */
must_use bool session_look_again(struct imap_session *session);

/*
 * "* VANISHED (EARLIER) ...": without what is still in the view; that is told
 * without EARLIER when its time comes (RFC 7162 section 3.2.10).
 */
void session_write_earlier(struct imap_session *session,
			   struct uidset *vanished);

/* "* n FETCH (FLAGS .. UID .. MODSEQ ..)" */
void session_write_row(struct imap_session *session, const struct imap_row *row,
		       bool with_flags);

/* ---- session_fetch.c ---- */
void session_run_fetch(struct imap_session *session);
void session_fetch_free(struct imap_session *session);

/*
 * Writes FETCH responses that no command has asked for, and goes on at `then`.
 * It sets no \Seen, and skips what cannot be read. Takes `uids` over.
 */
void session_fetch_unasked(struct imap_session *session,
			   const struct imap_fetch_item *items, size_t count,
			   struct uidset *uids, session_resume *then);

/* Frees what FETCH keeps between commands. */
void session_fetch_forget(struct imap_session *session);

/* Its part of imap_session_memory. */
size_t session_fetch_bytes(const struct imap_session *session);

/* A line of FETCH has begun and not ended: perhaps in a literal. */
bool session_fetch_in_line(const struct imap_session *session);

/* ---- session_search.c ---- */
void session_run_search(struct imap_session *session);
void session_search_free(struct imap_session *session);

/* What all searching commands start with. False: it has been refused. */
must_use bool session_search_check(struct imap_session *session);

/* Searches the selected mailbox and ends the command. */
void session_search_selected(struct imap_session *session);

/* Takes the answer in session->ask.search and writes the response. */
void session_search_found(struct imap_session *session);

/* Binds a program to the view. */
must_use enum err session_search_bind(struct imap_session *session,
				      struct imap_search *program,
				      struct arena *arena);

/* ---- session_thread_ids.c ---- */
bool session_search_has_threads(const struct imap_session *session);

/* Asks about the mailbox of session->results. `resume` calls the second. */
void session_search_ask_threads(struct imap_session *session,
				session_resume *resume);
must_use enum err session_search_take_threads(struct imap_session *session);

/* ---- session_multisearch.c ---- */
void session_run_esearch(struct imap_session *session);

/* Sends SEARCH_IN for results.mailbox. */
void session_multisearch_ask(struct imap_session *session,
			     const struct uidset *within,
			     session_resume *resume);

/* Goes on with the next mailbox. */
void session_multisearch_next(struct imap_session *session);

/* ---- session_context.c ---- */
void session_run_cancelupdate(struct imap_session *session);
bool session_context_exists(const struct imap_session *session,
			    struct slice tag);

/* Keeps session->results up to date from now on, or says NOUPDATE. */
void session_context_add(struct imap_session *session,
			 const struct imap_esearch *head);

/* Steps of a report: before the first EXPUNGE, and after everything else. */
void session_contexts_expunge(struct imap_session *session,
			      session_resume *then);
void session_contexts_refresh(struct imap_session *session,
			      session_resume *then);

size_t session_contexts_bytes(const struct imap_session *session);
void session_contexts_free(struct imap_session *session);

/* ---- session_store.c ---- */
void session_run_store(struct imap_session *session);
void session_run_expunge(struct imap_session *session);
void session_run_copy(struct imap_session *session);

/* Fills the request, except for its UIDs. False: the user lacks the rights. */
must_use bool session_fill_store(const struct imap_session *session,
				 const struct imap_store *args,
				 struct imap_ask_store *ask);

/* ---- session_append.c ---- */

/* A literal of APPEND is announced: take it, or refuse the command. */
void session_append_literal(struct imap_session *session);

/* The same after the pass has declined it. */
void session_append_here(struct imap_session *session);

/* Skips the rest of the command. False: the connection was closed instead. */
must_use bool session_append_stop(struct imap_session *session);
void session_append_body(struct imap_session *session, struct slice octets);
void session_append_body_end(struct imap_session *session);
void session_run_append(struct imap_session *session);
/* All that has come of an APPEND is stored, and its end has not come. */
bool session_append_is_stored(const struct imap_session *session);
void session_append_free(struct imap_session *session);

/* ---- session_resume.c ---- */

/*
 * After session_take_mailbox: goes back to the view that the client has from
 * another server, and takes `known`. False: this mailbox does not continue it.
 */
must_use bool session_continue_view(struct imap_session *session,
				    uint32_t uidvalidity, struct uidset *known,
				    uint64_t modseq);

/* ---- session_pass.c ---- */

/* Each offers the command to the pass. True: the pass has taken it. */
must_use bool session_pass_command(struct imap_session *session);
must_use bool session_pass_copy(struct imap_session *session);
must_use bool session_pass_statuses(struct imap_session *session);
must_use bool session_pass_literal(struct imap_session *session);

/* While session->passing. */
void session_pass_body(struct imap_session *session, struct slice bytes);
void session_pass_idle_end(struct imap_session *session);
void session_pass_resume(struct imap_session *session);

bool session_pass_is_selected(const struct imap_session *session);
void session_pass_unselect(struct imap_session *session);
void session_pass_end(struct imap_session *session);

/*
 * The UIDs that a command's set names in the view, in `uids` (initialised
 * here, freed by the caller). False: the command was answered BAD.
 */
must_use bool session_resolve(struct imap_session *session,
			      const struct imap_seqset *set,
			      struct uidset *uids);

/* The list in parentheses, as this session sees it (session_sync.c). */
void session_write_row_flags(struct imap_session *session,
			     const struct imap_row *row);

/* ---- session_recent.c ---- */

/*
 * The session is about to be told of the UIDs from `first` to below `uidnext`.
 * `stored` is the `recent` of the port's answer.
 */
void session_take_recent(struct imap_session *session, uint32_t stored,
			 uint32_t first, uint32_t uidnext);

/* The RECENT response, unless the session speaks IMAP4rev2. */
void session_write_recent(struct imap_session *session);

/* For STATUS. */
uint32_t session_count_recent(struct imap_session *session,
			      const struct imap_ask_status *answer);

#endif
