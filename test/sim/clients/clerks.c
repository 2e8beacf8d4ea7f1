/*
 * An operation runs from think_over to rest: log in if necessary, SELECT, and
 * one of the commands. It chooses its messages only when it sends the command.
 */
#include "clerks.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../fail.h"
#include "base/mem.h"

#define OPERATIONS_MIN 40 /* in the storm */
#define OPERATIONS_MAX 120
#define PROOFS 8    /* operations after it */
#define BATCH_MAX 4 /* messages of one command */
#define KEYWORDS 4
#define STAY_PERCENT 85 /* operations after which the session goes on */
#define HEAL_MS 60000

struct clerk {
	struct clerks *clerks;
	unsigned number;
	unsigned user;
	struct chat imap;
	struct delivery lmtp;
	struct timer think;

	/* the operation */
	void (*run)(struct clerk *clerk); /* NULL: none */
	unsigned source;                  /* the selected mailbox */
	unsigned target;
	uint64_t began_us;
	unsigned batch[BATCH_MAX]; /* numbers of messages */
	unsigned batch_count;
	char code[CHAT_LINE_MAX]; /* the untagged COPYUID of a MOVE */
	struct listing listing;
};

struct clerks {
	struct world *world;
	struct random *random;
	char users[STOCK_USERS][CHAT_NAME_MAX];
	unsigned left;     /* operations to begin */
	uint64_t think_ms; /* at most, between two */
	bool is_healed;
	struct stock stock;
	struct clerk clerks[STOCK_CLIENTS];
};

static unsigned draw(const struct clerks *clerks, unsigned min, unsigned max)
{
	return (unsigned)random_range(clerks->random, min, max);
}

static struct clerk *clerk_of(struct chat *chat)
{
	if (chat->protocol == CHAT_LMTP)
		return container_of(chat, struct clerk, lmtp.chat);
	return container_of(chat, struct clerk, imap);
}

static struct stock *stock_of(const struct clerk *clerk)
{
	return &clerk->clerks->stock;
}

static struct stock_item *item_of(const struct clerk *clerk, unsigned nth)
{
	return &stock_of(clerk)->items[clerk->batch[nth]];
}

const char *clerks_owner(const struct clerks *clerks, unsigned box)
{
	return clerks->users[box / 2];
}

const char *clerks_mailbox(unsigned box)
{
	return box % 2 ? "Box" : "INBOX";
}

/* Appends the quoted name by which the clerk knows the mailbox. */
static void add_name(const struct clerk *clerk, unsigned box, struct buf *out)
{
	if (box / 2 == clerk->user)
		buf_printf(out, "\"%s\"", clerks_mailbox(box));
	else
		buf_printf(out, "\"Other Users/%s/Box\"",
			   clerks_owner(clerk->clerks, box));
}

/* Any but the other user's INBOX. */
static unsigned any_box(const struct clerk *clerk)
{
	unsigned choice = draw(clerk->clerks, 0, 2);

	return choice < 2 ? 2 * clerk->user + choice : 3 - 2 * clerk->user;
}

/* ---- the end of an operation ---- */

static void think(struct clerk *clerk)
{
	struct clerks *clerks = clerk->clerks;

	timer_set(io_loop_timers(clerks->world->client_loop), &clerk->think,
		  random_range(clerks->random, 0, clerks->think_ms));
}

static void rest(struct clerk *clerk)
{
	clerk->run = NULL;
	chat_close(&clerk->lmtp.chat);
	if (draw(clerk->clerks, 1, 100) > STAY_PERCENT)
		chat_close(&clerk->imap);
	think(clerk);
}

/* True: the operation is over. */
static bool has_failed(struct clerk *clerk, enum outcome outcome,
		       const char *text)
{
	if (outcome == OUTCOME_DONE)
		return false;
	if (clerk->clerks->is_healed)
		fail("%s: all is well, and yet an operation fails: %s",
		     stock_of(clerk)->name, text);
	rest(clerk);
	return true;
}

