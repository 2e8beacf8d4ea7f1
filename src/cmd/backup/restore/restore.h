/*
 * `murderctl restore`: what its files share.
 */
#ifndef CMD_BACKUP_RESTORE_H
#define CMD_BACKUP_RESTORE_H

#include "backup/check.h"
#include "cluster/directory/mailboxes/names.h"
#include "cmd/backup/requests.h"
#include "node/settings/restore_settings.h"

struct restore {
	struct ctl *ctl;
	struct archive archive;
	const char *snapshot;
	json_t *summary;
	json_t *root;
	struct tree_list trees;
	const char *into;  /* --into, or NULL */
	bool into_other;   /* that is an account with folders of its own */
	const char *to;    /* --to, or NULL */
	json_t *target;    /* the answer to restore.target */
	bool dry;          /* nothing may be changed */
	json_t *plan;      /* of a dry run with --json */
	bool everybody;    /* no user or mailbox was chosen */
	json_t *info;      /* the answer to backup.info */
	json_t *site;      /* restore_site.c */
	json_t *spellings; /* users' ids; made at first use */
	json_t *people;    /* answers of restore.person, by id */
	json_t *shares;    /* by id, for trees that do not list them */
	json_t *rosters;   /* results of restore_check_roster */
	json_t *twins;     /* the objects of the current user, or NULL */
	json_t *losses;    /* sentences */
	size_t harmless;   /* of those: ACL entries of removed users, twins */
	bool whole; /* into a new cluster: the snapshot has the last word */
	bool skips_damaged;
	bool drill;
	bool takes_over;
	bool has_watched; /* for snapshots of the old site */
	bool with_credentials;
	bool was_removed;    /* here: the user whose tree is being restored */
	bool shares_partial; /* `shares` lacks a damaged tree */
	bool lacks_records;  /* a damaged tree or list was skipped */
	bool rights_damaged; /* of the user who is being added */
	struct progress progress;
	uint64_t began_ms; /* the cluster's time */
	uint64_t uid_floor;
	struct restore_awaited awaited;
	struct buf owner; /* of a chosen tree: the user's name today */
	bool adds_owner;  /* who has no account */

	/* restore_erased.c */
	const char *erasures_from; /* the option, or NULL */
	json_t *erasures;          /* the records of the backup */
	bool has_erased;           /* a user of the snapshot is */

	/* restore_unread.c */
	bool has_sought_earlier;
	const char *earlier; /* a snapshot, or NULL */
	struct tree_list earlier_trees;

	/* for the report */
	uint64_t users;
	uint64_t mailboxes;
	uint64_t messages;
	uint64_t renumbered; /* of those messages: got new UIDs */
	uint64_t repaired;   /* messages that got their bodies back */
	uint64_t unreadable; /* and those that did not */
	uint64_t refused;    /* users, mailboxes and other records */
	uint64_t renewed;    /* mailboxes that got a new UIDVALIDITY */
};

/* Do passwords, rights and memberships stay out (the daemon's records.h)? */
bool restore_is_only_data(const struct restore *restore);

/* Sends the records, which it takes. The daemon's records.h has `overwrite`. */
must_use enum err restore_records(struct restore *restore, json_t *records,
				  bool overwrite);

/* Restores one mailbox of the tree, whose owner exists. */
must_use enum err restore_mailbox(struct restore *restore, const json_t *tree,
				  const json_t *record);

/* Would the cluster answer the same again? */
bool restore_is_refusal(enum err err);

/* Counts a refusal for the report, and returns any other error. */
must_use enum err restore_pass_refusal(struct restore *restore, enum err err);

/* An empty value deletes it. */
must_use enum err restore_setting(struct restore *restore, const char *name,
				  const char *value);

/* Reports something that cannot return. The restore goes on, and exits 1. */
void restore_note_loss(struct restore *restore, const char *fmt, ...)
	printf_like(2, 3);

/* In a dry run, reports a user or mailbox that would change. Takes `item`. */
void restore_note_plan(struct restore *restore, json_t *item);

/* ---- restore_site.c ---- */

/* Needs `info`, and sets `site`. NULL: the reason or a question was printed. */
const char *restore_choose_snapshot(struct restore *restore, const char *at);

/* False, with a question. The first call waits for a snapshot that is due. */
must_use bool restore_old_site_is_silent(struct restore *restore);

/* The snapshot is of another cluster. */
bool restore_is_foreign(const struct restore *restore);

/* Sets `uid_floor`, before any mail is restored. */
must_use enum err restore_site_begin(struct restore *restore);

/* After all users: the cluster continues the snapshot's history. */
must_use enum err restore_site_end(struct restore *restore, bool is_damaged);

/* ---- restore_awaited.c: in this order; for a restore of all users ---- */

/* Before the first account, and after the last. */
must_use enum err restore_await_all(struct restore *restore);
must_use enum err restore_await_mail(struct restore *restore);

/* The mail of this tree is back. */
must_use enum err restore_await_after(struct restore *restore,
				      const struct tree_entry *entry);

/* From now on, only what the restore has left out is awaited. */
must_use enum err restore_await_end(struct restore *restore);

/* ---- restore_erased.c ---- */

/*
 * After restore_people_init. From then on, restore_person has those users as
 * removed. False: the reason has been printed.
 */
must_use bool restore_find_erased(struct restore *restore);

