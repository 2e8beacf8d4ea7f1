/*
 * The options after a listen address, in any order:
 *
 *   192.0.2.1:143 proxy_protocol tls_offloaded
 *   unix:/run/murder/auth owner=postfix group=postfix mode=0660
 */
#ifndef CMD_CONFIG_LISTEN_H
#define CMD_CONFIG_LISTEN_H

#include "base/buf.h"
#include "base/slice.h"
#include "node/settings/settings.h"

/*
 * Takes the options off the end of `text`, and returns those of enum
 * settings_listen_option. Looks up users and groups, which may block. If an
 * option is wrong, `why` says so.
 */
unsigned config_listen_cut(struct slice *text, struct settings_socket *socket,
			   struct buf *why);

#endif
