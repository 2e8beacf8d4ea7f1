/*
 * Dumps as Cyrus has written them (3.6.1 on 2026-12-22; older forms by the
 * format strings of their releases), whole and octet by octet.
 */
#include "mupdate/dump.h"

#include <criterion/criterion.h>

/* A line for each event. */
static void write_event(const struct mupdate_dump *dump,
			enum mupdate_dump_read event, struct buf *out)
{
	static const char *const states[] = {
		[MUPDATE_GONE] = "gone",
		[MUPDATE_RESERVED] = "reserved",
		[MUPDATE_ACTIVE] = "active",
	};

	if (event == MUPDATE_DUMP_BAD)
		buf_printf(out, "%d: %s\n", (int)dump->line, dump->error);
	else
		buf_printf(out, "%d: %s <%.*s><%.*s><%.*s>\n", (int)dump->line,
			   states[dump->record.state],
			   SLICE_FMT(dump->record.name),
			   SLICE_FMT(dump->record.location),
			   SLICE_FMT(dump->record.acl));
}

static void read_pieces(struct slice in, size_t len, struct buf *out)
{
	struct mupdate_dump dump = { 0 };
	enum mupdate_dump_read event;

	while (in.len) {
		struct slice piece = slice_first(in, len);

		in = slice_from(in, len);
		while ((event = mupdate_dump_feed(&dump, &piece)) !=
		       MUPDATE_DUMP_MORE)
			write_event(&dump, event, out);
	}
	while ((event = mupdate_dump_end(&dump)) != MUPDATE_DUMP_MORE)
		write_event(&dump, event, out);
	mupdate_dump_fini(&dump);
}

static void expect_slice(struct slice in, const char *want)
{
	for (size_t len = 1; len <= in.len; len = len < 4 ? len + 1 : len * 3) {
		struct buf out = { 0 };

		read_pieces(in, len, &out);
		cr_assert_str_eq(buf_cstr(&out), want, "in pieces of %zu:\n%s",
				 len, buf_cstr(&out));
		buf_fini(&out);
	}
}

static void expect(const char *in, const char *want)
{
	expect_slice(slice_str(in), want);
}

/* ---- text ---- */

Test(mupdate_dump, text)
{
	expect("user.john\t0 be1!default john\tlrs\tcyrus\tl\t\n"
	       "user.jane\t2 be2! \n"
	       "user.xfer\t8 be2!default x\tl\t\n"
	       "user.tomb\t16 (null) (null)\n",
	       "1: active <user.john><be1!default><john\tlrs\tcyrus\tl\t>\n"
	       "2: reserved <user.jane><be2!><>\n"
	       "3: reserved <user.xfer><be2!default><x\tl\t>\n"
	       "4: gone <user.tomb><><>\n");
}

/* Before 2.4 there was no type; a backend writes no server. */
Test(mupdate_dump, old_text)
{
	expect("user.john\tdefault john\tlrs\t\r\n"
	       "\n"
	       "user.last\tbe1!default last\tlrs\t",
	       "1: active <user.john><default><john\tlrs\t>\n"
	       "3: active <user.last><be1!default><last\tlrs\t>\n");
}

Test(mupdate_dump, cyrus_2_2_separates_by_tabs)
{
	expect("user.john\tdefault\tjohn\tlrs\t\n"
	       "user.jo.Sent Items\t1\tgroup:all staff\tl\t\n"
	       "user.ip\t10.0.0.1!2tb\tip\tlrs\t\n"
	       "news\tnews\t\n",
	       "1: active <user.john><default><john\tlrs\t>\n"
	       "2: active <user.jo.Sent Items><1><group:all staff\tl\t>\n"
	       "3: active <user.ip><10.0.0.1!2tb><ip\tlrs\t>\n"
	       "4: active <news><news><>\n");
}

