/*
 * The columns of a CSV list of users (user_fields.h).
 *
 * A column gets its role from --columns, or else from its title. A line is
 * refused if an unused column may change whose account it is or who may log in.
 */
#include "formats/user_fields.h"

#define NBSP "\xc2\xa0"
#define ABSENT USER_COLUMN_ABSENT
#define NO_ROLE USER_COLUMNS
#define TITLE_MAX 64 /* letters that are compared */

/* A quota without a unit is in bytes. Some tables count KiB or MiB instead. */
#define BARE_BYTES_MIN 65536       /* a smaller one holds next to no mail */
#define BARE_BYTES_USUAL 100000000 /* a smaller one gets a warning */

/* For --columns, in the order of enum user_column; then NO_ROLE. */
#define ROLES                                                                 \
	"user password hash quota enabled disabled domain messages canlogin " \
	"nologin ignore"

/* The titles of each column, the best first: "name" may be the full name. */
static const char *const titles[USER_COLUMNS] = {
	[USER_COLUMN_NAME] =
		("username user login loginname userid account uid email "
		 "emailaddress mail address localpart pwname name"),
	[USER_COLUMN_PASSWORD] = "password passwd pass pw pwd userpassword",
	[USER_COLUMN_HASH] = "hash passwordhash crypt pwpasswd",
	[USER_COLUMN_QUOTA] = ("quota mailquota quotarule quotabytes quotakb "
			       "quotakib quotamb quotamib quotagb quotagib"),
	[USER_COLUMN_ENABLED] = "enabled active enable isenabled isactive",
	[USER_COLUMN_DISABLED] = "disabled locked isdisabled islocked",
	[USER_COLUMN_DOMAIN] = "domain domainname maildomain pwdomain",
	[USER_COLUMN_MESSAGES] = "quotamessages",
	[USER_COLUMN_CAN_LOGIN] = "canlogin enableimap",
	[USER_COLUMN_NO_LOGIN] = "nologin disableimap",
};

/* ---- the header ---- */

/* "User name", "u.`active`" and "Quota (MB)": "username", "active", "quotamb".
 */
struct title {
	char text[TITLE_MAX + 1];
};

static struct title simplify(struct slice written)
{
	struct title title = { "" };
	size_t len = 0;

	for (size_t i = 0; i < written.len && len < TITLE_MAX; i++) {
		uint8_t c = written.data[i];

		if (slice_has_prefix(slice_from(written, i), SLICE_LIT(NBSP)))
			i++;
		else if (c == '.' && len == 1 && i + 1 < written.len)
			len = 0; /* the alias of an SQL table */
		else if (!strchr(" -_()[]`?*.", c))
			title.text[len++] =
				(char)(c >= 'A' && c <= 'Z' ? c | 0x20 : c);
	}
	title.text[len] = 0;
	return title;
}

static unsigned rank_of_title(struct slice written, const char *words)
{
	struct title title = simplify(written);

	return user_field_rank(slice_str(title.text), words);
}

struct role {
	unsigned column; /* enum user_column, or NO_ROLE */
	unsigned rank;   /* 0: given by --columns */
};

/* Cuts "TITLE=ROLE" off the list. Returns the role's rank in ROLES, or 0. */
static unsigned take_choice(struct slice *list, struct slice *title_r)
{
	struct slice role = slice_cut(list, ',');

	*title_r = slice_trim(slice_cut(&role, '='));
	return user_field_rank(slice_trim(role), ROLES);
}

static struct role role_of(const struct user_file *file, struct slice title)
{
	struct slice list = file->options.columns;

	while (list.len > 0) {
		struct slice chosen;
		unsigned rank = take_choice(&list, &chosen);

		if (rank > 0 && slice_eq_nocase(chosen, title))
			return (struct role){ rank - 1, 0 };
	}
	for (unsigned i = 0; i < USER_COLUMNS; i++) {
		unsigned rank = rank_of_title(title, titles[i]);

		if (rank > 0)
			return (struct role){ i, rank };
	}
	return (struct role){ NO_ROLE, 1 };
}

bool user_columns_is_header(const struct user_file *file,
			    const struct user_record *record)
{
	bool has_name = false;
	bool has_other = record->count == 1;

	for (size_t i = 0; i < record->count; i++) {
		struct role role = role_of(file, record->fields[i]);

		has_name |= role.column == USER_COLUMN_NAME;
		has_other |=
			role.rank == 0 || (role.column != USER_COLUMN_NAME &&
					   role.column != NO_ROLE);
	}
	return has_name && has_other;
}

