/*
 * `murderctl dns` and `dkim rotate`.
 */
#include "server/admin/admin_call.h"
#include "server/mail/dkim/dkim_update.h"
#include "server/web/autoconfig/zone.h"

#define NO_MX                                                               \
	"there are no MX, SPF and DMARC records, and no DKIM key is made, " \
	"until autoconfig.servers names the site's MX hosts as smtp://HOST"

struct request {
	struct dkim_update update;
	struct zone zone;
	struct zone trial; /* of the next key, before a switch */
	bool needs_keys;
	bool has_old;
	struct buf next; /* the public key */
};

static void fini(struct admin_call *call)
{
	struct request *request = call->state;

	zone_fini(&request->zone);
	zone_fini(&request->trial);
	dkim_update_fini(&request->update);
	buf_fini(&request->next);
}

/* False: the call has failed. */
static bool begin(struct admin_call *call)
{
	struct request *request = admin_new_state(call, sizeof(*request), fini);
	struct slice typed = admin_text_or_none(call, "name");

	dkim_add_domain(typed, &request->update.domain);
	request->update.wish = DKIM_PUBLISH;
	request->zone.domain = buf_slice(&request->update.domain);
	request->zone.records = json_array();
	return autoconfig_is_host(request->zone.domain) ||
	       admin_fail(call, ERR_INVALID, "\"%.*s\" is not a DNS name",
			  SLICE_FMT(typed));
}

static struct flow_next update_keys(struct flow *flow, unsigned next)
{
	struct request *request = admin_state(flow);

	return flow_call_for(flow, &dkim_update_table, &request->update, next);
}

/* In place of a lost key, the next one signs. */
static enum err add_keys(struct flow *flow, struct store_txn *txn)
{
	struct request *request = admin_state(flow);
	struct zone *zone = &request->zone;
	struct dkim_keys keys;
	bool is_lost;

	(void)dkim_find(txn, zone->domain, &keys);
	is_lost = dkim_is_missing(txn, &keys.current);
	zone_add_dkim(zone, keys.current.public, is_lost ? "dkim_old" : "dkim");
	zone_add_dkim(zone, keys.next.public, "dkim_next");
	if (dkim_has_old(flow->node, &keys))
		zone_add_dkim(zone, keys.old, "dkim_old");
	return ERR_NONE;
}

/* ---- dns ---- */

enum {
	DNS_UPDATE,
	DNS_LIST
};

static bool is_member(const struct node *node)
{
	return node->identity.ready && node->serving && !node->awaits_upgrade;
}

static enum err find_keys(struct flow *flow, struct store_txn *txn)
{
	struct request *request = admin_state(flow);
	struct dkim_keys keys;

	request->needs_keys |= dkim_find(txn, request->zone.domain, &keys);
	return ERR_NONE;
}

static struct flow_next dns_update(struct flow *flow)
{
	struct request *request = admin_state(flow);
	enum err err;

	request->needs_keys =
		autoconfig_mx_hosts(flow->node->settings).count > 0;
	if (!is_member(flow->node))
		return flow_check(flow, ERR_UNAVAILABLE, DNS_LIST);
	err = flow_read(flow, 0, find_keys);
	return !err && request->needs_keys ? update_keys(flow, DNS_LIST)
					   : flow_check(flow, err, DNS_LIST);
}

/* With an MX record, mail for a domain that is not hosted would bounce. */
static struct flow_next dns_list(struct flow *flow)
{
	struct admin_call *call = flow->owner;
	struct request *request = call->state;
	struct autoconfig_servers servers =
		autoconfig_servers(call->node->settings);
	struct autoconfig_servers mx =
		autoconfig_mx_hosts(call->node->settings);
	enum err err = flow->err;

	if (!request->needs_keys && servers.count == 0 &&
	    !admin_given(call, "may_be_empty"))
		return admin_refuse(
			flow, ERR_CANNOT,
			"the public names of the servers are unknown; set "
			"autoconfig.servers and run `murderctl reload`");
	if (mx.count > 0 && err != ERR_NOTFOUND)
		zone_add_mail(&request->zone, &mx);
	if (request->needs_keys && !err)
		err = flow_read(flow, 0, add_keys);
	if (request->needs_keys && err)
		admin_shortfall(call, "incomplete", 1, "the %s left out: %s",
				err == ERR_NOTFOUND ? "records for mail are"
						    : "DKIM record is",
				dkim_update_explain(err));
	zone_add_clients(&request->zone, &servers);
	if (!admin_is(call, "check", "yes"))
		return flow_end(flow, ERR_NONE);
	return flow_call_for(flow, &zone_check, &request->zone, FLOW_DONE);
}