Test(mupdate_dump, what_editors_drop_and_add)
{
	expect("\xef\xbb\xbfuser.a\t0 default a\tlrs\r\n"
	       "user.b\tdefault\tb\tlrs\tc\tl\n"
	       "user.c\t2 be2!default\n",
	       "1: active <user.a><default><a\tlrs\t>\n"
	       "2: active <user.b><default><b\tlrs\tc\tl\t>\n"
	       "3: reserved <user.c><be2!default><>\n");
	expect("user.a\t0 default a\tlrs\tb\n",
	       "1: an identifier without rights in the access list\n");
	expect("\xef\xbb\xbf\r\n{}", "");
	expect("\n\xef\xbc\xa1\t0 default \n",
	       "2: active <\xef\xbc\xa1><default><>\n");
}

Test(mupdate_dump, bad_lines_do_not_hide_others)
{
	expect("no tab\n"
	       "\t0 default x\n"
	       "user.a\t0 default\n"
	       "user.b\t0x default \n"
	       "user.c\t0 default \n",
	       "1: no name before a tab\n"
	       "2: no name before a tab\n"
	       "3: no access list\n"
	       "4: invalid mailbox type\n"
	       "5: active <user.c><default><>\n");
}

Test(mupdate_dump, long_lines_are_not_held)
{
	struct buf in = { 0 };

	buf_add_str(&in, "user.long\t0 default ");
	memset(buf_reserve(&in, MUPDATE_DUMP_ENTRY_MAX), 'x',
	       MUPDATE_DUMP_ENTRY_MAX);
	in.len += MUPDATE_DUMP_ENTRY_MAX;
	buf_add_str(&in, "\nuser.next\t0 default \n");
	expect_slice(buf_slice(&in), "1: too long\n"
				     "2: active <user.next><default><>\n");
	buf_fini(&in);
}

/* ---- JSON ---- */

Test(mupdate_dump, json)
{
	expect("{\n"
	       "\"user.john\": {\"name\": \"user.john\", "
	       "\"mtime\": \"1797949093\", \"uidvalidity\": \"1700000000\", "
	       "\"createdmodseq\": \"2\", \"foldermodseq\": \"5\", "
	       "\"mbtype\": \"e\", \"partition\": \"default\", "
	       "\"server\": \"be1.murder.test\", "
	       "\"acl\": {\"john\": \"lrswipkxtecdan\", \"cyrus\": \"lrs\"}, "
	       "\"uniqueid\": \"6b05c499\", \"name_history\": []},\n"
	       "\"user.q\\\"x\": {\"name\": \"user.q\\\"x\", "
	       "\"mbtype\": \"ez\", \"partition\": \"\", "
	       "\"server\": \"be2.murder.test\", \"acl\": {}, "
	       "\"uniqueid\": \"abc\", "
	       "\"name_history\": [{\"name\": \"}\"}, {\"mtime\": \"1\"}]}\n"
	       "}\n",
	       "2: active <user.john><be1.murder.test!default>"
	       "<john\tlrswipkxtecdan\tcyrus\tlrs\t>\n"
	       "3: reserved <user.q\"x><be2.murder.test!><>\n");
	expect("{\n\n}\n", "");
}

/* As jq puts it. */
Test(mupdate_dump, json_in_other_lines)
{
	expect("{\n  \"user.a\": {\n    \"mbtype\": \"ed\",\n"
	       "    \"acl\": {\n      \"\\u00e4\\u20ac\\t\": \"l\"\n    }\n"
	       "  },\n  \"user.b\": {}\n}",
	       "2: gone <user.a><><\xc3\xa4\xe2\x82\xac\t\tl\t>\n"
	       "8: active <user.b><><>\n");
}

