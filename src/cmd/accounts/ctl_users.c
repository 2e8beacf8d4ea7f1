/*
 * The results of `user show` and `explain` as text.
 */
#include <stdio.h>
#include <string.h>

#include "cmd/ctl.h"

static const char identity[] =
	"user:        {name}\n"
	"{if full_name}full name:   {full_name}\n{end}"
	"{if former_name}formerly:    {former_name}\n{end}"
	"state:       {?enabled|enabled|disabled: cannot log in or get mail}"
	"{?locked|, locked}{?dormant|, dormant}{?no_login|, logins are off}"
	"{?admin|, administrator}{?proxy|, proxy}{?migrating|, being "
	"migrated}\n"
	"{with hold}on hold:     since {date:since}, by {by}"
	"{if reason}: {reason}{end}\n"
	"held mail:   {if has:bytes}{size:bytes}{else}unknown{end} of "
	"{size:limit_bytes}\n{end}"
	"{if disabled_protocols}turned off:  {list:disabled_protocols}\n{end}"

	"password:    "
	"{if password=keys}SCRAM keys"
	"{elif password=learned}SCRAM keys, learned from a backend"
	"{elif password=hash}imported hash"
	"{else}none stored here{end}"
	"{if app_passwords}; "
	"{#app_passwords|application password|application passwords}{end}\n"
	"{if two_factor}two-factor:  on; "
	"{#recovery_codes|recovery code|recovery codes} left\n{end}"

	"{if source_state}source:      "
	"{if source_state=gone}gone"
	"{elif source_state=replaced}held, as the name may be another person's"
	"{else}held, as the user may now be {source_name}{end}"
	", since {if source_since}{date:source_since}{else}its restore{end}"
	"{?shares_hidden|; its shares are hidden}\n"
	"{elif binding=bound}source:      bound to the user's id\n"
	"{elif binding=reserved}source:      the user was gone; a later one is "
	"held\n{end}"

	"stored in:   "
	"{if local}mail group {#group} on {list:nodes}"
	"{elif backend}backend {backend}"
	"{elif has_account=false}no account yet; a login or a message creates "
	"it"
	"{else}a server that is not in `murderctl backend list`{end}\n"
	"{if aliases}aliases:     {list:aliases}\n{end}"
	"{if acl_groups}ACL groups:  {list:acl_groups}\n{end}"
	"{if forwards}forwards to: {list:forwards}\n{end}"
	"{if sends_as}sends as:    {list:sends_as}\n{end}"
	"{if senders}senders:     {list:senders}\n{end}"
	"{if admin_of}admin of:    {list:admin_of}\n{end}";

static const char usage[] =
	"mailboxes:   {#mailboxes}\n"
	"{if has:messages}"
	"messages:    {#messages}"
	"{if has:limit_messages} of {#limit_messages}{end}\n"
	"size:        {size:bytes}"
	"{if has:limit_bytes} of {size:limit_bytes}{end}\n"
	"{else}messages:    unknown: the mail group does not answer\n{end}";

static const char sending[] =
	"{if has:sent_this_hour}sent:        to "
	"{#sent_this_hour|recipient|recipients} this hour"
	"{if forwarded_this_hour}, and {#forwarded_this_hour} by rules{end}"
	"; {if has:send_limit}the limit is {#send_limit}{else}no "
	"limit{end}\n{end}";

void ctl_print_user(const json_t *result)
{
	ctl_show(result, identity);
	if (field_flag(result, "local"))
		ctl_show(result, usage);
	ctl_show(result, sending);
	ctl_show(result, "last login:  {if last_login}{date:last_login}"
			 "{else}none recorded{end}\n");
}

/* ---- explain ---- */

static const char verdict[] =
	"{if applies}{?negative|denied|granted}{else}ignored{end}: "
	"{if reason=name}names the user"
	"{elif reason=group}the user is a member"
	"{elif reason=anyone}includes the user"
	"{elif reason=owner}the user is the owner"
	"{elif reason=other_user}means somebody else"
	"{elif reason=not_member}the user is not a member"
	"{elif reason=no_group}there is no such group"
	"{elif reason=other_domain}the user is in another domain"
	"{else}{reason}{end}";

static const struct ctl_column entry_columns[] = {
	{ .text = "" },
	{ .width = -24, .text = "{?negative|-}{identifier}" },
	{ .width = -12, .text = "{rights}" },
	{ .text = verdict },
	{ 0 },
};

/* Rights that need no entry, as another row of that table. */
static void print_implied(const char *who, const char *rights)
{
	json_t *entry = FIELDS("identifier", who, "rights", rights, "applies",
			       json_true(), "reason", "whatever the ACL says");
	struct table table = { 0 };

	ctl_table_begin(&table, entry_columns);
	if (*rights)
		ctl_table_add(&table, entry_columns, entry);
	ctl_table_print(&table);
	json_decref(entry);
}

static void print_abilities(const char *label, const char *rights, bool held)
{
	static const char *const abilities[] = {
		"l list",
		"r read",
		"s mark as seen",
		"w set flags",
		"i add messages",
		"p post",
		"k create folders",
		"x delete the folder",
		"t delete messages",
		"e expunge",
		"a change the ACL",
	};
	size_t count = 0;

	for (size_t i = 0; i < ARRAY_LEN(abilities); i++) {
		if ((strchr(rights, abilities[i][0]) != NULL) != held)
			continue;
		printf("%s%s (%c)", count++ == 0 ? label : ", ",
		       abilities[i] + 2, abilities[i][0]);
	}
	if (count > 0)
		printf("\n");
}

static const char place[] =
	"\nmailbox:     {name}\n"
	"seen as:     {if folder}{folder}"
	"{else}nothing: this user's namespace lacks its domain{end}\n"
	"stored in:   "
	"{if has:group}mail group {#group} on {list:nodes}"
	"{elif backend}backend {backend}, which checks the rights again"
	"{else}{location}, which is not in `murderctl backend list`{end}\n"
	"{if quarantined}state:       in quarantine: no user sees it\n{end}"
	"ACL:{if !acl}         empty{end}\n";

static void print_mailbox(const json_t *mailbox)
{
	const char *rights = ctl_text(mailbox, "rights");

	ctl_show(mailbox, place);
	ctl_show_table(mailbox, "acl", entry_columns);
	print_implied("(owner)", ctl_text(mailbox, "owner_rights"));
	print_implied("(administrator)", ctl_text(mailbox, "admin_rights"));
	printf("rights:      %s\n", *rights ? rights : "none");
	print_abilities("may:         ", rights, true);
	if (*rights)
		print_abilities("may not:     ", rights, false);
}

void ctl_print_explanation(const json_t *result)
{
	const json_t *alias = json_object_get(result, "alias");
	const json_t *user = json_object_get(result, "user");
	const json_t *mailbox = json_object_get(result, "mailbox");

	if (alias)
		ctl_show(alias,
			 "alias:       {name}\n"
			 "{if users}delivers to: {list:users}\n{end}"
			 "{if outside}forwards to: {list:outside}\n{end}"
			 "{if folders}folders:     {list:folders}\n{end}"
			 "{if list}a list that takes mail from "
			 "{if posters}{list:posters}{else}nobody{end}\n{end}");
	else if (user)
		ctl_show(user, identity);
	else
		ctl_show(result,
			 "This cluster has no such user; logins and mail go "
			 "to backend {backend}.\n");
	if (mailbox)
		print_mailbox(mailbox);
}
