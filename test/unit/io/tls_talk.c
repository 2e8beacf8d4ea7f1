#include "tls_talk.h"

#include <criterion/criterion.h>

void tt_init(struct tls_talk *tt)
{
	*tt = (struct tls_talk){ 0 };
	place_init(&tt->place);
	talk_init(&tt->talk);
	talk_use_tls(&tt->talk, &tt->place);
}

void tt_init_plain(struct tls_talk *tt)
{
	struct talk *t = &tt->talk;

	tt_init(tt);
	tt->later = t->server_tls;
	t->server_tls = NULL;
}

void tt_fini(struct tls_talk *tt)
{
	talk_fini(&tt->talk);
	io_tls_unref(&tt->later);
	place_fini(&tt->place);
}

void tt_serve(struct tls_talk *tt, struct io_tls_server_config config)
{
	struct io_tls_pair pair = { tt->place.cert, tt->place.key };
	struct buf why = { 0 };

	if (!config.pairs) {
		config.pairs = &pair;
		config.count = 1;
	}
	io_tls_unref(&tt->talk.server_tls);
	cr_assert(io_tls_server_new(&config, &why, &tt->talk.server_tls) ==
			  ERR_NONE,
		  "%s", buf_cstr(&why));
	buf_fini(&why);
}
