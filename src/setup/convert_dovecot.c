/*
 * Dovecot 2.3 and 2.4: listeners, TLS, namespaces and quotas.
 *
 * `doveconf -n` leaves out what has its default, so Dovecot's defaults stand in
 * for missing settings.
 */
#include "setup/convert_impl.h"

const struct convert_reason convert_dovecot_reasons[] = {
	{ "!include*", "other files are not read; use the output of "
		       "`doveconf -nP`" },
	{ "pop3*", WHY_POP3 },
	{ "sieve sieve_dir", WHY_SCRIPTS },
	{ "sieve_default* sieve_global_path", WHY_DEFAULT_SCRIPT },
	{ "sieve_script",
	  "only scripts of the types before, after and global are mapped" },
	{ "imapsieve* sieve_plugins sieve_pipe* sieve_filter* sieve_execute*",
	  "scripts run only at delivery, and start no programs" },
	{ "sieve* managesieve* rejection_*", WHY_SIEVE },
	{ "sendmail_path", WHY_SENDMAIL },
	{ "submission* lda*", "this is left to the MTA" },
	{ "fts*", "SEARCH needs no index" },
	{ "replicat* aggregator mail_replica director* dsync* doveadm*",
	  "the nodes of a cluster replicate and route by themselves" },
	{ "quota_warning* quota-warning", "Murder sends no quota warnings" },
	{ "quota_status* quota-status",
	  "Murder checks the quota at delivery; see lmtp.bounce_over_quota" },
	{ "quota_rule* quota_grace quota_storage_* quota_message_*",
	  "only the default storage quota of a whole account is mapped" },
	{ "mail_plugins mail_plugin_dir acl* zlib* mail_compress*",
	  "Murder has no plugins; ACLs, quotas and compression are built in" },
	{ "mail_crypt* crypt_*", "Murder does not encrypt its store; use disk "
				 "encryption" },
	{ "*log_path log_* *_debug auth_debug* *verbose auth_verbose* "
	  "verbose_* "
	  "syslog_* *log_format login_log* mail_log*",
	  WHY_LOG },
	{ "stats* old-stats metric",
	  "metrics are at /metrics of listen.monitor" },
	{ "*_uid *_gid *_group *_groups user group *_user",
	  "all mail belongs to the one system user in the setting `user`" },
	{ "mail_max_userip_connections",
	  "Murder counts users and addresses separately; see limits.*" },
	{ "mail_* maildir_* mbox_* mdbox_* mailbox_list* location mmap_* "
	  "lock_method",
	  WHY_STORE },
	{ "process_* service_count client_limit vsz_limit default_*_limit "
	  "restart_request_count executable chroot idle_kill auth-worker anvil "
	  "dict* indexer* config log imap imap-hibernate base_dir state_dir",
	  WHY_PROCESSES },
	{ "ssl_ca ssl_client_ca* ssl_verify* auth_ssl_*",
	  "IMAP clients log in with passwords or tokens, not certificates" },
	{ "ssl_*", WHY_TLS },
	{ "auth_mechanisms", "Murder chooses the mechanisms; it has no "
			     "CRAM-MD5, DIGEST-MD5, NTLM or GSSAPI" },
	{ "auth_cache*", "see login.remember" },
	{ "auth_username_format", "names are case-insensitive; default_domain "
				  "lets users leave out the domain" },
	{ "pass_attrs user_attrs iterate_* user_filter fields "
	  "default_pass_scheme "
	  "auth_bind_userdn scope deref",
	  "Murder searches the subtree with ldap.filter and binds as the "
	  "user" },
	{ "userdb", "Murder keeps its own list of users" },
	{ NULL, NULL },
};

#define PROTOCOLS "imap lmtp pop3 sieve"

struct dovecot {
	struct conf_entry *top;
	struct draft *draft;
	bool has_tls;
	const char *hosts;      /* the setting `listen` */
	const char *protocols;  /* those that are on */
	struct conf_entry none; /* stands for a section that is missing */
};

