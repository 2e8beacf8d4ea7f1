/*
 * The plan of an import: which files go into which folder, in which order, and
 * what became of them.
 *
 *   import_source   lists the paths
 *   import_walk     finds the mail in them, and fills the plan
 *   import_send     sends folder after folder, and counts
 *   import_report   prints the counts
 */
#ifndef CMD_IMPORT_PLAN_H
#define CMD_IMPORT_PLAN_H

#include "cmd/import/import_source.h"
#include "formats/flags.h"
#include "formats/folder.h"

/* name, key in JSON, text, whether mail or its flags may be lost by it */
#define SKIP_LIST(X)                                               \
	X(EMPTY, "empty", "empty", false)                          \
	X(NOT_MAIL, "not_mail", "not mail", false)                 \
	X(UNFINISHED, "unfinished", "unfinished delivery", false)  \
	X(EXPUNGED, "expunged", "deleted in the source", false)    \
	X(LEFT_OUT, "left_out", "left out by --no-folders", false) \
	X(UNKNOWN, "unknown", "not recognized as mail", true)      \
	X(UNREADABLE, "unreadable", "unreadable", true)            \
	X(MISSING, "missing", "missing from the spool", true)      \
	X(TOO_LARGE, "too_large", "larger than message_max", true) \
	X(REFUSED, "refused", "in a folder that cannot be created", true)

enum skip {
#define X(name, key, text, serious) SKIP_##name,
	SKIP_LIST(X)
#undef X
	SKIP_COUNT
};

enum item_kind {
	ITEM_AS_IS,  /* --format message */
	ITEM_LOOSE,  /* a file known to be one message */
	ITEM_STORED, /* in a Maildir or a spool: may be compressed, or junk */
	ITEM_LISTED, /* the same, and a server's index lists it as a message */
	ITEM_THUNDERBIRD, /* stored, with its flags in its header */
	ITEM_EMLX,
	ITEM_MBOX,
};

struct plan_item {
	struct source_file *file;
	enum item_kind kind;
	unsigned flags;        /* enum format_flag */
	struct slice keywords; /* as in struct format_flags */
	int64_t date_s;        /* 0: unknown */
	int64_t order[3];      /* for plan_sort */
	uint32_t uid;          /* in the source; 0: it gets a new one */
};

struct plan_folder {
	struct tree_node node;
	struct slice path;   /* formats/folder.h */
	struct slice label;  /* what the source calls it */
	unsigned serial;     /* not 0: it is not imported, see `refusal` */
	const char *refusal; /* why not; NULL with a serial: --no-folders */
	bool wanted;         /* made, also if it has no messages */

	/* The Maildir, mbox or spool of the current path that fills it. */
	const struct source_file *filled_by;

	struct plan_item *items;
	size_t count;
	size_t room;

	/* Of the first Maildir or spool that fills it; see plan_number. */
	uint32_t uidvalidity; /* 0: none is kept */
	uint32_t uidnext;
	const char *uids_lost;  /* why not, if the source has UIDs */
	uint64_t renumbered;    /* messages that lost their UID all the same */
	uint64_t uid_conflicts; /* UIDs that another message has here */
	uint64_t keywords_max;  /* different ones that it may get */

	bool opened; /* the daemon has accepted it */
	uint64_t imported;
	uint64_t present;
	uint64_t skipped[SKIP_COUNT];
	uint64_t lost_keywords;
};

struct plan {
	struct ctl *ctl;
	const struct ctl_import_options *options;
	const char *mailbox; /* NULL with options->user */
	uint64_t user_id;    /* of the owner when the import began; or 0 */
	struct source source;
	struct tree folders; /* by path, the top first */
	unsigned serials;
	uint64_t bytes; /* of all items */
	uint64_t bytes_done;
	uint64_t messages_done;

	/* Folder paths, as keys. Below those of `listed` only these count. */
	json_t *subscribed;
	json_t *listed;

	/* Cyrus keeps subscriptions apart, under one of these names. */
	struct slice cyrus_user;
	struct slice cyrus_inbox_id;

	bool dates_doubted; /* the warning about copied files was given */

	json_t *problems; /* array of {"path","text"} */
	bool restarted; /* a folder is read again: no problem is named twice */
	bool failed;    /* the exit status is 1 */
};

#define PLAN_FOREACH(plan, folder)                                            \
	for (struct plan_folder *folder = plan_first(plan); (folder) != NULL; \
	     folder = plan_next(folder))

/* The plan begins with the top folder. */
void plan_init(struct plan *plan, struct ctl *ctl, const char *mailbox,
	       const struct ctl_import_options *options);
void plan_fini(struct plan *plan);

