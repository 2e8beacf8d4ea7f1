/*
 * ANNOTATE: its bytes, and its apply. Failures are refusals, before anything is
 * written.
 */
#include "cluster/directory/annotation/annotation_row.h"
#include "cluster/directory/annotation/shared_seen.h"
#include "cluster/directory/directory_codec.h"
#include "cluster/directory/secrets/secrets.h"
#include "cluster/directory/migration/migration.h"

/* ---- bytes ---- */

static void change_fields(struct codec *codec, struct annotation_change *change)
{
	codec_bool(codec, &change->is_private);
	codec_bool(codec, &change->removes);
	codec_bytes(codec, &change->name, ANNOTATION_NAME_MAX);
	if (change->name.len == 0 ||
	    memchr(change->name.data, 0, change->name.len))
		codec_fail(codec, ERR_INVALID);
	if (!change->removes)
		codec_bytes(codec, &change->value, ANNOTATION_VALUE_MAX);
}

enum err annotation_change_add(const struct annotation_change *change,
			       struct buf *changes)
{
	struct annotation_change fields = *change;
	struct codec codec = codec_encoder(changes, COMMAND_MAX);

	if (!change->removes && change->value.len > ANNOTATION_VALUE_MAX)
		return ERR_TOO_BIG;
	change_fields(&codec, &fields);
	return codec_end(&codec);
}

bool annotation_change_next(struct slice *changes,
			    struct annotation_change *change_r)
{
	struct codec codec = codec_decoder(*changes, NULL);

	*change_r = (struct annotation_change){ 0 };
	if (changes->len == 0)
		return false;
	change_fields(&codec, change_r);
	if (codec.err != ERR_NONE || codec.in.bad)
		return false;
	*changes = codec.in.rest;
	return true;
}

static enum err check_changes(const struct directory_annotate *command)
{
	struct slice rest = command->changes;
	struct annotation_change change;
	unsigned count = 0;

	while (annotation_change_next(&rest, &change)) {
		if (++count > ANNOTATION_CHANGES_MAX)
			return ERR_LIMIT;
		if (change.is_private && command->user_id == 0)
			return ERR_INVALID;
	}
	return rest.len > 0 ? ERR_SYNTAX : ERR_NONE;
}

/* Values are users' data, so only their sizes are shown. */
static void print_changes(struct buf *json, struct slice changes)
{
	struct annotation_change change;

	json_array_begin(json, "changes");
	while (annotation_change_next(&changes, &change)) {
		json_object_begin(json, NULL);
		json_text(json, change.removes ? "remove" : "set", change.name);
		json_number(json, "size", change.value.len);
		json_object_end(json);
	}
	json_array_end(json);
}

void directory_annotate_fields(struct codec *codec,
			       struct directory_annotate *command)
{
	codec_var64(shown_as(codec, "mailbox"), &command->mailbox);
	codec_var64(codec, &command->user_id);
	if (command->user_id != 0)
		user_name_field(codec, &command->user);
	codec_bytes(codec, &command->changes, COMMAND_MAX);
	codec_fail(codec, check_changes(command));
	codec_bool(codec, &command->sets_use);
	if (command->sets_use)
		codec_bits(codec, &command->special_use,
			   (1u << DIRECTORY_USES) - 1);
	codec_var64(codec, &command->migration);
	if (command->migration != 0)
		any_name_field(codec, &command->staged_name);
	codec_show_text(codec, "user", command->user);
	if (codec->json)
		print_changes(codec->json, command->changes);
}

bool annotation_only_removes(struct slice body)
{
	struct directory_annotate command;
	struct annotation_change change;

	if (directory_annotate_decode(body, &command) != ERR_NONE)
		return false;
	while (annotation_change_next(&command.changes, &change))
		if (!change.removes)
			return false;
	return true;
}

/* ---- apply ---- */

struct annotating {
	struct directory_annotate command;
	struct annotation_change
		*changes; /* in the arena; one for each entry */
	unsigned count;
};

/* How a scope, or a writer's total, grows or shrinks. */
struct growth {
	int64_t count;
	int64_t bytes;
};

static void take_changes(struct directory_apply *a, struct annotating *n)
{
	struct slice rest = n->command.changes;
	struct annotation_change change;

	n->changes = arena_zalloc(a->arena, ANNOTATION_CHANGES_MAX,
				  sizeof(*n->changes));
	while (annotation_change_next(&rest, &change)) {
		unsigned at = 0;

		while (at < n->count &&
		       (n->changes[at].is_private != change.is_private ||
			!slice_eq(n->changes[at].name, change.name)))
			at++;
		n->changes[at] = change;
		n->count += at == n->count;
	}
}

static struct annotation entry_of(const struct annotating *n, unsigned i)
{
	const struct annotation_change *change = &n->changes[i];

	return (struct annotation){
		.mailbox = n->command.mailbox,
		.user = change->is_private ? n->command.user_id
					   : ANNOTATION_SHARED,
		.name = change->name,
		.value = change->value,
		.writer = n->command.user_id,
	};
}

