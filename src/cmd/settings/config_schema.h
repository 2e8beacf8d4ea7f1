/*
 * The table of settings: name, type, bounds, and whether a reload applies it.
 */
#ifndef CMD_CONFIG_SCHEMA_H
#define CMD_CONFIG_SCHEMA_H

#include <stddef.h>

#define CONFIG_ROWS_MAX 256

enum config_type {
	CONFIG_TEXT,
	CONFIG_PATH, /* absolute */
	CONFIG_BOOL,
	CONFIG_SWITCH,    /* true or false -> enum settings_switch */
	CONFIG_COUNT,     /* unsigned number */
	CONFIG_SIZE,      /* "64M" -> uint64_t octets */
	CONFIG_DURATION,  /* "30s" -> uint64_t ms */
	CONFIG_LISTEN,    /* "host:port" or a list of them */
	CONFIG_OCTET,     /* one character of `from` */
	CONFIG_NETWORKS,  /* "192.0.2.0/24" or a list of them */
	CONFIG_DOMAINS,   /* "example.org" or a list of them */
	CONFIG_TEXTS,     /* a string, or a list of a few */
	CONFIG_PAIRS,     /* a list of { certificate = ...; key = ...; } */
	CONFIG_ENDPOINTS, /* a list of { name = ...; url = ...; ... } */
	CONFIG_PERCENTS,  /* a number from 1 to 100, or a list of a few */
	CONFIG_LEVEL,
	CONFIG_CHOICE, /* one of the words in `from` -> its unsigned index */
	CONFIG_MECHANISMS, /* SASL names -> a set of enum auth_mechanism */
};

/* When a change of the setting takes effect. */
enum config_change {
	CONFIG_RESTART,
	CONFIG_LIVE, /* at a reload */
};

struct config_row {
	const char *key; /* dotted path */
	enum config_type type;
	size_t offset; /* in struct settings */
	enum config_change change;
	const char *from; /* the least number, size or duration */
	const char *to;   /* the greatest */
};

extern const struct config_row config_schema[];
extern const size_t config_schema_count;

#endif
