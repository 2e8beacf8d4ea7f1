/*
 * Thread/get and Thread/changes (RFC 8621 section 3).
 */
#include "jmap/email/list.h"
#include "jmap/standard/changes.h"
#include "jmap/standard/get.h"

struct getting {
	json_t *list;
	json_t *missing;
	struct buf *numbers; /* of the threads, as the index takes them */
	size_t done;         /* bytes of those */
	struct buf *answer;
};

static json_t *thread_json(uint64_t number, struct slice emails)
{
	json_t *ids = json_array();

	for (; emails.len >= JMAP_EMAIL_ID_SIZE;
	     emails = slice_from(emails, JMAP_EMAIL_ID_SIZE))
		json_array_append_new(ids, jmap_id_json(jmap_email_id(emails)));
	return json_pack(
		"{so so}", "id",
		jmap_id_json(jmap_number_id(JMAP_THREAD_LETTER, number)),
		"emailIds", ids);
}

static void read_more(struct jmap_job *job);

static void got_threads(struct jmap_job *job)
{
	struct getting *g = job->state;
	struct unpack numbers =
		unpack_of(slice_from(buf_slice(g->numbers), g->done));
	struct unpack in = jmap_answer(g->answer, NULL);

	do {
		struct slice emails = unpack_bytes(&in, SIZE_MAX);
		json_t *thread = thread_json(unpack_u64(&numbers), emails);
		bool fits = jmap_spend(job, thread);

		if (emails.len > 0)
			json_array_append_new(g->list,
					      jmap_get_select(job, thread));
		else
			json_array_append(g->missing,
					  json_object_get(thread, "id"));
		json_decref(thread);
		if (!fits)
			return;
		g->done += sizeof(uint64_t);
	} while (in.rest.len > 0 && numbers.rest.len > 0);
	read_more(job);
}

static void read_more(struct jmap_job *job)
{
	struct getting *g = job->state;
	const struct jmap_read read = {
		.kind = JMAP_READ_THREADS,
		.list = slice_from(buf_slice(g->numbers), g->done),
	};

	if (read.list.len == 0)
		jmap_done(job);
	else
		jmap_read(job, job->open, read, g->answer, got_threads);
}

static void begin(struct jmap_job *job)
{
	struct getting *g = job->state = JMAP_NEW(job, struct getting);
	json_t *ids = jmap_distinct_ids(job, "ids"), *id;
	uint64_t number;

	if (!ids)
		return;
	*g = (struct getting){ json_array(), json_array(), jmap_buf(job), 0,
			       jmap_buf(job) };
	jmap_put(job, "state",
		 jmap_state(&job->open->states, JMAP_TYPE_THREAD));
	jmap_put(job, "list", g->list);
	jmap_put(job, "notFound", g->missing);
	JMAP_EACH (ids, i, id)
		if (jmap_number_of(JMAP_THREAD_LETTER, jmap_slice(id), &number))
			pack_u64(g->numbers, number);
		else
			json_array_append(g->missing, id);
	read_more(job);
}

void jmap_thread_get(struct jmap_job *job)
{
	if (jmap_get_check(job, "id emailIds"))
		jmap_default_ids(job, JMAP_TYPE_THREAD, begin);
}

void jmap_thread_changes(struct jmap_job *job)
{
	jmap_changes_of(job, JMAP_TYPE_THREAD);
}
