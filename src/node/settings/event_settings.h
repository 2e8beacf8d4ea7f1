/*
 * The endpoints of events, and the checks of the settings of events, spam
 * training and quota warnings.
 */
#ifndef NODE_EVENT_SETTINGS_H
#define NODE_EVENT_SETTINGS_H

#include <stdint.h>

#define SETTINGS_ENDPOINTS_MAX 8
#define SETTINGS_PERCENTS_MAX 8

/* The name of their queue. */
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

struct settings;

/* The queue of an item of rspamd.url: "rspamd", "rspamd-2", ... */
const char *event_settings_rspamd_queue(unsigned index);

/* For settings_check. */
void event_settings_check(const struct settings *settings,
			  void (*fault)(void *arg, const char *key,
					const char *text),
			  void *arg);

/* The types that "message.junk" or "message.*" stands for; 0: none. */
uint32_t event_settings_types(const char *pattern);

/* What is wrong with the last endpoint of the list, or NULL. */
const char *event_settings_judge(const struct settings_endpoints *endpoints);

#endif