static void grow(struct growth *growth, const struct annotation *entry,
		 int64_t sign)
{
	growth->count += sign;
	growth->bytes += sign * (int64_t)(entry->name.len + entry->value.len);
}

static bool scope_takes(struct store_txn *txn, uint64_t mailbox, uint64_t user,
			struct growth growth)
{
	struct growth after = growth;
	struct directory_walk walk;
	struct annotation entry;

	if (growth.count <= 0 && growth.bytes <= 0)
		return true;
	annotation_walk(&walk, txn, mailbox, user, SLICE_NONE);
	while (annotation_next(&walk, &entry))
		grow(&after, &entry, 1);
	directory_walk_end(&walk);
	return (growth.count <= 0 ||
		after.count <= ANNOTATION_SCOPE_COUNT_MAX) &&
	       (growth.bytes <= 0 || after.bytes <= ANNOTATION_SCOPE_BYTES_MAX);
}

static enum err look_at_limits(struct store_txn *txn,
			       const struct annotating *n)
{
	const struct directory_annotate *command = &n->command;
	struct growth scopes[2] = { { 0, 0 }, { 0, 0 } }; /* shared, private */
	struct growth own = { 0, 0 };
	int64_t cost;

	for (unsigned i = 0; i < n->count; i++) {
		struct growth *scope = &scopes[n->changes[i].is_private];
		struct annotation entry = entry_of(n, i);
		struct annotation old;

		if (annotation_row_find(txn, &entry, &old)) {
			grow(scope, &old, -1);
			if (old.writer == entry.writer)
				grow(&own, &old, -1);
		}
		if (!n->changes[i].removes) {
			grow(scope, &entry, 1);
			grow(&own, &entry, 1);
		}
	}
	if (!scope_takes(txn, command->mailbox, ANNOTATION_SHARED, scopes[0]) ||
	    !scope_takes(txn, command->mailbox, command->user_id, scopes[1]))
		return ERR_LIMIT;
	cost = own.bytes + own.count * ANNOTATION_OVERHEAD;
	if (command->user_id != 0 && cost > 0 &&
	    annotation_written(txn, command->user_id) + (uint64_t)cost >
		    ANNOTATION_WRITER_BYTES_MAX)
		return ERR_OVERQUOTA;
	return ERR_NONE;
}

static enum err look_at_owners(struct store_txn *txn,
			       const struct directory_annotate *command)
{
	struct directory_staged staged;
	struct directory_user user;
	struct slice name;

	if (command->user_id != 0 &&
	    (!directory_user_find(txn, command->user, &user) ||
	     user.id != command->user_id))
		return ERR_STALE;
	if (command->mailbox == ANNOTATION_SERVER ||
	    directory_mailbox_name_of(txn, command->mailbox, &name))
		return ERR_NONE;
	if (command->migration != 0 &&
	    directory_staged_find(txn, command->migration, command->staged_name,
				  &staged) &&
	    staged.id == command->mailbox)
		return ERR_NONE;
	return ERR_NOTFOUND;
}

static void write_change(struct directory_apply *a, const struct annotating *n,
			 unsigned i)
{
	struct annotation entry = entry_of(n, i);
	struct store_key name = directory_number_key(entry.user);
	struct annotation old;
	bool found = annotation_row_find(a->txn, &entry, &old);
	bool differs = n->changes[i].removes
			       ? found
			       : !found || !slice_eq(old.value, entry.value);

	if (found && entry.user == ANNOTATION_SHARED &&
	    entry.mailbox == ANNOTATION_SERVER &&
	    slice_eq(entry.name, SLICE_LIT(ANNOTATION_PUSH_IDENTITY)) &&
	    !secret_is_lost(a->txn, old.value))
		return;
	if (n->changes[i].removes)
		annotation_row_del(a, &entry);
	else
		annotation_row_put(a, &entry);
	store_key_raw(&name, entry.name);
	if (differs)
		directory_event(a, DIRECTORY_EVENT_ANNOTATION, entry.mailbox,
				store_key_slice(&name));
	if (entry.user == ANNOTATION_SHARED &&
	    slice_eq(entry.name, SLICE_LIT(SHARED_SEEN_ENTRY))) {
		uint64_t intent = shared_seen_schedule(a, entry.mailbox);

		if (intent != 0)
			pack_var(&a->result->payload, intent);
	}
}

enum err directory_apply_annotate(struct directory_apply *a,
				  struct directory_annotate *command)
{
	struct annotating n = { .command = *command };
	enum err err = look_at_owners(a->txn, &n.command);

	if (!err) {
		take_changes(a, &n);
		err = look_at_limits(a->txn, &n);
	}
	/* The last check, as it writes if it succeeds. */
	if (err == ERR_NONE && n.command.sets_use)
		err = directory_use_replace(
			a, &(struct directory_set_use){
				   n.command.mailbox, n.command.special_use });
	if (err)
		return err;
	for (unsigned i = 0; i < n.count; i++)
		write_change(a, &n, i);
	return ERR_NONE;
}
