/*
 * Actions, include, and the sequence of scripts.
 */
#include "trial.h"

TestSuite(actions, .init = trial_init, .fini = trial_fini);

Test(actions, the_implicit_keep)
{
	GIVES("keep", NULL);
	GIVES("keep", "stop; discard;");
	GIVES("keep", "discard; keep; keep;");
	GIVES("file into 'a'|redirect to <b@c>|keep",
	      "fileinto :copy 'a'; redirect :copy 'B <b@c>';");
	GIVES("keep|file into 'a'", "keep; fileinto 'a'; fileinto 'a';");
	GIVES("file into 'inbox'", "fileinto 'inbox'; keep; fileinto 'INBOX';");
	GIVES("redirect to <b@c>", "redirect 'b@c'; redirect 'b@C';");
	GIVES("file into the \\Junk mailbox, or else into 'a', creating it if "
	      "needed",
	      "fileinto :specialuse '\\\\Junk' :create 'a';");
	trial.env.default_mailbox = SLICE_LIT("Lists");
	GIVES("file into 'INBOX'|keep", "fileinto :copy 'INBOX';");
}

Test(actions, rfc5232)
{
	GIVES("keep, with flags \\Seen $Work",
	      "addflag ['\\\\seen  $Work', '$work \\\\Recent (x']; ");
	GIVES("file into 'a', with flags A B|keep, with flags B",
	      "setflag 'A B'; fileinto :copy 'a'; removeflag 'a';");
	GIVES("keep, with flags A", "addflag 'A'; keep; addflag 'B';");
	GIVES("keep", "addflag 'A'; keep :flags '';");
	GIVES("file into 'a', with flags B",
	      "fileinto :flags 'A' 'a'; fileinto :flags 'B' 'a';");
	GIVES("file into 'a', with flags Big \\Flagged",
	      "addflag 'MyFlags' 'Big'; addflag 'MyFlags' '\\\\Flagged'; "
	      "fileinto :flags '${MyFlags}' 'a';");
	GIVES("discard", "setflag 'A B'; if allof (hasflag :is 'b A', hasflag "
			 "['x', 'A'], not hasflag 'C') { discard; }");
	GIVES("discard", "set 'MyVar' 'NonJunk Junk gnus-forward $Forwarded "
			 "NotJunk JunkRecorded $Junk $NotJunk';"
			 "if allof (hasflag :contains 'MyVar' 'forward', not "
			 "hasflag :contains 'MyVar' 'label',"
			 "hasflag :count 'eq' 'MyVar' '8') { discard; }");
	GIVES("keep, with flags \\Flagged",
	      "require 'imapflags'; mark; unmark; mark;");
}

Test(actions, rfc5429)
{
	GIVES("reject with the reason 'No'", "discard; reject 'No';");
	GIVES("error: ereject: the message is already rejected|keep",
	      "reject 'a'; ereject 'b';");
	GIVES("error: fileinto cannot be combined with reject|keep",
	      "reject 'a'; fileinto 'b';");
	GIVES("error: reject cannot be combined with keep, fileinto or "
	      "redirect|keep",
	      "keep; reject 'a';");
	GIVES("error: reject cannot be combined with vacation|keep",
	      "vacation 'b'; reject 'a';");
}

Test(actions, a_failure_keeps_the_message)
{
	struct buf source = { 0 };

	GIVES("error: redirect: 'x' is not a valid address|keep",
	      "addflag 'A'; fileinto 'a';\nredirect 'x${a}';");
	cr_expect_eq(trial.result.error.line, 2);
	cr_expect(slice_eq(trial.result.failed_script, SLICE_LIT("main")));
	GIVES("error: fileinto: '' is not a valid mailbox name|keep",
	      "fileinto '${a}';");
	GIVES("error: more than 4 redirects for one message|keep",
	      "redirect '1@a'; redirect '2@a'; redirect '3@a'; redirect '4@a'; "
	      "redirect '5@a';");
	for (int i = 0; i <= SIEVE_ACTIONS_MAX; i++)
		buf_printf(&source, "fileinto '%d';", i);
	GIVES("error: more than 32 actions for one message|keep",
	      buf_cstr(&source));
	buf_clear(&source);
	buf_printf(&source, "set 'a' '%04096d'; reject '", 0);
	for (int i = 0; i < 2049; i++)
		buf_add_str(&source, "${a}");
	buf_add_str(&source, "';");
	GIVES("error: the arguments exceed 8 MiB once variables are "
	      "expanded|keep",
	      buf_cstr(&source));
	buf_fini(&source);
}

Test(actions, the_next_script_runs_while_the_message_is_kept)
{
	GIVES("file into 'Junk'", "fileinto 'Junk';", "fileinto 'user';");
	GIVES("file into 'user'", "keep; stop;", "fileinto 'user';",
	      "fileinto 'after';");
	GIVES("file into 'a'|file into 'after'", "fileinto :copy 'a';", NULL,
	      "keep;", "fileinto 'after';");
	GIVES("discard", "keep;", "discard;");
	GIVES("file into 'x', with flags A", "addflag 'A'; set 'v' 'y';",
	      "fileinto 'x${v}';");
	GIVES("file into 'a'|reject with the reason 'No'",
	      "fileinto :copy 'a';", "reject 'No';");
	GIVES("error: fileinto: '' is not a valid mailbox name|file into "
	      "'a'|keep",
	      "fileinto :copy 'a';", "fileinto 'b'; fileinto '${a}';",
	      "fileinto 'after';");
}

Test(actions, rfc6609)
{
	trial.includes[0][0] = "a";
	trial.includes[0][1] = "global 'g'; set 'g' '${g}a'; set 'l' 'inner'; "
			       "return; discard;";
	trial.includes[1][0] = "g/a";
	trial.includes[1][1] = "fileinto 'site${global.g}'; stop;";
	trial.includes[2][0] = "loop";
	trial.includes[2][1] = "include :once 'main'; include 'loop';";
	trial.includes[3][0] = "broken";
	trial.includes[3][1] = "\nkepp;";
	GIVES("file into 'aa,outer'",
	      "global 'g'; set 'l' 'outer'; include 'a'; include :personal "
	      "'a'; include :once 'a'; fileinto '${g},${l}';");
	GIVES("file into 'sitea'",
	      "include 'a'; include :global 'a'; fileinto 'not reached';");
	GIVES("keep", "include :optional 'none'; return; discard;");
	GIVES("error: include: the global script 'loop' does not exist|keep",
	      "include :global 'loop';");
	GIVES("error: include: the script 'loop' includes itself|keep",
	      "include 'loop';");
	cr_expect(slice_eq(trial.result.failed_script, SLICE_LIT("loop")));
	GIVES("error: include: 'broken', line 2: unknown command 'kepp'|keep",
	      "include 'broken';");
}

Test(actions, descriptions_name_script_and_line)
{
	RUN("\nfileinto :copy 'a';");
	buf_clear(&trial.out);
	sieve_describe(&trial.result, &trial.out);
	cr_expect_str_eq(buf_cstr(&trial.out),
			 "file into \"a\" (main, line 2)\nkeep (implicit)\n");
}
