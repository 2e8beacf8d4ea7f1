/*
 * As much XML as S3's replies use: elements, text and character references.
 * Attributes are skipped. Pure.
 */
#ifndef IO_S3_XML_H
#define IO_S3_XML_H

#include "base/buf.h"

struct s3_element {
	struct slice name;
	struct slice content; /* all between its tags */
};

/*
 * Takes the next whole element from `*in`. False: there is none. `*in` is then
 * empty, unless it is malformed or cut short.
 */
must_use bool s3_xml_next(struct slice *in, struct s3_element *element_r);

/* Appends the decoded `content`. False: it is not plain text. */
must_use bool s3_xml_text(struct slice content, struct buf *out);

/* The content of the first element of that name in `in`; or an empty slice. */
struct slice s3_xml_find(struct slice in, const char *name);

#endif
