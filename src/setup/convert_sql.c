/*
 * Dovecot's passdb and userdb with the driver "sql" become the sql settings.
 *
 * In 2.3 the queries and the connection are in a file that `args` names. In 2.4
 * they are in the section, or at the top.
 */
#include "setup/convert_impl.h"

#define PASSWORD_FILE "/etc/murder/sql.password"
#define POSTGRES_SOCKETS "/var/run/postgresql"

struct connection {
	struct draft *draft;
	const char *driver;
	struct buf hosts; /* with spaces */
	struct slice port;
	bool has_tls;
};

/* ---- the connection ---- */

/* False: the option is lost. */
static bool add_option(struct connection *c, struct slice key,
		       struct slice value)
{
	struct draft *draft = c->draft;

	if (conf_is_one_of(key, "host hostaddr mysql_host pgsql_host")) {
		buf_printf(&c->hosts, " %.*s", SLICE_FMT(value));
	} else if (conf_is_one_of(key, "port mysql_port")) {
		c->port = value;
	} else if (conf_is_one_of(key, "dbname mysql_dbname")) {
		draft_set(draft, "sql.database", value);
	} else if (conf_is_one_of(key, "user mysql_user")) {
		draft_set(draft, "sql.user", value);
	} else if (conf_is_one_of(key, "password mysql_password")) {
		draft_set(draft, "sql.password_file", SLICE_LIT(PASSWORD_FILE));
		draft_step(draft,
			   "Write the password of sql.user to " PASSWORD_FILE
			   ", with the owner root:murder and the mode 0640.");
	} else if (conf_is_one_of(key,
				  "ssl_ca sslrootcert ssl_client_ca_file")) {
		draft_set(draft, "sql.ca", value);
		c->has_tls = true;
	} else if (conf_is_one_of(key, "ssl mysql_ssl sslmode ssl_ca_path")) {
		c->has_tls |= !conf_is_one_of(value, "no disable allow prefer");
	} else {
		return conf_is_one_of(key, "maxconns connection_limit "
					   "connect_timeout read_timeout "
					   "write_timeout");
	}
	return true;
}

static void set_servers(struct connection *c)
{
	bool is_postgres = strcmp(c->driver, "pgsql") == 0;
	struct buf server = { 0 };
	struct slice rest, host;

	if (c->hosts.len == 0)
		buf_add_str(&c->hosts,
			    is_postgres ? POSTGRES_SOCKETS : "localhost");
	for (rest = buf_slice(&c->hosts);
	     (host = conf_next_word(&rest)).len > 0;) {
		bool is_socket =
			host.data[0] == '/' ||
			(!is_postgres && conf_is_one_of(host, "localhost"));
		bool is_v6 = slice_has(host, ':');

		buf_clear(&server);
		buf_printf(&server, is_v6 ? "[%.*s]" : "%.*s", SLICE_FMT(host));
		if (c->port.len > 0 && (!is_socket || is_postgres))
			buf_printf(&server, "%s%.*s",
				   is_socket ? "/.s.PGSQL." : ":",
				   SLICE_FMT(c->port));
		draft_add(c->draft, "sql.servers", buf_slice(&server));
		if (is_socket ||
		    conf_is_one_of(host, "localhost 127.0.0.1 ::1")) {
			draft_step(c->draft,
				   "Change sql.servers on nodes that "
				   "are not on the database's machine.");
		} else if (!c->has_tls) {
			draft_set_bool(c->draft, "sql.tls", false);
			draft_step(
				c->draft,
				"Remove sql.tls if the database has a valid "
				"certificate: as before, TLS is not required.");
		}
	}
	buf_fini(&server);
}

static void set_sqlite(struct slice path, struct draft *draft)
{
	draft_set(draft, "sql.database", path);
	draft_step(draft, "Keep a current copy of sql.database on every node, "
			  "readable for the user murder.");
}

/* libpq also takes 'a value in quotes'. */
static struct slice cut_option(struct slice *rest, bool has_quotes)
{
	struct slice value = slice_from(*rest, 1);
	size_t len = 0;

	if (!has_quotes || !slice_has_prefix(*rest, SLICE_LIT("'")))
		return slice_cut(rest, ' ');
	while (len < value.len && value.data[len] != '\'')
		len += value.data[len] == '\\' ? 2 : 1;
	*rest = slice_from(value, len + 1);
	return slice_first(value, len);
}

