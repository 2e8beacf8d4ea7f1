/*
 * An exchange has up to three responses of the client:
 *
 *   TICKET   the ticket; answered by the server's own proof, if it is wanted
 *   EMPTY    nothing; answered by the offer of security layers
 *   CHOICE   the chosen layer and the authorization identity
 *
 * The keytab and the map file are read each time, so changes need no reload.
 */
#include "server/accounts/sso/kerberos.h"

#include <gssapi/gssapi_krb5.h>

#include "auth/keys.h"
#include "auth/principal.h"
#include "base/text/base64.h"
#include "base/mem.h"
#include "server/accounts/external/external_job.h"

#define LAYER_NONE 1
#define LAYER_SIZE 4 /* bytes: the layers, and the size of their buffers */

struct kerberos_context {
	gss_ctx_id_t gss;
	enum {
		EXPECT_TICKET,
		EXPECT_EMPTY,
		EXPECT_CHOICE
	} state;
	struct buf principal;
	struct buf account;
	struct buf authzid;
};

/* ---- the library ---- */

static void context_free(struct kerberos_context *context)
{
	OM_uint32 minor;

	(void)gss_delete_sec_context(&minor, &context->gss, GSS_C_NO_BUFFER);
	buf_fini(&context->principal);
	buf_fini(&context->account);
	buf_fini(&context->authzid);
	mem_free(context);
}

/* Appends what the library has returned, and frees it. */
static void take_buffer(gss_buffer_t buffer, struct buf *out)
{
	OM_uint32 minor;

	buf_add(out, buffer->value, buffer->length);
	(void)gss_release_buffer(&minor, buffer);
}

static void take_name(gss_name_t *name, struct buf *out)
{
	gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
	OM_uint32 minor;

	(void)gss_display_name(&minor, *name, &text, NULL);
	take_buffer(&text, out);
	(void)gss_release_name(&minor, name);
}

static void take_challenge(gss_buffer_t buffer, struct auth_gssapi *gssapi)
{
	OM_uint32 minor;

	base64_encode(slice_of(buffer->value, buffer->length),
		      &gssapi->challenge);
	(void)gss_release_buffer(&minor, buffer);
}

/* False, with the library's reason, unless the call has succeeded. */
static bool succeeded(OM_uint32 major, OM_uint32 minor, const char *object,
		      struct buf *why)
{
	bool has_detail = minor != 0 &&
			  (major == GSS_S_FAILURE || major == GSS_S_NO_CRED);
	gss_buffer_desc text = GSS_C_EMPTY_BUFFER;
	OM_uint32 ignored, more = 0;

	if (major == GSS_S_COMPLETE)
		return true;
	(void)gss_display_status(&ignored, has_detail ? minor : major,
				 has_detail ? GSS_C_MECH_CODE : GSS_C_GSS_CODE,
				 GSS_C_NO_OID, &more, &text);
	buf_printf(why, "%s: ", object);
	take_buffer(&text, why);
	return false;
}

/* Every host name in the keytab counts, so clients may use a shared name. */
static bool open_keytab(const char *path, gss_cred_id_t *keys_r,
			struct buf *why)
{
	gss_OID_set_desc only_kerberos = { 1, gss_mech_krb5 };
	gss_key_value_element_desc keytab = { "keytab", path };
	const gss_key_value_set_desc store = { 1, &keytab };
	struct buf content = { 0 };
	/* The library would call an unreadable keytab empty. */
	int errnum = external_read_file(path, &content);
	OM_uint32 major, minor;

	secret_fini(&content);
	if (errnum) {
		buf_printf(why, "%s: %s", path, strerror(errnum));
		return false;
	}
	major = gss_acquire_cred_from(&minor, GSS_C_NO_NAME, GSS_C_INDEFINITE,
				      &only_kerberos, GSS_C_ACCEPT, &store,
				      keys_r, NULL, NULL);
	return succeeded(major, minor, path, why);
}

/* ---- names ---- */

/* The library completes a bare name with the default realm of krb5.conf. */
static bool find_realm(const struct settings_kerberos *settings,
		       struct buf *realm, struct buf *why)
{
	gss_buffer_desc bare = { 1, (char[]){ "x" } };
	gss_name_t name = GSS_C_NO_NAME, full = GSS_C_NO_NAME;
	OM_uint32 major, minor;
	bool found;

