/*
 * Follows the state of a relayed session: what is enabled, which mailbox is
 * selected, and how many messages the client knows of.
 */
#include "imap/trace/shown.h"
#include "proxy/relay_impl.h"

/* Bytes kept of the arguments of SELECT: more than any mailbox name. */
#define MAILBOX_TEXT_MAX 2048

/* ---- commands ---- */

static bool is_separator(uint8_t byte)
{
	return byte == ' ' || byte == '(' || byte == ')';
}

/* Whether `word` is in the arguments, outside quoted strings. */
static bool has_word(struct slice args, const char *word)
{
	bool quoted = false;
	size_t start = 0;

	for (size_t i = 0; i <= args.len; i++) {
		uint8_t byte = i < args.len ? args.data[i] : ' ';

		if (quoted && byte == '\\') {
			i++;
		} else if (byte == '"') {
			quoted = !quoted;
		} else if (!quoted && is_separator(byte)) {
			if (slice_eq_nocase(
				    slice_of(args.data + start, i - start),
				    slice_str(word)))
				return true;
			start = i + 1;
		}
	}
	return false;
}

static void keep_mailbox(struct relay_command *command, struct slice bytes)
{
	buf_add_slice(
		&command->mailbox,
		slice_first(bytes, MAILBOX_TEXT_MAX - command->mailbox.len));
}

void relay_track_literal(struct relay_command *command, struct slice bytes)
{
	if (command->mailbox.len > 0)
		keep_mailbox(command, bytes);
}

/* FETCH counts as reading: a FETCH that fails may have set \Seen anywhere. */
static bool only_reads(struct slice verb)
{
	static const char *const names[] = {
		"CAPABILITY", "CHECK",        "ENABLE", "ESEARCH",
		"EXAMINE",    "FETCH",        "GETACL", "GETMETADATA",
		"GETQUOTA",   "GETQUOTAROOT", "ID",     "IDLE",
		"LIST",       "LISTRIGHTS",   "LSUB",   "MYRIGHTS",
		"NAMESPACE",  "NOOP",         "SEARCH", "SELECT",
		"SORT",       "STATUS",       "THREAD", "UNSELECT",
		"XLIST",
	};

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (slice_eq_nocase(verb, slice_str(names[i])))
			return true;
	return false;
}

static enum relay_effect effect_of(enum imap_kind kind)
{
	if (kind == IMAP_SELECT)
		return RELAY_EFFECT_SELECT;
	if (kind == IMAP_EXAMINE)
		return RELAY_EFFECT_EXAMINE;
	if (kind == IMAP_CLOSE || kind == IMAP_UNSELECT)
		return RELAY_EFFECT_UNSELECT;
	if (kind == IMAP_IDLE)
		return RELAY_EFFECT_IDLE;
	return kind == IMAP_LOGOUT ? RELAY_EFFECT_LOGOUT : RELAY_EFFECT_NONE;
}

static bool enables_condstore(struct slice args)
{
	return has_word(args, "MODSEQ") || has_word(args, "HIGHESTMODSEQ") ||
	       has_word(args, "CHANGEDSINCE") ||
	       has_word(args, "UNCHANGEDSINCE") || has_word(args, "CONDSTORE");
}

void relay_track_command(struct relay *relay, struct relay_command *command,
			 struct slice verb, struct slice args)
{
	bool uid = slice_eq_nocase(verb, SLICE_LIT("UID"));
	enum imap_kind kind;
	bool is_known;

	args = slice_trim(args);
	if (uid)
		verb = slice_cut(&args, ' ');
	is_known = imap_kind_find(verb, &kind) || imap_is_extension_name(verb);
	for (size_t i = 0; is_known && i < verb.len && i < RELAY_VERB_MAX; i++)
		command->verb[i] = (char)verb.data[i];
	command->reads = only_reads(verb);
	if (!imap_kind_find(verb, &kind) || kind == IMAP_NOTIFY ||
	    (kind == IMAP_THREAD && has_word(args, "REFS"))) {
		command->effect = RELAY_EFFECT_EXTENSION;
		return;
	}
	command->effect = uid ? RELAY_EFFECT_NONE : effect_of(kind);
	command->condstore = !relay->enabled.condstore &&
			     relay->backend_has_condstore &&
			     enables_condstore(args);
	if (command->effect == RELAY_EFFECT_SELECT ||
	    command->effect == RELAY_EFFECT_EXAMINE) {
		keep_mailbox(command, args);
		keep_mailbox(command, SLICE_LIT("\r\n"));
	} else if (imap_kind_searches(kind) && has_word(args, "RETURN") &&
		   (has_word(args, "SAVE") || has_word(args, "UPDATE"))) {
		command->effect = RELAY_EFFECT_SAVED_SEARCH;
	}
}

