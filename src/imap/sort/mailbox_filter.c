/*
 * Reads and matches sets of mailboxes.
 */
#include "imap/sort/mailbox_filter.h"

#include "base/text/unicode.h"
#include "imap/session/session.h"

static const char *const kind_names[] = {
	[IMAP_FILTER_SELECTED] = "selected",
	[IMAP_FILTER_SELECTED_DELAYED] = "selected-delayed",
	[IMAP_FILTER_INBOXES] = "inboxes",
	[IMAP_FILTER_PERSONAL] = "personal",
	[IMAP_FILTER_SUBSCRIBED] = "subscribed",
	[IMAP_FILTER_SUBTREE] = "subtree",
	[IMAP_FILTER_SUBTREE_ONE] = "subtree-one",
	[IMAP_FILTER_MAILBOXES] = "mailboxes",
};

static bool scan_name(struct imap_scan *scan, struct imap_vec *names)
{
	struct imap_mailbox mailbox;
	struct buf nfc = { 0 };
	struct slice *name;

	if (!imap_scan_mailbox(scan, &mailbox))
		return false;
	if (!mailbox.valid || mailbox.name.len == 0)
		return true;
	name = imap_scan_add(scan, names, sizeof(*name), IMAP_ARGS_MAX);
	if (!name)
		return false;
	*name = unicode_nfc(mailbox.name, &nfc)
			? mailbox.name
			: arena_slice(scan->arena, buf_slice(&nfc));
	buf_fini(&nfc);
	return true;
}

/* one-or-more-mailbox */
static bool scan_names(struct imap_scan *scan, struct imap_filter *filter)
{
	bool is_list = imap_scan_try(scan, '(');
	struct imap_vec names = { 0 };

	do {
		if (!scan_name(scan, &names))
			return false;
	} while (is_list && imap_scan_try(scan, ' '));
	filter->names = names.items;
	filter->count = names.count;
	return !is_list || imap_scan_close(scan);
}

bool imap_scan_filter(struct imap_scan *scan, struct imap_filter *filter_r)
{
	for (size_t i = 0; i < ARRAY_LEN(kind_names); i++) {
		if (!imap_scan_try_word(scan, kind_names[i]))
			continue;
		*filter_r = (struct imap_filter){
			.kind = (enum imap_filter_kind)i
		};
		return i < IMAP_FILTER_SUBTREE ||
		       (imap_scan_sp(scan) && scan_names(scan, filter_r));
	}
	return imap_scan_fail(scan, "Unknown mailbox specifier");
}

/* The length of a first component that is INBOX in any case; else 0. */
static size_t inbox_len(struct slice name, char separator)
{
	const struct slice inbox = SLICE_LIT("INBOX");

	if (!slice_has_prefix_nocase(name, inbox) ||
	    (name.len > inbox.len &&
	     name.data[inbox.len] != (uint8_t)separator))
		return 0;
	return inbox.len;
}

/* How many levels `name` is below `top`; SIZE_MAX: it is not. */
static size_t levels_below(struct slice name, struct slice top, char separator)
{
	size_t same = inbox_len(top, separator);
	size_t levels = 0;

	if (same != inbox_len(name, separator) ||
	    !slice_has_prefix(slice_from(name, same), slice_from(top, same)) ||
	    (name.len > top.len && name.data[top.len] != (uint8_t)separator))
		return SIZE_MAX;
	for (size_t i = top.len; i < name.len; i++)
		levels += name.data[i] == (uint8_t)separator;
	return levels;
}

static bool is_within(const struct imap_filter *filter, struct slice name,
		      char separator, size_t levels)
{
	for (size_t i = 0; i < filter->count; i++)
		if (levels_below(name, filter->names[i], separator) <= levels)
			return true;
	return false;
}

static bool has_prefix(struct slice name, const char *prefix)
{
	return prefix && slice_has_prefix(name, slice_str(prefix));
}

static bool is_personal(const struct imap_config *config, struct slice name)
{
	if (inbox_len(name, config->separator) > 0)
		return true;
	return config->prefix_personal[0] == '\0' &&
	       !has_prefix(name, config->prefix_others) &&
	       !has_prefix(name, config->prefix_shared);
}

bool imap_filter_matches(const struct imap_filter *filter,
			 const struct imap_config *config, struct slice name,
			 bool subscribed)
{
	switch (filter->kind) {
	case IMAP_FILTER_SELECTED:
	case IMAP_FILTER_SELECTED_DELAYED:
		break;
	case IMAP_FILTER_INBOXES:
	case IMAP_FILTER_PERSONAL:
		return is_personal(config, name);
	case IMAP_FILTER_SUBSCRIBED:
		return subscribed;
	case IMAP_FILTER_SUBTREE:
		return is_within(filter, name, config->separator, SIZE_MAX - 1);
	case IMAP_FILTER_SUBTREE_ONE:
		return is_within(filter, name, config->separator, 1);
	case IMAP_FILTER_MAILBOXES:
		return is_within(filter, name, config->separator, 0);
	}
	return false;
}
