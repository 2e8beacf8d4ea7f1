/*
 * The small requests of backup, restore and export. murderctl directs the work
 * and owns the files; no request depends on an earlier one.
 */
#include "server/admin/backup/admin_backup.h"

#include "cluster/access/domains.h"
#include "cluster/directory/accounts/former_domain.h"
#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "cluster/directory/mailboxes/tree_renames.h"
#include "node/control/reports.h"
#include "node/control/survey.h"
#include "node/core/cluster_clock.h"
#include "cluster/mailgroup/mailgroup_backup.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "node/core/node_read.h"
#include "node/settings/restore_settings.h"
#include "node/settings/user_names.h"
#include "raft/apply/meta.h"
#include "server/accounts/recipient/doubt.h"
#include "server/admin/admin_call.h"
#include "server/copies/detacher.h"
#include "server/admin/mailboxes/admin_folder.h"
#include "server/admin/backup/mail_query.h"
#include "server/admin/backup/records.h"
#include "server/admin/health/verified.h"

/* ---- backup.info ---- */

static void add_setting(json_t *result, const char *key, struct store_txn *txn,
			const char *name)
{
	struct slice value;

	if (directory_setting_find(txn, slice_str(name), &value))
		field_set_text(result, key, value);
}

static void add_restored(json_t *result, struct store_txn *txn)
{
	struct slice value;
	uint64_t time_ms;

	if (directory_setting_find(txn, SLICE_LIT(BACKUP_SETTING_RESTORED),
				   &value) &&
	    slice_to_u64(value, INT64_MAX, &time_ms))
		field_set_number(result, "restored_ms", time_ms);
	if (directory_setting_find(txn, SLICE_LIT(BACKUP_SETTING_SITE), &value))
		field_set(result, "site", field_parse(value));
}

/* Those with a leader, or the others. An empty one that is down stops nothing.
 */
static json_t *mail_groups(const struct node *node, struct store_txn *txn,
			   bool are_led)
{
	json_t *numbers = json_array();
	struct directory_group group;
	struct directory_walk walk;

	directory_group_walk(&walk, txn);
	while (directory_group_next(&walk, &group))
		if (group.group != 0 &&
		    (reports_leader(node->reports, group.group) != 0) ==
			    are_led)
			field_append(numbers, json_integer(group.group));
	directory_walk_end(&walk);
	return numbers;
}

static json_t *halted_groups(const struct node *node, struct store_txn *txn)
{
	json_t *numbers = json_array();
	struct directory_group group;
	struct directory_walk walk;

	directory_group_walk(&walk, txn);
	while (directory_group_next(&walk, &group))
		if (group.group != 0 && survey_is_halted(node, &group))
			field_append(numbers, json_integer(group.group));
	directory_walk_end(&walk);
	return numbers;
}

/* The accounts of a set-up do not count, unless they are a backend's users. */
static bool has_users(struct store_txn *txn)
{
	struct directory_walk walk;
	struct directory_user user;
	bool any;

	directory_user_walk(&walk, txn, SLICE_NONE);
	any = directory_user_next(&walk, &user);
	directory_walk_end(&walk);
	return any &&
	       (directory_has_backends(txn) || !recipient_only_set_up(txn));
}

void admin_backup_info(struct admin_call *call)
{
	struct meta meta;
	json_t *result;

	result = FIELDS("cluster", call->node->identity.cluster, "has_users",
			has_users(call->txn), "kinds", record_kinds());
	/* The murderctl of 0.26 requires these. */
	json_object_update_new(
		result, FIELDS("can_restore", json_true(), "can_encrypt",
			       json_true(), "can_drill", json_true(), "hints",
			       json_true(), "has_feed", json_true()));
	field_set(result, "groups", mail_groups(call->node, call->txn, true));
	field_set(result, "leaderless",
		  mail_groups(call->node, call->txn, false));
	field_mark(result, "takes_findings",
		   node_has(call->node, FEATURE_BUCKET_CHECKS));
	field_mark(result, "takes_readers",
		   node_has(call->node, FEATURE_ADD_READERS));
	field_set(
		result, "damaged",
		verified_find(call->txn, field_string(call->args, "address")));
	field_set(result, "halted", halted_groups(call->node, call->txn));
	field_set_number(result, "renames", directory_tree_renames(call->txn));
	field_set_number(result, "time_ms", node_time_ms(call->node));
	field_set_number(result, "reached_ms", node_expiry_time_ms(call->node));
	meta_get(call->txn, &meta);
	field_set_number(result, "index", meta.applied_index);
	field_set_text(result, "default_domain",
		       user_names_default_domain(call->node->settings));
	add_setting(result, "origin", call->txn, BACKUP_SETTING_ORIGIN);
	add_restored(result, call->txn);
	detacher_add_origin(call->node, call->txn, result);
	add_setting(result, "restoring", call->txn, BACKUP_SETTING_RESTORING);
	field_mark(result, "can_guard",
		   node_has(call->node, FEATURE_RESTORE_GUARD));
	add_setting(result, "awaited", call->txn, RESTORE_SETTING_AWAITED);
	admin_ok(call, result);
}

