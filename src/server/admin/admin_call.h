/*
 * An admin command in progress: what its handler works with.
 *
 * A handler is called on the main loop with the arguments; it ends the call,
 * at once or later, by admin_ok or admin_fail. A handler that waits several
 * times is a table of steps: see admin_start. All waits use the call's flow, so
 * there is one at a time, and the call cannot end during one.
 *
 * The call owns what a handler allocates through it, and frees that when it
 * ends. The flags of a command's row do the usual first steps: admin_command.h.
 */
#ifndef SERVER_ADMIN_CALL_H
#define SERVER_ADMIN_CALL_H

#include <stdbool.h>

#include "base/arena.h"
#include "base/attr.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"
#include "cluster/plan/balance/placement_settings.h"
#include "cluster/plan/plan.h"
#include "raft/replica/replica.h"
#include "node/core/node.h"
#include "node/flow/flow.h"
#include "server/admin/admin.h"

#define ADMIN_INPUT_LINE_MAX 65536 /* bytes, for admin_await_line */

/* In place of the text of ERR_HELD, which must not tell a user of the hold. */
#define ADMIN_ON_HOLD "the user is on hold; see `murderctl help user hold`"

struct admin_call;
struct admin_hunt;
struct admin_preview;
struct admin_view;

typedef void admin_step(struct admin_call *call);

/* Runs on a worker, with a transaction of the directory. */
typedef enum err admin_reader(struct admin_call *call, struct store_txn *txn);

struct directory_member_set;

/*
 * Fills command->fields and what they name; command->member has the row, read
 * in call->txn. False: the call has failed.
 */
typedef bool admin_edit(struct admin_call *call,
			struct directory_member_set *command);

/* A member's row is being changed: admin_change_member. */
struct admin_change {
	struct slice name;
	const char *what; /* static */
	admin_edit *edit;
	admin_step *next;
	unsigned tries;
};

/* Takes a prefix of `in` and says how long it was; 0: pause. */
typedef size_t admin_raw(struct admin_call *call, struct slice in);

/* The command of admin_propose. */
struct admin_proposal {
	struct buf result; /* of the state machine */
	uint64_t time_ms;  /* as in struct proposal; set it after admin_body */

	/* private */
	struct buf body;
	uint16_t kind;
	enum err encoded;
	bool must_succeed;
};

enum admin_awaits {
	ADMIN_AWAITS_NOTHING,
	ADMIN_AWAITS_LINE,
	ADMIN_AWAITS_BYTES,
	ADMIN_AWAITS_EVENT,
};

struct admin_call {
	struct admin_caller caller;
	struct node *node;
	json_t *args; /* object; owned by the call */
	admin_step *next;
	admin_step *work;
	const char *what; /* for the text of a refusal; static */
	/* Words for a refusal of the proposal; it or its result may be NULL. */
	const char *(*explain)(enum err err);
	void *state;           /* the handler's: admin_new_state */
	struct arena arena;    /* for one thread at a time */
	struct store_txn *txn; /* of admin_read; else NULL */
	/* Of admin_user_name_find. Its keys last as long as that transaction.
	 */
	struct directory_user user;
	struct slice source_user; /* whom it has found without an account */
	struct admin_view *view;
	struct admin_hunt *hunt;
	admin_step *fini; /* frees what the state points to; may be NULL */
	/*
	 * The node stops: a call that waits for others ends itself, now or as
	 * soon as its worker is back. May be NULL.
	 */
	admin_step *stop;
	struct flow flow;   /* its owner is the call */
	struct buf warning; /* of admin_warn */
	struct admin_proposal proposal;
	struct admin_change change;
	struct slice input; /* of admin_await_*; valid until the next wait */

	/* private */
	struct list link;
	const struct admin_command *command;
	struct admin_preview *preview; /* NULL: it is no preview */
	struct admin_sink *sink;
	bool gone;
	bool unknown;
	struct admin_shortfall shortfall;
	struct buf shortfall_text;
	struct flow_table table;
	admin_step *done;
	struct buf why;       /* of admin_refuse */
	struct buf *conflict; /* of admin_test_existing_again */
	uint32_t group;
	struct executor *worker;
	struct task task;
	admin_raw *raw;
	enum admin_awaits awaits;
	uint64_t input_max;
	struct buf line;
	struct store_txn **txnp; /* where admin_read keeps `txn` */
	admin_step *reading;
	admin_reader *reader;
	struct timer timer; /* of admin_after */
	admin_step *tick;
	struct admin_buf *bufs;
	json_t *kept;
};

/*
 * Ends the call, as complete unless admin_shortfall has said otherwise.
 * `result` is taken over; NULL: an empty object.
 */
void admin_ok(struct admin_call *call, json_t *result);

/* The same with an empty object, as a step. */
admin_step admin_done;

