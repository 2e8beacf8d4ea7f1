/*
 * MUPDATE clients without connections (master.h).
 */
#include "master.h"

#include <criterion/criterion.h>

#include "base/mem.h"
#include "base/panic.h"
#include "server/core/conn/server.h"

static struct asker *asker_of(struct mupdate_client *client)
{
	return container_of(client, struct asker, client);
}

static void answered(struct mupdate_client *client, struct mupdate_ask *ask)
{
	struct asker *asker = asker_of(client);

	cr_assert_eq(ask, asker->ask);
	sem_post(&asker->done);
}

static void changed(struct mupdate_client *client)
{
	sem_post(&asker_of(client)->changed);
}

/* On the client's loop, as all that it does. */
static void run(struct asker *asker, task_run *what)
{
	task_post(asker->link.loop->executor, &asker->task, what);
	MUST(sem_wait(&asker->done) == 0);
}

static void init_run(struct task *task)
{
	struct asker *asker = container_of(task, struct asker, task);

	mupdate_client_init(&asker->client, &asker->link, answered, changed);
	sem_post(&asker->done);
}

static void fini_run(struct task *task)
{
	struct asker *asker = container_of(task, struct asker, task);

	mupdate_client_fini(&asker->client);
	sem_post(&asker->done);
}

static void ask_run(struct task *task)
{
	struct asker *asker = container_of(task, struct asker, task);

	asker->client.port.ask(&asker->client.port, asker->ask);
}

struct asker *asker_new(struct rig *rig, const char *user)
{
	struct asker *asker = mem_zalloc(1, sizeof(*asker));

	MUST(sem_init(&asker->done, 0, 0) == 0);
	MUST(sem_init(&asker->changed, 0, 0) == 0);
	asker->link.loop = rig->node->server->loops[0];
	run(asker, init_run);
	if (user)
		cr_assert_eq(asker_login(asker, user, "secret"), ERR_NONE);
	return asker;
}

void asker_free(struct asker **askerp)
{
	struct asker *asker = *askerp;

	*askerp = NULL;
	run(asker, fini_run);
	arena_fini(&asker->arena);
	mem_free(asker);
}

void asker_begin(struct asker *asker, struct mupdate_ask *ask,
		 enum mupdate_ask_kind kind)
{
	arena_clear(&asker->arena);
	ask->kind = kind;
	ask->arena = &asker->arena;
	asker->ask = ask;
	task_post(asker->link.loop->executor, &asker->task, ask_run);
}

enum err asker_end(struct asker *asker)
{
	MUST(sem_wait(&asker->done) == 0);
	return asker->ask->err;
}

enum err asker_ask(struct asker *asker, struct mupdate_ask *ask,
		   enum mupdate_ask_kind kind)
{
	asker_begin(asker, ask, kind);
	return asker_end(asker);
}

enum err asker_login(struct asker *asker, const char *user,
		     const char *password)
{
	struct auth_login login = {
		.authcid = slice_str(user),
		.password = slice_str(password),
	};
	struct mupdate_ask_login ask = { .login = &login };

	return asker_ask(asker, &ask.ask, MUPDATE_ASK_LOGIN);
}
