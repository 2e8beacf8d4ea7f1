#include "ledger.h"

#include <inttypes.h>

#include "base/panic.h"
#include "../fail.h"
#include "../sim.h"

unsigned ledger_add(struct ledger *ledger, unsigned owner)
{
	struct message *message = &ledger->messages[ledger->count];

	MUST(ledger->count < LEDGER_MAX);
	*message = (struct message){
		.owner = owner,
		.is.box = BOX_NONE,
	};
	return ledger->count++;
}

void ledger_end(struct ledger *ledger, unsigned number, struct fact next,
		enum outcome outcome)
{
	struct message *message = &ledger->messages[number];

	if (message->astray)
		return;
	MUST(!message->unsure);
	message->astray =
		!ledger_is_calm(ledger, message->is.box, message->began_us) ||
		!ledger_is_calm(ledger, next.box, message->began_us);
	if (outcome == OUTCOME_DONE)
		message->is = next;
	message->unsure = outcome == OUTCOME_UNKNOWN || message->astray;
	message->maybe = next;
}

void ledger_touch(struct ledger *ledger, unsigned number)
{
	ledger->messages[number].busy = true;
	ledger->messages[number].began_us = sim_now_us();
}

void ledger_leave(struct ledger *ledger, unsigned number)
{
	struct message *message = &ledger->messages[number];

	if (message->busy)
		message->since_us = sim_now_us();
	message->busy = false;
}

void ledger_stir(struct ledger *ledger, uint8_t box, uint8_t other)
{
	ledger->boxes[box].stirring++;
	if (other != box)
		ledger->boxes[other].stirring++;
}

static void settle_down(struct ledger_box *box)
{
	box->stirring--;
	box->stirred_us = sim_now_us();
}

bool ledger_is_calm(const struct ledger *ledger, uint8_t box, uint64_t since_us)
{
	return box == BOX_NONE || (ledger->boxes[box].stirring == 0 &&
				   ledger->boxes[box].stirred_us <= since_us);
}

void ledger_validity(struct ledger *ledger, const char *where, uint8_t box,
		     uint32_t validity, uint64_t asked_us)
{
	struct ledger_box *known = &ledger->boxes[box];

	if (known->state == BOX_UNSURE ||
	    !ledger_is_calm(ledger, box, asked_us))
		return;
	if (known->validity != 0 && known->validity != validity)
		fail("%s: UIDVALIDITY of box %u was %u and is %u", where, box,
		     known->validity, validity);
	if (known->validity == 0 && (known->is_old ? validity == known->before
						   : validity <= known->before))
		fail("%s: UIDVALIDITY of the new box %u is %u, and was %u",
		     where, box, validity, known->before);
	known->validity = validity;
}

/* The mailbox leaves its name; the next one there is to be another. */
static void forget_box(struct ledger_box *box)
{
	if (box->validity > box->before)
		box->before = box->validity;
	box->validity = 0;
	box->modseq = 0;
	box->state = BOX_ABSENT;
	box->is_old = false;
}

static void change_box(struct ledger *ledger, enum ledger_names what,
		       uint8_t box, uint8_t other)
{
	struct ledger_box was = ledger->boxes[box];

	if (what == LEDGER_MAKE) {
		ledger->boxes[box].state = BOX_PRESENT;
		return;
	}
	forget_box(&ledger->boxes[box]);
	if (what == LEDGER_DROP)
		return;
	was.before = ledger->boxes[other].before;
	was.is_old = true;
	ledger->boxes[other] = was;
}

/* What is in the mailbox is then in `to`, or BOX_NONE. */
static void take_along(struct message *message, uint8_t box, uint8_t to,
		       bool unsure)
{
	if ((message->unsure || message->busy) &&
	    (message->is.box == box || message->maybe.box == box)) {
		message->astray = true;
		message->unsure = true;
	}
	if (message->unsure || message->is.box != box)
		return;
	message->since_us = sim_now_us();
	message->unsure = unsure;
	message->maybe = message->is;
	message->maybe.box = to;
	if (!unsure)
		message->is.box = to;
}

void ledger_names(struct ledger *ledger, enum ledger_names what, uint8_t box,
		  uint8_t other, enum outcome outcome)
{
	settle_down(&ledger->boxes[box]);
	if (other != box)
		settle_down(&ledger->boxes[other]);
	if (outcome == OUTCOME_NOT_DONE)
		return;
	for (unsigned i = 0; i < ledger->count && what != LEDGER_MAKE; i++)
		take_along(&ledger->messages[i], box,
			   what == LEDGER_DROP ? BOX_NONE : other,
			   outcome == OUTCOME_UNKNOWN);
	if (outcome == OUTCOME_DONE) {
		change_box(ledger, what, box, other);
		return;
	}
	ledger->boxes[box].state = BOX_UNSURE;
	ledger->boxes[other].state = BOX_UNSURE;
}

