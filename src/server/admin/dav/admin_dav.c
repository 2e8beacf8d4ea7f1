/*
 * `murderctl calendar` and `murderctl addressbook`: list, create, delete, share
 * and unshare. They make the same requests as a DAV session.
 */
#include "server/admin/dav/admin_dav.h"

#include "cluster/directory/mailboxes/collection.h"
#include "dav/xml_write.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_arg.h"
#include "server/admin/admin_command.h"
#include "server/admin/admin_preview.h"
#include "server/admin/accounts/admin_bind.h"

#define CALENDAR_COLOR "{http://apple.com/ns/ical/}calendar-color"

#define UNUSED_RIGHTS ((uint32_t)(DAV_RIGHT_SEEN | DAV_RIGHT_EXPUNGE))

static const struct {
	const char *word;
	uint32_t rights;
} levels[] = {
	{ "free-busy", DAV_RIGHT_LOOKUP },
	{ "read", DAV_SHARE_READ },
	{ "write", DAV_SHARE_WRITE },
	{ "admin", DAV_SHARE_WRITE | DAV_RIGHT_ADMIN },
};

struct collection_call {
	struct admin_dav dav;
	json_t *items;
};

static const char *noun_of(enum dav_kind kind)
{
	return kind == DAV_CALENDAR ? "calendar" : "address book";
}

/* From the name of the command, or else from the argument "kind". */
static enum dav_kind kind_of(const struct admin_call *call)
{
	struct slice name = slice_str(call->command->name);
	struct slice noun = slice_cut(&name, '.');

	if (!admin_is_choice("calendar addressbook", noun))
		noun = admin_text_or_none(call, "kind");
	return slice_eq(noun, SLICE_LIT("addressbook")) ? DAV_ADDRESSBOOK
							: DAV_CALENDAR;
}

/* ---- shared with admin_dav_data.c ---- */

static bool is_plain(struct slice text)
{
	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] < ' ' || text.data[i] == 0x7f)
			return false;
	}
	return true;
}

static bool is_name(struct slice text)
{
	return text.len > 0 && is_plain(text) &&
	       slice_find(text, '/') == text.len;
}

void *admin_dav_begin(struct admin_call *call, size_t size, const char *verb,
		      bool named)
{
	uint64_t user_id = field_number(call->args, "as_user_id");
	struct dav_place place = { .kind = kind_of(call) };
	struct admin_dav *dav;

	if (!admin_text(call, "user", &place.owner) ||
	    (named && !admin_text(call, "name", &place.name)))
		return NULL;
	if (!is_name(place.owner) || (named && !is_name(place.name))) {
		admin_fail(
			call, ERR_INVALID,
			"the name of a user or %s cannot be empty or contain "
			"\"/\" or a control character",
			noun_of(place.kind));
		return NULL;
	}
	dav = admin_new_state(call, size, admin_dav_fini);
	dav->caller = (struct dav_caller){ .node = call->node,
					   .loop = call->node->main,
					   .user = place.owner,
					   .user_id = user_id,
					   .admin = user_id == 0 };
	dav->place = place;
	dav->verb = verb;
	return dav;
}

void admin_dav_fini(struct admin_call *call)
{
	struct admin_dav *dav = call->state;

	arena_fini(&dav->arena);
}

void *admin_dav_ask(struct admin_call *call, enum dav_ask_kind kind,
		    size_t size)
{
	struct admin_dav *dav = call->state;

	dav->ask = arena_zalloc(&dav->arena, 1, size);
	dav->ask->kind = kind;
	dav->ask->arena = &dav->arena;
	dav->ask->place = dav->place;
	return dav->ask;
}

static void answered(void *owner)
{
	struct admin_call *call = owner;
	struct admin_dav *dav = call->state;

	dav->next(call);
}

void admin_dav_run(struct admin_call *call, admin_step *next)
{
	struct admin_dav *dav = call->state;

	dav->next = next;
	dav_op_begin(&dav->caller, dav->ask, answered, call);
}

