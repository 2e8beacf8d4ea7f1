/*
 * Where Dovecot and Cyrus check passwords: LDAP and PAM become settings, the
 * rest becomes steps.
 */
#include "setup/convert_impl.h"

#define PASSWORD_FILE "/etc/murder/ldap.password"
#define DOVECOT_FILTER "(&(objectClass=posixAccount)(uid=%u))"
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

/* "mailQuota=quota_rule=*:bytes=%$" or "=quota_rule=*:bytes=%{ldap:quota}" */
static void convert_user_attributes(const struct conf_entry *top,
				    struct draft *draft)
{
	struct conf_entry *entry = conf_find(top, "user_attrs");
	const char *rule = entry ? strstr(entry->value, "=quota_rule=") : NULL;
	const char *variable = rule ? strstr(rule, "%{ldap:") : NULL;
	struct slice name;

	if (!rule)
		return;
	name = attribute_before(entry->value, rule);
	if (name.len == 0 && variable) {
		variable += strlen("%{ldap:");
		name = slice_of(variable,
				strspn(variable, ATTRIBUTE_CHARACTERS));
	}
	if (name.len == 0)
		return;
	draft_set(draft, "ldap.quota_attribute", name);
	entry->reason = "only the attribute with the quota is mapped";
	if (strstr(rule, "storage="))
		draft_step(draft,
			   "Check ldap.quota_attribute: a number without "
			   "a unit counts as bytes, not KiB.");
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
		.ca = take_either(passdb, "tls_ca_cert_file", ""),
	};

	if (!ldap.urls[0] && !ldap.hosts[0]) {
		passdb->reason = "its servers are in another file; name that "
				 "file as well";
		return;
	}
	(void)take_either(
		passdb, "dnpass ldap_auth_dn_password auth_dn_password", NULL);
	(void)take_either(passdb, "auth_bind passdb_ldap_bind bind", NULL);
	(void)take_either(passdb, "ldap_version", NULL);
	convert_ldap(&ldap, draft);
	convert_user_attributes(passdb->parent, draft);
}

/* The last word that is not an option: a file or a PAM service. */
static struct slice last_argument(const char *arguments, const char *otherwise)
{
	struct slice rest = slice_str(arguments), word;
	struct slice last = slice_str(otherwise);

	while ((word = conf_next_word(&rest)).len > 0)
		if (slice_find(word, '=') == word.len)
			last = word;
	return last;
}

static void use_pam(struct slice service, struct draft *draft)
{
	if (slice_find(service, '%') < service.len ||
	    conf_is_one_of(service, "*"))
		service = SLICE_LIT("imap");
	draft_set(draft, "pam.service", service);
	draft_step(draft,
		   "If PAM reads /etc/shadow, run: adduser murder shadow");
}

static const char *why_not_passdb(const struct conf_entry *passdb,
				  struct slice driver)
{
	if (conf_is_true(conf_take(passdb, "master", "")))
		return "make master users with `murderctl user set --proxy`";
	if (conf_is_true(conf_take(passdb, "deny", "")))
		return "lock users out with `murderctl user set --disable`";
	if (conf_is_one_of(driver, "sql"))
		return "Murder reads no SQL; export names and hashes as CSV "
		       "for "
		       "`murderctl user import`";
	if (conf_is_one_of(driver, "oauth2"))
		return "Murder checks tokens itself; set oauth.*";
	if (!conf_is_one_of(driver, "ldap pam passwd-file shadow"))
		return "Murder has LDAP, PAM, OAuth and its own passwords";
	return NULL;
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

	passdb->mapped = true;
	passdb->reason = why_not_passdb(passdb, driver);
	if ((is_ldap && draft_find(draft, "ldap.servers")) ||
	    (is_pam && draft_find(draft, "pam.service")))
		passdb->reason = "Murder has only one of this kind";
	if (passdb->reason)
		return;
	if (is_ldap)
		convert_dovecot_ldap(passdb, draft);
	else if (is_pam)
		use_pam(last_argument(arguments, "dovecot"), draft);
	else
		draft_step(draft,
			   "Import the users: murderctl user import %.*s",
			   SLICE_FMT(last_argument(
				   arguments, conf_is_one_of(driver, "shadow")
						      ? "/etc/shadow"
						      : "FILE")));
}

void convert_dovecot_logins(struct conf *conf, struct draft *draft)
{
	CONF_FOREACH (entry, &conf->top)
		if (conf_is_section(entry, "passdb"))
			convert_passdb(entry, draft);
}

/* ---- Cyrus ---- */

static void add_role_steps(const struct conf_entry *top, const char *key,
			   const char *role, struct draft *draft)
{
	struct slice rest = slice_str(conf_take(top, key, "")), name;

	while ((name = conf_next_word(&rest)).len > 0)
		draft_step(draft,
			   "Create this user: murderctl user add %.*s %s",
			   SLICE_FMT(name), role);
}

void convert_cyrus_logins(struct conf *conf, struct draft *draft)
{
	const struct conf_entry *top = &conf->top;
	struct conf_entry *method = conf_find(top, "sasl_pwcheck_method");
	const char *urls = conf_take(top, "ldap_servers", "");

	add_role_steps(top, "admins", "--admin", draft);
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
	} else if (method && strstr(method->value, "saslauthd")) {
		method->reason =
			"if saslauthd uses LDAP, name saslauthd.conf as "
			"well; if it uses PAM, set pam.service = \"imap\"";
	} else if (method) {
		method->reason = "Murder does not read sasldb; see login.learn "
				 "and `murderctl user import`";
	}
}
