/*
 * Sieve (RFC 5228): a compiler and an interpreter. Neither does I/O or reads a
 * clock. A run only decides; the caller carries out the actions.
 *
 * All text is UTF-8, mailbox names included.
 */
#ifndef SIEVE_SIEVE_H
#define SIEVE_SIEVE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/attr.h"
#include "base/buf.h"
#include "base/digest.h"
#include "base/err.h"
#include "base/slice.h"
#include "mail/date.h"

/* The extensions, as the SIEVE capability of ManageSieve lists them. */
#define SIEVE_EXTENSIONS                                                  \
	"body comparator-i;ascii-numeric copy date duplicate "            \
	"encoded-character envelope ereject fileinto imap4flags include " \
	"index mailbox regex reject relational special-use subaddress "   \
	"vacation vacation-seconds variables editheader enotify "         \
	"environment extracttext foreverypart ihave mboxmetadata mime "   \
	"servermetadata spamtest spamtestplus virustest"

/* Limits of a script; the compiler refuses more. */
#define SIEVE_SCRIPT_MAX (1024 * 1024)        /* bytes of source */
#define SIEVE_NESTING_MAX 32                  /* of blocks, and of tests */
#define SIEVE_VARIABLES_MAX 255               /* names in one script */
#define SIEVE_COMPILED_MAX (16 * 1024 * 1024) /* bytes, with its regexes */

/* Limits of a run; a script that exceeds one fails. */
#define SIEVE_ACTIONS_MAX 32
#define SIEVE_REDIRECTS_DEFAULT 4 /* for sieve_env.redirects_max */
#define SIEVE_DUPLICATES_MAX 32   /* ids that "duplicate" tests */
#define SIEVE_INCLUDES_MAX 255
#define SIEVE_INCLUDE_DEPTH_MAX 10
#define SIEVE_EXPANDED_MAX (8 * 1024 * 1024) /* bytes of one command */
#define SIEVE_WORK_MAX 500000000 /* of each script; about a byte compared */

#define SIEVE_VALUE_MAX (1024 * 1024)     /* bytes of a variable */
#define SIEVE_PART_MAX (16 * 1024 * 1024) /* bytes matched in one piece */
#define SIEVE_FIELD_MAX (64 * 1024)       /* bytes of a value of addheader */

/* Further notifications, and further keywords of an action, are left out. */
#define SIEVE_NOTIFICATIONS_MAX 8
#define SIEVE_FLAGS_MAX 4096 /* bytes, with a space after each keyword */

/* Longer periods are shortened. */
#define SIEVE_VACATION_SECONDS_MAX (90 * 86400)
#define SIEVE_DUPLICATE_SECONDS_MAX (7 * 86400)

/* Compiling */

/* Immutable: any number of threads may run it at once. */
struct sieve_script;

#define SIEVE_ERROR_MAX 256

struct sieve_error {
	uint32_t line; /* from 1; 0 if the error is not on a line */
	char text[SIEVE_ERROR_MAX]; /* one line of printable UTF-8, no "line 3"
				     */
};

/*
 * Compiles `source`, which is not needed afterwards. `name` appears in results.
 * Scripts that it includes are not looked at. Large scripts take milliseconds.
 *
 * ERR_SYNTAX, ERR_LIMIT: see *error_r.
 */
must_use enum err sieve_compile(struct slice name, struct slice source,
				struct sieve_script **script_r,
				struct sieve_error *error_r);

/*
 * The same for a script that is already stored, and may come from another
 * server. Only bad grammar and the limits are errors. A command or test that
 * cannot be compiled is skipped when a run reaches it (sieve_result.skipped).
 */
must_use enum err sieve_compile_tolerant(struct slice name, struct slice source,
					 struct sieve_script **script_r,
					 struct sieve_error *error_r);

/* A script starts with one reference. Any thread may take or drop one. */
struct sieve_script *sieve_script_ref(struct sieve_script *script);
void sieve_script_unref(struct sieve_script **scriptp); /* NULL is allowed */

