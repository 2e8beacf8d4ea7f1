#include <criterion/criterion.h>
#include <stdio.h>

#include "../cluster/scratch.h"
#include "base/log.h"
#include "base/mem.h"
#include "cmd/config.h"
#include "io/net/addr.h"
#include "node/settings/config_schema.h"

/* One file, what was read from it, and what it was told. */
struct file {
	char *dir;
	char path[256];
	struct settings settings;
	struct buf problems;
	enum err err;
};

static void file_read(struct file *file, const char *text)
{
	FILE *out;

	*file = (struct file){ .dir = scratch_new() };
	snprintf(file->path, sizeof(file->path), "%s/murderd.conf", file->dir);
	out = fopen(file->path, "w");
	cr_assert_not_null(out);
	fputs(text, out);
	cr_assert_eq(fclose(out), 0);
	settings_init(&file->settings);
	file->err = config_file_read(file->path, false, &file->settings,
				     &file->problems);
}

static void file_done(struct file *file)
{
	settings_fini(&file->settings);
	buf_fini(&file->problems);
	scratch_free(&file->dir);
}

/* The lines of the problems, without the path. */
static void expect_problems(const char *text, const char *want)
{
	struct file file;
	struct buf lines = { 0 };
	struct slice rest;

	file_read(&file, text);
	rest = buf_slice(&file.problems);
	while (rest.len > 0) {
		struct slice line = slice_cut(&rest, '\n');

		cr_assert(slice_has_prefix(line, slice_str(file.path)));
		buf_add_slice(&lines, slice_from(line, strlen(file.path) + 1));
		buf_add_octet(&lines, '\n');
	}
	cr_assert_str_eq(buf_cstr(&lines), want);
	cr_assert_eq(file.err, want[0] ? ERR_INVALID : ERR_NONE);
	buf_fini(&lines);
	file_done(&file);
}

Test(config, an_empty_file_leaves_the_defaults)
{
	struct file file;

	file_read(&file, "");
	cr_assert_eq(file.err, ERR_NONE);
	cr_assert_str_eq(file.settings.others_prefix, "Other Users");
	cr_assert_eq(file.settings.separator, '/');
	cr_assert_eq(file.settings.imap.count, 0);
	file_done(&file);
}

Test(config, values_of_every_type_are_read)
{
	struct file file;

	file_read(&file, "data = \"/d\";\n"
			 "listen = { imap = \"*:143\";\n"
			 "  lmtp = [\"unix:/l\", \"[::1]:24\"];\n"
			 "  mupdate = \"*:3905\"; };\n"
			 "message_max = \"2M\";\n"
			 "login = { timeout = \"90s\";"
			 "  plain_without_tls = true; };\n"
			 "namespace = { separator = \".\"; };\n"
			 "threads = { workers = 3; };\n"
			 "log_level = \"warn\";\n");
	cr_assert_eq(file.err, ERR_NONE, "%s", buf_cstr(&file.problems));
	cr_assert_str_eq(file.settings.data, "/d");
	cr_assert_eq(file.settings.imap.count, 1);
	cr_assert_eq(file.settings.lmtp.count, 2);
	cr_assert_str_eq(file.settings.lmtp.addresses[1], "[::1]:24");
	cr_assert_eq(file.settings.mupdate.count, 1);
	cr_assert_eq(file.settings.message_max, 2u << 20);
	cr_assert_eq(file.settings.login_timeout_ms, 90000);
	cr_assert(file.settings.plain_without_tls);
	cr_assert_eq(file.settings.separator, '.');
	cr_assert_eq(file.settings.workers, 3);
	file_done(&file);
}

Test(config, only_listed_networks_are_trusted)
{
	struct io_addr addr = { .kind = IO_ADDR_IPV4, .ip = { 127, 0, 0, 1 } };
	struct file file;

	file_read(&file, "");
	cr_assert_not(settings_trusts(&file.settings, &addr));
	file_done(&file);
	file_read(&file, "limits = { trusted_networks = "
			 "[ \"::1\", \"127.0.0.0/8\" ]; };");
	cr_assert(settings_trusts(&file.settings, &addr));
	addr.ip[0] = 128;
	cr_assert_not(settings_trusts(&file.settings, &addr));
	file_done(&file);
	expect_problems("limits = {\ntrusted_networks = \"10.0.0.1/8\"; };",
			"2: network \"10.0.0.1/8\" has address bits set after "
			"its prefix\n");
}

