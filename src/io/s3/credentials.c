/*
 * Settings that name another source of credentials, such as role_arn and
 * credential_process, are skipped like all unknown ones.
 */
#include "io/s3/credentials.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "io/key_file.h"
#include "io/s3/address.h"

#define DEFAULT SLICE_LIT("default")
#define KEY_ID "aws_access_key_id"
#define SECRET "aws_secret_access_key"

const char *const s3_variables[] = {
	"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN",
	"AWS_REGION",        "AWS_DEFAULT_REGION",    NULL,
};

struct reader {
	struct slice rest;
	unsigned line;
	const char *fault;
	struct slice profile;
	struct slice name;
	struct slice value;
};

static struct reader reader_of(struct slice text)
{
	return (struct reader){ .rest = text, .profile = DEFAULT };
}

/* A comment starts a line or follows a space: a secret may contain '#'. */
static struct slice without_comment(struct slice line)
{
	for (size_t i = 0; i < line.len; i++)
		if ((line.data[i] == '#' || line.data[i] == ';') &&
		    (i == 0 || line.data[i - 1] == ' ' ||
		     line.data[i - 1] == '\t'))
			return slice_trim(slice_first(line, i));
	return slice_trim(line);
}

static struct slice unquoted(struct slice value)
{
	if (value.len >= 2 && (value.data[0] == '"' || value.data[0] == '\'') &&
	    value.data[value.len - 1] == value.data[0])
		return slice_of(value.data + 1, value.len - 2);
	return value;
}

/* False: the end, or a `fault`. */
static bool next_setting(struct reader *reader)
{
	while (reader->rest.len > 0 && !reader->fault) {
		struct slice line =
			without_comment(slice_cut(&reader->rest, '\n'));

		reader->line++;
		if (line.len == 0)
			continue;
		if (line.data[0] == '[' && slice_cut_end(&line, ']')) {
			reader->profile = slice_trim(slice_from(line, 1));
		} else if (slice_find(line, '=') == line.len) {
			reader->fault = "expected [profile] or name = value";
		} else {
			reader->name = slice_trim(slice_cut(&line, '='));
			reader->value = unquoted(slice_trim(line));
			return true;
		}
	}
	return false;
}

static bool is_named(const struct reader *reader, const char *name)
{
	return slice_eq_nocase(reader->name, slice_str(name));
}

/* False: several have a key, and none of them is the default. */
static bool choose_profile(struct slice text, struct slice *profile_r)
{
	struct reader reader = reader_of(text);
	unsigned count = 0;

	*profile_r = DEFAULT;
	while (next_setting(&reader)) {
		if (!is_named(&reader, KEY_ID))
			continue;
		count += !slice_eq(reader.profile, *profile_r);
		*profile_r = reader.profile;
		if (slice_eq(reader.profile, DEFAULT))
			return true;
	}
	return count <= 1;
}

static bool is_visible(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] <= ' ' || text.data[i] > '~')
			return false;
	return true;
}

/* Returns what is wrong with the value, or NULL. */
static const char *fill(struct s3_credentials *credentials, struct buf *field,
			struct slice value)
{
	if (field->len > 0)
		return "the profile already has this setting";
	if (!is_visible(value))
		return "the value must be ASCII without spaces";
	if (field == &credentials->region &&
	    (value.len > S3_REGION_MAX || !s3_is_plain(value, "-._")))
		return "expected a region like eu-west-1";
	/* With room for buf_cstr, which would leave a copy if it moved. */
	(void)buf_reserve(field, value.len + 1);
	buf_add_slice(field, value);
	return NULL;
}

static const char *take(struct s3_credentials *credentials,
			const struct reader *reader)
{
	struct buf *field;

	if (is_named(reader, KEY_ID))
		field = &credentials->key_id;
	else if (is_named(reader, SECRET))
		field = &credentials->secret;
	else if (is_named(reader, "aws_session_token"))
		field = &credentials->token;
	else if (is_named(reader, "region"))
		field = &credentials->region;
	else
		return NULL;
	return fill(credentials, field, reader->value);
}

bool s3_credentials_parse(struct s3_credentials *credentials, const char *path,
			  struct slice text, struct buf *why)
{
	struct reader reader = reader_of(text);
	struct slice profile;

	if (!choose_profile(text, &profile)) {
		buf_printf(why, "%s has several profiles: name one [default]",
			   path);
		return false;
	}
	while (next_setting(&reader))
		if (slice_eq(reader.profile, profile))
			reader.fault = take(credentials, &reader);
	if (reader.fault)
		buf_printf(why, "%s:%u: %s", path, reader.line, reader.fault);
	else if (credentials->key_id.len == 0)
		buf_printf(why, "%s lacks " KEY_ID, path);
	else if (credentials->secret.len == 0)
		buf_printf(why, "%s lacks " SECRET, path);
	else
		return true;
	return false;
}

static bool read_variables(struct s3_credentials *credentials, struct buf *why)
{
	struct buf *const fields[ARRAY_LEN(s3_variables) - 1] = {
		&credentials->key_id, &credentials->secret, &credentials->token,
		&credentials->region, &credentials->region,
	};

	for (size_t i = 0; i < ARRAY_LEN(fields); i++) {
		const char *value = getenv(s3_variables[i]), *fault;

		if (!value || fields[i]->len > 0)
			continue;
		fault = fill(credentials, fields[i],
			     slice_trim(slice_str(value)));
		if (fault) {
			buf_printf(why, "%s: %s", s3_variables[i], fault);
			return false;
		}
	}
	if (credentials->key_id.len > 0 && credentials->secret.len > 0)
		return true;
	buf_printf(why, "%s is not set, and no credentials file is named",
		   s3_variables[credentials->key_id.len > 0]);
	return false;
}

bool s3_credentials_read(struct s3_credentials *credentials, const char *path,
			 struct buf *why)
{
	struct buf text = { 0 };
	struct stat status;
	bool good;

	if (!path)
		return read_variables(credentials, why);
	/* A pipe could be read only once, and might block for ever. */
	if (stat(path, &status) == 0 && !S_ISREG(status.st_mode)) {
		buf_printf(why, "%s is not a regular file", path);
		return false;
	}
	good = key_file_read_text(path, &text, why) &&
	       s3_credentials_parse(credentials, path, buf_slice(&text), why);
	secret_fini(&text);
	return good;
}

void s3_credentials_fini(struct s3_credentials *credentials)
{
	secret_fini(&credentials->key_id);
	secret_fini(&credentials->secret);
	secret_fini(&credentials->token);
	buf_fini(&credentials->region);
}

bool s3_credentials_check(const char *path, char why[S3_WHY_SIZE])
{
	struct s3_credentials credentials = { 0 };
	struct buf text = { 0 };
	bool good = s3_credentials_read(&credentials, path, &text);

	(void)snprintf(why, S3_WHY_SIZE, "%s", buf_cstr(&text));
	s3_credentials_fini(&credentials);
	buf_fini(&text);
	return good;
}
