/*
 * The thread's note of its work (in_hand.h).
 */
#include "base/crash/in_hand.h"

#include <stdatomic.h>

#include "base/pack.h"

/* tidy: allow globals: a signal handler has no argument of ours */
static _Thread_local struct in_hand current;

struct in_hand in_hand_set(struct in_hand work)
{
	struct in_hand before = current;

	atomic_signal_fence(memory_order_seq_cst);
	current = work;
	atomic_signal_fence(memory_order_seq_cst);
	return before;
}

struct in_hand in_hand_get(void)
{
	return current;
}

uint64_t in_hand_key(const struct sha256 *message)
{
	struct unpack in = unpack_of(sha256_slice(message));

	return unpack_u64(&in) | 1;
}