/* Bytes that it occupies, for the limit of a cache. */
size_t sieve_script_memory(const struct sieve_script *script);

/* What a script may call for. An included script may call for anything. */
enum sieve_need {
	SIEVE_NEEDS_BODY = 1 << 0,
	SIEVE_NEEDS_INCLUDE = 1 << 1,
	SIEVE_NEEDS_MAILBOXES = 1 << 2, /* or their metadata */
	SIEVE_NEEDS_DUPLICATE = 1 << 3,
	SIEVE_NEEDS_ADDRESSES = 1 << 4, /* sieve_env.addresses, for vacation */
};
unsigned sieve_script_needs(const struct sieve_script *script);

/* Running */

struct sieve_message {
	struct slice header;    /* the start of the message, or all of it */
	uint64_t size;          /* of the whole message */
	struct slice sender;    /* MAIL FROM without <>; empty: the null path */
	struct slice recipient; /* RCPT TO without <>, with its +detail */
	/* Names the address that the MTA has expanded. It may be empty. */
	struct slice recipient_header;
	struct slice
		original; /* ORCPT, only for the test "envelope"; or empty */
};

/*
 * What a script can find out. A NULL function means "there is none".
 *
 * An error other than those named ends the whole run, and sieve_run returns
 * it. Runs have no side effects, so the caller may fetch what was missing and
 * run again, or defer the message.
 */
struct sieve_host {
	/*
	 * Reads bytes of the message that sieve_message.header lacks.
	 * ERR_END: the host does not have them, which fails the script.
	 */
	enum err (*read)(void *arg, uint64_t offset, void *out, size_t len);

	/*
	 * Gives the run a reference to a script of the user, or of the site if
	 * `global`. ERR_NOTFOUND. ERR_SYNTAX: it does not compile, see
	 * *error_r.
	 */
	enum err (*include)(void *arg, struct slice name, bool global,
			    struct sieve_script **script_r,
			    struct sieve_error *error_r);

	/* The mailbox exists, and the user may file messages into it. */
	enum err (*mailbox_exists)(void *arg, struct slice mailbox,
				   bool *exists_r);

	/*
	 * Likewise, and it has the attribute `use`, such as "\Junk" in any
	 * case. If `mailbox` is empty, any of the user's own mailboxes counts.
	 */
	enum err (*special_use_exists)(void *arg, struct slice mailbox,
				       struct slice use, bool *exists_r);

	/* An earlier delivery recorded `key`, and the record has not expired.
	 */
	enum err (*duplicate)(void *arg, const struct sha256 *key,
			      bool *seen_r);

	/*
	 * An annotation that the user may read, valid until the next call.
	 * An empty `mailbox` is the server. `name` is in lower case.
	 * ERR_NOTFOUND.
	 */
	enum err (*metadata)(void *arg, struct slice mailbox, struct slice name,
			     struct slice *value_r);

	/* Bytes of `local` that name a user or alias of the site; or 0. */
	size_t (*name_length)(void *arg, struct slice local,
			      struct slice domain);
};

/* Where a spam or virus scanner leaves its verdict (RFC 5235). */
struct sieve_scanner {
	const char *header;  /* "Name" or "Name: regex"; NULL: there is none */
	const char *max;     /* the top score: a number, or like `header` */
	char *const *values; /* instead of scores: "5=Infected" */
	size_t value_count;
};

/* False: the reason was appended to `why`. `top` is the highest result. */
bool sieve_scanner_check(const struct sieve_scanner *scanner, unsigned top,
			 struct buf *why);

#define SIEVE_SPAM_TOP 10
#define SIEVE_VIRUS_TOP 5

struct sieve_env {
	const struct sieve_host *host; /* NULL is allowed */
	void *arg;
	struct mail_date now; /* its zone is the local one */

	/* The user's addresses besides the recipient, for vacation. */
	const struct slice *addresses;
	size_t address_count;

	struct slice default_mailbox; /* where "keep" files; empty: INBOX */
	struct slice separators;      /* of user+detail; empty: "+" */
	unsigned redirects_max;       /* 0 makes "redirect" an error */

