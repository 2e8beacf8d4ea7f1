/*
 * Makes the links of a message (links.h). They are stored, so how they are made
 * must not change.
 */
#include "jmap/links.h"

#include "base/digest.h"
#include "base/pack.h"
#include "base/text/unicode.h"
#include "imap/sort/fields.h"
#include "mail/excerpt.h"
#include "mail/header.h"
#include "mail/word.h"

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

/* Mailers fold and pad subjects, so white space does not count. */
static void add_subject(struct slice value, struct buf *out)
{
	struct mail_charsets charsets = { 0 };
	struct buf text = { 0 }, folded = { 0 };
	bool is_reply;

	mail_word_decode(value, &charsets, &text);
	unicode_casemap(sort_base_subject(&text, &is_reply), &folded);
	for (size_t i = 0; i < folded.len; i++)
		if (folded.data[i] > ' ')
			buf_add_octet(out, folded.data[i]);
	mail_charsets_fini(&charsets);
	buf_fini(&text);
	buf_fini(&folded);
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

void jmap_links_add(struct slice header, struct buf *out)
{
	const size_t last = JMAP_LINKS_MAX - 3;
	struct linking l = { .out = out, .start = out->len };
	struct slice references, rest;
	struct buf id = { 0 };
	size_t count = 0;

	header = slice_first(header, JMAP_LINKS_HEADER_MAX);
	rest = references = value_of(header, "References");
	while (sort_next_message_id(&rest, &id))
		count++;
	add_subject(value_of(header, "Subject"), &l.subject);
	add_links(&l, references, 0, 1);
	add_links(&l, value_of(header, "In-Reply-To"), 0, 1);
	add_links(&l, value_of(header, "Message-ID"), 0, 1);
	add_links(&l, references, count > last ? count - last : 0, last);
	buf_fini(&l.subject);
	buf_fini(&l.text);
	buf_fini(&id);
}

static bool link_one(void *arg unused_arg, struct slice header,
		     struct buf *result)
{
	jmap_links_add(header, result);
	return true;
}

static bool link_all(struct job *job, struct buf *result)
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
