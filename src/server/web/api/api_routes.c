/*
 * The table of routes (api_route.h). Released paths, ids and fields are stable.
 *
 * List no argument that names a file or a host. Give each name its type, as
 * that keeps the token of a domain inside it. test/scenario/commands/api.py
 * fails until it has a sample request for a new route.
 */
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/scripts.h"
#include "server/web/api/api_route.h"
#include "server/mail/sieve/away.h"

/* clang-format off */

#define FIELD(name, type, flags, ...) \
	{ name, API_##type, flags, .help = __VA_ARGS__ }
#define FIELDS(...) (const struct api_field[]){ __VA_ARGS__, { 0 } }

#define ROUTE(id, method, path, command, flags, ...) \
	{ id, #method, path, command, flags, .summary = __VA_ARGS__ }

const struct api_field api_path_fields[] = {
	FIELD("user", ACCOUNT, 0, "The user's name.", .key = "name"),
	FIELD("alias", NAME, 0, "The alias.", .key = "name"),
	FIELD("group", NAME, 0, "The group's name.", .key = "name"),
	FIELD("domain", DOMAIN, 0, "The domain.", .key = "name"),
	FIELD("member", NAME, API_ARRAY, "A user's name.", .key = "users"),
	FIELD("folder", TEXT, 0, "Its internal name.", .key = "name"),
	FIELD("label", TEXT, 0, "Its label.", .max = CREDENTIAL_NAME_MAX),
	FIELD("script", TEXT, 0, "The script's name.", .max = SCRIPT_NAME_MAX),
	FIELD("place", TEXT, 0, "When it runs, relative to the user's script.",
		.choices = "before after"),
	{ 0 },
};

/* ---- inputs that several routes share ---- */

#define PASSWORD_INPUTS \
	FIELD("password", TEXT, API_ONE_OF, "The password in clear."), \
	FIELD("hash", TEXT, API_ONE_OF | API_CLUSTER, \
		"A hash such as {SSHA512}... or $6$..."), \
	FIELD("external", FLAG, API_ONE_OF | API_CLUSTER, \
		"Store no password: an account source checks it.")

#define QUOTA_INPUTS(words) \
	FIELD("limit_bytes", QUOTA_BYTES, 0, "The quota in bytes.", \
		.key = "quota", .choices = (words)), \
	FIELD("limit_messages", QUOTA_COUNT, 0, "The quota in messages.", \
		.key = "quota-messages", .choices = (words))

#define PROFILE_INPUTS \
	FIELD("full_name", TEXT, API_EMPTY, "The user's full name.", \
		.max = PROFILE_FULL_NAME_MAX), \
	FIELD("protocols", TEXT, API_ARRAY | API_JOINED, \
		"What the user may log in to.", \
		.choices = "imap pop3 smtp sieve dav account all none")

#define SCRIPT_INPUT \
	FIELD("text", SCRIPT, API_REQUIRED, "The script. It must compile.")

/* ---- results ---- */

/* Free text can name objects in other domains. */
#define WARNING \
	FIELD("warning", TEXT, API_CLUSTER, "A possibly unwanted side effect.")

#define LIMITS \
	FIELD("limit_bytes", NUMBER, API_REQUIRED | API_NULL, \
		"The quota in bytes; null: none."), \
	FIELD("limit_messages", NUMBER, API_REQUIRED | API_NULL, \
		"The quota in messages; null: none.")

#define USAGE \
	FIELD("bytes", NUMBER, API_REQUIRED | API_NULL, \
		"The size of the mail; null: its mail group is unavailable."), \
	FIELD("messages", NUMBER, API_REQUIRED | API_NULL, \
		"The number of messages; null likewise.")

#define USER_SUMMARY \
	FIELD("name", NAME, API_REQUIRED, "The name as it is stored."), \
	FIELD("full_name", TEXT, API_NULL, "The user's full name."), \
	FIELD("enabled", BOOL, API_REQUIRED, \
		"False: logins and new mail are refused."), \
	FIELD("no_login", BOOL, API_REQUIRED, "Only logins are refused."), \
	FIELD("mailboxes", NUMBER, API_REQUIRED, "The number of mailboxes."), \
	FIELD("admin", BOOL, API_CLUSTER, "Administers the cluster."), \
	FIELD("proxy", BOOL, API_CLUSTER, "May log in for other users."), \
	FIELD("group", NUMBER, API_CLUSTER, "The user's mail group."), \
	FIELD("backend", TEXT, API_CLUSTER | API_NULL, \
		"The foreign backend that has the user's mail.")

#define SCRIPT_SUMMARY \
	FIELD("name", TEXT, API_REQUIRED, "The script's name."), \
	FIELD("bytes", NUMBER, API_REQUIRED, "Its size."), \
	FIELD("active", BOOL, API_REQUIRED, "It runs at delivery.")

const struct api_field api_preview_fields[] = {
	FIELD("dry_run", BOOL, API_REQUIRED, "True: nothing was changed."),
	FIELD("final", BOOL, API_REQUIRED, "The change could not be undone."),
	FIELD("actions", TEXT, API_REQUIRED | API_ARRAY,
		"What the request would do, in English."),
	FIELD("objects", ANY, API_CLUSTER, "What would go, by name."),
	FIELD("unlisted", NUMBER, API_CLUSTER, "The number of other objects."),
	FIELD("note", TEXT, API_CLUSTER, "A consequence, in English."),
	{ 0 },
};

static const struct api_field warning[] = { WARNING, { 0 } };

static const struct api_field user[] = {
	USER_SUMMARY, USAGE, LIMITS,
	FIELD("protocols", TEXT, API_REQUIRED | API_ARRAY,
		"What the user may log in to."),
	FIELD("aliases", NAME, API_REQUIRED | API_ARRAY, "The user's aliases."),
	FIELD("acl_groups", NAME, API_REQUIRED | API_ARRAY,
		"The user's groups."),
	FIELD("admin_of", DOMAIN, API_REQUIRED | API_ARRAY,
		"The domains that the user administers."),
	FIELD("last_login", NUMBER, API_REQUIRED | API_NULL,
		"Seconds since 1970; recorded at most once an hour."),
	{ 0 },
};

static const struct api_field alias[] = {
	FIELD("name", NAME, API_REQUIRED, "The name as it is stored."),
	FIELD("users", NAME, API_REQUIRED | API_ARRAY, "Its users."),
	FIELD("aliases", NAME, API_REQUIRED | API_ARRAY,
		"The aliases or the @DOMAIN that it leads to."),
	{ 0 },
};

static const struct api_field group[] = {
	FIELD("name", NAME, API_REQUIRED, "The name as it is stored."),
	FIELD("users", NAME, API_REQUIRED | API_ARRAY, "Its members."),
	{ 0 },
};

static const struct api_field script[] = {
	SCRIPT_SUMMARY,
	FIELD("text", SCRIPT, API_REQUIRED | API_NULL,
		"The script; null if it is not UTF-8.", .key = "base64"),
	FIELD("base64", TEXT, API_REQUIRED, "Its exact bytes."),
	{ 0 },
};

static const struct api_field quota[] = { USAGE, LIMITS, { 0 } };

static const struct api_field vacation[] = {
	FIELD("enabled", BOOL, API_REQUIRED, "The reply is turned on."),
	FIELD("text", TEXT, API_REQUIRED, "The reply."),
	FIELD("subject", TEXT, API_REQUIRED, "Its subject, or empty."),
	FIELD("first_day", TEXT, API_REQUIRED, "YYYY-MM-DD, or empty."),
	FIELD("last_day", TEXT, API_REQUIRED, "YYYY-MM-DD, or empty."),
	{ 0 },
};

static const struct api_field session[] = {
	FIELD("id", TEXT, API_REQUIRED, "The connection's id in the log."),
	FIELD("user", NAME, API_REQUIRED, "The user."),
	FIELD("by", NAME, 0, "The account that has logged in for the user."),
	FIELD("protocol", TEXT, API_REQUIRED, "Such as imap or pop3."),
	FIELD("ip", TEXT, 0, "The client's address."),
	FIELD("tls", BOOL, API_REQUIRED, "The connection is encrypted."),
	FIELD("seconds", NUMBER, API_REQUIRED, "Its age."),
	FIELD("bytes_in", NUMBER, API_REQUIRED, "Received from the client."),
	FIELD("bytes_out", NUMBER, API_REQUIRED, "Sent to the client."),
	FIELD("node", TEXT, API_CLUSTER, "The node that serves it."),
	{ 0 },
};

static const struct api_field session_list[] = {
	FIELD("missing_count", NUMBER, API_REQUIRED,
		"Nodes that did not answer. Their sessions are not listed."),
	FIELD("truncated", BOOL, API_REQUIRED,
		"There are too many sessions to list them all."),
	{ 0 },
};

const struct api_route api_routes[] = {

ROUTE("getStatus", GET, "/status", "status", 0,
	"Show the state of the cluster, as `murderctl status --json` does",
	.out = FIELDS(
		FIELD("health", ANY, 0, "Has state, verdict and may_fail."),
		FIELD("feature_level", NUMBER, 0, "That of the cluster."),
		FIELD("members", ANY, 0, "The nodes."),
		FIELD("cluster_groups", ANY, 0, "The Raft groups."),
		FIELD("placement", ANY, 0, "Moves of replicas."),
		FIELD("troubles", ANY, 0, "What needs attention."))),

/* ---- users ---- */

ROUTE("listUsers", GET, "/users", "user.list",
	API_FOR_DOMAINS | API_BY_DOMAIN, "List the users",
	.list = "users", .item = FIELDS(USER_SUMMARY)),

ROUTE("createUser", POST, "/users", "user.add",
	API_FOR_DOMAINS | API_CREATES | API_CLAIMS_NAME | API_ADDS_USER,
	"Create a user with an INBOX",
	.in = FIELDS(
		FIELD("name", ACCOUNT, API_REQUIRED, "The login name."),
		PASSWORD_INPUTS, PROFILE_INPUTS, QUOTA_INPUTS("none default")),
	.out = warning),

ROUTE("getUser", GET, "/users/{user}", "user.show",
	API_FOR_DOMAINS, "Show a user's state, usage and last login",
	.out = user),

ROUTE("updateUser", PATCH, "/users/{user}", "user.set",
	API_FOR_DOMAINS, "Change the given settings of a user",
	.in = FIELDS(
		FIELD("enabled", FLAG, 0, "False refuses logins and new mail.",
			.key = "enable", .opposite = "disable"),
		FIELD("login", BOOL, 0, "False refuses only logins."),
		PROFILE_INPUTS, QUOTA_INPUTS("none default")),
	.out = warning),

ROUTE("deleteUser", DELETE, "/users/{user}", "user.remove",
	API_FOR_DOMAINS | API_DRY_RUN | API_REMOVES_USER,
	"Remove a user with all mailboxes",
	.out = FIELDS(FIELD("mailboxes", NUMBER, API_REQUIRED,
		"The number of deleted mailboxes."))),

ROUTE("setPassword", PUT, "/users/{user}/password", "user.passwd",
	API_FOR_DOMAINS | API_CLAIMS_NAME,
	"Set a password; application passwords stay valid",
	.in = FIELDS(PASSWORD_INPUTS), .out = warning),

ROUTE("renameUser", POST, "/users/{user}/rename", "user.rename",
	API_FOR_DOMAINS | API_CLAIMS_NAME | API_RENAMES_USER, "Rename a user",
	.in = FIELDS(
		FIELD("to", ACCOUNT, API_REQUIRED, "The new name."),
		FIELD("keep_address", FLAG, 0, "Make the old name an alias.",
			.key = "alias")),
	.out = FIELDS(FIELD("name", NAME, 0, "The stored name."), WARNING)),

/* ---- application passwords ---- */

ROUTE("listAppPasswords", GET, "/users/{user}/app-passwords",
	"app-password.list", API_FOR_DOMAINS | API_UNSORTED,
	"List a user's application passwords",
	.list = "app_passwords",
	.item = FIELDS(
		FIELD("label", TEXT, API_REQUIRED, "The device or program."),
		FIELD("protocols", TEXT, API_REQUIRED | API_ARRAY,
			"Where it is valid."),
		FIELD("created", NUMBER, API_REQUIRED, "Seconds since 1970."),
		FIELD("last_used", NUMBER, API_REQUIRED | API_NULL,
			"Likewise; recorded at most once an hour."))),

ROUTE("createAppPassword", POST, "/users/{user}/app-passwords",
	"app-password.add", API_FOR_DOMAINS | API_CREATES,
	"Create a password for one device",
	.in = FIELDS(
		FIELD("label", TEXT, API_REQUIRED, "The device or program.",
			.max = CREDENTIAL_NAME_MAX),
		FIELD("protocols", TEXT, API_ARRAY | API_JOINED,
			"Where it is valid; by default in all of these.",
			.choices = "imap pop3 smtp sieve dav")),
	.out = FIELDS(
		FIELD("label", TEXT, API_REQUIRED, "The device or program."),
		FIELD("password", TEXT, API_REQUIRED, "Shown only once."))),

ROUTE("deleteAppPassword", DELETE, "/users/{user}/app-passwords/{label}",
	"app-password.remove", API_FOR_DOMAINS | API_DRY_RUN,
	"Revoke an application password and close its connections"),

/* ---- vacation replies ---- */

ROUTE("getVacation", GET, "/users/{user}/vacation", "vacation.show",
	API_FOR_DOMAINS, "Show the vacation reply of the account page",
	.out = vacation),

ROUTE("setVacation", PUT, "/users/{user}/vacation", "vacation.set",
	API_FOR_DOMAINS | API_DRY_RUN, "Turn on the vacation reply",
	.in = FIELDS(
		FIELD("text", TEXT, API_REQUIRED, "The reply.",
			.max = AWAY_TEXT_MAX),
		FIELD("subject", TEXT, API_EMPTY, "Its subject.",
			.max = AWAY_SUBJECT_MAX),
		FIELD("first_day", TEXT, API_EMPTY, "YYYY-MM-DD."),
		FIELD("last_day", TEXT, API_EMPTY, "YYYY-MM-DD.")),
	.out = vacation),

ROUTE("endVacation", POST, "/users/{user}/vacation/off", "vacation.off",
	API_FOR_DOMAINS, "Turn off the vacation reply, and keep its text",
	.out = vacation),

/* ---- sessions ---- */

ROUTE("listSessions", GET, "/sessions", "sessions",
	API_FOR_DOMAINS | API_BY_DOMAIN | API_UNSORTED,
	"List the logged-in connections of all nodes",
	.list = "sessions", .item = session, .out = session_list),

ROUTE("listUserSessions", GET, "/users/{user}/sessions", "sessions",
	API_FOR_DOMAINS | API_UNSORTED, "List a user's connections",
	.list = "sessions", .item = session, .out = session_list),

ROUTE("closeUserSessions", POST, "/users/{user}/kick", "kick",
	API_FOR_DOMAINS, "Close a user's connections on all nodes",
	.fails_if = "missing_count",
	.out = FIELDS(FIELD("count", NUMBER, API_REQUIRED,
		"The number of closed connections."))),

/* ---- Sieve scripts ---- */

ROUTE("listScripts", GET, "/users/{user}/scripts", "sieve.list",
	API_FOR_DOMAINS | API_UNSORTED, "List a user's Sieve scripts",
	.list = "scripts", .item = FIELDS(SCRIPT_SUMMARY)),

ROUTE("getScript", GET, "/users/{user}/scripts/{script}", "sieve.get",
	API_FOR_DOMAINS, "Get a script", .out = script),

ROUTE("putScript", PUT, "/users/{user}/scripts/{script}", "sieve.put",
	API_FOR_DOMAINS | API_DRY_RUN, "Add or replace a script",
	.in = FIELDS(SCRIPT_INPUT,
		FIELD("activate", FLAG, 0, "Also make it the active script."))),

ROUTE("deleteScript", DELETE, "/users/{user}/scripts/{script}", "sieve.delete",
	API_FOR_DOMAINS | API_DRY_RUN, "Delete a script that is not active"),

ROUTE("getActiveScript", GET, "/users/{user}/active-script", "sieve.get",
	API_FOR_DOMAINS, "Get the active script", .out = script),

ROUTE("activateScript", PUT, "/users/{user}/active-script", "sieve.activate",
	API_FOR_DOMAINS, "Make a script the active one",
	.in = FIELDS(FIELD("name", TEXT, API_REQUIRED, "The script's name.",
		.key = "script", .max = SCRIPT_NAME_MAX))),

ROUTE("deactivateScript", DELETE, "/users/{user}/active-script",
	"sieve.deactivate", API_FOR_DOMAINS, "Leave no script active"),

ROUTE("getAttachedScript", GET, "/users/{user}/attached-scripts/{place}",
	"sieve.attached", API_FOR_DOMAINS, "Get an attached script",
	.out = script),

ROUTE("attachScript", PUT, "/users/{user}/attached-scripts/{place}",
	"sieve.attach", API_FOR_DOMAINS | API_DRY_RUN,
	"Run a script that the user can neither see nor change",
	.in = FIELDS(SCRIPT_INPUT)),

ROUTE("detachScript", DELETE, "/users/{user}/attached-scripts/{place}",
	"sieve.detach", API_FOR_DOMAINS | API_DRY_RUN,
	"Delete an attached script"),

/* ---- quotas ---- */

ROUTE("listQuotas", GET, "/quotas", "quota.list",
	API_FOR_DOMAINS | API_BY_DOMAIN, "List the usage and quotas of users",
	.in = FIELDS(FIELD("over", NUMBER, API_EMPTY,
		"List only users who have used this percentage of a limit.",
		.max = 1000)),
	.list = "users",
	.item = FIELDS(
		FIELD("name", NAME, API_REQUIRED, "The user."), USAGE, LIMITS,
		FIELD("default", BOOL, API_REQUIRED,
			"The quota in bytes is the default."),
		FIELD("percent", NUMBER, API_REQUIRED | API_NULL,
			"The usage of the nearer limit."))),

ROUTE("getDefaultQuota", GET, "/quotas/default", "quota.default", 0,
	"Show the default quota", .out = FIELDS(LIMITS)),

ROUTE("updateDefaultQuota", PATCH, "/quotas/default", "quota.default", 0,
	"Set the quota of all users who have none of their own",
	.in = FIELDS(QUOTA_INPUTS("none")), .out = FIELDS(LIMITS)),

ROUTE("getDomainQuota", GET, "/quotas/domains/{domain}", "quota.domain",
	API_FOR_DOMAINS | API_SINGLE, "Show the usage and quota of a domain",
	.list = "quotas", .item = quota),

ROUTE("updateDomainQuota", PATCH, "/quotas/domains/{domain}", "quota.domain",
	API_SINGLE, "Limit the sum of a domain's mail",
	.in = FIELDS(QUOTA_INPUTS("none")), .list = "quotas", .item = quota),

ROUTE("getSharedQuota", GET, "/quotas/shared/{folder}", "quota.shared",
	API_SINGLE, "Show the usage and quota of a top-level shared folder",
	.list = "quotas", .item = quota),

ROUTE("updateSharedQuota", PATCH, "/quotas/shared/{folder}", "quota.shared",
	API_SINGLE, "Set the quota of a top-level shared folder",
	.in = FIELDS(QUOTA_INPUTS("none")), .list = "quotas", .item = quota),

/* ---- aliases ---- */

ROUTE("listAliases", GET, "/aliases", "alias.list",
	API_FOR_DOMAINS | API_BY_DOMAIN, "List the aliases",
	.list = "aliases", .item = alias),

ROUTE("addAlias", POST, "/aliases", "alias.add",
	API_FOR_DOMAINS | API_CREATES | API_ADDS_MEMBERS,
	"Create an alias, or add users to it",
	.in = FIELDS(
		FIELD("name", NAME, API_REQUIRED, "An address, a name for all "
			"domains, or @DOMAIN for its unknown addresses."),
		FIELD("users", NAME, API_REQUIRED | API_ARRAY, "Users or other "
			"aliases. For an alias domain, one @DOMAIN."),
		FIELD("force", FLAG, API_CLUSTER, "Do not check whether an "
			"account source has a user of this name.")),
	.out = warning),

ROUTE("getAlias", GET, "/aliases/{alias}", "alias.list",
	API_FOR_DOMAINS | API_SINGLE, "Show an alias",
	.list = "aliases", .item = alias),

ROUTE("deleteAlias", DELETE, "/aliases/{alias}", "alias.remove",
	API_FOR_DOMAINS | API_DRY_RUN, "Remove an alias", .out = warning),

ROUTE("deleteAliasMember", DELETE, "/aliases/{alias}/users/{member}",
	"alias.remove", API_FOR_DOMAINS, "Remove a member of an alias",
	.out = warning),

/* ---- ACL groups ---- */

ROUTE("listGroups", GET, "/groups", "acl-group.list",
	API_FOR_DOMAINS | API_BY_DOMAIN, "List the ACL groups",
	.list = "groups", .item = group),

ROUTE("addGroup", POST, "/groups", "acl-group.add",
	API_FOR_DOMAINS | API_CREATES | API_ADDS_MEMBERS,
	"Create a group, or add users to it",
	.in = FIELDS(
		FIELD("name", NAME, API_REQUIRED, "Such as staff@example.org."),
		FIELD("users", NAME, API_REQUIRED | API_ARRAY, "The users."))),

ROUTE("getGroup", GET, "/groups/{group}", "acl-group.list",
	API_FOR_DOMAINS | API_SINGLE, "Show a group",
	.list = "groups", .item = group),

ROUTE("deleteGroup", DELETE, "/groups/{group}", "acl-group.remove",
	API_FOR_DOMAINS | API_DRY_RUN, "Remove a group"),

ROUTE("deleteGroupMember", DELETE, "/groups/{group}/users/{member}",
	"acl-group.remove", API_FOR_DOMAINS, "Remove a user from a group"),

/* ---- domains ---- */

ROUTE("listDomains", GET, "/domains", "domain.list",
	API_FOR_DOMAINS | API_BY_DOMAIN, "List the added domains",
	.list = "domains",
	.item = FIELDS(
		FIELD("name", DOMAIN, API_REQUIRED, "The domain."),
		FIELD("administrators", NAME, API_REQUIRED | API_ARRAY,
			"The users who administer it."))),

ROUTE("addDomain", POST, "/domains", "domain.add",
	API_CREATES, "Separate a domain from the others",
	.in = FIELDS(FIELD("name", DOMAIN, API_REQUIRED, "The domain."))),

ROUTE("deleteDomain", DELETE, "/domains/{domain}", "domain.remove",
	API_DRY_RUN,
	"Remove a domain and its tokens; its users and aliases stay",
	.out = warning),

ROUTE("addDomainAdministrator", PUT,
	"/domains/{domain}/administrators/{member}", "domain.grant", 0,
	"Make a user an administrator of a domain"),

ROUTE("deleteDomainAdministrator", DELETE,
	"/domains/{domain}/administrators/{member}", "domain.revoke", 0,
	"Revoke a user's right to administer a domain"),

{ 0 },
};

/* clang-format on */
