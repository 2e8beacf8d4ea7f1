/*
 * `murderctl repair`: makes damaged messages readable again.
 *
 *   verify this node -> fetch from other replicas -> list what each group still
 *   lacks, and take it from the backup -> the same for lost objects -> wait
 *   until no node reports damage
 */
#include <poll.h>

#include "cmd/backup/restore/lost_objects.h"
#include "cmd/ctl_command.h"

#define LISTED_MAX 1000 /* messages in the JSON result */
#define POLL_MS 100
#define STALLED_MS 15000 /* without any change in the nodes' reports */

struct repair_job {
	struct ctl *ctl;
	struct blobs *blobs; /* NULL: there is no backup */
	bool fetches_failed;
	uint64_t found;        /* messages, by verify */
	uint64_t table_errors; /* likewise */
	uint64_t restored;
	uint64_t unreadable;
	json_t *listed; /* the first of those */
	enum err err;   /* of the last group that failed */
};

static enum ctl_status verify_and_fetch(struct repair_job *job)
{
	json_t *result = NULL;
	enum ctl_status status =
		ctl_call(job->ctl, "verify", json_object(), &result);

	ctl_forget_shortfall(job->ctl); /* the damage that is to be repaired */
	job->found = field_number(result, "affected");
	job->table_errors = field_number(result, "table_errors");
	json_decref(result);
	if (status != CTL_DONE)
		return status;
	result = NULL;
	status = ctl_call(job->ctl, "repair.run", json_object(), &result);
	ctl_forget_shortfall(job->ctl); /* the last count decides */
	job->fetches_failed = field_flag(result, "failed");
	json_decref(result);
	return status;
}

static enum err repair_message(void *arg, json_int_t group, json_t *message)
{
	struct repair_job *job = arg;
	enum err err = ERR_MISSING_BODY;
	struct sha256 hash;

	if (!field_to_hash(json_object_get(message, "hash"), &hash))
		return request_malformed();
	if (job->blobs)
		err = restore_body(job->ctl, job->blobs, &hash,
				   json_pack("{s:I}", "group", group));
	job->restored += !err;
	if (err != ERR_MISSING_BODY)
		return err;
	if (job->unreadable++ < LISTED_MAX)
		json_array_append(job->listed, message);
	ctl_end_progress(job->ctl);
	(void)tell("%s: not repaired", field_string(message, "text"));
	return ERR_NONE;
}

/* It reads the whole bucket, which is of no use without a backup. */
static void repair_objects(struct repair_job *job)
{
	struct objects_checked checked;
	struct objects_extent extent;
	enum err err;

	if (!job->blobs || job->err == ERR_CORRUPT || job->err == ERR_CLOSED)
		return;
	extent = objects_extent(job->ctl);
	if (extent.live_bytes == 0) {
		if (extent.is_partial && !job->err)
			job->err = ERR_UNAVAILABLE;
		return;
	}
	err = lost_objects_each(job->ctl, repair_message, job, &checked);
	if (!checked.is_complete)
		job->err = err ? err : ERR_UNAVAILABLE;
}

static json_t *damaged_nodes(struct repair_job *job)
{
	json_t *found = json_array();
	json_t *trouble;
	json_t *status;

	job->err = request(job->ctl, "status", json_object(), &status);
	FIELD_EACH (json_object_get(status, "troubles"), trouble)
		if (field_is(trouble, "kind", "bodies_damaged") ||
		    field_is(trouble, "kind", "objects_lost"))
			json_array_append(found, trouble);
	json_decref(status);
	return found;
}

static bool await_nodes(struct repair_job *job)
{
	json_t *last = damaged_nodes(job);
	const json_t *trouble;
	unsigned stalled_ms = 0;
	bool good = true;

	while (json_array_size(last) > 0 && stalled_ms < STALLED_MS) {
		json_t *now;

		ctl_draw_progress(job->ctl, 0, 0, "waiting for other nodes");
		(void)poll(NULL, 0, POLL_MS);
		now = damaged_nodes(job);
		stalled_ms = json_equal(now, last) ? stalled_ms + POLL_MS : 0;
		json_decref(last);
		last = now;
	}
	ctl_end_progress(job->ctl);
	FIELD_EACH (last, trouble)
		good = tell("%s: %s; %s", field_string(trouble, "name"),
			    field_string(trouble, "problem"),
			    field_is(trouble, "kind", "objects_lost")
				    ? field_string(trouble, "remedy")
				    : "run `murderctl repair` on that node");
	json_decref(last);
	return good && !job->err;
}

static void report(const struct repair_job *job, bool complete)
{
	json_t *result = FIELDS(
		"complete", complete, "messages", json_incref(job->listed),
		"found", job->found, "restored", job->restored, "unrepaired",
		job->unreadable, "error", job->err ? err_name(job->err) : NULL);

	if (job->ctl->json)
		ctl_print_json(result);
	else
		ctl_show(result, "damaged messages: {#found} found on this "
				 "node, {#restored} restored from a backup, "
				 "{#unrepaired} not repaired\n");
	json_decref(result);
}

static enum ctl_status run(struct repair_job *job)
{
	enum ctl_status status = verify_and_fetch(job);
	bool good;

	if (status != CTL_DONE)
		return status;
	job->err = absent_bodies_each(job->ctl, job->fetches_failed,
				      repair_message, job);
	repair_objects(job);
	ctl_end_progress(job->ctl);
	if (job->err)
		good = tell("the repair is incomplete; run it again");
	else if (job->unreadable > 0)
		good = tell("those bodies could not be fetched%s; check that "
			    "all nodes run and have disk space, or name %s "
			    "backup with --from",
			    job->blobs ? " and are not in the backup" : "",
			    job->blobs ? "another" : "a");
	else
		good = await_nodes(job);
	if (job->table_errors > 0)
		good = tell("this node has other damage too; see "
			    "`murderctl verify`");
	report(job, good);
	if (err_outcome(job->err) == OUTCOME_UNKNOWN)
		return CTL_UNKNOWN;
	return good ? CTL_DONE : CTL_NOT_DONE;
}

enum ctl_status ctl_run_repair(struct ctl *ctl,
			       const struct ctl_invocation *line)
{
	const char *path = line->options[OPT_REPAIR_FROM];
	enum ctl_status status = CTL_NOT_DONE;
	struct archive archive;
	struct repair_job job = { .ctl = ctl,
				  .blobs = path ? &archive.blobs : NULL,
				  .listed = json_array() };

	if (!path || archive_open(&archive, ctl, path, line, ARCHIVE_READ))
		status = run(&job);
	if (path)
		archive_close(&archive);
	json_decref(job.listed);
	return status;
}
