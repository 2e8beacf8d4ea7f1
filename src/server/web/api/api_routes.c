/*
 * The table of routes (api_route.h). Released paths, ids and fields are stable.
 *
 * List no argument that names a file or a host. Give each name its type, as
 * that keeps the token of a domain inside it. test/scenario/commands/api.py
 * fails until it has a sample request for a new route, unless that needs a
 * grant. api_admin.py tries every route with callers who may not use it.
 */
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/scripts.h"
#include "server/web/api/api_route.h"
#include "server/mail/sieve/away.h"

/* clang-format off */

#define FIELD(name, type, flags, ...) \
	{ name, API_##type, flags, .help = __VA_ARGS__ }
#define FIELDS(...) (const struct api_field[]){ __VA_ARGS__, { 0 } }

/* `action` is a row of cluster/access/actions.def. */
#define ROUTE(id, method, path, command, action, flags, ...) \
	{ id, #method, path, command, ACTION_##action, flags, \
	  .summary = __VA_ARGS__ }

const struct api_field api_path_fields[] = {
	FIELD("user", ACCOUNT, 0, "The user's name.", .key = "name"),
	FIELD("owner", ACCOUNT, 0, "The user whose mail it is.", .key = "user"),
	FIELD("alias", NAME, 0, "The alias.", .key = "name"),
	FIELD("group", NAME, 0, "The group's name.", .key = "name"),
	FIELD("domain", DOMAIN, 0, "The domain.", .key = "name"),
	FIELD("member", NAME, API_ARRAY, "A user's name.", .key = "users"),
	FIELD("folder", TEXT, 0, "Its internal name.", .key = "name"),
	FIELD("label", TEXT, 0, "Its label.", .max = CREDENTIAL_NAME_MAX),
	FIELD("script", TEXT, 0, "The script's name.", .max = SCRIPT_NAME_MAX),
	FIELD("place", TEXT, 0, "When it runs, relative to the user's script.",
		.choices = "before after"),
	FIELD("node", TEXT, 0, "The node's name.", .key = "name",
		.max = DIRECTORY_NODE_NAME_MAX),
	FIELD("id", TEXT, 0, "The message's id in the queue."),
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

#define HIDE_ALIAS_INPUT \
	FIELD("hide_alias", BOOL, 0, "False: refuse the name of an alias " \
		"that has other members, as for a domain.")

#define OWN_PASSWORD_INPUT \
	FIELD("password", TEXT, API_REQUIRED, "The administrator's password.")

#define CODE_INPUT(flags) \
	FIELD("code", TEXT, flags, "With two-factor login: a code of the " \
		"authenticator app, or a recovery code.")

#define SCRIPT_INPUT \
	FIELD("text", SCRIPT, API_REQUIRED, "The script. It must compile.")

#define MEMBERS_INPUT \
	FIELD("members", NUMBER, API_EMPTY | API_INTEGER, \
		"List at most so many members of each, and count them all.")

#define QUERY_INPUTS \
	FIELD("query", TEXT, API_REQUIRED, \
		"An IMAP search, such as FROM example.net."), \
	FIELD("folder", TEXT, 0, "Only this folder of each user, a pattern, " \
		"or a special use such as \\Junk.", .key = "mailbox")

#define EXPUNGE_INPUTS \
	QUERY_INPUTS, \
	FIELD("confirmed_ms", NUMBER, API_INTEGER, "The `time_ms` of a dry " \
		"run. Mail that has arrived since then is left alone.")

#define KEPT_INPUTS \
	FIELD("folder", TEXT, 0, "Only this folder."), \
	FIELD("since_ms", NUMBER, API_EMPTY | API_INTEGER, \
		"Only what was expunged since then, in ms since 1970."), \
	FIELD("until_ms", NUMBER, API_INTEGER, "Only until then."), \
	FIELD("cause", TEXT, 0, "Only what was expunged by this.", \
		.choices = "client expiry admin")

#define NODE_INPUTS \
	FIELD("roles", TEXT, API_ARRAY | API_JOINED, \
		"Its roles. A witness has no other.", \
		.choices = "master frontend backend witness"), \
	FIELD("zone", TEXT, API_EMPTY, "Its zone.", \
		.max = DIRECTORY_ZONE_MAX), \
	FIELD("weight", NUMBER, API_EMPTY, "Its share of the replicas.", \
		.max = 1000000)

/* ---- results ---- */

/* Free text can name objects in other domains. */
#define WARNING \
	FIELD("warning", TEXT, API_CLUSTER, "A possibly unwanted side effect.")

/* Those of the commands for messages name none. */
#define MAIL_WARNING \
	FIELD("warning", TEXT, 0, "What is left out, or a side effect.")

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
	FIELD("dormant", BOOL, API_REQUIRED, \
		"It has no login and sends nothing, until it is woken."), \
	FIELD("mailboxes", NUMBER, API_REQUIRED, "The number of mailboxes."), \
	FIELD("admin", BOOL, API_CLUSTER, "Administers the cluster."), \
	FIELD("proxy", BOOL, API_CLUSTER, "May log in for other users."), \
	FIELD("group", NUMBER, API_CLUSTER, "The user's mail group."), \
	FIELD("backend", TEXT, API_CLUSTER | API_NULL, \
		"The foreign backend that has the user's mail.")

#define TWO_FACTOR \
	FIELD("two_factor", BOOL, API_REQUIRED, "Two-factor login is on."), \
	FIELD("recovery_codes", NUMBER, API_REQUIRED, \
		"The number of its unused recovery codes.")

#define RECOVERY_CODES \
	FIELD("recovery_codes", TEXT, API_REQUIRED | API_ARRAY, \
		"Each stands in for a code once. Shown only once.")

#define SCRIPT_SUMMARY \
	FIELD("name", TEXT, API_REQUIRED, "The script's name."), \
	FIELD("bytes", NUMBER, API_REQUIRED, "Its size."), \
	FIELD("active", BOOL, API_REQUIRED, "It runs at delivery.")

#define OUTSIDE_COUNT \
	FIELD("outside_count", NUMBER, 0, \
		"For a domain: the number of further ones outside it, if any.")

#define MEMBER_COUNT \
	FIELD("member_count", NUMBER, 0, "With the parameter `members`."), \
	OUTSIDE_COUNT

#define MAILBOX \
	FIELD("mailbox", MAILBOX, API_REQUIRED, "The folder's internal name.", \
		.key = "name"), \
	FIELD("folder", TEXT, 0, "Its name as its owner sees it.")

#define OWNER FIELD("user", NAME, 0, "The owner; none for a shared folder.")

#define ENVELOPE \
	FIELD("from", TEXT, 0, "The sender's address."), \
	FIELD("subject", TEXT, 0, "The subject."), \
	FIELD("message_id", TEXT, 0, "The Message-ID."), \
	FIELD("bytes", NUMBER, API_REQUIRED, "The size.")

#define LEFT_OUT \
	FIELD("incomplete", NUMBER, API_REQUIRED, \
		"The number of folders that could not be done."), \
	FIELD("failures", ANY, 0, "The first of them, each with its error."), \
	FIELD("excluded", NUMBER, 0, "For a domain: the number of folders " \
		"that are left out because administrators own them."), \
	MAIL_WARNING

const struct api_field api_preview_fields[] = {
	FIELD("dry_run", BOOL, API_REQUIRED, "True: nothing was changed."),
	FIELD("final", BOOL, API_REQUIRED, "The change could not be undone."),
	FIELD("actions", TEXT, API_REQUIRED | API_ARRAY,
		"What the request would do, in English."),
	FIELD("objects", ANY, 0, "What would go, by name. A domain gets only "
		"its own users, aliases and groups."),
	FIELD("unlisted", NUMBER, 0, "The number of other objects."),
	FIELD("outside_counts", ANY, 0,
		"For a domain: the number of those outside it, by their text."),
	FIELD("note", TEXT, API_CLUSTER, "A consequence, in English."),
	{ 0 },
};

static const struct api_field warning[] = { WARNING, { 0 } };

static const struct api_field user[] = {
	USER_SUMMARY, USAGE, LIMITS, TWO_FACTOR,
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
	FIELD("hidden_by", NAME, 0,
		"A user who has this name, and gets the mail instead."),
	MEMBER_COUNT,
	{ 0 },
};

static const struct api_field group[] = {
	FIELD("name", NAME, API_REQUIRED, "The name as it is stored."),
	FIELD("users", NAME, API_REQUIRED | API_ARRAY, "Its members."),
	MEMBER_COUNT,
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
	FIELD("state", TEXT, API_REQUIRED, "off, planned, on or ended."),
	FIELD("begins_ms", NUMBER, API_REQUIRED | API_NULL,
		"When replies begin, in ms since 1970; null: at once."),
	FIELD("ends_ms", NUMBER, API_REQUIRED | API_NULL,
		"When they end; null: never."),
	FIELD("has_html", BOOL, API_REQUIRED, "JMAP has set an HTML version."),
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

static const struct api_field message[] = {
	MAILBOX, OWNER, ENVELOPE,
	FIELD("uid", NUMBER, API_REQUIRED, "The UID."),
	FIELD("received_ms", NUMBER, API_REQUIRED, "In ms since 1970."),
	FIELD("flags", TEXT, API_REQUIRED | API_ARRAY, "Flags and keywords."),
	{ 0 },
};

static const struct api_field found[] = { LEFT_OUT, { 0 } };

static const struct api_field folder_count[] = {
	MAILBOX, OWNER,
	FIELD("messages", NUMBER, API_REQUIRED, "The number of messages."),
	{ 0 },
};

static const struct api_field expunged[] = {
	FIELD("count", NUMBER, API_REQUIRED, "The number of messages."),
	FIELD("folders", NUMBER, API_REQUIRED, "The number of their folders."),
	FIELD("unknown", NUMBER, API_REQUIRED,
		"The number of folders in which the outcome is unknown."),
	FIELD("time_ms", NUMBER, API_REQUIRED, "For `confirmed_ms`."),
	FIELD("kept_ms", NUMBER, API_REQUIRED,
		"How long the messages can be brought back; 0: not at all."),
	LEFT_OUT,
	{ 0 },
};

static const struct api_field deleted_folder[] = {
	MAILBOX,
	FIELD("id", NUMBER, API_REQUIRED, "Names it in a restore."),
	FIELD("deleted_ms", NUMBER, API_REQUIRED, "In ms since 1970."),
	FIELD("expires_ms", NUMBER, API_REQUIRED, "When it is destroyed."),
	FIELD("messages", NUMBER, 0, "The number of its messages, if known."),
	FIELD("bytes", NUMBER, 0, "Their size.", .key = "octets"),
	{ 0 },
};

static const struct api_field undeleted[] = {
	FIELD("incomplete", NUMBER, API_REQUIRED, "Not 0: a part is missing, "
		"or is still being restored in the background."),
	FIELD("not_restored", ANY, API_CLUSTER, "What is missing, in English."),
	FIELD("user_added", TEXT, API_CLUSTER, "A removed user who is back."),
	FIELD("account", ANY, API_CLUSTER, "Whether that user is enabled, "
		"dormant, has a password, and is an administrator."),
	WARNING,
	{ 0 },
};

const struct api_route api_routes[] = {

/* ---- an administrator's login ---- */

ROUTE("logIn", POST, "/login", "login", USE_ADMIN_PAGE, 0,
	"Get a token for an administrator's name and password",
	.login = API_LOGIN_OPEN,
	.in = FIELDS(
		FIELD("user", TEXT, API_REQUIRED, "The administrator.",
			.max = NAMES_USER_MAX),
		FIELD("password", TEXT, API_REQUIRED, "The password."),
		CODE_INPUT(0)),
	.out = FIELDS(
		FIELD("token", TEXT, API_REQUIRED, "A Bearer token."),
		FIELD("lifetime_ms", NUMBER, API_REQUIRED,
			"How long it is valid."))),

ROUTE("getLogin", GET, "/login", "login.show", USE_ADMIN_PAGE, 0,
	"Show what the administrator who has logged in may manage",
	.login = API_LOGIN_SHOW,
	.in = FIELDS(FIELD("check_others", FLAG, 0,
		"Look for other administrators of the cluster.")),
	.out = FIELDS(
		FIELD("only_administrator", BOOL, 0, "With `check_others`, for "
			"the whole cluster: no other can log in here."),
		FIELD("user", TEXT, API_REQUIRED, "The administrator."),
		FIELD("cluster", BOOL, API_REQUIRED, "The whole cluster."),
		FIELD("domains", TEXT, API_REQUIRED | API_ARRAY, "Otherwise "
			"one of these: the first, or the one in the header "
			"field Murder-Domain."),
		TWO_FACTOR)),

ROUTE("logOut", DELETE, "/login", "logout", USE_ADMIN_PAGE, 0,
	"End the login whose token is sent", .login = API_LOGIN_CLOSE),

ROUTE("setUpTwoFactor", POST, "/login/two-factor/setup", "two-factor.setup",
	USE_ADMIN_PAGE, 0, "Get a secret for the own two-factor login",
	.login = API_LOGIN_FACTOR_SET_UP, .in = FIELDS(OWN_PASSWORD_INPUT),
	.out = FIELDS(
		FIELD("secret", TEXT, API_REQUIRED, "In base 32. It is new, "
			"and is stored only when it is sent back."),
		FIELD("uri", TEXT, API_REQUIRED, "It as an otpauth URI."),
		FIELD("qr", TEXT, API_REQUIRED | API_ARRAY,
			"The rows of that URI's QR code; 1 is dark."))),

ROUTE("turnOnTwoFactor", POST, "/login/two-factor/on", "two-factor.on",
	USE_ADMIN_PAGE, 0, "Turn on the own two-factor login",
	.login = API_LOGIN_FACTOR_TURN_ON,
	.in = FIELDS(OWN_PASSWORD_INPUT,
		FIELD("secret", TEXT, API_REQUIRED, "That of the set-up."),
		FIELD("code", TEXT, API_REQUIRED, "Its current code.")),
	.out = FIELDS(RECOVERY_CODES)),

ROUTE("renewRecoveryCodes", POST, "/login/two-factor/renew",
	"two-factor.renew", USE_ADMIN_PAGE, 0, "Replace the own recovery codes",
	.login = API_LOGIN_FACTOR_RENEW,
	.in = FIELDS(OWN_PASSWORD_INPUT, CODE_INPUT(API_REQUIRED)),
	.out = FIELDS(RECOVERY_CODES)),

ROUTE("turnOffTwoFactor", POST, "/login/two-factor/off", "two-factor.off",
	USE_ADMIN_PAGE, 0, "Turn off the own two-factor login",
	.login = API_LOGIN_FACTOR_TURN_OFF,
	.in = FIELDS(OWN_PASSWORD_INPUT, CODE_INPUT(API_REQUIRED))),

ROUTE("getStatus", GET, "/status", "status", SHOW_CLUSTER, 0,
	"Show the state of the cluster, as `murderctl status --json` does",
	.out = FIELDS(
		FIELD("health", ANY, 0, "Has state, verdict and may_fail."),
		FIELD("feature_level", NUMBER, 0, "That of the cluster."),
		FIELD("members", ANY, 0, "The nodes."),
		FIELD("cluster_groups", ANY, 0, "The Raft groups."),
		FIELD("placement", ANY, 0, "Moves of replicas."),
		FIELD("troubles", ANY, 0, "What needs attention."),
		FIELD("notes", ANY, 0, "Nodes that run as root or unconfined."),
		FIELD("managers", ANY, 0, "Changes that are under way."),
		FIELD("user_moves", ANY, 0, "Moves between mail groups."),
		FIELD("name", TEXT, 0, "The node that has answered."),
		FIELD("bootstrap_members", ANY, 0,
			"Its setting bootstrap.members, if it has that."),
		FIELD("offsite", ANY, 0, "The continuous backup, if it is on."),
		FIELD("last_backup_ms", NUMBER, 0,
			"When the last complete backup began."))),

/* ---- users ---- */

ROUTE("listUsers", GET, "/users", "user.list",
	SHOW_DOMAIN, API_BY_DOMAIN | API_SEARCH,
	"List the users",
	.list = "users", .item = FIELDS(USER_SUMMARY)),

ROUTE("createUser", POST, "/users", "user.add",
	CLAIM_NAME, API_CREATES | API_ADDS_USER,
	"Create a user with an INBOX",
	.in = FIELDS(
		FIELD("name", ACCOUNT, API_REQUIRED, "The login name."),
		PASSWORD_INPUTS, PROFILE_INPUTS, QUOTA_INPUTS("none default"),
		HIDE_ALIAS_INPUT),
	.out = warning),

ROUTE("getUser", GET, "/users/{user}", "user.show",
	SHOW_ACCOUNT, 0, "Show a user's state, usage and last login",
	.out = user),

ROUTE("updateUser", PATCH, "/users/{user}", "user.set",
	MANAGE_ACCOUNT, 0, "Change the given settings of a user",
	.in = FIELDS(
		FIELD("enabled", FLAG, 0, "False refuses logins and new mail.",
			.key = "enable", .opposite = "disable"),
		FIELD("login", BOOL, 0, "False refuses only logins."),
		FIELD("wake", FLAG, 0, "Make a dormant account active."),
		PROFILE_INPUTS, QUOTA_INPUTS("none default")),
	.out = warning),

ROUTE("deleteUser", DELETE, "/users/{user}", "user.remove",
	MANAGE_ACCOUNT, API_DRY_RUN | API_REMOVES_USER,
	"Remove a user with all mailboxes",
	.out = FIELDS(FIELD("mailboxes", NUMBER, API_REQUIRED,
		"The number of deleted mailboxes."))),

ROUTE("setPassword", PUT, "/users/{user}/password", "user.passwd",
	CLAIM_NAME, 0, "Set a password",
	.in = FIELDS(PASSWORD_INPUTS,
		FIELD("revoke_app_passwords", FLAG, 0, "Also revoke all "
			"application passwords, which otherwise stay valid.")),
	.out = warning),

ROUTE("resetTwoFactor", DELETE, "/users/{user}/two-factor", "two-factor.reset",
	RESET_FACTOR, API_DRY_RUN,
	"Turn off the two-factor login of a user who has lost the device"),

ROUTE("renameUser", POST, "/users/{user}/rename", "user.rename",
	CLAIM_NAME, API_RENAMES_USER, "Rename a user",
	.in = FIELDS(
		FIELD("to", ACCOUNT, API_REQUIRED, "The new name."),
		FIELD("keep_address", FLAG, 0, "Make the old name an alias.",
			.key = "alias"),
		HIDE_ALIAS_INPUT),
	.out = FIELDS(FIELD("name", NAME, 0, "The stored name."), WARNING)),

/* ---- application passwords ---- */

ROUTE("listAppPasswords", GET, "/users/{user}/app-passwords",
	"app-password.list", SHOW_ACCOUNT, API_UNSORTED,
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
	"app-password.add", MANAGE_ACCOUNT, API_CREATES,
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
	"app-password.remove", MANAGE_ACCOUNT, API_DRY_RUN,
	"Revoke an application password and close its connections"),

/* ---- vacation replies ---- */

ROUTE("getVacation", GET, "/users/{user}/vacation", "vacation.show",
	SHOW_ACCOUNT, 0, "Show the vacation reply of the account page",
	.out = vacation),

ROUTE("setVacation", PUT, "/users/{user}/vacation", "vacation.set",
	MANAGE_ACCOUNT, API_DRY_RUN, "Turn on the vacation reply",
	.in = FIELDS(
		FIELD("text", TEXT, API_REQUIRED, "The reply.",
			.max = AWAY_TEXT_MAX),
		FIELD("subject", TEXT, API_EMPTY, "Its subject.",
			.max = AWAY_SUBJECT_MAX),
		FIELD("first_day", TEXT, API_EMPTY, "YYYY-MM-DD."),
		FIELD("last_day", TEXT, API_EMPTY, "YYYY-MM-DD.")),
	.out = vacation),

ROUTE("endVacation", POST, "/users/{user}/vacation/off", "vacation.off",
	MANAGE_ACCOUNT, 0, "Turn off the vacation reply, and keep its text",
	.out = vacation),

/* ---- sessions ---- */

ROUTE("listSessions", GET, "/sessions", "session.list",
	SHOW_DOMAIN, API_BY_DOMAIN | API_UNSORTED | API_SEARCH,
	"List the logged-in connections of all nodes",
	.list = "sessions", .item = session, .out = session_list),

ROUTE("listUserSessions", GET, "/users/{user}/sessions", "session.list",
	SHOW_ACCOUNT, API_UNSORTED, "List a user's connections",
	.list = "sessions", .item = session, .out = session_list),

ROUTE("closeUserSessions", POST, "/users/{user}/kick", "session.kick",
	MANAGE_ACCOUNT, 0, "Close a user's connections on all nodes",
	.out = FIELDS(FIELD("count", NUMBER, API_REQUIRED,
		"The number of closed connections."))),

/* ---- Sieve scripts ---- */

ROUTE("listScripts", GET, "/users/{user}/scripts", "sieve.list",
	SHOW_SCRIPTS, API_UNSORTED, "List a user's Sieve scripts",
	.list = "scripts", .item = FIELDS(SCRIPT_SUMMARY)),

ROUTE("getScript", GET, "/users/{user}/scripts/{script}", "sieve.get",
	SHOW_SCRIPTS, 0, "Get a script", .out = script),

ROUTE("putScript", PUT, "/users/{user}/scripts/{script}", "sieve.put",
	MANAGE_ACCOUNT, API_DRY_RUN, "Add or replace a script",
	.in = FIELDS(SCRIPT_INPUT,
		FIELD("activate", FLAG, 0, "Also make it the active script."))),

ROUTE("deleteScript", DELETE, "/users/{user}/scripts/{script}", "sieve.delete",
	MANAGE_ACCOUNT, API_DRY_RUN, "Delete a script that is not active"),

ROUTE("getActiveScript", GET, "/users/{user}/active-script", "sieve.get",
	SHOW_SCRIPTS, 0, "Get the active script", .out = script),

ROUTE("activateScript", PUT, "/users/{user}/active-script", "sieve.activate",
	MANAGE_ACCOUNT, 0, "Make a script the active one",
	.in = FIELDS(FIELD("name", TEXT, API_REQUIRED, "The script's name.",
		.key = "script", .max = SCRIPT_NAME_MAX))),

ROUTE("deactivateScript", DELETE, "/users/{user}/active-script",
	"sieve.deactivate", MANAGE_ACCOUNT, 0, "Leave no script active"),

ROUTE("getAttachedScript", GET, "/users/{user}/attached-scripts/{place}",
	"sieve.attached", SHOW_SCRIPTS, 0, "Get an attached script",
	.out = script),

ROUTE("attachScript", PUT, "/users/{user}/attached-scripts/{place}",
	"sieve.attach", MANAGE_ACCOUNT, API_DRY_RUN,
	"Run a script that the user can neither see nor change",
	.in = FIELDS(SCRIPT_INPUT)),

ROUTE("detachScript", DELETE, "/users/{user}/attached-scripts/{place}",
	"sieve.detach", MANAGE_ACCOUNT, API_DRY_RUN,
	"Delete an attached script"),

/* ---- quotas ---- */

ROUTE("listQuotas", GET, "/quotas", "quota.list",
	SHOW_DOMAIN, API_BY_DOMAIN | API_SEARCH,
	"List the usage and quotas of users",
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

ROUTE("getDefaultQuota", GET, "/quotas/default", "quota.default",
	SHOW_CLUSTER, 0,
	"Show the default quota", .out = FIELDS(LIMITS)),

ROUTE("updateDefaultQuota", PATCH, "/quotas/default", "quota.default",
	MANAGE_CLUSTER, 0,
	"Set the quota of all users who have none of their own",
	.in = FIELDS(QUOTA_INPUTS("none")), .out = FIELDS(LIMITS)),

ROUTE("getDomainQuota", GET, "/quotas/domains/{domain}", "quota.domain",
	SHOW_DOMAIN, API_SINGLE, "Show the usage and quota of a domain",
	.list = "quotas", .item = quota),

ROUTE("updateDomainQuota", PATCH, "/quotas/domains/{domain}", "quota.domain",
	MANAGE_CLUSTER, API_SINGLE, "Limit the sum of a domain's mail",
	.in = FIELDS(QUOTA_INPUTS("none")), .list = "quotas", .item = quota),

ROUTE("getSharedQuota", GET, "/quotas/shared/{folder}", "quota.shared",
	SHOW_CLUSTER, API_SINGLE,
	"Show the usage and quota of a top-level shared folder",
	.list = "quotas", .item = quota),

ROUTE("updateSharedQuota", PATCH, "/quotas/shared/{folder}", "quota.shared",
	MANAGE_CLUSTER, API_SINGLE,
	"Set the quota of a top-level shared folder",
	.in = FIELDS(QUOTA_INPUTS("none")), .list = "quotas", .item = quota),

/* ---- aliases ---- */

ROUTE("listAliases", GET, "/aliases", "alias.list",
	SHOW_DOMAIN, API_BY_DOMAIN | API_SEARCH,
	"List the aliases", .in = FIELDS(MEMBERS_INPUT),
	.list = "aliases", .item = alias),

ROUTE("addAlias", POST, "/aliases", "alias.add",
	MANAGE_DOMAIN, API_CREATES | API_ADDS_MEMBERS,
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
	SHOW_DOMAIN, API_SINGLE, "Show an alias",
	.list = "aliases", .item = alias),

ROUTE("deleteAlias", DELETE, "/aliases/{alias}", "alias.remove",
	MANAGE_DOMAIN, API_DRY_RUN, "Remove an alias", .out = warning),

ROUTE("deleteAliasMember", DELETE, "/aliases/{alias}/users/{member}",
	"alias.remove", MANAGE_DOMAIN, 0, "Remove a member of an alias",
	.out = warning),

/* ---- ACL groups ---- */

ROUTE("listGroups", GET, "/groups", "acl-group.list",
	SHOW_DOMAIN, API_BY_DOMAIN | API_SEARCH,
	"List the ACL groups", .in = FIELDS(MEMBERS_INPUT),
	.list = "groups", .item = group),

ROUTE("addGroup", POST, "/groups", "acl-group.add",
	MANAGE_DOMAIN, API_CREATES | API_ADDS_MEMBERS,
	"Create a group, or add users to it",
	.in = FIELDS(
		FIELD("name", NAME, API_REQUIRED, "Such as staff@example.org."),
		FIELD("users", NAME, API_REQUIRED | API_ARRAY, "The users."))),

ROUTE("getGroup", GET, "/groups/{group}", "acl-group.list",
	SHOW_DOMAIN, API_SINGLE, "Show a group",
	.list = "groups", .item = group),

ROUTE("deleteGroup", DELETE, "/groups/{group}", "acl-group.remove",
	MANAGE_DOMAIN, API_DRY_RUN, "Remove a group"),

ROUTE("deleteGroupMember", DELETE, "/groups/{group}/users/{member}",
	"acl-group.remove", MANAGE_DOMAIN, 0, "Remove a user from a group"),

/* ---- domains ---- */

ROUTE("listDomains", GET, "/domains", "domain.list",
	SHOW_DOMAIN, API_BY_DOMAIN | API_SEARCH,
	"List the added domains",
	.list = "domains",
	.item = FIELDS(
		FIELD("name", DOMAIN, API_REQUIRED, "The domain."),
		FIELD("administrators", NAME, API_REQUIRED | API_ARRAY,
			"The users who administer it."),
		OUTSIDE_COUNT)),

ROUTE("addDomain", POST, "/domains", "domain.add",
	MANAGE_CLUSTER, API_CREATES, "Separate a domain from the others",
	.in = FIELDS(FIELD("name", DOMAIN, API_REQUIRED, "The domain."))),

ROUTE("deleteDomain", DELETE, "/domains/{domain}", "domain.remove",
	MANAGE_CLUSTER, API_DRY_RUN,
	"Remove a domain and its tokens; its users and aliases stay",
	.out = warning),

ROUTE("addDomainAdministrator", PUT,
	"/domains/{domain}/administrators/{member}", "domain.grant",
	APPOINT, 0, "Make a user an administrator of a domain"),

ROUTE("deleteDomainAdministrator", DELETE,
	"/domains/{domain}/administrators/{member}", "domain.revoke",
	MANAGE_CLUSTER, 0,
	"Revoke a user's right to administer a domain"),

/* ---- the help desk ---- */

ROUTE("findMessages", GET, "/messages", "message.search",
	SEARCH_MAIL, API_AUDITED | API_CAPPED, "Search the mail of all users",
	.fixed = "all=yes", .in = FIELDS(QUERY_INPUTS),
	.list = "messages", .item = message, .out = found),

ROUTE("findUserMessages", GET, "/users/{owner}/messages", "message.search",
	SEARCH_MAIL, API_AUDITED | API_CAPPED, "Search a user's mail",
	.in = FIELDS(QUERY_INPUTS),
	.list = "messages", .item = message, .out = found),

ROUTE("expungeMessages", POST, "/messages/expunge", "message.expunge",
	CHANGE_MAIL, API_OWN_DRY_RUN | API_CAPPED | API_OUTLIVES,
	"Expunge what a search finds from the folders of all users",
	.fixed = "all=yes audit=yes", .in = FIELDS(EXPUNGE_INPUTS),
	.list = "mailboxes", .item = folder_count, .out = expunged),

ROUTE("expungeUserMessages", POST, "/users/{owner}/messages/expunge",
	"message.expunge",
	CHANGE_MAIL, API_OWN_DRY_RUN | API_CAPPED | API_OUTLIVES,
	"Expunge what a search finds from a user's folders",
	.fixed = "audit=yes", .in = FIELDS(EXPUNGE_INPUTS),
	.list = "mailboxes", .item = folder_count, .out = expunged),

ROUTE("listDeletedMessages", GET, "/users/{owner}/deleted-messages",
	"message.unexpunge", SEARCH_MAIL, API_AUDITED | API_CAPPED | API_SEARCH,
	"List a user's expunged messages that are still kept, newest first",
	.fixed = "list=yes", .in = FIELDS(KEPT_INPUTS),
	.list = "messages", .out = FIELDS(MAIL_WARNING),
	.item = FIELDS(MAILBOX, ENVELOPE,
		FIELD("id", NUMBER, API_REQUIRED, "Unique within the folder."),
		FIELD("expunged_ms", NUMBER, API_REQUIRED, "In ms since 1970."),
		FIELD("cause", TEXT, 0, "client, expiry or admin."),
		FIELD("deleted_via", TEXT, 0, "If it was recorded: imap, pop3 "
			"or jmap; or admin, api or unix for the help desk."),
		FIELD("deleted_by", NAME, 0, "The user, token or Unix user."),
		FIELD("deleted_actor", NAME, 0,
			"The account that had logged in for that user."),
		FIELD("deleted_from", TEXT, 0, "The client's address."))),

ROUTE("restoreMessages", POST, "/users/{owner}/deleted-messages/restore",
	"message.unexpunge", CHANGE_MAIL, API_DRY_RUN,
	"Bring expunged messages back into their folders",
	.in = FIELDS(KEPT_INPUTS,
		FIELD("ids", TEXT, 0, "Only these of the folder, such as 7 or "
			"3,10:20.", .key = "id"),
		FIELD("search", TEXT, API_EMPTY, "Only what the list finds "
			"with this parameter.", .max = NAMES_USER_MAX)),
	.out = FIELDS(
		FIELD("count", NUMBER, API_REQUIRED, "The number of messages."),
		MAIL_WARNING)),

ROUTE("listUserDeletedFolders", GET, "/users/{owner}/deleted-folders",
	"mailbox.deleted", SEARCH_MAIL, API_CAPPED | API_SEARCH,
	"List a user's deleted folders that are still kept",
	.list = "mailboxes", .item = deleted_folder),

ROUTE("restoreUserFolder", POST, "/users/{owner}/deleted-folders/restore",
	"mailbox.undelete", CHANGE_MAIL, API_RESTORES,
	"Bring back a user's deleted folder",
	.in = FIELDS(
		FIELD("id", NUMBER, API_REQUIRED, "From the list."),
		FIELD("to", TEXT, 0, "A new name, if the old one is in use.")),
	.out = undeleted),

ROUTE("listDeletedFolders", GET, "/deleted-folders", "mailbox.deleted",
	SHOW_ANY_DELETED, API_CAPPED | API_SEARCH,
	"List all deleted folders, also shared ones and those of removed users",
	.list = "mailboxes", .item = deleted_folder),

ROUTE("restoreFolder", POST, "/deleted-folders/restore", "mailbox.undelete",
	UNDELETE_ANY, 0,
	"Bring back a folder; an INBOX brings back its user",
	.in = FIELDS(
		FIELD("id", NUMBER, API_REQUIRED, "From the list."),
		FIELD("with_credentials", FLAG, 0, "That user returns active, "
			"with the passwords and any administrator rights."),
		FIELD("no_password", FLAG, 0, "Leave those out, as by default.",
			.key = "no-password")),
	.out = undeleted),

/* ---- nodes and placement ---- */

ROUTE("createJoinToken", POST, "/join-tokens", "token.create", OPERATE, 0,
	"Let a new node join, once and within an hour",
	.in = FIELDS(
		FIELD("name", TEXT, API_REQUIRED, "The new node's name.",
			.max = DIRECTORY_NODE_NAME_MAX),
		NODE_INPUTS),
	.out = FIELDS(
		FIELD("token", TEXT, API_REQUIRED, "For `murderctl join`."),
		FIELD("expires", NUMBER, API_REQUIRED, "Seconds since 1970."),
		FIELD("name_taken", BOOL, API_REQUIRED,
			"A member has this name already."))),

ROUTE("updateNode", PATCH, "/nodes/{node}", "node.set", OPERATE, 0,
	"Change the given settings of a node", .in = FIELDS(NODE_INPUTS)),

ROUTE("drainNode", POST, "/nodes/{node}/drain", "node.drain", OPERATE, 0,
	"Begin to move a node's mail to other nodes", .fixed = "wait=no"),

ROUTE("undrainNode", POST, "/nodes/{node}/undrain", "node.undrain",
	OPERATE, 0,
	"Let a node store mail again"),

ROUTE("rebalance", POST, "/rebalance", "rebalance",
	OPERATE, API_OWN_DRY_RUN | API_CAPPED | API_OUTLIVES,
	"Even out the mail over groups and nodes; answers when that is done",
	.list = "moves",
	.item = FIELDS(
		FIELD("name", TEXT, API_REQUIRED, "A user or shared folder."),
		FIELD("from", NUMBER, API_REQUIRED, "Its old mail group."),
		FIELD("to", NUMBER, API_REQUIRED, "Its new one."),
		FIELD("bytes", NUMBER, API_REQUIRED, "Its size.")),
	.out = FIELDS(
		FIELD("bytes", NUMBER, API_REQUIRED, "The size of all those."),
		FIELD("replica_moves", ANY, 0, "In a dry run: moves of "
			"replicas between nodes."),
		FIELD("replica_bytes", NUMBER, 0, "Their size."))),

ROUTE("pausePlacement", POST, "/placement/pause", "placement.pause",
	OPERATE, 0, "Begin no more moves of a rebalance"),

ROUTE("resumePlacement", POST, "/placement/resume", "placement.resume",
	OPERATE, 0, "Go on with them"),

ROUTE("getCertificate", GET, "/certificate", "certificate.show",
	SHOW_OPERATIONS, 0,
	"Show the cluster's TLS certificate, as `murderctl certificate show "
	"--json` does",
	.out = FIELDS(
		FIELD("certificate", ANY, API_NULL,
			"Its names, issuer and expiry; null: there is none."),
		FIELD("acme", ANY, 0, "The state of automatic renewal."),
		FIELD("nodes", ANY, 0, "What each node serves."))),

/* ---- the queue of outgoing mail ---- */

ROUTE("listQueue", GET, "/queue", "queue.list", SHOW_OPERATIONS, API_UNSORTED,
	"List the messages that wait for the relay",
	.list = "messages",
	.item = FIELDS(
		FIELD("id", TEXT, API_REQUIRED, "Its id."),
		FIELD("kind", TEXT, API_REQUIRED, "Such as redirect."),
		FIELD("user", TEXT, API_REQUIRED, "Whose message it is."),
		FIELD("to", TEXT, API_REQUIRED, "The recipient."),
		FIELD("bytes", NUMBER, API_REQUIRED, "Its size."),
		FIELD("queued_ms", NUMBER, API_REQUIRED, "In ms since 1970."),
		FIELD("attempts", NUMBER, API_REQUIRED, "To send it."),
		FIELD("error", TEXT, API_REQUIRED, "Of the last one."),
		FIELD("sending", BOOL, API_REQUIRED,
			"The relay may have it: it cannot be deleted.")),
	.out = FIELDS(
		FIELD("total", NUMBER, API_REQUIRED,
			"The number of messages."),
		FIELD("failed", NUMBER, API_REQUIRED,
			"Mail groups whose queue could not be read."))),

ROUTE("flushQueue", POST, "/queue/flush", "queue.flush", OPERATE, 0,
	"Try to send all of them now",
	.out = FIELDS(FIELD("total", NUMBER, API_REQUIRED,
		"The number of messages."))),

ROUTE("deleteQueuedMessage", DELETE, "/queue/messages/{id}", "queue.remove",
	OPERATE, API_DRY_RUN, "Delete an unsent message",
	.out = FIELDS(WARNING)),

/* ---- migrations ---- */

ROUTE("listBackends", GET, "/backends", "backend.list",
	SHOW_OPERATIONS, API_UNSORTED, "List the foreign backends",
	.fixed = "progress=yes", .list = "backends",
	.item = FIELDS(
		FIELD("name", TEXT, API_REQUIRED, "Its name."),
		FIELD("default", BOOL, API_REQUIRED,
			"It also has all users who have no account here."),
		FIELD("users", NUMBER, API_REQUIRED,
			"The users who are still assigned to it."),
		FIELD("migrated", NUMBER, API_REQUIRED,
			"The users who have been migrated from it."))),

ROUTE("listMigrations", GET, "/migrations", "migrate.list",
	SHOW_OPERATIONS, API_CAPPED, "List the unfinished migrations",
	.list = "migrations",
	.item = FIELDS(
		FIELD("name", TEXT, API_REQUIRED, "A user or shared folder."),
		FIELD("state", TEXT, API_REQUIRED, "copying, or held while "
			"the last changes are copied."),
		FIELD("from", TEXT, API_REQUIRED, "The backend."),
		FIELD("node", TEXT, API_REQUIRED, "The node that copies."))),

{ 0 },
};

/* clang-format on */
