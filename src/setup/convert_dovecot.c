/*
 * Dovecot 2.3 and 2.4: listeners, TLS, plugins, delivery and quotas.
 *
 * `doveconf -n` leaves out what has its default, so Dovecot's defaults stand in
 * for missing settings.
 */
#include "base/text/printable.h"
#include "setup/convert_impl.h"

#define PROTOCOLS "imap lmtp pop3 sieve"
#define BUILT_IN_PLUGINS                                                    \
	"acl imap_acl quota imap_quota zlib imap_zlib mail_compress sieve " \
	"notify mail_log replication stats old_stats imap_old_stats"
#define BUILT_IN_EXTENSIONS                                                    \
	"fileinto reject ereject envelope encoded-character vacation "         \
	"vacation-seconds subaddress comparator-i;ascii-numeric relational "   \
	"regex imap4flags imapflags copy include variables body enotify "      \
	"notify environment mailbox date index ihave duplicate mime "          \
	"foreverypart extracttext editheader spamtest spamtestplus virustest " \
	"mboxmetadata servermetadata special-use"
#define FOR_TRAINING                                       \
	"imap_sieve vnd.dovecot.pipe vnd.dovecot.execute " \
	"vnd.dovecot.environment"

struct dovecot {
	struct conf_entry *top;
	struct draft *draft;
	struct arena *arena;
	bool has_tls;
	const char *hosts;      /* the setting `listen` */
	struct conf_entry none; /* stands for a section that is missing */
};

/* The section with this key and name, or NULL. */
static struct conf_entry *find_section(const struct conf_entry *parent,
				       const char *key, const char *name)
{
	CONF_FOREACH (entry, parent)
		if (conf_is_section(entry, key) &&
		    strcmp(entry->value, name) == 0)
			return entry;
	return NULL;
}

/* The same, marked as mapped, and empty if it is missing. */
static struct conf_entry *take_section(struct dovecot *old,
				       const struct conf_entry *parent,
				       const char *key, const char *name)
{
	struct conf_entry *found = find_section(parent, key, name);

	if (!found)
		found = &old->none;
	found->mapped = true;
	return found;
}

bool convert_is_dovecot_24(const struct conf_entry *top)
{
	return conf_find(top, "dovecot_config_version") != NULL;
}

bool convert_dovecot_serves(const struct conf_entry *top, const char *protocol)
{
	const char *otherwise =
		convert_is_dovecot_24(top) ? "imap lmtp" : "imap pop3 lmtp";

	return conf_is_one_of(slice_str(protocol),
			      conf_take(top, "protocols", otherwise));
}

/* The narrowest section wins. That of the LDA counts only without LMTP. */
struct conf_entry *convert_delivery_find(const struct conf_entry *top,
					 const char *keys)
{
	const struct conf_entry *protocol = find_section(
		top, "protocol",
		convert_dovecot_serves(top, "lmtp") ? "lmtp" : "lda");
	const struct conf_entry *const sections[] = {
		top,
		find_section(top, "plugin", ""),
		protocol,
		protocol ? find_section(protocol, "plugin", "") : NULL,
	};
	struct conf_entry *found = NULL;

	for (size_t i = 0; i < ARRAY_LEN(sections); i++) {
		struct conf_entry *entry =
			sections[i] ? conf_find(sections[i], keys) : NULL;

		if (entry && found)
			found->mapped = true;
		if (entry)
			found = entry;
	}
	return found;
}

const char *convert_delivery_take(const struct conf_entry *top,
				  const char *keys)
{
	struct conf_entry *entry = convert_delivery_find(top, keys);

	if (!entry)
		return "";
	entry->mapped = true;
	return entry->value;
}

/* ---- listeners ---- */

