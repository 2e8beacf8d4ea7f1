/*
 * Checks of the account sources (source_settings.h).
 */
#include "node/settings/source_settings.h"

#include "base/template/sql_query.h"
#include "io/net/http_client.h"

bool source_settings_are_on(const struct settings *settings)
{
	return settings->sources.sql.driver ||
	       settings->sources.http.password_urls.count > 0 ||
	       source_settings_find_users(settings);
}

bool source_settings_sql_tests_password(const struct settings_sql *sql)
{
	unsigned used;

	return sql->driver && sql->password_query &&
	       (sql_query_fault(slice_str(sql->password_query),
				sql_dialect_find(sql->driver), &used) ||
		(used & VARIABLE_BIT(PASSWORD)));
}

bool source_settings_sql_finds_users(const struct settings_sql *sql)
{
	return sql->driver &&
	       (sql->user_query || (sql->password_query &&
				    !source_settings_sql_tests_password(sql)));
}

bool source_settings_find_users(const struct settings *settings)
{
	return settings->sources.passwd_file.path ||
	       settings->sources.http.user_urls.count > 0 ||
	       source_settings_sql_finds_users(&settings->sources.sql);
}

bool source_settings_find_all_users(const struct settings *settings)
{
	const struct settings_sql *sql = &settings->sources.sql;

	return !settings->pam.service &&
	       (!sql->driver || source_settings_sql_finds_users(sql)) &&
	       (!source_settings_are_on(settings) ||
		source_settings_find_users(settings));
}

/* Otherwise a renamed user's account would be retired. */
bool source_settings_follow(const struct settings *settings)
{
	return settings->sources.follow || settings->sources.retire_ms != 0;
}

/* libpq and libmariadb would read a comma as the start of another host. */
bool source_settings_place(const char *server, struct io_place *place_r)
{
	struct buf with_port = { 0 };
	enum err err = io_place_parse(slice_str(server), place_r);

	if (err) {
		buf_printf(&with_port, "%s:1", server);
		err = io_place_parse(buf_slice(&with_port), place_r);
		place_r->port = 0;
		buf_fini(&with_port);
	}
	return !err && place_r->host[0] && !strpbrk(server, " ,;=");
}

/* ---- SQL ---- */

static void check_queries(const struct settings_sql *sql,
			  enum sql_dialect dialect, settings_fault *fault,
			  void *arg)
{
	const char *text = NULL;
	unsigned used;

	if (sql->password_query)
		text = sql_query_fault(slice_str(sql->password_query), dialect,
				       &used);
	else if (!sql->user_query)
		fault(arg, "sql.driver",
		      "needs sql.password_query or sql.user_query");
	if (text)
		fault(arg, "sql.password_query", text);
	if (!sql->user_query)
		return;
	text = sql_query_fault(slice_str(sql->user_query), dialect, &used);
	if (!text && (used & VARIABLE_BIT(PASSWORD)))
		text = "cannot use %w: a delivery has no password";
	if (text)
		fault(arg, "sql.user_query", text);
}

static void check_identity_query(const char *query, enum sql_dialect dialect,
				 settings_fault *fault, void *arg)
{
	unsigned used;
	const char *text = sql_query_fault(slice_str(query), dialect, &used);

	if (!text && (used & VARIABLE_BIT(PASSWORD)))
		text = "cannot have the password";
	if (!text && used == 0)
		text = "needs the user's name, such as '%u'";
	if (!text && !strcasestr(query, "account_id"))
		text = "must return the column account_id";
	if (text)
		fault(arg, "sql.identity_query", text);
}

static void check_iterate_query(const char *query, enum sql_dialect dialect,
				settings_fault *fault, void *arg)
{
	const struct variables none = { 0 };
	struct sql_query bound = { .lists_all = true };
	const char *text =
		sql_query_bind(slice_str(query), dialect, &none, &bound);

	sql_query_fini(&bound);
	if (text)
		fault(arg, "sql.iterate_query", text);
}

