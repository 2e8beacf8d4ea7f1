/*
 * What nodes report of their settings, and what a majority makes of it.
 */
#include <criterion/criterion.h>

#include "base/digest.h"
#include "cluster/directory/directory.h"
#include "cmd/config.h"
#include "server/core/settings/majority.h"

static const struct config_files no_files;

static void parse(const char *text, struct settings *settings_r)
{
	struct buf problems = { 0 };

	settings_init(settings_r);
	cr_assert_eq(config_string_read("test", slice_str(text), settings_r,
					&problems),
		     ERR_NONE, "%s", buf_cstr(&problems));
	buf_fini(&problems);
}

static bool report_alike(const char *a, const char *b)
{
	const char *const texts[] = { a, b };
	struct buf reports[2] = { 0 };
	bool alike = true;

	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		struct settings settings;

		parse(texts[i], &settings);
		config_report_digests(&settings, &no_files, &reports[i]);
		settings_fini(&settings);
	}
	for (size_t i = 0; i < config_schema_count; i++) {
		uint64_t digests[2];

		if (config_schema[i].scope & CONFIG_LOCAL)
			continue;
		for (size_t k = 0; k < 2; k++)
			cr_assert(config_report_digest(buf_slice(&reports[k]),
						       &config_schema[i],
						       &digests[k]));
		alike &= digests[0] == digests[1];
	}
	buf_fini(&reports[0]);
	buf_fini(&reports[1]);
	return alike;
}

Test(config_report, each_setting_has_a_scope_and_an_id_of_its_own)
{
	const unsigned users = CONFIG_FOR_LOGINS | CONFIG_FOR_WEB |
			       CONFIG_FOR_LMTP | CONFIG_FOR_LOOKUPS |
			       CONFIG_FOR_STORAGE | CONFIG_FOR_MASTERS;

	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];

		cr_assert(row->scope == CONFIG_LOCAL ||
				  row->scope ==
					  (CONFIG_LOCAL | CONFIG_RETIRED) ||
				  (row->scope & CONFIG_FILLS) ||
				  (!(row->scope & CONFIG_LOCAL) &&
				   (row->scope & users)),
			  "%s", row->key);
		for (size_t k = 0; k < i; k++)
			cr_assert_neq(
				(uint32_t)xxh3(slice_str(row->key)),
				(uint32_t)xxh3(slice_str(config_schema[k].key)),
				"%s", row->key);
	}
}

Test(config_report, spellings_and_secrets_do_not_count)
{
	cr_assert(report_alike("", "message_max = 67108864; log_level = warn"));
	cr_assert(report_alike("expire.folders = \"a/* 1d\"",
			       "expire.folders = [ \"a/* 24h\" ]"));
	cr_assert(report_alike("default_domain = A.org",
			       "default_domain = a.org"));
	cr_assert(report_alike("quota.warn_at = [ 80, 95 ]",
			       "quota.warn_at = [ 95, 80 ]"));
	cr_assert(report_alike(
		"http_lookup.user_url = \"https://h/?u=%u&key=a\"",
		"http_lookup.user_url = \"https://h/?u=%u&key=b\""));
	cr_assert_not(
		report_alike("http_lookup.user_url = \"https://h/?u=%u\"",
			     "http_lookup.user_url = \"https://h/?u=%n\""));
	cr_assert_not(report_alike("expire.folders = [ \"a 0s\", \"* 1d\" ]",
				   "expire.folders = [ \"* 1d\", \"a 0s\" ]"));
}

Test(config_report, addresses_of_outside_services_do_not_count)
{
	static const char *const pairs[][2] = {
		{ "rspamd.url = \"http://a\"", "rspamd.url = \"http://b\"" },
		{ "events.endpoints = ({ name = e; url = \"https://a\";"
		  "secret_file = \"/a\"; })",
		  "events.endpoints = ({ name = e; url = \"https://b\";"
		  "secret_file = \"/b\"; })" },
	};

	for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
		cr_assert(report_alike(pairs[i][0], pairs[i][1]), "%zu", i);
		cr_assert_not(report_alike(pairs[i][0], ""), "%zu", i);
	}
}

