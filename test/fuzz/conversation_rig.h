/*
 * Drives a conversation with any bytes, for the fuzz targets of POP3 and
 * ManageSieve. Every password but "no" is right.
 */
#ifndef FUZZ_CONVERSATION_RIG_H
#define FUZZ_CONVERSATION_RIG_H

#include "auth/conversation.h"

struct rig_protocol {
	struct conversation *(*start)(
		struct conversation_port *port,
		const struct conversation_config *config,
		const struct conversation_transport *transport);
	void (*answer)(void *request);
	const char *backend_reply; /* to every relayed command */
};

/*
 * The first byte chooses the settings. The output must not depend on how the
 * input is split, and nothing may be requested before a login.
 */
void rig_run(const struct rig_protocol *protocol, struct slice in);

#endif
