/*
 * The settings of LDAP, PAM and OAuth (docs/logins.md): parts of struct
 * settings. Strings are owned; NULL: not set.
 */
#ifndef NODE_LOGIN_SETTINGS_H
#define NODE_LOGIN_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#define SETTINGS_TEXTS_MAX 8

struct settings_texts {
	char *at[SETTINGS_TEXTS_MAX];
	unsigned count;
};

struct settings_ldap {
	struct settings_texts servers; /* URLs; none: LDAP is off */
	bool tls;                      /* STARTTLS for ldap:// */
	char *preset;                  /* ldap_preset.h */
	char *ca;
	char *bind_dn; /* NULL: searches are anonymous */
	char *bind_password_file;
	char *base;
	char *filter; /* base/template/ldap_filter.h */
	char *name_attribute;
	struct settings_texts alias_attributes;
	bool addresses_first; /* they win over names in every domain */
	char *quota_attribute;
	char *group_attribute;
	char *group_base;
	char *group_filter;
	bool nested_groups;
	uint64_t group_refresh_ms;              /* for open sessions */
	uint64_t group_stale_max_ms;            /* 0: no limit */
	struct settings_texts referral_servers; /* URLs */
	bool ignore_referrals; /* to other servers than those */
	uint64_t timeout_ms;   /* for each answer of a server */
};

struct settings_sql {
	char *driver;                  /* NULL: SQL is off */
	struct settings_texts servers; /* "host", "host:port" or a socket */
	char *database;                /* for SQLite, the file */
	char *user;
	char *password_file;
	bool tls; /* required of servers on other machines */
	char *ca;
	char *password_query; /* base/template/sql_query.h */
	char *user_query;
	char *identity_query; /* also finds inactive users; or NULL */
	char *iterate_query;  /* lists the users; or NULL */
	char *scheme;         /* of a hash that names none; NULL: CRYPT */
	uint64_t timeout_ms;
};

struct settings_passwd_file {
	char *path; /* NULL: it is off */
	char *scheme;
};

struct settings_http_lookup {
	struct settings_texts password_urls;
	struct settings_texts user_urls; /* base/template/variables.h */
	char *token_file;
	char *ca;
	char *scheme;
	uint64_t timeout_ms;
};

/* The account sources other than LDAP and PAM (source_settings.h). */
struct settings_sources {
	struct settings_sql sql;
	struct settings_passwd_file passwd_file;
	struct settings_http_lookup http;
	uint64_t cache_ms;   /* of a recipient that was found */
	uint64_t recheck_ms; /* of open sessions; 0: never */
	bool follow;         /* see source_settings_follow */
	uint64_t retire_ms;  /* for which a user is gone; 0: never */
};

struct settings_pam {
	char *service; /* NULL: PAM is off */
	char *config_dir;
	unsigned first_uid; /* lower ones are system accounts */
	unsigned threads;
};

struct settings_oauth {
	char *keys_file;
	char *keys_url;
	char *issuer;
	struct settings_texts audience;
	char *user_claim;
	char *scope;
	struct settings_texts require; /* each is "claim=value" */
	char *introspection_url;
	char *userinfo_url;
	char *client_id;
	char *client_secret_file;
	char *ca;
	bool allow_http;
	uint64_t timeout_ms;
	uint64_t keys_refresh_ms;
};

struct settings_kerberos {
	char *keytab;                        /* NULL: Kerberos is off */
	char *realm;                         /* jane@REALM is the user jane */
	struct settings_texts domain_realms; /* jane@REALM is jane@realm */
	char *map_file;
};

struct settings;

/* For settings_init, settings_fini and settings_check. */
void login_settings_init(struct settings *settings);
void login_settings_fini(struct settings *settings);
void login_settings_check(const struct settings *settings,
			  void (*fault)(void *arg, const char *key,
					const char *text),
			  void *arg);

/* Can an entry be found by anything but the name of its account? */
bool ldap_settings_have_addresses(const struct settings_ldap *ldap);

/* Do users get ACL groups from LDAP? */
bool login_settings_have_groups(const struct settings *settings);

/* Does an account source check the passwords of users who have none here? */
bool login_settings_are_external(const struct settings *settings);

#endif
