/*
 * Reads the users' own passwords for a migration (passwords.h).
 */
#include "cmd/migrate/passwords.h"

#include <stdio.h>

#include "base/digest.h"
#include "base/letter_case.h"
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

json_t *migrate_passwords_read(const char *path)
{
	const struct user_file_options csv = { .format = USER_FILE_CSV };
	json_t *passwords = json_object();
	struct user_file file = { 0 };
	struct buf bytes = { 0 };
	struct user_line line;
	const char *why = ctl_read_user_file(path, &bytes);
	bool good = true;

	if (!why)
		why = user_file_open(&file, buf_slice(&bytes), &csv);
	while (!why && user_file_next(&file, 0, &line)) {
		const char *fault = add_line(passwords, &line);

		if (fault)
			(void)fprintf(stderr, "murderctl: %s:%u: %s\n", path,
				      line.number, fault);
		good = good && !fault;
	}
	if (!why && good && json_object_size(passwords) == 0)
		why = "it has no users";
	if (why)
		(void)fprintf(stderr, "murderctl: %s: %s\n", path, why);
	user_file_close(&file);
	secret_fini(&bytes);
	if (good && !why)
		return passwords;
	json_decref(passwords);
	return NULL;
}