static const char *check_choices(struct user_file *file)
{
	struct slice list = file->options.columns;

	while (list.len > 0) {
		struct slice title;
		bool found = false;

		if (take_choice(&list, &title) == 0)
			return "--columns needs TITLE=ROLE, with one of these "
			       "roles: " ROLES;
		for (size_t i = 0; i < file->width; i++)
			found |= slice_eq_nocase(file->titles[i], title);
		if (!found)
			return arena_printf(
				&file->arena,
				"--columns: there is no column \"%.*s\"",
				SLICE_FMT(title));
	}
	return NULL;
}

/* Several columns may name the user: then each line shows if they agree. */
static const char *choose_column(struct user_file *file,
				 const struct role *roles, unsigned column)
{
	size_t best = ABSENT;

	for (size_t i = 0; i < file->width; i++)
		if (roles[i].column == column &&
		    (best == ABSENT || roles[i].rank < roles[best].rank))
			best = i;
	file->columns[column] = best;
	for (size_t i = 0; i < file->width; i++) {
		if (i == best || roles[i].column != column ||
		    (roles[best].rank == 0 && roles[i].rank > 0))
			continue;
		if (column != USER_COLUMN_NAME || roles[i].rank == 0)
			return arena_printf(&file->arena,
					    "the columns \"%.*s\" and \"%.*s\" "
					    "have the same role; leave one out "
					    "with --columns TITLE=ignore",
					    SLICE_FMT(file->titles[best]),
					    SLICE_FMT(file->titles[i]));
		file->doubts[i] = rank_of_title(file->titles[i],
						"name address uid userid")
					  ? USER_DOUBT_FULL_NAME
					  : USER_DOUBT_NAME;
	}
	return NULL;
}

static enum user_doubt doubt_of(struct slice written)
{
	struct title title = simplify(written);

	if (strstr(title.text, "domain") ||
	    rank_of_title(written, "dom realm host vhost tenant customer"))
		return USER_DOUBT_DOMAIN;
	if (rank_of_title(
		    written,
		    "status accountstatus mailstatus userstatus accountstate "
		    "accountactive accountenabled activated"))
		return USER_DOUBT_STATUS;
	if (rank_of_title(written,
			  "salt passwordsalt scheme passwordscheme algorithm "
			  "hashtype passwordtype encryption"))
		return USER_DOUBT_SCHEME;
	if (user_field_mentions(title.text,
				"allownets suspended locked banned inactive "
				"deleted disabled deactivated accountlock"))
		return USER_DOUBT_RESTRICTION;
	return USER_DOUBT_BY_VALUE;
}

const char *user_columns_assign(struct user_file *file,
				const struct user_record *header)
{
	struct role roles[USER_FILE_COLUMNS_MAX + 1] = { { 0, 0 } };
	const char *why;

	file->width = header->count;
	for (size_t i = 0; i < file->width; i++) {
		file->titles[i] =
			arena_slice(&file->header_arena, header->fields[i]);
		roles[i] = role_of(file, file->titles[i]);
	}
	why = header->error ? header->error : check_choices(file);
	for (unsigned i = 0; !why && i < USER_COLUMNS; i++)
		why = choose_column(file, roles, i);
	for (size_t i = 0; !why && i < file->width; i++) {
		if (roles[i].rank == 0)
			continue;
		if (roles[i].column == NO_ROLE)
			file->doubts[i] = doubt_of(file->titles[i]);
		if (roles[i].column == NO_ROLE ||
		    file->columns[roles[i].column] != i)
			user_field_ignore(file, file->titles[i]);
	}
	return why;
}

/* ---- a row ---- */

struct row {
	struct user_file *file;
	const struct user_record *record;
	struct user_line *line;
};

static struct slice cell(const struct row *row, enum user_column column)
{
	return row->record->fields[row->file->columns[column]];
}

static struct slice unless_null(struct slice text)
{
	return user_field_is_null(text) ? SLICE_NONE : text;
}

static const char *about_column(const struct row *row, size_t position,
				const char *text)
{
	return arena_printf(&row->file->arena, "the column \"%.*s\" %s",
			    SLICE_FMT(row->file->titles[position]), text);
}

static void refuse(const struct row *row, size_t position, const char *why)
{
	row->line->error = about_column(row, position, why);
}

