/*
 * GET_METADATA and SET_METADATA (RFC 5464) over the directory's annotations.
 *
 * An entry is stored under its whole name, so the annotations of other
 * protocols, whose names begin otherwise, stay out of reach.
 */
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/annotation/expire_approval.h"
#include "imap/metadata/metadata.h"
#include "node/settings/expire_settings.h"
#include "node/core/node.h"
#include "node/core/share_seen.h"
#include "node/flow/flow_directory.h"
#include "node/settings/special_use.h"
#include "server/mail/mailbox/administration.h"
#include "server/mail/mailbox/imap_op.h"

_Static_assert(IMAP_METADATA_VALUE_MAX == ANNOTATION_VALUE_MAX &&
		       IMAP_METADATA_ENTRIES_MAX <= ANNOTATION_CHANGES_MAX,
	       "the directory takes what the session lets through");

/* The server has the id ANNOTATION_SERVER, and the permit for the account. */
static enum err find(struct imap_op *op, struct store_txn *txn,
		     struct slice name, struct imap_found *found_r)
{
	const struct actor *actor = &op->access->user.actor;
	enum err err;

	if (name.len == 0) {
		*found_r = (struct imap_found){
			.id = ANNOTATION_SERVER,
			.permit = permit_for_account(txn, actor, actor->name),
		};
		return ERR_NONE;
	}
	err = imap_find(op->access, txn, name, ACTION_LIST, op->ask->arena,
			found_r);
	return err ? err : permit_needs(&found_r->permit, ACTION_ANNOTATE);
}

/* ---- GET_METADATA ---- */

static void add_scope(struct store_txn *txn, uint64_t mailbox, uint64_t user,
		      struct arena *arena, struct buf *entries)
{
	struct directory_walk walk;
	struct annotation stored;

	annotation_walk(&walk, txn, mailbox, user,
			slice_str(user ? "/private/" : "/shared/"));
	while (annotation_next(&walk, &stored)) {
		const struct imap_metadata_entry entry = {
			arena_slice(arena, stored.name),
			stored.value.len ? arena_slice(arena, stored.value)
					 : SLICE_LIT(""),
		};

		buf_add(entries, &entry, sizeof(entry));
	}
	directory_walk_end(&walk);
}

static void read_entries(struct imap_op *op, struct store_txn *txn,
			 const struct imap_found *found)
{
	struct imap_ask_get_metadata *ask =
		container_of(op->ask, struct imap_ask_get_metadata, ask);
	struct arena *arena = ask->ask.arena;
	struct buf entries = { 0 };

	add_scope(txn, found->id, op->access->user.id, arena, &entries);
	add_scope(txn, found->id, ANNOTATION_SHARED, arena, &entries);
	ask->count = entries.len / sizeof(*ask->entries);
	ask->entries =
		arena_zalloc(arena, ask->count + 1, sizeof(*ask->entries));
	if (ask->count > 0)
		memcpy(ask->entries, entries.data, entries.len);
	buf_fini(&entries);
	if (found->exists &&
	    names_is_owner(found->name, buf_slice(&op->access->user.name)))
		ask->special_use = found->special_use;
}

static enum err find_entries(struct flow *flow, struct store_txn *txn)
{
	struct imap_op *op = flow->owner;
	const struct imap_ask_get_metadata *ask =
		container_of(op->ask, struct imap_ask_get_metadata, ask);
	struct imap_found found;
	enum err err = find(op, txn, ask->name, &found);

	if (!err && found.exists && imap_rights_are_old(op, &found) &&
	    !flow->node->settings->stale_sharing)
		err = ERR_UNAVAILABLE;
	if (!err)
		read_entries(op, txn, &found);
	return err;
}

enum {
	GET_REFRESH,
	GET_READ,
};

static struct flow_next get_refresh(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	if (!container_of(op->ask, struct imap_ask_get_metadata, ask)->listed)
		return imap_op_refresh(flow, GET_READ);
	op->stale = !op->access->listed_fresh;
	return flow_go(flow, GET_READ);
}