void ledger_modseq(struct ledger *ledger, const char *where, uint8_t box,
		   uint64_t modseq, uint64_t asked_us)
{
	uint64_t known = ledger->boxes[box].modseq;

	if (!ledger_is_calm(ledger, box, asked_us))
		return;
	if (modseq < known && ledger->boxes[box].said_us < asked_us)
		fail("%s: HIGHESTMODSEQ of box %u falls from %" PRIu64
		     " to %" PRIu64,
		     where, box, known, modseq);
	if (modseq <= known)
		return;
	ledger->boxes[box].modseq = modseq;
	ledger->boxes[box].said_us = sim_now_us();
}

/* Nobody has touched it since then. */
static bool is_quiet(const struct message *message, uint64_t since_us)
{
	return !message->astray && !message->busy &&
	       message->since_us <= since_us;
}

void ledger_exists(const struct ledger *ledger, const char *where, uint8_t box,
		   unsigned exists, uint64_t asked_us)
{
	unsigned least = 0;
	unsigned most = 0;

	if (!ledger_is_calm(ledger, box, asked_us))
		return;
	for (unsigned i = 0; i < ledger->count; i++) {
		const struct message *message = &ledger->messages[i];
		bool quiet = is_quiet(message, asked_us);

		least += quiet && !message->unsure && message->is.box == box;
		most += !quiet || message->is.box == box ||
			(message->unsure && message->maybe.box == box);
	}
	if (exists < least || exists > most)
		fail("%s: box %u has %u messages; %u to %u can be there", where,
		     box, exists, least, most);
}

/* ---- reading ---- */

static bool fits(const struct fact *fact, uint8_t box, uint32_t uid,
		 uint8_t flags)
{
	return fact->box == box && fact->flags == flags &&
	       (fact->uid == 0 || fact->uid == uid);
}

static void judge(const struct reading *reading, const struct message *message,
		  uint32_t uid, uint8_t flags)
{
	unsigned number = (unsigned)(message - reading->ledger->messages);

	if (fits(&message->is, reading->box, uid, flags) ||
	    (message->unsure &&
	     fits(&message->maybe, reading->box, uid, flags)))
		return;
	fail("%s: message %u has UID %u and flags %x; it should be in box %d "
	     "with UID %u and flags %x%s",
	     reading->where, number, uid, flags, message->is.box,
	     message->is.uid, message->is.flags,
	     message->unsure ? ", or as its last operation says" : "");
}

void reading_take(struct reading *reading, unsigned number, uint32_t uid,
		  uint8_t flags)
{
	struct message *message = &reading->ledger->messages[number];

	if (number >= reading->ledger->count)
		fail("%s: message %u was never sent", reading->where, number);
	if (uid <= reading->last_uid)
		fail("%s: UID %u comes behind %u", reading->where, uid,
		     reading->last_uid);
	if (reading->seen[number])
		fail("%s: message %u is there twice", reading->where, number);
	reading->last_uid = uid;
	reading->seen[number] = true;
	reading->digest = reading->digest * 31 + ((uint64_t)number << 40 |
						  (uint64_t)flags << 32 | uid);
	if (!is_quiet(message, reading->began_us) ||
	    !ledger_is_calm(reading->ledger, reading->box, reading->began_us))
		return;
	judge(reading, message, uid, flags);
	if (!message->unsure)
		message->is.uid = uid; /* a delivery does not say it */
}

void reading_end(struct reading *reading)
{
	if (!ledger_is_calm(reading->ledger, reading->box, reading->began_us))
		return;
	for (unsigned i = 0; i < reading->ledger->count; i++) {
		const struct message *message = &reading->ledger->messages[i];

		if (!reading->seen[i] && !message->unsure &&
		    is_quiet(message, reading->began_us) &&
		    message->is.box == reading->box)
			fail("%s: message %u with UID %u is missing",
			     reading->where, i, message->is.uid);
	}
}

void ledger_settle(struct ledger *ledger, const struct reading *readings,
		   unsigned count, struct buf *wrong)
{
	for (unsigned i = 0; i < ledger->count; i++) {
		const struct message *message = &ledger->messages[i];
		unsigned found = 0;

		for (unsigned k = 0; k < count; k++)
			found += readings[k].seen[i];
		if (found > 1)
			buf_printf(wrong, "%s: message %u is in %u mailboxes; ",
				   readings[0].where, i, found);
		if (found == 0 && message->is.box != BOX_NONE &&
		    !message->astray &&
		    !(message->unsure && message->maybe.box == BOX_NONE))
			buf_printf(wrong, "%s: message %u is lost; ",
				   readings[0].where, i);
	}
}
