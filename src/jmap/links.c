/*
 * Makes the links of a message (links.h). They are stored, so a link of an
 * earlier release must keep its value.
 */
#include "jmap/links.h"

#include "base/digest.h"
#include "base/pack.h"
#include "base/text/unicode.h"
#include "imap/sort/fields.h"
#include "mail/excerpt.h"
#include "mail/header.h"
#include "mail/word.h"

#define PREFIX_MAX 64 /* bytes of a mark such as "AW" */
#define PREFIX_WORDS_MAX 3
#define NEAREST_LINKS 3 /* of the oldest ancestor, the parent and itself */

struct linking {
	struct buf subject;
	struct buf text;
	struct buf *out;
	size_t start;
};

static struct slice value_of(struct slice header, const char *name)
{
	struct mail_header_field field;

	return mail_header_find(header, slice_str(name), &field) ? field.value
								 : SLICE_NONE;
}

static bool cut_prefix(struct slice *text)
{
	struct slice head = slice_first(*text, PREFIX_MAX + 1);
	size_t colon = slice_find(head, ':');
	struct slice mark = slice_trim(slice_first(head, colon));
	unsigned words = 0;

	if (colon == head.len)
		return false;
	while (mark.len > 0) {
		struct slice word = slice_cut(&mark, ' ');

		/* The colon of "at 10:30" ends no mark. */
		if (word.len > 0 &&
		    (++words > PREFIX_WORDS_MAX ||
		     (word.data[0] >= '0' && word.data[0] <= '9')))
			return false;
	}
	*text = slice_trim(slice_from(*text, colon + 1));
	return true;
}

static bool cut_tag(struct slice *text)
{
	size_t end = slice_find(*text, ']');

	if (!slice_has_prefix(*text, SLICE_LIT("[")) || end + 1 >= text->len)
		return false;
	*text = slice_trim(slice_from(*text, end + 1));
	return true;
}

/*
 * Mailers mark a reply in their user's language, so any few words before a
 * colon may be such a mark. The text is folded, so a full-width colon is plain.
 */
static struct slice without_marks(struct slice subject)
{
	while (cut_tag(&subject) || cut_prefix(&subject))
		continue;
	return subject;
}

static void fold_subject(struct slice value, struct buf *out)
{
	struct mail_charsets charsets = { 0 };
	struct buf text = { 0 };
	bool is_reply;

	mail_word_decode(value, &charsets, &text);
	unicode_casemap(sort_base_subject(&text, &is_reply), out);
	mail_charsets_fini(&charsets);
	buf_fini(&text);
}

/* Mailers fold and pad subjects, so white space does not count. */
static void set_subject(struct linking *l, struct slice folded)
{
	buf_clear(&l->subject);
	for (size_t i = 0; i < folded.len; i++)
		if (folded.data[i] > ' ')
			buf_add_octet(&l->subject, folded.data[i]);
}

static void add_link(struct linking *l, struct slice id)
{
	struct sha256 hash;

	buf_clear(&l->text);
	pack_bytes(&l->text, id);
	buf_add_slice(&l->text, buf_slice(&l->subject));
	sha256(buf_slice(&l->text), &hash);
	for (size_t at = l->start; at < l->out->len; at += JMAP_LINK_SIZE)
		if (memcmp(l->out->data + at, hash.octets, JMAP_LINK_SIZE) == 0)
			return;
	if (l->out->len - l->start < JMAP_LINKS_BYTES_MAX)
		buf_add(l->out, hash.octets, JMAP_LINK_SIZE);
}

/* The links of `count` IDs of a field, after its first `skipped` ones. */
static void add_links(struct linking *l, struct slice value, size_t skipped,
		      size_t count)
{
	struct buf id = { 0 };

	for (size_t i = 0;
	     i < skipped + count && sort_next_message_id(&value, &id); i++)
		if (i >= skipped)
			add_link(l, buf_slice(&id));
	buf_fini(&id);
}

static void add_nearest(struct linking *l, struct slice header)
{
	add_links(l, value_of(header, "References"), 0, 1);
	add_links(l, value_of(header, "In-Reply-To"), 0, 1);
	add_links(l, value_of(header, "Message-ID"), 0, 1);
}

void jmap_links_add(struct slice header, struct buf *out)
{
	struct linking l = { .out = out, .start = out->len };
	struct buf subject = { 0 }, id = { 0 };
	struct slice references, rest, bare;
	size_t last = JMAP_LINKS_MAX - NEAREST_LINKS;
	size_t count = 0;

	header = slice_first(header, JMAP_LINKS_HEADER_MAX);
	rest = references = value_of(header, "References");
	while (sort_next_message_id(&rest, &id))
		count++;
	fold_subject(value_of(header, "Subject"), &subject);
	set_subject(&l, buf_slice(&subject));
	add_nearest(&l, header);
	bare = without_marks(buf_slice(&subject));
	if (bare.len < subject.len) {
		set_subject(&l, bare);
		add_nearest(&l, header);
		last -= NEAREST_LINKS;
	}
	add_links(&l, references, count > last ? count - last : 0, last);
	buf_fini(&l.subject);
	buf_fini(&l.text);
	buf_fini(&subject);
	buf_fini(&id);
}

static bool link_one(void *arg unused_arg, struct slice header,
		     struct buf *result)
{
	jmap_links_add(header, result);
	return true;
}

static bool link_all(struct sandbox_job *job, struct buf *result)
{
	return excerpts_serve(job, link_one, NULL, result);
}

const struct job_kind jmap_links_job = { .name = "JMAP threading",
					 .run = link_all };

bool jmap_links_are_valid(struct slice links)
{
	if (links.len > JMAP_LINKS_BYTES_MAX || links.len % JMAP_LINK_SIZE != 0)
		return false;
	for (size_t i = 0; i < links.len; i += JMAP_LINK_SIZE)
		for (size_t k = 0; k < i; k += JMAP_LINK_SIZE)
			if (memcmp(links.data + i, links.data + k,
				   JMAP_LINK_SIZE) == 0)
				return false;
	return true;
}