static struct flow_next get_read(struct flow *flow)
{
	return flow_end(flow, imap_op_read_names(flow, find_entries));
}

static const struct flow_step get_steps[] = {
	[GET_REFRESH] = { "refresh the directory", get_refresh,
			  THEN(GET_READ) },
	[GET_READ] = { "read the entries", get_read, THEN_END },
};

const struct imap_op_type op_get_metadata =
	IMAP_OP("GETMETADATA", get_steps, struct imap_op, NULL);

/* ---- SET_METADATA ---- */

struct set_op {
	struct imap_op op;
	struct imap_found found;
	struct mailgroup_share_seen share_seen;
	bool group_answers;
	bool approves_expiry;
	bool as_administrator; /* the entries are stored without a writer */
	uint32_t group; /* of the mailbox whose \Seen is set; 0: none is */
};

static struct imap_ask_set_metadata *set_ask(const struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_set_metadata, ask);
}

static enum err refuse(struct imap_op *op, enum err err, const char *why)
{
	op->ask->why = why;
	return err;
}

static enum err may_write_shared(struct imap_op *op, struct store_txn *txn,
				 const struct imap_found *found)
{
	if (found->id == ANNOTATION_SERVER) {
		const struct permit cluster =
			permit_for_cluster(txn, &op->access->user.actor);

		if (permit_allows(&cluster, ACTION_ANNOTATE_SERVER))
			return ERR_NONE;
		return refuse(op, ERR_DENIED,
			      "only an administrator of the cluster sets the "
			      "server's shared entries");
	}
	if (permit_allows(&found->permit, ACTION_ANNOTATE_FOR_ALL))
		return ERR_NONE;
	return refuse(op, ERR_DENIED, "shared entries need the right w");
}

static enum err may_set(struct imap_op *op, struct store_txn *txn,
			const struct imap_found *found)
{
	const struct imap_ask_set_metadata *ask = set_ask(op);

	if (ask->sets_use &&
	    (!found->exists ||
	     !names_is_owner(found->name, buf_slice(&op->access->user.name))))
		return refuse(op, ERR_CANNOT,
			      "only your own mailboxes have a special use");
	if (ask->sets_use &&
	    (special_use_by_name(op->access->loop->node->settings, txn,
				 found->name) &
	     ~ask->special_use))
		return refuse(op, ERR_CANNOT,
			      "a folder of this name has its special use until "
			      "you give that to another folder");
	for (size_t i = 0; i < ask->count; i++)
		if (!imap_metadata_is_private(ask->entries[i].name))
			return may_write_shared(op, txn, found);
	return ERR_NONE;
}

/* It shows and changes what the owner has read, so "w" is not enough. */
static enum err plan_shared_seen(struct imap_op *base,
				 const struct imap_found *found)
{
	const struct imap_ask_set_metadata *ask = set_ask(base);
	struct set_op *op = (struct set_op *)base;

	for (size_t i = 0; found->exists && i < ask->count; i++) {
		struct slice value = ask->entries[i].value;
		bool on = slice_eq_nocase(value, SLICE_LIT("true"));

		if (!slice_eq(ask->entries[i].name,
			      SLICE_LIT(SHARED_SEEN_ENTRY)))
			continue;
		if (!permit_allows(&found->permit, ACTION_SHARE))
			return refuse(base, ERR_DENIED,
				      "sharedseen needs the right a");
		if (value.data && !on &&
		    !slice_eq_nocase(value, SLICE_LIT("false")))
			return refuse(base, ERR_INVALID,
				      "sharedseen is true or false");
		op->share_seen = share_seen_command(found->name, found->id,
						    found->root, on);
		op->group = found->group;
	}
	return ERR_NONE;
}

/* It destroys mail, also in subfolders that a guest may have no rights in. */
static enum err check_expire(struct set_op *op)
{
	const struct imap_ask_set_metadata *ask = set_ask(&op->op);
	const struct mail_access *access = op->op.access;
	const struct imap_found *found = &op->found;

