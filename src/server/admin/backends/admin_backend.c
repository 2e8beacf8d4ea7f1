/*
 * backend add, set, list and remove.
 *
 * Each command checks the directory first, so that a refusal has a reason.
 * Apply checks again. The proxy password is never part of an answer.
 */
#include <inttypes.h>

#include "base/digest.h"
#include "base/mem.h"
#include "base/text/printable.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/migration/old_copy.h"
#include "io/net/addr.h"
#include "io/tls/tls_ca.h"
#include "node/core/node_read.h"
#include "node/flow/sealing.h"
#include "server/accounts/foreign/move_guard.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_preview.h"
#include "server/admin/backends/admin_cutover.h"
#include "server/migration/migrate/left_behind.h"
#include "server/migration/migrate/source_names.h"

/* ---- options ---- */

/* Replaces `*value` if the request has the option. */
static void take(const struct admin_call *call, const char *key,
		 struct slice *value)
{
	struct slice given = admin_text_or_none(call, key);

	if (given.data)
		*value = given;
}

static bool take_tls(struct admin_call *call, const char *key,
		     enum directory_backend_tls *tls)
{
	struct slice given = admin_text_or_none(call, key);

	if (!given.data)
		return true;
	for (*tls = DIRECTORY_BACKEND_TLS_NONE;
	     *tls <= DIRECTORY_BACKEND_TLS_IMPLICIT; ++*tls)
		if (slice_eq(given,
			     slice_str(directory_backend_tls_name(*tls))))
			return true;
	return admin_fail(
		call, ERR_INVALID,
		"--%s must be none, starttls or implicit, not \"%.*s\"", key,
		SLICE_FMT(given));
}

static bool is_address(struct slice address, bool may_be_path)
{
	struct io_place place;

	if (address.len > DIRECTORY_ADDRESS_MAX ||
	    printable_span(address) < address.len ||
	    io_place_parse(address, &place))
		return false;
	if (place.local)
		return may_be_path;
	return place.host[0] != '\0' && place.port != 0 &&
	       !strpbrk(place.host, " /@");
}

static bool is_optional_address(struct slice address)
{
	return address.len == 0 || is_address(address, false) ||
	       slice_eq(address, SLICE_LIT(DIRECTORY_BACKEND_NONE));
}

/* What is wrong with the record, or NULL. */
static const char *fault_of(const struct directory_backend *backend)
{
	if (!is_address(backend->imap, false))
		return "--imap needs HOST:PORT, as in imap.example.org:143 or "
		       "[2001:db8::2]:993";
	if (backend->lmtp.len > 0 && !is_address(backend->lmtp, true))
		return "--lmtp needs HOST:PORT, as in imap.example.org:24, or "
		       "the absolute path of a socket";
	if (slice_has_prefix(backend->lmtp, SLICE_LIT("/")) &&
	    backend->lmtp_tls != DIRECTORY_BACKEND_TLS_NONE)
		return "LMTP on a Unix socket needs --lmtp-tls none";
	if (!is_optional_address(backend->pop3))
		return "--pop3 needs HOST:PORT, as in imap.example.org:110, or "
		       "none";
	if (!is_optional_address(backend->sieve))
		return "--sieve needs HOST:PORT, as in imap.example.org:4190, "
		       "or none";
	if (backend->ca.len > DIRECTORY_BACKEND_CA_MAX)
		return "--ca: the file is larger than 32 KiB; give only the CA "
		       "that signed the backend's certificate";
	if (backend->ca.len > 0 && !io_tls_ca_is_valid(backend->ca))
		return "--ca: the file has no PEM certificate, or a damaged "
		       "one";
	if (backend->user.len > DIRECTORY_BACKEND_USER_MAX ||
	    printable_span(backend->user) < backend->user.len)
		return "--user: the name is too long or has control characters";
	if (backend->user.len > 0 && !sealed_is(backend->password) &&
	    (backend->password.len == 0 ||
	     backend->password.len > DIRECTORY_BACKEND_PASSWORD_MAX ||
	     slice_find(backend->password, '\0') < backend->password.len))
		return "--user needs a password of 1 to 1024 bytes, without "
		       "NUL";
	return NULL;
}

