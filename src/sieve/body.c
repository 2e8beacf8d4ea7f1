/*
 * The test "body" (RFC 5173). :contains searches a large part piece by piece.
 * Otherwise a part is decoded whole, and kept for later tests if there is room.
 */
#include "base/mem.h"
#include "sieve/parts.h"
#include "sieve/salvage.h"

#define CACHE_MAX (8 * 1024 * 1024) /* bytes of all values that are kept */
#define LARGE_BYTES (2 * 1024 * 1024)

enum section_kind {
	SECTION_RAW, /* the whole body, or the header of an attached message */
	SECTION_LEAF,
	SECTION_PROLOGUE,
	SECTION_EPILOGUE,
};

enum form {
	FORM_CONTENT,
	FORM_TEXT,       /* of HTML */
	FORM_KNOWN_TEXT, /* the same without unknown references */
	FORMS,
};

struct value {
	bool cached;
	struct buf bytes;
};

/* A string that tests can match. */
struct section {
	enum section_kind kind;
	const struct mime_part *part;
	uint64_t begin, end;
	struct value values[FORMS];
	bool has_unknown; /* set with FORM_TEXT */
};

struct sieve_body {
	struct section raw;
	struct buf sections; /* empty until the message is parsed */
	size_t regular;      /* sections before the second readings */
	bool salvaged;
	size_t cached_bytes;
};

void sieve_body_free(struct sieve_body **bodyp)
{
	struct sieve_body *body = *bodyp;

	if (body == NULL)
		return;

	struct section *sections = (void *)body->sections.data;

	for (size_t i = 0; i < body->sections.len / sizeof(*sections); i++) {
		for (size_t form = 0; form < FORMS; form++)
			buf_fini(&sections[i].values[form].bytes);
	}
	buf_fini(&body->sections);
	buf_fini(&body->raw.values[FORM_CONTENT].bytes);
	mem_free(body);
	*bodyp = NULL;
}

/* Sections */

static void add_section(struct sieve_body *body, enum section_kind kind,
			const struct mime_part *part, uint64_t begin,
			uint64_t end)
{
	struct section section = {
		.kind = kind, .part = part, .begin = begin, .end = end
	};

	buf_add(&body->sections, &section, sizeof(section));
}

/* `text` ends with the first delimiter line. */
static struct slice prologue(struct slice text)
{
	slice_cut_end(&text, '\n');
	while (text.len > 0 && !slice_cut_end(&text, '\n'))
		text.len--;
	slice_cut_end(&text, '\r');
	return text;
}

/* `text` starts with the line end before the last delimiter. */
static struct slice epilogue(struct slice text)
{
	if (!slice_has_prefix(text, SLICE_LIT("--")))
		slice_cut(&text, '\n');
	slice_cut(&text, '\n');
	return text;
}

/* Recursion is bounded by MIME_DEPTH_MAX. */
static void add_sections(struct sieve_body *body, const struct mime_part *part)
{
	const struct mime_part *child = part->child;

	if (part->kind == MIME_LEAF) {
		add_section(body, SECTION_LEAF, part, part->body_begin,
			    part->body_end);
		return;
	}
	if (part->kind == MIME_MESSAGE) {
		add_section(body, SECTION_RAW, part, child->header_begin,
			    child->body_begin);
		add_sections(body, child);
		return;
	}
	add_section(body, SECTION_PROLOGUE, part, part->body_begin,
		    child->header_begin);
	for (; child->next != NULL; child = child->next)
		add_sections(body, child);
	add_sections(body, child);
	add_section(body, SECTION_EPILOGUE, part, child->body_end,
		    part->body_end);
}

static void add_salvaged(struct sieve_run *run)
{
	for (const struct sieve_reading *it = sieve_salvage_readings(run);
	     it != NULL; it = it->next)
		add_sections(run->body, it->part);
}

static size_t section_count(const struct sieve_body *body)
{
	return body->sections.len / sizeof(struct section);
}

static struct sieve_reader read_section(struct sieve_run *run,
					const struct section *section)
{
	return section->kind == SECTION_LEAF
		       ? sieve_read_leaf(run, section->part)
		       : sieve_read_range(run, section->begin, section->end);
}

/* Matching */

/* The pieces overlap by the longest key, so that no match falls between two. */
static void feed_pieces(struct sieve_matcher *matcher,
			const struct section *section)
{
	struct sieve_reader reader = read_section(matcher->run, section);
	struct buf piece = { 0 };
	size_t overlap = 0;

	for (size_t i = 0; i < matcher->keys.count; i++) {
		if (matcher->keys.items[i].len > overlap)
			overlap = matcher->keys.items[i].len;
	}
	while (!matcher->hit && sieve_reader_next(&reader, &piece)) {
		sieve_matcher_feed(matcher, buf_slice(&piece));
		if (piece.len > overlap)
			buf_drop(&piece, piece.len - overlap);
	}
	sieve_reader_fini(&reader);
	buf_fini(&piece);
}

