/*
 * murderctl backend: reads the CA file.
 */
#include <stdio.h>
#include <string.h>

#include "cmd/ctl.h"
#include "io/text_file.h"

#define CA_FILE_MAX ((size_t)512 * 1024) /* bytes; the daemon takes less */

/* A private key in the same file must not reach the directory. */
static void add_certificates(const char *text, struct buf *out)
{
	static const char last[] = "-----END CERTIFICATE-----";
	const char *begin;
	const char *end;

	while ((begin = strstr(text, "-----BEGIN CERTIFICATE-----")) != NULL &&
	       (end = strstr(begin, last)) != NULL) {
		text = end + strlen(last);
		buf_add(out, begin, (size_t)(text - begin));
		buf_add_octet(out, '\n');
	}
}

bool ctl_add_ca(json_t *args, const char *path)
{
	struct buf text = { 0 };
	struct buf pem = { 0 };
	struct text_fault fault = { 0 };
	json_t *value = NULL;

	if (*path)
		fault = text_file_read(path, CA_FILE_MAX, &text);
	add_certificates(buf_cstr(&text), &pem);
	if (!fault.errnum && (pem.len > 0 || !*path))
		value = json_string(buf_cstr(&pem));
	if (value)
		field_set(args, "ca", value);
	else
		(void)tell(
			"--ca %s: %s", path,
			fault.errnum
				? fault.why
				: "the file has no certificate in PEM format");
	buf_fini(&text);
	buf_fini(&pem);
	return value != NULL;
}
