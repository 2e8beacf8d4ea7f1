/*
 * backend check: tries each protocol of each backend from this node, all at the
 * same time.
 *
 * IMAP logs in through the proxy user for a user of the backend. Servers give
 * one answer for a wrong password and for a missing privilege, so after a
 * refusal the proxy user tries to log in as itself. Unless a user is named,
 * LMTP stops before RCPT, and POP3 and ManageSieve before the login, which
 * could lock a maildrop. Each login is made as in a migration
 * (migration_dial.h).
 *
 * What POP3, ManageSieve or LMTP refuses only this user, or only now, is a
 * warning: the backend works.
 */
#include "server/admin/admin_call.h"
#include "server/core/conn/server.h"
#include "server/core/outbound/authzid_check.h"
#include "server/core/outbound/lmtp_dial.h"
#include "server/health/troubles.h"
#include "server/migration/migrate/migration_dial.h"

/* Whom the proxy user logs in for if the backend has no known user. */
#define PROBE_USER "murder-backend-check"

struct verdict {
	bool done;
	bool ok;
	bool is_warning; /* it is ok although the named user was refused */
	struct buf text;
};

/* Of POP3 or ManageSieve. Without an address its text stays empty. */
struct greeting {
	struct probe *probe;
	enum backend_protocol protocol;
	struct migration_dial *dial;
	struct verdict verdict;
};

struct probe {
	struct admin_call *call;
	struct directory_backend backend;
	struct slice user; /* empty: none is known */
	bool is_named;     /* by the administrator */
	bool needs_lines;  /* of migration_dial_add_lines */
	bool is_bypassed;  /* its IMAP login */
	bool sent_recipient;
	bool refuses_recipient;
	struct migration_dial *imap_dial;
	struct lmtp_dial *lmtp_dial;
	struct verdict imap;
	struct verdict lmtp;
	struct greeting pop3;
	struct greeting sieve;
};

struct check {
	struct probe *probes;
	size_t count;
};

static void check_fini(struct admin_call *call)
{
	struct check *check = call->state;

	for (size_t i = 0; i < check->count; i++) {
		struct probe *probe = &check->probes[i];

		migration_dial_cancel(&probe->imap_dial);
		lmtp_dial_close(&probe->lmtp_dial);
		buf_fini(&probe->imap.text);
		buf_fini(&probe->lmtp.text);
		migration_dial_cancel(&probe->pop3.dial);
		migration_dial_cancel(&probe->sieve.dial);
		buf_fini(&probe->pop3.verdict.text);
		buf_fini(&probe->sieve.verdict.text);
	}
}

/* ---- the result ---- */

static json_t *verdict_json(const struct verdict *verdict)
{
	return FIELDS("ok", verdict->ok, "warning", verdict->is_warning, "text",
		      buf_slice(&verdict->text));
}

static json_t *greeting_json(const struct greeting *greeting)
{
	return greeting->verdict.text.len > 0 ? verdict_json(&greeting->verdict)
					      : NULL;
}

static json_t *lines_json(const struct probe *probe)
{
	struct buf lines = { 0 };
	json_t *text;

	if (!probe->needs_lines)
		return NULL;
	migration_dial_add_lines(probe->backend.user, &lines);
	text = json_array();
	for (struct slice rest = buf_slice(&lines); rest.len > 0;)
		field_append(text, admin_string(slice_cut(&rest, '\n')));
	buf_fini(&lines);
	return text;
}

static void end_if_done(struct admin_call *call)
{
	const struct check *check = call->state;
	json_int_t failed = 0;
	json_t *items;

	for (size_t i = 0; i < check->count; i++)
		if (!check->probes[i].imap.done ||
		    !check->probes[i].lmtp.done || check->probes[i].pop3.dial ||
		    check->probes[i].sieve.dial)
			return;
	items = json_array();
	for (size_t i = 0; i < check->count; i++) {
		struct probe *probe = &check->probes[i];
		bool ok;

		/* An inactive user gets no mail, and can still be migrated. */
		if (probe->refuses_recipient && probe->is_bypassed) {
			probe->lmtp.ok = true;
			probe->lmtp.is_warning = false;
		}
		ok = probe->imap.ok && probe->lmtp.ok &&
		     probe->pop3.verdict.ok && probe->sieve.verdict.ok;
		failed += !ok;
		field_append(items,
			     FIELDS("name", probe->backend.name, "ok", ok,
				    "imap", verdict_json(&probe->imap), "lmtp",
				    verdict_json(&probe->lmtp), "pop3",
				    greeting_json(&probe->pop3), "sieve",
				    greeting_json(&probe->sieve), "limited",
				    probe->is_bypassed, "dovecot_lines",
				    lines_json(probe)));
	}
	admin_shortfall(call, "failed", (uint64_t)failed,
			"the check has failed");
	admin_ok(call, FIELDS("backends", items, "failed", failed));
}

