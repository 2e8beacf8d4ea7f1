/*
 * Courier's entries add up, as ours do. A response looks like this:
 *
 *   * LIST () "." "INBOX" (("ACL" (("owner" "acdilrsw")("-group=temps" "r"))))
 */
#include "server/migration/migrate/compare/courier_acl.h"

#include "cluster/directory/accounts/roster.h"
#include "imap/scan.h"

static bool scan_open(struct imap_scan *scan)
{
	imap_scan_skip_spaces(scan);
	return imap_scan_try(scan, '(');
}

/* From the end of the attributes to the first entry. */
static bool scan_head(struct imap_scan *scan, struct imap_mailbox *mailbox_r)
{
	struct slice word;

	if (!imap_scan_sp(scan) || !imap_scan_nstring(scan, &word) ||
	    !imap_scan_sp(scan) || !imap_scan_mailbox(scan, mailbox_r) ||
	    !scan_open(scan))
		return false;
	return scan_open(scan) && imap_scan_astring(scan, &word) &&
	       slice_eq_nocase(word, SLICE_LIT("ACL")) && scan_open(scan);
}

bool courier_acl_parse(const struct imap_response *response,
		       struct arena *arena, struct imap_acl_data *data_r)
{
	struct slice rest = response->args;
	struct imap_scan scan = { .arena = arena };
	struct imap_vec entries = { 0 };

	*data_r = (struct imap_acl_data){ 0 };
	(void)slice_cut(&rest, ')');
	if (rest.len == 0)
		return false;
	scan.pos = rest.data;
	scan.end = rest.data + rest.len;
	if (!scan_head(&scan, &data_r->mailbox))
		return false;
	while (scan_open(&scan)) {
		struct imap_granted *entry =
			imap_scan_add(&scan, &entries, sizeof(*entry),
				      IMAP_RESPONSE_ITEMS_MAX);

		if (!entry || !imap_scan_astring(&scan, &entry->identifier) ||
		    !imap_scan_sp(&scan) ||
		    !imap_scan_astring(&scan, &entry->rights) ||
		    !imap_scan_try(&scan, ')'))
			return false;
	}
	data_r->entries = entries.items;
	data_r->count = entries.count;
	return imap_scan_try(&scan, ')');
}

/* Deleting a folder is part of d in Courier, and of c in Cyrus. */
static uint32_t rights_of(struct slice letters)
{
	uint32_t rights = source_acl_rights(letters, true);

	if (slice_find(letters, 'c') < letters.len)
		rights |= RIGHT_CREATE;
	if (slice_find(letters, 'd') < letters.len)
		rights |= RIGHT_DELETE_MAILBOX | RIGHT_DELETE_MESSAGE |
			  RIGHT_EXPUNGE;
	return rights;
}

/* Appends nothing for the rest, such as "authuser", which matches no user. */
static void add_identifier(struct slice name, struct buf *out)
{
	struct slice value = name;
	struct slice kind = slice_cut(&value, '=');

	if (slice_eq(name, SLICE_LIT("anonymous")))
		buf_add_str(out, "anyone");
	else if (acl_is_word(name))
		buf_add_slice(out, name);
	else if (slice_eq(kind, SLICE_LIT("group")) && value.len > 0)
		buf_printf(out, ROSTER_GROUP_PREFIX "%.*s", SLICE_FMT(value));
	else if (slice_eq(kind, SLICE_LIT("user")) &&
		 !source_acl_is_reserved(value))
		buf_add_slice(out, value);
}

/*
 * Every folder has an entry for the administrators. As a group it would open
 * all mail to an LDAP group that happens to have this name.
 */
void courier_acl_translate(struct source_acl *acl,
			   const struct imap_acl_data *data)
{
	struct buf identifier = { 0 };

	for (size_t i = 0; i < data->count; i++) {
		struct slice name = data->entries[i].identifier;
		struct acl_entry entry = {
			.negative = slice_has_prefix(name, SLICE_LIT("-")),
			.rights = rights_of(data->entries[i].rights),
		};

		if (slice_eq(name, SLICE_LIT("administrators")) ||
		    slice_eq(name, SLICE_LIT("group=administrators"))) {
			acl->had_administrators = true;
			continue;
		}
		buf_clear(&identifier);
		add_identifier(slice_from(name, entry.negative), &identifier);
		entry.identifier = buf_slice(&identifier);
		source_acl_put(acl, &entry);
	}
	buf_fini(&identifier);
}
