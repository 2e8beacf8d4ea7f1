/*
 * The tokens of the REST API. Each is a setting of the directory, which
 * SETTING_PUT adds and deletes. Slices are borrowed from the transaction.
 */
#ifndef CLUSTER_DIRECTORY_API_TOKEN_H
#define CLUSTER_DIRECTORY_API_TOKEN_H

#include "cluster/directory/directory_command.h"

#define API_TOKEN_SETTING "api-token." /* followed by the name */
#define API_TOKEN_NAME_MAX 48          /* bytes */
#define API_TOKENS_MAX 10000

struct directory_apply;

/* What a token may do beyond managing accounts. Stored in rows and logs. */
enum api_grant {
	API_GRANT_HELPDESK = 1 << 0,   /* find, expunge and restore mail */
	API_GRANT_OPERATIONS = 1 << 1, /* nodes, placement, the queue */
};

#define API_GRANTS_ALL 0x03

struct api_token {
	struct slice name;
	struct sha256 hash;  /* of the text that clients send */
	struct slice domain; /* an added one; empty: the whole cluster */
	bool read_only;
	uint64_t created_ms;
	uint8_t grants; /* enum api_grant; from FEATURE_API_GRANTS */
};

/* "helpdesk" or "operations". */
const char *api_grant_name(unsigned grant);

/* Of a list such as "helpdesk,operations". False: a word is unknown. */
must_use bool api_grants_parse(struct slice list, uint8_t *grants_r);

/* Appends that list. */
void api_grants_format(uint8_t grants, struct buf *out);

/* Letters, digits, '.', '-' and '_'. */
bool api_token_name_is_valid(struct slice name);

/* False also for an invalid name. */
bool api_token_find(struct store_txn *txn, struct slice name,
		    struct api_token *token_r);

/* All tokens, sorted by name. Ended by directory_walk_end. */
void api_token_walk(struct directory_walk *walk, struct store_txn *txn);
bool api_token_next(struct directory_walk *walk, struct api_token *token_r);

/*
 * Appends a SETTING_PUT that adds the token. Its refusals are EXISTS; LIMIT;
 * NONEXISTENT_PARENT: the domain is not added.
 */
must_use enum err api_token_add_encode(const struct api_token *token,
				       struct buf *out);

/* Appends a SETTING_PUT that deletes it. Its refusal is NOTFOUND. */
must_use enum err api_token_remove_encode(struct slice name, struct buf *out);

/* ---- for the directory's own files ---- */

/* Does the body of a SETTING_PUT delete a token? A full disk allows that. */
bool api_token_is_removal(struct slice body);

/* The refusals named above. ERR_NONE for any other setting. */
must_use enum err api_token_check_put(const struct directory_apply *a,
				      const struct directory_setting_put *put);

/* Deletes the tokens of a domain, so that its next owner inherits none. */
void api_tokens_drop_domain(struct directory_apply *a, struct slice domain);

/* Gives the tokens of a domain to another. */
void api_tokens_move_domain(struct directory_apply *a, struct slice from,
			    struct slice to);

#endif
