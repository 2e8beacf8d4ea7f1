/*
 * What the compiler accepts, and what it says about the rest.
 */
#include "trial.h"

TestSuite(compile, .init = trial_init, .fini = trial_fini);

/* "line: text", or "" if it compiles. */
static const char *verdict(const char *source)
{
	struct sieve_script *script;
	struct sieve_error error;

	buf_clear(&trial.out);
	trial.err = trial_compile("main", source, &script, &error);
	if (trial.err != ERR_NONE)
		buf_printf(&trial.out, "%u: %s", error.line, error.text);
	cr_assert_eq(script == NULL, trial.err != ERR_NONE);
	sieve_script_unref(&script);
	return buf_cstr(&trial.out);
}

/* Scripts, and what is said about them. */
static const char *const refused[][2] = {
	{ "keep\nstop;", "1: keep: \";\" is missing" },
	{ "\nfileinto 'a';", "2: fileinto needs require \"fileinto\"" },
	{ "require 'fileinto';\r\nfileinto :copy 'a';",
	  "2: :copy needs require \"copy\"" },
	{ "require ['copy',\n'convert'];",
	  "2: require: the extension \"convert\" is not supported" },
	{ "keep; require 'copy';",
	  "1: require must come before all other commands" },
	{ "/* a\nb */ kepp;", "2: unknown command \"kepp\"" },
	{ "if keep {}", "1: \"keep\" is not a test" },
	{ "true;", "1: \"true\" is not a command" },
	{ "if true {\nkeep;\n", "1: if: the block is not closed with \"}\"" },
	{ "keep; }", "1: script: expected a command, but found \"}\"" },
	{ "keep; else {}", "1: else must follow if or elsif" },
	{ "if true {} else {} else {}", "1: else must follow if or elsif" },
	{ "if anyof () {}", "1: anyof: expected a test, but found \")\"" },
	{ "if header 'a' {}", "1: header: expected a string, but found \"{\"" },
	{ "if header :is :contains 'a' 'b' {}",
	  "1: header: :contains cannot be combined with :is" },
	{ "if header :is :is 'a' 'b' {}", "1: header: :is is given twice" },
	{ "if header :domain 'a' 'b' {}",
	  "1: header: unknown argument :domain" },
	{ "if size 1 {}", "1: size needs :over or :under" },
	{ "if size :over 9999999999G {}",
	  "1: the number 9999999999G is too large" },
	{ "redirect\n'a", "2: the string is not closed with a quotation mark" },
	{ "redirect", "1: redirect: expected a string, but the script ends" },
	{ "redirect 'a@b\nc';",
	  "1: redirect: \"a@b\\x0d\\x0ac\" is not a valid address" },
	{ "redirect text:\na",
	  "1: \"text:\" is not closed by a line with only a dot" },
	{ "\n/* keep;", "2: the comment is not closed with */" },
	{ "keep; \xe2\x80\x9c", "1: unexpected character '\xe2\x80\x9c'" },
	{ "# rule\rdiscard;\r",
	  "1: a line ends in CR alone; save the script with LF or CRLF" },
	{ "keep;\xc2\xa0", "1: unexpected no-break space (U+00A0)" },
	{ "\xff\xfek", "1: the script is in UTF-16; save it as UTF-8" },
	{ ALL "fileinto '';", "1: fileinto: \"\" is not a valid mailbox name" },
	{ ALL "if header :value 'gr' 'a' 'b' {}",
	  "1: \"gr\" is not one of gt, ge, lt, le, eq and ne" },
	{ ALL "if header :comparator 'x' 'a' 'b' {}",
	  "1: unknown comparator \"x\"" },
	{ ALL "if header :last 'a' 'b' {}", "1: :last needs :index" },
	{ ALL "if header :regex 'a' '(b' {}",
	  "1: invalid regular expression \"(b\": ( is not closed" },
	{ ALL "if currentdate 'week' '1' {}",
	  "1: currentdate: \"week\" is not a part of a date" },
	{ ALL "if envelope 'cc' '1' {}",
	  "1: envelope: \"cc\" is not \"from\" or \"to\"" },
	{ ALL "set '1' 'a';", "1: \"1\" is not a valid name for a variable" },
	{ ALL "set 'a' '${env.b}';",
	  "1: the variable \"env.b\" is in an unknown namespace" },
	{ ALL "set 'a' '${32}';",
	  "1: ${32} is above the last match variable, ${31}" },
	{ ALL "set 'a' ''; global 'a';",
	  "1: the variable \"a\" is used before it is declared "
	  "global" },
	{ ALL "include '${a}';",
	  "1: include: the name of a script cannot contain variables" },
	{ ALL "vacation :from 'me' 'x';",
	  "1: vacation: \"me\" is not a valid address for :from" },
	{ ALL "reject '${unicode:d800}';",
	  "1: ${unicode:...} has a number that is not a Unicode "
	  "character" },
	{ "redirect 'a@b c@d';",
	  "1: redirect: \"a@b c@d\" is not a valid address" },
	{ "require 'foreverypart'; break;",
	  "1: break is not inside a foreverypart" },
	{ "require 'mime'; if exists :anychild 'a' {}",
	  "1: :anychild needs :mime" },
	{ "require 'enotify'; notify 'xmpp:a@b';",
	  "1: notify: \"xmpp:a@b\" is not a valid mailto: URI" },
	{ "require 'editheader'; addheader 'a:' 'b';",
	  "1: addheader: \"a:\" is not a valid field name" },
	{ "require 'vacation'; vacation :seconds 1 'x';",
	  "1: :seconds needs require \"vacation-seconds\"" },
	{ "require 'imap4flags'; addflag 'v' 'x';",
	  "1: a variable needs require \"variables\"" },
};

