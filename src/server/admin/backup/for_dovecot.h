/*
 * Adds to the records of a tree what an export to Dovecot needs: names and ACLs
 * in Dovecot's form. docs/design/way-back.md lists the keys.
 */
#ifndef SERVER_BACKUP_FOR_DOVECOT_H
#define SERVER_BACKUP_FOR_DOVECOT_H

#include <jansson.h>

#include "node/settings/settings.h"

struct store_txn;

/* Only what decides the POP3 UIDLs of the INBOX. */
void for_dovecot_add_uidls(struct store_txn *txn, json_t *tree);

void for_dovecot_add_all(const struct settings *settings, struct store_txn *txn,
			 json_t *tree);

/* For each of the "readers" of a "mailbox": its "id", "user" and "folder". */
void for_dovecot_add_readers(const struct settings *settings,
			     struct store_txn *txn, const json_t *args,
			     json_t *readers);

#endif
