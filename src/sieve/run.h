/*
 * The state of one sieve_run, shared by the files of the interpreter.
 *
 * Nothing returns an error: a failure halts the run, and loops end when they
 * see that. What a function returns after a halt means nothing.
 */
#ifndef SIEVE_RUN_H
#define SIEVE_RUN_H

#include "mail/address.h"
#include "mail/charset.h"
#include "mail/mime.h"
#include "sieve/script.h"

enum sieve_state {
	SIEVE_RUNNING,
	SIEVE_RETURNED, /* from the innermost script */
	SIEVE_BREAKING, /* out of run->breaks loops */
	SIEVE_STOPPED,
	SIEVE_FAILED,  /* the script's fault: result->error */
	SIEVE_ABORTED, /* the host's: run->err */
};

/* A header field, and what has been derived from it. */
struct sieve_field {
	struct slice name;
	struct slice raw;
	struct slice whole;
	struct slice text; /* decoded; its data is NULL until then */
	bool parsed;
	struct mail_address *addresses;
};

/* The header of the message or of a part. */
struct sieve_header {
	struct slice text;  /* with its empty line */
	struct buf storage; /* of the text, if it is not the original's */
	bool indexed;
	struct buf fields;  /* struct sieve_field */
	struct arena arena; /* what is derived from them */
};

/* A script that is running, at the top or included. */
struct sieve_frame {
	struct sieve_frame *parent;
	const struct sieve_script *script;
	bool global;
	unsigned depth;
	struct buf *locals;
	struct buf **variables; /* by number: a local, or a global */
	struct buf matched;     /* the match variables, one after another */
	size_t match_ends[SIEVE_CAPTURES_MAX];
	size_t match_count;
};

struct sieve_global {
	struct sieve_global *next;
	struct slice name;
	struct buf value;
};

struct sieve_included {
	struct sieve_included *next;
	struct slice name;
	bool global;
};

/* An id that "duplicate" has tested. */
struct sieve_tracked {
	struct sieve_tracked *next;
	struct sha256 key;
	bool seen;
	uint32_t seconds; /* 0: nothing is to be recorded */
};

/* What starts afresh with each script of the sequence. */
struct sieve_stage {
	size_t first_action;
	bool keep_cancelled;
	bool kept; /* by an explicit "keep", which `keep` describes */
	struct sieve_action keep;
	size_t keep_position; /* the number of actions before it */
	bool vacation;        /* was run, whether or not a reply is due */
	bool rejected;
	bool skipped; /* a rule that might have stored the message */
	unsigned includes;
	struct sieve_included *included;
	struct sieve_global *globals;
	size_t global_count;
	struct sieve_tracked *tracked;
	size_t tracked_count;
};

struct sieve_body;
struct sieve_salvage;

struct sieve_run {
	const struct sieve_message *message;
	const struct sieve_env *env;
	const struct sieve_host *host; /* never NULL */
	struct sieve_result *result;

	enum sieve_state state;
	enum err err;
	struct sieve_work work;
	struct sieve_stage stage;
	struct sieve_frame *frame;
	uint32_t line;
	struct buf flags;      /* the internal variable of imap4flags */
	struct buf actions;    /* struct sieve_action */
	struct buf duplicates; /* struct sieve_duplicate */

	bool undecided; /* the last test depends on one that was skipped */
	bool doubtful;  /* a skipped rule might have prevented what follows */
	const struct mime_part *part; /* of the innermost loop; or NULL */
	uint64_t breaks;

	bool measured;               /* by sieve_header_measure */
	bool has_body;               /* the header ends with an empty line */
	struct sieve_header top;     /* of the message, as edited so far */
	struct sieve_header inner;   /* of one of its parts */
	struct sieve_header *header; /* the one that tests see */
	bool edited;                 /* `top` has changed since `retained` */
	struct slice retained; /* the edited header in the result; or empty */

	struct buf window; /* the bytes that the host gave last */
	uint64_t window_offset;
	const struct mime_part *root; /* once it is parsed */
	struct sieve_salvage *salvage;
	struct sieve_body *body;
	struct mail_charsets charsets;

	struct arena arena;   /* lasts for the run */
	struct arena scratch; /* lasts for one command or test */
	struct buf text;      /* lasts until the next call */
};

struct sieve_slices {
	struct slice *items;
	size_t count;
};

