/*
 * The development node. Its configuration exists only in memory, because the kernel chooses the
 * ports. Its certificates are in a temporary directory, and so is its data without --data.
 *
 * advance_to adds the same shift to the wall clock and the boot clock. To the rest of the node this
 * looks like a machine that was suspended, so the rules against clock jumps have nothing to object
 * to, and timeouts, which use the monotonic clock, do not fire.
 */
#include "node/dev.h"

#include "base/net/certificate.h"
#include "node/cluster/cluster.h"
#include "node/dev_data.h"
#include "node/node.h"
#include "node/request/request.h"

#include <errno.h>
#include <ftw.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    DEV_ADVANCES_MAX = 1024, /* advance_to calls that wait for the next tick */
    DEV_STDIN_BYTES = 4096,  /* read and discarded in one tick */
    DEV_WALK_FILES_MAX = 8   /* open while the directory is removed */
};

struct dev {
    char host[HOST_BYTES_MAX + 1];
    uint16_t port; /* 0: the kernel chooses */
    const char *origins[ORIGINS_MAX];
    uint32_t origins_count;
    bool exit_with_stdin;
    bool insecure_open;
    bool has_admin;
    struct digest admin;
    struct dev_data data;

    char dir[PATH_BYTES_MAX];
    struct clock clock;
    _Atomic int64_t shift_ns; /* only the loop's thread writes it */
    struct queue advances;    /* struct call */
    bool announced;
};

/* ---- the clock ------------------------------------------------------------------------------ */

static int64_t shifted_wall_ns(void *data)
{
    struct dev *dev = data;
    return clock_wall_ns(clock_system()) + atomic_load(&dev->shift_ns);
}

static uint64_t shifted_boot_ns(void *data)
{
    struct dev *dev = data;
    return clock_boot_ns(clock_system()) + (uint64_t)atomic_load(&dev->shift_ns);
}

static uint64_t monotonic_ns(void *data)
{
    (void)data;
    return clock_monotonic_ns(clock_system());
}

const struct clock *dev_clock(const struct dev *dev)
{
    return &dev->clock;
}

/* The loop's thread compares wall and boot time, so only that thread may shift them. */
static enum status dev_submit(void *data, struct call *call)
{
    struct node *node = data;
    if (!call->rpc.clock_advances) {
        return node_submit(node, call);
    }
    return queue_push(&node->config->dev->advances, &call->node, 0);
}

void dev_backend(struct gateway_backend *backend)
{
    backend->submit = dev_submit;
    backend->clock_is_movable = true;
}

static void clock_advance(struct node *node, int64_t to_ns)
{
    const int64_t now_ns = (int64_t)clock_boot_ns(node->clock) + clocks_log(node)->offset_ns;
    if (node->stop == STOP_NO && to_ns > now_ns) {
        atomic_fetch_add(&node->config->dev->shift_ns, to_ns - now_ns);
        gossip_refresh(node);
    }
}

/* Moves the clock, then passes the call on as a read. Its barrier carries the new time into the
 * ledger, which begins to expire what is due. */
static void advance(struct node *node, struct call *call)
{
    clock_advance(node, call->rpc.advance_to_ns);
    const enum status status = node_submit(node, call);
    if (status != STATUS_OK) {
        call->code = status == STATUS_CLOSED ? CODE_SHUTTING_DOWN : CODE_OVERLOADED;
        gateway_answer(call);
    }
}

/* ---- while it runs -------------------------------------------------------------------------- */

static void stop(void)
{
    (void)raise(SIGTERM);
}

/* The terminal is gone. There is no configuration file to reload. */
static void on_hangup(uv_signal_t *handle, int number)
{
    (void)handle;
    (void)number;
    stop();
}

static bool stdin_has_ended(void)
{
    struct pollfd input = {.fd = STDIN_FILENO, .events = POLLIN};
    char discarded[DEV_STDIN_BYTES];
    if (poll(&input, 1, 0) <= 0) {
        return false;
    }
    const ssize_t size = read(STDIN_FILENO, discarded, sizeof discarded);
    return size == 0 || (size < 0 && errno != EAGAIN && errno != EINTR);
}

/* Before the node's loop runs, the stop signals are blocked. */
static bool stop_is_due(void *data)
{
    const struct dev *dev = data;
    const sigset_t held = signals_held();
    return sigtimedwait(&held, NULL, &(struct timespec){0}) > 0 ||
           (dev->exit_with_stdin && stdin_has_ended());
}