static const char *reason_of(const struct dav_ask *ask)
{
	if (ask->refusal == DAV_REFUSED_PRINCIPAL)
		return "no such user or group; a group is written group:NAME";
	if (ask->why != NULL)
		return ask->why;
	if (ask->err == ERR_NOTFOUND || ask->err == ERR_AUTH)
		return ask->place.name.len == 0 || ask->kind == DAV_ASK_CREATE
			       ? "no such user"
			       : "it or the user does not exist";
	return err_text(ask->err);
}

bool admin_dav_failed(struct admin_call *call, const struct dav_ask *ask)
{
	const struct admin_dav *dav = call->state;
	bool writes = ask->kind >= DAV_ASK_PUT;
	struct buf *text = admin_buf(call);

	if (ask->err == ERR_NONE)
		return false;
	buf_printf(text, "cannot %s the %s", dav->verb,
		   noun_of(dav->place.kind));
	if (dav->place.name.len > 0)
		buf_printf(text, " \"%.*s\"", SLICE_FMT(dav->place.name));
	else
		buf_add_octet(text, 's');
	buf_printf(text, " of %.*s: %s", SLICE_FMT(dav->place.owner),
		   reason_of(ask));
	if (writes && err_outcome(ask->err) == OUTCOME_UNKNOWN) {
		admin_outcome_unknown(call);
		buf_add_str(text, "; whether it was done is unknown");
	}
	admin_fail(call, ask->err, "%s", buf_cstr(text));
	return true;
}

void admin_dav_finish(struct admin_call *call)
{
	struct admin_dav *dav = call->state;

	if (!admin_dav_failed(call, dav->ask))
		admin_ok(call, NULL);
}

static void find_for_preview(struct admin_call *call)
{
	const struct admin_dav *dav = call->state;
	const struct dav_ask missing = { .place = dav->place,
					 .err = ERR_NOTFOUND };
	struct directory_mailbox mailbox;
	struct directory_user owner;
	struct buf *name = admin_buf(call);

	if (user_names_resolve(call->node->settings, call->txn,
			       dav->place.owner, &owner))
		collection_add_mailbox(owner.name,
				       dav->place.kind == DAV_CALENDAR
					       ? NAMES_CALENDAR
					       : NAMES_ADDRESSBOOK,
				       dav->place.name, name);
	if (name->len == 0 ||
	    !directory_mailbox_find(call->txn, buf_slice(name), &mailbox) ||
	    !directory_is_live(&mailbox)) {
		(void)admin_dav_failed(call, &missing);
		return;
	}
	dav->describe(call, &mailbox);
	admin_preview_end(call);
}

void admin_dav_preview(struct admin_call *call,
		       admin_dav_describe_change *describe)
{
	((struct admin_dav *)call->state)->describe = describe;
	admin_read_directory(call, find_for_preview);
}

/* ---- stored properties are XML content ---- */

static struct slice to_xml(struct arena *arena, struct slice text)
{
	struct buf xml = { 0 };

	xml_add_text(text, &xml);
	text = arena_slice(arena, buf_slice(&xml));
	buf_fini(&xml);
	return text;
}

static json_t *property_text(const struct dav_collection *c, const char *name)
{
	struct slice xml = SLICE_NONE;
	struct buf text = { 0 };
	json_t *string;

	for (size_t i = 0; i < c->property_count; i++) {
		if (slice_eq(c->properties[i].name, slice_str(name)))
			xml = c->properties[i].value;
	}
	xml_unescape(xml, &text);
	string = admin_string(slice_str(buf_cstr(&text)));
	buf_fini(&text);
	return string;
}

/* ---- list ---- */

static bool is_owners(const struct dav_collection *c, const struct dav_ace *ace)
{
	return !ace->negative && slice_eq(ace->identifier, c->place.owner);
}

static const char *level_of(const struct dav_ace *ace)
{
	if (ace->negative)
		return "denied";
	for (size_t i = 0; i < sizeof(levels) / sizeof(*levels); i++) {
		if (((ace->rights ^ levels[i].rights) & ~UNUSED_RIGHTS) == 0)
			return levels[i].word;
	}
	return "custom";
}

