/*
 * A node with a scripted old server (site.h).
 */
#include "site.h"

#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "../../support/patience.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/accounts/scripts.h"

#define PASSWORD "secret" /* that talk_imap sends */
#define PATIENCE_MS 20000 /* for one job; shorter than any silence */

/* ---- on the main loop ---- */

static void ignore_progress(void *owner unused_arg,
			    const struct migrator_progress *progress unused_arg)
{
}

static void keep_finding(void *owner, const struct finding *finding)
{
	struct site *site = owner;

	buf_printf(&site->findings, "%.*s\n", SLICE_FMT(finding->text));
}

static void keep_result(void *owner, const struct migrator_result *result)
{
	struct site *site = owner;

	MUST(!site->done);
	site->result = *result;
	buf_add_slice(&site->why, result->why);
	site->running = NULL;
	site->done = true;
}

/* The outcomes of a verification stand for those of a search. */
static void searched(struct left_behind *search)
{
	struct migrator_result result = { .outcome = MIGRATOR_SAME,
					  .why = buf_slice(&search->why) };

	if (search->running > 0)
		return;
	if (search->found.len > 0)
		result.outcome = MIGRATOR_DIFFERS;
	else if (search->stopped || search->why.len > 0 || search->refused > 0)
		result.outcome = MIGRATOR_FAILED;
	keep_result(search->owner, &result);
}

static void start_job(struct task *task)
{
	static const struct migrator_events events = { ignore_progress,
						       keep_finding,
						       keep_result };
	struct site *site = container_of(task, struct site, start);
	struct node *node = site->rig->node;

	if (site->job == JOB_MIGRATE) {
		site->running =
			migrator_start(node, &site->request, &events, site);
	} else if (site->job == JOB_VERIFY) {
		site->running =
			verifier_start(node, &site->request, &events, site);
	} else {
		site->running = &site->search;
		left_behind_start(&site->search, node, searched);
	}
}

static void stop_job(struct site *site)
{
	if (site->running && site->job == JOB_MIGRATE)
		migrator_stop(site->running, SITE_STOPPED);
	else if (site->running && site->job == JOB_VERIFY)
		verifier_stop(site->running, SITE_STOPPED);
	else if (site->running)
		left_behind_stop(site->running);
}

static void run_call(struct task *task)
{
	struct site *site = container_of(task, struct site, task);

	site->call(site);
	MUST(sem_post(&site->called) == 0);
}

/* ---- jobs ---- */

void site_call(struct site *site, void (*call)(struct site *site))
{
	site->call = call;
	task_post(io_loop_executor(site->rig->main), &site->task, run_call);
	while (sem_wait(&site->called) != 0)
		;
}

void site_stop(struct site *site)
{
	site_call(site, stop_job);
}

static enum reply decide(struct scripted *server, const char *command)
{
	struct site *site = container_of(server, struct site, server);

	if (++site->commands != site->mishap_at || !site->mishap)
		return site->hook ? site->hook(site, command) : REPLY_NORMAL;
	if (site->mishap->stops)
		site_stop(site);
	return site->mishap->reply;
}

/* Only the current user is searched, and not those of earlier jobs. */
static void load_search(struct site *site)
{
	struct store_txn *txn = rig_read(site->rig, 0);
	struct left_behind *search = &site->search;
	struct directory_backend backend;
	struct directory_user user;
	struct old_copy copy;

	left_behind_fini(search);
	*search = (struct left_behind){ .owner = site };
	MUST(directory_backend_find(txn, SLICE_LIT("old"), &backend));
	MUST(directory_user_find(txn, slice_str(site->user), &user));
	left_behind_load(search, &site->rig->settings, txn, &backend);
	buf_clear(&search->roots);
	buf_clear(&search->names);
	if (old_copy_find(txn, user.id, &copy))
		buf_add(&search->roots, &user.id, sizeof(user.id));
	else
		buf_add(&search->names, site->user, strlen(site->user) + 1);
	store_end(&txn);
}

