/*
 * Copies a user's Sieve scripts and POP3 UIDLs (extras.h). The commands first
 * rename the scripts here that are in the way. Then they store each script,
 * the active one, and each part of the UIDLs.
 */
#include "server/migration/migrate/extras.h"

#include "base/digest.h"
#include "base/mem.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/uidls.h"
#include "managesieve/download.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "pop3/listing.h"
#include "server/protocols/managesieve/script_check.h"
#include "server/migration/migrate/compare/script_folders.h"
#include "server/migration/migrate/message_list.h"
#include "server/migration/migrate/old_server.h"

#define SILENCE_MS 30000
#define KEPT_SUFFIX "before-migration"

struct extras {
	struct node *node;
	struct extras_request request;
	struct arena arena;
	struct finding_set findings;
	const char *failure;
	bool unavailable;
	uint8_t refused;    /* enum protocol */
	bool lacks_scripts; /* because of that */
	bool stopped;
	struct flow flow;
	struct flow *caller;

	enum backend_protocol protocol; /* of the connection */
	struct old_server server;
	struct download download;
	struct buf folders; /* of script_folders_collect */
	struct pop3_listing listing;
	struct pop3_listed *inbox;
	size_t inbox_count;
	struct uidl_writer uidls;

	struct directory_script_rename renames[SCRIPTS_COUNT_MAX];
	size_t rename_count; /* that are still to be made */
	uint16_t kind;       /* of the next command */
	size_t step;         /* of the proposals */
};

/* ---- findings ---- */

/* Reports a finding about the scripts. */
static void report(struct extras *extras, enum pull_severity severity,
		   const char *format, ...) printf_like(3, 4);

static void report(struct extras *extras, enum pull_severity severity,
		   const char *format, ...)
{
	va_list args;

	va_start(args, format);
	finding_set_vadd(
		&extras->findings,
		(struct finding){ .kind = FINDING_SIEVE, .severity = severity },
		format, args);
	va_end(args);
}

static void fail(struct extras *extras, const char *why)
{
	bool sieve = extras->protocol == BACKEND_SIEVE;

	extras->failure =
		arena_printf(&extras->arena, "cannot read the %s: %s",
			     sieve ? "Sieve scripts" : "POP3 UIDLs", why);
	finding_set_add(
		&extras->findings,
		(struct finding){
			.kind = sieve ? FINDING_SIEVE : FINDING_POP3,
			.severity = PULL_LOSS,
			.cure = "run `murderctl backend check BACKEND USER`" },
		"%s", extras->failure);
	if (sieve)
		extras->download.count = 0;
	else
		extras->listing.count = 0;
}

/* The user cannot use that service there, which must not stop the move. */
static void note_refusal(struct extras *extras)
{
	const struct extras_request *request = &extras->request;
	bool sieve = extras->protocol == BACKEND_SIEVE;
	const struct finding finding = {
		.kind = sieve ? FINDING_SIEVE : FINDING_POP3,
		.cure = sieve ? "before the switch, add the lines that "
				"`murderctl backend check BACKEND USER` "
				"prints; "
				"after it, use `doveadm sieve get` and "
				"`murderctl sieve put`"
			      : "before the switch, add the lines that "
				"`murderctl backend check BACKEND USER` prints",
	};

	extras->lacks_scripts |= sieve;
	if (request->pull)
		finding_set_add(&extras->findings, finding,
				"%.*s refuses %s for this user, so %s",
				SLICE_FMT(request->backend->name),
				sieve ? "ManageSieve" : "POP3",
				sieve ? "any Sieve scripts there are not copied"
				      : "the POP3 UIDLs are not copied");
}

uint8_t extras_refused_protocols(const struct extras *extras)
{
	return extras->refused;
}

const char *extras_failure(const struct extras *extras)
{
	return extras->failure;
}

bool extras_were_unavailable(const struct extras *extras)
{
	return extras->unavailable;
}

uint64_t extras_report(const struct extras *extras, pull_finding *finding,
		       void *arg)
{
	return finding_set_report(&extras->findings, finding, arg);
}

const struct download *extras_scripts(const struct extras *extras)
{
	return &extras->download;
}

