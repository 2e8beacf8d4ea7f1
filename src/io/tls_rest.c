/*
 * Slots of whole pages for SSL objects, and their packed form (tls_rest.h).
 *
 * Slots are cut from mappings that are never unmapped. A free slot has no
 * memory behind it and reads as zeroes. Under AddressSanitizer, free and packed
 * slots are poisoned.
 */
#include "io/tls_rest.h"

#include <openssl/crypto.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/mem.h"
#include "base/panic.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#include <sanitizer/lsan_interface.h>
#define LSAN_ADD_ROOTS __lsan_register_root_region
#else
#define LSAN_ADD_ROOTS(at, size) ((void)0)
#define ASAN_POISON_MEMORY_REGION(at, size) ((void)0)
#define ASAN_UNPOISON_MEMORY_REGION(at, size) ((void)0)
#endif

/* A smaller object gains nothing; a larger one is allocated as usual. */
#define OBJECT_MIN 4096
#define SLOT_SIZE 8192
#define SLOT_WORDS (SLOT_SIZE / sizeof(uint64_t))
#define SLOTS_PER_MAP 512

typedef uint64_t __attribute__((may_alias)) any_word;

/*
 * A word is stored in one of four widths: zero, a small number, a pointer or
 * anything else. A word of a key almost always has the full width, so the size
 * and the time that packing takes say nothing about it.
 */
static const uint8_t widths[4] = { 0, 2, 6, 8 };

struct tls_packed {
	uint32_t size; /* of `bytes` */
	uint8_t classes[SLOT_WORDS /
			4]; /* two bits a word: index of its width */
	uint8_t bytes[];    /* little-endian */
};

/* tidy: allow globals: OpenSSL's allocator has no argument */
static struct {
	atomic_size_t object_size; /* 0: not known, or too large */
	pthread_mutex_t lock;
	void **free;
	size_t free_count;
	size_t total;
} slots = { .lock = PTHREAD_MUTEX_INITIALIZER };

/* tidy: allow globals: likewise */
static _Thread_local struct {
	bool is_making; /* in SSL_new, before its first large allocation */
	void *first;    /* that allocation, if it is on the heap */
	size_t first_size;
	void *slot; /* of the object that is being made or freed */
} current;

/* ---- slots ---- */

