/*
 * Any bytes from an old server to the reader of a view. Each ACL response among
 * them is also translated as Dovecot's or Courier's, which must give a valid
 * ACL.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "server/migration/migrate/compare/courier_acl.h"
#include "server/migration/migrate/compare/dovecot_acl.h"
#include "server/migration/migrate/compare/old_view.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct fake {
	struct pull_port port;
	bool done;
};

static void pass_done(struct pull_port *port, const char *error unused_arg)
{
	container_of(port, struct fake, port)->done = true;
}

static void translate(struct slice line)
{
	struct imap_response response;
	struct source_acl acl = { 0 };
	struct arena arena = { 0 };
	struct imap_acl_data data;

	if (imap_response_split(slice_trim(line), &response) &&
	    imap_response_is(&response, "ACL") &&
	    imap_response_acl(&response, &arena, false, &data))
		dovecot_acl_translate(&acl, &data, SLICE_LIT("jane"),
				      SLICE_NONE);
	if (imap_response_split(slice_trim(line), &response) &&
	    courier_acl_parse(&response, &arena, &data))
		courier_acl_translate(&acl, &data);
	MUST(acl_check(buf_slice(&acl.text)) == ERR_NONE);
	source_acl_fini(&acl);
	arena_fini(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct pull_config config = { .top = SLICE_LIT("user.jane"),
				      .user = SLICE_LIT("jane"),
				      .dry_run = true };
	struct old_view *view = old_view_new(config.user);
	struct fake fake = { .port.pass_done = pass_done };
	struct slice text = slice_of(data, size);
	struct pull *pull;

	namespace_init(&config.view, config.user);
	pull = pull_new(&config, &fake.port);
	pull_connected(pull, SLICE_LIT("NAMESPACE ACL RIGHTS=texk QUOTA"));
	buf_add_slice(&view->expected, SLICE_LIT("user.john.Team\0news\0"));
	view->with_quota = true;
	view->with_messages = true;
	view->with_hidden = true;
	old_view_read(view, pull);
	while (text.len > 0 && !fake.done) {
		struct slice line =
			slice_first(text, slice_find(text, '\n') + 1);

		text = slice_from(text, line.len);
		translate(line);
		MUST(pull_feed(pull, line) == line.len);
	}
	TREE_FOREACH (&view->by_name, it)
		MUST(old_folder_by_name(it)->name.text.len > 0);
	pull_free(&pull);
	old_view_free(&view);
	return 0;
}
