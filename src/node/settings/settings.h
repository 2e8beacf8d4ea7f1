/*
 * What an operator can set: filled by cmd/config from file and command line,
 * read by everybody below. A struct settings never changes: a reload makes a
 * new one (node->settings). Its members are the rows of settings.def.
 */
#ifndef SERVER_SETTINGS_H
#define SERVER_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/err.h"
#include "node/settings/bucket_settings.h"
#include "node/settings/event_settings.h"
#include "node/settings/login_settings.h"
#include "node/settings/sieve_settings.h"

#define SETTINGS_LISTEN_MAX 16 /* addresses of one service */
#define SETTINGS_IMAP_PORT 143 /* default for the backends of a murder */
#define SETTINGS_TEXTS_MAX 8
#define SETTINGS_FOLDERS 5 /* default folders */

#define SETTINGS_ROWS_MAX 320 /* of config_schema */
#define SETTINGS_RETIRED 8    /* of those rows */
#define SETTINGS_NO_LIMIT UINT64_MAX

/* The self-signed pair, in the data directory */
#define SETTINGS_OWN_CERTIFICATE "tls/cert.pem"
#define SETTINGS_OWN_KEY "tls/key.pem"

/* Why a setting has its value. */
enum settings_origin {
	SETTINGS_FROM_DEFAULT,
	SETTINGS_FROM_FILE,
	SETTINGS_FROM_ENVIRONMENT,
	SETTINGS_FROM_OPTION,   /* of the command line */
	SETTINGS_FROM_LEVEL,    /* the cluster is older than the feature */
	SETTINGS_FROM_MAJORITY, /* it does not support the file's value */
};

/* Where mail for user+detail goes: the values of lmtp.detail. */
enum settings_detail {
	SETTINGS_DETAIL_FOLDER,
	SETTINGS_DETAIL_INBOX,
	SETTINGS_DETAIL_ACL, /* the folder, if anyone may post there */
};

/* Whether a backend must accept a learned password: login.confirm_learned. */
enum settings_confirm {
	SETTINGS_CONFIRM_TRY, /* if it can be asked */
	SETTINGS_CONFIRM_ALWAYS,
	SETTINGS_CONFIRM_NEVER,         /* once the user is migrated */
	SETTINGS_CONFIRM_UNTIL_REMOVED, /* ALWAYS while the backend exists */
	SETTINGS_CONFIRM_AUTO,          /* only in the file: the default */
};

/* The server from which the site moves: migrate.old_server. */
enum settings_old_server {
	SETTINGS_OLD_NONE,
	SETTINGS_OLD_DOVECOT_23,
	SETTINGS_OLD_DOVECOT_24,
	SETTINGS_OLD_CYRUS,
};

/* The lists of SASL mechanisms. */
enum settings_sasl {
	SETTINGS_SASL_DEFAULT, /* for a protocol without a list */
	SETTINGS_SASL_IMAP,
	SETTINGS_SASL_POP3,
	SETTINGS_SASL_SIEVE,
	SETTINGS_SASL_AUTH,
	SETTINGS_SASL_COUNT,
};

/* Words that may follow a listen address. */
enum settings_listen_option {
	SETTINGS_PROXY_PROTOCOL = 1 << 0,
	SETTINGS_TLS_OFFLOADED = 1 << 1, /* only with the one above */
	SETTINGS_TLS = 1 << 2,           /* implicit TLS, for some services */
};

/* The file of a Unix socket. Zeroed: the daemon's user and group, 0660. */
struct settings_socket {
	bool has_owner;
	bool has_group;
	uint32_t owner;
	uint32_t group;
	unsigned mode;
};

/* "127.0.0.1:143", "[::1]:143", "*:143", "unix:/run/murder/lmtp.sock". */
struct settings_listen {
	char *addresses[SETTINGS_LISTEN_MAX]; /* owned */
	unsigned options[SETTINGS_LISTEN_MAX];
	struct settings_socket sockets[SETTINGS_LISTEN_MAX];
	unsigned count;
};

struct io_addr;
struct io_network;
struct io_tls_pair;

