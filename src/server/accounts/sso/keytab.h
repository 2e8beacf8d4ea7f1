/*
 * The keys of one Kerberos service, for all host names, copied from a keytab.
 *
 * The name in a ticket is not sealed, so only its key shows what it is for. The
 * library tries every key that it is given, and several services may share one.
 * It therefore gets the keys of the protocol's service alone. For workers.
 */
#ifndef SERVER_SSO_KEYTAB_H
#define SERVER_SSO_KEYTAB_H

#include <gssapi/gssapi_krb5.h>

#include "base/attr.h"
#include "base/buf.h"

struct kerberos_proofs;

struct keytab {
	const char *path;
	const char *service;
	unsigned count;     /* of its keys */
	bool has_mail_keys; /* the file has keys of any protocol's service */
	struct buf name;    /* of the copy, for the library */

	struct kerberos_proofs *proofs; /* set it to examine tickets */

	/* private */
	krb5_context library;
	krb5_keytab copy;
};

/*
 * `protocol` is the name in the log, such as "pop3". False appends the reason
 * to `why`. Call keytab_close in either case.
 */
must_use bool keytab_open(struct keytab *keytab, const char *path,
			  const char *protocol, struct buf *why);
void keytab_close(struct keytab *keytab);

enum keytab_verdict {
	KEYTAB_INVALID,  /* no ticket, or it names a good key that does not fit
			  */
	KEYTAB_FOREIGN,  /* it names another service */
	KEYTAB_OUTDATED, /* its key is missing or wrong here, or it is forged */
	KEYTAB_GENUINE,  /* one of the keys has sealed it */
};

/*
 * Examines the ticket in a response that the library has refused.
 * KEYTAB_FOREIGN and KEYTAB_OUTDATED append a reason to `why`.
 */
enum keytab_verdict keytab_judge(const struct keytab *keytab,
				 struct slice response, struct buf *why);

/* The library has accepted the ticket in this response, so its key is good. */
void keytab_note_accepted(const struct keytab *keytab, struct slice response);

#endif
