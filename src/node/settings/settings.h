/*
 * What an operator can set: filled by cmd/config from file and command line,
 * read by everybody below. A struct settings never changes: a reload makes a
 * new one (node->settings).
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
#define SETTINGS_FOLDERS 5     /* default folders */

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

/* Load balancers and proxies in front of the node. */
struct settings_proxy {
	struct settings_networks trusted;     /* may send a PROXY header */
	struct settings_networks id_networks; /* may name their client by ID */
	uint64_t timeout_ms;                  /* for a PROXY header */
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

struct settings_acme {
	char *directory; /* the authority's URL; NULL: no orders */
	struct settings_domains names;
	char *email; /* or NULL */
	char *ca;    /* PEM, for the authority's own server; or NULL */
	bool agrees_to_terms;
};

/* Automatic expiry of old mail. Ages of 0 mean never. */
struct settings_expire {
	uint64_t use_ms[SETTINGS_FOLDERS]; /* in the order of default_folders */
	struct settings_texts folders;     /* "PATTERN AGE" */
	bool annotations;                  /* Cyrus's "expire" counts */
	uint64_t interval_ms;              /* between two passes */
};

/* bootstrap_settings.h */
struct settings_bootstrap {
	struct settings_texts members; /* "host:port"; none: it is off */
	char *secret_file;
	bool create;
	char *name; /* this and the next two may be absent */
	struct settings_texts roles;
	char *zone;
	bool finds_address; /* cluster_address is a guess; the list may be right
			     */
};

/* What clients may take of one node. */
struct settings_limits {
	unsigned connections; /* IMAP and MUPDATE; fewer if descriptors are */
	unsigned connections_per_address;
	unsigned connections_per_user;
	unsigned uploads; /* messages that are being received */
	unsigned uploads_per_user;
	uint64_t memory;            /* bytes; 0: by the machine's memory */
	uint64_t upload_timeout_ms; /* without a byte of the message */
	struct settings_networks trusted;
};

struct settings {
	/* all strings are owned; settings_fini frees them */
	char *data;            /* directory of this node's data */
	char *bodies;          /* directory; NULL: <data>/bodies */
	char *admin_socket;    /* path; default <data>/admin.sock */
	char *user;            /* to run as; NULL: whoever started murderd */
	char *hostname;        /* default: the machine's */
	char *cluster_address; /* where other nodes reach this one, "host:port";
				* default: hostname and the port that it listens
				* on for them */

	struct settings_listen imap;        /* STARTTLS offered */
	struct settings_listen imaps;       /* implicit TLS */
	struct settings_listen pop3;        /* STLS offered */
	struct settings_listen pop3s;       /* implicit TLS */
	struct settings_listen managesieve; /* STARTTLS offered */
	struct settings_listen dav;         /* HTTP, behind a proxy */
	struct settings_listen davs;        /* HTTPS */
	struct settings_listen jmap;        /* HTTP, behind a proxy */
	struct settings_listen jmaps;       /* HTTPS */
	struct settings_listen acme;        /* HTTP, for challenges */
	struct settings_listen lmtp;        /* STARTTLS offered on TCP */
	struct settings_listen mupdate;     /* STARTTLS offered */
	struct settings_listen cluster;     /* other nodes (peers.h) */
	struct settings_listen monitor;     /* HTTP */
	struct settings_listen api;         /* HTTP */
	struct settings_listen apis;        /* HTTPS */

	struct settings_listen auth; /* Dovecot's authentication protocol */
	struct settings_listen socketmap;      /* Postfix's table lookups */
	struct settings_listen policy;         /* Postfix's policy protocol */
	struct settings_networks mta_networks; /* for all; none: loopback */

	struct settings_bootstrap bootstrap;

	struct settings_proxy proxy;
	char *nginx_secret_file;  /* NULL: /nginx/auth refuses everything */
	char *nginx_imap_address; /* see settings_nginx_address */
	char *nginx_pop3_address;

	struct settings_networks metrics_networks; /* /metrics without login */
	bool monitor_always_login;                 /* also on the loopback */
	uint64_t probe_interval_ms; /* of outside services; 0: never */

	char *jmap_url; /* as clients reach it; NULL: by each request's Host */
	struct settings_texts jmap_origins;    /* for CORS */
	struct settings_texts jmap_push_hosts; /* that subscriptions may name */
	char *jmap_push_ca;
	uint64_t jmap_upload_quota; /* bytes of one user's uploads */

	/* What mail clients are told (docs/autoconfig.md). */
	struct settings_texts autoconfig_servers; /* URLs; none: it is off */
	char *autoconfig_name;                    /* NULL: the mail domain */
	unsigned autoconfig_login;                /* enum autoconfig_login */

	char *tls_certificate; /* PEM; default <data>/tls/cert.pem, made at
				* the first start */
	char *tls_key;         /* PEM; default <data>/tls/key.pem */
	char *tls_client_ca;   /* PEM; who may use EXTERNAL; NULL: nobody */
	struct settings_certificates tls_more; /* chosen by SNI or key type */
	struct settings_acme tls_acme;

