/*
 * Migrates one collection: reads both sides, decides what to write, and reads
 * the result back. The digest of each part at its last copy shows which side
 * has changed since, so a repeated migration undoes nothing that was done here.
 */
#include "base/digest.h"
#include "cmd/dav/migrate.h"
#include "vobject/accept.h"

#define DIGEST_BITS 46 /* COLLECTIONS_MAX records must fit into a property */
#define DIFFERENCES_NAMED_MAX 20 /* of one part */

static const struct {
	const char *one, *all;
} nouns[PART_COUNT] = {
	[PART_OBJECTS] = { "the entry with the UID", "entries" },
	[PART_PROPERTIES] = { "the property", "properties" },
	[PART_SHARES] = { "the access of", "shares" },
};

static int add_to_hash(const char *bytes, size_t size, void *state)
{
	sha256_add(state, slice_of(bytes, size));
	return 0;
}

json_int_t dav_migrate_digest(const json_t *value)
{
	struct sha256_state *state = sha256_new();
	struct sha256 hash;

	json_dump_callback(value, add_to_hash, state,
			   JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);
	sha256_finish(&state, &hash);
	return 1 +
	       (json_int_t)(xxh3(sha256_slice(&hash)) >> (64 - DIGEST_BITS));
}

static json_int_t recorded(const struct dav_transfer *transfer,
			   enum dav_part part)
{
	return json_integer_value(json_array_get(transfer->record, part));
}

static bool is_as_recorded(const struct dav_transfer *transfer,
			   json_t *const *side, enum dav_part part)
{
	return dav_migrate_digest(side[part]) == recorded(transfer, part);
}

/* Leaves both parts NULL if the collection does not exist. */
static bool load_settings(struct dav_transfer *transfer)
{
	json_t *found = dav_migration_call(transfer->migration, "dav.describe",
					   json_object(), SLICE_NONE);

	if (!found)
		return false;
	json_decref(transfer->here[PART_PROPERTIES]);
	json_decref(transfer->here[PART_SHARES]);
	transfer->here[PART_PROPERTIES] =
		json_incref(json_object_get(found, "properties"));
	transfer->here[PART_SHARES] =
		json_incref(json_object_get(found, "acl"));
	json_decref(found);
	return true;
}

/* ---- comparing ---- */

/* True: this side has all that the old one has, or the loss is accepted. */
static bool compare(struct dav_transfer *transfer, enum dav_part part)
{
	struct dav_migration *migration = transfer->migration;
	size_t count = 0;
	const char *key;
	json_t *old;

	json_object_foreach(transfer->old[part], key, old)
	{
		const json_t *here = json_object_get(transfer->here[part], key);

		if (json_equal(old, here) ||
		    (part == PART_OBJECTS &&
		     vobject_same(ctl_dav_slice(old), ctl_dav_slice(here))))
			continue;
		if (++count <= DIFFERENCES_NAMED_MAX)
			dav_migration_note(migration, SEVERITY_LOSS,
					   "%s %s %s here", nouns[part].one,
					   key,
					   here ? "differs" : "is missing");
	}
	if (count > DIFFERENCES_NAMED_MAX)
		dav_migration_note(
			migration, SEVERITY_LOSS, "%zu more %s differ",
			count - DIFFERENCES_NAMED_MAX, nouns[part].all);
	return count == 0 || dav_migration_has(migration, OPT_ACCEPT_LOSS);
}

/* The members of `a` that `b` lacks. */
static size_t count_extra(json_t *a, const json_t *b)
{
	size_t count = 0;

	FIELD_EACH_KEY (a, it)
		count += json_object_get(b, json_object_iter_key(it)) == NULL;
	return count;
}

/* An identifier that may read by the ACL `a`, but not by `b`; or NULL. */
static const char *extra_reader(json_t *a, const json_t *b)
{
	const char *key;
	json_t *rights;

	json_object_foreach(a, key, rights)
	{
		if (*key != '-' &&
		    (ctl_number(a, key) & ~ctl_number(b, key) & DAV_RIGHT_READ))
			return key;
	}
	return NULL;
}

static void verify(struct dav_transfer *transfer)
{
	for (int part = 0; part < PART_COUNT; part++) {
		size_t extra =
			count_extra(transfer->here[part], transfer->old[part]);

		compare(transfer, (enum dav_part)part);
		if (extra > 0 && part != PART_PROPERTIES)
			dav_migration_note(transfer->migration,
					   part == PART_SHARES
						   ? SEVERITY_WIDER
						   : SEVERITY_WARNING,
					   "%s that exist only here: %zu",
					   nouns[part].all, extra);
	}
}

/* ---- copying ---- */

/* The first copy joins two collections, whose readers then see both. */
static bool may_join(struct dav_transfer *transfer)
{
	json_t *const *old = transfer->old, *const *here = transfer->here;
	const char *reader = NULL;

	if (recorded(transfer, PART_SHARES) != 0)
		return true;
	if (count_extra(old[PART_OBJECTS], here[PART_OBJECTS]) > 0)
		reader = extra_reader(here[PART_SHARES], old[PART_SHARES]);
	if (!reader && count_extra(here[PART_OBJECTS], old[PART_OBJECTS]) > 0)
		reader = extra_reader(old[PART_SHARES], here[PART_SHARES]);
	return !reader ||
	       dav_migration_note(transfer->migration, SEVERITY_WIDER,
				  "it is in use on both servers, and a copy "
				  "lets %s read the entries of both",
				  reader);
}

