/*
 * The last part of a pass: copies the METADATA entries (RFC 5464) of each
 * folder, and then the user's private entries of the server.
 *
 *   GETMETADATA -> the port stores what differs -> the next folder
 */
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/annotation/shared_seen.h"
#include "imap/metadata/metadata.h"
#include "imap/scan.h"
#include "node/settings/expire_settings.h"
#include "server/migration/migrate/pull_impl.h"

/* Dovecot 2.3 finds nothing below the server's "/private" itself. */
#define SERVER_NAMES \
	" (/private /private/comment /private/filters /private/vendor)"

/* The old server computes these, or keeps its own state in them. */
static bool is_servers_own(const struct pull *pull, struct slice name)
{
	static const char *const prefixes[] = {
		"/private/vendor/cmu/cyrus-imapd/",
		"/shared/vendor/cmu/cyrus-imapd/",
		"/private/vendor/vendor.dovecot/",
		"/shared/vendor/vendor.dovecot/",
	};

	if (pull_is_cyrus(pull) && slice_eq(name, SLICE_LIT(EXPIRE_ENTRY)))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
		if (slice_has_prefix(name, slice_str(prefixes[i])))
			return true;
	return slice_eq(name, SLICE_LIT(IMAP_METADATA_SPECIAL_USE));
}

/* A shared tree has no owner whose private entries could be read. */
static bool copies_private(const struct pull *pull)
{
	return names_is_personal(pull->config.top);
}

/* pull->folder is NULL for the server. */
static struct metadata_outcome *outcome_of(struct pull *pull)
{
	return pull->folder ? &pull->folder->metadata : &pull->server_metadata;
}

static bool has_metadata(const struct pull *pull)
{
	return pull->config.copies_metadata && pull_can(pull, "METADATA");
}

/* ---- the command ---- */

/* Patterns for the vendors whose names continue `start`, but not by `except`.
 */
static void add_vendors(struct buf *out, const char *start, char except)
{
	for (const char *c = "abcdefghijklmnopqrstuvwxyz0123456789"; *c; c++)
		if (*c != except)
			buf_printf(out, " \"/private/vendor/%s%c*\"", start,
				   *c);
}

/*
 * No pattern may match vendor/cmu/cyrus-imapd/freespace, not even below
 * /private. To compute that entry, a Cyrus process calls srand(time(NULL)).
 * Built without libuuid, as in Debian 12, it takes mailbox ids from rand(). Two
 * processes that were asked in the same second then give the same id to the
 * next mailboxes that they create, and these share their mail.
 *
 * Cyrus accepts LIST's wildcards in entry names, but has no way to exclude one.
 */
static void request_cyrus_server_entries(struct pull *pull)
{
	pull_command(pull, "GETMETADATA \"\" (\"/private/%\" \"/private/%/%\" "
			   "\"/private/%/%/%\" \"/private/filters/*\"");
	add_vendors(&pull->out, "", 'c');
	add_vendors(&pull->out, "c", 'm');
	pull_send(pull, ")");
}

static void request_entries(struct pull *pull)
{
	if (!has_metadata(pull)) {
		/* Each folder takes a round trip, so the stack stays flat. */
		pull_command(pull, "NOOP");
		pull_send(pull, "");
	} else if (pull->folder) {
		pull_command(pull, "GETMETADATA (DEPTH infinity) ");
		pull_add_string(pull, buf_slice(&pull->folder->raw));
		pull_send(pull, copies_private(pull) ? " (/private /shared)"
						     : " /shared");
	} else if (pull_is_cyrus(pull)) {
		request_cyrus_server_entries(pull);
	} else {
		pull_command(pull, "GETMETADATA (DEPTH infinity) \"\"");
		pull_send(pull, SERVER_NAMES);
	}
}

/* ---- the response ---- */

static void add_entry(struct pull *pull, struct slice given, struct slice value)
{
	struct annotation_change change = { .value = value };
	struct slice rest = buf_slice(&pull->entries);
	struct annotation_change other;
	unsigned count = 0;

	if (imap_metadata_name(given, true, &pull->reader.arena,
			       &change.name)) {
		outcome_of(pull)->lost = true;
		return;
	}
	change.is_private = imap_metadata_is_private(change.name);
	if (pull->folder && slice_eq(change.name, SLICE_LIT(SHARED_SEEN_ENTRY)))
		pull->folder->shares_seen |=
			slice_eq_nocase(value, SLICE_LIT("true"));
	if (is_servers_own(pull, change.name) ||
	    (change.is_private ? !copies_private(pull) : !pull->folder))
		return;
	for (; annotation_change_next(&rest, &other); count++)
		if (slice_eq(other.name, change.name))
			return;
	if (count == 2 * ANNOTATION_SCOPE_COUNT_MAX ||
	    annotation_change_add(&change, &pull->entries))
		outcome_of(pull)->lost = true;
}

