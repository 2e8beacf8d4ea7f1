/*
 * The recent extensions, and scripts that come from other servers.
 * test/interop/servers/pigeonhole_extensions.py compares many more cases.
 */
#include "trial.h"

#define SKIPPED "warning: unknown test 'odd'; the rule is skipped|"

TestSuite(extensions, .init = trial_init, .fini = trial_fini);

Test(extensions, ihave)
{
	GIVES("discard", "require 'ihave'; if ihave 'x' { x :y ['z'] (a, b) { "
			 "c; } } elsif ihave 'environment' { if environment "
			 "'phase' 'during' { discard; } }");
	GIVES("error: unknown command 'x'|keep",
	      "require 'ihave'; if not ihave 'x' { discard; x; }");
	GIVES("error: the script reports: 'no'|keep",
	      "require 'ihave'; discard; error 'no';");
}

Test(extensions, loops)
{
	trial.text = "Content-Type: multipart/mixed; boundary=b\r\n\r\n"
		     "--b\r\n\r\n\xc3\xa4\xc3\xb6u\r\n"
		     "--b\r\nContent-Type: a/b; "
		     "name*=utf-8''%c3%a4.exe\r\n\r\n\xff\r\n--b--\r\n";
	GIVES("file into '<><\xc3\xa4\xc3\xb6><>'",
	      "require ['foreverypart', 'extracttext']; foreverypart { "
	      "extracttext :first 2 't'; set 'a' '${a}<${t}>'; } fileinto "
	      "'${a}';");
	GIVES("file into 'oiioo'",
	      "require 'foreverypart'; foreverypart { set 'a' '${a}o'; "
	      "foreverypart { set 'a' '${a}i'; } } fileinto '${a}';");
	GIVES("file into 'oi'",
	      "require 'foreverypart'; foreverypart :name 'o' { set 'a' "
	      "'${a}o'; foreverypart { set 'a' '${a}i'; break :name 'o'; } } "
	      "fileinto '${a}';");
	GIVES("discard", "require 'mime'; if header :mime :anychild :param "
			 "'name' 'content-type' '\xc3\xa4.exe' { discard; }");
}

Test(extensions, editheader)
{
	trial.text = "Received: r\r\nA: 1\r\nA: 2\r\n\r\nbody";
	GIVES("file into 'x'|keep, with an edited header",
	      "require 'editheader'; fileinto :copy 'x'; deleteheader "
	      "'received'; deleteheader :index 1 :last 'a'; addheader :last "
	      "'B' 'b\nC: c';");
	cr_expect(slice_eq(
		trial.result.actions[1].header,
		SLICE_LIT("Received: r\r\nA: 1\r\nB: b  C: c\r\n\r\n")));
	GIVES("error: the script reports: 'x'|keep",
	      "require ['editheader', 'ihave']; addheader 'B' 'b'; keep; error "
	      "'x';");
}

Test(extensions, notify)
{
	GIVES("send a notification to <a@b>|send a notification to <c@d>|keep",
	      "require 'enotify'; notify 'mailto:a@b?cc=c%40d'; notify "
	      "'mailto:a@b';");
	GIVES("keep|send a notification to <c@d>",
	      "require 'notify'; notify :id 'x' :low :options 'a@b'; keep; "
	      "notify :method 'mailto' :options 'c@d' :message '$ $env-from$ "
	      "$text[4]$'; denotify :is 'x' :low;");
	cr_expect(slice_eq(trial.result.actions[1].notify.body,
			   SLICE_LIT("$ coyote@desert.example.org Look")));
	trial.env.redirects_max = 0;
	GIVES("warning: notify is not allowed on this server|keep",
	      "require 'enotify'; notify 'mailto:a@b';");
	trial.text = "Auto-Submitted: auto-notified\r\n\r\n";
	GIVES("keep", "require 'enotify'; notify 'mailto:a@b';");
}

Test(extensions, spamtest)
{
	trial.text = "X-Spam: Yes, score=2.9 required=10\r\n\r\n";
	GIVES("discard", "require 'spamtest'; if spamtest '0' { discard; }");
	trial.env.spam.header = "X-Spam: score=([-0-9.]+)";
	trial.env.spam.max = "X-Spam: required=([0-9.]+)";
	GIVES("discard", "require 'spamtestplus'; if allof (spamtest '3', "
			 "spamtest :percent '29') { discard; }");
}

Test(extensions, an_odd_rule_spares_the_others)
{
	trial.tolerant = true;
	GIVES("file into 'a'",
	      "require 'x'; if false { x 1; redirect 'me'; } fileinto 'a';");
	GIVES("redirect to <b@c>", "redirect 'B < b @ c > (work)';");
	HOLDS("currentdate :zone 'CEST' 'hour' '14'");
	GIVES(SKIPPED "file into 'c'", "if not odd { fileinto 'a'; } else { "
				       "fileinto 'b'; } fileinto 'c';");
	GIVES(SKIPPED "discard", "if anyof (odd, true) { discard; }");
}

Test(extensions, a_skipped_rule_loses_and_leaks_nothing)
{
	trial.tolerant = true;
	GIVES(SKIPPED "keep", "if odd { keep; } discard;");
	GIVES(SKIPPED "keep", "if odd { stop; } reject 'no';");
	GIVES(SKIPPED "keep", "if odd { stop; } redirect 'a@b';");
	GIVES(SKIPPED "keep", "if odd { fileinto 'a'; }", "discard;");
	GIVES(SKIPPED "redirect to <a@b>|keep",
	      "if odd { fileinto 'a'; } redirect 'a@b';");
}

/* The line that sieve_forecast reports; 0 if none. */
static uint32_t forecast(const char *source)
{
	struct sieve_script *script;
	struct sieve_error error;

	cr_assert_eq(trial_compile("main", source, &script, &error), ERR_NONE);
	(void)sieve_forecast(script, &trial.env, true, &error);
	sieve_script_unref(&script);
	return error.line;
}

Test(extensions, forecast)
{
	trial.tolerant = true;
	trial.env.redirects_max = 1;
	cr_expect_eq(forecast("require 'unused'; keep;"), 0);
	cr_expect_eq(forecast("keep;\npipe 'x';"), 2);
	cr_expect_eq(forecast("redirect 'a@b';\nredirect 'c@d';"), 2);
	cr_expect_eq(
		forecast("if exists 'a' { redirect 'a@b'; stop; } if exists "
			 "'b' { redirect 'c@d'; } else { redirect 'e@f'; }"),
		0);
	cr_expect_eq(forecast("include :global 'x';"), 1);
}