static void add_inet(struct dovecot *old, const struct conf_entry *listener,
		     const char *key, const char *default_port)
{
	const char *port = conf_take(listener, "port", default_port);
	const char *given = conf_take(listener, "address listen", "");
	const char *hosts = given[0] ? given : old->hosts;
	const char *options = conf_is_true(conf_take(listener, "haproxy", ""))
				      ? " proxy_protocol"
				      : "";
	struct slice rest = slice_str(hosts), host;

	if (strcmp(port, "0") == 0)
		return;
	/* Murder's * is for both IPv4 and IPv6. */
	while ((host = conf_next_word(&rest)).len > 0)
		draft_add_address(
			old->draft, key,
			conf_is_one_of(host, ":: [::]") ? SLICE_LIT("*") : host,
			port, options);
}

static void add_unix(struct dovecot *old, struct conf_entry *listener,
		     const char *key)
{
	static const char *const options[][2] = { { "user", "owner" },
						  { "group", "group" } };
	struct buf text = { 0 };

	if (listener->value[0] != '/' ||
	    strstr(listener->value, "/run/dovecot/")) {
		listener->harmless = strstr(listener->value, "userdb") ||
				     strstr(listener->value, "master");
		listener->reason =
			listener->harmless
				? "only Dovecot's own programs use it"
				: WHY_SOCKET;
		return;
	}
	buf_printf(&text, "unix:%s", listener->value);
	for (size_t i = 0; i < ARRAY_LEN(options); i++) {
		const char *name = conf_take(listener, options[i][0], "");

		if (name[0] && name[0] != '$')
			buf_printf(&text, " %s=%s", options[i][1], name);
	}
	buf_printf(&text, " mode=%s", conf_take(listener, "mode", "0600"));
	draft_add(old->draft, key, buf_slice(&text));
	buf_fini(&text);
}

static void convert_service(struct dovecot *old, const char *name,
			    const char *key)
{
	CONF_FOREACH (entry, take_section(old, old->top, "service", name)) {
		if (conf_is_section(entry, "unix_listener")) {
			entry->mapped = true;
			add_unix(old, entry, key);
		} else if (conf_is_section(entry, "inet_listener")) {
			entry->mapped = true;
			add_inet(old, entry, key, "0");
			draft_step(old->draft,
				   "List the MTAs that may use %s in "
				   "mta.trusted_networks.",
				   key);
		}
	}
}

/* A login service, with its standard listeners. */
struct login_service {
	const char *service;
	struct {
		const char *name; /* NULL: there is none */
		const char *key;
		const char *port;
	} plain, tls;
};

static const struct login_service login_services[] = {
	{ "imap-login",
	  { "imap", "listen.imap", "143" },
	  { "imaps", "listen.imaps", "993" } },
	{ "pop3-login",
	  { "pop3", "listen.pop3", "110" },
	  { "pop3s", "listen.pop3s", "995" } },
	{ "managesieve-login",
	  { "sieve", "listen.sieve", "4190" },
	  { NULL, NULL, NULL } },
};

static void add_login(struct dovecot *old, const struct login_service *kind,
		      struct conf_entry *listener, const char *name)
{
	bool tls = kind->tls.name && strcmp(name, kind->tls.name) == 0;
	bool implicit =
		conf_is_true(conf_take(listener, "ssl", tls ? "yes" : ""));
	const char *port =
		strcmp(name, kind->plain.name) == 0 ? kind->plain.port : "0";

	listener->mapped = true;
	if (implicit && !kind->tls.name)
		listener->reason = "ManageSieve uses STARTTLS";
	else if (old->has_tls || !implicit)
		add_inet(old, listener,
			 implicit ? kind->tls.key : kind->plain.key,
			 tls ? kind->tls.port : port);
}

static void convert_login(struct dovecot *old, const struct login_service *kind)
{
	const char *const names[] = { kind->plain.name, kind->tls.name };
	struct conf_entry *login =
		take_section(old, old->top, "service", kind->service);

	for (size_t i = 0; i < ARRAY_LEN(names) && names[i]; i++)
		add_login(old, kind,
			  take_section(old, login, "inet_listener", names[i]),
			  names[i]);
	CONF_FOREACH (entry, login)
		if (conf_is_section(entry, "inet_listener") && !entry->mapped)
			add_login(old, kind, entry, entry->value);
}

