/*
 * The settings of an S3 bucket; `objects` and `backup` each have one.
 * Strings are owned; NULL: not set.
 */
#ifndef NODE_BUCKET_SETTINGS_H
#define NODE_BUCKET_SETTINGS_H

struct settings_bucket {
	char *url; /* NULL: the feature is off */
	char *credentials_file;
	char *key_file;
	char *ca_file;
};

/* `section` is the name before the dot, such as "objects". Reads no file. */
void bucket_settings_check(
	const struct settings_bucket *bucket, const char *section,
	void (*fault)(void *arg, const char *key, const char *text), void *arg);

#endif