	for (size_t i = 0; i < ask->count; i++) {
		struct slice value = ask->entries[i].value;
		uint64_t age_ms;

		if (!slice_eq(ask->entries[i].name, SLICE_LIT(EXPIRE_ENTRY)))
			continue;
		if (value.data && !expire_parse_entry(value, &age_ms))
			return refuse(&op->op, ERR_INVALID,
				      "expire is a number of days");
		if (found->exists &&
		    names_is_owner(found->name, buf_slice(&access->user.name)))
			continue;
		if (found->exists &&
		    !permit_allows(&found->permit, ACTION_ACT_AS_OWNER))
			return refuse(&op->op, ERR_DENIED,
				      "only the owner or an administrator sets "
				      "expire");
		if (ask->count > 1)
			return refuse(&op->op, ERR_CANNOT,
				      "set expire in a command of its own");
		op->as_administrator = true;
	}
	return ERR_NONE;
}

/* Without expire.annotations it is an entry like any other, but unapproved. */
static enum err plan_expire(struct set_op *op)
{
	enum err err = check_expire(op);

	op->approves_expiry = !err;
	if (op->op.access->loop->node->settings->expire.annotations)
		return err;
	op->op.ask->why = NULL;
	return ERR_NONE;
}

static enum err add_approval(struct imap_op *op,
			     struct annotation_change change,
			     struct buf *changes)
{
	if (!slice_eq(change.name, SLICE_LIT(EXPIRE_ENTRY)) ||
	    ((struct set_op *)op)->found.id == ANNOTATION_SERVER)
		return ERR_NONE;
	change.name = SLICE_LIT(EXPIRE_APPROVAL);
	if (!((struct set_op *)op)->approves_expiry) {
		change.removes = false;
		change.value = SLICE_LIT(EXPIRE_NEVER);
	}
	return annotation_change_add(&change, changes);
}

static enum err add_changes(struct imap_op *op, struct buf *changes)
{
	const struct imap_ask_set_metadata *ask = set_ask(op);

	for (size_t i = 0; i < ask->count; i++) {
		const struct imap_metadata_entry *entry = &ask->entries[i];
		const struct annotation_change change = {
			.is_private = imap_metadata_is_private(entry->name),
			.removes = entry->value.data == NULL,
			.name = entry->name,
			.value = entry->value,
		};

		if (annotation_change_add(&change, changes) ||
		    add_approval(op, change, changes))
			return refuse(op, ERR_TOO_BIG,
				      arena_printf(op->ask->arena,
						   "an entry name has at most "
						   "%d bytes",
						   ANNOTATION_NAME_MAX));
	}
	return ERR_NONE;
}

static enum err encode(struct imap_op *op, const struct imap_found *found,
		       struct buf *out)
{
	struct buf changes = { 0 };
	enum err err = add_changes(op, &changes);
	bool has_writer = !((struct set_op *)op)->as_administrator;
	const struct directory_annotate command = {
		.mailbox = found->id,
		.user = has_writer ? buf_slice(&op->access->user.name)
				   : SLICE_NONE,
		.user_id = has_writer ? op->access->user.id : 0,
		.changes = buf_slice(&changes),
		.sets_use = set_ask(op)->sets_use,
		.special_use = (uint8_t)set_ask(op)->special_use,
	};

	if (!err && directory_annotate_encode(&command, out))
		err = refuse(op, ERR_TOO_BIG,
			     arena_printf(op->ask->arena,
					  "one command sets at most %d KiB",
					  COMMAND_MAX / 1024));
	buf_fini(&changes);
	return err;
}

static enum err explain_refusal(struct imap_op *op, enum err err)
{
	struct arena *arena = op->ask->arena;

