/*
 * Parses and evaluates the filter of an email query (filter.h).
 */
#include "jmap/email/filter.h"

#include <stdlib.h>

#include "base/compare.h"
#include "jmap/email/edit.h"
#include "jmap/message/dates.h"
#include "jmap/message/parts.h"
#include "mail/fuzzy.h"

#define CONDITIONS                                                        \
	"inMailbox:s inMailboxOtherThan:l before:s after:s minSize:u "    \
	"maxSize:u allInThreadHaveKeyword:s someInThreadHaveKeyword:s "   \
	"noneInThreadHaveKeyword:s hasKeyword:s notKeyword:s "            \
	"hasAttachment:b text:s from:s to:s cc:s bcc:s subject:s body:s " \
	"header:l"

enum condition {
	IN_MAILBOX,
	IN_MAILBOX_OTHER_THAN,
	BEFORE,
	AFTER,
	MIN_SIZE,
	MAX_SIZE,
	ALL_IN_THREAD,
	SOME_IN_THREAD,
	NONE_IN_THREAD,
	HAS_KEYWORD,
	NOT_KEYWORD,
	HAS_ATTACHMENT,
	TEXT,
	FROM,
	TO,
	CC,
	BCC,
	SUBJECT,
	BODY,
	HEADER,
};

#define TEXT_MAX 4096 /* bytes of a condition */
#define NO_MAILBOX UINT64_MAX

/* What a test has made of its value. */
struct test {
	bool is_true; /* for each email that is looked at */
	uint64_t *mailboxes;
	size_t count;
	int64_t date_s;
	uint32_t bit;
	const struct jmap_text_search *search;
};

/* ---- keywords of threads ---- */

struct thread {
	uint64_t id;
	uint32_t some;
	uint32_t all;
};

bool jmap_thread_keyword_bit(struct jmap_thread_keywords *keywords,
			     struct slice word, uint32_t *bit_r)
{
	size_t at = 0;

	while (at < keywords->count &&
	       !slice_eq_nocase(keywords->words[at], word))
		at++;
	if (at == JMAP_THREAD_KEYWORDS_MAX)
		return false;
	keywords->words[at] = word;
	keywords->count += at == keywords->count;
	*bit_r = 1u << at;
	return true;
}

void jmap_thread_keywords_add(struct jmap_thread_keywords *keywords,
			      const struct jmap_email *email)
{
	struct thread thread = { .id = email->thread };

	for (size_t i = 0; i < keywords->count; i++)
		if (slice_has_word_nocase(email->keywords, keywords->words[i]))
			thread.all = thread.some |= 1u << i;
	buf_add(keywords->threads, &thread, sizeof(thread));
}

void jmap_thread_keywords_finish(struct jmap_thread_keywords *keywords)
{
	struct thread *all = (struct thread *)(void *)keywords->threads->data;
	size_t count = keywords->threads->len / sizeof(*all), kept = 0;

	if (count > 0)
		qsort(all, count, sizeof(*all), compare_u64);
	for (size_t i = 0; i < count; i++) {
		if (kept == 0 || all[kept - 1].id != all[i].id)
			all[kept++] = all[i];
		all[kept - 1].some |= all[i].some;
		all[kept - 1].all &= all[i].all;
	}
	keywords->threads->len = kept * sizeof(*all);
}

bool jmap_thread_has_keyword(const struct jmap_thread_keywords *keywords,
			     uint64_t thread, uint32_t bit, bool all)
{
	const struct buf *threads = keywords->threads;
	const struct thread *found =
		threads->len == 0 ? NULL
				  : bsearch(&thread, threads->data,
					    threads->len / sizeof(*found),
					    sizeof(*found), compare_u64);

	return found && ((all ? found->all : found->some) & bit);
}

/* ---- text ---- */

static void add_key(const char *key, struct slice text, struct buf *out)
{
	buf_printf(out, "%s \"", key);
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		if (c == '"' || c == '\\')
			buf_add_octet(out, '\\');
		buf_add_octet(out, c < ' ' ? ' ' : c);
	}
	buf_add_octet(out, '"');
}

static const char *const text_keys[] = { " TEXT", " FROM",    " TO",  " CC",
					 " BCC",  " SUBJECT", " BODY" };

/*
 * Without FUZZY. TEXT lets the search index narrow it down, but matches any
 * header field.
 */
/* ---- parsing ---- */

struct parser {
	struct jmap_job *job;
	struct jmap_email_filter *filter;
	const char *error;
	const char *why;
};

static bool refuse(struct parser *p, const char *error, const char *why)
{
	p->error = error;
	p->why = why;
	return false;
}