/* ---- storing ---- */

static void lose_script(struct extras *extras, struct downloaded_script *script,
			const char *why)
{
	script->refused = true;
	report(extras, PULL_LOSS, "Sieve script \"%.*s\" is not copied: %s",
	       SLICE_FMT(script->name), why);
}

static enum err encode_active(struct extras *extras, struct buf *out)
{
	struct directory_script_activate command = {
		.owner = extras->request.owner
	};

	for (size_t i = 0; i < extras->download.count; i++) {
		const struct downloaded_script *script =
			&extras->download.scripts[i];

		if (script->active && !script->refused)
			command.name = script->name;
	}
	extras->kind = DIRECTORY_SCRIPT_ACTIVATE;
	return directory_script_activate_encode(&command, out);
}

/* ERR_END: this step has no command. */
static enum err encode_step(struct extras *extras, struct buf *out)
{
	size_t scripts = extras->download.count;

	if (extras->rename_count > 0) {
		extras->kind = DIRECTORY_SCRIPT_RENAME;
		return directory_script_rename_encode(
			&extras->renames[extras->rename_count - 1], out);
	}
	if (extras->step < scripts) {
		const struct downloaded_script *script =
			&extras->download.scripts[extras->step];
		const struct directory_script_put put = {
			.owner = extras->request.owner,
			.name = script->name,
			.text = script->text,
		};

		extras->kind = DIRECTORY_SCRIPT_PUT;
		return script->refused ? ERR_END
				       : directory_script_put_encode(&put, out);
	}
	if (extras->step > scripts) {
		uint32_t number = (uint32_t)(extras->step - scripts - 1);
		const struct directory_uidls_put put = {
			extras->request.owner, number,
			buf_slice(&extras->uidls.parts[number])
		};

		extras->kind = DIRECTORY_UIDLS_PUT;
		return directory_uidls_put_encode(&put, out);
	}
	return scripts > 0 ? encode_active(extras, out) : ERR_END;
}

static void store_failed(struct extras *extras, enum err err)
{
	extras->failure = arena_printf(
		&extras->arena,
		"cannot store the Sieve scripts and POP3 UIDLs: %s",
		err_text(err));
	report(extras, PULL_LOSS, "%s", extras->failure);
	extras->stopped = true;
}

/* ---- checking ---- */

static void check_script(struct extras *extras,
			 struct downloaded_script *script)
{
	const char *fault;

	if (script->refused) {
		lose_script(extras, script, "the old server does not give it");
	} else if (script_name_check(script->name)) {
		lose_script(extras, script, script_refusal(ERR_INVALID));
	} else if (script->text.len > SCRIPT_SIZE_MAX) {
		lose_script(extras, script, script_refusal(ERR_TOO_BIG));
	} else if (script_forecast(extras->node, script->text, &extras->arena,
				   &fault) == SCRIPT_BROKEN) {
		report(extras, PULL_NOTE,
		       "Sieve script \"%.*s\" is kept, but does not compile "
		       "here%s: %s",
		       SLICE_FMT(script->name),
		       script->active ? ", so all mail stays in INBOX" : "",
		       fault);
	} else if (fault) {
		const char *cure = strrchr(fault, ';');
		const struct finding finding = { .kind = FINDING_SIEVE,
						 .cure = cure && cure[1] == ' '
								 ? cure + 2
								 : NULL };

		finding_set_add(&extras->findings, finding,
				"Sieve script \"%.*s\" is kept, but not all of "
				"it works "
				"here: %s",
				SLICE_FMT(script->name), fault);
	}
}

/* The active script is stored first, in case not all of them fit. */
static void put_active_first(struct download *download)
{
	for (size_t i = 1; i < download->count; i++)
		if (download->scripts[i].active) {
			struct downloaded_script first = download->scripts[0];

			download->scripts[0] = download->scripts[i];
			download->scripts[i] = first;
		}
}

static bool is_taken(const struct extras *extras, struct store_txn *txn,
		     uint64_t user_id, struct slice name)
{
	struct script here;

	for (size_t i = 0; i < extras->download.count; i++)
		if (slice_eq(extras->download.scripts[i].name, name))
			return true;
	for (size_t i = 0; i < extras->rename_count; i++)
		if (slice_eq(extras->renames[i].to, name))
			return true;
	return script_find(txn, user_id, name, &here);
}

