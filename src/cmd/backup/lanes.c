/*
 * Parallel requests (lanes.h).
 */
#include "cmd/backup/lanes.h"

#include "base/panic.h"
#include "cmd/backup/requests.h"

void lanes_init(struct lanes *lanes, const struct ctl *ctl)
{
	*lanes = (struct lanes){ 0 };
	for (size_t i = 0; i < LANES_MAX; i++)
		lanes->at[i].ctl =
			(struct ctl){ .client.fd = -1, .socket = ctl->socket };
}

void lanes_fini(struct lanes *lanes)
{
	for (size_t i = 0; i < LANES_MAX; i++) {
		MUST(!lanes->at[i].done);
		admin_client_close(&lanes->at[i].ctl.client);
	}
	buf_fini(&lanes->answer);
}

static void finish(struct lanes *lanes, struct lane *lane)
{
	json_t *reply = NULL;

	if (!lane->done)
		return;
	if (lane->ctl.client.fd < 0 || request_answer(&lane->ctl, &reply) ||
	    !request_read_data(&lane->ctl, json_object_get(reply, "result"),
			       &lanes->answer)) {
		admin_client_close(&lane->ctl.client);
		buf_clear(&lanes->answer);
	}
	json_decref(reply);
	lane->done(lane->arg, buf_slice(&lanes->answer));
	lane->done = NULL;
}

void lanes_send(struct lanes *lanes, json_t *args, lane_done *done, void *arg)
{
	struct lane *lane = &lanes->at[lanes->next];
	struct admin_client *client = &lane->ctl.client;

	finish(lanes, lane);
	lanes->next = (lanes->next + 1) % LANES_MAX;
	lane->done = done;
	lane->arg = arg;
	if (requests_stopped || (client->fd < 0 && ctl_reconnect(&lane->ctl)) ||
	    admin_client_request(client, "backup.read", json_incref(args)))
		admin_client_close(client);
	json_decref(args);
}

void lanes_wait(struct lanes *lanes)
{
	for (size_t i = 0; i < LANES_MAX; i++)
		finish(lanes, &lanes->at[(lanes->next + i) % LANES_MAX]);
	lanes->next = 0;
}
