/*
 * The settings of Sieve and of the SMTP relay (docs/sieve.md): parts of struct
 * settings. Strings are owned; NULL: not set.
 */
#ifndef NODE_SIEVE_SETTINGS_H
#define NODE_SIEVE_SETTINGS_H

#include "node/settings/login_settings.h"

/* As struct sieve_scanner. */
struct settings_scanner {
	char *header;
	char *max;
	struct settings_texts values;
};

struct settings_sieve {
	struct settings_texts before; /* files or directories */
	struct settings_texts after;
	char *user_before; /* a path with variables for the user's name */
	char *user_after;
	char *global_directory;
	unsigned max_redirects;
	char *postmaster;
	char *default_script;
	bool create_folders;
	bool subscribe_folders;
	/* Envelope senders: an address, or a word such as "recipient". */
	char *redirect_sender;
	char *vacation_sender;
	char *notify_sender;
	char *recipient_header; /* for the test `envelope "to"` */
	bool restrict_from;     /* server/mail/sieve/authors.h */
	struct settings_scanner spam;
	struct settings_scanner virus;
	struct settings_texts protected_headers;
};

struct settings_smtp {
	char *relay; /* "host:port"; NULL: scripts cannot send mail */
	char *tls;   /* see smtp_settings_tls */
	char *ca;
	char *user;
	char *password_file;
	uint64_t lifetime_ms; /* of a message in the queue */
};

/* For settings_init, settings_fini and settings_check. */
void sieve_settings_init(struct settings *settings);
void sieve_settings_fini(struct settings *settings);
void sieve_settings_check(const struct settings *settings,
			  void (*fault)(void *arg, const char *key,
					const char *text),
			  void *arg);

/* An enum directory_backend_tls. The default is STARTTLS with a user or CA. */
unsigned smtp_settings_tls(const struct settings_smtp *smtp);

#endif
