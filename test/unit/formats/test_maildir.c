/*
 * Names and control files of a Maildir; folder names and subscriptions.
 */
#include <criterion/criterion.h>

#include "formats/folder.h"
#include "formats/maildir.h"

static void expect_flags(const char *name, unsigned system,
			 const char *keywords, unsigned lost)
{
	struct format_flags flags = { 0 };
	struct maildir_keywords known;

	maildir_keywords_parse(
		SLICE_LIT("\xef\xbb\xbf"
			  "0 $Junk\r\n2 no(atom\n25 last\n26 x\n"),
		&known);
	maildir_name_flags(slice_str(name), &known, &flags);
	cr_expect_eq(flags.system, system, "%s", name);
	cr_expect_str_eq(buf_cstr(&flags.keywords), keywords);
	cr_expect_eq(flags.lost, lost);
	format_flags_fini(&flags);
}

Test(maildir, flags_follow_any_of_the_separators)
{
	expect_flags("1.host,S=5:2,DFPRST",
		     FORMAT_DRAFT | FORMAT_FLAGGED | FORMAT_ANSWERED |
			     FORMAT_SEEN | FORMAT_DELETED,
		     "$Forwarded ", 0);
	expect_flags("1.host,U=1;2,FS", FORMAT_FLAGGED | FORMAT_SEEN, "", 0);
	expect_flags("1.host!2,S.gz", FORMAT_SEEN, "", 0);
	expect_flags("1.host,S=12,W=14", 0, "", 0);
	expect_flags("1.host:2,abcz", 0, "$Junk last ", 2);
}

Test(maildir, uid_lists_give_names_without_flags)
{
	struct slice rest = SLICE_LIT("7 W12 :1.a,S=9:2,S\nx\n9 2.b\n");
	struct slice base;
	uint32_t uid;

	cr_assert(maildir_uidlist_next(&rest, &uid, &base));
	cr_expect(uid == 7 && slice_eq(base, SLICE_LIT("1.a,S=9")));
	cr_assert(maildir_uidlist_next(&rest, &uid, &base));
	cr_expect(uid == 9 && slice_eq(base, SLICE_LIT("2.b")));
	cr_expect(!maildir_uidlist_next(&rest, &uid, &base));
}

Test(maildir, the_first_line_of_a_uid_list_has_two_forms)
{
	static const char *const bad[] = { "",      "1 7",
					   "3 N2",  "3 V0 N2",
					   "2 7 2", "3 V4294967296 N2",
					   "7 :1.a" };
	struct slice rest = SLICE_LIT("3 G1f N2 V7\r\n1 8 9\n");
	uint32_t uidvalidity;
	uint32_t uidnext;

	cr_assert(maildir_uidlist_head(&rest, &uidvalidity, &uidnext));
	cr_expect(uidvalidity == 7 && uidnext == 2);
	cr_assert(maildir_uidlist_head(&rest, &uidvalidity, &uidnext));
	cr_expect(uidvalidity == 8 && uidnext == 9 && rest.len == 0);
	for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
		rest = slice_str(bad[i]);
		cr_expect_not(
			maildir_uidlist_head(&rest, &uidvalidity, &uidnext),
			"%s", bad[i]);
		cr_expect_eq(rest.len, strlen(bad[i]));
	}
}

/* `wanted` NULL: it is refused. */
static void expect_path(const char *name, enum folder_style style,
			const char *wanted)
{
	struct buf path = { 0 };

	cr_expect_eq(folder_path_add(&path, slice_str(name), style),
		     wanted != NULL, "%s", name);
	folder_path_finish(&path);
	if (wanted)
		cr_expect_str_eq(buf_cstr(&path), wanted);
	buf_fini(&path);
}

Test(folder, names_are_decoded_or_refused)
{
	expect_path("Entw&APw-rfe.x^2", FOLDER_DOTS, "Entw\xc3\xbcrfe/x^2");
	expect_path("R&D.u\xcc\x88", FOLDER_DOTS, "R&D/\xc3\xbc");
	expect_path("v1^2.a", FOLDER_CYRUS, "v1.2/a");
	expect_path("v1.2", FOLDER_PLAIN, "v1.2");
	expect_path("Inbox.Bills", FOLDER_DOTS, "INBOX/Bills");
	expect_path("inbox", FOLDER_PLAIN, "");
	expect_path("a..b", FOLDER_DOTS, NULL);
	expect_path("a.", FOLDER_DOTS, NULL);
	expect_path("\xfc", FOLDER_PLAIN, NULL);
}

static void add_path(void *arg, struct slice path)
{
	buf_add_slice(arg, path);
	buf_add_octet(arg, '|');
}

static void expect_list(const char *text, enum folder_list list,
			const char *wanted)
{
	struct buf paths = { 0 };

	folder_subscriptions(slice_str(text), list, add_path, &paths);
	cr_expect_str_eq(buf_cstr(&paths), wanted);
	buf_fini(&paths);
}

Test(folder, subscriptions_of_each_server_are_read)
{
	expect_list("V\t2\n\nINBOX\na\tv1.2\n", FOLDER_LIST_DOVECOT,
		    "|a/v1.2|");
	expect_list("a.b\r\n", FOLDER_LIST_DOVECOT, "a/b|a.b|");
	expect_list("INBOX.a.b\n#shared.x\n", FOLDER_LIST_COURIER, "a/b|");
	expect_list("user.jane.v1^2\t\nnews\t\n", FOLDER_LIST_CYRUS, "v1.2|");
	expect_list("\037VER\037\t2\nNINBOX\t\nNINBOX\037v1.2\t\n",
		    FOLDER_LIST_CYRUS, "|v1.2|");
}
