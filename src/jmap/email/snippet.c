/*
 * SearchSnippet/get (RFC 8621 section 5).
 *
 * If the sandbox fails on an email, its snippet has nulls, as the RFC requires.
 */
#include "jmap/email/filter.h"
#include "jmap/jobs/snippet_job.h"
#include "jmap/standard/get.h"

_Static_assert(JMAP_SNIPPET_PART_BYTES_MAX <=
		       JMAP_PIECES_BYTES_MAX / JMAP_SNIPPET_PARTS_MAX,
	       "one request reads all parts");

struct snipping {
	struct jmap_email_filter filter;
	struct buf *terms;
	bool has_body_terms;
	struct jmap_pages pages;
	json_t *list;
	json_t *missing;
	/* of the current email */
	json_t *snippet;
	struct arena *structure;
	struct jmap_piece pieces[JMAP_SNIPPET_PARTS_MAX];
	struct buf *read;
	struct buf *packed;
	struct excerpt excerpt;
};

static void snip_more(struct jmap_job *job);

static void finish_snippet(struct jmap_job *job)
{
	const struct snipping *s = job->state;

	if (jmap_spend(job, s->snippet))
		jmap_go(job, snip_more);
}

static bool take_snippet(void *job, size_t index unused_arg,
			 struct slice result)
{
	const struct snipping *s = ((struct jmap_job *)job)->state;

	return jmap_snippet_take(result, s->snippet);
}

static void got_parts(struct jmap_job *job)
{
	struct snipping *s = job->state;
	const struct excerpts batch = { .kind = &jmap_snippet_job,
					.common = buf_slice(s->terms),
					.list = &s->excerpt,
					.count = 1,
					.result_max = JMAP_RESPONSE_MAX,
					.take = take_snippet };

	buf_add_slice(s->packed, buf_slice(s->read));
	s->excerpt.bytes = buf_slice(s->packed);
	jmap_interpret(job, batch, finish_snippet);
}

static void begin_snippet(struct jmap_job *job, const struct jmap_email *email)
{
	struct jmap_snippet_part parts[JMAP_SNIPPET_PARTS_MAX];
	struct snipping *s = job->state;
	const struct mime_part *root;
	size_t count;

	s->snippet =
		json_pack("{ss sn sn}", "emailId",
			  jmap_email_id(email->id).text, "subject", "preview");
	json_array_append_new(s->list, s->snippet);
	arena_clear(s->structure);
	buf_clear(s->read);
	buf_clear(s->packed);
	pack_bytes(s->packed, email->structure);
	s->excerpt = jmap_email_excerpt(email, SLICE_NONE);
	root = jmap_email_root(email, s->structure);
	count = root && s->has_body_terms ? jmap_snippet_parts(root, parts) : 0;
	for (size_t i = 0; i < count; i++)
		s->pieces[i] = (struct jmap_piece){ email->hash,
						    parts[i].mime->body_begin,
						    parts[i].len };
	job->ask.bodies = (struct jmap_ask_bodies){ job->open->group, s->pieces,
						    count, s->read };
	if (count > 0)
		jmap_ask(job, JMAP_ASK_BODIES, got_parts);
	else
		jmap_go(job, root ? got_parts : finish_snippet);
}

static void snip_more(struct jmap_job *job)
{
	struct snipping *s = job->state;
	struct jmap_email email;

	while (jmap_pages_next(&s->pages, &email)) {
		if (!email.exists) {
			json_array_append_new(
				s->missing,
				jmap_id_json(jmap_email_id(email.id)));
			continue;
		}
		begin_snippet(job, &email);
		return;
	}
	if (jmap_pages_turn(job, &s->pages, snip_more))
		return;
	json_object_set(job->result, "list", s->list);
	jmap_put_or_null(job, "notFound", s->missing);
	jmap_done(job);
}

void jmap_snippet_get(struct jmap_job *job)
{
	struct snipping *s = job->state = JMAP_NEW(job, struct snipping);
	json_t *ids = jmap_distinct_ids(job, "emailIds");
	struct buf *bytes = jmap_buf(job);
	const struct slice *terms;
	size_t count;

	if (!ids || !jmap_email_filter_parse(job, &s->filter))
		return;
	s->terms = jmap_buf(job);
	count = jmap_email_filter_terms(job, &s->filter, true, &terms);
	jmap_snippet_add_terms(terms, count, s->terms);
	count = jmap_email_filter_terms(job, &s->filter, false, &terms);
	jmap_snippet_add_terms(terms, count, s->terms);
	s->has_body_terms = count > 0;
	s->list = jmap_hold(job, json_array());
	s->missing = jmap_hold(job, json_array());
	s->structure = jmap_scratch(job);
	s->packed = jmap_buf(job);
	s->read = jmap_buf(job);
	jmap_add_email_ids(ids, bytes, s->missing);
	jmap_pages_of_ids(job, &s->pages, buf_slice(bytes),
			  JMAP_DETAIL_ROW | JMAP_DETAIL_STRUCTURE);
	snip_more(job);
}