/* Cyrus takes the name for a pattern, and answers for all that match. */
static bool is_about_folder(const struct pull *pull, struct slice name)
{
	struct slice raw =
		pull->folder ? buf_slice(&pull->folder->raw) : SLICE_NONE;

	return slice_eq(name, raw) || (slice_find(raw, '%') == raw.len &&
				       slice_find(raw, '*') == raw.len);
}

/* False: it is malformed. */
static bool take_entries(struct pull *pull, struct imap_scan *scan)
{
	struct imap_mailbox mailbox;
	struct slice value;
	struct slice name;

	if (!imap_scan_mailbox(scan, &mailbox) || !imap_scan_sp(scan))
		return false;
	/* Without a list it only announces a change. */
	if (!is_about_folder(pull, mailbox.raw) || !imap_scan_try(scan, '('))
		return true;
	for (bool first = true; !imap_scan_try(scan, ')'); first = false) {
		if (!imap_scan_gap(scan, first) ||
		    !imap_scan_astring(scan, &name) || !imap_scan_sp(scan))
			return false;
		(void)imap_scan_try(scan, '~');
		if (!imap_scan_nstring(scan, &value))
			return false;
		if (value.data)
			add_entry(pull, name, value);
	}
	return true;
}

static void take_response(struct pull *pull,
			  const struct imap_response *response)
{
	struct imap_scan scan = { .arena = &pull->reader.arena };

	if (!imap_response_is(response, "METADATA") || response->args.len == 0)
		return;
	scan.pos = response->args.data;
	scan.end = scan.pos + response->args.len;
	if (!take_entries(pull, &scan))
		outcome_of(pull)->lost = true;
}

/* ---- from folder to folder ---- */

static void read_next(struct pull *pull);

static void end_folder(struct pull *pull)
{
	buf_fini(&pull->entries);
	if (pull->folder)
		read_next(pull);
	else
		pull_end_pass(pull);
}

static void store(struct pull *pull)
{
	const struct folder *folder = pull->folder;
	enum err err = pull->port->annotate(
		pull->port, folder ? folder->staged.id : ANNOTATION_SERVER,
		folder ? buf_slice(&folder->name) : SLICE_NONE,
		buf_slice(&pull->entries));

	if (err == ERR_BUSY) {
		pull_await_store(pull, store);
		return;
	}
	outcome_of(pull)->lost |= err != ERR_NONE;
	end_folder(pull);
}

static void add_shared_seen(struct pull *pull)
{
	const struct annotation_change change = {
		.name = SLICE_LIT(SHARED_SEEN_ENTRY), .value = SLICE_LIT("true")
	};

	if (pull->folder && pull->folder->shares_seen &&
	    annotation_change_add(&change, &pull->entries))
		outcome_of(pull)->lost = true;
}

static void answered(struct pull *pull)
{
	add_shared_seen(pull);
	outcome_of(pull)->unreadable = pull->refused;
	if (pull->config.dry_run ||
	    (pull->refused && !(pull->folder && pull->folder->shares_seen)))
		end_folder(pull);
	else
		store(pull);
}

static bool is_copied(const struct pull *pull, const struct folder *folder)
{
	return folder->listed && folder->failures == 0 &&
	       (folder->staged.id != 0 || pull->config.dry_run);
}

static void read_next(struct pull *pull)
{
	do
		pull->folder = pull_folder_after(pull, pull->folder);
	while (pull->folder && !is_copied(pull, pull->folder));
	if (!pull->folder && (!copies_private(pull) || !has_metadata(pull))) {
		pull_end_pass(pull);
		return;
	}
	*outcome_of(pull) = (struct metadata_outcome){ 0 };
	buf_clear(&pull->entries);
	if (pull->folder)
		pull->folder->shares_seen =
			pull->config.shared_seen &&
			pull_folder_is_shared(pull, pull->folder);
	request_entries(pull);
	pull_await(pull, take_response, answered);
}

void pull_copy_metadata(struct pull *pull)
{
	pull->folder = NULL;
	if (has_metadata(pull) || pull->config.shared_seen)
		read_next(pull);
	else
		pull_end_pass(pull);
}
