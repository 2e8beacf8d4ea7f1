/*
 * What the files of the migrator share. It is one flow, whose tables call each
 * other:
 *
 *   migrator.c            find the tree, try, try again after a setback, end
 *   migrator_claim.c        users who live here, and have mail there
 *   migrator_steps.c        one try: begin, copy, hold, switch
 *   migrator_copy.c           the passes of the tree, and those of its readers
 *   migrator_pass.c             one pass, and its connection
 *   migrator_login.c          passwords, there and here
 *   migrator_limits.c         what the old server denies the user
 *   migrator_old_copy.c       the record of what stays there
 *
 * migrator_store.c is the port of the pull core, and migrator_directory.c has
 * the questions to the directory.
 */
#ifndef SERVER_MIGRATE_MIGRATOR_IMPL_H
#define SERVER_MIGRATE_MIGRATOR_IMPL_H

#include "auth/keys.h"
#include "base/fault.h"
#include "cluster/directory/migration/backends.h"
#include "node/core/node.h"
#include "node/jobs/adopt.h"
#include "server/accounts/external/external.h"
#include "server/migration/migrate/compare/comparison.h"
#include "server/migration/migrate/extras.h"
#include "server/migration/migrate/late_mail.h"
#include "server/migration/migrate/migrator.h"
#include "server/migration/migrate/old_account.h"
#include "server/migration/migrate/old_server.h"
#include "server/core/outbound/authzid_check.h"

/* Other users whose \Seen flags are copied with one tree. */
#define MIGRATOR_READERS_MAX 1000

/* Before another try. */
#define MIGRATOR_PAUSE_MS TUNED(migrate_pause_ms, 2000)

#define MIGRATOR_UNREADABLE "cannot read the directory; see `murderctl status`"

#define MIGRATOR_NOT_ALL_COPIED                                          \
	"not everything can be copied; repair what is reported, or use " \
	"--accept-loss"

#define MIGRATOR_NOT_ALL_CHECKED                                          \
	"not everything can be checked; repair what is reported, or use " \
	"--accept-unchecked"

/* Why a try has ended early, so that another follows. */
enum migrator_setback {
	SETBACK_NONE,
	SETBACK_BUSY,  /* the old server has put a command off */
	SETBACK_HOLD,  /* it is released, and more passes follow */
	SETBACK_STORE, /* the migration is begun again */
};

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

	struct flow flow;
	struct timer timer; /* resumes the flow */
	struct timer progress_timer;
	struct adopt_op op;
	struct old_server server;
	enum migrator_setback setback;

	struct {
		struct old_account *check;
		struct old_account_result account;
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
		struct auth_keys keys;
		uint32_t key_version;
		struct authzid_check *check;
		size_t proven; /* protocols */
	} login;

	struct {
		uint8_t refused; /* enum protocol: on the old server */
		uint8_t unasked; /* of those: the account source is still asked
				  */
		uint8_t unkept;  /* of those: the cluster must refuse them */
		struct external_ask ask;
		struct buf other_name;

		/* Of the search for a limit to networks. */
		struct old_server outside;
		uint8_t untried; /* enum protocol */
		uint8_t tried;   /* the current one */
		bool has_source;
		bool is_locked; /* the account here */
		bool has_tried_outside;
	} limits;

	struct buf relayed_user; /* who is still on the backend; empty: none */

	struct directory_migration_result begun; /* token 0: not yet */
	struct pull *pull;
	struct pull_port port;
	struct adopt_writer *writer;
	struct buf staging;               /* the name that is being staged */
	struct mailgroup_adopt_mark mark; /* waits for the writer */
	bool marking;
	bool storing;          /* the core has a proposal under way */
	bool settling;         /* the flow waits for that, and for the writer */
	bool metadata_refused; /* the last ANNOTATE was above a limit */

	unsigned losses; /* of the connection, without progress */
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
	const struct migrator_reader
		*reader; /* of the pass; NULL: the tree's */
	bool too_many_readers;
	size_t readers_failed;
	struct buf reader_failure; /* the first one */

	struct extras *extras;         /* of the last try; NULL: none yet */
	struct finding_set findings;   /* of migrator_finding */
	struct comparison *comparison; /* the last one; NULL: none yet */
	struct read_back *read_back;   /* while it runs */

	bool ending;
	bool settled; /* the last pass is complete, so there is a report */
	struct migrator_result result;
	struct buf why;
};

/* ---- migrator.c: at any time ---- */