static json_t *describe(const struct dav_collection *c)
{
	json_t *shares = json_array();

	for (size_t i = 0; i < c->ace_count; i++) {
		if (!is_owners(c, &c->acl[i]))
			field_append(shares,
				     FIELDS("with", c->acl[i].identifier,
					    "access", level_of(&c->acl[i])));
	}
	return FIELDS("name", c->place.name, "title",
		      property_text(c, DAV_DISPLAYNAME), "color",
		      property_text(c, CALENDAR_COLOR), "shares", shares,
		      "published", c->is_published);
}

/* A user's own list also has what others share. */
static void add_listed(struct collection_call *state,
		       const struct dav_collection *c)
{
	const struct dav_caller *caller = &state->dav.caller;
	const struct dav_ace own = { .rights = c->rights };

	if (caller->admin || slice_eq(c->place.owner, caller->user))
		field_append(state->items, describe(c));
	else if (c->rights & DAV_RIGHT_READ)
		field_append(state->items,
			     FIELDS("owner", c->place.owner, "name",
				    c->place.name, "title",
				    property_text(c, DAV_DISPLAYNAME), "access",
				    level_of(&own), "left", c->is_left));
}

static void listed(struct admin_call *call)
{
	struct collection_call *state = call->state;
	const struct dav_ask_home *home = (const void *)state->dav.ask;
	struct dav_ask_home *next;

	if (admin_dav_failed(call, &home->ask))
		return;
	for (size_t i = 0; i < home->count; i++)
		add_listed(state, &home->collections[i]);
	if (!home->more) {
		admin_ok(call,
			 FIELDS("collections", json_incref(state->items)));
		return;
	}
	next = admin_dav_ask(call, DAV_ASK_HOME, sizeof(*next));
	next->cursor = home->cursor;
	admin_dav_run(call, listed);
}

void admin_dav_list(struct admin_call *call)
{
	struct collection_call *state =
		admin_dav_begin(call, sizeof(*state), "list", false);

	if (state == NULL)
		return;
	state->items = admin_keep(call, json_array());
	admin_dav_ask(call, DAV_ASK_HOME, sizeof(struct dav_ask_home));
	admin_dav_run(call, listed);
}

/* ---- create and delete ---- */

static bool is_color(struct slice text)
{
	return (text.len == 7 || text.len == 9) && text.data[0] == '#' &&
	       strspn((const char *)text.data + 1, "0123456789abcdefABCDEF") ==
		       text.len - 1;
}

static void send_create(struct admin_call *call)
{
	struct slice title = admin_text_or_none(call, "title");
	struct slice color = admin_text_or_none(call, "color");
	struct dav_ask_properties *ask =
		admin_dav_ask(call, DAV_ASK_CREATE, sizeof(*ask));
	struct dav_property *properties =
		arena_zalloc(ask->ask.arena, 2, sizeof(*properties));

	if (title.len == 0 || !is_plain(title))
		title = ask->ask.place.name;
	properties[ask->count].name = SLICE_LIT(DAV_DISPLAYNAME);
	properties[ask->count++].value = to_xml(ask->ask.arena, title);
	if (is_color(color)) {
		properties[ask->count].name = SLICE_LIT(CALENDAR_COLOR);
		properties[ask->count++].value = color;
	}
	ask->properties = properties;
	admin_dav_run(call, admin_dav_finish);
}

void admin_dav_create(struct admin_call *call)
{
	struct slice color = admin_text_or_none(call, "color");

	if (color.data != NULL && !is_color(color))
		admin_fail(call, ERR_INVALID,
			   "--color takes a value such as "
			   "#3a87ad");
	else if (!is_plain(admin_text_or_none(call, "title")))
		admin_fail(call, ERR_INVALID,
			   "--title has a control character");
	else if (admin_dav_begin(call, sizeof(struct admin_dav), "create",
				 true) != NULL)
		send_create(call);
}

