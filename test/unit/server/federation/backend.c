#include "backend.h"

#include <criterion/criterion.h>

#include "base/panic.h"

/* A body's name is its number. */
static struct sha256 hash_of(unsigned body)
{
	return (struct sha256){ .octets = { (uint8_t)body } };
}

void backend_open(struct backend *backend, const char *name)
{
	dir_open_as(&backend->dir, name);
	backend->dir.m.commits = true;
	machine_commit(&backend->dir.m);
	group_open(&backend->mail);
	backend->mail.m.commits = true;
	machine_commit(&backend->mail.m);
	backend->stored = 0;
}

void backend_close(struct backend *backend)
{
	group_close(&backend->mail);
	dir_close(&backend->dir);
}

/* ---- people ---- */

void backend_append(struct backend *backend, const char *name, uint64_t bodies)
{
	struct mailgroup_message messages[BACKEND_BODIES];
	struct mailgroup_append append = {
		.target = group_target(dir_id(&backend->dir, name)),
		.user = 1,
		.messages = messages,
	};

	for (unsigned n = 0; n < BACKEND_BODIES; n++)
		if (bodies >> n & 1) {
			messages[append.count] = group_message(n, 0);
			messages[append.count++].hash = hash_of(n);
		}
	backend->stored |= bodies;
	if (append.count > 0)
		MUST(group_apply(&backend->mail,
				 mailgroup_append_encode(&append,
							 &backend->mail.m.body),
				 MAILGROUP_APPEND) == ERR_NONE);
}

void backend_create(struct backend *backend, const char *name, uint64_t bodies)
{
	MUST(dir_create(&backend->dir, name) == ERR_NONE);
	backend_append(backend, name, bodies);
}

struct search {
	uint8_t body;
	uint32_t uid;
};

static void find_uid(void *arg, const struct sha256 *hash, uint64_t mailbox,
		     uint32_t uid)
{
	struct search *search = arg;

	(void)mailbox;
	if (hash->octets[0] == search->body)
		search->uid = uid;
}

void backend_expunge(struct backend *backend, const char *name, unsigned body)
{
	uint64_t id = dir_id(&backend->dir, name);
	struct search search = { .body = (uint8_t)body };
	struct uidset expunged;
	struct buf uid = { 0 };

	mailgroup_bodies_from(machine_ask(&backend->mail.m), id, 1, find_uid,
			      &search);
	buf_add_u64(&uid, search.uid);
	MUST(group_expunge(&backend->mail, id, buf_cstr(&uid), false,
			   &expunged) == ERR_NONE);
	uidset_fini(&expunged);
	buf_fini(&uid);
}

void backend_delete(struct backend *backend, const char *name)
{
	MUST(dir_delete(&backend->dir, name, 0) == ERR_NONE);
}

enum err backend_quarantine(struct backend *backend, uint64_t id,
			    enum directory_quarantine_how how)
{
	const struct directory_quarantine command = { .id = id, .how = how };
	struct machine *m = &backend->dir.m;

	MUST(directory_quarantine_encode(&command, &m->body) == ERR_NONE);
	return machine_apply(m, DIRECTORY_QUARANTINE,
			     DIRECTORY_COMMAND_VERSION);
}

/* ---- time ---- */

/* As node/jobs/intents.c does it, some weeks later. */
static bool purge_next(struct backend *backend)
{
	struct machine *m = &backend->dir.m;
	struct directory_intent_step step = { .to = 1, .end = true };
	struct mailgroup_purge purge;
	struct directory_intent intent;
	struct directory_walk walk;
	bool found;

	directory_intent_walk(&walk, machine_ask(m), 0);
	found = directory_intent_next(&walk, &intent);
	directory_walk_end(&walk);
	if (!found)
		return false;
	MUST(intent.kind == DIRECTORY_INTENT_PURGE);
	while (directory_intent_next_id(&intent, &purge.mailbox)) {
		MUST(group_seal(&backend->mail, purge.mailbox) == ERR_NONE);
		MUST(group_apply(&backend->mail,
				 mailgroup_purge_encode(&purge,
							&backend->mail.m.body),
				 MAILGROUP_PURGE) == ERR_NONE);
	}
	step.id = intent.id;
	MUST(directory_intent_step_encode(&step, &m->body) == ERR_NONE);
	MUST(machine_apply(m, DIRECTORY_INTENT_STEP,
			   DIRECTORY_COMMAND_VERSION) == ERR_NONE);
	return true;
}

static void add_body(void *arg, const struct sha256 *hash, uint64_t mailbox,
		     uint32_t uid)
{
	uint64_t *bodies = arg;

	(void)mailbox;
	(void)uid;
	*bodies |= 1ull << hash->octets[0];
}

void backend_tidy(struct backend *backend)
{
	struct mailgroup_body_position position = { 0 };
	uint64_t named = 0;

	while (purge_next(backend))
		;
	while (mailgroup_bodies(machine_ask(&backend->mail.m), &position,
				BACKEND_BODIES, add_body, &named))
		;
	backend->stored &= named;
}

uint64_t backend_bodies(struct backend *backend, const char *name)
{
	uint64_t id = dir_id(&backend->dir, name);
	uint64_t named = 0;

	if (id != 0)
		mailgroup_bodies_from(machine_ask(&backend->mail.m), id, 1,
				      add_body, &named);
	return named & backend->stored;
}
