/*
 * listen.policy: answers the requests of mta/policy.h.
 *
 * A login is judged first, and is refused if that fails. Beyond that, a message
 * is refused only if it is certain not to fit, or a list does not take it.
 * After any failure the answer is DUNNO: Postfix queues the message, and LMTP
 * checks.
 */
#include "base/mem.h"
#include "cluster/access/domains.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/mailboxes/quota_roots.h"
#include "mta/policy.h"
#include "node/core/account_bounds.h"
#include "node/settings/user_names.h"
#include "server/accounts/login/login_recipient.h"
#include "server/mail/mailbox/mail_find.h"
#include "server/protocols/mta/maps.h"
#include "server/protocols/mta/mta_service.h"
#include "server/protocols/mta/smtp_login.h"
#include "server/mail/query/query_usage.h"
#include "server/accounts/recipient/recipient.h"
#include "server/accounts/recipient/restore_guard.h"
#include "server/accounts/recipient/senders.h"
#include "server/core/settings/majority.h"

/* Bytes. The fields Return-Path and Received alone are longer. */
#define MESSAGE_MIN 100

/* Whatever the settings are: the recipient may be within the quota. */
#define TOO_MUCH_KEPT "452 4.3.1 Insufficient storage, try again later"

struct check {
	struct dialog *dialog;
	struct policy_request *request;
	struct flow flow;
	struct arena arena;
	struct sending_count count;
	bool is_hosted;     /* false: the domain has only guests (guest.h) */
	struct slice users; /* borrowed during READ_USAGE */
	struct mailgroup_target target;
	uint32_t group;
	struct usage_sum usage;
	enum bounce bounce;
};

enum {
	JUDGE_LOGIN,
	COUNT,
	CHECK_DOMAIN,
	FIND_USERS,
	READ_USAGE,
	COMPARE
};

/* Postfix asks so about clients outside its own networks, for lists alone. */
static bool is_outside(const struct policy_request *request)
{
	return slice_eq(request->context, SLICE_LIT("outside"));
}

static enum err find_login(struct flow *flow, struct store_txn *txn)
{
	struct check *check = flow->owner;

	return smtp_login_judge(flow->node, txn, check->request, &check->arena,
				&check->count);
}

static struct flow_next judge_login(struct flow *flow)
{
	const struct check *check = flow->owner;

	if (check->request->login.len == 0 || is_outside(check->request))
		return flow_go(flow, CHECK_DOMAIN);
	return flow_read_directory(flow, find_login, COUNT);
}

static struct flow_next count_recipient(struct flow *flow)
{
	struct check *check = flow->owner;

	if (flow->err)
		return flow_check(flow, flow->err, CHECK_DOMAIN);
	return sending_count_await(flow, &check->count, CHECK_DOMAIN);
}

/* Any client can give a poster's address, so one of ours needs a login. */
static bool may_be_forged(const struct settings *settings,
			  struct store_txn *txn,
			  const struct policy_request *request)
{
	struct slice domain;
	struct slice local;

	names_split_user(request->sender, &local, &domain);
	return is_outside(request) && request->login.len == 0 &&
	       domain.len > 0 && recipient_domain_exists(settings, txn, domain);
}

/*
 * Postfix rewrites "all", "all%example.org@localhost" and the like only after
 * it has asked. An unprintable recipient is empty here.
 */
static bool may_be_rewritten(struct slice address)
{
	struct slice domain;
	struct slice local;

	names_split_user(address, &local, &domain);
	return domain.len == 0 || slice_has(local, '%') ||
	       slice_has(local, '!') || slice_has(local, '@');
}

static bool list_refuses(const struct settings *settings, struct store_txn *txn,
			 const struct policy_request *request, bool is_hosted)
{
	struct recipient found;

	if (!is_hosted)
		return request->is_rcpt &&
		       may_be_rewritten(request->recipient) &&
		       may_be_forged(settings, txn, request);
	if (!recipient_find(settings, txn, request->recipient, &found) ||
	    !alias_is_list(txn, found.alias) || list_is_open(txn, found.alias))
		return false;
	return may_be_forged(settings, txn, request) ||
	       !list_takes_sender(settings, txn, found.alias, request->sender);
}

/* Postfix also asks about outgoing mail, where "jane" is another person. */
static enum err find_domain(struct flow *flow, struct store_txn *txn)
{
	struct check *check = flow->owner;
	struct slice address = check->request->recipient;
	struct slice local;
	struct slice domain;

