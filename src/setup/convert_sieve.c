/*
 * The settings of Sieve and of the SMTP relay, from Dovecot and Cyrus.
 */
#include "setup/convert_impl.h"

#define PASSWORD_FILE "/etc/murder/smtp.password"
#define LOCAL_RELAY "127.0.0.1:25"

/* ---- the relay ---- */

static void set_relay(struct draft *draft, struct slice host, const char *port)
{
	struct buf text = { 0 };

	buf_add_slice(&text, host);
	if (!slice_has(host, ':') || slice_has_suffix(host, SLICE_LIT("]")))
		buf_printf(&text, ":%s", port);
	draft_set(draft, "smtp.relay", buf_slice(&text));
	buf_fini(&text);
}

/* The old server ran sendmail, which Murder does not. */
static void default_relay(struct draft *draft, bool has_sieve)
{
	if (draft_find(draft, "smtp.relay") ||
	    !(has_sieve || draft_find(draft, "listen.sieve") ||
	      draft_find(draft, "sieve.before") ||
	      draft_find(draft, "sieve.user_before") ||
	      draft_find(draft, "sieve.user_after") ||
	      draft_find(draft, "sieve.default_script") ||
	      draft_find(draft, "sieve.after")))
		return;
	draft_set(draft, "smtp.relay", SLICE_LIT(LOCAL_RELAY));
	draft_step(draft, "Check smtp.relay: it must relay the redirects and "
			  "replies of Sieve scripts.");
}

/* "postmaster", without a domain, is what Murder does by itself. */
static void convert_postmaster(const struct conf_entry *section,
			       const char *key, struct draft *draft)
{
	struct conf_entry *entry = conf_find(section, key);

	if (entry &&
	    (!strchr(entry->value, '@') || strpbrk(entry->value, "%<")))
		entry->reason = "sieve.postmaster needs one plain address";
	else
		convert_text(section, key, draft, "sieve.postmaster");
}

/* ---- Dovecot ---- */

#define WHY_ORDER                                                        \
	"a user's before and after scripts run next to the user's own, " \
	"inside those of the site, so the order changes"

/* A before or after script that differs from user to user. */
static void add_user_script(struct conf_entry *entry, struct slice path,
			    struct draft *draft, bool is_before)
{
	const char *to = is_before ? "sieve.user_before" : "sieve.user_after";

	if (!slice_has_prefix(path, SLICE_LIT("/")) &&
	    !slice_has_prefix(path, SLICE_LIT("~")) &&
	    !slice_has_prefix(path, SLICE_LIT("%"))) {
		entry->reason =
			"scripts are not read from a dict or LDAP; copy them "
			"with `murderctl sieve attach`, as docs/sieve.md shows";
	} else if (!slice_has_prefix(path, SLICE_LIT("/")) ||
		   !slice_has_suffix(path, SLICE_LIT(".sieve")) ||
		   draft_find(draft, to)) {
		entry->reason =
			"set sieve.user_before or sieve.user_after to one "
			"file, such as /var/vmail/%d/%n/before.sieve, or use "
			"`murderctl sieve attach`";
	} else {
		entry->mapped = true;
		if (!is_before && draft_find(draft, "sieve.after"))
			entry->reason = WHY_ORDER;
		draft_set(draft, to, path);
		draft_step(draft,
			   "Let murderd read the files of %s on every node "
			   "that takes LMTP.",
			   to);
	}
}

/* "file:/etc/sieve/spam.sieve;bindir=/tmp" is a path with options. */
static void add_scripts(struct conf_entry *entry, struct draft *draft,
			const char *to)
{
	struct slice rest = slice_str(entry->value);
	struct slice path = slice_cut(&rest, ';');
	bool is_before = strcmp(to, "sieve.before") == 0;

	(void)slice_cut_prefix(&path, SLICE_LIT("file:"));
	if (!slice_has_prefix(path, SLICE_LIT("/")) || slice_has(path, '%')) {
		if (is_before || strcmp(to, "sieve.after") == 0)
			add_user_script(entry, path, draft, is_before);
		else
			entry->reason =
				"the site's scripts must be files that are the "
				"same for all users";
		return;
	}
	entry->mapped = true;
	if (is_before && draft_find(draft, "sieve.user_before"))
		entry->reason = WHY_ORDER;
	if (conf_is_one_of(slice_str(to),
			   "sieve.global_directory sieve.default_script"))
		draft_set(draft, to, path);
	else
		draft_add(draft, to, path);
	draft_step(draft, "Copy the site's Sieve scripts to every node, and "
			  "check them with `murderd --check`.");
}

/* 2.3 has sieve_before, sieve_before2 and so on. */
static void convert_numbered(const struct conf_entry *section,
			     const char *prefix, struct draft *draft,
			     const char *to)
{
	struct conf_entry *entry = conf_find(section, prefix);
	struct buf key = { 0 };

	for (unsigned n = 2; entry; n++) {
		add_scripts(entry, draft, to);
		buf_clear(&key);
		buf_printf(&key, "%s%u", prefix, n);
		entry = conf_find(section, buf_cstr(&key));
	}
	buf_fini(&key);
}

