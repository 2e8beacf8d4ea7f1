/*
 * Turns one of Dovecot's SQL queries into a statement with bound parameters.
 *
 * Dovecot pastes escaped values into the query. Here a string that has a
 * client's text, such as '%n@%d', becomes one parameter as a whole. Only
 * VARIABLES_TRUSTED are pasted, so only they can be part of a column's name.
 */
#ifndef BASE_SQL_QUERY_H
#define BASE_SQL_QUERY_H

#include "base/template/variables.h"

#define SQL_PARAMETERS_MAX 32

enum sql_dialect {
	SQL_SQLITE,
	SQL_MYSQL,
	SQL_POSTGRES,
	SQL_DIALECTS
};

/* Zeroed before it is bound. */
struct sql_query {
	bool lists_all;  /* may be set before: it must then have no variable */
	struct buf text; /* with "?", or "$1" for PostgreSQL */
	struct buf parameters[SQL_PARAMETERS_MAX];
	unsigned count;
	unsigned used; /* VARIABLE_BIT of each variable */
};

/* The dialect of a value of sql.driver; SQL_DIALECTS: it is unknown. */
enum sql_dialect sql_dialect_find(const char *driver);

/*
 * Returns NULL, or what is wrong with `pattern`, as static text to follow the
 * setting's name. That does not depend on the values. Call sql_query_fini in
 * either case.
 */
const char *sql_query_bind(struct slice pattern, enum sql_dialect dialect,
			   const struct variables *variables,
			   struct sql_query *query);

/* Wipes and frees the parameters, and frees the text. */
void sql_query_fini(struct sql_query *query);

/* Only checks the pattern, and finds the variables that it uses. */
const char *sql_query_fault(struct slice pattern, enum sql_dialect dialect,
			    unsigned *used_r);

#endif
