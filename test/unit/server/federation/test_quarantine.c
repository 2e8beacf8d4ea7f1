/*
 * Mailboxes in quarantine: for clients there is no such mailbox, and nothing
 * that they do reaches it.
 */
#include <criterion/criterion.h>

#include "../rig.h"
#include "base/text/base64.h"

#define MESSAGE "Subject: a\r\n\r\nwords of a body\r\n"

/* John's folder Work with one message, and Work/Old. */
static struct talk given(struct rig *rig)
{
	struct talk john = talk_imap(rig, RIG_JOHN);

	talk_say(&john, "a CREATE Work/Old\r\n");
	talk_expect(&john, "a OK ");
	talk_append(&john, "Work", MESSAGE);
	return john;
}

Test(quarantine, for_imap_there_is_no_such_mailbox)
{
	struct rig *rig = rig_new();
	struct talk imap = given(rig);

	rig_quarantine(rig, "user.john.Work", true);
	talk_say(&imap, "a LIST \"\" %\r\n");
	cr_expect(talk_until(&imap, "a OK ", "\\Noselect"));
	talk_say(&imap, "b SELECT Work\r\n");
	talk_expect(&imap, "b NO [NONEXISTENT]");
	talk_say(&imap, "c STATUS Work (MESSAGES)\r\n");
	talk_expect(&imap, "c NO [NONEXISTENT]");
	talk_say(&imap, "d CREATE Work\r\n");
	talk_expect(&imap, "d NO [ALREADYEXISTS]");
	talk_say(&imap, "e DELETE Work\r\n");
	talk_expect(&imap, "e NO [HASCHILDREN]");
	talk_say(&imap, "f APPEND Work {3+}\r\nabc\r\n");
	talk_until(&imap, "f NO [TRYCREATE]", NULL);
	talk_say(&imap, "g GETACL Work\r\n");
	talk_expect(&imap, "g NO ");
	talk_say(&imap, "h RENAME Work/Old Work\r\n");
	talk_expect(&imap, "h NO [ALREADYEXISTS]");
	rig_quarantine(rig, "user.john.Work", false);
	talk_say(&imap, "i STATUS Work (MESSAGES)\r\n");
	cr_expect(talk_until(&imap, "i OK ", "(MESSAGES 1)"));
	talk_logout(&imap);
	rig_free(&rig);
}

Test(quarantine, who_has_it_open_is_let_go)
{
	struct rig *rig = rig_new();
	struct talk imap = given(rig);

	talk_say(&imap, "s SELECT Work\r\n");
	cr_expect(talk_until(&imap, "s OK ", "* 1 EXISTS"));
	talk_say(&imap, "i IDLE\r\n");
	talk_expect(&imap, "+ ");
	rig_quarantine(rig, "user.john.Work", true);
	talk_until(&imap, "* BYE [NONEXISTENT]", NULL);
	talk_expect_end(&imap);
	rig_free(&rig);
}

Test(quarantine, the_sender_keeps_mail_for_an_inbox)
{
	struct rig *rig = rig_new();
	struct talk lmtp = talk_lmtp(rig);

	rig_quarantine(rig, "user.john", true);
	talk_say(&lmtp, "MAIL FROM:<a@b>\r\nRCPT TO:<john>\r\n"
			"RCPT TO:<jane>\r\n");
	talk_expect(&lmtp, "250 ");
	talk_expect(&lmtp, "451 ");
	talk_expect(&lmtp, "250 ");
	rig_quarantine(rig, "user.john", false);
	talk_say(&lmtp, "RCPT TO:<john>\r\n");
	talk_expect(&lmtp, "250 ");
	talk_end(&lmtp);
	rig_free(&rig);
}

static void deliver(struct rig *rig, const char *reply)
{
	struct talk lmtp = talk_lmtp(rig);

	talk_say(&lmtp, "MAIL FROM:<a@b>\r\nRCPT TO:<john>\r\nDATA\r\n");
	talk_until(&lmtp, "354 ", NULL);
	talk_say(&lmtp, MESSAGE ".\r\n");
	talk_expect(&lmtp, reply);
	talk_end(&lmtp);
}

/* The script files into `folder` once John's archive Kept is back. */
static void expect_deferral(const char *script, const char *folder)
{
	struct rig *rig = rig_new();
	struct talk imap = talk_imap(rig, RIG_JOHN);
	struct buf line = { 0 };

	talk_say(&imap, "a CREATE Kept (USE (\\Archive))\r\n");
	talk_expect(&imap, "a OK ");
	buf_printf(&line, "{\"v\":1,\"cmd\":\"sieve.put\",\"args\":{\"name\":"
			  "\"john\",\"script\":\"s\",\"activate\":\"yes\","
			  "\"text\":\"");
	base64_encode(slice_str(script), &line);
	buf_printf(&line, "\"}}\n");
	rig_admin(rig, buf_cstr(&line));
	rig_quarantine(rig, "user.john.Kept", true);
	deliver(rig, "451 ");
	rig_quarantine(rig, "user.john.Kept", false);
	deliver(rig, "250 ");
	buf_clear(&line);
	buf_printf(&line, "b STATUS %s (MESSAGES)\r\n", folder);
	talk_say(&imap, buf_cstr(&line));
	cr_expect(talk_until(&imap, "b OK ", "(MESSAGES 1)"));
	buf_fini(&line);
	talk_logout(&imap);
	rig_free(&rig);
}

Test(quarantine, sieve_waits_for_a_folder_with_a_special_use)
{
	expect_deferral("require [\"fileinto\", \"special-use\"];"
			"fileinto :specialuse \"\\\\Archive\" \"INBOX\";",
			"Kept");
}

Test(quarantine, sieve_waits_for_the_parent_of_a_new_folder)
{
	expect_deferral("require [\"fileinto\", \"mailbox\"];"
			"fileinto :create \"Kept/New\";",
			"Kept/New");
}
