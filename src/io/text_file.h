/*
 * Reads the files that people type: settings, lists, scripts, passwords and
 * keys. They may be pipes, and reading blocks.
 *
 * Each function fills an empty buffer, which the caller frees after a failure
 * too. Wiping it leaves no copy of a secret, unless a pipe gave over 1 MiB.
 */
#ifndef IO_TEXT_FILE_H
#define IO_TEXT_FILE_H

#include "base/attr.h"
#include "base/buf.h"
#include "base/err.h"

struct text_fault {
	int errnum;   /* 0: none. EFBIG: over `max`; EILSEQ: bad bytes */
	char why[64]; /* follows the path in a message */
};

struct text_fault text_fault_of(int errnum);

/* ERR_INVALID if the content is at fault; else as sys_err. */
enum err text_fault_err(const struct text_fault *fault);

/* The file of at most `max` bytes, decoded by base/text/typed_text.h. */
must_use struct text_fault text_file_read(const char *path, size_t max,
					  struct buf *text_r);

/* The same for a path from the command line, where "-" is standard input. */
must_use struct text_fault text_file_read_argument(const char *path, size_t max,
						   struct buf *text_r);

/* The first line, without its end. ENODATA: it is empty. */
must_use struct text_fault text_file_read_secret(const char *path,
						 struct buf *secret_r);

/* Not decoded: for a binary file, or one whose bytes nodes compare. */
must_use struct text_fault text_file_read_bytes(const char *path, size_t max,
						struct buf *bytes_r);

/* The same as text_file_read, from a descriptor that stays open. */
must_use struct text_fault text_file_read_open(int fd, size_t max,
					       struct buf *text_r);

#endif
