/*
 * The state of the off-site copy. The job `payledger-off-site` records each success in the data
 * directory, so a restored cluster never shows the copy of its predecessor.
 */
#ifndef NODE_OFF_SITE_H
#define NODE_OFF_SITE_H

#include <stdbool.h>
#include <stdint.h>

struct off_site {
    bool is_configured;
    uint64_t time_s; /* when the newest copied backup run began; 0: there is none */
    uint64_t seq;
};

/* Reads the record, and the timers' settings beside `config_path`, which may be NULL. A record that
 * is invalid, or later than `time_max_s`, counts as no copy. */
struct off_site off_site_read(int dir_fd, const char *config_path, uint64_t time_max_s);

#endif