	if (err == ERR_LIMIT)
		op->ask->why = arena_printf(
			arena,
			"the private or the shared entries are limited to %d, "
			"with %d KiB in all",
			ANNOTATION_SCOPE_COUNT_MAX,
			ANNOTATION_SCOPE_BYTES_MAX / 1024);
	else if (err == ERR_OVERQUOTA)
		op->ask->why = arena_printf(
			arena, "a user can store %d MiB of metadata",
			ANNOTATION_WRITER_BYTES_MAX / (1024 * 1024));
	else if (err == ERR_CANNOT)
		op->ask->why = "another mailbox has this special use";
	return err == ERR_STALE ? ERR_UNAVAILABLE : err;
}

static enum err check_change(struct flow *flow, struct store_txn *txn)
{
	struct set_op *op = flow->owner;
	enum err err = find(&op->op, txn, set_ask(&op->op)->name, &op->found);

	if (!err)
		err = may_set(&op->op, txn, &op->found);
	if (!err)
		err = plan_expire(op);
	return err ? err : plan_shared_seen(&op->op, &op->found);
}

enum {
	REFRESH,
	PLAN,
	PROBED,
	ANNOTATE,
	SHARE,
	REPORT,
};

/* With version 0, SHARE_SEEN changes nothing: it only probes the group. */
static struct flow_next plan(struct flow *flow)
{
	struct set_op *op = flow->owner;
	enum err err = imap_op_read_names(flow, check_change);

	if (err || op->group == 0 || op->group_answers ||
	    mailgroup_share_seen_encode(&op->share_seen, flow_command(flow)))
		return flow_check(flow, err, ANNOTATE);
	return imap_op_propose(flow, &op->found.permit, ACTION_SHARE, op->group,
			       MAILGROUP_SHARE_SEEN, ERR_NONE, PROBED);
}

static struct flow_next probed(struct flow *flow)
{
	struct set_op *op = flow->owner;

	flow->unknown = ERR_NONE;
	op->group_answers = !flow->err;
	return flow_check(flow, flow->err ? ERR_UNAVAILABLE : ERR_NONE, PLAN);
}

static struct flow_next annotate(struct flow *flow)
{
	struct set_op *op = flow->owner;

	return imap_op_propose(
		flow, &op->found.permit,
		op->found.exists ? ACTION_ANNOTATE : ACTION_PERSONALIZE, 0,
		DIRECTORY_ANNOTATE,
		encode(&op->op, &op->found, flow_command(flow)), SHARE);
}

static struct flow_next share_seen(struct flow *flow)
{
	struct set_op *op = flow->owner;

	if (flow->err)
		return flow_end(flow, explain_refusal(&op->op, flow->err));
	op->share_seen.state.version = share_seen_version(flow_result(flow));
	if (op->group == 0 || op->share_seen.state.version == 0 ||
	    mailgroup_share_seen_encode(&op->share_seen, flow_command(flow)))
		return flow_end(flow, ERR_NONE);
	return imap_op_propose(flow, &op->found.permit, ACTION_SHARE, op->group,
			       MAILGROUP_SHARE_SEEN, ERR_NONE, REPORT);
}

/*
 * The entry is stored, and its intent will reach the mail group. If that has
 * failed just now, neither OK nor NO is true.
 */
static struct flow_next report(struct flow *flow)
{
	return flow_end(flow, flow->err ? ERR_TIMEOUT : ERR_NONE);
}

static const struct flow_step set_steps[] = {
	[REFRESH] = { "refresh the directory", flow_refresh, THEN(PLAN) },
	[PLAN] = { "check the change", plan, THEN(PROBED, ANNOTATE) },
	[PROBED] = { "check the mail group", probed, THEN(PLAN), TAKES_ERRORS },
	[ANNOTATE] = { "commit the entries", annotate, THEN(SHARE) },
	[SHARE] = { "update the mail group", share_seen, THEN(REPORT),
		    TAKES_ERRORS },
	[REPORT] = { "report the result", report, THEN_END, TAKES_ERRORS },
};

const struct imap_op_type op_set_metadata =
	IMAP_OP("SETMETADATA", set_steps, struct set_op, NULL);
