/*
 * Cyrus 3: imapd.conf, and the listeners and retention times of cyrus.conf.
 * Cyrus 3's defaults stand in for missing settings.
 */
#include "setup/convert_impl.h"

/* ---- cyrus.conf ---- */

/* The word after `option` in a command; empty if it is missing. */
static struct slice option_value(const char *command, const char *option)
{
	struct slice rest = slice_str(command), word;

	while ((word = conf_next_word(&rest)).len > 0)
		if (slice_has_prefix(word, slice_str(option)))
			return word.len > strlen(option)
				       ? slice_from(word, strlen(option))
				       : conf_next_word(&rest);
	return SLICE_LIT("");
}

static bool has_word(const char *command, const char *wanted)
{
	struct slice rest = slice_str(command), word;

	while ((word = conf_next_word(&rest)).len > 0)
		if (slice_eq(word, slice_str(wanted)))
			return true;
	return false;
}

/* The first word of a command, without its folder. */
static struct slice program_of(const char *command)
{
	struct slice rest = slice_str(command);
	struct slice program = conf_next_word(&rest);

	while (slice_has(program, '/'))
		(void)slice_cut(&program, '/');
	return program;
}

static const char *listen_key(const char *command, const char **reason_r)
{
	static const char *const others[][2] = {
		{ "nntpd", WHY_NEWS },
		{ "mupdate", WHY_MURDER },
	};
	struct slice program = program_of(command);

	if (conf_is_one_of(program, "imapd proxyd"))
		return has_word(command, "-s") ? "listen.imaps" : "listen.imap";
	if (conf_is_one_of(program, "pop3d pop3proxyd"))
		return has_word(command, "-s") ? "listen.pop3s" : "listen.pop3";
	if (conf_is_one_of(program, "httpd"))
		return has_word(command, "-s") ? "listen.davs" : "listen.dav";
	if (conf_is_one_of(program, "timsieved"))
		return "listen.sieve";
	if (conf_is_one_of(program, "lmtpd lmtpproxyd"))
		return "listen.lmtp";
	if (conf_is_one_of(program, "mupdate") && has_word(command, "-m"))
		return "listen.mupdate";
	*reason_r = "Murder has no helper daemons";
	for (size_t i = 0; i < ARRAY_LEN(others); i++)
		if (conf_is_one_of(program, others[i][0]))
			*reason_r = others[i][1];
	return NULL;
}

static const char *port_number(const char *service)
{
	static const char *const ports[][2] = {
		{ "imap imap2", "143" }, { "imaps", "993" },
		{ "pop3 pop-3", "110" }, { "pop3s", "995" },
		{ "sieve", "4190" },     { "lmtp", "24" },
		{ "http www", "80" },    { "https", "443" },
		{ "http-alt", "8080" },  { "mupdate", "3905" }
	};

	for (size_t i = 0; i < ARRAY_LEN(ports); i++)
		if (conf_is_one_of(slice_str(service), ports[i][0]))
			return ports[i][1];
	return service;
}

/* `listen` is "/path", "port" or "host:port"; a port may be a name. */
static void convert_service(struct conf_entry *service, struct draft *draft)
{
	const char *command = conf_take(service, "cmd", "");
	const char *listen = conf_take(service, "listen", "");
	const char *key = listen_key(command, &service->reason);
	const char *colon = strrchr(listen, ':');
	struct buf text = { 0 };

	(void)conf_take(service, "proto", NULL);
	service->mapped = true;
	service->harmless = conf_is_one_of(program_of(command),
					   "idled ptloader sync_server");
	if (!key)
		return;
	if (listen[0] != '/') {
		draft_add_address(
			draft, key,
			colon ? slice_of(listen, (size_t)(colon - listen))
			      : SLICE_LIT("*"),
			port_number(colon ? colon + 1 : listen),
			has_word(command, "-H") ? " proxy_protocol" : "");
		if (strcmp(key, "listen.lmtp") == 0)
			draft_step(draft, "List the MTAs that may use "
					  "listen.lmtp in "
					  "mta.trusted_networks.");
	} else if (strstr(listen, "/postfix/")) {
		buf_printf(&text, "unix:%s group=postfix", listen);
		draft_add(draft, key, buf_slice(&text));
		buf_fini(&text);
	} else {
		service->reason = WHY_SOCKET;
	}
}

