/*
 * Makes links (PUBLISH), and checks them (published.h).
 */
#include "server/protocols/dav/sharing/published.h"

#include <inttypes.h>

#include "base/text/base64.h"
#include "base/mem.h"
#include "base/random.h"
#include "cluster/directory/mailboxes/calendar_link.h"
#include "server/core/conn/dialog.h"
#include "server/core/conn/dialog_limits.h"
#include "server/protocols/dav/sharing/shares.h"
#include "server/accounts/login/login_profile.h"

#define READERS_BIT (1ULL << 61) /* no user's id has it */

/* ---- PUBLISH ---- */

static enum err publish_look(struct dav_op *op, struct store_txn *txn)
{
	enum err err = dav_op_find(op, txn, ACTION_READ);

	if (err)
		return err;
	if (!permit_allows(&op->found.permit, ACTION_OWN_COLLECTIONS) ||
	    op->ask->place.kind != DAV_CALENDAR ||
	    slice_has_suffix(op->found.name, SLICE_LIT("/")))
		return ERR_DENIED;
	if (!DAV_ASK_OF(op, publish)->revokes &&
	    !op->node->settings->calendar_links)
		return dav_op_refuse(
			op, ERR_INVALID, DAV_REFUSED_NONE,
			"links are turned off by the setting dav.links");
	return ERR_NONE;
}

/* Returns the link, and appends the value of its annotation. */
static struct slice make_link(struct dav_op *op, struct buf *value)
{
	uint64_t mailbox = op->found.target.mailbox;
	uint8_t bytes[PUBLISHED_SECRET_SIZE];
	struct buf secret = { 0 };
	struct sha256 hash;
	const char *path;

	random_secure()->fill(random_secure(), bytes, sizeof(bytes));
	hex_encode(slice_of(bytes, sizeof(bytes)), &secret);
	sha256(buf_slice(&secret), &hash);
	pack_u64(value, mailbox);
	buf_add_slice(value, sha256_slice(&hash));
	path = arena_printf(op->arena, DAV_PUBLISHED "%" PRIu64 ".ics?key=%s",
			    mailbox, buf_cstr(&secret));
	secret_fini(&secret);
	return slice_str(path);
}

static struct flow_next store_link(struct flow *flow)
{
	struct dav_op *op = flow->owner;
	struct dav_ask_publish *ask = DAV_ASK_OF(op, publish);
	struct annotation_change change = { .removes = ask->revokes,
					    .name = SLICE_LIT(CALENDAR_LINK) };
	struct buf value = { 0 };
	struct flow_next next;

	if (!ask->revokes)
		ask->path = make_link(op, &value);
	change.value = buf_slice(&value);
	next = shares_annotate(op, &change, FLOW_DONE);
	buf_fini(&value);
	return next;
}

static const struct flow_step publish_steps[] = {
	{ "store the link", store_link, THEN_END },
};

static const struct flow_table publish_table =
	FLOW_TABLE("publishing a calendar", publish_steps);

const struct dav_op_kind dav_op_publish = {
	.size = sizeof(struct dav_op),
	.look = publish_look,
	.table = &publish_table,
};

/* ---- readers ---- */

enum {
	CHECK_LINK,
	CHECK_OWNER
};

static enum err find_calendar(struct flow *flow, struct store_txn *txn)
{
	struct published_reader *reader = flow->owner;
	struct dav_place *place = &reader->login->published;
	struct directory_mailbox mailbox;
	struct directory_user owner;
	struct permit permit =
		permit_by_link(txn, reader->mailbox, &reader->hash);

	if (!permit_allows(&permit, ACTION_READ) ||
	    !directory_mailbox_find_id(txn, reader->mailbox, &mailbox) ||
	    names_collection_of(mailbox.name) != NAMES_CALENDAR)
		return ERR_NOTFOUND;
	*place = dav_place_of(&reader->arena, mailbox.name);
	if (!directory_user_find(txn, place->owner, &owner) ||
	    !account_is_able(txn, &owner, ACCOUNT_SENDS) ||
	    login_protocol_is_off(flow->node, txn, PROTOCOL_DAV, owner.name,
				  SLICE_NONE))
		return ERR_NOTFOUND;
	reader->share = owner.id | READERS_BIT;
	login_owner_set(&reader->owner, flow->node, txn, &owner);
	return ERR_NONE;
}

static struct flow_next check_link(struct flow *flow)
{
	struct published_reader *reader = flow->owner;

	reader->mailbox = reader->login->link.calendar;
	sha256(reader->login->link.secret, &reader->hash);
	if (reader->mailbox == 0 || !flow->node->settings->calendar_links)
		return flow_end(flow, ERR_NOTFOUND);
	return flow_read_directory(flow, find_calendar, CHECK_OWNER);
}

static struct flow_next check_owner(struct flow *flow)
{
	struct published_reader *reader = flow->owner;

	return login_owner_ask(&reader->owner, flow,
			       reader->dialog->head.loop->executor, FLOW_DONE);
}

static const struct flow_step check_steps[] = {
	[CHECK_LINK] = { "check the link", check_link, THEN(CHECK_OWNER) },
	[CHECK_OWNER] = { "ask the owner's source", check_owner, THEN_END },
};

static const struct flow_table check_table =
	FLOW_TABLE("a published calendar", check_steps);

static void checked(struct flow *flow)
{
	struct published_reader *reader = flow->owner;

	reader->login->http.err = flow->err;
	if (!flow->err && !dialog_limits_login(reader->dialog, reader->share))
		reader->login->http.err = ERR_UNAVAILABLE;
	dialog_answer(reader->dialog, NULL);
}

struct published_reader *published_reader_new(struct dialog *dialog,
					      struct dav_login *login)
{
	struct published_reader *reader = mem_zalloc(1, sizeof(*reader));
	struct server_loop *loop = dialog->head.loop;

	reader->dialog = dialog;
	reader->login = login;
	flow_init(&reader->flow, loop->node, loop->io, reader);
	flow_start(&reader->flow, &check_table, checked);
	return reader;
}

void published_reader_free(struct published_reader *reader)
{
	if (!reader)
		return;
	login_owner_fini(&reader->owner);
	arena_fini(&reader->arena);
	mem_free(reader);
}
