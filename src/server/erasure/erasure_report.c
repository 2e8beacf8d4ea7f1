/*
 * The report of erasure_report.h. It is made from the directory alone.
 */
#include "server/erasure/erasure_report.h"

#include <inttypes.h>

#include "base/text/units.h"
#include "node/jobs/upkeep/wipe_state.h"
#include "node/settings/backup_marks.h"
#include "node/settings/login_settings.h"
#include "server/core/json/json_fields.h"
#include "server/objects/standing.h"
#include "server/objects/wiped.h"

/* Lends the item. */
static printf_like(3, 4) json_t *add(json_t *list, const char *kind,
				     const char *fmt, ...)
{
	struct buf text = { 0 };
	va_list args;
	json_t *item;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	item = FIELDS("kind", kind, "text", buf_slice(&text));
	field_append(list, item);
	buf_fini(&text);
	return item;
}

static bool has_setting(struct store_txn *txn, const char *name)
{
	struct slice value;

	return directory_setting_find(txn, slice_str(name), &value);
}

static bool has_backup(struct store_txn *txn)
{
	return has_setting(txn, BACKUP_SETTING_LAST) ||
	       has_setting(txn, BACKUP_SETTING_OFFSITE) ||
	       has_setting(txn, BACKUP_SETTING_ORIGIN);
}

/* The number with which a setting begins, or 0. */
static uint64_t setting_number(struct store_txn *txn, const char *name)
{
	struct slice value;
	uint64_t number;

	return directory_setting_find(txn, slice_str(name), &value) &&
			       slice_to_u64(slice_cut(&value, ' '), INT64_MAX,
					    &number)
		       ? number
		       : 0;
}

/* ---- left ---- */

static void add_nodes(struct store_txn *txn, const struct erasure *erasure,
		      json_t *left)
{
	struct directory_member member;
	struct directory_walk walk;
	struct slice reason;

	directory_member_walk(&walk, txn);
	while (wipe_next_unserved(&walk, erasure->wipe_index, &member, &reason))
		field_set(add(left, "node", "the files of %.*s: %s",
			      SLICE_FMT(member.name), wipe_remedy(reason)),
			  "node", member.name);
	directory_walk_end(&walk);
}

static void add_bucket(const struct erasure *erasure, struct slice obstacle,
		       json_t *left)
{
	struct buf text = { 0 };
	json_t *item;

	if (erasure->bucket_due_ms == 0) {
		buf_add_str(&text, ", which are rewritten now and deleted ");
		units_format_duration(standing_grace_ms(), &text);
		buf_add_str(&text, " later");
	}
	if (obstacle.len > 0)
		buf_printf(&text, " (%.*s)", SLICE_FMT(obstacle));
	item = add(left, "bucket", "encrypted objects in the bucket%s",
		   buf_cstr(&text));
	if (erasure->bucket_due_ms != 0)
		field_set(item, "until_ms", erasure->bucket_due_ms);
	buf_fini(&text);
}

static json_t *list_left(struct store_txn *txn, const struct erasure *erasure,
			 struct slice obstacle)
{
	json_t *left = json_array();

	if (erasure->step <= ERASURE_DELETING)
		add(left, "rows",
		    "the user's mail, which is being deleted; if that lasts, "
		    "see `murderctl status`");
	if (erasure->step == ERASURE_WIPING)
		add_nodes(txn, erasure, left);
	if (erasure->step == ERASURE_WIPING && json_array_size(left) == 0)
		add(left, "rows", "the user's addresses, which go next");
	if (erasure->step != ERASURE_DONE &&
	    (erasure->step == ERASURE_EXPIRING || wiped_has_written(txn)))
		add_bucket(erasure, obstacle, left);
	if (has_backup(txn) &&
	    setting_number(txn, BACKUP_SETTING_LAST) <=
		    erasure->time_ms / 1000 &&
	    setting_number(txn, BACKUP_SETTING_OFFSITE) <= erasure->time_ms)
		add(left, "backup",
		    "no backup has recorded the erasure yet, so a restore into "
		    "a new cluster would undo it; take a backup");
	return left;
}

/* ---- outside ---- */

static void add_snapshots(struct store_txn *txn,
			  const struct settings *settings,
			  const struct erasure *erasure, json_t *outside)
{
	if (has_backup(txn))
		add(outside, "snapshots",
		    "earlier snapshots, until `murderctl backup prune "
		    "--compact` deletes them; no restore brings the user back");
	if (settings->backup.bucket.url && erasure->deleted_ms != 0 &&
	    setting_number(txn, BACKUP_SETTING_COMPACTED) < erasure->deleted_ms)
		field_set(add(outside, "offsite",
			      "earlier off-site snapshots, if the cluster may "
			      "prune them"),
			  "until_ms",
			  erasure->deleted_ms + settings->backup.keep_ms);
}

static void add_objects(struct store_txn *txn, json_t *outside)
{
	struct standing_list prefixes;
	struct standing_list reclaimer;

	standing_list_read(txn, STANDING_PREFIXES, &prefixes);
	standing_list_read(txn, STANDING_RECLAIMS, &reclaimer);
	if (prefixes.count == 0)
		return;
	if (!wiped_has_bucket(txn))
		add(outside, "former_bucket",
		    "objects in the bucket that the cluster once used");
	if (wiped_collection_get(txn).is_versioned)
		add(outside, "versions",
		    "old versions of objects, and locked ones, until the "
		    "store expires them");
	if (prefixes.count > 1 &&
	    !standing_list_has(&reclaimer, prefixes.at[0]))
		add(outside, "former_prefixes",
		    "objects from before the cluster was moved or copied, "
		    "until `murderctl objects reclaim`");
}

static bool has_removed_member(struct store_txn *txn)
{
	struct directory_member member;
	struct directory_walk walk;
	bool found = false;

	directory_member_walk(&walk, txn);
	while (!found && directory_member_next(&walk, &member))
		found = member.state == DIRECTORY_MEMBER_REMOVED;
	directory_walk_end(&walk);
	return found;
}

static json_t *list_outside(struct store_txn *txn,
			    const struct settings *settings,
			    const struct erasure *erasure)
{
	json_t *outside = json_array();

	if (erasure->shared > 0)
		field_set(add(outside, "shared",
			      "%" PRIu64 " message(s) that other users have "
			      "too, until they delete them",
			      erasure->shared),
			  "count", erasure->shared);
	add_snapshots(txn, settings, erasure, outside);
	add_objects(txn, outside);
	if (erasure->has_old_copy)
		add(outside, "old_server",
		    "the mail on the server from which the user was migrated");
	if (has_removed_member(txn))
		add(outside, "removed_nodes", "the disks of removed nodes");
	if (login_settings_are_external(settings))
		add(outside, "source",
		    "the user's entry in an account source, from which a login "
		    "or a delivery would create an empty account");
	add(outside, "others",
	    "what is other users' own: mail from or to the user, also in the "
	    "queue of a list or a forward; their subscriptions, scripts and "
	    "contacts; queued events; all that is on hold, or has a "
	    "namesake's name");
	add(outside, "system",
	    "the system's journal and log files, the MTA's queue, exports and "
	    "test copies");
	return outside;
}

json_t *erasure_report(struct store_txn *directory,
		       const struct settings *settings,
		       const struct erasure *erasure, struct slice obstacle)
{
	json_t *left = erasure->is_recorded
			       ? json_array()
			       : list_left(directory, erasure, obstacle);

	return FIELDS("id", erasure->id, "name", erasure->name, "time_ms",
		      erasure->time_ms, "left", left, "outside",
		      list_outside(directory, settings, erasure));
}
