/*
 * Dovecot's autoexpunge. It goes by the folder's name, so it becomes an item of
 * expire.folders. A rule that would cover more mail here is left out.
 */
#include <inttypes.h>

#include "setup/convert_impl.h"

#define KEY "expire.folders"
#define RULES_MAX 8 /* as in murderd.conf */

/* A unit may be cut short: "30d", "30 days", "2 w". */
static bool parse_age(struct slice text, uint64_t *count_r, char *unit_r)
{
	static const char *const units[] = { "seconds", "secs",  "minutes",
					     "mins",    "hours", "days",
					     "weeks" };
	size_t digits = 0;
	struct slice unit;

	while (digits < text.len && text.data[digits] >= '0' &&
	       text.data[digits] <= '9')
		digits++;
	unit = slice_trim(slice_from(text, digits));
	if (!slice_to_u64(slice_first(text, digits), UINT32_MAX, count_r) ||
	    (unit.len == 0 && *count_r != 0))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(units); i++) {
		if (!slice_has_prefix_nocase(slice_str(units[i]), unit))
			continue;
		*unit_r = units[i][0];
		if (*unit_r == 'w') {
			*unit_r = 'd';
			*count_r *= 7;
		}
		return true;
	}
	return false;
}

static unsigned count_rules(const struct draft *draft)
{
	const struct draft_setting *setting = draft_find(draft, KEY);
	struct slice rest = setting ? buf_slice(&setting->items) : SLICE_NONE;
	unsigned count = 0;

	while (rest.len > 0)
		count += slice_cut(&rest, '\n').len > 0;
	return count;
}

/* A "*" after some text means the same in both servers. */
static bool is_plain(const char *name)
{
	return name[0] != '\0' && name[0] != '*' && !strpbrk(name, "%?");
}

static void convert_autoexpunge(struct conf_entry *mailbox, struct draft *draft)
{
	struct conf_entry *entry = conf_find(mailbox, "autoexpunge");
	const char *name = conf_take(mailbox, "name", mailbox->value);
	struct buf rule = { 0 };
	uint64_t count;
	char unit;

	if (!entry)
		return;
	if (!parse_age(slice_str(entry->value), &count, &unit)) {
		entry->reason = "this is not an age; see expire.folders";
	} else if (!is_plain(name)) {
		entry->reason = "this pattern could match other folders here; "
				"see expire.folders";
	} else if (count_rules(draft) == RULES_MAX) {
		entry->reason = "expire.folders is full; see expire.trash and "
				"expire.junk";
	} else {
		entry->mapped = true;
		buf_printf(&rule, "%s %" PRIu64 "%c", name, count, unit);
		draft_add(draft, KEY, buf_slice(&rule));
	}
	buf_fini(&rule);
}

/* The first rule that matches counts, so names go before patterns. */
void convert_dovecot_expiry(const struct conf_entry *space, struct draft *draft)
{
	for (int patterns = 0; patterns < 2; patterns++)
		CONF_FOREACH (entry, space)
			if (conf_is_section(entry, "mailbox") &&
			    (strchr(conf_take(entry, "name", entry->value),
				    '*') != NULL) == patterns)
				convert_autoexpunge(entry, draft);
}
