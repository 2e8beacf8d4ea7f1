/*
 * Compares a user's view of the old server with this cluster, and words the
 * differences. A migration passes the mailboxes that the switch will create;
 * `migrate verify` passes those of the directory.
 */
#ifndef SERVER_MIGRATE_DIFFERENCES_H
#define SERVER_MIGRATE_DIFFERENCES_H

#include "managesieve/download.h"
#include "node/settings/settings.h"
#include "server/migration/migrate/compare/old_view.h"

/* With none of these, a server says that the mailbox does not exist. */
#define RIGHTS_REVEALING                                           \
	(RIGHT_LOOKUP | RIGHT_READ | RIGHT_INSERT | RIGHT_CREATE | \
	 RIGHT_DELETE_MAILBOX | RIGHT_ADMIN)

#define CURE_NEVER_COPIED                                               \
	"fetch late mail with `murderctl migrate late`; copy what the " \
	"migration has left out with a mail client"

/* Set the first fields, and end with differences_end. */
struct differences {
	const struct settings *settings;
	struct store_txn *txn; /* of the directory */
	const struct old_view *view;
	struct finding_set *findings;

	struct arena arena; /* for texts */

	/* private: the folders with new names, by enum namespace_kind */
	struct renamed_folders {
		uint64_t count;
		const char *example;
		const char *cure;
	} renamed[NAMESPACE_SHARED + 1];
};

/* Reports the new names, and frees the arena. */
void differences_end(struct differences *diff);

/* A warning about the view's user, for finding_set_add. */
struct finding differences_finding(const struct differences *diff,
				   enum finding_kind kind, struct slice folder);

/* ---- differences_rights.c ---- */

struct rights_change {
	uint32_t gained;
	uint32_t lost;
	bool unknown; /* the old server does not tell */
};

/* What the user's sessions get. */
uint32_t differences_rights_here(const struct differences *diff,
				 const struct directory_mailbox *mailbox);

/* `old` is NULL if the user cannot reach the mailbox on the old server. */
struct rights_change
differences_of_rights(const struct differences *diff,
		      const struct old_folder *old,
		      const struct directory_mailbox *mailbox);

/* Reports that change. Gained rights have `severity`. */
void differences_report_rights(struct differences *diff,
			       const struct old_folder *old,
			       const struct directory_mailbox *mailbox,
			       enum pull_severity severity);

/* A group of the ACL that grants one of `rights` and lacks the user; or empty.
 */
struct slice differences_missing_group(const struct differences *diff,
				       const struct directory_mailbox *mailbox,
				       uint32_t rights);

/* Whether the mailbox has a name in the user's namespaces here. */
bool differences_can_name(const struct differences *diff, struct slice name);

/* ---- differences_folders.c ---- */

void differences_report_name(struct differences *diff,
			     const struct old_folder *old);
void differences_report_use(struct differences *diff,
			    const struct old_folder *old,
			    const struct directory_mailbox *mailbox);

/* Folders and subscriptions that can have no name here. */
void differences_report_nameless(struct differences *diff);

/* The \Noselect names that LIST "*" shows only on the old server. */
void differences_report_placeholders(struct differences *diff);

/* Before the switch: the user's folders and subscriptions that are only here.
 */
void differences_report_additions(struct differences *diff, struct slice top);

/* Before the view is read: expects the migrated folders shared with its user.
 */
void differences_expect_shared(const struct settings *settings,
			       struct store_txn *txn, struct old_view *view);

/* All that concerns public folders and those of other users, but messages. */
void differences_report_shared(struct differences *diff);

/* ---- differences_quota.c ---- */

/* The old limits of INBOX or the top shared folder. Reports other roots. */
struct quota_limits differences_old_quota(struct differences *diff);

/* Reports each limit that differs. */
void differences_report_quota(struct differences *diff, struct quota_limits old,
			      struct quota_limits here);

/* Reports it if the mail leaves no room. */
void differences_report_usage(struct differences *diff, struct pull_totals used,
			      struct quota_limits here);

/* ---- differences_account.c: after the switch ---- */

/* The user's own folders, subscriptions and quota. */
void differences_report_account(struct differences *diff,
				const struct directory_user *user);

/* `scripts` are the old server's. */
void differences_report_scripts(struct differences *diff, uint64_t user_id,
				const struct download *scripts);

#endif
