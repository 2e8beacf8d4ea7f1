/*
 * The test "body" (RFC 5173). The message is read when the first such test
 * runs, and each part is decoded at most once for :content and once for :text.
 */
#include "base/mem.h"
#include "mail/decode.h"
#include "mail/header.h"
#include "mail/mime.h"
#include "sieve/html.h"
#include "sieve/run.h"

/* For each byte. */
#define PARSE_WORK 1
#define DECODE_WORK 4
#define HTML_WORK 8

#define PART_WORK 50

/* A string that tests can match: a leaf, a prologue, an epilogue, a header. */
struct section {
	const struct mime_part *part;
	struct slice raw;
	bool decoded, stripped;
	struct buf content;
	struct buf text; /* of HTML */
};

struct sieve_body {
	struct slice message;
	bool exists; /* the header ends with an empty line */
	struct slice raw;
	bool parsed;
	struct arena arena;
	struct buf sections;
};

void sieve_body_free(struct sieve_body **bodyp)
{
	struct sieve_body *body = *bodyp;

	if (body == NULL)
		return;

	struct section *sections = (void *)body->sections.data;

	for (size_t i = 0; i < body->sections.len / sizeof(*sections); i++) {
		buf_fini(&sections[i].content);
		buf_fini(&sections[i].text);
	}
	buf_fini(&body->sections);
	arena_fini(&body->arena);
	mem_free(body);
	*bodyp = NULL;
}

static bool ends_with_empty_line(struct slice header)
{
	if (!slice_cut_end(&header, '\n'))
		return false;
	slice_cut_end(&header, '\r');
	return header.len == 0 || slice_cut_end(&header, '\n');
}

static struct sieve_body *read_body(struct sieve_run *run)
{
	struct mail_header_field field;

	if (run->body != NULL)
		return run->body;

	struct sieve_body *body = run->body = mem_zalloc(1, sizeof(*body));

	body->message = run->message->header;
	if (run->host->read_message != NULL &&
	    !sieve_host_ok(run, run->host->read_message(run->env->arg,
							&body->message)))
		return body;
	body->raw = body->message;
	while (mail_header_next(&body->raw, &field) &&
	       sieve_spend(run, PART_WORK + field.whole.len))
		continue;
	body->exists = ends_with_empty_line(
		slice_first(body->message, body->message.len - body->raw.len));
	return body;
}

/* Sections */

static struct slice span(const struct sieve_body *body, uint64_t begin,
			 uint64_t end)
{
	return slice_from(slice_first(body->message, end),
			  begin < end ? begin : end);
}

static void add_section(struct sieve_body *body, const struct mime_part *part,
			struct slice raw)
{
	struct section section = { .part = part, .raw = raw };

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
		add_section(body, part,
			    span(body, part->body_begin, part->body_end));
		return;
	}
	if (part->kind == MIME_MESSAGE) {
		add_section(body, part,
			    span(body, child->header_begin, child->body_begin));
		add_sections(body, child);
		return;
	}
	add_section(
		body, part,
		prologue(span(body, part->body_begin, child->header_begin)));
	for (; child->next != NULL; child = child->next)
		add_sections(body, child);
	add_sections(body, child);
	add_section(body, part,
		    epilogue(span(body, child->body_end, part->body_end)));
}

static bool type_is(const struct mime_part *part, struct slice wanted)
{
	bool full = slice_find(wanted, '/') < wanted.len;

	if (wanted.len == 0)
		return true;
	return slice_eq_nocase(slice_cut(&wanted, '/'), part->type) &&
	       (!full || slice_eq_nocase(wanted, part->subtype));
}

static bool is_html(const struct mime_part *part)
{
	return type_is(part, SLICE_LIT("text/html")) ||
	       type_is(part, SLICE_LIT("application/xhtml+xml"));
}

/* Text in an unknown charset or transfer encoding is matched as it is. */
static void decode(struct sieve_run *run, struct section *section)
{
	const struct mime_part *part = section->part;
	const struct mail_param *charset =
		mail_param_find(&part->params, SLICE_LIT("charset"));
	struct mail_decoder decoder = { 0 };
	struct buf bytes = { 0 };

	mail_decoder_init(&decoder, mail_encoding_of(part->encoding));
	mail_decoder_feed(&decoder, section->raw, &bytes);
	mail_decoder_finish(&decoder, &bytes);
	mail_decoder_fini(&decoder);
	if (charset != NULL &&
	    mail_charset_decode(&run->charsets, charset->value,
				buf_slice(&bytes),
				&section->content) == ERR_NONE)
		buf_fini(&bytes);
	else
		section->content = bytes;
	section->decoded = true;
}

static struct slice section_value(struct sieve_run *run,
				  struct section *section, bool as_text)
{
	if (section->part->kind != MIME_LEAF)
		return section->raw;
	if (!section->decoded &&
	    sieve_spend(run, 100 * PART_WORK + DECODE_WORK * section->raw.len))
		decode(run, section);
	if (!as_text || !is_html(section->part))
		return buf_slice(&section->content);
	if (!section->stripped &&
	    sieve_spend(run, HTML_WORK * section->content.len)) {
		sieve_html_text(buf_slice(&section->content), &section->text);
		section->stripped = true;
	}
	return buf_slice(&section->text);
}

static bool is_wanted(struct sieve_run *run, const struct mime_part *part,
		      struct sieve_slices types)
{
	if (types.count == 0)
		return sieve_spend(run, PART_WORK) &&
		       (mime_part_is_text(part) || is_html(part));
	for (size_t i = 0; i < types.count &&
			   sieve_spend(run, PART_WORK + types.items[i].len);
	     i++) {
		if (type_is(part, types.items[i]))
			return true;
	}
	return false;
}

static void feed_sections(struct sieve_matcher *matcher,
			  struct sieve_body *body)
{
	struct sieve_run *run = matcher->run;
	const struct sieve_option *content =
		sieve_option(matcher->node, SIEVE_TAG_CONTENT);
	struct sieve_slices types = { NULL, 0 };

	if (content != NULL)
		types = sieve_expand_list(run, &content->list);
	if (!body->parsed && sieve_spend(run, PARSE_WORK * body->message.len)) {
		add_sections(body, mime_parse(body->message, &body->arena));
		body->parsed = true;
	}

	struct section *sections = (void *)body->sections.data;
	size_t count = body->sections.len / sizeof(*sections);

	for (size_t i = 0; i < count && sieve_matcher_open(matcher); i++) {
		if (is_wanted(run, sections[i].part, types))
			sieve_matcher_feed(matcher,
					   section_value(run, &sections[i],
							 content == NULL));
	}
}

bool sieve_test_body(struct sieve_run *run, const struct sieve_node *node)
{
	struct sieve_matcher matcher = sieve_matcher(run, node, &node->args[0]);
	struct sieve_body *body = read_body(run);

	if (!body->exists)
		return false;
	if (sieve_has(node, SIEVE_TAG_RAW))
		sieve_matcher_feed(&matcher, body->raw);
	else
		feed_sections(&matcher, body);
	return sieve_matcher_result(&matcher);
}