/* ---- backup.done ---- */

void admin_backup_done(struct admin_call *call)
{
	struct buf *time = admin_buf(call);

	buf_add_u64(time, field_number(call->args, "time"));
	admin_put_setting(call, BACKUP_SETTING_LAST, buf_slice(time),
			  "record the time of the backup", admin_done);
}

/* ---- backup.read ---- */

static void read_fini(struct admin_call *call)
{
	query_fini(call->state);
}

static void read_answered(struct query *query)
{
	struct admin_call *call = query->owner;

	if (query->err)
		admin_fail(call, query->err,
			   "cannot read group %u: %s; see `murderctl status`",
			   query->group, err_text(query->err));
	else
		admin_ok_data(call, &query->answer);
}

static void read_group(struct admin_call *call, uint32_t group)
{
	struct query *query = admin_new_state(call, sizeof(*query), read_fini);

	field_dump(call->args, &query->request);
	query->node = call->node;
	query->home = io_loop_executor(call->node->main);
	query->owner = call;
	query->group = group;
	query->handler = &backup_query;
	query_start(query, read_answered);
}

/* NOLINTNEXTLINE(misc-redundant-expression): two layers define it */
_Static_assert(BACKUP_KEPT_BIT == MAILGROUP_KEPT_BIT, "the same ids");

/* An outdated directory leads to ERR_MOVED, and murderctl asks again. */
bool admin_backup_group(struct admin_call *call, uint32_t *group_r)
{
	uint64_t id = field_number(call->args, "mailbox") & ~BACKUP_KEPT_BIT;
	struct directory_mailbox mailbox;
	struct store_txn *txn;
	enum err err;

	if (id == 0) {
		*group_r = (uint32_t)field_number(call->args, "group");
		return true;
	}
	if (!node_read_begin(call->node, 0, &txn))
		return admin_fail(call, ERR_UNAVAILABLE,
				  "cannot read group 0 on this node; see "
				  "`murderctl status`");
	err = directory_mailbox_find_id(txn, id, &mailbox) ||
			      legal_hold_find_deleted(txn, id, &mailbox)
		      ? ERR_NONE
		      : ERR_GONE;
	if (store_txn_error(txn))
		err = store_txn_error(txn);
	store_end(&txn);
	if (err)
		admin_fail(call, err, "%s", err_text(err));
	else
		*group_r = mailbox.group;
	return !err;
}

void admin_backup_read(struct admin_call *call)
{
	uint32_t group;

	if (admin_backup_group(call, &group))
		read_group(call, group);
}

/* ---- restore.target ---- */

static void check_target(struct admin_call *call)
{
	struct slice name = slice_str(field_string(call->args, "name"));
	struct slice user = slice_str(field_string(call->args, "user"));
	struct buf *why = admin_buf(call);
	enum err err = ERR_INVALID;

	if (!names_is_owner(name, user))
		buf_add_str(why, "is not that of a folder of this user");
	else if (names_is_root(name) && !field_flag(call->args, "alone"))
		buf_add_str(why, "INBOX needs --mailbox");
	else
		err = name_rules_mailbox(call->txn, name, why);
	if (err)
		admin_fail(call, err, "--to: the name %s", buf_cstr(why));
	else
		admin_ok(call, FIELDS("name", name));
}

/* The internal name of the "folder" of "user", which need not exist. */
void admin_restore_target(struct admin_call *call)
{
	call->what = "restore to";
	admin_folder_resolve(call, check_target);
}

/* ---- restore.look ---- */

