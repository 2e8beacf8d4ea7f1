/*
 * Mailbox/set. An item is checked, and then made by one or more commands.
 *
 * Only the first of them can refuse the item. The response compares the mailbox
 * with what was asked for, so it shows a later one that had no effect.
 */
#include "jmap/mailbox.h"
#include "jmap/standard/set.h"

#define SETTABLE "name parentId role sortOrder isSubscribed"

struct change {
	struct arena *arena; /* of the item */
	struct buf *answer;
	struct jmap_counts counts;
	struct jmap_folder old; /* zeroed for a creation */
	struct jmap_folder wanted;
	bool keeps_mail; /* of a mailbox that is destroyed */
	json_t *expected;
	struct buf *commands; /* struct jmap_ask_folder */
	size_t done;
};

/* ---- what the client wants ---- */

static bool is_name(struct slice name)
{
	return name.len > 0 && name.len <= JMAP_MAILBOX_NAME_MAX &&
	       !slice_has(name, '/');
}

static bool is_within(const struct jmap_open *open,
		      const struct jmap_folder *folder, uint64_t top)
{
	while (folder && folder->id != top)
		folder = jmap_folder_find(open, folder->parent);
	return folder != NULL;
}

static bool role_is_taken(const struct jmap_open *open, enum jmap_role role)
{
	for (size_t i = 0; i < open->folder_count; i++)
		if (open->folders[i].role == role)
			return role != JMAP_ROLE_NONE &&
			       !open->folders[i].is_role_by_name;
	return role == JMAP_ROLE_INBOX;
}

/* Returns the properties that are invalid. */
static json_t *read_wanted(struct jmap_job *job, struct change *c)
{
	const json_t *parent_id = jmap_member(c->expected, "parentId");
	const json_t *order = jmap_member(c->expected, "sortOrder");
	const json_t *subscribed = jmap_member(c->expected, "isSubscribed");
	const struct jmap_folder *parent =
		jmap_folder_named(job, jmap_slice(parent_id));
	struct jmap_folder *wanted = &c->wanted;
	json_t *invalid = jmap_hold(job, json_array());

	wanted->name = jmap_slice(jmap_member(c->expected, "name"));
	wanted->parent = parent ? parent->id : 0;
	wanted->sort_order = (uint32_t)json_integer_value(order);
	wanted->is_subscribed =
		subscribed ? json_is_true(subscribed) : job->account->is_own;
	if (!is_name(wanted->name) &&
	    (c->old.id == 0 || !slice_eq(wanted->name, c->old.name)))
		json_array_append_new(invalid, json_string("name"));
	if (parent_id && (!parent || is_within(job->open, parent, c->old.id)))
		json_array_append_new(invalid, json_string("parentId"));
	if (!jmap_role_of(jmap_member(c->expected, "role"), &wanted->role) ||
	    (wanted->role != c->old.role &&
	     (role_is_taken(job->open, wanted->role) ||
	      c->old.role == JMAP_ROLE_INBOX)))
		json_array_append_new(invalid, json_string("role"));
	if (order &&
	    (!json_is_integer(order) || json_integer_value(order) < 0 ||
	     json_integer_value(order) > INT32_MAX))
		json_array_append_new(invalid, json_string("sortOrder"));
	if (subscribed && !json_is_boolean(subscribed))
		json_array_append_new(invalid, json_string("isSubscribed"));
	if (parent)
		json_object_set_new(
			c->expected, "parentId",
			jmap_id_json(jmap_mailbox_id(job->open, parent->id)));
	return invalid;
}

static struct slice joined(struct change *c, struct slice path,
			   const char *between, struct slice rest)
{
	return slice_str(arena_printf(c->arena, "%.*s%s%.*s", SLICE_FMT(path),
				      between, SLICE_FMT(rest)));
}

