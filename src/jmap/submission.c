/*
 * EmailSubmission/get, /changes, /query and /queryChanges.
 */
#include "jmap/submission.h"

#include "jmap/message/dates.h"
#include "jmap/personal.h"
#include "jmap/standard/changes.h"
#include "jmap/standard/get.h"
#include "jmap/standard/query.h"

#define PROPERTIES                                                   \
	"id identityId emailId threadId envelope sendAt undoStatus " \
	"deliveryStatus dsnBlobIds mdnBlobIds"

json_t *jmap_submission_json(uint64_t number, json_t *record)
{
	json_t *object =
		json_pack("{ss ss sn s[] s[]}", "id",
			  jmap_number_id(JMAP_SUBMISSION_LETTER, number).text,
			  "undoStatus", "final", "deliveryStatus", "dsnBlobIds",
			  "mdnBlobIds");

	json_object_update_new(object, record);
	return object;
}

static void got_submissions(struct jmap_job *job)
{
	struct unpack in =
		jmap_answer(job->ask.read.answer, &job->personal->states);

	while (in.rest.len > 0 && unpack_ok(&in)) {
		uint64_t number = unpack_var(&in, UINT64_MAX);
		struct slice record = unpack_bytes(&in, SIZE_MAX);

		json_object_set_new(
			job->personal->objects,
			jmap_number_id(JMAP_SUBMISSION_LETTER, number).text,
			jmap_submission_json(
				number, json_loadb((const char *)record.data,
						   record.len, 0, NULL)));
	}
	jmap_go(job, job->personal->next);
}

void jmap_submissions_read(struct jmap_job *job, jmap_step *next)
{
	jmap_personal_begin(job, next);
	jmap_read(job, job->open,
		  (struct jmap_read){ .kind = JMAP_READ_SUBMISSIONS },
		  jmap_buf(job), got_submissions);
}

static json_t *state_of(const struct jmap_job *job)
{
	return jmap_state(&job->personal->states, JMAP_TYPE_SUBMISSION);
}

static void get(struct jmap_job *job)
{
	jmap_get_from(job, job->personal->objects, PROPERTIES, state_of(job));
}

void jmap_submission_get(struct jmap_job *job)
{
	jmap_submissions_read(job, get);
}

void jmap_submission_changes(struct jmap_job *job)
{
	jmap_changes_of(job, JMAP_TYPE_SUBMISSION);
}

/* ---- queries ---- */

enum {
	UNDO_STATUS = 3,
	BEFORE,
	AFTER
};

static int64_t date_of(const json_t *text)
{
	int64_t date_s;

	return jmap_utc_date_parse(jmap_slice(text), &date_s) ? date_s : 0;
}

static bool passes(const struct jmap_filter *test, void *object)
{
	static const char *const properties[] = { "identityId", "emailId",
						  "threadId", "undoStatus" };
	json_t *id;

	if (test->condition >= BEFORE)
		return (date_of(json_object_get(object, "sendAt")) <
			date_of(test->value)) == (test->condition == BEFORE);
	object = json_object_get(object, properties[test->condition]);
	JMAP_EACH (test->value, i, id)
		if (json_equal(id, object))
			return true;
	return test->condition == UNDO_STATUS &&
	       json_equal(test->value, object);
}

/* RFC 8621 calls the property sendAt, and the sort sentAt. */
static void add_key(const struct jmap_comparator *by, const json_t *object,
		    struct buf *key)
{
	static const char *const properties[] = { "emailId", "threadId",
						  "sendAt", "sendAt" };

	jmap_key_add_text(
		by,
		jmap_slice(json_object_get(object, properties[by->property])),
		key);
}

/* The delta and the submissions are read one after the other. */
static bool delta_fits(const struct jmap_job *job)
{
	const struct jmap_states *states = &job->personal->states;

	return job->delta->is_known &&
	       job->delta->states.epoch == states->epoch &&
	       job->delta->reached == states->numbers[JMAP_TYPE_SUBMISSION];
}

static void query(struct jmap_job *job)
{
	static const struct jmap_query_type type = {
		"identityIds:l emailIds:l threadIds:l undoStatus:s before:d "
		"after:d",
		passes, "emailId threadId sentAt sendAt", add_key
	};
	const json_t *ids =
		jmap_query_objects(job, &type, job->personal->objects);
	struct jmap_results results = jmap_results_of(ids);

	if (!ids)
		return;
	if (!job->delta)
		jmap_query_report(job, &results, state_of(job), true);
	else if (!delta_fits(job))
		jmap_fail(job, "cannotCalculateChanges", NULL);
	else
		jmap_query_report_changes(job, &results, job->delta->fates,
					  state_of(job));
}

void jmap_submission_query(struct jmap_job *job)
{
	jmap_submissions_read(job, query);
}

void jmap_submission_query_changes(struct jmap_job *job)
{
	jmap_delta_read(job, JMAP_TYPE_SUBMISSION,
			jmap_arg(job, "sinceQueryState"), JMAP_QUERY_MAX,
			jmap_submission_query);
}
