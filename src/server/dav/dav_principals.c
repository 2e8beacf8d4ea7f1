/*
 * Finds principals on a worker (dav_principals.h). A search takes several
 * steps, so that a large directory does not hold the worker for long.
 */
#include "server/dav/dav_principals.h"

#include "base/letter_case.h"
#include "base/mem.h"
#include "cluster/directory/owned/profile.h"
#include "cluster/directory/roster.h"
#include "io/pool.h"
#include "node/core/node_read.h"
#include "node/core/user_names.h"
#include "server/dav/schedule/schedule.h"
#include "server/dav/schedule_address.h"

#define STEP_ROWS 5000

struct search {
	struct task task;
	const struct dav_caller *caller;
	struct dav_ask_principals *ask;
	dav_op_done *done;
	void *owner;
	struct store_txn *txn;
	struct buf text;   /* folded */
	struct buf folded; /* the name that is being compared */
	bool in_groups;    /* the users are done */
	struct buf after;  /* the last user or group that was seen */
	struct buf member; /* of that group */
};

static struct schedule_scope scope_of(const struct search *search)
{
	return (struct schedule_scope){ search->caller->node->settings,
					search->txn, search->caller->user };
}

static bool is_visible(const struct search *search, struct slice name)
{
	struct schedule_scope scope = scope_of(search);

	return schedule_sees(&scope, name);
}

static bool is_member(const struct search *search, struct slice group)
{
	return roster_sources(search->txn, ROSTER_GROUP, group,
			      search->caller->user) != 0;
}

static bool group_is_visible(const struct search *search, struct slice group)
{
	return is_visible(search, group) || is_member(search, group);
}

static void add(struct search *search, struct slice name, bool is_group)
{
	struct dav_ask_principals *ask = search->ask;

	ask->principals[ask->count++] = (struct dav_principal){
		.name = arena_slice(ask->ask.arena, name),
		.is_group = is_group,
	};
}

static struct slice full_name(const struct search *search,
			      const struct directory_user *user)
{
	struct profile profile;

	return schedule_is_on(search->caller->node, search->txn) &&
			       profile_find(search->txn, user->id, &profile)
		       ? profile.full_name
		       : SLICE_NONE;
}

static void add_user(struct search *search, const struct directory_user *user)
{
	struct dav_principal *one =
		&search->ask->principals[search->ask->count];
	struct arena *arena = search->ask->ask.arena;
	struct schedule_scope scope = scope_of(search);
	size_t max = user->id == search->caller->user_id
			     ? SCHEDULE_ADDRESSES_MAX
			     : 1;

	add(search, user->name, false);
	one->address_count =
		schedule_addresses(&scope, user, max, arena, &one->addresses);
	one->full_name = arena_slice(arena, full_name(search, user));
	one->user_type =
		arena_slice(arena, schedule_user_type(search->txn, user->name));
}

/* ---- one principal ---- */

static void add_related(struct search *search, struct dav_principal *principal)
{
	struct arena *arena = search->ask->ask.arena;
	struct slice *names =
		arena_zalloc(arena, DAV_PAGE_COUNT, sizeof(*names));
	struct directory_walk walk;
	struct roster_entry entry;

	if (principal->is_group)
		roster_walk_members(&walk, search->txn, ROSTER_GROUP,
				    principal->name);
	else
		roster_walk_user(&walk, search->txn, ROSTER_GROUP,
				 principal->name);
	principal->related = names;
	while (principal->related_count < DAV_PAGE_COUNT &&
	       roster_next(&walk, &entry))
		names[principal->related_count++] = arena_slice(
			arena, principal->is_group ? entry.user : entry.name);
	directory_walk_end(&walk);
}

static void find_exact(struct search *search)
{
	const struct dav_caller *caller = search->caller;
	struct dav_ask_principals *ask = search->ask;
	struct slice group = buf_slice(&search->text);
	struct directory_user user;

	if (ask->group && group.len <= ROSTER_NAME_MAX &&
	    roster_exists(search->txn, ROSTER_GROUP, group) &&
	    group_is_visible(search, group)) {
		add(search, group, true);
		if (is_member(search, group))
			add_related(search, ask->principals);
	} else if (!ask->group &&
		   user_names_resolve(caller->node->settings, search->txn,
				      ask->text, &user) &&
		   is_visible(search, user.name)) {
		add_user(search, &user);
		if (user.id == caller->user_id)
			add_related(search, ask->principals);
	} else if (!ask->group && slice_eq(ask->text, caller->user)) {
		add(search, caller->user, false); /* of a foreign backend */
	} else {
		ask->ask.err = ERR_NOTFOUND;
	}
}

