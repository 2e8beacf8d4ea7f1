/*
 * The address book of a domain's users (users_book.h).
 */
#include "server/protocols/dav/sharing/users_book.h"

#include <inttypes.h>

#include "base/text/letter_case.h"
#include "cluster/access/domain_inboxes.h"
#include "cluster/directory/accounts/guest.h"
#include "cluster/directory/accounts/profile.h"
#include "dav/xml_write.h"
#include "io/clock.h"
#include "node/settings/user_names.h"
#include "server/core/conn/loop.h"
#include "server/accounts/login/login_address.h"
#include "vobject/user_card.h"

#define EXTENSION ".vcf"

/* A loop keeps the ctag of a domain with more than a page of users so long. */
#define TAG_KEEP_MS 60000

static struct slice domain_of(const struct dav_op *op, struct slice user)
{
	struct slice local;
	struct slice domain;

	names_split_user(user, &local, &domain);
	return domain.len > 0 ? domain
			      : user_names_default_domain(op->node->settings);
}

/* Guests have only their provider's domain in common. */
bool users_book_exists(const struct dav_op *op, struct store_txn *txn)
{
	return op->ask->place.kind == DAV_ADDRESSBOOK && op->found.is_own &&
	       op->caller->link && op->node->settings->users_addressbook &&
	       !guest_is_user(txn, op->found.owner);
}

struct dav_collection users_book_describe(struct dav_op *op)
{
	struct dav_property *title = ARENA_NEW(op->arena, struct dav_property);
	struct slice domain = domain_of(op, op->found.owner);
	struct buf text = { 0 };

	buf_add_str(&text, domain.len > 0 ? "Users of " : "Users");
	xml_add_text(domain, &text);
	title->name = SLICE_LIT(DAV_DISPLAYNAME);
	title->value = arena_take(op->arena, &text);
	return (struct dav_collection){
		.place = { DAV_ADDRESSBOOK, op->found.owner,
			   SLICE_LIT(DAV_USERS_BOOK) },
		.rights = DAV_SHARE_READ,
		.properties = title,
		.property_count = 1,
	};
}

/* ---- cards ---- */

/* Replaces `card`. False: the book has no user with this stored name. */
static bool make_card(const struct dav_op *op, struct store_txn *txn,
		      struct slice name, struct buf *card)
{
	struct user_card fields = { .domain = domain_of(op, name) };
	struct directory_mailbox inbox;
	struct directory_user user;
	struct profile profile;
	struct slice domain;

	if (names_check_user(name) ||
	    !letter_case_eq(fields.domain, domain_of(op, op->found.owner)) ||
	    !directory_user_find(txn, name, &user) ||
	    !account_is_able(txn, &user, ACCOUNT_IS_SHOWN))
		return false;
	buf_clear(card);
	names_add_inbox(name, card);
	if (!directory_mailbox_find(txn, buf_slice(card), &inbox))
		return false;
	(void)profile_find(txn, user.id, &profile);
	names_split_user(name, &fields.local, &domain);
	fields.uid = name;
	fields.full_name = profile.full_name;
	buf_clear(card);
	user_card_write(&fields, card);
	return true;
}

/* The next users after the INBOX `*after`, which moves on. Returns how many. */
static size_t next_users(struct dav_op *op, struct store_txn *txn,
			 struct slice *after,
			 struct slice inboxes_r[DAV_PAGE_COUNT])
{
	const struct domain_inboxes search = {
		.domain = domain_of(op, op->found.owner),
		.default_domain = user_names_default_domain(op->node->settings),
		.after = *after,
		.max = DAV_PAGE_COUNT,
	};
	size_t count = domain_inboxes_find(txn, &search, inboxes_r);

	if (count > 0)
		*after = arena_slice(op->arena, inboxes_r[count - 1]);
	return count;
}

static struct slice owner_of(struct slice inbox, struct buf *name)
{
	buf_clear(name);
	(void)names_add_owner(inbox, name);
	return buf_slice(name);
}

/* ---- the ctag ---- */

void users_book_tag_advance(struct dav_op *op, struct store_txn *txn,
			    struct users_book_tag *tag)
{
	struct slice inboxes[DAV_PAGE_COUNT];
	size_t count = next_users(op, txn, &tag->after, inboxes);
	struct buf name = { 0 };
	struct buf card = { 0 };

	for (size_t i = 0; i < count; i++)
		if (make_card(op, txn, owner_of(inboxes[i], &name), &card))
			tag->digest ^= xxh3(buf_slice(&card));
	tag->users += count;
	tag->is_complete = count < DAV_PAGE_COUNT;
	buf_fini(&name);
	buf_fini(&card);
}

/* All users of a domain poll it, which would cost the square of their number.
 */
