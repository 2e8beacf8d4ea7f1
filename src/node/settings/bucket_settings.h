/*
 * The settings of an S3 bucket, and of `objects` and `backup`, which have one.
 * Strings are owned; NULL: not set.
 */
#ifndef NODE_BUCKET_SETTINGS_H
#define NODE_BUCKET_SETTINGS_H

#include <stdint.h>

struct settings_bucket {
	char *url; /* NULL: the feature is off */
	char *credentials_file;
	char *key_file;
	char *ca_file;
};

struct settings_objects {
	struct settings_bucket bucket;
	uint64_t after_ms;
	uint64_t cache; /* bytes */
};

struct settings_backup {
	struct settings_bucket bucket;
	uint64_t every_ms;
	uint64_t keep_ms;
};

void bucket_settings_fini(struct settings_bucket *bucket);

/* `section` is the name before the dot, such as "objects". Reads no file. */
void bucket_settings_check(
	const struct settings_bucket *bucket, const char *section,
	void (*fault)(void *arg, const char *key, const char *text), void *arg);

#endif
