/*
 * The copy is a keytab of the type MEMORY, which ends with its last handle.
 */
#include "server/accounts/sso/keytab.h"

#include "auth/keys.h"
#include "auth/ticket.h"
#include "base/digest.h"
#include "io/text_file.h"
#include "server/accounts/external/external_job.h"
#include "server/accounts/sso/kerberos.h"

#define NAME_SHOWN_MAX 255 /* bytes of a name that a client has chosen */
#define ENCTYPE_NAME_SIZE 64

/* Active Directory ignores the case of a service's name. */
static bool is_of_service(krb5_const_principal name, const char *service)
{
	return name->length >= 2 &&
	       slice_eq_nocase(
		       slice_of(name->data[0].data, name->data[0].length),
		       slice_str(service));
}

static bool is_of_mail_service(krb5_const_principal name)
{
	static const char *const services[] = { "imap", "pop", "sieve",
						"mupdate", "smtp" };

	for (size_t i = 0; i < ARRAY_LEN(services); i++)
		if (is_of_service(name, services[i]))
			return true;
	return false;
}

/* ---- the copy ---- */

static krb5_error_code copy_keys(struct keytab *keytab, krb5_keytab file)
{
	krb5_context library = keytab->library;
	krb5_keytab_entry entry;
	krb5_kt_cursor cursor;
	krb5_error_code code = krb5_kt_start_seq_get(library, file, &cursor);

	if (code)
		return code;
	while (!code &&
	       !(code = krb5_kt_next_entry(library, file, &entry, &cursor))) {
		keytab->has_mail_keys |= is_of_mail_service(entry.principal);
		if (is_of_service(entry.principal, keytab->service)) {
			code = krb5_kt_add_entry(library, keytab->copy, &entry);
			keytab->count++;
		}
		(void)krb5_free_keytab_entry_contents(library, &entry);
	}
	(void)krb5_kt_end_seq_get(library, file, &cursor);
	return code == KRB5_KT_END ? 0 : code;
}

static krb5_error_code make_copy(struct keytab *keytab)
{
	krb5_keytab file;
	krb5_error_code code = krb5_init_context(&keytab->library);

	buf_printf(&keytab->name, "MEMORY:murder-%p", (void *)keytab);
	if (!code)
		code = krb5_kt_resolve(keytab->library, buf_cstr(&keytab->name),
				       &keytab->copy);
	if (!code)
		code = krb5_kt_resolve(keytab->library, keytab->path, &file);
	if (code)
		return code;
	code = copy_keys(keytab, file);
	(void)krb5_kt_close(keytab->library, file);
	return code;
}

bool keytab_open(struct keytab *keytab, const char *path, const char *protocol,
		 struct buf *why)
{
	struct buf content = { 0 };
	/* Only for a clear message: libkrb5 reads it by itself. */
	struct text_fault fault =
		text_file_read_bytes(path, EXTERNAL_FILE_MAX, &content);
	krb5_error_code code;
	const char *text;

	secret_fini(&content);
	*keytab = (struct keytab){
		.path = path,
		.service = strcmp(protocol, "pop3") == 0 ? "pop" : protocol,
	};
	if (fault.errnum) {
		buf_printf(why, "%s: %s", path, fault.why);
		return false;
	}
	code = make_copy(keytab);
	if (!code)
		return true;
	text = krb5_get_error_message(keytab->library, code);
	buf_printf(why, "%s: %s", keytab->library ? path : "krb5.conf", text);
	krb5_free_error_message(keytab->library, text);
	return false;
}

void keytab_close(struct keytab *keytab)
{
	if (keytab->copy)
		(void)krb5_kt_close(keytab->library, keytab->copy);
	krb5_free_context(keytab->library);
	buf_fini(&keytab->name);
}

/* ---- refused tickets ---- */

static void add_name(const struct keytab *keytab, krb5_const_principal name,
		     struct buf *out)
{
	char *text;

	if (krb5_unparse_name(keytab->library, name, &text))
		return;
	for (size_t i = 0; text[i] && i < NAME_SHOWN_MAX; i++)
		buf_add_octet(out, text[i] >= ' ' && text[i] <= '~'
					   ? (uint8_t)text[i]
					   : '?');
	krb5_free_unparsed_name(keytab->library, text);
}

