/*
 * The port's requests about the user: QUOTA, ADDRESSES, notes and the vacation
 * reply.
 */
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/accounts/quota.h"
#include "cluster/directory/secrets/secrets.h"
#include "node/core/node.h"
#include "node/flow/sealing.h"
#include "server/protocols/dav/schedule_address.h"
#include "server/protocols/jmap/request.h"
#include "server/accounts/login/client_login.h"
#include "server/accounts/login/login_profile.h"
#include "server/mail/sieve/away.h"
#include "cluster/directory/accounts/people.h"
#include "node/flow/flow_directory.h"
#include "server/accounts/login/login_recipient.h"

static bool find_user(const struct jmap_request *request, struct store_txn *txn,
		      struct directory_user *user_r)
{
	return directory_user_find(txn, request->context.user, user_r) &&
	       user_r->id == request->context.user_id;
}

#define MAY_NOT_SEND "this login may not send mail"

/* What the directory says. An MTA lets no user log in for another. */
static enum err check_profile(struct flow *flow, struct store_txn *txn)
{
	const struct jmap_request *request = flow->owner;
	struct credential credential;

	if (request->has_actor ||
	    login_protocol_is_off(flow->node, txn, PROTOCOL_SMTP,
				  request->context.user, SLICE_NONE))
		return ERR_DENIED;
	if (request->credential != 0 &&
	    (!credential_find(txn, request->context.user_id,
			      request->credential, &credential) ||
	     !(credential.protocols & PROTOCOL_SMTP)))
		return ERR_DENIED;
	return ERR_NONE;
}

/* ERR_DENIED: an MTA would refuse this login. */
static struct flow_next await_may_send(struct flow *flow, bool asks_sources,
				       unsigned next)
{
	struct jmap_request *request = flow->owner;
	enum err err = flow_read(flow, 0, check_profile);

	if (err || !asks_sources)
		return flow_check(flow, err, next);
	return http_gate_await_sender(request->link->gate, flow, next);
}

/* ---- QUOTA ---- */

enum {
	LIMITS,
	USAGE
};

static enum err read_limits(struct flow *flow, struct store_txn *txn)
{
	struct jmap_request *request = flow->owner;
	struct directory_user user;
	struct quota_limits limits;

	if (!find_user(request, txn, &user))
		return ERR_UNAVAILABLE;
	limits = quota_of_user(txn, &user);
	request->ask->quota =
		(struct jmap_ask_quota){ .limits = { limits.bytes,
						     limits.messages } };
	request->group = user.group;
	return ERR_NONE;
}

static struct flow_next find_limits(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	const struct mailgroup_read_usage roots = { &request->context.user_id,
						    1 };
	const uint64_t *limits = request->ask->quota.limits;
	enum err err = flow_read(flow, 0, read_limits);

	if (err ||
	    (limits[0] == QUOTA_UNLIMITED && limits[1] == QUOTA_UNLIMITED))
		return flow_end(flow, err);
	return usage_sum_await(flow, &request->usage, request->group, &roots,
			       USAGE);
}

static struct flow_next take_usage(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct mailgroup_usage usage = { 0 };
	enum err err = usage_sum_result(&request->usage, &usage);

	request->ask->quota.used[0] = usage.octets;
	request->ask->quota.used[1] = usage.messages;
	return flow_end(flow, err);
}

static const struct flow_step quota_steps[] = {
	[LIMITS] = { "read the usage", find_limits, THEN(USAGE) },
	[USAGE] = { "take it", take_usage, THEN_END },
};

const struct flow_table jmap_port_quota =
	FLOW_TABLE("a JMAP quota", quota_steps);

/* ---- ADDRESSES: those of the user's invitations, and of the teams ---- */

enum {
	PERMIT,
	CLAIM,
	LIST,
	LISTED
};

static struct flow_next permit_addresses(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	return await_may_send(flow, request->ask->addresses.sends, CLAIM);
}

static struct flow_next ask_ldap(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	if (flow->err == ERR_DENIED)
		request->ask->addresses.login_refusal = MAY_NOT_SEND;
	else if (flow->err)
		return flow_end(flow, flow->err);
	return ldap_addresses_ask(&request->claimed, flow,
				  request->context.user, LIST);
}