static void changed(struct chat *chat, enum outcome outcome, const char *text)
{
	struct clerk *clerk = clerk_of(chat);
	bool is_full = strstr(text, "[OVERQUOTA]") || strstr(text, " 4.2.2 ");

	if (is_full)
		stock_over_quota(stock_of(clerk), clerk->number,
				 clerk->target / 2);
	stock_end(stock_of(clerk), clerk->number, outcome);
	if (is_full || !has_failed(clerk, outcome, text))
		rest(clerk);
}

/* ---- new messages ---- */

static void add_message(struct clerk *clerk, bool by_lmtp, uint64_t flags)
{
	clerk->batch[0] = stock_add(stock_of(clerk), clerk->number, by_lmtp);
	item_of(clerk, 0)->next[clerk->target] =
		(struct stock_copy){ .is_there = true, .flags = flags };
	stock_begin(stock_of(clerk), clerk->number);
}

static void appended(struct chat *chat, enum outcome outcome, const char *text)
{
	struct clerk *clerk = clerk_of(chat);
	const char *code = strstr(text, "[APPENDUID ");

	if (code)
		item_of(clerk, 0)->next[clerk->target].uid = (uint32_t)strtoul(
			strchr(code + strlen("[APPENDUID "), ' '), NULL, 10);
	changed(chat, outcome, text);
}

static void append(struct clerk *clerk)
{
	unsigned keyword = draw(clerk->clerks, 0, KEYWORDS - 1);
	struct buf name = { 0 };
	struct buf text = { 0 };

	add_message(clerk, false, (uint64_t)1 << keyword);
	add_name(clerk, clerk->target, &name);
	listing_message(clerk->batch[0], &text);
	chat_say(&clerk->imap, appended, "APPEND %s ($f%u) {%zu+}\r\n%s",
		 buf_cstr(&name), keyword, text.len, buf_cstr(&text));
	buf_fini(&text);
	buf_fini(&name);
}

static void delivered(struct chat *chat, enum outcome outcome, const char *text)
{
	changed(chat, clerk_of(chat)->lmtp.sent ? outcome : OUTCOME_NOT_DONE,
		text);
}

static void deliver(struct clerk *clerk)
{
	clerk->target = 2 * clerk->user;
	add_message(clerk, true, 0);
	listing_deliver(&clerk->lmtp, clerk->batch[0], delivered);
}

/* ---- messages of the selected mailbox ---- */

/*
 * Chooses some of the clerk's, and appends their UIDs. With `for_target`, none
 * that the target has. False: there is none, and it appends one instead.
 */
static bool choose(struct clerk *clerk, bool for_target, struct buf *uids)
{
	const struct stock *stock = stock_of(clerk);
	unsigned wanted = draw(clerk->clerks, 1, BATCH_MAX);
	unsigned start = draw(clerk->clerks, 0, stock->count);

	clerk->batch_count = 0;
	for (unsigned i = 0; i < stock->count && clerk->batch_count < wanted;
	     i++) {
		unsigned number = (start + i) % stock->count;
		const struct stock_item *item = &stock->items[number];

		if (item->client != clerk->number || item->operation ||
		    item->is[clerk->source].uid == 0 ||
		    (for_target && item->is[clerk->target].is_there))
			continue;
		clerk->batch[clerk->batch_count++] = number;
		buf_printf(uids, "%s%u", uids->len ? "," : "",
			   item->is[clerk->source].uid);
	}
	if (clerk->batch_count == 0)
		append(clerk);
	return clerk->batch_count > 0;
}

static void store(struct clerk *clerk)
{
	unsigned keyword = draw(clerk->clerks, 0, KEYWORDS - 1);
	struct buf uids = { 0 };

	if (!choose(clerk, false, &uids))
		return;
	for (unsigned i = 0; i < clerk->batch_count; i++)
		item_of(clerk, i)->next[clerk->source].flags = (uint64_t)1
							       << keyword;
	stock_begin(stock_of(clerk), clerk->number);
	chat_say(&clerk->imap, changed, "UID STORE %s FLAGS ($f%u)",
		 buf_cstr(&uids), keyword);
	buf_fini(&uids);
}

