/*
 * Numbers the parts and sorts them into textBody, htmlBody and attachments, as
 * RFC 8621 section 4.1.4 suggests.
 */
#include "jmap/message/parts.h"

#include "base/mem.h"

static const struct mime_part *next_part(const struct mime_part *root,
					 const struct mime_part *part)
{
	return part->kind == MIME_MULTIPART ? part->child
					    : mime_part_after(part, root);
}

const struct mime_part *jmap_part_find(const struct mime_part *root,
				       uint32_t number)
{
	uint32_t seen = 0;

	for (const struct mime_part *at = root; at; at = next_part(root, at))
		if (at->kind != MIME_MULTIPART && ++seen == number)
			return at;
	return NULL;
}

static bool is(struct slice value, const char *word)
{
	return slice_eq_nocase(value, slice_str(word));
}

static bool is_media(const struct mime_part *part)
{
	return is(part->type, "image") || is(part->type, "audio") ||
	       is(part->type, "video");
}

static bool is_text(const struct mime_part *part, const char *subtype)
{
	return mime_part_is_text(part) && is(part->subtype, subtype);
}

static bool has_param(const struct mail_params *params, const char *name)
{
	const struct mail_param *param =
		mail_param_find(params, slice_str(name));

	return param && param->value.len > 0;
}

static bool has_name(const struct mime_part *part)
{
	return has_param(&part->disposition_params, "filename") ||
	       has_param(&part->disposition_params, "filename*") ||
	       has_param(&part->params, "name") ||
	       has_param(&part->params, "name*");
}

static bool is_child_of(const struct mime_part *part, const char *subtype)
{
	return part->parent && part->parent->kind == MIME_MULTIPART &&
	       is(part->parent->subtype, subtype);
}

static bool is_body(const struct mime_part *part)
{
	if (is(part->disposition, "attachment") ||
	    !(is_text(part, "plain") || is_text(part, "html") ||
	      is_media(part)))
		return false;
	if (!part->parent || part->parent->child == part)
		return true;
	return !is_child_of(part, "related") &&
	       (is_media(part) || !has_name(part));
}

struct list {
	struct jmap_part *parts;
	uint32_t count;
	uint32_t leaves;
};

/* The lists that the next part of a multipart may join. */
struct scope {
	bool text;
	bool html;
	bool in_alternative;
};

static void place_body(struct jmap_part *part, struct scope *scope)
{
	bool plain = is_text(part->mime, "plain");
	bool html = is_text(part->mime, "html");

	if (is_child_of(part->mime, "alternative")) {
		part->in_text = plain && scope->text;
		part->in_html = html && scope->html;
		return;
	}
	if (scope->in_alternative && plain)
		scope->html = false;
	if (scope->in_alternative && html)
		scope->text = false;
	part->in_text = scope->text;
	part->in_html = scope->html;
}

/* An alternative with only one version shows it in both lists. */
static void share_version(struct jmap_part *first, const struct jmap_part *end)
{
	bool text = false;
	bool html = false;

	for (const struct jmap_part *at = first; at < end; at++) {
		text = text || at->in_text;
		html = html || at->in_html;
	}
	for (struct jmap_part *at = first; at < end && text != html; at++)
		at->in_text = at->in_html = at->in_text || at->in_html;
}

static void add_part(struct list *list, const struct mime_part *mime,
		     struct scope *scope)
{
	struct jmap_part *part = &list->parts[list->count++];

	part->mime = mime;
	if (mime->kind == MIME_MULTIPART) {
		bool alternative = is(mime->subtype, "alternative");
		struct scope inner = *scope;

		inner.in_alternative = inner.in_alternative || alternative;
		for (const struct mime_part *at = mime->child; at;
		     at = at->next)
			add_part(list, at, &inner);
		if (alternative && scope->text && scope->html)
			share_version(part, list->parts + list->count);
	} else {
		part->number = ++list->leaves;
		if (is_body(mime))
			place_body(part, scope);
	}
	part->end = list->count;
}

struct jmap_part *jmap_parts_list(const struct mime_part *root,
				  uint32_t *count_r)
{
	struct scope scope = { .text = true, .html = true };
	struct list list = { 0 };
	uint32_t count = 0;

	for (const struct mime_part *at = root; at; at = next_part(root, at))
		count++;
	list.parts = mem_zalloc(count, sizeof(*list.parts));
	add_part(&list, root, &scope);
	for (uint32_t i = 0; i < count; i++) {
		struct jmap_part *part = &list.parts[i];
		int lists = part->in_text + part->in_html;

		part->in_attachments = part->number > 0 &&
				       lists < (is_media(part->mime) ? 2 : 1);
	}
	*count_r = count;
	return list.parts;
}

static bool is_download(const struct mime_part *part)
{
	if (is_child_of(part, "signed") && part->parent->child != part)
		return false;
	if (is(part->disposition, "attachment"))
		return true;
	if (is_child_of(part, "related") && part->id.len > 0)
		return false;
	/* Apple Mail marks documents as inline. */
	return !is(part->disposition, "inline") ||
	       (has_name(part) && !is_media(part));
}

bool jmap_has_attachment(const struct mime_part *root)
{
	uint32_t count;
	struct jmap_part *parts = jmap_parts_list(root, &count);
	bool found = false;

	for (uint32_t i = 0; i < count && !found; i++)
		found = parts[i].in_attachments && is_download(parts[i].mime);
	mem_free(parts);
	return found;
}