/* LMTP has no port for implicit TLS by convention, so it uses STARTTLS. */
static enum directory_backend_tls
usual_lmtp_tls(const struct directory_backend *backend)
{
	if (backend->tls == DIRECTORY_BACKEND_TLS_NONE ||
	    slice_has_prefix(backend->lmtp, SLICE_LIT("/")))
		return DIRECTORY_BACKEND_TLS_NONE;
	return DIRECTORY_BACKEND_TLS_STARTTLS;
}

/* False: the call has failed. */
static bool take_options(struct admin_call *call,
			 struct directory_backend *backend)
{
	bool usual = backend->lmtp_tls == usual_lmtp_tls(backend);
	const char *fault;

	take(call, "imap", &backend->imap);
	take(call, "lmtp", &backend->lmtp);
	take(call, "pop3", &backend->pop3);
	take(call, "sieve", &backend->sieve);
	take(call, "ca", &backend->ca);
	take(call, "user", &backend->user);
	if (admin_given(call, "user"))
		backend->password = admin_text_or_none(call, "password");
	if (admin_given(call, "default"))
		backend->is_default = admin_is(call, "default", "yes");
	if (backend->epoch == 0)
		backend->tls =
			slice_has_suffix(backend->imap, SLICE_LIT(":993"))
				? DIRECTORY_BACKEND_TLS_IMPLICIT
				: DIRECTORY_BACKEND_TLS_STARTTLS;
	if (!take_tls(call, "tls", &backend->tls))
		return false;
	if (usual)
		backend->lmtp_tls = usual_lmtp_tls(backend);
	if (!take_tls(call, "lmtp-tls", &backend->lmtp_tls))
		return false;
	fault = fault_of(backend);
	if (fault)
		admin_fail(call, ERR_INVALID, "%s", fault);
	return !fault;
}

/* ---- add and set ---- */

struct edit {
	struct directory_backend backend; /* epoch 0: there is none */
	struct slice default_name;
	bool adds;
	struct slice local_user; /* one whom a default backend will not serve */
};

static void wipe(struct slice secret)
{
	if (secret.len > 0)
		secret_wipe((void *)(uintptr_t)secret.data, secret.len);
}

static void edit_fini(struct admin_call *call)
{
	struct edit *edit = call->state;

	wipe(edit->backend.password);
}

static void find_local_user(struct admin_call *call)
{
	struct edit *edit = call->state;
	struct directory_walk walk;
	struct directory_user user;
	struct store_txn *txn;

	if (!node_read_begin(call->node, 0, &txn))
		return;
	directory_user_walk(&walk, txn, SLICE_NONE);
	while (edit->local_user.len == 0 && directory_user_next(&walk, &user))
		if (user.mailboxes > 0 &&
		    left_behind_is_possible(txn, user.name))
			edit->local_user = arena_slice(&call->arena, user.name);
	directory_walk_end(&walk);
	store_end(&txn);
}

static void edit_reply(struct admin_call *call)
{
	const struct edit *edit = call->state;

	if (edit->local_user.len > 0)
		admin_warn(call,
			   "users who were added or imported here, such as "
			   "\"%.*s\", do not see their mail on the backend; "
			   "before clients and mail come here, run `murderctl "
			   "migrate assign --all%s`",
			   SLICE_FMT(edit->local_user),
			   edit->backend.user.len > 0 ? ""
						      : " --passwords FILE");
	admin_done(call);
}

static void done(struct admin_call *call)
{
	const struct edit *edit = call->state;

	if (edit->backend.is_default && edit->default_name.len == 0)
		admin_on_pool(call, find_local_user, edit_reply);
	else
		edit_reply(call);
}