/* The call may be gone afterwards. */
static void conclude(struct probe *probe, struct verdict *verdict, bool ok)
{
	verdict->done = true;
	verdict->ok = ok;
	end_if_done(probe->call);
}

/* For a login that has succeeded, or that says something of the account. */
static void describe_login(struct probe *probe,
			   const struct imap_dial_result *result,
			   struct buf *text)
{
	if (result->err) {
		probe->needs_lines = true;
		buf_printf(text,
			   "the password of \"%.*s\" is right, but it may not "
			   "act for \"%.*s\" (%s); " MIGRATION_DIAL_LIMITS "%s",
			   SLICE_FMT(probe->backend.user),
			   SLICE_FMT(probe->user), imap_dial_reason(result),
			   result->account == BACKEND_ACCOUNT_FAILED
				   ? "; or its userdb is down, which Dovecot's "
				     "log shows"
				   : "");
		return;
	}
	buf_add_str(text, "logged in as \"");
	if (result->account)
		migration_dial_add_name(probe->backend.user, text);
	else
		buf_add_slice(text, probe->backend.user);
	buf_printf(text, "\" for \"%.*s\"%s", SLICE_FMT(probe->user),
		   result->account ? "; the server limits this user, whom only "
				     "a migration can read"
				   : "");
}

/* ---- IMAP ---- */

static void start_imap(struct probe *probe, struct slice user,
		       imap_dial_done *done)
{
	const struct node *node = probe->call->node;
	const struct imap_dial_options options = {
		.backend = &probe->backend,
		.login = probe->backend.user.len > 0 ? IMAP_DIAL_PROXY_USER
						     : IMAP_DIAL_NO_LOGIN,
		.sealer = &node->sealer,
		.proofs = node->server->proofs,
		.user = user,
		.cluster = node->identity.cluster,
		.done = done,
		.owner = probe,
	};

	probe->imap_dial = migration_dial_start(node->main, &options);
}

static void add_not_allowed(struct probe *probe,
			    const struct imap_dial_result *result)
{
	struct buf *text = &probe->imap.text;

	buf_printf(text, "the password of \"%.*s\" is right, but it may not ",
		   SLICE_FMT(probe->backend.user));
	if (probe->user.len > 0)
		buf_printf(text,
			   "act for \"%.*s\", or that user is unknown there",
			   SLICE_FMT(probe->user));
	else
		buf_add_str(text, "act for other users; to be sure, name a "
				  "user of the backend");
	if (result->err)
		buf_printf(text, " (%s)", imap_dial_reason(result));
}

static void own_login_done(void *owner, const struct imap_dial_result *result)
{
	struct probe *probe = owner;

	probe->imap_dial = NULL;
	if (result->err == ERR_AUTH)
		buf_printf(&probe->imap.text,
			   "wrong password for the proxy user \"%.*s\", or the "
			   "server has no such user (%s)",
			   SLICE_FMT(probe->backend.user),
			   imap_dial_reason(result));
	else if (!result->err || result->at_login)
		add_not_allowed(probe, result);
	else
		buf_add_str(&probe->imap.text, imap_dial_reason(result));
	conclude(probe, &probe->imap, false);
}

static void imap_done(void *owner, const struct imap_dial_result *result)
{
	struct probe *probe = owner;
	struct buf *text = &probe->imap.text;
	bool ok = !result->err;

	probe->imap_dial = NULL;
	if (result->err == ERR_AUTH) {
		start_imap(probe, SLICE_NONE, own_login_done);
		return;
	}
	if (ok && probe->backend.user.len == 0) {
		buf_add_str(text, "connected; there is no proxy user, so no "
				  "login was tried");
	} else if (probe->user.len == 0 &&
		   (ok || result->at_login || result->account)) {
		/* The probe user is not expected to exist. */
		ok = true;
		buf_printf(text,
			   "the password of \"%.*s\" was not refused; "
			   "name a user of the backend to test a whole login",
			   SLICE_FMT(probe->backend.user));
	} else if (ok || result->account) {
		probe->is_bypassed = ok && result->account;
		describe_login(probe, result, text);
	} else if (result->err == ERR_DENIED) {
		add_not_allowed(probe, result);
	} else {
		buf_add_str(text, imap_dial_reason(result));
	}
	conclude(probe, &probe->imap, ok);
}

/* ---- LMTP ---- */

