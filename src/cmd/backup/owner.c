/*
 * The owner of a backup directory (owner.h). A snapshot's file has:
 *
 *   cluster, era   who has made it; an older one has the cluster in its root
 *   follows        on probation: [{cluster, era}...] that may still return
 *   follows_ms     when the probation began
 */
#include "cmd/backup/owner.h"

#include "base/fault.h"
#include "cmd/backup/dates.h"
#include "cmd/backup/tell.h"
#include "node/clones/home.h"
#include "server/admin/backup/fields.h"

/* A living owner with weekly backups returns within this time. */
#define PROBATION_DAYS 8
#define PROBATION_MS (PROBATION_DAYS * UINT64_C(24) * 60 * 60 * 1000)

#define ELSEWHERE                                                          \
	"Choose another directory; if that cluster is gone for good, run " \
	"`murderctl backup` with --take-over"

/* ---- clusters: objects with "cluster" and "era" ---- */

static bool has_id(const json_t *maker, const char *id)
{
	return *id && strcmp(field_string(maker, "cluster"), id) == 0;
}

static bool is_same(const json_t *a, const json_t *b)
{
	return has_id(a, field_string(b, "cluster")) &&
	       field_number(a, "era") == field_number(b, "era");
}

static bool is_among(const json_t *makers, const json_t *maker)
{
	const json_t *other;

	FIELD_EACH (makers, other)
		if (is_same(other, maker))
			return true;
	return false;
}

static json_t *maker_of(const json_t *object)
{
	json_t *maker =
		json_pack("{s:s}", "cluster", field_string(object, "cluster"));

	if (field_number(object, "era") != 0)
		field_set_number(maker, "era", field_number(object, "era"));
	return maker;
}

static bool is_earlier_era(const json_t *maker, const json_t *info)
{
	return has_id(maker, field_string(info, "cluster")) &&
	       field_number(maker, "era") < field_number(info, "era");
}

/* This cluster was restored or copied from it. */
static bool is_ancestor(const json_t *maker, const json_t *info)
{
	return is_earlier_era(maker, info) ||
	       has_id(maker, field_string(info, "origin")) ||
	       has_id(maker, field_string(info, "copy_of"));
}

/* The snapshot's maker, or one that it follows. */
static bool descends_from(const json_t *info, const json_t *summary)
{
	const json_t *maker;

	FIELD_EACH (json_object_get(summary, "follows"), maker)
		if (is_ancestor(maker, info))
			return true;
	return is_ancestor(summary, info);
}

/* ---- snapshots ---- */

/* The file of the newest snapshot whose maker is known, and its number. */
static json_t *read_newest(struct archive *archive, size_t *n_r)
{
	for (size_t n = json_array_size(archive->snapshots); n-- > 0;) {
		const char *name = archive_name(archive, n);
		json_t *summary = archive_peek(archive, name);

		if (summary && !json_object_get(summary, "cluster")) {
			struct tree_list trees = { 0 };
			json_t *root = archive_root(archive, name, &trees);

			json_object_set(summary, "cluster",
					json_object_get(root, "cluster"));
			json_decref(root);
			tree_list_fini(&trees);
		}
		*n_r = n;
		if (json_object_get(summary, "cluster"))
			return summary;
		json_decref(summary);
	}
	return NULL;
}

json_t *owner_ousted(struct archive *archive, const json_t *info)
{
	json_t *ousted = json_object();
	json_t *living = json_array();

	if (info)
		json_array_append_new(living, maker_of(info));
	for (size_t n = json_array_size(archive->snapshots); n-- > 0;) {
		const char *name = archive_name(archive, n);
		json_t *summary = archive_peek(archive, name);
		const json_t *maker;

		FIELD_EACH (json_object_get(summary, "follows"), maker)
			if (is_among(living, maker))
				json_object_set_new(ousted, name, json_true());
		if (!json_object_get(ousted, name) &&
		    !is_among(living, summary))
			json_array_append_new(living, maker_of(summary));
		json_decref(summary);
	}
	json_decref(living);
	return ousted;
}

json_t *owner_reserved(struct archive *archive)
{
	json_t *reserved = json_object();
	size_t n = 0;
	json_t *last = read_newest(archive, &n);

	while (json_object_get(last, "follows") && n-- > 0) {
		const char *name = archive_name(archive, n);
		json_t *summary = archive_peek(archive, name);

		if (!is_same(summary, last))
			json_object_set_new(reserved, name, json_true());
		json_decref(summary);
	}
	json_decref(last);
	return reserved;
}

