/*
 * mailbox deleted, undelete, purge.
 *
 * A deleted mailbox is a PURGE intent of the directory. Undelete and purge:
 *
 *   CHOOSE the intents (worker) -> PROPOSE a command for each -> WAIT until the
 *   mail groups have done the work -> (purge: SWEEP) -> the answer
 *
 * The work belongs to the cluster once it is proposed: a caller that hangs up
 * only misses the answer.
 */
#include "cluster/access/access.h"
#include "server/admin/admin_call.h"

#include <inttypes.h>

#include "base/mem.h"
#include "base/unicode.h"
#include "cluster/directory/directory_command.h"
#include "cluster/mailgroup/mailgroup.h"
#include "dav/port.h"
#include "node/core/cluster_clock.h"
#include "server/admin/mailboxes/admin_folder.h"
#include "node/core/node_peers.h"
#include "node/jobs/upkeep.h"
#include "server/admin/deleted/deleted_owner.h"

#define WAIT_LOOK_MS 100
#define WAIT_IDLE_MS 60000 /* without progress: the caller gets a warning */

/* ---- deleted ---- */

/* Only a node with a replica of the group knows the sizes. */
static void add_sizes(const struct node *node, struct directory_intent intent,
		      json_t *item)
{
	struct replica *replica = node_replica(node, intent.group);
	struct store_env *env = replica ? replica_env(replica) : NULL;
	struct mailgroup_status status;
	struct store_txn *txn;
	uint64_t messages = 0;
	uint64_t bytes = 0;
	uint64_t id;

	if (!env || !replica_is_whole(replica) || store_read_begin(env, &txn))
		return;
	while (directory_intent_next_id(&intent, &id)) {
		mailgroup_status_get(txn, id, 0, &status);
		messages += status.exists;
		bytes += status.size;
	}
	store_end(&txn);
	json_object_set_new(item, "messages",
			    json_integer((json_int_t)messages));
	json_object_set_new(item, "octets", json_integer((json_int_t)bytes));
}

static json_t *deleted_json(const struct directory_intent *intent)
{
	return json_pack("{s:I, s:o, s:I, s:I, s:I, s:I}", "id",
			 (json_int_t)intent->id, "name",
			 admin_string(intent->name), "mailboxes",
			 (json_int_t)intent->id_count, "group",
			 (json_int_t)intent->group, "deleted_ms",
			 (json_int_t)intent->since_ms, "expires_ms",
			 (json_int_t)intent->not_before_ms);
}

/* False: --user means another person of that name. */
static bool describe_owner(struct admin_call *call, struct store_txn *txn,
			   const struct directory_intent *intent, json_t *item)
{
	if (deleted_ownership(call->node, txn, intent) >= UNDO_PROBABLY_OWNED)
		return true;
	json_object_set_new(item, "former_user", json_true());
	return admin_text_or_none(call, "user").len == 0;
}

static void list(struct admin_call *call, struct store_txn *txn, json_t *items)
{
	struct slice prefix = admin_text_or_none(call, "user").len
				      ? SLICE_NONE
				      : admin_text_or_none(call, "prefix");
	uint64_t now_ms = node_expiry_time_ms(call->node);
	struct directory_intent intent;
	struct directory_walk walk;

	directory_intent_walk(&walk, txn, 0);
	while (directory_intent_next(&walk, &intent)) {
		json_t *item;

		if (!directory_intent_keeps(&intent, now_ms) ||
		    !slice_has_prefix(intent.name, prefix))
			continue;
		item = deleted_json(&intent);
		if (admin_folder_describe(call, intent.name, item) &&
		    describe_owner(call, txn, &intent, item)) {
			add_sizes(call->node, intent, item);
			json_array_append(items, item);
		}
		json_decref(item);
	}
	directory_walk_end(&walk);
}

void admin_mailbox_deleted(struct admin_call *call)
{
	admin_list(call, "mailboxes", list);
}

/* ---- undelete and purge: what they share ---- */

struct chosen {
	uint64_t intent;
	uint64_t since_index; /* equal for the mailboxes of a removed user */
	uint32_t group;
	struct slice name;
	bool has_account; /* of its removed owner */
};

struct job {
	struct admin_call *call;
	bool purges;
	struct buf name; /* the arguments */
	struct buf to;
	uint64_t id;