static void check_sql(const struct settings_sql *sql, settings_fault *fault,
		      void *arg)
{
	enum sql_dialect dialect = sql_dialect_find(sql->driver);
	struct io_place place;

	if (dialect == SQL_DIALECTS) {
		fault(arg, "sql.driver",
		      "needs \"sqlite\", \"mysql\" or \"pgsql\"");
		return;
	}
	check_queries(sql, dialect, fault, arg);
	if (sql->identity_query)
		check_identity_query(sql->identity_query, dialect, fault, arg);
	if (sql->iterate_query)
		check_iterate_query(sql->iterate_query, dialect, fault, arg);
	if (!sql->database)
		fault(arg, "sql.driver", "needs sql.database");
	else if (dialect == SQL_SQLITE && sql->database[0] != '/')
		fault(arg, "sql.database",
		      "needs the absolute path of the SQLite file");
	else if (dialect != SQL_SQLITE && strpbrk(sql->database, "=/"))
		fault(arg, "sql.database",
		      "needs only the name; see sql.servers, sql.user and "
		      "sql.password_file");
	if (dialect == SQL_SQLITE && sql->servers.count > 0)
		fault(arg, "sql.servers", "is not for SQLite");
	if (dialect != SQL_SQLITE && sql->servers.count == 0)
		fault(arg, "sql.driver", "needs sql.servers");
	for (unsigned i = 0; i < sql->servers.count; i++)
		if (!source_settings_place(sql->servers.at[i], &place))
			fault(arg, "sql.servers",
			      "needs \"host\", \"host:port\" or the path of a "
			      "socket, each in its own quotes");
	if (sql->ca && !sql->tls)
		fault(arg, "sql.ca", "has no effect with sql.tls = false");
}

/* ---- HTTP ---- */

/* A client must not choose the server that is asked. */
static bool has_fixed_host(const char *url)
{
	const char *host = strstr(url, "://");

	return !host ||
	       strcspn(url, "%") >= (size_t)(host - url) + strlen("://") +
					    strcspn(host + strlen("://"), "/?");
}

/* Requests carry passwords, and responses carry the hashes that are trusted. */
static const char *url_fault(const char *url)
{
	const char *text = io_http_url_fault(url);

	if (text || io_http_url_is_private(url))
		return text;
	return "needs https://, unless the server is on the loopback";
}

static const char *user_url_fault(const char *pattern)
{
	const struct variables none = { 0 };
	struct buf url = { 0 };
	unsigned used = 0;
	const char *text;

	if (!variables_expand(slice_str(pattern), &none, io_http_escape, &url,
			      &used))
		text = VARIABLES_FAULT;
	else if (!has_fixed_host(pattern))
		text = "cannot have a variable in the name of the host";
	else if (used & VARIABLE_BIT(PASSWORD))
		text = "cannot use %w; see http_lookup.password_url";
	else if (!(used & (VARIABLE_BIT(USER) | VARIABLE_BIT(LOCAL_PART))))
		text = "needs %u or %n, for the user's name";
	else
		text = url_fault(buf_cstr(&url));
	buf_fini(&url);
	return text;
}

static void check_http(const struct settings_http_lookup *http,
		       settings_fault *fault, void *arg)
{
	for (unsigned i = 0; i < http->password_urls.count; i++) {
		const char *text = url_fault(http->password_urls.at[i]);

		if (text)
			fault(arg, "http_lookup.password_url", text);
	}
	for (unsigned i = 0; i < http->user_urls.count; i++) {
		const char *text = user_url_fault(http->user_urls.at[i]);

		if (text)
			fault(arg, "http_lookup.user_url", text);
	}
}

void source_settings_check(const struct settings_sources *sources,
			   settings_fault *fault, void *arg)
{
	const struct settings_sql *sql = &sources->sql;

	if (sql->driver)
		check_sql(sql, fault, arg);
	if (!sql->driver && sql->password_query)
		fault(arg, "sql.password_query", "needs sql.driver");
	if (!sql->driver && sql->user_query)
		fault(arg, "sql.user_query", "needs sql.driver");
	if (!sql->driver && sql->identity_query)
		fault(arg, "sql.identity_query", "needs sql.driver");
	if (!sql->driver && sql->iterate_query)
		fault(arg, "sql.iterate_query", "needs sql.driver");
	if (sources->retire_ms != 0 && sql->driver && !sql->iterate_query)
		fault(arg, "sources.retire_after",
		      "needs sql.iterate_query, so that inactive and renamed "
		      "users keep their mail");
	if (sources->retire_ms != 0 && sql->iterate_query &&
	    !sql->identity_query && strcasestr(sql->iterate_query, "WHERE"))
		fault(arg, "sources.retire_after",
		      "would remove inactive users whom sql.iterate_query "
		      "leaves out; drop its WHERE, or set sql.identity_query");
	if (sources->retire_ms != 0 && sources->http.user_urls.count > 0)
		fault(arg, "sources.retire_after",
		      "cannot be used with http_lookup.user_url, whose renamed "
		      "users cannot be listed");
	if (sources->passwd_file.scheme && !sources->passwd_file.path)
		fault(arg, "passwd_file.scheme", "needs passwd_file.path");
	check_http(&sources->http, fault, arg);
}
