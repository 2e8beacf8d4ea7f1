/*
 * Checks of the section `bootstrap` (bootstrap_settings.h).
 */
#include "node/settings/bootstrap_settings.h"

#include <ctype.h>
#include <string.h>

#include "base/mem.h"
#include "cluster/directory/members/roles.h"
#include "cluster/plan/bootstrap/wire.h"
#include "io/net/addr.h"
#include "node/mesh/peers.h"

_Static_assert(SETTINGS_TEXTS_MAX == BOOTSTRAP_MEMBERS_MAX,
	       "a survey has room for the list");

/* An address that is not "host:port" gives an empty host. */
static struct io_place place_of(const char *address)
{
	struct io_place place;

	if (io_place_parse(slice_str(address), &place) || place.local)
		return (struct io_place){ .port = PEERS_PORT };
	return place;
}

unsigned bootstrap_index(const struct settings *settings, struct slice address)
{
	const struct settings_texts *members = &settings->bootstrap.members;
	unsigned i = 0;

	while (i < members->count &&
	       !slice_eq_nocase(slice_str(members->at[i]), address))
		i++;
	return i;
}

void bootstrap_list_hash(const struct settings *settings, struct sha256 *hash_r)
{
	const struct settings_texts *members = &settings->bootstrap.members;
	struct buf text = { 0 };

	for (unsigned i = 0; i < members->count; i++)
		buf_printf(&text, "%s\n", members->at[i]);
	for (size_t i = 0; i < text.len; i++)
		text.data[i] = (uint8_t)tolower(text.data[i]);
	sha256(buf_slice(&text), hash_r);
	buf_fini(&text);
}

uint8_t bootstrap_roles(const struct settings *settings)
{
	const struct settings_texts *words = &settings->bootstrap.roles;
	struct buf text = { 0 };
	uint8_t roles;

	for (unsigned i = 0; i < words->count; i++)
		buf_printf(&text, "%s%s", i > 0 ? "," : "", words->at[i]);
	if (!roles_of_text(buf_slice(&text), &roles))
		roles = 0;
	buf_fini(&text);
	return roles;
}

/* ---- the default name ---- */

/* Empty for an IP address. */
static struct slice first_label(const struct io_place *place)
{
	struct slice host = slice_str(place->host);

	if (strchr(place->host, ':') ||
	    strspn(place->host, "0123456789.") == host.len)
		return SLICE_NONE;
	return slice_cut(&host, '.');
}

static bool shares_label(const struct settings *settings, const char *address,
			 struct slice label)
{
	const struct settings_texts *members = &settings->bootstrap.members;
	unsigned own = bootstrap_index(settings, slice_str(address));

	for (unsigned i = 0; i < members->count; i++) {
		struct io_place other = place_of(members->at[i]);

		if (i != own && slice_eq_nocase(first_label(&other), label))
			return true;
	}
	return false;
}

/* Letters and digits, with one hyphen for whatever is between them. */
static void add_as_label(struct slice text, struct buf *out)
{
	size_t start = out->len;
	bool gap = false;

	for (size_t i = 0; i < text.len; i++) {
		if (!isalnum(text.data[i])) {
			gap = out->len > start;
			continue;
		}
		if (out->len - start + gap >= DIRECTORY_NODE_NAME_MAX)
			return;
		if (gap)
			buf_add_octet(out, '-');
		buf_add_octet(out, text.data[i]);
		gap = false;
	}
}

void bootstrap_name(const struct settings *settings, const char *address,
		    struct buf *out)
{
	struct io_place place = place_of(address);
	struct slice label = first_label(&place);

	if (settings->bootstrap.name)
		buf_add_str(out, settings->bootstrap.name);
	else if (label.len > 0 && !shares_label(settings, address, label))
		add_as_label(label, out);
	else
		add_as_label(slice_str(place.port == PEERS_PORT ? place.host
								: address),
			     out);
}

/* ---- defaults ---- */