static void read_name(const struct row *row)
{
	size_t position = row->file->columns[USER_COLUMN_DOMAIN];
	struct slice domain = unless_null(cell(row, USER_COLUMN_DOMAIN));
	struct slice name = cell(row, USER_COLUMN_NAME);
	uint64_t id;

	/* "null" may be a person. */
	if (slice_eq(name, SLICE_LIT("NULL")) ||
	    slice_eq(name, SLICE_LIT("\\N")))
		return;
	row->line->name = name;
	if (position == ABSENT || name.len == 0)
		return;
	(void)slice_cut_start(&domain, '@');
	if (slice_to_u64(domain, UINT64_MAX, &id))
		domain = SLICE_NONE;
	if (slice_has(name, '@')) {
		(void)slice_cut(&name, '@');
		if (domain.len > 0 && !slice_eq_nocase(name, domain))
			refuse(row, position,
			       "differs from the domain in the name");
	} else if (domain.len == 0) {
		refuse(row, position,
		       "has no domain name; a user without one would get mail "
		       "in every domain");
	} else {
		row->line->name = slice_str(
			arena_printf(&row->file->arena, "%.*s@%.*s",
				     SLICE_FMT(name), SLICE_FMT(domain)));
	}
}

static bool is_other_name(struct slice text, struct slice name)
{
	return text.len > 0 && !slice_eq_nocase(text, name) &&
	       !slice_eq_nocase(text, slice_cut(&name, '@'));
}

/* Why the value of an unused column cannot be ignored; NULL: it can. */
static const char *objection(enum user_doubt doubt, struct slice text,
			     struct slice name)
{
	static const char other[] = "has another name for the user; choose the "
				    "column with --columns TITLE=user";
	static const char lock[] =
		"may restrict the account; say what it means with --columns, "
		"such as TITLE=nologin or TITLE=ignore";
	static const char domain[] = "may be the user's domain; use --columns "
				     "TITLE=domain or TITLE=ignore";

	switch (doubt) {
	case USER_DOUBT_NAME:
		return is_other_name(text, name) ? other : NULL;
	case USER_DOUBT_FULL_NAME:
		return slice_has(text, '@') && is_other_name(text, name) ? other
									 : NULL;
	case USER_DOUBT_DOMAIN:
		return slice_has(name, '@') ? NULL : domain;
	case USER_DOUBT_STATUS:
		return user_field_rank(text, "active enabled ok yes true")
			       ? NULL
			       : lock;
	case USER_DOUBT_RESTRICTION:
		return user_field_rank(text, USER_FIELD_NO) ? NULL : lock;
	case USER_DOUBT_SCHEME:
		return user_field_rank(text, "plain plaintext clear cleartext")
			       ? NULL
			       : "may be part of a hash; write hashes as "
				 "{SCHEME}..., and use --columns TITLE=ignore";
	case USER_DOUBT_BY_VALUE:
	case USER_DOUBT_NONE:
		break;
	}
	return NULL;
}

static void check_unused(const struct row *row)
{
	for (size_t i = 0; i < row->file->width; i++) {
		struct slice text = unless_null(row->record->fields[i]);
		const char *why =
			objection(row->file->doubts[i], text, row->line->name);

		if (why && text.len > 0)
			refuse(row, i, why);
		else if (why && (row->file->doubts[i] == USER_DOUBT_STATUS ||
				 row->file->doubts[i] == USER_DOUBT_DOMAIN))
			row->line->doubt = about_column(row, i, why);
		if (row->file->doubts[i] == USER_DOUBT_BY_VALUE) {
			struct title title = simplify(row->file->titles[i]);

			why = user_cell_doubt(title.text, text,
					      row->line->name);
			if (why)
				row->line->doubt = about_column(row, i, why);
		}
	}
}

static bool read_flag(const struct row *row, enum user_column column,
		      bool otherwise)
{
	size_t position = row->file->columns[column];
	struct slice text = cell(row, column);

	if (user_field_rank(text, USER_FIELD_YES))
		return true;
	if (user_field_rank(text, USER_FIELD_NO) ||
	    (!otherwise && user_field_is_null(text)))
		return false;
	if (text.len > 0)
		refuse(row, position, "needs yes or no");
	else if (otherwise && position != ABSENT)
		row->line->doubt =
			about_column(row, position, USER_FIELD_BLANK);
	return otherwise;
}

static struct slice unit_of_quota(const struct user_file *file)
{
	struct slice title = file->titles[file->columns[USER_COLUMN_QUOTA]];

	if (file->options.quota_unit.len > 0)
		return file->options.quota_unit;
	if (rank_of_title(title, "quotabytes"))
		return SLICE_LIT("B");
	if (rank_of_title(title, "quotakb quotakib"))
		return SLICE_LIT("K");
	if (rank_of_title(title, "quotamb quotamib"))
		return SLICE_LIT("M");
	return rank_of_title(title, "quotagb quotagib") ? SLICE_LIT("G")
							: SLICE_NONE;
}