static const struct jmap_folder *find_twin(const struct jmap_open *open,
					   const struct change *c)
{
	for (size_t i = 0; i < open->folder_count; i++) {
		const struct jmap_folder *other = &open->folders[i];

		if (other->id != c->old.id &&
		    other->parent == c->wanted.parent &&
		    (other->role == JMAP_ROLE_INBOX
			     ? slice_eq_nocase(other->name, c->wanted.name)
			     : slice_eq(other->name, c->wanted.name)))
			return other;
	}
	return NULL;
}

/* Sets the new path. Returns a SetError, or NULL. */
static json_t *place(struct jmap_job *job, struct change *c)
{
	const struct jmap_open *open = job->open;
	const struct jmap_folder *parent =
		jmap_folder_find(open, c->wanted.parent);
	const struct jmap_folder *twin = find_twin(open, c);

	c->wanted.path = c->old.path;
	if (c->old.id != 0 && c->wanted.parent == c->old.parent &&
	    slice_eq(c->wanted.name, c->old.name))
		return NULL;
	if (twin)
		return json_pack(
			"{ss so}", "type", "alreadyExists", "existingId",
			jmap_id_json(jmap_mailbox_id(job->open, twin->id)));
	if (c->old.id != 0 && !(c->old.rights & JMAP_MAY_RENAME))
		return jmap_set_error("forbidden", "it may not be renamed");
	if (parent ? !(parent->rights & JMAP_MAY_CREATE_CHILD)
		   : open->top.len == 0)
		return jmap_set_error("forbidden", "a new name needs the right "
						   "to create in its parent");
	c->wanted.path = joined(
		c, parent ? parent->path : open->top,
		parent && parent->role == JMAP_ROLE_INBOX ? "/INBOX/" : "/",
		c->wanted.name);
	return NULL;
}

/* ---- the commands ---- */

static void plan(struct change *c, enum jmap_folder_action action,
		 struct slice path)
{
	const struct jmap_ask_folder command = {
		.action = action,
		.path = path,
		.to = c->wanted.path,
		.parent = c->wanted.parent,
		.role = c->wanted.role,
		.sort_order = c->wanted.sort_order,
		.keeps_mail = c->keeps_mail,
	};

	buf_add(c->commands, &command, sizeof(command));
}

/* Subscriptions are by name, so those of the subfolders must follow. */
static void plan_rename(struct jmap_job *job, struct change *c)
{
	const struct jmap_open *open = job->open;

	plan(c, JMAP_FOLDER_RENAME, c->old.path);
	for (size_t i = 0; i < open->folder_count; i++) {
		const struct jmap_folder *f = &open->folders[i];

		if (!f->is_subscribed || !is_within(open, f, c->old.id))
			continue;
		plan(c, JMAP_FOLDER_UNSUBSCRIBE,
		     arena_slice(c->arena, f->path));
		if (f->id != c->old.id)
			plan(c, JMAP_FOLDER_SUBSCRIBE,
			     joined(c, c->wanted.path, "",
				    slice_from(f->path, c->old.path.len)));
	}
	c->old.is_subscribed = false;
}

static void plan_all(struct jmap_job *job, struct change *c)
{
	bool renames = c->old.id != 0 && !slice_eq(c->old.path, c->wanted.path);

	if (c->old.id == 0)
		plan(c, JMAP_FOLDER_CREATE, c->wanted.path);
	if (renames)
		plan_rename(job, c);
	if (c->old.id != 0 &&
	    (c->wanted.role != c->old.role ||
	     (renames && c->old.is_role_by_name && job->account->is_own)))
		plan(c, JMAP_FOLDER_SET_ROLE, c->wanted.path);
	if (c->wanted.sort_order != c->old.sort_order)
		plan(c, JMAP_FOLDER_SET_ORDER, c->wanted.path);
	if (c->wanted.is_subscribed != c->old.is_subscribed)
		plan(c,
		     c->wanted.is_subscribed ? JMAP_FOLDER_SUBSCRIBE
					     : JMAP_FOLDER_UNSUBSCRIBE,
		     c->wanted.path);
}