Test(config, a_file_that_is_not_there_says_so)
{
	struct settings settings;
	struct buf problems = { 0 };

	settings_init(&settings);
	cr_assert_eq(config_file_read("/nowhere/x.conf", false, &settings,
				      &problems),
		     ERR_NOTFOUND);
	cr_assert_str_eq(buf_cstr(&problems),
			 "/nowhere/x.conf: No such file or directory\n");
	buf_fini(&problems);
	settings_fini(&settings);
}

Test(config, where_nodes_meet_is_a_host_and_a_port)
{
	struct file file;

	file_read(&file, "listen = { cluster = [ \"*:2005\" ]; };\n"
			 "cluster_address = \"be1.example.org:2005\";\n");
	cr_assert_eq(file.err, ERR_NONE, "%s", buf_cstr(&file.problems));
	cr_assert_eq(file.settings.cluster.count, 1);
	cr_assert_str_eq(file.settings.cluster_address, "be1.example.org:2005");
	file_done(&file);
	expect_problems("listen = {\n cluster = \"unix:/run/m\";\n};\n",
			"2: listen.cluster needs \"host:port\": nodes connect "
			"over TCP\n");
	expect_problems("\ncluster_address = \"*:2005\";\n",
			"2: cluster_address needs a \"host:port\" at which "
			"other nodes can reach this node\n");
}

Test(config, a_master_needs_who_logs_in_there)
{
	struct file file;

	file_read(&file, "master = {\n"
			 "  address = \"mu.example.org\";\n"
			 "  user = \"murder\";\n"
			 "  password_file = \"/etc/murder/password\";\n"
			 "  interval = \"10m\";\n"
			 "};\n");
	cr_assert_eq(file.err, ERR_NONE, "%s", buf_cstr(&file.problems));
	cr_assert_eq(file.settings.master_interval_ms, 600000);
	cr_assert_eq(file.settings.master_imap_port, 143);
	file_done(&file);
	expect_problems("\nmaster = { address = \"mu:x\"; };\n",
			"2: master.address needs \"host\", \"host:port\" or an "
			"MUPDATE URL\n"
			"2: master.address also needs master.user and "
			"master.password_file\n");
}

Test(config, the_address_for_nodes_is_made_of_name_and_port)
{
	struct file file;

	file_read(&file, "hostname = \"be1\";\n"
			 "listen = { cluster = [ \"127.0.0.1:77\" ]; };\n");
	settings_complete(&file.settings);
	cr_assert_str_eq(file.settings.cluster_address, "be1:77");
	file_done(&file);
	file_read(&file, "hostname = \"be1\";\n");
	settings_complete(&file.settings);
	cr_assert_str_eq(file.settings.cluster_address, "be1:2005");
	file_done(&file);
}

Test(config, the_prefixes_of_the_namespace_are_checked)
{
	expect_problems("namespace = { others = \"Users\";\n"
			"  shared = \"Public\"; };\n",
			"");
	expect_problems("namespace = {\n others = \"\";\n};\n",
			"2: namespace.others is empty\n");
	expect_problems("namespace = {\n others = \"a/b\";\n};\n",
			"2: namespace.others \"a/b\" contains the "
			"separator\n");
	expect_problems("namespace = {\n\n shared = \"Inbox\";\n};\n",
			"3: namespace.shared \"Inbox\" is the INBOX of every "
			"user\n");
	expect_problems("namespace = {\n shared = \"a*\";\n};\n",
			"2: namespace.shared \"a*\" cannot be the name of a "
			"mailbox\n");
}

