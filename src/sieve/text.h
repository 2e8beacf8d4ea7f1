/*
 * Small operations on text and addresses that the files of sieve/ share.
 */
#ifndef SIEVE_TEXT_H
#define SIEVE_TEXT_H

#include "base/buf.h"
#include "base/slice.h"
#include "mail/address.h"

/* Bytes of an address that mail is sent to (RFC 5321 section 4.5.3.1.3). */
#define SIEVE_ADDRESS_MAX 254

/* The length of the identifier that `text` starts with; 0 if there is none. */
size_t sieve_identifier_len(struct slice text);

/* Splits at the last @. Without one, the domain's data is NULL. */
struct slice sieve_address_split(struct slice address, struct slice *domain_r);

/* It is local@domain, and safe in an SMTP command and in a header. */
bool sieve_address_valid(struct slice address);

/* The valid address of "local@domain" or "Name <local@domain>"; or false. */
bool sieve_address_extract(struct slice text, struct slice *address_r);

/* The same, also with the comments and spaces that RFC 5322 allows. */
bool sieve_address_parse(struct slice text, struct arena *arena,
			 struct slice *address_r);

/* "Jane Doe jane@example.org": words that are no address. */
bool sieve_is_bare_words(struct slice value);

/* The name of a header field, short enough to leave room on its line. */
#define SIEVE_FIELD_NAME_MAX 200
bool sieve_field_name_valid(struct slice name);

/* The first `count` characters of UTF-8. */
struct slice sieve_first_characters(struct slice text, uint64_t count);

/* An entry of a parsed header field that has both of its parts. */
bool sieve_address_complete(const struct mail_address *address);

/* Appends local@domain, with quotes if the local part needs them. */
void sieve_address_add(const struct mail_address *address, struct buf *out);

/* A list of one or more valid mailboxes, in `arena`; or NULL. */
struct mail_address *sieve_mailbox_list(struct slice text, struct arena *arena);

/* The same for the node, which reads only plain ones (mail/addresses/plain.h).
 */
struct mail_address *sieve_plain_mailboxes(struct slice text,
					   struct arena *arena);

/* A valid list in such a form. Any other text stays as it is. */
struct slice sieve_mailboxes_make_plain(struct slice text, struct arena *arena);

/* Not empty, and printable. */
bool sieve_mailbox_name_valid(struct slice name);

/* An IMAP atom: a keyword, or what follows the \ of an attribute. */
bool sieve_atom_valid(struct slice atom);
bool sieve_special_use_valid(struct slice use);

/* Gives a system flag its usual spelling. False: it cannot be stored. */
bool sieve_flag_normalize(struct slice *flag);

/* The header, up to MIME_HEADER_MAX bytes. False: no empty line ends it. */
bool sieve_header_of(struct slice message, struct slice *header_r);

#endif
