/*
 * The directory's contents as a backup's records, and back
 * (docs/design/backup.md).
 *
 * A record is a JSON object with a "kind". To add a kind, write a function that
 * makes its records, call it from catalog.c or records_of_user, write a plan
 * that restores one, and add a row to the table in records.c.
 */
#ifndef SERVER_BACKUP_RECORDS_H
#define SERVER_BACKUP_RECORDS_H

#include "cluster/directory/directory_command.h"
#include "cluster/directory/undo/undo.h"
#include "server/admin/backup/fields.h"

struct node;
struct script_owner;
struct sealer;

/* Where and when the snapshot was taken. */
struct record_source {
	struct slice cluster; /* empty: the request does not say */
	bool is_own;
	bool is_origin; /* this cluster began as a full restore of that one */
	bool has_ids;   /* its user ids can be followed in this cluster */
	struct undo_since since;
};

/* The restore of one record. */
struct record_step {
	const struct node *node;
	struct store_txn *txn; /* of the directory as it is now */
	const json_t *records; /* of the request */
	size_t at;
	const json_t *record; /* records[at] */
	struct record_source source;
	json_t *losses; /* sentences, as keys */
	struct arena *arena;
	unsigned done; /* commands so far */
	/* Change what exists. A plan sets it when it creates the object. */
	bool overwrite;
	bool with_credentials;
	/*
	 * No password, right or membership returns, as it may have been
	 * withdrawn since. A user who is added is dormant.
	 */
	bool only_data;
	bool has_dormant; /* FEATURE_DORMANT */
	bool has_locks;   /* FEATURE_LOCKS and FEATURE_SENDING_LIMIT */
	struct slice default_domain;

	/* The next command */
	uint16_t kind;
	struct buf *body;
};

/*
 * Compares the record with the directory and encodes the next command that is
 * needed. ERR_END: none is. A plan can therefore be repeated from any point.
 */
typedef enum err record_plan(struct record_step *step);

