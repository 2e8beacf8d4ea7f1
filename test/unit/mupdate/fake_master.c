/*
 * A sorted list of records; each knows when it changed last.
 */
#include "fake_master.h"

#include <stdio.h>

#include "base/mem.h"
#include "base/panic.h"
#include "../../support/drivers.h"

struct fake_record {
	struct fake_record *next;
	struct mupdate_record now;
	struct slice before; /* the location before the last change */
	uint64_t index;      /* of the last change */
};

void fake_master_init(struct fake_master *master)
{
	*master = (struct fake_master){ .chunk = MUPDATE_CHUNK_RECORDS };
}

void fake_master_fini(struct fake_master *master)
{
	arena_fini(&master->arena);
}

/* The place of the first record that is not before `name`. */
static struct fake_record **find_place(struct fake_master *master,
				       struct slice name)
{
	struct fake_record **place = &master->first;

	while (*place && slice_cmp((*place)->now.name, name) < 0)
		place = &(*place)->next;
	return place;
}

static const struct mupdate_record *find(struct fake_master *master,
					 struct slice name)
{
	static const struct mupdate_record gone = { .state = MUPDATE_GONE };
	const struct fake_record *record = *find_place(master, name);

	return record && slice_eq(record->now.name, name) ? &record->now
							  : &gone;
}

static void put(struct fake_master *master, enum mupdate_state state,
		struct slice name, struct slice location, struct slice acl)
{
	struct fake_record **place = find_place(master, name);
	struct fake_record *record = *place;

	if (!record || !slice_eq(record->now.name, name)) {
		record = ARENA_NEW(&master->arena, struct fake_record);
		record->next = *place;
		record->now.name = arena_slice(&master->arena, name);
		*place = record;
	}
	record->before = record->now.location;
	record->now.location = arena_slice(&master->arena, location);
	record->now.acl = arena_slice(&master->arena, acl);
	record->now.state = state;
	record->index = ++master->index;
}

enum err fake_master_write(struct fake_master *master, enum mupdate_write write,
			   struct slice name, struct slice location,
			   struct slice acl)
{
	const struct mupdate_record *old = find(master, name);
	enum mupdate_state state = old->state;

	switch (write) {
	case MUPDATE_RESERVE:
		if (state == MUPDATE_GONE)
			put(master, MUPDATE_RESERVED, name, location, acl);
		else if (!slice_eq(old->location, location))
			return ERR_EXISTS;
		return ERR_NONE;
	case MUPDATE_ACTIVATE:
		put(master, MUPDATE_ACTIVE, name, location, acl);
		return ERR_NONE;
	case MUPDATE_DEACTIVATE:
		if (state == MUPDATE_GONE)
			return ERR_NOTFOUND;
		put(master, MUPDATE_RESERVED, name, location, acl);
		return ERR_NONE;
	case MUPDATE_DELETE:
		if (state == MUPDATE_GONE)
			return ERR_NOTFOUND;
		put(master, MUPDATE_GONE, name, SLICE_NONE, SLICE_NONE);
		return ERR_NONE;
	}
	PANIC("write %d", (int)write);
}

static const struct fake_record *skip_gone(const struct fake_record *record)
{
	while (record && record->now.state == MUPDATE_GONE)
		record = record->next;
	return record;
}

static bool is_same(const struct mupdate_record *a,
		    const struct mupdate_record *b)
{
	return a->state == b->state && slice_eq(a->name, b->name) &&
	       slice_eq(a->location, b->location) && slice_eq(a->acl, b->acl);
}

bool fake_master_same(const struct fake_master *a, const struct fake_master *b)
{
	const struct fake_record *one = skip_gone(a->first);
	const struct fake_record *two = skip_gone(b->first);

	while (one && two && is_same(&one->now, &two->now)) {
		one = skip_gone(one->next);
		two = skip_gone(two->next);
	}
	return !one && !two;
}

/* ---- answers ---- */

static bool matches(const struct mupdate_filter *filter, struct slice location)
{
	struct slice server = slice_first(location, slice_find(location, '!'));

	for (unsigned i = 0; i < filter->server_count; i++)
		if (slice_eq(server, filter->servers[i]))
			return true;
	return filter->server_count == 0 &&
	       slice_has_prefix(location, filter->prefix);
}

/* All records as they are now. */
static struct fake_record *copy_of(struct fake_master *master)
{
	struct fake_record *first = NULL;
	struct fake_record **place = &first;

	for (const struct fake_record *record = master->first; record;
	     record = record->next) {
		*place = ARENA_NEW(&master->arena, struct fake_record);
		**place = *record;
		place = &(*place)->next;
	}
	return first;
}

