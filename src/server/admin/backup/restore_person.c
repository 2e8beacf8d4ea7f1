/*
 * restore.person: who a user of a snapshot is today.
 *
 *   {"cluster", "id", "user", "salt", "uidvalidity", "identity", "into",
 * "mark"}
 *
 * The answer has "name" and "inbox", and one of "exists", "taken" (by another
 * person) and "missing". With "into", it is about the user of that name.
 * A user who exists has a "user_id", and may be "dormant". One whom this
 * cluster has removed has "removed", and perhaps "erased". "unfinished" says
 * that the setting "mark" names the user.
 */
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/undo/erasure.h"
#include "cluster/directory/undo/undo.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_call.h"
#include "server/admin/backup/records.h"

struct lookup {
	const struct settings *settings;
	struct store_txn *txn;
	struct record_source source;
	const json_t *args;
	struct arena *arena;
	json_t *result;
};

struct record_source record_source_of(const struct node *node,
				      struct store_txn *txn, const json_t *args)
{
	struct record_source source = { .cluster = slice_str(field_string(
						args, "cluster")) };
	struct slice origin;

	source.is_own =
		slice_eq(source.cluster, slice_str(node->identity.cluster));
	source.is_origin =
		!source.is_own &&
		directory_setting_find(txn, SLICE_LIT(BACKUP_SETTING_ORIGIN),
				       &origin) &&
		slice_eq(origin, source.cluster);
	source.has_ids =
		source.is_own ||
		(source.is_origin && undo_origin_is_known(txn, source.cluster));
	if (source.is_own)
		source.since.index = field_number(args, "index");
	if (source.has_ids)
		source.since.time_ms = field_number(args, "time_ms");
	return source;
}

uint64_t record_source_user(const struct record_source *source,
			    struct store_txn *txn, uint64_t id)
{
	uint64_t here = undo_origin_find(txn, source->cluster, id);

	return here == 0 && source->is_own ? id : here;
}

/* A renamed user may be missing from the index by id, and needs a scan. */
static bool find_renamed(struct store_txn *txn, uint64_t id,
			 struct directory_user *user_r)
{
	struct directory_history history;
	struct directory_walk walk;
	bool found = false;

	if (undo_user_find(txn, id, user_r))
		return true;
	directory_history_get(txn, id, &history);
	if (history.former_name.len == 0)
		return false;
	directory_user_walk(&walk, txn, SLICE_NONE);
	while (!found && directory_user_next(&walk, user_r))
		found = user_r->id == id;
	directory_walk_end(&walk);
	return found;
}

/*
 * A restored user may have a new id and no record of the former one. The
 * password's salt and the UIDVALIDITY of INBOX are then still the same.
 */
static bool was_restored(struct lookup *lookup,
			 const struct directory_user *user)
{
	struct slice salt = field_text(lookup->args, "salt", lookup->arena);
	struct directory_history history;
	struct directory_mailbox inbox;
	struct buf name = { 0 };
	bool same;

	directory_history_get(lookup->txn, user->id, &history);
	names_add_inbox(user->name, &name);
	same = history.former_name.len == 0 &&
	       directory_mailbox_find(lookup->txn, buf_slice(&name), &inbox) &&
	       inbox.uidvalidity != 0 &&
	       inbox.uidvalidity == field_number(lookup->args, "uidvalidity");
	buf_fini(&name);
	return same || (salt.len > 0 && slice_eq(salt, user->keys.salt));
}

/* The account source has given the name to another person. */
static bool has_other_identity(const struct lookup *lookup,
			       const struct directory_user *user)
{
	uint64_t identity = field_number(lookup->args, "identity");
	struct profile profile;

	return identity != 0 && profile_find(lookup->txn, user->id, &profile) &&
	       profile.identity != 0 && profile.identity != identity;
}