/* A name without a domain is not the address that the MTA would give. */
static bool bounces_mail(const struct probe *probe, const char *reply)
{
	return lmtp_reply_is_unknown_user(reply) &&
	       slice_find(probe->user, '@') < probe->user.len;
}

static void lmtp_event(void *owner, enum lmtp_dial_event event,
		       const char *text)
{
	struct probe *probe = owner;
	bool ok = event == LMTP_DIAL_REPLY && text[0] == '2';

	if (event == LMTP_DIAL_READY)
		lmtp_dial_mail(probe->lmtp_dial, &(struct lmtp_envelope){ 0 });
	if (event == LMTP_DIAL_READY || event == LMTP_DIAL_ROOM)
		return;
	if (ok && probe->is_named && !probe->sent_recipient) {
		probe->sent_recipient = true;
		lmtp_dial_rcpt(probe->lmtp_dial, probe->user);
		return;
	}
	probe->refuses_recipient = probe->sent_recipient &&
				   event == LMTP_DIAL_REPLY && text[0] == '5';
	probe->lmtp.is_warning = !ok && probe->sent_recipient &&
				 event == LMTP_DIAL_REPLY &&
				 !bounces_mail(probe, text);
	if (ok)
		buf_add_str(&probe->lmtp.text, "ready to take mail");
	else if (event == LMTP_DIAL_FAILED)
		buf_add_str(&probe->lmtp.text, text);
	else if (probe->sent_recipient)
		buf_printf(&probe->lmtp.text,
			   "it takes no mail for \"%.*s\": %s",
			   SLICE_FMT(probe->user), text);
	else
		buf_printf(&probe->lmtp.text, "MAIL was refused: %s%s", text,
			   strncmp(text + 1, "30", 2) == 0
				   ? "; the server needs a proxy user (--user) "
				     "and must offer AUTH PLAIN"
				   : "");
	lmtp_dial_close(&probe->lmtp_dial);
	conclude(probe, &probe->lmtp, ok || probe->lmtp.is_warning);
}

static void start_lmtp(struct probe *probe)
{
	const struct node *node = probe->call->node;
	const struct lmtp_dial_options options = {
		.backend = &probe->backend,
		.sealer = &node->sealer,
		.hostname = node->settings->hostname,
		.cluster = node->identity.cluster,
		.notify = lmtp_event,
		.owner = probe,
	};

	if (probe->backend.lmtp.len > 0) {
		probe->lmtp_dial = lmtp_dial_open(node->main, &options);
		return;
	}
	probe->lmtp.done = probe->lmtp.ok = true;
	buf_add_str(&probe->lmtp.text, "no address is set, so mail for its "
				       "users is deferred; see --lmtp");
}

/* ---- POP3 and ManageSieve ---- */

static bool logs_in(const struct probe *probe)
{
	return probe->is_named && probe->backend.user.len > 0;
}

static bool is_offered(const struct greeting *greeting)
{
	return troubles_may_offer(
		greeting->probe->call->node->server->troubles,
		greeting->protocol == BACKEND_POP3 ? NEED_POP3 : NEED_SIEVE);
}

/* A refused proxy user would fail the sessions of all users. */
static bool is_only_warning(const struct greeting *greeting,
			    const struct imap_dial_result *result)
{
	if (!result->err || !logs_in(greeting->probe))
		return false;
	return result->account ||
	       slice_has_prefix(result->text, SLICE_LIT("[IN-USE]")) ||
	       slice_has_prefix(result->text, SLICE_LIT("[LOGIN-DELAY]")) ||
	       (imap_dial_was_refused(result) && !is_offered(greeting));
}

static void greeted(void *owner, const struct imap_dial_result *result)
{
	struct greeting *greeting = owner;
	struct probe *probe = greeting->probe;
	struct buf *text = &greeting->verdict.text;

	greeting->dial = NULL;
	if (result->err && !result->account)
		buf_printf(text, "%s%s", imap_dial_reason(result),
			   result->err == ERR_AUTH
				   ? "; let the proxy user log in to this "
				     "service for this user, or give the "
				     "service the address `none`"
				   : "");
	else if (logs_in(probe))
		describe_login(probe, result, text);
	else
		buf_add_str(text, "ready for a login");
	greeting->verdict.is_warning = is_only_warning(greeting, result);
	conclude(probe, &greeting->verdict,
		 !result->err || greeting->verdict.is_warning);
}

