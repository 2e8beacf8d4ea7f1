/*
 * Second readings of malformed parts (salvage.h). Of repeated fields the last
 * counts, an encoding may be quoted, and a boundary is taken from the body.
 */
#include "sieve/salvage.h"

#include "mail/content.h"
#include "sieve/text.h"

#define GUESSES_MAX 16 /* boundaries, for one message */
#define SCAN_WORK 4    /* for each byte */
#define MEMORY_MAX (2 * MIME_MEMORY_MAX)

struct salvage {
	struct sieve_run *run;
	sieve_salvage_found *found;
	unsigned guesses;
	size_t arena_before;
};

static void report_leaf(struct salvage *salvage, const struct mime_part *part)
{
	struct mime_part *leaf =
		ARENA_NEW(&salvage->run->arena, struct mime_part);

	*leaf = *part;
	leaf->kind = MIME_LEAF;
	leaf->child = NULL;
	salvage->found(salvage->run, leaf);
}

/* Headers */

static struct slice skip_quotes(struct slice value)
{
	while (value.len > 0 && sieve_among(value.data[0], "\"' \t\r\n"))
		value = slice_from(value, 1);
	return slice_first(value, slice_find(value, '\''));
}

/* Sets the type and the encoding from the last fields. True: they changed. */
static bool reread_header(struct sieve_run *run, struct mime_part *part)
{
	struct sieve_reader reader =
		sieve_read_range(run, part->header_begin, part->body_begin);
	struct slice encoding = SLICE_NONE;
	struct slice type = SLICE_NONE;
	struct mail_header_field field;
	struct buf header = { 0 };
	bool changed = false;

	sieve_reader_all(&reader, &header);
	sieve_reader_fini(&reader);
	sieve_spend(run, SIEVE_PART_WORK + SCAN_WORK * header.len);
	for (struct slice rest = buf_slice(&header);
	     mail_header_next(&rest, &field);) {
		if (slice_eq_nocase(field.name, SLICE_LIT("Content-Type"))) {
			changed = type.data != NULL;
			type = slice_trim(field.value);
		}
		if (slice_eq_nocase(field.name,
				    SLICE_LIT("Content-Transfer-Encoding")))
			encoding = skip_quotes(field.value);
	}
	changed |= part->kind == MIME_LEAF &&
		   slice_has_prefix_nocase(type, SLICE_LIT("multipart"));
	if (changed && !mail_content_type_parse(type, &run->arena, &part->type,
						&part->subtype, &part->params))
		mail_content_default(part, &run->arena);
	if (mail_encoding_of(encoding) != mail_encoding_of(part->encoding)) {
		part->encoding = arena_slice(&run->arena, encoding);
		changed = true;
	}
	buf_fini(&header);
	return changed;
}

/* Boundaries */

static bool begins_part(struct slice line, struct slice next)
{
	return slice_has_prefix(line, SLICE_LIT("--")) &&
	       slice_trim(line).len > 2 && line.len < MIME_BOUNDARY_MAX &&
	       (slice_trim(next).len == 0 ||
		slice_has_prefix_nocase(next, SLICE_LIT("Content-")) ||
		slice_has_prefix_nocase(next, SLICE_LIT("MIME-Version")));
}

/* Puts the first line that looks like a delimiter into `line`, if any does. */
static bool find_delimiter(struct sieve_run *run, const struct mime_part *part,
			   struct buf *line)
{
	struct sieve_reader reader =
		sieve_read_range(run, part->body_begin, part->body_end);
	struct buf text = { 0 };
	bool found = false;

