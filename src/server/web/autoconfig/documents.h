/*
 * The documents from which mail clients configure an account.
 */
#ifndef SERVER_AUTOCONFIG_DOCUMENTS_H
#define SERVER_AUTOCONFIG_DOCUMENTS_H

#include "base/buf.h"
#include "node/settings/autoconfig_settings.h"

#define NS_AUTODISCOVER "http://schemas.microsoft.com/exchange/autodiscover/"
#define NS_OUTLOOK_REQUEST NS_AUTODISCOVER "outlook/requestschema/2006"
#define NS_OUTLOOK_RESPONSE NS_AUTODISCOVER "outlook/responseschema/2006a"

struct autoconfig_account {
	struct autoconfig_servers servers; /* with IMAP and SMTP */
	struct slice provider;             /* a name to show */
	bool logs_in_with_address;
	/* These three are empty if the client has given no address. */
	struct slice address;
	struct slice domain;
	struct slice login;
};

/* Each appends a whole XML document. */
void autoconfig_write_thunderbird(const struct autoconfig_account *account,
				  struct buf *out);
void autoconfig_write_outlook(const struct autoconfig_account *account,
			      struct buf *out);
void autoconfig_write_apple(const struct autoconfig_account *account,
			    struct buf *out);

#endif
