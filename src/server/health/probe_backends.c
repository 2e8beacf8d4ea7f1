/*
 * The probe of foreign backends (outside_probe.h): one connection to each of
 * their addresses, all at once.
 *
 * Servers punish failed logins, so the proxy user tries only one that should
 * succeed: for a user who is assigned to the backend, or as itself on a server
 * of a Cyrus murder.
 */
#include "base/mem.h"
#include "cluster/directory/members/roles.h"
#include "node/core/node_read.h"
#include "server/health/outside_probe.h"
#include "server/core/conn/server.h"
#include "server/core/outbound/imap_dial.h"
#include "server/core/outbound/lmtp_dial.h"

#define ACCOUNTS_MAX 1000 /* searched for a user of a backend */

static const char *const protocol_names[] = {
	[BACKEND_IMAP] = "IMAP",
	[BACKEND_LMTP] = "LMTP",
	[BACKEND_POP3] = "POP3",
	[BACKEND_SIEVE] = "ManageSieve",
};

struct attempt {
	struct attempt *next;
	struct outside_probe *probe;
	struct directory_backend backend;
	enum backend_protocol protocol;
	struct slice user;
	bool logs_in;
	struct imap_dial *dial;
	struct lmtp_dial *lmtp;
};

struct attempts {
	struct arena arena;
	struct attempt *first;
	unsigned running;
};

/* A witness cannot open the proxy passwords, even if it admits users. */
static bool is_wanted(const struct outside_probe *probe,
		      struct store_txn *directory)
{
	return directory_has_backends(directory) && !probe->node->is_witness &&
	       roles_admit_users(directory, probe->node->identity.node);
}

/* ---- the list; on the probe's thread ---- */

static struct slice find_user(struct store_txn *txn, struct slice backend,
			      struct arena *arena)
{
	struct directory_account account;
	struct slice user = SLICE_NONE;
	struct directory_walk walk;

	directory_account_walk(&walk, txn, SLICE_NONE);
	for (unsigned i = 0; i < ACCOUNTS_MAX && user.len == 0 &&
			     directory_account_next(&walk, &account);
	     i++)
		if (slice_eq_nocase(account.backend, backend) &&
		    !directory_user_is_migrating(txn, account.user))
			user = arena_slice(arena, account.user);
	directory_walk_end(&walk);
	return user;
}

static void add_attempts(struct outside_probe *probe, struct store_txn *txn,
			 struct directory_backend backend)
{
	struct attempts *all = probe->state;

	directory_backend_keep(&backend, &all->arena);
	for (unsigned i = 0; i < ARRAY_LEN(protocol_names); i++) {
		struct attempt attempt = { .next = all->first,
					   .probe = probe,
					   .backend = backend,
					   .protocol =
						   (enum backend_protocol)i };

		if (backend_address(&backend, attempt.protocol).len == 0)
			continue;
		if (attempt.protocol == BACKEND_IMAP && backend.user.len > 0)
			attempt.user =
				find_user(txn, backend.name, &all->arena);
		attempt.logs_in = attempt.user.len > 0;
		all->first = ARENA_NEW(&all->arena, struct attempt);
		*all->first = attempt;
		all->running++;
	}
}

static void load(struct outside_probe *probe)
{
	struct directory_backend backend;
	struct directory_walk walk;
	struct store_txn *txn;

	probe->state = mem_zalloc(1, sizeof(struct attempts));
	if (!node_read_begin(probe->node, 0, &txn))
		return;
	directory_backend_walk(&walk, txn);
	while (directory_backend_next(&walk, &backend))
		add_attempts(probe, txn, backend);
	directory_walk_end(&walk);
	store_end(&txn);
}

/* ---- the connections ---- */

static void finish(struct outside_probe *probe)
{
	struct attempts *all = probe->state;

	for (struct attempt *it = all->first; it; it = it->next) {
		imap_dial_cancel(&it->dial);
		lmtp_dial_close(&it->lmtp);
	}
	arena_fini(&all->arena);
	mem_free(all);
	outside_probe_end(probe);
}

/* `failure` is NULL if there is none. May free the attempt. */
static void conclude(struct attempt *attempt, const char *failure)
{
	struct attempts *all = attempt->probe->state;

	if (failure)
		outside_probe_fail(attempt->probe, "%s of %.*s%s%.*s: %s",
				   protocol_names[attempt->protocol],
				   SLICE_FMT(attempt->backend.name),
				   attempt->user.len > 0 ? " for " : "",
				   SLICE_FMT(attempt->user), failure);
	lmtp_dial_close(&attempt->lmtp);
	if (--all->running == 0)
		finish(attempt->probe);
}

static void on_lmtp(void *owner, enum lmtp_dial_event event, const char *text)
{
	struct attempt *attempt = owner;

	if (event == LMTP_DIAL_FAILED)
		outside_probe_note_smtp(attempt->probe, text);
	if (event == LMTP_DIAL_READY)
		lmtp_dial_mail(attempt->lmtp, &(struct lmtp_envelope){ 0 });
	else if (event == LMTP_DIAL_REPLY && text[0] == '2')
		conclude(attempt, NULL);
	else if (event != LMTP_DIAL_ROOM)
		conclude(attempt, text);
}

static void dial(struct attempt *attempt);

static void dialled(void *owner, const struct imap_dial_result *result)
{
	struct attempt *attempt = owner;
	bool is_imap = attempt->protocol == BACKEND_IMAP;

	attempt->dial = NULL;
	if (result->err) {
		attempt->probe->login_refused |= result->at_login;
		/* That user may be inactive, or limited to other networks. */
		conclude(attempt, result->account == BACKEND_ACCOUNT_REFUSED
					  ? NULL
					  : imap_dial_reason(result));
		return;
	}
	if (is_imap && !attempt->logs_in && attempt->backend.user.len > 0 &&
	    backend_capabilities_show_murder(result->capabilities)) {
		attempt->logs_in = true;
		dial(attempt);
		return;
	}
	conclude(attempt, NULL);
}

static void dial(struct attempt *attempt)
{
	const struct node *node = attempt->probe->node;
	const struct lmtp_dial_options lmtp = {
		.backend = &attempt->backend,
		.sealer = &node->sealer,
		.hostname = node->settings->hostname,
		.cluster = node->identity.cluster,
		.notify = on_lmtp,
		.owner = attempt,
	};
	const struct imap_dial_options other = {
		.backend = &attempt->backend,
		.protocol = attempt->protocol,
		.login = attempt->logs_in ? IMAP_DIAL_PROXY_USER
					  : IMAP_DIAL_NO_LOGIN,
		.sealer = &node->sealer,
		.proofs = node->server->proofs,
		.user = attempt->user,
		.cluster = node->identity.cluster,
		.done = dialled,
		.owner = attempt,
	};

	if (attempt->protocol == BACKEND_LMTP)
		attempt->lmtp = lmtp_dial_open(node->main, &lmtp);
	else
		attempt->dial = imap_dial_start(node->main, &other);
}

static void start(struct outside_probe *probe)
{
	struct attempts *all = probe->state;

	for (struct attempt *it = all->first; it; it = it->next)
		dial(it);
	if (all->running == 0)
		finish(probe);
}

const struct outside_service outside_backends = {
	.problem = "a foreign backend cannot be used",
	.is_wanted = is_wanted,
	.is_outbound = true,
	.work = load,
	.connect = start,
	.cancel = finish,
};
