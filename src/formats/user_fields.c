/*
 * Marks in place of passwords, and Dovecot's extra fields (user_fields.h).
 */
#include "formats/user_fields.h"

unsigned user_field_rank(struct slice text, const char *words)
{
	struct slice rest = slice_str(words);

	for (unsigned rank = 1; rest.len > 0; rank++)
		if (slice_eq_nocase(text, slice_cut(&rest, ' ')))
			return rank;
	return 0;
}

bool user_field_mentions(const char *text, const char *words)
{
	for (struct slice rest = slice_str(words); rest.len > 0;) {
		struct slice word = slice_cut(&rest, ' ');

		if (memmem(text, strlen(text), word.data, word.len))
			return true;
	}
	return false;
}

bool user_field_is_null(struct slice text)
{
	return user_field_rank(text, "NULL \\N (null) <null> [null]") != 0;
}

void user_field_ignore(struct user_file *file, struct slice name)
{
	struct slice rest = buf_slice(&file->ignored);

	if (name.len == 0 || rest.len > USER_FILE_IGNORED_MAX)
		return;
	while (rest.len > 0)
		if (slice_eq(slice_trim(slice_cut(&rest, ',')), name))
			return;
	buf_printf(&file->ignored, "%s%.*s", file->ignored.len ? ", " : "",
		   SLICE_FMT(name));
	if (file->ignored.len > USER_FILE_IGNORED_MAX)
		buf_add_str(&file->ignored, ", ...");
}

struct slice user_field_secret(struct slice text, struct user_line *line)
{
	bool locks = user_field_rank(text, "* ! !! !* *LK* *NP* *LOCKED*") != 0;

	if (!locks && !user_field_is_null(text))
		return text;
	line->no_password = true;
	line->no_login |= locks;
	return SLICE_NONE;
}

/* The marks that Linux, Solaris and FreeBSD put before a locked hash. */
static size_t lock_length(struct slice hash)
{
	static const char *const marks[] = { "!", "*LK*", "*LOCKED*" };

	for (size_t i = 0; i < ARRAY_LEN(marks); i++)
		if (slice_has_prefix(hash, slice_str(marks[i])))
			return strlen(marks[i]);
	return 0;
}

void user_field_hash(struct slice text, struct user_line *line)
{
	text = user_field_secret(text, line);
	while (lock_length(text) > 0) {
		text = slice_from(text, lock_length(text));
		line->no_login = true;
	}
	line->hash = user_field_secret(text, line);
	if (user_field_rank(text, "x"))
		line->error = "the password is in the shadow file: import that";
}

void user_field_quota_rule(struct user_file *file, struct slice rule,
			   struct user_line *line)
{
	if (!slice_eq(slice_cut(&rule, ':'), SLICE_LIT("*"))) {
		user_field_ignore(file, SLICE_LIT("quota rules for folders"));
		return;
	}
	while (rule.len > 0) {
		struct slice value = slice_cut(&rule, ':');
		struct slice key = slice_cut(&value, '=');
		uint64_t kib;

		if (user_field_rank(key, "storage") &&
		    slice_to_u64(value, UINT64_MAX, &kib))
			line->quota = slice_str(arena_printf(
				&file->arena, "%.*sK", SLICE_FMT(value)));
		else if (user_field_rank(key, "storage bytes"))
			line->quota = value;
		else if (user_field_rank(key, "messages"))
			line->quota_messages = value;
		else
			line->error = arena_printf(
				&file->arena,
				"the quota rule has \"%.*s\"; only storage, "
				"bytes and messages are supported",
				SLICE_FMT(key));
	}
}

/* Does the field make the line a login name for another account? */
static bool renames(struct slice key, struct slice value, struct slice name)
{
	struct slice domain = name;
	struct slice local = slice_cut(&domain, '@');

	if (user_field_rank(key, "user userdb_user"))
		return !slice_eq_nocase(value, name);
	if (user_field_rank(key, "username userdb_username"))
		return !slice_eq_nocase(value, local);
	return user_field_rank(key, "domain userdb_domain") &&
	       !slice_eq_nocase(value, domain);
}

/* Does a restriction follow a separator other than a space? */
static bool hides_restriction(struct slice text)
{
	for (size_t i = 0; i < text.len; i++) {
		struct slice rest = slice_from(text, i + 1);

		if (strchr(":|,;\t", text.data[i]) &&
		    (slice_has_prefix_nocase(rest, SLICE_LIT("nologin")) ||
		     slice_has_prefix_nocase(rest, SLICE_LIT("allow_"))))
			return true;
	}
	return false;
}

void user_field_extras(struct user_file *file, struct slice text,
		       struct user_line *line)
{
	if (hides_restriction(text))
		line->error =
			"nologin or allow_nets is out of place: extra fields "
			"follow the seventh colon, with spaces between them";
	while (text.len > 0) {
		struct slice value = slice_cut(&text, ' ');
		struct slice key = slice_cut(&value, '=');

		/* As in "nologin:protected". */
		if (slice_find(key, ':') > 0 || value.len == 0)
			key = slice_first(key, slice_find(key, ':'));
		if (slice_has_prefix_nocase(key,
					    SLICE_LIT("userdb_quota_rule")))
			user_field_quota_rule(file, value, line);
		else if (user_field_rank(key, "userdb_quota_storage_size"))
			line->quota = value;
		else if (user_field_rank(key, "userdb_quota_message_count"))
			line->quota_messages = value;
		else if (user_field_rank(key, "nologin fail"))
			line->no_login = true;
		else if (user_field_rank(key, "allow_nets allow_real_nets"))
			line->error = "allow_nets is not supported: remove it "
				      "to let the user log in from anywhere";
		else if (user_field_rank(key, "noauthenticate") &&
			 line->hash.len > 0)
			line->error =
				"with noauthenticate, Dovecot does not accept "
				"this password: remove one of the two";
		else if (renames(key, value, line->name))
			line->error = arena_printf(
				&file->arena,
				"the field \"%.*s\" gives the account another "
				"name: import it under that name",
				SLICE_FMT(key));
		else
			user_field_ignore(file, key);
	}
}
