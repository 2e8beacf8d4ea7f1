/*
 * SearchSnippet/get (RFC 8621 section 5).
 */
#include "jmap/message/snippet.h"

#include "jmap/email/filter.h"
#include "jmap/standard/get.h"
#include "mail/word.h"

#define PREVIEW_MAX 255 /* bytes */

/* A match that is further in has no preview. */
#define PARTS_MAX 4
#define PART_BYTES_MAX (JMAP_PIECES_BYTES_MAX / PARTS_MAX)

struct terms {
	const struct slice *list;
	size_t count;
};

struct snipping {
	struct jmap_email_filter filter;
	struct terms in_subject;
	struct terms in_body;
	struct jmap_pages pages;
	json_t *list;
	json_t *missing;
	/* of the current email */
	json_t *snippet;
	struct arena *structure;
	const struct mime_part *parts[PARTS_MAX];
	struct jmap_piece pieces[PARTS_MAX];
	size_t count;
	struct buf *read;
};

/* Frees `text`. False: no term is in it. */
static bool put_marked(struct snipping *s, const char *name, struct buf *text,
		       struct terms terms, size_t max)
{
	struct buf marked = { 0 };
	bool found = jmap_snippet_mark(buf_slice(text), terms.list, terms.count,
				       max, &marked);

	if (found)
		json_object_set_new(s->snippet, name,
				    jmap_text(buf_slice(&marked)));
	buf_fini(&marked);
	buf_fini(text);
	return found;
}

static void find_parts(struct snipping *s, const struct jmap_email *email,
		       const struct mime_part *part)
{
	for (s->count = 0;
	     part && s->count < PARTS_MAX && s->in_body.count > 0;) {
		uint64_t size = mime_part_size(part);

		if (mime_part_is_text(part) && size > 0) {
			s->parts[s->count] = part;
			s->pieces[s->count++] = (struct jmap_piece){
				email->hash, part->body_begin,
				size < PART_BYTES_MAX ? (size_t)size
						      : PART_BYTES_MAX
			};
		}
		if (part->child) {
			part = part->child;
			continue;
		}
		while (part && !part->next)
			part = part->parent;
		part = part ? part->next : NULL;
	}
}

static void add_snippet(struct snipping *s, const struct jmap_email *email)
{
	struct mail_charsets charsets = { 0 };
	const struct mime_part *root;
	struct buf subject = { 0 };

	s->snippet =
		json_pack("{ss sn sn}", "emailId",
			  jmap_email_id(email->id).text, "subject", "preview");
	json_array_append_new(s->list, s->snippet);
	arena_clear(s->structure);
	root = jmap_email_root(email, s->structure);
	if (root)
		mail_word_decode(root->envelope->subject, &charsets, &subject);
	mail_charsets_fini(&charsets);
	(void)put_marked(s, "subject", &subject, s->in_subject, 0);
	find_parts(s, email, root);
}

static void snip_more(struct jmap_job *job);

static void got_parts(struct jmap_job *job)
{
	struct snipping *s = job->state;
	struct slice rest = buf_slice(s->read);
	bool found = false;

	for (size_t i = 0; i < s->count && !found; i++) {
		struct buf text = { 0 };

		jmap_snippet_text(s->parts[i],
				  slice_first(rest, s->pieces[i].len), &text);
		rest = slice_from(rest, s->pieces[i].len);
		found = put_marked(s, "preview", &text, s->in_body,
				   PREVIEW_MAX);
	}
	jmap_go(job, snip_more);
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
		add_snippet(s, &email);
		if (!jmap_spend(job, s->snippet))
			return;
		if (s->count == 0)
			continue;
		job->ask.bodies =
			(struct jmap_ask_bodies){ job->open->group, s->pieces,
						  s->count, s->read };
		jmap_ask(job, JMAP_ASK_BODIES, got_parts);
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

	if (!ids || !jmap_email_filter_parse(job, &s->filter))
		return;
	s->in_subject.count = jmap_email_filter_terms(job, &s->filter, true,
						      &s->in_subject.list);
	s->in_body.count = jmap_email_filter_terms(job, &s->filter, false,
						   &s->in_body.list);
	s->list = jmap_hold(job, json_array());
	s->missing = jmap_hold(job, json_array());
	s->structure = jmap_scratch(job);
	s->read = jmap_buf(job);
	jmap_add_email_ids(ids, bytes, s->missing);
	jmap_pages_of_ids(job, &s->pages, buf_slice(bytes),
			  JMAP_DETAIL_ROW | JMAP_DETAIL_STRUCTURE);
	snip_more(job);
}
