/*
 * `murderctl backup list` and `backup verify`. Neither needs a daemon.
 */
#include <unistd.h>

#include "backup/bucket/ledger.h"
#include "backup/bucket/remote.h"
#include "cmd/backup/findings.h"
#include "backup/heal.h"
#include "backup/moment.h"
#include "backup/owner.h"
#include "backup/storage/spares.h"
#include "cmd/ctl_command.h"
#include "io/s3/s3.h"

/* ---- list ---- */

/* A snapshot whose file cannot be read is "damaged". */
static json_t *describe(struct archive *archive, const char *name)
{
	json_t *item = archive_summary(archive, name);
	uint64_t time_ms = 0;

	if (!item)
		item = FIELDS("damaged", json_true());
	(void)moment_of_name(name, &time_ms);
	json_object_del(item, "root");
	json_object_del(item, "index");
	json_object_del(item, "feed");
	field_set(item, "snapshot", json_string(name));
	field_set_number(item, "time", time_ms / 1000);
	if (archive_stored_ms(archive, name) != 0)
		field_set_number(item, "stored",
				 archive_stored_ms(archive, name) / 1000);
	field_mark(item, "misdated", archive_is_misdated(archive, name));
	return item;
}

static const char contents[] =
	"{if damaged}damaged{else}" TELL_COUNTS
	"{if lost} (lacks {#lost|message|messages}){end}"
	"{if unread} (incomplete: a group was down)"
	"{elif deferred} (incomplete: the object store was down)"
	"{elif !settled} (may be incomplete){end}"
	"{?forked| (another history)}; wrote {size:written}{end}\n";

static void print_item(const json_t *item)
{
	struct buf time = { 0 };

	moment_format(field_number(item, "time") * 1000, &time);
	printf("%s  %s  ", field_string(item, "snapshot"), buf_cstr(&time));
	buf_clear(&time);
	moment_format(field_number(item, "stored") * 1000, &time);
	if (field_flag(item, "misdated"))
		printf("(stored at %s) ", buf_cstr(&time));
	buf_fini(&time);
	ctl_show(item, contents);
}

enum ctl_status ctl_run_backup_list(struct ctl *ctl,
				    const struct ctl_invocation *line)
{
	struct archive archive;
	bool good =
		archive_open(&archive, ctl, line->args[0], line, ARCHIVE_LIST);
	json_t *forks = owner_forks(&archive);
	json_t *items = json_array();
	json_t *result = json_pack("{s:o}", "snapshots", items);
	const json_t *item;

	FIELD_EACH (archive.snapshots, item) {
		const char *name = json_string_value(item);
		json_t *described = describe(&archive, name);

		json_object_set(described, "forked",
				json_object_get(forks, name));
		field_append(items, described);
	}
	json_decref(forks);
	if (good && ctl->json)
		ctl_print_json(result);
	FIELD_EACH (items, item)
		if (!ctl->json)
			print_item(item);
	json_decref(result);
	archive_close(&archive);
	return good ? CTL_DONE : CTL_NOT_DONE;
}

/* ---- verify ---- */

/* Reads the blobs in the order of the file, which is the fastest. */
static bool verify_pack(struct blobs *blobs, struct pack *pack)
{
	bool good = pack_is_intact(blobs, pack);
	struct blob blob;

	for (uint32_t i = 0; i < pack->count; i++)
		if (!blob_at(blobs, pack, i, &blob) ||
		    !check_blob(blobs, &blob))
			good = false;
	if (good &&
	    !(blobs->remote ? remote_spare_is_intact(blobs, pack)
			    : spare_is_intact(blobs->storage, pack_name(pack))))
		return tell("the spare of %s is damaged",
			    buf_cstr(&pack->path));
	return good || pack->gone ||
	       tell("%s is damaged", buf_cstr(&pack->path));
}

/* `bad` gets the damaged packs as keys, unless they could be marked. */
static bool verify_packs(const struct ctl *ctl, struct archive *archive,
			 json_t *result, json_t *bad)
{
	struct blobs *blobs = &archive->blobs;
	json_t *intact = json_object();
	uint64_t damaged = blobs->unreadable;
	uint32_t fetched = 0;
	uint64_t bytes = 0;

	for (uint32_t i = 0; i < blobs->pack_count; i++) {
		struct pack *pack = blobs->packs[i];
		bool is_good;

		/* Opening has named its pack, or that is here too. */
		if (pack->from_spare && !blobs->remote)
			continue;
		ctl_draw_progress(ctl, i, blobs->pack_count, "reading packs");
		if (blobs->remote && i >= fetched)
			fetched = remote_fetch_packs(blobs, i);
		is_good = pack->gone || verify_pack(blobs, pack);
		if (pack->from_spare &&
		    json_object_get(archive->ledger->missing, pack_name(pack)))
			is_good = tell("%s is lost, and its spare is used",
				       buf_cstr(&pack->path));
		field_set(is_good ? intact : bad, pack_name(pack), json_true());
		damaged += !is_good;
		bytes += blobs->packs[i]->size;
	}
	if (damaged > 0 && heal_mark(archive, intact))
		json_object_clear(bad);
	json_decref(intact);
	field_set_number(result, "packs",
			 blobs->pack_count + blobs->unreadable);
	field_set_number(result, "damaged_packs", damaged);
	field_set_number(result, "bytes", bytes);
	return damaged == 0;
}

