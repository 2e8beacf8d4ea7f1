/*
 * Second readings of malformed parts (salvage.h). Of repeated fields the last
 * counts, an encoding may be quoted, and a boundary is taken from the body.
 */
#include "sieve/salvage.h"

#include "base/text/ascii.h"
#include "mail/content.h"
#include "mail/lex.h"
#include "sieve/text.h"

#define GUESSES_MAX 16 /* boundaries, for one message */
#define SCAN_WORK 4    /* for each byte */
#define TYPE_WORK 40   /* for each byte of Content-Type */
#define LINE_WORK 20
#define MEMORY_MAX (2 * MIME_MEMORY_MAX)

struct sieve_salvage {
	struct sieve_run *run;
	struct mime_part *root;
	const struct sieve_reading *readings;
	unsigned guesses;
	size_t arena_before;
};

/* A part in the tree of sieve_salvage_parts. */
struct salvaged_part {
	struct mime_part part;
	const struct mime_part *second; /* a leaf with the same body; or NULL */
};

static void add_reading(struct sieve_salvage *salvage,
			const struct mime_part *part)
{
	struct sieve_reading *reading =
		ARENA_NEW(&salvage->run->arena, struct sieve_reading);

	*reading = (struct sieve_reading){ salvage->readings, part };
	salvage->readings = reading;
}

static struct mime_part *add_leaf(struct sieve_salvage *salvage,
				  const struct mime_part *part)
{
	struct mime_part *leaf =
		ARENA_NEW(&salvage->run->arena, struct mime_part);

	*leaf = *part;
	leaf->kind = MIME_LEAF;
	leaf->child = NULL;
	leaf->next = NULL;
	add_reading(salvage, leaf);
	return leaf;
}

/* Headers */

static struct slice skip_quotes(struct slice value)
{
	value = slice_from(value, ascii_span_of(value, "\"' \t\r\n"));
	return slice_first(value, slice_find(value, '\''));
}

static bool take_token(struct mail_lex *lex, struct buf *scratch)
{
	mail_lex_skip(lex);

	bool found = mail_lex_run(lex, mail_lex_is_token, scratch);

	mail_lex_skip(lex);
	return found;
}

static bool take_param(struct mail_lex *lex, struct buf *scratch)
{
	bool found = take_token(lex, scratch) && mail_lex_take(lex, '=') &&
		     (mail_lex_at(lex, '"') ? mail_lex_quoted(lex, scratch)
					    : take_token(lex, scratch));

	mail_lex_skip(lex);
	return found;
}

/* RFC 2045 section 5.1, but a final ";" is allowed. */
static bool is_valid_type(struct slice value)
{
	struct buf scratch = { 0 };
	struct buf text = { 0 };

	/* An unclosed comment swallows this ";". */
	slice_cut_end(&value, ';');
	buf_add_slice(&text, value);
	buf_add_octet(&text, ';');

	struct mail_lex lex = { .rest = buf_slice(&text) };
	bool valid = take_token(&lex, &scratch) && mail_lex_take(&lex, '/') &&
		     take_token(&lex, &scratch) && mail_lex_take(&lex, ';');

	while (valid && lex.rest.len > 0)
		valid = take_param(&lex, &scratch) && mail_lex_take(&lex, ';');
	buf_fini(&scratch);
	buf_fini(&text);
	return valid;
}

/* False: other parsers may find no parts, and take all as the prologue. */
static bool has_plain_boundary(const struct mime_part *part, struct slice type)
{
	const struct mail_param *param =
		mail_param_find(&part->params, SLICE_LIT("boundary"));

	return param != NULL &&
	       slice_trim(param->value).len == param->value.len &&
	       is_valid_type(type);
}

static void set_type(struct sieve_run *run, struct mime_part *part,
		     struct slice value)
{
	if (sieve_spend(run, TYPE_WORK * value.len) &&
	    !mail_content_type_parse(value, &run->arena, &part->type,
				     &part->subtype, &part->params))
		mail_content_default(part, &run->arena);
}

