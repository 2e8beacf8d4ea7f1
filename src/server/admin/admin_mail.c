/*
 * Reading a mail group for an admin call (admin_mail.h).
 */
#include "server/admin/admin_mail.h"

void admin_mail_fini(struct admin_mail *mail)
{
	query_fini(&mail->query);
	json_decref(mail->answer);
}

void admin_mail_encode(json_t *value, struct buf *out)
{
	field_dump(value, out);
	json_decref(value);
}

static void answered(struct query *query)
{
	struct admin_mail *mail = container_of(query, struct admin_mail, query);

	if (query->err) {
		flow_resume(query->owner, query->err);
		return;
	}
	json_decref(mail->answer);
	mail->answer = json_loadb((const char *)query->answer.data,
				  query->answer.len, JSON_ALLOW_NUL, NULL);
	flow_resume(query->owner, mail->answer ? ERR_NONE : ERR_SYNTAX);
}

struct flow_next admin_mail_read(struct flow *flow, struct admin_mail *mail,
				 uint32_t group, json_t *request, unsigned next)
{
	buf_clear(&mail->query.request);
	if (request)
		admin_mail_encode(request, &mail->query.request);
	if (flow->node->stopping || admin_is_gone(flow->owner))
		return flow_check(flow, ERR_UNAVAILABLE, next);
	mail->query.node = flow->node;
	mail->query.home = flow->home;
	mail->query.owner = flow;
	mail->query.group = group;
	query_start(&mail->query, answered);
	return flow_wait(next);
}

enum err admin_mail_locate(struct store_txn *directory, uint64_t mailbox,
			   uint32_t *group_r)
{
	struct directory_mailbox found;

	if (!directory_mailbox_find_id(directory, mailbox, &found) ||
	    found.group == 0)
		return ERR_GONE;
	*group_r = found.group;
	return ERR_NONE;
}
