/*
 * Mailboxes of foreign servers, and who may speak for these (RFC 3656;
 * architecture.md 9).
 *
 * A backend of a Cyrus murder says what it has; its grant says for which
 * servers it may. Failures are refusals, before anything is written.
 */
#include "base/fault.h"
#include "base/panic.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/mailboxes/foreign_limits.h"
#include "cluster/directory/migration/migration.h"

/* ---- FOREIGN_PUT ---- */

struct putting {
	struct directory_foreign_put command;
	struct directory_grant grant;
	struct directory_mailbox old;
	bool found; /* the name has a record: `old` */
};

/* Is the old record of the server that speaks? */
static bool is_his(const struct putting *p)
{
	return slice_eq(directory_server_of(p->old.location),
			directory_server_of(p->command.location));
}

/* A name that nobody has: may a foreign server? */
static enum err look_at_new(struct directory_apply *a, struct slice name)
{
	struct directory_mailbox first;

	/* Its old server still has what was deleted or renamed here since. */
	if (directory_tree_was_migrated(a->txn, name))
		return ERR_CANNOT;
	return !names_is_personal(name) &&
			       directory_tree_first(a->txn, name, &first) &&
			       first.group != 0
		       ? ERR_CANNOT
		       : ERR_NONE;
}

/*
 * DEACTIVATE of what is reserved already is done, against RFC 3656 section 4.3:
 * a backend that has lost the answer says it again (Cyrus: xfer_mupdate). At a
 * NO it would give up the move and leave the mailbox reserved.
 */
static enum err look_at_old(const struct putting *p)
{
	enum directory_foreign_change change = p->command.change;
	bool active = p->old.state == DIRECTORY_ACTIVE;

	if (p->old.group != 0)
		return ERR_EXISTS;
	if (is_his(p))
		return ERR_NONE;
	if (change == DIRECTORY_FOREIGN_RESERVE)
		return !active && MUTANT("reserved_twice") ? ERR_NONE
							   : ERR_EXISTS;
	if (change == DIRECTORY_FOREIGN_ACTIVATE && !active)
		return ERR_NONE; /* so a mailbox moves (Cyrus: XFER) */
	return p->grant.authoritative ? ERR_NONE : ERR_EXISTS;
}

static enum err put_look(struct directory_apply *a, struct putting *p)
{
	const struct directory_foreign_put *command = &p->command;

	if (!directory_grant_find(a->txn, command->user, &p->grant) ||
	    !directory_grant_has(&p->grant,
				 directory_server_of(command->location)))
		return ERR_DENIED;
	p->found = directory_take_mailbox(a, command->name, &p->old);
	if (p->found)
		return look_at_old(p);
	if (command->change == DIRECTORY_FOREIGN_DEACTIVATE)
		return ERR_NOTFOUND;
	return look_at_new(a, command->name);
}

/* False: all was so. */
static bool put_write(struct directory_apply *a, const struct putting *p)
{
	const struct directory_foreign_put *command = &p->command;
	struct directory_mailbox mailbox = p->old;

	/* Who reserves what he uses already has it. */
	if (p->found && command->change == DIRECTORY_FOREIGN_RESERVE &&
	    p->old.state == DIRECTORY_ACTIVE && !MUTANT("activation_lost"))
		return false;
	mailbox.state = command->change == DIRECTORY_FOREIGN_ACTIVATE
				? DIRECTORY_ACTIVE
				: DIRECTORY_RESERVED;
	mailbox.location = command->location;
	mailbox.acl = command->acl;
	if (p->found && mailbox.state == p->old.state &&
	    slice_eq(mailbox.location, p->old.location) &&
	    slice_eq(mailbox.acl, p->old.acl))
		return false;
	mailbox.changed_index = a->at->index;
	if (p->found) {
		directory_mailbox_put(a->txn, a->scratch, &mailbox);
		directory_mailbox_changed(a, mailbox.name, mailbox.id);
		return true;
	}
	mailbox.name = command->name;
	mailbox.id = directory_new_id(a);
	directory_mailbox_insert(a, &mailbox);
	return true;
}

static void foreign_name(struct codec *codec, struct slice *name)
{
	codec_checked_bytes(codec, name, FOREIGN_NAME_MAX, foreign_name_check);
}