static void set_days(struct draft *draft, const char *key, struct slice time)
{
	struct buf text = { 0 };
	uint64_t days;

	buf_add_slice(&text, time);
	if (slice_to_u64(time, UINT32_MAX, &days))
		buf_add_octet(&text, 'd');
	if (time.len > 0)
		draft_set(draft, key, buf_slice(&text));
	buf_fini(&text);
}

/* Not if the job skips annotations or expunges, or covers only some users. */
static bool expires_by_annotation(const char *command)
{
	return strstr(command, "expire") &&
	       (strstr(command, " -E") || strstr(command, " -X")) &&
	       !strstr(command, " -a") && !strstr(command, " -x") &&
	       !strstr(command, " -p") && !strstr(command, " -u");
}

/* cyr_expire says how long mail is kept, and squatter that it is indexed. */
static void convert_job(struct conf_entry *job, struct draft *draft)
{
	const char *command = conf_take(job, "cmd", "");
	struct slice expunged = option_value(command, "-X");
	struct slice deleted = option_value(command, "-D");

	if (strstr(command, "squatter"))
		draft_set_bool(draft, "search.index", true);
	if (expires_by_annotation(command))
		draft_set_bool(draft, "expire.annotations", true);
	if (strstr(command, "ipurge")) {
		job->reason = "use expire.folders instead; see docs/expiry.md";
		return;
	}
	if (!strstr(command, "expire") || expunged.len + deleted.len == 0) {
		job->harmless = conf_is_one_of(
			program_of(command),
			"cyrus ctl_cyrusdb ctl_deliver ctl_mboxlist cyr_expire "
			"idled squatter sync_client tls_prune");
		job->reason = job->harmless ? "Murder does its own maintenance"
					    : "Murder starts no other programs";
		return;
	}
	job->mapped = true;
	(void)conf_take(job, "at period", NULL);
	set_days(draft, "store.keep_expunged", expunged);
	set_days(draft, "store.keep_deleted", deleted);
}

/* False: there is no cyrus.conf. */
static bool convert_master(const struct conf_entry *top, struct draft *draft)
{
	bool found = false;

	CONF_FOREACH (section, top) {
		section->mapped |= section->is_section;
		found |= section->is_section;
		CONF_FOREACH (entry, section) {
			if (conf_is_section(section, "SERVICES"))
				convert_service(entry, draft);
			else
				convert_job(entry, draft);
		}
	}
	return found;
}

/* ---- imapd.conf ---- */

/* Each of the two settings may list two files. */
static void convert_tls(const struct conf_entry *top, struct draft *draft)
{
	struct slice certificates =
		slice_str(conf_take(top, "tls_server_cert tls_cert_file", ""));
	struct slice keys =
		slice_str(conf_take(top, "tls_server_key tls_key_file", ""));

	while (slice_has_prefix(slice_trim(certificates), SLICE_LIT("/"))) {
		struct slice certificate =
			slice_trim(slice_cut(&certificates, ','));
		struct slice key = slice_trim(slice_cut(&keys, ','));

		draft_add_certificate(draft, certificate,
				      key.len ? key : certificate);
	}
}

static void convert_names(const struct conf_entry *top, struct draft *draft)
{
	const struct conf_entry *domain = conf_find(top, "defaultdomain");
	bool slash = conf_is_true(conf_take(top, "unixhierarchysep", "yes"));

	if (!conf_find(top, "altnamespace") ||
	    !conf_find(top, "unixhierarchysep"))
		draft_step(draft, "If this is Cyrus 2, check namespace.*: its "
				  "defaults were false and \".\".");
	draft_set_bool(draft, "namespace.altnamespace",
		       conf_is_true(conf_take(top, "altnamespace", "yes")));
	draft_set(draft, "namespace.separator", slice_str(slash ? "/" : "."));
	convert_text(top, "userprefix", draft, "namespace.others");
	convert_text(top, "sharedprefix", draft, "namespace.shared");
	if (conf_is_true(conf_take(top, "crossdomains", "")) &&
	    !conf_is_true(conf_take(top, "crossdomains_onlyother", "")))
		draft_set(draft, "namespace.owner", SLICE_LIT("address"));
	if (domain && strcmp(domain->value, "internal") == 0)
		(void)conf_take(top, "defaultdomain", NULL); /* the default */
	else
		convert_text(top, "defaultdomain", draft, "default_domain");
}

