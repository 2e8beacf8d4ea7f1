/*
 * The findings of a migration: what differs between the old server and this
 * cluster. Pure.
 */
#ifndef SERVER_MIGRATE_FINDING_H
#define SERVER_MIGRATE_FINDING_H

#include "base/arena.h"
#include "base/tree.h"

/* Of one kind and severity in a list. The rest are only counted. */
#define FINDING_SET_MAX 1000

/* True of any Dovecot: its ACLs also apply if IMAP does not offer them. */
#define FINDING_HIDDEN_TEXT                                               \
	"IMAP cannot show whether an ACL hides a folder from all users; " \
	"such a folder is not copied"
#define FINDING_HIDDEN_CURE                                             \
	"compare `doveadm mailbox list -A` with and without ACLs; see " \
	"\"Hidden folders\" in docs/migration-checks.md"

/* The finding for a calendar or address book of Cyrus. */
#define PULL_COLLECTION_NOTE \
	"calendars and address books are not migrated without --dav"

/*
 * The columns: the constant; the name in JSON; the title in the summary; the
 * cure for findings that name none. The summary has this order.
 */
#define FINDING_KINDS(X)                                                    \
	X(WIDER, "wider-rights", "Users gain rights",                       \
	  "change the ACL on the old server, or use --accept-wider-rights") \
	X(MAIL_LEFT, "mail-left", "Mail stays on the old server",           \
	  "repair it on the old server, or use --accept-loss")              \
	X(FAILED, "failed", "Stopped for another reason", "")               \
	X(NARROWER, "narrower-rights", "Users lose rights",                 \
	  "grant the rights with SETACL after the switch")                  \
	X(LIMITS, "limits", "Users keep their limits", "")                  \
	X(SIEVE, "sieve", "Sieve scripts work differently", "")             \
	X(SHARING, "sharing", "Shared folders are on the other server",     \
	  "migrate users who share folders in one command")                 \
	X(NAMES, "names", "Folders get new names", "")                      \
	X(LEFT_OUT, "left-out", "Folders are left out on purpose", "")      \
	X(DOUBLED, "doubled", "Mail may be stored twice", "use --exclude")  \
	X(SEEN, "seen", "\\Seen flags differ", "")                          \
	X(QUOTA, "quota", "Quotas differ", "")                              \
	X(SPECIAL_USE, "special-use", "Special uses differ", "")            \
	X(SUBSCRIPTIONS, "subscriptions", "Subscriptions differ", "")       \
	X(MESSAGES, "messages", "Messages differ", "")                      \
	X(COLLECTIONS, "dav", "Calendars or address books differ",          \
	  "repair it and run the command again, or use --accept-loss")      \
	X(METADATA, "metadata", "METADATA is not copied", "")               \
	X(POP3, "pop3", "POP3 clients download mail again", "")             \
	X(ACL, "acl", "ACLs are rewritten to keep their effect", "")        \
	X(UNCHECKED, "unchecked", "Not compared", "")                       \
	X(OTHER, "other", "Other findings", "")

enum finding_kind {
#define X(id, name, title, cure) FINDING_##id,
	FINDING_KINDS(X)
#undef X
	FINDING_KIND_COUNT
};

enum pull_severity {
	PULL_NOTE, /* a warning */
	PULL_LOSS, /* an error: a switch would lose or expose something */
};

/* The slices may have any bytes. */
struct finding {
	enum finding_kind kind;
	enum pull_severity severity;
	struct slice folder; /* an internal name, or empty */
	struct slice user;   /* who sees the difference, or empty */
	struct slice text;
	const char *cure; /* NULL: that of the kind */
	bool site_wide;   /* a warning about the whole old server */
};

/* The finding is borrowed for the call. */
typedef void pull_finding(void *arg, const struct finding *finding);

/* Static strings from FINDING_KINDS. */
const char *finding_kind_name(enum finding_kind kind);
const char *finding_kind_title(enum finding_kind kind);

/* The setting or command that removes the difference; "" if there is none. */
const char *finding_cure(const struct finding *finding);

/* A set of findings, sorted by kind and folder. Zeroed: empty. */
struct finding_set {
	struct tree sorted;
	struct arena arena;
	uint64_t counts[FINDING_KIND_COUNT][PULL_LOSS + 1];
};

/* Adds a copy of `finding` with this text, unless the set has it. */
void finding_set_add(struct finding_set *findings, struct finding finding,
		     const char *format, ...) printf_like(3, 4);
void finding_set_vadd(struct finding_set *findings, struct finding finding,
		      const char *format, va_list args) printf_like(3, 0);

/* Returns the number of errors. `visit` may be NULL. */
uint64_t finding_set_report(const struct finding_set *findings,
			    pull_finding *visit, void *arg);

/* Frees the memory and leaves the set empty. */
void finding_set_fini(struct finding_set *findings);

#endif
