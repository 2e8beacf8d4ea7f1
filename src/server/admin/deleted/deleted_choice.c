/*
 * Which deleted mailboxes a command means (deleted_job.h). On a worker.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"
#include "cluster/directory/xref.h"
#include "node/core/cluster_clock.h"
#include "server/admin/admin_preview.h"
#include "server/admin/deleted/deleted_job.h"
#include "server/admin/deleted/deleted_owner.h"

static bool is_named(const struct job *job,
		     const struct directory_intent *intent)
{
	struct slice user = admin_text_or_none(job->call, "user");

	if (job->id && intent->id != job->id)
		return false;
	if (job->last_shown && intent->since_index > job->last_shown)
		return false;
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
		buf_printf(&job->target,
			   ": the name is in use; undelete --id %" PRIu64
			   " under a new one",
			   one.intent);
		field_append(job->losses, buf_slice(&job->target));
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

static void leave_out(struct job *job, const struct directory_intent *intent)
{
	field_append(job->losses,
		     arena_printf(&job->call->arena,
				  "%.*s: it may have belonged to another user "
				  "of that name; undelete --id %" PRIu64
				  " if it is wanted",
				  SLICE_FMT(intent->name), intent->id));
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
	return names_is_below(intent->name, job->top) &&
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
		if (!directory_intent_keeps(&intent, now_ms) ||
		    !is_further_subfolder(job, &intent))
			continue;
		if (has_tops_owner(job, search.txn, &intent))
			add_chosen(job, search.txn, &intent);
		else
			leave_out(job, &intent);
	}
	if (job->count == job->named)
		return;
	if (job->named > 0)
		sort(job->chosen + 1, job->named - 1);
	sort(job->chosen + job->named, job->count - job->named);
	sift_subfolders(job, search.txn);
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
		if (directory_intent_keeps(&intent, now_ms))
			choose_one(job, directory, &intent);
	job->top = job->count > 0 ? job->chosen[0].name : buf_slice(&job->name);
	if (!job->purges && job->top.len > 0 &&
	    admin_filled(job->call, "subfolders"))
		choose_subfolders(job, search, now_ms);
}
