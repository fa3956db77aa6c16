/* It opens nothing in /dev, which the systemd units hide. */
#include "node/tools/backup/disks.h"

#include "base/limits.h"
#include "ledger/model/types.h"

#include <fcntl.h>
#include <glob.h>
#include <libgen.h>
#include <linux/btrfs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

enum {
    DEVICES_MAX = 256, /* under one directory; further ones are not compared */
    SYSFS_PATH_BYTES = 96
};

struct devices {
    uint32_t count;
    dev_t list[DEVICES_MAX];
    char btrfs[UUID_TEXT_BYTES]; /* each subvolume has its own device number, but not its own id */
    bool has_overlay;
};

static bool devices_have(const struct devices *devices, dev_t device)
{
    for (uint32_t i = 0; i < devices->count; i++) {
        if (devices->list[i] == device) {
            return true;
        }
    }
    return false;
}

static void device_add(struct devices *devices, dev_t device)
{
    if (devices->count < DEVICES_MAX && !devices_have(devices, device)) {
        devices->list[devices->count++] = device;
    }
}

static bool line_read(const char *path, char line[PATH_BYTES_MAX])
{
    FILE *file = fopen(path, "re");
    const bool has_line = file != NULL && fgets(line, PATH_BYTES_MAX, file) != NULL;
    if (file != NULL) {
        (void)fclose(file);
    }
    return has_line;
}

/* Each file that matches holds MAJOR:MINOR. */
static void matches_add(struct devices *devices, const char *pattern)
{
    glob_t found = {0};
    (void)glob(pattern, 0, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        char line[PATH_BYTES_MAX];
        const char *colon = line_read(found.gl_pathv[i], line) ? strchr(line, ':') : NULL;
        if (colon != NULL) {
            device_add(devices, makedev((unsigned)strtoul(line, NULL, 10),
                                        (unsigned)strtoul(colon + 1, NULL, 10)));
        }
    }
    globfree(&found);
}

static void directory_add(struct devices *devices, const char *path)
{
    struct stat about;
    struct btrfs_ioctl_fs_info_args btrfs = {0};
    if (stat(path, &about) == 0) {
        device_add(devices, about.st_dev);
    }
    struct statfs system;
    if (statfs(path, &system) == 0 && system.f_type == OVERLAYFS_SUPER_MAGIC) {
        devices->has_overlay = true;
    }
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    if (ioctl(fd, BTRFS_IOC_FS_INFO, &btrfs) == 0) {
        char pattern[SYSFS_PATH_BYTES];
        struct uuid id;
        memcpy(id.bytes, btrfs.fsid, sizeof(id.bytes));
        uuid_format(&id, devices->btrfs);
        (void)snprintf(pattern, sizeof(pattern), "/sys/fs/btrfs/%s/devices/*/dev", devices->btrfs);
        matches_add(devices, pattern);
    }
    (void)close(fd);
}

static const char *sysfs_path(dev_t device, const char *name, char path[SYSFS_PATH_BYTES])
{
    (void)snprintf(path, SYSFS_PATH_BYTES, "/sys/dev/block/%u:%u/%s", major(device), minor(device),
                   name);
    return path;
}

/* The list grows while it is read, until it has every layer. */
static void devices_find(const char *directory, bool follows_images, struct devices *devices)
{
    directory_add(devices, directory);
    for (uint32_t i = 0; i < devices->count; i++) {
        const dev_t device = devices->list[i];
        char path[SYSFS_PATH_BYTES];
        char image[PATH_BYTES_MAX];
        const bool is_partition = access(sysfs_path(device, "partition", path), F_OK) == 0;
        matches_add(devices, sysfs_path(device, is_partition ? "../dev" : "slaves/*/dev", path));
        if (follows_images && line_read(sysfs_path(device, "loop/backing_file", path), image)) {
            directory_add(devices, dirname(image));
        }
    }
}

bool disks_are_shared(const char *copy, const char *original)
{
    struct devices one = {0};
    struct devices other = {0};
    devices_find(copy, true, &one);
    devices_find(original, false, &other);
    bool shared = one.has_overlay || (one.btrfs[0] != '\0' && strcmp(one.btrfs, other.btrfs) == 0);
    for (uint32_t i = 0; i < one.count && !shared; i++) {
        shared = devices_have(&other, one.list[i]);
    }
    return shared;
}
