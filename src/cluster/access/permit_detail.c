/*
 * The folders that the sender of a message may choose by `user+folder`.
 *
 * A message in Sent or Drafts looks as if the user had written it, and one in a
 * shared folder is read by people to whom it was not addressed. Junk, Trash and
 * Archive hold received mail, and spam filters choose `+Junk`.
 */
#include "cluster/access/permit.h"

#include "base/text/letter_case.h"
#include "cluster/directory/mailboxes/acl_lookup.h"

/* Many clients store no special use, and know these folders by name. */
static const char *const outgoing_names[] = {
	"Sent",
	"Sent Items",
	"Sent Messages",
	"Sent Mail",
	"sent-mail",
	"Drafts",
	"Draft",
	"Outbox",
	"Templates",
	"Gesendet",
	"Gesendete Elemente",
	"Gesendete Objekte",
	"Entwürfe",
	"Envoyés",
	"Éléments envoyés",
	"Messages envoyés",
	"Brouillons",
	"Enviados",
	"Elementos enviados",
	"Borradores",
	"Itens Enviados",
	"Rascunhos",
	"Posta inviata",
	"Bozze",
	"Verzonden",
	"Verzonden items",
	"Concepten",
};

/* A client that expects the separator "." makes a folder "INBOX.Sent". */
static struct slice last_part(struct slice name)
{
	struct slice leaf = names_leaf(name);

	while (slice_find(leaf, '^') < leaf.len)
		(void)slice_cut(&leaf, '^');
	return leaf;
}

static bool has_outgoing_name(struct slice name)
{
	for (; !names_is_root(name); (void)names_parent(name, &name))
		for (size_t i = 0; i < ARRAY_LEN(outgoing_names); i++)
			if (letter_case_eq(last_part(name),
					   slice_str(outgoing_names[i])))
				return true;
	return false;
}

static bool is_shared(struct store_txn *txn, struct access_site site,
		      const struct directory_mailbox *mailbox)
{
	struct slice acl = mailbox->acl;
	struct acl_entry entry;

	while (acl_next(&acl, &entry))
		if (!entry.negative && (entry.rights & ~(uint32_t)RIGHT_POST) &&
		    !slice_eq(entry.identifier, SLICE_LIT("owner")) &&
		    !names_is_owner(
			    mailbox->name,
			    acl_identifier_resolve(txn, entry.identifier,
						   site.default_domain)))
			return true;
	return false;
}

struct permit permit_for_detail(struct store_txn *txn,
				const struct actor *sender,
				const struct directory_mailbox *mailbox,
				uint8_t uses)
{
	struct permit permit = permit_for_mailbox(txn, sender, mailbox);

	if (names_is_personal(mailbox->name) &&
	    !(uses & (DIRECTORY_USE_SENT | DIRECTORY_USE_DRAFTS)) &&
	    !has_outgoing_name(mailbox->name) &&
	    !is_shared(txn, sender->site, mailbox))
		permit.acl_rights |= RIGHT_POST;
	return permit;
}
