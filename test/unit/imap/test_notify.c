/*
 * The tracker of NOTIFY: cases that a real server makes hard to arrange, such
 * as several changes between two reports. test/scenario/imap/notify.py has the
 * others.
 */
#include <criterion/criterion.h>

#include "base/mem.h"
#include "imap/notify/tracker.h"
#include "scene.h"

static struct notify_tracker tracker;
static struct buf out;

static void fini(void)
{
	notify_tracker_fini(&tracker);
	buf_fini(&out);
}

TestSuite(notify, .fini = fini);

static void set(const char *arguments)
{
	const struct imap_command command = { .notify.text =
						      slice_str(arguments) };

	notify_tracker_init(&tracker, &command, false, &scene_config);
}

static struct imap_list_entry entry_of(struct slice name, uint64_t id)
{
	return (struct imap_list_entry){
		.name = name,
		.exists = true,
		.id = id,
		.group = 1,
		.uidvalidity = (uint32_t)id,
		.readable = true,
	};
}

/* "name=id name=id", sorted. Each mailbox has `messages`. */
static void list(const char *text, uint32_t messages)
{
	struct notify_listing *listing = mem_zalloc(1, sizeof(*listing));

	for (struct slice rest = slice_str(text); rest.len > 0;) {
		struct slice id = slice_cut(&rest, ' ');
		struct slice name = slice_cut(&id, '=');
		struct imap_list_entry entry =
			entry_of(name, id.data[0] - (uint64_t)'0');

		notify_listing_add(&tracker, listing, &entry);
	}
	notify_install(&tracker, listing);
	for (size_t i = 0; i < listing->count; i++)
		notify_set_counts(
			&tracker, &listing->mailboxes[i],
			(struct notify_counts){ .uidnext = messages + 1,
						.messages = messages });
}

static void expect(uint64_t selected, const char *wanted)
{
	const struct notify_reader reader = { .selected = selected };
	bool goes_on;

	buf_clear(&out);
	goes_on = notify_report(&tracker, &reader, &out);
	cr_expect_str_eq(buf_cstr(&out), wanted, "%s", buf_cstr(&out));
	cr_expect_eq(goes_on, strstr(wanted, "OVERFLOW") == NULL);
}

Test(notify, changes_between_two_reports_are_merged)
{
	set(" SET (personal (MessageNew MessageExpunge MailboxName))");
	list("a=1", 0);
	expect(0, "");
	list("b=1 c=2", 1);
	list("d=1", 2);
	expect(0, "* LIST (\\HasNoChildren) \"/\" d (\"OLDNAME\" (a))\r\n"
		  "* STATUS d (MESSAGES 2 UIDNEXT 3)\r\n");
	expect(0, "");
}

Test(notify, a_replaced_mailbox_has_a_new_uidvalidity)
{
	set(" SET (mailboxes a (MessageNew MessageExpunge))");
	list("a=1", 0);
	expect(0, "");
	list("a=2 b=3", 0);
	expect(0, "* STATUS a (MESSAGES 0 UIDNEXT 1 UIDVALIDITY 2)\r\n");
}

Test(notify, renames)
{
	set(" SET (personal (MailboxName))");
	list("INBOX=1 a=2 a/b/c=3", 0);
	expect(0, "");
	list("INBOX=4 Old=1 x=2 x/b/c=3", 0);
	expect(0, "* LIST (\\HasNoChildren) \"/\" Old (\"OLDNAME\" (INBOX))\r\n"
		  "* LIST (\\HasNoChildren) \"/\" x (\"OLDNAME\" (a))\r\n");
}

Test(notify, a_child_affects_its_parent)
{
	set(" SET (mailboxes a (MailboxName))");
	list("", 0);
	expect(0, "");
	list("a/b=1 a/c=2", 0);
	expect(0, "* LIST (\\NonExistent \\HasChildren) \"/\" a\r\n");
}

Test(notify, the_selected_mailbox_waits_until_it_is_left)
{
	set(" SET STATUS (personal (MessageNew MessageExpunge))");
	list("a=1", 0);
	expect(1, "");
	list("a=1", 1);
	expect(1, "");
	expect(0, "* STATUS a (MESSAGES 1 UIDNEXT 2)\r\n");
}

static void list_many(size_t count, bool foreign)
{
	struct notify_listing *listing = mem_zalloc(1, sizeof(*listing));
	struct imap_list_entry entry = entry_of(SLICE_LIT("a"), 1);

	entry.foreign = foreign;
	for (size_t i = 0; i < count; i++)
		notify_listing_add(&tracker, listing, &entry);
	notify_listing_free(&listing);
}

#define OVERFLOW "* OK [NOTIFICATIONOVERFLOW] "

Test(notify, too_many_mailboxes)
{
	set(" SET (personal (MessageNew MessageExpunge))");
	list_many(NOTIFY_WATCHED_MAX, false);
	cr_expect_null(tracker.overflow);
	list_many(NOTIFY_WATCHED_MAX + 1, false);
	expect(0, OVERFLOW "more than 10000 mailboxes are watched\r\n");
}

Test(notify, too_many_names)
{
	set(" SET (mailboxes b (MailboxName))");
	list_many(NOTIFY_NAMES_MAX + 1, false);
	expect(0, OVERFLOW "more than 20000 mailbox names are followed\r\n");
}

Test(notify, a_foreign_mailbox)
{
	set(" SET (personal (MessageNew MessageExpunge))");
	list_many(1, true);
	expect(0, OVERFLOW "mailboxes on other servers cannot be watched\r\n");
}

Test(notify, too_much_metadata)
{
	set(" SET (personal (MailboxMetadataChange))");
	for (uint64_t id = 1; id <= NOTIFY_METADATA_MAX + 1; id++)
		notify_metadata_changed(&tracker, id, SLICE_LIT("/shared/a"));
	expect(0,
	       OVERFLOW "more than 1024 changes of metadata are waiting\r\n");
}
