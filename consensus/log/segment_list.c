/* Names are FIRST-LAST, open-COUNTER, and snapshot-TERM-INDEX-TIME with its .meta. */
#include "consensus/log/segment_list.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Is the name this prefix, then so many numbers between hyphens, and nothing else? */
static bool name_parse(const char *name, const char *prefix, uint64_t *numbers, size_t count)
{
    if (strncmp(name, prefix, strlen(prefix)) != 0) {
        return false;
    }
    const char *at = name + strlen(prefix);
    for (size_t i = 0; i < count; i++) {
        char *end = NULL;
        numbers[i] = strtoull(at, &end, 10);
        if (isdigit((unsigned char)*at) == 0 || *end != (i + 1 < count ? '-' : '\0')) {
            return false;
        }
        at = end + 1;
    }
    return true;
}

static void name_take(struct segment_list *list, int dir_fd, const struct dirent *file)
{
    const char *text = file->d_name;
    const size_t size = strlen(text) + 1;
    if (size > SEGMENT_NAME_BYTES) {
        return;
    }
    uint64_t numbers[3] = {0};
    const bool is_open = name_parse(text, "open-", numbers, 1);
    if (is_open || name_parse(text, "", numbers, 2)) {
        struct segment_name *name = &list->names[list->count++];
        *name = (struct segment_name){.is_open = is_open, .first = numbers[0], .last = numbers[1]};
        name->inode = file->d_ino;
        memcpy(name->text, text, size);
        list->closed_count += is_open ? 0 : 1;
        return;
    }
    char meta[SEGMENT_NAME_BYTES + sizeof(".meta")];
    (void)snprintf(meta, sizeof(meta), "%.*s.meta", (int)SEGMENT_NAME_BYTES, text);
    if (name_parse(text, "snapshot-", numbers, 3) && faccessat(dir_fd, meta, F_OK, 0) == 0) {
        list->snapshot = (struct consensus_end){numbers[0], numbers[1]}; /* they come in order */
        memcpy(list->snapshot_name, text, size);
    }
}

static int name_compare(const void *left, const void *right)
{
    const struct segment_name *a = left;
    const struct segment_name *b = right;
    if (a->is_open != b->is_open) {
        return a->is_open ? 1 : -1;
    }
    if (a->first == b->first) {
        return (a->last > b->last) - (a->last < b->last);
    }
    return a->first > b->first ? 1 : -1;
}

enum status segment_list_open(struct segment_list *list, int dir_fd)
{
    struct dirent **found = NULL;
    const int count = scandirat(dir_fd, ".", &found, NULL, versionsort);
    if (count < 0) {
        return STATUS_IO;
    }
    struct segment_list made = {.names = calloc((size_t)count + 1, sizeof(*made.names))};
    for (int i = 0; i < count; i++) {
        if (made.names != NULL) {
            name_take(&made, dir_fd, found[i]);
        }
        free(found[i]);
    }
    free((void *)found);
    if (made.names == NULL) {
        return STATUS_NO_MEMORY;
    }
    qsort(made.names, made.count, sizeof(*made.names), name_compare);
    *list = made;
    return STATUS_OK;
}

void segment_list_close(struct segment_list *list)
{
    free(list->names);
    *list = (struct segment_list){0};
}

bool segment_list_delete(const struct segment_list *list, int dir_fd, uint64_t index)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct segment_name *name = &list->names[i];
        if (!name->is_open && name->first <= index &&
            ((unlinkat(dir_fd, name->text, 0) != 0 && errno != ENOENT) || fsync(dir_fd) != 0)) {
            return false;
        }
    }
    return true;
}
