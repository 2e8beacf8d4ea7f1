/*
 * The login service, called as the driver of a new protocol would call it.
 */
#include <criterion/criterion.h>

#include "base/mem.h"
#include "base/panic.h"
#include "io/pool.h"
#include "raft/replica/replica_impl.h"
#include "server/core/conn/dialog.h"
#include "server/accounts/login/login.h"
#include "server/accounts/login/login_guard.h"
#include "../rig.h"

struct driver {
	struct rig *rig;
	struct dialog dialog; /* without a stream */
	struct login login;
	struct auth_login credentials;
	struct task task;
	sem_t done;
	bool calling; /* the service has not returned yet */
	enum err err;
	struct buf user; /* the name in the last result */
};

static struct driver *driver_of(struct task *task)
{
	return container_of(task, struct driver, task);
}

/* Runs `what` on the connection's loop and waits for its result. */
static enum err run(struct driver *driver, task_run *what)
{
	task_post(driver->dialog.head.loop->executor, &driver->task, what);
	MUST(sem_wait(&driver->done) == 0);
	return driver->err;
}

static void report(struct driver *driver, enum err err)
{
	MUST(!driver->calling);
	driver->err = err;
	MUST(sem_post(&driver->done) == 0);
}

static void keys_done(void *owner, enum err err, const struct auth_keys *keys)
{
	MUST((keys == NULL) == (err != ERR_NONE));
	report(owner, err);
}

static void keys_run(struct task *task)
{
	struct driver *driver = driver_of(task);

	driver->calling = true;
	login_keys(&driver->login, driver->credentials.authcid, keys_done,
		   driver);
	driver->calling = false;
}

static void check_done(void *owner, enum err err, const struct login_user *user)
{
	struct driver *driver = owner;

	buf_clear(&driver->user);
	if (user)
		buf_add_slice(&driver->user, user->name);
	report(driver, err);
}

static void check_run(struct task *task)
{
	struct driver *driver = driver_of(task);

	driver->calling = true;
	login_check(&driver->login, &driver->credentials, check_done, driver);
	driver->calling = false;
}

static void fini_run(struct task *task)
{
	login_fini(&driver_of(task)->login);
	report(driver_of(task), ERR_NONE);
}

/* Its credentials are John's, and right. */
static struct driver *driver_new(enum login_role role)
{
	struct driver *driver = mem_zalloc(1, sizeof(*driver));

	MUST(sem_init(&driver->done, 0, 0) == 0);
	driver->rig = rig_new();
	driver->dialog.head.loop = driver->rig->node->server->loops[0];
	driver->credentials.authcid = SLICE_LIT(RIG_JOHN);
	driver->credentials.password = SLICE_LIT("secret");
	login_init(&driver->login, &driver->dialog.head, role);
	return driver;
}

static bool is_bound(const struct driver *driver)
{
	return driver->dialog.head.client.user_id != 0;
}

static void driver_free(struct driver *driver)
{
	run(driver, fini_run);
	cr_expect(!is_bound(driver));
	rig_free(&driver->rig);
	buf_fini(&driver->user);
	mem_free(driver);
}

Test(login, a_password_binds_the_connection_to_the_stored_name)
{
	struct driver *driver = driver_new(LOGIN_ROLE_USER);

	driver->credentials.authcid = SLICE_LIT("JOHN");
	driver->credentials.password = SLICE_LIT("wrong");
	cr_expect_eq(run(driver, check_run), ERR_AUTH);
	cr_expect(!is_bound(driver));
	driver->credentials.password = SLICE_LIT("secret");
	cr_expect_eq(run(driver, check_run), ERR_NONE);
	cr_expect(is_bound(driver));
	cr_expect_str_eq(buf_cstr(&driver->user), RIG_JOHN);
	driver_free(driver);
}

Test(login, the_authorization_identity_must_be_the_same_user)
{
	struct driver *driver = driver_new(LOGIN_ROLE_USER);

	driver->credentials.authzid = SLICE_LIT(RIG_JANE);
	cr_expect_eq(run(driver, check_run), ERR_DENIED);
	cr_expect(!is_bound(driver));
	driver->credentials.authzid = SLICE_LIT("John");
	cr_expect_eq(run(driver, check_run), ERR_NONE);
	driver_free(driver);
}

