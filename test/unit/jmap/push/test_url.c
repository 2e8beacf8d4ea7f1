/*
 * The URLs of push subscriptions.
 */
#include <criterion/criterion.h>

#include "base/attr.h"
#include "jmap/push/url.h"

static char by_name[] = "push.example", by_port[] = "other.example:8443",
	    by_address[] = "[::1]:444";
static char *const hosts[] = { by_name, by_port, by_address };

static const char *host_of(struct slice url)
{
	return jmap_push_host_of(url, hosts, ARRAY_LEN(hosts));
}

Test(jmap_push_url, allowed_hosts_are_found)
{
	cr_assert_eq(host_of(SLICE_LIT("https://push.example")), by_name);
	cr_assert_eq(host_of(SLICE_LIT("https://push.example?a=/b")), by_name);
	cr_assert_eq(host_of(SLICE_LIT("https://PUSH.example:443/a:b@c%2f")),
		     by_name);
	cr_assert_eq(host_of(SLICE_LIT("https://other.example:8443/")),
		     by_port);
	cr_assert_eq(host_of(SLICE_LIT("https://[::1]:444/x")), by_address);
	cr_assert_null(
		jmap_push_host_of(SLICE_LIT("https://push.example"), NULL, 0));
}

Test(jmap_push_url, all_others_are_refused)
{
	static const char *const cases[] = {
		"",
		"https://",
		"http://push.example/",
		" https://push.example/",
		"https:///push.example/",
		"https://push.example./",
		"https://a.push.example/",
		"https://push.example.evil.example/",
		"https://push.example@evil.example/",
		"https://push.example:443@evil.example/",
		"https://user@push.example/",
		"https://push.example\\@evil.example/",
		"https://push.example/\\evil.example/",
		"https://push.example#@evil.example/",
		"https://push%2eexample/",
		"https://push.example:/",
		"https://push.example:0443/",
		"https://push.example:+443/",
		"https://push.example:65979/",
		"https://push.example:8443/",
		"https://push.example/a b",
		"https://push.example/\r\nHost: evil.example",
		"https://other.example/",
		"https://[::1]/",
		"https://[::1]444/",
		"https://[::1%25lo]:444/",
		"https://[::1",
	};
	char longest[JMAP_PUSH_URL_MAX + 1] = "https://push.example/";
	size_t len = strlen(longest);

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		cr_assert_null(host_of(slice_str(cases[i])), "%s", cases[i]);
	cr_assert_null(host_of(SLICE_LIT("https://push.example/\0")));
	memset(longest + len, 'a', sizeof(longest) - len);
	cr_assert_null(host_of(slice_of(longest, sizeof(longest))));
	cr_assert_not_null(host_of(slice_of(longest, JMAP_PUSH_URL_MAX)));
}
