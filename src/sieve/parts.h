/*
 * The bytes and the MIME parts of the message, for the interpreter. They are
 * read from the host in pieces, so a run never holds a large message whole.
 */
#ifndef SIEVE_PARTS_H
#define SIEVE_PARTS_H

#include "mail/decode.h"
#include "sieve/run.h"

#define SIEVE_PART_WORK 50 /* to look at one part */

/* parts.c */

/* The root of the parts. NULL: the run has halted, perhaps at a MIME limit. */
const struct mime_part *sieve_parts(struct sieve_run *run);

/* The same for `header` followed by a range. Offsets count from `header`. */
struct mime_part *sieve_parse_range(struct sieve_run *run, struct slice header,
				    uint64_t begin, uint64_t end);

/* `wanted` is "text/html", "text", or empty for any. */
bool sieve_part_has_type(const struct mime_part *part, struct slice wanted);
bool sieve_part_is_html(const struct mime_part *part);

/* Reads a range of the message. */
struct sieve_reader {
	struct sieve_run *run;
	uint64_t offset;
	uint64_t end;
	bool decodes;
	struct mail_decoder decoder;
	struct mail_converter *converter; /* or NULL */
	struct buf bytes;
};

/* The bytes as they are; or the decoded content of a leaf. */
struct sieve_reader sieve_read_range(struct sieve_run *run, uint64_t begin,
				     uint64_t end);
struct sieve_reader sieve_read_leaf(struct sieve_run *run,
				    const struct mime_part *part);
void sieve_reader_fini(struct sieve_reader *reader);

/* Appends the next piece. False: there was none, or the run has halted. */
bool sieve_reader_next(struct sieve_reader *reader, struct buf *out);

/* Appends the rest. More than SIEVE_PART_MAX fails the script. */
void sieve_reader_all(struct sieve_reader *reader, struct buf *out);

/* Replaces HTML by its text. True: it has unknown references (html.h). */
bool sieve_strip_html(struct sieve_run *run, struct buf *text,
		      bool drop_unknown);

/*
 * Appends the words of another reading that `text` lacks, unless `text` is
 * already too long for a variable.
 */
void sieve_merge_reading(struct sieve_run *run, struct buf *text,
			 struct slice other);

/*
 * The first characters of a part's text, until the next command. Empty if it is
 * no text. More than SIEVE_VALUE_MAX bytes fail the script. With `both`, HTML
 * with unknown references is merged with its reading without them.
 */
struct slice sieve_part_text(struct sieve_run *run,
			     const struct mime_part *part, uint64_t characters,
			     bool both);

/* mime_fields.c */

/* The headers that a test looks at, by its tags :mime and :anychild. */
struct sieve_scope {
	const struct mime_part *top; /* NULL: only one header */
	const struct mime_part *part;
};

/* Points run->header to the first of them. */
struct sieve_scope sieve_scope_begin(struct sieve_run *run,
				     const struct sieve_node *node);

/* To the next. False, at the end or if `done`: to that of the message again. */
bool sieve_scope_next(struct sieve_run *run, struct sieve_scope *scope,
		      bool done);

/* For "header" with :type, :subtype, :contenttype or :param. */
bool sieve_has_mime_option(const struct sieve_node *node);
void sieve_feed_mime_option(struct sieve_matcher *matcher,
			    struct sieve_field *field);

#endif