/* The separator may stand behind them, or in a file of its own. */
Test(config, the_prefixes_are_checked_with_the_separator_of_the_file)
{
	expect_problems("namespace = {\n others = \"a.b\";\n"
			" separator = \".\";\n};\n",
			"2: namespace.others \"a.b\" contains the "
			"separator\n");
	expect_problems("namespace = { others = \"a.b\"; };\n", "");
}

Test(config, two_equal_prefixes_are_told_with_both_lines)
{
	expect_problems("namespace = {\n others = \"Others\";\n"
			" shared = \"others\";\n};\n",
			"2: namespace.others is the same as "
			"namespace.shared\n"
			"3: namespace.shared is the same as "
			"namespace.others\n");
}

Test(config, a_prefix_equal_to_the_default_of_the_other_is_told)
{
	expect_problems("namespace = {\n others = \"Shared Folders\";\n};\n",
			"2: namespace.others is the same as "
			"namespace.shared\n");
}

Test(config, a_file_as_people_write_it_is_read)
{
	struct file file;

	file_read(&file,
		  "\xef\xbb\xbf# saved on Windows\r\n"
		  "data = /srv/mail\r\n"
		  "tls.certificate = \"/c.pem\"; // as in the manual\r\n"
		  "tls { key: '/k \"1\".pem' }\r\n"
		  "message_max = 100M;\r\n"
		  "store.map_size = 5000000000; store.space_min = 2097152\r\n"
		  "login = { plain_without_tls = yes; timeout = 90s/* c */ };\n"
		  "namespace.altnamespace = Off\n"
		  "listen.imap = [ *:143, \"[::1]:143\", ];\n"
		  "master = { address = mupdate://m:1/ user = u\n"
		  "  password_file = /p }\n"
		  "threads.workers = 0x10// no end of line");
	cr_assert_eq(file.err, ERR_NONE, "%s", buf_cstr(&file.problems));
	cr_assert_str_eq(file.settings.data, "/srv/mail");
	cr_assert_str_eq(file.settings.tls_certificate, "/c.pem");
	cr_assert_str_eq(file.settings.tls_key, "/k \"1\".pem");
	cr_assert_eq(file.settings.message_max, 100u << 20);
	cr_assert_eq(file.settings.map_size, 5000000000);
	cr_assert_eq(file.settings.space_min, 2097152);
	cr_assert(file.settings.plain_without_tls);
	cr_assert_eq(file.settings.login_timeout_ms, 90000);
	cr_assert_not(file.settings.altnamespace);
	cr_assert_eq(file.settings.imap.count, 2);
	cr_assert_str_eq(file.settings.imap.addresses[0], "*:143");
	cr_assert_str_eq(file.settings.master_address, "mupdate://m:1/");
	cr_assert_eq(file.settings.workers, 16);
	file_done(&file);
}

Test(config, a_syntax_error_names_its_cause_and_shows_the_line)
{
	expect_problems("data = \"/d;\nhostname = \"h\";\n",
			"1: the closing quote is missing, at: data = \"/d;\n");
	expect_problems("\ntls = {\n key = \"/k\";\n",
			"2: this bracket is not closed, at: tls = {\n");
	expect_problems("data = \"/d\";\n};\n",
			"2: this bracket closes nothing, at: };\n");
	expect_problems("data =\nhostname = \"h\";\n",
			"1: the value is missing, at: data =\n");
	expect_problems("hostname mail\n",
			"1: \"=\" is missing after the name, "
			"at: hostname mail\n");
	expect_problems("hostname = “h”;\n", "1: typographic quotes: write "
					     "\"...\", at: hostname = “h”;\n");
	expect_problems("[tls]\n", "1: expected name = \"value\"; or name = "
				   "{ ... };, at: [tls]\n");
}

Test(config, a_setting_is_set_once_and_not_cut_to_32_bits)
{
	expect_problems("tls.key = \"/a\";\ntls = { key = \"/b\"; };\n",
			"2: tls.key is already set in line 1\n");
	expect_problems("mail_groups = 4294967300;\n",
			"1: mail_groups needs a number from 1 to 1023, not "
			"\"4294967300\"\n");
	expect_problems("\nlisten.cluster = \"unix:/m\";\n",
			"2: listen.cluster needs \"host:port\": nodes connect "
			"over TCP\n");
}

