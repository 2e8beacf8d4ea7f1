/*
 * /nginx/auth: the authentication server of NGINX's mail proxy
 * (ngx_mail_auth_http_module). It checks a password and names a frontend.
 */
#ifndef SERVER_NGINX_AUTH_H
#define SERVER_NGINX_AUTH_H

#include "base/digest.h"
#include "base/err.h"
#include "http/request.h"

#define NGINX_SECRET_MIN 16 /* bytes */

/* An http_handler; `owner` is a struct monitor_link. */
void nginx_auth(void *owner, const struct http_request *request);

/* Hashes the first line of the file. `why` names the file. It blocks. */
must_use enum err nginx_secret_read(const char *path, struct buf *why,
				    struct sha256 *hash_r);

#endif