/* False: the call has failed. */
static bool seal_password(struct admin_call *call, struct slice *password)
{
	struct buf *stored = admin_buf(call);

	if (password->len == 0 || !admin_given(call, "user") ||
	    !node_has(call->node, FEATURE_SEALED_SECRETS))
		return true;
	if (sealing_seal(call->node, call->txn, *password, stored))
		return admin_fail(call, ERR_UNAVAILABLE,
				  "cannot store the password of backend "
				  "\"%.*s\": " SEALING_UNAVAILABLE,
				  SLICE_FMT(admin_name(call)));
	*password = buf_slice(stored);
	return true;
}

static void edit_propose(struct admin_call *call)
{
	struct slice name = admin_name(call);
	struct edit *edit = call->state;
	struct directory_backend_put command;
	struct directory_backend found;

	edit->backend.name = name;
	if (directory_backend_find(call->txn, name, &found)) {
		directory_backend_keep(&found, &call->arena);
		edit->backend = found;
	}
	if (directory_backend_default(call->txn, &found))
		edit->default_name = arena_slice(&call->arena, found.name);
	if (edit->adds != (edit->backend.epoch == 0)) {
		admin_fail(call, edit->adds ? ERR_EXISTS : ERR_NOTFOUND,
			   "backend \"%.*s\" %s", SLICE_FMT(name),
			   edit->adds ? "already exists; change it with "
					"`murderctl backend set`"
				      : "does not exist");
		return;
	}
	if (!take_options(call, &edit->backend))
		return;
	if (edit->backend.is_default && edit->default_name.len > 0 &&
	    !slice_eq_nocase(edit->default_name, name)) {
		admin_fail(call, ERR_INUSE,
			   "there is a default backend already; first run "
			   "`murderctl backend set %.*s --no-default`",
			   SLICE_FMT(edit->default_name));
		return;
	}
	command.backend = edit->backend;
	if (!seal_password(call, &command.backend.password))
		return;
	ADMIN_PROPOSE(call, BACKEND_PUT, backend_put, &command,
		      edit->adds ? "backend add" : "backend set", done);
}

/* A failed wait for the key shows in seal_password. */
static void edit_read(struct admin_call *call)
{
	admin_read_directory(call, edit_propose);
}

static void edit_begin(struct admin_call *call, bool adds)
{
	struct edit *edit;
	struct slice name = admin_name(call);

	if (!directory_backend_name_ok(name)) {
		admin_fail(call, ERR_INVALID,
			   "\"%.*s\" cannot be the name of a backend: use "
			   "letters, digits, '.', '-' and '_'",
			   SLICE_FMT(name));
		return;
	}
	edit = admin_new_state(call, sizeof(*edit), edit_fini);
	edit->adds = adds;
	if (admin_filled(call, "password"))
		admin_start(call, sealing_wait.steps, sealing_wait.count,
			    edit_read);
	else
		edit_read(call);
}

void admin_backend_add(struct admin_call *call)
{
	edit_begin(call, true);
}

void admin_backend_set(struct admin_call *call)
{
	edit_begin(call, false);
}

/* ---- what uses a backend; on a worker ---- */

struct usage {
	uint64_t users;     /* assigned to it */
	uint64_t mailboxes; /* located there */
	uint64_t deleted; /* those that Cyrus has deleted; not in `mailboxes` */
	struct buf example; /* the first user */
};

static void count_users(struct store_txn *txn, struct slice name,
			struct usage *usage)
{
	struct directory_account account;
	struct directory_walk walk;

	directory_account_walk(&walk, txn, SLICE_NONE);
	while (directory_account_next(&walk, &account))
		if (slice_eq_nocase(account.backend, name) && !usage->users++)
			buf_add_slice(&usage->example, account.user);
	directory_walk_end(&walk);
}

