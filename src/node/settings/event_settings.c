/*
 * Checks of the settings in event_settings.h.
 */
#include "node/settings/event_settings.h"

#include "cluster/events/event_queue.h"
#include "io/net/http_client.h"
#include "node/settings/settings.h"

#define LINE_LENGTH_MAX 400

_Static_assert(SETTINGS_PERCENTS_MAX == EVENT_THRESHOLDS_MAX,
	       "a queue stores them all");

uint32_t event_settings_types(const char *pattern)
{
	return event_types_parse(slice_str(pattern));
}

static bool is_ascii_line(const char *text)
{
	for (const char *at = text; *at; at++)
		if (*at < ' ' || *at > '~')
			return false;
	return strlen(text) <= LINE_LENGTH_MAX;
}

const char *event_settings_judge(const struct settings_endpoints *endpoints)
{
	const struct settings_endpoint *last =
		&endpoints->at[endpoints->count - 1];

	if (!last->name || !event_name_is_valid(slice_str(last->name)))
		return "needs a name of at most 32 lower-case letters, digits, "
		       "'-' and '_'";
	if (strcmp(last->name, SETTINGS_QUEUE_RSPAMD) == 0 ||
	    strcmp(last->name, SETTINGS_QUEUE_WARNINGS) == 0)
		return "has a name that is reserved";
	for (const struct settings_endpoint *at = endpoints->at; at < last;
	     at++)
		if (at->name && strcmp(at->name, last->name) == 0)
			return "has the name of another one";
	if (!last->url || io_http_url_fault(last->url))
		return "needs a url like \"https://example.org/events\", "
		       "without a password";
	if (!last->secret_file || last->secret_file[0] != '/')
		return "needs a secret_file with an absolute path";
	return last->types == 0 ? "has no types" : NULL;
}

/* Other actions could accept or discard the message. */
static bool is_refusal(const char *text)
{
	return is_ascii_line(text) && (text[0] == '4' || text[0] == '5') &&
	       strspn(text, "0123456789") == 3 && text[3] == ' ' &&
	       text[4] > ' ';
}

void event_settings_check(const struct settings *settings,
			  settings_fault *fault, void *arg)
{
	const struct settings_events *events = &settings->events;
	const struct settings_quota *quota = &settings->quota;

	if (events->rspamd_url && io_http_url_fault(events->rspamd_url) &&
	    !slice_has_prefix(slice_str(events->rspamd_url),
			      SLICE_LIT("unix:/")))
		fault(arg, "rspamd.url",
		      "needs the address of rspamd's controller, like "
		      "\"http://127.0.0.1:11334\" or \"unix:/PATH\"");
	if (events->rspamd_password_file && !events->rspamd_url)
		fault(arg, "rspamd.password_file", "needs rspamd.url");
	if (quota->policy_reply && !is_refusal(quota->policy_reply))
		fault(arg, "quota.policy_reply",
		      "needs an SMTP refusal in ASCII, like \"552 5.2.2 "
		      "Mailbox "
		      "is full\"");
	if (quota->warning_from && (!is_ascii_line(quota->warning_from) ||
				    !strchr(quota->warning_from, '@')))
		fault(arg, "quota.warning_from",
		      "needs an address in ASCII, like "
		      "\"postmaster@example.org\"");
}
