/*
 * What the files of the pull core share. A pass runs through:
 *
 *   pull_survey.c   NAMESPACE, LIST, LSUB, STATUS, GETACL
 *   pull_omit.c     second names, views (pull_views.c) and --exclude
 *   pull_folder.c   for each folder: EXAMINE, stage, list, sync
 *   pull_fetch.c    its missing messages; then back for the comparison
 *   pull_metadata.c for each folder: GETMETADATA
 *
 * Each step sends commands or calls the port, and names the next step.
 */
#ifndef SERVER_MIGRATE_PULL_IMPL_H
#define SERVER_MIGRATE_PULL_IMPL_H

#include "base/tree.h"
#include "imap/response.h"
#include "server/migration/migrate/message_list.h"
#include "server/migration/migrate/pull.h"
#include "server/migration/migrate/source_acl.h"
#include "server/migration/migrate/source_names.h"

/* Failures of a folder or message after which it is reported as lost. */
#define PULL_FAILURES_MAX 2

/* Copies of a folder that a sample may show to be wrong. */
#define PULL_DIFFERENCES_MAX 3

#define PULL_TEXT_MAX 200 /* bytes of a server's text that are kept */

/* What STATUS and EXAMINE say about a folder; 0: not said. */
struct folder_state {
	uint32_t uidvalidity;
	uint32_t uidnext;
	uint32_t exists;
	uint64_t modseq;
};

/* Of the last pass. */
struct metadata_outcome {
	bool unreadable; /* the old server has refused GETMETADATA */
	bool lost;       /* not all entries could be stored */
};

/* Why a folder of the old server is not `listed`. */
enum omission {
	OMIT_NOTHING,
	OMIT_EXCLUDED,
	OMIT_LINK,
	OMIT_VIEW,
};

struct message_digest {
	uint32_t uid;
	uint64_t hash;
};

/* What pull_views.c knows about a folder. */
struct folder_view {
	bool probed;
	bool is_virtual;
	struct folder_state state; /* when `digests` were read */
	struct message_digest *digests;
	size_t count;
	size_t room;
	size_t wanted;     /* messages of the folder */
	uint32_t last_uid; /* of `digests`, before the current command */
	unsigned interruptions;
	size_t unique;   /* messages that no ordinary folder has */
	unsigned misses; /* passes in a row that have found some */
};

struct folder {
	struct tree_node by_name;
	struct tree_node by_raw; /* while `listed` */
	struct buf name;         /* internal */

	/* From this pass's survey. */
	bool listed; /* it is a mailbox of the tree */
	bool subscribed;
	bool altered;  /* its name could not be kept */
	bool has_twin; /* another folder has the same UIDVALIDITY */
	bool suspect;  /* such a folder may have taken its name */
	bool has_acl;
	uint8_t special_use;
	struct buf raw;   /* its name on the old server */
	struct buf shown; /* the same in UTF-8 */
	struct source_acl acl;
	struct acl_correction correction; /* kept from pass to pass */
	struct folder_state status;
	char separator;
	enum omission omitted;
	bool needs_id;      /* only an id could tell it from another folder */
	struct buf same_as; /* the shown name of that one */
	uint64_t key;       /* for pull_each_alike; 0: none */
	struct folder_view view;

	/* Of pull_sample.c. */
	bool needs_sample;
	bool sizes_sampled; /* a sample was taken because of a wrong total */
	bool estimated;     /* a sample's size differs from RFC822.SIZE */
	bool differs;       /* a sample's bytes differ */
	unsigned differences;

	/* What the directory has. `inherited`: from an earlier run. */
	bool inherited;
	struct directory_staged staged; /* without its slices */
	struct buf staged_acl;

	struct message_list messages;
	struct keyword_table keywords;
	struct folder_state merged;   /* when `messages` was listed */
	struct folder_state compared; /* when the copy last matched */
	bool recopied;                /* and has not matched since */
	bool sizeless;                /* listing it with sizes fails */
	unsigned failures;            /* to read it, in a row */
	unsigned miscounts; /* lists in a row that differ from EXISTS */
	struct buf why;     /* the server's last complaint */

