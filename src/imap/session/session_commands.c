/*
 * Which command runs what, and the commands that need nothing of the world.
 */
#include <string.h>

#include "base/panic.h"
#include "imap/session/loop_id.h"
#include "imap/session/session_internal.h"

/* ---- capabilities ---- */

/* The RFC of each is in murderd(8). */
static const char *const always[] = {
	"IMAP4rev1", "IMAP4rev2", "LITERAL+", "ID", "ENABLE", "SASL-IR",
};

static const char *const after_login[] = {
	"ACL",
	"RIGHTS=kxte",
	"BINARY",
	"CATENATE",
	"CHILDREN",
	"COMPRESS=DEFLATE",
	"CONDSTORE",
	"CONTEXT=SEARCH",
	"CONTEXT=SORT",
	"CREATE-SPECIAL-USE",
	"ESEARCH",
	"ESORT",
	"IDLE",
	"LIST-EXTENDED",
	"LIST-METADATA",
	"LIST-MYRIGHTS",
	"LIST-STATUS",
	"METADATA",
	"MOVE",
	"MULTIAPPEND",
	"MULTISEARCH",
	"NAMESPACE",
	"NOTIFY",
	"OBJECTID",
	"PARTIAL",
	"PREVIEW",
	"QRESYNC",
	"QUOTA",
	"QUOTA=RES-MESSAGE",
	"QUOTA=RES-STORAGE",
	"QUOTASET",
	"REPLACE",
	"SAVEDATE",
	"SEARCH=FUZZY",
	"SEARCHRES",
	"SORT",
	"SORT=DISPLAY",
	"SPECIAL-USE",
	"STATUS=SIZE",
	"THREAD=ORDEREDSUBJECT",
	"THREAD=REFERENCES",
	"THREAD=REFS",
	"UIDPLUS",
	"UNAUTHENTICATE",
	"UNSELECT",
	"UTF8=ACCEPT",
	"WITHIN",
	"XLIST",
};

bool session_is_private(const struct imap_session *session)
{
	return session->transport.tls || session->transport.local ||
	       session->config->plain_without_tls;
}

static bool is_withheld(const struct imap_session *session, const char *name)
{
	struct imap_port *port = session->port;

	return session->state != IMAP_STATE_NONAUTH && port->withholds &&
	       port->withholds(port, name);
}

const char *session_why_withheld(struct imap_session *session, const char *name)
{
	if (!is_withheld(session, name))
		return NULL;
	return arena_printf(&session->arena,
			    "%s is not available while mailboxes are on "
			    "other servers",
			    name);
}

bool session_refuse_withheld(struct imap_session *session, const char *name)
{
	const char *why = session_why_withheld(session, name);

	if (why)
		session_no(session, IMAP_CODE_CANNOT, why);
	return why != NULL;
}

static size_t list_mechanisms(const struct imap_session *session,
			      const char **names)
{
	static const struct {
		enum auth_mechanism mechanism;
		const char *name;
	} order[] = {
		{ AUTH_PLAIN, "AUTH=PLAIN" },
		{ AUTH_SCRAM_SHA_256_PLUS, "AUTH=SCRAM-SHA-256-PLUS" },
		{ AUTH_SCRAM_SHA_256, "AUTH=SCRAM-SHA-256" },
		{ AUTH_LOGIN, "AUTH=LOGIN" },
		{ AUTH_OAUTHBEARER, "AUTH=OAUTHBEARER" },
		{ AUTH_XOAUTH2, "AUTH=XOAUTH2" },
		{ AUTH_GSSAPI, "AUTH=GSSAPI" },
	};
	unsigned hidden = session_refused_mechanisms(session);
	size_t count = 0;

	if (session->transport.hides_scram)
		hidden |= AUTH_SCRAM_SHA_256 | AUTH_SCRAM_SHA_256_PLUS;
	for (size_t i = 0; i < ARRAY_LEN(order); i++)
		if (!(order[i].mechanism & hidden))
			names[count++] = order[i].name;
	return count;
}

size_t session_capabilities(const struct imap_session *session,
			    const char **names)
{
	size_t count = 0;

	/* LITERAL+ is offered only to who is known; LITERAL- before. */
	for (size_t i = 0; i < ARRAY_LEN(always); i++)
		if (!is_withheld(session, always[i]))
			names[count++] = always[i];
	if (session->state == IMAP_STATE_NONAUTH) {
		names[2] = "LITERAL-";
		if (session->transport.can_starttls && !session->transport.tls)
			names[count++] = "STARTTLS";
		if (!session_is_private(session) ||
		    !auth_takes_passwords(
			    session->transport.disabled_mechanisms))
			names[count++] = "LOGINDISABLED";
		if (session_is_private(session))
			count += list_mechanisms(session, names + count);
		return count;
	}
	for (size_t i = 0; i < ARRAY_LEN(after_login); i++)
		if (!is_withheld(session, after_login[i]))
			names[count++] = after_login[i];
	/* One limit for all mailboxes (RFC 7889 section 2). */
	names[count++] = session->append_limit;
	return count;
}

static void run_capability(struct imap_session *session)
{
	const char *names[SESSION_CAPABILITIES_MAX];

	imap_write_capability(&session->out, names,
			      session_capabilities(session, names));
	session_ok(session);
}

/* ---- ENABLE ---- */

