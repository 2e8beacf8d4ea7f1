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

void directory_apply_foreign_put(struct directory_apply *a)
{
	struct putting p = { 0 };
	enum err err =
		directory_foreign_put_decode(a->command->body, &p.command);

	if (err == ERR_NONE)
		err = put_look(a, &p);
	if (err != ERR_NONE)
		directory_refuse(a, err);
	else
		(void)put_write(a, &p);
}

/* ---- FOREIGN_DROP ---- */

void directory_apply_foreign_drop(struct directory_apply *a)
{
	struct directory_foreign_drop command;
	struct directory_mailbox mailbox;
	struct directory_grant grant;
	enum err err =
		directory_foreign_drop_decode(a->command->body, &command);

	if (err == ERR_NONE &&
	    !directory_take_mailbox(a, command.name, &mailbox))
		err = ERR_NOTFOUND;
	if (err == ERR_NONE &&
	    (mailbox.group != 0 ||
	     !directory_grant_find(a->txn, command.user, &grant) ||
	     !directory_grant_has(&grant,
				  directory_server_of(mailbox.location))))
		err = ERR_DENIED;
	if (err != ERR_NONE)
		directory_refuse(a, err);
	else
		directory_mailbox_remove(a, &mailbox);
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

void directory_apply_foreign_load(struct directory_apply *a)
{
	struct directory_foreign_load command;
	struct loading l = { .apply = a };
	struct directory_foreign_row *rows;
	uint32_t first = 0;
	enum err err =
		directory_foreign_load_decode(a->command->body, &command);

	if (err != ERR_NONE) {
		directory_refuse(a, err);
		return;
	}
	rows = arena_zalloc(a->arena, DIRECTORY_LOAD_MAX, sizeof(*rows));
	l.rows = rows;
	for (uint32_t n = 0; n < command.count; n++) {
		MUST(directory_foreign_row_next(&command.rows, &rows[n]));
		if (n > 0 && slice_cmp(rows[n - 1].name, rows[n].name) >= 0) {
			load_run(&l, first, n);
			first = n;
		}
	}
	load_run(&l, first, command.count);
	directory_foreign_load_result_encode(&l.result, &a->result->payload);
}

/* ---- grants ---- */

void directory_apply_grant_put(struct directory_apply *a)
{
	struct directory_grant_put command;
	struct directory_user user;
	enum err err = directory_grant_put_decode(a->command->body, &command);

	if (err == ERR_NONE &&
	    !directory_user_find(a->txn, command.grant.user, &user))
		err = ERR_NOTFOUND;
	if (err != ERR_NONE)
		directory_refuse(a, err);
	else
		directory_grant_row_put(a->txn, a->scratch, &command.grant);
}

void directory_apply_grant_drop(struct directory_apply *a)
{
	struct directory_grant_drop command;
	struct directory_grant grant;
	struct directory_user user;
	struct store_key key;
	enum err err = directory_grant_drop_decode(a->command->body, &command);

	if (err == ERR_NONE &&
	    !directory_grant_find(a->txn, command.user, &grant))
		err = ERR_NOTFOUND;
	if (err != ERR_NONE) {
		directory_refuse(a, err);
		return;
	}
	key = directory_name_key(command.user);
	store_del(a->txn, DIRECTORY_TABLE_GRANT, store_key_slice(&key));
	if (directory_user_find(a->txn, command.user, &user))
		directory_event(a, DIRECTORY_EVENT_USER, user.id, user.name);
}
