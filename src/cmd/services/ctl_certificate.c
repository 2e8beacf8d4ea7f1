/*
 * murderctl certificate: reads the files of `install`, and prints results.
 */
#include <stdio.h>

#include "base/digest.h"
#include "base/mem.h"
#include "base/text/base64.h"
#include "cmd/ctl_command.h"
#include "io/clock.h"
#include "io/text_file.h"

/* Two of them fit into a request, as base64. */
#define PEM_FILE_MAX (256 * 1024)

static const char *state_text(const char *state)
{
	static const char *const texts[][2] = {
		{ "serving", "serves it" },
		{ "own_files", "serves its own tls.certificate" },
		{ "self_signed", "serves its self-signed certificate" },
		{ "missing", "LACKS IT; see `murderctl status`" },
		{ "not_deleted", "HAS NOT DELETED THE OLD ONE; see its log" },
		{ "unreachable",
		  "does not answer, and follows when it returns" },
		{ "witness", "is a witness, and never gets the key" },
	};

	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		if (strcmp(state, texts[i][0]) == 0)
			return texts[i][1];
	return state;
}

static void print_acme(const json_t *acme)
{
	if (field_is(acme, "state", "off"))
		puts("renewal  off: this is a test copy, or outbound "
		     "connections are off");
	else if (field_is(acme, "state", "ordering"))
		ctl_show(acme, "renewal  {node} is ordering\n");
	else if (field_number(acme, "next_order_ms") <=
		 clock_wall_ms(io_clock()))
		puts("renewal  due now");
	else
		ctl_show(acme, "renewal  {time:next_order_ms}\n");
	if (json_object_get(acme, "problem"))
		ctl_show(acme, "failure  {problem}\n");
}

static void print_node(const json_t *node)
{
	printf("%s %s\n", ctl_text(node, "name"),
	       state_text(ctl_text(node, "state")));
	if (field_is(node, "state", "own_files") &&
	    json_object_get(node, "expires_ms"))
		ctl_show(node, "  expires  {time:expires_ms}\n");
	if (json_object_get(node, "problem"))
		ctl_show(node, "  PROBLEM  {problem}\n");
	if (json_object_get(node, "warning"))
		ctl_show(node, "  warning  {warning}\n");
}

void ctl_print_certificate(const json_t *result)
{
	const json_t *certificate = json_object_get(result, "certificate");
	const json_t *node;

	if (json_is_object(certificate))
		ctl_show(certificate, "names    {list:names}\n"
				      "issuer   {issuer}\n"
				      "expires  {time:expires_ms}\n"
				      "SHA-256  {sha256}\n");
	else
		puts("the cluster has no certificate");
	if (json_object_get(result, "acme"))
		print_acme(json_object_get(result, "acme"));
	FIELD_EACH (json_object_get(result, "nodes"), node)
		print_node(node);
}

/* False: the reason was printed. */
static bool add_file(json_t *args, const char *key, const char *path)
{
	struct buf bytes = { 0 }, text = { 0 };
	struct text_fault fault = text_file_read(path, PEM_FILE_MAX, &bytes);

	if (fault.errnum) {
		fprintf(stderr, "murderctl: cannot read %s: %s\n", path,
			fault.why);
	} else {
		base64_encode(buf_slice(&bytes), &text);
		field_set(args, key, buf_cstr(&text));
	}
	secret_fini(&bytes);
	secret_fini(&text);
	return !fault.errnum;
}

enum ctl_status ctl_run_certificate_install(struct ctl *ctl,
					    const struct ctl_invocation *line)
{
	json_t *args = FIELDS("chain_file", slice_str(line->args[0]),
			      "key_file", slice_str(line->args[1]));
	enum ctl_status status;
	json_t *result = NULL;

	if (!add_file(args, "chain", line->args[0]) ||
	    !add_file(args, "key", line->args[1])) {
		json_decref(args);
		return CTL_NOT_DONE;
	}
	status = ctl_call(ctl, "certificate.install", args, &result);
	if (status != CTL_DONE)
		return status;
	if (!ctl->json)
		ctl_print_warning(result);
	ctl_print_result(ctl, result, ctl_print_certificate);
	json_decref(result);
	return status;
}