static enum migrator_outcome run(struct site *site, enum site_job job)
{
	time_t start = time(NULL);

	if (job == JOB_SEARCH)
		load_search(site);
	site->job = job;
	site->done = false;
	site->commands = 0;
	buf_clear(&site->why);
	buf_clear(&site->findings);
	task_post(io_loop_executor(site->rig->main), &site->start, start_job);
	while (!site->done || scripted_connections(&site->server) > 0) {
		cr_assert(
			!patience_is_over((uint64_t)(time(NULL) - start) * 1000,
					  PATIENCE_MS),
			"the job %s after command %u (mishap at %u)",
			site->done ? "keeps a connection" : "hangs",
			site->commands, site->mishap_at);
		scripted_serve(&site->server);
		if (site->watch)
			site->watch(site);
	}
	return site->result.outcome;
}

enum migrator_outcome site_run(struct site *site, enum site_job job)
{
	const struct mishap *mishap = site->mishap;
	unsigned commands = site->commands;

	site->mishap = NULL;
	(void)run(site, job);
	site->mishap = mishap;
	if (mishap)
		site->commands = commands;
	return site->result.outcome;
}

enum migrator_outcome site_run_with_mishap(struct site *site, enum site_job job)
{
	(void)run(site, job);
	cr_log_info("job %d, %s at %u: outcome %d after %u commands: %s %s",
		    job, site->mishap->name, site->mishap_at,
		    site->result.outcome, site->commands, buf_cstr(&site->why),
		    buf_cstr(&site->findings));
	return site->result.outcome;
}

/* The first run has more commands, as the node tests the proxy user's login. */
void site_sweep(struct site *site, const struct mishap *mishap,
		void (*attempt)(struct site *site))
{
	unsigned commands;

	site->mishap = mishap;
	site->mishap_at = 0;
	attempt(site);
	attempt(site);
	commands = site->commands;
	cr_assert_gt(commands, 0);
	for (site->mishap_at = 1; site->mishap_at <= commands;
	     site->mishap_at++)
		attempt(site);
}

/* ---- what is here ---- */

bool site_user_is_held(struct site *site)
{
	struct store_txn *txn = rig_read(site->rig, 0);
	bool held = directory_user_is_held(txn, slice_str(site->user));

	store_end(&txn);
	return held;
}

bool site_user_is_local(struct site *site)
{
	struct store_txn *txn = rig_read(site->rig, 0);
	struct directory_backend backend;
	enum directory_home home =
		directory_user_home(txn, slice_str(site->user), &backend);

	store_end(&txn);
	return home == DIRECTORY_HOME_LOCAL;
}

void site_expect(struct site *site, enum migrator_outcome outcome,
		 const char *text)
{
	const char *why = buf_cstr(&site->why);
	const char *findings = buf_cstr(&site->findings);

	cr_assert(site->result.outcome == outcome &&
			  (strstr(why, text) || strstr(findings, text)),
		  "outcome %d instead of %d, \"%s\" (mishap at %u): %s %s",
		  site->result.outcome, outcome, text, site->mishap_at, why,
		  findings);
}

/* Clears `wanted`. */
static void expect_in_reply(const struct site *site, struct buf *reply,
			    struct buf *wanted)
{
	cr_assert(strstr(buf_cstr(reply), buf_cstr(wanted)),
		  "mishap at %u: \"%s\" is not in \"%s\"", site->mishap_at,
		  buf_cstr(wanted), buf_cstr(reply));
	buf_clear(wanted);
}

