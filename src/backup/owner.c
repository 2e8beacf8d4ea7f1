/*
 * Who may add to a backup and prune it (owner.h). Beside the keys in sites.c, a
 * snapshot's file has:
 *
 *   follows        on probation: [{cluster, era}...] that may still return
 *   follows_ms     when the probation began
 *   generation     of its UIDs (uid_floor.h)
 */
#include "backup/owner.h"

#include "base/fault.h"
#include "backup/dates.h"
#include "backup/sites.h"
#include "backup/tell.h"
#include "server/admin/backup/fields.h"

/* A living site with weekly backups returns within this time. */
#define PROBATION_DAYS 8
#define PROBATION_MS (PROBATION_DAYS * UINT64_C(24) * 60 * 60 * 1000)

#define ELSEWHERE                                                          \
	"Choose another directory; if that cluster is gone for good, run " \
	"`murderctl backup` with --take-over"

/* ---- makers ---- */

static json_t *maker_of(const json_t *object)
{
	json_t *maker =
		json_pack("{s:s}", "cluster", field_string(object, "cluster"));

	if (field_number(object, "era") != 0)
		field_set_number(maker, "era", field_number(object, "era"));
	return maker;
}

/* This cluster was restored or copied from it. */
static bool is_ancestor(const json_t *maker, const json_t *info)
{
	return (site_has_cluster(maker, field_string(info, "cluster")) &&
		field_number(maker, "era") < field_number(info, "era")) ||
	       site_has_cluster(maker, field_string(info, "origin")) ||
	       site_has_cluster(maker, field_string(info, "copy_of"));
}

/* From one of the sites, or from one that they follow. */
static bool descends(const struct sites *sites, const json_t *info)
{
	for (size_t i = 0; i < sites->count; i++) {
		const json_t *summary = sites->at[i].summary;
		const json_t *maker;

		FIELD_EACH (json_object_get(summary, "follows"), maker)
			if (is_ancestor(maker, info))
				return true;
		if (is_ancestor(summary, info))
			return true;
	}
	return false;
}

static void read_sites(struct sites *sites, struct archive *archive)
{
	sites_read(sites, archive, json_array_size(archive->snapshots));
}

uint64_t owner_now_ms(struct archive *archive, const json_t *info)
{
	size_t count = json_array_size(archive->snapshots);
	uint64_t last_ms = count ? dates_order_ms(archive, count - 1) : 0;

	return last_ms > dates_now_ms(info) ? last_ms : dates_now_ms(info);
}

/* ---- adding ---- */

static bool tell_taken_over(const struct archive *archive)
{
	return tell("another cluster has taken over the backups in "
		    "%s. " ELSEWHERE,
		    archive->path);
}

/* For a cluster that has no snapshot here. */
static bool may_follow(const struct sites *sites, const json_t *info)
{
	const struct archive *archive = sites->archive;

	if (!descends(sites, info))
		return tell("%s has the backups of another cluster; restore "
			    "them first, or choose another %s",
			    archive->path,
			    archive->storage->is_bucket ? "prefix"
							: "directory");
	if (json_object_get(info, "copy_of"))
		return tell("%s has the backups of the cluster of which this "
			    "one is a test copy. " ELSEWHERE,
			    archive->path);
	return !sites_have_ended(sites, info) || tell_taken_over(archive);
}

static json_t *keys_of(const json_t *info)
{
	const json_t *site = json_object_get(info, "site");
	json_t *keys = maker_of(info);

	json_object_set(keys, "generation",
			json_object_get(site, "generation"));
	if (json_object_get(site, "snapshot") &&
	    json_object_get(info, "origin")) {
		json_object_set(keys, "origin",
				json_object_get(info, "origin"));
		json_object_set(keys, "restored_from",
				json_object_get(site, "snapshot"));
	}
	json_object_set(keys, "restored_ms",
			json_object_get(info, "restored_ms"));
	return keys;
}

static void begin_probation(const json_t *last, const json_t *info,
			    json_t *keys)
{
	json_t *follows = json_array();

	json_array_extend(follows, json_object_get(last, "follows"));
	json_array_append_new(follows, maker_of(last));
	json_object_set_new(keys, "follows", follows);
	field_set_number(keys, "follows_ms", dates_now_ms(info));
}

/* `last` is the file of this site's last snapshot. */
static void go_on(const json_t *last, const json_t *info, json_t *keys)
{
	uint64_t since_ms = field_number(last, "follows_ms");

	json_object_set(keys, "took_over_ms",
			json_object_get(last, "took_over_ms"));
	if (since_ms == 0 ||
	    dates_now_ms(info) >= since_ms + TUNED(probation_ms, PROBATION_MS))
		return;
	json_object_set(keys, "follows", json_object_get(last, "follows"));
	field_set_number(keys, "follows_ms", since_ms);
}