static void convert_listeners(struct dovecot *old)
{
	for (size_t i = 0; i < ARRAY_LEN(login_services); i++)
		if (convert_dovecot_serves(old->top,
					   login_services[i].plain.name))
			convert_login(old, &login_services[i]);
	if (convert_dovecot_serves(old->top, "lmtp"))
		convert_service(old, "lmtp", "listen.lmtp");
	convert_service(old, "auth", "listen.auth");
	if (conf_take(take_section(old, old->top, "service", "quota-status"),
		      "executable", NULL)) {
		convert_service(old, "quota-status", "listen.policy");
		convert_dovecot_policy(old->top, old->draft);
	}
}

/* ---- protocols, plugins and extensions ---- */

/* Reports the words of a list that are not in `known`. */
static void check_features(struct dovecot *old, struct conf_entry *list,
			   const char *known)
{
	struct slice rest = slice_str(list->value), word;
	struct buf missing = { 0 };
	/* That list is for the users' own scripts, which do not train. */
	bool may_train = strcmp(list->key, "sieve_extensions") != 0 &&
			 draft_find(old->draft, "rspamd.url");

	list->mapped = true;
	if (list->value[0] == '<') {
		list->reason = "its list is in a file; put that file's words "
			       "here, and convert again";
		return;
	}
	while ((word = conf_next_word(&rest)).len > 0) {
		word = slice_from(word, word.data[0] == '+');
		if (slice_has_prefix(word, SLICE_LIT("fts"))) {
			draft_set_bool(old->draft, "search.index", true);
		} else if (slice_has_prefix(word, SLICE_LIT("-"))) {
			list->reason = "extensions cannot be turned off";
		} else if (!conf_is_one_of(word, known) &&
			   !(may_train && conf_is_one_of(word, FOR_TRAINING))) {
			buf_add_str(&missing, missing.len ? ", " : "");
			printable_add(word, &missing);
		}
	}
	if (missing.len > 0)
		list->reason =
			arena_printf(old->arena, "Murder does not have %s",
				     buf_cstr(&missing));
	buf_fini(&missing);
}

/* Recursion is bounded by CONF_DEPTH_MAX. */
static void convert_features(struct dovecot *old,
			     const struct conf_entry *section)
{
	CONF_FOREACH (entry, section) {
		struct slice key = slice_str(entry->key);

		if (conf_is_section(entry, "plugin protocol")) {
			entry->mapped = true; /* its settings are listed */
			convert_features(old, entry);
		} else if (conf_is_one_of(key, "protocols")) {
			check_features(old, entry, PROTOCOLS);
		} else if (conf_is_one_of(key, "mail_plugins")) {
			check_features(old, entry, BUILT_IN_PLUGINS);
		} else if (conf_is_one_of(key, "sieve_extensions "
					       "sieve_global_extensions")) {
			check_features(old, entry, BUILT_IN_EXTENSIONS);
		} else if (conf_is_one_of(key, "fts") && entry->value[0]) {
			entry->mapped = !entry->is_section;
			draft_set_bool(old->draft, "search.index", true);
		} else if (conf_is_one_of(key, "acl")) {
			/* With a path, it names a file of global ACLs. */
			entry->mapped = !entry->is_section &&
					!strchr(entry->value, '/');
		}
	}
}

/* ---- TLS ---- */

/* The path in "<path" (2.3) or "path" (2.4); empty if it has none. */
static struct slice path_in(const struct conf_entry *entry)
{
	const char *value = entry ? entry->value : "";

	value += value[0] == '<';
	return slice_str(value[0] == '/' ? value : "");
}

