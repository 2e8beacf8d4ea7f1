/*
 * Compression of bodies, one frame at a time. A frame is at most BODY_CHUNK
 * bytes of a body and does not depend on any other frame.
 *
 * All frames use a built-in dictionary of common mail text. The dictionary is
 * part of the stored format: a different one needs a new codec number.
 */
#ifndef STORE_BODY_CODEC_H
#define STORE_BODY_CODEC_H

#include <pthread.h>

#include "base/buf.h"
#include "base/list.h"
#include "base/slice.h"

/* Contexts and buffers, created on first use. For one thread at a time. */
struct body_codec;

/* Cheap: nothing is allocated until it is used. */
struct body_codec *body_codec_new(void);
void body_codec_free(struct body_codec **codecp);

/*
 * The bytes to store for `raw`: a shorter zstd frame, or `raw` itself if
 * compression saves too little. Valid until the codec's next use.
 */
struct slice body_frame_encode(struct body_codec *codec, struct slice raw);

/*
 * Restores exactly `length` bytes to `out`, and never writes more. A frame as
 * long as `length` is raw. False: `stored` is not such a frame.
 */
must_use bool body_frame_decode(struct body_codec *codec, struct slice stored,
				uint8_t *out, size_t length);

/*
 * The same for a large body. A frame with long runs of base64 is split into
 * parts, and the runs are stored decoded. Each part is a frame as above. The
 * decoder takes frames of both forms.
 */
struct slice body_split_encode(struct body_codec *codec, struct slice raw);
must_use bool body_split_decode(struct body_codec *codec, struct slice stored,
				uint8_t *out, size_t length);

struct body_store;

/* As body_store_allow_packing, for split frames. */
void body_store_allow_splitting(struct body_store *store);

/* Two buffers of BODY_CHUNK bytes for the caller; decoding uses neither. */
uint8_t *body_codec_stored_buffer(struct body_codec *codec);
uint8_t *body_codec_raw_buffer(struct body_codec *codec);

/* Idle codecs, shared by all threads: at most one for each thread. */
struct body_codecs {
	pthread_mutex_t lock;
	struct list idle;
};

/* At the end, every codec must have been given back. */
void body_codecs_init(struct body_codecs *codecs);
void body_codecs_fini(struct body_codecs *codecs);

/* Borrows an idle codec, or a new one, until it is given back. */
struct body_codec *body_codecs_take(struct body_codecs *codecs);
void body_codecs_give(struct body_codecs *codecs, struct body_codec **codecp);

/* Appends the dictionary. */
void body_dictionary(struct buf *out);

#endif
