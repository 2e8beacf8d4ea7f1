/*
 * Parses XML, as it arrives, into a small tree.
 *
 * A document with a DOCTYPE is refused, so there are no entities. It must be
 * UTF-8 or UTF-16, whatever it declares.
 */
#ifndef BASE_TEXT_XML_H
#define BASE_TEXT_XML_H

#include "base/arena.h"

#define XML_TREE_MAX (24u << 20) /* bytes of a tree */
#define XML_DEPTH_MAX 32
#define XML_ATTRIBUTES_MAX 32 /* of an element, with namespace declarations */
#define XML_NAME_MAX 200      /* bytes of a name, and of a namespace */
#define XML_TAG_MAX 32768     /* bytes of a tag or a comment */

#define NS_XML "http://www.w3.org/XML/1998/namespace"

/* An element or an attribute. Texts are UTF-8 without a 0 byte. */
struct xml_node {
	const char *ns; /* "" for none */
	const char *name;
	struct slice text; /* before the first child; an attribute's value */
	struct slice tail; /* between this element and the next tag */
	struct xml_node *attributes, *children, *next;
};

#define XML_FOREACH(parent, child)                                     \
	for (const struct xml_node *child = (parent)->children; child; \
	     child = child->next)

struct xml_parser;

/* Call it before this thread, or one that it starts, parses. */
void xml_init(void);

/* The tree is allocated in `arena`. */
struct xml_parser *xml_parser_new(struct arena *arena);

/* NULL is allowed. *parserp becomes NULL. */
void xml_parser_free(struct xml_parser **parserp);

/* False: the document is refused. */
must_use bool xml_parser_feed(struct xml_parser *parser, struct slice data);

/* The root element, or NULL if the document is refused. */
const struct xml_node *xml_parser_end(struct xml_parser *parser);

/* Why it was refused, in the arena. `too_large_r`: it is above a limit. */
const char *xml_parser_fault(const struct xml_parser *parser,
			     bool *too_large_r);

/* Bytes of text that it holds outside the arena. */
size_t xml_parser_pending(const struct xml_parser *parser);

/* The root element of a whole document, or NULL if it is refused. */
const struct xml_node *xml_parse(struct slice text, struct arena *arena);

/* Whether `text` is one element that this parser accepts. */
bool xml_is_element(struct slice text);

/* Whether the element has this name; false for NULL. `ns` NULL: any. */
bool xml_is(const struct xml_node *node, const char *ns, const char *name);

/* The first child with this name, or NULL, also if `node` is NULL. */
const struct xml_node *xml_child(const struct xml_node *node, const char *ns,
				 const char *name);

/* The number of child elements. */
size_t xml_count(const struct xml_node *node);

/* The value of an attribute without a namespace; empty if it is missing. */
struct slice xml_attribute(const struct xml_node *node, const char *name);

#endif