static json_t *describe(struct store_txn *txn, const json_t *args)
{
	struct slice name = slice_str(field_string(args, "name"));
	uint32_t value = (uint32_t)field_number(args, "uidvalidity");
	struct directory_mailbox mailbox;
	json_t *result = json_object();

	if (directory_uidvalidity_was_used(txn, name, value, 0))
		field_set(result, "value_used", json_true());
	if (json_object_get(args, "held"))
		field_set(result, "lacks_held",
			  record_lacks_held(txn, name,
					    json_object_get(args, "held")));
	if (!directory_mailbox_find(txn, name, &mailbox))
		return result;
	field_set(result, "served", directory_is_live(&mailbox));
	field_set(result, "foreign", json_boolean(mailbox.group == 0));
	field_set_number(result, "id", mailbox.id);
	field_set_number(result, "uidvalidity", mailbox.uidvalidity);
	return result;
}

/* The first members of the "roster" of the kind "of". */
static void add_members(json_t *result, struct store_txn *txn,
			const json_t *args)
{
	bool is_alias = field_is(args, "of", "alias");
	json_t *members = json_array();
	struct directory_walk walk;
	struct directory_user user;
	struct roster_entry entry;

	roster_walk_members(&walk, txn, is_alias ? ROSTER_ALIAS : ROSTER_GROUP,
			    slice_str(field_string(args, "roster")));
	while (json_array_size(members) < ROSTER_MEMBERS_MAX &&
	       roster_next(&walk, &entry))
		if (directory_user_find(txn, entry.user, &user))
			field_append(members,
				     FIELDS("name", user.name, "id", user.id));
	directory_walk_end(&walk);
	field_set(result, "members", members);
}

/* Where a shared tree is, if its domain was renamed and it has not stayed. */
static void add_renamed(struct admin_call *call, json_t *result)
{
	struct slice root = slice_str(field_string(call->args, "name"));
	struct slice domain = domain_successor(call->txn, names_domain(root));
	struct directory_mailbox top;

	if (domain.len > 0 && !directory_mailbox_find(call->txn, root, &top) &&
	    !directory_has_children(call->txn, root))
		field_set_text(result, "renamed",
			       mailbox_in_domain(root, domain, &call->arena));
}

/* By its id here, or else by the UIDVALIDITY with which it was restored. */
static bool find_folder(struct admin_call *call, const json_t *folder,
			struct directory_mailbox *now_r)
{
	static const char *const keys[] = { "first_name", "name" };
	uint32_t value = (uint32_t)field_number(folder, "uidvalidity");
	struct store_txn *txn = call->txn;
	uint64_t id = 0;

	if (record_source_of(call->node, txn, folder).is_own &&
	    directory_mailbox_find_id(txn, field_number(folder, "id"), now_r) &&
	    now_r->uidvalidity == value)
		return true;
	for (size_t i = 0; value != 0 && id == 0 && i < ARRAY_LEN(keys); i++)
		id = directory_uidvalidity_holder(
			txn, slice_str(field_string(folder, keys[i])), value);
	return id != 0 && directory_mailbox_find_id(txn, id, now_r);
}

static bool is_in_trash(struct store_txn *txn, struct slice name)
{
	struct directory_mailbox above;

	for (size_t at = names_root(name).len + 1; at < name.len; at++)
		if (name.data[at] == '.' &&
		    directory_mailbox_find(txn, slice_first(name, at),
					   &above) &&
		    directory_is_trash(above.name, above.special_use))
			return true;
	return false;
}

/*
 * Where a snapshot's "folder" is today. Mail must not go to another owner, nor
 * into the trash, where clients put a folder to delete it. INBOX stays INBOX.
 */
static void add_present_name(struct admin_call *call, json_t *result)
{
	const json_t *folder = json_object_get(call->args, "folder");
	struct slice name = slice_str(field_string(folder, "name"));
	struct directory_mailbox now;

	if (!find_folder(call, folder, &now) || !directory_is_live(&now))
		return;
	if (names_is_personal(name) ? !names_is_root(name) &&
					      slice_eq(names_root(name),
						       names_root(now.name)) &&
					      !is_in_trash(call->txn, now.name)
				    : !names_is_personal(now.name))
		field_set_text(result, "renamed", now.name);
}

void admin_restore_look(struct admin_call *call)
{
	json_t *result;

	result = describe(call->txn, call->args);
	if (json_object_get(call->args, "roster"))
		add_members(result, call->txn, call->args);
	if (field_flag(call->args, "shared"))
		add_renamed(call, result);
	if (json_object_get(call->args, "folder"))
		add_present_name(call, result);
	admin_ok(call, result);
}
