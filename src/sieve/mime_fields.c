/*
 * What the extension "mime" adds to header, address and exists (RFC 5703
 * section 4).
 */
#include "sieve/salvage.h"

#define FIELD_WORK 1000
#define PARSE_WORK 40 /* for each byte */

static void select_header(struct sieve_run *run, const struct mime_part *part)
{
	struct sieve_header *inner = &run->inner;

	run->header = &run->top;
	if (part == NULL || part->parent == NULL)
		return;

	struct sieve_reader reader =
		sieve_read_range(run, part->header_begin, part->body_begin);

	buf_clear(&inner->storage);
	sieve_reader_all(&reader, &inner->storage);
	sieve_reader_fini(&reader);
	sieve_spend(run, SIEVE_PART_WORK + inner->storage.len);
	sieve_header_set(inner, buf_slice(&inner->storage));
	run->header = inner;
}

struct sieve_scope sieve_scope_begin(struct sieve_run *run,
				     const struct sieve_node *node)
{
	struct sieve_scope scope = { NULL, NULL };

	if (sieve_has(node, SIEVE_TAG_MIME))
		scope.part = run->part;
	if (sieve_has(node, SIEVE_TAG_ANYCHILD)) {
		if (scope.part == NULL)
			scope.part = sieve_salvage_parts(run);
		scope.top = scope.part;
	}
	select_header(run, scope.part);
	return scope;
}

bool sieve_scope_next(struct sieve_run *run, struct sieve_scope *scope,
		      bool done)
{
	if (done || scope->top == NULL || !sieve_running(run))
		scope->part = NULL;
	else
		scope->part = mime_part_next(scope->part, scope->top);
	select_header(run, scope->part);
	return scope->part != NULL;
}

bool sieve_has_mime_option(const struct sieve_node *node)
{
	return sieve_has(node, SIEVE_TAG_TYPE) ||
	       sieve_has(node, SIEVE_TAG_SUBTYPE) ||
	       sieve_has(node, SIEVE_TAG_CONTENTTYPE) ||
	       sieve_has(node, SIEVE_TAG_PARAM);
}

static void feed_params(struct sieve_matcher *matcher,
			const struct sieve_field *field,
			const struct mail_params *params)
{
	const struct sieve_list *names =
		&sieve_option(matcher->node, SIEVE_TAG_PARAM)->list;
	struct sieve_run *run = matcher->run;

	if (mail_params_may_overflow(field->raw))
		sieve_fail(run, "the field %.*s has %d parameters or more",
			   SIEVE_QUOTE(field->name), MAIL_PARAM_MAX);
	for (size_t i = 0;
	     i < names->count && sieve_spend(run, PARSE_WORK * field->raw.len);
	     i++) {
		buf_clear(&run->text);
		if (!mail_param_decode(params,
				       sieve_expand(run, &names->items[i]),
				       &run->charsets, &run->text))
			continue;
		sieve_check_decoded(run, field, buf_slice(&run->text));
		sieve_matcher_feed(matcher, buf_slice(&run->text));
	}
}

static void feed_type(struct sieve_matcher *matcher, struct slice type,
		      struct slice subtype)
{
	struct buf *text = &matcher->run->text;

	buf_set(text,
		sieve_has(matcher->node, SIEVE_TAG_SUBTYPE) ? subtype : type);
	if (sieve_has(matcher->node, SIEVE_TAG_CONTENTTYPE) && subtype.len > 0)
		buf_printf(text, "/%.*s", SLICE_FMT(subtype));
	sieve_matcher_feed(matcher, buf_slice(text));
}

void sieve_feed_mime_option(struct sieve_matcher *matcher,
			    struct sieve_field *field)
{
	bool wants_params = sieve_has(matcher->node, SIEVE_TAG_PARAM);
	struct mail_params params = { NULL, 0 };
	struct slice subtype = SLICE_NONE;
	struct slice type = SLICE_NONE;
	struct arena arena = { 0 };
	bool parsed = true;

	if (!sieve_spend(matcher->run,
			 FIELD_WORK + PARSE_WORK * field->raw.len))
		return;
	if (slice_eq_nocase(field->name, SLICE_LIT("Content-Type")))
		parsed = mail_content_type_parse(field->raw, &arena, &type,
						 &subtype, &params);
	else if (wants_params ||
		 slice_eq_nocase(field->name, SLICE_LIT("Content-Disposition")))
		parsed = mail_disposition_parse(field->raw, &arena, &type,
						&params);
	if (wants_params)
		feed_params(matcher, field, &params);
	else if (parsed || !sieve_has(matcher->node, SIEVE_TAG_COUNT))
		feed_type(matcher, type, subtype);
	arena_fini(&arena);
}