	/*
	 * Runs after all scripts, even if the message is no longer kept. Its
	 * only action may be "vacation". NULL: none.
	 */
	const struct sieve_script *epilogue;

	struct slice hostname; /* for "environment" */
	struct slice version;
	struct sieve_scanner spam;
	struct sieve_scanner virus;
	/* Fields that editheader leaves alone; spaces separate names. */
	char *const *protected_headers;
	size_t protected_count;

	/*
	 * 0: each script may use SIEVE_WORK_MAX, which takes up to a second or
	 * so. Otherwise sieve_run returns ERR_BUSY once all scripts together
	 * have used this much. For fuzzing.
	 */
	uint64_t work_trial;
};

enum sieve_action_kind {
	SIEVE_STORE, /* keep or fileinto */
	SIEVE_REDIRECT,
	SIEVE_REJECT,
	SIEVE_VACATION,
	SIEVE_NOTIFY,
};

struct sieve_store {
	bool keep;            /* into the default mailbox, not `mailbox` */
	struct slice mailbox; /* as the user names it in IMAP */
	bool create;
	bool own_only; /* a skipped rule might have kept it from others */
	struct slice special_use; /* RFC 8579: try this first; or empty */
	/* Valid IMAP flags, each once. System flags are spelled "\Seen". */
	const struct slice *flags;
	size_t flag_count;
	/* The start of the first keyword beyond SIEVE_FLAGS_MAX; or empty. */
	struct slice left_out;
};

struct sieve_redirect {
	struct slice address; /* local@domain, safe between < and > */
	/* From a job: the only address in From of an edited header; or empty.
	 */
	struct slice author;
};

struct sieve_reject {
	struct slice reason;
	bool extended; /* ereject */
};

/* Present only if a reply is due, provided that `key` has no record. */
struct sieve_vacation {
	struct sha256 key; /* of the handle and the sender; not of the user */
	uint32_t seconds;  /* how long to keep the record; 0: always reply */
	struct slice to;   /* safe between < and >; send with a null path */
	struct slice from; /* the rest is for sieve_compose_vacation */
	struct slice subject;
	struct slice reason;
	bool mime;
};

/* A notification by mail to one recipient (RFC 5436). */
struct sieve_notify {
	struct slice recipient; /* safe between < and > */
	struct slice id;        /* for denotify; its data may be NULL */
	unsigned importance;    /* 1 is high, 3 is low */
	struct slice from;      /* the rest is for sieve_compose_notify */
	struct slice uri;
	struct slice subject; /* if the data is NULL, that of `uri` */
	struct slice body;    /* likewise */
};

struct sieve_action {
	enum sieve_action_kind kind;
	struct slice script; /* its name; empty for the implicit keep */
	uint32_t line;
	/*
	 * What replaces the first sieve_result.header_size bytes of the
	 * message, after editheader. Empty: the message is unchanged.
	 */
	struct slice header;
	struct slice subject; /* of one that sends a reply: for its reply_env */
	union {
		struct sieve_store store;
		struct sieve_redirect redirect;
		struct sieve_reject reject;
		struct sieve_vacation vacation;
		struct sieve_notify notify;
	};
};

/* The action stores or sends the message itself. */
static inline bool sieve_delivers(const struct sieve_action *action)
{
	return action->kind == SIEVE_STORE || action->kind == SIEVE_REDIRECT;
}

/* An id to record once the delivery has succeeded (RFC 7352). */
struct sieve_duplicate {
	struct sha256 key; /* of the handle and the id; not of the user */
	uint32_t seconds;  /* the record expires this long after now */
};

/*
 * Without a STORE, REDIRECT or REJECT the message is discarded. There is at
 * most one STORE for each name, one REJECT and one VACATION. Beside a REJECT,
 * actions other than NOTIFY are from earlier scripts, such as a site's archive
 * copy. The result borrows nothing.
 */
struct sieve_result {
	struct sieve_action *actions;
	size_t action_count;
	struct sieve_duplicate *duplicates;
	size_t duplicate_count;

