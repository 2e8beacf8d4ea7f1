/*
 * Checks of the settings of JMAP (jmap_settings.h).
 */
#include "node/settings/jmap_settings.h"

#include <string.h>

#include "base/text/printable.h"

/* ---- shared addresses ---- */

static const struct settings_listen *
partner_of(const struct settings *settings,
	   const struct settings_listen *listen)
{
	if (listen == &settings->jmap || listen == &settings->jmaps)
		return listen == &settings->jmap ? &settings->dav
						 : &settings->davs;
	if (listen == &settings->dav || listen == &settings->davs)
		return listen == &settings->dav ? &settings->jmap
						: &settings->jmaps;
	return NULL;
}

/* SETTINGS_LISTEN_MAX: the other protocol does not have this address. */
static unsigned partner_index(const struct settings *settings,
			      const struct settings_listen *listen,
			      unsigned index)
{
	const struct settings_listen *partner = partner_of(settings, listen);

	for (unsigned i = 0; partner && i < partner->count; i++)
		if (strcmp(partner->addresses[i], listen->addresses[index]) ==
		    0)
			return i;
	return SETTINGS_LISTEN_MAX;
}

bool jmap_settings_share(const struct settings *settings,
			 const struct settings_listen *listen, unsigned index)
{
	return partner_index(settings, listen, index) < SETTINGS_LISTEN_MAX;
}

bool jmap_settings_borrow(const struct settings *settings,
			  const struct settings_listen *listen, unsigned index)
{
	return (listen == &settings->jmap || listen == &settings->jmaps) &&
	       jmap_settings_share(settings, listen, index);
}

/* ---- checks ---- */

static void check_shared(const struct settings *settings, const char *key,
			 const struct settings_listen *listen,
			 settings_fault *fault, void *arg)
{
	for (unsigned i = 0; i < listen->count; i++) {
		unsigned other = partner_index(settings, listen, i);

		if (other < SETTINGS_LISTEN_MAX &&
		    partner_of(settings, listen)->options[other] !=
			    listen->options[i])
			fault(arg, key,
			      "shares an address with DAV, and needs the same "
			      "options there");
	}
}

/* A host, perhaps with a port. */
static bool is_authority(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] <= ' ' || text.data[i] > '~' ||
		    strchr("/?#@\\\"{}*", text.data[i]))
			return false;
	return text.len > 0;
}

static bool is_origin(const char *text)
{
	struct slice rest = slice_str(text);
	struct slice scheme = slice_cut(&rest, ':');

	return scheme.len > 0 && printable_span(scheme) == scheme.len &&
	       slice_has_prefix(rest, SLICE_LIT("//")) &&
	       is_authority(slice_from(rest, 2));
}

void jmap_settings_check(const struct settings *settings, settings_fault *fault,
			 void *arg)
{
	const char *url = settings->jmap_url;

	check_shared(settings, "listen.jmap", &settings->jmap, fault, arg);
	check_shared(settings, "listen.jmaps", &settings->jmaps, fault, arg);
	if (url && (!is_origin(url) || (strncmp(url, "https:", 6) != 0 &&
					strncmp(url, "http:", 5) != 0)))
		fault(arg, "jmap.url",
		      "needs a URL without a path, like "
		      "\"https://mail.example.org\"");
	for (unsigned i = 0; i < settings->jmap_origins.count; i++)
		if (strcmp(settings->jmap_origins.at[i], "*") != 0 &&
		    !is_origin(settings->jmap_origins.at[i]))
			fault(arg, "jmap.origins",
			      "needs \"*\" or URLs without a path, like "
			      "\"https://webmail.example.org\"");
	for (unsigned i = 0; i < settings->jmap_push_hosts.count; i++)
		if (!is_authority(slice_str(settings->jmap_push_hosts.at[i])))
			fault(arg, "jmap.push_hosts",
			      "needs \"host\" or \"host:port\"");
}
