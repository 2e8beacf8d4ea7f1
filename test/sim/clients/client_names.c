/*
 * Folders that come, go and change their names: each client has two names of
 * its own. His messages may be in them, and those of others of the same user.
 */
#include <stdio.h>

#include "client_impl.h"

static void deal(struct sim_client *client, enum ledger_names what,
		 client_answered *then)
{
	char from[CLIENT_TEXT_MAX];
	char to[CLIENT_TEXT_MAX];

	client_box_name(client, client->names.box, from);
	client_box_name(client, client->names.other, to);
	client->names.what = what;
	ledger_stir(client->ledger, client->names.box, client->names.other);
	client->selected = BOX_NONE;
	client->sent = true;
	if (what == LEDGER_MAKE)
		imap_say(client, then, "CREATE %s", from);
	else if (what == LEDGER_DROP)
		imap_say(client, then, "DELETE %s", from);
	else
		imap_say(client, then, "RENAME %s %s", from, to);
}

static void ended(struct sim_client *client, bool ok,
		  const char *text unused_arg)
{
	client_end(client, ok ? OUTCOME_DONE : OUTCOME_NOT_DONE);
}

void names_run(struct sim_client *client)
{
	const struct ledger_box *boxes = client->ledger->boxes;
	uint8_t first = (uint8_t)(CLIENT_BOXES + 2 * client->number);
	uint8_t box = (uint8_t)(first + sim_draw(SIM_CLIENT, 0, 1));
	uint8_t other = (uint8_t)(2 * first + 1 - box);

	if (boxes[box].state == BOX_ABSENT &&
	    boxes[other].state == BOX_PRESENT && sim_percent(SIM_CLIENT, 50)) {
		client->names.box = other;
		client->names.other = box;
		deal(client, LEDGER_NAME, ended);
		return;
	}
	client->names.box = box;
	client->names.other = box;
	if (boxes[box].state == BOX_ABSENT)
		deal(client, LEDGER_MAKE, ended);
	else if (boxes[box].state == BOX_PRESENT)
		deal(client, LEDGER_DROP, ended);
	else
		client_idle(client);
}
