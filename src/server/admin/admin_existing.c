/*
 * The tests of --if-missing (admin_existing.h).
 */
#include "server/admin/admin_existing.h"

#include <string.h>

#include "base/digest.h"
#include "base/text/unicode.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/api_token.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/roster.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/mailboxes/collection.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/plan/welcome.h"
#include "node/settings/user_names.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_command.h"

/* Reads call->txn. Arguments that are not valid name nothing that exists. */
typedef bool existence_test(struct admin_call *call);

/* ---- nodes ---- */

static bool is_initialised(struct admin_call *call)
{
	struct slice name = admin_name(call);

	return name.len == 0 ||
	       slice_eq(name, slice_str(call->node->identity.name));
}

static bool has_member_with_key(struct store_txn *txn, const struct sha256 *key)
{
	struct slice hash = slice_of(key->octets, SHA256_SIZE);
	struct directory_member member;
	struct directory_walk walk;
	bool found = false;

	directory_member_walk(&walk, txn);
	while (!found && directory_member_next(&walk, &member))
		found = slice_eq(member.key_hash, hash) ||
			slice_eq(member.next_key_hash, hash);
	directory_walk_end(&walk);
	return found;
}

/* An address would not do: a cluster that was made anew may have the same. */
static bool has_joined(struct admin_call *call)
{
	struct directory_token stored;
	struct welcome_token token;
	struct sha256 hash;
	bool joined = false;

	if (!welcome_token_read(admin_text_or_none(call, "token"), &token) &&
	    strcmp(token.name, call->node->identity.name) == 0) {
		sha256(slice_of(token.secret, sizeof(token.secret)), &hash);
		joined = directory_token_find(call->txn, &hash, &stored) ||
			 has_member_with_key(call->txn, &token.key_hash);
	}
	secret_wipe(&token, sizeof(token));
	return joined;
}

static bool has_member(struct admin_call *call)
{
	struct directory_member member;

	return directory_member_find_name(call->txn, admin_name(call),
					  &member) &&
	       member.state != DIRECTORY_MEMBER_LEAVING;
}

static bool has_backend(struct admin_call *call)
{
	struct directory_backend backend;

	return directory_backend_name_ok(admin_name(call)) &&
	       directory_backend_find(call->txn, admin_name(call), &backend);
}

/* ---- accounts ---- */

static bool find_user(struct admin_call *call, struct slice name,
		      struct directory_user *user_r)
{
	return user_names_resolve(call->node->settings, call->txn, name,
				  user_r);
}

static bool has_user(struct admin_call *call)
{
	struct buf *stored = admin_buf(call);
	struct directory_user user;

	return !admin_user_name_prepare(call, call->txn, admin_name(call),
					stored, admin_buf(call)) &&
	       find_user(call, buf_slice(stored), &user);
}

static bool has_app_password(struct admin_call *call)
{
	struct directory_user user;
	struct credential credential;

	return find_user(call, admin_name(call), &user) &&
	       credential_find_name(call->txn, user.id,
				    admin_text_or_none(call, "label"),
				    &credential);
}

static bool has_domain(struct admin_call *call)
{
	struct buf *name = admin_buf(call);

	return !roster_name_resolve(
		       call->txn, ROSTER_DOMAIN, admin_name(call),
		       user_names_default_domain(call->node->settings), name,
		       admin_buf(call)) &&
	       directory_domain_is_added(call->txn, buf_slice(name));
}

static bool has_api_token(struct admin_call *call)
{
	struct api_token token;

	return api_token_find(call->txn, admin_name(call), &token);
}

/* ---- mailboxes ---- */

static bool is_live(struct admin_call *call, struct slice name)
{
	struct directory_mailbox mailbox;

	return name.len > 0 &&
	       directory_mailbox_find(call->txn, name, &mailbox) &&
	       directory_is_live(&mailbox);
}

static bool has_mailbox(struct admin_call *call)
{
	struct buf *name = admin_buf(call);

	return !unicode_nfc(admin_name(call), name) &&
	       is_live(call, buf_slice(name));
}

static bool has_collection(struct admin_call *call, enum names_collection kind)
{
	struct buf *name = admin_buf(call);
	struct directory_user owner;

	if (find_user(call, admin_text_or_none(call, "user"), &owner))
		collection_add_mailbox(owner.name, kind, admin_name(call),
				       name);
	return is_live(call, buf_slice(name));
}

static bool has_calendar(struct admin_call *call)
{
	return has_collection(call, NAMES_CALENDAR);
}

static bool has_addressbook(struct admin_call *call)
{
	return has_collection(call, NAMES_ADDRESSBOOK);
}

/* ---- the call ---- */

/* The commands whose row in admin_commands.def has USE_IF_MISSING. */
static existence_test *test_of(const struct admin_call *call)
{
	static const struct {
		const char *command;
		existence_test *test;
	} tests[] = {
		{ "init", is_initialised },
		{ "join", has_joined },
		{ "token.create", has_member },
		{ "backend.add", has_backend },
		{ "user.add", has_user },
		{ "app-password.add", has_app_password },
		{ "domain.add", has_domain },
		{ "api-token.create", has_api_token },
		{ "mailbox.create", has_mailbox },
		{ "calendar.create", has_calendar },
		{ "addressbook.create", has_addressbook },
	};

	for (size_t i = 0; i < ARRAY_LEN(tests); i++)
		if (strcmp(tests[i].command, call->command->name) == 0)
			return tests[i].test;
	return NULL;
}

bool admin_accepts_existing(const struct admin_call *call)
{
	return admin_given(call, "if-missing") && test_of(call);
}

static void run_test(struct admin_call *call)
{
	bool handler_reads = call->command->flags & ADMIN_MAILBOX_NAMES;

	if (test_of(call)(call))
		admin_ok(call, FIELDS("changed", json_false()));
	else if (call->conflict)
		admin_fail(call, ERR_EXISTS, "%s", buf_cstr(call->conflict));
	else if (handler_reads || admin_read_end(call))
		call->command->handler(call);
}

/* init and join go first: only they know whether an earlier one has ended. */
void admin_unless_existing(struct admin_call *call)
{
	if (call->command->flags & ADMIN_BEFORE_INIT)
		call->command->handler(call);
	else if (call->txn)
		run_test(call);
	else
		admin_read_directory(call, run_test);
}

bool admin_test_existing_again(struct admin_call *call, struct slice text)
{
	if (call->conflict || !admin_accepts_existing(call) ||
	    !call->node->serving)
		return false;
	call->conflict = admin_buf(call);
	buf_add_slice(call->conflict, text);
	buf_clear(&call->why);
	/* A member knows without a majority that it is one. */
	if (call->command->flags & ADMIN_BEFORE_INIT)
		admin_read(call, run_test);
	else
		admin_read_directory(call, run_test);
	return true;
}