static void default_listener(struct settings *settings)
{
	const char *address = settings->cluster_address
				      ? settings->cluster_address
				      : settings->bootstrap.members.at[0];
	struct buf text = { 0 };

	buf_printf(&text, "*:%u", place_of(address).port);
	settings->cluster.addresses[settings->cluster.count++] =
		mem_dup(text.data, text.len);
	buf_fini(&text);
}

/* "mail-0" is the host of "mail-0.mail.svc:2005". */
static bool is_this_host(const struct settings *settings, const char *address)
{
	struct io_place place = place_of(address);
	size_t len = strlen(settings->hostname);

	return place.port == place_of(settings->cluster.addresses[0]).port &&
	       slice_has_prefix_nocase(slice_str(place.host),
				       slice_str(settings->hostname)) &&
	       (place.host[len] == '\0' || place.host[len] == '.');
}

void bootstrap_settings_complete(struct settings *settings)
{
	const struct settings_texts *members = &settings->bootstrap.members;
	const char *own = NULL;
	unsigned matches = 0;

	if (!bootstrap_is_set(settings))
		return;
	if (settings->cluster.count == 0)
		default_listener(settings);
	if (settings->cluster_address)
		return;
	for (unsigned i = 0; i < members->count; i++) {
		if (!is_this_host(settings, members->at[i]))
			continue;
		own = members->at[i];
		matches++;
	}
	if (matches == 1)
		settings->cluster_address = mem_dup(own, strlen(own));
	else
		settings->bootstrap.finds_address = true;
}

/* ---- checks ---- */

static bool is_address(const char *address)
{
	struct io_place place = place_of(address);

	for (const char *at = address; *at; at++)
		if (*at <= ' ' || *at > '~' || *at == ',')
			return false;
	return place.host[0] != '\0' && place.port != 0 &&
	       strlen(address) <= DIRECTORY_ADDRESS_MAX;
}

static void check_members(const struct settings *settings,
			  settings_fault *fault, void *arg)
{
	static const char key[] = "bootstrap.members";
	const struct settings_texts *members = &settings->bootstrap.members;
	struct buf text = { 0 };

	if (!settings->bootstrap.secret_file)
		fault(arg, key, "also needs bootstrap.secret_file");
	for (unsigned i = 0; i < members->count; i++) {
		buf_clear(&text);
		if (!is_address(members->at[i]))
			buf_printf(&text,
				   "needs \"host:port\" for each node, like "
				   "\"n1:%u\"; item %u is not that",
				   PEERS_PORT, i + 1);
		else if (bootstrap_index(settings, slice_str(members->at[i])) <
			 i)
			buf_printf(&text, "lists \"%s\" twice", members->at[i]);
		if (text.len > 0)
			fault(arg, key, buf_cstr(&text));
	}
	buf_fini(&text);
}

void bootstrap_settings_check(const struct settings *settings,
			      settings_fault *fault, void *arg)
{
	static const char alone[] = "also needs bootstrap.members";
	const struct settings_bootstrap *bootstrap = &settings->bootstrap;

	if (bootstrap_is_set(settings))
		check_members(settings, fault, arg);
	else if (bootstrap->secret_file)
		fault(arg, "bootstrap.secret_file", alone);
	else if (bootstrap->name)
		fault(arg, "bootstrap.name", alone);
	else if (bootstrap->roles.count > 0)
		fault(arg, "bootstrap.roles", alone);
	else if (bootstrap->zone)
		fault(arg, "bootstrap.zone", alone);
	if (bootstrap->name &&
	    !directory_node_name_ok(slice_str(bootstrap->name)))
		fault(arg, "bootstrap.name",
		      "needs 1 to 63 letters, digits and inner hyphens");
	if (bootstrap->roles.count > 0 && bootstrap_roles(settings) == 0)
		fault(arg, "bootstrap.roles",
		      "needs some of master, frontend and backend, or witness "
		      "alone");
	if (bootstrap->zone && !directory_zone_ok(slice_str(bootstrap->zone)))
		fault(arg, "bootstrap.zone",
		      "needs one short word without commas");
}