Test(config, units_and_numbers_may_be_spelled_as_elsewhere)
{
	struct file file;

	file_read(&file, "message_max = 100MB; store.wal_keep = \"2 GiB\";\n"
			 "store.space_min = 5m; idle_timeout = \"45 mins\";\n"
			 "store.keep_deleted = 0; mail_groups = \"7\";\n"
			 "log_level = WARNING;\n");
	cr_assert_eq(file.err, ERR_NONE, "%s", buf_cstr(&file.problems));
	cr_assert_eq(file.settings.message_max, 100u << 20);
	cr_assert_eq(file.settings.wal_keep, 2u << 30);
	cr_assert_eq(file.settings.space_min, 5u << 20);
	cr_assert_eq(file.settings.idle_timeout_ms, 45 * 60000);
	cr_assert_eq(file.settings.keep_deleted_ms, 0);
	cr_assert_eq(file.settings.mail_groups, 7);
	cr_assert_eq(file.settings.log_level, LOG_LEVEL_WARN);
	file_done(&file);
	expect_problems(
		"store.scrub = 1M;\nidle_timeout = 1800;",
		"1: store.scrub needs a duration like \"30s\" (a whole "
		"number of ms, s, m, h or d), not \"1M\"\n"
		"2: idle_timeout needs a duration like \"30s\" (a whole "
		"number of ms, s, m, h or d)\n");
}

Test(config, an_unknown_setting_gets_the_nearest)
{
	expect_problems(
		"mesage_max = 1M\ntls.cert = /c\nimap = *:143\n"
		"colour = blue\nlisten = *:143\n",
		"1: unknown setting \"mesage_max\"; did you mean message_max?\n"
		"2: unknown setting \"tls.cert\"; did you mean "
		"tls.certificate?\n"
		"3: unknown setting \"imap\"; did you mean listen.imap?\n"
		"4: unknown setting \"colour\"\n"
		"5: listen is a group: write listen = { ... };\n");
}

Test(config, a_value_that_lacks_quotes_or_brackets_is_found_in_its_line)
{
	expect_problems("idle_timeout = 30 min\n\ndata = /d\n",
			"1: a value with spaces needs quotes, at: idle_timeout "
			"= 30 min\n");
	expect_problems("listen.imap = [::1]:143\n",
			"1: an IPv6 address needs quotes, at: listen.imap = "
			"[::1]:143\n");
	expect_problems(
		"lmtp.domains = a.org, b.org\n",
		"1: a list needs brackets, and a number has no commas, at: "
		"lmtp.domains = a.org, b.org\n");
	expect_problems("hostname = \"a\\r\\nb\";\n",
			"1: hostname contains a control character\n");
}

Test(config, a_bare_cr_ends_a_line)
{
	expect_problems("# a comment\r\rhost_name = a;\r",
			"3: unknown setting \"host_name\"; did you mean "
			"hostname?\n");
	expect_problems(
		"# a comment\r\r\nhostname = a\rdata = b\n",
		"3: data needs an absolute path: \"/...\", not \"b\"\n");
}

Test(config, an_open_comment_or_string_hides_no_settings)
{
	expect_problems("hostname = a;\n/* b\ndata = /c;\n",
			"2: this comment is not closed, at: /* b\n");
	expect_problems("hostname = a;\"\ndata = /c;\n",
			"1: the closing quote is missing, at: hostname = "
			"a;\"\n");
}

/* Whether the problems of a file with this one setting contain `words`. */
static bool is_told(const char *key, const char *value, const char *words)
{
	struct buf text = { 0 };
	struct buf problems = { 0 };
	struct settings settings;
	bool told;

	buf_printf(&text, "%s = \"%s\";", key, value);
	settings_init(&settings);
	told = config_string_read("", buf_slice(&text), &settings, &problems) &&
	       strstr(buf_cstr(&problems), words);
	settings_fini(&settings);
	buf_fini(&problems);
	buf_fini(&text);
	return told;
}

