/*
 * An IMAP client of one command at a time.
 *
 * A FETCH is read in lines: the one with UID and FLAGS, those of the message in
 * its literal, and the one that closes it.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client_impl.h"
#include "../fail.h"

#define LINE_MAX 1024

static void greeted(struct sim_client *client)
{
	client->greeted = true;
	imap_say(client, client->answered, "LOGIN u%u secret", client->user);
}

/* "$f0 $f3 \Deleted" in a list of flags. */
static uint8_t flags_of(const char *list)
{
	const char *end = strchr(list, ')');
	uint8_t flags = 0;

	for (const char *at = list; at < end; at++) {
		if (at[0] == '$' && at[1] == 'f')
			flags |= (uint8_t)(1u << (at[2] - '0'));
		if (strncmp(at, "\\Deleted", 8) == 0)
			flags |= CLIENT_DELETED;
	}
	return flags;
}

static void take_fetch(struct sim_client *client, const char *line)
{
	const char *uid = strstr(line, "UID ");
	const char *flags = strstr(line, "FLAGS (");

	if (!uid || !flags)
		return;
	client->fetched.uid = (uint32_t)strtoul(uid + 4, NULL, 10);
	client->fetched.flags = flags_of(flags + 7);
}

/* "Subject: m17 3": message 17, with a body of 3 lines. */
static void take_subject(struct sim_client *client, const char *line)
{
	unsigned number, lines;

	if (sscanf(line, "Subject: m%u %u", &number, &lines) != 2)
		fail("n%u: not a message of ours: %s", client->node, line);
	reading_take(client->reading, number, client->fetched.uid,
		     client->fetched.flags);
	client->fetched.lines = lines;
}

/* "m17 2": the second last line of it. */
static void take_body(struct sim_client *client, const char *line)
{
	unsigned number, left;

	if (sscanf(line, "m%u %u", &number, &left) != 2 ||
	    left != client->fetched.lines || !client->reading->seen[number])
		fail("%s: UID %u has a damaged body: %s",
		     client->reading->where, client->fetched.uid, line);
	client->fetched.lines--;
}

/* What the answer to a SELECT says; its last line tells how old that is. */
static void take_facts(struct sim_client *client, const char *line)
{
	(void)sscanf(line, "* OK [HIGHESTMODSEQ %" SCNu64, &client->modseq);
	(void)sscanf(line, "* OK [UIDVALIDITY %" SCNu32, &client->validity);
	if (strstr(line, " EXISTS"))
		(void)sscanf(line, "* %u", &client->exists);
	if (strstr(line, " EXPUNGE"))
		client->exists--;
}

static void take_untagged(struct sim_client *client, const char *line)
{
	if (strstr(line, " FETCH (")) {
		take_fetch(client, line);
		return;
	}
	take_facts(client, line);
	(void)sscanf(line, "* OK [COPYUID %*u %*u %u", &client->copied_uid);
}

static void take_literal(struct sim_client *client, const char *line)
{
	if (strncmp(line, "Subject: ", 9) == 0)
		take_subject(client, line);
	else if (line[0] == 'm')
		take_body(client, line);
}

static void take_tagged(struct sim_client *client, const char *text)
{
	const char *appended = strstr(text, "[APPENDUID ");
	client_answered *answered = client->answered;
	unsigned validity;

	if (strncmp(text, "BAD", 3) == 0)
		fail("n%u takes a command for bad: %s", client->node, text);
	if (appended)
		(void)sscanf(appended, "[APPENDUID %u %u", &validity,
			     &client->copied_uid);
	client->answered = NULL;
	answered(client, strncmp(text, "OK", 2) == 0, text);
}

/* Without a majority a node serves what it has, read-only. */
static void note_staleness(struct sim_client *client, const char *line)
{
	if (strstr(line, "OK [READ-ONLY]"))
		client->is_stale = true;
	if (strstr(line, "OK [READ-WRITE]"))
		client->is_stale = false;
}

static void take_line(struct talk *talk, struct slice in)
{
	struct sim_client *client = container_of(talk, struct sim_client, talk);
	char line[LINE_MAX];
	char tag[16];
	int len = snprintf(tag, sizeof(tag), "t%u ", client->tag);

	(void)snprintf(line, sizeof(line), "%.*s", SLICE_FMT(in));
	if (is_tracing())
		trace("n%u to client %u: %.100s", client->node, client->number,
		      line);
	note_staleness(client, line);
	if (!client->greeted && strncmp(line, "* OK", 4) == 0)
		greeted(client);
	else if (client->answered && strncmp(line, tag, (size_t)len) == 0)
		take_tagged(client, line + len);
	else if (line[0] == '*')
		take_untagged(client, line);
	else if (client->reading)
		take_literal(client, line);
}

static void closed(struct talk *talk)
{
	client_lost(container_of(talk, struct sim_client, talk));
}

static const struct talk_ops ops = { take_line, closed };

void imap_begin(struct sim_client *client, client_answered *answered)
{
	char place[CLIENT_TEXT_MAX];

	(void)snprintf(place, sizeof(place), "n%u:143", client->node);
	client->greeted = false;
	client->selected = BOX_NONE;
	client->answered = answered;
	talk_begin(&client->talk, client->loop, place, &ops);
}

void imap_say(struct sim_client *client, client_answered *answered,
	      const char *fmt, ...)
{
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	if (is_tracing())
		trace("client %u to n%u: t%u %.100s", client->number,
		      client->node, client->tag + 1, buf_cstr(&text));
	client->answered = answered;
	client->copied_uid = 0;
	client->modseq = 0;
	client->validity = 0;
	client->tag++;
	talk_say(&client->talk, "t%u %s\r\n", client->tag, buf_cstr(&text));
	buf_fini(&text);
}

void imap_selected(struct sim_client *client)
{
	char where[CLIENT_TEXT_MAX];

	(void)snprintf(where, sizeof(where), "n%u", client->node);
	if (client->is_stale)
		return;
	if (client->validity > 0) /* else it was a NOOP */
		ledger_validity(client->ledger, where, client->selected,
				client->validity, client->looked_us);
	if (client->modseq > 0)
		ledger_modseq(client->ledger, where, client->selected,
			      client->modseq, client->looked_us);
	ledger_exists(client->ledger, where, client->selected, client->exists,
		      client->looked_us);
}

void imap_read(struct sim_client *client, struct reading *reading, bool whole,
	       client_answered *answered)
{
	client->reading = reading;
	imap_say(client, answered, "UID FETCH 1:* (UID FLAGS BODY.PEEK[%s])",
		 whole ? "" : "HEADER.FIELDS (SUBJECT)");
}
