/*
 * What the files of the comparison share.
 *
 *   comparison.c        reads the views, one after another
 *   comparison_users.c  chooses whose views
 *   comparison_acl.c    findings that follow from an ACL alone
 *   comparison_view.c   compares one view, and corrects ACLs
 */
#ifndef SERVER_MIGRATE_COMPARISON_IMPL_H
#define SERVER_MIGRATE_COMPARISON_IMPL_H

#include "server/migration/migrate/compare/comparison.h"
#include "server/migration/migrate/compare/differences.h"
#include "server/migration/migrate/compare/view_reader.h"
#include "server/migration/migrate/migrator_impl.h"
#include "server/migration/migrate/pull_impl.h"

#define COMPARISON_USERS_MAX 1000

#define CURE_MAKE_READERS_KNOWN                                          \
	"first let each reader log in, or run `murderctl user set USER " \
	"--backend BACKEND`"

struct compared_user {
	struct slice name;
	bool named; /* by an ACL or one of its groups */
	bool has_record;
	struct buf readable; /* folders: internal and raw name, each packed */
};

struct comparison {
	struct migrator *migrator;
	struct arena arena;
	struct finding_set findings;
	struct view_reader reader;
	bool needs_pass;
	unsigned round;  /* comparisons before this one */
	uint64_t digest; /* of the ACLs, with the corrections */

	struct compared_user users[COMPARISON_USERS_MAX]; /* the owner first */
	size_t user_count;
	size_t users_done;
	bool incomplete; /* more users may have access */

	bool spells_owners_in_full; /* see struct old_view */
	bool names_proxy_user;      /* an ACL does */
	bool seen_is_private;       /* users differ in their \Seen flags */
	size_t reader_count;
	struct buf readers;

	bool knows_quota;
	struct directory_user_set quota; /* no fields: nothing to set */
	bool sets_shared_quota;
	struct quota_limits shared_quota;
};

/* The next folder that is copied; with NULL, the first. NULL after the last. */
struct folder *comparison_next_folder(const struct pull *pull,
				      const struct folder *folder);

/* Sets `users`. */
void comparison_choose_users(struct comparison *comparison,
			     struct store_txn *txn);

/* Before the views are read. */
void comparison_check_acls(struct comparison *comparison,
			   struct store_txn *txn);

/* After the view of users[users_done] was read. */
void comparison_check_view(struct comparison *comparison,
			   struct store_txn *txn);

/* Instead, if the old server has refused the login of that user. */
void comparison_check_refused(struct comparison *comparison,
			      struct store_txn *txn, const char *why);

/* After all views. */
void comparison_check_shared_seen(struct comparison *comparison);

#endif
