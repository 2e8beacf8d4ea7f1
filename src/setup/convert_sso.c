/*
 * OAuth and Kerberos in the configurations of Dovecot and Cyrus. OAuth stays
 * off if a condition on tokens cannot be converted.
 */
#include "setup/convert_impl.h"

#define SECRET_FILE "/etc/murder/oauth.secret"
#define KEYTAB "/etc/murder/krb5.keytab"
#define OWNER ", with the owner root:murder and the mode 0640."

/* ---- OAuth ---- */

static const char why_userinfo[] =
	"UserInfo accepts the tokens of all applications; to allow that, set "
	"oauth.userinfo_url and oauth.audience = \"*\"";

struct oauth2 {
	struct conf *conf;
	struct conf_entry *section; /* `oauth2` in 2.4, the passdb in 2.3 */
	struct draft *draft;
};

/* 2.3 has the settings in a file of their own, whose entries are at the top. */
static const char *take(const struct oauth2 *old, const char *key)
{
	const char *keys =
		arena_printf(&old->conf->arena, "%s oauth2_%s", key, key);

	return conf_take(old->section, keys,
			 conf_take(&old->conf->top, keys, ""));
}

static void copy(const struct oauth2 *old, const char *key, const char *to)
{
	if (take(old, key)[0])
		draft_set(old->draft, to, slice_str(take(old, key)));
}

/* 2.4 prints a list as a section. LDAP's file has a `scope` too. */
static const char *take_list(const struct oauth2 *old, const char *key)
{
	const struct conf_entry *places[] = { &old->conf->top, old->section };
	struct arena *arena = &old->conf->arena;
	const char *keys = arena_printf(arena, "%s oauth2_%s", key, key);
	struct buf list = { 0 };
	struct slice words;
	const char *text;

	for (size_t i = 0; i < ARRAY_LEN(places); i++) {
		CONF_FOREACH (entry, places[i]) {
			if (!conf_is_one_of(slice_str(entry->key), keys) ||
			    conf_is_one_of(slice_str(entry->value),
					   "base onelevel subtree"))
				continue;
			entry->mapped = true;
			buf_clear(&list);
			buf_add_str(&list, entry->value);
			CONF_FOREACH (item, entry) {
				item->mapped = true;
				if (conf_is_true(item->value))
					buf_printf(&list, " %s", item->key);
			}
		}
	}
	words = slice_trim(buf_slice(&list));
	text = arena_dup(arena, words.data, words.len);
	buf_fini(&list);
	return text;
}

/* Leaves out "client:secret@", and returns the client. */
static struct slice set_url(const struct oauth2 *old, const char *key,
			    const char *url)
{
	const char *host = strstr(url, "://") ? strstr(url, "://") + 3 : url;
	const char *at = strrchr(host, '@');
	struct slice client = slice_of(host, at ? (size_t)(at - host) : 0);

	draft_set(old->draft, key,
		  slice_str(arena_printf(&old->conf->arena, "%.*s%s",
					 (int)(host - url), url,
					 at ? at + 1 : host)));
	if (strncmp(url, "http://", 7) == 0) {
		draft_set_bool(old->draft, "oauth.allow_http", true);
		draft_step(old->draft,
			   "Remove oauth.allow_http if the provider "
			   "has TLS: as before, it is not used.");
	}
	return slice_cut(&client, ':');
}

static void set_audience(struct draft *draft, struct slice client)
{
	draft_add(draft, "oauth.audience",
		  client.len > 0 ? client : SLICE_LIT("imap"));
	draft_step(draft, "Check oauth.audience, which is a guess: the \"aud\" "
			  "of the tokens must include it.");
}

static void convert_introspection(const struct oauth2 *old, const char *url)
{
	struct slice client = set_url(old, "oauth.introspection_url", url);
	bool has_secret = take(old, "client_secret")[0] || client.len > 0;

	if (client.len == 0)
		client = slice_str(take(old, "client_id"));
	set_audience(old->draft, client);
	if (client.len == 0)
		return;
	draft_set(old->draft, "oauth.client_id", client);
	if (!has_secret)
		return;
	draft_set(old->draft, "oauth.client_secret_file",
		  SLICE_LIT(SECRET_FILE));
	draft_step(old->draft,
		   "Write the secret of oauth.client_id to " SECRET_FILE OWNER);
}

static const char *find_issuer(const struct oauth2 *old)
{
	const char *url = take(old, "openid_configuration_url");
	const char *end = strstr(url, "/.well-known/");
	const char *issuers = take_list(old, "issuers");

	if (issuers[0] || !end)
		return issuers;
	return arena_dup(&old->conf->arena, url, (size_t)(end - url));
}

