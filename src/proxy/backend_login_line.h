/*
 * The logins of POP3 and ManageSieve, for backend_login.c only.
 */
#ifndef PROXY_BACKEND_LOGIN_LINE_H
#define PROXY_BACKEND_LOGIN_LINE_H

#include "proxy/backend_login.h"

/* Makes the arguments of XCLIENT from the fields for ID. */
void line_login_init(struct backend_login *login,
		     const struct backend_login_config *config);

/* Whether the password was sent. */
bool line_login_is_at_password(const struct backend_login *login);

/* Whether `line` has this text, in any case. */
bool line_has_text(struct slice line, const char *text);

/* As literal_frame_feed. */
enum literal_feed line_login_feed_pop3(struct literal_frame *frame,
				       struct slice *in);

void line_login_take(struct backend_login *login, struct slice text);
void line_login_tls_up(struct backend_login *login);

/* ---- of backend_login.c, for all dialects ---- */

void backend_login_fail(struct backend_login *login, enum err err,
			const char *why);

/* Replaces `out` by at most `max` bytes of `text`, as printable ASCII. */
void backend_set_text(struct buf *out, struct slice text, size_t max);

#endif