/* Ends the call. Returns false, so that a failed check can return it. */
bool admin_fail(struct admin_call *call, enum err err, const char *fmt, ...)
	printf_like(3, 4);

/* The "warning" of a result that has none. It replaces an earlier one. */
void admin_warn(struct admin_call *call, const char *fmt, ...)
	printf_like(2, 3);

/*
 * Before admin_ok: `count` things were left undone, or failed a check. With 0
 * it does nothing. This alone decides the exit status, the API's status, what
 * the pages show and the result in the audit log: no consumer judges a result
 * by its other keys. The result gets "complete": false, and the text as its
 * "shortfall". A domain's administrator may read it, so it names no user.
 *
 * `key` is static, and names the count in the audit line: "incomplete", unless
 * murderd(8) lists a better one. Further calls add to the count and the text.
 */
void admin_shortfall(struct admin_call *call, const char *key, uint64_t count,
		     const char *fmt, ...) printf_like(4, 5);

/* Before a failure or a shortfall: that part may have taken effect. */
void admin_outcome_unknown(struct admin_call *call);

/* Ends the call with {"size":n}, followed by these n bytes, which it takes. */
void admin_ok_data(struct admin_call *call, struct buf *data);

/* Sends an object to the caller; `progress` is taken over. */
void admin_progress(struct admin_call *call, json_t *progress);

/* The same for people, who see a bar: {"step":"..","done":n,"of":n}. */
void admin_progress_step(struct admin_call *call, struct slice step,
			 uint64_t done, uint64_t of);

/* ---- memory that lasts as long as the call ---- */

/* Sets call->state to `size` zeroed bytes, and call->fini to `fini`. */
void *admin_new_state(struct admin_call *call, size_t size, admin_step *fini);

/* An empty buffer. */
struct buf *admin_buf(struct admin_call *call);

/* Takes over `value`, which may be NULL, and lends it. */
json_t *admin_keep(struct admin_call *call, json_t *value);

/* ---- arguments; they have passed the checks of the row (admin_arg.h) ---- */

/* SLICE_NONE if it is absent, which "" is not. */
struct slice admin_text_or_none(const struct admin_call *call,
				const char *name);

/* For one that is not always needed. False: the call has failed without it. */
must_use bool admin_text(struct admin_call *call, const char *name,
			 struct slice *text_r);

/* One that the row checks with NUMBER, or `otherwise` if it is absent. */
uint64_t admin_number(const struct admin_call *call, const char *name,
		      uint64_t otherwise);

/* That of the argument "name". */
struct slice admin_name(const struct admin_call *call);

/* Is a text argument present, is it not empty, and is it this word? */
bool admin_given(const struct admin_call *call, const char *name);
bool admin_filled(const struct admin_call *call, const char *name);
bool admin_is(const struct admin_call *call, const char *name,
	      const char *word);

/* ---- a table of steps (node/flow/flow.h) ---- */

/*
 * Runs the steps and then `done`, which finds their result in `call->flow.err`.
 * A step does not end the call, nor use a function that may.
 */
void admin_start(struct admin_call *call, const struct flow_step *steps,
		 unsigned count, admin_step *done);

static inline void *admin_state(const struct flow *flow)
{
	return ((struct admin_call *)flow->owner)->state;
}

/* Ends the steps. The call fails with this text, and `done` does not run. */
must_use struct flow_next admin_refuse(struct flow *flow, enum err err,
				       const char *fmt, ...) printf_like(3, 4);

/* The same after flow_propose has failed, with `call->what` as the subject. */
must_use struct flow_next admin_refuse_command(struct flow *flow);

/*
 * These wait for a line of input, for 1 to `max` bytes, and for admin_wake.
 * They fail when the caller hangs up or the node stops.
 */
must_use struct flow_next admin_await_line(struct flow *flow, unsigned next);
must_use struct flow_next admin_await_bytes(struct flow *flow, uint64_t max,
					    unsigned next);
must_use struct flow_next admin_await_event(struct flow *flow, unsigned next);

/* An error also ends a wait for input. Other waits are not affected. */
void admin_wake(struct admin_call *call, enum err err);

/* ---- single waits, outside a table ---- */

/* Goes on at `next` with a current directory, or fails the call. */
void admin_read_index(struct admin_call *call, admin_step *next);
void admin_on_pool(struct admin_call *call, admin_step *run, admin_step *next);

/*
 * After a read index, runs `reader` on a worker. `next` finds its result, or
 * the transaction's error, in `call->flow.err`.
 */
void admin_read_on_pool(struct admin_call *call, admin_reader *reader,
			admin_step *next);

/* Only that transaction, for code that is on a worker already. */
must_use enum err admin_run_reader(struct admin_call *call,
				   admin_reader *reader);

/* Unlike during other waits, the call may end meanwhile. */
void admin_after(struct admin_call *call, uint64_t ms, admin_step *next);