static void report(struct jmap_job *job)
{
	struct change *c = job->state;
	const struct jmap_folder *now =
		job->open->is_stale ? NULL
				    : jmap_folder_find(job->open, c->wanted.id);
	bool is_new = job->set->item->verb == JMAP_CREATE;
	json_t *actual = jmap_hold(
		job, jmap_mailbox_json(job->open, now ? now : &c->wanted,
				       &c->counts));

	jmap_set_accept(
		job, job->set->item->verb == JMAP_DESTROY
			     ? NULL
			     : jmap_differences(c->expected, actual, !is_new));
}

static void refuse_command(struct jmap_job *job)
{
	enum err err = job->ask.err;

	if (err == ERR_EXISTS || err == ERR_INVALID ||
	    (err == ERR_LIMIT &&
	     job->ask.folder.action != JMAP_FOLDER_SUBSCRIBE))
		jmap_set_refuse(job, jmap_invalid("name", jmap_ask_text(job)));
	else
		jmap_set_refuse_ask(job);
}

static void run_command(struct jmap_job *job);

static void ran_command(struct jmap_job *job)
{
	struct change *c = job->state;

	job->open->is_stale = true;
	if (job->ask.err && c->done == 0) {
		refuse_command(job);
		return;
	}
	if (job->ask.folder.action == JMAP_FOLDER_CREATE)
		c->wanted.id = job->ask.folder.id;
	c->done++;
	/* The folder that has taken its place keeps the subscription. */
	if (job->ask.folder.is_back)
		c->done = c->commands->len / sizeof(job->ask.folder);
	run_command(job);
}

static void run_command(struct jmap_job *job)
{
	struct change *c = job->state;
	const size_t size = sizeof(job->ask.folder);

	if (c->done * size == c->commands->len) {
		job->failed = report;
		jmap_open(job, job->account, report);
		return;
	}
	memcpy(&job->ask.folder, c->commands->data + c->done * size, size);
	job->ask.folder.id = c->wanted.id;
	jmap_try(job, JMAP_ASK_FOLDER, ran_command);
}

/* ---- the items ---- */

/* A later item may free the name or the role, or move a child away. */
static void refuse_for_now(struct jmap_job *job, json_t *error)
{
	if (jmap_set_postpone(job))
		json_decref(error);
	else
		jmap_set_refuse(job, error);
}

static void edit(struct jmap_job *job, json_t *base)
{
	struct change *c = job->state;
	json_t *invalid, *error;

	c->expected = jmap_set_apply(job, base, SETTABLE);
	if (!c->expected)
		return;
	invalid = read_wanted(job, c);
	error = json_array_size(invalid) > 0
			? jmap_invalid_list(json_incref(invalid))
			: place(job, c);
	if (!error && c->wanted.role != c->old.role && !job->account->is_own)
		error = jmap_set_error("forbidden",
				       "only the owner sets roles");
	if (error) {
		refuse_for_now(job, error);
		return;
	}
	/* A role by name is lost only when another mailbox is given it. */
	if (c->old.is_role_by_name && c->wanted.role != c->old.role &&
	    jmap_set_postpone(job))
		return;
	plan_all(job, c);
	run_command(job);
}

