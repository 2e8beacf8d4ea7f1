/*
 * Reads a whole file without stdio, whose buffer nobody wipes (text_file.h).
 */
#include "io/text_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/digest.h"
#include "base/panic.h"
#include "base/text/typed_text.h"
#include "io/sys.h"

#define PIPE_ROOM ((size_t)1 << 20) /* bytes reserved for an unknown size */
#define SECRET_FILE_MAX ((size_t)1 << 20) /* bytes */

struct text_fault text_fault_of(int errnum)
{
	struct text_fault fault = { .errnum = errnum };

	(void)snprintf(fault.why, sizeof(fault.why), "%s", sys_text(errnum));
	return fault;
}

enum err text_fault_err(const struct text_fault *fault)
{
	if (fault->errnum == EFBIG || fault->errnum == EILSEQ ||
	    fault->errnum == ENODATA)
		return ERR_INVALID;
	return fault->errnum ? sys_err(fault->errnum) : ERR_NONE;
}

/* Returns an errno. */
static int read_to_end(int fd, size_t max, struct buf *out)
{
	struct stat status;
	size_t expected = fstat(fd, &status) == 0 && S_ISREG(status.st_mode)
				  ? (size_t)status.st_size
				  : PIPE_ROOM;

	MUST(out->len == 0);
	(void)buf_reserve(out, (expected < max ? expected : max) + 1);
	while (out->len <= max) {
		uint8_t *room = buf_reserve(out, 1);
		ssize_t got = read(fd, room, out->cap - out->len);

		if (got == 0)
			return 0;
		if (got > 0)
			out->len += (size_t)got;
		else if (errno != EINTR)
			return errno;
	}
	return EFBIG;
}

static struct text_fault decode(struct buf *bytes)
{
	struct text_fault fault = { 0 };
	struct slice text = buf_slice(bytes);
	struct buf converted = { 0 };
	unsigned bad_line = typed_text_decode(&text, "UTF-8", &converted);

	if (converted.data) {
		secret_fini(bytes);
		*bytes = converted;
	} else {
		buf_drop(bytes, bytes->len - text.len);
	}
	if (bad_line > 0) {
		fault.errnum = EILSEQ;
		(void)snprintf(fault.why, sizeof(fault.why),
			       "line %u has damaged text; save it as UTF-8",
			       bad_line);
	}
	return fault;
}

struct text_fault text_file_read_open(int fd, size_t max, struct buf *text_r)
{
	int errnum = read_to_end(fd, max, text_r);

	return errnum ? text_fault_of(errnum) : decode(text_r);
}

struct text_fault text_file_read_bytes(const char *path, size_t max,
				       struct buf *bytes_r)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	int errnum = fd < 0 ? errno : read_to_end(fd, max, bytes_r);

	if (fd >= 0)
		(void)close(fd);
	return text_fault_of(errnum);
}

struct text_fault text_file_read(const char *path, size_t max,
				 struct buf *text_r)
{
	struct text_fault fault = text_file_read_bytes(path, max, text_r);

	return fault.errnum ? fault : decode(text_r);
}

struct text_fault text_file_read_argument(const char *path, size_t max,
					  struct buf *text_r)
{
	return strcmp(path, "-") == 0
		       ? text_file_read_open(STDIN_FILENO, max, text_r)
		       : text_file_read(path, max, text_r);
}

struct text_fault text_file_read_secret(const char *path, struct buf *secret_r)
{
	struct text_fault fault =
		text_file_read(path, SECRET_FILE_MAX, secret_r);
	struct slice lines = buf_slice(secret_r);
	struct slice first = slice_cut(&lines, '\n');

	(void)slice_cut_end(&first, '\r');
	secret_r->len = fault.errnum ? 0 : first.len;
	if (!fault.errnum && first.len == 0)
		return (struct text_fault){ ENODATA,
					    "the first line is empty" };
	return fault;
}
