/*
 * What Cyrus's scripts say to ctl_mboxlist, in murderctl's words.
 */
#include <criterion/criterion.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/attr.h"
#include "cmd/ctl.h"

static void expect(const char *line, const char *want)
{
	struct slice rest = slice_str(line);
	struct ctl_words words;
	struct arena arena = { 0 };
	char *argv[10] = { NULL };
	int argc = 0;

	while (rest.len > 0) {
		struct slice word = slice_cut(&rest, ' ');

		argv[argc++] = arena_dup(&arena, word.data, word.len);
	}
	optind = 0; /* or getopt reads on in the freed words of the last line */
	cr_assert_eq(ctl_mboxlist_words(argc, argv, &words), want != NULL, "%s",
		     line);
	rest = slice_str(want ? want : "");
	for (int i = 0; i < words.count; i++)
		cr_assert(slice_eq(slice_cut(&rest, ' '),
				   slice_str(words.words[i])),
			  "%s: %s", line, words.words[i]);
	cr_assert_eq(rest.len, 0);
	cr_assert_null(words.words[words.count]);
	arena_fini(&arena);
}

Test(mboxlist, speaks_as_cyrus_does)
{
	expect("ctl_mboxlist -m", "ctl_mboxlist reconcile");
	expect("x -C /etc/m.conf -m -aiw",
	       "x --config /etc/m.conf reconcile --authoritative --dry-run "
	       "--interactive");
	expect("x -m -v", "x reconcile");
	expect("x -v", "x verify");
	expect("x -d", "x mupdate export");
	expect("x -u", "x mupdate import -");
}

Test(mboxlist, refuses_what_it_does_not_know)
{
	static const char *const lines[] = {
		"x",       "x -m -d", "x -p default -d",
		"x -d -a", "x -x",    "x -m another",
		"x -C",
	};

	for (size_t i = 0; i < ARRAY_LEN(lines); i++)
		expect(lines[i], NULL);
}