/* The cluster records them, and passes them on in its own backups. */
must_use enum err restore_send_erasures(struct restore *restore);

/* `id` is that of a user in the snapshot, or 0. */
bool restore_is_erased(const struct restore *restore, uint64_t id);

/* Prints the verdict, the name of such a user, and the date. */
void restore_tell_erased(struct restore *restore,
			 const struct tree_entry *entry, const char *verdict);

/* ---- restore_target.c; `alone`: one mailbox was chosen ---- */

/* Checks --to for the tree's user, and sets `target`. */
must_use enum err restore_find_target(struct restore *restore,
				      const json_t *tree, bool alone);

/* Why --to leaves this mailbox out, to follow "is"; or NULL. */
const char *restore_why_no_target(const json_t *record);

/* In place of restore_mailbox. `top` is the chosen mailbox, or NULL. */
must_use enum err restore_to_target(struct restore *restore, const json_t *tree,
				    const json_t *record, const json_t *top);

/* Creates a folder in which only the user has rights, and subscribes to it. */
must_use enum err restore_create_target(struct restore *restore,
					const json_t *tree, const char *name);

/* ---- restore_held.c ---- */

/* In place of restore_mailbox, for a record that has "held". */
must_use enum err restore_held(struct restore *restore, const json_t *tree,
			       const json_t *record);

/* ---- restore_twins.c ---- */

/*
 * Reports the events and contacts of a mailbox's record whose UID is in use
 * elsewhere, and adds their IMAP UIDs in the snapshot to `skipped`.
 */
must_use enum err restore_twins_find(struct restore *restore,
				     const json_t *tree, const json_t *record,
				     struct uidset *skipped);

/* Call it after the last mailbox of a tree. */
void restore_twins_forget(struct restore *restore);

/* Tells the others in these meetings of a calendar that they are back. */
void restore_announce(struct restore *restore, const char *mailbox,
		      const json_t *meetings);

/* ---- restore_unread.c ---- */

/*
 * If the snapshot knows nothing of a mailbox's mail, its record gets that of an
 * earlier one. Failing that, the loss is reported, and it gets "is_unknown".
 */
void restore_fill_unread(struct restore *restore, const json_t *tree,
			 json_t *record);

/* ---- restore_people.c ---- */

/* Makes the caches of what is known about users, and frees them. */
void restore_people_init(struct restore *restore);
void restore_people_fini(struct restore *restore);

/* Appends the setting that marks the user's account as partly restored. */
void restore_add_mark(const struct restore *restore, const json_t *tree,
		      struct buf *out);

/*
 * Who the user with this id in the snapshot is today (restore_person.c of the
 * daemon). It lends the answer; NULL: the snapshot has no such user.
 */
must_use enum err restore_person(struct restore *restore, uint64_t id,
				 json_t **person_r);

/* The same, but only the name; NULL also if the user is gone. */
must_use enum err restore_name_of(struct restore *restore, uint64_t id,
				  json_t **name_r);

/* The same for the user's id; 0 if there is no such user today. */
must_use enum err restore_id_of(struct restore *restore, uint64_t id,
				uint64_t *today_r);

/* From now on the tree's user is the account of --into. */
must_use enum err restore_redirect(struct restore *restore, const json_t *tree);

/* The id in the snapshot of the user with this name in any spelling, or 0. */
uint64_t restore_id_of_name(struct restore *restore, struct slice name);

/* The id in the snapshot of the user that an ACL identifier means, or 0. */
uint64_t restore_identify(struct restore *restore, struct slice identifier);

/* ---- restore_rosters.c ---- */

/* Does the name of this "alias" or "group" evidently mean another by now? */
must_use enum err restore_check_roster(struct restore *restore,
				       const char *kind, struct slice name,
				       bool *replaced_r);

/* Takes such names out of a user's records, and reports them. */
must_use enum err restore_check_memberships(struct restore *restore,
					    const json_t *records);

/* ---- restore_renamed.c ---- */

/* Gives the tree the name of `person`. ACLs are left as they are. */
void restore_rename_tree(json_t *tree, const json_t *person);

/* Gives a shared tree the present name of its domain. `tells`: prints that. */
must_use enum err restore_follow_shared(struct restore *restore, json_t *tree,
					bool tells);

/* Gives today's names to renamed folders, and to those deleted below them. */
must_use enum err restore_follow_folders(struct restore *restore, json_t *tree);

struct restore_entry {
	struct slice identifier;
	struct slice rights;
	bool denied;
};

/* Takes the next entry off an ACL; false: none is left. */
bool restore_acl_next(struct slice *acl, struct restore_entry *entry_r);

/* Gives the ACL of a mailbox's record today's names, less those who are gone.
 */
must_use enum err restore_rename_acl(struct restore *restore, json_t *record);

/* ---- restore_account.c ---- */

/*
 * Renames a tree to today's name. ERR_EXISTS: another person has the
 * name; that is printed the `first` time.
 */
must_use enum err restore_follow_user(struct restore *restore, json_t *tree,
				      bool first);

/* Brings back a missing account, or what an existing one lacks. */
must_use enum err restore_account(struct restore *restore, const json_t *tree,
				  bool one_mailbox);

/* For internal names. `acme.com!news` is not in the tree `acme`. */
static inline bool restore_is_in_tree(struct slice name, struct slice root)
{
	return slice_eq(name, root) || names_is_below(name, root);
}

#endif
