/*
 * Large bodies that are written with fewer descriptors than there are uploads.
 */
#include <criterion/criterion.h>

#include "base/log.h"
#include "base/mem.h"
#include "body_world.h"

#define UPLOADS 300 /* more than keep their file open by default */
#define KEPT 256

struct paused {
	struct body_world world;
	struct disk *disk;
	struct body_write writes[UPLOADS];
	struct buf octets;
};

static void quiet(void *arg unused_arg, enum log_level level unused_arg,
		  const char *line unused_arg)
{
}

static void ignore(struct body_write *write unused_arg)
{
}

/* Each has written its first chunk to a file; the last has closed it. */
static struct paused *pause_all(void)
{
	struct paused *p = mem_zalloc(1, sizeof(*p));

	log_set_sink(quiet, NULL);
	body_world_init(&p->world);
	cr_assert_eq(body_world_open(&p->world, false), ERR_NONE);
	p->disk = disk_sim_disk(p->world.sim);
	p->octets = body_octets(1, BODY_CHUNK + 1);
	for (unsigned i = 0; i < UPLOADS; i++) {
		p->writes[i].home = &p->world.queue.executor;
		body_write_begin(p->world.store, &p->writes[i], ignore);
		body_write_add(&p->writes[i], buf_slice(&p->octets));
		task_queue_drain(&p->world.queue);
	}
	return p;
}

static enum err finish(struct paused *p, unsigned i)
{
	body_write_finish(&p->writes[i], ignore);
	task_queue_drain(&p->world.queue);
	return p->writes[i].err;
}

static void paused_free(struct paused *p)
{
	for (unsigned i = 0; i < UPLOADS; i++)
		if (p->writes[i].upload)
			body_write_abort(&p->writes[i], ignore);
	body_world_fini(&p->world);
	buf_fini(&p->octets);
	mem_free(p);
}

Test(body_descriptors, an_upload_without_a_descriptor_fails_alone)
{
	struct paused *p = pause_all();

	disk_sim_fail(p->world.sim, DISK_SIM_OPEN, 1, 1, ERR_BUSY);
	cr_assert_eq(finish(p, KEPT), ERR_BUSY);
	cr_assert_eq(finish(p, KEPT + 1), ERR_NONE);
	cr_assert(body_world_is(&p->world, buf_slice(&p->octets)));
	paused_free(p);
}

static void note_last(void *arg, const char *name)
{
	buf_clear(arg);
	buf_printf(arg, "bodies/%s", name);
}

Test(body_descriptors, bytes_lost_while_the_file_was_closed_are_noticed)
{
	struct paused *p = pause_all();
	struct buf path = { 0 };

	cr_assert_eq(p->disk->list(p->disk, "bodies", note_last, &path),
		     ERR_NONE);
	disk_sim_flip(p->world.sim, buf_cstr(&path), BODY_CHUNK / 2, 1);
	cr_assert_eq(finish(p, UPLOADS - 1), ERR_IO);
	buf_fini(&path);
	paused_free(p);
}