/* run.c */

static inline bool sieve_running(const struct sieve_run *run)
{
	return run->state == SIEVE_RUNNING;
}

/* Fails the script at the current line, unless the run has halted already. */
void sieve_fail(struct sieve_run *run, const char *fmt, ...) printf_like(2, 3);

/* Reports that the current rule is left out. The script goes on. */
void sieve_skip(struct sieve_run *run, const char *fmt, ...) printf_like(2, 3);

/* Runs a bad command or test (enum sieve_bad). */
void sieve_run_bad(struct sieve_run *run, const struct sieve_node *node);

/* Ends the run if `err`, the answer of the host, is an error. */
bool sieve_host_ok(struct sieve_run *run, enum err err);

/* Fails the script, or ends a trial with ERR_BUSY. */
void sieve_out_of_work(struct sieve_run *run);

/* Charges the budget. False: the run has halted, for this or another reason. */
static inline bool sieve_spend(struct sieve_run *run, uint64_t amount)
{
	if (!sieve_work_spend(&run->work, amount))
		sieve_out_of_work(run);
	return sieve_running(run);
}

/* variables.c */

/* Makes `frame`, whose script is set, the current one; and ends that. */
void sieve_frame_enter(struct sieve_run *run, struct sieve_frame *frame);
void sieve_frame_leave(struct sieve_run *run);

/* The string with its variables expanded, until the next command or test. */
struct slice sieve_expand(struct sieve_run *run,
			  const struct sieve_string *string);
struct sieve_slices sieve_expand_list(struct sieve_run *run,
				      const struct sieve_list *list);

/* Likewise the string of a tag. Its data is NULL if the node lacks the tag. */
struct slice sieve_expand_option(struct sieve_run *run,
				 const struct sieve_node *node,
				 enum sieve_tag tag);

/* Assigns to the variable of "set" or "extracttext"; to match variables. */
void sieve_set(struct sieve_run *run, const struct sieve_node *node);
void sieve_set_matched(struct sieve_run *run,
		       const struct sieve_captures *captures);

/* flags.c */

/* setflag, addflag, removeflag, mark and unmark. */
void sieve_change_flags(struct sieve_run *run, const struct sieve_node *node);

/* Sets the flags of a keep or fileinto. `node` is NULL for the implicit keep.
 */
void sieve_store_flags(struct sieve_run *run, const struct sieve_node *node,
		       struct sieve_store *store);

/* Tests the variables that the node names, or the internal one. */
bool sieve_test_hasflag(struct sieve_run *run, const struct sieve_node *node);

/* fields.c */

/* Gives a header another text, which it borrows; and frees the header. */
void sieve_header_set(struct sieve_header *header, struct slice text);
void sieve_header_fini(struct sieve_header *header);

/* Sets run->top and the result's header_size, once. False: the run halted. */
bool sieve_header_measure(struct sieve_run *run);

/* Fails the script if a limit may have left words of the field encoded. */
void sieve_check_decoded(struct sieve_run *run, const struct sieve_field *field,
			 struct slice decoded);

/* The next field of that name after `field`, or the first if that is NULL. */
struct sieve_field *sieve_field_next(struct sieve_run *run, struct slice name,
				     struct sieve_field *field);

/* Its value as UTF-8, trimmed, without line ends or NUL. */
struct slice sieve_field_text(struct sieve_run *run, struct sieve_field *field);
const struct mail_address *sieve_field_addresses(struct sieve_run *run,
						 struct sieve_field *field);

/* Appends a raw value in the form of sieve_field_text, but not trimmed. */
void sieve_decode_value(struct slice raw, struct mail_charsets *charsets,
			struct buf *out);

/* `c` separates a user from a detail. */
bool sieve_is_separator(const struct sieve_run *run, uint8_t c);

/* As sieve_host.name_length. */
size_t sieve_name_length(struct sieve_run *run, struct slice local,
			 struct slice domain);

/*
 * The user of "user+detail". The detail's data is NULL if there is none. A name
 * that the site knows is never split.
 */
struct slice sieve_split_detail(struct sieve_run *run, struct slice local,
				struct slice domain, struct slice *detail_r);

/* matcher.c: compares the values of a test with its keys. */