static void count_mailboxes(struct store_txn *txn, struct slice name,
			    struct usage *usage)
{
	struct directory_mailbox mailbox;
	struct directory_backend backend;
	struct directory_walk walk;

	directory_mailbox_walk(&walk, txn, SLICE_NONE, SLICE_NONE);
	while (directory_mailbox_next(&walk, &mailbox)) {
		if (directory_mailbox_home(txn, &mailbox, &backend) !=
			    DIRECTORY_HOME_LOCATED ||
		    !slice_eq_nocase(backend.name, name))
			continue;
		if (source_name_is_deleted(mailbox.name))
			usage->deleted++;
		else if (!left_behind_moves_as_scripts(&backend, mailbox.name))
			usage->mailboxes++;
	}
	directory_walk_end(&walk);
}

/* ---- list ---- */

static json_t *backend_json(struct store_txn *txn,
			    const struct directory_backend *backend)
{
	struct usage usage = { 0 };

	count_users(txn, backend->name, &usage);
	buf_fini(&usage.example);
	return FIELDS("name", backend->name, "imap", backend->imap, "lmtp",
		      backend->lmtp, "pop3", backend->pop3, "sieve",
		      backend->sieve, "tls",
		      directory_backend_tls_name(backend->tls), "lmtp_tls",
		      directory_backend_tls_name(backend->lmtp_tls), "ca",
		      json_boolean(backend->ca.len > 0), "user", backend->user,
		      "default", backend->is_default, "users", usage.users);
}

static uint64_t count_migrated(struct store_txn *txn, struct slice name)
{
	struct directory_walk walk;
	struct old_copy copy;
	uint64_t count = 0;

	old_copy_walk(&walk, txn);
	while (old_copy_next(&walk, &copy))
		count += copy.switched != 0 && names_is_personal(copy.top) &&
			 slice_eq_nocase(copy.backend, name);
	directory_walk_end(&walk);
	return count;
}

static void list(struct admin_call *call, struct store_txn *txn,
		 struct admin_page *page)
{
	struct directory_backend backend;
	struct directory_walk walk;

	directory_backend_walk(&walk, txn);
	while (directory_backend_next(&walk, &backend)) {
		json_t *item = backend_json(txn, &backend);

		if (admin_is(call, "progress", "yes"))
			field_set(item, "migrated",
				  count_migrated(txn, backend.name));
		field_append(page->items, item);
	}
	directory_walk_end(&walk);
}

void admin_backend_list(struct admin_call *call)
{
	admin_list(call, "backends", list);
}

/* ---- remove ---- */

#define USERS_PER_PROGRESS 20

struct removal {
	struct slice name;
	struct usage usage;
	struct left_behind search;
	bool was_default;
};

static void removal_fini(struct admin_call *call)
{
	struct removal *removal = call->state;

	buf_fini(&removal->usage.example);
	left_behind_fini(&removal->search);
}

static enum err removal_count(struct admin_call *call, struct store_txn *txn)
{
	struct removal *removal = call->state;
	struct directory_backend backend;

	if (!directory_backend_find(txn, removal->name, &backend))
		return ERR_NOTFOUND;
	removal->was_default = backend.is_default;
	count_users(txn, removal->name, &removal->usage);
	count_mailboxes(txn, removal->name, &removal->usage);
	left_behind_load(&removal->search, call->node->settings, txn, &backend);
	return ERR_NONE;
}

/* Each sentence begins with "; ". */
static void add_unchecked(const struct left_behind *search, struct buf *text)
{
	if (search->why.len > 0) {
		buf_printf(text,
			   "; %" PRIu64 " of the users here could not be "
			   "checked for mail there (",
			   search->users - search->checked);
		printable_add(buf_slice(&search->why), text);
		buf_add_octet(text, ')');
	}
	if (search->refused > 0)
		buf_printf(text,
			   "; it refuses the login for %" PRIu64
			   " of the users here, such as %.*s: an account that "
			   "is only disabled there may still have mail; see "
			   "`murderctl backend check %.*s %.*s`",
			   search->refused, SLICE_FMT(search->first_refused),
			   SLICE_FMT(search->backend.name),
			   SLICE_FMT(search->first_refused));
}