/* What the part is to become. NULL: both sides have changed it. */
static json_t *merge(struct dav_transfer *transfer, enum dav_part part)
{
	json_t *old = transfer->old[part], *here = transfer->here[part], *both;
	bool update = dav_migration_has(transfer->migration, OPT_DAV_UPDATE);

	if (part == PART_PROPERTIES || json_equal(old, here) ||
	    is_as_recorded(transfer, transfer->here, part) ||
	    (update && part == PART_SHARES))
		return json_incref(old);
	if (!update && recorded(transfer, part) != 0)
		return NULL;
	both = json_copy(here);
	if (update)
		json_object_update(both, old);
	else
		json_object_update_missing(both, old);
	return both;
}

static bool store(struct dav_transfer *transfer, enum dav_part part,
		  json_t *wanted)
{
	const char *key = part == PART_SHARES ? "acl" : "properties";

	if (json_equal(wanted, transfer->here[part]) ||
	    (part == PART_PROPERTIES && json_object_size(wanted) == 0))
		return true;
	if (part == PART_OBJECTS)
		return dav_transfer_store(transfer, wanted) &&
		       dav_transfer_load(transfer);
	return dav_migration_do(transfer->migration, "dav.set",
				json_pack("{s:O}", key, wanted)) &&
	       load_settings(transfer);
}

/* False: a failure, or a conflict about who may read the later parts. */
static bool copy_part(struct dav_transfer *transfer, enum dav_part part)
{
	struct dav_migration *migration = transfer->migration;
	bool stored = true, accepted = true;
	json_t *wanted;

	if (is_as_recorded(transfer, transfer->old, part) &&
	    !dav_migration_has(migration, OPT_DAV_UPDATE)) {
		if (part != PART_PROPERTIES &&
		    !is_as_recorded(transfer, transfer->here, part))
			dav_migration_note(
				migration, SEVERITY_WARNING,
				"its %s were copied before and differ here "
				"now; they stay as they are",
				nouns[part].all);
		return true;
	}
	wanted = merge(transfer, part);
	if (wanted)
		stored = store(transfer, part, wanted);
	else
		accepted = dav_migration_note(
			migration, SEVERITY_LOSS,
			"its %s have changed on both servers; --dav-update "
			"takes the old server's",
			nouns[part].all);
	if (stored && compare(transfer, part) && accepted)
		json_array_set_new(
			transfer->record, part,
			json_integer(dav_migrate_digest(transfer->old[part])));
	json_decref(wanted);
	return stored && (accepted || part != PART_SHARES);
}

/* False: it stays missing. */
static bool create(struct dav_transfer *transfer)
{
	struct dav_migration *migration = transfer->migration;

	if (!migration->writes) {
		dav_migration_note(migration, SEVERITY_LOSS,
				   "it is missing here");
		return false;
	}
	if (recorded(transfer, PART_OBJECTS) != 0 &&
	    !dav_migration_has(migration, OPT_DAV_UPDATE)) {
		dav_migration_note(
			migration,
			is_as_recorded(transfer, transfer->old, PART_OBJECTS)
				? SEVERITY_WARNING
				: SEVERITY_LOSS,
			"it was copied before, and deleted or renamed here; "
			"--dav-update copies it again");
		return false;
	}
	for (size_t part = 0; part < PART_COUNT; part++)
		json_array_set_new(transfer->record, part, json_integer(0));
	return dav_migration_do(migration, "dav.prepare", json_object()) &&
	       load_settings(transfer);
}

/*
 * Shares come first, so that a user who has lost access sees no new entry.
 * Properties come last, as they can restrict the types of entries.
 */
static void run(struct dav_transfer *transfer)
{
	struct dav_migration *migration = transfer->migration;

	if (!dav_transfer_fetch_settings(transfer) ||
	    !dav_transfer_fetch(transfer))
		return;
	migration->objects += json_object_size(transfer->old[PART_OBJECTS]);
	if (migration->dry_run || !load_settings(transfer) ||
	    (!transfer->here[PART_SHARES] && !create(transfer)) ||
	    !dav_transfer_load(transfer))
		return;
	if (!migration->writes)
		verify(transfer);
	else if (may_join(transfer) && copy_part(transfer, PART_SHARES) &&
		 copy_part(transfer, PART_OBJECTS) &&
		 copy_part(transfer, PART_PROPERTIES))
		dav_transfer_check_source(transfer);
}

void dav_migrate_collection(struct dav_migration *migration,
			    struct dav_href href, json_t *record)
{
	struct dav_transfer transfer = {
		.migration = migration,
		.href = href,
		.record = record,
		.old_names = json_object(),
		.names = json_object(),
		.etags = json_object(),
	};

	for (int part = 0; part < PART_COUNT; part++) {
		transfer.old[part] = json_object();
		transfer.here[part] = json_object();
	}
	run(&transfer);
	for (int part = 0; part < PART_COUNT; part++) {
		json_decref(transfer.old[part]);
		json_decref(transfer.here[part]);
	}
	json_decref(transfer.old_names);
	json_decref(transfer.names);
	json_decref(transfer.etags);
	slice_set_fini(&transfer.skipped);
}