/* NULL at the end. */
struct plan_folder *plan_first(const struct plan *plan);
struct plan_folder *plan_next(const struct plan_folder *folder);

/* Finds or adds the folder; `path` need not be finished. Texts are copied. */
struct plan_folder *plan_folder(struct plan *plan, struct slice path,
				struct slice label);

/* Adds a folder that is only counted. `refusal` is borrowed, or NULL. */
struct plan_folder *plan_folder_apart(struct plan *plan, struct slice path,
				      struct slice label, const char *refusal);

/*
 * The folder for the messages of a Maildir, an mbox or a Cyrus mailbox:
 * `folder` itself, or a refused one if another of the same path fills that
 * already.
 */
struct plan_folder *plan_claim(struct plan *plan, struct plan_folder *folder,
			       const struct source_file *container);

/* Appends an item, dated by its file; valid until the next. `flags` or NULL. */
struct plan_item *plan_add(struct plan *plan, struct plan_folder *folder,
			   struct source_file *file, enum item_kind kind,
			   const struct format_flags *flags);

/* Sorts the items from `first` on: by `order`, then by name, 9 before 10. */
void plan_sort(struct plan_folder *folder, size_t first);

/*
 * After plan_sort: the `uid` of the items from `first` on belong to this
 * UIDVALIDITY, which is 0 if it is unreadable. Clears those that cannot be
 * kept.
 */
void plan_number(struct plan_folder *folder, size_t first, uint32_t uidvalidity,
		 uint64_t uidnext);

/* Counts a file, and names it if that matters. `detail` may be NULL. */
void plan_skip(struct plan *plan, struct plan_folder *folder,
	       const struct source_file *file, enum skip why,
	       const char *detail);

/* Reports something else about a file; `serious` makes the exit status 1. */
void plan_warn(struct plan *plan, const struct source_file *file, bool serious,
	       const char *fmt, ...) printf_like(4, 5);

/* Reads a list of subscriptions for the folders below `top`. */
void plan_subscribe(struct plan *plan, const struct source_file *file,
		    enum folder_list list, struct slice top);

/* The argument "subscribe" for the daemon; NULL if no list covers the folder.
 */
json_t *plan_subscription(const struct plan *plan,
			  const struct plan_folder *folder);

/* Bytes as a JSON string, with \xNN for what is not printable. */
json_t *plan_text(struct slice text);

/* ---- the stages ---- */

/* Adds what is below one path of the command line. */
void import_walk(struct plan *plan, struct source_file *root);

/* Has the directory cur and new, or what copying has left of them? */
bool import_is_maildir(const struct source_file *directory);

/* Is this child of a Maildir its cur, new or tmp? */
bool import_is_maildir_part(const struct source_file *file);

/* Adds the messages of one Maildir, without its folders. */
void import_maildir(struct plan *plan, struct plan_folder *folder,
		    struct source_file *maildir);

/* In an MH folder: gives the items from `first` on their order and flags. */
void import_mh(struct plan *plan, struct plan_folder *folder, size_t first,
	       const struct source_file *directory);

/* Is it a mailbox of Cyrus? Is this child of one a message or an index? */
bool import_is_cyrus(const struct source_file *directory);
bool import_is_cyrus_part(const struct source_file *file);

/* Adds the messages of one Cyrus mailbox, without its folders. */
void import_cyrus(struct plan *plan, struct plan_folder *folder,
		  struct source_file *mailbox);

/*
 * Adds the Cyrus mailboxes below `top` whose names are known, if they are the
 * wanted user's, and marks all of them as planned.
 */
void import_cyrus_spool(struct plan *plan, struct source_file *top);

/* After all walks: reads that user's subscriptions, if they are below `top`. */
void import_cyrus_subscriptions(struct plan *plan, struct source_file *top);

/* After all walks: leaves out the folders that only link to other mail. */
void import_drop_links(struct plan *plan);

/* The arguments that name the top mailbox in a request; the caller's. */
json_t *import_target_args(const char *mailbox,
			   const struct ctl_import_options *options);

/* CTL_DONE: the next folder may follow. Otherwise the reason was printed. */
enum ctl_status import_send(struct plan *plan, struct plan_folder *folder);

/* Prints the table, or the JSON object. */
void import_report(const struct plan *plan);

/* ---- all stages ---- */

/* Imports `count` paths into a mailbox by its internal name, or NULL for a
 * user. */
enum ctl_status ctl_import(struct ctl *ctl, const char *mailbox,
			   const struct ctl_import_options *options,
			   char *const *paths, int count);

/* The runner of `import` for mail. `divert` may be NULL. */
enum ctl_status ctl_import_mail(struct ctl *ctl,
				const struct ctl_invocation *line,
				ctl_import_divert *divert);

#endif