void session_enable_condstore(struct imap_session *session)
{
	if (session->condstore)
		return;
	session->condstore = true;
	if (!session->mailbox.open)
		return;
	/* RFC 7162 section 3.1: the client learns where it stands. */
	imap_begin_untagged(&session->out, IMAP_OK);
	imap_code_num(&session->out, "HIGHESTMODSEQ",
		      session->mailbox.view->modseq);
	imap_end_text(&session->out, "CONDSTORE is on");
}

static bool enable(struct imap_session *session, struct slice name)
{
	if (slice_eq_nocase(name, SLICE_LIT("CONDSTORE"))) {
		session_enable_condstore(session);
	} else if (slice_eq_nocase(name, SLICE_LIT("QRESYNC"))) {
		session_enable_condstore(session);
		session->qresync = true;
	} else if (slice_eq_nocase(name, SLICE_LIT("UTF8=ACCEPT"))) {
		session->utf8_accept = true;
	} else if (slice_eq_nocase(name, SLICE_LIT("IMAP4rev2"))) {
		session->rev2 = true;
		uidset_clear(&session->mailbox.recent);
	} else {
		return false;
	}
	return true;
}

static void run_enable(struct imap_session *session)
{
	static const char *const known[] = { "CONDSTORE", "QRESYNC",
					     "UTF8=ACCEPT", "IMAP4rev2" };
	const struct imap_enable *args = &session->command->enable;
	const char *enabled[ARRAY_LEN(known)];
	size_t count = 0;

	for (size_t i = 0; i < ARRAY_LEN(known); i++) {
		struct slice name = slice_str(known[i]);
		bool asked = false;

		for (size_t j = 0; j < args->count; j++)
			asked |= slice_eq_nocase(args->capabilities[j], name);
		if (asked && !is_withheld(session, known[i]) &&
		    enable(session, name))
			enabled[count++] = known[i];
	}
	imap_write_enabled(&session->out, enabled, count);
	session_ok(session);
}

/* ---- others ---- */

static bool is_from_own_cluster(const struct imap_session *session)
{
	const struct imap_id *id = &session->command->id;
	const char *cluster = session->config->cluster;

	for (size_t i = 0; cluster && i < id->count; i++)
		if (slice_eq(id->pairs[i].field,
			     SLICE_LIT(IMAP_LOOP_ID_FIELD)) &&
		    slice_eq(id->pairs[i].value, slice_str(cluster)))
			return true;
	return false;
}

static void run_id(struct imap_session *session)
{
	const char *pairs[] = { "name", session->config->software, "version",
				session->config->version };

	if (session->port->id)
		session->port->id(session->port, &session->command->id);
	imap_write_id(&session->out, pairs, ARRAY_LEN(pairs));
	if (!is_from_own_cluster(session)) {
		session_ok(session);
		return;
	}
	buf_add_str(session_end_begin(session, IMAP_NO),
		    "[" IMAP_LOOP_ID_CODE "] ");
	session_end_text(session, "this is your own cluster");
}

void imap_session_administer(struct imap_session *session)
{
	session->administers = true;
}

static void run_namespace(struct imap_session *session)
{
	const struct imap_config *config = session->config;
	struct imap_namespace spaces[3] = {
		{ config->prefix_personal, config->separator },
		{ config->prefix_others, config->separator },
		{ config->prefix_shared, config->separator },
	};

	if (session->administers) {
		spaces[0].prefix = NULL;
		spaces[1].prefix = config->separator == '/' ? "user/" : "user.";
		spaces[2].prefix = "";
	}
	imap_write_namespace(&session->out, session_utf8(session), spaces);
	session_ok(session);
}

static void run_logout(struct imap_session *session)
{
	imap_write_untagged(&session->out, IMAP_BYE, IMAP_CODE_NONE,
			    "logging out");
	imap_write_tagged(&session->out, session->command->tag, IMAP_OK,
			  IMAP_CODE_NONE, "LOGOUT completed");
	session_log_command(session, SLICE_NONE);
	session_count_command(session, IMAP_OK);
	session_log_bye(session, "logout");
	session_drop(session);
}

static void run_starttls(struct imap_session *session)
{
	if (session->transport.tls || !session->transport.can_starttls) {
		session_bad(session, session->transport.tls
					     ? "TLS is on already"
					     : "TLS is not available");
		return;
	}
	imap_write_tagged(&session->out, session->command->tag, IMAP_OK,
			  IMAP_CODE_NONE, "begin TLS now");
	session_count_command(session, IMAP_OK);
	session->phase = PHASE_TLS;
	session->port->starttls(session->port);
}

/* ---- the table ---- */

static session_resume *const runs[] = {
#define X(name, parse, run, ...) run,
	IMAP_COMMAND_LIST(X)
#undef X
};

static const char *why_not_now(const struct imap_session *session,
			       uint32_t states)
{
	if (session->state == IMAP_STATE_NONAUTH)
		return "log in first";
	if (states == IMAP_STATE_SELECTED)
		return "no mailbox is selected";
	return "already logged in";
}

void session_run(struct imap_session *session)
{
	enum imap_kind kind = session->command->kind;
	uint32_t states = imap_kind_states(kind);

	MUST((size_t)kind < ARRAY_LEN(runs) && runs[kind]);
	if (!(states & session->state))
		session_bad(session, why_not_now(session, states));
	else if (!session_pass_command(session))
		session_run_here(session);
}

void session_run_here(struct imap_session *session)
{
	runs[session->command->kind](session);
}
