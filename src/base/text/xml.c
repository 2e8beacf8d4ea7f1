/*
 * Builds the tree from the SAX events of libxml2's push parser (xml.h).
 *
 * The library's time for one tag is quadratic in its attributes. It therefore
 * gets small pieces, and must report something every XML_TAG_MAX bytes.
 */
#include "base/text/xml.h"

#include <libxml/parser.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/sandbox/planted.h"
#include "base/panic.h"

#define PIECE_MAX 4096

struct xml_parser {
	struct arena *arena;
	xmlParserCtxtPtr context;
	struct xml_node *root;
	struct xml_node *
		*links[XML_DEPTH_MAX + 1]; /* where the next one goes */
	struct xml_node *open[XML_DEPTH_MAX];
	unsigned depth;
	struct buf text;
	struct slice *text_owner; /* gets `text` at the next tag */
	const char *last_ns;
	size_t unreported; /* bytes since the last event */
	const char *fault;
	bool too_large;
};

void xml_init(void)
{
	xmlInitParser();
}

static void refuse(struct xml_parser *parser, bool too_large, const char *why)
{
	if (parser->fault)
		return;
	parser->fault = why;
	parser->too_large = too_large;
}

/* In attribute values, libxml2 leaves each '&' as "&#38;". */
static struct slice copy_value(struct xml_parser *parser, struct slice value)
{
	char *copy = arena_alloc(parser->arena, value.len + 1);
	size_t len = 0;

	for (size_t i = 0; i < value.len; i++) {
		copy[len++] = (char)value.data[i];
		if (slice_has_prefix(slice_from(value, i), SLICE_LIT("&#38;")))
			i += 4;
	}
	copy[len] = 0;
	return slice_of(copy, len);
}

static struct xml_node *new_node(struct xml_parser *parser, const xmlChar *uri,
				 const xmlChar *local)
{
	struct xml_node *node = ARENA_NEW(parser->arena, struct xml_node);
	struct slice ns = slice_str(uri ? (const char *)uri : "");
	struct slice name = slice_str((const char *)local);

	if (ns.len > XML_NAME_MAX || name.len > XML_NAME_MAX)
		refuse(parser, true, "An XML name or namespace is too long.");
	if (!slice_eq(ns, slice_str(parser->last_ns)))
		parser->last_ns = (const char *)copy_value(parser, ns).data;
	node->ns = parser->last_ns;
	node->name = arena_dup(parser->arena, name.data, name.len);
	return node;
}

static void end_text(struct xml_parser *parser)
{
	if (parser->text_owner && parser->text.len > 0)
		*parser->text_owner =
			arena_slice(parser->arena, buf_slice(&parser->text));
	buf_clear(&parser->text);
	parser->unreported = 0;
}

/* Each attribute is five pointers: name, prefix, namespace, value, its end. */
static void add_attributes(struct xml_parser *parser, struct xml_node *node,
			   const xmlChar **at, int count)
{
	struct xml_node **link = &node->attributes;

	for (int i = 0; i < count; i++, at += 5) {
		*link = new_node(parser, at[2], at[0]);
		(*link)->text = copy_value(
			parser, slice_of(at[3], (size_t)(at[4] - at[3])));
		link = &(*link)->next;
	}
}

static void on_start(void *arg, const xmlChar *local,
		     const xmlChar *prefix unused_arg, const xmlChar *uri,
		     int declarations, const xmlChar **namespaces unused_arg,
		     int count, int defaulted unused_arg,
		     const xmlChar **attributes)
{
	struct xml_parser *parser = arg;
	struct xml_node *node;

	end_text(parser);
	if (parser->depth == XML_DEPTH_MAX)
		refuse(parser, true, "The XML is nested too deeply.");
	else if (declarations + count > XML_ATTRIBUTES_MAX)
		refuse(parser, true, "An XML element has too many attributes.");
	else if (arena_used(parser->arena) > XML_TREE_MAX)
		refuse(parser, true, "The XML has too many elements.");
	else if (uri && strcmp((const char *)uri, NS_XML) == 0)
		refuse(parser, false, "An element has the prefix \"xml\".");
	if (parser->fault)
		return;
	node = new_node(parser, uri, local);
	add_attributes(parser, node, attributes, count);
	*parser->links[parser->depth] = node;
	parser->links[parser->depth] = &node->next;
	parser->open[parser->depth++] = node;
	parser->links[parser->depth] = &node->children;
	parser->text_owner = &node->text;
}

static void on_end(void *arg, const xmlChar *local unused_arg,
		   const xmlChar *prefix unused_arg,
		   const xmlChar *uri unused_arg)
{
	struct xml_parser *parser = arg;

	if (parser->fault)
		return;
	end_text(parser);
	parser->text_owner = &parser->open[--parser->depth]->tail;
}

static void on_text(void *arg, const xmlChar *text, int len)
{
	struct xml_parser *parser = arg;

	buf_add(&parser->text, text, (size_t)len);
	parser->unreported = 0;
}

