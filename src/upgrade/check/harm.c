/*
 * One probe for each new default that can stop logins or mail (harm.h).
 */
#include "upgrade/check/harm.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/slice_set.h"
#include "base/text/printable.h"
#include "cluster/access/actor.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/migration/backends.h"
#include "io/net/addr.h"
#include "node/settings/user_names.h"
#include "server/accounts/external/source.h"

#define NAMES_SHOWN_MAX 10
#define CONNECT_TIMEOUT_S 5

/* The users whom a change would lock out. */
struct victims {
	size_t count;
	struct buf names; /* the first few */
};

static void victims_add(struct victims *victims, struct slice name)
{
	if (++victims->count > NAMES_SHOWN_MAX)
		return;
	if (victims->count > 1)
		buf_add_str(&victims->names, ", ");
	printable_add(name, &victims->names);
}

/* Reports and frees them, if there are any. */
static void victims_report(const struct harm_check *check, const char *key,
			   struct victims *victims, const char *why)
{
	struct buf text = { 0 };

	buf_printf(&text, "logins would fail for %s",
		   buf_cstr(&victims->names));
	if (victims->count > NAMES_SHOWN_MAX)
		buf_printf(&text, " and %zu more",
			   victims->count - NAMES_SHOWN_MAX);
	buf_printf(&text, ": %s", why);
	if (victims->count > 0)
		check->fault(check->arg, key, buf_cstr(&text));
	buf_fini(&text);
	buf_fini(&victims->names);
}

/* ---- ldap.unique_names ---- */

static void find_namesakes(const struct harm_check *check, const char *key,
			   struct slice listed)
{
	struct victims victims = { 0 };
	struct slice_set seen = { 0 };
	struct slice_set doubled = { 0 };
	struct buf folded = { 0 };
	struct slice name;

	while (people_list_next(&listed, &name)) {
		buf_clear(&folded);
		user_names_add_key(check->settings, name, &folded);
		if (!slice_set_add(&seen, buf_slice(&folded)) &&
		    slice_set_add(&doubled, buf_slice(&folded)))
			victims_add(&victims, name);
	}
	victims_report(check, key, &victims,
		       "several LDAP entries have that name, so its mail would "
		       "be deferred too; rename all but one, or exclude them "
		       "by ldap.filter; to upgrade all the same, set "
		       "ldap.unique_names = true");
	buf_fini(&folded);
	slice_set_fini(&doubled);
	slice_set_fini(&seen);
}

/* False: the server gives no list, and `why` has the reason. */
static bool ask_server(const struct harm_check *check, const char *key,
		       const char *url, struct buf *why)
{
	struct external_job job = { .settings = check->settings,
				    .question.lists = true,
				    .answer.err = ERR_NOTFOUND };
	void *link = NULL;
	bool has_list = source_ldap.run(&link, url, &job) == SOURCE_ANSWERED &&
			!job.answer.err;

	source_ldap.close(link);
	buf_clear(why);
	if (has_list)
		find_namesakes(check, key, job.answer.listed);
	else
		buf_printf(why,
			   "cannot check whether two LDAP entries have one "
			   "name: %s",
			   job.answer.why ? job.answer.why
					  : err_text(job.answer.err));
	buf_fini(&job.listed);
	arena_fini(&job.answer.arena);
	return has_list;
}

/* Entries may still share an account by any other attribute. */
static void probe_ldap(const struct harm_check *check, const char *key)
{
	const struct settings_ldap *ldap = &check->settings->ldap;
	struct slice attribute = slice_str(ldap->name_attribute);
	struct buf why = { 0 };
	bool has_list = false;

	if (!check->may_connect || ldap->servers.count == 0 ||
	    (!slice_eq_nocase(attribute, SLICE_LIT("uid")) &&
	     !slice_eq_nocase(attribute, SLICE_LIT("sAMAccountName"))))
		return;
	source_ldap.init(check->settings);
	for (unsigned i = 0; i < ldap->servers.count && !has_list; i++)
		has_list = ask_server(check, key, ldap->servers.at[i], &why);
	if (!has_list)
		check->warn(check->arg, key, buf_cstr(&why));
	buf_fini(&why);
}

/* ---- login.confirm_learned ---- */

static bool accepts_connections(struct slice address)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
	const struct timeval timeout = { .tv_sec = CONNECT_TIMEOUT_S };
	struct addrinfo *list;
	struct io_place place;
	char port[sizeof("65535")];
	bool accepts = false;

	if (io_place_parse(address, &place))
		return false;
	(void)snprintf(port, sizeof(port), "%u", (unsigned)place.port);
	if (getaddrinfo(place.host, port, &hints, &list) != 0)
		return false;
	for (struct addrinfo *it = list; it && !accepts; it = it->ai_next) {
		int fd = socket(it->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

		if (fd < 0)
			continue;
		(void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout,
				 sizeof(timeout));
		accepts = connect(fd, it->ai_addr, it->ai_addrlen) == 0;
		(void)close(fd);
	}
	freeaddrinfo(list);
	return accepts;
}

static void find_unconfirmed(struct store_txn *txn, struct slice backend,
			     struct victims *victims)
{
	struct directory_account account;
	struct directory_walk walk;
	struct directory_user user;

	directory_user_walk(&walk, txn, SLICE_NONE);
	while (directory_user_next(&walk, &user)) {
		directory_account_get(txn, user.name, &account);
		if (account.learned != 0 &&
		    account.learned == user.keys.version &&
		    slice_eq(account.old_login.backend, backend) &&
		    !account.old_login.refused &&
		    account_is_able(txn, &user, ACCOUNT_LOGS_IN))
			victims_add(victims, user.name);
	}
	directory_walk_end(&walk);
}

/* An old server may have been switched off without `backend remove`. */
static void probe_backends(const struct harm_check *check, const char *key)
{
	struct directory_backend backend;
	struct directory_walk walk;
	struct buf why = { 0 };

	if (!check->may_connect || !check->directory ||
	    login_settings_are_external(check->settings))
		return;
	directory_backend_walk(&walk, check->directory);
	while (directory_backend_next(&walk, &backend)) {
		struct victims victims = { 0 };

		buf_clear(&why);
		buf_printf(&why,
			   "the backend %.*s must confirm the learned "
			   "password, and cannot be reached; start it, remove "
			   "it, or set login.confirm_learned = \"try\"",
			   SLICE_FMT(backend.name));
		find_unconfirmed(check->directory, backend.name, &victims);
		if (victims.count > 0 && accepts_connections(backend.imap))
			victims.count = 0;
		victims_report(check, key, &victims, buf_cstr(&why));
	}
	directory_walk_end(&walk);
	buf_fini(&why);
}

void harm_find(const struct harm_check *check, const char *key)
{
	if (strcmp(key, "ldap.unique_names") == 0)
		probe_ldap(check, key);
	else if (strcmp(key, "login.confirm_learned") == 0)
		probe_backends(check, key);
}
