/*
 * ACLs whose entries add up, as ours do. compare/dovecot_acl.c has Dovecot's.
 */
#include "server/migration/migrate/source_acl.h"

#define GROUP SLICE_LIT("group:")

void source_acl_fini(struct source_acl *acl)
{
	buf_fini(&acl->text);
	buf_fini(&acl->global);
	*acl = (struct source_acl){ 0 };
}

uint32_t source_acl_rights(struct slice letters, bool rfc4314)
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

void source_acl_put(struct source_acl *acl, const struct acl_entry *entry)
{
	struct buf changed = { 0 };

	if (entry->rights == 0)
		return;
	if (acl_check_identifier(entry->identifier) == ERR_NONE &&
	    acl_set(buf_slice(&acl->text), entry, ACL_ADD, &changed) ==
		    ERR_NONE)
		buf_set(&acl->text, buf_slice(&changed));
	else if (entry->negative)
		acl->wider = true;
	else
		acl->narrower = true;
	buf_fini(&changed);
}

void source_acl_add(struct source_acl *acl, const struct imap_granted *entry,
		    bool rfc4314)
{
	struct acl_entry ours = { .rights = source_acl_rights(entry->rights,
							      rfc4314) };
	struct slice name = entry->identifier;
	struct buf identifier = { 0 };

	ours.negative = slice_cut_prefix(&name, SLICE_LIT("-"));
	if (slice_eq(name, SLICE_LIT("administrators"))) {
		acl->had_administrators = true;
		acl->wider |= ours.negative;
		return;
	}
	if (slice_cut_prefix(&name, SLICE_LIT("$")) ||
	    slice_cut_prefix(&name, SLICE_LIT("group=")))
		buf_add_slice(&identifier, GROUP);
	else if (slice_eq(name, SLICE_LIT("authenticated")))
		name = SLICE_LIT("anyone");
	buf_add_slice(&identifier, name);
	ours.identifier = buf_slice(&identifier);
	source_acl_put(acl, &ours);
	buf_fini(&identifier);
}

void source_acl_add_cyrus(struct source_acl *acl,
			  const struct imap_granted *entry, bool rfc4314)
{
	struct acl_entry ours = {
		.identifier = entry->identifier,
		.rights = source_acl_rights(entry->rights, rfc4314),
	};

	ours.negative = slice_cut_prefix(&ours.identifier, SLICE_LIT("-"));
	source_acl_put(acl, &ours);
}

bool source_acl_is_reserved(struct slice user)
{
	return acl_is_word(user) || slice_has_prefix_nocase(user, GROUP);
}

void source_acl_correct(struct source_acl *acl,
			struct acl_correction *correction,
			struct slice corrected)
{
	if (correction->acl.len == 0)
		buf_set(&correction->original, buf_slice(&acl->text));
	buf_set(&correction->acl, corrected);
	buf_set(&acl->text, corrected);
}

void source_acl_apply_correction(struct source_acl *acl,
				 struct acl_correction *correction)
{
	if (!slice_eq(buf_slice(&acl->text), buf_slice(&correction->original)))
		buf_clear(&correction->acl);
	if (correction->acl.len > 0)
		buf_set(&acl->text, buf_slice(&correction->acl));
}

void source_acl_drop_correction(struct source_acl *acl,
				struct acl_correction *correction)
{
	if (correction->acl.len > 0)
		buf_set(&acl->text, buf_slice(&correction->original));
	buf_fini(&correction->original);
	buf_fini(&correction->acl);
}

void source_acl_add_mupdate(struct source_acl *acl, struct slice list)
{
	while (list.len > 0) {
		struct imap_granted entry;

		entry.identifier = slice_cut(&list, '\t');
		entry.rights = slice_cut(&list, '\t');
		source_acl_add_cyrus(acl, &entry, false);
	}
}
