/*
 * What the files of the migrator share.
 *
 *   migrator.c            start, end, and the running of steps
 *   migrator_copy.c       the passes
 *   migrator_switch.c     the hold and the switch
 *   migrator_link.c       the connection to the old server
 *   migrator_claim.c      users who live here, and have mail there
 *   migrator_login.c      passwords, there and here
 *   migrator_old_copy.c   the record of what stays there
 *   migrator_store.c      the port of the pull core
 *   migrator_directory.c  questions to the directory
 */
#ifndef SERVER_MIGRATE_MIGRATOR_IMPL_H
#define SERVER_MIGRATE_MIGRATOR_IMPL_H

#include "auth/keys.h"
#include "base/fault.h"
#include "cluster/directory/migration/backends.h"
#include "node/core/node.h"
#include "node/jobs/adopt.h"
#include "server/migration/migrate/compare/comparison.h"
#include "server/migration/migrate/extras.h"
#include "server/migration/migrate/late_mail.h"
#include "server/migration/migrate/migrator.h"
#include "server/migration/migrate/old_account.h"
#include "server/core/outbound/authzid_check.h"

/* Other users whose \Seen flags are copied with one tree. */
#define MIGRATOR_READERS_MAX 1000

/* Before another try. */
#define MIGRATOR_PAUSE_MS TUNED(migrate_pause_ms, 2000)

#define MIGRATOR_NOT_ALL_COPIED                                          \
	"not everything can be copied; repair what is reported, or use " \
	"--accept-loss"

#define MIGRATOR_NOT_ALL_CHECKED                                          \
	"not everything can be checked; repair what is reported, or use " \
	"--accept-unchecked"

struct source_link;

typedef void migrator_step(struct migrator *migrator);

struct migrator_reader {
	struct slice name;
	uint64_t id;
};

struct migrator {
	struct node *node;
	const struct migrator_events *events;
	void *owner;
	struct migrator_request request;
	struct arena arena;

	/* What is migrated. */
	struct slice user; /* empty: a shared tree */
	struct slice top;
	struct directory_backend backend;
	bool located;     /* by MUPDATE: the backend is a Cyrus */
	bool all_domains; /* see pull_config */

	/* The next step, which waits for `busy` and for the timer. */
	migrator_step *next;
	struct timer timer;
	struct timer progress_timer;
	bool busy; /* with a read index, a proposal or a drain */
	struct read_index read;
	struct adopt_op op;
	migrator_step *then; /* after the steps of another file */

	struct {
		struct old_account *check;
		struct late_mail *search;
		struct slice searched; /* its backend */
		struct slice
			refuser; /* the last backend that refused the user */
		bool adopted;    /* as of directory_tree_is_adopted */
		bool assigns;    /* the user is still recorded as local */
	} claim;

	struct {
		uint64_t inbox_id; /* of backend_view.h */
		bool guesses; /* the server shows neither that nor the owner */
		enum pull_watch watch;
		struct buf marks;
		uint32_t parts; /* that are written */
	} old_copy;

	struct {
		struct task task;
		struct auth_keys keys;
		uint32_t key_version;
		struct authzid_check *check;
		size_t proven; /* protocols */
	} login;

	struct {
		struct task task;
		migrator_step *then;
		bool failed;
		struct buf user; /* empty: none */
	} relayed;

	struct directory_migration_result begun; /* token 0: not yet */
	struct pull *pull;
	struct pull_port port;
	struct adopt_writer *writer;
	struct buf staging;               /* the name that is being staged */
	struct mailgroup_adopt_mark mark; /* waits for the writer */
	bool marking;
	bool awaits_writer;    /* `next` does */
	bool metadata_refused; /* the last ANNOTATE was above a limit */

	struct source_link *link; /* NULL: not connected */
	unsigned open_streams;    /* also those that are closing */
	unsigned losses;          /* of the connection, without progress */
	uint64_t progress_at_loss;
	unsigned refusals; /* temporary ones, without a message in between */
	uint64_t copied_at_refusal;
	struct pull_counts reported;

	unsigned passes;
	uint64_t pass_began_ms;
	uint64_t pass_ms;
	struct pull_counts before_pass;
	unsigned restarts;

	uint64_t hold; /* its id; 0: not held */
	unsigned holds;
	unsigned held_passes;
	uint64_t held_since_ms;
	uint32_t hold_ms;
	bool switch_unknown;

	struct migrator_reader *readers; /* NULL: not looked for yet */
	size_t reader_count;
	size_t readers_done;
	uint64_t readers_ms; /* that reading them has taken before the hold */
	bool reading;        /* the connection is a reader's */
	bool too_many_readers;
	size_t readers_failed;
	struct buf reader_failure; /* the first one */

	struct extras *extras;         /* of the last try; NULL: none yet */
	struct finding_set findings;   /* of migrator_finding */
	struct comparison *comparison; /* the last one; NULL: none yet */

	bool ending;
	bool settled; /* the last pass is complete, so there is a report */
	struct migrator_result result;
	struct buf why;
};

/* ---- migrator.c: what happened ---- */

/* Ends the migration in a later turn. The first failure is reported. */
void migrator_fail(struct migrator *migrator, enum err err, const char *format,
		   ...) printf_like(3, 4);

/* Ends it in a later turn. */
void migrator_end(struct migrator *migrator, enum migrator_outcome outcome);

/* The writer has refused a sample: copies that folder again. */
void migrator_recopy(struct migrator *migrator);

/* A proposal or the writer has failed. It may be worth another try. */
void migrator_store_failed(struct migrator *migrator, enum err err,
			   const char *what);

/*
 * Call it first when an operation that set `busy` ends. False: another step was
 * chosen meanwhile, and the result is to be ignored.
 */