	uint64_t message_max;   /* octets of one message: APPENDLIMIT, SIZE */
	bool plain_without_tls; /* passwords in the clear from anywhere */
	bool pop3_mark_seen;    /* QUIT sets \Seen on retrieved messages */
	uint64_t login_timeout_ms;
	uint64_t idle_timeout_ms;
	uint64_t idle_notify_ms;    /* untagged OK in IDLE; 0: never */
	uint64_t login_delay_ms;    /* after a wrong password */
	uint64_t login_remember_ms; /* a verified password; 0: not at all */
	/* failed logins; 0: no limit */
	unsigned login_failures_per_connection; /* then it is closed */
	unsigned login_failures_per_user;       /* auth/throttle.h */
	unsigned login_failures_per_address;
	uint64_t login_stale_max_ms; /* without a majority; 0: no limit */
	unsigned login_confirm;      /* enum settings_confirm */
	bool login_learn; /* store passwords that a foreign backend accepts */
	bool login_scram_with_backends; /* advertise SCRAM all the same */
	bool login_always_scram; /* also with LDAP, PAM or imported hashes */
	struct settings_networks plain_networks; /* may log in without TLS */
	/* Sets of enum auth_mechanism; 0: not set. */
	unsigned mechanisms[SETTINGS_SASL_COUNT];
	struct settings_sources sources;
	struct settings_ldap ldap;
	struct settings_pam pam;
	struct settings_oauth oauth;
	struct settings_kerberos kerberos;

	bool calendar_links; /* calendars may be published */
	bool users_addressbook;

	bool admin_page; /* /admin, and logins, on the API's listeners */

	bool account_page;             /* /account on the DAV listeners */
	unsigned account_password_min; /* characters */
	uint64_t account_session_ms;
	char *account_password_url; /* for users of outside sources; or NULL */
	bool account_ldap;          /* LDAP has no application passwords */
	char *account_pam_service;  /* one that refuses them; or NULL */

	bool check_identity; /* sources.check_identity */

	struct {
		bool enabled;
		bool mail_invitations; /* from outside enter the calendar */
		unsigned max_attendees;
		unsigned per_day; /* messages of one user */
	} scheduling;

	bool altnamespace;     /* personal folders beside INBOX, not below */
	bool shared_by_domain; /* each domain has its own shared folders */
	char separator;        /* '/' or '.' */
	char *others_prefix;   /* "Other Users" */
	char *shared_prefix;   /* "Shared Folders" */
	bool stale_sharing;    /* without a majority, others' mailboxes are
				* opened by the rights that were known last */
	char detail_separator; /* LMTP user+detail; 0: none */
	unsigned detail;       /* enum settings_detail */

	/* As in struct namespace_layout. */
	unsigned owner_form;
	bool others_inbox;
	bool always_prefixes;

	/* The domain of users whose names have none; NULL: none. */
	char *default_domain;
	/* Where those users get mail, besides it; none: in every domain. */
	struct settings_domains lmtp_domains;

	/* How long LMTP recognises a retried message; 0: not at all. */
	uint64_t duplicate_window_ms;
	bool lmtp_bounce_over_quota; /* reply 552 instead of 452 */

	struct settings_sieve sieve;
	struct settings_smtp smtp;
	struct settings_events events;
	struct settings_objects objects;
	struct settings_backup backup;
	struct settings_quota quota;

	/* Sent, Drafts, Trash, Junk and Archive of new users; NULL: none. */
	char *default_folders[SETTINGS_FOLDERS];
	/* Names of folders that have those five special uses. */
	struct settings_texts special_use[SETTINGS_FOLDERS];
	/* A new top-level folder gets a copy of INBOX's ACL. */
	bool inherit_from_inbox;
	bool share_across_domains; /* users may, with separate ones */
	unsigned old_server;       /* enum settings_old_server */

	/*
	 * The master of the murder in which this cluster is a backend, "host"
	 * or "host:port"; NULL: it is in none, or nobody looks by himself.
	 */
	char *master_address;
	char *master_user;
	char *master_password_file;  /* path; its first line */
	bool master_tls;             /* not a word in the clear */
	uint64_t master_interval_ms; /* from one look to the next; 0: never */
	unsigned master_imap_port;   /* of the murder's other backends */

	struct settings_limits limits;
	bool confine;          /* cmd/settings/confinement.h */
	unsigned domain_users; /* domain_bounds.h */

	unsigned session_loops; /* 0: one per core */
	unsigned workers;       /* 0: one per core, at least 2 */
	bool threads_poll;      /* before they sleep (spin.h) */
	uint64_t map_size;      /* octets of address space of one group */
	uint64_t wal_segment;   /* octets of one log file */
	uint64_t wal_keep;      /* octets of log kept for imports by log */
	uint64_t inline_max;    /* bytes of a message that goes into the log */
	unsigned fill_limit;    /* percent of a map above which writes stop */
	uint64_t space_min;     /* octets free on disk below which they stop */
	uint64_t scrub_ms;      /* in which each body is read and compared */
	uint64_t import_rate;   /* octets a second that come for replicas that
				 * are brought up; 0: as many as can */
	unsigned mail_groups;   /* made by init */
	uint64_t election_timeout_ms;

	uint64_t keep_deleted_ms;  /* the mail of a deleted mailbox */
	uint64_t keep_expunged_ms; /* expunged messages; 0: not kept */
	uint64_t keep_removed_ms;  /* those of expiry and administrators */
	struct settings_expire expire;

	bool search_index; /* keep a full-text index on this node */

	int log_level; /* enum log_level */

	bool log_mail_changes; /* clients' expunges and moves are logged */

	/* Cluster-wide settings or sections that may differ between nodes. */
	struct settings_texts may_differ;
	bool local_addresses;

	bool retired[SETTINGS_RETIRED]; /* as the file has them; no effect */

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
