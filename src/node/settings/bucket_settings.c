/*
 * Checks of the settings in bucket_settings.h.
 */
#include "node/settings/bucket_settings.h"

#include "io/s3/s3.h"
#include "node/settings/settings.h"

struct check {
	const char *section;
	settings_fault *fault;
	void *arg;
};

static void report(const struct check *check, const char *name,
		   const char *text)
{
	struct buf key = { 0 };

	buf_printf(&key, "%s.%s", check->section, name);
	check->fault(check->arg, buf_cstr(&key), text);
	buf_fini(&key);
}

void bucket_settings_check(const struct settings_bucket *bucket,
			   const char *section, settings_fault *fault,
			   void *arg)
{
	const struct check check = { section, fault, arg };

	/* A fault is shown only at a setting that the file has. */
	if (!bucket->url) {
		if (bucket->credentials_file || bucket->key_file)
			report(&check,
			       bucket->key_file ? "key_file"
						: "credentials_file",
			       "needs a url beside it, like "
			       "\"https://s3.example.org/mail\"");
		return;
	}
	if (s3_url_fault(bucket->url))
		report(&check, "url", s3_url_fault(bucket->url));
	if (!bucket->key_file)
		report(&check, "url",
		       "needs a key_file beside it, as made by `openssl rand "
		       "-hex 32`");
}
