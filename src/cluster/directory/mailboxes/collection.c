/*
 * The names of collections, COLLECTION_CREATE and ACL_PUT (collection.h).
 */
#include "cluster/directory/mailboxes/collection.h"

#include "base/text/base64.h"
#include "cluster/directory/annotation/annotation_row.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/mailboxes/tree_bounds.h"
#include "cluster/directory/directory_codec.h"

/* ---- names ---- */

#define ESCAPE_LEN 3 /* "%21" */

void collection_add_mailbox(struct slice owner, enum names_collection kind,
			    struct slice name, struct buf *out)
{
	names_add_inbox(owner, out);
	buf_add_slice(out, names_collection_prefix(kind));
	for (size_t i = 0; i < name.len; i++) {
		uint8_t byte = name.data[i];

		if (byte == '.')
			buf_add_octet(out, '^');
		else if (byte == '^' || byte == '!' || byte == '%')
			buf_printf(out, "%%%02X", byte);
		else
			buf_add_octet(out, byte);
	}
}

void collection_add_name(struct slice mailbox, struct buf *out)
{
	struct slice rest = slice_from(mailbox, slice_find(mailbox, '/') + 1);

	while (rest.len > 0) {
		uint8_t byte = rest.data[0];
		bool escaped = byte == '%' && rest.len >= ESCAPE_LEN &&
			       !hex_decode(slice_of(rest.data + 1, 2), out);

		if (!escaped)
			buf_add_octet(out, byte == '^' ? '.' : byte);
		rest = slice_from(rest, escaped ? ESCAPE_LEN : 1);
	}
}

/* ---- bytes ---- */

static bool are_properties(struct slice changes)
{
	struct annotation_change change;

	while (annotation_change_next(&changes, &change))
		if (change.is_private || change.removes)
			return false;
	return changes.len == 0;
}

void directory_collection_create_fields(
	struct codec *codec, struct directory_collection_create *command)
{
	codec_bytes(shown_as(codec, "name"), &command->name, NAMES_MAILBOX_MAX);
	codec_bytes(codec, &command->properties, COMMAND_MAX);
	codec_added_flag(codec, &command->bounded);
	if (!codec->err)
		codec_fail(codec, names_check(command->name));
	if (!names_is_collection(command->name) ||
	    !are_properties(command->properties))
		codec_fail(codec, ERR_INVALID);
}

void directory_acl_put_fields(struct codec *codec,
			      struct directory_acl_put *command)
{
	codec_var64(shown_as(codec, "id"), &command->id);
	codec_bytes(shown_as(codec, "acl"), &command->acl, ACL_MAX);
	codec_added_flag(codec, &command->bounded);
	if (!codec->err)
		codec_fail(codec, acl_check(command->acl));
}

/* ---- COLLECTION_CREATE ---- */

bool collection_may_exist(struct store_txn *txn, struct slice owner)
{
	struct directory_backend backend;
	struct directory_mailbox inbox;
	struct buf name = { 0 };
	bool found;

	names_add_inbox(owner, &name);
	found = directory_mailbox_find(txn, buf_slice(&name), &inbox);
	buf_fini(&name);
	return found && directory_user_home(txn, owner, &backend) ==
				DIRECTORY_HOME_LOCAL;
}

static bool home_is_full(struct store_txn *txn, struct slice name)
{
	struct slice home = slice_first(name, slice_find(name, '/') + 1);
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	unsigned count = 0;

	directory_mailbox_walk(&walk, txn, home, home);
	while (count < COLLECTIONS_MAX &&
	       directory_mailbox_next(&walk, &mailbox))
		count++;
	directory_walk_end(&walk);
	return count == COLLECTIONS_MAX && name.len > home.len;
}

static enum err look_at_properties(struct store_txn *txn, struct slice changes,
				   uint64_t owner)
{
	struct annotation_change change;
	uint64_t count = 0;
	uint64_t bytes = 0;

	for (; annotation_change_next(&changes, &change); count++)
		bytes += change.name.len + change.value.len;
	if (count > ANNOTATION_SCOPE_COUNT_MAX ||
	    bytes > ANNOTATION_SCOPE_BYTES_MAX)
		return ERR_LIMIT;
	bytes += count * ANNOTATION_OVERHEAD;
	if (count > 0 && annotation_written(txn, owner) + bytes >
				 ANNOTATION_WRITER_BYTES_MAX)
		return ERR_OVERQUOTA;
	return ERR_NONE;
}

static enum err create_look(struct directory_apply *a,
			    const struct directory_collection_create *command,
			    struct directory_place *place_r)
{
	struct directory_mailbox other;
	enum err err;

	if (directory_mailbox_find(a->txn, command->name, &other))
		return ERR_EXISTS;
	err = directory_place_find(a, command->name, place_r);
	if (err)
		return err;
	if (place_r->group == 0 ||
	    !collection_may_exist(a->txn, place_r->user.name))
		return ERR_CANNOT;
	if (!directory_uidvalidity_left(a, 1) ||
	    place_r->user.mailboxes >= DIRECTORY_TREE_MAX ||
	    home_is_full(a->txn, command->name))
		return ERR_LIMIT;
	return look_at_properties(a->txn, command->properties,
				  place_r->user.id);
}

static void create_write(struct directory_apply *a,
			 const struct directory_collection_create *command,
			 struct directory_place *place)
{
	struct acl_entry owner = { place->user.name, false, RIGHTS_ALL };
	struct annotation entry = { .writer = place->user.id };
	struct slice changes = command->properties;
	struct annotation_change change;
	struct buf acl = { 0 };

	acl_add_entry(&owner, &acl);
	entry.mailbox =
		directory_mailbox_make(a, place, command->name, buf_slice(&acl))
			.id;
	buf_fini(&acl);
	place->user.mailboxes++;
	directory_user_put(a->txn, a->scratch, &place->user);
	while (annotation_change_next(&changes, &change)) {
		entry.name = change.name;
		entry.value = change.value;
		annotation_row_put(a, &entry);
	}
}

enum err
directory_apply_collection_create(struct directory_apply *a,
				  struct directory_collection_create *command)
{
	struct directory_place place;
	enum err err = create_look(a, command, &place);

	if (!err && command->bounded)
		err = tree_bounds_admit(
			a, (struct tree_growth){
				   .name = command->name,
				   .root = place.root,
				   .created = mailbox_weight(command->name.len,
							     SLICE_NONE) });
	if (!err)
		create_write(a, command, &place);
	return err;
}

/* ---- ACL_PUT ---- */

enum err directory_apply_acl_put(struct directory_apply *a,
				 struct directory_acl_put *command)
{
	struct directory_mailbox mailbox;
	enum err err = ERR_NONE;

	if (!directory_mailbox_find_id(a->txn, command->id, &mailbox))
		return ERR_NOTFOUND;
	directory_keep_mailbox(a, &mailbox);
	if (command->bounded)
		err = tree_bounds_admit_acl(a, &mailbox, command->acl);
	if (!err)
		directory_mailbox_set_acl(a, &mailbox, command->acl);
	return err;
}
