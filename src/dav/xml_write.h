/*
 * Writes XML that is well-formed whatever bytes it is given.
 *
 * The root of each response declares the prefixes of XML_PREFIXES, and no
 * default namespace. An element of any other namespace declares its own.
 */
#ifndef DAV_XML_WRITE_H
#define DAV_XML_WRITE_H

#include "base/buf.h"
#include "dav/xml.h"

#define XML_PROLOG "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n"
#define XML_PREFIXES                                   \
	" xmlns:D=\"" NS_DAV "\" xmlns:C=\"" NS_CALDAV \
	"\" xmlns:CR=\"" NS_CARDDAV "\" xmlns:CS=\"" NS_CALENDARSERVER "\""

/* Appends a string literal. */
#define XML_ADD(out, literal) buf_add_slice(out, SLICE_LIT(literal))

/* Appends escaped text. What XML cannot carry becomes U+FFFD. */
void xml_add_text(struct slice text, struct buf *out);

/* The same for about `max` bytes, which it takes off `rest`. */
void xml_add_some_text(struct slice *rest, size_t max, struct buf *out);

/* Appends a start tag without its ">", and an end tag. */
void xml_add_start(const char *ns, const char *name, struct buf *out);
void xml_add_end(const char *ns, const char *name, struct buf *out);

/*
 * Appends the content of an element in a form that needs no outer namespace
 * declarations. It stops early once `out` is longer than `max`.
 */
void xml_add_content(const struct xml_node *node, size_t max, struct buf *out);

/* Appends the text that xml_add_text has turned into `escaped`. */
void xml_unescape(struct slice escaped, struct buf *out);

#endif
