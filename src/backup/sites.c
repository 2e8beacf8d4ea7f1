/*
 * The histories in a backup (sites.h). A snapshot's file has:
 *
 *   cluster, era    who has made it; an older one has the cluster in its root
 *   origin          the cluster from whose backup that one was restored,
 *   restored_from   the snapshot,
 *   restored_ms     and when
 *   took_over_ms    when it ended all other histories, by --take-over
 */
#include "backup/sites.h"

#include "base/mem.h"
#include "backup/dates.h"
#include "node/clones/home.h"
#include "server/admin/backup/fields.h"

bool site_has_cluster(const json_t *maker, const char *id)
{
	return *id && strcmp(field_string(maker, "cluster"), id) == 0;
}

bool site_is_same(const json_t *maker, const json_t *other)
{
	return site_has_cluster(maker, field_string(other, "cluster")) &&
	       field_number(maker, "era") == field_number(other, "era");
}

uint64_t site_born_ms(const json_t *maker)
{
	uint64_t copied_ms = home_id_ms(field_number(maker, "era"));
	uint64_t restored_ms = field_number(maker, "restored_ms");

	return copied_ms > restored_ms ? copied_ms : restored_ms;
}

const struct site *sites_find(const struct sites *sites, const json_t *maker)
{
	for (size_t i = 0; i < sites->count; i++)
		if (site_is_same(sites->at[i].summary, maker))
			return &sites->at[i];
	return NULL;
}

const struct site *sites_maker(const struct sites *sites, size_t n)
{
	return sites->of[n];
}

/* Its later snapshots change nothing: it may have missed the takeover. */
bool sites_have_ended(const struct sites *sites, const json_t *maker)
{
	for (size_t i = 0; i < sites->count; i++) {
		const json_t *other = sites->at[i].summary;
		uint64_t taken_ms = field_number(other, "took_over_ms");

		if (taken_ms > site_born_ms(maker) &&
		    taken_ms > field_number(maker, "took_over_ms") &&
		    !site_is_same(other, maker))
			return true;
	}
	return false;
}

const struct site *sites_newest_head(const struct sites *sites)
{
	for (size_t i = 0; i < sites->count; i++)
		if (sites->at[i].is_head)
			return &sites->at[i];
	return NULL;
}

bool sites_history_has(const struct sites *sites, const struct site *site,
		       size_t n)
{
	size_t last = site->last;

	/* Forged files may make a circle. */
	for (size_t i = 0; site && n <= last && i < sites->count; i++) {
		if (sites->of[n] == site)
			return true;
		if (site->base < last)
			last = site->base;
		site = site->parent;
	}
	return false;
}

/* ---- reading ---- */

/* Of the files that name no cluster, only the newest one's root is read. */
static json_t *read_summary(struct archive *archive, size_t n, json_t **older)
{
	const char *name = archive_name(archive, n);
	json_t *summary = archive_peek(archive, name);

	if (!summary || json_object_get(summary, "cluster"))
		return summary;
	if (!*older && archive->blobs.pack_count > 0) {
		struct tree_list trees = { 0 };
		json_t *root = archive_bare_root(archive, name, &trees);

		*older = json_incref(json_object_get(root, "cluster"));
		json_decref(root);
		tree_list_fini(&trees);
	}
	json_object_set(summary, "cluster", *older);
	return summary;
}

static void add_snapshot(struct sites *sites, size_t n, json_t *summary)
{
	const struct site *found = sites_find(sites, summary);
	struct site *site = &sites->at[found ? (size_t)(found - sites->at)
					     : sites->count++];

	if (!found) {
		site->summary = json_incref(summary);
		site->last = n;
	}
	site->first = n;
	sites->of[n] = site;
}

enum descent {
	BY_COPY,
	BY_RESTORE,
	BY_ORDER /* older releases record neither */
};

static bool is_kin(const json_t *child, const json_t *parent, enum descent how)
{
	if (how == BY_COPY)
		return site_has_cluster(parent,
					field_string(child, "cluster")) &&
		       field_number(parent, "era") < field_number(child, "era");
	return how == BY_ORDER ||
	       site_has_cluster(parent, field_string(child, "origin"));
}

/* Positive if snapshot `n` came after the site's base, and 0 if it is that. */
static int compare_with_base(const struct sites *sites, const struct site *site,
			     size_t n, enum descent how)
{
	uint64_t copied_ms = home_id_ms(field_number(site->summary, "era"));

	if (how == BY_COPY)
		return dates_order_ms(sites->archive, n) > copied_ms ? 1 : -1;
	if (how == BY_RESTORE)
		return strcmp(archive_name(sites->archive, n),
			      field_string(site->summary, "restored_from"));
	return n > site->first ? 1 : -1;
}

/* False: no snapshot is of such a parent, not even a later one. */
static bool find_parent(const struct sites *sites, struct site *site,
			enum descent how)
{
	bool has_kin = false;

	for (size_t n = 0; n < sites->snapshots; n++) {
		const struct site *other = sites->of[n];
		int order;

		if (!other || other == site ||
		    !is_kin(site->summary, other->summary, how))
			continue;
		has_kin = true;
		order = compare_with_base(sites, site, n, how);
		if (order <= 0 && n < site->last) {
			site->parent = other;
			site->base = n;
		}
		if (order == 0)
			break;
	}
	return has_kin;
}

static bool is_continued(const struct sites *sites, const struct site *site)
{
	for (size_t i = 0; i < sites->count; i++)
		if (&sites->at[i] != site && !sites->at[i].is_ended &&
		    sites_history_has(sites, &sites->at[i], site->last))
			return true;
	return false;
}

static void link_sites(struct sites *sites)
{
	for (size_t i = 0; i < sites->count; i++) {
		struct site *site = &sites->at[i];

		if (!find_parent(sites, site, BY_COPY) &&
		    !find_parent(sites, site, BY_RESTORE))
			(void)find_parent(sites, site, BY_ORDER);
		site->is_ended = sites_have_ended(sites, site->summary);
	}
	for (size_t i = 0; i < sites->count; i++) {
		struct site *site = &sites->at[i];

		site->is_head = !site->is_ended && !is_continued(sites, site);
		sites->heads += site->is_head;
	}
}

void sites_read(struct sites *sites, struct archive *archive, size_t snapshots)
{
	json_t *older = NULL;

	*sites = (struct sites){
		.archive = archive,
		.snapshots = snapshots,
		.at = mem_zalloc(snapshots + 1, sizeof(struct site)),
		.of = (const struct site **)mem_zalloc(snapshots + 1,
						       sizeof(struct site *)),
	};
	for (size_t n = snapshots; n-- > 0;) {
		json_t *summary = read_summary(archive, n, &older);

		if (*field_string(summary, "cluster"))
			add_snapshot(sites, n, summary);
		json_decref(summary);
	}
	json_decref(older);
	link_sites(sites);
}

void sites_fini(struct sites *sites)
{
	for (size_t i = 0; i < sites->count; i++)
		json_decref(sites->at[i].summary);
	mem_free(sites->at);
	mem_free((void *)sites->of);
}