static void reply(struct admin_call *call, const char *note)
{
	struct request *request = call->state;

	if (call->flow.err) {
		admin_fail(call, call->flow.err,
			   "cannot change the DKIM keys: %s",
			   dkim_update_explain(call->flow.err));
		return;
	}
	admin_shortfall(call, "incomplete", request->zone.faults,
			"%u of the records could not be confirmed in the DNS",
			request->zone.faults);
	admin_ok(call, FIELDS("records", json_incref(request->zone.records),
			      "note", note));
}

static void dns_done(struct admin_call *call)
{
	reply(call,
	      autoconfig_mx_hosts(call->node->settings).count ? NULL : NO_MX);
}

void admin_dns(struct admin_call *call)
{
	static const struct flow_step steps[] = {
		[DNS_UPDATE] = { "make the DKIM key", dns_update,
				 THEN(DNS_LIST) },
		[DNS_LIST] = { "list the records", dns_list, THEN_END,
			       TAKES_ERRORS },
	};

	if (begin(call))
		admin_start(call, steps, ARRAY_LEN(steps), dns_done);
}

/* ---- dkim rotate ---- */

enum {
	PREPARE,
	TRY,
	SWITCH,
	LIST
};

static struct flow_next prepare(struct flow *flow)
{
	struct request *request = admin_state(flow);

	if (admin_is(flow->owner, "switch", "yes"))
		return update_keys(flow, TRY);
	request->update.wish = DKIM_ROTATE;
	return update_keys(flow, LIST);
}

static enum err find_next(struct flow *flow, struct store_txn *txn)
{
	struct request *request = admin_state(flow);
	struct dkim_keys keys;

	(void)dkim_find(txn, request->zone.domain, &keys);
	buf_set(&request->next, keys.next.public);
	request->has_old = dkim_has_old(flow->node, &keys);
	return ERR_NONE;
}

static struct flow_next try_next(struct flow *flow)
{
	struct request *request = admin_state(flow);
	enum err err = flow_read(flow, 0, find_next);

	if (!err && request->next.len == 0)
		return admin_refuse(flow, ERR_CANNOT,
				    "the domain has no next key; make one with "
				    "`murderctl dkim rotate`");
	if (err || admin_is(flow->owner, "force", "yes"))
		return flow_check(flow, err, SWITCH);
	if (request->has_old)
		return admin_refuse(
			flow, ERR_CANNOT,
			"the last switch was less than %d days ago, so the key "
			"before it is still needed; wait, or use --force",
			DKIM_OLD_DAYS);
	request->trial.domain = request->zone.domain;
	request->trial.records = json_array();
	zone_add_dkim(&request->trial, buf_slice(&request->next), "dkim_next");
	return flow_call_for(flow, &zone_check, &request->trial, SWITCH);
}

static struct flow_next switch_key(struct flow *flow)
{
	struct request *request = admin_state(flow);
	const json_t *record = json_array_get(request->trial.records, 0);

	if (request->trial.faults > 0)
		return admin_refuse(
			flow, ERR_CANNOT,
			"the next key cannot be confirmed at %s (%s); publish "
			"its record and wait, or use --force",
			field_string(record, "name"),
			field_string(record, "problem"));
	request->update.wish = DKIM_SWITCH;
	request->update.public = buf_slice(&request->next);
	return update_keys(flow, LIST);
}

static struct flow_next list_keys(struct flow *flow)
{
	return flow_end(flow, flow_read(flow, 0, add_keys));
}

static void rotate_done(struct admin_call *call)
{
	reply(call, admin_is(call, "switch", "yes")
			    ? "the new key signs now; keep the old record "
			      "while `murderctl dns` lists it"
			    : "publish the record of the next key, then run "
			      "this again with --switch");
}

void admin_dkim_rotate(struct admin_call *call)
{
	static const struct flow_step steps[] = {
		[PREPARE] = { "make the next key", prepare, THEN(TRY, LIST) },
		[TRY] = { "look for its record", try_next, THEN(SWITCH) },
		[SWITCH] = { "switch to it", switch_key, THEN(LIST) },
		[LIST] = { "list the keys", list_keys, THEN_END },
	};

	if (admin_is(call, "force", "yes") && !admin_is(call, "switch", "yes"))
		admin_fail(call, ERR_INVALID, "--force needs --switch");
	else if (begin(call))
		admin_start(call, steps, ARRAY_LEN(steps), rotate_done);
}
