/*
 * Tells whether a cell of a user table can safely be taken as a password in
 * plain text. If a hash or a placeholder were, whoever knows it could log in.
 */
#ifndef AUTH_PASSWORD_DOUBT_H
#define AUTH_PASSWORD_DOUBT_H

#include "base/slice.h"

/* What else the text may be, to follow "may be"; NULL: it is a password. */
const char *auth_password_doubt(struct slice text);

#endif