	names_split_user(address, &local, &domain);
	check->is_hosted =
		maps_is_own_address(flow->node->settings, txn, address);
	if (list_refuses(flow->node->settings, txn, check->request,
			 check->is_hosted)) {
		bool is_sure = !restore_guard_is_on(txn) &&
			       majority_agrees(flow->node, flow->node->settings,
					       NULL, CONFIG_BOUNCES, txn);

		check->request->refusal = lmtp_refusal_text(
			ERR_DENIED, is_sure ? BOUNCE_NO_POSTER : BOUNCE_NONE,
			NULL);
		return ERR_DENIED;
	}
	if (is_outside(check->request))
		return ERR_NOTFOUND;
	return check->is_hosted || domain_is_in_use(txn, domain) ? ERR_NONE
								 : ERR_NOTFOUND;
}

static struct flow_next check_domain(struct flow *flow)
{
	struct check *check = flow->owner;

	if (flow->err)
		check->request->refusal = smtp_login_refusal(
			flow->err, &check->count, &check->arena);
	if (flow->err ||
	    (check->request->recipient.len == 0 && !is_outside(check->request)))
		return flow_end(flow, flow->err);
	return flow_read_directory(flow, find_domain, FIND_USERS);
}

/* LMTP refuses such a recipient for a better reason. */
static void users_found(void *owner, enum err err, enum bounce bounce,
			struct slice users)
{
	struct check *check = owner;

	check->users = users;
	flow_resume(&check->flow, bounce ? ERR_NOTFOUND : err);
}

static struct flow_next find_users(struct flow *flow)
{
	struct check *check = flow->owner;

	login_recipient_ask(check->dialog->head.loop, RECIPIENT_ALL,
			    check->request->recipient, users_found, check);
	return flow_wait(READ_USAGE);
}

/* One full member must not keep the message from the others of an alias. */
static bool find_only_inbox(struct check *check, struct store_txn *txn,
			    struct directory_mailbox *inbox_r)
{
	struct slice others = check->users;
	struct slice user = slice_cut(&others, 0);
	struct directory_backend backend;
	struct buf name = { 0 };
	bool found;

	if (others.len > 0 ||
	    (!check->is_hosted && slice_find(user, '@') == user.len) ||
	    directory_user_home(txn, user, &backend) != DIRECTORY_HOME_LOCAL)
		return false;
	names_add_inbox(user, &name);
	found = directory_mailbox_find(
		txn, arena_slice(&check->arena, buf_slice(&name)), inbox_r);
	buf_fini(&name);
	return found;
}

/* A user of an account source has no INBOX before the first delivery. */
static bool is_new_in_full_domain(const struct check *check,
				  struct store_txn *txn)
{
	struct slice others = check->users;
	struct slice user = slice_cut(&others, 0);
	struct directory_backend backend;
	struct slice local;
	struct slice domain;

	if (user.len == 0 || others.len > 0 ||
	    directory_user_home(txn, user, &backend) != DIRECTORY_HOME_NONE)
		return false;
	names_split_user(user, &local, &domain);
	if (domain.len == 0 && check->is_hosted)
		domain = user_names_default_domain(check->flow.node->settings);
	return domain_quota_refuses(txn, domain);
}

static enum err find_limits(struct flow *flow, struct store_txn *txn)
{
	struct check *check = flow->owner;
	struct directory_mailbox mailbox;
	bool found = check->users.len > 0
			     ? find_only_inbox(check, txn, &mailbox)
			     : recipient_find_shared(flow->node->settings, txn,
						     check->request->recipient,
						     &check->arena, &mailbox);

	if (!found && is_new_in_full_domain(check, txn)) {
		check->bounce = BOUNCE_OVER_QUOTA;
		return ERR_OVERQUOTA;
	}
	if (!found || !directory_is_served(&mailbox))
		return ERR_NOTFOUND;
	if (domain_has_excess(flow->node->settings, txn,
			      names_domain(mailbox.name),
			      DOMAIN_EXCESS_KEPT_DELIVERY)) {
		check->request->refusal = TOO_MUCH_KEPT;
		return ERR_FULL;
	}
	check->target =
		mail_delivery_target(flow->node->settings, txn, &mailbox);
	check->group = mailbox.group;
	return ERR_NONE;
}