/* A snapshot may have a user under each form of a domain; both return. */
static bool is_old_twin(const struct lookup *lookup, struct slice name,
			const struct directory_user *holder)
{
	const struct record_source *source = &lookup->source;

	return !field_flag(lookup->args, "into") &&
	       user_names_differ_in_form(
		       name, holder->name,
		       user_names_default_domain(lookup->settings)) &&
	       !(source->is_own && source->since.index != 0 &&
		 holder->created_index > source->since.index);
}

/* Returns the key of the answer, and may replace `*name`. */
static const char *identify(struct lookup *lookup, struct slice *name)
{
	struct store_txn *txn = lookup->txn;
	uint64_t id = record_source_user(&lookup->source, txn,
					 field_number(lookup->args, "id"));
	struct directory_user holder;
	struct directory_user user;
	bool held = user_names_resolve(lookup->settings, txn, *name, &holder) &&
		    (holder.id == id || !is_old_twin(lookup, *name, &holder));

	if (held && (holder.id == id || field_flag(lookup->args, "into"))) {
		*name = holder.name;
		return "exists";
	}
	if (!field_flag(lookup->args, "into") && find_renamed(txn, id, &user)) {
		*name = user.name;
		return "exists";
	}
	if (!held)
		return "missing";
	/* The users of an unrelated cluster are known by name and source. */
	if (id == 0 && !lookup->source.has_ids) {
		if (!slice_eq(holder.name, *name))
			return "missing";
		return has_other_identity(lookup, &holder) ? "taken" : "exists";
	}
	return !undo_user_is_removed(txn, id) && slice_eq(holder.name, *name) &&
			       was_restored(lookup, &holder)
		       ? "exists"
		       : "taken";
}

static bool is_erased(const struct lookup *lookup)
{
	const struct erasure_identity identity = {
		lookup->source.cluster, field_number(lookup->args, "id")
	};

	return erasure_has_identity(lookup->txn, identity);
}

static enum err work(struct admin_call *call, struct store_txn *txn)
{
	struct slice name = slice_str(field_string(call->args, "user"));
	struct lookup *lookup = call->state;
	struct directory_user user;
	struct buf inbox = { 0 };
	struct slice value;
	enum err err = names_check_user(name);

	if (err)
		return err;
	lookup->txn = txn;
	lookup->source = record_source_of(call->node, txn, call->args);
	field_set(lookup->result, identify(lookup, &name), json_true());
	if (undo_user_is_removed(
		    txn, record_source_user(&lookup->source, txn,
					    field_number(call->args, "id"))))
		field_set(lookup->result, "removed", json_true());
	field_mark(lookup->result, "erased", is_erased(lookup));
	if (field_flag(lookup->result, "exists") &&
	    directory_user_find(txn, name, &user)) {
		field_set_number(lookup->result, "user_id", user.id);
		field_mark(lookup->result, "dormant", user.dormant);
	}
	names_add_inbox(name, &inbox);
	field_set_text(lookup->result, "name", name);
	field_set_text(lookup->result, "inbox", buf_slice(&inbox));
	buf_fini(&inbox);
	if (directory_setting_find(
		    txn, slice_str(field_string(call->args, "mark")), &value) &&
	    slice_eq(value, name))
		field_set(lookup->result, "unfinished", json_true());
	return ERR_NONE;
}

static void answer(struct admin_call *call)
{
	struct lookup *lookup = call->state;

	if (call->flow.err)
		admin_fail(call, call->flow.err,
			   "cannot look up the user \"%s\": %s",
			   field_string(call->args, "user"),
			   err_text(call->flow.err));
	else
		admin_ok(call, json_incref(lookup->result));
}

void admin_restore_person(struct admin_call *call)
{
	struct lookup *lookup = admin_new_state(call, sizeof(*lookup), NULL);

	lookup->settings = call->node->settings;
	lookup->args = call->args;
	lookup->arena = &call->arena;
	lookup->result = admin_keep(call, json_object());
	admin_read_on_pool(call, work, answer);
}
