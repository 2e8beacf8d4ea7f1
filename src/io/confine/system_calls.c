/*
 * The daemon's seccomp filter (confine.h). It lists what is refused, because
 * the site's NSS modules may need calls that are unknown here.
 */
#include "io/confine/confine.h"

#include <errno.h>
#include <sched.h>
#include <seccomp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "base/attr.h"
#include "base/log.h"
#include "io/sys.h"

#if defined(__SANITIZE_ADDRESS__)
#define HAS_LEAK_CHECK
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define HAS_LEAK_CHECK
#endif
#endif

#ifdef __s390__
#define CLONE_FLAGS_ARGUMENT 1
#else
#define CLONE_FLAGS_ARGUMENT 0
#endif

/* clang-format off */
static const char *const refused[] = {
	/* other processes */
#ifndef HAS_LEAK_CHECK
	"ptrace",
#endif
	"process_vm_readv", "process_vm_writev", "pidfd_getfd",
	/* mounts and namespaces */
	"mount", "umount", "umount2", "mount_setattr", "move_mount",
	"open_tree", "fsopen", "fsconfig", "fsmount", "fspick", "pivot_root",
	"chroot", "unshare", "setns", "open_by_handle_at",
	/* the kernel and the machine */
	"init_module", "finit_module", "delete_module", "kexec_load",
	"kexec_file_load", "reboot", "swapon", "swapoff", "acct", "quotactl",
	"syslog", "iopl", "ioperm", "settimeofday", "clock_settime",
	"sethostname", "setdomainname", "fanotify_init",
	/* common tools of kernel exploits */
	"bpf", "perf_event_open", "userfaultfd", "modify_ldt", "vmsplice",
};

/* These hide their arguments from a filter. After ENOSYS, older calls serve. */
static const char *const absent[] = {
	"clone3", "io_uring_setup", "io_uring_enter", "io_uring_register",
};

static const uint32_t namespaces[] = {
	CLONE_NEWUSER, CLONE_NEWNS, CLONE_NEWNET, CLONE_NEWPID, CLONE_NEWIPC,
	CLONE_NEWUTS, CLONE_NEWCGROUP,
};
/* clang-format on */

struct filter {
	scmp_filter_ctx context;
	int error; /* the first one, as a negative errno */
};

/* `when` may be NULL. */
static void refuse(struct filter *filter, const char *name, uint32_t errnum,
		   const struct scmp_arg_cmp *when)
{
	int number = seccomp_syscall_resolve_name(name);

	if (!filter->error && number != __NR_SCMP_ERROR)
		filter->error = seccomp_rule_add_array(filter->context,
						       SCMP_ACT_ERRNO(errnum),
						       number, !!when, when);
}

static void add_rules(struct filter *filter)
{
	for (size_t i = 0; i < ARRAY_LEN(refused); i++)
		refuse(filter, refused[i], EPERM, NULL);
	for (size_t i = 0; i < ARRAY_LEN(absent); i++)
		refuse(filter, absent[i], ENOSYS, NULL);
	for (size_t i = 0; i < ARRAY_LEN(namespaces); i++)
		refuse(filter, "clone", EPERM,
		       &SCMP_CMP(CLONE_FLAGS_ARGUMENT, SCMP_CMP_MASKED_EQ,
				 namespaces[i], namespaces[i]));
	refuse(filter, "ioctl", EPERM,
	       &SCMP_A1(SCMP_CMP_MASKED_EQ, UINT32_MAX, TIOCSTI));
	/* Where socketcall(2) exists, the family cannot be filtered. */
	if (seccomp_syscall_resolve_name("socketcall") >= 0)
		return;
	for (unsigned family = AF_INET + 1; family < AF_NETLINK; family++)
		if (family != AF_INET6)
			refuse(filter, "socket", EAFNOSUPPORT,
			       &SCMP_A0(SCMP_CMP_EQ, family, 0));
	refuse(filter, "socket", EAFNOSUPPORT,
	       &SCMP_A0(SCMP_CMP_GT, AF_NETLINK, 0));
}

/* tidy: allow globals: confinement belongs to the process */
static bool is_loaded;

bool confine_limits_calls(void)
{
	return is_loaded;
}

void confine_system_calls(void)
{
	struct filter filter = { seccomp_init(SCMP_ACT_ALLOW), 0 };

	filter.error = seccomp_attr_set(filter.context, SCMP_FLTATR_ACT_BADARCH,
					SCMP_ACT_ERRNO(ENOSYS));
	(void)seccomp_attr_set(filter.context, SCMP_FLTATR_API_SYSRAWRC, 1);
	/* Before Linux 5.16, a filter would turn on slow CPU mitigations. */
	(void)seccomp_attr_set(filter.context, SCMP_FLTATR_CTL_SSB, 1);
	add_rules(&filter);
	if (!filter.error)
		filter.error = seccomp_load(filter.context);
	seccomp_release(filter.context);
	is_loaded = !filter.error;
	if (filter.error)
		LOG_INFO("system calls are not confined: seccomp is not "
			 "available: %s",
			 sys_text(-filter.error));
}
