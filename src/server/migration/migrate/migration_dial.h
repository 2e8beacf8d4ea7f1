/*
 * imap_dial.h for a migration, which must also read the accounts that Dovecot
 * refuses: inactive ones, and those limited to other protocols or networks.
 *
 * After such a refusal it logs in under the migration's name: the proxy user's
 * with MIGRATION_DIAL_SUFFIX, and the same password. A site exempts only that
 * name from the limits. Relayed sessions never use it, so the limits still
 * apply to them.
 *
 * The result's `account` is always that of the proxy user's own login. If it is
 * set on success, the migration's name was needed. If both logins fail, the
 * result is the first one's.
 */
#ifndef SERVER_MIGRATE_MIGRATION_DIAL_H
#define SERVER_MIGRATE_MIGRATION_DIAL_H

#include "server/core/outbound/imap_dial.h"

#define MIGRATION_DIAL_SUFFIX "-migration"

/* What an `account` other than BACKEND_ACCOUNT_UNJUDGED means. */
#define MIGRATION_DIAL_LIMITS                                         \
	"that user is unknown there, is disabled, has this protocol " \
	"switched off, or is limited to other networks"

struct migration_dial;

/* As imap_dial_start, but what `options` points to is borrowed until `done`. */
struct migration_dial *
migration_dial_start(struct io_loop *loop,
		     const struct imap_dial_options *options);

/* As imap_dial_cancel. */
void migration_dial_cancel(struct migration_dial **dialp);

/* Appends the migration's name. */
void migration_dial_add_name(struct slice proxy_user, struct buf *out);

/* Appends the passdb that admits it to Dovecot 2.3 or 2.4. */
void migration_dial_add_passdb(struct slice proxy_user, bool is_24,
			       struct buf *out);

/* Appends all settings that it needs in 2.3, with instructions. */
void migration_dial_add_lines(struct slice proxy_user, struct buf *out);

#endif
