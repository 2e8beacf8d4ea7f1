/*
 * The address, listener and name that a node takes from bootstrap.members.
 */
#include <criterion/criterion.h>

#include <string.h>

#include "base/mem.h"
#include "node/settings/bootstrap_settings.h"

static char *copy_of(const char *text)
{
	return mem_dup(text, strlen(text));
}

static void complete(struct settings *settings, const char *hostname,
		     const char *first, const char *second)
{
	settings_init(settings);
	mem_free(settings->hostname);
	settings->hostname = copy_of(hostname);
	settings->bootstrap.members =
		(struct settings_texts){ { copy_of(first), copy_of(second) },
					 2 };
	settings_complete(settings);
}

static void expect_name(const struct settings *settings, const char *address,
			const char *wanted)
{
	struct buf name = { 0 };

	bootstrap_name(settings, address, &name);
	cr_assert_str_eq(buf_cstr(&name), wanted);
	buf_fini(&name);
}

Test(bootstrap_settings, a_pod_finds_its_address_by_its_host_name)
{
	struct settings settings;

	complete(&settings, "m-1", "m-10.m.svc:7000", "M-1.m.svc:7000");
	cr_assert_str_eq(settings.cluster.addresses[0], "*:7000");
	cr_assert_str_eq(settings.cluster_address, "M-1.m.svc:7000");
	cr_assert(!settings.bootstrap.finds_address);
	settings_fini(&settings);
}

Test(bootstrap_settings, a_host_name_that_fits_twice_decides_nothing)
{
	struct settings settings;

	complete(&settings, "mail", "mail.a:2005", "mail.b:2005");
	cr_assert(settings.bootstrap.finds_address);
	settings_fini(&settings);
}

Test(bootstrap_settings, the_default_name_tells_the_nodes_apart)
{
	struct settings settings;
	struct buf host = { 0 };
	struct buf name = { 0 };

	complete(&settings, "x", "mail.a:2005", "n2.a:2005");
	expect_name(&settings, "n2.a:2005", "n2");
	expect_name(&settings, "mail.c:2005", "mail-c");
	expect_name(&settings, "n2.a:2006", "n2-a-2006");
	expect_name(&settings, "_site_n3_:2005", "site-n3");
	expect_name(&settings, "192.0.2.1:2005", "192-0-2-1");
	expect_name(&settings, "[2001:db8::1]:2005", "2001-db8-1");
	buf_printf(&host, "a%061d_b:2005", 0);
	buf_printf(&name, "a%061d", 0);
	expect_name(&settings, buf_cstr(&host), buf_cstr(&name));
	buf_fini(&host);
	buf_fini(&name);
	settings_fini(&settings);
}