static void on_doctype(void *arg, const xmlChar *name unused_arg,
		       const xmlChar *public_id unused_arg,
		       const xmlChar *system_id unused_arg)
{
	struct xml_parser *parser = arg;

	refuse(parser, false, "A DOCTYPE is not allowed.");
	xmlStopParser(parser->context);
}

static void ignore_error(void *arg unused_arg, const char *format unused_arg,
			 ...)
{
}

struct xml_parser *xml_parser_new(struct arena *arena)
{
	struct xml_parser *parser = mem_zalloc(1, sizeof(*parser));
	xmlSAXHandler handler = {
		.initialized = XML_SAX2_MAGIC,
		.startElementNs = on_start,
		.endElementNs = on_end,
		.characters = on_text,
		.ignorableWhitespace = on_text,
		.cdataBlock = on_text,
		.internalSubset = on_doctype,
	};

	/* For this thread; the default writes to the standard error. */
	xmlSetGenericErrorFunc(NULL, ignore_error);
	parser->arena = arena;
	parser->links[0] = &parser->root;
	parser->last_ns = "";
	parser->context =
		xmlCreatePushParserCtxt(&handler, parser, NULL, 0, NULL);
	MUST(parser->context);
	xmlCtxtUseOptions(parser->context, XML_PARSE_NONET | XML_PARSE_NOERROR |
						   XML_PARSE_NOWARNING |
						   XML_PARSE_IGNORE_ENC);
	return parser;
}

void xml_parser_free(struct xml_parser **parserp)
{
	struct xml_parser *parser = *parserp;

	if (!parser)
		return;
	*parserp = NULL;
	xmlFreeDoc(parser->context->myDoc);
	xmlFreeParserCtxt(parser->context);
	xmlResetLastError(); /* it quotes the text */
	buf_fini(&parser->text);
	mem_free(parser);
}

static void refuse_malformed(struct xml_parser *parser)
{
	const xmlError *error = xmlCtxtGetLastError(parser->context);
	struct slice text =
		slice_str(error && error->message ? error->message : "");

	refuse(parser, false,
	       arena_printf(parser->arena,
			    "The XML is malformed in line %d: %.*s",
			    error ? error->line : 1,
			    SLICE_FMT(slice_first(slice_cut(&text, '\n'),
						  XML_NAME_MAX))));
}

static void parse(struct xml_parser *parser, struct slice piece, bool last)
{
	int code;

	PLANTED_BUG("xml", piece);
	parser->unreported += piece.len;
	code = xmlParseChunk(parser->context, (const char *)piece.data,
			     (int)piece.len, last);
	if (parser->fault)
		return;
	if (code || !parser->context->wellFormed ||
	    !parser->context->nsWellFormed ||
	    (last && (!parser->root || parser->depth > 0)))
		refuse_malformed(parser);
	else if (parser->unreported > XML_TAG_MAX)
		refuse(parser, true, "An XML tag or comment is too long.");
}

bool xml_parser_feed(struct xml_parser *parser, struct slice data)
{
	while (data.len > 0 && !parser->fault) {
		struct slice piece = slice_first(data, PIECE_MAX);

		parse(parser, piece, false);
		data = slice_from(data, piece.len);
	}
	return !parser->fault;
}

const struct xml_node *xml_parser_end(struct xml_parser *parser)
{
	if (!parser->fault)
		parse(parser, SLICE_NONE, true);
	return parser->fault ? NULL : parser->root;
}

const char *xml_parser_fault(const struct xml_parser *parser, bool *too_large_r)
{
	*too_large_r = parser->too_large;
	return parser->fault;
}

size_t xml_parser_pending(const struct xml_parser *parser)
{
	return parser->text.cap;
}

const struct xml_node *xml_parse(struct slice text, struct arena *arena)
{
	struct xml_parser *parser = xml_parser_new(arena);
	const struct xml_node *root =
		xml_parser_feed(parser, text) ? xml_parser_end(parser) : NULL;

	xml_parser_free(&parser);
	return root;
}

bool xml_is_element(struct slice text)
{
	struct arena arena = { 0 };
	bool valid = xml_parse(text, &arena) != NULL;

	arena_fini(&arena);
	return valid;
}

/* ---- the tree ---- */

bool xml_is(const struct xml_node *node, const char *ns, const char *name)
{
	return node && strcmp(node->name, name) == 0 &&
	       (!ns || strcmp(node->ns, ns) == 0);
}

const struct xml_node *xml_child(const struct xml_node *node, const char *ns,
				 const char *name)
{
	if (!node)
		return NULL;
	XML_FOREACH (node, child)
		if (xml_is(child, ns, name))
			return child;
	return NULL;
}

size_t xml_count(const struct xml_node *node)
{
	size_t count = 0;

	XML_FOREACH (node, child)
		count++;
	return count;
}

struct slice xml_attribute(const struct xml_node *node, const char *name)
{
	for (const struct xml_node *at = node->attributes; at; at = at->next)
		if (xml_is(at, "", name))
			return at->text;
	return SLICE_LIT("");
}