/* Returns from a plan with this command. */
#define RECORD_PROPOSE(step, NAME, name, command) \
	((step)->kind = DIRECTORY_##NAME,         \
	 directory_##name##_encode((command), (step)->body))

static inline struct slice record_text(struct record_step *step,
				       const char *key)
{
	return field_text(step->record, key, step->arena);
}

/* ---- restore_person.c ---- */

/* From "cluster", "index" and "time_ms" of a request. */
struct record_source record_source_of(const struct node *node,
				      struct store_txn *txn,
				      const json_t *args);

/* The id that a user of the snapshot has or had here; 0: unknown. */
uint64_t record_source_user(const struct record_source *source,
			    struct store_txn *txn, uint64_t id);

/* ---- records_rights.c ---- */

#define RECORD_SHARES_MAX 10000

/* Sets "shares": the other trees whose ACLs name the user, unless too many. */
void record_add_shares(struct store_txn *txn, struct slice user,
		       struct slice default_domain, json_t *tree);

record_plan record_plan_rights;

/* ---- records.c ---- */

/* Reports something that is not restored, once. */
void record_report(struct record_step *step, const char *fmt, ...)
	printf_like(2, 3);

/* Reports what a user or mailbox, the `subject`, does not get back. */
void record_note_loss(struct record_step *step, struct slice subject,
		      enum undo_loss loss, struct slice name);

/* Reports `what` of `subject` as left out, for `only_data`. */
void record_note_withheld(struct record_step *step, struct slice subject,
			  const char *what);

/*
 * Whether a missing API token or application password returns. A snapshot
 * cannot know of later revocations, so the administrator must ask for it.
 * Otherwise `what` is reported as a loss of `subject`.
 */
bool record_restores_credential(struct record_step *step, struct slice subject,
				const char *what);

/* Appends a record with a kind and a name to `records`, and lends it. */
json_t *record_add(json_t *records, const char *kind, struct slice name);

/* NULL: this release does not know the kind. */
record_plan *record_plan_of(const char *kind);

/* The names of the kinds that it knows. */
json_t *record_kinds(void);

/* Settings, backends and whatever else must exist before users. */
void records_of_cluster(struct store_txn *txn, json_t *records);

/* ---- records_user.c ---- */

/* The "user" record, and then all others that belong to the user. */
void records_of_user(struct store_txn *txn, const struct directory_user *user,
		     json_t *records);

record_plan record_plan_user;
record_plan record_plan_grant;
record_plan record_plan_subscription;

/* ---- records_profile.c ---- */

void records_of_profile(struct store_txn *txn,
			const struct directory_user *user, json_t *records);

record_plan record_plan_profile;
record_plan record_plan_app_password;
record_plan record_plan_two_factor;

/* ---- records_hold.c ---- */

void records_of_hold(struct store_txn *txn, const struct directory_user *user,
		     json_t *records);

record_plan record_plan_hold;
record_plan record_plan_held; /* murderctl sends it after the folder's mail */

/*
 * Is a snapshot's held mailbox to be restored as `name`? Only if the user is
 * on hold, and has lost the mailbox. `held` has "user", "user_id" and "id".
 */
bool record_lacks_held(struct store_txn *txn, struct slice name,
		       const json_t *held);

/* ---- records_secrets.c ---- */

/*
 * Adds their secrets to records, but for those that are lost. ERR_UNAVAILABLE:
 * `sealer` lacks the key for some.
 */
must_use enum err records_add_secrets(const struct sealer *sealer,
				      struct store_txn *txn, json_t *records);

bool records_have_secret(const json_t *records);

/* What to store for a record's secret, which is empty if it was left out. */
must_use enum err record_seal(struct record_step *step, struct slice secret,
			      struct slice *stored_r);

/* ---- records_dkim.c ---- */

void records_of_dkim(struct store_txn *txn, json_t *records);

/* As sealing_open. */
must_use enum err record_add_dkim_secrets(const struct sealer *sealer,
					  struct store_txn *txn,
					  json_t *record);

record_plan record_plan_dkim;

/* ---- records_roster.c ---- */

void records_of_domains(struct store_txn *txn, json_t *records);
void records_of_alias_links(struct store_txn *txn, json_t *records);
void records_of_memberships(struct store_txn *txn, struct slice user,
			    json_t *records);
void record_of_login(struct store_txn *txn, const struct directory_user *user,
		     json_t *records);

/* The aliases that lead to a shared folder, as a part of its record. */
void record_add_aliases(struct store_txn *txn, uint64_t mailbox,
			json_t *record);
must_use enum err record_plan_aliases(struct record_step *step,
				      uint64_t mailbox);

record_plan record_plan_domain;
record_plan record_plan_alias_link;
record_plan record_plan_alias_members;
record_plan record_plan_posters;
record_plan record_plan_send_rights;
record_plan record_plan_memberships;
record_plan record_plan_login;

/* ---- records_api_token.c ---- */

void records_of_api_tokens(struct store_txn *txn, json_t *records);

record_plan record_plan_api_token;

/* ---- records_erasure.c ---- */

void records_of_erasures(struct store_txn *txn, json_t *records);

record_plan record_plan_erasure;

/* ---- records_scripts.c ---- */

/* The user's Sieve scripts and carried POP3 UIDLs. */
void records_of_scripts(struct store_txn *txn,
			const struct directory_user *user, json_t *records);

/* The user whom the field `key` names. */
bool record_find_owner(struct record_step *step, const char *key,
		       struct script_owner *owner_r);

record_plan record_plan_script;
record_plan record_plan_attached_script;
record_plan record_plan_uidls;

/* ---- records_old_copy.c ---- */

/* Of a migrated user, and of all migrated shared trees. */
void records_of_old_copy(struct store_txn *txn,
			 const struct directory_user *user, json_t *records);
void records_of_shared_old_copies(struct store_txn *txn, json_t *records);

record_plan record_plan_old_copy;

/* ---- records_annotation.c ---- */

/* The user's private entries of the server; NULL: the shared ones. */
void records_of_server_annotations(struct store_txn *txn,
				   const struct directory_user *user,
				   json_t *records);

/* Adds a mailbox's entries to its record, and returns their number. */
size_t record_add_annotations(struct store_txn *txn, uint64_t mailbox,
			      json_t *record);

record_plan record_plan_annotation;

/* ---- records_mailbox.c ---- */

/* As record_of_mailbox, with the ACL that undo_add_lasting_acl gives. */
json_t *record_of_local_mailbox(struct store_txn *txn,
				struct directory_mailbox mailbox,
				const struct slice *default_domain,
				json_t *records);

/* Of a local or a foreign mailbox; lends the record. */
json_t *record_of_mailbox(const struct directory_mailbox *mailbox,
			  json_t *records);

record_plan record_plan_mailbox;
record_plan record_plan_collections;
record_plan record_plan_quarantine;
record_plan record_plan_foreign;

#endif
