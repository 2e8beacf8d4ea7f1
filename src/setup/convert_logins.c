/*
 * Where Dovecot and Cyrus check passwords: LDAP, PAM, SQL and a passwd-file
 * become settings, the rest becomes steps.
 */
#include "setup/convert_impl.h"

#define PASSWORD_FILE "/etc/murder/ldap.password"
#define DOVECOT_FILTER "(&(objectClass=posixAccount)(uid=%u))"
#define STORE_FIELDS "home uid gid mail mail_path mail_driver"
#define WHY_FIELD \
	"only the user's name, quota and ACL groups are read from LDAP"
#define WHY_RESTRICTION                                                    \
	"this condition is not checked, so Murder may accept logins that " \
	"Dovecot refuses"
#define WHY_LDAP_RESTRICTION                                             \
	WHY_FIELD ", so Murder may accept logins that Dovecot refuses; " \
		  "docs/account-sources.md shows a remedy for iRedMail"
#define WHY_DICT                                                \
	"Murder reads no dict; set sql.* or http_lookup.*, as " \
	"docs/account-sources.md shows for Mailu"
#define GROUP_FILTER                                                    \
	"(|(objectClass=groupOfNames)(objectClass=groupOfUniqueNames)(" \
	"objectClass=posixGroup)(objectClass=group))"
#define ATTRIBUTE_CHARACTERS                                    \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-" \
	"0123456789"

/* ---- LDAP ---- */

/* The values of either server; "" if one is not set. */
struct ldap {
	const char *urls;
	const char *hosts;
	const char *base;
	const char *filter;
	const char *bind_dn;
	const char *starttls;
	const char *ca;
};

/* Rewrites the variables that Murder spells differently. */
static void convert_filter(struct slice filter, struct buf *out)
{
	static const char *const variables[][2] = {
		{ "%{user}", "%u" },
		{ "%{user|lower}", "%u" },
		{ "%{user | lower}", "%u" },
		{ "%{user|username}", "%n" },
		{ "%{user | username}", "%n" },
		{ "%{user|domain}", "%d" },
		{ "%{user | domain}", "%d" },
		{ "%{user|username|lower}", "%n" },
		{ "%{user | username | lower}", "%n" },
		{ "%{user|domain|lower}", "%d" },
		{ "%{user | domain | lower}", "%d" },
		{ "%{username}", "%n" },
		{ "%{domain}", "%d" },
		{ "%Lu", "%u" },
		{ "%Ln", "%n" },
		{ "%Ld", "%d" },
		{ "%U", "%n" },
		{ "%%", "%%" },
	};
	bool bare = !slice_has_prefix(filter, SLICE_LIT("("));

	buf_add_str(out, bare ? "(" : "");
	while (filter.len > 0) {
		struct slice from = slice_first(filter, 1), to = from;

		for (size_t i = 0; i < ARRAY_LEN(variables); i++) {
			if (slice_has_prefix(filter,
					     slice_str(variables[i][0]))) {
				from = slice_str(variables[i][0]);
				to = slice_str(variables[i][1]);
			}
		}
		buf_add_slice(out, to);
		filter = slice_from(filter, from.len);
	}
	buf_add_str(out, bare ? ")" : "");
}

/* The attribute whose name ends at `end` in `text`. */
static struct slice attribute_before(const char *text, const char *end)
{
	const char *start = end;

	while (start > text && strchr(ATTRIBUTE_CHARACTERS, start[-1]))
		start--;
	return slice_of(start, (size_t)(end - start));
}

/* Accounts are named after the first attribute that is compared with a name. */
static void set_filter(struct draft *draft, const char *filter)
{
	struct buf text = { 0 };
	const char *at;

	convert_filter(slice_str(filter), &text);
	draft_set(draft, "ldap.filter", buf_slice(&text));
	at = buf_cstr(&text);
	while ((at = strstr(at, "=%")) && at[2] != 'u' && at[2] != 'n')
		at++;
	if (at)
		draft_set(draft, "ldap.name_attribute",
			  attribute_before(buf_cstr(&text), at));
	buf_fini(&text);
}