static void add_changed(const struct left_behind *search, struct buf *text)
{
	if (search->changed > 0)
		buf_printf(text,
			   "; flags, folders or scripts of %" PRIu64
			   " of its users, such as \"%.*s\", were changed "
			   "there after their migration, perhaps under a "
			   "second login name",
			   search->changed, SLICE_FMT(search->first_changed));
}

static void removed(struct admin_call *call)
{
	const struct removal *removal = call->state;
	const struct left_behind *search = &removal->search;
	struct buf *text = admin_buf(call);

	if (move_guard_awaits_backend_now(call->node))
		buf_add_str(text, "; users who have not moved are deferred; if "
				  "there are none, run `murderctl cutover "
				  "--no-old-server`");
	else if (removal->was_default)
		buf_add_str(text, "; this was the default backend: unknown "
				  "users are refused from now on");
	if (removal->usage.deleted > 0)
		buf_printf(text,
			   "; deleted folders that Cyrus still keeps (%" PRIu64
			   " below DELETED) were not migrated",
			   removal->usage.deleted);
	add_unchecked(search, text);
	add_changed(search, text);
	if (search->may_hide_folders)
		buf_add_str(text, "; " FINDING_HIDDEN_TEXT
				  ": before you erase the old "
				  "server, " FINDING_HIDDEN_CURE);
	if (search->old_logins > 0)
		buf_printf(text,
			   "; for %" PRIu64
			   " of its users, no login since the migration has "
			   "confirmed the learned password: run `murderctl "
			   "user passwd` for %s",
			   search->old_logins,
			   call->node->settings->login_confirm ==
					   SETTINGS_CONFIRM_ALWAYS
				   ? "them, as they cannot log in"
				   : "any that was reset there");
	admin_ok(call,
		 FIELDS("warning", text->len > 0 ? buf_cstr(text) + 2 : NULL));
}

static void dropped(struct admin_call *call)
{
	admin_cutover_backend_removed(call, removed);
}

static void removal_drop(struct admin_call *call)
{
	const struct removal *removal = call->state;
	const struct directory_backend_drop command = { removal->name };

	admin_would(
		call, ADMIN_FINAL,
		"remove the backend \"%.*s\" with its settings and password",
		SLICE_FMT(removal->name));
	if (removal->usage.mailboxes > 0)
		admin_preview_note(call,
				   "%" PRIu64 " mailboxes become unreachable",
				   removal->usage.mailboxes);
	if (removal->was_default)
		admin_preview_note(call, "unknown users are then refused");
	ADMIN_PROPOSE(call, BACKEND_DROP, backend_drop, &command,
		      "backend remove", dropped);
}

static void add_unconfirmed(const struct left_behind *search, struct buf *text)
{
	if (search->unconfirmed == 0)
		return;
	buf_printf(text,
		   "; a learned password that was reset there would be valid "
		   "again, as no login since the migration has confirmed it "
		   "for %" PRIu64 " of its users (%.*s%s): have them log in "
		   "once, or run `murderctl user passwd` for them",
		   search->unconfirmed,
		   SLICE_FMT(buf_slice(&search->unconfirmed_names)),
		   search->unconfirmed > LEFT_BEHIND_NAMES_MAX ? ", ..." : "");
}