Test(login, a_scram_proof_counts_only_for_the_keys_that_were_returned)
{
	struct driver *driver = driver_new(LOGIN_ROLE_USER);

	driver->credentials = (struct auth_login){
		.authcid = SLICE_LIT(RIG_JOHN),
		.mechanism = AUTH_SCRAM_SHA_256,
		.proved = true,
		.early = true,
	};
	cr_assert_eq(run(driver, keys_run), ERR_NONE);
	driver->credentials.authcid = SLICE_LIT(RIG_JANE);
	cr_expect_eq(run(driver, check_run), ERR_AUTH);
	driver->credentials.authcid = SLICE_LIT(RIG_JOHN);
	cr_expect_eq(run(driver, check_run), ERR_NONE);
	cr_expect(!is_bound(driver) && driver->user.len == 0);
	driver->credentials.early = false;
	cr_expect_eq(run(driver, check_run), ERR_NONE);
	cr_expect(is_bound(driver));
	driver_free(driver);
}

Test(login, a_server_without_a_grant_is_not_bound)
{
	struct driver *driver = driver_new(LOGIN_ROLE_SERVER);

	cr_expect_eq(run(driver, check_run), ERR_DENIED);
	cr_expect(!is_bound(driver));
	driver_free(driver);
}

static void do_nothing(struct task *task unused_arg)
{
}

static bool has_no_backlog(struct rig *rig)
{
	return !rig_waits_for_workers(rig);
}

/* The tasks stand for the requests of clients that have disconnected. */
Test(login, is_refused_while_the_workers_have_a_full_backlog)
{
	struct driver *driver = driver_new(LOGIN_ROLE_SUBMISSION);
	struct task *tasks = mem_zalloc(LOGIN_BACKLOG_MAX, sizeof(*tasks));
	struct rig *rig = driver->rig;
	struct stall stall;

	cr_assert_eq(run(driver, check_run), ERR_NONE); /* now remembered */
	rig_stall_pool(rig, &stall);
	for (size_t i = 0; i < LOGIN_BACKLOG_MAX; i++)
		io_pool_post_login(rig->node->pool, 0, &tasks[i], do_nothing);
	cr_expect_eq(run(driver, check_run), ERR_UNAVAILABLE);
	stall_end(&stall);
	rig_await(rig, has_no_backlog);
	cr_expect_eq(run(driver, check_run), ERR_NONE);
	driver_free(driver);
	mem_free(tasks);
}

/* The login begins during a snapshot transfer, which ends while it waits. */
static void check_during_catch_up(struct task *task)
{
	struct replica *directory = node_directory(driver_of(task)->rig->node);
	struct store_env *env =
		atomic_exchange(&directory->published.env, NULL);

	atomic_store(&directory->published.fresh_ms, 0);
	check_run(task);
	atomic_store(&directory->published.env, env);
}

/* The directory says whether LDAP must be asked whose name it is. */
Test(login, does_not_skip_ldap_while_the_directory_is_unreadable)
{
	struct driver *driver = driver_new(LOGIN_ROLE_SUBMISSION);
	struct rig *rig = driver->rig;
	struct settings_texts *servers = &rig->settings.ldap.servers;
	struct buf url = { 0 };

	buf_add_str(&url, "ldapi://");
	for (const char *at = rig->dir; *at; at++)
		buf_printf(&url, "%%%02X", (unsigned char)*at);
	buf_add_str(&url, "%2Fno-server");
	rig_stop(rig);
	rig->settings.login_stale_max_ms = 3600000;
	servers->at[servers->count++] = mem_dup(url.data, url.len);
	buf_fini(&url);
	rig_start(rig);
	driver->dialog.head.loop = rig->node->server->loops[0];
	cr_assert_eq(run(driver, check_run), ERR_NONE);
	cr_expect_eq(run(driver, check_during_catch_up), ERR_UNAVAILABLE);
	cr_expect_eq(run(driver, check_run), ERR_NONE);
	driver_free(driver);
}