static void convert_ldap(const struct ldap *ldap, struct draft *draft)
{
	struct slice hosts = slice_str(ldap->hosts), host;
	struct buf url = { 0 };

	draft_add_words(draft, "ldap.servers", slice_str(ldap->urls));
	while ((host = conf_next_word(&hosts)).len > 0) {
		buf_clear(&url);
		buf_printf(&url, "ldap://%.*s", SLICE_FMT(host));
		draft_add(draft, "ldap.servers", buf_slice(&url));
	}
	buf_fini(&url);
	draft_set(draft, "ldap.base", slice_str(ldap->base));
	if (strchr(ldap->base, '%'))
		draft_step(draft,
			   "Correct ldap.base: it cannot have variables.");
	set_filter(draft, ldap->filter);
	if (strstr(ldap->filter, "sAMAccountName") ||
	    strstr(ldap->filter, "userPrincipalName"))
		draft_step(
			draft,
			"To use the groups and proxyAddresses of Active "
			"Directory, set ldap.preset = \"active-directory\".");
	if (!conf_is_true(ldap->starttls) &&
	    (ldap->hosts[0] || strstr(ldap->urls, "ldap://"))) {
		draft_set_bool(draft, "ldap.tls", false);
		draft_step(draft, "Remove ldap.tls if the LDAP servers have "
				  "STARTTLS: as before, it is not used.");
	}
	if (ldap->ca[0])
		draft_set(draft, "ldap.ca", slice_str(ldap->ca));
	if (!ldap->bind_dn[0])
		return;
	draft_set(draft, "ldap.bind_dn", slice_str(ldap->bind_dn));
	draft_set(draft, "ldap.bind_password_file", SLICE_LIT(PASSWORD_FILE));
	draft_step(draft, "Write the password of ldap.bind_dn to " PASSWORD_FILE
			  ", with the owner root:murder and the mode 0640.");
}

/* ---- Dovecot ---- */

/* In 2.4 a setting is in the passdb section or at the top. */
static const char *take_either(const struct conf_entry *passdb,
			       const char *keys, const char *otherwise)
{
	return conf_take(passdb, keys,
			 conf_take(passdb->parent, keys, otherwise));
}

/* The attribute in "%{ldap:name}"; empty if `text` has none. */
static struct slice attribute_in(const char *text)
{
	const char *at = strstr(text, "%{ldap:");

	at = at ? at + strlen("%{ldap:") : "";
	return slice_of(at, strspn(at, ATTRIBUTE_CHARACTERS));
}

static bool restricts_logins(const char *text)
{
	return strstr(text, "allow_nets") || strstr(text, "allow_real_nets") ||
	       strstr(text, "nologin");
}

static const char *why_not_field(const char *text)
{
	return restricts_logins(text) ? WHY_LDAP_RESTRICTION : WHY_FIELD;
}

/* One field that Dovecot fills from LDAP. False: it is lost. */
static bool convert_field(struct slice field, struct slice attribute,
			  const char *template, struct draft *draft)
{
	bool is_plain;

	(void)slice_cut_prefix(&field, SLICE_LIT("userdb_"));
	if (conf_is_one_of(field, "password " STORE_FIELDS))
		return true;
	if (attribute.len == 0)
		attribute = attribute_in(template);
	if (attribute.len == 0)
		return false;
	is_plain = !template[0] ||
		   strlen(template) == strlen("%{ldap:}") + attribute.len;
	if (is_plain && conf_is_one_of(field, "user")) {
		draft_set(draft, "ldap.name_attribute", attribute);
	} else if (is_plain && conf_is_one_of(field, "acl_groups")) {
		draft_set(draft, "ldap.group_attribute", attribute);
	} else if (conf_is_one_of(field, "quota_rule quota_storage_size")) {
		draft_set(draft, "ldap.quota_attribute", attribute);
		if (strstr(template, "storage=") ||
		    (template[0] &&
		     !strchr("$}Bb", template[strlen(template) - 1])))
			draft_step(
				draft,
				"Check ldap.quota_attribute: a number without "
				"a unit counts as bytes, not KiB or MiB.");
	} else {
		return false;
	}
	return true;
}

