/*
 * The commands that build on SEARCH: SORT and THREAD (RFC 5256, 5267, 5957),
 * ESEARCH (RFC 7377) and CANCELUPDATE (RFC 5267).
 */
#include "imap/grammar.h"
#include "imap/sort/mailbox_filter.h"

static const char *const key_names[SORT_KEYS] = {
	[SORT_SUBJECT] = "SUBJECT",
	[SORT_FROM] = "FROM",
	[SORT_TO] = "TO",
	[SORT_CC] = "CC",
	[SORT_DISPLAYFROM] = "DISPLAYFROM",
	[SORT_DISPLAYTO] = "DISPLAYTO",
	[SORT_DATE] = "DATE",
	[SORT_ARRIVAL] = "ARRIVAL",
	[SORT_SIZE] = "SIZE",
};

static bool scan_criterion(struct imap_scan *scan, struct sort_order *order)
{
	bool reverse = imap_scan_try_word(scan, "REVERSE");

	if (reverse && !imap_scan_sp(scan))
		return false;
	if (imap_scan_try_word(scan, "RELEVANCY"))
		return true; /* it is the same for all matches */
	for (enum sort_key key = 0; key < SORT_KEYS; key++) {
		if (!imap_scan_try_word(scan, key_names[key]))
			continue;
		sort_order_add(order, key, reverse);
		return true;
	}
	return imap_scan_fail(scan, "Unknown sort key");
}

bool imap_grammar_sort(struct imap_scan *scan, struct imap_command *command)
{
	struct imap_search_args *args = &command->search;

	args->order.method = SORT_BY_KEYS;
	if (!imap_scan_sp(scan) || !imap_grammar_returns(scan, args) ||
	    !imap_scan_octet(scan, '(', "List of sort keys expected"))
		return false;
	do {
		if (!scan_criterion(scan, &args->order))
			return false;
	} while (imap_scan_try(scan, ' '));
	if (!imap_scan_close(scan))
		return false;
	if (args->order.count == 0)
		sort_order_add(&args->order, SORT_ARRIVAL, true);
	imap_scan_skip_spaces(scan);
	return imap_grammar_keys(scan, true, args);
}

bool imap_grammar_thread(struct imap_scan *scan, struct imap_command *command)
{
	struct imap_search_args *args = &command->search;

	if (!imap_scan_sp(scan))
		return false;
	if (imap_scan_try_word(scan, "REFERENCES"))
		args->order.method = SORT_REFERENCES;
	else if (imap_scan_try_word(scan, "REFS"))
		args->order.method = SORT_REFS;
	else if (imap_scan_try_word(scan, "ORDEREDSUBJECT"))
		args->order.method = SORT_ORDEREDSUBJECT;
	else
		return imap_scan_fail(scan, "Unknown threading algorithm");
	return imap_scan_sp(scan) && imap_grammar_keys(scan, true, args);
}

/* After "IN". No scope option is defined, so any is an error. */
static bool scan_sources(struct imap_scan *scan, struct imap_search_args *args)
{
	struct imap_vec sources = { 0 };
	size_t names = 0;

	if (!imap_scan_open(scan))
		return false;
	do {
		struct imap_filter *filter = imap_scan_add(
			scan, &sources, sizeof(*filter), IMAP_ARGS_MAX);

		if (!filter || !imap_scan_filter(scan, filter))
			return false;
		if (filter->kind == IMAP_FILTER_SELECTED_DELAYED)
			return imap_scan_fail(scan,
					      "selected-delayed is for NOTIFY");
		names += filter->count;
		if (names > IMAP_ARGS_MAX)
			return imap_scan_fail(scan, "Too many mailbox names");
	} while (imap_scan_try(scan, ' '));
	args->sources = sources.items;
	args->source_count = sources.count;
	return imap_scan_close(scan) && imap_scan_sp(scan);
}

bool imap_grammar_esearch(struct imap_scan *scan, struct imap_command *command)
{
	static const struct imap_filter selected = {
		.kind = IMAP_FILTER_SELECTED
	};
	struct imap_search_args *args = &command->search;

	args->sources = &selected;
	args->source_count = 1;
	if (!imap_scan_sp(scan) ||
	    (imap_scan_try_word(scan, "IN") && !scan_sources(scan, args)) ||
	    !imap_grammar_returns(scan, args))
		return false;
	if (!args->has_return)
		args->returns = IMAP_SEARCH_ALL;
	args->has_return = true;
	return imap_grammar_keys(scan, false, args);
}

bool imap_grammar_cancelupdate(struct imap_scan *scan,
			       struct imap_command *command)
{
	struct imap_vec tags = { 0 };

	do {
		struct slice *tag =
			imap_scan_add(scan, &tags, sizeof(*tag), IMAP_ARGS_MAX);

		if (!tag || !imap_scan_sp(scan) ||
		    !imap_scan_astring(scan, tag))
			return false;
	} while (!imap_scan_at_end(scan));
	command->cancel.tags = tags.items;
	command->cancel.count = tags.count;
	return true;
}
