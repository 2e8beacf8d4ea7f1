/*
 * Reads the users' own passwords for a migration (passwords.h).
 */
#include "cmd/migrate/passwords.h"

#include <stdio.h>

#include "auth/hash.h"
#include "base/digest.h"
#include "base/text/letter_case.h"
#include "cmd/ctl.h"
#include "formats/user_file.h"

json_t *migrate_password_of(const json_t *passwords, const char *user)
{
	struct buf key = { 0 };
	const json_t *entry;

	if (!passwords || !user)
		return NULL;
	letter_case_fold(slice_str(user), &key);
	entry = json_object_get(passwords, buf_cstr(&key));
	buf_fini(&key);
	return json_object_get(entry, "password");
}

/* Returns NULL, or what is wrong with the line. */
static const char *add_line(json_t *passwords, const struct user_line *line)
{
	const char *why = NULL;
	struct buf key = { 0 };

	if (line->error || line->skipped)
		return line->error ? line->error : line->skipped;
	if (line->name.len == 0 || line->password.len == 0)
		return "it needs a user and a password in plain text";
	letter_case_fold(line->name, &key);
	if (json_object_get(passwords, buf_cstr(&key)))
		why = "an earlier line has the same user";
	else if (json_object_set_new(
			 passwords, buf_cstr(&key),
			 json_pack("{s:s%, s:s%}", "name",
				   (const char *)line->name.data,
				   line->name.len, "password",
				   (const char *)line->password.data,
				   line->password.len)))
		why = "it is not text";
	buf_fini(&key);
	return why;
}

/* The same for a line whose password may have a scheme, as in {PLAIN}secret. */
static const char *add_decoded(json_t *passwords, struct user_line line)
{
	struct slice text = line.password.len > 0 ? line.password : line.hash;
	struct auth_hash hash = { 0 };
	const char *why;

	if (auth_hash_is_marked(text) &&
	    !auth_hash_parse(text, SLICE_NONE, &hash))
		line.password = hash.kind == AUTH_HASH_PLAIN
					? buf_slice(&hash.text)
					: SLICE_NONE;
	why = add_line(passwords, &line);
	auth_hash_fini(&hash);
	return why;
}

/* A file of no other format is CSV without a header. */
static const char *open_file(struct user_file *file, struct slice bytes)
{
	struct user_file_options options = { .format = USER_FILE_AUTO };

	if (!user_file_open(file, bytes, &options))
		return NULL;
	user_file_close(file);
	options.format = USER_FILE_CSV;
	return user_file_open(file, bytes, &options);
}

json_t *migrate_passwords_read(const char *path)
{
	json_t *passwords = json_object();
	struct user_file file = { 0 };
	struct buf bytes = { 0 };
	struct user_line line;
	struct text_fault unread;
	const char *why = ctl_read_user_file(path, &bytes, &unread);
	bool good = true;

	if (!why)
		why = open_file(&file, buf_slice(&bytes));
	while (!why && user_file_next(&file, 0, &line)) {
		const char *fault = add_decoded(passwords, line);

		if (fault)
			(void)tell("%s:%u: %s", path, line.number, fault);
		good = good && !fault;
	}
	if (!why && good && json_object_size(passwords) == 0)
		why = "it has no users";
	if (why)
		(void)tell("%s: %s", path, why);
	user_file_close(&file);
	secret_fini(&bytes);
	if (good && !why)
		return passwords;
	json_decref(passwords);
	return NULL;
}
