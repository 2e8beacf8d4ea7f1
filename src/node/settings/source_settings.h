/*
 * Checks of the settings of SQL, the passwd-file and the HTTP lookup
 * (docs/account-sources.md).
 */
#ifndef NODE_SOURCE_SETTINGS_H
#define NODE_SOURCE_SETTINGS_H

#include "io/net/addr.h"
#include "node/settings/settings.h"

/* For login_settings_check. */
void source_settings_check(const struct settings_sources *sources,
			   settings_fault *fault, void *arg);

/* Whether one of the three is on. */
bool source_settings_are_on(const struct settings *settings);

/* Whether one of them can find a user without being given the password. */
bool source_settings_find_users(const struct settings *settings);

/* The same for SQL alone. */
bool source_settings_sql_finds_users(const struct settings_sql *sql);

/* Whether sql.password_query has %w, and so finds no row for a wrong one. */
bool source_settings_sql_tests_password(const struct settings_sql *sql);

/* PAM, and sources that need the password, have users that no lookup finds. */
bool source_settings_find_all_users(const struct settings *settings);

/* Are accounts renamed, and the shares of those who are gone hidden? */
bool source_settings_follow(const struct settings *settings);

/* Parses an item of sql.servers. The port is 0 if it has none. */
must_use bool source_settings_place(const char *server,
				    struct io_place *place_r);

#endif
