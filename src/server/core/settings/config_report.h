/*
 * What a node reports of its cluster-wide settings (docs/design/settings.md).
 * A report has two parts, each a setting of the directory. Pure.
 */
#ifndef SERVER_SETTINGS_CONFIG_REPORT_H
#define SERVER_SETTINGS_CONFIG_REPORT_H

#include "base/arena.h"
#include "base/buf.h"
#include "cluster/directory/directory_fsm.h"
#include "node/settings/config_schema.h"

#define CONFIG_REPORT_PREFIX DIRECTORY_REPORT_PREFIX /* none is backed up */

enum config_part {
	CONFIG_VALUES,  /* of the settings whose majority value is computed */
	CONFIG_DIGESTS, /* of all; written last */
	CONFIG_PARTS
};

/* The settings that are compared by the content of their files. */
enum config_file {
	CONFIG_SIEVE_BEFORE,
	CONFIG_SIEVE_AFTER,
	CONFIG_SIEVE_GLOBAL,
	CONFIG_SIEVE_DEFAULT,
	CONFIG_PASSWD_FILE, /* from here on, they are read at each use */
	CONFIG_WARNING_FILE,
	CONFIG_KERBEROS_MAP,
	CONFIG_BACKUP_KEY,
	CONFIG_FILES
};

struct config_files {
	uint64_t digests[CONFIG_FILES]; /* 0: there is no such file */
};

/* The setting that names the file. */
const struct config_row *config_file_row(enum config_file file);

/* Of a file's text. Of a passwd-file only the users' names count. */
uint64_t config_file_digest(enum config_file file, struct slice text);

/* Does `local_settings` name the row? */
bool config_is_exempt(const struct settings *settings,
		      const struct config_row *row);

/* The row's scope, as local_addresses leaves it. */
unsigned config_scope_of(const struct settings *settings,
			 const struct config_row *row);

/* Equal for values that mean the same, and for all exempt ones. */
uint64_t config_digest(const struct settings *settings,
		       const struct config_files *files,
		       const struct config_row *row);

/* Is it the digest of a file or path that is not set? */
bool config_digest_is_unset(uint64_t digest);

/* The listeners that decide which settings a node uses. */
uint8_t config_listeners(const struct settings *settings);

/* The CONFIG_FOR_ bits of a node with these roles and listeners. */
unsigned config_uses(uint8_t roles, uint8_t listeners);

/* ---- writing ---- */

/* Appends the name of the directory's setting. */
void config_report_name(enum config_part part, uint32_t node, struct buf *out);

/* Appends that part. */
void config_report_digests(const struct settings *settings,
			   const struct config_files *files, struct buf *out);

/* Likewise. False: the rules of expiry are too long, and were left out. */
bool config_report_values(const struct settings *settings, struct buf *out);

/* ---- reading; a part may be of another release, or malformed ---- */

/* False: the part cannot be used at all. */
must_use bool config_report_listeners(struct slice digests,
				      uint8_t *listeners_r);

/* These return false if the report lacks the row. */
must_use bool config_report_digest(struct slice digests,
				   const struct config_row *row,
				   uint64_t *digest_r);
/* The digest of a CONFIG_ADDRESS row as if local_addresses were false. */
must_use bool config_report_address(struct slice digests,
				    const struct config_row *row,
				    uint64_t *digest_r);
must_use bool config_report_number(struct slice values,
				   const struct config_row *row,
				   uint64_t *number_r);
must_use bool config_report_has_text(struct slice values,
				     const struct config_row *row,
				     struct slice text, bool *has_r);

/*
 * Replaces all that decides expiry in a copy of some settings. The texts go
 * into `arena`. False: the report lacks them.
 */
must_use bool config_report_expiry(struct slice values, struct arena *arena,
				   struct settings *settings);

#endif