static enum err read_addresses(struct flow *flow, struct store_txn *txn)
{
	struct jmap_request *request = flow->owner;
	struct jmap_ask_addresses *ask = &request->ask->addresses;
	const struct schedule_scope scope = { flow->node->settings, txn,
					      request->context.user,
					      &request->owners };
	struct directory_user user;
	struct profile profile;

	if (!find_user(request, txn, &user))
		return ERR_UNAVAILABLE;
	ask->count = schedule_senders(&scope, &user, request->claimed.list,
				      ask->arena, &ask->list);
	(void)profile_find(txn, user.id, &profile);
	ask->full_name = arena_slice(ask->arena, profile.full_name);
	if (!scope.settings->smtp.relay)
		ask->server_refusal = "the server has no smtp.relay";
	return ERR_NONE;
}

static struct flow_next list_addresses(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	return flow_read_on_worker(flow, request->context.user_id,
				   read_addresses, LISTED);
}

static struct flow_next listed(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	return address_owners_are_open(&request->owners)
		       ? address_owners_ask(&request->owners, flow, LIST)
		       : flow_end(flow, ERR_NONE);
}

static const struct flow_step address_steps[] = {
	[PERMIT] = { "check the login", permit_addresses, THEN(CLAIM),
		     WAITS_LONG },
	[CLAIM] = { "ask LDAP", ask_ldap, THEN(LIST), TAKES_ERRORS },
	[LIST] = { "list the addresses", list_addresses, THEN(LISTED) },
	[LISTED] = { "ask the account sources", listed, THEN(LIST) },
};

const struct flow_table jmap_port_addresses =
	FLOW_TABLE("JMAP identities", address_steps);

/* ---- SENDER ---- */

static void found_senders(void *owner, enum err err,
			  enum bounce bounce unused_arg, struct slice users)
{
	struct jmap_request *request = owner;

	request->ask->sender.is_allowed =
		!err && people_list_has(users, request->context.user);
	flow_resume(&request->flow, err);
}

