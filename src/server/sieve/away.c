/*
 * Stores and checks a vacation reply, and writes its script (away.h).
 */
#include "server/sieve/away.h"

#include <time.h>

#include "base/pack.h"
#include "base/printable.h"
#include "base/unicode.h"
#include "cluster/directory/annotation/annotation.h"
#include "node/core/special_use.h"

#define DAY_LENGTH (sizeof("YYYY-MM-DD") - 1)

/* ---- the stored form ---- */

void away_encode(const struct away *away, struct buf *out)
{
	pack_u8(out, away->enabled);
	pack_bytes(out, away->subject);
	pack_bytes(out, away->text);
	pack_bytes(out, away->first_day);
	pack_bytes(out, away->last_day);
}

struct away away_of(struct store_txn *txn, uint64_t user_id)
{
	struct away away = { .enabled = false };
	struct slice value;
	struct unpack in;

	if (!annotation_find(txn, ANNOTATION_SERVER, user_id,
			     SLICE_LIT(AWAY_ANNOTATION), &value))
		return away;
	in = unpack_of(value);
	away.enabled = unpack_u8(&in) != 0;
	away.subject = unpack_bytes(&in, AWAY_SUBJECT_MAX);
	away.text = unpack_bytes(&in, AWAY_TEXT_MAX);
	away.first_day = unpack_bytes(&in, DAY_LENGTH);
	away.last_day = unpack_bytes(&in, DAY_LENGTH);
	return unpack_ok(&in) ? away : (struct away){ .enabled = false };
}

/* ---- checks ---- */

/* A date is valid if normalising it changes nothing. */
static bool is_day_or_empty(struct slice text)
{
	char normal[DAY_LENGTH + 1] = "";
	struct slice rest = text;
	uint64_t parts[3];
	struct tm tm;

	for (size_t i = 0; i < ARRAY_LEN(parts); i++)
		if (!slice_to_u64(slice_cut(&rest, '-'), 9999, &parts[i]))
			return text.len == 0;
	tm = (struct tm){ .tm_year = (int)parts[0] - 1900,
			  .tm_mon = (int)parts[1] - 1,
			  .tm_mday = (int)parts[2] };
	return timegm(&tm) != -1 &&
	       strftime(normal, sizeof(normal), "%F", &tm) == DAY_LENGTH &&
	       slice_eq(text, slice_str(normal));
}

/* Unlike printable text, it may have lines, tabs and marks of direction. */
static bool is_body_text(struct slice text)
{
	while (text.len > 0) {
		uint32_t c = 0;
		size_t len = utf8_decode(text, &c);

		if (len == 0 ||
		    (c < ' ' && c != '\n' && c != '\r' && c != '\t'))
			return false;
		text = slice_from(text, len);
	}
	return true;
}

const char *away_fault(const struct away *away)
{
	_Static_assert(AWAY_SUBJECT_MAX == 256 && AWAY_TEXT_MAX == 8192,
		       "the texts name the limits");

	if (away->subject.len > AWAY_SUBJECT_MAX)
		return "the subject is longer than 256 bytes";
	if (printable_span(away->subject) < away->subject.len)
		return "the subject contains a control character";
	if (away->text.len > AWAY_TEXT_MAX)
		return "the message is longer than 8192 bytes";
	if (!is_body_text(away->text))
		return "the message contains a control character";
	if (away->enabled && slice_trim(away->text).len == 0)
		return "the message is empty";
	if (!is_day_or_empty(away->first_day))
		return "the first day is not a date such as 2027-07-31";
	if (!is_day_or_empty(away->last_day))
		return "the last day is not a date such as 2027-07-31";
	if (away->last_day.len > 0 &&
	    slice_cmp(away->first_day, away->last_day) > 0)
		return "the last day is before the first";
	return NULL;
}

/* ---- at delivery ---- */

/* Appends `prefix` and `text` as a Sieve string, unless `text` is empty. */
static void add_string(const char *prefix, struct slice text, struct buf *out)
{
	if (text.len == 0)
		return;
	buf_printf(out, "%s \"", prefix);
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		if (c == '"' || c == '\\')
			buf_add_octet(out, '\\');
		if (c == '\n')
			buf_add_octet(out, '\r');
		if (c != '\r')
			buf_add_octet(out, c);
	}
	buf_add_octet(out, '"');
}

void away_add_script(const struct away *away, struct buf *out)
{
	buf_add_str(out, "require [\"vacation\", \"date\", \"relational\"];"
			 "if allof (not header :matches "
			 "[\"X-Spam\", \"X-Spam-Flag\"] \"yes*\"");
	add_string(", currentdate :value \"ge\" \"date\"", away->first_day,
		   out);
	add_string(", currentdate :value \"le\" \"date\"", away->last_day, out);
	buf_add_str(out, ") { vacation");
	add_string(" :subject", away->subject, out);
	add_string("", away->text, out);
	buf_add_str(out, "; }");
}

static bool is_thrown_away(struct folders folders,
			   const struct sieve_store *store)
{
	uint8_t unwanted = DIRECTORY_USE_JUNK | DIRECTORY_USE_TRASH;
	uint8_t uses = folders_use_bit(store->special_use);
	struct arena arena = { 0 };
	struct folder folder;

	folders.arena = &arena;
	if (!store->keep && !folders_find(&folders, store->mailbox, &folder))
		uses |= special_use_of(folders.settings, folders.txn,
				       &folder.mailbox, folders.user);
	arena_fini(&arena);
	return (uses & unwanted) ||
	       slice_eq_nocase(store->mailbox, SLICE_LIT("Junk")) ||
	       slice_eq_nocase(store->mailbox, SLICE_LIT("Spam"));
}

bool away_is_wanted(const struct folders *folders,
		    const struct sieve_result *result)
{
	bool arrives = false;

	for (size_t i = 0; i < result->action_count; i++) {
		const struct sieve_action *action = &result->actions[i];

		if (action->kind == SIEVE_REJECT)
			return false;
		arrives = arrives || action->kind == SIEVE_REDIRECT ||
			  (action->kind == SIEVE_STORE &&
			   !is_thrown_away(*folders, &action->store));
	}
	return arrives;
}