/* IP networks (io/net/network.h). */
struct settings_networks {
	struct io_network *at; /* owned */
	unsigned count;
};

/* Certificates with their keys. */
struct settings_certificates {
	struct settings_certificate {
		char *certificate;
		char *key;
	} * at; /* owned, and the paths */
	unsigned count;
};

/* Domain names, as they were written. */
struct settings_domains {
	char **at; /* owned, and each of them */
	unsigned count;
};

struct settings_texts {
	char *at[SETTINGS_TEXTS_MAX];
	unsigned count;
};

/* As struct sieve_scanner. */
struct settings_scanner {
	char *header;
	char *max;
	struct settings_texts values;
};

/* The member for each type of settings.def. */
#define SETTING_TEXT char *
#define SETTING_PATH char *
#define SETTING_BOOL bool
#define SETTING_COUNT unsigned
#define SETTING_SIZE uint64_t
#define SETTING_DURATION uint64_t
#define SETTING_LISTEN struct settings_listen
#define SETTING_OCTET char
#define SETTING_NETWORKS struct settings_networks
#define SETTING_DOMAINS struct settings_domains
#define SETTING_TEXTS struct settings_texts
#define SETTING_PAIRS struct settings_certificates
#define SETTING_ENDPOINTS struct settings_endpoints
#define SETTING_LEVEL int
#define SETTING_CHOICE unsigned

struct settings {
#define SETTING(member, key, type, ...) SETTING_##type member;
#define SETTING_IN(part, member, key, type, ...) SETTING_##type member;
#define SETTING_AT(path, ...)
#define MEMBER(declaration) declaration;
#define PART_BEGIN(tag) struct tag {
#define PART_END(member) \
	}                \
	member;
#include "node/settings/settings.def"
#undef SETTING
#undef SETTING_IN
#undef SETTING_AT
#undef MEMBER
#undef PART_BEGIN
#undef PART_END

	uint8_t origins[SETTINGS_ROWS_MAX]; /* enum settings_origin, by row */
};

/* Defaults; no listener. */
void settings_init(struct settings *settings);
void settings_fini(struct settings *settings);

/* `key` is the dotted path in the file; `text` is borrowed for the call. */
typedef void settings_fault(void *arg, const char *key, const char *text);

/* Whether the MUPDATE client, a higher layer, accepts this address. */
typedef bool settings_master_check(const char *address);

/*
 * Tells each setting that cannot stand beside the others, or that only those
 * above the reader of the file can judge. A fault of two is told of both.
 */
void settings_check(const struct settings *settings,
		    settings_master_check *is_master, settings_fault *fault,
		    void *arg);

/* The address is in limits.trusted_networks; a Unix socket is not. */
bool settings_trusts(const struct settings *settings,
		     const struct io_addr *addr);

/* Whether the settings let a client at `addr` log in without TLS. */
bool settings_allow_plain(const struct settings *settings,
			  const struct io_addr *addr);

/* The SASL mechanisms that are turned off, as a set of enum auth_mechanism. */
unsigned settings_disabled_mechanisms(const struct settings *settings,
				      enum settings_sasl protocol);

struct io_place;

/* Parses a listen address: "host:port" or "unix:/path". */
must_use enum err settings_place(const char *address, struct io_place *place_r);

/*
 * Where NGINX reaches this node: nginx.imap_address, or else the first IMAP
 * listener with tls_offloaded and a numeric address. False: nowhere.
 */
must_use bool settings_nginx_address(const struct settings *settings,
				     struct io_addr *address_r);

/* The same for POP3, by nginx.pop3_address and listen.pop3. */
must_use bool settings_nginx_pop3_address(const struct settings *settings,
					  struct io_addr *address_r);

/* Fills at most IO_TLS_PAIRS_MAX, the default first; returns how many. */
unsigned settings_tls_pairs(const struct settings *settings,
			    struct io_tls_pair *pairs_r);

/* The completed settings name the certificate that a node makes for itself. */
bool settings_has_own_certificate(const struct settings *settings);

/* Fills what depends on other settings (paths below data); call once. */
void settings_complete(struct settings *settings);

#endif