static void add_pair(struct dovecot *old, const struct conf_entry *section,
		     const char *certificate_keys, const char *key_keys)
{
	struct conf_entry *certificate = conf_find(section, certificate_keys);
	struct conf_entry *key = conf_find(section, key_keys);

	if (!certificate || !key)
		return;
	if (path_in(certificate).len == 0 || path_in(key).len == 0) {
		certificate->reason = key->reason =
			"the certificate and the key must both name a file; "
			"`doveconf -nP` shows the key's";
		return;
	}
	certificate->mapped = key->mapped = true;
	draft_add_certificate(old->draft, path_in(certificate), path_in(key));
}

static void convert_certificates(struct dovecot *old,
				 const struct conf_entry *section)
{
	const struct conf_entry *server =
		take_section(old, section, "ssl_server", "");

	add_pair(old, section, "ssl_cert ssl_server_cert_file",
		 "ssl_key ssl_server_key_file");
	add_pair(old, server, "cert_file", "key_file");
	add_pair(old, section, "ssl_alt_cert ssl_server_alt_cert_file",
		 "ssl_alt_key ssl_server_alt_key_file");
	add_pair(old, server, "alt_cert_file", "alt_key_file");
}

static void convert_tls(struct dovecot *old)
{
	const struct conf_entry *top = old->top;

	convert_certificates(old, top);
	CONF_FOREACH (entry, top) {
		if (conf_is_section(entry, "local_name")) {
			entry->mapped = true;
			convert_certificates(old, entry);
		}
	}
}

/* ---- quotas and delivery ---- */

static void convert_message_quota(struct dovecot *old, struct slice text)
{
	uint64_t count;

	if (slice_to_u64(text, UINT32_MAX, &count) && count > 0)
		draft_step(old->draft,
			   "Limit the number of messages: murderctl quota "
			   "default --messages %u",
			   (unsigned)count);
}

/* "*:storage=1G:messages=1000"; `storage` counts in KiB. */
static void convert_quota_rule(struct dovecot *old, struct conf_entry *rule)
{
	struct slice rest = slice_str(rule->value);

	if (!slice_eq(slice_cut(&rest, ':'), SLICE_LIT("*")))
		return;
	rule->mapped = true;
	while (rest.len > 0) {
		struct slice size = slice_cut(&rest, ':');
		struct slice name = slice_cut(&size, '=');

		if (conf_is_one_of(name, "storage bytes"))
			convert_quota(old->draft, size,
				      name.data[0] == 's' ? "K" : "");
		else if (conf_is_one_of(name, "messages"))
			convert_message_quota(old, size);
		else
			rule->reason = "only its limits on storage and "
				       "messages are mapped";
	}
}

static bool has_grace(const struct dovecot *old,
		      const struct conf_entry *section)
{
	const char *global = convert_delivery_take(
		old->top, "quota_grace quota_storage_grace");

	return !conf_is_one_of(
		slice_str(conf_take(section, "storage_grace", global)),
		"0 0% 0%%");
}

/* `section` is the top, `plugin` (2.3) or `quota` (2.4). */
static void convert_delivery(struct dovecot *old,
			     const struct conf_entry *section)
{
	struct conf_entry *rule = conf_find(section, "quota_rule");
	const char *size =
		conf_take(section, "quota_storage_size storage_size", "");
	bool has_quota = conf_take(section, "quota", NULL) || size[0] ||
			 conf_is_section(section, "quota");
	bool defers = conf_is_true(
		convert_delivery_take(old->top, "quota_full_tempfail"));

	if (rule)
		convert_quota_rule(old, rule);
	convert_quota(old->draft, slice_str(size), "");
	convert_message_quota(
		old,
		slice_str(conf_take(section,
				    "quota_message_count message_count", "")));
	if ((has_quota || rule) && has_grace(old, section))
		draft_step(old->draft, STEP_STRICT_QUOTA);
	if ((has_quota || rule) && !defers)
		draft_set_bool(old->draft, "lmtp.bounce_over_quota", true);
	convert_text(section, "quota_max_mail_size quota_mail_size", old->draft,
		     "message_max");
}

