#include "listing.h"

#include <stdlib.h>
#include <string.h>

#include "../fail.h"

#define FILLER_MAX 900 /* bytes of a body */
#define READ_MS 10000  /* until a whole cluster must have served a reading */
#define AGAIN_MS 200

/* ---- messages ---- */

static void add_body(unsigned number, struct buf *out)
{
	buf_printf(out, "m%u %0*u", number, (int)(number * 397 % FILLER_MAX),
		   number);
}

/* With a Message-ID, LMTP recognises a second attempt. */
void listing_message(unsigned number, struct buf *out)
{
	buf_printf(out, "Message-ID: <%u@example.org>\r\n\r\n", number);
	add_body(number, out);
	buf_add_str(out, "\r\n");
}

static struct delivery *delivery_of(struct chat *chat)
{
	return container_of(chat, struct delivery, chat);
}

static void send_message(struct chat *chat, enum outcome outcome,
			 const char *text)
{
	struct delivery *delivery = delivery_of(chat);
	struct buf message = { 0 };

	if (outcome != OUTCOME_DONE) {
		delivery->replied(chat, outcome, text);
		return;
	}
	listing_message(delivery->number, &message);
	delivery->sent = true;
	chat_say(chat, delivery->replied, "%s.", buf_cstr(&message));
	buf_fini(&message);
}

static void send_data(struct chat *chat, enum outcome outcome, const char *text)
{
	if (outcome == OUTCOME_DONE)
		chat_say(chat, send_message, "DATA");
	else
		delivery_of(chat)->replied(chat, outcome, text);
}

static void send_recipient(struct chat *chat, enum outcome outcome,
			   const char *text)
{
	if (outcome == OUTCOME_DONE)
		chat_say(chat, send_data, "RCPT TO:<%s>", chat->user);
	else
		delivery_of(chat)->replied(chat, outcome, text);
}

void listing_deliver(struct delivery *delivery, unsigned number,
		     chat_replied *replied)
{
	delivery->number = number;
	delivery->sent = false;
	delivery->replied = replied;
	chat_say(&delivery->chat, send_recipient,
		 "MAIL FROM:<sim@example.org>");
}

/* ---- FETCH ---- */

bool listing_flags(const char *line, uint64_t *flags_r)
{
	const char *at = strstr(line, "FLAGS (");

	*flags_r = 0;
	if (!at)
		return false;
	for (; *at && *at != ')'; at++) {
		if (at[0] == '$' && at[1] == 'f')
			*flags_r |= (uint64_t)1 << strtoul(at + 2, NULL, 10);
		if (strncmp(at, "\\Deleted", strlen("\\Deleted")) == 0)
			*flags_r |= LISTING_DELETED;
	}
	return true;
}

static uint32_t number_after(const char *line, const char *word)
{
	const char *at = strstr(line, word);

	return at ? (uint32_t)strtoul(at + strlen(word), NULL, 10) : 0;
}

/* A message counts once its body has come: an expunged one may have none. */
void listing_take(struct listing *listing, const char *line)
{
	struct listed *next = &listing->messages[listing->count];
	struct buf body = { 0 };

	if (listing->count == LISTING_MAX)
		fail("a mailbox has more messages than were sent");
	if (strstr(line, " FETCH (")) {
		next->uid = number_after(line, "UID ");
		next->size = number_after(line, "RFC822.SIZE ");
		(void)listing_flags(line, &next->flags);
	}
	if (line[0] != 'm')
		return;
	next->number = number_after(line, "m");
	add_body(next->number, &body);
	if (strcmp(line, buf_cstr(&body)) != 0)
		fail("UID %u has a damaged body: %s", next->uid, line);
	if (listing_find(listing, next->number))
		fail("message %u is twice in one mailbox", next->number);
	buf_fini(&body);
	listing->count++;
}

const struct listed *listing_find(const struct listing *listing,
				  unsigned number)
{
	for (unsigned i = 0; i < listing->count; i++)
		if (listing->messages[i].number == number)
			return &listing->messages[i];
	return NULL;
}

bool listing_eq(const struct listing *a, const struct listing *b)
{
	for (unsigned i = 0; i < a->count && a->count == b->count; i++)
		if (a->messages[i].uid != b->messages[i].uid ||
		    a->messages[i].flags != b->messages[i].flags)
			return false;
	return a->count == b->count;
}

/* ---- a reading that is waited for ---- */

struct box_reader {
	struct chat chat;
	const char *mailbox;
	struct listing *listing;
	bool is_missing;
};

static void take_data(struct chat *chat, const char *line)
{
	listing_take(container_of(chat, struct box_reader, chat)->listing,
		     line);
}

static void selected(struct chat *chat, enum outcome outcome, const char *text)
{
	container_of(chat, struct box_reader, chat)->is_missing =
		strstr(text, "[NONEXISTENT]") != NULL;
	if (outcome == OUTCOME_DONE)
		chat_say(chat, chat_ignore, LISTING_FETCH);
}

static void opened(struct chat *chat, enum outcome outcome,
		   const char *text unused_arg)
{
	if (outcome == OUTCOME_DONE)
		chat_say(chat, selected, "SELECT %s",
			 container_of(chat, struct box_reader, chat)->mailbox);
}

void listing_read(struct world *world, unsigned node, const char *user,
		  const char *mailbox, struct listing *listing_r)
{
	uint64_t end_us = sim_now_us() + (uint64_t)READ_MS * SIM_MS;

	for (;;) {
		struct box_reader reader = {
			.chat = { world, CHAT_IMAP, take_data },
			.mailbox = mailbox,
			.listing = listing_r,
		};
		bool done;

		listing_r->count = 0;
		chat_open(&reader.chat, node, user, opened);
		done = chat_await(&reader.chat);
		chat_close(&reader.chat);
		if (reader.is_missing || (done && !reader.chat.is_stale))
			return;
		if (sim_now_us() > end_us)
			fail("n%u does not let %s read %s", node, user,
			     mailbox);
		sim_pass((uint64_t)AGAIN_MS * SIM_MS);
	}
}