bool migrator_resumes(struct migrator *migrator);

/* Runs the next step if it no longer has to wait. */
void migrator_wake(struct migrator *migrator);

/* Replaces the step that was chosen before. It runs from a later turn. */
void migrator_go(struct migrator *migrator, migrator_step *next,
		 uint64_t delay);

/* Of the monotonic clock. */
uint64_t migrator_now_ms(const struct migrator *migrator);

/* ---- migrator_copy.c ---- */

/* Its steps, in order. */
void migrator_find_source(struct migrator *migrator);
void migrator_connect_source(struct migrator *migrator);
void migrator_begin(struct migrator *migrator);
void migrator_begin_pass(struct migrator *migrator);

/* Judges the findings so far. False: the migration has failed. */
bool migrator_may_switch(struct migrator *migrator);

/* `backend` has the tree: starts to copy it. */
void migrator_located(struct migrator *migrator);

/* From the link. */
void migrator_connected(struct migrator *migrator);
void migrator_connect_failed(struct migrator *migrator, enum err err,
			     const char *why);
void migrator_connection_lost(struct migrator *migrator, const char *why);

/* From the core; it may be inside pull_feed. */
void migrator_pass_done(struct migrator *migrator, const char *error);

/* ---- migrator_switch.c ---- */

/* Its steps, in order. */
void migrator_hold(struct migrator *migrator);
void migrator_next_reader(struct migrator *migrator);
void migrator_copy_extras(struct migrator *migrator);

/* Releases the hold and tries again; after the last try, fails with `why`. */
void migrator_hold_failed(struct migrator *migrator, const char *why);

/* True: it has called migrator_hold_failed. */
bool migrator_hold_has_lapsed(struct migrator *migrator);

void migrator_propose_release(struct migrator *migrator, adopt_done *done);

/* ---- migrator_link.c ---- */

/* Logs in for `user`; as the proxy user itself if that is empty. */
void migrator_connect(struct migrator *migrator, struct slice user);

/* Also cancels a login. No event of that connection follows. */
void migrator_disconnect(struct migrator *migrator);

/* The capabilities of the connection. */
struct slice migrator_capabilities(const struct migrator *migrator);

/* Sends the core's output, and reads on if the input was paused. */
void migrator_pump(struct migrator *migrator);

/* ---- migrator_report.c ---- */

/* Sends the findings of the last pass, and sets the totals of the result. */
void migrator_report(struct migrator *migrator);

void migrator_log_switch(const struct migrator_result *result);

/* ---- migrator_claim.c ---- */

/* The tree lives here. Ends the migration, or calls migrator_located. */
void migrator_claim(struct migrator *migrator);
void migrator_claim_cancel(struct migrator *migrator);

/* Assigns the user to `backend`. */
void migrator_assign(struct migrator *migrator, migrator_step *then);

/* ---- migrator_old_copy.c ---- */

/*
 * Under the hold, records the state of the last pass. Before it, records only
 * the INBOX's id, so that the hold stops the account's other login names too.
 */
void migrator_record_old_copy(struct migrator *migrator, migrator_step *then);

/* Fails or warns if the account was migrated under another name. */
void migrator_check_second_name(struct migrator *migrator,
				struct store_txn *txn);

/* ---- migrator_login.c ---- */

/* A login for `user`. The caller adds `done`, `ops` and `owner`. */
struct imap_dial_options migrator_dial_options(const struct migrator *migrator,
					       struct slice user);

/* Does what need not keep the user waiting during a hold. */
void migrator_prepare_logins(struct migrator *migrator, migrator_step *then);

/* ---- migrator_store.c ---- */

/* Replaces a writer that has failed, or makes the first. */
void migrator_new_writer(struct migrator *migrator);

/* Makes the core and the writer. */
void migrator_open_store(struct migrator *migrator);

/* Frees them, if they exist. */
void migrator_close_store(struct migrator *migrator);

/* ---- migrator_metadata.c ---- */

/* The port's `annotate`. */
enum err migrator_annotate(struct pull_port *port, uint64_t mailbox,
			   struct slice name, struct slice entries);

/* ---- migrator_directory.c ---- */

/* False: the migration has failed. */
bool migrator_read(struct migrator *migrator, struct store_txn **txn_r);
bool migrator_read_end(struct migrator *migrator, struct store_txn **txnp);

/*
 * Sets `user`, `top`, `backend` and `located`. ERR_EXISTS: it lives here.
 * Appends a sentence to `why` after other errors.
 */
enum err migrator_locate(struct migrator *migrator, struct store_txn *txn,
			 struct buf *why);

/*
 * Looks for a user who still lives on the backend, if that would forbid the
 * switch. It may read all accounts, so it uses a worker.
 */
void migrator_find_relayed(struct migrator *migrator, migrator_step *then);

/* Appends to `why` what forbids the switch, apart from findings. */
enum err migrator_check_switch(struct migrator *migrator, struct store_txn *txn,
			       struct buf *why);

/* Sets `readers` from the ACLs of the copied folders. */
void migrator_find_readers(struct migrator *migrator, struct store_txn *txn);

/* Findings that come from comparing the copy with the directory. */
void migrator_report_directory(struct migrator *migrator,
			       struct store_txn *txn);

/* Keeps a finding for the report. One with PULL_LOSS prevents the switch. */
void migrator_finding(struct migrator *migrator, enum finding_kind kind,
		      enum pull_severity severity, struct slice folder,
		      const char *format, ...) printf_like(5, 6);

/* The same with FINDING_OTHER and PULL_NOTE. */
void migrator_note(struct migrator *migrator, struct slice folder,
		   const char *format, ...) printf_like(3, 4);

#endif
