/*
 * What the converters for Dovecot and Cyrus share.
 */
#ifndef SETUP_CONVERT_IMPL_H
#define SETUP_CONVERT_IMPL_H

#include "setup/convert.h"

/* Reasons that both servers need. */
#define WHY_POP3 "POP3 has no such setting; see docs/pop3.md"
#define WHY_SCRIPTS                                                      \
	"users' scripts are stored in the cluster; `murderctl migrate` " \
	"brings them along"
#define WHY_SIEVE "Sieve has fixed extensions and limits; see docs/sieve.md"
#define WHY_DEFAULT_SCRIPT "there is no default script; see sieve.after"
#define WHY_SENDMAIL "Murder sends mail only to smtp.relay"
#define WHY_PROCESSES "Murder is one process and sizes itself; see limits.*"
#define WHY_LOG "Murder logs to standard error; see log_level"
#define WHY_TLS "Murder always uses TLS 1.2 or later, with modern ciphers"
#define WHY_STORE "Murder has its own store"
#define WHY_SOCKET                                                         \
	"this socket is in the old server's own folder; point the MTA at " \
	"listen.lmtp or listen.auth instead"

/* Why settings are not mapped. A table ends with NULL patterns. */
struct convert_reason {
	const char *patterns; /* names with spaces; one may have a "*" */
	const char *text;
};

extern const struct convert_reason convert_dovecot_reasons[];
extern const struct convert_reason convert_cyrus_reasons[];

/* Each maps its part, and marks the entries that it has decided on. */
void convert_dovecot(struct conf *conf, struct draft *draft);
void convert_dovecot_logins(struct conf *conf, struct draft *draft);
void convert_cyrus(struct conf *conf, struct draft *draft);
void convert_cyrus_logins(struct conf *conf, struct draft *draft);

/* After the listeners and sections are mapped. */
void convert_dovecot_sieve(struct conf *conf, struct draft *draft);
void convert_cyrus_sieve(struct conf *conf, struct draft *draft);

/* Copies a value that is set and not empty to the setting `to`. */
void convert_text(const struct conf_entry *section, const char *keys,
		  struct draft *draft, const char *to);

/* The same, with `unit` after a plain number. */
void convert_amount(const struct conf_entry *section, const char *keys,
		    const char *unit, struct draft *draft, const char *to);

/* The setting of default_folders for "Sent" or "\\Sent"; NULL: none. */
const char *convert_folder_key(struct slice use);

/* Adds the step that sets the default quota; `unit` as in convert_amount. */
void convert_quota(struct draft *draft, struct slice size, const char *unit);

/* Sets login.plain_without_tls, with a step that warns of it. */
void convert_plaintext(struct draft *draft);

#endif