static void foreign_acl(struct codec *codec, struct slice *acl)
{
	codec_checked_bytes(codec, acl, FOREIGN_ACL_MAX, foreign_acl_check);
}

void directory_foreign_put_fields(struct codec *codec,
				  struct directory_foreign_put *command)
{
	static const char *const changes[] = {
		[DIRECTORY_FOREIGN_RESERVE] = "reserve",
		[DIRECTORY_FOREIGN_ACTIVATE] = "activate",
		[DIRECTORY_FOREIGN_DEACTIVATE] = "deactivate",
	};

	codec_show_word(codec, "change", changes, command->change);
	user_name_field(codec, &command->user);
	foreign_name(shown_as(codec, "name"), &command->name);
	codec_bytes(shown_as(codec, "location"), &command->location,
		    DIRECTORY_LOCATION_MAX);
	command->change =
		codec_enum(codec, command->change, DIRECTORY_FOREIGN_RESERVE,
			   DIRECTORY_FOREIGN_DEACTIVATE);
	if (command->change == DIRECTORY_FOREIGN_ACTIVATE)
		foreign_acl(codec, &command->acl);
	codec_show_text(codec, "by", command->user);
}

enum err directory_apply_foreign_put(struct directory_apply *a,
				     struct directory_foreign_put *command)
{
	struct putting p = { .command = *command };
	enum err err = put_look(a, &p);

	if (!err)
		(void)put_write(a, &p);
	return err;
}

/* ---- FOREIGN_DROP ---- */

void directory_foreign_drop_fields(struct codec *codec,
				   struct directory_foreign_drop *command)
{
	user_name_field(codec, &command->user);
	foreign_name(shown_as(codec, "name"), &command->name);
	codec_show_text(codec, "by", command->user);
}

enum err directory_apply_foreign_drop(struct directory_apply *a,
				      struct directory_foreign_drop *command)
{
	struct directory_mailbox mailbox;
	struct directory_grant grant;

	if (!directory_take_mailbox(a, command->name, &mailbox))
		return ERR_NOTFOUND;
	if (mailbox.group != 0 ||
	    !directory_grant_find(a->txn, command->user, &grant) ||
	    !directory_grant_has(&grant, directory_server_of(mailbox.location)))
		return ERR_DENIED;
	directory_mailbox_remove(a, &mailbox);
	return ERR_NONE;
}

/* ---- FOREIGN_LOAD ---- */

/* False: the name stays as it is. */
static bool load_row(struct directory_apply *a,
		     const struct directory_foreign_row *row, bool *changed_r)
{
	struct putting p = {
		.command = {
			.name = row->name,
			.location = row->location,
			.change = row->reserved ? DIRECTORY_FOREIGN_DEACTIVATE
						: DIRECTORY_FOREIGN_ACTIVATE,
			.acl = row->acl,
		},
		.grant = { .authoritative = true },
	};

	p.found = directory_take_mailbox(a, row->name, &p.old);
	*changed_r = false;
	if (row->gone) {
		*changed_r = p.found && p.old.group == 0;
		if (*changed_r)
			directory_mailbox_remove(a, &p.old);
		return !p.found || p.old.group == 0;
	}
	if ((p.found ? look_at_old(&p) : look_at_new(a, row->name)) != ERR_NONE)
		return false;
	*changed_r = put_write(a, &p);
	return true;
}

struct loading {
	struct directory_apply *apply;
	const struct directory_foreign_row *rows;
	struct directory_foreign_load_result result;
	uint8_t refused[DIRECTORY_LOAD_MAX / 8];
};

static void load_nth(struct loading *l, uint32_t n)
{
	bool changed;

	if (!load_row(l->apply, &l->rows[n], &changed)) {
		l->refused[n / 8] |= (uint8_t)(1u << n % 8);
		if (n / 8 >= l->result.refused.len)
			l->result.refused = slice_of(l->refused, n / 8 + 1);
	}
	l->result.changed += changed;
}

/*
 * Rows whose names rise. LMDB halves a full page, and what comes in order never
 * returns to the first half: all pages would stay half empty. So three in five
 * are written first, and the others fill the pages that these have left.
 */