/* 2.4 has a section `sieve_script NAME` with a type and a path. */
static void convert_script(struct conf_entry *script, struct draft *draft)
{
	static const char *const types[][2] = {
		{ "before", "sieve.before" },
		{ "after", "sieve.after" },
		{ "default", "sieve.default_script" },
		{ "global", "sieve.global_directory" },
	};
	const char *type = conf_take(script, "type", "personal");
	struct conf_entry *path = conf_find(script, "path");
	struct slice causes = slice_str(conf_take(script, "cause", "delivery"));

	if (strcmp(type, "personal") == 0) {
		script->reason = WHY_SCRIPTS;
		script->harmless = true;
	}
	/* Other causes are for IMAPSieve. */
	if (!path || !conf_is_one_of(slice_trim(causes), "delivery"))
		return;
	for (size_t i = 0; i < ARRAY_LEN(types); i++) {
		if (strcmp(type, types[i][0]) == 0) {
			script->mapped = true;
			(void)conf_take(script, "driver", NULL);
			add_scripts(path, draft, types[i][1]);
		}
	}
}

static void convert_section(const struct conf_entry *section,
			    struct draft *draft)
{
	struct conf_entry *global =
		conf_find(section, "sieve_global sieve_global_dir");
	const char *relay = conf_take(section, "submission_host", "");
	const char *tls = conf_take(section, "submission_ssl", "");
	const char *redirects = conf_take(section, "sieve_max_redirects", "");
	uint64_t count;

	convert_numbered(section, "sieve_before", draft, "sieve.before");
	convert_numbered(section, "sieve_after", draft, "sieve.after");
	if (global)
		add_scripts(global, draft, "sieve.global_directory");
	if (slice_to_u64(slice_str(redirects), UINT32_MAX, &count))
		draft_set_number(draft, "sieve.max_redirects", count);
	convert_postmaster(section, "postmaster_address", draft);
	if (relay[0])
		set_relay(draft, slice_str(relay), "25");
	if (strcmp(tls, "starttls") == 0)
		draft_set(draft, "smtp.tls", SLICE_LIT("starttls"));
	else if (conf_is_one_of(slice_str(tls), "smtps submissions"))
		draft_set(draft, "smtp.tls", SLICE_LIT("implicit"));
}

/* The value is a word, "<>" or "<address>". */
static void convert_sender(const struct conf_entry *top, const char *key,
			   struct draft *draft, const char *to)
{
	struct slice value = slice_str(convert_delivery_take(top, key));

	if (slice_has_prefix(value, SLICE_LIT("<")) &&
	    slice_cut_end(&value, '>'))
		value = value.len > 1 ? slice_from(value, 1)
				      : SLICE_LIT("empty");
	else if (conf_is_one_of(value, "orig_recipient"))
		value = SLICE_LIT("recipient");
	else if (conf_is_one_of(value, "user_email"))
		value = SLICE_LIT("user");
	if (value.len > 0 && !conf_is_one_of(value, "default"))
		draft_set(draft, to, value);
}

static void convert_actions(const struct conf_entry *top, struct draft *draft)
{
	struct conf_entry *script =
		convert_delivery_find(top, "sieve_default sieve_global_path");
	const char *field =
		convert_delivery_take(top, "lda_original_recipient_header");

	if (field[0])
		draft_set(draft, "sieve.recipient_header", slice_str(field));
	if (script && script->value[0])
		add_scripts(script, draft, "sieve.default_script");
	if (conf_is_true(convert_delivery_take(top, "lda_mailbox_autocreate")))
		draft_set_bool(draft, "sieve.create_folders", true);
	draft_set_bool(draft, "sieve.subscribe_folders",
		       conf_is_true(convert_delivery_take(
			       top, "lda_mailbox_autosubscribe")));
	convert_sender(top, "sieve_redirect_envelope_from", draft,
		       "sieve.redirect_sender");
	convert_sender(top, "sieve_notify_mailto_envelope_from", draft,
		       "sieve.notify_sender");
	if (conf_is_true(convert_delivery_take(
		    top, "sieve_vacation_send_from_recipient")))
		draft_set(draft, "sieve.vacation_sender",
			  SLICE_LIT("recipient"));
}

static const struct scanner {
	const char *prefix;
	const char *header;
	const char *max;
	const char *values;
} scanners[] = {
	{ "sieve_spamtest_", "sieve.spam_header", "sieve.spam_max",
	  "sieve.spam_values" },
	{ "sieve_virustest_", "sieve.virus_header", "sieve.virus_max",
	  "sieve.virus_values" },
};

static void add_result(struct conf_entry *entry, const char *result,
		       struct draft *draft, const char *to)
{
	entry->mapped = true;
	draft_add(draft, to,
		  slice_str(arena_printf(&draft->arena, "%s=%s", result,
					 entry->value)));
}

