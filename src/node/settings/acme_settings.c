/*
 * Checks of the settings tls.acme (acme_settings.h).
 */
#include "node/settings/acme_settings.h"

#include <strings.h>

#include "base/buf.h"
#include "io/net/http_client.h"

#define HOST_NAME_LEN_MAX 253 /* RFC 1035 section 2.3.4 */
#define LABEL_LEN_MAX 63

static bool is_host_name(const char *name)
{
	struct slice rest = slice_str(name), label;
	uint64_t number;

	if (rest.len > HOST_NAME_LEN_MAX ||
	    slice_has_suffix(rest, SLICE_LIT(".")) ||
	    name[strspn(name, "abcdefghijklmnopqrstuvwxyz"
			      "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.")])
		return false;
	do {
		label = slice_cut(&rest, '.');
		if (label.len == 0 || label.len > LABEL_LEN_MAX)
			return false;
	} while (rest.len > 0);
	return !slice_to_u64(label, UINT64_MAX, &number);
}

static const char *name_fault(const struct settings_domains *names, unsigned at)
{
	const char *name = names->at[at];

	if (strchr(name, '*'))
		return "HTTP-01 cannot validate a wildcard";
	if (!is_host_name(name))
		return "it needs host names in ASCII, like "
		       "\"imap.example.org\"";
	for (unsigned i = 0; i < at; i++)
		if (strcasecmp(names->at[i], name) == 0)
			return "it is listed twice";
	return NULL;
}

static void check_names(const struct settings_domains *names,
			settings_fault *fault, void *arg)
{
	struct buf text = { 0 };

	if (names->count > ACME_NAMES_MAX)
		buf_printf(&text, "has more than %d names", ACME_NAMES_MAX);
	for (unsigned i = 0; i < names->count && text.len == 0; i++) {
		const char *why = name_fault(names, i);

		if (why)
			buf_printf(&text, "has a bad name at position %u: %s",
				   i + 1, why);
	}
	if (text.len > 0)
		fault(arg, "tls.acme.names", buf_cstr(&text));
	buf_fini(&text);
}

static bool is_address(const char *text)
{
	const char *at = strchr(text, '@');

	for (const char *c = text; *c; c++)
		if (*c <= ' ' || *c > '~' || strchr(":,?<>", *c))
			return false;
	return at && at > text && is_host_name(at + 1);
}

void acme_settings_check(const struct settings *settings, settings_fault *fault,
			 void *arg)
{
	static const char key[] = "tls.acme.directory";
	const struct settings_acme *acme = &settings->tls_acme;

	check_names(&acme->names, fault, arg);
	if (acme->email && !is_address(acme->email))
		fault(arg, "tls.acme.email",
		      "needs one address, like \"postmaster@example.org\"");
	if (!acme->directory) {
		if (acme->names.count > 0)
			fault(arg, "tls.acme.names",
			      "also needs tls.acme.directory, the URL that "
			      "your certificate authority names");
		return;
	}
	if (io_http_url_fault(acme->directory) ||
	    strncasecmp(acme->directory, "https://", 8) != 0)
		fault(arg, key,
		      "needs a URL like \"https://host/directory\", without a "
		      "user name or password");
	if (acme->names.count == 0)
		fault(arg, key, "also needs tls.acme.names");
	if (!acme->agrees_to_terms)
		fault(arg, key,
		      "also needs tls.acme.agree_to_terms = true, once you "
		      "have read the authority's terms of service");
}
