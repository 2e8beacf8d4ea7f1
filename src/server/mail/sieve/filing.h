/*
 * Carries out the result of one recipient's scripts, step by step
 * (docs/design/sieve.md):
 *
 *   CHECK    is it a retry, and were the "duplicate" tests right?
 *   CREATE   a folder of :create
 *   SHARED   a copy in a folder that is not the user's, under a key of its own;
 *            likewise a copy or redirect whose header differs from HOME's
 *   HOME     everything else, atomically
 *
 * Most deliveries have only the last step. This file proposes nothing itself:
 * the caller alternates between filing_plan and filing_take.
 */
#ifndef SERVER_SIEVE_FILING_H
#define SERVER_SIEVE_FILING_H

#include "lmtp/bounce.h"
#include "server/mail/sieve/authors.h"

/* Runs of the scripts for one message; each gets one more answer right. */
#define FILING_RUNS_MAX (MAILGROUP_OUTCOME_IDS_MAX + 8)

/* A folder that vanishes after this many CREATEs defers the message. */
#define FILING_CREATES_MAX 4

#define FILING_ACTIONS_MAX (MAILGROUP_OUTCOME_COPIES_MAX - 1)
#define FILING_FALLBACK FILING_ACTIONS_MAX /* as the number of an action */

/* A message with this many Received fields is not redirected. */
#define FILING_HOPS_MAX 50

enum filing_step {
	FILING_RUN,   /* call filing_run */
	FILING_FETCH, /* set run.file, and go back to RUN */
	FILING_CHECK,
	FILING_CREATE,
	FILING_SHARED,
	FILING_HOME,
	FILING_DONE,
};

struct filing_problem {
	struct slice script;
	uint32_t line;
	const char *reason;
	bool is_of_step; /* the next filing_plan forgets it */
};

struct filing {
	/* set by the caller; of `run`, all but txn and known */
	struct user_run run;
	bool has_scripts;               /* otherwise the message is only kept */
	bool is_member;                 /* of an alias */
	struct mailgroup_target target; /* the default mailbox */
	struct sha256 key;              /* of the delivery */
	struct slice return_path;       /* MAIL FROM as it was written */

	/*
	 * Not empty: the message is only queued for this address, in the mail
	 * group of `target`; in `group`, if that is OUTBOX_MAILBOX. run.user is
	 * then the address that forwards it.
	 */
	struct slice forward_to;
	bool is_for_list; /* it is the recipient of an OUTBOX_LIST */

	/* the next step; valid until the next filing_plan */
	enum filing_step step;
	uint32_t group;                   /* CHECK, SHARED, HOME */
	struct mailgroup_outcome outcome; /* likewise */
	struct slice header; /* likewise; as in struct sieve_action */
	/* The action of each copy and of each send. */
	uint8_t copy_actions[MAILGROUP_OUTCOME_COPIES_MAX];
	uint8_t send_actions[MAILGROUP_OUTCOME_SENDS_MAX];
	struct slice create_name; /* CREATE: internal */
	uint8_t create_privacy;   /* enum directory_private */
	uint8_t create_use;
	struct authors_verdicts senders; /* with a question, the step is void */

	/* DONE */
	enum err err;
	enum bounce bounce;  /* makes `err` permanent */
	const char *refusal; /* the text of a 550 for reject; or NULL */
	struct filing_problem problems[2 * FILING_ACTIONS_MAX + 2];
	size_t problem_count;

	/* private */
	unsigned runs;
	struct sha256 home_key; /* of CHECK and HOME, if `has_scripts` */
	bool checked;
	bool lost_keyword; /* it is logged once */
	bool falls_back;   /* an action has failed, so the message is kept */
	uint64_t failed;   /* bit n: action n */
	uint64_t stored;
	uint64_t sent; /* by a step of its own */
	uint64_t seen; /* its folder existed while the scripts tested folders */
	uint64_t without_keywords;
	uint8_t creates[FILING_ACTIONS_MAX];
	uint8_t create_action;
	struct arena arena; /* of all steps */
	struct arena step_arena;
};

void filing_fini(struct filing *filing);

/* RUN, on a worker. */
void filing_run(struct filing *filing);

/* Finds the next step, by the directory's transaction `txn`. */
void filing_plan(struct filing *filing, struct store_txn *txn);

/*
 * After CHECK, SHARED or HOME. False: a mailbox is moving or was deleted, so
 * wait a moment and read the newest directory.
 */
bool filing_take(struct filing *filing,
		 const struct mailgroup_outcome_result *result);

/* After CREATE, with the directory's refusal. */
void filing_created(struct filing *filing, enum err refusal);

/* The outcome fits no command: it loses its keywords, or else is only kept. */
void filing_simplify(struct filing *filing);

/* A refusal in LMTP is the only action, so CHECK is the last step. */
static inline bool filing_only_refuses(const struct filing *filing)
{
	return filing->refusal && filing->run.result.action_count == 1;
}

/* Ends the delivery with this error. */
void filing_end(struct filing *filing, enum err err);

/* ---- between filing.c, filing_plan.c and filing_send.c ---- */

/* Gives up an action. The message is then kept, unless it was a reply. */
printf_like(3, 4) void filing_fail(struct filing *filing, size_t action,
				   const char *fmt, ...);

/* Notes for this step alone that the action's folder cannot be used. */
void filing_miss(struct filing *filing, size_t action, const char *why);
void filing_forget_misses(struct filing *filing);

/* Goes back to RUN, or defers the message after FILING_RUNS_MAX runs. */
void filing_rerun(struct filing *filing);

/* False: the action sends nothing. It has failed, or has set `refusal`. */
bool filing_prepare_send(struct filing *filing, struct store_txn *txn,
			 size_t action, struct mailgroup_send *send_r);

/* The mail for `forward_to`. After a failure the filing has ended. */
void filing_prepare_forward(struct filing *filing, struct outbox_mail *mail_r);

#endif
