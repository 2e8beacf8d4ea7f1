/*
 * RFC 9208: QUOTA.
 */
#include <criterion/criterion.h>

#include "scene.h"

/* clang-format off */

Test(session_quota, set_and_get)
{
	scene_play(scene_given_john,
	"C: A1 GETQUOTAROOT Drafts\n"
	"S: * QUOTAROOT Drafts\n"
	"S: A1 OK GETQUOTAROOT completed\n"
	"C: A2 GETQUOTA INBOX\n"
	"S: A2 NO [NONEXISTENT] no such quota root\n"
	"C: A3 SETQUOTA INBOX (message 10 STORAGE 512)\n"
	"S: * QUOTA INBOX (STORAGE 2 512 MESSAGE 3 10)\n"
	"S: A3 OK SETQUOTA completed\n"
	"C: A4 SETQUOTA INBOX (MESSAGE 0)\n"
	"S: * QUOTA INBOX (MESSAGE 3 0)\n"
	"S: A4 OK SETQUOTA completed\n"
	"C: A5 GETQUOTAROOT \"Sent Items\"\n"
	"S: * QUOTAROOT \"Sent Items\" INBOX\n"
	"S: * QUOTA INBOX (MESSAGE 3 0)\n"
	"S: A5 OK GETQUOTAROOT completed\n"
	"C: A6 SETQUOTA INBOX (STORAGE 1 MAILBOX 5)\n"
	"S: A6 NO [CANNOT] only STORAGE and MESSAGE can be limited\n"
	"C: B1 SETQUOTA INBOX (STORAGE 100MESSAGE 5 )\n"
	"S: * QUOTA INBOX (STORAGE 2 100 MESSAGE 3 5)\n"
	"S: B1 OK SETQUOTA completed\n"
	"C: A7 SETQUOTA INBOX ()\n"
	"S: * QUOTA INBOX ()\n"
	"S: A7 OK SETQUOTA completed\n");
}
