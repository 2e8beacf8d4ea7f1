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
	char *filter; /* base/ldap_filter.h */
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

struct settings_pam {
	char *service; /* NULL: PAM is off */
	char *config_dir;
	unsigned first_uid; /* lower ones are system accounts */
	unsigned threads;
};

struct settings_oauth {
	char *keys_file; /* NULL: OAuth is off */
	char *issuer;
	struct settings_texts audience;
	char *user_claim;
	char *scope;
};

struct settings;

/* For settings_init, settings_fini and settings_check. */
void login_settings_init(struct settings *settings);
void login_settings_fini(struct settings *settings);
void login_settings_check(const struct settings *settings,
			  void (*fault)(void *arg, const char *key,
					const char *text),
			  void *arg);

/* Do users get ACL groups from LDAP? */
bool login_settings_have_groups(const struct settings *settings);

/* Does LDAP or PAM check the passwords of users who have none here? */
bool login_settings_are_external(const struct settings *settings);

#endif
