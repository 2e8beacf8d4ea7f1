/*
 * Commands about mailboxes: SELECT, EXAMINE, CREATE, LIST, LSUB, STATUS,
 * SETQUOTA.
 */
#include "imap/grammar.h"

#include "base/attr.h"

/* ---- SELECT, EXAMINE (RFC 4466 section 2.4, RFC 7162) ---- */

/* A hint that the session does not need, so its order does not matter. */
static bool qresync_match(struct imap_scan *scan, struct imap_select *select)
{
	if (!imap_scan_octet(scan, '(', "List expected") ||
	    !imap_scan_set(scan, &select->match_seqs) || !imap_scan_sp(scan) ||
	    !imap_scan_set(scan, &select->match_uids) || !imap_scan_close(scan))
		return false;
	select->has_match = true;
	return true;
}

/* Known UIDs and match data: each may be absent. */
static bool qresync_optional(struct imap_scan *scan, struct imap_select *select)
{
	if (!imap_scan_try(scan, ' '))
		return true;
	if (imap_scan_peek(scan) != '(') {
		select->has_known_uids = true;
		if (!imap_scan_set(scan, &select->known_uids))
			return false;
		if (select->known_uids.saved)
			return imap_scan_fail(scan, "Bad UIDs of QRESYNC");
		if (!imap_scan_try(scan, ' '))
			return true;
	}
	return qresync_match(scan, select);
}

static bool select_qresync(struct imap_scan *scan, struct imap_select *select)
{
	uint64_t uidvalidity;

	/* Of two such parameters the last counts. */
	select->has_known_uids = false;
	if (!imap_scan_open(scan) ||
	    !imap_scan_number(scan, 0, UINT32_MAX, &uidvalidity) ||
	    !imap_scan_sp(scan) ||
	    !imap_scan_number(scan, 0, INT64_MAX, &select->modseq) ||
	    !qresync_optional(scan, select) || !imap_scan_close(scan))
		return false;
	select->qresync = true;
	select->uidvalidity = (uint32_t)uidvalidity;
	return true;
}

static bool select_param(struct imap_scan *scan, struct imap_select *select)
{
	if (imap_scan_try_word(scan, "CONDSTORE")) {
		select->condstore = true;
		return true;
	}
	if (imap_scan_try_word(scan, "QRESYNC"))
		return select_qresync(scan, select);
	return imap_scan_fail(scan, "Unknown parameter");
}

bool imap_grammar_select(struct imap_scan *scan, struct imap_command *command)
{
	struct imap_select *select = &command->select;

	if (!imap_scan_sp(scan) || !imap_scan_mailbox(scan, &select->mailbox))
		return false;
	if (imap_scan_at_end(scan))
		return true;
	if (!imap_scan_open(scan))
		return false;
	if (imap_scan_try(scan, ')'))
		return true;
	do {
		if (!select_param(scan, select))
			return false;
	} while (imap_scan_try(scan, ' '));
	return imap_scan_close(scan);
}

/* ---- CREATE (RFC 6154 section 3) ---- */

static bool create_use(struct imap_scan *scan, struct imap_create *create)
{
	const uint8_t *begin = scan->pos;
	struct slice atom;
	uint32_t use;

	if (!imap_scan_octet(scan, '\\', "Attribute expected") ||
	    !imap_scan_atom(scan, &atom))
		return false;
	use = imap_special_use_find(slice_of(begin, atom.len + 1));
	create->special_use |= use;
	create->unknown_use |= use == 0;
	return true;
}

static bool create_uses(struct imap_scan *scan, struct imap_create *create)
{
	if (!imap_scan_open(scan))
		return false;
	for (bool first = true; !imap_scan_try(scan, ')'); first = false)
		if (!imap_scan_gap(scan, first) || !create_use(scan, create))
			return false;
	return true;
}

