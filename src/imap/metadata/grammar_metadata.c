/*
 * GETMETADATA and SETMETADATA (RFC 5464 section 5), and the METADATA return
 * option of LIST (RFC 9590).
 */
#include "imap/grammar.h"
#include "imap/metadata/metadata.h"

static const char *check_bytes(struct slice name)
{
	if (name.len == 0 || name.data[0] != '/')
		return "An entry name begins with /";
	for (size_t i = 0; i < name.len; i++) {
		uint8_t byte = name.data[i];

		if (byte < ' ' || byte > '~' || byte == '*' || byte == '%')
			return "An entry name is printable ASCII without * "
			       "and %";
		if (byte == '/' &&
		    (i + 1 == name.len || name.data[i + 1] == '/'))
			return "An entry name has no empty component";
	}
	return NULL;
}

const char *imap_metadata_name(struct slice given, bool stored,
			       struct arena *arena, struct slice *name_r)
{
	const char *error = check_bytes(given);
	struct slice scope;
	struct slice rest;
	uint8_t *lower;

	if (error)
		return error;
	lower = arena_alloc(arena, given.len);
	for (size_t i = 0; i < given.len; i++)
		lower[i] = given.data[i] >= 'A' && given.data[i] <= 'Z'
				   ? (uint8_t)(given.data[i] - 'A' + 'a')
				   : given.data[i];
	*name_r = slice_of(lower, given.len);
	rest = slice_from(*name_r, 1);
	scope = slice_cut(&rest, '/');
	if (!slice_eq(scope, SLICE_LIT("private")) &&
	    !slice_eq(scope, SLICE_LIT("shared")))
		return "An entry name begins with /private or /shared";
	if (stored && (rest.len == 0 || slice_eq(rest, SLICE_LIT("vendor"))))
		return "The entry name is incomplete";
	return NULL;
}

/* Adds an entry without a value; NULL: an error. */
static struct imap_metadata_entry *
add_entry(struct imap_scan *scan, bool stored, struct imap_vec *entries)
{
	struct imap_metadata_entry *entry = imap_scan_add(
		scan, entries, sizeof(*entry), IMAP_METADATA_ENTRIES_MAX);
	struct slice given;
	const char *error;

	if (!entry || !imap_scan_astring(scan, &given))
		return NULL;
	error = imap_metadata_name(given, stored, scan->arena, &entry->name);
	if (!error)
		return entry;
	(void)imap_scan_fail(scan, error);
	return NULL;
}

/* ---- reading ---- */

/* The examples of the RFC also have several names without parentheses. */
bool imap_grammar_metadata_names(struct imap_scan *scan,
				 struct imap_metadata *args)
{
	bool enclosed = imap_scan_try(scan, '(');
	struct imap_vec entries = { 0 };

	do {
		if (!add_entry(scan, false, &entries))
			return false;
	} while (imap_scan_try(scan, ' '));
	args->entries = entries.items;
	args->count = entries.count;
	return !enclosed || imap_scan_close(scan);
}

static bool get_option(struct imap_scan *scan, struct imap_metadata *args)
{
	uint64_t depth = 0;

	if (imap_scan_try_word(scan, "MAXSIZE")) {
		args->has_max_size = true;
		return imap_scan_sp(scan) &&
		       imap_scan_number(scan, 0, UINT32_MAX, &args->max_size);
	}
	if (!imap_scan_try_word(scan, "DEPTH"))
		return imap_scan_fail(scan, "Unknown option");
	if (!imap_scan_sp(scan))
		return false;
	if (imap_scan_try_word(scan, "INFINITY"))
		depth = UINT32_MAX;
	else if (!imap_scan_number(scan, 0, 1, &depth))
		return false;
	args->depth = (uint32_t)depth;
	return true;
}

/* A list of entry names begins with "/", a quote or a literal. */
static bool at_options(const struct imap_scan *scan)
{
	struct imap_scan ahead = *scan;

	return imap_scan_try(&ahead, '(') && imap_scan_word(&ahead).len > 0;
}

/* With the space behind them; there may be none. */
static bool get_options(struct imap_scan *scan, struct imap_metadata *args)
{
	if (!at_options(scan))
		return true;
	scan->pos++;
	do {
		if (!get_option(scan, args))
			return false;
	} while (imap_scan_try(scan, ' '));
	return imap_scan_close(scan) && imap_scan_sp(scan);
}

/* Dovecot and Cyrus take an empty list after the names. */
static bool empty_tail(struct imap_scan *scan)
{
	return !imap_scan_try(scan, ' ') ||
	       (imap_scan_try(scan, '(') && imap_scan_try(scan, ')')) ||
	       imap_scan_fail(scan, "Unexpected text after the command");
}

/* The RFC's grammar has the options before the mailbox, its examples after. */
bool imap_grammar_getmetadata(struct imap_scan *scan,
			      struct imap_command *command)
{
	struct imap_metadata *args = &command->metadata;

	return imap_scan_sp(scan) && get_options(scan, args) &&
	       imap_scan_mailbox(scan, &args->mailbox) && imap_scan_sp(scan) &&
	       get_options(scan, args) &&
	       imap_grammar_metadata_names(scan, args) && empty_tail(scan);
}

/* ---- writing ---- */

static bool value(struct imap_scan *scan, struct slice *value_r)
{
	if (imap_scan_try(scan, '~') && imap_scan_peek(scan) != '{')
		return imap_scan_fail(scan, "Literal expected");
	return imap_scan_nstring(scan, value_r);
}

bool imap_grammar_setmetadata(struct imap_scan *scan,
			      struct imap_command *command)
{
	struct imap_metadata *args = &command->metadata;
	struct imap_vec entries = { 0 };

	if (!imap_scan_sp(scan) || !imap_scan_mailbox(scan, &args->mailbox) ||
	    !imap_scan_open(scan))
		return false;
	do {
		struct imap_metadata_entry *entry =
			add_entry(scan, true, &entries);

		if (!entry || !imap_scan_sp(scan) ||
		    !value(scan, &entry->value))
			return false;
	} while (imap_scan_try(scan, ' '));
	args->entries = entries.items;
	args->count = entries.count;
	return imap_scan_close(scan);
}
