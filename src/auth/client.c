/*
 * Steps of gsasl.
 */
#include "auth/client.h"

#include <gsasl.h>

#include "base/text/base64.h"
#include "base/digest.h"
#include "base/mem.h"
#include "base/panic.h"

struct auth_client {
	Gsasl *gsasl;
	Gsasl_session *session;
	bool complete;
};

static void set(struct auth_client *client, Gsasl_property property,
		const char *value)
{
	MUST(gsasl_property_set(client->session, property, value) == GSASL_OK);
}

/*
 * gsasl would derive this itself, but refuses a password with a character newer
 * than Unicode 3.2 (keys.c).
 */
static int give_salted_password(Gsasl *gsasl unused_arg, Gsasl_session *session,
				Gsasl_property property)
{
	const char *password = gsasl_property_fast(session, GSASL_PASSWORD);
	const char *salt64 = gsasl_property_fast(session, GSASL_SCRAM_SALT);
	const char *count = gsasl_property_fast(session, GSASL_SCRAM_ITER);
	int rc = GSASL_NO_CALLBACK;
	struct buf salt = { 0 };
	struct buf hex = { 0 };
	struct sha256 salted;
	uint64_t iterations;

	if (property != GSASL_SCRAM_SALTED_PASSWORD || !password || !salt64 ||
	    !count ||
	    !slice_to_u64(slice_str(count), UINT32_MAX, &iterations) ||
	    iterations == 0)
		return rc;
	if (!base64_decode(slice_str(salt64), &salt) &&
	    !auth_password_salted(slice_str(password), buf_slice(&salt),
				  (uint32_t)iterations, &salted)) {
		for (size_t i = 0; i < SHA256_SIZE; i++)
			buf_printf(&hex, "%02x", salted.octets[i]);
		rc = gsasl_property_set(session, property, buf_cstr(&hex));
	}
	secret_wipe(&salted, sizeof(salted));
	secret_fini(&hex);
	buf_fini(&salt);
	return rc;
}

enum auth_mechanism auth_client_choose(unsigned offered, bool bound, bool plain)
{
	if (offered & AUTH_SCRAM_SHA_256_PLUS && bound)
		return AUTH_SCRAM_SHA_256_PLUS;
	if (offered & AUTH_SCRAM_SHA_256)
		return AUTH_SCRAM_SHA_256;
	return offered & AUTH_PLAIN && plain ? AUTH_PLAIN
					     : (enum auth_mechanism)0;
}

bool auth_client_can_bind(unsigned offered, bool knows_exporter)
{
	return knows_exporter || !(offered & (AUTH_SCRAM_SHA_256 | AUTH_PLAIN));
}

struct auth_client *auth_client_new(enum auth_mechanism mechanism,
				    struct slice exporter, const char *user,
				    const char *password)
{
	struct auth_client *client = mem_zalloc(1, sizeof(*client));
	struct buf binding = { 0 };

	MUST(gsasl_init(&client->gsasl) == GSASL_OK);
	gsasl_callback_set(client->gsasl, give_salted_password);
	MUST(gsasl_client_start(client->gsasl, auth_mechanism_name(mechanism),
				&client->session) == GSASL_OK);
	set(client, GSASL_AUTHID, user);
	set(client, GSASL_PASSWORD, password);
	base64_encode(exporter, &binding);
	/* gsasl has no "y" for the plain name, which would tell a server that
	 * its offer of -PLUS was taken away (RFC 5802 section 6). */
	if (mechanism == AUTH_SCRAM_SHA_256_PLUS)
		set(client, GSASL_CB_TLS_EXPORTER, buf_cstr(&binding));
	buf_fini(&binding);
	return client;
}

void auth_client_free(struct auth_client **clientp)
{
	struct auth_client *client = *clientp;

	*clientp = NULL;
	if (!client)
		return;
	gsasl_finish(client->session);
	gsasl_done(client->gsasl);
	mem_free(client);
}

static enum err step(struct auth_client *client, struct slice message,
		     struct buf *out)
{
	char *answer = NULL;
	size_t len = 0;
	int rc = gsasl_step(client->session, (const char *)message.data,
			    message.len, &answer, &len);

	if (rc == GSASL_OK || rc == GSASL_NEEDS_MORE)
		base64_encode(slice_of(answer, len), out);
	if (answer)
		secret_wipe(answer, len);
	gsasl_free(answer);
	client->complete = rc == GSASL_OK;
	return rc == GSASL_OK || rc == GSASL_NEEDS_MORE ? ERR_NONE : ERR_AUTH;
}

enum err auth_client_answer(struct auth_client *client, struct slice challenge,
			    struct buf *out)
{
	struct buf message = { 0 };
	enum err err = ERR_AUTH;

	if (!client->complete && challenge.len <= AUTH_RESPONSE_MAX &&
	    !base64_decode(challenge, &message))
		err = step(client, buf_slice(&message), out);
	buf_fini(&message);
	return err;
}

bool auth_client_complete(const struct auth_client *client)
{
	return client->complete;
}