static void convert_detail(struct dovecot *old)
{
	struct conf_entry *delimiter =
		convert_delivery_find(old->top, "recipient_delimiter");
	struct conf_entry *saves =
		convert_delivery_find(old->top, "lmtp_save_to_detail_mailbox");
	bool to_folder = saves && conf_is_true(saves->value);
	const char *usable =
		delimiter ? strpbrk(delimiter->value, "+-=#") : NULL;

	draft_set(old->draft, "lmtp.detail",
		  slice_str(to_folder ? "folder" : "inbox"));
	if (saves)
		saves->mapped = true;
	if (to_folder && conf_is_true(convert_delivery_take(
				 old->top, "lda_mailbox_autocreate")))
		saves->reason = "a +detail does not create its folder; such "
				"mail goes to INBOX";
	if (to_folder)
		draft_step(old->draft,
			   "A +detail reaches Sent, Drafts or a shared folder "
			   "only if you give anyone the right p there.");
	if (!convert_dovecot_serves(old->top, "lmtp"))
		draft_step(old->draft, "If the MTA ran dovecot-lda with -m, "
				       "set lmtp.detail to \"folder\".");
	if (!delimiter)
		return;
	delimiter->mapped = true;
	if (usable)
		draft_set(old->draft, "lmtp.detail_separator",
			  slice_of(usable, 1));
	if (!usable || strlen(delimiter->value) != 1)
		delimiter->reason =
			"lmtp.detail_separator is exactly one of + - = #";
}

static void convert_clients(struct dovecot *old)
{
	const struct conf_entry *top = old->top;
	struct draft *draft = old->draft;
	struct slice trusted =
		slice_str(conf_take(top, "login_trusted_networks", ""));

	draft_add_words(
		draft, "proxy.trusted_networks",
		slice_str(conf_take(top, "haproxy_trusted_networks", "")));
	convert_amount(top, "haproxy_timeout", "s", draft, "proxy.timeout");
	draft_add_words(draft, "proxy.id_networks", trusted);
	draft_add_words(draft, "limits.trusted_networks", trusted);
	convert_amount(top, "auth_failure_delay", "s", draft, "login.delay");
	convert_amount(top, "imap_idle_notify_interval", "s", draft,
		       "idle_notify");
	convert_text(top, "auth_default_realm auth_default_domain", draft,
		     "default_domain");
}

/* A value in `protocol pop3` overrides the global one. */
static void convert_pop3(struct dovecot *old)
{
	const char *key = "pop3_no_flag_updates";
	const char *value;

	if (!convert_dovecot_serves(old->top, "pop3"))
		return;
	value = conf_take(old->top, key, "no");
	value = conf_take(take_section(old, old->top, "protocol", "pop3"), key,
			  value);
	draft_set_bool(old->draft, "pop3.mark_seen", !conf_is_true(value));
}

void convert_dovecot(struct conf *conf, struct draft *draft)
{
	struct dovecot old = {
		.top = &conf->top,
		.draft = draft,
		.arena = &conf->arena,
		.has_tls = strcmp(conf_take(&conf->top, "ssl", ""), "no") != 0,
		.hosts = conf_take(&conf->top, "listen", "*"),
	};

	(void)conf_take(old.top, "dovecot_config_version", NULL);
	(void)conf_take(old.top, "dovecot_storage_version", NULL);
	convert_text(old.top, "hostname", draft, "hostname");
	convert_listeners(&old);
	convert_tls(&old);
	convert_clients(&old);
	convert_pop3(&old);
	convert_features(&old, old.top);
	convert_detail(&old);
	(void)take_section(&old, old.top, "service", "imap");
	convert_delivery(&old, old.top);
	CONF_FOREACH (entry, old.top) {
		if (conf_is_section(entry, "plugin quota")) {
			entry->mapped = true;
			convert_delivery(&old, entry);
		} else if (conf_is_section(entry, "protocol") &&
			   conf_is_one_of(slice_str(entry->value),
					  "imap lmtp")) {
			convert_amount(entry, "imap_idle_notify_interval", "s",
				       draft, "idle_notify");
		}
	}
}