	if (settings->realm) {
		buf_add_str(realm, settings->realm);
		return true;
	}
	major = gss_import_name(&minor, &bare, GSS_C_NT_USER_NAME, &name);
	if (major == GSS_S_COMPLETE)
		major = gss_canonicalize_name(&minor, name, gss_mech_krb5,
					      &full);
	found = succeeded(major, minor, "kerberos.realm is not set", why);
	(void)gss_release_name(&minor, &name);
	take_name(&full, realm);
	buf_drop(realm, strlen("x@"));
	return found;
}

/* Appends nothing if the principal is not listed. False: a bad map file. */
static bool map_by_file(const char *path, struct slice principal,
			struct buf *name, struct buf *why)
{
	struct buf file = { 0 };
	int errnum = path ? external_read_file(path, &file) : 0;
	struct slice found;
	unsigned bad_line = principal_map(buf_slice(&file), principal, &found);

	buf_add_slice(name, found);
	buf_fini(&file);
	if (errnum)
		buf_printf(why, "%s: %s", path, strerror(errnum));
	else if (bad_line)
		buf_printf(why, "%s:%u: needs NAME@REALM and a user name", path,
			   bad_line);
	return !errnum && !bad_line;
}

/* Appends nothing if it is no user of ours. False: our realm is unknown. */
static bool map_by_realm(const struct settings_kerberos *settings,
			 struct slice principal, struct buf *name,
			 struct buf *why)
{
	struct slice user, realm;
	struct buf own = { 0 };
	bool known;

	if (!principal_split_user(principal, &user, &realm))
		return true;
	for (unsigned i = 0; i < settings->domain_realms.count; i++) {
		if (!slice_eq(realm, slice_str(settings->domain_realms.at[i])))
			continue;
		principal_add_address(user, realm, name);
		return true;
	}
	known = find_realm(settings, &own, why);
	if (known && slice_eq(realm, buf_slice(&own)))
		buf_add_slice(name, user);
	buf_fini(&own);
	return known;
}

static enum err identify(const struct settings_kerberos *settings,
			 struct kerberos_context *context,
			 struct kerberos_identity *identity_r, struct buf *why)
{
	struct slice principal = buf_slice(&context->principal);
	struct buf name = { 0 };
	bool known = map_by_file(settings->map_file, principal, &name, why);
	bool is_mapped = name.len > 0;
	bool valid;

	if (known && !is_mapped)
		known = map_by_realm(settings, principal, &name, why);
	valid = external_account_name(buf_slice(&name), &context->account);
	buf_fini(&name);
	if (!known)
		return ERR_UNAVAILABLE;
	if (!valid) {
		buf_printf(why, "%.*s maps to no user; see kerberos.map_file",
			   SLICE_FMT(principal));
		return ERR_AUTH;
	}
	identity_r->account = buf_slice(&context->account);
	identity_r->is_mapped = is_mapped;
	if (!slice_eq(buf_slice(&context->authzid), principal))
		identity_r->authzid = buf_slice(&context->authzid);
	return ERR_NONE;
}

/* ---- the exchange ---- */

/* The keytab may also have the keys of other services, such as host/. */
static bool check_names(struct kerberos_context *context, const char *protocol,
			struct buf *why)
{
	const char *wanted = strcmp(protocol, "pop3") == 0 ? "pop" : protocol;
	gss_name_t client = GSS_C_NO_NAME, server = GSS_C_NO_NAME;
	struct buf service = { 0 };
	struct slice rest;
	OM_uint32 minor;
	bool matches;

	(void)gss_inquire_context(&minor, context->gss, &client, &server, NULL,
				  NULL, NULL, NULL, NULL);
	take_name(&client, &context->principal);
	take_name(&server, &service);
	rest = buf_slice(&service);
	matches = slice_eq_nocase(slice_cut(&rest, '/'), slice_str(wanted));
	if (!matches)
		buf_printf(why, "the ticket is for %s, not for %s/",
			   buf_cstr(&service), wanted);
	buf_fini(&service);
	return matches;
}

static enum err offer_layers(struct auth_gssapi *gssapi, struct buf *why)
{
	uint8_t layers[LAYER_SIZE] = { LAYER_NONE };
	gss_buffer_desc in = { sizeof(layers), layers };
	gss_buffer_desc out = GSS_C_EMPTY_BUFFER;
	OM_uint32 minor;
	OM_uint32 major = gss_wrap(&minor, gssapi->context->gss, 0,
				   GSS_C_QOP_DEFAULT, &in, NULL, &out);

