/*
 * The site's Sieve scripts: those that run before and after each user's, and
 * those that scripts can include with :global. They are files of this node.
 */
#ifndef SERVER_SIEVE_SITE_H
#define SERVER_SIEVE_SITE_H

#include "node/settings/settings.h"
#include "sieve/sieve.h"

#define SITE_CHAIN_MAX 32   /* scripts of sieve.before, and of sieve.after */
#define SITE_GLOBAL_MAX 256 /* scripts in sieve.global_directory */

struct site_script {
	struct slice
		name; /* the path; for a global one, what scripts call it */
	struct sieve_script *script;
};

struct site_scripts {
	struct site_script *at;
	size_t count;
	uint64_t digest; /* for comparing nodes; 0 without a script */
};

/* Immutable once loaded. */
struct sieve_site {
	struct site_scripts before;
	struct site_scripts after;
	struct site_scripts global;
	struct site_scripts fallback; /* sieve.default_script; at most one */
	/* Of the texts, their order and the global names; in hexadecimal. */
	char digest[17];
	struct arena arena;
};

/*
 * Reads and compiles all files; this blocks. Reports each fault with its file
 * and line, and then returns NULL.
 */
struct sieve_site *sieve_site_load(const struct settings *settings,
				   settings_fault *fault, void *arg);
void sieve_site_free(struct sieve_site **sitep); /* NULL is allowed */

/* Borrows the settings. */
static inline struct sieve_scanner
sieve_site_scanner(const struct settings_scanner *settings)
{
	return (struct sieve_scanner){ settings->header, settings->max,
				       settings->values.at,
				       settings->values.count };
}

struct config_files;

/* Sets the digests of the site's scripts. */
void sieve_site_digests(const struct sieve_site *site,
			struct config_files *files);

/* Borrowed from the site. NULL: there is none. */
struct sieve_script *sieve_site_global(const struct sieve_site *site,
				       struct slice name);

#endif