static struct flow_next read_usage(struct flow *flow)
{
	struct check *check = flow->owner;
	const struct mailgroup_target *target = &check->target;
	const struct mailgroup_read_usage root = { &target->root, 1 };
	enum err err = flow_read(flow, 0, find_limits);

	if (err || (target->quota_octets == 0 && target->quota_messages == 0))
		return flow_end(flow, err);
	return usage_sum_await(flow, &check->usage, check->group, &root,
			       COMPARE);
}

static struct flow_next compare(struct flow *flow)
{
	struct check *check = flow->owner;
	uint64_t size_max = flow->node->settings->message_max;
	uint64_t size = check->request->size;
	struct mailgroup_usage usage;
	enum err err = usage_sum_result(&check->usage, &usage);

	if (err)
		return flow_end(flow, err);
	/* Larger sizes would let a client measure any user's free space. */
	if (size > size_max)
		size = size_max;
	usage.octets += size > MESSAGE_MIN ? size : MESSAGE_MIN;
	usage.messages++;
	err = mailgroup_usage_check(&check->target, usage);
	if (err == ERR_OVERQUOTA)
		check->bounce = BOUNCE_OVER_QUOTA;
	return flow_end(flow, err);
}

static const struct flow_step steps[] = {
	[JUDGE_LOGIN] = { "judge the login", judge_login,
			  THEN(COUNT, CHECK_DOMAIN) },
	[COUNT] = { "count the recipient", count_recipient, THEN(CHECK_DOMAIN),
		    TAKES_ERRORS },
	[CHECK_DOMAIN] = { "check the domain", check_domain, THEN(FIND_USERS),
			   TAKES_ERRORS },
	[FIND_USERS] = { "find the users", find_users, THEN(READ_USAGE) },
	[READ_USAGE] = { "read the usage", read_usage, THEN(COMPARE) },
	[COMPARE] = { "compare it with the quota", compare, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a policy request", steps);

static const char *refusal_of(const struct node *node)
{
	const struct settings *settings = node->settings;

	if (!majority_agrees_now(node, settings, CONFIG_REPLIES))
		return "452 4.2.2 Mailbox is full";
	if (settings->quota.policy_reply)
		return settings->quota.policy_reply;
	return settings->lmtp_bounce_over_quota ? "552 5.2.2 Mailbox is full"
						: "452 4.2.2 Mailbox is full";
}

static void log_answer(const struct check *check)
{
	struct log_event event;

	client_event(&check->dialog->head.client, "policy", &event);
	log_event_str(&event, "result",
		      check->request->refusal ? "refused" : "unchecked");
	if (check->request->login.len > 0)
		log_event_text(&event, "user", check->request->login);
	log_event_text(&event, "to", check->request->recipient);
	log_event_number(&event, "size", check->request->size);
	log_event_str(&event, "reason",
		      check->flow.err == ERR_DENIED && check->request->refusal
			      ? check->request->refusal
			      : err_text(check->flow.err));
	log_event_text(&event, "sender", check->request->sender);
	log_event_write(&event, LOG_LEVEL_INFO);
}

static void answer(struct flow *flow)
{
	struct check *check = flow->owner;

	if (check->bounce && flow->err == ERR_OVERQUOTA)
		check->request->refusal = refusal_of(flow->node);
	/* The sending limit is logged once, when it is reached. */
	if (flow->err && flow->err != ERR_NOTFOUND && flow->err != ERR_LIMIT)
		log_answer(check);
	dialog_answer(check->dialog, check->request);
	usage_sum_fini(&check->usage);
	arena_fini(&check->arena);
	mem_free(check);
}

static void ask(void *owner, void *request)
{
	struct check *check = mem_zalloc(1, sizeof(*check));
	struct dialog *dialog = &((struct mta_link *)owner)->dialog;

	check->dialog = dialog;
	check->request = request;
	flow_init(&check->flow, dialog->head.loop->node, dialog->head.loop->io,
		  check);
	flow_start(&check->flow, &table, answer);
}

static struct mta_session *open_session(struct mta_link *link, uint64_t now_ms)
{
	return policy_session_new(
		link->dialog.head.loop->node->settings->idle_timeout_ms, ask,
		link, now_ms);
}

static const struct mta_service service = {
	.protocol = "policy",
	.size = sizeof(struct mta_link),
	.open = open_session,
};

void mta_policy_accept(struct server_loop *loop, struct io_accepted *accepted,
		       struct io_tls *tls)
{
	mta_service_accept(&service, loop, accepted, tls);
}