static void flagged(struct chat *chat, enum outcome outcome, const char *text)
{
	struct clerk *clerk = clerk_of(chat);
	struct buf uids = { 0 };

	stock_end(stock_of(clerk), clerk->number, outcome);
	if (has_failed(clerk, outcome, text))
		return;
	for (unsigned i = 0; i < clerk->batch_count; i++) {
		struct stock_copy *copy =
			&item_of(clerk, i)->next[clerk->source];

		buf_printf(&uids, "%s%u", i ? "," : "", copy->uid);
		*copy = (struct stock_copy){ 0 };
	}
	stock_begin(stock_of(clerk), clerk->number);
	chat_say(chat, changed, "UID EXPUNGE %s", buf_cstr(&uids));
	buf_fini(&uids);
}

static void expunge(struct clerk *clerk)
{
	struct buf uids = { 0 };

	if (!choose(clerk, false, &uids))
		return;
	for (unsigned i = 0; i < clerk->batch_count; i++)
		item_of(clerk, i)->next[clerk->source].flags |= LISTING_DELETED;
	stock_begin(stock_of(clerk), clerk->number);
	chat_say(&clerk->imap, flagged, "UID STORE %s +FLAGS (\\Deleted)",
		 buf_cstr(&uids));
	buf_fini(&uids);
}

/* Reads " 3:5,9" into at most BATCH_MAX UIDs. Returns how many it names. */
static unsigned read_uids(char **at, uint32_t uids[BATCH_MAX])
{
	unsigned count = 0;

	do {
		uint32_t uid = (uint32_t)strtoul(*at + 1, at, 10);
		uint32_t last =
			**at == ':' ? (uint32_t)strtoul(*at + 1, at, 10) : uid;

		for (; uid <= last; uid++, count++)
			if (count < BATCH_MAX)
				uids[count] = uid;
	} while (**at == ',');
	return count;
}

/* COPYUID must name each message. Later readings check the new UIDs. */
static void take_copyuid(struct clerk *clerk, const char *text)
{
	const char *code = strstr(text, "[COPYUID ");
	char *at = code ? strchr(code + strlen("[COPYUID "), ' ') : NULL;
	uint32_t from[BATCH_MAX] = { 0 };
	uint32_t to[BATCH_MAX] = { 0 };
	unsigned named = 0;

	if (at && read_uids(&at, from) == clerk->batch_count &&
	    read_uids(&at, to) == clerk->batch_count)
		for (unsigned i = 0; i < clerk->batch_count; i++)
			for (unsigned k = 0; k < clerk->batch_count; k++) {
				struct stock_item *item = item_of(clerk, i);

				if (item->is[clerk->source].uid != from[k])
					continue;
				item->next[clerk->target].uid = to[k];
				named++;
			}
	if (named != clerk->batch_count)
		fail("%s: COPYUID does not name all %u messages: %s",
		     stock_of(clerk)->name, clerk->batch_count, text);
}

static void copied(struct chat *chat, enum outcome outcome, const char *text)
{
	struct clerk *clerk = clerk_of(chat);
	bool is_move = !item_of(clerk, 0)->next[clerk->source].is_there;

	if (outcome == OUTCOME_DONE)
		take_copyuid(clerk, is_move ? clerk->code : text);
	if (is_move && clerk->source / 2 == clerk->target / 2 &&
	    strstr(text, "[OVERQUOTA]"))
		fail("%s: a MOVE within an account is refused: %s",
		     stock_of(clerk)->name, text);
	changed(chat, outcome, text);
}

