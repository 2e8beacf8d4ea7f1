/*
 * The child for PAM runs only the services that the configuration names.
 */
#include <criterion/criterion.h>

#include "server/accounts/external/pam_child.h"

static enum err load_nothing(const void *arg unused_arg,
			     struct settings *settings unused_arg,
			     struct buf *problems unused_arg)
{
	return ERR_NONE;
}

static bool is_run(const char *service, const char *directory)
{
	const struct pam_request request = { .service = service,
					     .directory = directory,
					     .user = SLICE_LIT("jane"),
					     .only_loads = true };
	struct pam_verdict verdict;

	return pam_child_ask(&request, &verdict) == NULL;
}

Test(pam_child, the_node_cannot_choose_a_stack)
{
	char service[] = "mail";
	char directory[] = "/nonexistent/pam";
	struct settings settings = { .pam = { .service = service,
					      .config_dir = directory } };

	cr_assert(pam_child_start(&settings, load_nothing, NULL));
	cr_expect(is_run(service, directory));
	cr_expect_not(is_run("another", directory));
	cr_expect_not(is_run(service, "/nonexistent/data"));
	cr_expect_not(is_run(service, NULL));
	cr_expect_null(pam_child_prepare(&settings));
	settings.account_pam_service = directory;
	cr_expect_not_null(pam_child_prepare(&settings));
}
