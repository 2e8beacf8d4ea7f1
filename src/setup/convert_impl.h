/*
 * What the converters for Dovecot and Cyrus share.
 */
#ifndef SETUP_CONVERT_IMPL_H
#define SETUP_CONVERT_IMPL_H

#include "setup/convert.h"

/* Reasons that several files need. */
#define WHY_MURDER "see docs/topologies.md for Murder's place in a Cyrus murder"
#define WHY_NEWS "Murder has no NNTP"
#define WHY_SCRIPTS                                                      \
	"users' scripts are stored in the cluster; `murderctl migrate` " \
	"brings them along"
#define WHY_SOCKET                                                         \
	"this socket is in the old server's own folder; point the MTA at " \
	"listen.lmtp, listen.auth or listen.policy instead"

#define STEP_STRICT_QUOTA                                                    \
	"Check the users who are near their quota: the old server accepted " \
	"the message that crosses it, and Murder does not."

/* Why settings are not mapped. The last row, without patterns, is for the rest.
 */
struct convert_reason {
	enum convert_effect effect;
	const char *patterns; /* names with spaces; one may have a "*" */
	const char *text;
};

extern const struct convert_reason convert_dovecot_reasons[];
extern const struct convert_reason convert_cyrus_reasons[];

/* Each maps its part, and marks the entries that it has decided on. */
void convert_dovecot(struct conf *conf, struct draft *draft);
void convert_dovecot_folders(struct conf *conf, struct draft *draft);
void convert_dovecot_logins(struct conf *conf, struct draft *draft);
void convert_cyrus(struct conf *conf, struct draft *draft);
void convert_cyrus_logins(struct conf *conf, struct draft *draft);

/* Maps autoexpunge in the mailboxes of the personal namespace. */
void convert_dovecot_expiry(const struct conf_entry *space,
			    struct draft *draft);

/* Quota warnings and spam training; before convert_dovecot. */
void convert_dovecot_mail_flow(struct conf *conf, struct draft *draft);

/* The replies of quota-status. */
void convert_dovecot_policy(const struct conf_entry *top, struct draft *draft);

/* After the listeners and sections are mapped. */
void convert_dovecot_sieve(struct conf *conf, struct draft *draft);
void convert_cyrus_sieve(struct conf *conf, struct draft *draft);

/* Adds the settings of logins without TLS and of SASL mechanisms. */
void convert_dovecot_sasl(struct conf *conf, struct draft *draft);
void convert_cyrus_sasl(struct conf *conf, struct draft *draft);

/* OAuth and Kerberos; after the mechanisms and the passdbs. */
void convert_dovecot_sso(struct conf *conf, struct draft *draft);
void convert_cyrus_sso(struct conf *conf, struct draft *draft);

/* Maps a passdb or userdb with the driver "sql". */
void convert_sql_db(struct conf_entry *db, struct draft *draft);

/* Maps a dovecot-sql.conf.ext that comes without any passdb or userdb. */
void convert_sql_file(const struct conf_entry *top, struct draft *draft);

/* Whether the configuration is of Dovecot 2.4 or later. */
bool convert_is_dovecot_24(const struct conf_entry *top);

/* Whether Dovecot's `protocols` has this one. */
bool convert_dovecot_serves(const struct conf_entry *top, const char *protocol);

/* The setting with one of `keys` that applies to Dovecot's deliveries, or NULL.
 */
struct conf_entry *convert_delivery_find(const struct conf_entry *top,
					 const char *keys);

/* Its value, or ""; marks the setting as mapped. */
const char *convert_delivery_take(const struct conf_entry *top,
				  const char *keys);

/* Copies a value that is set and not empty to the setting `to`. */
void convert_text(const struct conf_entry *section, const char *keys,
		  struct draft *draft, const char *to);

/* The same, with `unit` after a plain number. */
void convert_amount(const struct conf_entry *section, const char *keys,
		    const char *unit, struct draft *draft, const char *to);

/* The setting of default_folders for "Sent" or "\\Sent"; NULL: none. */
const char *convert_folder_key(struct slice use);

/* The same for special_use. */
const char *convert_use_key(struct slice use);

/* Adds the step that sets the default quota; `unit` as in convert_amount. */
void convert_quota(struct draft *draft, struct slice size, const char *unit);

#endif
