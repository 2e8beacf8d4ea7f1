/*
 * Which deleted mailboxes a command means (deleted_job.h). On a worker.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/xref.h"
#include "node/core/cluster_clock.h"
#include "node/settings/user_names.h"
#include "server/accounts/recipient/recipient.h"
#include "server/admin/accounts/admin_hold.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_preview.h"
#include "server/admin/mailboxes/admin_folder.h"
#include "server/admin/deleted/deleted_job.h"
#include "server/admin/deleted/deleted_owner.h"

static bool is_inbox_of_removed(const struct job *job, struct slice name)
{
	struct buf owner = { 0 };
	struct buf key = { 0 };
	bool is_same;

	if (names_is_inbox(name) && names_add_owner(name, &owner))
		user_names_add_key(job->call->node->settings, buf_slice(&owner),
				   &key);
	is_same = slice_eq(buf_slice(&key), buf_slice(&job->removed));
	buf_fini(&owner);
	buf_fini(&key);
	return is_same;
}

static bool is_named(const struct job *job,
		     const struct directory_intent *intent)
{
	struct slice user = admin_text_or_none(job->call, "user");

	if (job->id && intent->id != job->id)
		return false;
	if (job->last_shown && intent->since_index > job->last_shown)
		return false;
	if (job->removed.len)
		return is_inbox_of_removed(job, intent->name);
	if (job->name.len)
		return slice_eq(intent->name, buf_slice(&job->name));
	return !user.len || names_is_owner(intent->name, user);
}

/* The folders of a removed user follow its INBOX. */
static bool follows(const struct job *job,
		    const struct directory_intent *intent)
{
	const struct chosen *last;

	if (job->count == 0 || (job->purges && job->name.len == 0))
		return false;
	last = &job->chosen[job->count - 1];
	return intent->since_index == last->since_index &&
	       names_is_below(intent->name, job->chosen[0].name);
}

/*
 * --user means a person. Mail goes to a namesake of its owner only if that is
 * given as the new name.
 */
static bool has_right_owner(struct job *job, struct store_txn *txn,
			    const struct directory_intent *intent)
{
	enum undo_ownership ownership;

	if (!admin_filled(job->call, "user") && (job->purges || job->to.len))
		return true;
	ownership = deleted_ownership(job->call->node, txn, intent);
	if (ownership < UNDO_PROBABLY_OWNED)
		job->namesake = intent->id;
	else if (ownership == UNDO_PROBABLY_OWNED)
		job->uncertain = intent->id;
	return ownership >= UNDO_PROBABLY_OWNED;
}

static void describe(const struct job *job, struct directory_intent intent)
{
	char text[sizeof("id 18446744073709551615")];
	uint64_t mailbox;
	json_t *object;

	(void)snprintf(text, sizeof(text), "id %" PRIu64, intent.id);
	object = admin_preview_object(job->call, intent.name, text);
	while (directory_intent_next_id(&intent, &mailbox))
		admin_preview_mailbox(job->call, object, intent.group, mailbox);
}

static void add_chosen(struct job *job, struct store_txn *txn,
		       const struct directory_intent *intent)
{
	if (job->purges && legal_hold_keeper(txn, intent) != 0) {
		field_append(job->losses, intent->name);
		(void)admin_preview_object(job->call, intent->name,
					   "stays: its user is on hold");
		return;
	}
	if (admin_is_preview(job->call))
		describe(job, *intent);
	if (job->count % 256 == 0)
		job->chosen = mem_realloc(
			job->chosen, (job->count + 256) * sizeof(*job->chosen));
	job->chosen[job->count++] = (struct chosen){
		.intent = intent->id,
		.since_index = intent->since_index,
		.group = intent->group,
		.root = intent->root,
		.has_account = undo_keeps_account(txn, intent),
		.name = arena_slice(&job->call->arena, intent->name),
	};
}

static void choose_one(struct job *job, struct store_txn *txn,
		       const struct directory_intent *intent)
{
	if (!follows(job, intent)) {
		if (!is_named(job, intent) ||
		    !deleted_is_for_caller(job->call, txn, intent) ||
		    !has_right_owner(job, txn, intent))
			return;
		if (!job->purges) /* the latest deletion wins */
			job->count = 0;
		job->leaves_collections = false;
		job->top_is_namesakes =
			admin_filled(job->call, "subfolders") &&
			deleted_ownership(job->call->node, txn, intent) <
				UNDO_PROBABLY_OWNED;
	} else if (job->to.len && names_is_collection(intent->name)) {
		job->leaves_collections = true;
		return;
	}
	add_chosen(job, txn, intent);
}

void deleted_set_target(struct job *job)
{
	struct slice name = job->chosen[job->at].name;

	buf_clear(&job->target);
	if (job->to.len) {
		buf_add_slice(&job->target, buf_slice(&job->to));
		name = slice_from(name, job->top.len);
	}
	buf_add_slice(&job->target, name);
}

/* A parent comes before its children, and the latest of one name first. */
static int compare_chosen(const void *a, const void *b)
{
	const struct chosen *x = a, *y = b;
	int order = slice_cmp(x->name, y->name);

	return order ? order : compare_u64(&y->since_index, &x->since_index);
}

static int compare_name(const void *name, const void *chosen)
{
	return slice_cmp(*(const struct slice *)name,
			 ((const struct chosen *)chosen)->name);
}

