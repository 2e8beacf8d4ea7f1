/*
 * Reads the arguments of NOTIFY.
 */
#include "imap/notify/request.h"

#include "base/panic.h"
#include "imap/grammar.h"

/* In the order of the bits of enum notify_event. */
static const char *const event_names[] = {
	"MessageNew",           "MessageExpunge",     "FlagChange",
	"MailboxName",          "SubscriptionChange", "MailboxMetadataChange",
	"ServerMetadataChange",
};

struct parse {
	struct imap_scan *scan;
	struct notify_request *request;
	struct imap_vec groups;
	bool has_selected;
	size_t names;
};

static bool is_selected(const struct imap_filter *filter)
{
	return filter->kind == IMAP_FILTER_SELECTED ||
	       filter->kind == IMAP_FILTER_SELECTED_DELAYED;
}

static bool parse_event(struct parse *parse, struct notify_group *group)
{
	struct imap_scan *scan = parse->scan;
	struct notify_request *request = parse->request;
	struct slice name;
	size_t bit;

	if (!imap_scan_atom(scan, &name))
		return false;
	bit = slice_index_nocase(name, event_names, ARRAY_LEN(event_names));
	group->events |= 1U << bit;
	if (1U << bit != NOTIFY_MESSAGE_NEW || scan->end - scan->pos < 2 ||
	    memcmp(scan->pos, " (", 2) != 0)
		return true;
	if (!is_selected(&group->filter))
		return imap_scan_fail(
			scan, "Only the selected mailbox takes fetch items");
	return imap_scan_sp(scan) &&
	       imap_grammar_fetch_items(scan, &request->items,
					&request->item_count);
}

static bool parse_events(struct parse *parse, struct notify_group *group)
{
	struct imap_scan *scan = parse->scan;

	if (imap_scan_try_word(scan, "NONE"))
		return true;
	if (!imap_scan_octet(scan, '(', "List of events or NONE expected"))
		return false;
	do {
		if (!parse_event(parse, group))
			return false;
	} while (imap_scan_try(scan, ' '));
	return imap_scan_close(scan);
}

/* RFC 5465 sections 5 and 6.1. An unsupported event gets a NO instead. */
static bool check_group(struct parse *parse, const struct notify_group *group)
{
	const uint32_t pair = NOTIFY_MESSAGE_NEW | NOTIFY_MESSAGE_EXPUNGE;
	struct imap_scan *scan = parse->scan;

	parse->names += group->filter.count;
	if (parse->names > NOTIFY_FILTER_NAMES_MAX)
		return imap_scan_fail(scan, "More than 1024 mailbox names");
	if (group->filter.kind == IMAP_FILTER_SUBTREE_ONE)
		return imap_scan_fail(scan, "Unknown mailbox specifier");
	if (is_selected(&group->filter) && parse->has_selected)
		return imap_scan_fail(scan,
				      "The selected mailbox is given twice");
	if (group->events & NOTIFY_UNSUPPORTED)
		return true;
	if ((group->events & NOTIFY_MESSAGE_EVENTS) &&
	    (group->events & pair) != pair)
		return imap_scan_fail(scan, "Message events need both "
					    "MessageNew and MessageExpunge");
	if (is_selected(&group->filter) &&
	    (group->events & ~(uint32_t)NOTIFY_MESSAGE_EVENTS))
		return imap_scan_fail(
			scan, "The selected mailbox takes only message events");
	return true;
}

static bool parse_group(struct parse *parse)
{
	struct imap_scan *scan = parse->scan;
	struct notify_request *request = parse->request;
	struct notify_group group = { .events = 0 };
	struct notify_group *added;

	if (!imap_scan_octet(scan, '(', "Event group expected") ||
	    !imap_scan_filter(scan, &group.filter) || !imap_scan_sp(scan) ||
	    !parse_events(parse, &group) || !imap_scan_close(scan) ||
	    !check_group(parse, &group))
		return false;
	if (is_selected(&group.filter)) {
		parse->has_selected = true;
		request->selected = group.events;
		request->delayed =
			group.filter.kind == IMAP_FILTER_SELECTED_DELAYED;
		request->events |= group.events & NOTIFY_UNSUPPORTED;
		return true;
	}
	added = imap_scan_add(scan, &parse->groups, sizeof(group),
			      NOTIFY_GROUPS_MAX);
	if (added == NULL)
		return false;
	*added = group;
	request->events |= group.events;
	return true;
}

bool imap_grammar_notify(struct imap_scan *scan, struct imap_command *command)
{
	struct parse parse = { .scan = scan,
			       .request = ARENA_NEW(scan->arena,
						    struct notify_request) };

	command->notify.request = parse.request;
	command->notify.text =
		slice_of(scan->pos, (size_t)(scan->end - scan->pos));
	if (!imap_scan_sp(scan))
		return false;
	command->notify.none = imap_scan_try_word(scan, "NONE");
	if (command->notify.none)
		return true;
	if (!imap_scan_try_word(scan, "SET"))
		return imap_scan_fail(scan, "SET or NONE expected");
	if (!imap_scan_sp(scan))
		return false;
	parse.request->status = imap_scan_try_word(scan, "STATUS");
	if (parse.request->status && !imap_scan_sp(scan))
		return false;
	do {
		if (!parse_group(&parse))
			return false;
	} while (imap_scan_try(scan, ' '));
	parse.request->groups = parse.groups.items;
	parse.request->group_count = parse.groups.count;
	return true;
}

const struct notify_request *
notify_request_copy(const struct imap_command *command, bool utf8,
		    struct arena *arena)
{
	struct slice text = arena_slice(arena, command->notify.text);
	struct imap_scan scan = { text.data, text.data + text.len, arena, NULL,
				  utf8 };
	struct imap_command copy = { .kind = IMAP_NOTIFY };
	bool parsed = imap_grammar_notify(&scan, &copy);

	MUST(parsed);
	return copy.notify.request;
}

uint32_t notify_events_of(const struct notify_request *request,
			  const struct imap_config *config, struct slice name,
			  bool subscribed)
{
	uint32_t events = 0;

	for (size_t i = 0; i < request->group_count; i++) {
		const struct notify_group *group = &request->groups[i];

		if (!imap_filter_matches(&group->filter, config, name,
					 subscribed))
			continue;
		if (group->events == 0)
			return 0;
		events |= group->events;
	}
	return events & ~(uint32_t)NOTIFY_SERVER_METADATA;
}

bool notify_reaches_others(const struct notify_request *request)
{
	for (size_t i = 0; i < request->group_count; i++) {
		enum imap_filter_kind kind = request->groups[i].filter.kind;

		if (kind != IMAP_FILTER_PERSONAL && kind != IMAP_FILTER_INBOXES)
			return true;
	}
	return false;
}

void notify_code_badevent(struct buf *out)
{
	for (size_t i = 0; i < ARRAY_LEN(event_names); i++)
		buf_printf(out, "%s%s", i == 0 ? "[BADEVENT (" : " ",
			   event_names[i]);
	buf_add_str(out, ")] ");
}