static void copy_or_move(struct clerk *clerk, bool is_move)
{
	struct buf args = { 0 };

	while (clerk->target == clerk->source)
		clerk->target = any_box(clerk);
	if (!choose(clerk, true, &args))
		return;
	for (unsigned i = 0; i < clerk->batch_count; i++) {
		struct stock_copy *next = item_of(clerk, i)->next;

		next[clerk->target] = next[clerk->source];
		next[clerk->target].uid = 0;
		if (is_move)
			next[clerk->source] = (struct stock_copy){ 0 };
	}
	stock_begin(stock_of(clerk), clerk->number);
	buf_add_str(&args, " ");
	add_name(clerk, clerk->target, &args);
	clerk->code[0] = '\0';
	chat_say(&clerk->imap, copied, "UID %s %s", is_move ? "MOVE" : "COPY",
		 buf_cstr(&args));
	buf_fini(&args);
}

static void copy(struct clerk *clerk)
{
	copy_or_move(clerk, false);
}

static void move(struct clerk *clerk)
{
	copy_or_move(clerk, true);
}

static void fetched(struct chat *chat, enum outcome outcome, const char *text)
{
	struct clerk *clerk = clerk_of(chat);

	if (!strstr(text, "[EXPUNGEISSUED]") &&
	    has_failed(clerk, outcome, text))
		return;
	if (outcome == OUTCOME_DONE)
		stock_read(stock_of(clerk), clerk->source, &clerk->listing,
			   clerk->began_us);
	rest(clerk);
}

static void fetch(struct clerk *clerk)
{
	clerk->listing.count = 0;
	chat_say(&clerk->imap, fetched, LISTING_FETCH);
}

static void take_data(struct chat *chat, const char *line)
{
	struct clerk *clerk = clerk_of(chat);

	if (strstr(line, "[COPYUID "))
		(void)snprintf(clerk->code, sizeof(clerk->code), "%s", line);
	else if (clerk->run == fetch)
		listing_take(&clerk->listing, line);
}

/* ---- the start of an operation ---- */

static void selected(struct chat *chat, enum outcome outcome, const char *text)
{
	struct clerk *clerk = clerk_of(chat);

	if (!has_failed(clerk, chat->is_stale ? OUTCOME_NOT_DONE : outcome,
			text))
		clerk->run(clerk);
}

static void opened(struct chat *chat, enum outcome outcome, const char *text)
{
	struct clerk *clerk = clerk_of(chat);
	struct buf name = { 0 };

	if (has_failed(clerk, outcome, text))
		return;
	if (clerk->run == deliver || clerk->run == append) {
		clerk->run(clerk);
		return;
	}
	clerk->began_us = sim_now_us();
	add_name(clerk, clerk->source, &name);
	chat_say(chat, selected, "SELECT %s", buf_cstr(&name));
	buf_fini(&name);
}

static void think_over(struct timer *timer)
{
	static void (*const kinds[])(struct clerk * clerk) = {
		append, append, deliver, store, expunge, expunge,
		copy,   copy,   copy,    move,  move,    fetch,
	};
	struct clerk *clerk = container_of(timer, struct clerk, think);
	struct clerks *clerks = clerk->clerks;
	struct chat *chat;

	if (clerks->left == 0) {
		chat_close(&clerk->imap);
		return;
	}
	clerks->left--;
	clerk->run = kinds[draw(clerks, 0, ARRAY_LEN(kinds) - 1)];
	clerk->source = any_box(clerk);
	clerk->target = any_box(clerk);
	chat = clerk->run == deliver ? &clerk->lmtp.chat : &clerk->imap;
	if (chat_is_open(chat))
		opened(chat, OUTCOME_DONE, "");
	else
		chat_open(chat, chat_any_node(clerks->world, clerks->random),
			  clerks->users[clerk->user], opened);
}

/* ---- all clerks ---- */

static void add_user(struct clerks *clerks, unsigned user)
{
	const struct stock_usage *limits = &clerks->stock.limits;
	struct buf more = { 0 };

	if (limits->bytes > 0)
		buf_printf(&more,
			   ",\"quota\":\"%" PRIu64 "K\",\"quota-messages\":"
			   "\"%" PRIu64 "\"",
			   limits->bytes / 1024, limits->messages);
	chat_add_user(clerks->world, clerks->users[user],
		      clerks->users[1 - user], buf_cstr(&more));
	buf_fini(&more);
}