static void slots_grow(void)
{
	size_t size = (size_t)SLOTS_PER_MAP * SLOT_SIZE;
	uint8_t *map = mmap(NULL, size, PROT_READ | PROT_WRITE,
			    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (map == MAP_FAILED)
		PANIC("out of memory: cannot map %zu bytes", size);
	/* A huge page would keep the packed slots resident. */
	(void)madvise(map, size, MADV_NOHUGEPAGE);
	ASAN_POISON_MEMORY_REGION(map, size);
	LSAN_ADD_ROOTS(map, size);
	slots.total += SLOTS_PER_MAP;
	slots.free = mem_realloc(slots.free, slots.total * sizeof(void *));
	for (size_t i = SLOTS_PER_MAP; i > 0; i--)
		slots.free[slots.free_count++] = map + (i - 1) * SLOT_SIZE;
}

static void *slot_take(void)
{
	void *slot;

	MUST(pthread_mutex_lock(&slots.lock) == 0);
	if (slots.free_count == 0)
		slots_grow();
	slot = slots.free[--slots.free_count];
	MUST(pthread_mutex_unlock(&slots.lock) == 0);
	ASAN_UNPOISON_MEMORY_REGION(slot, SLOT_SIZE);
	return slot;
}

static void slot_clear(void *slot)
{
	/* It fails if the memory is locked. */
	if (madvise(slot, SLOT_SIZE, MADV_DONTNEED) != 0)
		memset(slot, 0, SLOT_SIZE);
	ASAN_POISON_MEMORY_REGION(slot, SLOT_SIZE);
}

static void slot_return(void *slot)
{
	slot_clear(slot);
	MUST(pthread_mutex_lock(&slots.lock) == 0);
	slots.free[slots.free_count++] = slot;
	MUST(pthread_mutex_unlock(&slots.lock) == 0);
}

/* ---- OpenSSL's allocator ---- */

static void *hook_malloc(size_t size, unused_arg const char *file,
			 unused_arg int line)
{
	bool is_first = current.is_making && size >= OBJECT_MIN;
	void *ptr;

	if (is_first)
		current.is_making = false;
	if (is_first && size == atomic_load(&slots.object_size))
		return current.slot = slot_take();
	/* tidy: allow malloc: OpenSSL handles a failure itself */
	ptr = size == 0 ? NULL : malloc(size);
	if (is_first) {
		current.first = ptr;
		current.first_size = size;
	}
	return ptr;
}

static void hook_free(void *ptr, unused_arg const char *file,
		      unused_arg int line)
{
	if (ptr == NULL || ptr != current.slot) {
		mem_free(ptr);
		return;
	}
	current.slot = NULL;
	slot_return(ptr);
}

static void *hook_realloc(void *ptr, size_t size, const char *file, int line)
{
	if (size == 0) {
		hook_free(ptr, file, line);
		return NULL;
	}
	/* tidy: allow realloc: OpenSSL handles a failure itself */
	return realloc(ptr, size);
}

void tls_rest_init(void)
{
	if (sysconf(_SC_PAGESIZE) <= SLOT_SIZE)
		(void)CRYPTO_set_mem_functions(hook_malloc, hook_realloc,
					       hook_free);
}

/*
 * The first connection is allocated as usual. It shows whether the object is
 * the first large allocation of SSL_new in this version of OpenSSL, and its
 * size.
 */
SSL *tls_rest_new(SSL_CTX *ctx, bool *packs_r)
{
	SSL *ssl;

	current.is_making = true;
	current.first = NULL;
	ssl = SSL_new(ctx);
	current.is_making = false;
	MUST(ssl != NULL);
	MUST(current.slot == NULL || current.slot == ssl);
	if (current.first == ssl && current.first_size <= SLOT_SIZE)
		atomic_store(&slots.object_size, current.first_size);
	*packs_r = current.slot != NULL;
	current.slot = NULL;
	return ssl;
}

void tls_rest_free(SSL *ssl, bool packs)
{
	current.slot = packs ? ssl : NULL;
	SSL_free(ssl);
	MUST(current.slot == NULL); /* there was no other reference */
}

/* ---- packing ---- */

static unsigned class_of(uint64_t word)
{
	return (unsigned)((word != 0) + (word >> 16 != 0) + (word >> 48 != 0));
}

struct tls_packed *tls_rest_pack(SSL *ssl)
{
	const any_word *words = (const any_word *)ssl;
	struct tls_packed *packed;
	size_t size = 0;

	for (size_t i = 0; i < SLOT_WORDS; i++)
		size += widths[class_of(words[i])];
	packed = mem_zalloc(1, sizeof(*packed) + size);
	for (size_t i = 0; i < SLOT_WORDS; i++) {
		uint64_t word = words[i];
		unsigned class = class_of(word);

		packed->classes[i / 4] |= (uint8_t)(class << (i % 4 * 2));
		for (unsigned k = 0; k < widths[class]; k++)
			packed->bytes[packed->size++] =
				(uint8_t)(word >> 8 * k);
	}
	slot_clear(ssl);
	return packed;
}

void tls_rest_unpack(SSL *ssl, struct tls_packed **packedp)
{
	struct tls_packed *packed = *packedp;
	any_word *words = (any_word *)ssl;
	size_t at = 0;

	*packedp = NULL;
	ASAN_UNPOISON_MEMORY_REGION(ssl, SLOT_SIZE);
	for (size_t i = 0; i < SLOT_WORDS; i++) {
		unsigned four = packed->classes[i / 4];
		unsigned class = (four >> (i % 4 * 2)) & 3u;
		uint64_t word = 0;

		for (unsigned k = 0; k < widths[class]; k++)
			word |= (uint64_t)packed->bytes[at++] << 8 * k;
		words[i] = word;
	}
	MUST(at == packed->size);
	OPENSSL_cleanse(packed->bytes, at); /* it has the session's keys */
	mem_free(packed);
}
