/*
 * A setting destroys or bounces mail only as far as a majority of the nodes
 * that use it supports it (docs/design/settings.md).
 *
 * The other nodes count with their last reports in the directory, and this one
 * with the `settings` that are passed. Any thread.
 */
#ifndef SERVER_SETTINGS_MAJORITY_H
#define SERVER_SETTINGS_MAJORITY_H

#include "node/core/node.h"
#include "server/core/settings/config_report.h"

/* Why a refusal is only temporary. */
#define MAJORITY_DIFFERS "this node's settings differ from the majority's"

/* The members that have reported. It borrows from the transaction. */
struct electorate {
	const struct node *node;
	struct voter {
		uint32_t node;
		struct slice name;
		bool is_self;
		unsigned uses;                    /* CONFIG_FOR_ bits; not 0 */
		struct slice parts[CONFIG_PARTS]; /* own ones may be empty */
	} voters[PEERS_MAX];
	unsigned count;
	bool is_partial; /* some member has not reported */
};

/* `txn` is of the directory. */
void electorate_read(struct electorate *electorate, const struct node *node,
		     const struct settings *settings, struct store_txn *txn);

/* Have all members reported the same addresses, whatever local_addresses is? */
bool electorate_has_same_addresses(const struct electorate *electorate);

/* Does the voter use the row, and have another digest for it? */
bool voter_differs(const struct voter *voter, const struct config_row *row,
		   uint64_t digest);

/* Does a majority of the row's users have this digest? True if none votes. */
bool electorate_supports(const struct electorate *electorate,
			 const struct config_row *row, uint64_t digest);

/* False: the reports of the row's users differ, or there is none. */
bool electorate_is_unanimous(const struct electorate *electorate,
			     const struct config_row *row, uint64_t *digest_r);

/*
 * Makes each limit and retention as lenient as a majority requires, and removes
 * the names of special folders that a majority lacks.
 */
void electorate_moderate(const struct electorate *electorate,
			 struct settings *settings);

/* Takes those that are more lenient in `other`. */
void majority_keep_safer(struct settings *settings,
			 const struct settings *other);

/*
 * Does a majority share each setting with one of the bits `effects` of enum
 * config_scope? `files` may be NULL for the present ones.
 */
bool majority_agrees(const struct node *node, const struct settings *settings,
		     const struct config_files *files, unsigned effects,
		     struct store_txn *txn);

/*
 * The same in a read of its own, for a request that began with the settings
 * `before`. False if the directory cannot be read.
 */
bool majority_agrees_now(const struct node *node, const struct settings *before,
			 unsigned effects);

/*
 * Is this node outvoted on such a setting, so that it can leave work to
 * another? Without a majority, as in a pair, a living node wins that still has
 * the value on which all agreed last.
 */
bool majority_opposes(const struct node *node, const struct settings *settings,
		      const struct config_files *files, unsigned effects,
		      struct store_txn *txn);

/* Is it outvoted by site scripts or global scripts that it does not have? */
bool majority_has_other_scripts(const struct node *node, struct store_txn *txn);

/*
 * False if the member's own settings make it full sooner than a majority's
 * would, or if the directory cannot be read.
 */
bool majority_calls_full(const struct node *node, uint32_t member);

/* The different rules of expiry that the backends have. */
struct expiry_votes {
	struct expiry_vote {
		const struct settings *settings; /* only CONFIG_EXPIRES rows */
		unsigned nodes;
	} at[1 + PEERS_MAX]; /* the first is this node's; `nodes` may be 0 */
	unsigned count;
	unsigned needed; /* nodes */
	/* This node could not report yet, so the others may not have either. */
	bool own_is_needed;
};

/* The votes live as long as `settings` and `arena`. */
void majority_expiry(const struct node *node, const struct settings *settings,
		     struct store_txn *txn, struct arena *arena,
		     struct expiry_votes *votes_r);

#endif
