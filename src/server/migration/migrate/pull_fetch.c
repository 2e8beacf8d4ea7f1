/*
 * Fetches the missing messages of a folder and streams them to the port.
 *
 * Servers fail on a damaged message in different ways: Cyrus leaves it out and
 * says OK, Dovecot says NO or hangs up. If a command for several messages ends
 * early, the first one that is still missing is therefore fetched by itself, so
 * that only it gets the blame.
 */
#include "server/migration/migrate/pull_impl.h"

#define FETCH_MESSAGES_MAX 2000
#define FETCH_RANGES_MAX 200 /* keeps the command line below 8 KiB */

static void fetch_next(struct pull *pull);
static void fetched(struct pull *pull);

static struct listed_message *message_at(const struct pull *pull, size_t at)
{
	return &pull->folder->messages.items[at];
}

static bool is_wanted(const struct listed_message *message)
{
	return message->state == MESSAGE_MISSING || message->sample;
}

/* ---- one message ---- */

static void begin_message(struct pull *pull, uint64_t size)
{
	if (pull->writing)
		pull->port->message_end(pull->port, NULL);
	pull->oversize = size > pull->config.message_max;
	pull->writing = size > 0 && !pull->oversize;
	pull->written = 0;
	if (pull->writing)
		pull->port->message_begin(pull->port, pull->folder->staged.id);
}

static void add_bytes(struct pull *pull, struct slice bytes)
{
	if (!pull->writing)
		return;
	pull->written += bytes.len;
	pull->counts.copied_bytes += bytes.len;
	pull->port->message_add(pull->port, bytes);
}

/* The flags are those of the list, so that the list says what is stored. */
static void store_message(struct pull *pull, struct listed_message *message,
			  const struct imap_fetched *items)
{
	struct slice names[MAILGROUP_KEYWORDS_MAX];
	const struct adopt_message adopted = {
		.uid = message->uid,
		.modseq = message->modseq,
		.date_s = items->date_unix_s,
		.zone_min = (int16_t)items->date_zone_min,
		.flags = message->flags,
		.keywords = { names,
			      keyword_table_names(&pull->folder->keywords,
						  message, names) },
	};

	pull->port->message_end(pull->port, &adopted);
	pull->writing = false;
	message->state = MESSAGE_STORED;
	message->stored_size = (uint32_t)pull->written;
	message->lacks_date = !(items->items & IMAP_FETCHED_DATE);
	if (message->sample) {
		message->sample = false;
		pull->folder->estimated |=
			message->size != message->stored_size;
		return;
	}
	pull->counts.copied++;
	pull->counts.checked++;
	pull->counts.progress++;
}

static void end_message(struct pull *pull, const struct imap_fetched *items)
{
	struct listed_message *message =
		message_list_find(&pull->folder->messages, items->uid);

	if (items->body == IMAP_BODY_QUOTED) {
		begin_message(pull, items->quoted.len);
		add_bytes(pull, items->quoted);
	}
	if (message &&
	    (pull->writing ? is_wanted(message)
			   : message->state == MESSAGE_MISSING) &&
	    items->body != IMAP_BODY_NIL) {
		if (pull->writing)
			store_message(pull, message, items);
		else if (pull->oversize)
			message->state = MESSAGE_TOO_LARGE;
		else if (message->size == 0)
			message->state = MESSAGE_EMPTY;
	}
	begin_message(pull, 0);
}

static void take_message(struct pull *pull,
			 const struct imap_response *response)
{
	struct imap_fetched items;

	if (!imap_response_is(response, "FETCH"))
		return;
	if (imap_response_fetch(response, &pull->reader.arena, &items))
		end_message(pull, &items);
	else
		pull_malformed(pull, response);
}