static struct flow_next find_senders(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	login_recipient_ask(request->link->dialog->head.loop, RECIPIENT_SENDERS,
			    request->ask->sender.address, found_senders,
			    request);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step sender_steps[] = {
	{ "find whose address it is", find_senders, THEN_END, WAITS_LONG },
};

const struct flow_table jmap_port_sender =
	FLOW_TABLE("a JMAP sender", sender_steps);

/* ---- NOTES and VACATION ---- */

static struct slice note_name(struct arena *arena, struct slice name)
{
	return slice_str(
		arena_printf(arena, ANNOTATION_JMAP "%.*s", SLICE_FMT(name)));
}

static bool is_secret(struct slice annotation)
{
	return slice_has_prefix(annotation, SLICE_LIT(SECRETS_SUBSCRIPTIONS));
}

enum err jmap_port_notes(struct flow *flow, struct store_txn *txn)
{
	struct jmap_request *request = flow->owner;
	struct jmap_ask_notes *ask = &request->ask->notes;
	struct slice prefix = note_name(ask->arena, ask->prefix);
	struct directory_walk walk;
	struct annotation entry;
	enum err err = ERR_NONE;

	ask->list = arena_zalloc(ask->arena, ANNOTATION_SCOPE_COUNT_MAX,
				 sizeof(*ask->list));
	annotation_walk(&walk, txn, ANNOTATION_SERVER, request->context.user_id,
			prefix);
	while (!err && ask->count < ANNOTATION_SCOPE_COUNT_MAX &&
	       annotation_next(&walk, &entry)) {
		struct buf value = { 0 };

		if (is_secret(entry.name))
			err = sealing_open(&flow->node->sealer, txn,
					   entry.value, &value);
		else
			buf_add_slice(&value, entry.value);
		if (!err)
			ask->list[ask->count++] = (struct jmap_note){
				arena_slice(ask->arena,
					    slice_from(entry.name, prefix.len)),
				arena_slice(ask->arena, buf_slice(&value))
			};
		if (err == ERR_GONE)
			err = ERR_NONE;
		secret_fini(&value);
	}
	directory_walk_end(&walk);
	return err;
}

enum err jmap_port_vacation(struct flow *flow, struct store_txn *txn)
{
	struct jmap_request *request = flow->owner;
	struct jmap_ask_vacation *ask = &request->ask->vacation;
	struct away away = away_of(txn, request->context.user_id);

	ask->value = (struct jmap_vacation){
		.enabled = away.enabled,
		.from_s = away_begin_s(&away),
		.to_s = away_end_s(&away),
		.subject = arena_slice(ask->arena, away.subject),
		.text = arena_slice(ask->arena, away.is_text_made_up
							? SLICE_NONE
							: away.text),
		.html = arena_slice(ask->arena, away.html),
	};
	return ERR_NONE;
}

/* ---- SET_NOTE and SET_VACATION ---- */

enum err jmap_encode_annotation(struct flow *flow, uint64_t mailbox,
				struct slice name, struct slice value)
{
	const struct jmap_request *request = flow->owner;
	const struct annotation_change change = { true, value.len == 0, name,
						  value };
	struct directory_annotate command = {
		.mailbox = mailbox,
		.user = request->context.user,
		.user_id = request->context.user_id
	};
	struct buf changes = { 0 };
	enum err err = annotation_change_add(&change, &changes);

	command.changes = buf_slice(&changes);
	if (!err)
		err = directory_annotate_encode(&command, flow_command(flow));
	buf_fini(&changes);
	return err;
}

static enum err encode_vacation(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	const struct jmap_ask_set_vacation *ask = &request->ask->set_vacation;
	struct away away = { .enabled = ask->value.enabled,
			     .subject = ask->value.subject,
			     .text = ask->value.text,
			     .html = ask->value.html };

	if (slice_trim(away.text).len == 0)
		away_make_up_text(&away, ask->html_as_text);
	away_set_times(&away, ask->value.from_s, ask->value.to_s,
		       &request->scratch);
	request->ask->why = away_fault(&away);
	if (request->ask->why)
		return ERR_INVALID;
	away_encode(&away, &request->bytes);
	return jmap_encode_annotation(flow, ANNOTATION_SERVER,
				      SLICE_LIT(AWAY_ANNOTATION),
				      buf_slice(&request->bytes));
}

/* Its full name. */
static struct slice new_note_name(struct jmap_request *request)
{
	return note_name(&request->scratch, request->ask->set_note.note.name);
}

static bool sets_secret(struct jmap_request *request)
{
	return request->ask->set_note.note.value.len > 0 &&
	       is_secret(new_note_name(request));
}

static enum err encode_note(struct flow *flow, struct store_txn *txn)
{
	struct jmap_request *request = flow->owner;
	struct slice value = request->ask->set_note.note.value;
	struct buf stored = { 0 };
	enum err err = ERR_NONE;

	if (sets_secret(request)) {
		err = sealing_seal(flow->node, txn, value, &stored);
		value = buf_slice(&stored);
	}
	if (!err)
		err = jmap_encode_annotation(flow, ANNOTATION_SERVER,
					     new_note_name(request), value);
	secret_fini(&stored);
	return err;
}

enum {
	PERMIT_REPLY,
	ANNOTATE
};

static struct flow_next permit_reply(struct flow *flow)
{
	struct jmap_request *request = flow->owner;

	if (request->ask->kind == JMAP_ASK_SET_VACATION)
		return await_may_send(flow, true, ANNOTATE);
	return sets_secret(request) ? flow_call(flow, &sealing_wait, ANNOTATE)
				    : flow_go(flow, ANNOTATE);
}

static struct flow_next annotate(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	bool is_vacation = request->ask->kind == JMAP_ASK_SET_VACATION;
	enum err err =
		flow->err ? flow->err : flow_read(flow, 0, jmap_permit_account);

	if (is_vacation && flow->err == ERR_DENIED)
		request->ask->why = MAY_NOT_SEND;
	if (err)
		return flow_end(flow, err);
	return jmap_propose(flow, &request->permit, ACTION_PERSONALIZE, 0,
			    DIRECTORY_ANNOTATE,
			    is_vacation ? encode_vacation(flow)
					: flow_read(flow, 0, encode_note),
			    FLOW_DONE);
}

static const struct flow_step annotate_steps[] = {
	[PERMIT_REPLY] = { "check the login", permit_reply, THEN(ANNOTATE),
			   WAITS_LONG },
	[ANNOTATE] = { "store it", annotate, THEN_END, TAKES_ERRORS },
};

const struct flow_table jmap_port_annotate =
	FLOW_TABLE("a JMAP setting", annotate_steps);