static void create_if_missing(struct admin_call *call)
{
	struct admin_dav *dav = call->state;

	if (dav->ask->err == ERR_NOTFOUND)
		send_create(call);
	else
		admin_dav_finish(call);
}

static void find_collection(struct admin_call *call)
{
	admin_dav_ask(call, DAV_ASK_COLLECTION,
		      sizeof(struct dav_ask_collection));
	admin_dav_run(call, create_if_missing);
}

static void bind_owner(struct admin_call *call)
{
	admin_bind_before_data(call, admin_text_or_none(call, "user"),
			       find_collection);
}

/* For imports. A title or color from a file that is not valid is ignored. */
void admin_dav_prepare(struct admin_call *call)
{
	if (admin_dav_begin(call, sizeof(struct admin_dav), "import into",
			    true) == NULL)
		return;
	admin_read_index(call, bind_owner);
}

static void describe_deletion(struct admin_call *call,
			      const struct directory_mailbox *mailbox)
{
	const struct admin_dav *dav = call->state;

	admin_would_delete(call, "delete the %s \"%.*s\" of %.*s",
			   noun_of(dav->place.kind), SLICE_FMT(dav->place.name),
			   SLICE_FMT(dav->place.owner));
	admin_preview_collection(call, mailbox->group, mailbox->id);
}

void admin_dav_delete(struct admin_call *call)
{
	if (admin_dav_begin(call, sizeof(struct admin_dav), "delete", true) ==
	    NULL)
		return;
	if (admin_is_preview(call)) {
		admin_dav_preview(call, describe_deletion);
		return;
	}
	admin_dav_ask(call, DAV_ASK_DESTROY, sizeof(struct dav_ask));
	admin_dav_run(call, admin_dav_finish);
}

/* ---- shares and delegates ---- */

/* Without a name, the rights are those in all calendars. */
static void set_rights(struct admin_call *call, bool named, uint32_t rights)
{
	struct dav_ask_set_acl *ask;
	struct dav_ace *ace;

	if (!admin_dav_begin(call, sizeof(struct admin_dav),
			     rights != 0 ? "share" : "unshare", named))
		return;
	ask = admin_dav_ask(call, DAV_ASK_SET_ACL, sizeof(*ask));
	ace = ARENA_NEW(ask->ask.arena, struct dav_ace);
	ace->identifier = admin_text_or_none(call, "identifier");
	ace->rights = rights;
	ask->acl = ace;
	ask->count = 1;
	ask->edits = true;
	admin_dav_run(call, admin_dav_finish);
}

void admin_dav_share(struct admin_call *call)
{
	struct slice word = admin_text_or_none(call, "rights");
	enum dav_kind kind = kind_of(call);

	for (size_t i = kind == DAV_CALENDAR ? 0 : 1;
	     i < sizeof(levels) / sizeof(*levels); i++) {
		if (slice_eq_nocase(word, slice_str(levels[i].word))) {
			set_rights(call, true, levels[i].rights);
			return;
		}
	}
	admin_fail(call, ERR_INVALID,
		   "the access must be %sread, write or admin, not \"%.*s\"",
		   kind == DAV_CALENDAR ? "free-busy, " : "", SLICE_FMT(word));
}

void admin_dav_unshare(struct admin_call *call)
{
	set_rights(call, true, 0);
}

void admin_calendar_delegate(struct admin_call *call)
{
	struct slice word = admin_text_or_none(call, "rights");

	if (slice_eq_nocase(word, SLICE_LIT("read")))
		set_rights(call, false, DAV_SHARE_READ);
	else if (slice_eq_nocase(word, SLICE_LIT("write")))
		set_rights(call, false, DAV_SHARE_WRITE);
	else
		admin_fail(call, ERR_INVALID,
			   "the access must be read or write, not \"%.*s\"",
			   SLICE_FMT(word));
}

void admin_calendar_undelegate(struct admin_call *call)
{
	set_rights(call, false, 0);
}