static void load_run(struct loading *l, uint32_t first, uint32_t end)
{
	for (unsigned odd = 0; odd < 2; odd++)
		for (uint32_t n = first; n < end; n++)
			if (n % 5 % 2 == odd)
				load_nth(l, n);
}

static void foreign_row_fields(struct codec *codec,
			       struct directory_foreign_row *row)
{
	foreign_name(codec, &row->name);
	codec_bool(codec, &row->gone);
	if (row->gone)
		return;
	codec_bool(codec, &row->reserved);
	codec_bytes(codec, &row->location, DIRECTORY_LOCATION_MAX);
	if (!row->reserved)
		foreign_acl(codec, &row->acl);
}

enum err directory_foreign_row_add(const struct directory_foreign_row *row,
				   struct buf *rows)
{
	struct directory_foreign_row fields = *row;
	struct codec codec = codec_encoder(rows, COMMAND_MAX);

	foreign_row_fields(&codec, &fields);
	return codec_end(&codec);
}

bool directory_foreign_row_next(struct slice *rows,
				struct directory_foreign_row *row_r)
{
	struct codec codec = codec_decoder(*rows, NULL);

	*row_r = (struct directory_foreign_row){ 0 };
	foreign_row_fields(&codec, row_r);
	if (codec.err != ERR_NONE || !unpack_ok(&codec.in))
		return false;
	*rows = codec.in.rest;
	return true;
}

void directory_foreign_load_fields(struct codec *codec,
				   struct directory_foreign_load *command)
{
	struct slice rows;
	struct directory_foreign_row row;
	uint32_t count = 0;

	codec_var32(shown_as(codec, "names"), &command->count);
	codec_bytes(codec, &command->rows, COMMAND_MAX);
	rows = command->rows;
	while (count <= DIRECTORY_LOAD_MAX &&
	       directory_foreign_row_next(&rows, &row))
		count++;
	if (count > DIRECTORY_LOAD_MAX)
		codec_fail(codec, ERR_LIMIT);
	else if (count != command->count || rows.len > 0)
		codec_fail(codec, ERR_SYNTAX);
}

enum err directory_apply_foreign_load(struct directory_apply *a,
				      struct directory_foreign_load *command)
{
	struct loading l = { .apply = a };
	struct directory_foreign_row *rows;
	uint32_t first = 0;

	rows = arena_zalloc(a->arena, DIRECTORY_LOAD_MAX, sizeof(*rows));
	l.rows = rows;
	for (uint32_t n = 0; n < command->count; n++) {
		MUST(directory_foreign_row_next(&command->rows, &rows[n]));
		if (n > 0 && slice_cmp(rows[n - 1].name, rows[n].name) >= 0) {
			load_run(&l, first, n);
			first = n;
		}
	}
	load_run(&l, first, command->count);
	directory_foreign_load_result_encode(&l.result, &a->result->payload);
	return ERR_NONE;
}

/* ---- grants ---- */

void directory_grant_put_fields(struct codec *codec,
				struct directory_grant_put *command)
{
	user_name_field(shown_as(codec, "name"), &command->grant.user);
	directory_grant_fields(codec, &command->grant);
	codec_show_text(codec, "servers", command->grant.servers);
}

enum err directory_apply_grant_put(struct directory_apply *a,
				   struct directory_grant_put *command)
{
	struct directory_user user;

	if (!directory_user_find(a->txn, command->grant.user, &user))
		return ERR_NOTFOUND;
	directory_grant_row_put(a->txn, a->scratch, &command->grant);
	return ERR_NONE;
}

void directory_grant_drop_fields(struct codec *codec,
				 struct directory_grant_drop *command)
{
	user_name_field(shown_as(codec, "name"), &command->user);
}

enum err directory_apply_grant_drop(struct directory_apply *a,
				    struct directory_grant_drop *command)
{
	struct directory_grant grant;
	struct directory_user user;
	struct store_key key;

	if (!directory_grant_find(a->txn, command->user, &grant))
		return ERR_NOTFOUND;
	key = directory_name_key(command->user);
	store_del(a->txn, DIRECTORY_TABLE_GRANT, store_key_slice(&key));
	if (directory_user_find(a->txn, command->user, &user))
		directory_event(a, DIRECTORY_EVENT_USER, user.id, user.name);
	return ERR_NONE;
}
