/*
 * Tells lost snapshots from pruned ones (census.h).
 */
#include "backup/bucket/census.h"

#include "backup/bucket/ledger_files.h"
#include "backup/moment.h"
#include "server/admin/backup/fields.h"

bool census_read(struct ledger *ledger)
{
	return ledger_read_folder(ledger, LEDGER_KEPT, ledger->censuses);
}

bool census_is_current(struct ledger *ledger)
{
	json_t *names = ledger_list_folder(ledger, LEDGER_KEPT);
	bool current = names && ledger_has_all(ledger->censuses, names);

	json_decref(names);
	return current;
}

/* With "kept" as keys. A damaged one may have dropped all before its time. */
static json_t *parse_all(const struct ledger *ledger)
{
	json_t *all = json_array();

	FIELD_EACH_KEY (ledger->censuses, it) {
		const char *name = json_object_iter_key(it);
		json_t *file = ledger_parse(ledger->censuses, name);
		json_t *kept = json_object();

		ledger_add_all(kept, json_object_get(file, "kept"));
		field_append(all,
			     FIELDS("newest",
				    file ? field_string(file, "newest") : name,
				    "kept", kept));
		json_decref(file);
	}
	return all;
}

static bool is_dropped(const json_t *censuses, const char *name)
{
	const json_t *census;

	FIELD_EACH (censuses, census)
		if (strcmp(name, field_string(census, "newest")) <= 0 &&
		    !json_object_get(json_object_get(census, "kept"), name))
			return true;
	return false;
}

/* The prune of release 0.26 takes no census. */
static bool may_be_dropped(json_t *notices, const char *name)
{
	FIELD_EACH_KEY (notices, it)
		if (!field_flag(json_object_iter_value(it), "census") &&
		    strcmp(name, json_object_iter_key(it)) < 0)
			return true;
	return false;
}

void census_find_lost(struct ledger *ledger, json_t *bases, json_t *notices)
{
	json_t *censuses = parse_all(ledger);
	const json_t *census;

	FIELD_EACH (censuses, census)
		json_object_update(bases, json_object_get(census, "kept"));
	json_object_clear(ledger->lost);
	FIELD_EACH_KEY (bases, it) {
		const char *name = json_object_iter_key(it);
		uint64_t time_ms;

		if (moment_of_name(name, &time_ms) &&
		    !json_object_get(ledger->snapshots, name) &&
		    !is_dropped(censuses, name) &&
		    !may_be_dropped(notices, name))
			field_set(ledger->lost, name, json_true());
	}
	json_decref(censuses);
}

/* What an earlier census has dropped may still be about to go. */
bool census_write(struct ledger *ledger, const json_t *dropped)
{
	json_t *censuses = parse_all(ledger);
	json_t *kept = json_array();
	const char *newest = "";
	struct buf name = { 0 };
	json_t *file;
	bool good;

	FIELD_EACH_KEY (ledger->snapshots, it) {
		const char *snapshot = json_object_iter_key(it);
		uint64_t time_ms;

		if (!moment_of_name(snapshot, &time_ms))
			continue;
		if (strcmp(snapshot, newest) > 0)
			newest = snapshot;
		if (!json_object_get(dropped, snapshot) &&
		    (!is_dropped(censuses, snapshot) ||
		     ledger_count_damaged(ledger->censuses) > 0))
			field_append(kept, snapshot);
	}
	file = FIELDS("newest", newest, "kept", kept);
	ledger_add_new_name(&name);
	good = ledger_store(ledger, LEDGER_KEPT, buf_cstr(&name), file, NULL) &&
	       ledger_remove_all(ledger, LEDGER_KEPT, ledger->censuses);
	json_decref(file);
	json_decref(censuses);
	buf_fini(&name);
	return good;
}
