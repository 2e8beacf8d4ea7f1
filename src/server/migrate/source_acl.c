/*
 * Dovecot writes "$staff" for a group, "!$staff" for one whose rights override
 * all others, and "authenticated" for every user.
 */
#include "server/migrate/source_acl.h"

#include "cluster/directory/rights.h"

#define GROUP SLICE_LIT("group:")

void source_acl_fini(struct source_acl *acl)
{
	buf_fini(&acl->text);
	*acl = (struct source_acl){ 0 };
}

static uint32_t rights_of(struct slice letters, bool rfc4314)
{
	uint32_t all = 0;

	for (size_t i = 0; i < letters.len; i++) {
		uint8_t letter = letters.data[i];
		uint32_t one;

		if (rfc4314 && (letter == 'c' || letter == 'd'))
			continue;
		if (rights_of_text(slice_of(&letter, 1), &one))
			all |= one;
	}
	return all;
}

static bool cut_prefix(struct slice *text, struct slice prefix)
{
	if (!slice_has_prefix(*text, prefix))
		return false;
	*text = slice_from(*text, prefix.len);
	return true;
}

void source_acl_add(struct source_acl *acl, const struct imap_granted *entry,
		    bool rfc4314)
{
	struct acl_entry ours = { .rights = rights_of(entry->rights, rfc4314) };
	struct slice name = entry->identifier;
	struct buf identifier = { 0 };
	struct buf changed = { 0 };
	bool overrides;
	bool effective;

	ours.negative = cut_prefix(&name, SLICE_LIT("-"));
	overrides = cut_prefix(&name, SLICE_LIT("!$"));
	effective = !overrides && !cut_prefix(&name, SLICE_LIT("$")) &&
		    !cut_prefix(&name, GROUP);
	if (!effective)
		buf_add_slice(&identifier, GROUP);
	else if (slice_eq(name, SLICE_LIT("authenticated")))
		name = SLICE_LIT("anyone");
	buf_add_slice(&identifier, name);
	ours.identifier = buf_slice(&identifier);
	if (acl_check_identifier(ours.identifier) == ERR_NONE &&
	    acl_set(buf_slice(&acl->text), &ours, ACL_ADD, &changed) ==
		    ERR_NONE) {
		buf_clear(&acl->text);
		buf_add_slice(&acl->text, buf_slice(&changed));
	} else {
		effective = false;
	}
	acl->wider |= !effective && (ours.negative || overrides);
	acl->narrower |= !effective && !ours.negative;
	buf_fini(&identifier);
	buf_fini(&changed);
}

void source_acl_add_mupdate(struct source_acl *acl, struct slice list)
{
	while (list.len > 0) {
		struct imap_granted entry;

		entry.identifier = slice_cut(&list, '\t');
		entry.rights = slice_cut(&list, '\t');
		source_acl_add(acl, &entry, false);
	}
}
