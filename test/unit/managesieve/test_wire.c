/*
 * Replies of other ManageSieve servers.
 */
#include <criterion/criterion.h>

#include "managesieve/download.h"

Test(wire, a_status_inside_a_literal_does_not_end_a_reply)
{
	struct slice in = SLICE_LIT("{4}\r\nOK\r\n\r\nNO {3}\r\na\r\n\r\nmore");
	struct managesieve_scanner scanner = { 0 };
	bool done = false;

	while (!done) {
		struct slice byte = slice_first(in, 1);

		done = managesieve_scan(&scanner, &byte);
		in = slice_from(in, 1);
	}
	cr_assert(slice_eq(in, SLICE_LIT("more")));
}

Test(wire, a_download_marks_the_script_that_is_refused)
{
	static struct download download;

	download_start(&download);
	download_feed(&download, SLICE_LIT("\"a\\\"\"\r\n{1}\r\nb ACTIVE\r\n"
					   "OK\r\nNO \"damaged\"\r\n"
					   "{5}\r\nkeep;\r\nOK\r\n"));
	cr_assert(download.done && !download.error && download.count == 2);
	cr_assert_str_eq(buf_cstr(&download.out),
			 "LISTSCRIPTS\r\nGETSCRIPT \"a\\\"\"\r\n"
			 "GETSCRIPT \"b\"\r\nLOGOUT\r\n");
	cr_assert(download.scripts[0].refused && !download.scripts[0].active);
	cr_assert(!download.scripts[1].refused && download.scripts[1].active);
	cr_assert(slice_eq(download.scripts[1].text, SLICE_LIT("keep;")));
	download_fini(&download);
}
