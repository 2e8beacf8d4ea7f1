/*
 * Pages of emails (list.h).
 */
#include "jmap/email/list.h"

#define PAGE_MAX 8192 /* emails */
#define PAGE_GROWTH 4

void jmap_pages_of_ids(struct jmap_job *job, struct jmap_pages *pages,
		       struct slice ids, uint8_t details)
{
	*pages = (struct jmap_pages){
		.open = job->open,
		.read = { .kind = JMAP_READ_EMAILS, .details = details },
		.ids = ids,
		.answer = pages->answer ? pages->answer : jmap_buf(job),
		.states = job->open->states,
	};
}

void jmap_pages_by_date(struct jmap_job *job, struct jmap_pages *pages,
			struct jmap_read scan, size_t first)
{
	jmap_pages_of_ids(job, pages, SLICE_NONE, 0);
	pages->read = scan;
	pages->read.kind = JMAP_READ_SCAN;
	pages->read.limit = (uint32_t)(first < PAGE_MAX ? first : PAGE_MAX);
}

static void begin_page(struct jmap_pages *pages)
{
	pages->is_unread = false;
	pages->page = jmap_answer(pages->answer, &pages->states);
	if (pages->read.kind == JMAP_READ_SCAN &&
	    jmap_counts_take(&pages->page, &pages->counts))
		pages->read.limit = pages->read.limit < PAGE_MAX / PAGE_GROWTH
					    ? pages->read.limit * PAGE_GROWTH
					    : PAGE_MAX;
	pages->has_ended = true; /* unless it has an email */
}

bool jmap_pages_next(struct jmap_pages *pages, struct jmap_email *email_r)
{
	if (pages->is_unread)
		begin_page(pages);
	if (pages->page.rest.len == 0 ||
	    !jmap_email_take(&pages->page, email_r))
		return false;
	pages->has_ended = false;
	pages->ids = slice_from(pages->ids, JMAP_EMAIL_ID_SIZE);
	memcpy(pages->after, email_r->id.data, sizeof(pages->after));
	pages->read.list = slice_of(pages->after, sizeof(pages->after));
	pages->read.date_s = email_r->date_s;
	return true;
}

bool jmap_pages_turn(struct jmap_job *job, struct jmap_pages *pages,
		     jmap_step *next)
{
	if (pages->read.kind == JMAP_READ_EMAILS) {
		pages->read.list = slice_first(
			pages->ids, JMAP_READ_LIST_MAX / JMAP_EMAIL_ID_SIZE *
					    (size_t)JMAP_EMAIL_ID_SIZE);
		pages->has_ended |= pages->ids.len == 0;
	}
	if (pages->has_ended)
		return false;
	pages->is_unread = true;
	jmap_read(job, pages->open, pages->read, pages->answer, next);
	return true;
}

void jmap_add_email_ids(json_t *ids, struct buf *out, json_t *missing)
{
	uint8_t bytes[JMAP_EMAIL_ID_SIZE];
	json_t *id;

	JMAP_EACH (ids, i, id)
		if (jmap_email_of(jmap_slice(id), bytes))
			buf_add(out, bytes, sizeof(bytes));
		else
			json_array_append(missing, id);
}

/* ---- all emails or threads ---- */

struct listing {
	struct jmap_pages pages;
	enum jmap_type type;
	json_t *ids;
	void *state; /* of the method */
	jmap_step *next;
};

static void list_all(struct jmap_job *job)
{
	struct listing *l = job->state;
	struct jmap_email email;

	while (jmap_pages_next(&l->pages, &email))
		json_array_append_new(
			l->ids,
			jmap_id_json(
				l->type == JMAP_TYPE_EMAIL
					? jmap_email_id(email.id)
					: jmap_number_id(JMAP_THREAD_LETTER,
							 email.thread)));
	if ((l->type == JMAP_TYPE_EMAIL
		     ? l->pages.counts.emails
		     : l->pages.counts.threads) > JMAP_GET_MAX ||
	    json_array_size(l->ids) > JMAP_VALUES_MAX) {
		jmap_fail(job, "requestTooLarge", "more than maxObjectsInGet");
	} else if (!jmap_pages_turn(job, &l->pages, list_all)) {
		job->state = l->state;
		jmap_go(job, l->next);
	}
}

void jmap_default_ids(struct jmap_job *job, enum jmap_type type,
		      jmap_step *next)
{
	struct listing *l;

	if (jmap_arg(job, "ids")) {
		jmap_go(job, next);
		return;
	}
	l = JMAP_NEW(job, struct listing);
	*l = (struct listing){ .type = type,
			       .ids = json_array(),
			       .state = job->state,
			       .next = next };
	job->state = l;
	json_object_set_new(job->args, "ids", l->ids);
	jmap_pages_by_date(job, &l->pages, (struct jmap_read){ .details = 0 },
			   JMAP_GET_MAX);
	list_all(job);
}

/* ---- one email ---- */

const struct mime_part *jmap_email_root(const struct jmap_email *email,
					struct arena *arena)
{
	const struct mime_part *root;

	return mail_structure_decode(email->structure, arena, &root) ? NULL
								     : root;
}

struct excerpt jmap_email_excerpt(const struct jmap_email *email,
				  struct slice bytes)
{
	struct unpack mailboxes = unpack_of(email->mailboxes);

	return (struct excerpt){ .bytes = bytes,
				 .hash = email->hash,
				 .mailbox = unpack_u64(&mailboxes) };
}

bool jmap_is_in_mailbox(const struct jmap_email *email, uint64_t mailbox)
{
	for (struct unpack in = unpack_of(email->mailboxes);
	     in.rest.len >= sizeof(mailbox);)
		if (unpack_u64(&in) == mailbox)
			return true;
	return false;
}

json_t *jmap_keywords_json(struct slice keywords)
{
	json_t *object = json_object();

	while (keywords.len > 0) {
		struct slice word = slice_cut(&keywords, ' ');

		json_object_setn_new(object, (const char *)word.data, word.len,
				     json_true());
	}
	return object;
}

json_t *jmap_mailboxes_json(const struct jmap_open *open,
			    const struct jmap_email *email)
{
	json_t *object = json_object();

	for (struct unpack in = unpack_of(email->mailboxes);
	     in.rest.len >= sizeof(uint64_t);)
		json_object_set(object,
				jmap_mailbox_id(open, unpack_u64(&in)).text,
				json_true());
	return object;
}
