/*
 * The configuration that follows from the answers to `murderctl setup`. Pure.
 */
#ifndef SETUP_ANSWERS_H
#define SETUP_ANSWERS_H

#include "setup/draft.h"

#define ANSWERS_POSTFIX_FOLDER "/var/spool/postfix/private"

/* An answer that was not given is "". Lists have commas or spaces. */
struct answers {
	const char *cluster; /* "none", "first", "join" or "witness" */
	const char *hostname;
	const char *cluster_address; /* a host, perhaps with a port */
	const char *domains;
	const char *certificate;
	const char *key;
	const char *ldap; /* URLs */
	const char *ldap_base;
	const char *pam;  /* a service */
	const char *mtas; /* addresses or networks; "": on this machine */
	const char *private_address; /* at which those reach this node */
	const char *user;
	const char *data;
	bool pop3;
	bool sieve;       /* ManageSieve */
	bool dav;         /* serve CalDAV and CardDAV */
	bool has_postfix; /* murderd can make sockets in its folder */
};

/* Whether the node listens for other nodes. */
bool answers_have_cluster(const struct answers *answers);

bool answers_are_for_witness(const struct answers *answers);

/* Adds the settings. Whether their values are valid is not checked. */
void answers_draft(const struct answers *answers, struct draft *draft);

/*
 * The same for a draft from convert(). The old server's listeners for clients
 * and its folders stay. A step names each value that an answer replaces.
 */
void answers_merge(const struct answers *answers, struct draft *draft);

#endif
