/*
 * COLLECT (worker): what is missing here, of all groups -> FETCH one after the
 * other: it comes, or nobody has it, or somebody could not be asked -> `next`
 */
#include "server/admin/repair/admin_hunt.h"

#include "base/mem.h"
#include "raft/apply/missing.h"

/* Between two lines of progress. */
#define HUNT_TELL_MS 200

static void tell_progress(struct admin_call *call, const char *step,
			  size_t done, size_t of)
{
	uint64_t now = admin_now_ms(call);

	if (now - call->hunt->told_ms < HUNT_TELL_MS)
		return;
	call->hunt->told_ms = now;
	admin_progress_step(call, slice_str(step), done, of);
}

/* ---- COLLECT ---- */

static void collect_group(struct admin_hunt *hunt, uint32_t group,
			  struct store_txn *txn)
{
	struct missing_body *some = mem_zalloc(MISSING_LIST_MAX, sizeof(*some));
	struct missing_body after = { 0 };
	uint64_t listed = 0;
	unsigned count;

	while (hunt->missing < ADMIN_HUNT_MAX &&
	       (count = missing_list(txn, &after, some, MISSING_LIST_MAX)) >
		       0) {
		hunt->list =
			mem_realloc(hunt->list, (hunt->missing + count) *
							sizeof(*hunt->list));
		for (unsigned i = 0; i < count; i++) {
			struct admin_hunt_body body = { group, some[i].hash };

			if (missing_is_spilled(txn, &body.hash))
				hunt->waiting++;
			else
				hunt->list[hunt->missing++] = body;
		}
		listed += count;
	}
	hunt->unasked += missing_count(txn) - listed;
	mem_free(some);
}

static void collect(struct admin_call *call)
{
	const struct node *node = call->node;
	unsigned count = atomic_load(&node->group_count);

	for (unsigned i = 0; i < count; i++) {
		uint32_t group = node_group(node, i)->number;
		struct replica *replica = node_replica(node, group);
		struct store_env *env = replica ? replica_env(replica) : NULL;
		bool is_read = false;
		struct store_txn *txn;

		if (env && store_read_begin(env, &txn) == ERR_NONE) {
			collect_group(call->hunt, group, txn);
			is_read = store_txn_error(txn) == ERR_NONE;
			store_end(&txn);
		}
		call->hunt->unasked += env && !is_read;
		call->hunt->unchecked_groups +=
			replica && !(is_read && replica_is_whole(replica));
	}
}

/* ---- FETCH ---- */

static void fetch_next(struct admin_call *call);

static void fetched(struct courier_fetch *fetch)
{
	struct admin_hunt *hunt = container_of(fetch, struct admin_hunt, fetch);

	if (!fetch->err)
		hunt->brought++;
	else if (fetch->err == ERR_MISSING_BODY)
		hunt->list[hunt->lost++] = hunt->list[hunt->at];
	else
		hunt->unasked++;
	hunt->at++;
	fetch_next(hunt->call);
}

static void fetch_next(struct admin_call *call)
{
	struct admin_hunt *hunt = call->hunt;

	if (hunt->at == hunt->missing) {
		hunt->next(call);
		return;
	}
	tell_progress(call, "searching for missing bodies", hunt->at,
		      hunt->missing);
	hunt->fetch.home = io_loop_executor(call->node->main);
	hunt->fetch.hash = hunt->list[hunt->at].hash;
	hunt->fetch.group = hunt->list[hunt->at].group;
	courier_fetch(call->node->courier, &hunt->fetch, fetched);
}

void admin_hunt_begin(struct admin_call *call, struct admin_hunt *hunt,
		      uint32_t without, admin_step *next)
{
	call->hunt = hunt;
	hunt->call = call;
	hunt->next = next;
	hunt->fetch.without = without;
	hunt->fetch.once = true;
	admin_on_pool(call, collect, fetch_next);
}

/* ---- LOST ---- */

static void declare_next(struct admin_call *call);

static void declared(struct admin_call *call)
{
	call->hunt->declared++;
	declare_next(call);
}

/* All rows that name it so far; a later command brings it anew, or not. */
static void declare_next(struct admin_call *call)
{
	struct admin_hunt *hunt = call->hunt;
	const struct admin_hunt_body *body;
	struct missing_lost_command lost = { 0 };
	struct replica *replica;

	if (hunt->declared == hunt->lost) {
		hunt->next(call);
		return;
	}
	tell_progress(call, "declaring bodies lost", hunt->declared,
		      hunt->lost);
	body = &hunt->list[hunt->declared];
	replica = node_replica(call->node, body->group);
	lost.hash = body->hash;
	if (replica)
		lost.index = replica_applied(replica);
	missing_lost_body(&lost, admin_body(call));
	admin_propose(call, body->group, COMMAND_LOST, ERR_NONE, hunt->what,
		      declared);
}

void admin_hunt_declare(struct admin_call *call, struct admin_hunt *hunt,
			const char *what, admin_step *next)
{
	call->hunt = hunt;
	hunt->what = what;
	hunt->next = next;
	declare_next(call);
}

void admin_hunt_fini(struct admin_hunt *hunt)
{
	mem_free(hunt->list);
	hunt->list = NULL;
}