struct slice users_book_tag_get(struct dav_op *op,
				const struct users_book_tag *tag)
{
	const struct server_link *link = op->caller->link;
	struct users_book_slot *slot;
	uint64_t domain = xxh3(domain_of(op, op->found.owner));
	uint64_t now_ms = clock_mono_ms(io_clock());

	slot = &link->loop->users_books[domain % USERS_BOOK_TAGS];
	if (tag->is_complete && tag->users > DAV_PAGE_COUNT)
		*slot = (struct users_book_slot){ domain, tag->digest,
						  now_ms + TAG_KEEP_MS };
	if (!tag->is_complete &&
	    (slot->domain != domain || now_ms >= slot->until_ms))
		return SLICE_NONE;
	return slice_str(
		arena_printf(op->arena, "data:,users-%016" PRIx64,
			     tag->is_complete ? tag->digest : slot->digest));
}

/* ---- GET and LIST ---- */

struct reading {
	struct dav_op *op;
	struct store_txn *txn;
	struct dav_page *page;
	const struct vobject_filter *filter;
	struct vobject_query *query;
	struct buf card;
	struct buf selected;
};

/* Fills in all but the name. False: no such card matches. */
static bool read_card(struct reading *r, struct slice user,
		      struct dav_resource *to)
{
	struct arena *arena = r->op->arena;
	bool matches = make_card(r->op, r->txn, user, &r->card);
	struct slice data = buf_slice(&r->card);
	struct sha256 hash;

	if (matches && r->filter)
		to->data_err =
			vobject_match(r->query, r->filter, data, &matches);
	if (!matches && !to->data_err)
		return false;
	sha256(data, &hash);
	to->uid = arena_slice(arena, user);
	to->etag = dav_etag_of(arena, &hash);
	to->size = data.len;
	if (!r->page->with_data || to->data_err)
		return true;
	if (r->page->select) {
		buf_clear(&r->selected);
		to->data_err = vobject_render(r->query, r->page->select, data,
					      &r->selected);
		data = buf_slice(&r->selected);
	}
	to->data = arena_slice(arena, data);
	return true;
}

static void begin_page(struct reading *r, struct dav_page *page,
		       const struct vobject_filter *filter, size_t max)
{
	r->page = page;
	r->filter = filter;
	page->count = 0;
	page->resources =
		arena_zalloc(r->op->arena, max + 1, sizeof(*page->resources));
}

static void read_named(struct reading *r, struct dav_ask_get *ask)
{
	begin_page(r, &ask->page, ask->filter, ask->count);
	for (size_t i = 0; i < ask->count; i++) {
		struct dav_resource *to =
			&ask->page.resources[ask->page.count++];
		struct slice name = ask->names[i];

		to->name = arena_slice(r->op->arena, name);
		to->missing =
			!slice_has_suffix(name, SLICE_LIT(EXTENSION)) ||
			!read_card(
				r,
				slice_first(name, name.len - strlen(EXTENSION)),
				to);
	}
}

static void read_list(struct reading *r, struct dav_ask_list *ask)
{
	struct slice inboxes[DAV_PAGE_COUNT];
	size_t count = next_users(r->op, r->txn, &ask->cursor, inboxes);
	struct buf name = { 0 };

	begin_page(r, &ask->page, ask->filter, count);
	ask->page.more = count == DAV_PAGE_COUNT;
	for (size_t i = 0; i < count; i++) {
		struct dav_resource *to = &ask->page.resources[ask->page.count];

		if (!read_card(r, owner_of(inboxes[i], &name), to))
			continue;
		buf_add_str(&name, EXTENSION);
		to->name = arena_slice(r->op->arena, buf_slice(&name));
		ask->page.count++;
	}
	buf_fini(&name);
}

static enum err read_page(struct flow *flow, struct store_txn *txn)
{
	struct dav_op *op = flow->owner;
	struct reading r = { .op = op,
			     .txn = txn,
			     .query = vobject_query_new(SLICE_NONE) };

	if (op->ask->kind == DAV_ASK_GET)
		read_named(&r, DAV_ASK_OF(op, get));
	else
		read_list(&r, DAV_ASK_OF(op, list));
	vobject_query_free(&r.query);
	buf_fini(&r.card);
	buf_fini(&r.selected);
	return ERR_NONE;
}

static struct flow_next make_cards(struct flow *flow)
{
	return dav_op_read_on_worker(flow->owner, read_page, FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "make the cards", make_cards, THEN_END },
};

static const struct flow_table table =
	FLOW_TABLE("the users' address book", steps);

static enum err look(struct dav_op *op, struct store_txn *txn)
{
	if (!users_book_exists(op, txn) || op->ask->deleted)
		return ERR_NOTFOUND;
	if (op->ask->kind == DAV_ASK_GET || op->ask->kind == DAV_ASK_LIST)
		return ERR_NONE;
	return dav_op_refuse(op, ERR_DENIED, DAV_REFUSED_NONE,
			     "The address book of users is read-only.");
}

const struct dav_op_kind dav_op_users_book = {
	.size = sizeof(struct dav_op),
	.look = look,
	.table = &table,
};