/* 2.3: "host=a host=b dbname=mail user=mail password=secret" */
static void convert_connect(struct connection *c, struct conf_entry *connect)
{
	struct slice rest = slice_str(connect->value);

	if (strcmp(c->driver, "sqlite") == 0) {
		set_sqlite(slice_cut(&rest, ' '), c->draft);
		return;
	}
	while ((rest = slice_trim(rest)).len > 0) {
		struct slice key = slice_cut(&rest, '=');
		struct slice value =
			cut_option(&rest, strcmp(c->driver, "pgsql") == 0);

		if (!add_option(c, key, value))
			connect->reason = "only the hosts, port, database, "
					  "user, password and CA are mapped";
	}
	set_servers(c);
}

/* 2.4: `mysql HOST { ... }`, or `pgsql HOST { parameters { ... } }`. */
static void add_options(struct connection *c, struct conf_entry *section)
{
	section->mapped = true;
	CONF_FOREACH (entry, section) {
		if (!entry->is_section)
			entry->mapped = add_option(c, slice_str(entry->key),
						   slice_str(entry->value));
	}
}

static void add_servers_in(struct connection *c, const struct conf_entry *scope)
{
	CONF_FOREACH (server, scope) {
		size_t known = c->hosts.len;

		if (!conf_is_section(server, c->driver))
			continue;
		add_options(c, server);
		CONF_FOREACH (entry, server)
			if (conf_is_section(entry,
					    "parameters pgsql_parameters"))
				add_options(c, entry);
		if (c->hosts.len == known)
			buf_printf(&c->hosts, " %s", server->value);
	}
}

/* ---- Dovecot 2.4 ---- */

static bool has_own_connection(const struct conf_entry *db)
{
	CONF_FOREACH (entry, db)
		if (conf_is_one_of(slice_str(entry->key),
				   "mysql pgsql sqlite_path"))
			return true;
	return false;
}

static void connect_24(const struct conf_entry *db, struct draft *draft)
{
	const struct conf_entry *scope =
		has_own_connection(db) ? db : db->parent;
	struct connection c = {
		.draft = draft,
		.driver = conf_take(db, "sql_driver",
				    conf_take(db->parent, "sql_driver", "")),
	};

	draft_set(draft, "sql.driver", slice_str(c.driver));
	if (strcmp(c.driver, "sqlite") == 0) {
		set_sqlite(slice_str(conf_take(scope, "sqlite_path", "")),
			   draft);
		return;
	}
	CONF_FOREACH (entry, db->parent)
		if (slice_has_prefix(slice_str(entry->key),
				     SLICE_LIT("mysql_")))
			entry->mapped = add_option(&c, slice_str(entry->key),
						   slice_str(entry->value));
	add_servers_in(&c, scope);
	set_servers(&c);
	buf_fini(&c.hosts);
}

static void convert_24(struct conf_entry *db, bool is_passdb,
		       struct draft *draft)
{
	const char *scheme = conf_take(
		db, "default_password_scheme",
		conf_take(db->parent, "passdb_default_password_scheme", NULL));

	if (!draft_find(draft, "sql.driver"))
		connect_24(db, draft);
	else if (has_own_connection(db))
		db->reason =
			"both queries now go to the database of the passdb";
	(void)conf_take(db, "sql_driver", NULL);
	if (is_passdb && scheme)
		draft_set(draft, "sql.scheme", slice_str(scheme));
	else if (is_passdb)
		draft_step(draft,
			   "Set sql.scheme = \"PLAIN\" if the database "
			   "has passwords in plain text without {PLAIN}.");
	CONF_FOREACH (entry, db)
		if (conf_is_section(entry, "fields userdb_fields") &&
		    !entry->mapped)
			entry->reason = "only the columns of the query count; "
					"add the name, quota or limits there";
}

/* ---- Dovecot 2.3 ---- */