/* ---- a search; the steps return whether rows may be left ---- */

static bool matches(struct search *search, struct slice name)
{
	buf_clear(&search->folded);
	letter_case_fold(name, &search->folded);
	name = buf_slice(&search->folded);
	for (size_t i = 0; i <= name.len; i++)
		if (slice_has_prefix(slice_from(name, i),
				     buf_slice(&search->text)))
			return true;
	return false;
}

static bool user_matches(struct search *search,
			 const struct directory_user *user)
{
	struct schedule_scope scope = scope_of(search);
	const struct slice *address;
	struct arena arena = { 0 };
	bool found = matches(search, user->name) ||
		     matches(search, full_name(search, user)) ||
		     (schedule_addresses(&scope, user, 1, &arena, &address) &&
		      matches(search, *address));

	arena_fini(&arena);
	return found;
}

static void replace(struct buf *buf, struct slice text)
{
	buf_clear(buf);
	buf_add_slice(buf, text);
}

static bool has_room(const struct search *search, unsigned rows)
{
	return rows < STEP_ROWS && search->ask->count < DAV_PAGE_COUNT;
}

static bool step_users(struct search *search)
{
	struct directory_user user = { 0 };
	struct directory_walk walk;
	unsigned rows = 0;

	directory_user_walk(&walk, search->txn, buf_slice(&search->after));
	for (; has_room(search, rows) && directory_user_next(&walk, &user);
	     rows++)
		if (user.enabled && is_visible(search, user.name) &&
		    user_matches(search, &user))
			add_user(search, &user);
	search->in_groups = rows < STEP_ROWS;
	replace(&search->after, search->in_groups ? SLICE_NONE : user.name);
	directory_walk_end(&walk);
	return true;
}

static bool step_groups(struct search *search)
{
	struct roster_entry entry = {
		.kind = ROSTER_GROUP,
		.name = buf_slice(&search->after),
		.user = buf_slice(&search->member),
	};
	struct directory_walk walk;
	unsigned rows = 0;

	roster_walk(&walk, search->txn, ROSTER_GROUP,
		    entry.name.len > 0 ? &entry : NULL);
	for (; has_room(search, rows) && roster_next(&walk, &entry); rows++) {
		replace(&search->member, entry.user);
		if (slice_eq(entry.name, buf_slice(&search->after)))
			continue;
		replace(&search->after, entry.name);
		if (matches(search, entry.name) &&
		    group_is_visible(search, entry.name))
			add(search, entry.name, true);
	}
	directory_walk_end(&walk);
	return rows == STEP_ROWS;
}

/* ---- the job ---- */

static void finish(struct task *task)
{
	struct search *search = container_of(task, struct search, task);

	search->done(search->owner);
	buf_fini(&search->text);
	buf_fini(&search->folded);
	buf_fini(&search->after);
	buf_fini(&search->member);
	mem_free(search);
}

static void post_step(struct task *task);

static void step(struct task *task)
{
	struct search *search = container_of(task, struct search, task);
	struct dav_ask *head = &search->ask->ask;
	bool more = false;

	if (!node_read_begin(search->caller->node, 0, &search->txn)) {
		head->err = ERR_UNAVAILABLE;
	} else {
		if (search->ask->exact)
			find_exact(search);
		else
			more = search->in_groups ? step_groups(search)
						 : step_users(search);
		if (store_txn_error(search->txn))
			head->err = ERR_UNAVAILABLE;
		store_end(&search->txn);
	}
	task_post(io_loop_executor(search->caller->loop), task,
		  more && !head->err ? post_step : finish);
}

static void post_step(struct task *task)
{
	const struct dav_caller *caller =
		container_of(task, struct search, task)->caller;

	io_pool_post_bulk(caller->node->pool, caller->user_id, task, step);
}

void dav_principals_find(const struct dav_caller *caller,
			 struct dav_ask_principals *ask, dav_op_done *done,
			 void *owner)
{
	struct search *search = mem_zalloc(1, sizeof(*search));

	search->caller = caller;
	search->ask = ask;
	search->done = done;
	search->owner = owner;
	letter_case_fold(ask->text, &search->text);
	ask->principals =
		arena_zalloc(ask->ask.arena, ask->exact ? 1 : DAV_PAGE_COUNT,
			     sizeof(*ask->principals));
	post_step(&search->task);
}