/* Chooses a free name, and returns the words for the report. */
static const char *plan_rename(struct extras *extras, struct store_txn *txn,
			       uint64_t user_id, const struct script *here)
{
	struct arena *arena = &extras->arena;
	struct slice to = slice_str(arena_printf(arena, "%.*s-" KEPT_SUFFIX,
						 SLICE_FMT(here->name)));

	for (unsigned number = 1;
	     script_name_check(to) || is_taken(extras, txn, user_id, to);
	     number++)
		to = slice_str(arena_printf(arena, KEPT_SUFFIX "-%u", number));
	if (extras->rename_count == ARRAY_LEN(extras->renames)) {
		store_failed(extras, ERR_LIMIT);
		return NULL;
	}
	extras->renames[extras->rename_count++] =
		(struct directory_script_rename){
			extras->request.owner, arena_slice(arena, here->name),
			to
		};
	return arena_printf(arena,
			    "is kept as the inactive \"%.*s\": the old server "
			    "has another of that name",
			    SLICE_FMT(to));
}

/* Plans what the copy does to a script that is here, and describes it, if any.
 */
static const char *plan_local_script(struct extras *extras,
				     struct store_txn *txn, uint64_t user_id,
				     const struct script *here)
{
	const struct download *download = &extras->download;
	bool stays_active = false;

	for (size_t i = 0; i < download->count; i++) {
		const struct downloaded_script *there = &download->scripts[i];

		if (there->refused || !slice_eq(there->name, here->name))
			continue;
		if (!slice_eq(there->text, here->text))
			return plan_rename(extras, txn, user_id, here);
		stays_active = there->active;
	}
	if (!here->active || stays_active)
		return NULL;
	return download->count > 0
		       ? "is deactivated: the old server does not run it"
		       : "stays active, although the old server has none";
}

static enum err plan_local_scripts(struct flow *flow, struct store_txn *txn)
{
	struct extras *extras = flow->owner;
	const struct extras_request *request = &extras->request;
	struct directory_user user = { 0 };
	struct directory_walk walk;
	struct script here;

	(void)directory_user_find(txn, request->owner.name, &user);
	script_walk(&walk, txn, user.id);
	while (script_next(&walk, &here)) {
		const char *effect =
			plan_local_script(extras, txn, user.id, &here);

		if (effect)
			finding_set_add(
				request->replaced,
				(struct finding){ .kind = FINDING_SIEVE },
				"Sieve script \"%.*s\" of this cluster %s",
				SLICE_FMT(here.name), effect);
	}
	directory_walk_end(&walk);
	return ERR_NONE;
}

static enum err compile_and_match(struct flow *flow)
{
	struct extras *extras = flow->owner;
	size_t left = pop3_listing_match(&extras->listing, extras->inbox,
					 extras->inbox_count, &extras->uidls);

	uidl_writer_end(&extras->uidls);
	if (left > 0)
		finding_set_add(
			&extras->findings,
			(struct finding){ .kind = FINDING_POP3 },
			"the POP3 UIDLs of %zu of %zu messages cannot be kept; "
			"POP3 clients download those again",
			left, extras->listing.count);
	put_active_first(&extras->download);
	for (size_t i = 0; i < extras->download.count; i++)
		check_script(extras, &extras->download.scripts[i]);
	script_folders_collect(&extras->download, &extras->folders);
	return ERR_NONE;
}

/* ---- one connection ---- */

static size_t feed(struct old_server *server, struct slice in)
{
	struct extras *extras = container_of(server, struct extras, server);
	bool sieve = extras->protocol == BACKEND_SIEVE;
	const char *error;

	if (sieve)
		download_feed(&extras->download, in);
	else
		pop3_listing_feed(&extras->listing, in);
	error = sieve ? extras->download.error : extras->listing.error;
	if (sieve ? extras->download.done : extras->listing.done)
		old_server_end(server, error ? ERR_CANNOT : ERR_NONE, error);
	return in.len;
}

