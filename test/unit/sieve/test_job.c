/*
 * The node compares the recipients in a worker's result with the scripts.
 */
#include "sieve/job/codec.h"
#include "sieve/job/job.h"
#include "trial.h"

#define NOTIFY "require ['enotify', 'variables'];"
#define OLD_NOTIFY "require 'notify';"

TestSuite(job, .init = trial_init, .fini = trial_fini);

static bool is_taken(const char *source, struct sieve_action action)
{
	struct sieve_action actions[] = {
		{ .kind = SIEVE_STORE, .store.keep = true }, action
	};
	struct sieve_result claimed = { .actions = actions, .action_count = 2 };
	struct sieve_result result = { 0 };
	struct sieve_script *script;
	struct sieve_call call = { .scripts = &script,
				   .count = 1,
				   .message = &trial.message,
				   .env = &trial.env,
				   .result = &result };
	struct sieve_error error;
	struct buf bytes = { 0 };
	bool taken;

	cr_assert_eq(trial_compile("s", source, &script, &error), ERR_NONE);
	sieve_call_begin(&call, &bytes);
	buf_clear(&bytes);
	sieve_code_result(&(struct sieve_coder){ .out = &bytes }, &claimed);
	taken = sieve_call_take(&call, buf_slice(&bytes));
	sieve_call_fini(&call);
	sieve_result_fini(&result);
	sieve_script_unref(&script);
	buf_fini(&bytes);
	return taken;
}

static bool may_notify(const char *source, const char *recipient)
{
	const struct sieve_notify notify = { .recipient = slice_str(recipient),
					     .importance = 2,
					     .uri = SLICE_LIT("mailto:a@x") };

	return is_taken(source, (struct sieve_action){ .kind = SIEVE_NOTIFY,
						       .notify = notify });
}

Test(job, a_notification_goes_only_to_an_address_of_the_script)
{
	static const char *const scripts[] = {
		NOTIFY "notify :message '${a}' 'mailto:a@x?cc=b%40x';",
		NOTIFY "if false { notify 'mailto:a@x,b@x'; } redirect 'c@x';",
		NOTIFY "notify 'mailto:a@x,b@x'; redirect '${a}';",
		OLD_NOTIFY "notify :options ['A <a@x>', 'b@x'];",
		OLD_NOTIFY "notify :method 'mailto:a@x,b@x';",
	};

	for (size_t i = 0; i < ARRAY_LEN(scripts); i++) {
		cr_expect(may_notify(scripts[i], "a@x"), "%s", scripts[i]);
		cr_expect(may_notify(scripts[i], "b@x"), "%s", scripts[i]);
		cr_expect_not(may_notify(scripts[i], "c@x"), "%s", scripts[i]);
	}
	cr_expect(may_notify(NOTIFY "notify 'mailto:${a}';", "c@x"));
	cr_expect_not(may_notify("keep;", "a@x"));
}

Test(job, a_notified_address_gets_no_redirect)
{
	const struct sieve_action redirect = { .kind = SIEVE_REDIRECT,
					       .redirect.address =
						       SLICE_LIT("a@x") };

	cr_expect(is_taken("redirect 'a@x';", redirect));
	cr_expect_not(is_taken(NOTIFY "notify 'mailto:a@x';", redirect));
	cr_expect_not(is_taken(NOTIFY "notify 'mailto:${a}';", redirect));
}