	struct arena arena;
	struct chosen *chosen; /* in the order of deletion */
	size_t count;
	bool leaves_collections;
	uint64_t namesake;  /* an intent that was left out as another user's */
	uint64_t uncertain; /* one that may be another user's */
	enum err err;       /* of reading the directory */

	size_t at;            /* the next one to propose, or to read */
	struct buf target;    /* undelete: its new name */
	struct buf owner;     /* a user that had to be added again */
	json_t *done;         /* names */
	json_t *losses;       /* sentences */
	json_t *account;      /* how the owner can log in again */
	uint64_t first_index; /* log indexes of our commands */
	uint64_t last_index;

	struct timer timer;
	uint64_t pending; /* intents of ours, at the last look */
	uint64_t pending_before;
	uint64_t idle_ms;
};

static void job_fini(struct admin_call *call)
{
	struct job *job = call->state;

	timer_stop(io_loop_timers(call->node->main), &job->timer);
	buf_fini(&job->name);
	buf_fini(&job->to);
	buf_fini(&job->target);
	buf_fini(&job->owner);
	arena_fini(&job->arena);
	json_decref(job->done);
	json_decref(job->losses);
	json_decref(job->account);
	mem_free(job->chosen);
	mem_free(job);
}

static json_t *result_of(struct job *job, const char *warning)
{
	json_t *result = json_pack(
		"{s:O}", job->purges ? "purged" : "undeleted", job->done);
	size_t losses = json_array_size(job->losses);
	bool incomplete = losses > 0 || job->leaves_collections ||
			  job->pending > 0 || job->err;

	json_object_set_new(result, "incomplete", json_integer(incomplete));
	if (job->owner.len)
		json_object_set_new(result, "user_added",
				    admin_string(buf_slice(&job->owner)));
	if (job->account)
		json_object_set(result, "account", job->account);
	if (!job->purges)
		json_object_set(result, "not_restored", job->losses);
	if (!warning && job->leaves_collections)
		warning = "calendars and address books cannot become mail "
			  "folders and are still deleted; see `murderctl "
			  "mailbox deleted`";
	if (!warning && losses > 0)
		warning = "the mail is back, but what is listed as not "
			  "restored must be set up again";
	if (warning)
		json_object_set_new(result, "warning", json_string(warning));
	return result;
}

/* ---- CHOOSE ---- */

static bool is_named(const struct job *job,
		     const struct directory_intent *intent)
{
	struct slice user = admin_text_or_none(job->call, "user");

	if (job->id && intent->id != job->id)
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

	if (admin_text_or_none(job->call, "user").len == 0 &&
	    (job->purges || job->to.len))
		return true;
	ownership = deleted_ownership(job->call->node, txn, intent);
	if (ownership < UNDO_PROBABLY_OWNED)
		job->namesake = intent->id;
	else if (ownership == UNDO_PROBABLY_OWNED)
		job->uncertain = intent->id;
	return ownership >= UNDO_PROBABLY_OWNED;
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
	} else if (job->to.len && names_is_collection(intent->name)) {
		job->leaves_collections = true;
		return;
	}
	if (job->count % 256 == 0)
		job->chosen = mem_realloc(
			job->chosen, (job->count + 256) * sizeof(*job->chosen));
	job->chosen[job->count++] = (struct chosen){
		.intent = intent->id,
		.since_index = intent->since_index,
		.group = intent->group,
		.has_account = undo_keeps_account(txn, intent),
		.name = arena_slice(&job->arena, intent->name),
	};
}

/* An intent that one of our commands has made. */
static void count_one(struct job *job, const struct directory_intent *intent)
{
	if (intent->since_index >= job->first_index &&
	    intent->since_index <= job->last_index &&
	    intent->not_before_ms == 0 &&
	    intent->kind == (job->purges ? DIRECTORY_INTENT_PURGE
					 : DIRECTORY_INTENT_RESTORE))
		job->pending++;
}

/* On a worker: chooses before our first command, and counts after it. */
static void walk_intents(struct admin_call *call)
{
	struct job *job = call->state;
	struct store_env *env = replica_env(node_directory(call->node));
	uint64_t now_ms = node_expiry_time_ms(call->node);
	struct directory_intent intent;
	struct directory_walk walk;
	struct store_txn *txn;

	job->pending = 0;
	job->err = env ? store_read_begin(env, &txn) : ERR_UNAVAILABLE;
	if (job->err)
		return;
	directory_intent_walk(&walk, txn, 0);
	while (directory_intent_next(&walk, &intent)) {
		if (job->first_index)
			count_one(job, &intent);
		else if (directory_intent_keeps(&intent, now_ms))
			choose_one(job, txn, &intent);
	}
	directory_walk_end(&walk);
	job->err = store_txn_error(txn);
	store_end(&txn);
}