/* Returns why tokens cannot be checked in the same way, or NULL. */
static const char *convert_method(const struct oauth2 *old, bool has_scope)
{
	struct slice mode = slice_str(take(old, "introspection_mode"));
	const char *url = take(old, "introspection_url");
	const char *issuer = find_issuer(old);

	if (conf_is_one_of(mode, "local")) {
		if (!issuer[0] || strpbrk(issuer, " ,"))
			return "set oauth.issuer to the one provider's URL";
		(void)take(old, "local_validation_key_dict");
		(void)set_url(old, "oauth.issuer", issuer);
		set_audience(old->draft, slice_str(take(old, "client_id")));
	} else if (conf_is_one_of(mode, "get") ||
		   (take(old, "tokeninfo_url")[0] &&
		    !(url[0] && conf_is_one_of(mode, "post")))) {
		return "Murder puts no token into a URL; set "
		       "oauth.introspection_url or oauth.userinfo_url";
	} else if (!url[0]) {
		return "it has no introspection_url; if that is in another "
		       "file, name that file as well";
	} else if (conf_is_one_of(mode, "post")) {
		convert_introspection(old, url);
	} else if (has_scope) {
		return "a scope needs oauth.introspection_url";
	} else {
		return why_userinfo;
	}
	return NULL;
}

static const char *convert_oauth2(const struct oauth2 *old)
{
	const char *scope = take_list(old, "scope");
	const char *claim = take(old, "active_attribute");
	const char *value = take(old, "active_value");
	const char *why;

	if (take(old, "grant_url")[0])
		return "Murder sends no passwords to an OAuth provider";
	if (strpbrk(scope, " ,"))
		return "oauth.scope takes one scope; set oauth.* by hand";
	if (strchr(claim, '=') ||
	    (claim[0] && !value[0] && strcmp(claim, "active") != 0))
		return "oauth.require needs a value; set oauth.* by hand";
	why = convert_method(old, scope[0]);
	if (why && why != why_userinfo) /* that keeps its conditions */
		return why;
	if (scope[0])
		draft_set(old->draft, "oauth.scope", slice_str(scope));
	if (claim[0])
		draft_add(old->draft, "oauth.require",
			  slice_str(arena_printf(&old->conf->arena, "%s=%s",
						 claim,
						 value[0] ? value : "true")));
	copy(old, "username_attribute", "oauth.user_claim");
	copy(old, "tls_ca_cert_file", "oauth.ca");
	copy(old, "ssl_client_ca_file", "oauth.ca");
	(void)take(old, "force_introspection");
	(void)take(old, "mechanisms");
	return why;
}

static void convert_dovecot_oauth(struct conf *conf, struct draft *draft)
{
	struct oauth2 old = { .conf = conf, .draft = draft };

	CONF_FOREACH (entry, &conf->top) {
		const struct conf_entry *driver = conf_find(entry, "driver");
		bool is_passdb = conf_is_section(entry, "passdb") &&
				 strcmp(driver ? driver->value : entry->value,
					"oauth2") == 0;

		if (entry->reason ||
		    (!is_passdb && !conf_is_section(entry, "oauth2")))
			continue;
		if (old.section)
			entry->reason = "Murder has only one OAuth provider";
		else
			old.section = entry;
	}
	if (!old.section)
		old.section =
			conf_find(&conf->top, "oauth2_introspection_mode");
	if (!old.section)
		return;
	old.section->mapped = true;
	old.section->reason = convert_oauth2(&old);
}

/* ---- Kerberos ---- */

static bool offers_gssapi(struct draft *draft)
{
	for (struct draft_setting *it = draft->settings; it; it = it->next)
		if (strstr(it->key, "mechanisms") &&
		    strstr(buf_cstr(&it->items), "GSSAPI"))
			return true;
	return false;
}

static void use_keytab(struct draft *draft, const char *old)
{
	draft_set(draft, "kerberos.keytab", SLICE_LIT(KEYTAB));
	draft_step(
		draft,
		"Copy the keys of the mail services from %s to " KEYTAB OWNER,
		draft_shell_word(draft,
				 slice_str(old[0] ? old : "/etc/krb5.keytab")));
}

void convert_dovecot_sso(struct conf *conf, struct draft *draft)
{
	convert_dovecot_oauth(conf, draft);
	if (!offers_gssapi(draft))
		return;
	(void)conf_take(&conf->top, "auth_gssapi_hostname", NULL);
	use_keytab(draft, conf_take(&conf->top, "auth_krb5_keytab", ""));
}

void convert_cyrus_sso(struct conf *conf, struct draft *draft)
{
	const struct conf_entry *top = &conf->top;

	if (!offers_gssapi(draft) && !conf_find(top, "sasl_keytab"))
		return;
	use_keytab(draft, conf_take(top, "sasl_keytab", ""));
	draft_step(draft, "Make Kerberos clients use TLS: GSSAPI has no "
			  "security layer in Murder.");
	if (conf_take(top, "loginrealms", "")[0])
		draft_step(draft, "Add the foreign realms of loginrealms to "
				  "kerberos.domain_realms.");
}
