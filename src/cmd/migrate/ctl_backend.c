/*
 * murderctl backend: reads the CA file, and prints the results.
 */
#include <stdio.h>
#include <string.h>

#include "cmd/ctl.h"
#include "cmd/ctl_listing.h"
#include "cmd/ctl_printable.h"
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
		fprintf(stderr, "murderctl: --ca %s: %s\n", path,
			fault.errnum
				? fault.why
				: "the file has no certificate in PEM format");
	buf_fini(&text);
	buf_fini(&pem);
	return value != NULL;
}

static const struct ctl_column backends_columns[] = {
	{ "backend", -12, .text = "{name}" },
	{ "imap", -21, .text = "{imap}" },
	{ "lmtp", -21, .text = "{lmtp}", .if_none = "-" },
	{ "tls", -8, .text = "{tls}" },
	{ "proxy user", -10, .text = "{user}", .if_none = "-" },
	{ "users", 5, .text = "{#users}" },
	{ .text = "{?default|default}", .optional = true },
	{ 0 },
};

const struct ctl_listing ctl_listing_backends = {
	.key = "backends",
	.if_empty = "no backends",
	.columns = backends_columns,
};

static void print_verdict(const json_t *backend, const char *key,
			  const char *label)
{
	const json_t *verdict = json_object_get(backend, key);
	const char *word = field_flag(verdict, "warning") ? "warning" : "ok";

	if (!verdict)
		return;
	printf("  %s: %s: ", label,
	       field_flag(verdict, "ok") ? word : "FAILED");
	ctl_printable_put(slice_str(ctl_text(verdict, "text")), stdout);
	printf("\n");
}

static void print_lines(const json_t *lines)
{
	for (size_t i = 0; i < json_array_size(lines); i++)
		printf("%s%s\n", i == 0 ? "\n" : "",
		       json_string_value(json_array_get(lines, i)));
}

void ctl_print_backend_check(const json_t *result)
{
	const json_t *backends = json_object_get(result, "backends");
	const json_t *backend;

	if (!json_array_size(backends))
		printf("no backends\n");
	FIELD_EACH (backends, backend) {
		printf("backend %s\n", ctl_text(backend, "name"));
		print_verdict(backend, "imap", "IMAP");
		print_verdict(backend, "lmtp", "LMTP");
		print_verdict(backend, "pop3", "POP3");
		print_verdict(backend, "sieve", "ManageSieve");
		print_lines(json_object_get(backend, "dovecot_lines"));
	}
}