bool imap_grammar_create(struct imap_scan *scan, struct imap_command *command)
{
	struct imap_create *create = &command->create;

	if (!imap_scan_sp(scan) || !imap_scan_mailbox(scan, &create->mailbox))
		return false;
	if (imap_scan_at_end(scan))
		return true;
	if (!imap_scan_open(scan))
		return false;
	if (imap_scan_try(scan, ')'))
		return true;
	do {
		if (!imap_scan_try_word(scan, "USE"))
			return imap_scan_fail(scan, "Unknown parameter");
		if (!create_uses(scan, create))
			return false;
	} while (imap_scan_try(scan, ' '));
	return imap_scan_close(scan);
}

/* ---- STATUS ---- */

/* "(MESSAGES UNSEEN)": one item at least. */
static bool status_items(struct imap_scan *scan, uint32_t *items_r)
{
	*items_r = 0;
	if (!imap_scan_open(scan))
		return false;
	do {
		uint32_t item = imap_status_item_find(imap_scan_word(scan));

		if (item == 0)
			return imap_scan_fail(scan, "Unknown status item");
		*items_r |= item;
	} while (imap_scan_try(scan, ' '));
	return imap_scan_close(scan);
}

bool imap_grammar_status(struct imap_scan *scan, struct imap_command *command)
{
	return imap_scan_sp(scan) &&
	       imap_scan_mailbox(scan, &command->status.mailbox) &&
	       status_items(scan, &command->status.items);
}

/* ---- SETQUOTA (RFC 9208 section 4.1.3) ---- */

static bool quota_resource(struct imap_scan *scan, struct imap_setquota *args)
{
	struct slice name;
	uint64_t limit;

	if (!imap_scan_atom(scan, &name) || !imap_scan_sp(scan) ||
	    !imap_scan_number(scan, 0, INT64_MAX, &limit))
		return false;
	if (slice_eq_nocase(name, SLICE_LIT("STORAGE"))) {
		args->has_storage = true;
		args->storage = limit;
	} else if (slice_eq_nocase(name, SLICE_LIT("MESSAGE"))) {
		args->has_messages = true;
		args->messages = limit;
	} else {
		args->unknown_resource = true;
	}
	return true;
}

bool imap_grammar_setquota(struct imap_scan *scan, struct imap_command *command)
{
	struct imap_setquota *args = &command->setquota;

	if (!imap_scan_sp(scan) || !imap_scan_mailbox(scan, &args->root) ||
	    !imap_scan_open(scan))
		return false;
	/* cyradm misplaces a space: "(STORAGE 100MESSAGE 5 )". */
	while (!imap_scan_try(scan, ')')) {
		if (!quota_resource(scan, args))
			return false;
		(void)imap_scan_try(scan, ' ');
	}
	return true;
}

/* ---- LIST (RFC 5258 section 6, RFC 5819, RFC 6154) ---- */

struct option {
	const char *name;
	uint32_t bit;
};

static const struct option select_options[] = {
	{ "SUBSCRIBED", IMAP_LIST_SUBSCRIBED },
	{ "REMOTE", IMAP_LIST_REMOTE },
	{ "RECURSIVEMATCH", IMAP_LIST_RECURSIVEMATCH },
	{ "SPECIAL-USE", IMAP_LIST_SPECIAL_USE },
};

static const struct option return_options[] = {
	{ "SUBSCRIBED", IMAP_LIST_RETURN_SUBSCRIBED },
	{ "CHILDREN", IMAP_LIST_RETURN_CHILDREN },
	{ "SPECIAL-USE", IMAP_LIST_RETURN_SPECIAL_USE },
	{ "STATUS", IMAP_LIST_RETURN_STATUS },
	{ "MYRIGHTS", IMAP_LIST_RETURN_MYRIGHTS },
	{ "METADATA", IMAP_LIST_RETURN_METADATA },
};

/* RFC 5258 section 3: an option that we do not know is a BAD. */
static bool list_option(struct imap_scan *scan, const struct option *options,
			size_t count, uint32_t *bit_r)
{
	struct slice name = imap_scan_word(scan);

	for (size_t i = 0; i < count; i++) {
		if (!slice_eq_nocase(name, slice_str(options[i].name)))
			continue;
		*bit_r = options[i].bit;
		return true;
	}
	return imap_scan_fail(scan, "Unknown option");
}

