/* --dry-run: shows what payment.simulate predicts. The exit status is the real command's. */
#ifndef CLIENT_DRY_RUN_H
#define CLIENT_DRY_RUN_H

#include "cli/batch/batch_send.h"

/* console->params holds the parameters of payment.create. */
enum client_exit dry_run_payment(struct console *console);

/* CLIENT_UNKNOWN if nothing is refused, but the file is too long for one simulation. */
enum client_exit dry_run_batch(const struct batch_run *run);

#endif