uint64_t owner_restore_ms(struct archive *archive, const json_t *info)
{
	size_t count = json_array_size(archive->snapshots);
	uint64_t last_ms = count ? dates_order_ms(archive, count - 1) : 0;

	return last_ms > dates_now_ms(info) ? last_ms : dates_now_ms(info);
}

/* ---- decisions ---- */

static bool has_snapshot_of(struct archive *archive, const json_t *info)
{
	bool found = false;

	for (size_t n = 0; !found && n < json_array_size(archive->snapshots);
	     n++) {
		json_t *summary =
			archive_peek(archive, archive_name(archive, n));

		found = is_same(summary, info);
		json_decref(summary);
	}
	return found;
}

/* Snapshot `n` was made after this cluster had begun. */
static bool lives_on(struct archive *archive, size_t n, const json_t *last,
		     const json_t *info)
{
	uint64_t began_ms = home_id_ms(field_number(info, "era"));

	if (!is_earlier_era(last, info))
		began_ms = field_number(info, "restored_ms");
	return (began_ms != 0 && dates_order_ms(archive, n) > began_ms) ||
	       has_snapshot_of(archive, info);
}

static bool may_follow(struct archive *archive, size_t n, const json_t *last,
		       const json_t *info)
{
	if (!descends_from(info, last))
		return tell("%s has the backups of another cluster; restore "
			    "them first, or choose another %s",
			    archive->path,
			    archive->storage->is_bucket ? "prefix"
							: "directory");
	if (json_object_get(info, "copy_of"))
		return tell("%s has the backups of the cluster of which this "
			    "one is a test copy. " ELSEWHERE,
			    archive->path);
	if (lives_on(archive, n, last, info))
		return tell("%s is still used by the cluster from which this "
			    "one was restored or copied: it has added the "
			    "snapshot %s. " ELSEWHERE,
			    archive->path, archive_name(archive, n));
	return true;
}

static void begin_probation(const struct archive *archive, const json_t *last,
			    const json_t *info, json_t *keys)
{
	json_t *follows = json_array();

	json_array_extend(follows, json_object_get(last, "follows"));
	json_array_append_new(follows, maker_of(last));
	json_object_set_new(keys, "follows", follows);
	field_set_number(keys, "follows_ms", dates_now_ms(info));
	(void)tell("warning: continuing the backups of the cluster from which "
		   "this one was restored or copied. For %d days it can take "
		   "%s back, and its snapshots are not pruned; --take-over "
		   "ends that",
		   PROBATION_DAYS, archive->path);
}

static void go_on_with_probation(const json_t *last, const json_t *info,
				 json_t *keys)
{
	uint64_t since_ms = field_number(last, "follows_ms");

	if (since_ms == 0 ||
	    dates_now_ms(info) >= since_ms + TUNED(probation_ms, PROBATION_MS))
		return;
	json_object_set(keys, "follows", json_object_get(last, "follows"));
	field_set_number(keys, "follows_ms", since_ms);
}

bool owner_admit(struct archive *archive, const json_t *info, bool takes_over,
		 json_t **keys_r)
{
	size_t n = 0;
	json_t *last = takes_over ? NULL : read_newest(archive, &n);
	bool good = true;

	*keys_r = maker_of(info);
	if (!last)
		return true;
	if (is_same(last, info))
		go_on_with_probation(last, info, *keys_r);
	else if (is_among(json_object_get(last, "follows"), info))
		(void)tell("warning: a cluster that was restored or copied "
			   "from this one has added snapshots to %s; it is "
			   "refused from now on",
			   archive->path);
	else if ((good = may_follow(archive, n, last, info)))
		begin_probation(archive, last, info, *keys_r);
	json_decref(last);
	return good;
}

bool owner_lets_prune(struct archive *archive, const json_t *info,
		      bool *keeps_all_r)
{
	size_t n = 0;
	json_t *last = read_newest(archive, &n);
	bool good;

	*keeps_all_r =
		last && !is_same(last, info) && descends_from(info, last);
	good = !*keeps_all_r || may_follow(archive, n, last, info);
	json_decref(last);
	return good || tell("nothing was deleted");
}
