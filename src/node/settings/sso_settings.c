/*
 * A setting that would have no effect is refused, as it may be meant to limit
 * who can log in.
 */
#include "node/settings/sso_settings.h"

#include "io/net/http_client.h"

bool sso_has_oauth(const struct settings_oauth *oauth)
{
	return oauth->issuer || sso_asks_provider(oauth);
}

bool sso_asks_provider(const struct settings_oauth *oauth)
{
	return oauth->introspection_url || oauth->userinfo_url ||
	       oauth->client_id;
}

bool sso_discovers_keys(const struct settings_oauth *oauth)
{
	return oauth->issuer && !oauth->keys_file && !oauth->keys_url &&
	       !sso_asks_provider(oauth);
}

bool sso_discovers_endpoint(const struct settings_oauth *oauth)
{
	return oauth->issuer && oauth->client_id && !oauth->introspection_url;
}

const char *sso_url_fault(const struct settings_oauth *oauth, const char *url)
{
	const char *fault = io_http_url_fault(url);

	if (fault || oauth->allow_http || io_http_url_is_private(url))
		return fault;
	return "needs an https:// URL, or oauth.allow_http";
}

static void check_url(const struct settings_oauth *oauth, const char *key,
		      const char *url, settings_fault *fault, void *arg)
{
	if (url && sso_url_fault(oauth, url))
		fault(arg, key, sso_url_fault(oauth, url));
}

static void check_oauth_values(const struct settings_oauth *oauth,
			       settings_fault *fault, void *arg)
{
	if (sso_discovers_keys(oauth) || sso_discovers_endpoint(oauth))
		check_url(oauth, "oauth.issuer", oauth->issuer, fault, arg);
	check_url(oauth, "oauth.keys_url", oauth->keys_url, fault, arg);
	check_url(oauth, "oauth.introspection_url", oauth->introspection_url,
		  fault, arg);
	check_url(oauth, "oauth.userinfo_url", oauth->userinfo_url, fault, arg);
	for (unsigned i = 0; i < oauth->require.count; i++) {
		struct slice value = slice_str(oauth->require.at[i]);

		if (slice_cut(&value, '=').len == 0 || value.len == 0)
			fault(arg, "oauth.require",
			      "needs texts like \"groups=mail\"");
	}
}

static void check_oauth(const struct settings_oauth *oauth,
			settings_fault *fault, void *arg)
{
	const char *keys = oauth->keys_file  ? "oauth.keys_file"
			   : oauth->keys_url ? "oauth.keys_url"
					     : NULL;
	bool has_audience = oauth->audience.count > 0;

	if (keys && (!oauth->issuer || !has_audience))
		fault(arg, keys, "needs oauth.issuer and oauth.audience");
	else if (oauth->issuer && !has_audience)
		fault(arg, "oauth.issuer", "needs oauth.audience");
	else if (oauth->introspection_url && !has_audience)
		fault(arg, "oauth.introspection_url", "needs oauth.audience");
	if (oauth->keys_file && oauth->keys_url)
		fault(arg, "oauth.keys_url",
		      "cannot be combined with oauth.keys_file");
	if (oauth->client_id && !oauth->issuer && !oauth->introspection_url)
		fault(arg, "oauth.client_id",
		      "needs oauth.issuer or oauth.introspection_url");
	if (oauth->client_secret_file && !oauth->client_id)
		fault(arg, "oauth.client_secret_file", "needs oauth.client_id");
	if (oauth->userinfo_url &&
	    (oauth->issuer || oauth->introspection_url || oauth->scope))
		fault(arg, "oauth.userinfo_url",
		      "cannot be combined with oauth.issuer, oauth.scope or "
		      "oauth.introspection_url");
	else if (oauth->userinfo_url &&
		 (oauth->audience.count != 1 ||
		  !slice_eq(slice_str(oauth->audience.at[0]), SLICE_LIT("*"))))
		fault(arg, "oauth.userinfo_url",
		      "accepts the tokens of all applications; confirm that "
		      "with oauth.audience = \"*\", or use introspection");
}

void sso_settings_check(const struct settings *settings, settings_fault *fault,
			void *arg)
{
	const struct settings_kerberos *kerberos = &settings->kerberos;

	check_oauth_values(&settings->oauth, fault, arg);
	check_oauth(&settings->oauth, fault, arg);
	if (kerberos->keytab)
		return;
	if (kerberos->realm)
		fault(arg, "kerberos.realm", "needs kerberos.keytab");
	if (kerberos->domain_realms.count > 0)
		fault(arg, "kerberos.domain_realms", "needs kerberos.keytab");
	if (kerberos->map_file)
		fault(arg, "kerberos.map_file", "needs kerberos.keytab");
}