enum {
	LOG_IN,
	READ,
	CLOSE
};

static struct flow_next log_in(struct flow *flow)
{
	struct extras *extras = flow->owner;
	const struct extras_request *request = &extras->request;
	struct imap_dial_options login = old_server_login_for(
		flow->node, request->backend,
		request->login.len > 0 ? request->login : request->owner.name,
		request->password);

	login.protocol = extras->protocol;
	if (backend_address(login.backend, login.protocol).len == 0)
		return flow_end(flow, ERR_NONE);
	return old_server_log_in(&extras->server, flow, login, READ);
}

static struct flow_next read_all(struct flow *flow)
{
	struct extras *extras = flow->owner;
	const struct old_server *server = &extras->server;

	if (flow->err == ERR_CANCELLED)
		return flow_end(flow, ERR_NONE);
	if (server->bypassed || server->account == BACKEND_ACCOUNT_REFUSED)
		extras->refused |= extras->protocol == BACKEND_SIEVE
					   ? PROTOCOL_SIEVE
					   : PROTOCOL_POP3;
	if (flow->err && server->account == BACKEND_ACCOUNT_REFUSED) {
		note_refusal(extras);
		return flow_end(flow, ERR_NONE);
	}
	extras->unavailable |= flow->err == ERR_UNAVAILABLE && !server->account;
	return old_server_run(&extras->server, feed,
			      extras->protocol == BACKEND_SIEVE
				      ? &extras->download.out
				      : &extras->listing.out,
			      CLOSE);
}

/* A failure is a finding, and the other service is still read. */
static struct flow_next close_connection(struct flow *flow)
{
	struct extras *extras = flow->owner;

	if (flow->err)
		fail(extras, extras->server.why);
	flow->err = ERR_NONE;
	return old_server_close(&extras->server, flow, FLOW_DONE);
}

static const struct flow_step read_steps[] = {
	[LOG_IN] = { "log in", log_in, THEN(READ), WAITS_LONG },
	[READ] = { "read scripts or UIDLs", read_all, THEN(CLOSE), TAKES_ERRORS,
		   WAITS_LONG },
	[CLOSE] = { "log out", close_connection, THEN_END, TAKES_ERRORS,
		    WAITS_LONG },
};

static const struct flow_table read_table =
	FLOW_TABLE("a migration", read_steps);

/* ---- the steps ---- */

enum {
	READ_SCRIPTS,
	READ_UIDLS,
	CHECK,
	PLAN,
	STORE,
	STORED
};

static struct flow_next read_scripts(struct flow *flow)
{
	struct extras *extras = flow->owner;

	extras->protocol = BACKEND_SIEVE;
	return flow_call(flow, &read_table, READ_UIDLS);
}

/* After the switch, a POP3 login would only lock the mailbox. */
static struct flow_next read_uidls(struct flow *flow)
{
	struct extras *extras = flow->owner;

	if (!extras->request.pull)
		return flow_go(flow, CHECK);
	extras->protocol = BACKEND_POP3;
	return flow_call(flow, &read_table, CHECK);
}

static struct flow_next check(struct flow *flow)
{
	struct extras *extras = flow->owner;

	return flow_on_worker(flow, extras->request.owner.id, compile_and_match,
			      PLAN);
}

static struct flow_next plan(struct flow *flow)
{
	struct extras *extras = flow->owner;
	bool has_scripts = extras->download.done &&
			   (!extras->failure || extras->download.count > 0);

	if (extras->request.replaced && has_scripts &&
	    flow_read(flow, 0, plan_local_scripts))
		store_failed(extras, ERR_UNAVAILABLE);
	script_folders_check(extras->node, &extras->request,
			     buf_slice(&extras->folders), &extras->findings);
	return flow_go(flow, STORE);
}

static struct flow_next store(struct flow *flow)
{
	struct extras *extras = flow->owner;
	enum err err;

	if (extras->stopped || extras->request.dry_run ||
	    extras->step > extras->download.count + extras->uidls.count)
		return flow_end(flow, ERR_NONE);
	err = encode_step(extras, flow_command(flow));
	return flow_propose(flow, 0, extras->kind, err, STORED);
}