static const char *base_name(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

static bool names_file(const struct conf_entry *db, const char *file)
{
	const struct conf_entry *args = conf_find(db, "args");

	return args && strcmp(base_name(args->value), base_name(file)) == 0;
}

static struct conf_entry *take_in_file(const struct conf_entry *top,
				       const char *file, const char *key)
{
	struct conf_entry *found = NULL;

	CONF_FOREACH (entry, top) {
		if (entry->file == file && strcmp(entry->key, key) == 0) {
			entry->mapped = true;
			found = entry;
		}
	}
	return found;
}

/*
 * The file with the query of `db`, which may be NULL. A copy under another name
 * counts if it is the only one, and no other section names it.
 */
static const char *find_file(const struct conf_entry *top,
			     const struct conf_entry *db, const char *key)
{
	const char *file = NULL;
	bool is_unique = true;

	CONF_FOREACH (entry, top) {
		if (entry->file == file || strcmp(entry->key, key) != 0)
			continue;
		if (db && names_file(db, entry->file))
			return entry->file;
		is_unique &= !file;
		file = entry->file;
	}
	CONF_FOREACH (other, top)
		if (file && names_file(other, file))
			return NULL;
	return is_unique ? file : NULL;
}

static bool is_connected_by(const struct conf_entry *top,
			    const struct conf_entry *connect)
{
	CONF_FOREACH (entry, top)
		if (entry->mapped && strcmp(entry->key, "connect") == 0 &&
		    strcmp(entry->value, connect->value) != 0)
			return false;
	return true;
}

/* Returns the query, or NULL. */
static const char *convert_23(const struct conf_entry *top,
			      const struct conf_entry *db, bool is_passdb,
			      struct draft *draft)
{
	const char *key = is_passdb ? "password_query" : "user_query";
	const char *file = find_file(top, db, key);
	const struct conf_entry *driver = take_in_file(top, file, "driver");
	const struct conf_entry *scheme =
		take_in_file(top, file, "default_pass_scheme");
	struct conf_entry *connect = take_in_file(top, file, "connect");
	const struct conf_entry *query =
		driver && connect ? take_in_file(top, file, key) : NULL;
	struct connection c = { .draft = draft };

	if (!query)
		return NULL;
	if (!draft_find(draft, "sql.driver")) {
		c.driver = driver->value;
		draft_set(draft, "sql.driver", slice_str(c.driver));
		convert_connect(&c, connect);
		buf_fini(&c.hosts);
	} else if (!is_connected_by(top, connect)) {
		connect->reason = "both queries now use the connection of the "
				  "passdb";
	}
	if (is_passdb)
		draft_set(draft, "sql.scheme",
			  slice_str(scheme ? scheme->value : "MD5"));
	return query->value;
}

/* ---- the queries ---- */

static const char *setting_of(bool is_passdb)
{
	return is_passdb ? "sql.password_query" : "sql.user_query";
}

static void set_query(bool is_passdb, const char *query, struct draft *draft)
{
	draft_set(draft, setting_of(is_passdb), slice_str(query));
	if (strstr(query, "acl_groups"))
		draft_step(draft, "Create the ACL groups in the cluster: the "
				  "field acl_groups is not read from SQL.");
}

static void convert_iterate_query(const struct conf_entry *top,
				  struct conf_entry *db, struct draft *draft)
{
	const struct conf_entry *in_file = take_in_file(
		top, find_file(top, db, "user_query"), "iterate_query");
	const char *query = in_file ? in_file->value : NULL;

	if (db)
		query = conf_take(db, "iterate_query userdb_sql_iterate_query",
				  conf_take(db->parent,
					    "userdb_sql_iterate_query", query));
	if (query)
		draft_set(draft, "sql.iterate_query", slice_str(query));
}

void convert_sql_db(struct conf_entry *db, struct draft *draft)
{
	bool is_passdb = conf_is_section(db, "passdb");
	const char *query;

	db->mapped = true;
	(void)conf_take(db, "args", NULL);
	if (draft_find(draft, setting_of(is_passdb))) {
		db->reason = "Murder has only one query of this kind";
		return;
	}
	query = conf_take(
		db, "query sql_query userdb_sql_query",
		conf_take(db->parent,
			  is_passdb ? "passdb_sql_query" : "userdb_sql_query",
			  NULL));
	if (query)
		convert_24(db, is_passdb, draft);
	else
		query = convert_23(db->parent, db, is_passdb, draft);
	if (query)
		set_query(is_passdb, query, draft);
	else
		db->reason = "its query is in another file; name that file as "
			     "well";
	if (query && !is_passdb)
		convert_iterate_query(db->parent, db, draft);
}

void convert_sql_file(const struct conf_entry *top, struct draft *draft)
{
	static const bool is_passdb[] = { true, false };

	CONF_FOREACH (entry, top)
		if (conf_is_section(entry, "passdb userdb"))
			return;
	for (size_t i = 0; i < ARRAY_LEN(is_passdb); i++) {
		const char *query = convert_23(top, NULL, is_passdb[i], draft);

		if (query)
			set_query(is_passdb[i], query, draft);
		if (query && !is_passdb[i])
			convert_iterate_query(top, NULL, draft);
	}
}
