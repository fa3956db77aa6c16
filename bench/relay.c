/*
 * A TCP relay on loopback that delays both directions, for the peer links of bench/run.
 *
 *     relay DELAY_US LISTEN_PORT TARGET_PORT [LISTEN_PORT TARGET_PORT ...]
 *
 * It is one thread that sleeps until bytes arrive or are due. The end of a stream is delayed like
 * its bytes. Bandwidth is not limited, and a connection opens without delay.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

enum {
    PORTS_MAX = 8,
    SOCKETS_MAX = 256,
    READ_BYTES = 256 * 1024,
    QUEUED_BYTES_MAX = 16 * 1024 * 1024 /* in each direction, as a TCP window would allow */
};

#define NEVER UINT64_MAX

struct chunk {
    struct chunk *next;
    uint64_t due_ns;
    size_t size, sent; /* size 0 is the end of the stream */
    char bytes[];
};

/* What was read from one socket. It goes to the socket at `place ^ 1`. */
struct direction {
    struct chunk *first, *last;
    size_t queued;
    bool ended, blocked;
};

/* The listeners come first, then the connections in pairs. */
struct relay {
    uint64_t delay_ns;
    uint16_t targets[PORTS_MAX];
    struct pollfd sockets[SOCKETS_MAX];
    struct direction directions[SOCKETS_MAX];
    int files[SOCKETS_MAX]; /* -1: free */
    size_t used;
    char buffer[READ_BYTES];
};

static uint64_t now_ns(void)
{
    struct timespec time;
    (void)clock_gettime(CLOCK_MONOTONIC, &time);
    return (uint64_t)time.tv_sec * 1000000000 + (uint64_t)time.tv_nsec;
}

/* Listens on the port, or connects to it. Returns -1 on failure. */
static int socket_open(uint16_t port, bool listens)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const struct sockaddr *name = (const struct sockaddr *)&address;
    const int on = 1;
    const int file = socket(AF_INET, SOCK_STREAM, 0);
    if (file < 0) {
        return -1;
    }
    (void)setsockopt(file, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    (void)setsockopt(file, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)); /* accept inherits it */
    if (listens ? bind(file, name, sizeof(address)) != 0 || listen(file, SOMAXCONN) != 0
                : connect(file, name, sizeof(address)) != 0) {
        (void)close(file);
        return -1;
    }
    return file;
}

static void pair_close(struct relay *relay, size_t place)
{
    for (size_t i = place & ~(size_t)1; i <= (place | 1); i++) {
        for (struct chunk *chunk = relay->directions[i].first; chunk != NULL;) {
            struct chunk *next = chunk->next;
            free(chunk);
            chunk = next;
        }
        relay->directions[i] = (struct direction){0};
        if (relay->files[i] >= 0) {
            (void)close(relay->files[i]);
        }
        relay->files[i] = -1;
    }
}

/* Without a target, the client's connection ends when its first bytes are due. */
static void pair_open(struct relay *relay, size_t listener)
{
    size_t place = PORTS_MAX;
    while (place < SOCKETS_MAX && relay->files[place] >= 0) {
        place += 2;
    }
    const int file = accept(relay->files[listener], NULL, NULL);
    if (file < 0) {
        return;
    }
    if (place == SOCKETS_MAX) {
        (void)close(file);
        return;
    }
    relay->files[place] = file;
    relay->files[place + 1] = socket_open(relay->targets[listener], false);
    relay->used = place + 2 > relay->used ? place + 2 : relay->used;
}

static void direction_read(struct relay *relay, size_t place)
{
    struct direction *direction = &relay->directions[place];
    const ssize_t got = recv(relay->files[place], relay->buffer, READ_BYTES, MSG_DONTWAIT);
    if (got < 0 && errno == EAGAIN) {
        return;
    }
    const size_t size = got > 0 ? (size_t)got : 0;
    struct chunk *chunk = malloc(sizeof(*chunk) + size);
    if (chunk == NULL) {
        abort();
    }
    *chunk = (struct chunk){.due_ns = now_ns() + relay->delay_ns, .size = size};
    memcpy(chunk->bytes, relay->buffer, size);
    *(direction->first == NULL ? &direction->first : &direction->last->next) = chunk;
    direction->last = chunk;
    direction->queued += size;
    direction->ended = size == 0;
}

/* Sends what is due. Returns when the next chunk is. */
static uint64_t direction_write(struct relay *relay, size_t place, uint64_t now)
{
    struct direction *direction = &relay->directions[place];
    direction->blocked = false;
    while (direction->first != NULL && direction->first->due_ns <= now) {
        struct chunk *chunk = direction->first;
        const ssize_t sent = send(relay->files[place ^ 1], chunk->bytes + chunk->sent,
                                  chunk->size - chunk->sent, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (chunk->size == 0 || (sent < 0 && errno != EAGAIN)) {
            pair_close(relay, place);
            return NEVER;
        }
        chunk->sent += sent > 0 ? (size_t)sent : 0;
        if (chunk->sent < chunk->size) {
            direction->blocked = true;
            return NEVER;
        }
        direction->first = chunk->next;
        direction->queued -= chunk->size;
        free(chunk);
    }
    return direction->first != NULL ? direction->first->due_ns : NEVER;
}

static void relay_turn(struct relay *relay)
{
    const uint64_t now = now_ns();
    uint64_t due = now + 1000000000;
    for (size_t i = PORTS_MAX; i < relay->used; i++) {
        const uint64_t next = direction_write(relay, i, now);
        due = next < due ? next : due;
    }
    for (size_t i = 0; i < relay->used; i++) {
        const struct direction *from = &relay->directions[i];
        const int events = (!from->ended && from->queued < QUEUED_BYTES_MAX ? POLLIN : 0) |
                           (relay->directions[i ^ 1].blocked ? POLLOUT : 0);
        relay->sockets[i] =
            (struct pollfd){.fd = events != 0 ? relay->files[i] : -1, .events = (short)events};
    }
    const uint64_t after = now_ns();
    const uint64_t wait = due > after ? due - after : 0;
    const struct timespec timeout = {(time_t)(wait / 1000000000), (long)(wait % 1000000000)};
    if (ppoll(relay->sockets, relay->used, &timeout, NULL) <= 0) {
        return;
    }
    for (size_t i = relay->used; i-- > 0;) {
        const struct pollfd *polled = &relay->sockets[i];
        if ((polled->revents & ~POLLOUT) != 0 && (polled->events & POLLIN) != 0) {
            (i < PORTS_MAX ? pair_open : direction_read)(relay, i);
        }
    }
}

int main(int count, char **arguments)
{
    static struct relay relay = {.used = PORTS_MAX};
    if (count < 4 || count % 2 != 0 || count > 2 + 2 * PORTS_MAX) {
        (void)fputs("usage: relay DELAY_US LISTEN_PORT TARGET_PORT ...\n", stderr);
        return 2;
    }
    (void)prctl(PR_SET_TIMERSLACK, 1UL);
    relay.delay_ns = strtoull(arguments[1], NULL, 10) * 1000;
    memset(relay.files, -1, sizeof(relay.files));
    for (int i = 0; 2 * i + 2 < count; i++) {
        relay.files[i] = socket_open((uint16_t)strtoul(arguments[2 * i + 2], NULL, 10), true);
        relay.targets[i] = (uint16_t)strtoul(arguments[2 * i + 3], NULL, 10);
        if (relay.files[i] < 0) {
            (void)fprintf(stderr, "relay: cannot listen on port %s\n", arguments[2 * i + 2]);
            return 1;
        }
    }
    for (;;) {
        relay_turn(&relay);
    }
}