/* The last section with this key and name, marked as mapped. */
static struct conf_entry *take_section(struct dovecot *old,
				       const struct conf_entry *parent,
				       const char *key, const char *name)
{
	struct conf_entry *found = &old->none;

	CONF_FOREACH (entry, parent) {
		if (!conf_is_section(entry, key) ||
		    strcmp(entry->value, name) != 0)
			continue;
		found->reason = "it is repeated; `doveconf -nP` merges the two";
		found = entry;
	}
	found->mapped = true;
	return found;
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
		listener->reason =
			strstr(listener->value, "userdb") ||
					strstr(listener->value, "master")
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
			if (strcmp(name, "auth") == 0)
				draft_step(
					old->draft,
					"List the MTAs that may use "
					"listen.auth in mta.trusted_networks.");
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
		if (conf_is_one_of(slice_str(login_services[i].plain.name),
				   old->protocols))
			convert_login(old, &login_services[i]);
	if (conf_is_one_of(SLICE_LIT("lmtp"), old->protocols))
		convert_service(old, "lmtp", "listen.lmtp");
	convert_service(old, "auth", "listen.auth");
}

/* 2.3 has a list, 2.4 a section of booleans. */
static void read_protocols(struct dovecot *old, struct arena *arena)
{
	struct conf_entry *section =
		take_section(old, old->top, "protocols", "");
	struct conf_entry *list = conf_find(old->top, "protocols");
	struct slice rest, word;

	old->protocols = conf_take(old->top, "protocols", "imap lmtp");
	if (section != &old->none)
		old->protocols = "";
	CONF_FOREACH (entry, section) {
		entry->mapped =
			conf_is_one_of(slice_str(entry->key), PROTOCOLS);
		if (conf_is_true(entry->value) && entry->mapped)
			old->protocols = arena_printf(
				arena, "%s %s", old->protocols, entry->key);
	}
	rest = slice_str(old->protocols);
	while (list && (word = conf_next_word(&rest)).len > 0)
		if (!conf_is_one_of(word, PROTOCOLS))
			list->reason = "only these are mapped: " PROTOCOLS;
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
	bool required = strcmp(conf_take(top, "ssl", ""), "required") == 0;
	bool disabled =
		conf_is_true(conf_take(top, "disable_plaintext_auth", "yes"));
	bool allowed = conf_is_true(conf_take(top, "auth_allow_cleartext", ""));

	convert_certificates(old, top);
	CONF_FOREACH (entry, top) {
		if (conf_is_section(entry, "local_name")) {
			entry->mapped = true;
			convert_certificates(old, entry);
		}
	}
	if (!required && (allowed || !disabled))
		convert_plaintext(old->draft);
}

/* ---- folders ---- */

static void convert_mailbox(struct dovecot *old, struct conf_entry *mailbox)
{
	struct slice uses = slice_str(conf_take(mailbox, "special_use", ""));
	const char *key = convert_folder_key(conf_next_word(&uses));
	const char *automatic = conf_take(mailbox, "auto", "no");

	mailbox->mapped = true;
	if (!key)
		mailbox->reason = "default_folders has only Sent, Drafts, "
				  "Trash, Junk and Archive";
	else if (strcmp(automatic, "no") == 0)
		mailbox->reason = "without `auto`, Dovecot does not create it; "
				  "default_folders would";
	else if (draft_find(old->draft, key))
		mailbox->reason = "another folder has this special use";
	else
		draft_set(old->draft, key, slice_str(mailbox->value));
}

/* Without a separator, that of the storage format counts. */
static const char *default_separator(const struct dovecot *old)
{
	const struct conf_entry *place =
		conf_find(old->top, "mail_location mail_driver");
	const struct conf_entry *layout =
		conf_find(old->top, "mailbox_list_layout");

	return place && strncmp(place->value, "maildir", 7) == 0 &&
			       !strstr(place->value, "LAYOUT=fs") &&
			       !(layout && strcmp(layout->value, "fs") == 0)
		       ? "."
		       : "/";
}

