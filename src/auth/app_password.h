/*
 * The form of application passwords: six groups of five letters. 24 letters are
 * random (112 bits), so a plain SHA-256 is enough to store one. The other six
 * are a checksum, which tells even a revoked one from a user's own password.
 */
#ifndef AUTH_APP_PASSWORD_H
#define AUTH_APP_PASSWORD_H

#include "base/buf.h"
#include "base/random.h"

/* Appends a new one. */
void app_password_make(struct random *random, struct buf *out);

/* Appends the one that belongs to a random secret, which it does not reveal. */
void app_password_derive(struct slice secret, struct buf *out);

/* Could app_password_make have made it? */
bool app_password_has_form(struct slice text);

#endif
