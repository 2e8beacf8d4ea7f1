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

#include <errno.h>

#include "auth/keys.h"
#include "auth/principal.h"
#include "base/text/base64.h"
#include "base/mem.h"
#include "io/text_file.h"
#include "server/accounts/external/external_job.h"
#include "server/accounts/sso/keytab.h"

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
	struct text_fault fault =
		path ? text_file_read(path, EXTERNAL_FILE_MAX, &file)
		     : (struct text_fault){ 0 };
	struct slice found;
	unsigned bad_line = principal_map(buf_slice(&file), principal, &found);

	buf_add_slice(name, found);
	buf_fini(&file);
	if (fault.errnum)
		buf_printf(why, "%s: %s", path, fault.why);
	else if (bad_line)
		buf_printf(why, "%s:%u: needs NAME@REALM and a user name", path,
			   bad_line);
	return !fault.errnum && !bad_line;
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

/* The keys are in memory, so the only file in use is the replay cache. */
static bool is_cache_failure(OM_uint32 minor)
{
	static const krb5_error_code codes[] = {
		EACCES,
		EDQUOT,
		EFBIG,
		EIO,
		EISDIR,
		ELOOP,
		EMFILE,
		ENFILE,
		ENOENT,
		ENOLCK,
		ENOSPC,
		ENOTDIR,
		EOVERFLOW,
		EPERM,
		EROFS,
		KRB5_RC_PARSE,
		KRB5_RC_TYPE_NOTFOUND,
	};

	for (size_t i = 0; i < ARRAY_LEN(codes); i++)
		if (minor == (OM_uint32)codes[i])
			return true;
	return false;
}

/* Either side may have the wrong clock, or the wrong encryption types. */
static bool is_mismatch(OM_uint32 minor)
{
	return minor == (OM_uint32)KRB5KRB_AP_ERR_SKEW ||
	       minor == (OM_uint32)KRB5KRB_AP_ERR_TKT_NYV ||
	       minor == (OM_uint32)KRB5_NOPERM_ETYPE;
}

/* Whose fault it is that the library has refused `response`. */
static enum err blame(const struct keytab *keytab, struct slice response,
		      OM_uint32 major, OM_uint32 minor, struct buf *why)
{
	enum keytab_verdict verdict = keytab_judge(keytab, response, why);
	bool is_genuine = verdict == KEYTAB_GENUINE;

	if (verdict == KEYTAB_OUTDATED)
		return ERR_STALE;
	if (verdict == KEYTAB_FOREIGN)
		return ERR_AUTH;
	if (is_genuine && is_cache_failure(minor)) {
		(void)succeeded(major, minor, "the replay cache", why);
		return ERR_IO;
	}
	(void)succeeded(major, minor, "the ticket", why);
	return is_genuine && is_mismatch(minor) ? ERR_UNAVAILABLE : ERR_AUTH;
}

static enum err accept_with(struct keytab *keytab, struct auth_gssapi *gssapi,
			    struct buf *why)
{
	gss_OID_set_desc only_kerberos = { 1, gss_mech_krb5 };
	gss_key_value_element_desc name = { "keytab", buf_cstr(&keytab->name) };
	const gss_key_value_set_desc store = { 1, &name };
	gss_buffer_desc in = { gssapi->response.len, gssapi->response.data };
	gss_buffer_desc out = GSS_C_EMPTY_BUFFER;
	struct slice response = buf_slice(&gssapi->response);
	gss_name_t client = GSS_C_NO_NAME;
	OM_uint32 major, minor, ignored;
	gss_cred_id_t keys;

	if (keytab->count == 0)
		return blame(keytab, response, GSS_S_DEFECTIVE_TOKEN, 0, why);
	major = gss_acquire_cred_from(&minor, GSS_C_NO_NAME, GSS_C_INDEFINITE,
				      &only_kerberos, GSS_C_ACCEPT, &store,
				      &keys, NULL, NULL);
	if (!succeeded(major, minor, keytab->path, why))
		return ERR_UNAVAILABLE;
	major = gss_accept_sec_context(&minor, &gssapi->context->gss, keys, &in,
				       GSS_C_NO_CHANNEL_BINDINGS, &client, NULL,
				       &out, NULL, NULL, NULL);
	(void)gss_release_cred(&ignored, &keys);
	take_challenge(&out, gssapi);
	take_name(&client, &gssapi->context->principal);
	if (major != GSS_S_COMPLETE)
		return blame(keytab, response, major, minor, why);
	keytab_note_accepted(keytab, response);
	return ERR_NONE;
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

static bool open_keytab(struct keytab *keytab, const char *path,
			const char *protocol, struct buf *why)
{
	if (!keytab_open(keytab, path, protocol, why))
		return false;
	if (!keytab->has_mail_keys)
		buf_printf(why,
			   "%s has no key for imap/, pop/, sieve/, mupdate/ or "
			   "smtp/",
			   path);
	return keytab->has_mail_keys;
}

static enum err accept_ticket(const char *path, struct kerberos_proofs *proofs,
			      const char *protocol, struct auth_gssapi *gssapi,
			      struct buf *why)
{
	struct keytab keytab;
	enum err err = ERR_UNAVAILABLE;

	if (open_keytab(&keytab, path, protocol, why)) {
		keytab.proofs = proofs;
		err = accept_with(&keytab, gssapi, why);
	}
	keytab_close(&keytab);
	if (err)
		return err;
	gssapi->context->state = EXPECT_EMPTY;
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
		       struct kerberos_proofs *proofs, const char *protocol,
		       struct auth_gssapi *gssapi,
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
		return accept_ticket(settings->keytab, proofs, protocol, gssapi,
				     why);
	case EXPECT_EMPTY:
		return offer_layers(gssapi, why);
	case EXPECT_CHOICE:
		break;
	}
	if (!read_choice(gssapi, why))
		return ERR_AUTH;
	return identify(settings, gssapi->context, identity_r, why);
}

/* The library tries the replay cache before it finds that a ticket is old. */
enum err kerberos_probe_ticket(const struct settings_kerberos *settings,
			       struct kerberos_proofs *proofs,
			       const char *protocol, struct slice response,
			       struct buf *why)
{
	struct auth_gssapi gssapi = { 0 };
	struct kerberos_identity identity;
	enum err err;

	buf_add_slice(&gssapi.response, response);
	err = kerberos_step(settings, proofs, protocol, &gssapi, &identity,
			    why);
	if (gssapi.context)
		context_free(gssapi.context);
	buf_fini(&gssapi.response);
	buf_fini(&gssapi.challenge);
	return err == ERR_STALE || err == ERR_IO ? ERR_UNAVAILABLE : ERR_NONE;
}

enum err kerberos_probe(const struct settings_kerberos *settings,
			struct buf *why)
{
	struct keytab keytab;
	struct buf unused = { 0 };
	bool usable = open_keytab(&keytab, settings->keytab, "imap", why) &&
		      find_realm(settings, &unused, why) &&
		      map_by_file(settings->map_file, SLICE_NONE, &unused, why);

	keytab_close(&keytab);
	buf_fini(&unused);
	return usable ? ERR_NONE : ERR_UNAVAILABLE;
}