/* 2.3: "mailQuota=quota_rule=*:bytes=%$, =user=%{ldap:mail}" */
static void convert_attributes(struct conf_entry *entry, struct draft *draft)
{
	struct slice rest = slice_str(entry ? entry->value : "");

	while (entry && rest.len > 0) {
		struct slice item = slice_trim(slice_cut(&rest, ','));
		struct slice attribute = slice_cut(&item, '=');
		struct slice field = slice_cut(&item, '=');

		entry->mapped = true;
		if (!convert_field(
			    field, attribute,
			    arena_dup(&draft->arena, item.data, item.len),
			    draft))
			entry->reason = why_not_field(entry->value);
	}
}

/* 2.4: a section `fields` in a passdb or userdb. */
static void convert_fields(const struct conf_entry *db, struct draft *draft)
{
	CONF_FOREACH (fields, db) {
		if (!conf_is_section(fields, "fields userdb_fields"))
			continue;
		fields->mapped = true;
		CONF_FOREACH (entry, fields) {
			entry->mapped = true;
			if (!convert_field(slice_str(entry->key), SLICE_NONE,
					   entry->value, draft))
				entry->reason = why_not_field(entry->key);
		}
	}
}

/* The filter for recipients may find a user by further addresses. */
static void convert_user_filter(struct conf_entry *entry,
				const char *pass_filter, struct draft *draft)
{
	struct buf text = { 0 };
	const char *filter;

	if (!entry)
		return;
	entry->mapped = true;
	if (strcmp(entry->value, pass_filter) == 0)
		return;
	entry->reason = "only its addresses are mapped: an entry that does not "
			"match ldap.filter gets no account";
	convert_filter(slice_str(entry->value), &text);
	filter = buf_cstr(&text);
	for (const char *at = filter; (at = strchr(at, '=')); at++) {
		struct slice name = attribute_before(filter, at);

		if ((strncmp(at, "=%u)", 4) == 0 &&
		     !conf_is_one_of(name, "uid cn sAMAccountName")) ||
		    slice_has_prefix_nocase(slice_str(at),
					    SLICE_LIT("=smtp:%u)")))
			draft_add(draft, "ldap.alias_attributes", name);
	}
	buf_fini(&text);
}

static void convert_users(const struct conf_entry *passdb,
			  const char *pass_filter, struct draft *draft)
{
	const struct conf_entry *top = passdb->parent;

	convert_attributes(conf_find(top, "pass_attrs"), draft);
	convert_attributes(conf_find(top, "user_attrs"), draft);
	convert_user_filter(conf_find(top, "user_filter userdb_ldap_filter"),
			    pass_filter, draft);
	convert_fields(passdb, draft);
	CONF_FOREACH (db, top) {
		if (!conf_is_section(db, "userdb") ||
		    strcmp(conf_take(db, "driver", db->value), "ldap") != 0)
			continue;
		db->mapped = true;
		(void)conf_take(db, "args", NULL);
		convert_fields(db, draft);
		convert_user_filter(
			conf_find(db, "filter ldap_filter userdb_ldap_filter"),
			pass_filter, draft);
	}
}

