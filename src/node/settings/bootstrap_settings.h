/*
 * The section `bootstrap` (docs/cluster.md): a part of struct settings.
 */
#ifndef NODE_BOOTSTRAP_SETTINGS_H
#define NODE_BOOTSTRAP_SETTINGS_H

#include "base/buf.h"
#include "base/digest.h"
#include "node/settings/settings.h"

/* For settings_complete and settings_check. */
void bootstrap_settings_complete(struct settings *settings);
void bootstrap_settings_check(const struct settings *settings,
			      settings_fault *fault, void *arg);

static inline bool bootstrap_is_set(const struct settings *settings)
{
	return settings->bootstrap.members.count > 0;
}

/* The index of an address in the list; the length of the list if it is not. */
unsigned bootstrap_index(const struct settings *settings, struct slice address);

/* Equal for lists that differ at most in case. */
void bootstrap_list_hash(const struct settings *settings,
			 struct sha256 *hash_r);

/* A set of enum directory_role; 0: the setting is absent. */
uint8_t bootstrap_roles(const struct settings *settings);

/* Appends bootstrap.name, or else a name that is made of `address`. */
void bootstrap_name(const struct settings *settings, const char *address,
		    struct buf *out);

#endif