static bool is_among_named(const struct job *job, struct slice name)
{
	return job->named > 1 && bsearch(&name, job->chosen + 1, job->named - 1,
					 sizeof(*job->chosen), compare_name);
}

static void note_left(struct job *job, struct slice name, const char *why,
		      uint64_t id, const char *advice)
{
	struct buf text = { 0 };

	admin_folder_add_label(job->call, name, &text);
	buf_printf(&text, ": %s; undelete --id %" PRIu64 " %s", why, id,
		   advice);
	field_append(job->losses, buf_slice(&text));
	buf_fini(&text);
}

/* An earlier deletion of a name stays, and so does one whose name is in use. */
static void sift_subfolders(struct job *job, struct store_txn *txn)
{
	struct slice previous = SLICE_NONE;
	struct directory_mailbox mailbox;
	size_t kept = job->named;

	for (job->at = job->named; job->at < job->count; job->at++) {
		struct chosen one = job->chosen[job->at];

		if (slice_eq(one.name, previous) ||
		    is_among_named(job, one.name))
			continue;
		previous = one.name;
		deleted_set_target(job);
		if (!directory_mailbox_find(txn, buf_slice(&job->target),
					    &mailbox)) {
			job->chosen[kept++] = one;
			continue;
		}
		note_left(job, buf_slice(&job->target), "the name is in use",
			  one.intent, "under a new one");
	}
	job->count = kept;
	job->at = 0;
}

static bool is_known(uint64_t root)
{
	return root != 0 && root != UNDO_OWNER_GONE;
}

/* The folders of the present user and of an earlier one are never mixed. */
static bool has_tops_owner(struct job *job, struct store_txn *txn,
			   const struct directory_intent *intent)
{
	enum undo_ownership ownership;

	if (job->named > 0 && names_is_personal(job->top)) {
		uint64_t root = job->chosen[0].root;

		if (is_known(root) && is_known(intent->root))
			return root == intent->root;
		if (names_is_root(job->top)) /* a removed user's INBOX */
			return false;
	}
	ownership = deleted_ownership(job->call->node, txn, intent);
	if (ownership == UNDO_PROBABLY_OWNED)
		job->uncertain = intent->id;
	return (ownership < UNDO_PROBABLY_OWNED) == job->top_is_namesakes;
}

static void sort(struct chosen *chosen, size_t count)
{
	if (count > 1)
		qsort(chosen, count, sizeof(*chosen), compare_chosen);
}

/* Those that were removed with their user are chosen already. */
static bool is_further_subfolder(const struct job *job,
				 const struct directory_intent *intent)
{
	uint64_t last_id = field_number(job->call->args, "last_id");

	return names_is_below(intent->name, job->top) &&
	       (last_id == 0 || intent->id <= last_id) &&
	       !names_is_collection(intent->name) &&
	       (job->named == 0 ||
		intent->since_index != job->chosen[0].since_index);
}

static void choose_subfolders(struct job *job, struct intent_search search,
			      uint64_t now_ms)
{
	struct directory_intent intent;

	job->named = job->count;
	while (intent_search_next(&search, &intent)) {
		if (!admin_finds_deleted(job->call, search.txn, &intent,
					 now_ms) ||
		    !is_further_subfolder(job, &intent) ||
		    !deleted_is_for_caller(job->call, search.txn, &intent))
			continue;
		if (has_tops_owner(job, search.txn, &intent))
			add_chosen(job, search.txn, &intent);
		else
			note_left(job, intent.name,
				  "it may have belonged to another user of "
				  "that name",
				  intent.id, "if it is wanted");
	}
	if (job->count == job->named)
		return;
	if (job->named > 0)
		sort(job->chosen + 1, job->named - 1);
	sort(job->chosen + job->named, job->count - job->named);
	sift_subfolders(job, search.txn);
}

/* A domain cannot give a new user such a name either. */
static bool takes_address(const struct job *job, struct store_txn *txn)
{
	const struct admin_call *call = job->call;
	const struct settings *settings = call->node->settings;
	struct directory_user user;
	struct buf owner = { 0 };
	bool takes =
		admin_within(call).len > 0 && job->count > 0 &&
		names_is_inbox(job->top) && names_add_owner(job->top, &owner) &&
		!directory_user_find(txn, buf_slice(&owner), &user) &&
		(roster_name_hides_alias(txn, buf_slice(&owner),
					 user_names_default_domain(settings),
					 SLICE_NONE) ||
		 recipient_is_reserved(settings, txn, &call->caller.actor,
				       buf_slice(&owner), &user));

	buf_fini(&owner);
	return takes;
}

void deleted_choose(struct job *job, struct store_txn *directory)
{
	uint64_t now_ms = node_expiry_time_ms(job->call->node);
	struct directory_intent intent;
	struct intent_search search = {
		.txn = directory,
		.other_work = true,
		.owner = admin_text_or_none(job->call, "user"),
	};

	/* A name may be that of a folder which is only shared with the user. */
	search.all = search.owner.len == 0 || job->name.len > 0 || job->purges;
	for (struct intent_search first = search;
	     intent_search_next(&first, &intent);)
		if (admin_finds_deleted(job->call, directory, &intent, now_ms))
			choose_one(job, directory, &intent);
	job->top = job->count > 0 ? job->chosen[0].name : buf_slice(&job->name);
	job->takes_address = takes_address(job, directory);
	if (!job->purges && job->top.len > 0 &&
	    admin_filled(job->call, "subfolders"))
		choose_subfolders(job, search, now_ms);
}