static void removal_drop_if_checked(struct admin_call *call)
{
	const struct removal *removal = call->state;
	struct buf *text = admin_buf(call);
	const char *problem;

	add_unchecked(&removal->search, text);
	problem = text->len > 0 ? "may have mail that was not migrated"
				: "still checks passwords";
	if (text->len == 0 && removal->search.changed > 0)
		problem = "has changes that `murderctl migrate verify --all` "
			  "lists";
	add_changed(&removal->search, text);
	add_unconfirmed(&removal->search, text);
	if (text->len == 0 || admin_given(call, "accept-unchecked"))
		removal_drop(call);
	else
		admin_fail(call, ERR_INUSE,
			   "backend \"%.*s\" %s%s; repair that, or use "
			   "--accept-unchecked",
			   SLICE_FMT(removal->name), problem, buf_cstr(text));
}

static void removal_searched(struct left_behind *search)
{
	struct admin_call *call = search->owner;
	const struct removal *removal = call->state;

	if (search->running > 0) {
		if (admin_is_gone(call) && !search->stopped)
			left_behind_stop(search);
		else if (search->checked > 0 &&
			 search->checked % USERS_PER_PROGRESS == 0)
			admin_progress_step(call, SLICE_LIT("looking for mail"),
					    search->checked, search->users);
		return;
	}
	call->stop = NULL;
	if (search->stopped)
		admin_fail(call, ERR_CANCELLED,
			   "backend remove was interrupted");
	else if (search->found_late)
		admin_fail(
			call, ERR_INUSE,
			"backend \"%.*s\" has received mail after the switch, "
			"such as that of \"%.*s\"; fetch it with `murderctl "
			"migrate late --all`, or remove the backend anyway "
			"with --yes",
			SLICE_FMT(removal->name), SLICE_FMT(search->found));
	else if (search->found.len > 0)
		admin_fail(call, ERR_INUSE,
			   "backend \"%.*s\" has mail that was not migrated, "
			   "such as that of \"%.*s\"; run `murderctl migrate "
			   "user` or `migrate shared` for it, or remove the "
			   "backend anyway with --yes",
			   SLICE_FMT(removal->name), SLICE_FMT(search->found));
	else
		removal_drop_if_checked(call);
}

static void removal_stop(struct admin_call *call)
{
	struct removal *removal = call->state;

	left_behind_stop(&removal->search);
}

static void removal_search(struct admin_call *call)
{
	struct removal *removal = call->state;

	removal->search.owner = call;
	call->stop = removal_stop;
	if (call->node->stopping)
		admin_fail(call, ERR_UNAVAILABLE, "the node is stopping");
	else
		left_behind_start(&removal->search, call->node,
				  removal_searched);
}

static void removal_propose(struct admin_call *call)
{
	struct removal *removal = call->state;
	struct usage *usage = &removal->usage;

	if (call->flow.err)
		admin_fail(call, call->flow.err, "backend \"%.*s\": %s",
			   SLICE_FMT(removal->name), err_text(call->flow.err));
	else if (usage->users > 0)
		admin_fail(call, ERR_INUSE,
			   "backend \"%.*s\" is in use by %" PRIu64
			   " user%s, such as \"%s\"; migrate or remove them, "
			   "or use `murderctl user set`",
			   SLICE_FMT(removal->name), usage->users,
			   usage->users == 1 ? "" : "s",
			   buf_cstr(&usage->example));
	else if (usage->mailboxes > 0 && !admin_given(call, "yes"))
		admin_fail(call, ERR_INUSE,
			   "backend \"%.*s\" is in use: MUPDATE lists %" PRIu64
			   " mailbox%s there; with --yes it is removed anyway, "
			   "and they become unreachable",
			   SLICE_FMT(removal->name), usage->mailboxes,
			   usage->mailboxes == 1 ? "" : "es");
	else if (admin_given(call, "yes"))
		removal_drop(call);
	else
		removal_search(call);
}

void admin_backend_remove(struct admin_call *call)
{
	struct removal *removal =
		admin_new_state(call, sizeof(*removal), removal_fini);

	removal->name = admin_name(call);
	admin_read_on_pool(call, removal_count, removal_propose);
}