	struct metadata_outcome metadata;
	bool shares_seen; /* all readers get the same \Seen flags */
	bool staged_seen; /* the staged mailbox may have got that already */

	/* Of the last pass for a reader. */
	struct buf reader_raw; /* its name in that view */
	bool reader_expected;  /* the comparison has found it readable */
	bool reader_searched;
	struct uidset reader_seen;
};

/* Orders the trees of folders. */
static inline int compare_bufs(const void *a, const void *b)
{
	return slice_cmp(buf_slice(a), buf_slice(b));
}

typedef void pull_step(struct pull *pull);
typedef void pull_handler(struct pull *pull,
			  const struct imap_response *response);

struct pull {
	struct pull_config config;
	struct pull_port *port;
	struct pull_counts counts;
	struct tree folders; /* by_name */
	struct tree listed;  /* by_raw */
	size_t message_count;

	/* The connection. */
	struct imap_reader reader;
	struct buf capabilities;
	struct buf out;
	struct arena spaces; /* of `view` */
	struct source_view view;
	bool greeted; /* NAMESPACE and ENABLE are done */
	bool qresync;
	bool selected;
	bool broken;
	bool put_off; /* `broken` by a temporary refusal */
	bool ever_put_off;
	bool lacks_ids; /* STATUS gives no ids of folders */
	uint64_t tags;
	unsigned pending; /* commands without a tagged response */

	/* The step under way. */
	pull_step *next;
	pull_handler *untagged; /* may be NULL */
	pull_step *interrupted; /* if the connection is lost; may be NULL */
	bool refused;           /* one of its commands was not answered OK */
	struct buf text;        /* of that response, or of a BYE */
	uint64_t stored_id;
	const struct mailgroup_adopt_result *stored; /* only within `next` */

	/* The pass under way. */
	struct arena arena;
	struct list altered; /* pull_survey.c: folders to be named last */
	size_t altered_count;
	struct buf collections; /* Cyrus's; internal names, each ended by 0 */
	struct folder *folder;  /* the current one */
	struct folder_state examined;
	struct message_list rows;
	struct uidset uids; /* vanished, or seen by a reader */
	bool incremental;
	size_t from; /* the messages of the current command */
	size_t to;
	uint64_t checked_before; /* counts.checked before this folder */
	uint64_t reader_id;
	bool digests_views; /* pull_views.c: the other folders follow */
	struct buf header;
	struct buf entries; /* pull_metadata.c: of the current folder */
	struct metadata_outcome server_metadata;
	struct old_view *old_view; /* compare/old_view_read.c */
	uint32_t first_late;       /* pull_late.c: a UID */
	struct uidset fetched;     /* the late UIDs that are here already */
	size_t late_count;
	bool inbox_differs;
	bool awaits_guids;
	uint32_t last_guid_uid; /* the late GUIDs are read up to this one */

	/* The message under way. */
	bool writing;
	bool oversize;
	uint64_t written;
	bool alone; /* fetch the next missing message by itself */
	size_t asked;
};

/* ---- pull.c ---- */

/* Whether the server has announced it. */
bool pull_can(const struct pull *pull, const char *capability);

/* By the configuration, or by a capability that only Cyrus announces. */
bool pull_is_cyrus(const struct pull *pull);
bool pull_has_rfc4314_rights(const struct pull *pull);

/* Like source_name_map, for any folder that the connection's user sees. */
bool pull_map_name(const struct pull *pull, const struct imap_listed *listed,
		   struct buf *name, bool *altered_r);

/* Whether its ACL concerns anyone but the owner, apart from posting. */
bool pull_folder_is_shared(const struct pull *pull,
			   const struct folder *folder);

/* Sends LIST for the pattern that the three parts make. */
void pull_send_list(struct pull *pull, struct slice prefix, struct slice more,
		    const char *wildcard);

/* Sends LSUB for all namespaces. */
void pull_send_lsub(struct pull *pull);