Test(mupdate_dump, bad_json)
{
	expect("{\n"
	       "\"\": {},\n"
	       "\"user.a\": {\"acl\": 5},\n"
	       "\"user.b\": {\"server\": \"\\x\"},\n"
	       "\"user.c\": {\"x\": \"\\ud83d\\ude00\"},\n"
	       "\"user.d\": [],\n"
	       "\"user.e\": {}\n"
	       "}\n",
	       "2: not a mailbox entry in Cyrus's format\n"
	       "3: not a mailbox entry in Cyrus's format\n"
	       "4: not a mailbox entry in Cyrus's format\n"
	       "5: not a mailbox entry in Cyrus's format\n"
	       "6: not a mailbox entry in Cyrus's format\n"
	       "7: active <user.e><><>\n");
	expect("{\n\"user.a\": {}\n", "2: active <user.a><><>\n"
				      "3: the dump is truncated\n");
	expect("{\"user.a\": {}}\nand more\n",
	       "1: active <user.a><><>\n"
	       "2: not in the format of a Cyrus dump\n");
}

/* ---- writing ---- */

static void write_all(enum mupdate_dump_form form, struct buf *out)
{
	static const struct mupdate_record records[] = {
		{ MUPDATE_ACTIVE,
		  { (const uint8_t *)"user.a\\", 7 },
		  { (const uint8_t *)"be1!p", 5 },
		  { (const uint8_t *)"a\tlrs\tb\tl\t", 10 } },
		{ MUPDATE_RESERVED,
		  { (const uint8_t *)"user.b", 6 },
		  { (const uint8_t *)"be2!", 4 },
		  { NULL, 0 } },
	};
	struct mupdate_dump_writer writer;

	mupdate_dump_write_begin(&writer, form, out);
	for (size_t i = 0; i < ARRAY_LEN(records); i++)
		mupdate_dump_write(&writer, &records[i], i + 7, out);
	mupdate_dump_write_end(&writer, out);
}

Test(mupdate_dump, writes_text)
{
	struct buf out = { 0 };

	write_all(MUPDATE_DUMP_TEXT, &out);
	cr_assert_str_eq(buf_cstr(&out), "user.a\\\t0 be1!p a\tlrs\tb\tl\t\n"
					 "user.b\t2 be2! \n");
	buf_fini(&out);
}

/* With all that Cyrus 3.6 and 3.12 ask for. */
Test(mupdate_dump, writes_json)
{
	struct buf out = { 0 };

	write_all(MUPDATE_DUMP_JSON, &out);
	cr_assert_str_eq(buf_cstr(&out),
			 "{\n"
			 "\"user.a\\\\\":{\"uidvalidity\":\"0\","
			 "\"createdmodseq\":\"0\",\"foldermodseq\":\"0\","
			 "\"mbtype\":\"e\",\"partition\":\"p\","
			 "\"server\":\"be1\",\"acl\":{\"a\":\"lrs\","
			 "\"b\":\"l\"},\"uniqueid\":\"7\",\"jmapId\":\"7\"},\n"
			 "\"user.b\":{\"uidvalidity\":\"0\","
			 "\"createdmodseq\":\"0\",\"foldermodseq\":\"0\","
			 "\"mbtype\":\"ez\",\"partition\":\"\","
			 "\"server\":\"be2\",\"acl\":{},"
			 "\"uniqueid\":\"8\",\"jmapId\":\"8\"}\n"
			 "}\n");
	buf_fini(&out);
}

Test(mupdate_dump, reads_what_it_writes)
{
	for (int form = 0; form < 2; form++) {
		struct buf out = { 0 };
		struct buf read = { 0 };

		write_all((enum mupdate_dump_form)form, &out);
		read_pieces(buf_slice(&out), out.len, &read);
		cr_assert_not_null(
			strstr(buf_cstr(&read),
			       ": active <user.a\\><be1!p><a\tlrs\tb\tl\t>\n"));
		cr_assert_not_null(strstr(buf_cstr(&read),
					  ": reserved <user.b><be2!><>\n"));
		buf_fini(&read);
		buf_fini(&out);
	}
}
