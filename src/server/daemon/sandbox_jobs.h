/*
 * murderd as a worker of the sandbox.
 */
#ifndef SERVER_DAEMON_SANDBOX_JOBS_H
#define SERVER_DAEMON_SANDBOX_JOBS_H

/* All of its main function. */
int sandbox_jobs_serve(void);

#endif