/* ---- responses ---- */

static void track_enabled(struct relay *relay, struct slice words)
{
	struct imap_enabled *enabled = &relay->enabled;

	while (words.len > 0) {
		struct slice word = slice_cut(&words, ' ');

		if (imap_words_have(word, "QRESYNC")) {
			enabled->qresync = true;
			enabled->condstore = true;
		} else if (imap_words_have(word, "CONDSTORE")) {
			enabled->condstore = true;
		} else if (imap_words_have(word, "UTF8=ACCEPT")) {
			enabled->utf8_accept = true;
		} else if (imap_words_have(word, "IMAP4rev2")) {
			enabled->rev2 = true;
		} else if (word.len > 0) {
			relay->untracked = true;
		}
	}
}

static void remove_messages(struct relay_mailbox *mailbox, uint64_t count)
{
	if (count <= mailbox->exists)
		mailbox->exists -= (uint32_t)count;
	else
		mailbox->untracked = true;
}

static void track_vanished(struct relay *relay,
			   const struct imap_response *response)
{
	struct uidset uids = { 0 };
	bool earlier = false;

	if (!imap_response_vanished(response, &earlier, &uids))
		relay->mailbox.untracked = true;
	else if (!earlier)
		remove_messages(&relay->mailbox, uidset_size(&uids));
	uidset_fini(&uids);
}

void relay_track_untagged(struct relay *relay,
			  const struct imap_response *response)
{
	struct relay_mailbox *mailbox = &relay->mailbox;
	uint64_t number;

	if (response->numbered) {
		if (imap_response_is(response, "EXISTS"))
			mailbox->exists = response->number;
		else if (imap_response_is(response, "EXPUNGE"))
			remove_messages(mailbox, 1);
	} else if (imap_response_code_number(response, "UIDVALIDITY",
					     UINT32_MAX, &number)) {
		mailbox->uidvalidity = (uint32_t)number;
	} else if (relay->fate != RELAY_FATE_COLLECT) {
		/* Only its head is known. */
	} else if (imap_response_is(response, "ENABLED")) {
		track_enabled(relay, response->args);
	} else if (imap_response_is(response, "VANISHED")) {
		track_vanished(relay, response);
	}
}

/* A SELECT that fails with NO has closed the previous mailbox. */
static void track_select(struct relay_mailbox *mailbox,
			 struct relay_command *command, bool ok)
{
	buf_fini(&mailbox->name);
	mailbox->open = ok;
	mailbox->untracked = false;
	mailbox->examined = command->effect == RELAY_EFFECT_EXAMINE;
	if (ok)
		buf_add_slice(&mailbox->name, buf_slice(&command->mailbox));
}

void relay_track_tagged(struct relay *relay, struct relay_command *command,
			enum imap_status_word status)
{
	bool ok = status == IMAP_OK;

	if (status == IMAP_BAD)
		return;
	relay->enabled.condstore |= command->condstore && ok;
	switch (command->effect) {
	case RELAY_EFFECT_SELECT:
	case RELAY_EFFECT_EXAMINE:
		track_select(&relay->mailbox, command, ok);
		break;
	case RELAY_EFFECT_UNSELECT:
		if (ok)
			track_select(&relay->mailbox, command, false);
		break;
	case RELAY_EFFECT_EXTENSION:
		relay->untracked |= ok;
		break;
	case RELAY_EFFECT_SAVED_SEARCH:
		relay->mailbox.untracked |= ok;
		break;
	case RELAY_EFFECT_NONE:
	case RELAY_EFFECT_IDLE:
	case RELAY_EFFECT_LOGOUT:
	case RELAY_EFFECT_OWN_VIEW:
	case RELAY_EFFECT_OWN_NAMESPACE:
		break;
	}
}
