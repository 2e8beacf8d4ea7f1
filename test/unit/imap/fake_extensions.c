/*
 * The fake port's answers for METADATA and for the URLs of CATENATE.
 */
#include "fake_extensions.h"

#include "imap/append/url.h"
#include "imap/metadata/metadata.h"

struct fake_entry {
	struct fake_entry *next;      /* in the order of names */
	uint64_t mailbox;             /* 0: the server */
	const struct fake_user *user; /* NULL: shared */
	struct imap_metadata_entry entry;
};

/* ---- METADATA ---- */

/* *mailbox_r is NULL for the server. */
static enum err find_annotated(struct fake_port *port, struct slice name,
			       struct fake_mailbox **mailbox_r)
{
	*mailbox_r = NULL;
	if (name.len == 0)
		return ERR_NONE;
	*mailbox_r = fake_mailbox_find(port->store, port->user, name);
	if (!*mailbox_r)
		return ERR_NOTFOUND;
	return fake_rights(*mailbox_r, port->user) & IMAP_RIGHT_READ
		       ? ERR_NONE
		       : ERR_DENIED;
}

static bool is_visible(const struct fake_port *port,
		       const struct fake_entry *entry,
		       const struct fake_mailbox *mailbox)
{
	return entry->mailbox == (mailbox ? mailbox->id : 0) &&
	       entry->entry.value.data &&
	       (!entry->user || entry->user == port->user);
}

static enum err get_metadata(struct fake_port *port,
			     struct imap_ask_get_metadata *ask)
{
	struct fake_mailbox *mailbox;
	enum err err = find_annotated(port, ask->name, &mailbox);
	size_t most = 1;

	if (err)
		return err;
	for (struct fake_entry *it = port->store->entries; it; it = it->next)
		most++;
	ask->entries =
		arena_zalloc(ask->ask.arena, most, sizeof(*ask->entries));
	for (struct fake_entry *it = port->store->entries; it; it = it->next)
		if (is_visible(port, it, mailbox))
			ask->entries[ask->count++] = it->entry;
	if (mailbox && mailbox->owner == port->user)
		ask->special_use = mailbox->special_use;
	return ERR_NONE;
}

static void set_entry(struct fake_port *port,
		      const struct fake_mailbox *mailbox,
		      const struct imap_metadata_entry *given)
{
	struct arena *arena = &port->store->arena;
	struct fake_entry **at = &port->store->entries;
	struct fake_entry *entry = ARENA_NEW(arena, struct fake_entry);

	for (; *at && slice_cmp((*at)->entry.name, given->name) <= 0;
	     at = &(*at)->next)
		if (is_visible(port, *at, mailbox) &&
		    slice_eq((*at)->entry.name, given->name))
			(*at)->entry.value = SLICE_NONE;
	entry->next = *at;
	entry->mailbox = mailbox ? mailbox->id : 0;
	entry->user = imap_metadata_is_private(given->name) ? port->user : NULL;
	entry->entry.name = arena_slice(arena, given->name);
	if (given->value.data)
		entry->entry.value = given->value.len
					     ? arena_slice(arena, given->value)
					     : SLICE_LIT("");
	*at = entry;
}

static enum err set_metadata(struct fake_port *port,
			     struct imap_ask_set_metadata *ask)
{
	struct fake_mailbox *mailbox;
	enum err err = find_annotated(port, ask->name, &mailbox);

	if (err)
		return err;
	if (ask->sets_use && (!mailbox || mailbox->owner != port->user))
		return ERR_CANNOT;
	if (ask->sets_use)
		mailbox->special_use = ask->special_use;
	for (size_t i = 0; i < ask->count; i++)
		set_entry(port, mailbox, &ask->entries[i]);
	return ERR_NONE;
}

/* ---- URLs ---- */

static enum err locate(struct fake_port *port, struct imap_ask_locate *ask)
{
	struct fake_mailbox *mailbox =
		ask->name.len
			? fake_mailbox_find(port->store, port->user, ask->name)
			: port->watcher.mailbox;
	const struct fake_message *message;

	if (!mailbox)
		return ERR_NOTFOUND;
	if (!(fake_rights(mailbox, port->user) & IMAP_RIGHT_READ))
		return ERR_DENIED;
	if (ask->uidvalidity && ask->uidvalidity != mailbox->uidvalidity)
		return ERR_STALE;
	message = fake_message_find(mailbox, ask->uid);
	if (!message)
		return ERR_EXPUNGED;
	ask->found.body = message->body->hash;
	return mail_section_find(mime_parse(buf_slice(&message->body->octets),
					    ask->ask.arena),
				 ask->part, ask->depth, ask->section,
				 &ask->found.range, NULL)
		       ? ERR_INVALID
		       : ERR_NONE;
}

static enum err read_stretch(struct fake_port *port,
			     struct imap_ask_stretch *ask)
{
	const struct fake_body *body =
		fake_body_find(port->store, &ask->stretch.body);

	ask->bytes = slice_of(body->octets.data + ask->stretch.range.offset,
			      ask->stretch.range.len);
	return body->err;
}

#define ASK(type) container_of(ask, struct type, ask)

enum err fake_extension(struct fake_port *port, struct imap_ask *ask)
{
	if (ask->kind == IMAP_ASK_GET_METADATA)
		return get_metadata(port, ASK(imap_ask_get_metadata));
	if (ask->kind == IMAP_ASK_SET_METADATA)
		return set_metadata(port, ASK(imap_ask_set_metadata));
	if (ask->kind == IMAP_ASK_LOCATE)
		return locate(port, ASK(imap_ask_locate));
	return read_stretch(port, ASK(imap_ask_stretch));
}