/* These end the try at its next step. The first failure is reported. */
void migrator_fail(struct migrator *migrator, enum err err, const char *format,
		   ...) printf_like(3, 4);
void migrator_end(struct migrator *migrator, enum migrator_outcome outcome);

/* The same with a setback, unless there were too many of that kind. */
void migrator_store_failed(struct migrator *migrator, enum err err,
			   const char *what);
void migrator_hold_failed(struct migrator *migrator, const char *why);

/* Whether one of those has happened, so that no step may start anything. */
static inline bool migrator_is_halted(const struct migrator *migrator)
{
	return migrator->ending || migrator->setback != SETBACK_NONE;
}

/* Of the monotonic clock. */
uint64_t migrator_now_ms(const struct migrator *migrator);

/* ---- migrator.c: in place of flow_go, flow_resume and flow_delay ---- */

/* Ends the try instead, if the migrator is halted. */
must_use struct flow_next migrator_go(struct migrator *migrator, unsigned next);

/* Likewise. An error is given to migrator_store_failed, with `what`. */
void migrator_resume(struct migrator *migrator, enum err err, const char *what);

/* The end of the migration cuts it short. */
must_use struct flow_next migrator_pause(struct migrator *migrator, uint64_t ms,
					 unsigned next);

/* ---- migrator_steps.c ---- */

extern const struct flow_table migrator_try;

/* Leaves `next` at least half of the shortest hold, if there is a hold. */
must_use struct flow_next migrator_extend_hold(struct migrator *migrator,
					       unsigned next);

/* True: it has called migrator_hold_failed. */
bool migrator_hold_has_lapsed(struct migrator *migrator);

/* ---- migrator_copy.c ---- */

/* Passes and comparisons: until one is small; under a hold, finds nothing. */
extern const struct flow_table migrator_passes;

/* A pass for the \Seen flags of each of the remaining `readers`. */
extern const struct flow_table migrator_readers;

/* Judges the findings so far. False: the migration has failed. */
bool migrator_may_switch(struct migrator *migrator);

/* ---- migrator_pass.c ---- */

/*
 * Logs in if need be, and runs a pass of the core, if that exists yet. Only a
 * reader's pass fails without a halt; `server.why` then explains it.
 */
must_use struct flow_next migrator_pass(struct migrator *migrator,
					const struct migrator_reader *reader,
					unsigned next);

/* After a change of `storing`, the writer or a halt: it may end `settling`. */
void migrator_wake(struct migrator *migrator);

/* ---- migrator_report.c ---- */

/* Sends the findings of the last pass, and sets the totals of the result. */
void migrator_report(struct migrator *migrator);

void migrator_log_switch(const struct migrator_result *result);

/* ---- migrator_claim.c ---- */

/* The tree lives here. Ends the migration, unless `backend` has its mail. */
extern const struct flow_table migrator_claim;

/* Assigns the user to `backend`, if the claim has found that necessary. */
must_use struct flow_next migrator_assign(struct migrator *migrator,
					  unsigned next);

/* ---- migrator_old_copy.c ---- */

/*
 * Under the hold, records the state of the last pass. Before it, records only
 * the INBOX's id, so that the hold stops the account's other login names too.
 */
must_use struct flow_next migrator_record_old_copy(struct migrator *migrator,
						   unsigned next);

/* Fails or warns if the account was migrated under another name. */
void migrator_check_second_name(struct migrator *migrator,
				struct store_txn *txn);

/* ---- migrator_login.c ---- */

/* A login for `user`; of the proxy user itself if that is empty. */
struct imap_dial_options migrator_login_for(const struct migrator *migrator,
					    struct slice user);

/* Does what need not keep the user waiting during a hold. */
extern const struct flow_table migrator_prepare_logins;

/* ---- migrator_limits.c ---- */

/* After a pass: reports a limit to networks that the switch would lift. */
extern const struct flow_table migrator_check_networks;

/* After the extras: denies the user here what the old server denies. */
extern const struct flow_table migrator_keep_limits;

/* ---- migrator_store.c ---- */

/* Replaces a writer that has failed, or makes the first. */
void migrator_new_writer(struct migrator *migrator);

/* Makes the core and the writer. */
void migrator_open_store(struct migrator *migrator);

/* Answers the core after a proposal, whose failure is reported as `what`. */
void migrator_stored(struct migrator *migrator, enum err err, const char *what);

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
must_use struct flow_next migrator_find_relayed(struct migrator *migrator,
						unsigned next);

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

#endif