/* Sets the type and the encoding from the last fields. True: malformed. */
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
	if (changed)
		set_type(run, part, type);
	changed |=
		part->kind == MIME_MULTIPART && !has_plain_boundary(part, type);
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

		while (slice_has(rest, '\n') && sieve_spend(run, LINE_WORK)) {
			struct slice next = slice_cut(&rest, '\n');

			found = begins_part(buf_slice(line), next);
			if (found)
				break;
			buf_set(line, next);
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
static struct mime_part *guess_parts(struct sieve_salvage *salvage,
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

static bool is_encoded(const struct mime_part *part)
{
	enum mail_encoding encoding = mail_encoding_of(part->encoding);

	return encoding == MAIL_ENCODING_BASE64 ||
	       encoding == MAIL_ENCODING_QUOTED;
}

/* The parser gives such a multipart one empty child, at its end. */
static bool lacks_parts(const struct mime_part *part)
{
	return part->child == NULL ||
	       part->child->header_begin == part->body_end;
}

/* Returns the children of a multipart without delimiters; or NULL. */
static const struct mime_part *split(struct sieve_salvage *salvage,
				     const struct mime_part *part)
{
	struct mime_part *first = guess_parts(salvage, part);
	struct mime_part *text = add_leaf(salvage, part);

	text->type = SLICE_LIT("text");
	text->subtype = SLICE_LIT("plain");
	text->header_begin = text->body_begin;
	text->next = first;
	if (first != NULL)
		text->body_end = first->header_begin;
	for (const struct mime_part *it = first; it != NULL; it = it->next)
		add_reading(salvage, it);
	/* The text replaces the parser's empty child, which a leaf lacks. */
	return part->kind == MIME_LEAF ? first : text;
}

/* Returns the first child to visit next, or NULL. */
static const struct mime_part *reread(struct sieve_salvage *salvage,
				      struct salvaged_part *copy)
{
	const struct mime_part *part = &copy->part;
	struct mime_part other = *part;
	bool changed = part->header_begin < part->body_begin &&
		       reread_header(salvage->run, &other);
	bool is_multipart = sieve_part_has_type(&other, SLICE_LIT("multipart"));
	bool is_unsplit = is_multipart && lacks_parts(part);

	if (changed || is_unsplit ||
	    (part->kind == MIME_MESSAGE && is_encoded(&other))) {
		const struct mime_part *leaf = add_leaf(salvage, &other);

		if (!is_multipart || part->kind == MIME_LEAF)
			copy->second = leaf;
	}
	return is_unsplit ? split(salvage, &other) : part->child;
}

/* Returns a copy of `part` and its later siblings, as children of `parent`. */
static struct mime_part *visit(struct sieve_salvage *salvage,
			       const struct mime_part *part,
			       struct mime_part *parent, unsigned depth)
{
	struct sieve_run *run = salvage->run;
	struct mime_part *first = NULL;
	struct mime_part **tail = &first;

	for (; part != NULL && sieve_spend(run, SIEVE_PART_WORK);
	     part = part->next) {
		struct salvaged_part *copy =
			ARENA_NEW(&run->arena, struct salvaged_part);

		copy->part = *part;
		copy->part.parent = parent;
		*tail = &copy->part;
		tail = &copy->part.next;

		const struct mime_part *child = reread(salvage, copy);

		if (salvage->guesses > GUESSES_MAX || depth > MIME_DEPTH_MAX ||
		    arena_used(&run->arena) - salvage->arena_before >
			    MEMORY_MAX)
			sieve_fail(run, "the message has too many malformed "
					"MIME parts");
		copy->part.child =
			visit(salvage, child, &copy->part, depth + 1);
	}
	return first;
}

const struct mime_part *sieve_salvage_parts(struct sieve_run *run)
{
	if (run->salvage != NULL)
		return run->salvage->root;

	const struct mime_part *root = sieve_parts(run);
	struct sieve_salvage *salvage =
		ARENA_NEW(&run->arena, struct sieve_salvage);

	salvage->run = run;
	salvage->arena_before = arena_used(&run->arena);
	salvage->root = visit(salvage, root, NULL, 1);
	if (!sieve_running(run))
		return NULL;
	run->salvage = salvage;
	return salvage->root;
}

const struct sieve_reading *sieve_salvage_readings(struct sieve_run *run)
{
	return sieve_salvage_parts(run) != NULL ? run->salvage->readings : NULL;
}

/* Text */

struct slice sieve_salvage_text(struct sieve_run *run,
				const struct mime_part *part,
				uint64_t characters)
{
	const struct mime_part *second =
		((const struct salvaged_part *)part)->second;
	struct slice text =
		second != NULL ? sieve_part_text(run, second, characters, true)
			       : SLICE_NONE;

	/* The first reading would be the same text, undecoded. */
	if (text.len > 0 && is_encoded(second) && !is_encoded(part))
		return text;

	struct slice first = sieve_part_text(run, part, characters, true);
	struct buf both = { 0 };

	if (text.len == 0 || slice_eq(text, first))
		return first;
	if (first.len == 0)
		return text;
	buf_add_slice(&both, text);
	sieve_merge_reading(run, &both, first);
	text = arena_slice(
		&run->scratch,
		sieve_first_characters(buf_slice(&both), characters));
	buf_fini(&both);
	return text;
}
