/*
 * Round robin between owners. An owner exists while it has a waiting task, and
 * goes to the end of the line each time it is served.
 */
#include "base/fair.h"

#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"

struct fair_owner {
	struct tree_node node;
	struct list turn;
	struct list tasks; /* never empty */
	uint64_t id;
};

void fair_queue_init(struct fair_queue *queue)
{
	tree_init(&queue->owners, compare_u64,
		  TREE_KEY(struct fair_owner, node, id));
	list_init(&queue->turns);
}

static struct fair_owner *owner_get(struct fair_queue *queue, uint64_t id)
{
	struct tree_node *node = tree_find(&queue->owners, &id);
	struct fair_owner *owner;

	if (node)
		return TREE_ENTRY(node, struct fair_owner, node);
	owner = mem_zalloc(1, sizeof(*owner));
	owner->id = id;
	list_init(&owner->tasks);
	list_append(&queue->turns, &owner->turn);
	MUST(tree_insert(&queue->owners, &owner->node) == NULL);
	return owner;
}

void fair_queue_add(struct fair_queue *queue, uint64_t owner, struct task *task)
{
	list_append(&owner_get(queue, owner)->tasks, &task->link);
}

static void drop(struct fair_queue *queue, struct fair_owner *owner,
		 struct task *task)
{
	list_remove(&task->link);
	if (!list_empty(&owner->tasks))
		return;
	list_remove(&owner->turn);
	tree_remove(&queue->owners, &owner->node);
	mem_free(owner);
}

void fair_queue_remove(struct fair_queue *queue, uint64_t owner,
		       struct task *task)
{
	drop(queue, owner_get(queue, owner), task);
}

bool fair_queue_skip(struct fair_queue *queue,
		     bool (*is_held)(const void *arg, uint64_t owner),
		     const void *arg, uint64_t *owner_r)
{
	const struct list *last = queue->turns.prev;

	for (struct list *turn = &queue->turns; turn != last;) {
		turn = queue->turns.next;
		*owner_r = LIST_ENTRY(turn, struct fair_owner, turn)->id;
		if (!is_held(arg, *owner_r))
			return true;
		list_remove(turn);
		list_append(&queue->turns, turn);
	}
	return false;
}

struct task *fair_queue_take(struct fair_queue *queue)
{
	struct list *turn = list_take(&queue->turns);
	struct fair_owner *owner;
	struct task *task;

	if (!turn)
		return NULL;
	owner = LIST_ENTRY(turn, struct fair_owner, turn);
	task = LIST_ENTRY(owner->tasks.next, struct task, link);
	list_append(&queue->turns, turn);
	drop(queue, owner, task);
	return task;
}
