/*
 * The admin socket: what `murderctl` talks to.
 *
 * A Unix socket, mode 0600, peer credentials checked (root or the daemon's own
 * user). One JSON object a line each way, versioned:
 *
 *   {"v":1,"cmd":"user.add","args":{"name":"john","password":"..."}}
 *   {"v":1,"ok":true,"result":{...}}            or
 *   {"v":1,"ok":false,"error":"EXISTS","text":"user john already exists"}
 *                                               and the end of the connection
 *
 * Long work sends {"v":1,"progress":{...}} lines before its answer. Some
 * requests are followed by messages (import/ingest.h), and `log.dump` by a line
 * for each piece that the peer has taken (server/admin/repair/admin_log.c).
 *
 * The line of a long listing is written as the client reads it. If the listing
 * fails midway, that line ends unfinished, and the error follows on the next.
 */
#ifndef SERVER_ADMIN_ADMIN_SOCKET_H
#define SERVER_ADMIN_ADMIN_SOCKET_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/err.h"

#define ADMIN_LINE_MAX (1024 * 1024) /* octets of one request line */
#define ADMIN_CONNECTIONS_MAX 64

/* How every release begins the line of a successful reply. */
#define ADMIN_RESULT_PREFIX "{\"v\":1,\"ok\":true,\"result\":"

struct admin_socket;
struct node;

/* The socket's share of admin_open, admin_stop, admin_drain and admin_close. */
must_use enum err admin_socket_open(struct node *node, struct buf *why,
				    struct admin_socket **socket_r);
void admin_socket_stop(struct admin_socket *socket);
bool admin_socket_drain(struct admin_socket *socket);
void admin_socket_close(struct admin_socket **socketp);

#endif
