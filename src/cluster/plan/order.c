/*
 * Orders of managers as octets (order.h).
 */
#include "cluster/plan/order.h"

#include "raft/apply/codec.h"
#include "cluster/plan/report.h"

#define ORDER_VERSION 1
#define ORDER_OCTETS_MAX 512

static void order_codec(struct codec *codec, struct order *order)
{
	codec_version(codec, ORDER_VERSION);
	codec_var32(codec, &order->group);
	order->kind = codec_enum(codec, order->kind, ORDER_ADD, ORDER_SWAP);
	codec_var64(codec, &order->raft_id);
	codec_var64(codec, &order->config_index);
	if (order->kind == ORDER_ADD)
		codec_bytes(codec, &order->address, ORDER_ADDRESS_MAX);
	else if (order->kind == ORDER_ASSIGN)
		order->vote = codec_enum(codec, order->vote, REPORT_VOTE_SPARE,
					 REPORT_VOTE_VOTER);
	else if (order->kind == ORDER_LEVEL)
		codec_var32(codec, &order->level);
	else if (order->kind == ORDER_SWAP)
		codec_var64(codec, &order->replaces);
}

enum err order_encode(const struct order *order, struct buf *out)
{
	struct codec codec = codec_encoder(out, ORDER_OCTETS_MAX);
	struct order copy = *order;

	order_codec(&codec, &copy);
	return codec_end(&codec);
}

enum err order_decode(struct slice octets, struct order *order_r)
{
	struct codec codec = codec_decoder(octets, NULL);

	*order_r = (struct order){ 0 };
	order_codec(&codec, order_r);
	return codec_end(&codec);
}
