/*
 * The options after a listen address (config_listen.h).
 */
#include "cmd/settings/config_listen.h"

#include <grp.h>
#include <pwd.h>
#include <string.h>

#include "base/mem.h"
#include "base/text/printable.h"

#define MODE_MAX 0777u
#define ENTRY_MAX (1u << 20) /* bytes of a user's or a group's entry */

static void refuse(struct buf *why, const char *what, struct slice value)
{
	buf_clear(why);
	buf_printf(why, "%s \"", what);
	printable_add(value, why);
	buf_add_octet(why, '"');
}

/* A name, or else a number. */
static bool find_id(struct slice text, bool is_group, uint32_t *id_r)
{
	char *name = mem_dup(text.data, text.len);
	char *entry = mem_alloc(ENTRY_MAX);
	struct passwd *user_found = NULL;
	struct group *group_found = NULL;
	struct passwd user;
	struct group group;
	uint64_t id = 0;
	bool found = true;

	if (is_group)
		(void)getgrnam_r(name, &group, entry, ENTRY_MAX, &group_found);
	else
		(void)getpwnam_r(name, &user, entry, ENTRY_MAX, &user_found);
	if (group_found)
		id = group_found->gr_gid;
	else if (user_found)
		id = user_found->pw_uid;
	else
		found = slice_to_u64(text, UINT32_MAX - 1, &id);
	*id_r = (uint32_t)id;
	mem_free(entry);
	mem_free(name);
	return found;
}

/* 0: it is not an octal mode that lets anyone in. */
static unsigned parse_mode(struct slice text)
{
	unsigned mode = 0;

	for (size_t i = 0; i < text.len && mode <= MODE_MAX; i++) {
		if (text.data[i] < '0' || text.data[i] > '7')
			return 0;
		mode = mode * 8 + (unsigned)(text.data[i] - '0');
	}
	return mode <= MODE_MAX && (mode & 0222) ? mode : 0;
}

/* False: `word` is no option of a socket's file. */
static bool read_socket_option(struct slice word,
			       struct settings_socket *socket, struct buf *why)
{
	size_t equals = slice_find(word, '=');
	struct slice name = slice_first(word, equals);
	struct slice value;

	if (equals == word.len)
		return false;
	value = slice_from(word, equals + 1);
	if (slice_eq(name, SLICE_LIT("owner")) ||
	    slice_eq(name, SLICE_LIT("user"))) {
		socket->has_owner = true;
		if (!find_id(value, false, &socket->owner))
			refuse(why, "this machine has no user", value);
	} else if (slice_eq(name, SLICE_LIT("group"))) {
		socket->has_group = true;
		if (!find_id(value, true, &socket->group))
			refuse(why, "this machine has no group", value);
	} else if (slice_eq(name, SLICE_LIT("mode"))) {
		socket->mode = parse_mode(value);
		if (socket->mode == 0)
			refuse(why,
			       "mode needs an octal number with a write "
			       "permission, like 0660, not",
			       value);
	} else {
		refuse(why, "the options are owner=, group= and mode=, not",
		       word);
	}
	return true;
}

unsigned config_listen_cut(struct slice *text, struct settings_socket *socket,
			   struct buf *why)
{
	bool is_local = slice_has_prefix(*text, SLICE_LIT("unix:"));
	unsigned options = 0;

	for (;;) {
		const uint8_t *space = memrchr(text->data, ' ', text->len);
		size_t len = space ? (size_t)(space - text->data) : 0;
		struct slice word;

		if (!space)
			return options;
		word = slice_from(*text, len + 1);
		if (slice_eq(word, SLICE_LIT("proxy_protocol")))
			options |= SETTINGS_PROXY_PROTOCOL;
		else if (slice_eq(word, SLICE_LIT("tls")))
			options |= SETTINGS_TLS;
		else if (slice_eq(word, SLICE_LIT("tls_offloaded")))
			options |= SETTINGS_TLS_OFFLOADED;
		else if (slice_find(word, '/') < word.len ||
			 !read_socket_option(word, socket, why))
			return options; /* a path may contain spaces */
		else if (!is_local)
			refuse(why, "only a Unix socket has options like",
			       word);
		*text = slice_trim(slice_first(*text, len));
	}
}
