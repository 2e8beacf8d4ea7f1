/*
 * proxy user -> [once more, after an internal error] -> the migration's name
 *
 * An internal error may be an outage. It counts as a limit of the account only
 * if it comes twice and the migration's name then gets in.
 */
#include "server/migration/migrate/migration_dial.h"

#include "base/mem.h"
#include "cluster/directory/mailboxes/names.h"

struct migration_dial {
	struct io_loop *loop;
	struct imap_dial_options options;
	struct imap_dial *dial;
	unsigned failures;
	struct imap_dial_result refusal; /* the proxy user's */
	struct arena arena;
};

static void dial_free(struct migration_dial *dial)
{
	arena_fini(&dial->arena);
	mem_free(dial);
}

static void finish(struct migration_dial *dial,
		   const struct imap_dial_result *result)
{
	if (result->stream)
		io_stream_set_owner(result->stream, dial->options.ops,
				    dial->options.owner);
	dial->options.done(dial->options.owner, result);
	dial_free(dial);
}

static void log_in(struct migration_dial *dial,
		   const struct directory_backend *backend,
		   imap_dial_done *done)
{
	struct imap_dial_options options = dial->options;

	options.backend = backend;
	options.done = done;
	options.owner = dial;
	dial->dial = imap_dial_start(dial->loop, &options);
}

static void bypassed(void *owner, const struct imap_dial_result *result)
{
	struct migration_dial *dial = owner;
	struct imap_dial_result outcome = result->err ? dial->refusal : *result;

	outcome.account = dial->refusal.account;
	finish(dial, &outcome);
}

static void bypass(struct migration_dial *dial,
		   const struct imap_dial_result *refusal)
{
	struct directory_backend backend = *dial->options.backend;
	struct buf name = { 0 };

	dial->refusal = *refusal;
	dial->refusal.why = arena_printf(&dial->arena, "%s", refusal->why);
	dial->refusal.code = arena_slice(&dial->arena, refusal->code);
	dial->refusal.text = arena_slice(&dial->arena, refusal->text);
	migration_dial_add_name(backend.user, &name);
	backend.user = buf_slice(&name);
	log_in(dial, &backend, bypassed);
	buf_fini(&name);
}

static void dialled(void *owner, const struct imap_dial_result *result)
{
	struct migration_dial *dial = owner;

	if (result->account == BACKEND_ACCOUNT_UNJUDGED)
		finish(dial, result);
	else if (result->account == BACKEND_ACCOUNT_FAILED &&
		 dial->failures++ == 0)
		log_in(dial, dial->options.backend, dialled);
	else
		bypass(dial, result);
}

struct migration_dial *
migration_dial_start(struct io_loop *loop,
		     const struct imap_dial_options *options)
{
	struct migration_dial *dial = mem_zalloc(1, sizeof(*dial));

	dial->loop = loop;
	dial->options = *options;
	log_in(dial, options->backend, dialled);
	return dial;
}

void migration_dial_cancel(struct migration_dial **dialp)
{
	struct migration_dial *dial = *dialp;

	*dialp = NULL;
	if (!dial)
		return;
	imap_dial_cancel(&dial->dial);
	dial_free(dial);
}

/* ---- for the administrator ---- */

void migration_dial_add_name(struct slice proxy_user, struct buf *out)
{
	struct slice domain;
	struct slice local;

	names_split_user(proxy_user, &local, &domain);
	buf_printf(out, "%.*s" MIGRATION_DIAL_SUFFIX "%s%.*s", SLICE_FMT(local),
		   domain.len > 0 ? "@" : "", SLICE_FMT(domain));
}

/* As in docs/backends.md. Each "~" is the proxy user without its domain. */
static const char passdb_23[] =
	"passdb {\n"
	"  name = murder-migration\n"
	"  driver = passwd-file\n"
	"  args = username_format=~ /etc/dovecot/masters\n"
	"  username_filter = ~-migration ~-migration@*\n"
	"  master = yes\n"
	"}\n";

static const char passdb_24[] =
	"passdb murder-migration {\n"
	"  driver = passwd-file\n"
	"  passwd_file_path = /etc/dovecot/masters\n"
	"  auth_username_format = ~\n"
	"  username_filter = ~-migration ~-migration@*\n"
	"  master = yes\n"
	"}\n";

static const char userdb[] =
	"\n"
	"If user_query tests `active` or the protocol, also add:\n"
	"\n"
	"userdb {\n"
	"  name = murder-migration\n"
	"  driver = sql\n"
	"  args = /etc/dovecot/murder-sql.conf.ext\n"
	"}\n"
	"\n"
	"That file is a copy of your SQL settings. In its user_query, replace\n"
	"those tests by:\n"
	"\n"
	"'%{master_user}@' LIKE '~-migration@%%'\n"
	"\n"
	"\"Users with limits\" in docs/backends.md has the lines for Dovecot "
	"2.4.\n";

static void add_text(const char *text, struct slice proxy_user, struct buf *out)
{
	struct slice rest = slice_str(text);
	struct slice domain;
	struct slice local;

	names_split_user(proxy_user, &local, &domain);
	buf_add_slice(out, slice_cut(&rest, '~'));
	while (rest.len > 0) {
		buf_add_slice(out, local);
		buf_add_slice(out, slice_cut(&rest, '~'));
	}
}

void migration_dial_add_passdb(struct slice proxy_user, bool is_24,
			       struct buf *out)
{
	add_text(is_24 ? passdb_24 : passdb_23, proxy_user, out);
}

void migration_dial_add_lines(struct slice proxy_user, struct buf *out)
{
	buf_add_str(out, "To let migrations read such users, add this to the "
			 "end of the\nconfiguration of Dovecot 2.3, and reload "
			 "it:\n\n");
	migration_dial_add_passdb(proxy_user, false, out);
	add_text(userdb, proxy_user, out);
}