static void expect_folder(const struct site *site, struct talk *talk,
			  const struct scripted_folder *folder)
{
	struct buf reply = { 0 };
	struct buf text = { 0 };

	buf_printf(&text, "e EXAMINE %s\r\nf FETCH 1:* (UID FLAGS BODY[])\r\n",
		   folder->name);
	talk_say(talk, buf_cstr(&text));
	do {
		talk_line(talk, &text);
		buf_printf(&reply, "%s\n", buf_cstr(&text));
	} while (!slice_has_prefix(buf_slice(&text), SLICE_LIT("f ")));
	buf_clear(&text);
	buf_printf(&text, "* %u EXISTS", folder->count);
	expect_in_reply(site, &reply, &text);
	buf_printf(&text, "[UIDVALIDITY %u]", folder->uidvalidity);
	expect_in_reply(site, &reply, &text);
	for (unsigned i = 0; i < folder->count; i++) {
		const struct scripted_message *message = &folder->messages[i];

		buf_printf(&text, "(UID %u FLAGS (%s) BODY[] {%zu}\r\n%s)",
			   message->uid, message->seen ? "\\Seen" : "",
			   strlen(message->text), message->text);
		expect_in_reply(site, &reply, &text);
	}
	buf_fini(&reply);
	buf_fini(&text);
}

void site_expect_copy(struct site *site)
{
	struct directory_user user;
	struct store_txn *txn;
	struct script script;
	struct talk talk;

	cr_assert(site_user_is_local(site) && !site_user_is_held(site));
	talk = talk_imap(site->rig, site->user);
	for (unsigned n = 0; n < SCRIPTED_FOLDERS; n++)
		expect_folder(site, &talk, &site->server.folders[n]);
	talk_logout(&talk);
	txn = rig_read(site->rig, 0);
	cr_assert(directory_user_find(txn, slice_str(site->user), &user));
	cr_assert(script_find_active(txn, user.id, &script) &&
			  slice_eq(script.text, slice_str(site->server.script)),
		  "mishap at %u: the script is lost", site->mishap_at);
	store_end(&txn);
}

/* ---- life ---- */

void site_next_user(struct site *site)
{
	(void)snprintf(site->user, sizeof(site->user), "user%u", ++site->users);
	scripted_reset(&site->server);
	site->request = (struct migrator_request){
		.name = slice_str(site->user),
		.from = SLICE_LIT("old"),
		.password = SLICE_LIT(PASSWORD),
	};
	site->hook = NULL;
	site->watch = NULL;
	site->count = 0;
}

void site_add_user(struct site *site)
{
	struct buf request = { 0 };

	buf_printf(&request,
		   "{\"v\":1,\"cmd\":\"user.add\",\"args\":{\"name\":\"%s\","
		   "\"password\":\"" PASSWORD "\"}}\n",
		   site->user);
	rig_admin(site->rig, buf_cstr(&request));
	buf_fini(&request);
}

struct site *site_new(void)
{
	struct site *site = mem_zalloc(1, sizeof(*site));
	const unsigned *ports = site->server.ports;
	struct buf request = { 0 };

	fault_set_tune("migrate_pause_ms=1");
	MUST(sem_init(&site->called, 0, 0) == 0);
	site->rig = rig_new();
	site->server.decide = decide;
	site->server.owner = site->user;
	scripted_open(&site->server);
	buf_printf(
		&request,
		"{\"v\":1,\"cmd\":\"backend.add\",\"args\":{\"name\":\"old\","
		"\"imap\":\"127.0.0.1:%u\",\"sieve\":\"127.0.0.1:%u\","
		"\"pop3\":\"127.0.0.1:%u\",\"tls\":\"none\","
		"\"user\":\"proxy\",\"password\":\"proxy\"}}\n",
		ports[SERVICE_IMAP], ports[SERVICE_SIEVE], ports[SERVICE_POP3]);
	rig_admin(site->rig, buf_cstr(&request));
	buf_fini(&request);
	site_next_user(site);
	return site;
}

void site_free(struct site **sitep)
{
	struct site *site = *sitep;

	*sitep = NULL;
	scripted_close(&site->server);
	rig_free(&site->rig);
	left_behind_fini(&site->search);
	buf_fini(&site->why);
	buf_fini(&site->findings);
	mem_free(site);
}