/* ---- SWEEP ---- */

static const char not_swept[] =
	"the disk space is not free yet; the next sweep frees it";

static void swept(void *arg, const struct upkeep_result *result)
{
	struct admin_call *call = arg;
	json_t *answer = result_of(call->state, result->err ? not_swept : NULL);

	json_object_set_new(answer, "octets",
			    json_integer((json_int_t)result->octets));
	admin_ok(call, answer);
}

/* Another node may have done the purge: our replicas catch up first. */
static void sweep(struct admin_call *call)
{
	struct job *job = call->state;
	struct node *node = call->node;

	while (job->at < job->count) {
		uint32_t group = job->chosen[job->at++].group;
		struct replica *replica = node_replica(node, group);

		if (replica && replica_is_whole(replica)) {
			admin_read_index(call, group, sweep);
			return;
		}
	}
	if (job->purges && !node->stopping) {
		node_peers_tell(node, 0, TOLD_SWEEP, SLICE_NONE);
		if (upkeep_sweep(node->upkeep, swept, call) == ERR_NONE)
			return;
		upkeep_sweep_soon(node->upkeep);
	}
	admin_ok(call, result_of(job, job->purges ? not_swept : NULL));
}

/* ---- WAIT ---- */

static void counted(struct admin_call *call)
{
	struct job *job = call->state;
	uint64_t total = json_array_size(job->done);

	if (!job->err && job->pending == 0) {
		job->at = 0;
		sweep(call);
		return;
	}
	if (job->pending != job->pending_before) {
		job->pending_before = job->pending;
		job->idle_ms = 0;
		if (job->pending < total)
			admin_progress_step(call, SLICE_LIT("mailboxes"),
					    total - job->pending, total);
	}
	job->idle_ms += WAIT_LOOK_MS;
	if (job->idle_ms >= WAIT_IDLE_MS || call->node->stopping ||
	    admin_is_gone(call))
		admin_ok(call, result_of(job, "not finished yet; the cluster "
					      "continues in the background"));
	else
		timer_set(io_loop_timers(call->node->main), &job->timer,
			  WAIT_LOOK_MS);
}

static void look(struct timer *timer)
{
	struct job *job = container_of(timer, struct job, timer);

	admin_on_pool(job->call, walk_intents, counted);
}

/* ---- PROPOSE ---- */

static void propose_next(struct admin_call *call);

static void refused(struct admin_call *call, enum err err)
{
	static const struct {
		enum err err;
		const char *text;
	} reasons[] = {
		{ ERR_EXISTS,
		  "a mailbox of that name exists; give a new name" },
		{ ERR_NONEXISTENT_PARENT,
		  "its user does not exist; undelete the "
		  "user's INBOX first, or give a new name" },
		{ ERR_CANNOT,
		  "that name belongs to another mail group or server; "
		  "give a new shared name, such as \"restored\"" },
		{ ERR_NOTFOUND, "it has just been undeleted or purged" },
		{ ERR_EXPIRED, "it is no longer kept" },
	};
	struct job *job = call->state;
	const char *text = err_text(err);

	for (size_t i = 0; i < ARRAY_LEN(reasons); i++)
		if (reasons[i].err == err)
			text = reasons[i].text;
	admin_fail(call, err, "cannot %s \"%s\": %s (%zu of %zu done)",
		   job->purges ? "purge" : "undelete", buf_cstr(&job->target),
		   text, job->at, job->count);
}

static void note_losses(struct job *job, const struct proposal *proposal)
{
	struct slice payload = buf_slice(&proposal->result);
	struct buf text = { 0 };
	size_t start;

	buf_printf(&text, "%s: ", buf_cstr(&job->target));
	for (start = text.len; undo_loss_next(&payload, &text);
	     text.len = start)
		json_array_append_new(job->losses,
				      admin_string(buf_slice(&text)));
	buf_fini(&text);
}

