/*
 * Finds the mailboxes that a relayed command changes, and asks the fence about
 * each before the backend has the whole command.
 *
 * A name may come as a literal. The start of the command has been sent by then,
 * so the only way to refuse it is to close the connection to the backend.
 */
#include "imap/parser.h"
#include "imap/scan.h"
#include "imap/utf7.h"
#include "proxy/relay_impl.h"

/* Bytes that are kept of a command: its first line, and two mailbox names. */
#define ARGUMENTS_MAX ((size_t)IMAP_LINE_MAX + 8192)

enum selection {
	SELECTION_KEPT,
	SELECTION_CHANGED,
	SELECTION_CHANGED_IF_WRITABLE,
};

struct relay_writer {
	const char *verb;
	bool has_set;   /* of messages, before the names */
	unsigned names; /* of mailboxes */
	enum selection selection;
};

static const struct relay_writer writers[] = {
	{ "APPEND", false, 1, SELECTION_KEPT },
	{ "CLOSE", false, 0, SELECTION_CHANGED_IF_WRITABLE },
	{ "COPY", true, 1, SELECTION_KEPT },
	{ "CREATE", false, 1, SELECTION_KEPT },
	{ "DELETE", false, 1, SELECTION_KEPT },
	{ "DELETEACL", false, 1, SELECTION_KEPT },
	{ "EXPUNGE", false, 0, SELECTION_CHANGED },
	{ "FETCH", false, 0, SELECTION_CHANGED_IF_WRITABLE },
	{ "MOVE", true, 1, SELECTION_CHANGED },
	{ "RENAME", false, 2, SELECTION_KEPT },
	{ "REPLACE", true, 1, SELECTION_CHANGED },
	{ "SETACL", false, 1, SELECTION_KEPT },
	{ "SETANNOTATION", false, 1, SELECTION_KEPT },
	{ "SETMETADATA", false, 1, SELECTION_KEPT },
	{ "STORE", false, 0, SELECTION_CHANGED },
};

void relay_set_fence(struct relay *relay, relay_fence *fence)
{
	relay->fence = fence;
}

/* ---- arguments, as leniently as backends read them ---- */

static struct slice next_word(struct slice *args)
{
	*args = slice_trim(*args);
	return slice_cut(args, ' ');
}

/* False: the name is malformed, or its literal has not come yet. */
static bool next_name(struct slice *args, bool utf8, struct buf *name)
{
	struct arena arena = { 0 };
	struct imap_scan scan = { .arena = &arena };
	struct slice raw = SLICE_NONE;
	bool found = true;

	while (slice_has_prefix(*args, SLICE_LIT(" ")))
		*args = slice_from(*args, 1);
	if (args->len == 0)
		return false;
	if (args->data[0] == '"' || args->data[0] == '{') {
		scan.pos = args->data;
		scan.end = args->data + args->len;
		found = imap_scan_string(&scan, &raw);
		*args = slice_from(*args, (size_t)(scan.pos - args->data));
	} else {
		raw = slice_trim(slice_cut(args, ' '));
	}
	if (found && (utf8 || imap_utf7_decode(raw, name)))
		buf_add_slice(name, raw);
	arena_fini(&arena);
	return found;
}

static bool fetch_sets_seen(struct slice args)
{
	while (args.len > 0) {
		struct slice item = next_word(&args);

		if (slice_has_prefix(item, SLICE_LIT("(")))
			item = slice_from(item, 1);
		(void)slice_cut_end(&item, ')');
		if (slice_has_prefix_nocase(item, SLICE_LIT("BODY[")) ||
		    slice_has_prefix_nocase(item, SLICE_LIT("BINARY[")) ||
		    slice_eq_nocase(item, SLICE_LIT("RFC822")) ||
		    slice_eq_nocase(item, SLICE_LIT("RFC822.TEXT")))
			return true;
	}
	return false;
}

/* NULL: the command changes no mailbox. */
static const struct relay_writer *writer_of(struct slice verb,
					    struct slice *args)
{
	if (slice_eq_nocase(verb, SLICE_LIT("UID")))
		verb = next_word(args);
	if (slice_eq_nocase(verb, SLICE_LIT("FETCH")) &&
	    !fetch_sets_seen(*args))
		return NULL;
	for (size_t i = 0; i < ARRAY_LEN(writers); i++)
		if (slice_eq_nocase(verb, slice_str(writers[i].verb)))
			return &writers[i];
	return NULL;
}