static void next_steps_print(const struct dev *dev, const char *address)
{
    if (dev->data.keep != NULL || dev->data.from != NULL) {
        (void)fprintf(stderr,
                      "\nThe development node is ready. Its payments reach no other ledger.\n"
                      "The console is at http://%s/\nPress Ctrl-C to stop the node and %s its "
                      "ledger.\n",
                      address, dev->data.keep != NULL ? "keep" : "delete");
        return;
    }
    (void)fprintf(stderr,
                  "\nThe development node is ready. Its ledger is empty and needs no API key.\n"
                  "Make a first payment from another terminal:\n\n"
                  "    export PAYLEDGER_NODES=%s\n"
                  "    payledger currency create EUR 2\n"
                  "    payledger account open bank EUR --normal debit\n"
                  "    payledger account open shop EUR\n"
                  "    payledger pay bank shop \"19.99 EUR\"\n\n"
                  "The console is at http://%s/\n"
                  "Press Ctrl-C to stop the node and delete its ledger.\n",
                  address, address);
}

static void announce(struct node *node)
{
    struct dev *dev = node->config->dev;
    struct config_node *self = &node->config_own->nodes[0];
    self->client_port = gateway_port(node->gateway);
    /* No connection uses the certificates, so moving the clock must not report their expiry. */
    const int64_t never_s = TIME_NS_MAX / 1000000000;
    expiry_set(&node->expiry, &(struct tls_ends){.own_s = never_s, .ca_s = never_s},
               &node->metrics);
    (void)uv_signal_start(&node->hangup, on_hangup, SIGHUP);
    /* An earlier run may have moved the clock. */
    clock_advance(node, ledger_thread_position(node->ledger_thread).time_ns);
    gossip_refresh(node);
    dev->announced = true;

    char address[ADDRESS_TEXT_BYTES];
    address_format(self->client_host, self->client_port, address);
    if (printf("{\"url\":\"http://%s\"}\n", address) < 0 || fflush(stdout) != 0) {
        log_error("dev", "cannot print the URL, so the node stops: %s", strerror(errno));
        stop();
    } else if (isatty(STDERR_FILENO)) {
        next_steps_print(dev, address);
    }
}

void dev_tick(struct node *node)
{
    struct dev *dev = node->config->dev;
    if (node->stop != STOP_NO) {
        queue_close(&dev->advances);
    } else if (dev->exit_with_stdin && stdin_has_ended()) {
        stop();
    } else if (!dev->announced && node->gateway != NULL && node->epoch_runs &&
               ledger_thread_position(node->ledger_thread).level > 0) {
        announce(node);
    }
    if (!dev->announced && node->stop == STOP_NO) {
        return; /* the ledger's clock may not be set yet */
    }
    struct list calls;
    list_init(&calls);
    (void)queue_pop_all(&dev->advances, &calls);
    for (struct list *item = list_pop(&calls); item != NULL; item = list_pop(&calls)) {
        advance(node, CONTAINER_OF(item, struct call, node));
    }
}

/* ---- arguments ------------------------------------------------------------------------------ */

/* As address_parse, and the port may be 0. */
static bool listen_parse(struct dev *dev, const char *text)
{
    char address[ADDRESS_TEXT_BYTES];
    const size_t size = strlen(text);
    if (size < 2 || size >= sizeof address || strcmp(text + size - 2, ":0") != 0) {
        return address_parse(text_of(text), dev->host, &dev->port);
    }
    memcpy(address, text, size + 1);
    address[size - 1] = '1';
    const bool valid = address_parse(text_of(address), dev->host, &dev->port);
    dev->port = 0;
    return valid;
}

/* Returns NULL, or what is wrong with the value. */
static const char *value_take(struct dev *dev, const char *name, const char *value)
{
    if (strcmp(name, "--listen") == 0) {
        return listen_parse(dev, value) ? NULL : "must be HOST:PORT; port 0 picks a free port";
    }
    if (strcmp(name, "--admin") == 0) {
        dev->has_admin = digest_parse(text_of(value), &dev->admin);
        return dev->has_admin ? NULL : "must be the SHA-256 of an API key, 64 hexadecimal digits";
    }
    if (strcmp(name, "--origin") != 0) {
        *(strcmp(name, "--data") == 0 ? &dev->data.keep : &dev->data.from) = value;
        return value[0] != '\0' ? NULL : "must be a directory";
    }
    if (!config_origin_valid(value)) {
        return "must be a scheme, a host and an optional port, such as http://localhost:5173";
    }
    if (dev->origins_count == ORIGINS_MAX) {
        return "too many origins";
    }
    dev->origins[dev->origins_count++] = value;
    return NULL;
}

static bool options_take(struct dev *dev, const struct args *args)
{
    dev->exit_with_stdin = args_has(args, "--exit-with-stdin");
    dev->insecure_open = args_has(args, "--insecure-open");
    for (uint32_t i = 0; i < args->options_count; i++) {
        const char *name = args->options[i].option->name;
        const char *value = args->options[i].value;
        const char *wrong = value != NULL ? value_take(dev, name, value) : NULL;
        if (wrong != NULL) {
            const bool is_secret = strcmp(name, "--admin") == 0; /* perhaps the key itself */
            (void)fprintf(stderr, "payledgerd: %s %s: %s\n", name, is_secret ? "..." : value,
                          wrong);
            return false;
        }
    }
    if (!dev->insecure_open && !address_is_loopback(dev->host)) {
        (void)fprintf(stderr,
                      "payledgerd: %s is not a loopback address, and anyone who can reach it "
                      "would control the ledger. Add --insecure-open to allow that.\n",
                      dev->host);
        return false;
    }
    return true;
}