	take_challenge(&out, gssapi);
	gssapi->context->state = EXPECT_CHOICE;
	gssapi->is_last = true;
	return succeeded(major, minor, "the ticket", why) ? ERR_NONE : ERR_AUTH;
}

static enum err accept_ticket(const char *keytab, const char *protocol,
			      struct auth_gssapi *gssapi, struct buf *why)
{
	struct kerberos_context *context = gssapi->context;
	gss_buffer_desc in = { gssapi->response.len, gssapi->response.data };
	gss_buffer_desc out = GSS_C_EMPTY_BUFFER;
	OM_uint32 major, minor;
	gss_cred_id_t keys;
	bool accepted;

	if (!open_keytab(keytab, &keys, why))
		return ERR_UNAVAILABLE;
	major = gss_accept_sec_context(&minor, &context->gss, keys, &in,
				       GSS_C_NO_CHANNEL_BINDINGS, NULL, NULL,
				       &out, NULL, NULL, NULL);
	accepted = succeeded(major, minor, "the ticket", why) &&
		   check_names(context, protocol, why);
	(void)gss_release_cred(&minor, &keys);
	take_challenge(&out, gssapi);
	if (!accepted)
		return ERR_AUTH;
	context->state = EXPECT_EMPTY;
	return gssapi->challenge.len > 0 ? ERR_NONE : offer_layers(gssapi, why);
}

static bool read_choice(struct auth_gssapi *gssapi, struct buf *why)
{
	gss_buffer_desc in = { gssapi->response.len, gssapi->response.data };
	gss_buffer_desc out = GSS_C_EMPTY_BUFFER;
	struct buf *text = &gssapi->context->authzid;
	OM_uint32 minor;
	OM_uint32 major =
		gss_unwrap(&minor, gssapi->context->gss, &in, &out, NULL, NULL);

	take_buffer(&out, text);
	if (!succeeded(major, minor, "the last response", why))
		return false;
	if (text->len < LAYER_SIZE || text->data[0] != LAYER_NONE) {
		buf_add_str(why, "the client wants a security layer; use TLS");
		return false;
	}
	buf_drop(text, LAYER_SIZE);
	if (text->len > 0 && text->data[text->len - 1] == '\0')
		text->len--; /* a C string */
	if (text->len <= AUTH_USER_MAX &&
	    slice_find(buf_slice(text), '\0') == text->len)
		return true;
	buf_add_str(why, "the authorization identity is not a user name");
	return false;
}

enum err kerberos_step(const struct settings_kerberos *settings,
		       const char *protocol, struct auth_gssapi *gssapi,
		       struct kerberos_identity *identity_r, struct buf *why)
{
	*identity_r = (struct kerberos_identity){ 0 };
	if (!settings->keytab) {
		buf_add_str(why, "Kerberos is off");
		return ERR_UNAVAILABLE;
	}
	if (!gssapi->context) {
		gssapi->context = mem_zalloc(1, sizeof(*gssapi->context));
		gssapi->free_context = context_free;
	}
	if ((gssapi->response.len == 0) !=
	    (gssapi->context->state == EXPECT_EMPTY)) {
		buf_add_str(why, "a response of the client is out of order");
		return ERR_AUTH;
	}
	switch (gssapi->context->state) {
	case EXPECT_TICKET:
		return accept_ticket(settings->keytab, protocol, gssapi, why);
	case EXPECT_EMPTY:
		return offer_layers(gssapi, why);
	case EXPECT_CHOICE:
		break;
	}
	if (!read_choice(gssapi, why))
		return ERR_AUTH;
	return identify(settings, gssapi->context, identity_r, why);
}

enum err kerberos_probe(const struct settings_kerberos *settings,
			struct buf *why)
{
	gss_cred_id_t keys = GSS_C_NO_CREDENTIAL;
	struct buf unused = { 0 };
	OM_uint32 minor;
	bool usable = open_keytab(settings->keytab, &keys, why) &&
		      find_realm(settings, &unused, why) &&
		      map_by_file(settings->map_file, SLICE_NONE, &unused, why);

	(void)gss_release_cred(&minor, &keys);
	buf_fini(&unused);
	return usable ? ERR_NONE : ERR_UNAVAILABLE;
}
