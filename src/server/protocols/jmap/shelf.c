/*
 * Keeps the tables of email queries in the node's sort cache (jmap/job.h).
 */
#include "jmap/email/table.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/sort_cache.h"
#include "server/protocols/jmap/request.h"

static struct sort_cache *cache_of(const struct jmap_context *context)
{
	const struct jmap_request *request =
		const_container_of(context, struct jmap_request, context);

	return request->flow.node->server->mail->sort_cache;
}

static struct sort_cache_name name_of(const struct jmap_context *context,
				      uint64_t name)
{
	return (struct sort_cache_name){ .mailbox = name,
					 .reader = context->user_id };
}

static bool take(const struct jmap_context *context, uint64_t name,
		 struct email_table **table_r)
{
	void *table;
	bool is_taken = sort_cache_take(cache_of(context),
					name_of(context, name), &table);

	*table_r = table;
	return is_taken;
}

static void free_table(void *data)
{
	struct email_table *table = data;

	email_table_free(&table);
}

static void put(const struct jmap_context *context, uint64_t name,
		struct email_table *table)
{
	sort_cache_put(cache_of(context), name_of(context, name),
		       (struct sort_cache_table){
			       table, table ? email_table_bytes(table) : 0,
			       free_table });
}

const struct jmap_shelf jmap_port_shelf = { take, put };