static void read_quota(const struct row *row)
{
	struct slice text = unless_null(cell(row, USER_COLUMN_QUOTA));
	struct slice unit = unit_of_quota(row->file);
	struct user_line *line = row->line;
	struct slice fraction = slice_trim(text);
	uint64_t whole;
	uint64_t part = 0;

	line->quota_messages = unless_null(cell(row, USER_COLUMN_MESSAGES));
	if (slice_has_prefix(text, SLICE_LIT("*:"))) {
		user_field_quota_rule(row->file, text, line);
		return;
	}
	line->quota = text;
	if (!slice_to_u64(slice_cut(&fraction, '.'), UINT64_MAX, &whole) ||
	    (fraction.len > 0 && !slice_to_u64(fraction, UINT64_MAX, &part)))
		return;
	if (unit.len > 0)
		line->quota = slice_str(
			arena_printf(&row->file->arena, "%.*s%.*s",
				     SLICE_FMT(text), SLICE_FMT(unit)));
	else if ((whole > 0 || part > 0) && whole < BARE_BYTES_MIN)
		line->quota_doubt = about_column(
			row, row->file->columns[USER_COLUMN_QUOTA],
			"has a number without a unit; use --quota-unit with B, "
			"K, M or G");
	else if (whole > 0 && whole < BARE_BYTES_USUAL)
		row->file->small_quotas++;
}

static void read_secret(const struct row *row)
{
	const struct user_file *file = row->file;
	struct user_line *line = row->line;

	line->password =
		user_field_secret(cell(row, USER_COLUMN_PASSWORD), line);
	user_field_hash(cell(row, USER_COLUMN_HASH), line);
	if (line->password.len > 0 && line->hash.len > 0)
		line->error = "it has both a password and a hash";
	else if (line->password.len > 0 || line->hash.len > 0)
		line->no_password = false;
	else if (!line->no_password && !line->no_login && file->width &&
		 (file->columns[USER_COLUMN_PASSWORD] != ABSENT ||
		  file->columns[USER_COLUMN_HASH] != ABSENT))
		line->error = "the password is missing";
}

static bool repeats_header(const struct row *row)
{
	unsigned titled = 0;

	for (unsigned i = 0; i < USER_COLUMNS; i++) {
		if (role_of(row->file, cell(row, (enum user_column)i)).column ==
		    i)
			titled++;
		else if (i == USER_COLUMN_NAME)
			return false;
	}
	return titled > 1;
}

/* Files that were joined may have their columns in different orders. */
static bool is_other_header(const struct row *row)
{
	const struct user_file *file = row->file;
	bool differs = row->record->count != file->width;
	unsigned known = 0;

	for (size_t i = 0; i < row->record->count; i++)
		differs |= !slice_eq_nocase(row->record->fields[i],
					    file->titles[i]);
	for (unsigned column = 0; column < USER_COLUMNS; column++) {
		size_t at = file->columns[column];
		bool found = false;

		for (size_t i = 0; at < file->width && i < row->record->count;
		     i++)
			found |= slice_eq_nocase(row->record->fields[i],
						 file->titles[at]);
		if (!found && column == USER_COLUMN_NAME)
			return false;
		known += found;
	}
	return differs && known > 1;
}

/* The rules and the "(2 rows)" that mysql and psql print around a table. */
static bool is_decoration(const struct user_record *record)
{
	struct slice text = record->fields[0];

	if (record->error || record->count != 1)
		return false;
	if (slice_has_prefix(text, SLICE_LIT("(")))
		return slice_has_suffix(text, SLICE_LIT(" rows)")) ||
		       slice_has_suffix(text, SLICE_LIT(" row)"));
	while (slice_cut_end(&text, '-') || slice_cut_end(&text, '+'))
		continue;
	return text.len == 0;
}

void user_columns_read(struct user_file *file, const struct user_record *record,
		       struct user_line *line)
{
	const struct row row = { file, record, line };

	if (is_decoration(record)) {
		line->name = record->fields[0];
		line->skipped = "it is not a row of the table";
		return;
	}
	if (is_other_header(&row)) {
		line->error =
			"it is a header with other columns; the rest of the "
			"file was not read, so import that separately";
		file->rest = SLICE_NONE;
		return;
	}
	if (!record->error && repeats_header(&row)) {
		line->name = cell(&row, USER_COLUMN_NAME);
		line->skipped = "it repeats the header";
		return;
	}
	read_name(&row);
	check_unused(&row);
	read_quota(&row);
	line->disabled = !read_flag(&row, USER_COLUMN_ENABLED, true) ||
			 read_flag(&row, USER_COLUMN_DISABLED, false);
	line->no_login = !read_flag(&row, USER_COLUMN_CAN_LOGIN, true) ||
			 read_flag(&row, USER_COLUMN_NO_LOGIN, false);
	read_secret(&row);
	if (record->count > (file->width ? file->width : 3))
		line->error = "it has too many fields; a value that contains "
			      "the separator needs quotes";
	if (record->error)
		line->error = record->error;
}
