/*
 * Confirms the attendees of a duty with LDAP (job.h). A PUT takes
 * jane@example.org for the user jane, but another entry may have that address.
 */
#include "cluster/directory/people.h"
#include "node/core/user_names.h"
#include "server/dav/schedule/job.h"
#include "server/login/login_recipient.h"
#include "vobject/imip.h"

enum {
	ASK,
	JUDGE
};

/* A reply goes to the user who has sent the invitation. */
static bool needs_check(const struct job *job, size_t index)
{
	const struct parcel_message *message = &job->parcel.messages[index];

	return job->work.ready.data[index] && message->recipient.id != 0 &&
	       message->recipient.id != job->work.duty.sender.id &&
	       message->itip.method != ITIP_REPLY &&
	       imip_is_address(message->itip.to);
}

static void answered(void *owner, enum err err, struct slice users)
{
	struct job *job = owner;

	job->mail_users = arena_slice(&job->arena, users);
	flow_resume(&job->flow, err);
}

static struct flow_next ask(struct flow *flow)
{
	struct job *job = flow->owner;

	if (flow->node->settings->ldap.servers.count == 0)
		job->checked = job->parcel.count;
	while (job->checked < job->parcel.count &&
	       !needs_check(job, job->checked))
		job->checked++;
	if (job->checked == job->parcel.count ||
	    scheduler_is_stopped(job->scheduler))
		return flow_end(flow, ERR_NONE);
	login_recipient_explain(flow->node,
				job->parcel.messages[job->checked].itip.to,
				NULL, answered, job);
	return flow_wait(JUDGE);
}

static enum err find_recipient(struct flow *flow, struct store_txn *txn)
{
	const struct job *job = flow->owner;
	struct slice rest = job->mail_users, name;
	struct directory_user user;

	while (people_list_next(&rest, &name))
		if (user_names_resolve(flow->node->settings, txn, name,
				       &user) &&
		    user.id == job->parcel.messages[job->checked].recipient.id)
			return ERR_NONE;
	return ERR_DENIED;
}

/* An address that gets no mail is no other user's either. */
static struct flow_next judge(struct flow *flow)
{
	struct job *job = flow->owner;
	enum err err = flow->err;

	if (err == ERR_NOTFOUND || err == ERR_DISABLED)
		err = ERR_NONE;
	else if (err == ERR_LIMIT)
		err = ERR_DENIED;
	else if (!err && job->mail_users.len > 0)
		err = flow_read(flow, 0, find_recipient);
	if (err == ERR_DENIED)
		job_settle(job, job->checked, DUTY_NO_USER,
			   "LDAP gives this address to another user");
	else if (err)
		return flow_end(flow, ERR_NONE);
	job->checked++;
	return flow_go(flow, ASK);
}

static const struct flow_step steps[] = {
	[ASK] = { "ask who gets mail for an attendee", ask, THEN(JUDGE),
		  WAITS_LONG },
	[JUDGE] = { "compare the users", judge, THEN(ASK), TAKES_ERRORS },
};

const struct flow_table job_check_table = FLOW_TABLE("invitations", steps);
