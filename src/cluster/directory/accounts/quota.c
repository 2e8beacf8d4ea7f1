/*
 * The limits of quotas (quota.h).
 */
#include "cluster/directory/accounts/quota.h"

#include "base/text/ascii.h"

#define FRACTION_DIGITS_MAX 3

static uint64_t default_of(struct store_txn *txn, struct slice setting)
{
	struct slice text;
	uint64_t limit;

	if (directory_setting_find(txn, setting, &text) &&
	    slice_to_u64(text, QUOTA_MAX, &limit))
		return limit;
	return QUOTA_UNLIMITED;
}

struct quota_limits quota_defaults(struct store_txn *txn)
{
	return (struct quota_limits){
		.bytes = default_of(txn, SLICE_LIT(QUOTA_SETTING_BYTES)),
		.messages = default_of(txn, SLICE_LIT(QUOTA_SETTING_MESSAGES)),
	};
}

static uint64_t limit_of(uint64_t stored, uint64_t otherwise)
{
	if (stored == QUOTA_DEFAULT)
		return otherwise;
	if (stored == QUOTA_ZERO)
		return 0;
	return stored > QUOTA_MAX ? QUOTA_UNLIMITED : stored;
}

struct quota_limits quota_of_user(struct store_txn *txn,
				  const struct directory_user *user)
{
	return quota_or_defaults(user, quota_defaults(txn));
}

struct quota_limits quota_or_defaults(const struct directory_user *user,
				      struct quota_limits defaults)
{
	return (struct quota_limits){
		.bytes = limit_of(user->quota_octets, defaults.bytes),
		.messages = limit_of(user->quota_messages, defaults.messages),
	};
}

void quota_for_command(struct quota_limits limits, uint64_t *bytes_r,
		       uint64_t *messages_r)
{
	*bytes_r = limits.bytes == QUOTA_UNLIMITED ? 0 : limits.bytes;
	*messages_r = limits.messages == QUOTA_UNLIMITED ? 0 : limits.messages;
	/* A command cannot state the limit 0, but no message fits in a byte. */
	if (limits.bytes == 0 || limits.messages == 0)
		*bytes_r = 1;
}

/* ---- parsing ---- */

static bool parse_word(struct slice text, uint64_t *stored_r)
{
	if (slice_eq_nocase(text, SLICE_LIT("default")))
		*stored_r = QUOTA_DEFAULT;
	else if (slice_eq_nocase(text, SLICE_LIT("none")) ||
		 slice_eq_nocase(text, SLICE_LIT("unlimited")))
		*stored_r = QUOTA_UNLIMITED;
	else
		return false;
	return true;
}

/* The bytes in one unit, or 0 if `text` is no unit. */
static uint64_t parse_unit(struct slice text)
{
	static const char letters[] = "kmgt";
	struct slice rest;

	if (text.len == 0 || slice_eq_nocase(text, SLICE_LIT("b")))
		return 1;
	rest = slice_from(text, 1);
	if (rest.len > 0 && !slice_eq_nocase(rest, SLICE_LIT("b")) &&
	    !slice_eq_nocase(rest, SLICE_LIT("ib")))
		return 0;
	for (unsigned i = 0; letters[i] != '\0'; i++)
		if ((text.data[0] | 0x20) == letters[i])
			return 1ull << 10 * (i + 1);
	return 0;
}

static enum err store_limit(struct slice digits, uint64_t unit, uint64_t extra,
			    uint64_t *stored_r)
{
	uint64_t limit;

	if (!slice_to_u64(digits, (QUOTA_MAX - extra) / unit, &limit))
		return ERR_LIMIT;
	limit = limit * unit + extra;
	*stored_r = limit > 0 ? limit : QUOTA_UNLIMITED;
	return ERR_NONE;
}

enum err quota_parse_bytes(struct slice text, uint64_t *stored_r)
{
	struct slice fraction = SLICE_NONE;
	struct slice whole;
	uint64_t extra = 0;
	uint64_t unit;

	text = slice_trim(text);
	if (parse_word(text, stored_r))
		return ERR_NONE;
	whole = ascii_cut(&text, ascii_is_digit);
	if (slice_has_prefix(text, SLICE_LIT("."))) {
		text = slice_from(text, 1);
		fraction = ascii_cut(&text, ascii_is_digit);
		if (fraction.len == 0 || fraction.len > FRACTION_DIGITS_MAX)
			return ERR_SYNTAX;
	}
	unit = parse_unit(slice_trim(text));
	if (whole.len == 0 || unit == 0 || (unit == 1 && fraction.len > 0))
		return ERR_SYNTAX;
	for (size_t i = fraction.len; i-- > 0;)
		extra = (extra + (uint64_t)(fraction.data[i] - '0') * unit) /
			10;
	return store_limit(whole, unit, extra, stored_r);
}

enum err quota_parse_messages(struct slice text, uint64_t *stored_r)
{
	struct slice digits;

	text = slice_trim(text);
	if (parse_word(text, stored_r))
		return ERR_NONE;
	digits = ascii_cut(&text, ascii_is_digit);
	if (digits.len == 0 || text.len > 0)
		return ERR_SYNTAX;
	return store_limit(digits, 1, 0, stored_r);
}