static void convert_dovecot_ldap(struct conf_entry *passdb, struct draft *draft)
{
	const struct ldap ldap = {
		.urls = take_either(passdb, "uris ldap_uris", ""),
		.hosts = take_either(passdb, "hosts", ""),
		.base = take_either(passdb, "base ldap_base", ""),
		.filter = take_either(passdb,
				      "pass_filter passdb_ldap_filter "
				      "ldap_filter filter",
				      DOVECOT_FILTER),
		.bind_dn = take_either(passdb, "dn ldap_auth_dn auth_dn", ""),
		.starttls =
			take_either(passdb, "tls ldap_starttls starttls", ""),
		.ca = take_either(passdb, "tls_ca_cert_file ssl_client_ca_file",
				  ""),
	};

	if (!ldap.urls[0] && !ldap.hosts[0]) {
		passdb->reason = "its servers are in another file; name that "
				 "file as well";
		return;
	}
	(void)take_either(
		passdb, "dnpass ldap_auth_dn_password auth_dn_password", NULL);
	(void)take_either(passdb, "auth_bind passdb_ldap_bind ldap_bind bind",
			  NULL);
	(void)take_either(passdb, "ldap_version", NULL);
	convert_ldap(&ldap, draft);
	convert_users(passdb, ldap.filter, draft);
}

/* The last word that is not an option: a file or a PAM service. */
static struct slice last_argument(const char *arguments, const char *otherwise)
{
	struct slice rest = slice_str(arguments), word;
	struct slice last = slice_str(otherwise);

	while ((word = conf_next_word(&rest)).len > 0)
		if (!slice_has(word, '='))
			last = word;
	return last;
}

static void use_pam(struct slice service, struct draft *draft)
{
	if (slice_has(service, '%') || conf_is_one_of(service, "*"))
		service = SLICE_LIT("imap");
	draft_set(draft, "pam.service", service);
	draft_step(draft,
		   "If PAM reads /etc/shadow, run: adduser murder shadow");
}

static const char *why_not_passdb(const struct conf_entry *passdb,
				  struct slice driver)
{
	if (conf_is_true(conf_take(passdb, "master", "")))
		return "make master users with `murderctl user set NAME "
		       "--proxy`";
	if (conf_is_true(conf_take(passdb, "deny", "")))
		return "lock users out with `murderctl user set NAME "
		       "--no-login`";
	if (conf_is_one_of(driver, "lua checkpassword"))
		return "Murder runs no scripts; set http_lookup.password_url, "
		       "as docs/account-sources.md shows for mailcow";
	if (conf_is_one_of(driver, "dict"))
		return WHY_DICT;
	if (conf_is_one_of(driver, "oauth2"))
		return NULL; /* convert_sso.c */
	if (!conf_is_one_of(driver, "ldap pam passwd-file shadow sql"))
		return "Murder has no such source; see docs/logins.md";
	return NULL;
}

static void use_passwd_file(struct conf_entry *passdb, const char *arguments,
			    struct slice file, struct draft *draft)
{
	const char *option = strstr(arguments, "username_format=");
	struct slice rest = slice_str(option ? strchr(option, '=') + 1 : "%u");
	struct slice format = conf_next_word(&rest);
	const char *key = conf_take(passdb, "auth_username_format", NULL);

	draft_set(draft, "passwd_file.path", file);
	draft_step(draft, "Keep a current copy of passwd_file.path on every "
			  "node, readable for the user murder.");
	if (key)
		format = slice_str(key);
	if (!conf_is_one_of(format, "%u %Lu %{user} %{user|lower}") &&
	    !slice_eq(format, SLICE_LIT("%{user | lower}")))
		draft_step(draft, "Set default_domain if the names in "
				  "passwd_file.path have no domain.");
}

/* The first passwd-file stays in use; other files are imported once. */
static void convert_file(struct conf_entry *passdb, const char *arguments,
			 struct slice file, struct draft *draft)
{
	const char *option = strstr(arguments, "scheme=");
	struct slice rest = slice_str(
		option ? option + strlen("scheme=")
		       : conf_take(passdb, "default_password_scheme", ""));
	struct slice scheme = conf_next_word(&rest);
	bool named = scheme.len > 0 && !conf_is_one_of(scheme, "CRYPT");
	bool stays = !draft_find(draft, "passwd_file.path") &&
		     !conf_is_one_of(file, "/etc/shadow");