static void destroy(struct jmap_job *job)
{
	const struct jmap_open *open = job->open;
	struct change *c = job->state;
	const char *error = NULL, *why = NULL;

	c->keeps_mail = !jmap_flag(job, "onDestroyRemoveEmails");
	if (c->counts.emails > 0 && c->keeps_mail)
		error = "mailboxHasEmail";
	for (size_t i = 0; i < open->folder_count; i++)
		if (open->folders[i].parent == c->old.id)
			error = "mailboxHasChild";
	/* The user cannot know whether it is empty. */
	if (c->keeps_mail && !(c->old.rights & JMAP_MAY_READ))
		why = "without the right to read it, set onDestroyRemoveEmails";
	if (!(c->old.rights & JMAP_MAY_DELETE))
		why = "it may not be deleted";
	if (why || error) {
		refuse_for_now(job,
			       jmap_set_error(why ? "forbidden" : error, why));
		return;
	}
	plan(c, JMAP_FOLDER_DELETE, c->old.path);
	if (c->old.is_subscribed)
		plan(c, JMAP_FOLDER_UNSUBSCRIBE, c->old.path);
	run_command(job);
}

static void got_counts(struct jmap_job *job)
{
	struct change *c = job->state;
	struct unpack in = jmap_answer(c->answer, NULL);
	struct jmap_counts counts;

	while (jmap_counts_take(&in, &counts))
		if (counts.mailbox == c->old.id)
			c->counts = counts;
	if (job->set->item->verb == JMAP_DESTROY)
		destroy(job);
	else
		edit(job, jmap_hold(job, jmap_mailbox_json(job->open, &c->old,
							   &c->counts)));
}

static void find_old(struct jmap_job *job)
{
	const struct jmap_folder *old =
		jmap_folder_named(job, slice_str(job->set->item->id));
	struct change *c = job->state;

	*c = (struct change){ .arena = c->arena,
			      .answer = c->answer,
			      .commands = c->commands };
	arena_clear(c->arena);
	buf_clear(c->commands);
	if (job->set->item->verb == JMAP_CREATE) {
		edit(job, NULL);
		return;
	}
	if (!old) {
		jmap_set_refuse(job, jmap_set_error("notFound", NULL));
		return;
	}
	c->old = *old;
	c->old.name = arena_slice(c->arena, old->name);
	c->old.path = arena_slice(c->arena, old->path);
	c->wanted = c->old;
	jmap_read(job, job->open,
		  (struct jmap_read){ .kind = JMAP_READ_COUNTS }, c->answer,
		  got_counts);
}

static void begin_item(struct jmap_job *job)
{
	/* Mail may have arrived since the request opened the account. */
	if (job->set->item->verb == JMAP_DESTROY &&
	    !jmap_flag(job, "onDestroyRemoveEmails"))
		job->open->is_stale = true;
	jmap_open(job, job->account, find_old);
}

/* Parents are created before their children, and destroyed after them. */
static int64_t rank(struct jmap_job *job, const struct jmap_item *item)
{
	const struct jmap_folder *folder =
		jmap_folder_named(job, slice_str(item->key));
	const json_t *object = item->value;
	int64_t depth = 0;

	if (item->verb == JMAP_DESTROY)
		return folder ? -(int64_t)folder->path.len : INT32_MIN;
	while (item->verb == JMAP_CREATE && object && depth < JMAP_SET_MAX) {
		struct slice parent =
			jmap_slice(json_object_get(object, "parentId"));

		object =
			slice_has_prefix(parent, SLICE_LIT("#")) &&
					parent.len - 1 <= JMAP_ID_MAX
				? json_object_get(jmap_arg(job, "create"),
						  (const char *)parent.data + 1)
				: NULL;
		depth++;
	}
	return depth;
}

static void finish(struct jmap_job *job)
{
	jmap_set_report_logged(job, JMAP_TYPE_MAILBOX, jmap_done);
}

void jmap_mailbox_set(struct jmap_job *job)
{
	static const struct jmap_set_type type = {
		{ begin_item, begin_item, begin_item }, rank, finish
	};
	struct change *c = job->state = JMAP_NEW(job, struct change);

	c->arena = jmap_scratch(job);
	c->answer = jmap_buf(job);
	c->commands = jmap_buf(job);
	jmap_set_begin(job, &type, "create",
		       jmap_state(&job->open->states, JMAP_TYPE_MAILBOX));
}
