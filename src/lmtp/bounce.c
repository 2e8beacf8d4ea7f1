/*
 * The replies that refuse a recipient or a message (bounce.h).
 */
#include "lmtp/bounce.h"

#include <stddef.h>

static const char *const permanent[] = {
	[BOUNCE_UNKNOWN_USER] = "550 5.1.1 no such user here",
	[BOUNCE_DISABLED] = "550 5.2.1 mailbox is disabled",
	[BOUNCE_TOO_MANY_MEMBERS] =
		"550 5.5.3 the address has too many members",
	[BOUNCE_TOO_BIG] = "552 5.3.4 message is too large",
	[BOUNCE_OVER_QUOTA] = "552 5.2.2 mailbox is full",
	[BOUNCE_NO_POSTER] = "550 5.7.1 you may not send to this list",
	[BOUNCE_REJECTED] = "550 5.7.1 delivery not permitted",
};

const char *lmtp_refusal_text(enum err err, enum bounce bounce,
			      const char *text)
{
	if (text && text[0] == (bounce ? '5' : '4'))
		return text;
	if (bounce)
		return permanent[bounce];
	if (err == ERR_OVERQUOTA)
		return "452 4.2.2 mailbox is full";
	if (err == ERR_FULL)
		return "452 4.3.1 no space left";
	return "451 4.3.0 temporary failure, try again";
}

enum bounce bounce_of_backend(const char *reply)
{
	return reply[0] == '5' ? BOUNCE_REJECTED : BOUNCE_NONE;
}
