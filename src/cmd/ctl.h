/*
 * murderctl: what its files share.
 */
#ifndef CMD_CTL_H
#define CMD_CTL_H

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>

#include "cmd/admin_client.h"
#include "cmd/ctl_printable.h"
#include "cmd/ctl_show.h"
#include "io/text_file.h"

/* Exit status: see murderctl(8). */
enum ctl_status {
	CTL_DONE = 0,
	CTL_NOT_DONE = 1,
	CTL_USAGE = 2,
	CTL_UNKNOWN = 3, /* the connection was lost midway */
};

/* The dry run of a command that cannot be undone (cmd/confirm/). */
struct ctl_dry_run {
	enum {
		CTL_FINDS_NOTHING, /* it has not run, or has failed */
		CTL_FINDS_NO_WORK, /* the command ends, with `result` */
		CTL_FINDS_NO_LOSS,
		CTL_FINDS_LOSS,
	} finding;
	json_t *result;
	json_t *limits; /* arguments that are added to the real request */

	/* Requests become previews, and a runner prints no result. */
	bool sends_previews;
	bool precedes_question; /* it runs although --dry-run was not given */
	bool is_confirmed;      /* it was shown, and the answer was yes */

	/* private */
	struct buf action;
	json_t *preview;
	bool is_unavailable;
};

struct ctl {
	struct admin_client client;
	const char *socket; /* its path */
	bool json;          /* print objects, not text */
	bool terminal;      /* standard output is one: progress is drawn */
	struct ctl_dry_run dry;
	enum ctl_status shortfall; /* of ctl_shortfall; CTL_DONE: none */
	struct buf shortfall_text;
};

/* ---- ctl_call.c ---- */

/* Of an answer; "" and 0 if it has none. */
const char *ctl_text(const json_t *object, const char *key);
uint64_t ctl_number(const json_t *object, const char *key);

/* On a line of standard output. */
void ctl_print_json(const json_t *object);

/* ctl_print_json, with the command's shortfall so far. */
void ctl_print_marked(const struct ctl *ctl, const json_t *result);

/* Tells what is wrong with the command line, and returns CTL_USAGE. */
#define ctl_misuse(...) ((void)tell(__VA_ARGS__), CTL_USAGE)

/* Prints the "warning" of a result, if it has one. */
void ctl_print_warning(const json_t *result);

/*
 * The command has left something undone. However its runner ends, murderctl
 * then prints the text and does not exit with 0. ctl_print_result adds it to
 * JSON, as the daemon does (admin_shortfall).
 */
void ctl_shortfall(struct ctl *ctl, const char *fmt, ...) printf_like(2, 3);

/* The same if the daemon has said so of this result. ctl_call does it. */
void ctl_take_shortfall(struct ctl *ctl, const json_t *result);

/*
 * After a result without a shortfall, on the same connection. The silence of a
 * daemon that never reports one proves nothing, so the outcome is then unknown.
 */
void ctl_doubt_silence(struct ctl *ctl);

/* For a step whose shortfall a later step makes up for. */
void ctl_forget_shortfall(struct ctl *ctl);

/* Prints the shortfall, and gives the exit status for a runner's `status`. */
enum ctl_status ctl_conclude(struct ctl *ctl, enum ctl_status status);

/* False: some of standard output was lost, and the error was printed. */
must_use bool ctl_flush_output(void);

/* Behind a request that failed: the daemon has closed the connection. */
must_use enum err ctl_reconnect(struct ctl *ctl);

/*
 * Sends a request and reads to its answer. On the way progress is drawn, lines
 * that are told are printed (as JSON: "told" of the result), and a question
 * goes to the terminal. `args` are taken over. The answer's `result` is the
 * caller's to free; on a failure the text was printed. CTL_DONE means that
 * there is a result, which may have a shortfall.
 */
enum ctl_status ctl_call(struct ctl *ctl, const char *command, json_t *args,
			 json_t **result_r);

/*
 * A request whose output comes in pieces, each a line of progress for `print`.
 * Gives the answer of a success. `what` is incomplete after a failure.
 */
enum ctl_status ctl_stream(struct ctl *ctl, const char *command, json_t *args,
			   bool (*print)(const json_t *progress),
			   const char *what, json_t **answer_r);

/* Prints the question with "? [y/N]"; only "y" and "yes" are a yes. */
bool ctl_ask(const struct ctl *ctl, const char *question);

/* Prints what a failed answer says, as text or JSON. */
void ctl_print_failure(const struct ctl *ctl, const json_t *answer);

/*
 * The same for a command that may go on. As JSON, it is printed at exit; if a
 * result or another failure follows, it goes to standard error as text instead.
 */
void ctl_note_failure(const struct ctl *ctl, const json_t *answer);

/* The exit status for a failed answer. */
enum ctl_status ctl_failure_status(const json_t *answer);