	if (!slice_has_prefix(file, SLICE_LIT("/")) ||
	    strstr(arguments, "/%") || slice_has(file, '%')) {
		passdb->reason =
			"its path is not one file; put the users, with their "
			"domains, into one for `murderctl user import FILE`";
		return;
	}
	if (stays)
		use_passwd_file(passdb, arguments, file, draft);
	if (stays && named)
		draft_set(draft, "passwd_file.scheme", scheme);
	draft_step(draft, "%s: murderctl user import %s%s%s",
		   stays ? "Only if you give that file up, remove "
			   "passwd_file.* and import it"
			 : "Import the users",
		   draft_shell_word(draft, file), named ? " --scheme " : "",
		   named ? draft_shell_word(draft, scheme) : "");
}

static void note_restrictions(const struct conf_entry *passdb)
{
	CONF_FOREACH (entry, passdb) {
		bool restricts =
			conf_is_one_of(slice_str(entry->key),
				       "username_filter result_success") ||
			(strstr(entry->key, "fields") &&
			 restricts_logins(entry->value));

		if (restricts)
			entry->reason = WHY_RESTRICTION;
		CONF_FOREACH (field, entry) {
			if (!restricts_logins(field->key))
				continue;
			entry->mapped = true;
			field->reason = WHY_RESTRICTION;
		}
	}
}

/* The passdb that docs/backends.md adds for the cluster's own logins. */
static bool is_for_migration(const struct conf_entry *db)
{
	const char *name = conf_take(db, "name", db->value);

	return strcmp(name, "murder-migration") == 0 ||
	       (conf_is_true(conf_take(db, "master", "")) &&
		strcmp(name, "murder") == 0);
}

static void convert_passdb(struct conf_entry *passdb, struct draft *draft)
{
	struct slice driver =
		slice_str(conf_take(passdb, "driver", passdb->value));
	const char *arguments = conf_take(
		passdb, "args passwd_file_path pam_service_name service_name",
		"");
	bool is_ldap = conf_is_one_of(driver, "ldap");
	bool is_pam = conf_is_one_of(driver, "pam");

	if (!arguments[0] && conf_is_one_of(driver, "passwd-file"))
		arguments = conf_take(passdb->parent, "passwd_file_path", "");
	if (is_for_migration(passdb)) {
		passdb->reason = "it only lets Murder log in to Dovecot";
		passdb->harmless = true;
		return;
	}
	note_restrictions(passdb);
	passdb->mapped = true;
	passdb->reason = why_not_passdb(passdb, driver);
	if ((is_ldap && draft_find(draft, "ldap.servers")) ||
	    (is_pam && draft_find(draft, "pam.service")))
		passdb->reason = "Murder has only one of this kind";
	if (passdb->reason || conf_is_one_of(driver, "oauth2"))
		return;
	if (is_ldap)
		convert_dovecot_ldap(passdb, draft);
	else if (is_pam)
		use_pam(last_argument(arguments, "dovecot"), draft);
	else if (conf_is_one_of(driver, "sql"))
		convert_sql_db(passdb, draft);
	else
		convert_file(passdb, arguments,
			     last_argument(arguments,
					   conf_is_one_of(driver, "shadow")
						   ? "/etc/shadow"
						   : ""),
			     draft);
}

static struct slice file_of(const struct conf_entry *db)
{
	return last_argument(conf_take(db, "args passwd_file_path", ""), "");
}

static bool is_also_passdb(const struct conf_entry *userdb)
{
	CONF_FOREACH (entry, userdb->parent)
		if (conf_is_section(entry, "passdb") && !entry->reason &&
		    slice_eq(file_of(entry), file_of(userdb)))
			return true;
	return false;
}

/* Fields for all users matter unless they only say where the mail is stored. */
static void note_default_fields(const struct conf_entry *userdb)
{
	CONF_FOREACH (entry, userdb) {
		struct slice rest = slice_str(entry->value), word;
		bool harmless = true;

		if (!strstr(entry->key, "fields"))
			continue;
		while ((word = conf_next_word(&rest)).len > 0)
			harmless &= conf_is_one_of(slice_cut(&word, '='),
						   STORE_FIELDS);
		CONF_FOREACH (field, entry) {
			word = slice_str(field->key);
			harmless &= conf_is_one_of(slice_cut(&word, ':'),
						   STORE_FIELDS);
		}
		entry->harmless = harmless;
		entry->reason = harmless ? "Murder has its own store"
					 : "only each user's own fields count; "
					   "see `murderctl quota default`";
	}
}

