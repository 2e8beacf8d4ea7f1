/*
 * Any bytes from an old server to the core of a migration, with a store that
 * never has anything. The core must keep to the rules of its port.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "cluster/directory/annotation/annotation.h"
#include "server/migration/migrate/pull.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct fake {
	struct pull_port port;
	struct pull *pull;
	struct mailgroup_adopt_result result;
	bool asked;
	bool writing;
	bool pass_done;
	bool failed;
};

static struct fake *fake_of(struct pull_port *port)
{
	return container_of(port, struct fake, port);
}

static void ask(struct pull_port *port)
{
	MUST(!fake_of(port)->asked && !fake_of(port)->writing);
	fake_of(port)->asked = true;
}

static void stage(struct pull_port *port, const struct directory_staged *staged)
{
	MUST(names_check(staged->name) == ERR_NONE);
	MUST(acl_check(staged->acl) == ERR_NONE);
	fake_of(port)->result.exists = 0;
	fake_of(port)->result.size = 0;
	ask(port);
}

static void sync_flags(struct pull_port *port,
		       struct mailgroup_adopt_sync *sync)
{
	uint32_t last = 0;

	for (size_t i = 0; i < sync->count; i++) {
		MUST(sync->messages[i].uid > last);
		last = sync->messages[i].uid;
		MUST(sync->first <= last && last <= sync->last);
		uidset_add(&fake_of(port)->result.missing, last, last);
	}
	ask(port);
}

static void mark(struct pull_port *port, struct mailgroup_adopt_mark *command)
{
	MUST(command->uidnext > 0);
	ask(port);
}

static void message_begin(struct pull_port *port, uint64_t mailbox)
{
	MUST(!fake_of(port)->writing && mailbox != 0);
	fake_of(port)->writing = true;
}

static void message_add(struct pull_port *port, struct slice bytes)
{
	MUST(fake_of(port)->writing);
	fake_of(port)->result.size += bytes.len;
}

static void message_end(struct pull_port *port,
			const struct adopt_message *message)
{
	MUST(fake_of(port)->writing);
	fake_of(port)->writing = false;
	fake_of(port)->result.exists += message != NULL;
}

static bool has_room(struct pull_port *port unused_arg)
{
	return true;
}

static enum err annotate(struct pull_port *port unused_arg,
			 uint64_t mailbox unused_arg,
			 struct slice name unused_arg, struct slice entries)
{
	struct annotation_change change;

	while (annotation_change_next(&entries, &change))
		MUST(change.name.data[0] == '/' && !change.removes);
	MUST(entries.len == 0);
	return ERR_NONE;
}

static bool known_acl(struct pull_port *port unused_arg,
		      struct slice name unused_arg, struct buf *acl unused_arg)
{
	return false;
}

static void pass_done(struct pull_port *port, const char *error)
{
	fake_of(port)->pass_done = true;
	fake_of(port)->failed = error != NULL;
}

/* Answers the port, and begins the next pass. */
static void run_driver(struct fake *fake)
{
	while (!fake->failed && (fake->asked || fake->pass_done)) {
		if (fake->asked) {
			fake->asked = false;
			pull_stored(fake->pull, 1, &fake->result);
		} else {
			fake->pass_done = false;
			(void)pull_report(fake->pull, NULL, NULL);
			pull_begin_pass(fake->pull);
		}
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct finding_set late = { 0 };
	struct pull_config config = {
		.top = SLICE_LIT("user.jane"),
		.user = SLICE_LIT("jane"),
		.accept_loss = true,
		/* A first line of "!" is harmless, and turns it on. */
		.copies_metadata = size > 0 && data[0] == '!',
		/* Likewise "!late". */
		.late = slice_has_prefix(slice_of(data, size),
					 SLICE_LIT("!late"))
				? &late
				: NULL,
		.message_max = 100,
	};
	struct fake fake = {
		.port = { stage, sync_flags, mark, message_begin, message_add,
			  message_end, has_room, annotate, known_acl,
			  pass_done },
		.pass_done = true,
	};
	struct slice text = slice_of(data, size);

	namespace_init(&config.view, config.user);
	fake.pull = pull_new(&config, &fake.port);
	pull_connected(fake.pull,
		       SLICE_LIT("NAMESPACE ACL CONDSTORE METADATA"));
	for (run_driver(&fake); text.len > 0 && !fake.failed;
	     run_driver(&fake)) {
		struct slice line =
			slice_first(text, slice_find(text, '\n') + 1);

		text = slice_from(text, line.len);
		if (line.data[0] != '!') {
			MUST(pull_feed(fake.pull, line) == line.len);
			continue;
		}
		pull_disconnected(fake.pull);
		fake.pass_done = true;
	}
	pull_free(&fake.pull);
	finding_set_fini(&late);
	uidset_fini(&fake.result.missing);
	return 0;
}