static bool add_header_keys(struct parser *p, const json_t *value,
			    struct buf *keys)
{
	struct slice name = jmap_slice(json_array_get(value, 0));
	struct slice text = jmap_slice(json_array_get(value, 1));

	if (name.len == 0 || json_array_size(value) > 2)
		return refuse(p, "invalidArguments", "header needs a name");
	if (name.len + text.len > TEXT_MAX)
		return refuse(p, "unsupportedFilter", "a text is too long");
	add_key(" HEADER", name, keys);
	add_key("", text, keys);
	return true;
}

static bool add_text_keys(struct parser *p, const struct jmap_filter *node,
			  struct buf *keys)
{
	struct slice text = jmap_slice(node->value), term;
	size_t count = 0;

	if (text.len > TEXT_MAX)
		return refuse(p, "unsupportedFilter", "a text is too long");
	while (mail_fuzzy_next_term(&text, &p->job->arena, &term)) {
		if (term.len > 0 && count++ == JMAP_TERMS_MAX)
			return refuse(p, "unsupportedFilter", "too many words");
	}
	if (count > 0) {
		buf_add_str(keys, " FUZZY");
		add_key(text_keys[node->condition - TEXT],
			jmap_slice(node->value), keys);
	}
	return true;
}

static bool parse_text(struct parser *p, const struct jmap_filter *node,
		       struct test *test)
{
	struct jmap_email_filter *filter = p->filter;
	struct buf *keys = jmap_buf(p->job);

	if (node->condition == HEADER ? !add_header_keys(p, node->value, keys)
				      : !add_text_keys(p, node, keys))
		return false;
	test->is_true = keys->len == 0;
	if (test->is_true)
		return true;
	if (filter->search_count == JMAP_TEXT_CONDITIONS_MAX)
		return refuse(p, "unsupportedFilter", "too many texts");
	test->search = &filter->searches[filter->search_count];
	filter->searches[filter->search_count++] =
		(struct jmap_text_search){ slice_from(buf_slice(keys), 1),
					   jmap_buf(p->job) };
	return true;
}

static void parse_mailboxes(struct parser *p, const json_t *value,
			    struct test *test)
{
	test->count = json_is_array(value) ? json_array_size(value) : 1;
	test->mailboxes =
		arena_zalloc(&p->job->arena, test->count + 1, sizeof(uint64_t));
	for (size_t i = 0; i < test->count; i++) {
		const json_t *id =
			json_is_array(value) ? json_array_get(value, i) : value;

		test->mailboxes[i] = jmap_mailbox_of(
			p->job->open, jmap_resolve(p->job, jmap_slice(id)));
		if (test->mailboxes[i] == JMAP_ALL_MAILBOXES)
			test->mailboxes[i] = NO_MAILBOX;
	}
	qsort(test->mailboxes, test->count, sizeof(uint64_t), compare_u64);
}

static bool parse_value(struct parser *p, const struct jmap_filter *node,
			struct test *test)
{
	struct slice text = jmap_slice(node->value);
	size_t condition = node->condition;

	if (condition >= TEXT)
		return parse_text(p, node, test);
	if (condition == BEFORE || condition == AFTER)
		return jmap_utc_date_parse(text, &test->date_s) ||
		       refuse(p, "invalidArguments", "a date is malformed");
	if (condition >= ALL_IN_THREAD && condition <= NOT_KEYWORD &&
	    !jmap_is_keyword(text))
		return refuse(p, "invalidArguments", "a keyword is malformed");
	if (condition >= ALL_IN_THREAD && condition <= NONE_IN_THREAD)
		return jmap_thread_keyword_bit(&p->filter->threads, text,
					       &test->bit) ||
		       refuse(p, "unsupportedFilter", "too many keywords");
	p->filter->details |= JMAP_DETAIL_ROW;
	if (condition == HAS_ATTACHMENT)
		p->filter->details |= JMAP_DETAIL_STRUCTURE;
	return true;
}

static bool parse_test(struct jmap_filter *node, bool is_required,
		       bool is_negated unused_arg, void *arg)
{
	struct parser *p = arg;
	struct test *test = node->own = JMAP_NEW(p->job, struct test);

	if (node->condition <= IN_MAILBOX_OTHER_THAN)
		parse_mailboxes(p, node->value, test);
	if (node->condition == IN_MAILBOX && is_required &&
	    p->filter->mailbox == JMAP_ALL_MAILBOXES) {
		p->filter->mailbox = test->mailboxes[0];
		test->is_true = true;
		return true;
	}
	p->filter->is_plain = false;
	p->filter->needs_keyword |=
		node->condition == HAS_KEYWORD && is_required;
	return parse_value(p, node, test);
}

static bool always(const struct jmap_filter *test unused_arg,
		   void *arg unused_arg)
{
	return true;
}

