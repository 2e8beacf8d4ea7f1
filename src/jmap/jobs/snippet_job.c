/*
 * Both sides of snippet_job.h.
 */
#include "jmap/jobs/snippet_job.h"

#include "base/text/unicode.h"
#include "jmap/ids.h"
#include "jmap/message/snippet.h"
#include "mail/preview.h"
#include "mail/word.h"

#define PREVIEW_MAX 255 /* bytes */

size_t
jmap_snippet_parts(const struct mime_part *root,
		   struct jmap_snippet_part parts_r[JMAP_SNIPPET_PARTS_MAX])
{
	const struct mime_part *part = root;
	size_t count = 0;

	while (part && count < JMAP_SNIPPET_PARTS_MAX) {
		uint64_t size = mime_part_size(part);

		if (size > JMAP_SNIPPET_PART_BYTES_MAX)
			size = JMAP_SNIPPET_PART_BYTES_MAX;
		if (mime_part_is_text(part) && size > 0)
			parts_r[count++] =
				(struct jmap_snippet_part){ part,
							    (size_t)size };
		part = mime_part_next(part, NULL);
	}
	return count;
}

/* ---- the worker ---- */

struct terms {
	struct slice *list;
	size_t count;
};

struct marking {
	struct terms in_subject;
	struct terms in_body;
	struct arena arena;
};

static struct terms take_terms(struct unpack *in, struct arena *arena)
{
	struct terms terms = { .count = (size_t)unpack_var(in, in->rest.len) };

	terms.list = arena_zalloc(arena, terms.count, sizeof(*terms.list));
	for (size_t i = 0; i < terms.count; i++)
		terms.list[i] = unpack_bytes(in, SIZE_MAX);
	return terms;
}

static void add_subject(struct terms terms, struct slice subject,
			struct buf *result)
{
	struct mail_charsets charsets = { 0 };
	struct buf marked = { 0 };
	struct buf text = { 0 };
	struct buf utf8 = { 0 };

	mail_word_decode(subject, &charsets, &text);
	subject = buf_slice(&text);
	/* Raw 8-bit text is read as a search reads it. */
	if (!utf8_valid(subject) &&
	    !mail_charset_decode(&charsets, SLICE_LIT("us-ascii"), subject,
				 &utf8))
		subject = buf_slice(&utf8);
	(void)jmap_snippet_mark(subject, terms.list, terms.count, 0, &marked);
	pack_bytes(result, buf_slice(&marked));
	mail_charsets_fini(&charsets);
	buf_fini(&marked);
	buf_fini(&utf8);
	buf_fini(&text);
}

static bool mark_one(void *arg, struct slice bytes, struct buf *result)
{
	struct jmap_snippet_part parts[JMAP_SNIPPET_PARTS_MAX];
	struct unpack in = unpack_of(bytes);
	const struct mime_part *root;
	struct marking *m = arg;
	bool found = false;
	size_t count;

	if (mail_structure_decode(unpack_bytes(&in, SIZE_MAX), &m->arena,
				  &root))
		return false;
	add_subject(m->in_subject, root->envelope->subject, result);
	count = m->in_body.count > 0 ? jmap_snippet_parts(root, parts) : 0;
	for (size_t i = 0; i < count && !found; i++) {
		struct buf text = { 0 };

		mail_preview_all(parts[i].mime, unpack_raw(&in, parts[i].len),
				 &text);
		found = jmap_snippet_mark(buf_slice(&text), m->in_body.list,
					  m->in_body.count, PREVIEW_MAX,
					  result);
		buf_fini(&text);
	}
	return unpack_ok(&in);
}

static bool run(struct sandbox_job *job, struct buf *result)
{
	struct unpack in = unpack_of(inspect_common(job));
	struct marking m = { 0 };
	bool succeeded;

	m.in_subject = take_terms(&in, &m.arena);
	m.in_body = take_terms(&in, &m.arena);
	succeeded =
		unpack_end(&in) && excerpts_serve(job, mark_one, &m, result);
	arena_fini(&m.arena);
	return succeeded;
}

const struct job_kind jmap_snippet_job = { .name = "JMAP snippets",
					   .run = run };

/* ---- the node ---- */

void jmap_snippet_add_terms(const struct slice *terms, size_t count,
			    struct buf *out)
{
	pack_var(out, count);
	for (size_t i = 0; i < count; i++)
		pack_bytes(out, terms[i]);
}

/* Clients show a snippet as HTML. */
static bool has_only_marks(struct slice html)
{
	while (slice_has(html, '<')) {
		(void)slice_cut(&html, '<');
		if (!slice_has_prefix(html, SLICE_LIT("mark>")) &&
		    !slice_has_prefix(html, SLICE_LIT("/mark>")))
			return false;
	}
	return true;
}

bool jmap_snippet_take(struct slice result, json_t *snippet)
{
	struct unpack in = unpack_of(result);
	struct slice subject = unpack_bytes(&in, SIZE_MAX);

	if (!unpack_ok(&in) || in.rest.len > PREVIEW_MAX ||
	    !has_only_marks(subject) || !has_only_marks(in.rest))
		return false;
	if (subject.len > 0)
		json_object_set_new(snippet, "subject", jmap_text(subject));
	if (in.rest.len > 0)
		json_object_set_new(snippet, "preview", jmap_text(in.rest));
	return true;
}
