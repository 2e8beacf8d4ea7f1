/*
 * The file of `murderctl migrate --passwords`: CSV with the users' own
 * passwords at the old server.
 */
#ifndef CMD_MIGRATE_PASSWORDS_H
#define CMD_MIGRATE_PASSWORDS_H

#include <jansson.h>

/*
 * An object whose values are {"name", "password"}, in the order of the file.
 * NULL: the errors were printed.
 */
json_t *migrate_passwords_read(const char *path);

/* Ignores case. NULL if there is none; both arguments may be NULL too. */
json_t *migrate_password_of(const json_t *passwords, const char *user);

#endif