static void add_key(const struct keytab *keytab, const krb5_ticket *ticket,
		    struct buf *out)
{
	char type[ENCTYPE_NAME_SIZE];

	add_name(keytab, ticket->server, out);
	buf_printf(out, " with version %u and type ", ticket->enc_part.kvno);
	if (krb5_enctype_to_name(ticket->enc_part.enctype, FALSE, type,
				 sizeof(type)))
		buf_printf(out, "%d", (int)ticket->enc_part.enctype);
	else
		buf_add_str(out, type);
}

/* A digest of the key that the ticket names. 0: the keytab lacks it. */
static uint32_t find_named_key(const struct keytab *keytab,
			       const krb5_ticket *ticket)
{
	krb5_context library = keytab->library;
	krb5_keytab_entry entry;
	krb5_kt_cursor cursor;
	uint32_t digest = 0;

	if (krb5_kt_start_seq_get(library, keytab->copy, &cursor))
		return 0;
	while (digest == 0 &&
	       !krb5_kt_next_entry(library, keytab->copy, &entry, &cursor)) {
		if (entry.vno == ticket->enc_part.kvno &&
		    entry.key.enctype == ticket->enc_part.enctype &&
		    krb5_principal_compare_flags(
			    library, entry.principal, ticket->server,
			    KRB5_PRINCIPAL_COMPARE_CASEFOLD))
			digest = (uint32_t)xxh3(slice_of(entry.key.contents,
							 entry.key.length)) |
				 UINT32_C(1) << 31;
		(void)krb5_free_keytab_entry_contents(library, &entry);
	}
	(void)krb5_kt_end_seq_get(library, keytab->copy, &cursor);
	return digest;
}

static _Atomic uint32_t *proof_of(const struct keytab *keytab, uint32_t key)
{
	return &keytab->proofs->keys[key % KERBEROS_PROOFS];
}

static enum keytab_verdict judge(const struct keytab *keytab,
				 krb5_ticket *ticket, struct buf *why)
{
	krb5_error_code code = krb5_server_decrypt_ticket_keytab(
		keytab->library, keytab->copy, ticket);
	uint32_t key = find_named_key(keytab, ticket);

	if (ticket->enc_part2) {
		if (key != 0)
			*proof_of(keytab, key) = key;
		return KEYTAB_GENUINE;
	}
	if (!is_of_service(ticket->server, keytab->service)) {
		buf_add_str(why, "the ticket is for ");
		add_name(keytab, ticket->server, why);
		buf_printf(why, ", not for %s/", keytab->service);
		return KEYTAB_FOREIGN;
	}
	if (key == 0)
		buf_printf(why, "%s lacks the key of a ticket: ", keytab->path);
	else if (code == KRB5_NOPERM_ETYPE)
		buf_add_str(why, "krb5.conf forbids the key of a ticket: ");
	else if (*proof_of(keytab, key) != key)
		buf_printf(why,
			   "%s has a key that opens no ticket, as with a wrong "
			   "salt or password: ",
			   keytab->path);
	else
		return KEYTAB_INVALID;
	add_key(keytab, ticket, why);
	return KEYTAB_OUTDATED;
}

enum keytab_verdict keytab_judge(const struct keytab *keytab,
				 struct slice response, struct buf *why)
{
	enum keytab_verdict verdict = KEYTAB_INVALID;
	struct buf copy = { 0 }; /* krb5_data is not const */
	krb5_ticket *ticket = NULL;
	krb5_data encoded = { 0 };

	buf_add_slice(&copy, ticket_find(response));
	encoded.length = (unsigned)copy.len;
	encoded.data = (char *)copy.data;
	if (copy.len > 0 && !krb5_decode_ticket(&encoded, &ticket))
		verdict = judge(keytab, ticket, why);
	krb5_free_ticket(keytab->library, ticket);
	buf_fini(&copy);
	return verdict;
}

void keytab_note_accepted(const struct keytab *keytab, struct slice response)
{
	struct buf unused = { 0 };

	(void)keytab_judge(keytab, response, &unused);
	buf_fini(&unused);
}