static void convert_namespace(struct dovecot *old, struct conf_entry *space)
{
	const char *type = conf_take(space, "type", "private");
	const char *given = conf_take(space, "separator", "");
	const char *separator = given[0] ? given : default_separator(old);
	struct slice prefix = slice_str(conf_take(space, "prefix", ""));
	struct slice name = slice_cut(&prefix, (uint8_t)separator[0]);

	space->mapped = true;
	if (strcmp(type, "public") == 0)
		draft_set_bool(old->draft, "namespace.shared_by_domain", false);
	if (strcmp(type, "private") != 0) {
		if (name.len > 0)
			draft_set(old->draft,
				  strcmp(type, "shared") == 0
					  ? "namespace.others"
					  : "namespace.shared",
				  name);
		return;
	}
	if (!conf_is_true(conf_take(space, "inbox", "")) &&
	    strcmp(space->value, "inbox") != 0) {
		space->reason = "Murder has one personal namespace";
		return;
	}
	draft_set(old->draft, "namespace.separator", slice_str(separator));
	if (slice_eq_nocase(name, SLICE_LIT("INBOX")))
		draft_set_bool(old->draft, "namespace.altnamespace", false);
	else if (name.len > 0)
		conf_find(space, "prefix")->reason =
			"personal folders are either beside INBOX or below it";
	CONF_FOREACH (entry, space)
		if (conf_is_section(entry, "mailbox"))
			convert_mailbox(old, entry);
}

/* ---- quotas and delivery ---- */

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
		else
			rule->reason = "only its limit on storage is mapped";
	}
}

/* `section` is the top, `plugin` (2.3) or `quota` (2.4). */
static void convert_delivery(struct dovecot *old,
			     const struct conf_entry *section)
{
	struct conf_entry *rule = conf_find(section, "quota_rule");
	const char *size =
		conf_take(section, "quota_storage_size storage_size", "");
	bool has_quota = conf_take(section, "quota", NULL) || size[0];
	bool defers =
		conf_is_true(conf_take(old->top, "quota_full_tempfail", ""));

	if (rule)
		convert_quota_rule(old, rule);
	convert_quota(old->draft, slice_str(size), "");
	if ((has_quota || rule) && !defers)
		draft_set_bool(old->draft, "lmtp.bounce_over_quota", true);
	convert_text(section, "quota_max_mail_size quota_mail_size", old->draft,
		     "message_max");
	convert_text(section, "recipient_delimiter", old->draft,
		     "lmtp.detail_separator");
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

	if (!conf_is_one_of(SLICE_LIT("pop3"), old->protocols))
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
		.has_tls = strcmp(conf_take(&conf->top, "ssl", ""), "no") != 0,
		.hosts = conf_take(&conf->top, "listen", "*"),
	};

	(void)conf_take(old.top, "dovecot_config_version", NULL);
	(void)conf_take(old.top, "dovecot_storage_version", NULL);
	convert_text(old.top, "hostname", draft, "hostname");
	read_protocols(&old, &conf->arena);
	convert_listeners(&old);
	convert_tls(&old);
	convert_clients(&old);
	convert_pop3(&old);
	convert_delivery(&old, old.top);
	CONF_FOREACH (entry, old.top) {
		if (conf_is_section(entry, "namespace")) {
			convert_namespace(&old, entry);
		} else if (conf_is_section(entry, "plugin quota")) {
			entry->mapped = true;
			convert_delivery(&old, entry);
		} else if (conf_is_section(entry, "protocol") &&
			   conf_is_one_of(slice_str(entry->value),
					  "imap lmtp")) {
			entry->mapped = true; /* its settings are listed */
			convert_amount(entry, "imap_idle_notify_interval", "s",
				       draft, "idle_notify");
		}
	}
}