static void answer_list(struct fake_port *port, struct mupdate_ask_list *list)
{
	struct fake_master *master = port->master;
	struct mupdate_record *records =
		arena_zalloc(list->ask.arena, master->chunk, sizeof(*records));
	struct fake_record *record;
	size_t seen = 0;

	if (list->after.len == 0) {
		port->list = copy_of(master);
		port->index = master->index;
	}
	record = port->list;
	while (record && slice_cmp(record->now.name, list->after) <= 0)
		record = record->next;
	/* Those that do not match count too: a chunk may be empty. */
	for (; record && seen < master->chunk; record = record->next) {
		seen++;
		list->after = arena_slice(list->ask.arena, record->now.name);
		if (record->now.state != MUPDATE_GONE &&
		    matches(list->filter, record->now.location))
			records[list->count++] = record->now;
	}
	list->records = records;
	list->more = record != NULL;
	list->index = port->index;
}

/* The first one behind `index`; NULL: there is none. */
static const struct fake_record *next_change(const struct fake_master *master,
					     uint64_t index)
{
	const struct fake_record *next = NULL;

	for (const struct fake_record *record = master->first; record;
	     record = record->next)
		if (record->index > index &&
		    (!next || record->index < next->index))
			next = record;
	return next;
}

static void answer_changes(struct fake_master *master,
			   struct mupdate_ask_changes *changes)
{
	const struct fake_record *record = next_change(master, changes->index);
	struct mupdate_record *records = arena_zalloc(
		changes->ask.arena, master->chunk, sizeof(*records));

	if (changes->index < master->forgotten) {
		changes->ask.err = ERR_STALE;
		return;
	}
	for (size_t i = 0; record && i < master->chunk; i++) {
		changes->index = record->index;
		if (matches(changes->filter, record->now.location) ||
		    matches(changes->filter, record->before))
			records[changes->count++] = record->now;
		record = next_change(master, record->index);
	}
	changes->records = records;
	changes->more = record != NULL;
}

static void answer_keys(struct mupdate_ask_keys *keys)
{
	struct random_seeded random;

	random_seeded_init(&random, 1);
	if (slice_eq(keys->user, SLICE_LIT("murder")))
		MUST(auth_keys_make(&keys->keys, SLICE_LIT("pass"),
				    &random.random) == ERR_NONE);
	else
		auth_keys_fake(&keys->keys, SLICE_LIT("secret"), keys->user);
}

static enum err check_login(const struct auth_login *login)
{
	if (!login->proved && !slice_eq(login->password, SLICE_LIT("pass")))
		return ERR_AUTH;
	if (slice_eq(login->authcid, SLICE_LIT("john")))
		return ERR_DENIED;
	return slice_eq(login->authcid, SLICE_LIT("murder")) ? ERR_NONE
							     : ERR_AUTH;
}

static void answer(struct fake_port *port, struct mupdate_ask *ask)
{
	struct fake_master *master = port->master;
	struct mupdate_ask_write *write;
	struct mupdate_ask_find *found;
	const struct auth_login *login;

	switch (ask->kind) {
	case MUPDATE_ASK_KEYS:
		answer_keys(container_of(ask, struct mupdate_ask_keys, ask));
		break;
	case MUPDATE_ASK_LOGIN:
		login = container_of(ask, struct mupdate_ask_login, ask)->login;
		ask->err = check_login(login);
		if (ask->err)
			snprintf(port->refused, sizeof(port->refused),
				 "%.*s %s", SLICE_FMT(login->authcid),
				 err_name(ask->err));
		break;
	case MUPDATE_ASK_WRITE:
		write = container_of(ask, struct mupdate_ask_write, ask);
		ask->err = fake_master_write(master, write->write, write->name,
					     write->location, write->acl);
		break;
	case MUPDATE_ASK_FIND:
		found = container_of(ask, struct mupdate_ask_find, ask);
		found->record = *find(master, found->name);
		break;
	case MUPDATE_ASK_LIST:
		answer_list(port,
			    container_of(ask, struct mupdate_ask_list, ask));
		break;
	case MUPDATE_ASK_CHANGES:
		answer_changes(
			master,
			container_of(ask, struct mupdate_ask_changes, ask));
		break;
	}
}

/* ---- the port ---- */

static void port_ask(struct mupdate_port *port, struct mupdate_ask *ask)
{
	struct fake_port *fake = container_of(port, struct fake_port, port);

	MUST(!fake->asked);
	fake->asked = ask;
}

static void port_starttls(struct mupdate_port *port)
{
	container_of(port, struct fake_port, port)->starttls++;
}

static void port_compress(struct mupdate_port *port)
{
	container_of(port, struct fake_port, port)->compress++;
}

void fake_port_init(struct fake_port *port, struct fake_master *master)
{
	*port = (struct fake_port){
		.port = { .ask = port_ask,
			  .starttls = port_starttls,
			  .compress = port_compress },
		.master = master,
	};
}

void fake_port_answer(struct fake_port *port, struct mupdate_session *session,
		      uint64_t now_ms)
{
	struct mupdate_ask *ask = port->asked;

	port->asked = NULL;
	ask->err = port->fail;
	port->fail = ERR_NONE;
	if (!ask->err)
		answer(port, ask);
	mupdate_session_answer(session, now_ms, ask);
}