	/* The actions may differ for another address of the same user. */
	bool read_recipient;

	bool epilogue_replies; /* the last action is from the epilogue */

	/* Why "vacation" gave no action, in a few words; or NULL. */
	const char *no_reply;

	/* The first "discard" that was run; the line is 0 if none was. */
	struct slice discard_script;
	uint32_t discard_line;

	/* A script failed: its actions are left out, and there is a keep. */
	bool failed;
	struct slice failed_script;
	struct sieve_error error;

	/* The first rule that was left out, while the script went on. */
	bool skipped;
	struct slice skipped_script;
	struct sieve_error skipped_error;

	size_t header_size; /* of the original, if an action has a header */
	uint64_t work;
	struct arena arena;
};

/*
 * Runs the scripts in order: the site's "before" scripts, the user's, and the
 * site's "after" scripts. NULL entries are skipped. As in Pigeonhole, the next
 * script runs only while the message is still kept, and only the last keep
 * stores it. The flags of imap4flags carry over; variables do not.
 *
 * A failing script is not an error: see sieve_result.failed. Errors are those
 * of the host, and ERR_BUSY. Call sieve_result_fini in either case.
 */
must_use enum err sieve_run(struct sieve_script *const *scripts, size_t count,
			    const struct sieve_message *message,
			    const struct sieve_env *env,
			    struct sieve_result *result_r);
void sieve_result_fini(struct sieve_result *result);

/* Appends one line of printable text for each action, and for a failure. */
void sieve_describe(const struct sieve_result *result, struct buf *out);

/*
 * Whether every rule of the script can take effect in this environment, of
 * whose host only `include` is called, for global scripts. `can_send`: the site
 * has a relay. False: *why_r has the first rule that cannot, and the cure.
 */
bool sieve_forecast(const struct sieve_script *script,
		    const struct sieve_env *env, bool can_send,
		    struct sieve_error *why_r);

/* Replies. Whatever the input, lines end in CRLF and no header is broken. */

struct sieve_reply_env {
	struct mail_date now;
	struct slice host;   /* this server's name */
	struct slice unique; /* the Message-ID is <unique@host> */
	struct slice
		postmaster;   /* sends reject notices; empty: postmaster@host */
	struct slice subject; /* by sieve_reply_subject */
};

#define SIEVE_SUBJECT_MAX 1024

/* Appends the decoded subject of a message, as far as a reply repeats it. */
void sieve_reply_subject(struct slice header, struct buf *out);

/* Appends the whole reply (RFC 5230 section 5). */
void sieve_compose_vacation(const struct sieve_vacation *vacation,
			    const struct sieve_message *message,
			    const struct sieve_reply_env *env, struct buf *out);

/* Appends the whole notification. `owner` is the user's address. */
void sieve_compose_notify(const struct sieve_notify *notify, struct slice owner,
			  const struct sieve_reply_env *env, struct buf *out);

/*
 * Appends a notice for message->sender (RFC 5429 section 2.1.1), to send with
 * a null path. It is under 48 KiB. False, and nothing is appended: the sender
 * is null or invalid.
 */
bool sieve_compose_reject(const struct sieve_reject *reject,
			  const struct sieve_message *message,
			  const struct sieve_reply_env *env, struct buf *out);

/*
 * Appends a delivery status notification (RFC 3464) for message->sender: the
 * copy for `member` of the group message->recipient was not sent. `reason` is
 * an SMTP reply, or else says that the time is over. It is under 48 KiB.
 */
void sieve_compose_bounce(struct slice member, struct slice reason,
			  const struct sieve_message *message,
			  const struct sieve_reply_env *env, struct buf *out);

/*
 * Appends the reason as one line of printable ASCII, at most 400 bytes, to
 * follow "550 5.7.1 ". False if characters had to be replaced or cut off: RFC
 * 5429 then wants a notice for "reject", but still the reply for "ereject".
 */
bool sieve_reject_text(const struct sieve_reject *reject, struct buf *out);

#endif
