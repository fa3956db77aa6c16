/* Finds and deletes the segments that an interrupted snapshot install or truncation left. */
#include "consensus/log/leftover.h"

#include "consensus/log/segment.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct term_search {
    uint64_t next_index;
    struct consensus_end found;
};

static void term_note(void *data, const struct segment_entry *entry)
{
    struct term_search *search = data;
    if (search->next_index++ == search->found.index) {
        search->found.term = entry->term;
    }
}

/* Reads the term of an entry in the closed segments. It is 0 if the entry is absent or corrupt. */
static enum status term_read(const struct segment_list *list, int dir_fd, uint64_t index,
                             uint64_t *term)
{
    size_t at = list->closed_count - 1;
    while (at > 0 && list->names[at].first > index) {
        at--;
    }
    struct term_search search = {.next_index = list->names[at].first, .found.index = index};
    const struct segment_visitor visitor = {.on_entry = term_note, .data = &search};
    struct segment_verdict verdict;
    const enum status status = segment_read(dir_fd, list->names[at].text, &visitor, &verdict);
    *term = search.found.term;
    return status;
}

/* Lowers *kept to the number of closed segments that belong to the log. */
static enum status kept_count(const struct segment_list *list, int dir_fd,
                              const struct consensus_end *cut, size_t *kept)
{
    const struct segment_name *names = list->names;
    const struct consensus_end *snapshot = &list->snapshot;
    size_t run = list->closed_count - 1;
    if (names[run].last < snapshot->index) {
        /* A node closes its segments before it takes a snapshot, so this one was installed. */
        *kept = 0;
        return STATUS_OK;
    }
    uint64_t term = 0;
    enum status status =
        names[run].last == cut->index ? term_read(list, dir_fd, cut->index, &term) : STATUS_OK;
    if (status != STATUS_OK || term == 0 || term != cut->term) {
        return status;
    }
    /* The end that was to be cut off is still there. Find the contiguous run that leads to it. */
    while (run > 0 && names[run].first == names[run - 1].last + 1) {
        run--;
    }
    if (run > 0 && names[run - 1].last >= snapshot->index) {
        *kept = run; /* a truncation has detached the run from the log */
        return STATUS_OK;
    }
    /* A run that does not continue the snapshot has only entries that were never committed. */
    const uint64_t first = names[run].first;
    if (snapshot->index == 0) {
        return STATUS_OK;
    }
    if (first > snapshot->index + 1) {
        *kept = 0;
        return STATUS_OK;
    }
    const bool overlaps = first <= snapshot->index;
    status = term_read(list, dir_fd, overlaps ? snapshot->index : first, &term);
    if (term != 0 && (overlaps ? term != snapshot->term : term < snapshot->term)) {
        *kept = 0;
    }
    return status;
}

enum status leftovers_take(struct segment_list *list, int dir_fd, const struct consensus_end *cut,
                           struct segment_list *leftovers)
{
    size_t kept = list->closed_count;
    const enum status status = kept > 0 ? kept_count(list, dir_fd, cut, &kept) : STATUS_OK;
    const size_t count = list->closed_count - kept;
    if (status != STATUS_OK || count == 0) {
        return status;
    }
    struct segment_name *names = calloc(count, sizeof(*names));
    if (names == NULL) {
        return STATUS_NO_MEMORY;
    }
    memcpy(names, list->names + kept, count * sizeof(*names));
    list->count -= count;
    list->closed_count = kept;
    memmove(list->names + kept, list->names + kept + count, (list->count - kept) * sizeof(*names));
    *leftovers = (struct segment_list){.names = names, .count = count, .closed_count = count};
    return STATUS_OK;
}

enum status leftovers_delete(const struct segment_list *leftovers, int dir_fd)
{
    for (size_t i = 0; i < leftovers->count; i++) {
        if (unlinkat(dir_fd, leftovers->names[i].text, 0) != 0 || fsync(dir_fd) != 0) {
            return STATUS_IO;
        }
    }
    return STATUS_OK;
}