/* "Sent | Trash", of which xlist-sent and the like give the special uses. */
static void convert_folders(const struct conf_entry *top, struct draft *draft)
{
	struct conf_entry *list = conf_find(
		top, "autocreate_inbox_folders autocreateinboxfolders");
	struct slice rest = slice_str(list ? list->value : "");

	while (rest.len > 0) {
		struct slice name = slice_trim(slice_cut(&rest, '|'));
		const char *key = convert_folder_key(name);

		CONF_FOREACH (entry, top) {
			if (strncmp(entry->key, "xlist-", 6) != 0 ||
			    !slice_eq(name, slice_str(entry->value)))
				continue;
			key = convert_folder_key(slice_str(entry->key + 6));
		}
		list->mapped = true;
		if (key)
			draft_set(draft, key, name);
		else
			list->reason = "of these folders, only Sent, Drafts, "
				       "Trash, Junk and Archive are mapped";
	}
	if (list)
		(void)conf_take(top,
				"autocreate_subscribe_folders "
				"autosubscribeinboxfolders",
				NULL);
}

static void convert_uses(const struct conf_entry *top, struct draft *draft)
{
	CONF_FOREACH (entry, top) {
		const char *key;

		if (strncmp(entry->key, "xlist-", 6) != 0)
			continue;
		key = convert_use_key(slice_str(entry->key + 6));
		entry->mapped = key != NULL;
		if (key)
			draft_add(draft, key, slice_str(entry->value));
	}
}

/* In Cyrus, 0 means no limit. */
static void convert_limit(const struct conf_entry *top, const char *key,
			  struct draft *draft, const char *to)
{
	struct conf_entry *limit = conf_find(top, key);

	if (limit && strcmp(limit->value, "0") == 0)
		limit->reason =
			"Murder always has a limit; its default applies";
	else
		convert_text(top, key, draft, to);
}

static void convert_limits(const struct conf_entry *top, struct draft *draft)
{
	convert_limit(top, "maxmessagesize", draft, "message_max");
	convert_limit(top, "maxlogins_per_user", draft,
		      "limits.connections_per_user");
	convert_limit(top, "maxlogins_per_host", draft,
		      "limits.connections_per_address");
	convert_amount(top, "timeout", "m", draft, "idle_timeout");
	convert_amount(top, "failedloginpause", "s", draft, "login.delay");
	if (!conf_is_true(conf_take(top, "duplicatesuppression", "yes")))
		draft_set(draft, "lmtp.duplicate_window", SLICE_LIT("0s"));
	if (conf_is_true(conf_take(top, "lmtp_over_quota_perm_failure", "")))
		draft_set_bool(draft, "lmtp.bounce_over_quota", true);
	if (!conf_is_true(conf_take(top, "lmtp_strict_quota", "")))
		draft_step(draft, STEP_STRICT_QUOTA);
	convert_quota(draft,
		      slice_str(conf_take(
			      top, "autocreate_quota autocreatequota", "")),
		      "K");
}

void convert_cyrus(struct conf *conf, struct draft *draft)
{
	const struct conf_entry *top = &conf->top;

	convert_text(top, "servername", draft, "hostname");
	if (!convert_master(top, draft)) {
		draft_add(draft, "listen.imap", SLICE_LIT("*:143"));
		draft_add(draft, "listen.imaps", SLICE_LIT("*:993"));
		draft_step(draft, "Check listen.*: without cyrus.conf, these "
				  "are the standard ports.");
	}
	convert_tls(top, draft);
	convert_names(top, draft);
	convert_folders(top, draft);
	convert_uses(top, draft);
	convert_limits(top, draft);
	draft_set_bool(draft, "acl.inherit_from_inbox", true);
	draft_set(draft, "lmtp.detail", SLICE_LIT("acl"));
	if (strcmp(conf_take(top, "search_engine", "none"), "none") != 0)
		draft_set_bool(draft, "search.index", true);
	if (conf_is_true(conf_take(top, "popuseimapflags", "")))
		draft_set_bool(draft, "pop3.mark_seen", true);
}