bool jmap_email_filter_parse(struct jmap_job *job,
			     struct jmap_email_filter *filter_r)
{
	struct parser p = { .job = job, .filter = filter_r };

	*filter_r =
		(struct jmap_email_filter){ .is_plain = true,
					    .threads.threads = jmap_buf(job) };
	if (!jmap_filter_parse(job, CONDITIONS, &filter_r->root))
		return false;
	if (!jmap_filter_walk(filter_r->root, parse_test, &p))
		jmap_fail(job, p.error, p.why);
	filter_r->is_plain &= jmap_filter_matches(filter_r->root, always, NULL);
	return !p.error;
}

/* ---- matching ---- */

static int by_id(const void *a, const void *b)
{
	return memcmp(a, b, JMAP_EMAIL_ID_SIZE);
}

void jmap_email_filter_prepare(struct jmap_email_filter *filter)
{
	for (size_t i = 0; i < filter->search_count; i++) {
		struct buf *ids = filter->searches[i].ids;

		if (ids->len > 0)
			qsort(ids->data, ids->len / JMAP_EMAIL_ID_SIZE,
			      JMAP_EMAIL_ID_SIZE, by_id);
	}
}

struct subject {
	const struct jmap_email_filter *filter;
	const struct jmap_email *email;
	const struct mime_part *root;
};

static bool is_elsewhere(const struct jmap_email *email,
			 const struct test *test)
{
	for (struct unpack in = unpack_of(email->mailboxes);
	     in.rest.len >= sizeof(uint64_t);) {
		uint64_t id = unpack_u64(&in);

		if (!bsearch(&id, test->mailboxes, test->count, sizeof(id),
			     compare_u64))
			return true;
	}
	return false;
}

static bool passes(const struct jmap_filter *node, void *arg)
{
	const struct subject *s = arg;
	const struct jmap_email *email = s->email;
	const struct test *test = node->own;
	size_t condition = node->condition;

	if (test->is_true)
		return true;
	switch (condition) {
	case IN_MAILBOX:
		return jmap_is_in_mailbox(email, test->mailboxes[0]);
	case IN_MAILBOX_OTHER_THAN:
		return is_elsewhere(email, test);
	case BEFORE:
	case AFTER:
		return (email->date_s < test->date_s) == (condition == BEFORE);
	case MIN_SIZE:
	case MAX_SIZE:
		return (email->size <
			(uint64_t)json_integer_value(node->value)) ==
		       (condition == MAX_SIZE);
	case ALL_IN_THREAD:
	case SOME_IN_THREAD:
	case NONE_IN_THREAD:
		return jmap_thread_has_keyword(&s->filter->threads,
					       email->thread, test->bit,
					       condition == ALL_IN_THREAD) !=
		       (condition == NONE_IN_THREAD);
	case HAS_KEYWORD:
	case NOT_KEYWORD:
		return slice_has_word_nocase(email->keywords,
					     jmap_slice(node->value)) ==
		       (condition == HAS_KEYWORD);
	case HAS_ATTACHMENT:
		return jmap_has_attachment(s->root) ==
		       json_is_true(node->value);
	default:
		return test->search->ids->len > 0 &&
		       bsearch(email->id.data, test->search->ids->data,
			       test->search->ids->len / JMAP_EMAIL_ID_SIZE,
			       JMAP_EMAIL_ID_SIZE, by_id);
	}
}

bool jmap_email_filter_matches(const struct jmap_email_filter *filter,
			       const struct jmap_email *email,
			       const struct mime_part *root)
{
	struct subject subject = { filter, email, root };

	return jmap_filter_matches(filter->root, passes, &subject);
}

/* ---- terms, for snippets ---- */

struct terms {
	struct jmap_job *job;
	size_t condition; /* besides TEXT */
	struct buf *list;
};

static bool add_terms(struct jmap_filter *node, bool is_required unused_arg,
		      bool is_negated, void *arg)
{
	struct slice text = jmap_slice(node->value), term;
	struct terms *t = arg;

	if (is_negated ||
	    (node->condition != TEXT && node->condition != t->condition))
		return true;
	while (mail_fuzzy_next_term(&text, &t->job->arena, &term))
		if (term.len > 0)
			buf_add(t->list, &term, sizeof(term));
	return true;
}

size_t jmap_email_filter_terms(struct jmap_job *job,
			       const struct jmap_email_filter *filter,
			       bool in_subject, const struct slice **terms_r)
{
	struct terms t = { job, in_subject ? SUBJECT : BODY, jmap_buf(job) };

	(void)jmap_filter_walk(filter->root, add_terms, &t);
	*terms_r = (const struct slice *)(void *)t.list->data;
	return t.list->len / sizeof(**terms_r);
}
