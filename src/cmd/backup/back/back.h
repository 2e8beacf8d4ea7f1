/*
 * `murderctl migrate back`: what its files share (docs/design/way-back.md).
 * A function that returns false has printed why.
 */
#ifndef CMD_BACKUP_BACK_H
#define CMD_BACKUP_BACK_H

#include "cmd/backup/export.h"

/* In a Maildir: Dovecot has served it, so it is never written again. */
#define BACK_SERVED "murder-served"

/* In each folder that this command has written. */
#define BACK_STATE "murder-state"

/* What becomes one Maildir: a user, or the public folders of one domain. */
struct back_account {
	const char *label;
	const char *user;   /* NULL: it is public */
	const char *domain; /* of public folders; may be empty */
	json_t *tops;       /* the names of its trees */
	const char *home;   /* below the target; NULL: it has none */
	const char *why_no_home;
	struct export_owner owner;

	/* As the last pass has found it. Of several trees, the highest. */
	enum back_place {
		BACK_NO_MAIL,
		BACK_HERE,
		BACK_CLOSED, /* by a switch that has not finished */
		BACK_AWAY,
	} place;
	bool is_shared;
	bool is_final;    /* it is frozen, and the pass had nothing to do */
	bool acl_changed; /* since the backend has last listed its folders */
	bool has_failed;
};

struct back {
	struct ctl *ctl;
	const struct ctl_invocation *line;
	struct arena arena;
	struct export_dir top;
	const char *cluster; /* its id */
	const char *maildir; /* these three are below a home */
	const char *sieve_dir;
	const char *sieve_active;
	struct back_account *accounts;
	size_t count;
	struct progress progress;
	json_t *losses; /* the printed line -> its name and what */
	json_t *set_up; /* what Dovecot needs, as keys */
	uint64_t switched;
};

struct back_folder {
	const json_t *tree;
	const json_t *record;
	json_t *status;        /* NULL: it is unknown */
	const char *directory; /* within the Maildir; "" for INBOX */
	json_t *state;         /* of that directory; NULL: it has none */
	bool is_dirty;         /* `state` is not stored yet */
};

/* One pass over one account. */
struct back_pass {
	struct back *back;
	struct back_account *account;
	struct arena arena;
	json_t *trees;
	uint64_t owner; /* the user's id; 0: it is public */
	struct back_folder *folders;
	size_t count;
	struct export_dir home;
	struct export_dir maildir;
	bool changed;
};

/* ---- back_homes.c ---- */

/* Opens and locks the target, and takes the options about paths. */
must_use enum ctl_status back_open_target(struct back *back);

/* Gives each account its home and owner, or the reason why it has none. */
must_use bool back_assign_homes(struct back *back);

/* Before mail is written: adds a user's home to the target's list of them. */
must_use bool back_record_home(struct back_pass *pass);

/* After a pass over all accounts: refuses listed copies that have no user. */
must_use bool back_check_old_homes(struct back *back);

/* Opens pass->home and pass->maildir. */
must_use bool back_enter_home(struct back_pass *pass, enum export_enter how);

/* ---- back_maildir.c ---- */

/* Reads the account, and sets its `place`. Call back_pass_fini in any case. */
must_use bool back_pass_load(struct back_pass *pass, struct back *back,
			     struct back_account *account);
void back_pass_fini(struct back_pass *pass);

/* One whole pass. It writes nothing unless the account is here or closed. */
must_use bool back_copy(struct back *back, struct back_account *account);

/* ---- back_folders.c ---- */

/*
 * Checks that the Maildir has only our mail. Then follows renames and
 * deletions, and gives each folder the state of its directory.
 */
must_use bool back_folders_match(struct back_pass *pass);

/* export_dir_put in a directory of the Maildir, which it creates. */
must_use bool back_folder_put(struct back_pass *pass, const char *directory,
			      const char *name, struct slice bytes,
			      bool *changed);

/* The same for its state. Takes nothing over. */
must_use bool back_folder_store(struct back_pass *pass, const char *directory,
				const json_t *state);

/* The state of a directory that has no mail yet. */
json_t *back_folder_new_state(const struct back_pass *pass, uint64_t id);

must_use bool back_folder_remove(struct back_pass *pass, const char *directory);

/* ---- back_losses.c ---- */

/* Lists something that is not carried, once. */
void back_lose(struct back *back, const char *label, const char *fmt, ...)
	printf_like(3, 4);

/* Notes something that the administrator must set up in Dovecot. */
void back_need(struct back *back, const char *fmt, ...) printf_like(2, 3);

void back_list_cluster(struct back *back, const json_t *records);
void back_list_account(struct back_pass *pass);

/* ---- back_switch.c ---- */

/* Can this cluster switch to the backend of --switch? */
must_use bool back_may_switch(struct back *back);

/* After a complete pass over all accounts. Sets `has_failed` of some. */
void back_switch(struct back *back);

#endif