static void feed_whole(struct sieve_matcher *matcher, struct section *section,
		       enum form form)
{
	struct value *value = &section->values[form];
	struct sieve_run *run = matcher->run;

	if (!value->cached) {
		struct sieve_reader reader = read_section(run, section);

		sieve_reader_all(&reader, &value->bytes);
		sieve_reader_fini(&reader);
		if (form != FORM_CONTENT)
			section->has_unknown |= sieve_strip_html(
				run, &value->bytes, form == FORM_KNOWN_TEXT);
		value->cached =
			run->body->cached_bytes + value->bytes.cap <= CACHE_MAX;
		if (value->cached)
			run->body->cached_bytes += value->bytes.cap;
	}

	struct slice text = buf_slice(&value->bytes);

	if (section->kind == SECTION_PROLOGUE)
		text = prologue(text);
	else if (section->kind == SECTION_EPILOGUE)
		text = epilogue(text);
	sieve_matcher_feed(matcher, text);
	if (!value->cached)
		buf_fini(&value->bytes);
}

static void feed_section(struct sieve_matcher *matcher, struct section *section,
			 bool html)
{
	if (sieve_has(matcher->node, SIEVE_TAG_COUNT)) {
		sieve_matcher_feed(matcher, SLICE_NONE);
		return;
	}
	if (sieve_has(matcher->node, SIEVE_TAG_CONTAINS) && !html &&
	    (section->kind == SECTION_RAW || section->kind == SECTION_LEAF) &&
	    section->end - section->begin > LARGE_BYTES)
		feed_pieces(matcher, section);
	else
		feed_whole(matcher, section, html ? FORM_TEXT : FORM_CONTENT);
	if (html && section->has_unknown && sieve_matcher_open(matcher))
		feed_whole(matcher, section, FORM_KNOWN_TEXT);
}

static bool is_wanted(struct sieve_run *run, const struct mime_part *part,
		      struct sieve_slices types)
{
	if (types.count == 0)
		return sieve_spend(run, SIEVE_PART_WORK) &&
		       (mime_part_is_text(part) || sieve_part_is_html(part));
	for (size_t i = 0;
	     i < types.count &&
	     sieve_spend(run, SIEVE_PART_WORK + types.items[i].len);
	     i++) {
		if (sieve_part_has_type(part, types.items[i]))
			return true;
	}
	return false;
}

static void feed_wanted(struct sieve_matcher *matcher,
			struct sieve_slices types, size_t begin, size_t end)
{
	struct section *sections = (void *)matcher->run->body->sections.data;
	bool as_text = !sieve_has(matcher->node, SIEVE_TAG_CONTENT);

	for (size_t i = begin; i < end && sieve_matcher_open(matcher); i++) {
		const struct mime_part *part = sections[i].part;

		if (is_wanted(matcher->run, part, types))
			feed_section(matcher, &sections[i],
				     as_text && sieve_part_is_html(part));
	}
}

static void feed_sections(struct sieve_matcher *matcher,
			  struct sieve_body *body)
{
	struct sieve_run *run = matcher->run;
	const struct sieve_option *content =
		sieve_option(matcher->node, SIEVE_TAG_CONTENT);
	const struct mime_part *root = sieve_parts(run);
	struct sieve_slices types = { NULL, 0 };

	if (content != NULL)
		types = sieve_expand_list(run, &content->list);
	if (body->sections.len == 0 && root != NULL) {
		add_sections(body, root);
		body->regular = section_count(body);
	}
	feed_wanted(matcher, types, 0, body->regular);
	if (!sieve_matcher_open(matcher) ||
	    sieve_has(matcher->node, SIEVE_TAG_COUNT))
		return;
	if (!body->salvaged)
		add_salvaged(run);
	body->salvaged = true;
	feed_wanted(matcher, types, body->regular, section_count(body));
}

bool sieve_test_body(struct sieve_run *run, const struct sieve_node *node)
{
	struct sieve_matcher matcher = sieve_matcher(run, node, &node->args[0]);

	if (!sieve_header_measure(run) || !run->has_body)
		return false;
	if (run->body == NULL) {
		run->body = mem_zalloc(1, sizeof(*run->body));
		run->body->raw.begin = run->result->header_size;
		run->body->raw.end = run->message->size;
	}
	if (sieve_has(node, SIEVE_TAG_RAW))
		feed_section(&matcher, &run->body->raw, false);
	else
		feed_sections(&matcher, run->body);
	return sieve_matcher_result(&matcher);
}