/* Behind the "(". */
static bool list_select(struct imap_scan *scan, struct imap_list *list)
{
	uint32_t option = 0;

	list->extended = true;
	for (bool first = true; !imap_scan_try(scan, ')'); first = false) {
		if (!imap_scan_gap(scan, first) ||
		    !list_option(scan, select_options,
				 ARRAY_LEN(select_options), &option))
			return false;
		list->select |= option;
	}
	/* Section 3.1: RECURSIVEMATCH needs an option to modify. */
	if ((list->select & IMAP_LIST_RECURSIVEMATCH) != 0 &&
	    (list->select & IMAP_LIST_SUBSCRIBED) == 0)
		return imap_scan_fail(scan, "RECURSIVEMATCH without option");
	return imap_scan_sp(scan);
}

static bool metadata_names(struct imap_scan *scan, struct imap_metadata *args)
{
	return imap_scan_sp(scan) &&
	       (imap_scan_peek(scan) == '(' ||
		imap_scan_fail(scan, "List expected")) &&
	       imap_grammar_metadata_names(scan, args);
}

static bool list_returns(struct imap_scan *scan, struct imap_list *list)
{
	uint32_t option = 0;

	list->extended = true;
	if (!imap_scan_sp(scan))
		return false;
	if (!imap_scan_try_word(scan, "RETURN"))
		return imap_scan_fail(scan, "RETURN expected");
	if (!imap_scan_open(scan))
		return false;
	for (bool first = true; !imap_scan_try(scan, ')'); first = false) {
		if (!imap_scan_gap(scan, first) ||
		    !list_option(scan, return_options,
				 ARRAY_LEN(return_options), &option))
			return false;
		list->returns |= option;
		if (option == IMAP_LIST_RETURN_STATUS &&
		    !status_items(scan, &list->status))
			return false;
		if (option == IMAP_LIST_RETURN_METADATA &&
		    !metadata_names(scan, &list->metadata))
			return false;
	}
	return true;
}

static bool list_pattern(struct imap_scan *scan, struct imap_vec *patterns)
{
	struct imap_mailbox *pattern = (struct imap_mailbox *)imap_scan_add(
		scan, patterns, sizeof(*pattern), IMAP_ARGS_MAX);

	return pattern != NULL && imap_scan_mailbox(scan, pattern);
}

/* One pattern, or several in parentheses. */
static bool list_patterns(struct imap_scan *scan, struct imap_list *list)
{
	struct imap_vec patterns = { 0 };

	if (!imap_scan_try(scan, '(')) {
		if (!list_pattern(scan, &patterns))
			return false;
	} else {
		list->extended = true;
		do {
			if (!list_pattern(scan, &patterns))
				return false;
		} while (imap_scan_try(scan, ' '));
		if (!imap_scan_close(scan))
			return false;
	}
	list->patterns = (const struct imap_mailbox *)patterns.items;
	list->pattern_count = patterns.count;
	return true;
}

bool imap_grammar_list(struct imap_scan *scan, struct imap_command *command)
{
	struct imap_list *list = &command->list;

	if (!imap_scan_sp(scan))
		return false;
	if (imap_scan_try(scan, '(') && !list_select(scan, list))
		return false;
	if (!imap_scan_mailbox(scan, &list->reference) || !imap_scan_sp(scan) ||
	    !list_patterns(scan, list))
		return false;
	return imap_scan_at_end(scan) || list_returns(scan, list);
}

bool imap_grammar_lsub(struct imap_scan *scan, struct imap_command *command)
{
	struct imap_list *list = &command->list;
	struct imap_vec patterns = { 0 };

	if (!imap_scan_sp(scan) || !imap_scan_mailbox(scan, &list->reference) ||
	    !imap_scan_sp(scan) || !list_pattern(scan, &patterns))
		return false;
	list->patterns = (const struct imap_mailbox *)patterns.items;
	list->pattern_count = patterns.count;
	return true;
}
