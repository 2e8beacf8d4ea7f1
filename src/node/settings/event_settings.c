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

const char *event_settings_rspamd_queue(unsigned index)
{
	static const char *const names[] = { "rspamd",   "rspamd-2", "rspamd-3",
					     "rspamd-4", "rspamd-5", "rspamd-6",
					     "rspamd-7", "rspamd-8" };

	_Static_assert(ARRAY_LEN(names) == SETTINGS_TEXTS_MAX, "one for each");
	return names[index];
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
	if (strcmp(last->name, event_settings_rspamd_queue(0)) == 0 ||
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

static const char *judge_rspamd(const struct settings *settings)
{
	const struct settings_endpoints *endpoints =
		&settings->events.endpoints;
	const struct settings_texts *urls = &settings->events.rspamd_urls;

	for (unsigned i = 0; i < urls->count; i++) {
		if (io_http_url_fault(urls->at[i]) &&
		    !slice_has_prefix(slice_str(urls->at[i]),
				      SLICE_LIT("unix:/")))
			return "needs the address of rspamd's controller, like "
			       "\"http://127.0.0.1:11334\" or \"unix:/PATH\"";
		for (unsigned k = 0; k < endpoints->count; k++)
			if (endpoints->at[k].name &&
			    strcmp(endpoints->at[k].name,
				   event_settings_rspamd_queue(i)) == 0)
				return "needs the queues rspamd-2, rspamd-3 "
				       "and "
				       "so on; rename the endpoint of that "
				       "name";
	}
	if (urls->count + endpoints->count + (settings->quota.warn_at[0] > 0) >
	    EVENT_QUEUES_MAX)
		return "needs more than 16 queues, together with "
		       "events.endpoints and quota.warn_at";
	return NULL;
}

void event_settings_check(const struct settings *settings,
			  settings_fault *fault, void *arg)
{
	const struct settings_events *events = &settings->events;
	const struct settings_quota *quota = &settings->quota;
	const char *why = judge_rspamd(settings);

	if (why)
		fault(arg, "rspamd.url", why);
	if (events->rspamd_password_file && events->rspamd_urls.count == 0)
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