static void convert_userdb(struct conf_entry *userdb, struct draft *draft)
{
	struct slice driver =
		slice_str(conf_take(userdb, "driver", userdb->value));

	if (is_for_migration(userdb)) {
		userdb->reason = "it only lets Murder log in to Dovecot";
		userdb->harmless = true;
		return;
	}
	if (conf_is_one_of(driver, "sql")) {
		convert_sql_db(userdb, draft);
		if (draft_find(draft, "ldap.servers") ||
		    draft_find(draft, "pam.service"))
			draft_step(draft,
				   "Check who can log in: sql.user_query "
				   "does not limit logins by LDAP or PAM.");
	} else if (conf_is_one_of(driver, "passwd-file") &&
		   is_also_passdb(userdb)) {
		(void)conf_take(userdb, "auth_username_format", NULL);
	} else if (!conf_is_one_of(driver, "prefetch")) {
		if (conf_is_one_of(driver, "dict lua"))
			userdb->reason = WHY_DICT;
		return;
	}
	userdb->mapped = true;
	note_default_fields(userdb);
}

static bool names_account_id(const struct draft *draft, const char *key)
{
	struct draft_setting *query = draft_find(draft, key);

	return query && strcasestr(buf_cstr(&query->value), "account_id");
}

/* Dovecot finds mail by the user's home, which a panel deletes or renews. */
static void advise_account_id(struct draft *draft)
{
	static const char risk[] = "Otherwise a new user of an old name gets "
				   "the former user's mail.";
	const char *query = draft_find(draft, "sql.user_query")
				    ? "sql.user_query"
				    : "sql.password_query";

	if (draft_find(draft, query) &&
	    !names_account_id(draft, "sql.user_query") &&
	    !names_account_id(draft, "sql.password_query"))
		draft_step(draft,
			   "Before the first migration, add a column such as "
			   "`created AS account_id` to %s. %s",
			   query, risk);
	if (draft_find(draft, "passwd_file.path"))
		draft_step(draft,
			   "Give each line of passwd_file.path a field "
			   "account_id that is never used again, or remove "
			   "each deleted user from the cluster too. %s",
			   risk);
}

void convert_dovecot_logins(struct conf *conf, struct draft *draft)
{
	struct conf_entry *separator =
		conf_find(&conf->top, "auth_master_user_separator");
	struct conf_entry *format =
		conf_find(&conf->top, "auth_username_format");

	if (separator)
		separator->mapped = strcmp(separator->value, "*") == 0;
	if (format)
		format->mapped = conf_is_one_of(slice_str(format->value),
						"%Lu %{user|lower}") ||
				 strcmp(format->value, "%{user | lower}") == 0;
	CONF_FOREACH (entry, &conf->top)
		if (conf_is_section(entry, "passdb"))
			convert_passdb(entry, draft);
	CONF_FOREACH (entry, &conf->top)
		if (conf_is_section(entry, "userdb"))
			convert_userdb(entry, draft);
	convert_sql_file(&conf->top, draft);
	if ((draft_find(draft, "ldap.servers") != NULL) +
		    (draft_find(draft, "sql.password_query") != NULL) +
		    (draft_find(draft, "passwd_file.path") != NULL) +
		    (draft_find(draft, "pam.service") != NULL) >
	    1)
		draft_step(draft,
			   "Check users who are in two sources: only the "
			   "first of LDAP, SQL, the passwd-file and PAM that "
			   "knows a name checks its password.");
	advise_account_id(draft);
}

/* ---- Cyrus ---- */