	while (!found && sieve_reader_next(&reader, &text) &&
	       sieve_spend(run, SCAN_WORK * text.len)) {
		struct slice rest = buf_slice(&text);

		while (slice_find(rest, '\n') < rest.len) {
			struct slice next = slice_cut(&rest, '\n');

			found = begins_part(buf_slice(line), next);
			if (found)
				break;
			buf_clear(line);
			buf_add_slice(line, next);
		}
		buf_drop(&text, text.len - rest.len);
		if (text.len > MIME_BOUNDARY_MAX)
			text.len = MIME_BOUNDARY_MAX;
	}
	sieve_reader_fini(&reader);
	buf_fini(&text);
	return found;
}

/* Recursion is bounded by MIME_DEPTH_MAX. */
static void move_parts(struct mime_part *part, uint64_t from, uint64_t to)
{
	for (; part != NULL; part = part->next) {
		part->header_begin = part->header_begin - from + to;
		part->body_begin = part->body_begin - from + to;
		part->body_end = part->body_end - from + to;
		move_parts(part->child, from, to);
	}
}

/* The first of the parts that a guessed boundary separates; or NULL. */
static const struct mime_part *guess_parts(struct salvage *salvage,
					   const struct mime_part *part)
{
	struct sieve_run *run = salvage->run;
	struct mime_part *root = NULL;
	struct buf header = { 0 };
	struct buf line = { 0 };

	if (find_delimiter(run, part, &line)) {
		salvage->guesses++;
		buf_add_str(&header,
			    "Content-Type: multipart/mixed; boundary*=''");
		for (size_t i = 2; i < line.len; i++)
			buf_printf(&header, "%%%02X", (unsigned)line.data[i]);
		buf_add_str(&header, "\n\n");
		root = sieve_parse_range(run, buf_slice(&header),
					 part->body_begin, part->body_end);
	}
	if (root != NULL)
		move_parts(root->child, header.len, part->body_begin);
	buf_fini(&header);
	buf_fini(&line);
	return root != NULL ? root->child : NULL;
}

/* Parts */

/* The parser gives such a multipart one empty child, at its end. */
static bool lacks_parts(const struct mime_part *part)
{
	return part->child == NULL ||
	       part->child->header_begin == part->body_end;
}

/* Returns the first child to visit next, or NULL. */
static const struct mime_part *reread(struct salvage *salvage,
				      const struct mime_part *part)
{
	struct mime_part other = *part;
	bool changed = reread_header(salvage->run, &other);
	enum mail_encoding encoding = mail_encoding_of(other.encoding);
	bool is_multipart = sieve_part_has_type(&other, SLICE_LIT("multipart"));
	const struct mime_part *first;

	if (!is_multipart && (changed || (part->kind == MIME_MESSAGE &&
					  (encoding == MAIL_ENCODING_BASE64 ||
					   encoding == MAIL_ENCODING_QUOTED))))
		report_leaf(salvage, &other);
	if (!is_multipart || !lacks_parts(part))
		return part->child;
	report_leaf(salvage, &other);
	first = guess_parts(salvage, part);
	if (first != NULL)
		other.body_end = first->header_begin;
	other.type = SLICE_LIT("text");
	other.subtype = SLICE_LIT("plain");
	report_leaf(salvage, &other);
	for (const struct mime_part *it = first; it != NULL; it = it->next)
		salvage->found(salvage->run, it);
	return first;
}

/* Recursion is bounded by MIME_DEPTH_MAX for each guess. */
static void visit(struct salvage *salvage, const struct mime_part *part)
{
	struct sieve_run *run = salvage->run;

	for (; part != NULL && sieve_running(run); part = part->next) {
		const struct mime_part *child = reread(salvage, part);

		if (salvage->guesses > GUESSES_MAX ||
		    arena_used(&run->arena) - salvage->arena_before >
			    MEMORY_MAX)
			sieve_fail(run, "the message has too many malformed "
					"MIME parts");
		visit(salvage, child);
	}
}

void sieve_salvage(struct sieve_run *run, const struct mime_part *root,
		   sieve_salvage_found *found)
{
	struct salvage salvage = { run, found, 0, arena_used(&run->arena) };

	visit(&salvage, root);
}
