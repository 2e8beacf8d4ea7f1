/*
 * Apple Mail's .emlx file: a line with the size of the message, the message,
 * and an XML property list with its flags and its time of arrival.
 */
#ifndef FORMATS_EMLX_H
#define FORMATS_EMLX_H

#include <stdint.h>

#include "base/attr.h"
#include "base/err.h"
#include "formats/flags.h"

struct emlx {
	struct slice message; /* borrowed */
	uint64_t bits;        /* for emlx_flags */
	int64_t date_s;       /* 0: unknown */
};

/*
 * ERR_SYNTAX: the first line is no size. ERR_END: the file is shorter than
 * that size.
 */
must_use enum err emlx_parse(struct slice text, struct emlx *emlx_r);

/* Adds the flags of the message. */
void emlx_flags(const struct emlx *emlx, struct format_flags *flags);

#endif