/* Cyrus limits an administrator with another domain to that domain. */
static void add_role(const struct conf_entry *top, struct slice name,
		     const char *role, struct draft *draft)
{
	const char *word = draft_shell_word(draft, name);
	struct slice domain = slice_from(name, slice_find(name, '@') + 1);
	const char *quoted;

	draft_step(draft,
		   "Create this user: murderctl user add %s --no-mailbox",
		   word);
	if (domain.len == 0 ||
	    conf_is_one_of(domain, conf_take(top, "defaultdomain", ""))) {
		draft_step(draft, "Give it its role: murderctl user set %s %s",
			   word, role);
		return;
	}
	if (strcmp(role, "--proxy") == 0) {
		draft_step(draft,
			   "Choose the role of %s: a proxy is not limited to "
			   "its domain; see docs/logins-for-others.md.",
			   word);
		return;
	}
	quoted = draft_shell_word(draft, domain);
	draft_step(draft, "Add its domain: murderctl domain add %s", quoted);
	draft_step(draft, "Give it its role: murderctl domain grant %s %s",
		   quoted, word);
}

static void add_role_steps(const struct conf_entry *top, const char *key,
			   const char *role, struct draft *draft)
{
	struct conf_entry *entry = conf_find(top, key);
	struct slice rest = slice_str(conf_take(top, key, "")), name;

	while (entry && (name = conf_next_word(&rest)).len > 0) {
		if (name.data[0] == '-' || slice_has(name, ':') ||
		    slice_has(name, '/'))
			entry->reason = "only users have roles, not groups or "
					"Kerberos instances";
		else
			add_role(top, name, role, draft);
	}
}

/* The groups that ptloader reads. */
static void convert_cyrus_groups(const struct conf_entry *top,
				 struct draft *draft)
{
	struct conf_entry *mechanism = conf_find(top, "auth_mech");

	if (!mechanism || strcmp(mechanism->value, "pts") != 0)
		return;
	if (strcmp(conf_take(top, "ldap_member_method", "attribute"),
		   "attribute") == 0)
		convert_text(top, "ldap_member_attribute", draft,
			     "ldap.group_attribute");
	else
		convert_text(top, "ldap_member_base", draft, "ldap.group_base");
	if (draft_find(draft, "ldap.group_base"))
		draft_set(draft, "ldap.group_filter", SLICE_LIT(GROUP_FILTER));
	mechanism->mapped = draft_find(draft, "ldap.group_base") ||
			    draft_find(draft, "ldap.group_attribute");
}

void convert_cyrus_logins(struct conf *conf, struct draft *draft)
{
	const struct conf_entry *top = &conf->top;
	struct conf_entry *method = conf_find(top, "sasl_pwcheck_method");
	const char *urls = conf_take(top, "ldap_servers", "");

	add_role_steps(top, "admins", "--admin", draft);
	add_role_steps(top, "imap_admins", "--admin", draft);
	add_role_steps(top, "proxyservers", "--proxy", draft);
	if (urls[0]) { /* of saslauthd.conf */
		const struct ldap ldap = {
			.urls = urls,
			.hosts = "",
			.base = conf_take(top, "ldap_search_base", ""),
			.filter = conf_take(top, "ldap_filter", "uid=%u"),
			.bind_dn = conf_take(top, "ldap_bind_dn", ""),
			.starttls = conf_take(top, "ldap_start_tls", ""),
			.ca = conf_take(top, "ldap_tls_cacert_file", ""),
		};

		(void)conf_take(top, "ldap_bind_pw ldap_password", NULL);
		(void)conf_take(top, "ldap_version", NULL);
		(void)conf_take(top, "sasl_pwcheck_method", NULL);
		convert_ldap(&ldap, draft);
		convert_cyrus_groups(top, draft);
	} else if (method && strstr(method->value, "saslauthd")) {
		method->reason =
			"if saslauthd uses LDAP, name saslauthd.conf as "
			"well; if it uses PAM, set pam.service = \"imap\"";
	} else if (method) {
		method->reason = "Murder does not read sasldb; see login.learn "
				 "and `murderctl user import FILE`";
	}
}
