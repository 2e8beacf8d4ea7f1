#include "posts.h"

#include "base/mem.h"
#include "../sim.h"

struct post {
	struct list link;
	struct task *task;
	uint64_t at_us;
};

void posts_init(struct posts *posts)
{
	list_init(&posts->list);
}

void posts_add(struct posts *posts, struct task *task)
{
	struct post *post = mem_alloc(sizeof(*post));
	struct list *before = posts->list.prev;

	*post = (struct post){ .task = task, .at_us = sim_now_us() };
	while (before != &posts->list &&
	       LIST_ENTRY(before, struct post, link)->at_us > post->at_us)
		before = before->prev;
	list_append(before->next, &post->link); /* that is: in front of it */
}

uint64_t posts_next_us(const struct posts *posts)
{
	return list_empty(&posts->list)
		       ? UINT64_MAX
		       : LIST_ENTRY(posts->list.next, struct post, link)->at_us;
}

void posts_take(struct posts *posts, uint64_t now_us, struct list *tasks)
{
	while (posts_next_us(posts) <= now_us) {
		struct post *post =
			LIST_ENTRY(list_take(&posts->list), struct post, link);

		list_append(tasks, &post->task->link);
		mem_free(post);
	}
}
