/*
 * The sort keys of emails (sort.h).
 */
#include "jmap/email/sort.h"

#include "imap/sort/fields.h"
#include "jmap/email/edit.h"
#include "mail/date.h"
#include "mail/word.h"

#define PROPERTIES                                           \
	"receivedAt size from to subject sentAt hasKeyword " \
	"allInThreadHaveKeyword someInThreadHaveKeyword"

enum property {
	RECEIVED_AT,
	SIZE,
	FROM,
	TO,
	SUBJECT,
	SENT_AT,
	HAS_KEYWORD,
	ALL_IN_THREAD,
	SOME_IN_THREAD,
};

json_t *jmap_email_sort_options(void)
{
	json_t *options = json_array();

	for (struct slice rest = SLICE_LIT(PROPERTIES); rest.len > 0;)
		json_array_append_new(options,
				      jmap_text(slice_cut(&rest, ' ')));
	return options;
}

static struct slice keyword_of(const struct jmap_comparator *by)
{
	return jmap_slice(json_object_get(by->given, "keyword"));
}

static void add_comparator(const struct jmap_comparator *by, struct buf *common)
{
	pack_var(common, by->property);
	pack_var(common, by->collation);
	pack_u8(common, by->descending);
}

int jmap_email_sort_column(const struct jmap_comparator *by)
{
	return by->property >= FROM && by->property <= SENT_AT
		       ? (int)by->property - FROM
		       : -1;
}

void jmap_email_sort_single(struct jmap_job *job, struct jmap_comparator by,
			    struct jmap_email_sort *single)
{
	by.descending = false;
	*single = (struct jmap_email_sort){ .by = { { by }, 1 },
					    .common = jmap_buf(job) };
	add_comparator(&by, single->common);
}

bool jmap_email_sort_parse(struct jmap_job *job,
			   struct jmap_thread_keywords *threads,
			   struct jmap_email_sort *sort_r)
{
	*sort_r = (struct jmap_email_sort){ .threads = threads,
					    .descending = true };
	if (!jmap_sort_parse(job, PROPERTIES, &sort_r->by))
		return false;
	sort_r->common = jmap_buf(job);
	for (size_t i = 0; i < sort_r->by.count; i++) {
		const struct jmap_comparator *by = &sort_r->by.at[i];

		if (by->property >= HAS_KEYWORD &&
		    !jmap_is_keyword(keyword_of(by))) {
			jmap_fail(job, "invalidArguments",
				  "the sort needs a keyword");
			return false;
		}
		if (by->property > HAS_KEYWORD &&
		    !jmap_thread_keyword_bit(threads, keyword_of(by),
					     &sort_r->bits[i])) {
			jmap_fail(job, "unsupportedSort", "too many keywords");
			return false;
		}
		if (by->property >= SIZE && by->property <= HAS_KEYWORD)
			sort_r->details |= JMAP_DETAIL_ROW;
		if (by->property >= FROM && by->property <= SENT_AT)
			sort_r->details |= JMAP_DETAIL_STRUCTURE;
		add_comparator(by, sort_r->common);
	}
	sort_r->is_by_date = sort_r->by.count == 0 ||
			     (sort_r->by.count == 1 &&
			      sort_r->by.at[0].property == RECEIVED_AT);
	if (sort_r->is_by_date && sort_r->by.count == 1)
		sort_r->descending = sort_r->by.at[0].descending;
	return true;
}

int64_t jmap_email_sort_number(const struct jmap_email_sort *sort, size_t index,
			       const struct jmap_email *email)
{
	const struct jmap_comparator *by = &sort->by.at[index];

	if (by->property == SIZE)
		return (int64_t)email->size;
	if (by->property == HAS_KEYWORD)
		return slice_has_word_nocase(email->keywords, keyword_of(by));
	if (by->property > HAS_KEYWORD)
		return jmap_thread_has_keyword(sort->threads, email->thread,
					       sort->bits[index],
					       by->property == ALL_IN_THREAD);
	return email->date_s;
}

void jmap_email_sort_add_key(const struct jmap_email_sort *sort,
			     const struct jmap_email *email, struct buf *key)
{
	for (size_t i = 0; i < sort->by.count; i++)
		jmap_key_add_number(&sort->by.at[i],
				    jmap_email_sort_number(sort, i, email),
				    key);
}

void jmap_email_sort_add_excerpt(const struct jmap_email_sort *sort,
				 const struct jmap_email *email,
				 struct buf *out)
{
	pack_bytes(out, email->structure);
	for (size_t i = 0; i < sort->by.count; i++)
		pack_u64(out, (uint64_t)jmap_email_sort_number(sort, i, email));
}

/* ---- in the sandbox ---- */

struct keying {
	struct slice comparators;
	struct mail_charsets charsets;
	struct arena arena;
};

/* The name of the first address, or else the address. Groups do not count. */
static void add_address(struct mail_charsets *charsets,
			const struct mail_address *address, struct buf *text)
{
	while (address && !address->host.data)
		address = address->next;
	if (address)
		mail_word_decode(address->name, charsets, text);
	if (address && text->len == 0)
		buf_printf(text, "%.*s@%.*s", SLICE_FMT(address->mailbox),
			   SLICE_FMT(address->host));
}

static void add_text(struct mail_charsets *charsets,
		     const struct jmap_comparator *by,
		     const struct mail_envelope *envelope, struct buf *key)
{
	struct buf text = { 0 };
	bool is_reply;

	if (by->property == SUBJECT) {
		mail_word_decode(envelope->subject, charsets, &text);
		jmap_key_add_text(by, sort_base_subject(&text, &is_reply), key);
	} else {
		add_address(charsets,
			    by->property == FROM ? envelope->from
						 : envelope->to,
			    &text);
		jmap_key_add_text(by, buf_slice(&text), key);
	}
	buf_fini(&text);
}

static bool make_key(void *arg, struct slice bytes, struct buf *key)
{
	struct keying *k = arg;
	struct unpack comparators = unpack_of(k->comparators);
	struct unpack in = unpack_of(bytes);
	const struct mime_part *root;

	arena_clear(&k->arena);
	if (mail_structure_decode(unpack_bytes(&in, SIZE_MAX), &k->arena,
				  &root))
		return false;
	while (in.rest.len >= sizeof(uint64_t)) {
		int64_t number = (int64_t)unpack_u64(&in);
		struct jmap_comparator by = { .given = NULL };
		struct mail_date date;

		by.property = (size_t)unpack_var(&comparators, SOME_IN_THREAD);
		by.collation = (unsigned)unpack_var(&comparators, JMAP_OCTET);
		by.descending = unpack_u8(&comparators) != 0;
		if (by.property == SENT_AT &&
		    !mail_date_parse(root->envelope->date, &date))
			number = date.unix_s;
		if (by.property >= FROM && by.property <= SUBJECT)
			add_text(&k->charsets, &by, root->envelope, key);
		else
			jmap_key_add_number(&by, number, key);
	}
	return unpack_end(&comparators);
}

static bool make_keys(struct sandbox_job *job, struct buf *result)
{
	struct keying k = { .comparators = inspect_common(job) };
	bool succeeded = excerpts_serve(job, make_key, &k, result);

	mail_charsets_fini(&k.charsets);
	arena_fini(&k.arena);
	return succeeded;
}

const struct job_kind jmap_sort_job = { .name = "JMAP sorting",
					.run = make_keys };
