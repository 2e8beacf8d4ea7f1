/*
 * Finds the strings, quoted names and comments of a query (sql_query.h).
 * Whatever it makes of them, a client's text only ever goes into a parameter.
 */
#include "base/template/sql_query.h"

#include "base/digest.h"
#include "base/text/ascii.h"

#define FAULT_NAME                                                         \
	"has a variable in the name of a table or column; only %s and %c " \
	"may be used there"

struct binding {
	struct slice rest;
	enum sql_dialect dialect;
	const struct variables *variables;
	struct sql_query *query;
	struct buf value; /* of the current token */
	const char *fault;
};

enum sql_dialect sql_dialect_find(const char *driver)
{
	static const char *const names[SQL_DIALECTS] = {
		[SQL_SQLITE] = "sqlite sqlite3",
		[SQL_MYSQL] = "mysql mariadb",
		[SQL_POSTGRES] = "pgsql postgresql postgres",
	};

	for (enum sql_dialect i = SQL_SQLITE; i < SQL_DIALECTS; i++)
		for (struct slice rest = slice_str(names[i]); rest.len > 0;)
			if (slice_eq_nocase(slice_cut(&rest, ' '),
					    slice_str(driver)))
				return i;
	return SQL_DIALECTS;
}

static bool is_name_byte(uint8_t c)
{
	return ascii_is_alnum(c) || ascii_is_one_of(c, "_$.");
}

static bool take(struct binding *b, const char *prefix)
{
	return slice_cut_prefix(&b->rest, slice_str(prefix));
}

/* Moves a byte or a variable to `value`. True: it is a client's text. */
static bool take_value(struct binding *b)
{
	unsigned used;

	if (!variables_next(&b->rest, b->variables, &b->value, &used))
		b->fault = VARIABLES_FAULT;
	b->query->used |= used;
	return (used & ~VARIABLES_TRUSTED) != 0;
}

static void add_parameter(struct binding *b)
{
	struct sql_query *query = b->query;

	if (query->count == SQL_PARAMETERS_MAX) {
		b->fault = "has more than 32 strings with variables";
		return;
	}
	query->parameters[query->count++] = b->value;
	b->value = (struct buf){ 0 };
	/* The spaces keep it apart from a keyword, as in LIKE'%u'AND. */
	if (b->dialect == SQL_POSTGRES)
		buf_printf(&query->text, " $%u ", query->count);
	else
		buf_add_str(&query->text, " ? ");
}

/* After a backslash in a string of MySQL. LIKE needs that of \% and \_. */
static void take_escape(struct binding *b)
{
	static const char letters[] = "0bnrtZ";
	static const uint8_t bytes[] = { 0, '\b', '\n', '\r', '\t', 26 };
	uint8_t c = b->rest.data[0];
	size_t at = slice_find(slice_str(letters), c);

	if (c == '%' || c == '_') {
		buf_add_octet(&b->value, '\\');
		return;
	}
	buf_add_octet(&b->value, at < ARRAY_LEN(bytes) ? bytes[at] : c);
	b->rest = slice_from(b->rest, 1);
}

/* Copies a token in which no client's text was found. */
static void paste(struct binding *b, struct slice token)
{
	struct slice after = b->rest;

	buf_clear(&b->value);
	for (b->rest = token; b->rest.len > 0 && !b->fault;)
		if (take_value(b))
			b->fault = VARIABLES_FAULT;
	if (!b->fault)
		buf_add_slice(&b->query->text, buf_slice(&b->value));
	b->rest = after;
}

/* SQLite and MySQL also take "text" for a string. */
static void take_quoted(struct binding *b)
{
	const struct slice start = b->rest;
	const char quote[] = { (char)start.data[0], '\0' };
	bool is_string =
		*quote == '\'' || (*quote == '"' && b->dialect != SQL_POSTGRES);
	bool has_escapes = is_string && b->dialect == SQL_MYSQL;
	bool binds = false;

	b->rest = slice_from(start, 1);
	while (!b->fault) {
		if (b->rest.len == 0)
			b->fault = "has a quote that is not closed";
		else if (has_escapes && b->rest.len > 1 && take(b, "\\"))
			take_escape(b);
		else if (!take(b, quote))
			binds |= take_value(b);
		else if (take(b, quote))
			buf_add_str(&b->value, quote);
		else
			break;
	}
	if (b->fault)
		return;
	if (!binds)
		paste(b, slice_first(start, start.len - b->rest.len));
	else if (is_string)
		add_parameter(b);
	else
		b->fault = FAULT_NAME;
}

/* A keyword, a name or a number; or else one byte. */
static void take_word(struct binding *b)
{
	bool is_word = is_name_byte(b->rest.data[0]) || b->rest.data[0] == '%';
	bool binds = take_value(b);

	while (is_word && !b->fault && b->rest.len > 0 &&
	       (is_name_byte(b->rest.data[0]) || b->rest.data[0] == '%'))
		if (take_value(b) || binds)
			b->fault = FAULT_NAME;
	if (b->fault)
		return;
	if (binds)
		add_parameter(b);
	else
		buf_add_slice(&b->query->text, buf_slice(&b->value));
}

/* MySQL runs the text of a comment that starts with "!" or "M!". */
static bool take_comment(struct binding *b)
{
	bool is_mysql = b->dialect == SQL_MYSQL;

	if (is_mysql ? take(b, "-- ") || take(b, "#") : take(b, "--")) {
		(void)slice_cut(&b->rest, '\n');
		return true;
	}
	if (slice_has_prefix(b->rest, SLICE_LIT("/*!")) ||
	    slice_has_prefix(b->rest, SLICE_LIT("/*M!")) || !take(b, "/*"))
		return false;
	while (!b->fault && !take(b, "*/")) {
		if (b->rest.len == 0)
			b->fault = "has a comment that is not closed";
		b->rest = slice_from(b->rest, 1);
	}
	return true;
}

const char *sql_query_bind(struct slice pattern, enum sql_dialect dialect,
			   const struct variables *variables,
			   struct sql_query *query)
{
	struct binding b = { pattern, dialect, variables, query,
			     .fault = NULL };
	bool has_ended = false;

	while (b.rest.len > 0 && !b.fault) {
		uint8_t c = b.rest.data[0];

		buf_clear(&b.value);
		if (take_comment(&b))
			buf_add_octet(&query->text, ' ');
		else if (take(&b, ";"))
			has_ended = true;
		else if (has_ended && c > ' ')
			b.fault = "has more than one statement";
		else if (c == '\'' || c == '"' || c == '`')
			take_quoted(&b);
		else
			take_word(&b);
	}
	secret_fini(&b.value);
	if (!b.fault && query->lists_all)
		return query->used ? "cannot have variables: it lists all users"
				   : NULL;
	if (!b.fault &&
	    !(query->used & (VARIABLE_BIT(USER) | VARIABLE_BIT(LOCAL_PART))))
		return "needs %u or %n, for the user's name";
	return b.fault;
}

void sql_query_fini(struct sql_query *query)
{
	while (query->count > 0)
		secret_fini(&query->parameters[--query->count]);
	buf_fini(&query->text);
}

const char *sql_query_fault(struct slice pattern, enum sql_dialect dialect,
			    unsigned *used_r)
{
	const struct variables none = { 0 };
	struct sql_query query = { 0 };
	const char *fault = sql_query_bind(pattern, dialect, &none, &query);

	*used_r = query.used;
	sql_query_fini(&query);
	return fault;
}