Test(config_report, servers_that_can_bounce_mail_count_unless_they_are_local)
{
	static const char *const pairs[][2] = {
		{ "smtp.relay = \"a:25\"", "smtp.relay = \"b:587\"" },
		{ "ldap = { servers = \"ldaps://a\"; base = \"o=x\" }",
		  "ldap = { servers = [ \"ldaps://b\", \"ldaps://c\" ];"
		  "base = \"o=x\" }" },
		{ "http_lookup.user_url = \"https://a/u?n=%u\"",
		  "http_lookup.user_url = [ \"https://b:8/u?n=%u\","
		  "\"https://c/u?n=%u\" ]" },
		{ "sql = { driver = sqlite; database = \"/a/1\";"
		  "user_query = \"SELECT '%u'\" }",
		  "sql = { driver = sqlite; database = \"/b/2\";"
		  "user_query = \"SELECT '%u'\" }" },
		{ "sql = { driver = postgresql; servers = a; database = d;"
		  "user_query = \"SELECT '%u'\" }",
		  "sql = { driver = postgresql; servers = b; database = d;"
		  "user_query = \"SELECT '%u'\" }" },
	};

	for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
		struct buf local[2] = { 0 };

		cr_assert_not(report_alike(pairs[i][0], pairs[i][1]), "%zu", i);
		for (size_t k = 0; k < 2; k++)
			buf_printf(&local[k], "local_addresses = true; %s",
				   pairs[i][k]);
		cr_assert(
			report_alike(buf_cstr(&local[0]), buf_cstr(&local[1])),
			"%zu", i);
		cr_assert_not(report_alike(buf_cstr(&local[0]),
					   "local_addresses = true"),
			      "%zu", i);
		buf_fini(&local[0]);
		buf_fini(&local[1]);
	}
}

/* Other releases compare their reports with these. */
Test(config_report, the_digests_of_a_release_never_change)
{
	struct settings settings;

	parse("message_max = 1024K; expire.folders = \"* 48h\"", &settings);
	cr_assert_eq(config_digest(&settings, &no_files,
				   config_row_find("message_max")),
		     xxh3(SLICE_LIT("\"1M\"")));
	cr_assert_eq(config_digest(&settings, &no_files,
				   config_row_find("expire.folders")),
		     xxh3(SLICE_LIT("[\"* 2d\"]")));
	settings_fini(&settings);
}

Test(config_report, rules_of_expiry_arrive_with_all_that_they_depend_on)
{
	struct settings theirs;
	struct settings ours;
	struct settings copy;
	struct arena arena = { 0 };
	struct buf values = { 0 };

	parse("expire.trash = 3d; expire.folders = [ \"a.b 0s\", \"* 9d\" ];"
	      "special_use.trash = Bin; namespace.separator = \".\";"
	      "namespace.shared = Public; expire.annotations = true",
	      &theirs);
	parse("expire.junk = 1d; special_use.junk = Spam", &ours);
	copy = ours;
	cr_assert(config_report_values(&theirs, &values));
	cr_assert(config_report_expiry(buf_slice(&values), &arena, &copy));
	for (size_t i = 0; i < config_schema_count; i++)
		cr_assert_eq(config_differs(&config_schema[i], &theirs, &copy),
			     0, "%s", config_schema[i].key);
	values.len--;
	cr_assert_not(config_report_expiry(buf_slice(&values), &arena, &copy));
	buf_fini(&values);
	arena_fini(&arena);
	settings_fini(&theirs);
	settings_fini(&ours);
}

/* The retention in force at the first of nodes that have these, in days. */
static uint64_t retention_of(const char *days)
{
	const uint64_t day_ms = UINT64_C(86400000);
	struct electorate electorate = { .count = (unsigned)strlen(days) };
	struct arena arena = { 0 };
	struct settings settings;
	uint64_t result;

	settings_init(&settings);
	for (unsigned i = electorate.count; i-- > 0;) {
		struct voter *voter = &electorate.voters[i];
		struct buf values = { 0 };

		settings.keep_deleted_ms = (uint64_t)(days[i] - '0') * day_ms;
		cr_assert(config_report_values(&settings, &values));
		voter->parts[CONFIG_VALUES] =
			arena_slice(&arena, buf_slice(&values));
		voter->uses = config_uses(DIRECTORY_ROLES_ALL, 0);
		voter->is_self = i == 0;
		buf_fini(&values);
	}
	electorate_moderate(&electorate, &settings);
	result = settings.keep_deleted_ms / day_ms;
	settings_fini(&settings);
	arena_fini(&arena);
	return result;
}

Test(config_report, a_retention_is_as_short_as_a_majority_allows)
{
	cr_assert_eq(retention_of("0"), 0);
	cr_assert_eq(retention_of("07"), 7);
	cr_assert_eq(retention_of("037"), 3);
	cr_assert_eq(retention_of("070"), 0);
	cr_assert_eq(retention_of("900"), 9);
	cr_assert_eq(retention_of("0077"), 7);
	cr_assert_eq(retention_of("19205"), 2);
}