static void answered(struct proposal *proposal)
{
	struct admin_call *call = proposal->owner;
	struct job *job = call->state;

	if (proposal->err) {
		refused(call, proposal->err);
		return;
	}
	if (job->first_index == 0)
		job->first_index = proposal->index;
	job->last_index = proposal->index;
	note_losses(job, proposal);
	json_array_append_new(job->done, admin_string(buf_slice(&job->target)));
	job->at++;
	propose_next(call);
}

/* With a new name for the first, those below it follow. */
static void set_target(struct job *job)
{
	struct slice name = job->chosen[job->at].name;

	buf_clear(&job->target);
	if (job->to.len) {
		buf_add_slice(&job->target, buf_slice(&job->to));
		name = slice_from(name, job->chosen[0].name.len);
	}
	buf_add_slice(&job->target, name);
}

static void propose_next(struct admin_call *call)
{
	struct job *job = call->state;
	struct directory_undelete undelete;
	struct directory_purge purge;
	enum err err;

	if (job->at == job->count) {
		look(&job->timer);
		return;
	}
	set_target(job);
	purge.intent = undelete.intent = job->chosen[job->at].intent;
	undelete.name = buf_slice(&job->target);
	err = job->purges
		      ? directory_purge_encode(&purge, admin_body(call))
		      : directory_undelete_encode(&undelete, admin_body(call));
	if (err) {
		refused(call, err);
		return;
	}
	call->proposal.kind =
		job->purges ? DIRECTORY_PURGE : DIRECTORY_UNDELETE;
	call->proposal.version = DIRECTORY_COMMAND_VERSION;
	replica_propose(node_directory(call->node), &call->proposal, answered);
}

static void undelete_account(struct timer *timer);

static void account_undeleted(struct proposal *proposal)
{
	struct admin_call *call = proposal->owner;
	struct job *job = call->state;
	struct slice name = buf_slice(&job->owner);
	struct directory_user user;
	struct store_txn *txn;

	job->idle_ms += WAIT_LOOK_MS;
	if (proposal->err == ERR_INUSE && job->idle_ms < WAIT_IDLE_MS &&
	    !call->node->stopping) { /* the removal is still under way */
		timer_init(&job->timer, undelete_account);
		timer_set(io_loop_timers(call->node->main), &job->timer,
			  WAIT_LOOK_MS);
		return;
	}
	if (proposal->err) {
		refused(call, proposal->err);
		return;
	}
	timer_init(&job->timer, look);
	note_losses(job, proposal);
	if (!admin_read(call, 0, &txn))
		return;
	if (directory_user_find(txn, name, &user))
		job->account = json_pack(
			"{s:b, s:b, s:b}", "enabled", user.enabled, "password",
			user.keys.iterations > 0 || user.keys.hash.len > 0,
			"administrator", access_is_administrator(txn, name));
	store_end(&txn);
	propose_next(call);
}

static void undelete_account(struct timer *timer)
{
	struct job *job = container_of(timer, struct job, timer);
	struct admin_call *call = job->call;
	const struct directory_user_undelete command = {
		.intent = job->chosen[0].intent,
		.no_password = admin_text_or_none(call, "no-password").len > 0,
	};
	enum err err =
		directory_user_undelete_encode(&command, admin_body(call));

	set_target(job);
	if (err) {
		refused(call, err);
		return;
	}
	call->proposal.kind = DIRECTORY_USER_UNDELETE;
	call->proposal.version = DIRECTORY_COMMAND_VERSION;
	replica_propose(node_directory(call->node), &call->proposal,
			account_undeleted);
}

/* The INBOX of a removed user brings the user back. */
static void add_owner(struct admin_call *call)
{
	struct job *job = call->state;
	struct directory_user_add command = {
		.enabled = true,
		.group = job->chosen[0].group,
	};
	struct slice name = job->chosen[0].name;
	struct directory_user user;
	struct store_txn *txn;
	bool exists = true;
	enum err err;

	if (!admin_read(call, 0, &txn))
		return;
	if (!job->to.len && names_is_root(name) &&
	    names_add_owner(name, &job->owner))
		exists =
			directory_user_find(txn, buf_slice(&job->owner), &user);
	store_end(&txn);
	if (exists) {
		buf_clear(&job->owner);
		propose_next(call);
		return;
	}
	if (job->chosen[0].has_account) {
		undelete_account(&job->timer);
		return;
	}
	json_array_append_new(
		job->losses,
		json_string("the account's password, settings, scripts, "
			    "aliases, groups and rights, which were not kept "
			    "with this INBOX; `murderctl restore --user` "
			    "brings them back for a removed user"));
	command.name = buf_slice(&job->owner);
	err = directory_user_add_encode(&command, admin_body(call));
	admin_propose(call, 0, DIRECTORY_LOGIN_ADD, err,
		      "cannot add the mailbox's user again", propose_next);
}

