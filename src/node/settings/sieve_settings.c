/*
 * Checks of the settings of Sieve and of the SMTP relay.
 */
#include "node/settings/sieve_settings.h"

#include "cluster/directory/migration/backends.h"
#include "io/net/addr.h"
#include "node/settings/settings.h"
#include "node/settings/user_path.h"

unsigned smtp_settings_tls(const struct settings_smtp *smtp)
{
	enum directory_backend_tls tls = DIRECTORY_BACKEND_TLS_IMPLICIT;

	if (!smtp->tls)
		return smtp->user || smtp->ca ? DIRECTORY_BACKEND_TLS_STARTTLS
					      : DIRECTORY_BACKEND_TLS_NONE;
	while (tls > DIRECTORY_BACKEND_TLS_NONE &&
	       strcmp(smtp->tls, directory_backend_tls_name(tls)) != 0)
		tls--;
	return tls;
}

struct slice smtp_settings_relay(const struct settings_smtp *smtp)
{
	struct slice place = slice_str(smtp->relay);

	if (slice_has_prefix(place, SLICE_LIT("unix:/")))
		(void)slice_cut(&place, ':');
	return place;
}

static void check_paths(const char *key, const struct settings_texts *paths,
			settings_fault *fault, void *arg)
{
	for (unsigned i = 0; i < paths->count; i++)
		if (paths->at[i][0] != '/')
			fault(arg, key, "needs absolute paths");
}

static void check_user_path(const char *key, const char *pattern,
			    settings_fault *fault, void *arg)
{
	struct buf path = { 0 };

	if (pattern && !user_path(pattern, SLICE_LIT("user@domain"), &path))
		fault(arg, key,
		      "needs an absolute path with %u, %n or %d, and without "
		      "other variables, \".\" or \"..\"");
	buf_fini(&path);
}

static bool is_address(const char *text)
{
	for (const char *at = text; *at; at++)
		if (*at <= ' ' || *at > '~' || strchr("<>(),;:\"\\", *at))
			return false;
	return text[0] != '@' && strchr(text, '@');
}

static bool is_sender(const char *text)
{
	return !text || is_address(text) || strcmp(text, "recipient") == 0 ||
	       strcmp(text, "user") == 0 || strcmp(text, "postmaster") == 0 ||
	       strcmp(text, "empty") == 0;
}

#define SENDERS \
	"\"recipient\", \"user\", \"postmaster\", \"empty\" or an address"

static void check_senders(const struct settings_sieve *sieve,
			  settings_fault *fault, void *arg)
{
	if (!is_sender(sieve->redirect_sender) &&
	    strcmp(sieve->redirect_sender, "sender") != 0)
		fault(arg, "sieve.redirect_sender",
		      "must be \"sender\", " SENDERS);
	if (!is_sender(sieve->vacation_sender))
		fault(arg, "sieve.vacation_sender", "must be " SENDERS);
	if (!is_sender(sieve->notify_sender))
		fault(arg, "sieve.notify_sender", "must be " SENDERS);
}

void sieve_settings_check(const struct settings *settings,
			  settings_fault *fault, void *arg)
{
	const struct settings_smtp *smtp = &settings->smtp;
	struct io_place place;

	check_paths("sieve.before", &settings->sieve.before, fault, arg);
	check_paths("sieve.after", &settings->sieve.after, fault, arg);
	check_user_path("sieve.user_before", settings->sieve.user_before, fault,
			arg);
	check_user_path("sieve.user_after", settings->sieve.user_after, fault,
			arg);
	check_senders(&settings->sieve, fault, arg);
	if (settings->sieve.postmaster &&
	    !is_address(settings->sieve.postmaster))
		fault(arg, "sieve.postmaster",
		      "needs an address like \"postmaster@example.org\"");
	if (smtp->relay && (io_place_parse(smtp_settings_relay(smtp), &place) ||
			    !place.host[0] || (!place.local && !place.port)))
		fault(arg, "smtp.relay",
		      "needs \"host:port\", like \"127.0.0.1:25\", or "
		      "\"unix:/PATH\"");
	if (smtp->tls &&
	    strcmp(smtp->tls,
		   directory_backend_tls_name(smtp_settings_tls(smtp))) != 0)
		fault(arg, "smtp.tls",
		      "must be \"none\", \"starttls\" or \"implicit\"");
	if (smtp->user && !smtp->password_file)
		fault(arg, "smtp.user", "needs smtp.password_file");
	if (!smtp->user && smtp->password_file)
		fault(arg, "smtp.password_file", "needs smtp.user");
}
