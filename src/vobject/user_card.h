/*
 * The vCard 3.0 of an account.
 */
#ifndef VOBJECT_USER_CARD_H
#define VOBJECT_USER_CARD_H

#include "base/buf.h"

/* UTF-8, not escaped. */
struct user_card {
	struct slice uid;
	struct slice full_name; /* empty: `local` is shown */
	struct slice local;
	struct slice domain; /* empty: the card has no address */
};

void user_card_write(const struct user_card *card, struct buf *out);

#endif