struct sieve_matcher {
	struct sieve_run *run;
	const struct sieve_node *node;
	const struct sieve_list *source; /* of the keys, for their regexes */
	struct sieve_slices keys;
	uint64_t count;
	bool hit;
};

/* Begins a test: expands its keys. */
struct sieve_matcher sieve_matcher(struct sieve_run *run,
				   const struct sieve_node *node,
				   const struct sieve_list *keys);

/* More values can still change the result. */
static inline bool sieve_matcher_open(const struct sieve_matcher *matcher)
{
	return !matcher->hit && sieve_running(matcher->run);
}

/* Takes each value, which is not kept; then gives the result. */
void sieve_matcher_feed(struct sieve_matcher *matcher, struct slice value);
bool sieve_matcher_result(struct sieve_matcher *matcher);

/* tests.c, body.c, duplicate.c */

/* Evaluates any test; the next ones evaluate one kind. */
bool sieve_test(struct sieve_run *run, const struct sieve_node *node);
bool sieve_test_body(struct sieve_run *run, const struct sieve_node *node);
void sieve_body_free(struct sieve_body **bodyp);
bool sieve_test_duplicate(struct sieve_run *run, const struct sieve_node *node);

/* The script has succeeded: adds the ids that it tested to the result. */
void sieve_commit_duplicates(struct sieve_run *run);

/* The digest of a list of strings, in which no two lists look alike. */
void sieve_digest(const struct slice *parts, size_t count,
		  struct sha256 *key_r);

/* The field that :index selects (RFC 5260 section 6), or else the first. */
struct sieve_field *sieve_indexed_field(struct sieve_run *run,
					const struct sieve_node *node);

/* environment.c, scanner.c */

/* "environment"; the four tests of annotations; spamtest and virustest. */
bool sieve_test_environment(struct sieve_run *run,
			    const struct sieve_node *node);
bool sieve_test_metadata(struct sieve_run *run, const struct sieve_node *node);
bool sieve_test_scanner(struct sieve_run *run, const struct sieve_node *node);

/* editheader.c */

/* addheader and deleteheader. */
void sieve_edit_header(struct sieve_run *run, const struct sieve_node *node);

/* The value of sieve_action.header for an action that is taken now. */
struct slice sieve_edited_header(struct sieve_run *run);

/* notify.c */

/* The commands, and the two tests of methods. */
void sieve_notify(struct sieve_run *run, const struct sieve_node *node);
void sieve_denotify(struct sieve_run *run, const struct sieve_node *node);
bool sieve_test_method(struct sieve_run *run, const struct sieve_node *node);

/* compose.c */

/* Appends a field with a valid name and any text, folded or encoded. */
void sieve_add_field(struct slice name, struct slice text, struct buf *out);

/* actions.c, vacation.c */

/* Each runs the commands of its kind; sieve_store is keep and fileinto. */
void sieve_store(struct sieve_run *run, const struct sieve_node *node);
void sieve_redirect(struct sieve_run *run, const struct sieve_node *node);
void sieve_reject(struct sieve_run *run, const struct sieve_node *node);
void sieve_vacation(struct sieve_run *run, const struct sieve_node *node);

/* The message has an Auto-Submitted field other than "no". */
bool sieve_is_auto_submitted(struct sieve_run *run);

/* The current script of the sequence has added such an action. */
bool sieve_stage_has(const struct sieve_run *run, enum sieve_action_kind kind);

/* Adds the keep that ends the sequence, explicit or implicit. */
void sieve_final_keep(struct sieve_run *run);

/* A new action of the current command; NULL if there are too many. */
struct sieve_action *sieve_action_add(struct sieve_run *run,
				      enum sieve_action_kind kind);
size_t sieve_actions_of_kind(const struct sieve_run *run,
			     enum sieve_action_kind kind);

static inline size_t sieve_action_count(const struct sieve_run *run)
{
	return run->actions.len / sizeof(struct sieve_action);
}

static inline struct sieve_action *sieve_action_at(const struct sieve_run *run,
						   size_t i)
{
	return (struct sieve_action *)(void *)run->actions.data + i;
}

/* Work for each byte that the result keeps until the end. */
#define SIEVE_RETAIN_WORK 50

/* A copy that lives as long as the result. */
static inline struct slice sieve_retain(struct sieve_run *run,
					struct slice text)
{
	return arena_slice(&run->result->arena, text);
}

#endif
