/*
 * Demands that go too far. What is longer than its limit is refused before any
 * log has it: no replica could apply it, and each would meet it again (F9).
 */
#include <stdio.h>
#include <string.h>

#include "client_impl.h"
#include "../fail.h"

#define KEYWORD_LEN 150 /* of 100 */
#define FOLDER_LEN 600  /* of 490 */

static void refused(struct sim_client *client, bool ok, const char *text)
{
	if (ok)
		fail("n%u takes what is too long: %s", client->node, text);
	client_idle(client);
}

void excess_run(struct sim_client *client)
{
	char name[FOLDER_LEN + 1];

	memset(name, 'x', sizeof(name));
	name[FOLDER_LEN] = '\0';
	if (sim_percent(SIM_CLIENT, 50))
		imap_say(client, refused, "CREATE %s", name);
	else
		imap_say(client, refused, "APPEND INBOX (%.*s) {1+}\r\nx",
			 KEYWORD_LEN, name);
}
