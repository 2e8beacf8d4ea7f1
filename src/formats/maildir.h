/*
 * What a Maildir records outside its messages: file names, and the keywords and
 * UID lists of Dovecot and Courier.
 */
#ifndef FORMATS_MAILDIR_H
#define FORMATS_MAILDIR_H

#include <stdbool.h>
#include <stdint.h>

#include "formats/flags.h"

#define MAILDIR_KEYWORDS 26 /* the letters a to z */

struct maildir_keywords {
	struct slice names[MAILDIR_KEYWORDS]; /* empty: not known */
};

/* Parses dovecot-keywords; the names borrow from `text`. */
void maildir_keywords_parse(struct slice text,
			    struct maildir_keywords *keywords_r);

/*
 * Adds the flags of a file name: "...:2,FSa". Where file systems have no
 * colon, ';', '!', '_' or a private-use character replaces it.
 */
void maildir_name_flags(struct slice name,
			const struct maildir_keywords *keywords,
			struct format_flags *flags);

/* The part of a file name that stays the same when flags change. */
struct slice maildir_name_base(struct slice name);

/* The UID that mbsync and OfflineIMAP write as ",U=7"; 0: none. */
uint32_t maildir_name_uid(struct slice name);

/* The time of delivery that a name begins with, in seconds; 0: none. */
int64_t maildir_name_time(struct slice name);

/* Does the name have flags or a time of delivery? */
bool maildir_name_is_typical(struct slice name);

/*
 * Cuts the first line off dovecot-uidlist or courierimapuiddb: "3 V7 N2 ..." or
 * "1 7 2". False: it is not such a line, and nothing is cut off.
 */
bool maildir_uidlist_head(struct slice *rest, uint32_t *uidvalidity_r,
			  uint32_t *uidnext_r);

/*
 * Cuts the next entry off dovecot-uidlist or courierimapuiddb; false at the
 * end. `base_r` is as from maildir_name_base, and borrows from the text.
 */
bool maildir_uidlist_next(struct slice *rest, uint32_t *uid_r,
			  struct slice *base_r);

/* `keywords` has one on each line. Both slices are borrowed for the call. */
typedef void maildir_keywords_visit(void *arg, struct slice base,
				    struct slice keywords);

/* Visits the messages in Courier's courierimapkeywords/:list. */
void maildir_courier_list(struct slice text, maildir_keywords_visit *visit,
			  void *arg);

#endif