/* A bucket has no lock against prune. */
static void forget_pruned(struct archive *archive, json_t *names)
{
	if (!archive->ledger || json_array_size(names) == 0 ||
	    !archive_survey(archive))
		return;
	for (size_t n = json_array_size(names); n-- > 0;) {
		const char *name = json_string_value(json_array_get(names, n));

		if (json_object_get(archive->ledger->snapshots, name))
			continue;
		(void)tell(
			"warning: snapshot %s was pruned meanwhile, which is "
			"no damage",
			name);
		json_array_remove(names, n);
	}
}

static bool verify_snapshots(struct check *check, json_t *result)
{
	json_t *good = json_array();
	json_t *bad = json_array();
	json_t *incomplete = json_array();
	size_t expected = 0;
	json_t *name;

	FIELD_EACH (check->archive->snapshots, name) {
		const char *text = json_string_value(name);
		bool intact;

		if (name_at >= expected)
			expected =
				archive_expect_roots(check->archive, name_at);
		intact = check_snapshot(check, text);
		json_array_append(intact ? good : bad, name);
		if (intact && !archive_is_complete(check->archive, text))
			json_array_append(incomplete, name);
	}
	forget_pruned(check->archive, bad);
	field_set(result, "incomplete", incomplete);
	field_set(result, "intact", good);
	field_set(result, "damaged", bad);
	return json_array_size(bad) == 0;
}

static const char verdict[] =
	"{each incomplete}"
	"{value}  may lack messages: its backup ended with an error\n{end}"
	"{if ok}the backup is intact: {#intact|snapshot|snapshots}, "
	"{size:bytes}\n"
	"{else}the backup is damaged or incomplete\n"
	"{each missing}{value}  missing\n{end}"
	"{each damaged}{value}  damaged\n{end}"
	"{each intact}{value}  can be restored\n{end}{end}";

/* The files that no snapshot needs for a restore. */
static bool verify_records(struct archive *archive, json_t *result)
{
	json_t *lost;

	if (!archive->ledger)
		return !archive->has_bad_format;
	lost = json_array();
	FIELD_EACH_KEY (archive->ledger->lost, it)
		field_append(lost, json_object_iter_key(it));
	field_set(result, "missing", lost);
	if (ledger_count_bad_records(archive->ledger) > 0)
		return tell("a record of the last prune is missing or damaged "
			    "in %s; the next prune replaces it",
			    archive->path);
	return json_array_size(lost) == 0 && !archive->has_bad_format;
}

/* A running writer and `status` must not go on trusting the backup. */
static void spread_damage(const struct ctl *ctl, struct archive *archive,
			  const json_t *result, json_t *packs)
{
	const size_t damaged = field_length(result, "damaged");
	const size_t intact = field_length(result, "intact");
	struct buf text = { 0 };

	if (damaged + intact == 0 && archive->complete)
		return; /* no backup has finished yet */
	if (damaged > 0)
		buf_printf(&text,
			   "%zu of %zu snapshots cannot be restored whole",
			   damaged, damaged + intact);
	else
		buf_add_str(&text, "files are missing or damaged");
	if (field_number(result, "damaged_packs") == 0)
		heal_raise_alarm(archive);
	findings_report(ctl, archive, buf_cstr(&text), packs);
	buf_fini(&text);
}

static bool verify(const struct ctl *ctl, struct archive *archive)
{
	struct check check = { .archive = archive,
			       .reads = true,
			       .progress.ctl = ctl };
	json_t *result = json_object();
	json_t *packs = json_object();
	bool good;

	archive->blobs.expects_losses = true;
	good = verify_packs(ctl, archive, result, packs);
	/* A prune may have dropped snapshots and moved blobs meanwhile. */
	if (archive->ledger && !archive_survey(archive))
		good = false;
	good = verify_snapshots(&check, result) && good && archive->complete &&
	       archive_choose(archive, NULL);
	good = verify_records(archive, result) && good;
	field_set(result, "ok", good);
	ctl_end_progress(ctl);
	if (good)
		findings_report(ctl, archive, NULL, NULL);
	else
		spread_damage(ctl, archive, result, packs);
	json_decref(packs);
	ctl_show_result(ctl, result, verdict);
	json_decref(result);
	return good;
}

enum ctl_status ctl_run_backup_verify(struct ctl *ctl,
				      const struct ctl_invocation *line)
{
	struct archive archive;
	bool good = archive_open(&archive, ctl, line->args[0], line,
				 ARCHIVE_READ) &&
		    verify(ctl, &archive);

	/* A backup that has been given up is no trouble any more. */
	if (archive.is_absent ||
	    (!s3_is_url(archive.path) && access(archive.path, F_OK) != 0))
		findings_report(ctl, &archive, NULL, NULL);
	archive_close(&archive);
	return good ? CTL_DONE : CTL_NOT_DONE;
}
