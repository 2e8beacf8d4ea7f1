/*
 * The text of PEM files (tls_file.h).
 */
#include "io/tls/tls_file.h"

#include <errno.h>
#include <openssl/err.h>
#include <time.h>
#include <unistd.h>

#include "io/root_files.h"
#include "io/sys.h"
#include "io/text_file.h"
#include "io/tls/tls_ssl.h"

/* Bytes. The bundle of all public roots has a quarter of this. */
#define PEM_FILE_MAX ((size_t)1024 * 1024)

enum err tls_file_read(const char *what, const char *path, struct buf *why,
		       struct buf *out)
{
	int fd = io_root_files_open(path);
	struct text_fault fault;

	if (fd < 0) {
		fault = text_fault_of(errno);
	} else {
		fault = text_file_read_open(fd, PEM_FILE_MAX, out);
		(void)close(fd);
	}
	if (!fault.errnum)
		return ERR_NONE;
	buf_printf(why, "cannot use %s %s: %s", what, path, fault.why);
	return text_fault_err(&fault);
}

void tls_error_text(struct buf *out)
{
	unsigned long code = ERR_get_error();
	const char *reason = ERR_reason_error_string(code);
	char number[32];

	if (ERR_SYSTEM_ERROR(code))
		reason = sys_text(ERR_GET_REASON(code));
	if (code != 0 && !reason) {
		ERR_error_string_n(code, number, sizeof(number));
		reason = number;
	}
	buf_add_str(out, reason ? reason : "unknown TLS error");
	ERR_clear_error();
}

uint64_t tls_time_ms(const ASN1_TIME *date)
{
	struct tm utc;
	time_t seconds;

	if (ASN1_TIME_to_tm(date, &utc) != 1)
		return 1;
	seconds = timegm(&utc);
	return seconds > 0 ? (uint64_t)seconds * 1000 : 1;
}