/* ---- verdicts ---- */

/* Asks about the first `*count` names, and counts down those that it finds. */
static enum relay_verdict ask(struct relay *relay, struct slice args,
			      unsigned *count, bool writes)
{
	bool utf8 = relay->enabled.utf8_accept || relay->enabled.rev2;
	enum relay_verdict verdict = RELAY_GO;
	struct buf name = { 0 };

	while (verdict == RELAY_GO && *count > 0 &&
	       next_name(&args, utf8, &name)) {
		verdict = relay->fence(relay->port, buf_slice(&name), writes);
		buf_clear(&name);
		--*count;
	}
	buf_fini(&name);
	return verdict;
}

static bool selection_may_change(struct relay *relay)
{
	LIST_FOREACH (&relay->pending, it) {
		enum relay_effect effect =
			LIST_ENTRY(it, struct relay_command, link)->effect;

		if (effect == RELAY_EFFECT_SELECT ||
		    effect == RELAY_EFFECT_EXAMINE)
			return true;
	}
	return false;
}

static enum relay_verdict ask_about_selection(struct relay *relay,
					      enum selection selection)
{
	const struct relay_mailbox *mailbox = &relay->mailbox;
	unsigned one = 1;

	if (selection == SELECTION_KEPT)
		return RELAY_GO;
	relay->awaits_quiet = selection_may_change(relay);
	if (relay->awaits_quiet)
		return RELAY_WAIT;
	if (mailbox->examined && selection == SELECTION_CHANGED_IF_WRITABLE)
		return RELAY_GO;
	return ask(relay, buf_slice(&mailbox->name), &one, true);
}

enum relay_verdict relay_fence_command(struct relay *relay, struct slice verb,
				       struct slice args)
{
	const struct relay_writer *writer =
		relay->fence ? writer_of(verb, &args) : NULL;
	enum relay_verdict verdict;
	unsigned missing;

	if (!writer)
		return RELAY_GO;
	if (writer->has_set)
		(void)next_word(&args);
	missing = writer->names;
	verdict = ask_about_selection(relay, writer->selection);
	if (verdict == RELAY_GO)
		verdict = ask(relay, args, &missing, true);
	if (verdict == RELAY_GO && missing > 0) {
		relay->fenced_names = writer->names;
		relay_fence_collect(relay, args);
		relay_fence_collect(relay, SLICE_LIT("\r\n"));
	}
	relay->blocked = verdict == RELAY_WAIT && !relay->awaits_quiet;
	return verdict;
}

bool relay_fence_selects_old_copy(struct relay *relay, struct slice verb,
				  struct slice args)
{
	unsigned one = 1;

	return relay->fence && slice_eq_nocase(verb, SLICE_LIT("SELECT")) &&
	       ask(relay, args, &one, false) == RELAY_MOVED;
}

void relay_fence_collect(struct relay *relay, struct slice bytes)
{
	if (relay->fenced_names > 0)
		buf_add_slice(
			&relay->fenced,
			slice_first(bytes, ARGUMENTS_MAX - relay->fenced.len));
}

void relay_fence_reset(struct relay *relay)
{
	relay->fenced_names = 0;
	buf_fini(&relay->fenced);
}

bool relay_fence_rest(struct relay *relay, struct slice line)
{
	unsigned missing = relay->fenced_names;
	enum relay_verdict verdict;

	if (missing == 0 || !relay->current)
		return true;
	relay_fence_collect(relay, line);
	verdict = ask(relay, buf_slice(&relay->fenced), &missing, true);
	relay_fence_collect(relay, SLICE_LIT("\r\n"));
	if (missing == 0)
		relay_fence_reset(relay);
	if (verdict != RELAY_GO)
		relay_fail(relay, verdict == RELAY_MOVED
					  ? RELAY_MOVED_TEXT
					  : "the mailbox is moving, try again");
	return verdict == RELAY_GO;
}