Test(compile, errors_name_line_and_cause)
{
	for (size_t i = 0; i < ARRAY_LEN(refused); i++) {
		const char *got = verdict(refused[i][0]);

		cr_expect_str_eq(got, refused[i][1], "%s gave %s",
				 refused[i][0], got);
	}
}

Test(compile, accepts_what_other_servers_have)
{
	static const char *const sources[] = {
		"",
		"\xef\xbb\xbf# rule:[a]\r\nKEEP; # no line end",
		"require ['imapflags']; mark; unmark; addflag '\\\\Seen';",
		"require 'comparator-i;octet'; if header :comparator 'i;octet' "
		"'a' 'b' {}",
		"# rule:[off]\nif false # anyof (true)\n{\n\tstop;\n}\n",
		"require 'vacation'; vacation :from '' text: # "
		"caf\xe9\ncaf\xe9\n.\n;",
		"redirect 'Jane Doe <jane@example.org>';",
	};

	for (size_t i = 0; i < ARRAY_LEN(sources); i++)
		cr_expect_str_eq(verdict(sources[i]), "", "%s",
				 buf_cstr(&trial.out));
}

Test(compile, every_advertised_extension_can_be_required)
{
	struct slice names = SLICE_LIT(SIEVE_EXTENSIONS);
	struct buf source = { 0 };

	while (names.len > 0) {
		struct slice name = slice_cut(&names, ' ');

		buf_printf(&source, "require '%.*s';", SLICE_FMT(name));
	}
	cr_expect_str_eq(verdict(buf_cstr(&source)), "");
	buf_fini(&source);
}

static const char *verdict_of_many(const char *head, const char *each,
				   size_t count, const char *tail)
{
	struct buf source = { 0 };

	buf_add_str(&source, head);
	for (size_t i = 0; i < count; i++)
		buf_add_str(&source, each);
	buf_add_str(&source, tail);
	verdict(buf_cstr(&source));
	buf_fini(&source);
	return buf_cstr(&trial.out);
}

Test(compile, limits)
{
	struct buf source = { 0 };

	cr_expect_str_eq(verdict_of_many("if ", "not ", 31, "true {}"), "");
	cr_expect_str_eq(verdict_of_many("if ", "not ", 32, "true {}"),
			 "1: tests are nested more than 32 deep");
	cr_expect_str_eq(verdict_of_many("", "if true {", 33, ""),
			 "1: blocks are nested more than 32 deep");
	cr_expect_str_eq(verdict_of_many("", " ", SIEVE_SCRIPT_MAX + 1, ""),
			 "0: the script is larger than 1048576 bytes");
	cr_expect_str_eq(verdict_of_many("", "keep;", 200000, ""),
			 "1: the compiled script is larger than 16 MiB");
	buf_add_str(&source, ALL);
	for (int i = 0; i <= SIEVE_VARIABLES_MAX; i++)
		buf_printf(&source, "set 'v%d' '';", i);
	cr_expect_str_eq(verdict(buf_cstr(&source)),
			 "1: the script has more than 255 variables");
	cr_expect_eq(trial.err, ERR_LIMIT);
	buf_fini(&source);
}

Test(compile, strings)
{
	GIVES("reject with the reason 'a\\x0d\\x0a.b\\x0d\\x0a.c'",
	      "reject text:\na\n..b\r\n.c\n.\n;");
	GIVES("file into 'a\\b'c'", "fileinto '\\a\\\\b\\'c';");
	/* RFC 5228 section 2.4.2.4 */
	GIVES("file into '$@ @@ ${hex:40 ${hex:400} ${hex:40}'",
	      "fileinto '$${hex:40} ${hex: 40 }${HEX: 40} ${hex:40 ${hex:400} "
	      "${hex:4${hex:30}}';");
	GIVES("file into '@@${ unicode:40}${Unicode:Cool}\xe2\x82\xac'",
	      "fileinto '${unicode:40}${UnICoDE:0000040}${ "
	      "unicode:40}${Unicode:Cool}${unicode:20ac}';");
}

Test(compile, needs)
{
	struct sieve_script *script;
	struct sieve_error error;

	cr_assert_eq(trial_compile("a", ALL "if body 'a' { vacation 'b'; }",
				   &script, &error),
		     ERR_NONE);
	cr_expect_eq(sieve_script_needs(script),
		     SIEVE_NEEDS_BODY | SIEVE_NEEDS_ADDRESSES);
	sieve_script_unref(&script);
}
