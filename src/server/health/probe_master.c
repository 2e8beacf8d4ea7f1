/*
 * The probe of an outside MUPDATE master (outside_probe.h): a login, from the
 * node that reconciles with it.
 */
#include "base/mem.h"
#include "server/health/outside_probe.h"
#include "server/migration/federation/reconciler.h"
#include "mupdate/caller.h"
#include "server/core/outbound/caller_link.h"
#include "server/core/outbound/master_place.h"

struct master_probe {
	struct outside_probe *probe;
	struct caller_link link;
	struct io_place place;
	struct buf password;
	bool logged_in;
};

static bool is_wanted(const struct outside_probe *probe,
		      struct store_txn *directory unused_arg)
{
	return probe->node->settings->master_address &&
	       node_leads(probe->node, 0);
}

static void prepare(struct outside_probe *probe)
{
	struct master_probe *master = mem_zalloc(1, sizeof(*master));
	const struct settings *settings = probe->settings;
	enum err err = reconciler_password(settings->master_password_file,
					   &master->password);

	master->probe = probe;
	probe->state = master;
	if (err)
		outside_probe_fail(probe, "master.password_file: %s: %s",
				   settings->master_password_file,
				   err_text(err));
	if (master_place_parse(slice_str(settings->master_address),
			       &master->place))
		outside_probe_fail(probe, "master.address is not valid");
}

static void finish(struct master_probe *master)
{
	outside_probe_end(master->probe);
	secret_fini(&master->password);
	mem_free(master);
}

static void ready(struct caller_port *port)
{
	struct master_probe *master =
		container_of(port, struct master_probe, link.port);

	master->logged_in = true;
	caller_logout(master->link.caller);
}

static void ended(struct caller_link *link, enum err err)
{
	struct master_probe *master =
		container_of(link, struct master_probe, link);
	struct outside_probe *probe = master->probe;

	if (!master->logged_in)
		outside_probe_fail(probe, "%s: %s",
				   probe->settings->master_address,
				   buf_cstr(&link->why));
	probe->login_refused = err == ERR_AUTH;
	caller_link_fini(link);
	finish(master);
}

static void start(struct outside_probe *probe)
{
	struct master_probe *master = probe->state;

	if (probe->found.len > 0) {
		finish(master);
		return;
	}
	master->link.port.ready = ready;
	master->link.ended = ended;
	caller_link_open(
		&master->link, &mupdate_caller_protocol, probe->node->main,
		&master->place, slice_str(probe->settings->master_user),
		buf_slice(&master->password), probe->settings->master_tls);
}

static void cancel(struct outside_probe *probe)
{
	struct master_probe *master = probe->state;

	caller_link_close(&master->link);
}

const struct outside_service outside_master = {
	.problem = "the MUPDATE master cannot be used",
	.is_wanted = is_wanted,
	.is_outbound = true,
	.work = prepare,
	.connect = start,
	.cancel = cancel,
};
