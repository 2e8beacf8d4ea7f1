/*
 * The settings of events, spam training and quota warnings: parts of struct
 * settings. Strings are owned; NULL: not set.
 */
#ifndef NODE_EVENT_SETTINGS_H
#define NODE_EVENT_SETTINGS_H

#include <stdint.h>

#define SETTINGS_ENDPOINTS_MAX 8
#define SETTINGS_PERCENTS_MAX 8

/* The names of the queues that are not those of an endpoint. */
#define SETTINGS_QUEUE_RSPAMD "rspamd"
#define SETTINGS_QUEUE_WARNINGS "quota-warnings"

struct settings_endpoints {
	struct settings_endpoint {
		char *name;
		char *url;
		char *secret_file;
		uint32_t types; /* of EVENT_BIT */
	} at[SETTINGS_ENDPOINTS_MAX];
	unsigned count;
};

struct settings_events {
	struct settings_endpoints endpoints;
	char *ca;
	unsigned queue_max; /* events for one receiver in one group */
	uint64_t lifetime_ms;
	uint64_t timeout_ms;

	char *rspamd_url;
	char *rspamd_password_file;
};

struct settings_quota {
	uint8_t warn_at[SETTINGS_PERCENTS_MAX]; /* the unused ones are 0 */
	char *warning_from;
	char *warning_file;
	char *policy_reply;
};

struct settings;

/* For settings_init, settings_fini and settings_check. */
void event_settings_init(struct settings *settings);
void event_settings_fini(struct settings *settings);
void event_settings_check(const struct settings *settings,
			  void (*fault)(void *arg, const char *key,
					const char *text),
			  void *arg);

/* The types that "message.junk" or "message.*" stands for; 0: none. */
uint32_t event_settings_types(const char *pattern);

/* What is wrong with the last endpoint of the list, or NULL. */
const char *event_settings_judge(const struct settings_endpoints *endpoints);

#endif