/* 2.3 has text_value1 and so on, 2.4 a section text_value. */
static void convert_scanner(struct conf_entry *entry,
			    const struct scanner *scanner, struct draft *draft)
{
	const char *name = entry->key + strlen(scanner->prefix);
	struct slice key = slice_str(name);

	entry->mapped = true;
	if (conf_is_one_of(key, "status_header"))
		draft_set(draft, scanner->header, slice_str(entry->value));
	else if (conf_is_one_of(key, "max_value max_header score_max_value "
				     "score_max_header"))
		draft_set(draft, scanner->max, slice_str(entry->value));
	else if (conf_is_one_of(key, "text_value"))
		CONF_FOREACH (item, entry)
			add_result(item, item->key, draft, scanner->values);
	else if (slice_has_prefix(key, SLICE_LIT("text_value")))
		add_result(entry, name + strlen("text_value"), draft,
			   scanner->values);
	else
		entry->mapped = conf_is_one_of(key, "status_type");
}

static void convert_protected(struct conf_entry *entry, struct draft *draft)
{
	struct slice key = slice_str(entry->key);
	bool both = conf_is_one_of(key, "sieve_editheader_protected");
	bool no_add = conf_is_one_of(key, "sieve_editheader_forbid_add") ||
		      conf_is_true(conf_take(entry, "forbid_add", ""));
	bool no_delete =
		conf_is_one_of(key, "sieve_editheader_forbid_delete") ||
		conf_is_true(conf_take(entry, "forbid_delete", ""));

	if (!both && !no_add && !no_delete)
		return;
	entry->mapped = true;
	draft_add(draft, "sieve.protected_headers",
		  slice_str(conf_take(entry, "name", entry->value)));
	if (no_add != no_delete)
		entry->reason = "sieve.protected_headers forbids both adding "
				"and deleting";
}

/* With the sections in it that apply to deliveries, up to CONF_DEPTH_MAX. */
static void convert_sections(const struct conf_entry *section,
			     const char *protocol, struct draft *draft)
{
	convert_section(section, draft);
	CONF_FOREACH (entry, section) {
		struct slice key = slice_str(entry->key);

		for (size_t i = 0; i < ARRAY_LEN(scanners); i++)
			if (slice_has_prefix(key,
					     slice_str(scanners[i].prefix)))
				convert_scanner(entry, &scanners[i], draft);
		if (slice_has_prefix(key, SLICE_LIT("sieve_editheader_")))
			convert_protected(entry, draft);
		else if (conf_is_section(entry, "sieve_script"))
			convert_script(entry, draft);
		else if (conf_is_section(entry, "plugin") ||
			 (conf_is_section(entry, "protocol") &&
			  strcmp(entry->value, protocol) == 0))
			convert_sections(entry, protocol, draft);
	}
}

void convert_dovecot_sieve(struct conf *conf, struct draft *draft)
{
	const struct conf_entry *top = &conf->top;

	convert_sections(top,
			 convert_dovecot_serves(top, "lmtp") ? "lmtp" : "lda",
			 draft);
	convert_actions(top, draft);
	default_relay(draft, conf_is_one_of(SLICE_LIT("sieve"),
					    convert_delivery_take(
						    top, "mail_plugins")));
}

/* ---- Cyrus ---- */

/* smtp_host is "host[:port][/tls][/noauth]". */
static void convert_smtp_host(const struct conf_entry *top, struct draft *draft)
{
	const char *host = conf_take(top, "smtp_host", "localhost");
	const char *user = conf_take(top, "smtp_auth_authname", "");
	struct slice rest = slice_str(host);

	set_relay(draft, slice_cut(&rest, '/'), "587");
	draft_set(draft, "smtp.tls",
		  slice_str(strstr(host, "/tls") ? "starttls" : "none"));
	if (!user[0] || strstr(host, "/noauth"))
		return;
	(void)conf_take(top, "smtp_auth_password", NULL);
	draft_set(draft, "smtp.user", slice_str(user));
	draft_set(draft, "smtp.password_file", SLICE_LIT(PASSWORD_FILE));
	draft_step(draft, "Write the password of smtp.user to " PASSWORD_FILE
			  ", readable only by the user murder.");
}

void convert_cyrus_sieve(struct conf *conf, struct draft *draft)
{
	struct conf_entry *script =
		conf_find(&conf->top, "autocreate_sieve_script");

	if (script)
		add_scripts(script, draft, "sieve.default_script");
	if (script && script->mapped)
		script->reason =
			"sieve.default_script is not copied to new users; it "
			"runs for all who have no active script";
	if (conf_is_true(conf_take(&conf->top, "anysievefolder", "")))
		draft_set_bool(draft, "sieve.create_folders", true);
	if (strcmp(conf_take(&conf->top, "smtp_backend", ""), "host") == 0)
		convert_smtp_host(&conf->top, draft);
	convert_postmaster(&conf->top, "postmaster", draft);
	default_relay(draft, false);
}