static struct flow_next stored(struct flow *flow)
{
	struct extras *extras = flow->owner;
	enum err err = flow->err;

	if (extras->rename_count == 0 &&
	    extras->step < extras->download.count &&
	    (err == ERR_LIMIT || err == ERR_OVERQUOTA)) {
		lose_script(extras, &extras->download.scripts[extras->step],
			    script_refusal(err));
	} else if (err && err != ERR_END) {
		store_failed(extras, err);
	}
	if (extras->rename_count > 0)
		extras->rename_count--;
	else
		extras->step++;
	return flow_go(flow, STORE);
}

static const struct flow_step steps[] = {
	[READ_SCRIPTS] = { "download the scripts", read_scripts,
			   THEN(READ_UIDLS) },
	[READ_UIDLS] = { "list the maildrop", read_uidls, THEN(CHECK) },
	[CHECK] = { "check scripts and UIDLs", check, THEN(PLAN) },
	[PLAN] = { "compare the scripts here", plan, THEN(STORE) },
	[STORE] = { "store a script or UIDLs", store, THEN(STORED) },
	[STORED] = { "read the result", stored, THEN(STORE), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a migration", steps);

static void ended(struct flow *flow)
{
	struct extras *extras = flow->owner;

	flow_resume(extras->caller, ERR_NONE);
}

/* ---- life ---- */

static void copy_inbox(struct extras *extras)
{
	const struct message_list *list = pull_top_messages(
		extras->request.pull, &extras->uidls.uidvalidity);

	if (!list || extras->request.backend->pop3.len == 0)
		return;
	extras->inbox_count = list->count;
	extras->inbox = arena_zalloc(&extras->arena, list->count,
				     sizeof(*extras->inbox));
	for (size_t i = 0; i < list->count; i++) {
		extras->inbox[i].uid = list->items[i].uid;
		extras->inbox[i].size = list->items[i].size;
	}
}

struct flow_next extras_await(struct extras **extrasp, struct flow *caller,
			      const struct extras_request *request,
			      unsigned next)
{
	struct extras *extras = mem_zalloc(1, sizeof(*extras));
	struct node *node = caller->node;

	extras_free(extrasp);
	*extrasp = extras;
	extras->caller = caller;
	extras->server.silence_ms = SILENCE_MS;
	extras->node = node;
	extras->request = *request;
	extras->uidls.now_s = (int64_t)(node_time_ms(node) / 1000);
	extras->uidls.part_max = UIDLS_PART_MAX;
	if (request->pull)
		copy_inbox(extras);
	download_start(&extras->download);
	pop3_listing_start(&extras->listing);
	flow_init(&extras->flow, node, node->main, extras);
	flow_start(&extras->flow, &table, ended);
	return flow_wait(next);
}

void extras_stop(struct extras *extras)
{
	if (!extras)
		return;
	extras->stopped = true;
	old_server_stop(&extras->server);
}

uint32_t extras_script_checksum(const struct extras *extras)
{
	struct buf row = { 0 };
	uint64_t sum = 0;

	if (extras && extras->lacks_scripts)
		return EXTRAS_SCRIPTS_REFUSED;
	if (!extras || !extras->download.done || extras->download.error)
		return 0;
	for (size_t i = 0; i < extras->download.count; i++) {
		const struct downloaded_script *script =
			&extras->download.scripts[i];

		buf_set(&row, script->name);
		buf_add_octet(&row, script->active);
		buf_add_u64(&row, xxh3(script->text));
		sum += xxh3(buf_slice(&row));
	}
	buf_fini(&row);
	return (uint32_t)sum | 1;
}

void extras_free(struct extras **extrasp)
{
	struct extras *extras = *extrasp;

	*extrasp = NULL;
	if (!extras)
		return;
	old_server_fini(&extras->server);
	download_fini(&extras->download);
	buf_fini(&extras->folders);
	pop3_listing_fini(&extras->listing);
	uidl_writer_fini(&extras->uidls);
	finding_set_fini(&extras->findings);
	arena_fini(&extras->arena);
	mem_free(extras);
}