static void start_greeting(struct probe *probe, struct greeting *greeting,
			   enum backend_protocol protocol)
{
	const struct node *node = probe->call->node;
	const struct imap_dial_options options = {
		.backend = &probe->backend,
		.protocol = protocol,
		.login = logs_in(probe) ? IMAP_DIAL_PROXY_USER
					: IMAP_DIAL_NO_LOGIN,
		.sealer = &node->sealer,
		.proofs = node->server->proofs,
		.user = probe->user,
		.done = greeted,
		.owner = greeting,
	};

	greeting->probe = probe;
	greeting->protocol = protocol;
	greeting->verdict.ok = true;
	if (backend_address(&probe->backend, protocol).len > 0)
		greeting->dial = migration_dial_start(node->main, &options);
}

/* ---- the backends and their users; on a worker ---- */

static void add_assigned_user(struct store_txn *txn, struct slice name,
			      struct buf *user)
{
	struct directory_account account;
	struct directory_walk walk;

	directory_account_walk(&walk, txn, SLICE_NONE);
	while (user->len == 0 && directory_account_next(&walk, &account))
		if (slice_eq_nocase(account.backend, name))
			buf_add_slice(user, account.user);
	directory_walk_end(&walk);
}

static void add_located_user(struct store_txn *txn, struct slice name,
			     struct buf *user)
{
	struct directory_mailbox mailbox;
	struct directory_backend backend;
	struct directory_walk walk;

	directory_mailbox_walk(&walk, txn, SLICE_NONE, SLICE_NONE);
	while (user->len == 0 && directory_mailbox_next(&walk, &mailbox))
		if (names_is_root(mailbox.name) &&
		    directory_mailbox_home(txn, &mailbox, &backend) ==
			    DIRECTORY_HOME_LOCATED &&
		    slice_eq_nocase(backend.name, name))
			(void)names_add_owner(mailbox.name, user);
	directory_walk_end(&walk);
}

static void add_probe(struct admin_call *call, struct store_txn *txn,
		      const struct directory_backend *backend)
{
	struct check *check = call->state;
	struct probe *probe = &check->probes[check->count++];
	struct buf user = { 0 };

	probe->call = call;
	probe->backend = *backend;
	directory_backend_keep(&probe->backend, &call->arena);
	buf_add_slice(&user, admin_text_or_none(call, "user"));
	probe->is_named = user.len > 0;
	add_assigned_user(txn, backend->name, &user);
	add_located_user(txn, backend->name, &user);
	probe->user = arena_slice(&call->arena, buf_slice(&user));
	buf_fini(&user);
}

static enum err load(struct admin_call *call, struct store_txn *txn)
{
	struct slice name = admin_name(call);
	struct check *check = call->state;
	struct directory_backend backend;
	struct directory_walk walk;

	check->probes = arena_zalloc(&call->arena, DIRECTORY_BACKENDS_MAX,
				     sizeof(*check->probes));
	directory_backend_walk(&walk, txn);
	while (check->count < DIRECTORY_BACKENDS_MAX &&
	       directory_backend_next(&walk, &backend))
		if (!name.data || slice_eq_nocase(name, backend.name))
			add_probe(call, txn, &backend);
	directory_walk_end(&walk);
	return ERR_NONE;
}

/* ---- the command ---- */

static void stop(struct admin_call *call)
{
	admin_fail(call, ERR_UNAVAILABLE, "the node is stopping");
}

static void start(struct admin_call *call)
{
	struct slice name = admin_name(call);
	struct check *check = call->state;

	if (call->node->stopping) {
		stop(call);
	} else if (call->flow.err) {
		admin_fail(call, call->flow.err,
			   "cannot read the directory: %s",
			   err_text(call->flow.err));
	} else if (check->count == 0 && name.data) {
		admin_fail(call, ERR_NOTFOUND,
			   "backend \"%.*s\" does not exist", SLICE_FMT(name));
	} else {
		call->stop = stop;
		for (size_t i = 0; i < check->count; i++) {
			struct probe *probe = &check->probes[i];

			authzid_forget(call->node->server->proofs,
				       &probe->backend);
			start_imap(probe,
				   probe->user.len > 0 ? probe->user
						       : SLICE_LIT(PROBE_USER),
				   imap_done);
			start_lmtp(probe);
			start_greeting(probe, &probe->pop3, BACKEND_POP3);
			start_greeting(probe, &probe->sieve, BACKEND_SIEVE);
		}
		end_if_done(call);
	}
}

void admin_backend_check(struct admin_call *call)
{
	struct slice user = admin_text_or_none(call, "user");

	if (user.len > 0 && names_check_user(user)) {
		admin_fail(call, ERR_INVALID, "USER is not a valid user name");
		return;
	}
	admin_new_state(call, sizeof(struct check), check_fini);
	admin_read_on_pool(call, load, start);
}
