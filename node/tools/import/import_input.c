/* Reads the files of an import line by line. */
#include "node/tools/import/import_input.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

bool input_report(struct input *input)
{
    progress_clear(&input->progress);
    if (input->status == EXIT_DISK) {
        (void)fprintf(stderr, "payledgerd: cannot read %s: %s\n", input->path, input->fault);
    } else {
        (void)fprintf(stderr, "payledgerd: %s: line %llu: %s\n", input->path,
                      (unsigned long long)input->line, input->fault);
    }
    return false;
}

bool input_read_fail(struct input *input)
{
    (void)snprintf(input->fault, sizeof(input->fault), "%s", strerror(errno));
    input->status = EXIT_DISK;
    return input->wait == NULL && input_report(input);
}

bool input_open(struct input *input, const char *path)
{
    const bool is_stdin = strcmp(path, "-") == 0;
    struct stat found;
    *input = (struct input){.path = is_stdin ? "standard input" : path,
                            .fd = is_stdin ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC)};
    buffer_init(&input->bytes, MESSAGE_BYTES_MAX + 2 * STREAM_READ_BYTES);
    if (input->fd < 0 || fstat(input->fd, &found) != 0) {
        return input_read_fail(input);
    }
    input->size = S_ISREG(found.st_mode) ? (uint64_t)found.st_size : 0;
    return true;
}

void input_close(struct input *input)
{
    if (input->path != NULL && input->fd > STDERR_FILENO) {
        (void)close(input->fd);
    }
    buffer_deinit(&input->bytes);
}

bool input_fail(struct input *input, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(input->fault, sizeof(input->fault), format, arguments);
    va_end(arguments);
    /* The file's text must not steer the terminal. */
    for (char *at = input->fault; *at != '\0'; at++) {
        *at = (char)(*at >= ' ' && *at <= '~' ? *at : '?');
    }
    input->status = EXIT_DATA;
    return input->wait == NULL && input_report(input);
}

static bool read_more(struct input *input)
{
    struct buffer *bytes = &input->bytes;
    if (input->at > 0) {
        memmove(bytes->data, bytes->data + input->at, bytes->size - input->at);
        bytes->size -= input->at;
        input->at = 0;
    }
    if (bytes->size > MESSAGE_BYTES_MAX || !buffer_reserve(bytes, STREAM_READ_BYTES)) {
        input->line++;
        return input_fail(input, "longer than %d bytes. Write one record a line",
                          MESSAGE_BYTES_MAX);
    }
    if (input->wait != NULL && !input->wait(input->wait_data)) {
        return false;
    }
    const ssize_t count = read(input->fd, bytes->data + bytes->size, STREAM_READ_BYTES);
    bytes->size += count > 0 ? (size_t)count : 0;
    input->at_end = count == 0;
    return count >= 0 || errno == EINTR || input_read_fail(input);
}

static bool is_among(char byte, const char *set)
{
    return byte != '\0' && strchr(set, byte) != NULL;
}

struct text input_trim(struct text text, const char *set)
{
    while (text.size > 0 && is_among(text.data[0], set)) {
        text = (struct text){text.data + 1, text.size - 1};
    }
    while (text.size > 0 && is_among(text.data[text.size - 1], set)) {
        text.size--;
    }
    return text;
}

bool input_next(struct input *input, struct text *line)
{
    while (!input->at_end || input->at < input->bytes.size) {
        const size_t left = input->bytes.size - input->at;
        const char *begin = left > 0 ? (const char *)input->bytes.data + input->at : "";
        const char *end = memchr(begin, '\n', left);
        if (end == NULL && !input->at_end) {
            if (!read_more(input)) {
                return false;
            }
            continue;
        }
        const size_t size = end != NULL ? (size_t)(end - begin) + 1 : left;
        input->at += size;
        input->offset += size;
        input->line++;
        if (input->line == 1 && memchr(begin, '\0', size) != NULL) {
            return input_fail(input, "the file is UTF-16, compressed or binary. Save it as UTF-8");
        }
        const size_t mark = size >= 3 && memcmp(begin, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
        *line = input_trim((struct text){begin + mark, size - mark}, " \r\n");
        if (input->line == 1 && memchr(line->data, '\r', line->size) != NULL) {
            return input_fail(input, "its lines end with CR alone. Save it with LF or CRLF");
        }
        if (input_trim(*line, " \t").size > 0) {
            return true;
        }
    }
    return false;
}
