/*
 * Twins are messages with the same body and date. Their UIDLs differ by a
 * number, which is saved so that it never passes to another twin. The list is
 * the last part of the user's UIDLs (uidl.h):
 *
 *   part  UIDVALIDITY, 0, 0, twin...
 *   twin  UID, number, date, start of the body's hash
 */
#ifndef POP3_TWINS_H
#define POP3_TWINS_H

#include "pop3/maildrop.h"

/* False: the part has runs (uidl.h). */
bool pop3_part_is_twins(struct slice part);

/* Sets `saved`, before pop3_maildrop_reserve. ERR_CORRUPT: it is damaged. */
must_use enum err pop3_twins_read(struct pop3_maildrop *maildrop,
				  struct slice part);

/* Orders by body and date; 0: they are twins. */
int pop3_twins_compare(const struct pop3_message *a,
		       const struct pop3_message *b);

/* The message's entry in `saved`, or NULL. */
struct pop3_message *pop3_twins_find(const struct pop3_maildrop *maildrop,
				     const struct pop3_message *message);

/*
 * Writes a part of at most `max` bytes into the empty `out`: the present twins,
 * then the deleted ones from the newest. False: it has nothing new.
 */
bool pop3_twins_write(const struct pop3_maildrop *maildrop, size_t max,
		      struct buf *out);

#endif