struct clerks *clerks_new(struct world *world, struct random *random,
			  const char *name, struct stock_usage limits)
{
	struct clerks *clerks = mem_zalloc(1, sizeof(*clerks));

	clerks->world = world;
	clerks->random = random;
	clerks->stock.name = name;
	clerks->stock.limits = limits;
	for (unsigned user = 0; user < STOCK_USERS; user++)
		(void)snprintf(clerks->users[user], CHAT_NAME_MAX, "%s%u", name,
			       user);
	for (unsigned user = 0; user < STOCK_USERS; user++)
		add_user(clerks, user);
	for (unsigned i = 0; i < STOCK_CLIENTS; i++) {
		struct clerk *clerk = &clerks->clerks[i];

		clerk->clerks = clerks;
		clerk->number = i;
		clerk->user = i % STOCK_USERS;
		clerk->imap.world = clerk->lmtp.chat.world = world;
		clerk->imap.data = take_data;
		clerk->lmtp.chat.protocol = CHAT_LMTP;
		timer_init(&clerk->think, think_over);
	}
	return clerks;
}

static void set_to_work(struct clerks *clerks, unsigned operations, uint32_t ms)
{
	clerks->left = operations;
	clerks->think_ms = (uint64_t)ms * 2 * STOCK_CLIENTS / operations;
	for (unsigned i = 0; i < STOCK_CLIENTS; i++) {
		chat_close(&clerks->clerks[i].imap);
		think(&clerks->clerks[i]);
	}
}

void clerks_begin(struct clerks *clerks, uint32_t ms)
{
	set_to_work(clerks, draw(clerks, OPERATIONS_MIN, OPERATIONS_MAX), ms);
}

void clerks_stop(struct clerks *clerks)
{
	clerks->left = 0;
}

bool clerks_are_done(const struct clerks *clerks)
{
	for (unsigned i = 0; i < STOCK_CLIENTS; i++)
		if (clerks->clerks[i].run)
			return false;
	return clerks->left == 0;
}

static bool are_done(struct world *world unused_arg, void *arg)
{
	return clerks_are_done(arg);
}

void clerks_heal(struct clerks *clerks)
{
	clerks->is_healed = true;
	set_to_work(clerks, PROOFS, 0);
	if (!world_await(clerks->world, HEAL_MS, are_done, clerks))
		fail("%s: an operation does not end", clerks->stock.name);
}

/* True: a mailbox differs from what `listings` had. */
static bool read_all(struct clerks *clerks, struct listing *listings)
{
	bool differs = false;

	for (unsigned box = 0; box < STOCK_BOXES; box++) {
		struct listing before = listings[box];

		listing_read(clerks->world,
			     chat_any_node(clerks->world, clerks->random),
			     clerks_owner(clerks, box), clerks_mailbox(box),
			     &listings[box]);
		stock_read(&clerks->stock, box, &listings[box], sim_now_us());
		differs |= !listing_eq(&before, &listings[box]);
	}
	return differs;
}

void clerks_judge(struct clerks *clerks, clerks_rule *rule)
{
	struct listing *listings = mem_zalloc(STOCK_BOXES, sizeof(*listings));

	(void)read_all(clerks, listings);
	for (;;) {
		struct buf wrong = { 0 };

		stock_settle(&clerks->stock, listings, &wrong);
		if (rule)
			rule(listings, &wrong);
		if (wrong.len == 0)
			break;
		trace("once more: %s", buf_cstr(&wrong));
		world_settle(clerks->world, HEAL_MS);
		if (!read_all(clerks, listings))
			fail("%s: %s", clerks->stock.name, buf_cstr(&wrong));
		buf_fini(&wrong);
	}
	mem_free(listings);
}