/* ---- start and end -------------------------------------------------------------------------- */

static int entry_remove(const char *path, const struct stat *entry, int kind, struct FTW *walk)
{
    (void)entry;
    (void)kind;
    (void)walk;
    (void)remove(path);
    return 0;
}

void dev_remove(const struct dev *dev)
{
    (void)nftw(dev->dir, entry_remove, DEV_WALK_FILES_MAX, FTW_DEPTH | FTW_PHYS);
}

static bool directory_create(struct dev *dev)
{
    const char *parent = getenv("TMPDIR");
    parent = parent == NULL || parent[0] == '\0' ? "/tmp" : parent;
    (void)snprintf(dev->dir, sizeof dev->dir, "%s/payledger-dev-XXXXXX", parent);
    if (mkdtemp(dev->dir) == NULL) {
        (void)fprintf(stderr,
                      "payledgerd: cannot create a directory in %s: %s. Set TMPDIR to a writable "
                      "directory.\n",
                      parent, strerror(errno));
        return false;
    }
    return true;
}

/* The parser supplies the defaults. It accepts no port 0, so the addresses are replaced later. */
static const char CONFIG[] =
    "cluster = \"dev\"\ndata = \"data\"\nlog = \"warn\"\nworkers = 2\nmap_mb = 16384\n"
    "disk_reserve_mb = 16\n"
    "tls {\nca = \"ca.pem\"\ncert = \"node1.pem\"\nkey = \"node1.key\"\n}\n"
    "node 1 {\npeer = \"127.0.0.1:1\"\nclient = \"127.0.0.1:2\"\n}\n";

static void config_apply(struct config *config, struct dev *dev)
{
    struct config_node *self = &config->nodes[0];
    const char *host = strcmp(dev->host, "0.0.0.0") == 0 ? "127.0.0.1"
                       : strcmp(dev->host, "::") == 0    ? "::1"
                                                         : dev->host;
    (void)snprintf(self->client_host, sizeof self->client_host, "%s", host);
    memcpy(self->client_listen_host, dev->host, sizeof dev->host);
    self->client_listen_port = dev->port;
    self->peer_listen_port = 0;
    memcpy(config->origins, dev->origins, sizeof dev->origins);
    config->origins_count = dev->origins_count;
    config->insecure_open = dev->insecure_open;
    config->has_admin = dev->has_admin;
    config->admin = dev->admin;
    config->dev = dev;
}

static enum exit_status prepare_and_run(struct dev *dev, char **argv)
{
    static struct config config;
    static char path[PATH_BYTES_MAX + sizeof "/cluster.conf"]; /* the base of relative paths */
    char error[DATADIR_ERROR_BYTES];
    (void)snprintf(path, sizeof path, "%s/cluster.conf", dev->dir);
    if (config_parse(&config, text_of(CONFIG), path, 1, error, sizeof error) != STATUS_OK ||
        certificate_make_ca(dev->dir, error, sizeof error) != STATUS_OK ||
        certificate_make_node(dev->dir, 1, NULL, 0, error, sizeof error) != STATUS_OK) {
        (void)fprintf(stderr, "payledgerd: cannot set up the development node: %s\n", error);
        return EXIT_DISK;
    }
    log_set_level(config.log);
    enum exit_status status = EXIT_DONE;
    if (!dev_data_prepare(&dev->data, &config, &status)) {
        return status;
    }
    config_apply(&config, dev);
    return node_run(&config, argv);
}

enum exit_status dev_run(const struct args *args, char **argv)
{
    static struct dev dev = {.host = "127.0.0.1",
                             .data = {.stop_is_due = stop_is_due, .context = &dev},
                             .clock = {.data = &dev,
                                       .monotonic_ns = monotonic_ns,
                                       .wall_ns = shifted_wall_ns,
                                       .boot_ns = shifted_boot_ns}};
    if (!options_take(&dev, args)) {
        return EXIT_USAGE;
    }
    node_hold_signals(); /* a signal must not end the process while the directory exists */
    if (queue_init(&dev.advances, DEV_ADVANCES_MAX, NULL, NULL) != STATUS_OK ||
        !directory_create(&dev)) {
        return EXIT_DISK;
    }
    const enum exit_status status = prepare_and_run(&dev, argv);
    dev_remove(&dev);
    queue_deinit(&dev.advances);
    log_flush(LOG_END_MS);
    return status;
}