Test(config, no_text_takes_quotes_or_control_characters)
{
	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];

		if ((row->type != CONFIG_TEXT && row->type != CONFIG_TEXTS &&
		     row->type != CONFIG_DOMAINS && row->type != CONFIG_PATH) ||
		    (row->from && strcmp(row->from, "any") == 0))
			continue;
		cr_expect(is_told(row->key, "/a\\r", "control"), "%s",
			  row->key);
		cr_expect(is_told(row->key, "'a'",
				  row->type == CONFIG_PATH ? "absolute"
							   : "quotes"),
			  "%s", row->key);
		/* It also fails if the row names a form that does not exist. */
		cr_expect(!is_told(row->key, "/a", "quotes as"), "%s",
			  row->key);
	}
}

Test(config, no_node_is_reached_at_a_wildcard_address)
{
	cr_expect(is_told("cluster_address", "0.0.0.0:2005", "can reach"));
	cr_expect(is_told("cluster_address", "[::]:2005", "can reach"));
	cr_expect(!is_told("cluster_address", "10.0.0.0:2005", "can reach"));
}

Test(config, each_default_is_within_its_range)
{
	struct settings settings;

	settings_init(&settings);
	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];
		uint64_t value;

		if (!row->to)
			continue;
		value = config_number(&settings, row);
		cr_expect_geq(value, config_row_number(row, row->from), "%s",
			      row->key);
		cr_expect_leq(value, config_row_number(row, row->to), "%s",
			      row->key);
	}
	settings_fini(&settings);
}

Test(config, a_label_may_have_quotes_and_a_pattern_a_tab)
{
	cr_expect(!is_told("autoconfig.name",
			   "\xe2\x80\x9e"
			   "A\xe2\x80\x9c GmbH",
			   "quotes"));
	cr_expect(!is_told("autoconfig.name", "'A' and 'B'", "quotes"));
	cr_expect(
		!is_told("sieve.spam_header", "X-Spam: [ \\t](.*)", "control"));
}

Test(config, a_text_needs_the_form_of_its_setting)
{
	static const char *const cases[][3] = {
		/* the setting, what works, what cannot */
		{ "lmtp.domains",
		  "b\xc3\xbc"
		  "cher.example",
		  "a.example\\\"" },
		{ "lmtp.domains", "[192.0.2.1]", "[a.example]" },
		{ "default_domain", "my_lan", "a.example:25" },
		{ "default_domain", "a.example",
		  "a\xe2\x80\x93"
		  "b.example" },
		{ "hostname", "2001:db8::1", "https://a.example" },
		{ "hostname", "a.example.", "a.example # b" },
		{ "hostname", "a.org", "a..org" },
		{ "hostname", "a", ".a.org" },
		{ "smtp.relay", "[::1]:25", "a.example,b.example:25" },
		{ "smtp.relay", "/run/a b", " a.example:25" },
		{ "cluster_address", "[fe80::1%eth0]:2005", "<n1>:2005" },
		{ "jmap.url", "https://[::1]:8443", "https://a.example;" },
		{ "account.password_url", "https://a/?b c", "https://a b/" },
		{ "oauth.issuer", "urn:a", "https://a.example/ " },
		{ "sieve.postmaster", "o'hara@a.example", "postmaster@" },
		{ "sieve.notify_sender", "empty", "a@b.example'" },
		{ "sieve.recipient_header", "X-Original-To", "X-Original-To:" },
		{ "sieve.protected_headers", "To From", "To, From" },
		{ "ldap.base", "dc=a, dc=b ", "a.example" },
		{ "kerberos.domain_realms", "A.EXAMPLE",
		  "A.EXAMPLE B.EXAMPLE" },
		{ "smtp.user", "A\\\\b c", "jane " },
		{ "autoconfig.name", "M\xc3\xbcller's", "M\xfcller" },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const char *const *c = cases[i];

		cr_expect(!is_told(c[0], c[1], " is not "), "%s", c[1]);
		cr_expect(is_told(c[0], c[2], " is not "), "%s", c[2]);
	}
	cr_expect(!is_told("backup.url", "https://a:secret@b c/", "secret"));
}