/*
 * "[######....] 42 %  what" on standard error, in place; only `what` if nobody
 * knows how much there is (0).
 */
void ctl_draw_progress(const struct ctl *ctl, uint64_t done, uint64_t all,
		       const char *what);
void ctl_end_progress(const struct ctl *ctl);

/* ---- ctl_password.c ---- */

#define CTL_PASSWORD_SIZE (1024 + 2) /* with the end of a line, and a 0 */

/*
 * Asks for it at the terminal, `twice` for a new one; else reads one line of
 * standard input, and nothing behind it. False: why was printed. Wipe it.
 */
must_use bool ctl_read_password(char password[static CTL_PASSWORD_SIZE],
				bool twice);

/* ---- ctl_backend.c ---- */

/*
 * Sets "ca" to the certificates in a PEM file, or to "" for an empty path.
 * False: the reason was printed.
 */
must_use bool ctl_add_ca(json_t *args, const char *path);

/* ---- results as text ---- */

/* Prints the result of one command as text. */
typedef void ctl_printer(const json_t *result);

/* Prints a result as JSON, or else with `print`. */
void ctl_print_result(const struct ctl *ctl, const json_t *result,
		      ctl_printer *print);

/* The same with a template. */
void ctl_show_result(const struct ctl *ctl, const json_t *result,
		     const char *form);

/* Those that need more than a template. The others stand in their rows. */
ctl_printer ctl_print_certificate;
ctl_printer ctl_print_collections;
ctl_printer ctl_print_config;
ctl_printer ctl_print_deleted_entries;
ctl_printer ctl_print_dns;
ctl_printer ctl_print_explanation;
ctl_printer ctl_print_loaded;
ctl_printer ctl_print_reload;
ctl_printer ctl_print_script;
ctl_printer ctl_print_scripts;
ctl_printer ctl_print_unexpunged;
ctl_printer ctl_print_user;
ctl_printer ctl_print_verify;

/* The "failures" of a result, on standard error. */
ctl_printer ctl_print_failed_folders;

/* Parts of templates that several files share. */
#define CTL_MAILBOX "{if has:user}{user} {folder}{else}{name}{end}"
#define CTL_UNRECONCILED                                                    \
	"{if quarantined}, {#quarantined} quarantined in this cluster{end}" \
	"{if left}, {#left} left unresolved{end}"                           \
	"{if refused}, {#refused} refused{end}"
#define CTL_USER_MOVE                                                      \
	"{?shared|shared folder }{name} from group {#from} to group {#to}" \
	"{if has:bytes} ({size:bytes}){end}\n"

/* ---- Cyrus's list of mailboxes ---- */

#define CTL_WORDS_MAX 8 /* its name, a file, a command, options */

struct ctl_words {
	char texts[CTL_WORDS_MAX][PATH_MAX];
	char *words[CTL_WORDS_MAX + 1]; /* of `texts`; NULL behind the last */
	int count;
};

/*
 * What `ctl_mboxlist` of Cyrus was told, in murderctl's words. False: it makes
 * no sense, and why was printed.
 */
bool ctl_mboxlist_words(int argc, char **argv, struct ctl_words *words_r);

/* ---- import ---- */

enum ctl_format {
	CTL_FORMAT_AUTO, /* by content */
	CTL_FORMAT_MESSAGE,
	CTL_FORMAT_MBOX,
	CTL_FORMAT_TAR,
	CTL_FORMAT_MAILDIR,
};

struct ctl_invocation;
struct multiset;
struct source;
struct source_file;

/* Sees the scanned paths first. True: it has imported them, as *status_r says.
 */
typedef bool ctl_import_divert(struct ctl *ctl,
			       const struct ctl_invocation *line,
			       struct source *source,
			       struct source_file **roots,
			       enum ctl_status *status_r);

/* What the account has, for an import that adds no message to a second folder.
 */
struct ctl_import_known {
	const struct multiset *hashes; /* of its messages */
	json_t *folders; /* by UIDVALIDITY: another path; false: left out */
};

struct ctl_import_options {
	const struct ctl_import_known *known; /* may be NULL */
	ctl_import_divert *divert;            /* may be NULL */
	const struct ctl_invocation *line;    /* for `divert` */
	enum ctl_format format;
	bool no_folders; /* no mailbox but the top one is filled */
	bool dry_run;
	bool reuse_uidvalidity;
	const char *uidl_format; /* of the old server; NULL: its default */
	const char *user;        /* whose folders are filled; or NULL */
	const char *folder;      /* the top one of them; NULL: INBOX */
	const char *owner; /* whose mail is taken from a Cyrus spool; or NULL */
};

/* Reads a list of users; "-" is stdin. Returns NULL, or why it cannot. */
const char *ctl_read_user_file(const char *path, struct buf *bytes,
			       struct text_fault *fault_r);

#endif
