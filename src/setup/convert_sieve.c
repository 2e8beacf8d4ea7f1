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
	if (slice_find(host, ':') == host.len ||
	    slice_has_suffix(host, SLICE_LIT("]")))
		buf_printf(&text, ":%s", port);
	draft_set(draft, "smtp.relay", buf_slice(&text));
	buf_fini(&text);
}

/* The old server ran sendmail, which Murder does not. */
static void default_relay(struct draft *draft)
{
	if (draft_find(draft, "smtp.relay") ||
	    !(draft_find(draft, "listen.sieve") ||
	      draft_find(draft, "sieve.before") ||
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

/* "file:/etc/sieve/spam.sieve;bindir=/tmp" is a path with options. */
static void add_scripts(struct conf_entry *entry, struct draft *draft,
			const char *to)
{
	struct slice rest = slice_str(entry->value);
	struct slice path = slice_cut(&rest, ';');

	if (slice_has_prefix(path, SLICE_LIT("file:")))
		path = slice_from(path, strlen("file:"));
	if (!slice_has_prefix(path, SLICE_LIT("/")) ||
	    slice_find(path, '%') < path.len) {
		entry->reason = "the site's scripts must be files that are the "
				"same for all users";
		return;
	}
	entry->mapped = true;
	if (strcmp(to, "sieve.global_directory") == 0)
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
		{ "global", "sieve.global_directory" },
	};
	const char *type = conf_take(script, "type sieve_script_type", "");
	struct conf_entry *path = conf_find(script, "path sieve_script_path");

	/* With a cause it is for IMAPSieve. */
	if (!path || conf_find(script, "cause sieve_script_cause"))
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

void convert_dovecot_sieve(struct conf *conf, struct draft *draft)
{
	convert_section(&conf->top, draft);
	CONF_FOREACH (entry, &conf->top) {
		if (conf_is_section(entry, "sieve_script"))
			convert_script(entry, draft);
		else if (entry->mapped &&
			 conf_is_section(entry, "plugin protocol"))
			convert_section(entry, draft);
	}
	default_relay(draft);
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
	if (strcmp(conf_take(&conf->top, "smtp_backend", ""), "host") == 0)
		convert_smtp_host(&conf->top, draft);
	convert_postmaster(&conf->top, "postmaster", draft);
	default_relay(draft);
}