/* The monotonic clock. */
uint64_t admin_now_ms(const struct admin_call *call);

/* Like admin_on_pool, for short reads that must not wait for a worker. */
void admin_on_status_thread(struct admin_call *call, admin_step *run,
			    admin_step *next);

/* Makes the proposal anew; the command is encoded into what comes back. */
struct buf *admin_body(struct admin_call *call);

/*
 * `err`: of the encoder. Goes on at `next` when the command was applied; a
 * refusal fails the call with `what` and the error's text.
 */
void admin_propose(struct admin_call *call, uint32_t group, uint16_t kind,
		   enum err err, const char *what, admin_step *next);

/* The same for `command`, a struct directory_##name, and DIRECTORY_##KIND. */
#define ADMIN_PROPOSE(call, KIND, name, command, what, next)                \
	admin_propose(call, 0, DIRECTORY_##KIND,                            \
		      directory_##name##_encode(command, admin_body(call)), \
		      what, next)

/* admin_propose of a setting of the cluster. An empty value deletes it. */
void admin_put_setting(struct admin_call *call, const char *name,
		       struct slice value, const char *what, admin_step *next);

/* These go on at `next` after a failure too; it is in `call->flow.err`. */
void admin_try_read_index(struct admin_call *call, uint32_t group,
			  admin_step *next);
void admin_try_propose(struct admin_call *call, uint32_t group, uint16_t kind,
		       enum err err, admin_step *next);

/* ---- reading the directory, outside a table ---- */

/*
 * Runs `step` with a transaction in call->txn, or fails the call. It ends when
 * the step ends the call or begins a wait of this header. If storage has failed
 * meanwhile, the call then fails instead, whatever the step has concluded.
 */
void admin_read(struct admin_call *call, admin_step *step);

/* The same after a read index. */
void admin_read_directory(struct admin_call *call, admin_step *step);

/*
 * Ends it, if there is one, before the step acts in any other way on what it
 * has read. False: storage has failed, and so has the call.
 */
must_use bool admin_read_end(struct admin_call *call);

/* The same for a caller that reports the transaction's error itself. */
enum err admin_end_txn(struct admin_call *call);

/* ---- checks and changes that commands share ---- */

/* Adds what concerns the whole cluster to `result`, and ends the call. */
void admin_cluster(struct admin_call *call, json_t *result);

/*
 * The cluster as this node sees it, and the plan that its managers make of it:
 * they think alike wherever they are.
 */
struct admin_view {
	admin_step *next;
	struct arena arena;
	struct plan_cluster cluster;
	struct plan plan;
	struct placement_switches switches;
	enum err err; /* of reading the directory: the rest is empty */
};

/* Makes it anew and goes on at `next`. A call has one view, and frees it. */
void admin_look(struct admin_call *call, struct admin_view *view,
		admin_step *next);

/*
 * Changes the row of the member that the argument "name" names, or of this node
 * without one, and goes on at `next`; `what` is said of failures. If somebody
 * else changes the row meanwhile, `edit` is called again.
 */
void admin_change_member(struct admin_call *call, const char *what,
			 admin_edit *edit, admin_step *next);

/*
 * Waits until the member has given away what it can, telling progress, and ends
 * the call; `leaves`: until it is out. At once if the caller does not wait.
 */
void admin_await_empty(struct admin_call *call, struct slice name, bool leaves);

/* ["master", ..] of enum directory_role. */
json_t *admin_roles_json(uint8_t roles);

/* The option "replicas", or `otherwise`; false: the call has failed. */
must_use bool admin_wanted(struct admin_call *call, uint8_t otherwise,
			   uint8_t *wanted_r);

/*
 * Gives the mail groups that the argument "group" names ("all" without it) what
 * the options "replicas", "zones" and "weight" say, and goes on at `next`.
 */
void admin_change_groups(struct admin_call *call, admin_step *next);

/* ---- input after the request, outside a table ---- */

/* The connection's octets go to `raw` until the call ends. */
void admin_set_raw(struct admin_call *call, admin_raw *raw);

/* After `raw` has paused. */
void admin_resume(struct admin_call *call);

/* The peer is gone: a call that waits for its octets ends itself. */
bool admin_is_gone(const struct admin_call *call);

/* The same, but it also sees a hang-up that follows unread input. */
bool admin_poll_gone(struct admin_call *call);

typedef bool admin_match(const struct admin_call *call,
			 const struct admin_call *other);

/* Another call in progress on this node that matches; NULL if there is none. */
struct admin_call *admin_find_call(const struct admin_call *call,
				   admin_match *match);

/* ---- the commands ---- */

/* The handlers that the table names. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wredundant-decls" /* rows may share one */
#define REQUEST(name, handler, ...) admin_step handler;
#include "server/admin/admin_commands.def"
#include "server/core/json/json_fields.h"
#pragma GCC diagnostic pop

#endif