/* In a URL, '~' marks another user's collection. */
static bool keeps_its_kind(const struct job *job)
{
	struct slice from = job->chosen[0].name;
	struct slice to = buf_slice(&job->to);
	struct slice last = slice_from(to, slice_find(to, '/'));

	return to.len == 0 ||
	       (names_collection_of(from) == names_collection_of(to) &&
		slice_has_suffix(from, SLICE_LIT("/")) == (last.len == 1) &&
		slice_find(last, DAV_SHARED_MARK) == last.len);
}

static void chosen(struct admin_call *call)
{
	struct job *job = call->state;

	if (job->err)
		admin_fail(call, job->err, "the directory cannot be read: %s",
			   err_text(job->err));
	else if (job->uncertain)
		admin_fail(call, ERR_CANNOT,
			   "this node cannot tell whether the deleted mailbox "
			   "%" PRIu64 " belonged to another user of that name; "
			   "use a node with a replica of its group",
			   job->uncertain);
	else if (job->count == 0 && job->namesake && (job->id || job->name.len))
		admin_fail(call, ERR_EXISTS,
			   "the deleted mailbox %" PRIu64
			   " belonged to an earlier user of that name; %s",
			   job->namesake,
			   job->purges
				   ? "to purge it, leave out --user"
				   : "rename the present user first, or leave "
				     "out --user and give a new name");
	else if (job->count == 0 && job->id)
		admin_fail(call, ERR_NOTFOUND,
			   "no such deleted mailbox has the id %" PRIu64
			   "; see `murderctl mailbox deleted`",
			   job->id);
	else if (job->count == 0 && job->name.len)
		admin_fail(call, ERR_NOTFOUND,
			   "no deleted mailbox \"%s\" is kept; see `murderctl "
			   "mailbox deleted`",
			   buf_cstr(&job->name));
	else if (job->count == 0)
		admin_ok(call, result_of(job, NULL));
	else if (job->purges)
		propose_next(call);
	else if (!keeps_its_kind(job))
		admin_fail(call, ERR_CANNOT,
			   "a mail folder, calendar or address book needs a "
			   "new name of its own kind, such as "
			   "user.jane.#calendars/Old, without '~'");
	else
		add_owner(call);
}

/* ---- arguments ---- */

/* Returns what is wrong with them, or NULL. */
static const char *take_arguments(struct admin_call *call, struct job *job)
{
	struct slice id = admin_text_or_none(call, "id");
	bool all = admin_text_or_none(call, "all").len > 0;
	bool named;

	if (unicode_nfc(admin_text_or_none(call, "name"), &job->name) ||
	    unicode_nfc(admin_text_or_none(call, "to"), &job->to))
		return "a name is not valid UTF-8";
	if (job->to.len && names_check(buf_slice(&job->to)))
		return "the new name is not a valid mailbox name";
	if (id.data &&
	    (!slice_to_u64(id, UINT64_MAX, &job->id) || job->id == 0))
		return "--id takes a number from `murderctl mailbox deleted`";
	named = job->name.len || job->id;
	if (all && (named || !job->purges))
		return "--all is for `mailbox purge`, without a name or --id";
	if (!named && !all)
		return job->purges ? "give a mailbox name, --id or --all"
				   : "give a mailbox name or --id";
	return NULL;
}

static void begin(struct admin_call *call, bool purges)
{
	struct job *job;
	const char *fault;

	if (!admin_all_know(call, DIRECTORY_UNDELETE))
		return;
	job = mem_zalloc(1, sizeof(*job));
	job->call = call;
	job->purges = purges;
	job->done = json_array();
	job->losses = json_array();
	timer_init(&job->timer, look);
	call->state = job;
	call->fini = job_fini;
	fault = take_arguments(call, job);
	if (fault)
		admin_fail(call, ERR_INVALID, "%s", fault);
	else /* admin_folder_resolve has made the directory current */
		admin_on_pool(call, walk_intents, chosen);
}

void admin_mailbox_undelete(struct admin_call *call)
{
	begin(call, false);
}

void admin_mailbox_purge(struct admin_call *call)
{
	begin(call, true);
}