static bool admit_beside_others(const struct sites *sites, const json_t *info,
				json_t *keys)
{
	const struct site *own = sites_find(sites, info);
	struct archive *archive = sites->archive;

	if (own && own->is_ended)
		return tell_taken_over(archive);
	if (own && own != sites_newest_head(sites))
		(void)tell("warning: another site also adds snapshots to %s, "
			   "so it has two histories, and `restore` will ask "
			   "for one. To end the other, run `murderctl backup` "
			   "with --take-over at the site that is in service",
			   archive->path);
	if (own) {
		go_on(own->summary, info, keys);
	} else if (field_flag(json_object_get(info, "site"), "takes_over") &&
		   descends(sites, info)) {
		field_set_number(keys, "took_over_ms",
				 owner_now_ms(archive, info));
	} else if (sites->count > 0) {
		if (!may_follow(sites, info))
			return false;
		begin_probation(sites->at[0].summary, info, keys);
	}
	return true;
}

bool owner_admit(struct archive *archive, const json_t *info, bool takes_over,
		 json_t **keys_r)
{
	size_t count = json_array_size(archive->snapshots);
	json_t *last =
		count ? archive_peek(archive, archive_name(archive, count - 1))
		      : NULL;
	struct sites sites;
	bool good = true;

	*keys_r = keys_of(info);
	if (takes_over) {
		field_set_number(*keys_r, "took_over_ms",
				 owner_now_ms(archive, info));
	} else if (site_is_same(last, info) && !archive->ledger) {
		/* Only in a bucket can two sites add at the same time. */
		go_on(last, info, *keys_r);
	} else {
		read_sites(&sites, archive);
		good = admit_beside_others(&sites, info, *keys_r);
		sites_fini(&sites);
	}
	json_decref(last);
	return good;
}

/* ---- pruning ---- */

/*
 * A site that has been silent for long counts as dead, but only for one that is
 * younger: an old site that runs again must not delete its successor's mail.
 */
static bool may_return(const struct sites *sites, const struct site *site,
		       const struct site *owner)
{
	return site->is_head &&
	       (site_born_ms(site->summary) >= site_born_ms(owner->summary) ||
		dates_order_ms(sites->archive, site->last) +
				TUNED(probation_ms, PROBATION_MS) >
			dates_order_ms(sites->archive, owner->last));
}

static bool is_reserved(const struct sites *sites, const struct site *owner,
			size_t n)
{
	const char *name = archive_name(sites->archive, n);
	bool is_own = sites_history_has(sites, owner, n);

	if (json_object_get(owner->summary, "follows") &&
	    sites_maker(sites, n) != owner)
		return true;
	for (const struct site *site = sites->at;
	     site < sites->at + sites->count; site++) {
		if (site == owner || !may_return(sites, site, owner))
			continue;
		if (!is_own && sites_history_has(sites, site, n))
			return true;
		/* `restore --merge` there may still need it. */
		if (json_object_get(site->summary, "follows") &&
		    field_is(site->summary, "restored_from", name))
			return true;
	}
	return false;
}

static void find_others(const struct sites *sites, const struct site *owner,
			bool takes_over, struct owner_others *others)
{
	for (size_t n = 0; archive_name(sites->archive, n); n++) {
		const char *name = archive_name(sites->archive, n);

		if (!takes_over && (!owner || is_reserved(sites, owner, n)))
			field_set(others->reserved, name, json_true());
		else if (sites_maker(sites, n) &&
			 !sites_history_has(sites, owner, n))
			field_set(others->ousted, name, json_true());
	}
}

static bool share_out(const struct sites *sites, const json_t *info,
		      bool takes_over, struct owner_others *others)
{
	const struct site *own = sites_find(sites, info);

	if (own && !own->is_ended) {
		find_others(sites, own, takes_over, others);
	} else if (takes_over && sites->heads > 1) {
		return tell("%s has two histories, and --take-over cannot tell "
			    "which one counts; run it at the site that is in "
			    "service, after a backup",
			    sites->archive->path);
	} else if (!takes_over && !own && descends(sites, info)) {
		find_others(sites, NULL, false, others);
		return may_follow(sites, info);
	} else if (sites->heads > 0) {
		find_others(sites, sites_newest_head(sites), takes_over,
			    others);
	}
	return true;
}

bool owner_lets_prune(struct archive *archive, const json_t *info,
		      bool takes_over, struct owner_others *others_r)
{
	struct sites sites;
	bool good;

	others_r->reserved = json_object();
	others_r->ousted = json_object();
	read_sites(&sites, archive);
	good = share_out(&sites, info, takes_over, others_r);
	sites_fini(&sites);
	return good || tell("nothing was deleted");
}

json_t *owner_forks(struct archive *archive)
{
	struct owner_others others = { .ousted = json_object() };
	const struct site *youngest = NULL;
	struct sites sites;

	read_sites(&sites, archive);
	for (size_t i = 0; i < sites.count; i++)
		if (sites.at[i].is_head &&
		    (!youngest || site_born_ms(sites.at[i].summary) >
					  site_born_ms(youngest->summary)))
			youngest = &sites.at[i];
	if (youngest)
		find_others(&sites, youngest, true, &others);
	sites_fini(&sites);
	return others.ousted;
}
