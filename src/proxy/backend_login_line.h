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

/* As backend_login_feed and backend_login_tls_up. */
size_t line_login_feed(struct backend_login *login, struct slice in);
void line_login_tls_up(struct backend_login *login);

#endif