/* A command is pull_command, what follows its first words, and pull_send. */
void pull_command(struct pull *pull, const char *words);
void pull_add_string(struct pull *pull, struct slice text);
void pull_send(struct pull *pull, const char *last_words);

/* Goes on at `next` when all commands are answered, at once if none is out. */
void pull_await(struct pull *pull, pull_handler *untagged, pull_step *next);

/* Call it before a port call that pull_stored answers. */
void pull_await_store(struct pull *pull, pull_step *next);

/* Each of these three calls the port's `pass_done`. */
void pull_end_pass(struct pull *pull);
void pull_fail(struct pull *pull, const char *format, ...) printf_like(2, 3);
void pull_malformed(struct pull *pull, const struct imap_response *response);

/* Sends EXAMINE and fills pull->examined. */
void pull_examine(struct pull *pull, struct slice raw, pull_step *next);

/* By internal name. _find may return NULL; _get adds the folder. */
struct folder *pull_folder_find(const struct pull *pull, struct slice name);
struct folder *pull_folder_get(struct pull *pull, struct slice name);

/* Frees a folder that is not in `listed`. */
void pull_folder_remove(struct pull *pull, struct folder *folder);

/* The next sync asks the store about every message. */
void pull_folder_forget_messages(struct pull *pull, struct folder *folder);

/* NULL after the last; with NULL, the first. */
struct folder *pull_folder_after(const struct pull *pull,
				 const struct folder *folder);

#define PULL_FOREACH(pull, it)                                                \
	for (struct folder *it = pull_folder_after(pull, NULL); (it) != NULL; \
	     (it) = pull_folder_after(pull, it))

/* ---- pull_omit.c ---- */

bool pull_is_top(const struct pull *pull, const struct folder *folder);

/* Whether --exclude names the folder or one above it. */
bool pull_excludes(const struct pull *pull, const struct folder *folder);
bool pull_excludes_name(const struct pull *pull, struct slice name,
			char separator);

/* Takes a listed folder out of this pass. */
void pull_omit(struct pull *pull, struct folder *folder, enum omission why);

/* The same for all that --exclude names. False: the pass has failed. */
bool pull_omit_excluded(struct pull *pull);

/* Visits each listed folder that has the `key` of a preferred one. */
typedef void pull_alike_visit(struct pull *pull, struct folder *first,
			      struct folder *other);
void pull_each_alike(struct pull *pull, pull_alike_visit *visit);

/* Fills the empty `text` if the folder is left out, or may double mail. */
bool pull_describe_omission(const struct folder *folder, struct buf *text);

/* ---- pull_sample.c ---- */

/* Sets `needs_sample` for twins whose lists are equal. */
void pull_find_lookalikes(struct pull *pull);

/* Sets `sample` for some stored messages. */
void pull_choose_sample(struct folder *folder);

/* ---- the steps that other files go on at ---- */

/* After STATUS, with `late` of the configuration. It ends the pass. */
void pull_find_late_mail(struct pull *pull);

/* After STATUS, in this order. */
void pull_omit_folders(struct pull *pull);
void pull_omit_views(struct pull *pull);
void pull_finish_survey(struct pull *pull);

/* NAMESPACE and ENABLE, unless this connection has done them. */
void pull_greet(struct pull *pull, struct slice user, pull_step *next);

/* After the survey. */
void pull_copy_folders(struct pull *pull);

/* Adds a FETCH response of the current folder to `rows`. */
void pull_take_row(struct pull *pull, const struct imap_response *response);

/* After all folders; it ends the pass. */
void pull_copy_metadata(struct pull *pull);

/* After the sync of the current folder. */
void pull_fetch_missing(struct pull *pull);

/* Fetches only this message of the current folder, and ends the pass. */
void pull_fetch_one(struct pull *pull, struct listed_message *message);

/* After its messages were fetched. */
void pull_compare_folder(struct pull *pull);

/* IMAP_READ_LITERAL and IMAP_READ_DATA. */
void pull_literal_begins(struct pull *pull);
void pull_literal_data(struct pull *pull, struct slice data);
void pull_header_data(struct pull *pull, struct slice data);

#endif
