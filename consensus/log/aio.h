/*
 * libraft calls io_destroy on the event loop at the end of each log segment, and the kernel blocks
 * that call for 30 to 40 ms. A program that links this module runs the call on a separate thread.
 */
#ifndef CONSENSUS_LOG_AIO_H
#define CONSENSUS_LOG_AIO_H

/*
 * Bracket the closing of a Raft instance. libraft may then have a write in flight, and relies on
 * io_destroy to wait for it before the buffer is freed. In between, the call blocks as usual.
 */
void aio_closing_begin(void);
void aio_closing_end(void);

#endif
