/*
 * What an IMAP proxy says about its client in an ID command, with the field
 * names that Dovecot uses.
 */
#ifndef SERVER_IMAP_ID_H
#define SERVER_IMAP_ID_H

struct imap_id;
struct imap_link;

/*
 * An ID command before the login. From proxy.id_networks, x-originating-ip and
 * x-originating-port become the client's address, once for each proxy of a
 * chain. x-proxy-ttl is taken from any peer, as it can only shorten a chain.
 */
void imap_id_received(struct imap_link *link, const struct imap_id *id);

#endif
