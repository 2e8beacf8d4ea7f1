/*
 * An admin request's way from a session loop to the main loop and back. It
 * takes one of the user's turns to read, so a user runs only a few at once.
 * The two threads never share a JSON value.
 */
#include "base/mem.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"
#include "server/web/account/account_call.h"
#include "server/admin/admin.h"
#include "server/core/conn/capacity.h"

struct trip {
	struct account_call *call; /* not for the main loop */
	struct server_loop *loop;
	struct memory_read turn;
	struct task task;

	const char *command;
	json_t *args;
	struct admin_caller caller;
	struct arena arena;   /* of the caller */
	struct client client; /* for the audit line */
	struct admin_sink sink;

	enum err err;
	bool unknown;
	json_t *result;
	struct buf why;
};

/* The request went by name, which another user may have got meanwhile. */
static enum err check_user(struct flow *flow, struct store_txn *txn)
{
	struct directory_user user;

	return account_find_user(flow->owner, txn, &user);
}

/* Other errors are explained in words for administrators. */
static bool is_users_fault(enum err err)
{
	return err == ERR_INVALID || err == ERR_EXISTS || err == ERR_LIMIT ||
	       err == ERR_NOTFOUND || err == ERR_OVERQUOTA;
}

static void arrive(struct task *task)
{
	struct trip *trip = container_of(task, struct trip, task);
	struct account_call *call = trip->call;
	enum err err = trip->err;

	memory_shares_end_read(trip->loop->capacity->memory, &trip->turn);
	json_decref(call->answer);
	call->answer = trip->result;
	if (trip->unknown || err_outcome(err) == OUTCOME_UNKNOWN) {
		call->flow.unknown = err;
	} else if (is_users_fault(err)) {
		call->status = 400;
		buf_add_slice(&call->why, buf_slice(&trip->why));
	} else if (!err || err == ERR_DENIED) {
		enum err gone = flow_read(&call->flow, 0, check_user);

		err = gone ? gone : err;
	}
	buf_fini(&trip->why);
	arena_fini(&trip->arena);
	mem_free(trip);
	flow_resume(&call->flow, err);
}

static void ended(struct admin_sink *sink, struct admin_reply *reply)
{
	struct trip *trip = container_of(sink, struct trip, sink);

	trip->err = reply->err;
	trip->unknown = reply->unknown;
	trip->result = json_deep_copy(reply->result);
	buf_add_slice(&trip->why, reply->text);
	task_post(trip->loop->executor, &trip->task, arrive);
}

static void run(struct task *task)
{
	struct trip *trip = container_of(task, struct trip, task);
	json_t *args = trip->args;

	admin_run(&trip->caller, trip->command, args, &trip->sink);
	json_decref(args);
}

/* On any thread. */
static void depart(struct memory_read *turn)
{
	struct trip *trip = container_of(turn, struct trip, turn);

	task_post(io_loop_executor(trip->loop->node->main), &trip->task, run);
}

bool account_answer_is_partial(const struct account_call *call)
{
	return json_is_false(json_object_get(call->answer, "complete"));
}

/* A session of the page has no powers. */
static void set_caller(struct trip *trip, struct node *node)
{
	struct account_call *call = trip->call;
	struct admin_caller *caller = &trip->caller;
	struct store_txn *txn;
	struct actor actor;

	*caller = (struct admin_caller){
		.node = node,
		.name = arena_printf(&trip->arena, "account:%s",
				     buf_cstr(&call->user)),
		.client = &trip->client,
		.action = ACTION_SERVE_ONESELF,
	};
	if (!node_read_begin(node, 0, &txn))
		return;
	actor = actor_user(txn, user_names_site(node->settings),
			   buf_slice(&call->user), call->user_id, PROOF_NONE);
	caller->actor = actor_copy(&actor, &trip->arena);
	caller->permit = permit_for_account(txn, &actor, actor.name);
	store_end(&txn);
}

struct flow_next account_admin(struct flow *flow, const char *command,
			       const char *user_key, json_t *args,
			       unsigned next)
{
	struct account_call *call = flow->owner;
	const struct server_link *link = &call->request->gate->dialog->head;
	struct trip *trip = mem_zalloc(1, sizeof(*trip));

	json_object_set_new(args, user_key,
			    admin_string(buf_slice(&call->user)));
	trip->call = call;
	trip->loop = link->loop;
	trip->turn.granted = depart;
	trip->command = command;
	trip->args = args;
	trip->sink.end = ended;
	memcpy(trip->client.id, link->client.id, sizeof(trip->client.id));
	trip->client.protocol = link->client.protocol;
	trip->client.addr = link->client.addr;
	set_caller(trip, flow->node);
	if (memory_shares_begin_read(link->loop->capacity->memory, &trip->turn,
				     call->user_id))
		depart(&trip->turn);
	return flow_wait(next);
}