void pull_literal_begins(struct pull *pull)
{
	const struct imap_response *response = &pull->reader.response;
	struct imap_fetched items;

	if (pull->untagged != take_message)
		return;
	/* The message is the only literal that was asked for. */
	if (pull->writing ||
	    !imap_response_fetch(response, &pull->reader.arena, &items) ||
	    items.body != IMAP_BODY_STREAMED)
		pull_malformed(pull, response);
	else
		begin_message(pull, pull->reader.literal_size);
}

void pull_literal_data(struct pull *pull, struct slice data)
{
	add_bytes(pull, data);
}

/* ---- commands ---- */

void pull_fetch_missing(struct pull *pull)
{
	const struct message_list *list = &pull->folder->messages;

	for (size_t i = 0; i < list->count; i++) {
		struct listed_message *message = &list->items[i];

		/* The size may be an estimate. */
		if (message->state == MESSAGE_MISSING &&
		    message->size != MESSAGE_SIZE_UNKNOWN &&
		    message->size / 2 > pull->config.message_max)
			message->state = MESSAGE_TOO_LARGE;
		pull->counts.checked += message->state != MESSAGE_MISSING;
	}
	if (pull->folder->needs_sample)
		pull_choose_sample(pull->folder);
	pull->folder->needs_sample = false;
	pull->to = 0;
	fetch_next(pull);
}

static void blame(struct pull *pull, struct listed_message *message)
{
	if (pull->text.len > 0) {
		buf_set(&pull->folder->why, buf_slice(&pull->text));
	}
	pull->counts.progress++;
	if (++message->failures >= PULL_FAILURES_MAX) {
		message->state = MESSAGE_UNREADABLE;
		return;
	}
	/* It may just have been expunged, which the next pass will see. */
	pull->counts.changes++;
	pull->counts.retries++;
}

static void ended_early(struct pull *pull)
{
	struct listed_message *first = message_at(pull, pull->from);

	pull->alone = pull->asked > 1;
	first->sample = first->sample && pull->alone;
	if (!pull->alone && first->state == MESSAGE_MISSING)
		blame(pull, first);
}

static void fetch_next(struct pull *pull)
{
	size_t count = pull->folder->messages.count;
	size_t most = pull->alone ? 1 : FETCH_MESSAGES_MAX;
	struct uidset uids = { 0 };

	pull->from = pull->to;
	while (pull->from < count && !is_wanted(message_at(pull, pull->from)))
		pull->from++;
	if (pull->from == count) {
		pull_compare_folder(pull);
		return;
	}
	pull->asked = 0;
	for (pull->to = pull->from; pull->to < count && pull->asked < most &&
				    uids.count < FETCH_RANGES_MAX;
	     pull->to++) {
		const struct listed_message *message =
			message_at(pull, pull->to);

		if (!is_wanted(message))
			continue;
		uidset_add(&uids, message->uid, message->uid);
		pull->asked++;
	}
	pull_command(pull, "UID FETCH ");
	uidset_format(&uids, &pull->out);
	pull_send(pull, " (UID INTERNALDATE BODY.PEEK[])");
	uidset_fini(&uids);
	pull->folder->compared = (struct folder_state){ 0 };
	pull->interrupted = ended_early;
	pull_await(pull, take_message, fetched);
}

void pull_fetch_one(struct pull *pull, struct listed_message *message)
{
	message->state = MESSAGE_MISSING;
	pull_command(pull, "UID FETCH ");
	buf_add_u64(&pull->out, message->uid);
	pull_send(pull, " (UID INTERNALDATE BODY.PEEK[])");
	pull_await(pull, take_message, pull_end_pass);
}

static void fetched(struct pull *pull)
{
	pull->alone = pull->refused && pull->asked > 1;
	if (pull->alone)
		pull->to = pull->from;
	for (size_t i = pull->from; i < pull->to; i++) {
		message_at(pull, i)->sample = false;
		if (message_at(pull, i)->state == MESSAGE_MISSING)
			blame(pull, message_at(pull, i));
	}
	fetch_next(pull);
}
